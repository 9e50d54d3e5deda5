//! Tests individual conversion rules with minimal configurations.

mod keepalived;

use import::{ImportError, Imported, Input};

/// Imports files, each given as name and text. A name of the form `NODE=NAME` assigns the file to a
/// node.
fn import(files: &[(&str, &str)]) -> Result<Imported, ImportError> {
    let input = |(name, text): &(&str, &str)| {
        let (node, path) =
            name.split_once('=').map_or((None, *name), |(node, path)| (Some(node), path));
        let before = files.iter().take_while(|(known, _)| known != name);
        let reading = 1 + before.filter(|(known, _)| known.ends_with(path)).count();
        Input { path: path.into(), node: node.map(str::to_owned), text: (*text).into(), reading }
    };
    let include = |_: &str, pattern: &str| -> Result<Vec<Input>, ImportError> {
        let is_there = pattern == "more.conf";
        let text = "vrrp_script more {\n script \"true\"\n}\n".to_owned();
        let file = Input { path: pattern.to_owned(), node: None, text, reading: 1 };
        Ok(is_there.then_some(file).into_iter().collect())
    };
    import::import(files.iter().map(input).collect(), &include)
}

/// The crm definitions, `corosync.conf` and the report, with the whitespace in each line collapsed.
fn made(files: &[(&str, &str)]) -> String {
    let imported = import(files).unwrap_or_else(|error| panic!("{error}"));
    for entry in imported.ledger.entries() {
        assert!(
            entry.outcome.is_some(),
            "no rule takes {}:{} {} {}",
            entry.file,
            entry.line,
            entry.head,
            entry.text
        );
    }
    let conf = imported.corosync_conf.unwrap_or_default();
    let all = format!("{}\n{conf}\n{}", imported.definitions.replace("\\\n", " "), imported.report);
    let words = |line: &str| line.split_whitespace().collect::<Vec<_>>().join(" ");
    let lines: Vec<String> = all.lines().map(words).collect();
    lines.join("\n")
}

/// Checks that the output contains each text of `has` and none of `lacks`. `what` names the case.
fn check(what: &str, files: &[(&str, &str)], has: &[&str], lacks: &[&str]) {
    let text = made(files);
    let flat = text.replace('\n', " ");
    for wanted in has {
        assert!(flat.contains(wanted), "{what}: no `{wanted}` in\n{text}");
    }
    for unwanted in lacks {
        assert!(!flat.contains(unwanted), "{what}: `{unwanted}` in\n{text}");
    }
}

/// A minimal `ha.cf`.
const HA: &str = "node a b\nbcast eth0\n";

