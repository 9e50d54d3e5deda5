//! What must keep running, and the plans and refusals of commands, on CIB files.

use std::path::PathBuf;
use std::process::Command;

const POWER: &str = "primitive power stonith:fence_apc params ip=192.0.2.1 username=u \
                     pcmk_host_list=\"n1 n2 n3\"";
const APP: &str = "primitive app DUMMY";

/// An idle cluster in a file.
struct Cluster(PathBuf);

impl Cluster {
    fn new(name: &str, nodes: usize, lines: &[&str]) -> Cluster {
        let folder = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join("forecast").join(name);
        std::fs::create_dir_all(&folder).unwrap();
        let each =
            |text: &str| String::from_iter((1..=nodes).map(|n| text.replace('N', &n.to_string())));
        let cib = format!(
            "<cib validate-with='pacemaker-3.9' admin_epoch='0' epoch='1' num_updates='0' have-quorum='1' \
             dc-uuid='1'><configuration><crm_config/><nodes>{}</nodes><resources/><constraints/>\
             </configuration><status>{}</status></cib>",
            each("<node id='N' uname='nN'/>"),
            each(
                "<node_state id='N' uname='nN' in_ccm='true' crmd='online' join='member' expected='member'/>"
            )
        );
        std::fs::write(folder.join("cib.xml"), cib).unwrap();
        let cluster = Cluster(folder);
        cluster.load(&lines.join("\n"));
        cluster
    }

    fn write(&self, text: &str) {
        let text = text.replace("DUMMY", "ocf:pacemaker:Dummy op monitor interval=10");
        std::fs::write(self.0.join("file.crm"), text).unwrap();
    }

    fn load(&self, text: &str) {
        self.write(text);
        self.succeed("crm -F configure load update file.crm");
        self.settle("");
    }

    fn settle(&self, events: &str) {
        for events in [events, "", ""] {
            self.succeed(&format!("crm_simulate -x cib.xml -Q -S -O cib.xml {events}"));
        }
    }

    /// The exit status, and both outputs.
    fn run(&self, line: &str) -> (i32, String) {
        let mut command = Command::new(env!("CARGO_BIN_EXE_quorate"));
        command.args(line.split_whitespace()).env("CIB_file", self.0.join("cib.xml"));
        let output = command.env("HOME", &self.0).current_dir(&self.0).output().unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        (output.status.code().unwrap(), text)
    }

    #[track_caller]
    fn expect(&self, line: &str, status: i32, part: &str) {
        let (found, text) = self.run(line);
        assert!(found == status && text.contains(part), "{line}: {found}\n{text}");
    }

    #[track_caller]
    fn succeed(&self, line: &str) {
        self.expect(line, 0, "");
    }

    #[track_caller]
    fn assert_is_sound(&self) {
        self.expect("status", 0, "Everything runs.");
        self.expect("survive -Q", 0, "failures are survived");
    }
}

#[test]
fn the_status_has_one_line_for_each_service_and_its_parts_on_request() {
    let service = |n| {
        let parts = ["a", "b", "c"].map(|it| format!("primitive s{n}-{it} DUMMY\n")).concat();
        format!("{parts}group s{n} s{n}-a s{n}-b s{n}-c")
    };
    let cluster =
        Cluster::new("lines", 3, &[POWER, &Vec::from_iter((1..=17).map(service)).join("\n")]);
    let (_, text) = cluster.run("status");
    let lines = text.lines().filter(|it| it.starts_with('s') && it.contains(" running "));
    assert!(lines.count() == 17 && !text.contains("s1-a") && !text.contains("more"), "{text}");
    cluster.expect("status resources", 0, "s17-c");
    cluster.expect("status s2 --json", 0, "\"id\":\"s2-c\"");
    cluster.expect("status nodez", 64, "there is no service nodez. Did you mean nodes?");

    let bans = (1..=5).map(|n| format!("location no{n} s{n} rule -inf: not_defined uplink"));
    cluster.load(&Vec::from_iter(bans).join("\n"));
    cluster.expect("status", 2, "s1 cannot run on any node. 4 other services are unavailable.");
    cluster.expect("status", 2, "act   s5 cannot run on any node.\n");
    cluster.expect("status s5", 2, "constraint no5");
    cluster.expect("status s6", 0, "\n  s6-b  running");
}

#[test]
fn an_expired_move_is_not_pinned() {
    let moved =
        |end| format!("location cli-prefer-app app rule inf: #uname eq n2 and date lt {end}");
    let cluster = Cluster::new("expired", 3, &[POWER, APP, &moved("2999-01-01")]);
    cluster.expect("status", 0, "app is pinned to n2");
    cluster.load(&moved("2020-01-01"));
    assert!(!cluster.run("status").1.contains("cli-prefer-app"));
    cluster.expect("status moves", 0, "app was moved to n2 until 2020-01-01; that has expired");
}

