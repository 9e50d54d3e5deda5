//! Tests that build the ring's settings from the text of `corosync.conf`.

use super::super::identity::tests::Machine;
use super::super::parse::{self, Accounts, Parsed};
use super::*;

struct NoAccounts;
impl Accounts for NoAccounts {
    fn uid(&self, _: &str) -> Option<u32> {
        None
    }
    fn gid(&self, _: &str) -> Option<u32> {
        None
    }
}

const HOST: Machine = Machine { name: "pacemaker01", ips: &["192.168.100.10"] };

fn read_text(text: &str) -> (Map, Result<TotemConfig, String>, Warnings) {
    read_on(&HOST, text)
}

fn read_on(host: &Machine, text: &str) -> (Map, Result<TotemConfig, String>, Warnings) {
    let mut parsed = Parsed::default();
    parse::parse("c", text.as_bytes(), &NoAccounts, &mut parsed).unwrap();
    let mut map = Map::new();
    for (key, value) in parsed.keys {
        map.put(&key, value);
    }
    let mut warnings = Vec::new();
    let result = read(&mut map, host, &mut warnings);
    (map, result, warnings)
}

const NODELIST: &str = "nodelist {\n node {\n ring0_addr: 192.168.100.10\n nodeid: 1\n name: pacemaker01\n }\n node {\n ring0_addr: 192.168.100.11\n nodeid: 2\n }\n node {\n ring0_addr: 192.168.100.12\n nodeid: 3\n }\n}\n";

fn totem(keys: &str) -> String {
    format!("totem {{\n version: 2\n{keys}\n}}\n")
}

#[test]
fn a_nodelist_of_three_over_udpu() {
    let (map, config, warnings) =
        read_text(&format!("{}{NODELIST}", totem("transport: udpu\ntoken: 1000")));
    let config = config.unwrap();
    assert_eq!(config.transport, Transport::Udpu);
    assert_eq!(config.node_id, NodeId(1));
    assert_eq!(config.timing.token, 1650);
    assert_eq!((config.port, config.net_mtu, config.mcast), (5405, 1410, None));
    assert_eq!(config.address_of(NodeId(3)), "192.168.100.12".parse().ok());
    assert_eq!(config.address_of(NodeId(4)), None);
    assert_eq!(map.get_u32("nodelist.local_node_pos"), Some(0));
    assert_eq!(map.get_text("totem.interface.0.bindnetaddr").as_deref(), Some("192.168.100.10"));
    assert_eq!(map.get_u32("runtime.config.totem.token"), Some(1650));
    assert!(warnings.is_empty());
}

#[test]
fn a_corosync_2_file_without_a_nodelist_makes_a_multicast_ring() {
    let (map, config, warnings) = read_text(
        "totem {\n version: 2\n token: 3000\n token_retransmits_before_loss_const: 10\n join: 60\n consensus: 3600\n vsftype: none\n max_messages: 20\n clear_node_high_bit: yes\n secauth: off\n threads: 0\n rrp_mode: active\n interface {\n ringnumber: 0\n bindnetaddr: 192.168.100.0\n mcastaddr: 239.255.100.0\n mcastport: 5405\n }\n}\nquorum {\n provider: corosync_votequorum\n expected_votes: 3\n}\n",
    );
    let config = config.unwrap();
    assert_eq!(config.transport, Transport::Udp);
    assert_eq!(config.node_id, NodeId(1_084_777_482));
    assert_eq!(config.bind.to_string(), "192.168.100.10");
    assert_eq!(config.mcast.unwrap().to_string(), "239.255.100.0");
    assert_eq!(config.address_of(NodeId(1_084_777_484)), "192.168.100.12".parse().ok());
    assert_eq!(map.get_text("totem.transport").as_deref(), Some("udp"));
    assert_eq!(warnings, Vec::<String>::new());
}

/// Corosync 1 and 2 required an explicit id for IPv6; 3.1.7 rejects files without a nodelist.
#[test]
fn a_multicast_ring_without_a_list_takes_the_id_it_is_given() {
    let six = Machine { name: "pacemaker01", ips: &["fd66::1"] };
    let four = "nodeid: 5\ninterface {\n bindnetaddr: 192.168.100.0\n mcastaddr: 239.255.1.1\n}";
    let group = "interface {\n bindnetaddr: fd66::1\n mcastaddr: ff15::1\n}";
    let with_id = format!("secauth: off\nnodeid: 5\n{group}");
    for (host, keys) in [(&HOST, format!("secauth: off\n{four}")), (&six, with_id.clone())] {
        let (_, config, warnings) = read_on(host, &totem(&keys));
        assert_eq!(config.unwrap().node_id, NodeId(5), "{keys}");
        let warning_text =
            ["nodeid in totem section is deprecated.", "Please migrate config file to nodelist."];
        assert_eq!(warnings, warning_text);
    }
    for keys in [group.to_owned(), format!("transport: udpu\n{with_id}")] {
        let (_, config, _) = read_on(&six, &totem(&keys));
        assert!(config.unwrap_err().ends_with("write a nodelist with a nodeid for each node"));
    }
}