#[test]
fn heartbeat() {
    let one = |ha: &str, resources: &str, has: &[&str], lacks: &[&str]| {
        check(ha, &[("ha.cf", &format!("{HA}{ha}")), ("haresources", resources)], has, lacks);
    };
    one(
        "",
        "a httpd",
        &["token: 13630", "resource-stickiness=1 ", "location a-services-home httpd 100: a"],
        &["two_node: 0"],
    );
    one("nice_failback on", "a httpd", &["resource-stickiness=1000"], &[]);
    one("deadtime 1500ms\ninitdead 1.5", "a httpd", &["token: 1000", "dc-deadtime=1500ms"], &[]);
    one(
        "ping 10.0.0.1 10.0.0.2\nrespawn hacluster /usr/lib/heartbeat/ipfail",
        "a httpd",
        &[
            "host_list=\"10.0.0.1 10.0.0.2\" multiplier=100000 dampen=5s",
            "httpd rule pingd: defined pingd",
        ],
        &[],
    );
    one("ping 10.0.0.1", "a httpd", &["ipfail did not run"], &["ocf:pacemaker:ping params"]);
    one(
        "respawn root /x/ipfail",
        "a httpd",
        &["no ping node is named"],
        &["ocf:pacemaker:ping params"],
    );
    one(
        "crm yes",
        "a httpd",
        &["haresources is not read", "cib.xml as an additional file"],
        &["service:httpd"],
    );
    one("serial /dev/ttyS0\nbaud 19200", "a httpd", &["ring needs a network"], &[]);
    one("watchdog /dev/watchdog", "a httpd", &["resources { watchdog_device: /dev/watchdog"], &[]);
    one(
        "respawn root /usr/bin/tool -x 1",
        "a httpd",
        &["ocf:heartbeat:anything params binfile=\"/usr/bin/tool\" cmdline_options=\"-x 1\" \
             user=root"],
        &[],
    );
    one("logfacility none", "a httpd", &["to_syslog: no"], &[]);
    one(
        "stonith_host * external/ipmi a 10.0.0.9 root secret lan\nstonith_host b meatware a b",
        "a httpd",
        &[
            "stonith:external/ipmi params hostname=a ipaddr=10.0.0.9 userid=root passwd=secret \
             interface=lan pcmk_host_check=dynamic-list",
            "stonith:meatware params hostlist=\"a b\"",
            "rule -inf: #uname ne b",
            "stonith-enabled=true",
        ],
        &[],
    );
    one("", "gone httpd", &["gone is not a node of ha.cf"], &["100: gone"]);
    one(
        "",
        "a 10.0.0.1 \\\n httpd\na tomcat ntp",
        &["group a-services ip-10.0.0.1 httpd", "group a-services-2 tomcat ntp"],
        &[],
    );
    one(
        "auto_failback off",
        "a IPaddr2::10.0.0.1/24/eth0 ldirectord::x.cf SendArp::10.0.0.1/eth0 LVM::vg0",
        &[
            "lvs_support=true",
            "configfile=\"/etc/ha.d/x.cf\"",
            "vgname=vg0 vg_access_mode=system_id",
            "announces its address itself",
        ],
        &["SendArp params"],
    );
    check(
        "each node has the other's address",
        &[
            ("a=ha.cf", "node a b\nucast eth0 10.0.0.2"),
            ("b=hb.cf", "node a b\nucast eth0 10.0.0.1"),
            ("haresources", "a httpd"),
        ],
        &["ring0_addr: 10.0.0.1 name: a", "ring0_addr: 10.0.0.2 name: b"],
        &[],
    );
    check(
        "each node names itself",
        &[("ha.cf", HA), ("a=r1", "a 10.0.0.1 httpd"), ("b=r2", "b 10.0.0.1 httpd")],
        &["an error in the old cluster"],
        &["100: a"],
    );
    check(
        "addresses from hosts",
        &[
            ("ha.cf", HA),
            ("haresources", "a httpd"),
            ("hosts", "127.0.0.1 localhost\n127.0.1.1 a\n10.0.0.1 a.example a\n10.0.0.2 b.example"),
        ],
        &["ring0_addr: 10.0.0.1", "ring0_addr: 10.0.0.2"],
        &[],
    );
}

/// A three-node `cluster.conf` with `manager` as its rgmanager section.
fn cman(manager: &str) -> String {
    let nodes = ["a", "b", "c"].map(|name| format!("<clusternode name='{name}'/>")).concat();
    format!("<cluster name='x'><clusternodes>{nodes}</clusternodes><rm>{manager}</rm></cluster>")
}