#[test]
fn whatif_counts_votes_as_survive_does() {
    let cluster = Cluster::new("votes", 3, &[POWER, APP]);
    cluster.expect("whatif --node-fail n1 --node-fail n2", 1, "the partition loses quorum");
    cluster.expect("survive -Q --failures 2", 1, "LOST  n1 and n2 (quorum is lost");
    cluster.succeed("whatif --node-fail n1 --node-fail n2 --quorum yes");
}

#[test]
fn whatif_fails_if_nothing_is_promoted() {
    let db = [
        "primitive db DUMMY\nclone dbs db meta promotable=true",
        "node 1: n1 attributes master-db=9",
    ];
    let cluster = Cluster::new("promoted", 3, &[&[POWER], &db[..]].concat());
    cluster.expect("whatif --node-fail n1", 1, "db: It is not promoted");
    cluster.succeed("whatif --node-fail n2");
    cluster.expect("move --plan dbs n2", 1, "does not allow a promotion on n2");
    cluster.expect("move --plan --force dbs n2", 0, "promote db on n2");
    cluster.load("node 2: n2 attributes master-db=-1000");
    cluster.expect("move --plan dbs n2", 1, "does not allow a promotion on n2");
    cluster.load("node 2: n2 attributes master-db=5");
    cluster.expect("move --plan dbs n2", 0, "promote db on n2");
    cluster.load("location outdated dbs rule role=Promoted -inf: #uname eq n2");
    cluster.expect("move --plan dbs n2", 1, "It is not promoted on n2: ");
}

#[test]
fn neither_a_fence_device_nor_a_replica_is_a_service() {
    let device = |n: u8| {
        format!(
            "primitive bmc{n} stonith:fence_ipmilan params ip=192.0.2.{n} pcmk_host_list=n{n} \
             pcmk_delay_base={n}\nlocation not{n} bmc{n} -inf: n{n}"
        )
    };
    Cluster::new("devices", 2, &[&device(1), &device(2), APP]).assert_is_sound();
    let cluster = Cluster::new(
        "replicas",
        3,
        &[POWER, "bundle proxy podman image=p replicas=3 network=host"],
    );
    cluster.assert_is_sound();
    cluster.load("location only proxy rule -inf: #uname ne n1");
    cluster.expect("survive -Q", 1, "not running: proxy (was on n1). It cannot run");
    cluster.expect("whatif --standby n1", 1, "proxy: It cannot run");
}

#[test]
fn a_resource_that_belongs_to_a_node_needs_to_run_only_with_it() {
    for constraint in ["never rule -inf: #uname ne n3", "exclusive 0: n3"] {
        let own = format!("location own app resource-discovery={constraint}");
        let cluster = Cluster::new("own", 3, &[POWER, APP, &own]);
        cluster.assert_is_sound();
        cluster.expect("whatif --node-fail n1 --node-fail n2", 1, "app: ");
        cluster.load("node 3: n3 attributes standby=on");
        cluster.expect("status", 1, "n3 is in standby");
        cluster.load("node 3: n3 attributes standby=off\nlocation no app -inf: n3");
        cluster.expect("status", 2, "app cannot run");
    }
}

#[test]
fn a_service_does_not_belong_to_the_last_node_that_has_an_attribute() {
    let rule = "location up app resource-discovery=never rule -inf: not_defined uplink";
    let cluster = Cluster::new("uplink", 3, &[POWER, APP, rule]);
    cluster.succeed("crm_attribute -N n1 -l reboot -n uplink -v 1");
    cluster.settle("");
    cluster.expect("whatif --standby n1", 1, "app: ");
}

#[test]
fn an_expendable_resource_may_stop_but_its_failure_is_shown() {
    let test = "primitive test DUMMY meta critical=false\n\
                location only test rule -inf: #uname ne n2\ncolocation apart -inf: test app";
    let cluster = Cluster::new(
        "expendable",
        3,
        &[POWER, APP, "location home app 5: n1\nrsc_defaults resource-stickiness=10", test],
    );
    cluster.expect("move --plan app n2", 1, "crm resource meta test set quorate-expendable true");
    cluster.expect("move --plan --force app n2", 0, "test would stop");
    cluster.succeed("crm resource meta test set quorate-expendable ture");
    assert!(cluster.run("crm_verify -V -x cib.xml").1.contains("'ture' is neither true nor"));
    cluster.write("primitive other DUMMY meta quorate-expendable=true");
    assert!(!cluster.run("apply --plan file.crm").1.contains("unknown attribute"));
    cluster.succeed("crm resource meta test set quorate-expendable true");
    cluster.assert_is_sound();
    cluster.expect("move --plan app n2", 0, "stop test on n2");
    cluster.settle("--op-inject test_start_0@n2=1");
    cluster.expect("status", 1, "watch test ");
}