#[test]
fn generated_ids_and_groups() {
    let list = NODELIST
        .replace(" nodeid: 1\n", "")
        .replace(" nodeid: 2\n", "")
        .replace(" nodeid: 3\n", "");
    let keys = "transport: udp\ncluster_name: hello\nclear_node_high_bit: yes";
    let (map, config, _) = read_text(&format!("{}{list}", totem(keys)));
    let config = config.unwrap();
    assert_eq!(config.node_id, NodeId(1_084_777_482));
    assert_eq!(map.get_u32("nodelist.node.2.nodeid"), Some(1_084_777_484));
    assert_eq!(map.get_text("totem.interface.0.mcastaddr").as_deref(), Some("239.192.12.171"));
}

#[test]
fn unlisted_unicast_members_are_the_nodes() {
    let (_, config, warnings) = read_text(&totem(
        "secauth: off\ninterface {\n bindnetaddr: 192.168.100.0\n member {\n memberaddr: 192.168.100.10\n }\n member {\n memberaddr: 192.168.100.11\n }\n}",
    ));
    let config = config.unwrap();
    assert_eq!(config.transport, Transport::Udpu);
    assert_eq!(config.nodes.len(), 2);
    assert_eq!(
        warnings,
        ["member section is deprecated.", "Please migrate config file to nodelist."]
    );
}

#[test]
fn invalid_settings_get_upstreams_messages() {
    let p = "parse error in config: ";
    let cases: &[(&str, String, &str)] = &[
        (
            "no version",
            format!("totem {{\n transport: udpu\n}}\n{NODELIST}"),
            "This totem parser can only parse version 2 configurations.",
        ),
        (
            "no local node",
            format!(
                "{}{}",
                totem("transport: udpu"),
                NODELIST.replace("192.168.100.10", "10.0.0.9").replace("pacemaker01", "x")
            ),
            "No valid name found for local host",
        ),
        ("nothing at all", totem(""), "No interfaces defined"),
        (
            "crypto",
            format!("{}{NODELIST}", totem("transport: udpu\nsecauth: on")),
            "crypto_cipher & crypto_hash are only valid for the Knet transport.",
        ),
        (
            "ttl",
            format!("{}{NODELIST}", totem("transport: udpu\ninterface {\n ttl: 2\n}")),
            "Can only set ttl on multicast transport types for interface 0",
        ),
        (
            "no group",
            totem("interface {\n bindnetaddr: 192.168.100.0\n}"),
            "No multicast address specified for interface 0",
        ),
        (
            "no group 2",
            totem("interface {\n bindnetaddr: 192.168.100.0\n mcastaddr: 10.0.0.1\n}"),
            "mcastaddr is not a correct multicast address for interface 0",
        ),
        (
            "token",
            format!("{}{NODELIST}", totem("transport: udpu\ntoken: 10\ntoken_coefficient: 0")),
            "The token timeout parameter (10 ms) may not be less than (30 ms).",
        ),
        (
            "two links",
            format!(
                "{}{}",
                totem("transport: udpu"),
                NODELIST.replace(" nodeid: 1\n", " nodeid: 1\n ring1_addr: 10.0.0.1\n")
            ),
            "2 is too many configured interfaces for non-Knet transport.",
        ),
    ];
    for (what, text, wanted) in cases {
        assert_eq!(read_text(text).1.unwrap_err(), format!("{p}{wanted}"), "{what}");
    }
    for (keys, wanted) in [
        ("transport: iba", "Invalid transport type. Should be udpu, udp or knet"),
        (
            "transport: udpu\ncrypto_cipher: aes256",
            "crypto_cipher requires crypto_hash with value other than none",
        ),
    ] {
        assert_eq!(read_text(&format!("{}{NODELIST}", totem(keys))).1.unwrap_err(), wanted);
    }
    let twice = NODELIST.replace("nodeid: 2", "nodeid: 1");
    let (_, error, _) = read_text(&format!("{}{twice}", totem("transport: udpu")));
    assert_eq!(error.unwrap_err(), "Nodeid 1 appears twice in corosync.conf");
}

