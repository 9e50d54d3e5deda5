//! Gray failures with real daemons. The simulator has the many faults; these scenarios check what the
//! tools say, and what Pacemaker does.

use std::io;
use std::time::Duration;

use lab::name;

use super::Runner;
use super::wait::{DEADLINE, wait_for};
use crate::gray::{self, Cluster, Fault, HungDisk, SICK};

const LOSSY: &str = "Link 0 of pacemaker03 loses packets: *% of the pings got no answer.";

fn seconds(count: u64) -> Duration {
    Duration::from_secs(count)
}

fn require(runner: &mut Runner, what: &str, holds: bool, found: impl std::fmt::Debug) {
    runner.verdict(what, if holds { Ok(()) } else { Err(format!("found {found:?}")) });
}

/// A node that pauses stays during maintenance. Afterwards it leaves without being fenced, and returns
/// when it is needed. Then its link loses packets.
pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    let mut cluster = Cluster::boot(&mut runner.lab, 1)?;
    cluster.start(&runner.lab)?;
    // Two pauses, each of which costs the token.
    let two_pauses = gray::TOKEN.mul_f64(2.6) + seconds(4);
    gray::must(&runner.lab, 1, "crm configure property maintenance-mode=true shutdown-lock=true")?;
    let (dc, _) = gray::dc_and_other(&runner.lab)?;
    cluster.suffer(&mut runner.lab, (Fault::Pause(1.3), two_pauses), 1, |_| false)?;
    runner
        .step(
            "a node that has paused twice stays in maintenance",
            dc,
            "grep -rh 'sick node' /var/log",
        )
        .has(&["Not excluding the sick node with ID 3: it is in maintenance"])
        .eventually()
        .check();
    gray::must(&runner.lab, 1, "crm configure property maintenance-mode=false")?;
    cluster.suffer(&mut runner.lab, (Fault::Pause(1.3), gray::TOKEN.mul_f64(1.3)), 1, |_| false)?;
    runner
        .step("  it leaves after the next pause", 1, "quorate status")
        .has(&["pacemaker03 keeps pausing: * times in 30 s.", "pacemaker03 stays out of the ring"])
        .fails()
        .eventually()
        .check();
    runner
        .step("  its resource runs elsewhere", 1, "crm_mon -1")
        .has(&["OFFLINE: [ pacemaker03 ]", "r3*Started"])
        .eventually()
        .check();
    runner.step("  it knows why", SICK, "quorate status").has(&["keeps pausing"]).fails().check();
    // With this loss, it would never return by itself.
    cluster.set(&runner.lab, Fault::Loss(100), true)?;
    gray::must(
        &runner.lab,
        1,
        "crm configure location only r3 rule -inf: '#uname' ne pacemaker03",
    )?;
    runner
        .step("  and returns when a resource needs it", 1, "crm_mon -1")
        .has(&["Online: [ pacemaker01 pacemaker02 pacemaker03 ]", "r3*Started pacemaker03"])
        .eventually()
        .check();
    cluster.serve_fencing(&mut runner.lab)?;
    require(runner, "  no node was fenced", cluster.fenced.is_empty(), &cluster.fenced);

    runner
        .step("a lossy link is named", 1, "crm status problems")
        .has(&[LOSSY])
        .any_status()
        .eventually()
        .check();
    runner
        .step("  the doctor gives no token advice", 2, "quorate doctor")
        .has(&[LOSSY, "a longer timeout does not help"])
        .lacks(&["--apply"])
        .any_status()
        .eventually()
        .check();
    runner.step("  the timeline has it", 2, "quorate timeline").has(&[LOSSY]).eventually().check();
    let rings =
        cluster.suffer(&mut runner.lab, (Fault::Loss(100), seconds(5)), 1, |_| false)?.rings;
    require(runner, "  the ring holds", rings == 0, rings);
    runner.lab.power_off(SICK)?;
    cluster.suffer(&mut runner.lab, (Fault::None, seconds(10)), 1, |_| false)?;
    runner
        .step("  it stays known after the node is gone", 1, "crm status problems")
        .has(&["Link 0 of pacemaker03 lost packets", "pacemaker03 is not in the ring any more."])
        .any_status()
        .eventually()
        .check();
    Ok(())
}

/// The disk of the DC hangs. Then its daemons do.
pub(super) fn sick_dc(runner: &mut Runner) -> io::Result<()> {
    let mut cluster = Cluster::boot(&mut runner.lab, 1)?;
    let has_disks = (1..=3).try_for_each(|n| gray::own_disk(&runner.lab, n));
    cluster.start(&runner.lab)?;
    let (dc, other) = gray::dc_and_other(&runner.lab)?;
    match has_disks {
        Err(error) => println!("skipped: a disk that hangs needs root and a loop device: {error}"),
        Ok(()) => {
            let _hung = HungDisk::new(&runner.lab, dc)?;
            let has_recovered = gray::break_resource(&runner.lab, other)?;
            let took = wait_for(|| has_recovered(&runner.lab));
            require(runner, "a DC whose disk hangs recovers a resource", took.is_some(), took);
            runner
                .step("  its disk is named", other, "crm status problems")
                .has(&[&format!("Writes to the disk of {} hang.", name(dc))])
                .any_status()
                .eventually()
                .check();
        }
    }
    gray::must(&runner.lab, dc, "pkill -STOP ^pacemaker")?;
    let has_recovered = gray::break_resource(&runner.lab, other)?;
    runner
        .step("a DC that does not respond is named", other, "crm status problems")
        .has(&[&format!("The DC {} does not respond.", name(dc))])
        .any_status()
        .eventually()
        .check();
    runner
        .step("  its heartbeats are missed", other, "corosync-cmapctl -g quorate.silent_nodes")
        .has(&[&name(dc)])
        .eventually()
        .check();
    cluster.suffer(&mut runner.lab, (Fault::None, seconds(DEADLINE)), other, &has_recovered)?;
    require(runner, "  it alone is fenced", cluster.fenced == [dc], &cluster.fenced);
    let runs = has_recovered(&runner.lab);
    require(runner, "  the next DC recovers the resource", runs, runs);
    Ok(())
}

/// The engine without Pacemaker, as on Proxmox VE.
pub(super) fn engine_only(runner: &mut Runner) -> io::Result<()> {
    let cluster = Cluster::boot(&mut runner.lab, 1)?;
    for n in 1..=3 {
        gray::must(&runner.lab, n, "mkdir /etc/pve && cp /etc/corosync/corosync.conf /etc/pve")?;
        runner.lab.start_engine(n)?;
    }
    runner
        .step("the status shows members and links", 1, "quorate status")
        .has(&["All nodes are in the ring.", "Votes: 3 of 3", "pacemaker03*member*link 0 up"])
        .eventually()
        .check();
    runner.step("  nothing is wrong", 1, "crm status problems").has(&["No problems."]).check();
    cluster.set(&runner.lab, Fault::Loss(100), true)?;
    for command in ["status", "doctor", "timeline"] {
        let line = format!("quorate {command}");
        runner
            .step(&format!("{line} names a lossy link"), 1, &line)
            .has(&[LOSSY])
            .any_status()
            .eventually()
            .check();
    }
    runner.lab.power_off(SICK)?;
    runner
        .step("a lost node is in the status", 1, "quorate status")
        .has(&["pacemaker03*absent*link 0 down", "One more failure ends quorum"])
        .fails()
        .eventually()
        .check();
    runner
        .step("  and in the timeline", 1, "quorate timeline")
        .has(&["pacemaker03 is lost."])
        .eventually()
        .check();
    Ok(())
}