#[test]
fn a_service_follows_the_attribute_that_a_resource_sets() {
    let flag = "primitive flag ocf:pacemaker:attribute params name=flagged op monitor interval=10\n\
                location home flag 5: n1\nlocation follow app rule -inf: not_defined flagged or flagged ne 1";
    let cluster = Cluster::new("flag", 3, &[POWER, APP, flag]);
    cluster.succeed("crm_attribute -N n1 -l reboot -n flagged -v 1");
    cluster.settle("");
    cluster.assert_is_sound();
    cluster.expect("whatif --standby n1", 0, "app moves from n1");
}

#[test]
fn a_crash_dump_is_no_power_switch() {
    let dump = "primitive dump stonith:fence_kdump params pcmk_host_list=\"n1 n2 n3\"";
    Cluster::new("kdump", 3, &[dump, APP]).expect(
        "survive -Q",
        1,
        "dump only confirms a kernel crash",
    );
    let delayed = format!("{POWER} pcmk_delay_max=15");
    Cluster::new("levels", 2, &[dump, &delayed, "fencing_topology dump power", APP])
        .assert_is_sound();
}

#[test]
fn a_priority_delay_needs_different_priorities() {
    let cluster = Cluster::new("priority", 2, &[POWER, "property priority-fencing-delay=15", APP]);
    cluster.expect("status", 1, "Fencing is unsafe");
    cluster.succeed("crm resource meta app set priority 5");
    cluster.assert_is_sound();
    cluster.load("primitive other DUMMY meta priority=5\ncolocation apart -inf: other app");
    cluster.expect("status", 1, "Fencing is unsafe");
}

#[test]
fn a_silenced_hint_is_counted() {
    let cluster = Cluster::new("hints", 3, &[POWER, "primitive a ocf:t:A\nprimitive b ocf:t:B"]);
    let (_, text) = cluster.run("status problems");
    let command = text.lines().find_map(|it| it.trim().strip_prefix("To silence: ")).unwrap();
    cluster.succeed(&command.replace('\'', ""));
    let (_, text) = cluster.run("status problems");
    assert!(!text.contains("a has no recurring") && text.contains("b has no recurring"), "{text}");
    cluster.expect("status", 0, "Silenced hints: 1.");
    cluster.expect("status --json", 0, "\"silenced_hints\":[\"no_monitor:a\"]");
}

#[test]
fn a_move_takes_the_old_syntax_and_moves_nothing_else() {
    let db = "primitive db DUMMY\nms dbs db\nnode 1: n1 attributes master-db=9\nnode 2: n2 attributes master-db=5";
    Cluster::new("ms", 3, &[POWER, db]).expect("move --plan dbs", 0, "promote db on n2");
    let others = ["b", "c", "d", "e"].map(|id| format!("primitive {id} DUMMY")).join("\n");
    let (status, text) =
        Cluster::new("balance", 3, &[POWER, APP, &others]).run("move --plan app n3");
    assert_eq!((status, text.matches("  stop ").count()), (0, 1), "{text}");
}

/// The cluster on n3 was stopped after `begin`, so app still runs there.
fn stopped_in_maintenance(name: &str, begin: &str) -> Cluster {
    let cluster = Cluster::new(name, 3, &[POWER, APP, "location home app 5: n3"]);
    cluster.succeed(begin);
    let down = "<node_state id='3' in_ccm='false' crmd='offline' join='down' expected='down'/>";
    std::fs::write(cluster.0.join("down.xml"), down).unwrap();
    cluster.succeed("cibadmin --modify --scope status --xml-file down.xml");
    cluster
}

#[test]
fn crm_names_the_fencing_at_each_end_of_a_maintenance() {
    for (begin, end) in [
        ("configure property maintenance-mode=true", "configure property maintenance-mode=false"),
        ("maintenance on", "maintenance off"),
        ("maintenance on app", "maintenance off app"),
        ("resource maintenance app on", "resource maintenance app off"),
        ("resource unmanage app", "resource manage app"),
        ("node maintenance n3", "node ready n3"),
    ] {
        let cluster = stopped_in_maintenance(&end.replace(' ', "-"), &format!("crm {begin}"));
        cluster.expect(&format!("crm {end}"), 0, "the cluster fences n3");
    }
}

#[test]
fn apply_refuses_a_change_that_gets_a_node_fenced() {
    let cluster = stopped_in_maintenance("fence", "crm configure property maintenance-mode=true");
    cluster.write("property maintenance-mode=false");
    cluster.expect(
        "apply --plan file.crm",
        1,
        "The cluster would fence n3. If the cluster is stopped on n3",
    );
    cluster.expect("apply --plan --force file.crm", 0, "fence n3");
    cluster.expect("apply --check --force file.crm", 2, "fence n3");
}