#[test]
fn a_copied_node_section_is_refused() {
    let error = |old: &str, new: &str| {
        let list = NODELIST.replace(old, new);
        read_text(&format!("{}{list}", totem("transport: udpu"))).1.unwrap_err()
    };
    let name = error("nodeid: 3", "nodeid: 3\n name: Pacemaker01");
    assert!(name.starts_with("Nodes 1 and 3 of the nodelist are both named"), "{name}");
    let address = error("192.168.100.12", "192.168.100.11");
    assert!(
        address.starts_with("Nodes 2 and 3 of the nodelist both have the address"),
        "{address}"
    );
}

#[test]
fn a_class_of_service_has_a_number_or_a_name() {
    let dscp = |keys| read_text(&format!("{}{NODELIST}", totem(keys))).1.unwrap().dscp;
    assert_eq!(dscp("transport: udpu"), None);
    assert_eq!(dscp("transport: udpu\nip_dscp: ef"), Some(46));
    assert_eq!(dscp("transport: udpu\nip_dscp: 12"), Some(12));
}

#[test]
fn crypto_words_override_secauth() {
    let keys = "crypto_cipher: none\ncrypto_hash: none\nsecauth: on\ninterface {\n bindnetaddr: 192.168.100.0\n mcastaddr: 239.255.1.1\n ttl: 1\n}";
    assert!(read_text(&totem(keys)).1.is_ok());
}

/// Verbatim files from old tutorials, with trailing comments, no-break spaces and Corosync 1.x
/// keys.
#[test]
fn files_of_old_tutorials_start_an_engine() {
    const TUTORIAL_HOST: Machine = Machine { name: "one", ips: &["192.168.1.7", "192.168.100.10"] };
    let cases: &[(&str, &[u8], &str, &str, &[&str])] = &[
        (
            "1.x",
            include_bytes!("../tests/fixtures/conf/tutorial-1.x.conf"),
            "192.168.1.7",
            "239.255.1.1",
            &["` //`", "`totem.thread`", "section `service`", "`aisexec.user`"],
        ),
        (
            "2.x",
            include_bytes!("../tests/fixtures/conf/handbook-2.x.conf"),
            "192.168.100.10",
            "239.255.100.0",
            &["`totem.vsftype`", "`totem.threads`", "`totem.rrp_mode`", "`amf.mode`"],
        ),
        (
            "2.x, annotated",
            include_bytes!("../tests/fixtures/conf/centos-2.x.conf"),
            "192.168.1.7",
            "239.255.1.1",
            &["` #`", "`totem.threads`", "section `service`", "`aisexec.group`"],
        ),
    ];
    for (what, content, bind, group, fragments) in cases {
        let mut parsed = Parsed::default();
        parse::parse("c", content, &NoAccounts, &mut parsed).unwrap();
        for fragment in *fragments {
            let count = parsed.warnings.iter().filter(|text| text.contains(fragment)).count();
            assert_eq!(count, 1, "{what}: {fragment} in {:#?}", parsed.warnings);
        }
        let mut map = Map::new();
        for (key, value) in parsed.keys {
            map.put(&key, value);
        }
        let config = read(&mut map, &TUTORIAL_HOST, &mut Vec::new()).unwrap();
        assert_eq!(config.bind.to_string(), *bind, "{what}");
        assert_eq!(config.mcast.unwrap().to_string(), *group, "{what}");
        assert!(crate::logging::read(&map).is_ok(), "{what}");
    }
}

const TWO_LINKS: &str = "nodelist {\n node {\n ring0_addr: 192.168.100.10\n ring1_addr: 10.1.0.1\n nodeid: 1\n name: pacemaker01\n }\n node {\n ring0_addr: 192.168.100.11\n ring1_addr: 10.1.0.2\n nodeid: 2\n name: pacemaker02\n }\n}\n";

