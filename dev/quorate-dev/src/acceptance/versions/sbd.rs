//! Tests that the `sbd` of another Debian release finds our daemons healthy.

use std::os::unix::net::UnixDatagram;
use std::{fs, io};

use super::Cluster;
use crate::acceptance::wait::wait_for;

/// Runs without root and without a watchdog device, so that it cannot reset the test machine.
const START: &str = "SBD_MOVE_TO_ROOT_CGROUP=no SBD_PACEMAKER=yes SBD_WATCHDOG_TIMEOUT=120 \
    setpriv --reuid hacluster --regid haclient --clear-groups \
    sbd -R -v -w /dev/null -p /tmp/sbd.pid watch";

const HEALTHY: [&str; 2] = ["Servant pcmk is healthy", "Servant cluster is healthy"];

pub(super) fn watch(cluster: &mut Cluster<'_>, host: usize) -> io::Result<()> {
    let runner = &mut cluster.runner;
    // sbd logs only to syslog.
    let syslog = UnixDatagram::bind(runner.lab.shared().join("syslog"))?;
    syslog.set_nonblocking(true)?;
    let line = format!("chmod 666 /run/lab/syslog && ln -s /run/lab/syslog /dev/log && {START}");
    runner.lab.start(host, &["/bin/sh", "-c", &line], "/var/log/sbd.out")?;
    let mut log = String::new();
    let healthy = wait_for(|| {
        let mut message = [0; 1024];
        while let Ok(length) = syslog.recv(&mut message) {
            log += &String::from_utf8_lossy(&message[..length]);
            log.push('\n');
        }
        HEALTHY.iter().all(|line| log.contains(line))
    });
    drop(syslog);
    fs::remove_file(runner.lab.shared().join("syslog"))?;
    runner.verdict(
        "sbd finds our engine and our resource manager healthy",
        healthy.map(drop).ok_or(log),
    );
    runner.step("  sbd is stopped", host, "cat /var/log/sbd.out; pkill -KILL -x sbd").check();
    Ok(())
}
