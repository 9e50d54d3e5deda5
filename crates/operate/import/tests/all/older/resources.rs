//! The parameters of rgmanager's resources.

use std::path::Path;

use import::Agents;
use import::ledger::List;

use crate::older::support::{Made, cluster_conf, made, rgmanager, try_import};

fn service(members: &str) -> Made {
    rgmanager(&format!("<service name='s'>{members}</service>"))
}

#[test]
fn file_systems() {
    let fs = |attributes: &str| service(&format!("<fs name='f' mountpoint='/srv' {attributes}/>"));
    fs("device='LABEL=data'").has(&[
        "device=\"/dev/disk/by-label/data\"",
        "fstype=\"\"",
        "LEVEL=20",
    ]);
    fs("device='UUID=12-ab'").has(&["/dev/disk/by-uuid/12-ab"]);
    let cib = fs("device='LABEL=/my data'").cib();
    let device = cib.descendants().find(|pair| pair.get("name") == Some("device")).unwrap();
    assert_eq!(device.get("value"), Some("/dev/disk/by-label/\\x2fmy\\x20data"));
    fs("device='/dev/x' options='noatime,ro'").has(&["OCF_CHECK_LEVEL=10"]);
    fs("device='/dev/x' options='errors=remount-ro'").has(&["OCF_CHECK_LEVEL=20"]);
    service("<netfs name='n' host='h' export='/e' mountpoint='/m' options='ro'/>").lacks("LEVEL");
    service(
        "<clusterfs name='g' device='/dev/x' mountpoint='/g' options='ro'><action name='status' \
         depth='20' interval='1h'/><action name='stop' timeout='10m'/></clusterfs>",
    )
    .has(&["op stop interval=0 timeout=600s op monitor interval=3600s OCF_CHECK_LEVEL=10"]);
}

#[test]
fn exports_have_an_fsid_for_each_folder() {
    let client =
        |name: &str, more: &str| format!("<nfsclient name='{name}' target='{name}' {more}/>");
    let clients = client("p", "")
        + &client("q", "")
        + &client("r", "path='/srv/r'")
        + &client("t", "options='rw,fsid=0'");
    let made = service(&format!(
        "<fs name='f' device='/dev/x' mountpoint='/srv'><nfsserver name='n' nfspath='state'>\
         <nfsexport name='e' path='/srv/e'>{clients}</nfsexport></nfsserver></fs>"
    ));
    made.has(&["nfs_shared_infodir=\"/srv/state\"", "clientspec=p directory=\"/srv/e\""]);
    let cib = made.cib();
    let ids = cib.descendants().filter(|pair| pair.get("name") == Some("fsid"));
    let ids: Vec<&str> = ids.filter_map(|pair| pair.get("value")).collect();
    assert!(matches!(ids[..], [p, q, r, "0"] if p == q && q != r), "{ids:?}");
    assert!(made.0.report.contains("had no fsid"));
}

#[test]
fn oracle_and_guests() {
    service("<oralistener name='L'/><orainstance name='S' listeners='L' lockfile='/l'/>")
        .has(&["oralsnr params sid=S listener=L", "oracle params sid=S op"])
        .lists("lockfile", List::Dropped);
    service("<orainstance name='S' listeners='L'/>").has(&["group s S S-listener", "listener=L"]);
    service("<oralistener name='L'/>")
        .at_top("cluster.crm:1 does not work until you complete L: add `sid=`");
    rgmanager("<vm name='g' migration_uri='tcp://%s-mig' tunnelled='on' snapshot='/s' no_kill='1' use_virsh='0'/>")
        .has(&["snapshot=\"/s\" migrateuri=\"tcp://%n-mig\" migration_transport=ssh", "--p2p --tunnelled"])
        .lists("no_kill", List::Dropped)
        .lists("use_virsh", List::Dropped);
    rgmanager("<vm name='g' migration_uri='qemu+ssh://%s/system'/>")
        .has(&["remoteuri=\"qemu+ssh://%n/system\""]);
}

#[test]
fn the_real_agents_accept_every_parameter() {
    const AGENT: &str = "/usr/lib/ocf/resource.d/heartbeat/oracle";
    if !needs::check(Path::new(AGENT).exists(), AGENT) {
        return;
    }
    for files in [crate::older::carried::CMAN, crate::older::carried::HEARTBEAT] {
        let made = Made(try_import(files, Agents::Installed).unwrap());
        assert!(!made.is_at_top("does not load"), "{}", made.0.report);
    }
    let files = [
        ("ha.cf", "node a b"),
        ("haresources", "a 10.0.0.1 SendArp::10.0.0.2 OCF::None::x\nb 10.0.0.1"),
    ];
    let made = Made(try_import(&files, Agents::Installed).unwrap());
    made.at_top(
        "cluster.crm:4 does not load until you correct it: arp-10.0.0.2: required parameter nic",
    );
    assert!(made.0.report.contains("the parameters of ocf:heartbeat:None were not checked"));
}

#[test]
fn a_copy_of_the_file_has_the_same_outcomes() {
    let text = cluster_conf("<service name='s'><script name='x' file='/x' extra='1'/></service>");
    made(&[("1", &text), ("2", &text)])
        .lists("extra=", List::Dropped)
        .lists("file=", List::Carried);
}

#[test]
fn input_beyond_the_limits_is_refused() {
    let all = |count: usize, one: &dyn Fn(usize) -> String| (0..count).map(one).collect::<String>();
    let nodes = all(385, &|n| format!("<clusternode name='n{n}'/>"));
    let doubling = all(40, &|n| {
        format!("<script name='s{n}'><script ref='s{0}'/><script ref='s{0}'/></script>", n + 1)
    });
    for (text, why) in [
        (format!("node {}", all(100_000, &|n| format!("n{n} "))), "384 nodes"),
        (format!("<cluster><clusternodes>{nodes}</clusternodes></cluster>"), "384 nodes"),
        (
            format!(
                "totem {{\ninterface {{\n{}}}\n}}",
                all(385, &|n| format!("member {{\nmemberaddr: n{n}\n}}\n"))
            ),
            "384 nodes",
        ),
        ("totem {\n".repeat(100_000), "sections are open"),
        (
            cluster_conf(&format!(
                "<resources>{doubling}<script name='s40'/></resources><service><script ref='s0'/></service>"
            )),
            "more than 1000",
        ),
    ] {
        let error = try_import(&[("f", &text)], Agents::Ignored).unwrap_err().to_string();
        assert!(error.contains(why), "{error}");
    }
    made(&[("ha.cf", &format!("node {}", all(384, &|n| format!("n{n} "))))]);
}
