//! Tests alerts, systemd resources, `no-quorum-policy=suicide`, and queries before a DC is elected.

use std::io;
use std::time::{Duration, Instant};

use super::wait::wait_for;
use super::{FAILING_NETWORK, Runner};
use lab::name;

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    query_without_dc(runner)?;
    runner.start_all()?;
    runner.step("fencing is disabled", 1, "crm configure property stonith-enabled=false").check();
    alerts(runner)?;
    units(runner)?;
    if runner.can("events: no-quorum-policy=suicide", FAILING_NETWORK) {
        suicide(runner)?;
    }
    Ok(())
}

/// Without a DC, `crmadmin -D` waits for its timeout and then reports an error.
fn query_without_dc(runner: &mut Runner) -> io::Result<()> {
    runner.lab.power_on(1)?;
    runner.lab.start_cluster(1)?;
    let ready = "until crmadmin -S pacemaker01 >/dev/null 2>&1; do sleep 0.05; done";
    runner.step("one of three nodes is running", 1, ready).check();
    let begun = Instant::now();
    // Fields 14 to 17 are the CPU time of the shell and its children, in clock ticks.
    let note_ticks = "s=$(awk '{print $14 + $15 + $16 + $17}' /proc/$$/stat)";
    let print_ticks =
        "e=$(awk '{print $14 + $15 + $16 + $17}' /proc/$$/stat); echo ticks $((e - s))";
    let line = format!("{note_ticks}; crmadmin -t 3s -D; r=$?; {print_ticks}; exit $r");
    let output = runner
        .step("crmadmin -D without a DC reports a timeout", 1, &line)
        .has(&[
            "error: No reply received from controller before timeout (3000ms)",
            "error: Command failed: Connection timed out",
        ])
        .lacks(&["Designated Controller"])
        .fails()
        .check();
    let took = begun.elapsed();
    let in_time = took >= Duration::from_secs(3);
    runner.verdict(
        "  it returns after its timeout",
        if in_time { Ok(()) } else { Err(format!("it took {took:.1?}; expected 3 s")) },
    );
    runner.time_limit("  it returns", took, Duration::from_secs(8));
    let ticks = output.lines().find_map(|line| line.strip_prefix("ticks ")?.parse::<u32>().ok());
    let idle = ticks.is_some_and(|ticks| ticks < 50);
    let used = ticks.map_or_else(|| "unknown".to_owned(), |ticks| ticks.to_string());
    runner.verdict(
        "  it uses almost no CPU time while it waits",
        if idle { Ok(()) } else { Err(format!("CPU ticks: {used}; expected fewer than 50")) },
    );
    Ok(())
}

/// An alert agent. It logs each alert with a single write, because concurrent agents share the
/// file.
const ALERT_AGENT: &str = "#!/bin/sh\n\
    facts=$(set | grep '^CRM_alert_' | sort | tr '\\n' ' ')\n\
    echo \"$facts who=$who user=$(id -un)\" >>/var/lib/alerts/received\n";

const ALERTS: &str = "<alerts>\
    <alert id=\"all\" path=\"/var/lib/alerts/agent\"><meta_attributes id=\"all-m\">\
    <nvpair id=\"all-f\" name=\"timestamp-format\" value=\"at %s.%03N\"/></meta_attributes>\
    <instance_attributes id=\"all-i\"><nvpair id=\"all-w\" name=\"who\" value=\"x y\"/></instance_attributes>\
    <select><select_nodes/><select_fencing/><select_resources/>\
    <select_attributes><attribute id=\"all-a\" name=\"watched\"/></select_attributes></select>\
    <recipient id=\"one\" value=\"first\"/><recipient id=\"two\" value=\"second\"/></alert>\
    <alert id=\"slow\" path=\"/var/lib/alerts/slow\"><meta_attributes id=\"slow-m\">\
    <nvpair id=\"slow-t\" name=\"timeout\" value=\"1s\"/></meta_attributes>\
    <select><select_nodes/></select></alert></alerts>";

