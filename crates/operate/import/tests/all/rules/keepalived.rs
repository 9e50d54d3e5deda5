//! Tests the conversion of keepalived's files. The lab's scenario `keepalived` compares the
//! behaviour with keepalived's.

use import::ledger::List;
use import::{ImportError, Imported, Input};

use super::{check, import, vrrp};

const IP: &str = "virtual_ipaddress {\n 10.0.0.1\n}\n";
const TRACK: &str = "track_script {\n c\n}\n";

/// A file with the instance `V`, one address, and the lines `inside`, after the text `before`.
fn file(before: &str, inside: &str) -> String {
    format!("{before}\n{}", vrrp(&format!("{IP}{inside}")))
}

fn script(lines: &str) -> String {
    format!("vrrp_script c {{\n script /bin/true\n{lines}\n}}\n")
}

/// Checks the import of the nodes `a` and `b`.
fn pair(first: &str, second: &str, has: &[&str], lacks: &[&str]) {
    check(first, &[("a=1.conf", first), ("b=2.conf", second)], has, lacks);
}

/// Like [`pair`], with the same text on both nodes, and the priorities 150 and 100.
fn both(before: &str, inside: &str, has: &[&str], lacks: &[&str]) {
    let with = |priority: u8| file(before, &format!("priority {priority}\n{inside}"));
    pair(&with(150), &with(100), has, lacks);
}

/// What the report says at its top, except for fencing.
fn top(imported: &Imported) -> String {
    let all = imported.ledger.headlines().into_iter().map(|line| line.what.as_str());
    all.filter(|what| !what.contains("fence device")).collect::<Vec<_>>().join("\n")
}

fn top_of(first: &str, second: &str) -> String {
    top(&import(&[("a=1.conf", first), ("b=2.conf", second)]).unwrap())
}

#[test]
fn priorities_and_failback() {
    let has =
        ["100: a", "cidr_netmask=32 nic=eth0", "token: 3000", "multiple-active=stop_unexpected"];
    both("", "", &has, &["100: b"]);
    both("", "advert_int 1", &["token: 1590"], &["token: 3000"]);
    both("", "nopreempt\nstate BACKUP", &["resource-stickiness=1000"], &["only some nodes"]);
    let has = ["resource-stickiness=1 ", "with `state MASTER` it has no effect"];
    both("", "nopreempt\nstate MASTER", &has, &[]);
    pair(&file("", "priority 200"), &file("", "state MASTER"), &["100: b"], &["100: a"]);
    let weighted = format!("nopreempt\n{TRACK}");
    both(&script("weight -60"), &weighted, &["resource-stickiness=INFINITY"], &["only some nodes"]);
    let (first, second) = (format!("priority 90\n{weighted}"), format!("priority 80\n{TRACK}"));
    let top = top_of(&file(&script("weight -60"), &first), &file(&script("weight -60"), &second));
    assert!(top.contains("only some nodes have `nopreempt`"), "{top}");
    let three = file("", "");
    let files = [("a=1", three.as_str()), ("b=2", &three), ("c=3", &three)];
    check("three routers", &files, &["no-quorum-policy=ignore"], &["two_node", "100: a"]);
}

#[test]
fn weights() {
    for (lines, entry, has) in [
        ("", "", &["rule -inf: not_defined c or c eq 0"][..]),
        ("weight 0 reverse", "", &["rule -inf: not_defined c or c eq 1"]),
        ("weight -60", "", &["15000: a", "10000: b", "-6000: c eq 0", "-inf: not_defined c "]),
        ("weight 20", "", &["rule 2000: c eq 1", "never moves anything"]),
        ("weight 60 reverse", "", &["rule -6000: c eq 1"]),
        ("weight -60 reverse", "", &["rule 6000: c eq 0"]),
        ("weight 10 reverse", "weight 70", &["rule -7000: c eq 1"]),
        ("weight 10 reverse", "weight 70 noreverse", &["rule 7000: c eq 1"]),
        // No node's score gets negative, which would stop the address.
        ("weight -200", "", &["25100: a", "20100: b", "! V: the weights can take the priorities"]),
    ] {
        both(&script(lines), &format!("track_script {{\n c {entry}\n}}"), has, &[]);
    }
    let owner = file(&script("weight -60"), &format!("priority 255\n{TRACK}"));
    pair(&owner, &file("", ""), &["ignores weights at priority 255"], &["c eq 0"]);
    both(&script(""), "", &["no instance tracks it"], &["primitive c "]);
}

