//! Tests the conversion of keepalived's files.

use super::{check, vrrp};

#[test]
fn keepalived() {
    let ip = "virtual_ipaddress {\n 10.0.0.1\n}\n";
    let pair = |script: &str, first: &str, second: &str, has: &[&str], lacks: &[&str]| {
        let (first, second) = (
            format!("{script}{}", vrrp(&(first.to_owned() + ip))),
            format!("{script}{}", vrrp(&(second.to_owned() + ip))),
        );
        check(&first, &[("a=1.conf", &first), ("b=2.conf", &second)], has, lacks);
    };
    pair(
        "",
        "priority 150\n",
        "priority 100\n",
        &["100: a", "cidr_netmask=32 nic=eth0", "token: 1590"],
        &["100: b"],
    );
    pair("", "priority 150\nnopreempt\nstate BACKUP\n", "", &["resource-stickiness=1000"], &[]);
    pair(
        "",
        "priority 150\nnopreempt\nstate MASTER\n",
        "",
        &["resource-stickiness=1 ", "with `state MASTER` it has no effect"],
        &[],
    );
    let check_ = "vrrp_script c {\n script \"/x y\"\n interval 2\n weight -60\n fall 3\n}\n";
    let track = "track_script {\n c\n}\n";
    pair(
        check_,
        &format!("priority 150\n{track}"),
        &format!("priority 100\n{track}"),
        &["15000: a", "10000: b", "rule -6000: c eq 0", "command=\"/x y\" name=c fall=3"],
        &["never moves anything"],
    );
    pair(
        &check_.replace("-60", "20"),
        &format!("priority 150\n{track}"),
        &format!("priority 100\n{track}"),
        &["rule 2000: c eq 1", "never moves anything"],
        &[],
    );
    pair(
        &check_.replace("-60", "20"),
        &format!("priority 150\nnopreempt\n{track}"),
        &format!("priority 100\n{track}"),
        &["resource-stickiness=INFINITY"],
        &[],
    );
    pair(check_, "priority 150\n", "", &["no instance tracks c"], &["ocf:quorate:Check"]);
    pair("", "dont_track_primary\n", "dont_track_primary\n", &[], &["ethmonitor params"]);
    pair(
        "",
        "virtual_routes {\n src 10.0.0.1 to 10.9.0.0/16 via 10.0.0.254 dev eth0\n}\n",
        "",
        &["ocf:heartbeat:Route params destination=\"10.9.0.0/16\" gateway=10.0.0.254 \
             device=eth0 source=10.0.0.1"],
        &[],
    );
    pair(
        "",
        "notify_master \"/x up\" joe\nnotify /all\n",
        "",
        &["start=\"/x up && /all INSTANCE V MASTER 100\" stop=\"/all INSTANCE V BACKUP 100\" \
             user=joe"],
        &[],
    );
    let both = format!(
        "include more.conf\ninclude none/*.conf\n@a $P=1\n{}",
        vrrp(&format!("@a priority 20\n@^a priority 10\n{ip}"))
    );
    let both = both.replace("@a $P=1\n", "");
    check(
        "one file for all",
        &[("a=k.conf", &both), ("b=k.conf", &both)],
        &["100: a", "read: more.conf"],
        &["100: b"],
    );
    let three = vrrp(ip);
    check(
        "three routers",
        &[("a=1", &three), ("b=2", &three), ("c=3", &three)],
        &["no-quorum-policy=ignore"],
        &["two_node", "100: a"],
    );
}

#[test]
fn a_notify_script_keeps_its_user() {
    let text = vrrp("notify_master \"/bin/up.sh\" nginx nginx");
    check("user", &[("keepalived.conf", &text)], &["user=nginx"], &["up.sh nginx\""]);
}

#[test]
fn vrrp_blocks_in_included_files_are_reported() {
    let balancer = "virtual_server 10.0.0.100 80 {\n real_server 10.0.0.5 80 {\n }\n}\n";
    let warning = ["remove the vrrp blocks from more.conf"];
    let text = format!("{}{balancer}", vrrp(""));
    check("no include", &[("keepalived.conf", &text)], &[], &warning);
    check("include", &[("keepalived.conf", &format!("{text}include more.conf\n"))], &warning, &[]);
}

#[test]
fn notify_scripts_of_different_users_are_reported() {
    let text = vrrp("notify_master /m joe\nnotify_backup /b ann");
    check("users", &[("keepalived.conf", &text)], &["ran as different users (ann, joe)"], &[]);
}
