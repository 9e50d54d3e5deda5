use super::*;
use crate::message::PROTOCOL;
use pairing::code::Secret;

fn local(interface: &str, ip: &str, netmask: &str) -> LocalAddress {
    LocalAddress {
        interface: interface.into(),
        index: 1,
        ip: ip.parse().unwrap(),
        netmask: netmask.parse().unwrap(),
        is_up: true,
    }
}

const MASK: &str = "255.255.255.0";

fn ips(words: &[&str]) -> Vec<IpAddr> {
    words.iter().map(|word| word.parse().unwrap()).collect()
}

fn joiner(name: &str, addresses: &[&str]) -> JoinRequest {
    let address = |ip: &&str| Address::from(&local("eth0", ip, MASK));
    JoinRequest {
        protocol: PROTOCOL,
        secret: Secret::new([0; 8]),
        name: name.into(),
        addresses: addresses.iter().map(address).collect(),
        links: Vec::new(),
        forecast: Default::default(),
        sets_up_qdevice: true,
    }
}

/// The file after a host joins a cluster with links on `10.0.0.0/24` and `10.1.0.0/24`.
fn joined(joiner: &JoinRequest, from: &str) -> Result<String, LayoutError> {
    let conf = initial_conf("web", "m1", &ips(&["10.0.0.1", "10.1.0.1"]), Transport::Knet).unwrap();
    let addresses = ["10.1.0.1", "10.0.0.1"].map(|ip| Address::from(&local("eth0", ip, MASK)));
    let local_node = LocalNode { addresses: &addresses, resolve: &|_| None };
    let text = with_node(conf.as_bytes(), &local_node, joiner, from.parse().unwrap())?;
    Ok(String::from_utf8(text).unwrap())
}

#[test]
fn every_network_is_a_link_and_the_default_route_comes_first() {
    needs::standard_paths(|| {
        let all = [
            local("lo", "127.0.0.1", "255.0.0.0"),
            local("docker0", "172.17.0.1", "255.255.0.0"),
            local("eth1", "10.1.0.1", MASK),
            local("eth0", "10.0.0.1", MASK),
            local("eth0", "10.0.0.9", MASK),
            local("eth2", "10.1.0.7", MASK),
            local("eth3", "169.254.3.4", "255.255.0.0"),
            local("eth0", "2001:db8::1", "ffff:ffff:ffff:ffff::"),
            LocalAddress { is_up: false, ..local("eth4", "10.4.0.1", MASK) },
        ];
        let is_host_only = |name: &str| name == "docker0";
        let found = |all: &[LocalAddress], first| {
            links(all, &is_host_only, first, false)
                .iter()
                .map(|link| link.ip.to_string())
                .collect::<Vec<_>>()
        };
        assert_eq!(found(&all, Some("eth0")), ["10.0.0.1", "10.1.0.1"]);
        assert_eq!(found(&all, None), ["10.1.0.1", "10.0.0.1"]);
        assert_eq!(found(&all[7..], None), ["2001:db8::1"]);
        assert!(found(&all[..2], None).is_empty());
        let words =
            |words: &[&str]| words.iter().map(|word| (*word).to_owned()).collect::<Vec<_>>();
        let named = named_links(&words(&["eth0", "10.1.0.7"]), &all, true).unwrap();
        assert_eq!([named[0].ip, named[1].ip], ips(&["2001:db8::1", "10.1.0.7"])[..]);
        let error = named_links(&words(&["eth9"]), &all[..3], false).unwrap_err();
        assert_eq!(
            error.to_string(),
            "eth9 is not an address or interface of this host; available: 172.17.0.1 (docker0), \
         10.1.0.1 (eth1)"
        );
    });
}

