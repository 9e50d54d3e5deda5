//! `quorate cluster start`: starts this node and those that ssh reaches, and reports on the others.
//! Each node does its part in [`local`]. The node service cannot carry the request, because it runs
//! only together with the engine.

pub(crate) mod local;

use std::ops::ControlFlow::{Break, Continue};
use std::time::Duration;

use admin::review::Force;
use admin::source::CibLocation;
use admin::ssh::{self, Ssh, Streams};
use corosync_conf::file;
use corosync_conf::text::Conf;
use member::Error;
use member::nodes::{self, Node, names};
use programs::wait;

use crate::machine::{self, TOOL};
use crate::plan::Plan;

const COMMAND: &str = "quorate cluster start";
/// sbd can delay the start of Pacemaker, and the election of a DC takes 20 s.
const ONLINE_TIMEOUT: Duration = Duration::from_secs(300);
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The exit statuses of a release without [`local::SUBCOMMAND`], and of a host without Quorate.
const UNKNOWN_COMMAND: [i32; 2] = [64, 127];

/// What a command has achieved on one node.
enum Reply {
    Done,
    /// The node is drained and stopped, so only a command on it starts it.
    HasTurn,
    Unreachable,
    OtherRelease,
    Failed(String),
}

pub(crate) struct Start {
    nodes: Vec<Node>,
    own: String,
    conf: Conf,
    force: Force,
}

impl Start {
    /// `force` starts the services without the missing nodes, which the cluster then fences.
    pub fn check(force: Force) -> Result<Start, Error> {
        let text = file::read().map_err(|why| {
            Error::Refused(format!(
                "{why}. To make this host a node, run `quorate cluster create` or `join`. On a \
                 remote node, run `systemctl start pacemaker_remote`"
            ))
        })?;
        let conf = Conf::parse(&text).map_err(|why| {
            Error::Refused(format!(
                "invalid corosync.conf: {why}. `quorate doctor` checks the file"
            ))
        })?;
        let (nodes, own) = (nodes::from_conf(&text)?, machine::name_in(&text));
        if nodes.iter().all(|it| it.name != own) {
            return Err(Error::Refused(format!(
                "{own} is not in the nodelist of corosync.conf. `quorate doctor` checks the file"
            )));
        }
        Ok(Start { nodes, own, conf, force })
    }

    pub fn plan(&self) -> Plan {
        let replies = self.on_each(&self.nodes, "--check", || Reply::Done);
        let (reached, others): (Vec<_>, Vec<_>) =
            replies.iter().partition(|(_, it)| matches!(it, Reply::Done));
        let [reached, others] = [reached, others].map(|all| names(all.iter().map(|it| it.0)));
        let pacemaker = match self.force {
            Force::Yes => "start Pacemaker, which fences the nodes that are not in the ring",
            Force::No => "start Pacemaker as soon as that fences no node",
        };
        let steps = ["start corosync", pacemaker];
        let steps = if base::paths::is_engine_only() { &steps[..1] } else { &steps };
        let title = format!("start the cluster on {}", reached.unwrap_or_default());
        Plan::of_steps(&title, steps)
            .and(others.map(|it| format!("It cannot start {it} from here.")))
    }

    /// Returns when the nodes that it has reached are online, or wait for the others.
    pub fn perform(&self, print: &dyn Fn(&str)) -> Result<(), Error> {
        let here = |force| {
            local::start(force).map_or_else(|it| Reply::Failed(it.to_string()), |()| Reply::Done)
        };
        let mut replies = self.on_each(&self.nodes, "", || here(Force::No));
        // Only when all engines run. Otherwise the first nodes could fence one that is merely slow.
        if self.force == Force::Yes {
            let started = replies.extract_if(.., |it| matches!(it.1, Reply::Done));
            let started = Vec::from_iter(started.map(|it| it.0));
            replies.extend(self.on_each(started, "--force", || here(Force::Yes)));
        }
        let failures = replies.iter().filter_map(|(node, reply)| match reply {
            Reply::Failed(why) => Some(format!("{}: {why}", node.name)),
            _ => None,
        });
        let failures = Vec::from_iter(failures);
        let started = replies.iter().filter(|(_, it)| matches!(it, Reply::Done)).map(|it| it.0);
        let started = Vec::from_iter(started);
        if started.iter().any(|it| it.name == self.own) {
            self.report(&started, &replies, print)?;
        }
        if failures.is_empty() {
            return Ok(());
        }
        Err(Error::PartlyDone(format!(
            "a node has not started; `quorate doctor` there looks for the cause. {}",
            failures.join(". ")
        )))
    }