#[test]
fn rgmanager() {
    let one = |manager: &str, has: &[&str], lacks: &[&str]| {
        check(manager, &[("cluster.conf", &cman(manager))], has, lacks);
    };
    let domain = |attributes: &str| {
        format!(
            "<failoverdomains><failoverdomain name='d' {attributes}><failoverdomainnode name='a' \
             priority='1'/><failoverdomainnode name='b' \
             priority='5'/></failoverdomain></failoverdomains>"
        )
    };
    let service =
        "<service name='s' domain='d'><ip address='10.0.0.1' monitor_link='0'/></service>";
    one(
        &(domain("ordered='1'") + service),
        &["location s-domain ip-10.0.0.1 200: a", "ip-10.0.0.1 100: b", "resource-stickiness=1 "],
        &["inf: c"],
    );
    one(
        &(domain("ordered='1' restricted='1' nofailback='1'") + service),
        &["ip-10.0.0.1 100: a", "ip-10.0.0.1 -inf: c", "resource-stickiness=1000"],
        &["100: b"],
    );
    one(&(domain("") + service), &["100: a", "100: b"], &["100: c"]);
    one(service, &["resource-stickiness=1000", "no such failover domain"], &[]);
    let parts = "<mysql name='db' config_file='/etc/my.cnf' listen_address='10.0.0.1'/><script \
                 name='x' file='/opt/x'/><ip address='10.0.0.1/24' monitor_link='0'/><fs name='f' \
                 device='/dev/sdb1' mountpoint='/srv' fsid='7'><nfsexport name='e'><nfsclient \
                 name='c1' target='10.0.0.0/24' options='rw'/></nfsexport></fs>";
    one(
        &format!("<service name='s' nfslock='1'>{parts}</service>"),
        &[
            "group s f c1 ip-10.0.0.1 x db",
            "clientspec=\"10.0.0.0/24\" directory=\"/srv\" options=rw fsid=7 unlock_on_stop=1",
            "lsb:/opt/x",
            "config=\"/etc/my.cnf\" additional_parameters=\"--bind-address=10.0.0.1\"",
            "DATA CAN BE LOST",
        ],
        &[],
    );
    let ip = |attributes: &str| {
        format!(
            "<service name='s' {attributes}><ip address='10.0.0.1' monitor_link='0'/></service>"
        )
    };
    one(
        &ip("recovery='disable'"),
        &["op monitor interval=20s on-fail=stop op start interval=0 on-fail=stop"],
        &[],
    );
    one(
        &ip("max_restarts='3' restart_expire_time='300'"),
        &["migration-threshold=4 failure-timeout=300s"],
        &[],
    );
    one(&ip("autostart='0'"), &["target-role=Stopped"], &[]);
    let other = "<service name='o'><ip address='10.0.0.2' monitor_link='0'/></service>";
    one(
        &(ip("exclusive='1'") + other),
        &[
            "node 1: a utilization services=1",
            "placement-strategy=utilization",
            "ip=10.0.0.2 utilization services=1",
        ],
        &[],
    );
    one(
        &(ip("depend='service:o' depend_mode='soft'") + other),
        &["Mandatory: ip-10.0.0.2 ip-10.0.0.1 symmetrical=false"],
        &[],
    );
    one(
        "<service name='s'><ip address='10.0.0.1' monitor_link='0'/><script name='x' \
         file='/etc/init.d/x' __independent_subtree='2'/><script name='y' file='/etc/init.d/y' \
         __max_restarts='2' __restart_expire_time='60'><action name='status' depth='*' \
         interval='90'/></script></service>",
        &[
            "group s ip-10.0.0.1 y",
            "colocation x-with-s inf: x s",
            "interval=30s on-fail=stop",
            "meta migration-threshold=3 failure-timeout=60s op monitor interval=90s",
        ],
        &[],
    );
    one(
        "<vm name='g' path='/etc/libvirt/qemu' migrate='live' migration_mapping='a:a-m,b:b-m'/>",
        &[
            "VirtualDomain params config=\"/etc/libvirt/qemu/g.xml\"",
            "migration_network_suffix=-m",
            "allow-migrate=true",
        ],
        &[],
    );
    one(
        "<service name='s'><clusterfs name='g' device='/dev/x' mountpoint='/g' \
         fstype='gfs2'/></service><service name='t'><clusterfs name='g2' device='/dev/x' \
         mountpoint='/g' fstype='gfs2'/><ip address='10.0.0.1' monitor_link='0'/></service>",
        &["clone dlm-clone dlm", "clone g-clone g", "ip-10.0.0.1 g-clone"],
        &[],
    );
    one("<service name='s'><own name='x' what='y'/></service>", &["/usr/share/cluster"], &[]);
    one(
        "<service name='s'><drbd name='d' resource='r0'><fs name='f' device='/dev/drbd0' \
         mountpoint='/srv'/></drbd></service><service name='t'><script name='drbd' \
         file='/etc/init.d/drbd'/></service>",
        &[
            "colocation f-with-drbd-r0 inf: f drbd-r0-clone:Promoted",
            "the agent starts DRBD on all nodes",
        ],
        &["service:drbd"],
    );
}