#[test]
fn the_initial_conf_parses_to_the_expected_values() {
    let text = initial_conf("web", "m1", &ips(&["10.0.0.1", "10.1.0.1"]), Transport::Knet).unwrap();
    let conf = Conf::parse(text.as_bytes()).unwrap();
    for (path, value) in [
        ("totem.cluster_name", "web"),
        ("totem.crypto_cipher", "aes256"),
        ("totem.crypto_hash", "sha256"),
        ("nodelist.node.ring0_addr", "10.0.0.1"),
        ("nodelist.node.ring1_addr", "10.1.0.1"),
        ("nodelist.node.name", "m1"),
        ("quorum.provider", "corosync_votequorum"),
    ] {
        assert_eq!(conf.get(path).unwrap(), [value], "{path}");
    }
    for name in ["", "a b", "a\nb: c", "-x", "ü", &"x".repeat(65)] {
        assert!(initial_conf(name, "m1", &ips(&["10.0.0.1"]), Transport::Knet).is_err(), "{name}");
        assert!(initial_conf("web", name, &ips(&["10.0.0.1"]), Transport::Knet).is_err(), "{name}");
    }
    assert_eq!(initial_conf("web", "m1", &[], Transport::Knet), Err(LayoutError::NoAddress));
}

#[test]
fn a_new_node_gets_an_address_on_each_link() {
    let text = joined(&joiner("m2", &["192.168.7.2", "10.1.0.2", "10.0.0.2"]), "10.0.0.2").unwrap();
    let conf = Conf::parse(text.as_bytes()).unwrap();
    let node = Node {
        name: Some("m2".into()),
        id: Some("2".into()),
        addresses: vec![(0, "10.0.0.2".into()), (1, "10.1.0.2".into())],
    };
    assert_eq!(conf.nodes()[1], node);
    // `two_node` is set only while the cluster has exactly two nodes.
    assert_eq!(conf.get("quorum.two_node").unwrap(), ["1"]);
    let alone = without_node(text.as_bytes(), "m2").unwrap();
    let alone = Conf::parse(&alone).unwrap();
    assert_eq!(alone.nodes().len(), 1);
    assert_eq!(alone.get("quorum.two_node").unwrap(), ["0"]);
}

#[test]
fn an_unsuitable_host_is_rejected_with_a_reason() {
    let reason = |joiner: &JoinRequest| joined(joiner, "10.0.0.2").unwrap_err().to_string();
    let text = reason(&joiner("m2", &["10.0.0.2"]));
    assert!(text.starts_with("m2 has no address in 10.1.0.0/24, the network of"), "{text}");
    assert!(reason(&joiner("m1", &["10.0.0.2"])).starts_with("the cluster already has a node m1"));
    assert!(reason(&joiner("m\n2", &["10.0.0.2"])).contains("invalid node name"));
    let mut named = joiner("m2", &["10.0.0.2", "10.9.0.2"]);
    named.links = ips(&["10.0.0.2"]);
    let text = "the cluster has 2 links (networks 10.0.0.0/24, 10.1.0.0/24), but --link gave 1; specify \
         one address per link";
    assert_eq!(reason(&named), text);
    named.links = ips(&["10.0.0.2", "10.9.0.2"]);
    assert!(joined(&named, "10.0.0.2").unwrap().contains("ring1_addr: 10.9.0.2"));
    named.links = ips(&["10.0.0.1", "10.9.0.2"]);
    assert!(reason(&named).contains("a node with `10.0.0.1` is on line"));
}

#[test]
fn the_shared_nat_address_is_not_a_link() {
    let conf = initial_conf("web", "m1", &ips(&["10.0.2.15"]), Transport::Knet).unwrap();
    let own = [Address::from(&local("eth0", "10.0.2.15", MASK))];
    let local_node = LocalNode { addresses: &own, resolve: &|_| None };
    let guest = joiner("m2", &["10.0.2.15", "10.5.0.2"]);
    let error =
        with_node(conf.as_bytes(), &local_node, &guest, "10.0.2.2".parse().unwrap()).unwrap_err();
    assert!(error.to_string().starts_with("m2 and a node of the cluster both have"), "{error}");
    let both = vec![local("eth0", "10.0.2.15", MASK), local("eth1", "10.5.0.1", MASK)];
    assert_eq!(without_nat_address(both.clone()), both[1..]);
    assert_eq!(without_nat_address(both[..1].to_vec()), both[..1]);
}

#[test]
fn a_routed_host_is_listed_with_its_source_address() {
    let text = joined(&joiner("m2", &["10.7.0.2", "10.1.0.2"]), "10.7.0.2").unwrap();
    assert!(text.contains("ring0_addr: 10.7.0.2\n        ring1_addr: 10.1.0.2"), "{text}");
}