    fn report(
        &self,
        started: &[&Node],
        replies: &[(&Node, Reply)],
        print: &dyn Fn(&str),
    ) -> Result<(), Error> {
        let ring = local::ring()?;
        let is_engine_only = base::paths::is_engine_only();
        let waits = self.force == Force::No && !is_engine_only && !ring.awaited().is_empty();
        let in_ring = || self.nodes.iter().filter(|it| !ring.missing.contains(&it.name)).collect();
        let running: Vec<&Node> =
            if waits || is_engine_only { in_ring() } else { self.wait_until_online(started)? };
        let (up, down) = (
            names(running.iter().copied()).unwrap_or_default(),
            names(self.nodes.iter().filter(|it| !running.contains(it))).unwrap_or_default(),
        );
        print(&match waits {
            true => format!(
                "Corosync runs on {up}. Pacemaker waits for {down}, which the cluster would \
                 otherwise fence."
            ),
            false => format!("The cluster runs on {up}. `quorate status` shows its state."),
        });
        let left = |has_reply: fn(&Reply) -> bool| {
            names(
                replies
                    .iter()
                    .filter(|it| has_reply(&it.1) && !running.contains(&it.0))
                    .map(|it| it.0),
            )
        };
        if let Some(names) = left(|it| matches!(it, Reply::Unreachable)) {
            print(&format!("\nssh does not reach {names}. Run this there:\n\n    {COMMAND}"));
            print("\nIf you have done that, `quorate doctor` says why a node is not in the ring.");
        }
        if let Some(names) = left(|it| matches!(it, Reply::OtherRelease)) {
            print(&format!(
                "\nAnother release is installed on {names}. Run `systemctl start corosync` there. \
                 When `corosync-quorumtool -s` lists all nodes that are to run, run `systemctl start \
                 pacemaker` there."
            ));
        }
        if let Some(names) = left(|it| matches!(it, Reply::HasTurn)) {
            print(&format!(
                "\n{names} was drained for planned work, and was not started. When that work has \
                 ended, run this there:\n\n    {COMMAND}"
            ));
        }
        if let Some(names) = names(started.iter().copied().filter(|it| !running.contains(it))) {
            print(&format!(
                "\nCorosync runs on {names}, but not in this ring. `quorate doctor` looks for the cause."
            ));
        }
        if waits {
            print(&format!(
                "\nThe services start when all nodes are in the ring. To start them without \
                 {down}, run `{COMMAND} --force`; the cluster then fences the missing nodes if it has quorum."
            ));
        }
        Ok(())
    }

    /// Waits for the nodes of `started` that are in the ring. Returns all nodes that are online.
    fn wait_until_online(&self, started: &[&Node]) -> Result<Vec<&Node>, Error> {
        let poll = || {
            let missing = local::ring().map(|it| it.missing).unwrap_or_default();
            let view = admin::query::cluster_state(&CibLocation::local(), TOOL).ok();
            let is_online = |it: &Node| view.as_ref().is_some_and(|view| view.has_joined(&it.name));
            let late =
                started.iter().copied().filter(|it| !is_online(it) && !missing.contains(&it.name));
            match names(late) {
                None => Break(self.nodes.iter().filter(|it| is_online(it)).collect()),
                Some(late) => Continue(Error::PartlyDone(format!(
                    "Pacemaker on {late} has not joined the cluster within {} s. Run `quorate \
                     doctor` and `journalctl -u pacemaker` there",
                    ONLINE_TIMEOUT.as_secs()
                ))),
            }
        };
        wait::until(ONLINE_TIMEOUT, POLL_INTERVAL, poll)
    }

    /// Runs `here` for this node, and at the same time [`local::SUBCOMMAND`] on the others.
    fn on_each<'a>(
        &self,
        nodes: impl IntoIterator<Item = &'a Node>,
        option: &str,
        here: impl Fn() -> Reply + Sync,
    ) -> Vec<(&'a Node, Reply)> {
        let line = format!("quorate cluster {} {option}", local::SUBCOMMAND);
        let nodes = Vec::from_iter(nodes);
        let all = Vec::from_iter(nodes.iter().map(|it| it.name.clone()));
        let replies =
            ssh::on_each(&all, |node| if node == self.own { here() } else { self.on(node, &line) });
        nodes.into_iter().zip(replies.into_iter().map(|(_, reply)| reply)).collect()
    }

    /// A node's name need not be a host name, so ssh tries its first address, too.
    fn on(&self, node: &str, line: &str) -> Reply {
        let entry = self.conf.nodes().into_iter().find(|it| it.name.as_deref() == Some(node));
        let address = entry.and_then(|it| it.addresses.into_iter().next()).map(|(_, it)| it);
        let hosts = [node].into_iter().chain(address.as_deref().filter(|it| *it != node));
        let output = hosts
            // ssh would take such a name for an option.
            .filter(|host| !host.starts_with('-'))
            .filter_map(|host| Ssh::new(false).run(host, line, Streams::Captured).ok())
            .find(|it| it.status.code() != Some(ssh::UNREACHABLE));
        let Some(output) = output else { return Reply::Unreachable };
        // A login script may print lines first.
        let stdout = String::from_utf8_lossy(&output.stdout);
        match output.status.code() {
            Some(0) if stdout.lines().next_back() == Some(local::HAS_TURN) => Reply::HasTurn,
            Some(0) => Reply::Done,
            Some(status) if UNKNOWN_COMMAND.contains(&status) => Reply::OtherRelease,
            _ => {
                let stderr = String::from_utf8_lossy(&output.stderr);
                let last = stderr.lines().next_back().unwrap_or("failed without a message");
                Reply::Failed(last.trim_start_matches("quorate cluster: ").to_owned())
            }
        }
    }
}
