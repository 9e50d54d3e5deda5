//! Messages and files as released versions write them. Different versions meet during a rolling
//! upgrade, so these formats must not change when a type or a field is renamed.

use std::fmt::Debug;

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::layout::{self, Transport};
use crate::message::{Address, Files, Forecast, JoinRequest, PROTOCOL, Reply, Request};
use pairing::code::{Fingerprint, JoinCode, Secret};

const SECRET: [u8; 8] = [1, 2, 3, 4, 5, 6, 7, 8];

#[track_caller]
fn assert_json<T: Serialize + DeserializeOwned + Debug>(value: &T, recorded: &str) {
    assert_eq!(serde_json::to_string(value).unwrap(), recorded);
    let decoded: T = serde_json::from_str(recorded).unwrap();
    assert_eq!(serde_json::to_string(&decoded).unwrap(), recorded, "{decoded:?}");
}

#[test]
fn join_requests() {
    let joiner = JoinRequest {
        protocol: PROTOCOL,
        secret: Secret::new(SECRET),
        name: "m2".into(),
        addresses: vec![Address { ip: [10, 0, 0, 2].into(), netmask: [255, 0, 0, 0].into() }],
        links: vec!["fd00::2".parse().unwrap()],
        sets_up_qdevice: false,
        forecast: Forecast::Skip,
    };
    let body = concat!(
        r#"{"protocol":1,"secret":[1,2,3,4,5,6,7,8],"name":"m2","#,
        r#""addresses":[{"ip":"10.0.0.2","netmask":"255.0.0.0"}],"links":["fd00::2"]}"#
    );
    assert_json(&Request::Join(joiner.clone()), &format!(r#"{{"join":{body}}}"#));
    assert_json(&Request::JoinRemote(joiner), &format!(r#"{{"join-remote":{body}}}"#));
    assert_json(&Request::Ready, r#""ready""#);
    assert_json(&Request::Decline("x".into()), r#"{"cannot":"x"}"#);
    assert_json(&Request::Online, r#""online""#);
    assert_json(&Request::Failed("x".into()), r#"{"failed":"x"}"#);
}

#[test]
fn join_replies() {
    let files =
        Files { conf: vec![1], ring_key: vec![2], remote_key: Some(vec![3]), ..Files::default() };
    let recorded = r#"{"take":{"conf":[1],"ring_key":[2],"remote_key":[3],"sbd":null}}"#;
    assert_json(&Reply::Offer(files), recorded);
    assert_json(&Reply::Start, r#""start""#);
    assert_json(&Reply::Welcome { next: "x".into(), report: None }, r#"{"welcome":{"next":"x"}}"#);
    assert_json(&Reply::Wait("m2".into()), r#"{"wait":"m2"}"#);
    assert_json(&Reply::Refused("x".into()), r#"{"refused":"x"}"#);
}

#[test]
fn length_prefix() {
    let mut wire = Vec::new();
    pairing::frame::send(&mut wire, &Request::Ready).unwrap();
    assert_eq!(wire, b"\0\0\0\x07\"ready\"");
}

#[test]
fn join_code() {
    let fingerprint = Fingerprint::of(b"a certificate");
    let code = JoinCode { fingerprint, secret: Secret::new(SECRET) };
    assert_eq!(code.to_string(), "G6PDE-RGM1Y-K958A-2G8PJ-ZFJDR-R0G40-R40M3-0E22Y");
}

#[test]
fn initial_corosync_conf() {
    let conf = layout::initial_conf("web", "m1", &[[10, 0, 0, 1].into()], Transport::Knet).unwrap();
    let lines = conf.lines().filter(|line| !line.starts_with('#'));
    assert_eq!(
        lines.flat_map(str::split_whitespace).collect::<Vec<_>>().join(" "),
        "totem { version: 2 cluster_name: web transport: knet crypto_cipher: aes256 \
         crypto_hash: sha256 exclude_sick_nodes: yes } \
         nodelist { node { ring0_addr: 10.0.0.1 name: m1 nodeid: 1 } } \
         quorum { provider: corosync_votequorum } logging { to_syslog: yes to_logfile: yes \
         logfile: /var/log/corosync/corosync.log timestamp: hires }"
    );
}