#[test]
fn a_named_interface_gets_the_address_family_of_the_link() {
    let v6 = |ip| Address::from(&local("eth1", ip, "ffff:ffff:ffff:ffff::"));
    let conf = initial_conf("web", "m1", &ips(&["2001:db8::1"]), Transport::Knet).unwrap();
    let local_node = LocalNode { addresses: &[v6("2001:db8::1")], resolve: &|_| None };
    let mut joiner = JoinRequest { links: ips(&["10.1.0.2"]), ..joiner("m2", &["10.1.0.2"]) };
    joiner.addresses.push(v6("2001:db8::2"));
    let text = with_node(conf.as_bytes(), &local_node, &joiner, "10.1.0.2".parse().unwrap());
    let text = String::from_utf8(text.unwrap()).unwrap();
    assert!(text.contains("ring0_addr: 2001:db8::2\n"), "{text}");
}

#[test]
fn older_transports_have_one_link_and_no_encryption() {
    let text = initial_conf("web", "m1", &ips(&["10.0.0.1"]), Transport::Udpu).unwrap();
    assert!(text.contains("transport: udpu\n") && !text.contains("crypto"), "{text}");
    let two = initial_conf("web", "m1", &ips(&["10.0.0.1", "10.1.0.1"]), Transport::Udp);
    assert_eq!(two, Err(LayoutError::OneLink("udp", 2)));
    assert_eq!(Transport::parse("udpu"), Some(Transport::Udpu));
    assert_eq!(Transport::parse("tcp"), None);
}

#[test]
fn a_cluster_is_renamed() {
    let conf = initial_conf("web", "m1", &ips(&["10.0.0.1"]), Transport::Knet).unwrap();
    let text = String::from_utf8(renamed(conf.as_bytes(), "shop").unwrap()).unwrap();
    assert_eq!(text, conf.replace("cluster_name: web", "cluster_name: shop"));
    assert!(renamed(conf.as_bytes(), "a b").is_err());
}

#[test]
fn an_imported_file_is_reduced_to_the_local_node() {
    let text = "totem {\n\ttoken: 4540\n}\nnodelist {\n\tnode {\n\t\tring0_addr: db1\n\t\tname: db1\n\t\tnodeid: 1\n\t}\n\t\
                node {\n\t\tring0_addr: db2\n\t\tname: db2\n\t\tnodeid: 2\n\t}\n}\nquorum {\n\tprovider: \
                corosync_votequorum\n\ttwo_node: 1\n\twait_for_all: 0\n}\n";
    let (conf, others) = only_own_node(text.as_bytes(), "db2", &[]).unwrap();
    assert_eq!(others, ["db1"]);
    let own = LocalAddress {
        interface: "eth0".into(),
        index: 2,
        ip: "10.0.0.2".parse().unwrap(),
        netmask: "255.255.255.0".parse().unwrap(),
        is_up: true,
    };
    let (conf, links) = with_own_addresses(&conf, std::slice::from_ref(&own), false).unwrap();
    assert_eq!(links, [(own.ip, "eth0".to_owned())]);
    let conf = Conf::parse(&conf).unwrap();
    assert_eq!(conf.nodes().len(), 1);
    for (path, value) in [
        ("nodelist.node.ring0_addr", "10.0.0.2"),
        ("quorum.two_node", "0"),
        ("quorum.wait_for_all", "0"),
        ("totem.token", "4540"),
    ] {
        assert_eq!(conf.get(path).unwrap(), [value], "{path}");
    }
    assert!(with_own_addresses(text.as_bytes(), &[], false).is_err());
    assert!(
        only_own_node(text.as_bytes(), "db3", &[]).unwrap_err().to_string().contains("db1, db2")
    );
}

#[test]
fn a_new_token_timeout_replaces_the_timers_derived_from_it() {
    let link = |timer: &str| format!("  interface {{\n    knet_link_priority: 2\n{timer}  }}\n");
    let old = format!(
        "totem {{\n  token: 5000 # ours\n  consensus: 6000\n{}{}}}\n",
        link("    knet_ping_timeout: 2500\n"),
        link("    knet_ping_timeout: 900\n")
    );
    let new = String::from_utf8(with_token(old.as_bytes(), 1000).unwrap()).unwrap();
    let links = link("").repeat(2);
    assert_eq!(new, format!("totem {{\n  token: 1000 # ours\n  token_coefficient: 0\n{links}}}\n"));
    assert!(with_token(b"quorum {\n}\n", 1000).is_err());
}
