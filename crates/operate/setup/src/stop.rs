//! `quorate cluster stop`: checks all nodes, asks them to stop, and watches. Each node's service
//! does the work, in [`local`].

mod barrier;
pub(crate) mod local;
pub(crate) mod stores;

use std::ops::ControlFlow::{self, Break, Continue};
use std::time::Duration;

use admin::review::Force;
use admin::source::CibLocation;
use member::nodes::{Node, names};
use member::published::Published;
use member::stop::{Request, State};
use member::{Answer, Cluster, Error, Question};
use plans::ClusterSnapshot;
use plans::prediction::whole_cluster;
use programs::wait;

use crate::machine::TOOL;
use crate::plan::Plan;
use crate::reaction::Reaction;
use crate::units::{self, COROSYNC};

const REPLY_TIMEOUT: Duration = Duration::from_secs(60);
const OWN_REPLY_TIMEOUT: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// A job may outlast its command by a few steps, as after `quorate cluster leave`.
const JOB_TIMEOUT: Duration = Duration::from_secs(10);
/// systemd gives Pacemaker 30 minutes.
const STOP_TIMEOUT: Duration = Duration::from_secs(3600);

/// A stop that all running nodes can perform. Nothing has changed yet.
pub struct Stop {
    cluster: Cluster,
    reaction: Reaction,
    force: Force,
    pub running: Vec<Node>,
    /// The nodes outside the ring, which the stop does not reach.
    pub absent: Vec<Node>,
}

impl Stop {
    /// `force` accepts a job in progress, a lost node that is not fenced, and a fencing.
    pub fn check(force: Force) -> Result<Stop, Error> {
        let mut cluster = Cluster::connect()?;
        let (running, absent): (Vec<_>, Vec<_>) =
            cluster.nodes.iter().cloned().partition(|it| cluster.has_node(it));
        if !running.contains(&cluster.own()) {
            return Err(Error::refused(
                "this node is not in the nodelist of corosync.conf; add all nodes",
            ));
        }
        cluster.require_this_release()?;
        let answers = cluster.ask(&running, &Question::Stop(Request::Check), REPLY_TIMEOUT)?;
        let obstacles = Vec::from_iter(states(answers).into_iter().filter_map(|it| match it {
            (node, State::Failed(why)) => Some(format!("{}: {why}", node.name)),
            _ => None,
        }));
        if !obstacles.is_empty() {
            return Err(Error::Refused(format!("nothing was stopped. {}", obstacles.join(". "))));
        }
        if force == Force::No {
            let check = || match unfinished_work(&absent) {
                Ok(Some(why)) => Continue(Error::NotYet(format!(
                    "nothing was stopped: {why}. To stop anyway, run `quorate cluster stop --force`"
                ))),
                result => Break(result),
            };
            wait::until(JOB_TIMEOUT, POLL_INTERVAL, check).flatten()?;
        }
        let predict = |snapshot: &ClusterSnapshot| {
            whole_cluster::stop(snapshot, &admin::secrets::of(&[&snapshot.cib])).ok()
        };
        let reaction = Reaction::predict(predict).permitted(force)?;
        Ok(Stop { cluster, reaction, force, running, absent })
    }

    pub(crate) fn plan(&self) -> Plan {
        let title = format!("stop the cluster on {}", names(&self.running).unwrap_or_default());
        let plan = Plan::of_steps(&title, ["stop all services, and Pacemaker", "stop corosync"]);
        plan.and(self.reaction.lines()).and(self.warnings()).and(stores::effect())
    }

    /// The fencings, and the resources that the cluster will not stop.
    pub(crate) fn warnings(&self) -> Vec<String> {
        let active = self.reaction.active();
        let stay = (!active.is_empty()).then(|| {
            format!(
                "These resources are unmanaged or blocked, and keep running: {}.",
                active.join(", ")
            )
        });
        self.reaction.fencing_notes().into_iter().chain(stay).collect()
    }

    /// Returns when all engines have stopped. The nodes do not depend on this process. `print` gets
    /// the command that restores the data of `quorate-ais`.
    pub fn perform(self, print: &dyn Fn(&str)) -> Result<(), Error> {
        let Stop { cluster, reaction, force, running, .. } = self;
        // Before the stop, because this process may not live to its end.
        let dump = stores::Dump::new();
        match dump.save() {
            Ok(advice) => advice.iter().for_each(|it| print(it)),
            Err(why) if force == Force::Yes => print(&why),
            Err(why) => {
                return Err(Error::Refused(format!(
                    "nothing was stopped: {why}. To stop and lose that data, run `quorate cluster \
                     stop --force`"
                )));
            }
        }
        reaction.until_stop(|| Stop::stop_all(cluster, &running, || dump.update(print)))
    }

