//! `crm cluster crash_test`: injects a fault and checks that the cluster recovers. This module has
//! the preconditions and the evaluation; [`run`] does the I/O.
//!
//! Source: `spec/crmsh.md` §10.3.

mod firewall;
mod record;
pub(super) mod run;

use std::time::Duration;

use super::options::{Daemon, Fault};

/// Time allowed, on top of the fencing timeout, to detect the failure and decide to fence.
const DETECTION_MARGIN: Duration = Duration::from_secs(30);

/// The cluster before the test.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Cluster {
    /// The local node's name.
    here: String,
    /// The name of each node, and whether it is online.
    nodes: Vec<(String, bool)>,
    /// The `stonith-enabled` cluster option.
    fencing_enabled: bool,
    /// Whether a fence device or a watchdog is configured.
    has_device: bool,
    /// The fencing action: `reboot` or `off`.
    action: String,
    /// The `stonith-timeout` cluster option.
    timeout: Duration,
}

impl Cluster {
    /// `None` if the cluster has no such node.
    fn is_online(&self, node: &str) -> Option<bool> {
        self.nodes.iter().find(|(name, _)| name == node).map(|(_, online)| *online)
    }
}

/// Checks the test's preconditions. `process` is the PID of the daemon to kill.
fn check(fault: &Fault, cluster: &Cluster, process: Option<u32>) -> Result<(), String> {
    let here = &cluster.here;
    if cluster.is_online(here) != Some(true) {
        return Err(format!(
            "Cluster not running: {here} is not online; start it with `crm cluster start`"
        ));
    }
    if !cluster.fencing_enabled {
        return Err(
            "Require stonith enabled: run `crm configure property stonith-enabled=true`".into()
        );
    }
    if !cluster.has_device {
        return Err(
            "stonith is enabled, but no fence device is configured; add one with `quorate \
             cluster add-fence`"
                .into(),
        );
    }
    match fault {
        Fault::Kill(daemon) if process.is_none() => {
            Err(format!("Process {} is not running!", daemon.process()))
        }
        Fault::Fence(node) => match cluster.is_online(node) {
            None => {
                let names: Vec<&str> =
                    cluster.nodes.iter().map(|(name, _)| name.as_str()).collect();
                Err(format!("Node \"{node}\" not in cluster! Its nodes are {}", names.join(", ")))
            }
            Some(false) => Err(format!("Node \"{node}\" is offline; choose an online node")),
            Some(true) => Ok(()),
        },
        Fault::Split if !cluster.nodes.iter().any(|(name, online)| *online && name != here) => {
            Err("At least two nodes online are needed to split a cluster".into())
        }
        Fault::Kill(_) | Fault::Split => Ok(()),
    }
}

fn title(fault: &Fault) -> String {
    match fault {
        Fault::Kill(daemon) => format!("Force kill {}", daemon.process()),
        Fault::Fence(node) => format!("Fence node {node}"),
        Fault::Split => "Simulate split brain by blocking corosync ports".into(),
    }
}

/// Describes how a healthy cluster reacts to the fault.
fn expected(fault: &Fault, kill_loop: bool) -> String {
    match fault {
        Fault::Kill(_) if kill_loop => "This node fenced".into(),
        Fault::Kill(Daemon::Pacemakerd) => "pacemakerd process restarted".into(),
        Fault::Kill(daemon) => format!(
            "a) {} process restarted\n                   b) Or, this node fenced.",
            daemon.process()
        ),
        Fault::Fence(node) => format!("{node} fenced"),
        Fault::Split => "One of nodes get fenced".into(),
    }
}

