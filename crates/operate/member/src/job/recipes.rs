//! The steps of each job, and what undoes them.
//!
//! A node can boot with the files of a step while the others still use those of the step before.
//! Each recipe must allow for that.

use super::record::{Fallback, Job, Secret, SecretKind, Way};
use super::step::{Absence, Condition, Files, HostStep, Step};
use crate::nodes::{Node, names};
use crate::sbd;

/// The nodes that take part in a job, and their current `corosync.conf`.
#[derive(Clone, Debug)]
pub struct Start {
    pub nodes: Vec<Node>,
    pub conf: Vec<u8>,
}

struct Builder {
    job: Job,
    /// For the steps that are added next.
    fallback: Fallback,
    files: Files,
}

impl Builder {
    fn new(title: impl Into<String>, Start { nodes, conf }: Start) -> Builder {
        let (title, confs, secret) = (title.into(), vec![conf], Secret::default());
        let steps = vec![(Step::Check, Fallback::default())];
        let job = Job { title, nodes, confs, secret_kind: None, secret, steps };
        Builder { job, fallback: Fallback::default(), files: Files::default() }
    }

    fn then(&mut self, step: Step) {
        self.job.steps.push((step, self.fallback.clone()));
    }

    /// The current files, with this `corosync.conf`.
    fn with_conf(&mut self, conf: Vec<u8>) -> Files {
        self.job.confs.push(conf);
        Files { conf: self.job.confs.len() - 1, ..self.files }
    }

    /// The current files, with this `corosync.conf` and this secret.
    fn with_secret(&mut self, conf: Vec<u8>, kind: SecretKind, secret: Secret) -> Files {
        (self.job.secret_kind, self.job.secret) = (Some(kind), secret);
        Files { has_new_secret: true, ..self.with_conf(conf) }
    }

    fn undo_first(&mut self, steps: impl IntoIterator<Item = Step>) {
        self.fallback.steps.splice(..0, steps);
    }

    /// The steps so far are no longer undone.
    fn keep(&mut self, way: Way) {
        self.fallback = Fallback { way, steps: Vec::new() };
    }

    fn install(&mut self, files: Files) {
        if self.fallback.way != Way::Finish {
            // Even without a reload, a node may have booted with the new files.
            self.undo_first([Step::Install(self.files), Step::Reload]);
        }
        self.files = files;
        self.then(Step::Install(files));
    }

    fn switch(&mut self, files: Files) {
        self.install(files);
        self.then(Step::Reload);
    }

    fn switch_conf(&mut self, conf: Vec<u8>) {
        let files = self.with_conf(conf);
        self.switch(files);
    }

    fn take_turn(&mut self, node: &Node, absence: Absence) {
        self.undo_first([Step::Host(HostStep::EndTurn)]);
        self.then(Step::Host(HostStep::TakeTurn(node.clone(), absence)));
    }

    fn finish(mut self) -> Job {
        if self.job.confs.len() == 1 {
            self.job.confs.clear();
        }
        self.job
    }
}

/// Replaces `corosync.conf` with one that differs in a setting.
pub fn change(title: &str, start: Start, conf: Vec<u8>) -> Job {
    let mut job = Builder::new(title, start);
    job.switch_conf(conf);
    job.finish()
}

/// All engines accept both keys before any sends with the new one, and until all do.
pub fn key(start: Start, conf: Vec<u8>, key: Secret) -> Job {
    let mut job = Builder::new("replace the cluster key", start);
    job.switch(Files { accepts_both_keys: true, ..job.files });
    let files = job.with_secret(conf, SecretKind::ClusterKey, key);
    job.switch(files);
    job.keep(Way::Finish);
    job.switch(Files { accepts_both_keys: false, ..files });
    job.finish()
}

/// One change of the links, with the resulting `corosync.conf`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LinkEdit {
    Add { link: u8, conf: Vec<u8>, relies_on: Option<u8> },
    Remove { conf: Vec<u8>, relies_on: u8 },
    Options { conf: Vec<u8> },
}

/// A link is removed, also by an undo, only while the link `relies_on` connects all nodes.
pub fn links(title: &str, start: Start, edits: Vec<LinkEdit>) -> Job {
    let mut job = Builder::new(title, start);
    for edit in edits {
        match edit {
            LinkEdit::Add { link, conf, relies_on } => {
                job.switch_conf(conf);
                job.undo_first(relies_on.map(Step::AwaitLink));
                job.then(Step::AwaitLink(link));
            }
            LinkEdit::Remove { conf, relies_on } => {
                job.then(Step::AwaitLink(relies_on));
                job.switch_conf(conf);
            }
            LinkEdit::Options { conf } => job.switch_conf(conf),
        }
    }
    job.finish()
}

/// The clients start from the new files. The engines load them only after every node has the
/// `vote`, so the cluster never counts on a vote that it does not get. Before that, `sbd` makes the
/// watchdogs outlast the wait for the witness.
pub fn witness(
    start: Start,
    conf: Vec<u8>,
    credentials: Secret,
    vote: Condition,
    sbd: Option<&sbd::Change>,
) -> Job {
    let mut job = Builder::new("set up the witness", start);
    if let Some(change) = sbd {
        check_turns(&mut job, change);
        change_sbd(&mut job, change);
    }
    let files = job.with_secret(conf, SecretKind::WitnessCredentials, credentials);
    job.install(files);
    if job.job.confs.first().is_some_and(|it| !witness::conf::is_configured(it)) {
        // The undo has the order of `no_witness`.
        let old = Files::default();
        let first = Files { has_new_secret: true, ..old };
        job.fallback.steps = vec![Step::Install(first), Step::Reload, Step::Install(old)];
    }
    job.then(Step::Await(vote));
    job.then(Step::Reload);
    job.finish()
}

