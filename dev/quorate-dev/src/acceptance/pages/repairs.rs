//! Causes the situation of each repair page, and follows the page.

use std::io;

use super::cluster::{
    self, INSTALL_UNIT, await_idle, await_status, boot, bring_back, place_web, run,
};
use super::follow::Reader;
use crate::acceptance::Runner;

const STATUS: &str = "quorate status";

/// Each page leaves a healthy cluster for the next one.
pub(super) fn follow_all(runner: &mut Runner) -> io::Result<()> {
    if !runner.can("following the repair pages", "hosts with their own /etc") {
        return Ok(());
    }
    cluster::create(runner, 3)?;
    node_not_ready(runner)?;
    service_down(runner)?;
    job_stuck(runner)?;
    node_lost(runner)?;
    no_quorum(runner)
}

fn node_not_ready(runner: &mut Runner) -> io::Result<()> {
    let mut page = Reader::new(page!("node-not-ready.md"));
    run(runner, "a file is edited on one standby", 2, "echo 'workers 8' >>/etc/shop/shop.conf");
    run(runner, "the other lacks the program", 3, "mount -t tmpfs empty /usr/local/bin");
    run(runner, "the nodes check", 1, "quorate doctor || [ $? = 1 ]");
    page.next(runner, STATUS)?.query();
    page.next(runner, "quorate status readiness")?.query();
    run(runner, "the program is installed", 3, "umount /usr/local/bin");
    page.next(runner, "quorate service push")?.change();
    page.next(runner, "quorate doctor")?.query();
    page.next(runner, STATUS)?.query();
    page.finish(runner);
    Ok(())
}

fn service_down(runner: &mut Runner) -> io::Result<()> {
    let mut page = Reader::new(page!("service-down.md"));
    failed_everywhere(runner, &mut page)?;

    let line = "crm node standby node3 && crm resource ban web node2 && crm resource ban web node1";
    run(runner, "web is kept off all nodes", 1, line);
    page.next(runner, STATUS)?.query();
    page.next(runner, "crm resource clear")?.change();
    await_idle(runner);
    page.next(runner, "quorate undrain")?.change();
    place_web(runner, 1);

    failed_stop(runner, &mut page)?;

    let line =
        "crm resource maintenance web on && crm_resource --wait && kill $(cat /run/shop.pid)";
    run(runner, "web ends during its maintenance", 1, line);
    page.next(runner, STATUS)?.query();
    page.next(runner, "crm resource refresh")?.change();
    await_idle(runner);
    page.next(runner, "crm maintenance off")?.change();
    await_idle(runner);

    run(runner, "web is stopped", 1, "quorate service stop web --yes");
    page.next(runner, STATUS)?.query();
    page.next(runner, "quorate service start")?.change();

    page.next(runner, STATUS)?.query();
    page.finish(runner);
    Ok(())
}

fn failed_everywhere(runner: &mut Runner, page: &mut Reader) -> io::Result<()> {
    // The stand-in for systemd fails a start only if the unit has no command, and it logs nothing.
    let line = "echo '[Service]' >/etc/systemd/system/shop.service && \
                printf '__REALTIME_TIMESTAMP=%s\\nSYSLOG_IDENTIFIER=shop\\nMESSAGE=%s\\n\\n' \
                $(date +%s%6N) 'cannot connect to the database: Connection refused' \
                >/var/log/shop.journal";
    (1..=3).for_each(|n| run(runner, "the unit can no longer start", n, line));
    run(runner, "its process ends", 1, "kill $(cat /run/shop.pid)");
    await_status(runner, "on node1, node2 and node3");
    page.next(runner, STATUS)?.query();
    page.next(runner, "quorate service logs")?.query();
    await_idle(runner);
    (1..=3).for_each(|n| run(runner, "the cause is repaired", n, INSTALL_UNIT));
    page.next(runner, "quorate service retry")?.change();
    Ok(())
}

fn failed_stop(runner: &mut Runner, page: &mut Reader) -> io::Result<()> {
    let line = "crm configure load update - <<'END' && crm_resource --wait\n\
        primitive mail-queue ocf:quorate:Script \
            params start='mailer start' stop='mailer stop' status='mailer status' \
            op monitor interval=10s op start timeout=60s op stop timeout=60s on-fail=block\n\
        group mail mail-queue\n\
        location mail-home mail 1000: node2\n\
        END";
    run(runner, "a second service is added", 1, line);
    run(runner, "it can no longer stop", 2, "touch /run/mail.lock");
    let line = "quorate service restart mail --yes";
    runner.step("  its restart fails", 1, line).fails().check();
    page.next(runner, STATUS)?.query();
    run(runner, "it is stopped by hand", 2, "rm /run/mail /run/mail.lock");
    page.next(runner, "quorate service retry")?.change();
    await_idle(runner);
    run(runner, "it is removed", 1, "quorate service remove mail --yes");
    Ok(())
}

fn job_stuck(runner: &mut Runner) -> io::Result<()> {
    let mut page = Reader::new(page!("job-stuck.md"));
    fail_update(runner);
    page.next(runner, "quorate jobs")?.query();
    page.next(runner, STATUS)?.query();
    runner
        .step("  the doctor agrees with the status, and keeps its exit status", 1, "quorate doctor")
        .has(&["act      cluster: The planned work on", "docs/job-stuck.md", "1 problem, "])
        .lacks(&["PROBLEM"])
        .check();
    page.next(runner, "quorate undrain")?.change();

    fail_update(runner);
    page.next(runner, "quorate maintain --release")?.change();
    runner.step("  the node is in standby", 1, "crm_mon -1").has(&["pacemaker02: standby"]).check();
    run(runner, "its standby ends", 1, "quorate undrain node2");

    fail_update(runner);
    page.next(runner, "quorate jobs cancel turn")?.change();
    runner.step("  the node is online", 1, "crm_mon -1").lacks(&["standby"]).check();

    lose_node_during_job(runner)?;
    page.next(runner, "quorate jobs")?.query();
    page.next(runner, "quorate jobs cancel --force")?.change();
    bring_back(runner, 3, 3)?;

    page.next(runner, "quorate jobs")?.query();
    page.next(runner, STATUS)?.query();
    page.finish(runner);
    Ok(())
}