#[test]
fn knet_is_the_default_with_a_nodelist() {
    let keys = "secauth: on\nlink_mode: rr\nknet_compression_model: zlib\ninterface {\n linknumber: 1\n knet_link_priority: 9\n knet_pong_count: 5\n mcastport: 6000\n}";
    let (map, config, _) = read_text(&format!("{}{TWO_LINKS}", totem(keys)));
    let config = config.unwrap();
    assert_eq!((config.transport, config.net_mtu), (Transport::Knet, 65_446));
    let settings = config.knet.unwrap();
    let seen: Vec<_> = settings
        .links
        .iter()
        .map(|link| (link.number, link.port, link.priority, link.ping_interval, link.ping_timeout))
        .collect();
    assert_eq!(seen, [(0, 5405, 1, 750, 1500), (1, 6000, 9, 300, 600)]);
    assert_eq!(settings.links[1].local.to_string(), "10.1.0.1");
    assert_eq!(settings.links[1].peers, [(NodeId(2), "10.1.0.2".parse().unwrap())]);
    assert_eq!(settings.policy, ::knet::Policy::RoundRobin);
    assert_eq!(settings.compression.model, ::knet::Model::Zlib);
    let crypto = settings.crypto.unwrap();
    assert_eq!((crypto.cipher.as_str(), crypto.hash.as_str()), ("aes256", "sha256"));
    assert_eq!((crypto.model.as_str(), crypto.key.len()), ("nss", 256));
    assert!(!format!("{crypto:?}").contains("255"), "keys are not printed");
    let key = "runtime.config.totem.interface.1.knet_ping_timeout";
    assert_eq!(map.get_u32(key), Some(600));
    assert_eq!(map.get_text("totem.interface.1.bindnetaddr").as_deref(), Some("10.1.0.1"));
}

#[test]
fn knet_requirements_are_reported() {
    let p = "parse error in config: ";
    for (keys, list, wanted) in [
        (
            "",
            TWO_LINKS.replace(" nodeid: 2\n", ""),
            "Knet requires an explicit nodeid to be specified for address '192.168.100.11'."
                .to_owned(),
        ),
        (
            "",
            TWO_LINKS.replace("nodeid: 2", "nodeid: 65536"),
            "Knet requires nodeid to be less than 65536 for address '192.168.100.11'.".into(),
        ),
        (
            "",
            TWO_LINKS.replace(" name: pacemaker02\n", ""),
            format!("{p}for a multi-link configuration, all nodes must have a 'name' attribute"),
        ),
        (
            "",
            TWO_LINKS.replace(" ring1_addr: 10.1.0.2\n", ""),
            format!("{p}Not all nodes have the same number of links"),
        ),
        (
            "",
            TWO_LINKS.replace("10.1.0.2", "fd00::2"),
            format!(
                "{p}Nodes for link 1 have different IP families (compared fd00::2 with 10.1.0.1)"
            ),
        ),
        (
            "link_mode: best",
            TWO_LINKS.into(),
            format!(
                "{p}The Knet link mode \"best\" specified is invalid.  It must be active, passive or rr."
            ),
        ),
        (
            "crypto_cipher: aes256\ncrypto_hash: sha1\nkeyfile: /nowhere",
            TWO_LINKS.into(),
            "Could not open /nowhere: No such file or directory".into(),
        ),
        ("crypto_hash: sha1\nkey: short", TWO_LINKS.into(), "key is too short".into()),
        (
            "interface {\n knet_transport: tcp\n}",
            TWO_LINKS.into(),
            "Unrecognised knet_transport. expected 'udp' or 'sctp'".into(),
        ),
    ] {
        let (_, config, _) = read_text(&format!("{}{list}", totem(keys)));
        assert_eq!(config.unwrap_err(), wanted, "{keys}");
    }
}

#[test]
fn an_sctp_link_needs_kernel_support() {
    use ::knet::Carrier;
    let text = |link: u8| {
        let keys = format!("interface {{\n linknumber: {link}\n knet_transport: sctp\n}}");
        format!("{}{TWO_LINKS}", totem(&keys))
    };
    let settings = |link| read_text(&text(link)).1.unwrap().knet.unwrap();
    let carriers: Vec<Carrier> = settings(1).links.iter().map(|link| link.carrier).collect();
    assert_eq!(carriers, [Carrier::Udp, Carrier::Sctp]);
    assert_eq!(
        knet::reload_error(&settings(1), &settings(0)).unwrap(),
        "New config has different knet transport for link 0. Internal value was NOT changed."
    );
    assert_eq!(knet::reload_error(&settings(1), &settings(1)), None);
    let old = Machine { name: "without-sctp", ..HOST };
    let why = read_on(&old, &text(1)).1.unwrap_err();
    assert!(why.contains("link 1 uses SCTP") && why.contains("modprobe sctp"), "{why}");
    assert!(read_on(&old, &format!("{}{TWO_LINKS}", totem(""))).1.is_ok());
}