/// The credentials stay until no engine counts on the vote.
pub fn no_witness(start: Start, conf: Vec<u8>) -> Job {
    let mut job = Builder::new("remove the witness", start);
    let files = job.with_secret(conf, SecretKind::WitnessCredentials, Secret::default());
    job.switch(Files { has_new_secret: false, ..files });
    job.keep(Way::Finish);
    job.install(files);
    job.finish()
}

/// When sbd gets the timeouts that fit a new token timeout.
#[derive(Clone, Debug)]
pub enum SbdOrder {
    Unused,
    /// Its watchdog timeout grows.
    Before(sbd::Change),
    After(sbd::Change),
}

pub fn token(start: Start, conf: Vec<u8>, ms: u32, sbd: SbdOrder) -> Job {
    let mut job = Builder::new(format!("set the token timeout to {ms} ms"), start);
    if let SbdOrder::Before(change) | SbdOrder::After(change) = &sbd {
        check_turns(&mut job, change);
    }
    if let SbdOrder::Before(change) = &sbd {
        change_sbd(&mut job, change);
    }
    job.switch_conf(conf);
    job.then(Step::Await(Condition::Token { ms }));
    if let SbdOrder::After(change) = &sbd {
        change_sbd(&mut job, change);
    }
    job.finish()
}

pub fn sbd(title: &str, start: Start, change: &sbd::Change) -> Job {
    let mut job = Builder::new(title, start);
    check_turns(&mut job, change);
    change_sbd(&mut job, change);
    job.finish()
}

fn check_turns(job: &mut Builder, change: &sbd::Change) {
    if !change.restarts.is_empty() {
        job.then(Step::Await(Condition::AllVotes));
    }
    for (node, _) in &change.restarts {
        job.then(Step::Host(HostStep::CheckTurn(node.clone())));
    }
}

/// Fencing is safe after each step. An undo would restart nodes just after a restart has failed.
fn change_sbd(job: &mut Builder, change: &sbd::Change) {
    let edit = |edit: &sbd::Edit| Step::Host(HostStep::EditOptions(Box::new(edit.clone())));
    let write = |job: &mut Builder, headers: &[sbd::WantedHeader]| {
        for header in headers {
            if header.is_new {
                job.then(Step::Host(HostStep::WriteHeader(header.clone())));
            }
            job.then(Step::Await(Condition::Header(header.clone())));
        }
    };
    job.keep(Way::Stop);
    job.then(edit(&change.first_edit));
    write(job, &change.first_headers);
    for (node, settings) in &change.restarts {
        job.then(Step::Await(Condition::AllVotes));
        job.take_turn(node, Absence::Restart);
        job.then(Step::Host(HostStep::Drain(node.clone())));
        job.then(Step::Host(HostStep::Restart(node.clone(), settings.clone())));
        job.then(Step::Host(HostStep::EndTurn));
        job.keep(Way::Stop);
    }
    write(job, &change.last_headers);
    change.last_edit.iter().for_each(|it| job.then(edit(it)));
}

/// The host starts its services during the last step. If it does not come online, it is removed.
pub fn join(start: Start, conf: Vec<u8>, node: Node) -> Job {
    let mut job = Builder::new(format!("add the node {}", node.name), start);
    job.switch_conf(conf);
    job.undo_first([Step::Leave { node: node.clone(), is_confirmed_off: false }]);
    job.fallback.steps.push(Step::Host(HostStep::Forget(node.clone())));
    job.then(Step::Host(HostStep::AwaitOnline(node)));
    job.finish()
}

/// The nodes that a removal takes out of `corosync.conf`.
#[derive(Clone, Debug)]
pub enum Leaving {
    /// It may run services, and so takes the turn.
    Running(Node),
    /// It is drained even if a service needs it.
    RunningForced(Node),
    /// They run no services, or must be fenced.
    Stopped(Vec<Node>),
    /// An administrator has confirmed that they may stop, or are off.
    Forced(Vec<Node>),
}

impl Leaving {
    pub fn nodes(&self) -> &[Node] {
        match self {
            Leaving::Running(node) | Leaving::RunningForced(node) => std::slice::from_ref(node),
            Leaving::Stopped(nodes) | Leaving::Forced(nodes) => nodes,
        }
    }
}

/// `start` lacks the leaving nodes.
pub fn removal(start: Start, conf: Vec<u8>, leaving: &Leaving) -> Job {
    let nodes = leaving.nodes();
    let mut job = Builder::new(format!("remove {}", names(nodes).unwrap_or_default()), start);
    match leaving {
        Leaving::Running(node) => job.take_turn(node, Absence::Removal),
        // Its drain takes the turn.
        Leaving::RunningForced(_) => job.undo_first([Step::Host(HostStep::EndTurn)]),
        Leaving::Stopped(_) | Leaving::Forced(_) => {}
    }
    if let Leaving::Running(node) | Leaving::RunningForced(node) = leaving {
        job.then(Step::Host(HostStep::Drain(node.clone())));
    }
    let is_confirmed_off = matches!(leaving, Leaving::Forced(_) | Leaving::RunningForced(_));
    nodes.iter().for_each(|node| job.then(Step::Leave { node: node.clone(), is_confirmed_off }));
    job.fallback.way = Way::Finish;
    job.switch_conf(conf);
    nodes.iter().for_each(|node| job.then(Step::Host(HostStep::Forget(node.clone()))));
    if let Leaving::Running(_) | Leaving::RunningForced(_) = leaving {
        job.keep(Way::Finish);
        job.then(Step::Host(HostStep::EndTurn));
    }
    job.finish()
}
