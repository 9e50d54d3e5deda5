//! Heartbeat's and Corosync 1's files.

use import::ledger::List;

use crate::older::support::made;

const HA: &str = "node a b\nbcast eth0\n";

#[test]
fn empty_files_are_named_and_left_out() {
    for empty in ["", "\n\n", "# a httpd\n"] {
        let made =
            made(&[("haresources", empty), ("ha.cf", HA), ("authkeys", empty), ("hosts", empty)]);
        made.lacks("primitive").at_top("haresources is empty").at_top("authkeys is empty");
        assert!(made.0.corosync_conf.is_some() && !made.0.report.contains("is missing"));
    }
}

#[test]
fn a_script_may_be_in_heartbeats_own_folder() {
    let made = made(&[("ha.cf", HA), ("haresources", "a own")]);
    assert!(made.0.report.contains("`lsb:/etc/ha.d/resource.d/own`"));
}

#[test]
fn differences_between_the_nodes_files_are_kept_or_at_the_top() {
    let own = |lines: &str| format!("{HA}serial /dev/ttyS0\n{lines}\n");
    let (a, b) =
        (own("stonith_host a meatware b"), own("stonith_host b meatware a\nauto_failback off"));
    made(&[("a.cf", &a), ("b.cf", &b), ("haresources", "a x")])
        .has(&["hostlist=a", "hostlist=b"])
        .lists("serial", List::Dropped)
        .at_top("b.cf:5 auto_failback off is not carried over");
}

#[test]
fn with_a_cib_the_settings_of_haresources_had_no_effect() {
    let lines = "crm on\nauto_failback off\nping 10.0.0.1\nstonith_host * null a\nrespawn root /x/pingd -m 1";
    let text = "primitive p ocf:heartbeat:pingd params host_list=x\nproperty stonith-enabled=false";
    made(&[("ha.cf", &format!("{HA}{lines}")), ("crm", text)])
        .has(&["ocf:pacemaker:ping"])
        .lacks("stonith:")
        .lacks("anything")
        .lists("auto_failback", List::NoEffect)
        .lists("ping 10", List::NoEffect)
        .at_top("pingd");
}

#[test]
fn old_options_are_converted_or_reported() {
    let conf = "totem {\n crypto_cipher: none\n crypto_hash: sha1\n}\n";
    let text = "node a\nnode b\nprimitive d ocf:heartbeat:Dummy meta resource-failure-stickiness=-50\n\
                property default-resource-stickiness=70\nproperty $id=more made-up=1\n";
    let made = made(&[("corosync.conf", conf), ("crm", text)]);
    made.has(&["resource-stickiness=70"])
        .lacks("default-resource")
        .lists("default-resource-stickiness", List::Carried)
        .lists("made-up", List::Dropped)
        .lists("primitive d", List::Dropped)
        .at_top("migration-threshold")
        .at_top("alone had no quorum");
    assert!(made.0.corosync_conf.unwrap().contains("crypto_hash: sha256"));
}