/// The state observed in one poll after the fault.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
struct Observation {
    /// The daemon's PID.
    process: Option<u32>,
    /// Whether the local node is online.
    is_online: bool,
    /// A node that was fenced since the fault.
    fenced: Option<String>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum Step {
    /// Poll again.
    Wait,
    /// The daemon has restarted; kill it again.
    KillAgain,
    /// The test has ended with this message.
    End(Result<String, String>),
}

/// The state of a running test.
#[derive(Clone, PartialEq, Eq, Debug)]
struct CrashTest {
    fault: Fault,
    /// Whether to kill the daemon again after each restart (`-l`).
    kill_loop: bool,
    /// The PID that was killed last.
    killed: Option<u32>,
    kills: u32,
    /// The PID of the restarted daemon, and how long after the fault it was first seen.
    restarted: Option<(u32, Duration)>,
    /// The time that the cluster has to recover.
    limit: Duration,
}

impl CrashTest {
    /// `process` is the PID of the daemon to kill.
    fn new(fault: &Fault, kill_loop: bool, cluster: &Cluster, process: Option<u32>) -> CrashTest {
        CrashTest {
            fault: fault.clone(),
            kill_loop,
            killed: process,
            kills: 1,
            restarted: None,
            limit: cluster.timeout + DETECTION_MARGIN,
        }
    }

    /// Evaluates an observation. `after` is the time since the fault.
    fn observe(&mut self, after: Duration, observation: &Observation) -> Step {
        if let Some(node) = &observation.fenced {
            return Step::End(Ok(format!("Node \"{node}\" was fenced after {}", seconds(after))));
        }
        let is_over = after >= self.limit;
        let Fault::Kill(daemon) = self.fault else {
            return if is_over { Step::End(Err(self.timeout_message())) } else { Step::Wait };
        };
        let name = daemon.process();
        if let Some(new) = observation.process.filter(|new| Some(*new) != self.killed) {
            if self.kill_loop && !is_over {
                (self.killed, self.restarted) = (Some(new), None);
                self.kills += 1;
                return Step::KillAgain;
            }
            let (_, since) = *self.restarted.get_or_insert((new, after));
            if observation.is_online && !self.kill_loop {
                return Step::End(Ok(format!(
                    "Process {name}({new}) is restarted after {}, and this node was online after {}",
                    seconds(since),
                    seconds(after)
                )));
            }
        }
        if is_over { Step::End(Err(self.timeout_message())) } else { Step::Wait }
    }

    /// The error message for a cluster that did not recover in time.
    fn timeout_message(&self) -> String {
        let limit = seconds(self.limit);
        match (&self.fault, self.restarted) {
            (Fault::Kill(daemon), Some(_)) if self.kill_loop => format!(
                "Process {} was killed {} times and came back each time, but this node was not \
                 fenced within {limit}, although -l expects that: check `stonith_admin --history \
                 '*'` for failed attempts",
                daemon.process(),
                self.kills
            ),
            (Fault::Kill(daemon), None) => format!(
                "Process {} did not come back within {limit}, and this node was not fenced: \
                 check `crm_mon -1rf` on another node and `systemctl status {}` here",
                daemon.process(),
                daemon.unit()
            ),
            (Fault::Kill(daemon), Some((new, after))) => format!(
                "Process {}({new}) is restarted after {}, but this node was neither online nor \
                 fenced within {limit}: check `crm_mon -1rf`",
                daemon.process(),
                seconds(after)
            ),
            (Fault::Fence(_), _) => {
                format!("No node was fenced within {limit}: check `stonith_admin --history '*'`")
            }
            (Fault::Split, _) => format!(
                "No node was fenced within {limit}, so both partitions may have run the same \
                 resources: check `stonith_admin --history '*'`"
            ),
        }
    }
}

/// Formats a duration in seconds, with one decimal.
fn seconds(time: Duration) -> String {
    format!("{:.1} s", time.as_secs_f64())
}

#[cfg(test)]
mod tests {
    use super::*;

    const KILL_COROSYNC: Fault = Fault::Kill(Daemon::Corosync);

    fn cluster() -> Cluster {
        Cluster {
            here: "n1".into(),
            nodes: vec![("n1".into(), true), ("n2".into(), true), ("n3".into(), false)],
            fencing_enabled: true,
            has_device: true,
            action: "reboot".into(),
            timeout: Duration::from_secs(60),
        }
    }