    /// Calls `after_services` while this node's engine still runs.
    fn stop_all(
        mut cluster: Cluster,
        running: &[Node],
        after_services: impl FnOnce(),
    ) -> Result<(), Error> {
        let mut request = Request::Begin { last: cluster.own() };
        let poll = || {
            let question = Question::Stop(std::mem::replace(&mut request, Request::Report));
            match cluster.ask_some(running, &question, REPLY_TIMEOUT) {
                Ok(answers) => judge(states(answers)),
                Err(why) => Break(Err(Error::Unknown(format!(
                    "cannot follow the stop: {why}. Check `crm cluster status` on each node"
                )))),
            }
        };
        let stopped = wait::until(STOP_TIMEOUT, POLL_INTERVAL, poll).flatten()?;
        drop(cluster);
        after_services();
        units::systemctl(&["stop", COROSYNC]).map_err(|why| incomplete(&why.to_string()))?;
        names(running.iter().filter(|it| !stopped.contains(it))).map_or(Ok(()), |lost| {
            Err(Error::PartlyDone(format!(
                "{lost} was lost or fenced during the stop, and may run or start again. Run `crm \
                 cluster stop` there. The other nodes have stopped"
            )))
        })
    }
}

/// How far this node is in a stop. `None` if its service does not run, or is of an earlier release.
pub(crate) fn state_here() -> Option<State> {
    let mut cluster = Cluster::connect().ok()?;
    let own = Some(cluster.own()).filter(|it| cluster.has_service(it))?;
    let answers = cluster.ask_some(&[own], &Question::Stop(Request::Report), OWN_REPLY_TIMEOUT);
    states(answers.ok()?).pop().map(|(_, state)| state)
}

/// What the next start would have to continue.
fn unfinished_work(absent: &[Node]) -> Result<Option<String>, Error> {
    let view = admin::query::cluster_state(&CibLocation::local(), TOOL).ok();
    let has_job = Published::read()?.current.is_some()
        || view.as_ref().is_some_and(|it| status::jobs::has_any(&it.cib));
    if has_job {
        return Ok(Some("a job is in progress; `quorate jobs` shows it".into()));
    }
    let unclean =
        absent.iter().filter(|node| view.as_ref().is_none_or(|it| it.is_unclean(&node.name)));
    Ok(names(unclean)
        .map(|names| format!("{names} is not in the ring, and may still run services")))
}

fn states(answers: Vec<(Node, Answer)>) -> Vec<(Node, State)> {
    let state = |answer| match answer {
        Answer::Stop(state) => state,
        _ => State::Failed("unexpected answer. This is a bug; please report it".into()),
    };
    answers.into_iter().map(|(node, answer)| (node, state(answer))).collect()
}

/// Ends with the nodes that have stopped Pacemaker. Continues with the error for a timeout.
fn judge(states: Vec<(Node, State)>) -> ControlFlow<Result<Vec<Node>, Error>, Error> {
    for (Node { name, .. }, state) in states {
        let why = match state {
            State::StoppingPacemaker | State::WaitingForOthers => continue,
            State::Last { stopped } => return Break(Ok(stopped)),
            State::Running => "quorate-member has restarted".into(),
            State::Failed(why) => why,
        };
        return Break(Err(incomplete(&format!("{name}: {why}"))));
    }
    Continue(incomplete("Pacemaker has not stopped on all nodes within one hour"))
}

fn incomplete(why: &str) -> Error {
    Error::PartlyDone(format!(
        "the cluster has not stopped completely. {}. Repeat the command to finish, or run \
         `systemctl restart pacemaker` on each node to start the services again",
        why.trim_end_matches('.')
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_last_node_reports_success() {
        let node = Node { id: base::NodeId(1), name: "a".into() };
        let of =
            |state| judge(vec![(node.clone(), State::WaitingForOthers), (node.clone(), state)]);
        assert!(judge(Vec::new()).is_continue() && of(State::StoppingPacemaker).is_continue());
        assert_eq!(of(State::Last { stopped: Vec::new() }), Break(Ok(Vec::new())));
        for state in [State::Running, State::Failed("no".into())] {
            assert!(matches!(of(state), Break(Err(Error::PartlyDone(_)))));
        }
    }
}
