//! `crm cluster crash_test`: injects a fault and checks that the cluster recovers. This module has
//! the preconditions and the evaluation; [`run`] does the I/O.
//!
//! Source: `spec/crmsh.md` §10.3.

mod record;
pub(super) mod run;
mod wall;

use std::time::Duration;

use super::options::{Blow, Daemon};

/// Time allowed, on top of the fencing timeout, to detect the failure and decide to fence.
const NOTICE: Duration = Duration::from_secs(30);

/// The cluster before the test.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Cluster {
    here: String,
    /// The name of each node, and whether it is online.
    nodes: Vec<(String, bool)>,
    /// The `stonith-enabled` cluster option.
    wants_fencing: bool,
    /// Whether a fence device or a watchdog is configured.
    has_device: bool,
    /// `reboot` or `off`.
    action: String,
    /// The fencing timeout.
    timeout: Duration,
}

impl Cluster {
    fn is_online(&self, node: &str) -> Option<bool> {
        self.nodes.iter().find(|(name, _)| name == node).map(|(_, online)| *online)
    }
}

/// Checks the test's preconditions. `process` is the PID of the daemon to kill.
fn check(blow: &Blow, cluster: &Cluster, process: Option<u32>) -> Result<(), String> {
    let here = &cluster.here;
    if cluster.is_online(here) != Some(true) {
        return Err(format!("Cluster not running: {here} is not online (`crm cluster start`)"));
    }
    if !cluster.wants_fencing {
        return Err("Require stonith enabled: `crm configure property stonith-enabled=true`".into());
    }
    if !cluster.has_device {
        return Err(
            "stonith is enabled, but nothing can fence: `quorate cluster add-fence` helps".into()
        );
    }
    match blow {
        Blow::Kill(daemon) if process.is_none() => {
            Err(format!("Process {} is not running!", daemon.process()))
        }
        Blow::Fence(node) => match cluster.is_online(node) {
            None => {
                let names: Vec<&str> =
                    cluster.nodes.iter().map(|(name, _)| name.as_str()).collect();
                Err(format!("Node \"{node}\" not in cluster! It has {}", names.join(", ")))
            }
            Some(false) => Err(format!("Node \"{node}\" is offline: what is off cannot be fenced")),
            Some(true) => Ok(()),
        },
        Blow::Split if !cluster.nodes.iter().any(|(name, online)| *online && name != here) => {
            Err("At least two nodes online are needed to split a cluster".into())
        }
        Blow::Kill(_) | Blow::Split => Ok(()),
    }
}

fn title(blow: &Blow) -> String {
    match blow {
        Blow::Kill(daemon) => format!("Force kill {}", daemon.process()),
        Blow::Fence(node) => format!("Fence node {node}"),
        Blow::Split => "Simulate split brain by blocking corosync ports".into(),
    }
}

/// Describes how a healthy cluster reacts to the fault.
fn expected(blow: &Blow, again_and_again: bool) -> String {
    match blow {
        Blow::Kill(_) if again_and_again => "This node fenced".into(),
        Blow::Kill(Daemon::Pacemakerd) => "pacemakerd process restarted".into(),
        Blow::Kill(daemon) => format!(
            "a) {} process restarted\n                   b) Or, this node fenced.",
            daemon.process()
        ),
        Blow::Fence(node) => format!("{node} fenced"),
        Blow::Split => "One of nodes get fenced".into(),
    }
}

/// The state observed in one poll after the fault.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
struct Sight {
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
struct Watch {
    blow: Blow,
    again_and_again: bool,
    /// The process that was killed last.
    killed: Option<u32>,
    kills: u32,
    /// The PID of the restarted daemon, and when it was first seen.
    restarted: Option<(u32, Duration)>,
    limit: Duration,
}

impl Watch {
    /// `process` is the PID of the daemon to kill.
    fn new(blow: &Blow, again_and_again: bool, cluster: &Cluster, process: Option<u32>) -> Watch {
        Watch {
            blow: blow.clone(),
            again_and_again,
            killed: process,
            kills: 1,
            restarted: None,
            limit: cluster.timeout + NOTICE,
        }
    }

    /// Evaluates an observation. `after` is the time since the fault.
    fn see(&mut self, after: Duration, sight: &Sight) -> Step {
        if let Some(node) = &sight.fenced {
            return Step::End(Ok(format!("Node \"{node}\" was fenced after {}", seconds(after))));
        }
        let is_over = after >= self.limit;
        let Blow::Kill(daemon) = self.blow else {
            return if is_over { Step::End(Err(self.disappointment())) } else { Step::Wait };
        };
        let name = daemon.process();
        if let Some(new) = sight.process.filter(|new| Some(*new) != self.killed) {
            if self.again_and_again && !is_over {
                (self.killed, self.restarted) = (Some(new), None);
                self.kills += 1;
                return Step::KillAgain;
            }
            let (_, since) = *self.restarted.get_or_insert((new, after));
            if sight.is_online && !self.again_and_again {
                return Step::End(Ok(format!(
                    "Process {name}({new}) is restarted after {}, and this node was online after {}",
                    seconds(since),
                    seconds(after)
                )));
            }
        }
        if is_over { Step::End(Err(self.disappointment())) } else { Step::Wait }
    }

