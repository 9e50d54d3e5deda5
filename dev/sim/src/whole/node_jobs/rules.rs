//! The rules for the jobs of the node service, in addition to the judge's.

use std::collections::BTreeMap;

use base::Time;
use member::Error;
use member::job::{HostStep, JobId, Rank, Record, SecretKind, Step};
use status::jobs::Job;
use status::jobs::turn::{Holder, Stage, Turn};

use super::layout::Layout;
use super::member::Member;
use crate::rule::Rule;
use crate::stack::admin::value_in;
use crate::whole::cluster::Cluster;
use crate::whole::coverage::{Exception, Rare};
use crate::whole::mix::seconds;

const PARTLY_DONE: Exception = Exception {
    rule: Rule::JobLost,
    when: "a job reports that it is not complete, and leaves its turn to the administrator",
};

#[derive(Default)]
pub(super) struct Rules {
    /// The last step that some node has performed.
    pub performed: Rank,
    pub results: BTreeMap<JobId, Result<(), Error>>,
    /// A host that a job has just left outside the cluster.
    pub removed: Option<usize>,
    /// A job whose end is not checked yet.
    ended: Option<Record>,
    /// What the last job has left on the nodes.
    agreed: Option<Contents>,
}

/// `corosync.conf`, the cluster key and the witness's credentials.
type Contents = [Vec<u8>; 3];

fn contents(cluster: &Cluster, member: &Member) -> Option<Contents> {
    let files = cluster.world.nodes[member.at].files.as_ref()?;
    Some([&files.conf, &files.key, &member.credentials.0].map(Vec::clone))
}

impl Rules {
    pub fn on_stored(&mut self, cluster: &mut Cluster, member: &Member) {
        self.agreed = self.agreed.take().or_else(|| contents(cluster, member));
        let Some(record) = &member.state.record else { return };
        let Some(result) = record.result() else { return };
        match self.results.insert(record.id, result.clone()) {
            None => self.ended = Some(record.clone()),
            Some(other) if other == *result => {}
            Some(other) => {
                let what = format!("job {} has the results {other:?} and {result:?}", record.id);
                cluster.found.report(Rule::NodesDiffer, what);
            }
        }
    }

    pub fn has_news(&self) -> bool {
        self.ended.is_some()
    }

    /// As soon as one node has a result, the files of all must fit it.
    pub fn check_result(&mut self, cluster: &mut Cluster, members: &[Member]) {
        let (Some(record), Some([conf, key, credentials])) = (self.ended.take(), &mut self.agreed)
        else {
            return;
        };
        let (job, result) = (&record.job, &self.results[&record.id]);
        let (new, has_new_secret) = match result {
            Ok(()) => (job.confs.last(), true),
            Err(Error::PartlyDone(_)) => {
                (job.confs.get(record.installed.conf), record.installed.has_new_secret)
            }
            Err(_) => (None, false),
        };
        *conf = new.unwrap_or(conf).clone();
        let number = record.id.0 as u8;
        match job.secret_kind.filter(|_| has_new_secret) {
            Some(SecretKind::ClusterKey) => key.fill(number),
            Some(SecretKind::WitnessCredentials) => {
                *credentials = Vec::from_iter(witness::conf::is_configured(conf).then_some(number));
                cluster.found.reach(Rare::WitnessChanged, true);
            }
            None => {}
        }
        self.removed = Some(Layout::of(conf).nodes).filter(|it| *it < members.len());
        let is_undone = result.as_ref().is_err_and(|it| it.to_string().ends_with("taken back"));
        cluster.found.reach(Rare::NodeJobUndone, is_undone);
        for (step, _) in job.steps.iter().filter(|_| result.is_ok()) {
            cluster
                .found
                .reach(Rare::NodeJoined, matches!(step, Step::Host(HostStep::AwaitOnline(_))));
            if let Step::Host(HostStep::Restart(node, wanted)) = step
                && members[node.id.0 as usize - 1].sbd != *wanted
            {
                cluster.found.report(Rule::ChangeLost, format!("{} has its old sbd", node.name));
            }
        }
        self.check_files(cluster, &members[..job.nodes.len()]);
    }

    fn check_files(&self, cluster: &mut Cluster, members: &[Member]) {
        for member in members.iter().filter(|_| self.agreed.is_some()) {
            let node = &cluster.world.nodes[member.at];
            let what = if contents(cluster, member) != self.agreed {
                "has files that do not fit the result"
            } else if node.loaded.as_ref().is_some_and(|it| it.files != *member.files(cluster)) {
                "has not loaded its files"
            } else if !member.files(cluster).accepted.is_empty() {
                "still accepts two keys"
            } else {
                continue;
            };
            cluster.found.report(Rule::NodesDiffer, format!("n{} {what}", member.at + 1));
        }
    }

    /// Call it when the faults and all jobs have ended.
    pub fn check_end(&self, cluster: &mut Cluster, members: &[Member]) {
        self.check_files(cluster, &members[..cluster.mix.nodes]);
        let Some(cib) = cluster.hosts[0].document() else { return };
        if cluster
            .hosts
            .iter()
            .filter_map(|it| it.document())
            .any(|it| !it.children().eq(cib.children()))
        {
            return;
        }
        if let Ok(Some(Turn { stage: Stage::Working, holder: Holder::Job { id, .. }, .. })) =
            Turn::of(cib)
            && let Some((_, result)) = self.results.iter().find(|it| it.0.to_string() == id)
            && !cluster.found.excuses(PARTLY_DONE, matches!(result, Err(Error::PartlyDone(_))))
        {
            cluster.found.report(Rule::JobLost, format!("job {id} has left its turn"));
        }
        let wait = value_in(cib.at(&["configuration", "crm_config"]), "stonith-watchdog-timeout");
        if let Some(wait_s) = wait.and_then(|it| it.parse::<u32>().ok())
            && members[..cluster.mix.nodes]
                .iter()
                .any(|it| it.sbd.as_ref().is_none_or(|it| it.reset_s() * 2 > wait_s))
        {
            cluster
                .found
                .report(Rule::ChangeLost, format!("fencing waits only {wait_s} s for sbd"));
        }
    }
}

/// A job that lacks a node must soon say so. Only a restart may take longer.
pub(super) fn check_progress(cluster: &mut Cluster, members: &[Member]) {
    for member in members.iter().filter(|it| it.step().is_some_and(|it| it.restarts().is_none())) {
        let (at, now) = (member.at, cluster.now());
        let runs = cluster.machines[at].is_awake() && cluster.hosts[at].disk_busy_until <= now;
        let Some(process) = member.process.as_ref().filter(|it| runs && it.has_joined) else {
            continue;
        };
        let is_stuck = process.service.published(now, 0).current.is_some_and(|it| it.stuck);
        cluster.found.reach(Rare::NodeJobStuck, is_stuck);
        let mut all = member.state.current().into_iter().flat_map(Record::participants);
        if !is_stuck
            && let Some(off) = all.find(|it| !cluster.machines[it.id.0 as usize - 1].is_on())
        {
            let what = format!("n{} does not report that its job lacks {}", at + 1, off.name);
            cluster.found.lasts(Rule::JobStuck, Time::ZERO, seconds(180), what);
        }
    }
}