    #[test]
    fn preconditions_are_checked() {
        assert_eq!(check(&KILL_COROSYNC, &cluster(), Some(1)), Ok(()));
        assert_eq!(check(&Fault::Split, &cluster(), None), Ok(()));
        let offline = Cluster { nodes: vec![("n1".into(), false)], ..cluster() };
        let alone = Cluster { nodes: vec![("n1".into(), true)], ..cluster() };
        let unfenced = Cluster { fencing_enabled: false, ..cluster() };
        let bare = Cluster { has_device: false, ..cluster() };
        for (fault, cluster, why) in [
            (KILL_COROSYNC, &offline, "Cluster not running"),
            (KILL_COROSYNC, &unfenced, "Require stonith enabled"),
            (KILL_COROSYNC, &bare, "stonith is enabled, but no fence device"),
            (KILL_COROSYNC, &cluster(), "Process corosync is not running!"),
            (
                Fault::Fence("n4".into()),
                &cluster(),
                "Node \"n4\" not in cluster! Its nodes are n1, n2, n3",
            ),
            (Fault::Fence("n3".into()), &cluster(), "Node \"n3\" is offline"),
            (Fault::Split, &alone, "At least two nodes online"),
        ] {
            let error = check(&fault, cluster, None).unwrap_err();
            assert!(error.starts_with(why), "{error}");
        }
    }

    fn observation(process: u32, is_online: bool) -> Observation {
        Observation { process: Some(process), is_online, fenced: None }
    }

    fn at(test: &mut CrashTest, tenths: u64, observation: &Observation) -> Step {
        test.observe(Duration::from_millis(100 * tenths), observation)
    }

    #[test]
    fn kill_test_passes_once_the_node_is_online() {
        let mut test = CrashTest::new(&KILL_COROSYNC, false, &cluster(), Some(7));
        // The killed process has not exited yet.
        assert_eq!(at(&mut test, 1, &observation(7, true)), Step::Wait);
        assert_eq!(at(&mut test, 2, &Observation::default()), Step::Wait);
        assert_eq!(at(&mut test, 13, &observation(8, false)), Step::Wait);
        let Step::End(Ok(text)) = at(&mut test, 42, &observation(8, true)) else {
            panic!("{test:?}")
        };
        assert_eq!(
            text,
            "Process corosync(8) is restarted after 1.3 s, and this node was online after 4.2 s"
        );
        let mut test = CrashTest::new(&KILL_COROSYNC, false, &cluster(), Some(7));
        assert_eq!(at(&mut test, 899, &Observation::default()), Step::Wait);
        let Step::End(Err(text)) = at(&mut test, 900, &Observation::default()) else { panic!() };
        assert!(text.starts_with("Process corosync did not come back within 90.0 s"), "{text}");
    }

    #[test]
    fn kill_loop_ends_on_timeout_or_fencing() {
        let mut test = CrashTest::new(&KILL_COROSYNC, true, &cluster(), Some(7));
        assert_eq!(at(&mut test, 10, &observation(8, false)), Step::KillAgain);
        assert_eq!(at(&mut test, 11, &observation(8, false)), Step::Wait);
        assert_eq!(at(&mut test, 20, &observation(9, true)), Step::KillAgain);
        let mut fenced = test.clone();
        let Step::End(Err(text)) = at(&mut test, 900, &observation(10, true)) else { panic!() };
        assert!(text.starts_with("Process corosync was killed 3 times and came back"), "{text}");
        let seen = Observation { fenced: Some("n1".into()), ..Observation::default() };
        let Step::End(Ok(text)) = at(&mut fenced, 31, &seen) else { panic!() };
        assert_eq!(text, "Node \"n1\" was fenced after 3.1 s");
    }

    #[test]
    fn split_test_fails_without_fencing() {
        let mut test = CrashTest::new(&Fault::Split, false, &cluster(), None);
        assert_eq!(at(&mut test, 10, &observation(8, true)), Step::Wait);
        let Step::End(Err(text)) = at(&mut test, 900, &observation(8, true)) else { panic!() };
        assert!(text.starts_with("No node was fenced within 90.0 s"), "{text}");
    }
}