#[test]
fn a_legacy_second_ring_does_not_replace_the_first() {
    let rings = "rrp_mode: passive\ninterface {\n ringnumber: 0\n bindnetaddr: 192.168.100.0\n mcastaddr: 239.255.1.1\n mcastport: 5405\n}\ninterface {\n ringnumber: 1\n bindnetaddr: 10.0.42.0\n mcastaddr: 239.255.2.1\n mcastport: 5415\n}";
    let (map, config, _) = read_text(&totem(rings));
    let config = config.unwrap();
    assert_eq!((config.bind.to_string().as_str(), config.port), ("192.168.100.10", 5405));
    assert_eq!(map.get_text("totem.interface.1.bindnetaddr").as_deref(), Some("10.0.42.0"));
    // With a nodelist, `ringnumber` does not select the link, as in Corosync 3.
    let (map, config, _) = read_text(&format!(
        "{}{TWO_LINKS}",
        totem("interface {\n ringnumber: 1\n mcastport: 5415\n}")
    ));
    let ports: Vec<u16> = config.unwrap().knet.unwrap().links.iter().map(|l| l.port).collect();
    assert_eq!(ports, [5415, 5406]);
    assert_eq!(map.get("totem.interface.1.mcastport"), None);
}

#[test]
fn the_first_link_need_not_be_link_0() {
    let list = "nodelist {\n node {\n ring1_addr: 192.168.100.10\n nodeid: 1\n name: pacemaker01\n }\n node {\n ring1_addr: 192.168.100.11\n nodeid: 2\n name: b\n }\n}\n";
    let (map, config, _) = read_text(&format!("{}{list}", totem("")));
    let config = config.unwrap();
    assert_eq!(config.address_of(NodeId(2)), "192.168.100.11".parse().ok());
    let knet = config.knet.unwrap();
    let links: Vec<(u8, u16)> = knet.links.iter().map(|link| (link.number, link.port)).collect();
    assert_eq!(links, [(1, 5406)]);
    let bind = |link: u8| map.get_text(&format!("totem.interface.{link}.bindnetaddr"));
    assert_eq!((bind(0), bind(1).as_deref()), (None, Some("192.168.100.10")));
}

#[test]
fn redundant_rings_of_corosync_2_are_links_of_knet() {
    let list = TWO_LINKS.replace(" name: pacemaker01\n", "").replace(" name: pacemaker02\n", "");
    let keys = "transport: udpu\nrrp_mode: active\nsecauth: on";
    let (map, config, warnings) = read_text(&format!("{}{list}", totem(keys)));
    let config = config.unwrap();
    let knet = config.knet.unwrap();
    assert_eq!((config.transport, knet.policy), (Transport::Knet, ::knet::Policy::Active));
    assert_eq!((knet.links.len(), knet.crypto.is_some()), (2, true));
    assert_eq!(map.get_text("totem.transport").as_deref(), Some("knet"));
    assert!(warnings[0].contains("links of transport knet"), "{warnings:?}");
    // Without `rrp_mode`, the file is not treated as a legacy file.
    let (_, config, _) = read_text(&format!("{}{TWO_LINKS}", totem("transport: udpu")));
    assert!(config.unwrap_err().contains("2 is too many configured interfaces"));
}

#[test]
fn missing_encryption_gets_a_warning() {
    let old = "interface {\n bindnetaddr: 192.168.100.0\n mcastaddr: 239.255.1.1\n}";
    for (text, expected) in [
        (totem(old), "corosync 1 and 2 encrypted by default"),
        (totem(&format!("secauth: off\n{old}")), ""),
        (totem(&format!("secauth: on\n{old}")), "totem.secauth asks for encryption, which"),
        (format!("{}{NODELIST}", totem("transport: udpu")), ""),
        (
            format!("{}{NODELIST}", totem("transport: udpu\ncrypto_hash: sha1")),
            "totem.crypto_hash asks for encryption, which transport udpu does not have",
        ),
    ] {
        let (_, _, warnings) = read_text(&text);
        let warning_text = warnings.first().map_or("", String::as_str);
        assert!(
            warning_text.starts_with(expected) && warning_text.is_empty() == expected.is_empty(),
            "{warning_text}"
        );
    }
}

#[test]
fn an_address_of_the_other_family_is_explained() {
    let list = "nodelist {\n node {\n ring0_addr: fd00::1\n nodeid: 1\n name: pacemaker01\n }\n}\n";
    let (_, config, warnings) =
        read_text(&format!("{}{list}", totem("transport: udp\ncluster_name: x")));
    assert_eq!(config.unwrap_err(), "failed to parse bindnet address 'fd00::1'");
    assert!(warnings[0].starts_with("fd00::1 cannot be used with totem.ip_version ipv4"));
}

#[test]
fn knet_without_a_nodelist_is_rejected() {
    let text = totem("transport: knet\ninterface {\n bindnetaddr: 192.168.100.0\n}");
    let error = read_text(&text).1.unwrap_err();
    assert!(error.contains("transport knet needs a nodelist"), "{error}");
}