fn alerts(runner: &mut Runner) -> io::Result<()> {
    for n in 1..=3 {
        let dir = runner.lab.host(n).disk().join("alerts");
        fs_err::create_dir_all(&dir)?;
        let line = format!(
            "mkdir -p /var/lib/alerts && chmod 777 /var/lib/alerts && cd /var/lib/alerts && \
             printf '%s' '{}' >agent && printf '#!/bin/sh\\nsleep 3600; touch over\\n' >slow && \
             chmod 755 agent slow",
            ALERT_AGENT.replace('\'', "'\\''")
        );
        runner.step(&format!("an alert agent is installed on {}", name(n)), n, &line).check();
    }
    let line =
        format!("cibadmin -M --allow-create -o configuration -X '{ALERTS}' && crm_resource --wait");
    runner.step("two alerts are configured", 1, &line).check();
    let line = "crm configure primitive a ocf:pacemaker:Dummy op monitor interval=5s timeout=20s \
                && crm configure location a-1 a 100: pacemaker01 && crm_resource --wait";
    runner.step("a resource is started", 1, line).check();
    let show_alerts = "cat /var/lib/alerts/received";
    // One user runs everything on plain hosts.
    let user = if runner.lab.is_plain() { "" } else { "hacluster" };
    runner.step("its node alerts each recipient once", 1, show_alerts)
        .has(&[
            &format!(
                "CRM_alert_desc='ok' *kind='resource' *node='pacemaker01' *recipient='first' *rsc='a' \
                 *status='0' *target_rc='0' *task='start' *timestamp='at 1*.*' *timestamp_epoch='1\
                 *timestamp_usec=*version='2.1.5' *who=x y user={user}"
            ),
            "recipient='second' *rsc='a' *task='start'",
            "kind='resource' *rsc='a' *task='monitor'",
        ])
        .eventually()
        .check();
    runner
        .step(
            "  probes with the expected result raise no alert",
            2,
            "test ! -e /var/lib/alerts/received || cat /var/lib/alerts/received",
        )
        .lacks(&["task='monitor'"])
        .check();
    runner
        .step(
            "a selected and an unselected attribute are set",
            1,
            "attrd_updater -n mute -U 7 && attrd_updater -n watched -U 7",
        )
        .check();
    let show_all_alerts = "cat /run/lab/received";
    wait_for(|| {
        let received = |n| Some(runner.lab.sh(n, show_alerts).ok()?.text);
        let all: String = (1..=3).filter_map(received).collect();
        runner.lab.share("received", &all).is_ok() && all.matches("name='watched'").count() >= 2
    });
    runner
        .step("  each recipient is alerted once", 1, "grep -c attribute_name /run/lab/received")
        .has(&["2"])
        .check();
    runner
        .step("  only the selected attribute raises an alert", 1, show_all_alerts)
        .has(&[
            "attribute_name='watched' *attribute_value='7' *kind='attribute' *node='pacemaker01'",
        ])
        .lacks(&["mute"])
        .check();
    runner.lab.power_off(3)?;
    runner
        .step("a lost node raises an alert", 1, show_alerts)
        .has(&["CRM_alert_desc='lost' *kind='node' *node='pacemaker03' *nodeid='1084777484'"])
        .eventually()
        .check();
    runner
        .step(
            "an administrator confirms that the node is off",
            1,
            "stonith_admin --confirm pacemaker03",
        )
        .check();
    runner
        .step("  the confirmation raises a fencing alert", 1, show_alerts)
        .has(&["desc='Operation off of pacemaker03 by a human for stonith_admin*@pacemaker01: OK \
             (ref=*)' *kind='fencing' *node='pacemaker03' *rc='0' *task='st_notify_fence'"])
        .eventually()
        .check();
    runner
        .step("a slow alert agent is killed at its timeout", 1, "pgrep -f alerts/slo[w]")
        .eventually()
        .fails()
        .check();
    runner.step("the alerts are deleted", 1, "cibadmin -D -X '<alerts/>'").any_status().check();
    runner.start_all()
}