#[test]
fn fencing() {
    let file = |devices: &str, methods: [&str; 2]| {
        let node = |at: usize| {
            format!("<clusternode name='n{at}'><fence>{}</fence></clusternode>", methods[at])
        };
        format!(
            "<cluster name='x'><cman two_node='1' \
             expected_votes='1'/><clusternodes>{}{}</clusternodes><fencedevices>{devices}</fencedevices></cluster>",
            node(0),
            node(1)
        )
    };
    let apc = "<fencedevice name='apc' agent='fence_apc' ipaddr='10.0.0.9' login='x' passwd='y' \
               secure='1'/>";
    let port = |port: &str| format!("<method name='1'><device name='apc' port='{port}'/></method>");
    check(
        "one device for all",
        &[("cluster.conf", &file(apc, [&port("1"), &port("2")]))],
        &[
            "ip=10.0.0.9 username=x password=y ssh=1 pcmk_host_map=\"n0:1;n1:2\"",
            "passwd=\"******\"",
        ],
        &["plug=", "fencing_topology"],
    );
    let two = "<method name='1'><device name='apc' port='1' action='off'/><device name='b' \
               port='1' action='off'/><device name='apc' port='1' action='on'/></method><method \
               name='2'><device name='b' port='3'/></method>";
    check(
        "levels",
        &[(
            "cluster.conf",
            &file(&(apc.to_owned() + &apc.replace("'apc'", "'b'")), [two, &port("2")]),
        )],
        &["n0: fence-apc,fence-b-n0 fence-b-n0-2"],
        &["n1: fence"],
    );
    let manual = "<method name='1'><device name='m' nodename='x'/></method>";
    check(
        "an administrator",
        &[(
            "cluster.conf",
            &file("<fencedevice name='m' agent='fence_manual'/>", [manual, manual]),
        )],
        &["stonith:meatware params hostlist=\"n0 n1\"", "stonith-enabled=true"],
        &[],
    );
}

/// A `keepalived.conf` with one VRRP instance that includes the lines `more`.
fn vrrp(more: &str) -> String {
    format!("vrrp_instance V {{\n interface eth0\n virtual_router_id 5\n{more}\n}}\n")
}

#[test]
fn plug_in() {
    let conf = "totem {\n version: 2\n interface {\n ringnumber: 0\n bindnetaddr: 10.0.0.0\n \
                }\n}\nservice {\n name: pacemaker\n ver: 0\n}\n";
    let cib = r##"<cib validate-with="pacemaker-1.0" admin_epoch="0" epoch="5" num_updates="1"><configuration>
        <crm_config><cluster_property_set id="o"><nvpair id="o1" name="dc-version" value="1.0"/>
        <nvpair id="o2" name="default-resource-stickiness" value="5"/></cluster_property_set></crm_config>
        <nodes><node id="16777226" uname="a" type="normal"/><node id="33554442" uname="b" type="normal"/></nodes>
        <resources><master id="m"><meta_attributes id="mm"><nvpair id="mm1" name="master-max" value="1"/></meta_attributes>
        <primitive id="d" class="ocf" provider="linbit" type="drbd"><operations>
        <op id="d1" name="monitor" interval="5s" role="Master"/></operations></primitive></master>
        <primitive id="ip" class="heartbeat" type="IPaddr"><instance_attributes id="i"><nvpair id="i1" name="1" value="10.0.0.9/24"/></instance_attributes></primitive>
        </resources>
        <constraints><rsc_location id="l" rsc="ip"><rule id="lr" score="7"><expression id="le" attribute="#id" operation="eq" value="16777226"/></rule></rsc_location></constraints>
        </configuration><status/></cib>"##;
    check(
        "a CIB of 1.0",
        &[("corosync.conf", conf), ("cib.xml", cib)],
        &[
            "token: 3000",
            "name: a nodeid: 1",
            "promotable=true promoted-max=1",
            "role=Promoted",
            "ocf:heartbeat:IPaddr2",
            "cidr_netmask=24",
            "#uname eq a",
            "resource-stickiness=5",
            "crypto_cipher: aes256",
        ],
        &["16777226 eq", "role=Master"],
    );
    let members = conf.replace(
        "bindnetaddr",
        "member {\n memberaddr: 10.0.0.1\n }\n member {\n memberaddr: 10.0.0.2\n }\n bindnetaddr",
    );
    check(
        "numbers are addresses",
        &[("corosync.conf", &members), ("cib.xml", cib)],
        &["ring0_addr: 10.0.0.1 name: a"],
        &[],
    );
}