#[test]
fn a_command_runs_without_a_shell() {
    for (written, command) in [
        (r#""curl -sf http://h/?a=1&b=2""#, "exec curl -sf 'http://h/?a=1&b=2'"),
        (r#""/x 'b c' d\\ e \"f g\" * | j""#, "exec /x 'b c' 'd e' 'f g' '*' '|' j"),
        (r#""/x \t \x41""#, "exec /x A"),
        ("/x unquoted words", "exec /x"),
        (r#""</dev/tcp/127.0.0.1/80""#, "</dev/tcp/127.0.0.1/80"),
    ] {
        let before = format!("vrrp_script c {{\n script {written}\n}}");
        both(&before, TRACK, &[&format!("command=\"{command}\"")], &[]);
    }
    let before = "vrrp_script c {\n script \"killall -0 nginx || exit 1\"\n}";
    both(before, TRACK, &["the program gets `||` as an argument"], &["only checks whether"]);
    both(&script("interval 30"), TRACK, &["timeout=30s", "op start interval=0 timeout=35s"], &[]);
}

#[test]
fn files_and_processes() {
    let tracked = |lines: &str, has: &[&str]| {
        both(&format!("track_file f {{\n file /f\n{lines}\n}}"), "track_file {\n f\n}", has, &[]);
    };
    tracked("init_file\nweight 0", &["file=\"/f\" initial=0 name=f", "not_defined f or f eq 0"]);
    tracked("init_file 3 overwrite", &["multiplier=100 limit=25400 initial=3 overwrite=true"]);
    tracked("weight 2 reverse", &["multiplier=-200", "rule f: defined f", "f eq -25400"]);
    for (lines, params) in [
        ("process nginx", "process=nginx name=p"),
        ("process /sbin/x\nfull_command", "process=\"/sbin/x\" match=program"),
        ("process java -jar a\nparam_match", "process=java arguments=\"-jar a\" match=exact"),
        ("process x -a\nparam_match initial\nquorum 2", "match=initial min=2"),
        ("process x\nquorum_max 0", "max=0 min=0"),
        ("process x\ndelay 1\nterminate_delay 4.5", "fall=6 rise=2"),
    ] {
        let before = format!("vrrp_track_process p {{\n{lines}\n}}");
        both(&before, "track_process {\n p\n}", &[params, "not_defined p or p eq 0"], &[]);
    }
}

#[test]
fn links() {
    both("", "", &["params link=eth0 name=link-eth0 op monitor interval=1s"], &["ethmonitor"]);
    both("", "dont_track_primary", &[], &["link=eth0"]);
    let address = |words: &str| format!("virtual_ipaddress {{\n 10.1.0.1 {words}\n}}\n");
    both("", &address("dev eth1"), &["link-eth1 eq 0"], &[]);
    both("", &address("dev eth1 no_track"), &[], &["link=eth1"]);
    both("", &format!("use_vmac mac0\n{}", address("dev mac0")), &[], &["=mac0"]);
    both(
        "",
        "track_interface {\n eth0 weight 5\n eth1 weight 60\n}",
        &["6000: link-eth1 eq 1"],
        &["500:"],
    );
}

#[test]
fn what_differs_between_the_files_stays_different() {
    let plain = file("", "");
    pair(
        &plain,
        &plain.replace("eth0", "ens3"),
        &[
            "params rule #uname eq a nic=eth0 params rule #uname eq b nic=ens3",
            "rule -inf: #uname eq a and link-eth0 eq 0",
            "rule -inf: #uname eq b and not_defined link-ens3",
            "link-eth0-clone -inf: b",
        ],
        &["-inf: not_defined"],
    );
    let checked = file(&script(""), TRACK);
    pair(
        &checked,
        &plain,
        &["#uname eq a and c eq 0", "c-clone -inf: b"],
        &["-inf: not_defined c"],
    );
    let has = ["exec /bin/true", "exec /bin/false", "#uname eq b and check-c eq 0"];
    pair(&checked, &checked.replace("true", "false"), &has, &[]);
    let notify = |argument: &str| file("", &format!("notify_master \"/up {argument}\""));
    let has = ["eq a master=\"/up 1\"", "eq b master=\"/up 2\""];
    pair(&notify("1"), &notify("2"), &has, &["part=node"]);
    pair(&plain, &notify("2"), &["eq b master=\"/up 2\""], &["eq a master"]);
    let route = |via: &str| file("", &format!("virtual_routes {{\n default via {via}\n}}"));
    let has = ["eq a gateway=10.0.0.8 params rule #uname eq b gateway=10.0.0.9"];
    pair(&route("10.0.0.8"), &route("10.0.0.9"), &has, &[]);
    let has = ["ip route prepend to default via 10.0.0.8", "eq b start=true stop=true"];
    pair(&route("10.0.0.8"), &plain, &has, &[]);
    let has =
        ["eq a ip=10.0.0.1 params rule #uname eq b ip=10.0.0.2", "! V: the files have different"];
    pair(&plain, &plain.replace("10.0.0.1", "10.0.0.2"), &has, &[]);
    let other = plain.replace(" V ", " W ").replace("id 5", "id 6").replace("0.0.1", "0.0.2");
    pair(&format!("{plain}{other}"), &plain, &["ip-10.0.0.2 -inf: b"], &["ip-10.0.0.1 -inf: b"]);
}

#[test]
fn notifications() {
    both(
        "",
        "notify_master \"/x a&b\" joe staff\nnotify_master /ignored\nnotify_fault /f\nnotify_stop /s",
        &[
            "master=\"runuser -u joe -g staff -- /x 'a&b'\" fault=\"/f\" faults=\"link-eth0=0\"",
            "fault=\"/f\" stop=\"/s\" faults=\"link-eth0=0\" part=node",
            "Optional: V-notify-node-clone V",
        ],
        &["/ignored\""],
    );
    both("", "notify /all", &["/all INSTANCE V MASTER 150", "/all INSTANCE V STOP 100"], &[]);
}

#[test]
fn weights_of_the_members_of_a_sync_group_count_only_on_request() {
    let group = |lines: &str| {
        format!("{}vrrp_sync_group G {{\n group {{\n V\n }}\n{lines}\n}}", script("weight -60"))
    };
    both(&group(""), TRACK, &["ignores a script with a weight in a member"], &["c eq 0"]);
    both(&group("sync_group_tracking_weight"), TRACK, &["-6000: c eq 0"], &[]);
    both(&group(TRACK), "", &["-6000: c eq 0"], &[]);
    both(
        &group(""),
        "track_interface {\n eth1 weight 9\n}",
        &["eth1 weight 9 is not carried over"],
        &[],
    );
    both(&group("notify /n"), "", &["/n GROUP G MASTER 0"], &[]);
}

#[test]
fn a_machine_with_several_addresses_is_one_node() {
    let instance = |id: u8, prefix: &str, own: &str, peer: u8| {
        format!(
            "vrrp_instance V{id} {{\n interface eth0\n virtual_router_id 1\n {own}\n unicast_peer {{\n \
             {prefix}{peer}\n }}\n virtual_ipaddress {{\n {prefix}9\n }}\n}}\n"
        )
    };
    for has_source in [true, false] {
        let of = |own: u8, peer: u8| {
            let source = |prefix| {
                if has_source { format!("unicast_src_ip {prefix}{own}") } else { String::new() }
            };
            instance(6, "fd00::", &source("fd00::"), peer)
                + &instance(4, "10.0.0.", &source("10.0.0."), peer)
        };
        let has = ["ring0_addr: 10.0.0.1 name: a", "ring0_addr: 10.0.0.2 name: b", "two_node: 1"];
        pair(&of(1, 2), &of(2, 1), &has, &["name: node-"]);
    }
}

#[test]
fn an_address_or_a_route_that_is_named_twice_loads() {
    both("", IP, &["already has this address"], &["ip-10.0.0.1-2"]);
    let route = "virtual_routes {\n default via 10.0.0.9\n}\n";
    let other = file("", route).replace(" V ", " W ").replace("id 5", "id 6");
    let has =
        ["10.0.0.1 is not carried over: another instance", "route-default-2 ocf:quorate:Script"];
    both(&other, route, &has, &["ip-10.0.0.1-2"]);
}

#[test]
fn what_decides_the_placement_and_is_lost_is_at_the_top() {
    assert_eq!(top_of(&file("use_pid_dir", "garp_master_delay 1"), &file("", "")), "");
    let server = "virtual_server 10.0.0.1 80 {\n real_server 10.0.0.5 80 {\n notify_down /x\n }\n}";
    for (before, inside, named) in [
        ("net_namespace blue", "", "net_namespace blue"),
        ("", "vrf red", "vrf red"),
        ("", "use_vmac_addr", "use_vmac_addr"),
        ("", "priority 200\npreempt_delay 30", "preempt_delay 30"),
        ("", "track_bfd {\n b\n}", "track_bfd"),
        ("", "from_a_later_version 1", "from_a_later_version 1"),
        ("global_defs {\n vrrp_startup_delay 9\n}", "", "vrrp_startup_delay 9"),
        ("include absent/*.conf", "", "include absent/*.conf"),
        ("", TRACK, " c"),
        (server, "", "notify_down /x"),
    ] {
        let top = top_of(&file(before, inside), &file("", ""));
        assert!(top.contains(&format!("{named} is not carried over")), "{named}: {top}");
    }
}

#[test]
fn scripts_that_stop_keepalived_are_at_the_top() {
    let top_with = |command: &str| {
        let read = |_: &str, path: &str| -> Result<Vec<Input>, ImportError> {
            let text = match path {
                "stops.sh" => "#!/bin/sh\npidof nginx || systemctl stop keepalived\n",
                "/opt/fine" => "#!/bin/sh\npidof nginx\n",
                _ => return Ok(Vec::new()),
            };
            Ok(vec![Input { path: path.into(), node: None, text: text.into(), reading: 1 }])
        };
        let text = file(&format!("vrrp_script c {{\n script \"{command}\"\n}}"), TRACK);
        let input = Input { path: "k.conf".into(), node: None, text, reading: 1 };
        top(&import::import(vec![input], &read).unwrap())
    };
    for (command, says) in [
        ("/etc/keepalived/stops.sh", "stops.sh:2: this script seems to stop keepalived"),
        ("/bin/bash /opt/stops.sh", "stops.sh:2"),
        ("sh -c 'pidof x || killall keepalived'", "k.conf:2 script seems to stop"),
        ("/opt/absent 80", "/opt/absent could not be read"),
    ] {
        assert!(top_with(command).contains(says), "{command}: {}", top_with(command));
    }
    assert_eq!(top_with("/opt/fine") + &top_with("/usr/bin/killall -0 nginx"), "");
}

/// Nearly every keyword that the import translates, each with a value that is not its default.
const EVERYTHING: &str = "\
global_defs {
 script_user joe
 router_id x
 vrrp_garp_master_repeat 2
 notification_email_from k@example.com
 notification_email {
  a@example.com
 }
}
vrrp_script c {
 script /bin/true
 interval 3
 timeout 2
 weight -70
 rise 2
 fall 4
 user ann
 init_fail
 invented 1
}
vrrp_track_process p {
 process java -jar
 param_match partial
 quorum 2
 quorum_max 3
 fork_delay 1
 terminate_delay 2
 weight 5
 invented 1
}
vrrp_track_process q {
 process /sbin/q
 full_command
 delay 3
}
track_file f {
 file /f
 weight 3
 init_file 1
 invented 1
}
vrrp_sync_group G {
 group {
  V
  W
 }
 sync_group_tracking_weight
 notify_master /g
 invented
}
vrrp_instance W {
 interface eth3
 virtual_router_id 6
 dont_track_primary
 virtual_ipaddress_excluded {
  10.3.0.1
 }
}
vrrp_instance V {
 state BACKUP
 interface eth0
 virtual_router_id 5
 priority 150
 advert_int 0.9
 nopreempt
 smtp_alert
 garp_master_refresh 60
 garp_master_refresh_repeat 2
 unicast_src_ip 10.0.0.11
 unicast_peer {
  10.0.0.12
 }
 virtual_ipaddress {
  10.0.0.1/24 label eth0:1
 }
 virtual_routes {
  10.9.0.0/16 via 10.0.0.254
 }
 track_interface {
  eth1
 }
 track_script {
  c
 }
 track_process {
  p
  q
 }
 track_file {
  f
 }
 notify_master /m
 notify_backup /b
 notify_fault /f
 notify_stop /s
 invented 1
}
";

/// "Carried over" must mean that the result depends on the directive.
#[test]
fn without_a_directive_that_is_carried_over_the_result_differs() {
    // A priority matters only next to that of another node.
    let other =
        EVERYTHING.replace("priority 150", "priority 120").replace(" 10.0.0.12", " 10.0.0.X");
    let other = other.replace("10.0.0.11", "10.0.0.12").replace("10.0.0.X", "10.0.0.11");
    let result = |text: &str| {
        let inputs = [&[("a=k.conf", text)][..], &[("a=k.conf", text), ("b=other.conf", &other)]];
        inputs.map(|inputs| import(inputs).ok().map(|it| (it.definitions, it.corosync_conf)))
    };
    let (whole, imported) = (result(EVERYTHING), import(&[("a=k.conf", EVERYTHING)]).unwrap());
    let mut carried = 0;
    for entry in imported.ledger.entries() {
        if entry.outcome.as_ref().unwrap().list == List::Carried {
            let mut lines: Vec<&str> = EVERYTHING.lines().collect();
            let line = &mut lines[entry.line - 1];
            *line = if line.ends_with('{') { "another_block {" } else { "" };
            assert_ne!(result(&lines.join("\n")), whole, "{}", entry.place());
            carried += 1;
        }
    }
    assert!(carried >= 55, "{carried}");
    both("", "advert_int 1 more", &["without `more`"], &[]);
}

#[test]
fn one_file_for_all_nodes() {
    let text = file("include more.conf", "@a priority 20\n@^a priority 10");
    let files = [("a=k.conf", text.as_str()), ("b=k.conf", &text)];
    check("one file for all", &files, &["100: a", "read: more.conf"], &["100: b"]);
}

#[test]
fn vrrp_blocks_in_included_files_are_reported() {
    let balancer = "virtual_server 10.0.0.100 80 {\n real_server 10.0.0.5 80 {\n }\n}\n";
    let warning = ["remove the vrrp blocks from more.conf"];
    let text = format!("{}{balancer}", vrrp(""));
    check("no include", &[("keepalived.conf", &text)], &[], &warning);
    check("include", &[("keepalived.conf", &format!("{text}include more.conf\n"))], &warning, &[]);
}
