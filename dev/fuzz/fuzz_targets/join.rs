//! Sends arbitrary requests to the join server. No host may be admitted without the secret.
#![no_main]

use std::net::{IpAddr, Ipv4Addr};

use base::Time;
use libfuzzer_sys::fuzz_target;
use pairing::code::{JoinCode, Secret};
use setup::join_server::{Input, JoinServer, Output, Plan, Rejection};
use setup::layout::{self, LocalNode, Transport};
use setup::message::{Address, Files, JoinRequest, Request, Role};
use pairing::frame::{REQUEST_MAX, receive};

const HERE: IpAddr = IpAddr::V4(Ipv4Addr::new(10, 0, 0, 1));
const MASK: IpAddr = IpAddr::V4(Ipv4Addr::new(255, 255, 255, 0));

fn plan(joiner: &JoinRequest, _: Role, from: IpAddr) -> Result<Plan, Rejection> {
    let old = layout::initial_conf("web", "m1", &[HERE], Transport::Knet).expect("names that fit");
    let here = LocalNode { addresses: &[Address { ip: HERE, netmask: MASK }], resolve: &|_| None };
    let conf = layout::with_node(old.as_bytes(), &here, joiner, from)
        .map_err(|error| Rejection::Refused(error.to_string()))?;
    let files = Files { conf, ring_key: vec![1], ..Files::default() };
    Ok(Plan { old: old.into_bytes(), files, reaction: Vec::new() })
}

// The lowest bit of the first byte decides whether the requests carry the valid secret.
fuzz_target!(|data: &[u8]| {
    let Some((first, mut bytes)) = data.split_first() else { return };
    let code = std::str::from_utf8(bytes).ok().and_then(|text| text.parse::<JoinCode>().ok());
    assert!(code.is_none_or(|code| code.to_string().parse::<JoinCode>().is_ok()));
    let has_valid_code = first & 1 == 1;
    let mut server = JoinServer::default();
    let secret = Secret::new([7; 8]);
    server.handle_input(Time::ZERO, Input::NewCode(secret));
    for turn in 0.. {
        let Ok(mut request) = receive::<Request>(&mut bytes, REQUEST_MAX) else { return };
        if let Request::Join(joiner) | Request::JoinRemote(joiner) = &mut request {
            joiner.secret = if has_valid_code { secret } else { Secret::new([8; 8]) };
        }
        let now = Time::from_millis(turn * u64::from(*first) * 100);
        server
            .handle_input(now, Input::Request { conn: turn % 3, from: HERE, request, plan: &plan });
        while let Some(output) = server.poll_output() {
            let admits = matches!(
                output,
                Output::AddNode { .. } | Output::ConnectRemote(..) | Output::Welcome(_)
            );
            assert!(has_valid_code || !admits);
            match output {
                Output::AddNode { new, .. } => {
                    assert!(
                        corosync_conf::text::Conf::parse(&new)
                            .is_ok_and(|conf| conf.nodes().len() == 2)
                    );
                    server.handle_input(now, Input::NodeAdded(Ok(())));
                }
                Output::ConnectRemote(..) => {
                    server.handle_input(now, Input::RemoteConnected(Ok(())));
                }
                _ => {}
            }
        }
    }
});