fn fail_update(runner: &mut Runner) {
    let step = runner.step("  an update fails", 2, "quorate maintain -- apt-get -y upgrade");
    step.has(&["apt-get has failed"]).fails().check();
}

/// Cuts the power of node 3 when a job has written its `corosync.conf`.
fn lose_node_during_job(runner: &mut Runner) -> io::Result<()> {
    run(runner, "the job gets a start signal", 1, "mkfifo /run/lab/begin");
    let job = ": </run/lab/begin; exec crm corosync link update 0 options knet_link_priority=5";
    runner.lab.start(1, &["sh", "-c", job], "/var/log/job.log")?;
    // With a normal priority, a busy machine could finish the job before the loop runs again.
    let trap = "chrt --fifo --pid 1 $$; conf=/etc/corosync/corosync.conf; \
                pid=$(pgrep -f '^quorate cluster member'); ln $conf $conf.was; : >/run/lab/begin; \
                while [ $conf -ef $conf.was ]; do sleep 0.002; done; kill -KILL $pid";
    run(runner, "the job changes the file", 3, trap);
    runner.lab.power_off(3)?;
    await_status(runner, "1 offline");
    Ok(())
}

fn node_lost(runner: &mut Runner) -> io::Result<()> {
    let mut page = Reader::new(page!("node-lost.md"));
    place_web(runner, 2);
    run(runner, "the fence device fails", 1, "touch /run/lab/pdu-down");
    runner.lab.power_off(2)?;
    await_status(runner, "Fencing node2 failed");
    page.next(runner, STATUS)?.query();
    page.next(runner, "stonith_admin --confirm")?.change();
    page.next(runner, STATUS)?.query();
    page.next(runner, "quorate incident")?.query();
    run(runner, "the fence device is repaired", 1, "rm /run/lab/pdu-down");
    boot(runner, 2)?;
    page.next(runner, "quorate cluster start")?.change();
    page.next(runner, "quorate incident")?.query();
    page.next(runner, "stonith_admin --cleanup")?.change();
    page.next(runner, STATUS)?.query();
    page.finish(runner);
    Ok(())
}

fn no_quorum(runner: &mut Runner) -> io::Result<()> {
    let mut page = Reader::new(page!("no-quorum.md"));
    let line = "systemctl stop corosync && cp /etc/corosync/authkey /run/lab/authkey && \
                seq 100 >/etc/corosync/authkey && systemctl start pacemaker";
    run(runner, "a node restarts with another key", 3, line);
    run(runner, "another node is stopped", 2, "systemctl stop corosync");
    for _each_node in 1..=3 {
        page.next(runner, STATUS)?.query();
    }
    page.next(runner, "scp")?.instead("cp /run/lab/authkey /etc/corosync/authkey").change();
    page.next(runner, "crm cluster restart")?.change();
    await_status(runner, "2 online");
    page.next(runner, "quorate cluster start")?.change();
    await_status(runner, "Nodes: 3 online");
    await_idle(runner);

    runner.lab.power_off_together(&[2, 3])?;
    await_status(runner, "no quorum: 1 of 3 votes");
    page.next(runner, "corosync-quorumtool -e")?.change();
    await_status(runner, "All services run");

    one_of_two(runner, &mut page)?;
    without_witness(runner, &mut page)?;
    bring_back(runner, 2, 2)?;
    start_witness(runner)?;
    page.next(runner, STATUS)?.query();
    page.finish(runner);
    Ok(())
}

fn one_of_two(runner: &mut Runner, page: &mut Reader) -> io::Result<()> {
    cluster::create(runner, 2)?;
    let line = "grep -q 'id=\"second\"' /var/lib/pacemaker/cib/cib.xml";
    runner.step("  the configuration is saved", 1, line).eventually().check();
    runner.lab.power_off_together(&[1, 2])?;
    boot(runner, 1)?;
    run(runner, "one of two nodes starts", 1, "systemctl start pacemaker");
    page.next(runner, STATUS)?.query();
    page.next(runner, "corosync-cmapctl")?.change();
    await_status(runner, "All services run");
    bring_back(runner, 2, 2)
}

fn without_witness(runner: &mut Runner, page: &mut Reader) -> io::Result<()> {
    start_witness(runner)?;
    let line = "quorate witness code | grep add-witness >/run/lab/add-witness";
    run(runner, "the witness prints a command", 3, line);
    run(runner, "the witness is added", 1, "sh /run/lab/add-witness");
    runner.lab.power_off_together(&[2, 3])?;
    await_status(runner, "has no quorum");
    page.next(runner, STATUS)?.query();
    await_idle(runner);
    page.next(runner, "quorate cluster force-quorum")?.change();
    await_status(runner, "1 offline");
    Ok(())
}

fn start_witness(runner: &mut Runner) -> io::Result<()> {
    runner.lab.power_on(3)?;
    runner.lab.start(3, &["quorate", "witness", "run"], "/var/log/witness.log")?;
    runner.await_port("the witness", 3, 5403);
    Ok(())
}