    /// The error message for a cluster that did not recover in time.
    fn disappointment(&self) -> String {
        let limit = seconds(self.limit);
        match (&self.blow, self.restarted) {
            (Blow::Kill(daemon), Some(_)) if self.again_and_again => format!(
                "Process {} was killed {} times and came back each time, so this node was not \
                 fenced within {limit}",
                daemon.process(),
                self.kills
            ),
            (Blow::Kill(daemon), None) => format!(
                "Process {} did not come back within {limit}, and this node was not fenced: \
                 `crm_mon -1rf` on another node, `systemctl status {}` here",
                daemon.process(),
                daemon.unit()
            ),
            (Blow::Kill(daemon), Some((new, after))) => format!(
                "Process {}({new}) is restarted after {}, but this node was neither online nor \
                 fenced within {limit}: `crm_mon -1rf` says more",
                daemon.process(),
                seconds(after)
            ),
            (Blow::Fence(_) | Blow::Split, _) => format!(
                "No node was fenced within {limit}, so both parts may have run the same resources: \
                 `stonith_admin --history '*'` says what was tried"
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

    const CORE: Blow = Blow::Kill(Daemon::Corosync);

    fn cluster() -> Cluster {
        Cluster {
            here: "n1".into(),
            nodes: vec![("n1".into(), true), ("n2".into(), true), ("n3".into(), false)],
            wants_fencing: true,
            has_device: true,
            action: "reboot".into(),
            timeout: Duration::from_secs(60),
        }
    }

    #[test]
    fn nothing_is_broken_that_would_say_nothing() {
        assert_eq!(check(&CORE, &cluster(), Some(1)), Ok(()));
        assert_eq!(check(&Blow::Split, &cluster(), None), Ok(()));
        let offline = Cluster { nodes: vec![("n1".into(), false)], ..cluster() };
        let alone = Cluster { nodes: vec![("n1".into(), true)], ..cluster() };
        let unfenced = Cluster { wants_fencing: false, ..cluster() };
        let bare = Cluster { has_device: false, ..cluster() };
        for (blow, cluster, why) in [
            (CORE, &offline, "Cluster not running"),
            (CORE, &unfenced, "Require stonith enabled"),
            (CORE, &bare, "stonith is enabled, but nothing can fence"),
            (CORE, &cluster(), "Process corosync is not running!"),
            (Blow::Fence("n4".into()), &cluster(), "Node \"n4\" not in cluster! It has n1, n2, n3"),
            (Blow::Fence("n3".into()), &cluster(), "Node \"n3\" is offline"),
            (Blow::Split, &alone, "At least two nodes online"),
        ] {
            let error = check(&blow, cluster, None).unwrap_err();
            assert!(error.starts_with(why), "{error}");
        }
    }

    fn sight(process: u32, is_online: bool) -> Sight {
        Sight { process: Some(process), is_online, fenced: None }
    }

    fn at(watch: &mut Watch, tenths: u64, sight: &Sight) -> Step {
        watch.see(Duration::from_millis(100 * tenths), sight)
    }

    #[test]
    fn a_daemon_is_back_when_its_node_is() {
        let mut watch = Watch::new(&CORE, false, &cluster(), Some(7));
        // The killed process has not exited yet.
        assert_eq!(at(&mut watch, 1, &sight(7, true)), Step::Wait);
        assert_eq!(at(&mut watch, 2, &Sight::default()), Step::Wait);
        assert_eq!(at(&mut watch, 13, &sight(8, false)), Step::Wait);
        let Step::End(Ok(text)) = at(&mut watch, 42, &sight(8, true)) else { panic!("{watch:?}") };
        assert_eq!(
            text,
            "Process corosync(8) is restarted after 1.3 s, and this node was online after 4.2 s"
        );
        let mut watch = Watch::new(&CORE, false, &cluster(), Some(7));
        assert_eq!(at(&mut watch, 899, &Sight::default()), Step::Wait);
        let Step::End(Err(text)) = at(&mut watch, 900, &Sight::default()) else { panic!() };
        assert!(text.starts_with("Process corosync did not come back within 90.0 s"), "{text}");
    }

    #[test]
    fn a_loop_ends_with_its_time_or_with_a_fencing() {
        let mut watch = Watch::new(&CORE, true, &cluster(), Some(7));
        assert_eq!(at(&mut watch, 10, &sight(8, false)), Step::KillAgain);
        assert_eq!(at(&mut watch, 11, &sight(8, false)), Step::Wait);
        assert_eq!(at(&mut watch, 20, &sight(9, true)), Step::KillAgain);
        let mut fenced = watch.clone();
        let Step::End(Err(text)) = at(&mut watch, 900, &sight(10, true)) else { panic!() };
        assert!(text.starts_with("Process corosync was killed 3 times and came back"), "{text}");
        let seen = Sight { fenced: Some("n1".into()), ..Sight::default() };
        let Step::End(Ok(text)) = at(&mut fenced, 31, &seen) else { panic!() };
        assert_eq!(text, "Node \"n1\" was fenced after 3.1 s");
    }

    #[test]
    fn a_split_ends_with_a_fencing_alone() {
        let mut watch = Watch::new(&Blow::Split, false, &cluster(), None);
        assert_eq!(at(&mut watch, 10, &sight(8, true)), Step::Wait);
        let Step::End(Err(text)) = at(&mut watch, 900, &sight(8, true)) else { panic!() };
        assert!(text.starts_with("No node was fenced within 90.0 s"), "{text}");
    }
}
