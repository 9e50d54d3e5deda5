//! [`Rule::PlanUntrue`]: in a calm cluster, a command gets no node fenced, costs no quorum, and
//! stops only what its plan says. The rule ends with the next fault or command.

use plans::{ClusterSnapshot, Summary};
use status::jobs::has_any;
use status::jobs::turn::Holder;
use xml::Element;

use super::command::Command;
use super::turn_of;
use crate::rule::Rule;
use crate::stack::steps::{Step, Task};
use crate::whole::cluster::{Cause, Cluster, Event};
use crate::whole::coverage::Exception;
use crate::whole::mix::{FOLLOWER, Follows, Mix, SERVICE};

const NOT_CALM: Exception = Exception {
    rule: Rule::PlanUntrue,
    when: "the command meets a fault, a busy cluster or another job",
};
const NODE_JOB: Exception =
    Exception { rule: Rule::PlanUntrue, when: "a job of the node service takes a node away" };

struct Promise {
    command: Command,
    forecast: Summary,
    /// The resources that ran before the command. Another one may start, and then move or fail.
    existing: Vec<String>,
    /// The services that ran before the command, and that the plan does not leave stopped.
    kept: Vec<&'static str>,
}

#[derive(Default)]
pub(super) struct Plan(Option<Promise>);

fn runs(cluster: &Cluster, id: &str) -> bool {
    cluster.all().any(|at| cluster.runs(at, id))
}

impl Promise {
    fn report(&self, cluster: &mut Cluster, what: String) {
        let (command, steps) = (self.command, &self.forecast.steps);
        cluster
            .found
            .report(Rule::PlanUntrue, format!("{what}, but {command:?} planned {steps:?}"));
    }

    /// `service test` has no list of steps. It says that it runs the service on each node, and
    /// which other services move with it. A push says that it moves a service that is down after the
    /// reload.
    fn may_stop(&self, mix: &Mix, id: &str, node: &str) -> bool {
        let is_moved = id == SERVICE || id == FOLLOWER && mix.follows == Some(Follows::Service);
        matches!(self.command, Command::TestService | Command::Push { is_broken: true }) && is_moved
            || !self.existing.iter().any(|it| it == id)
            || self.forecast.steps.contains(&format!("stop {id} on {node}"))
    }
}

impl Plan {
    pub fn forget(&mut self) {
        self.0 = None;
    }

    /// The command writes `cib`.
    pub fn on_command(
        &mut self,
        cluster: &mut Cluster,
        command: Command,
        snapshot: &ClusterSnapshot,
        cib: &Element,
        is_calm: bool,
    ) {
        self.forget();
        let is_alone = !has_any(&snapshot.cib) || matches!(command, Command::Undrain);
        if matches!(command, Command::Cancel)
            || cluster.found.excuses(NOT_CALM, !is_calm || !is_alone)
        {
            return;
        }
        let forecast = snapshot.predict(cib, &[], &Default::default()).summary;
        let stops =
            |id: &str| forecast.in_the_end.iter().any(|it| it.resource == id && it.to.is_empty());
        let kept = cluster.mix.services().filter(|id| runs(cluster, id) && !stops(id)).collect();
        let existing =
            snapshot.services().map(|it| it.id.clone()).filter(|id| runs(cluster, id)).collect();
        self.0 = Some(Promise { command, forecast, existing, kept });
    }

    pub fn on_event(&mut self, cluster: &mut Cluster, at: usize, event: &Event) {
        let Some(promise) = &self.0 else { return };
        let name = &cluster.hosts[at].name;
        let what = match event {
            Event::Executor(id, Step::Requested(Task::Stop))
                if cluster.runs(at, id) && !promise.may_stop(&cluster.mix, id, name) =>
            {
                format!("{name} stops {id}")
            }
            Event::Reset(cause) if *cause != Cause::Fault => format!("{name} is reset: {cause:?}"),
            Event::Fences(target) => format!("{name} fences n{}", target + 1),
            _ => return,
        };
        if !self.has_met_node_job(cluster) {
            self.0.iter().for_each(|it| it.report(cluster, what.clone()));
        }
    }

    fn has_met_node_job(&mut self, cluster: &mut Cluster) -> bool {
        let mut turns = cluster.hosts.iter().filter_map(|it| turn_of(it.document()?));
        let has_met = turns.any(|it| matches!(it.holder, Holder::Job { .. }));
        self.0.take_if(|_| cluster.found.excuses(NODE_JOB, has_met)).is_some()
    }

    pub fn check_round(&mut self, cluster: &mut Cluster, is_calm: bool) {
        let is_in_force = self.0.is_some() && !self.has_met_node_job(cluster);
        cluster.found.applies(Rule::PlanUntrue, is_in_force);
        let Some(promise) = &self.0 else { return };
        // The node that reboots has no quorum until it has joined the ring.
        let rebooting =
            cluster.hosts.iter().find_map(|it| turn_of(it.document()?)).map(|it| it.node);
        let has_lost = |at: &usize| {
            cluster.responds(*at)
                && !cluster.is_quorate(*at)
                && rebooting.as_ref() != Some(&cluster.hosts[*at].name)
        };
        if let Some(at) = (0..cluster.mix.nodes).find(has_lost) {
            promise.report(cluster, format!("n{} has lost quorum", at + 1));
        }
        let has_job = cluster.hosts.iter().filter_map(|it| it.document()).any(has_any);
        if is_calm && (!has_job || matches!(promise.command, Command::Drain(_))) {
            if let Some(id) = promise.kept.iter().find(|id| !runs(cluster, id)) {
                promise.report(cluster, format!("{id} stays down"));
            }
            self.forget();
        }
    }
}
