//! Follows a tutorial for a web service: groups, rules, standby, clones, promotable clones, init
//! scripts and deletion.

use std::io;

use super::Runner;

/// A typical hand-written init script.
const INIT_SCRIPT: &str = r#"#!/bin/sh
### BEGIN INIT INFO
# Provides:          labweb
# Required-Start:    $network
# Required-Stop:
# Default-Start:     2 3 4 5
# Default-Stop:      0 1 6
# Short-Description: A service for the walk
# Description:       Remembers whether it runs.
### END INIT INFO
state=/run/labweb.state
case "$1" in
start) touch $state ;;
stop) rm -f $state ;;
restart) touch $state ;;
status) test -f $state && exit 0; exit 3 ;;
*) echo "usage: $0 start|stop|restart|status"; exit 2 ;;
esac
"#;

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    for n in 1..=3 {
        let dir = runner.lab.host(n).disk().join("etc/init.d");
        fs_err::create_dir_all(&dir)?;
        fs_err::write(dir.join("labweb"), INIT_SCRIPT)?;
        use std::os::unix::fs::PermissionsExt;
        fs_err::set_permissions(dir.join("labweb"), std::fs::Permissions::from_mode(0o755))?;
    }
    runner.start_all()?;
    for line in [
        "crm configure property stonith-enabled=false",
        "crm configure property no-quorum-policy=ignore",
        "crm configure primitive webip ocf:heartbeat:IPaddr2 params ip=192.168.100.80 nic=eth0 cidr_netmask=16 op monitor interval=10s timeout=20s",
        "crm configure primitive webserver lsb:labweb op monitor interval=10s timeout=20s",
    ] {
        runner.step(line, 1, line).check();
    }
    runner
        .step("an lsb: service runs", 1, "crm_mon -1")
        .has(&["webserver*(lsb:labweb):*Started pacemaker0"])
        .eventually()
        .check();
    runner
        .step("a group is configured", 1, "crm configure group webservice webip webserver")
        .check();
    runner
        .step("the group runs", 1, "crm_mon -1")
        .has(&[
            "Resource Group: webservice",
            "webip*Started pacemaker0",
            "webserver*Started pacemaker0",
        ])
        .eventually()
        .check();
    let line = "crm configure location webip_on_node2 webservice rule 50: '#uname' eq pacemaker02 \
                && crm configure show webip_on_node2";
    runner
        .step("a location constraint with a rule is configured", 1, line)
        .has(&["rule 50: #uname eq pacemaker02"])
        .check();
    runner
        .step(
            "a space after # gives a helpful error",
            1,
            "crm configure location bad webservice rule 50: '#' uname eq pacemaker02",
        )
        .fails()
        .has(&["write `#uname`"])
        .check();
    runner
        .step("the rule moves the group", 1, "crm_mon -1")
        .has(&["webip*Started pacemaker02", "webserver*Started pacemaker02"])
        .eventually()
        .check();
    runner
        .step(
            "the obsolete stickiness property is accepted",
            1,
            "crm configure property default-resource-stickiness=50 && crm configure show",
        )
        .has(&["deprecated", "resource-stickiness=50"])
        .check();
    runner.step("node standby", 1, "crm node standby pacemaker02 && crm_resource --wait").check();
    runner
        .step("the resources leave the node in standby", 1, "crm_mon -1")
        .has(&["pacemaker02*standby", "webip*Started pacemaker0"])
        .lacks(&["Started pacemaker02"])
        .eventually()
        .check();
    runner
        .step("node online", 1, "crm node online pacemaker02 && crm_resource --wait; crm_mon -1")
        .has(&["Online: [ pacemaker01 pacemaker02 pacemaker03 ]"])
        .check();
    runner
        .step("crm status", 1, "crm status")
        .has(&["Online: [ pacemaker01 pacemaker02 pacemaker03 ]", "Resource Group: webservice"])
        .check();
    // Without a node list, IDs are derived from addresses: 1084777482 is 192.168.100.10.
    runner
        .step("crm node show", 1, "crm node show")
        .has(&["pacemaker01(1084777482): member", "standby=off"])
        .check();

    runner.step("colocation and order in the tutorial's \
                 syntax", 1, "crm configure primitive a ocf:pacemaker:Dummy && crm configure primitive b ocf:pacemaker:Dummy && crm configure colocation b_with_a inf: b a && crm configure order a_before_b Mandatory: a b").check();
    runner.step("both resources run on the same \
                 node", 1, "crm_resource --wait; test \"$(crm_resource -W -r a | sed s/.*://)\" = \"$(crm_resource -W -r b | sed s/.*://)\"").eventually().check();
    runner
        .step("delete refuses a running resource", 1, "crm configure delete b")
        .fails()
        .has(&["is running, can't delete it"])
        .check();
    runner.step("deleting a stopped resource also deletes its \
                 constraints", 1, "crm resource stop b && crm_resource --wait && crm configure delete b && crm configure show")
        .lacks(&["b_with_a inf", "a_before_b Mandatory"])
        .check();
    runner.step("resource stop, start, restart, status", 1, "crm resource stop a && crm_resource --wait && crm resource status a; crm resource start a && crm_resource --wait && crm resource restart a && crm resource status a")
        .has(&["resource a is NOT running", "resource a is running on: pacemaker0"])
        .check();
    let line = "crm configure location nowhere a rule -inf: defined '#uname' && \
                crm resource restart a; echo status $?; crm configure delete nowhere && \
                crm_resource --wait";
    runner
        .step("restart fails if the resource does not start", 1, line)
        .has(&["did not start again: a", "status 1"])
        .check();

    let line = "crm configure primitive c ocf:pacemaker:Dummy op monitor interval=10s && crm \
                configure clone c-clone c";
    runner.step("a clone is configured", 1, line).check();
    runner
        .step("the clone runs everywhere", 1, "crm_mon -1")
        .has(&["Clone Set: c-clone [c]", "Started: [ pacemaker01 pacemaker02 pacemaker03 ]"])
        .eventually()
        .check();
    let line = "crm configure primitive s ocf:pacemaker:Stateful op monitor interval=10s \
                role=Master op monitor interval=11s role=Slave && crm configure ms s-ms s";
    runner.step("a promotable clone is configured with `ms`", 1, line).check();
    runner
        .step("one instance is promoted", 1, "crm_mon -1")
        .has(&[
            "Clone Set: s-ms [s] (promotable)",
            "Promoted: [ pacemaker0",
            "Unpromoted: [ pacemaker0",
        ])
        .eventually()
        .check();
    runner
        .step(
            "crm reads commands from a pipe",
            1,
            "printf 'configure\\nshow webservice\\nup\\nresource\\nstatus a\\nbye\\n' | crm",
        )
        .has(&["group webservice webip webserver", "resource a is running on: pacemaker0"])
        .check();
    let line = "EDITOR=\"sed -i s/interval=10s/interval=15s/\" crm configure edit webip && crm \
                configure show webip";
    runner
        .step("crm configure edit changes a resource", 1, line)
        .has(&["interval=15s timeout=20s"])
        .check();
    runner.step("verify and commit", 1, "printf 'configure\\nprimitive e ocf:pacemaker:Dummy\\nverify\\ncommit\\n' | crm && crm configure show e").has(&["primitive e ocf:pacemaker:Dummy"]).check();
    let line = "crm_attribute -N pacemaker01 -n rack -v 7 && crm_attribute -N pacemaker01 -n rack \
                -G -q && crm_attribute -N pacemaker01 -n rack -D";
    runner.step("a permanent attribute is set, read and deleted", 1, line).has(&["7"]).check();
    runner.step("a transient attribute is set", 1, "attrd_updater -n lab-a -U 5").check();
    runner
        .step("  and read", 1, "attrd_updater -n lab-a -Q -A")
        .has(&["name=\"lab-a\"*value=\"5\""])
        .eventually()
        .check();
    let as_agent = |[b, c, d]: [&str; 3]| {
        format!(
            "export OCF_RESKEY_CRM_meta_on_node=pacemaker02; \
             attrd_updater -n lab-b {b} && attrd_updater -n lab-c {c} && \
             export OCF_RESKEY_CRM_meta_container_attribute_target=host \
             OCF_RESKEY_CRM_meta_physical_host=pacemaker03 && attrd_updater -n lab-d {d}"
        )
    };
    runner
        .step("an agent sets attributes", 1, &as_agent(["-U 6", "-N localhost -U 7", "-U 8"]))
        .check();
    let line = &as_agent(["-Q", "-Q -A", "-Q"]);
    runner
        .step("an agent's environment selects the node of an attribute", 1, line)
        .has(&[
            r#"name="lab-b" host="pacemaker02" value="6""#,
            r#"name="lab-c" host="pacemaker02" value="7""#,
            r#"name="lab-d" host="pacemaker03" value="8""#,
        ])
        .eventually()
        .check();
    runner
        .step("crm_node", 1, "crm_node -l; crm_node -n; crm_node -i; crm_node -p; crm_node -q")
        .has(&["1084777483 pacemaker02 member", "pacemaker01", "1084777482", "1"])
        .check();
    runner
        .step(
            "crmadmin",
            1,
            "crmadmin -D; crmadmin -N; crmadmin -S $(crmadmin -D | sed 's/.*: //')",
        )
        .has(&["Designated Controller is: pacemaker0", "S_IDLE"])
        .eventually()
        .check();
    runner
        .step("crm_simulate -L -S", 1, "crm_simulate -L -S")
        .has(&["Current cluster status:"])
        .check();
    Ok(())
}