/// A systemd unit as a resource, managed by a mock systemd.
fn units(runner: &mut Runner) -> io::Result<()> {
    let unit = "mkdir -p /etc/systemd/system && printf '[Unit]\\nDescription=lab\\n[Service]\\n\
                ExecStart=sleep 7654321\\n' >/etc/systemd/system/lab-unit.service";
    for n in 1..=3 {
        runner.step(&format!("a systemd unit is installed on {}", name(n)), n, unit).check();
        runner.lab.start(n, &["quorate-dev", "lab-systemd"], "/var/log/lab-systemd.out")?;
    }
    let line = "cibadmin -C -o resources -X \
        '<primitive id=\"u\" class=\"systemd\" type=\"lab-unit\"><operations><op id=\"u-m\" \
        name=\"monitor\" interval=\"1s\" timeout=\"20s\"/></operations></primitive>' && \
        crm_resource --wait";
    runner.step("a resource of class systemd is configured", 1, line).check();
    let find_process = "pgrep -f 'sleep 765432[1]'";
    runner
        .step("the systemd resource is started", 1, "crm_mon -1")
        .has(&["u*(systemd:lab-unit):*Started pacemaker0*"])
        .eventually()
        .check();
    let host = runner.host_of(1, "u").unwrap_or(1);
    runner.step("  the unit's process runs", host, find_process).check();
    runner
        .step(
            "  the cluster's drop-in file exists",
            host,
            "cat /run/systemd/system/lab-unit.service.d/50-pacemaker.conf",
        )
        .has(&["Description=Cluster Controlled lab-unit.service", "Restart=no"])
        .check();
    runner
        .step("  systemd received the D-Bus calls", host, "cat /var/log/lab-systemd.out")
        .has(&["LoadUnit lab-unit.service", "StartUnit lab-unit.service", "Reload"])
        .check();
    runner
        .step("  its start is no longer watched", host, "pgrep -f 'systemd-unit watc[h]'")
        .fails()
        .eventually()
        .check();
    runner.step("the process is killed", host, &format!("kill $({find_process})")).check();
    runner
        .step("  the failure is detected, counted and recovered", host, "crm_mon -1 -f")
        .has(&["u:*fail-count=1", "u*Started pacemaker0"])
        .eventually()
        .check();
    runner
        .step(
            "  the unit's process runs again",
            host,
            &format!("crm_resource --wait; {find_process}"),
        )
        .eventually()
        .check();
    runner
        .step(
            "the systemd resource is stopped",
            1,
            "crm resource stop u && crm_resource --wait; crm_mon -1 -r",
        )
        .has(&["u*Stopped (disabled)"])
        .check();
    runner.step("  its process is gone", host, find_process).fails().check();
    runner
        .step(
            "  the drop-in file is removed",
            host,
            "ls /run/systemd/system/lab-unit.service.d/*.conf",
        )
        .fails()
        .check();
    runner.step(
        "the systemd resource is deleted",
        1,
        "crm_resource --cleanup -r u; crm_resource --wait; crm configure delete u && crm_resource --wait",
    )
    .check();
    Ok(())
}

/// With fencing disabled, `no-quorum-policy=suicide` acts as `stop`. With fencing enabled but no
/// device, a node without quorum is unclean and keeps its resources.
fn suicide(runner: &mut Runner) -> io::Result<()> {
    for line in [
        "crm configure primitive d ocf:pacemaker:Dummy op monitor interval=5s timeout=20s",
        // Not with `crm`, which does not commit a configuration in which crm_verify finds errors.
        "crm_attribute -n no-quorum-policy -v suicide",
        "crm_resource --wait",
    ] {
        runner.step(line, 1, line).check();
    }
    let state = "find /run /var/run /tmp -name 'Dummy-d.state' 2>/dev/null | grep .";
    let isolated = runner.host_of(1, "d").unwrap_or(1);
    let other = if isolated == 1 { 2 } else { 1 };
    runner.lab.partition(&[isolated])?;
    runner
        .step("suicide without fencing: the minority stops its resources", isolated, "crm_mon -1")
        .has(&["partition WITHOUT quorum"])
        .lacks(&["d*Started"])
        .eventually()
        .check();
    runner.step("  nothing is left running there", isolated, state).fails().eventually().check();
    runner
        .step("  the log says why", isolated, "cat /var/log/pacemaker/pacemaker.log")
        .has(&["Resetting no-quorum-policy to 'stop' because fencing is disabled"])
        .check();
    runner
        .step("  all daemons keep running", isolated, "pgrep -c -f lib/pacemaker/[p]acemaker-")
        .has(&["6"])
        .check();
    runner
        .step("  the majority takes over", other, "crm_mon -1")
        .has(&["d*Started pacemaker0", &format!("OFFLINE: [ {} ]", name(isolated))])
        .eventually()
        .check();
    runner.lab.heal()?;
    runner
        .step("the partition heals: all nodes are online", other, "crm_mon -1")
        .has(&["Online: [ pacemaker01 pacemaker02 pacemaker03 ]"])
        .eventually()
        .check();
    let line = "crm_resource --wait; crm_attribute -n stonith-enabled -v true; crm_resource --wait";
    runner.step("fencing is enabled without a device", other, line).check();
    let isolated = runner.host_of(1, "d").unwrap_or(1);
    let other = if isolated == 1 { 2 } else { 1 };
    runner.lab.partition(&[isolated])?;
    runner
        .step("suicide with fencing but no device: the minority is unclean", isolated, "crm_mon -1")
        .has(&[
            "partition WITHOUT quorum",
            &format!("d*Started {}", name(isolated)),
            "UNCLEAN (offline)",
        ])
        .eventually()
        .check();
    runner.step("  it keeps its resource running", isolated, state).check();
    runner
        .step(
            "  the majority does not start a second instance",
            other,
            &format!("crm_mon -1; {state}"),
        )
        .fails()
        .has(&["UNCLEAN"])
        .eventually()
        .check();
    runner.lab.heal()?;
    runner
        .step("the second partition heals: all nodes are online", other, "crm_mon -1")
        .has(&["Online: [ pacemaker01 pacemaker02 pacemaker03 ]"])
        .eventually()
        .check();
    Ok(())
}