#[test]
fn errors_name_file_and_line() {
    for (files, place, why) in [
        (vec![("ha.cf", "node a b\ndeadtime soon")], "ha.cf:2", "needs a time"),
        (vec![("ha.cf", HA), ("r", "a {{ vip }}")], "r:1", "placeholder"),
        (vec![("ha.cf", HA), ("r", "a VIRTUAL_IP httpd")], "r:1", "placeholder"),
        (vec![("ha.cf", HA), ("r", "a IPaddr::10.0.0")], "r:1", "not an IP address"),
        (vec![("k", "vrrp_instance V {\n priority <N>\n}")], "k:2", "placeholder"),
        (vec![("k", "vrrp_instance V {\n priority high\n}")], "k:2", "needs a number"),
        (vec![("c", "<cluster name='x'>\n<clusternodes>")], "c:", "column"),
        (
            vec![(
                "c",
                "<cluster><rm>\n<service name='s'><ip ref='10.0.0.1'/></service></rm></cluster>",
            )],
            "c:2",
            "is called",
        ),
        (
            vec![(
                "c",
                "<cluster><rm><resources><script name='s' file='/x'>\n<script ref='s'/></script>\
                 </resources><service name='v'><script ref='s'/></service></rm></cluster>",
            )],
            "c:2",
            "contains itself",
        ),
        (vec![("o", "cluster:\n name = x\nnode:\n name = y")], "o", "OCFS2"),
        (vec![("e", "# nothing")], "e", "only comments"),
        (vec![("ha.cf", HA), ("k", "vrrp_instance V {\n}")], "k", "each cluster separately"),
        (vec![("corosync.conf", "totem {\n version: 2")], "corosync.conf:1", "never closed"),
    ] {
        let error =
            import(&files).err().unwrap_or_else(|| panic!("{files:?} is imported")).to_string();
        assert!(error.starts_with(place) && error.contains(why), "{files:?}: {error}");
    }
}

/// Truncated and spliced input must never cause a panic.
#[test]
fn any_text_is_read_or_refused() {
    let files: [(&str, String); 6] = [
        (
            "ha.cf",
            format!(
                "{HA}deadtime 3\nping 1.1.1.1\nrespawn x ipfail\nstonith_host * apc\nucast eth0"
            ),
        ),
        ("r", "a 10.0.0.1/24/eth0:1 Filesystem::/dev/x OCF LVM:: x::y".into()),
        (
            "k",
            format!(
                "~SEQ(x,1,3) $A=1\n{}",
                vrrp("track_script {\n c weight\n}\nvirtual_ipaddress {\n 10.0.0.1/33 dev\n}")
            ),
        ),
        ("c", cman("<service name='s'><ip address='10.0.0.1'/></service>")),
        ("corosync.conf", "totem {\n interface {\n member {\n memberaddr: x\n }\n }\n}\n".into()),
        ("crm", "node a\nprimitive x Dummy params a=1\ngroup g x\n".into()),
    ];
    for (name, text) in &files {
        for at in (0..text.len()).filter(|at| text.is_char_boundary(*at)) {
            let (head, tail) = text.split_at(at);
            for piece in [
                head.to_owned(),
                tail.to_owned(),
                format!("{tail}\n{head}"),
                format!("{head}\u{e9}{{{tail}"),
            ] {
                let _ = import(&[(name, &piece)]);
                let _ = import(&[("ha.cf", HA), (name, &piece)]);
            }
        }
    }
}

#[test]
fn corosync_1_is_stopped_before_the_installation() {
    let conf = "totem {\n version: 2\n}\nservice {\n name: pacemaker\n ver: 1\n}\n";
    let text = made(&[("corosync.conf", conf)]).replace('\n', " ");
    assert!(text.find("stop pacemaker").unwrap() < text.find("install Quorate").unwrap(), "{text}");
}

#[test]
fn the_report_claims_only_what_was_converted() {
    let cib = r#"<cib validate-with="pacemaker-1.2" admin_epoch="0" epoch="1" num_updates="0">
        <configuration><crm_config/><nodes/><resources>
        <primitive id="disk" class="heartbeat" type="drbddisk"><instance_attributes id="a">
        <nvpair id="b" name="1" value="r0"/></instance_attributes></primitive>
        </resources><constraints/></configuration><status/></cib>"#;
    check(
        "a CIB",
        &[("ha.cf", &format!("{HA}crm yes\ninitdead 120\n")), ("cib.xml", cib)],
        &["crm configure property dc-deadtime=", "no agent replaces the Heartbeat script"],
        &["an agent replaces"],
    );
}
