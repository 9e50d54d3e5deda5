//! The worker's command line and event loop.

use std::io::{self, Read, Write};
use std::sync::mpsc::{self, Sender};
use std::thread;
use std::time::Duration;

use base::log::{Priority, Record, Sink};
use base::{CrmExit, Time};
use cib::jobs::{WORKER, WORKER_ON_REMOTE_NODE};
use pacemaker_client::ClientError;
use pacemaker_client::readiness::Part;
use qb::mainloop::{Interest, Loop, Token, now};

use crate::changes::Changes;
use crate::jobs::{CibChange, JobRunner, Responsibility};
use crate::rounds::Rounds;

const CONNECT_INTERVAL: Duration = Duration::from_secs(2);

const DAEMONS: Token = Token(1);
const TASK_ENDED: Token = Token(2);
const ROUND_ENDED: Token = Token(3);

/// The kind of node on which the worker runs.
#[derive(Clone, Copy, PartialEq, Eq)]
enum NodeKind {
    Cluster,
    /// It neither fences nor takes over the steps of jobs.
    Remote,
}

pub(crate) fn main(args: &[String]) -> i32 {
    let kind = match args.get(1..).unwrap_or_default() {
        _ if !has_parent_daemon() => return usage(),
        [] => NodeKind::Cluster,
        [option] if option == WORKER_ON_REMOTE_NODE => NodeKind::Remote,
        _ => return usage(),
    };
    base::program::rename_process(WORKER);
    drop(base::log::set_sink(Box::new(ParentLog)));
    let Err(error) = run(kind);
    base::error!(
        "Cannot run: {error}. Check that the node has enough memory, threads and file descriptors"
    );
    CrmExit::Oserr.code()
}

/// The daemon gives the worker a pipe as its input.
fn has_parent_daemon() -> bool {
    use std::os::unix::fs::FileTypeExt;
    std::fs::metadata("/proc/self/fd/0").is_ok_and(|input| input.file_type().is_fifo())
}

fn usage() -> i32 {
    eprintln!("The cluster runs this program. To see its work, run `quorate jobs`.");
    CrmExit::Usage.code()
}

/// The daemon that has started the worker writes these lines to its log.
struct ParentLog;

impl Sink for ParentLog {
    fn enabled(&self, priority: Priority, _subsys: &str) -> bool {
        priority as u8 <= Priority::Info as u8
    }

    fn write(&self, record: &Record<'_>) {
        let message = record.message.to_string();
        let text = base::text::escape_line(&message);
        // If the daemon has ended, so does the worker.
        let _ = writeln!(io::stderr(), "{}: {text}", record.priority.as_str());
    }
}

/// It has a thread, because the event loop can wait for a daemon that hangs. The rounds of checks
/// then end in the same way.
fn exit_with_parent() {
    let _ = io::copy(&mut io::stdin(), &mut io::sink());
    std::process::exit(CrmExit::Ok.code());
}

fn run(kind: NodeKind) -> io::Result<std::convert::Infallible> {
    thread::Builder::new().name("parent".into()).spawn(exit_with_parent)?;
    let event_loop = Loop::new()?;
    let (mut ended_tasks, task_signal) = io::pipe()?;
    event_loop.add(&ended_tasks, TASK_ENDED, Interest::READ)?;
    let (parts, responsibility) = match kind {
        NodeKind::Cluster => (Part::ALL.to_vec(), Responsibility::StepsAndTasks),
        NodeKind::Remote => (vec![Part::Host], Responsibility::Tasks),
    };
    // Without the signal, the next round is only later.
    let runner = JobRunner::new(responsibility, move || _ = (&task_signal).write(&[0]));
    let (jobs, cib_changes) = mpsc::channel();
    thread::Builder::new().name("jobs".into()).spawn(move || runner.serve(&cib_changes))?;
    let rounds = parts.into_iter().map(Rounds::new).collect();
    let connection = Connection::RetryAt(now());
    let mut worker = Worker { kind, event_loop, connection, rounds, jobs };
    let (mut events, mut trimmer) = (Vec::new(), qb::heap::Trimmer::default());
    loop {
        trimmer.wait(&worker.event_loop, worker.next_deadline(), &mut events)?;
        let has_event = |token| events.iter().any(|event| event.token == token);
        if has_event(TASK_ENDED) && ended_tasks.read(&mut [0; 16])? > 0 {
            worker.check_host_again();
        }
        if worker.advance(has_event(DAEMONS)).is_err() {
            worker.disconnect();
        }
    }
}

/// The state of the connections to the CIB manager and the attribute manager.
enum Connection {
    Open(Box<Changes>),
    /// A daemon does not run, or a remote node has no connection to the cluster.
    RetryAt(Time),
}

/// What the event loop owns.
struct Worker {
    kind: NodeKind,
    event_loop: Loop,
    connection: Connection,
    rounds: Vec<Rounds>,
    /// To the thread of the jobs.
    jobs: Sender<CibChange>,
}

impl Worker {
    fn next_deadline(&self) -> Option<Time> {
        let (connection, may_begin) = match &self.connection {
            Connection::Open(changes) => (changes.next_deadline(), true),
            Connection::RetryAt(time) => (Some(*time), false),
        };
        let rounds = self.rounds.iter().filter_map(|rounds| rounds.next_deadline(may_begin));
        rounds.chain(connection).min()
    }

    /// The last report may say that a unit starts at boot, although a task has just disabled it.
    fn check_host_again(&mut self) {
        let host = self.rounds.iter_mut().filter(|rounds| rounds.part() == Part::Host);
        host.for_each(Rounds::request);
    }

    /// Does all that is due. Fails if a daemon cannot be reached.
    fn advance(&mut self, has_events: bool) -> Result<(), ClientError> {
        let reaped = self.rounds.iter_mut().filter_map(|it| Some((it.part(), it.reap(now())?)));
        let unpublished = Vec::from_iter(reaped);
        if matches!(self.connection, Connection::RetryAt(time) if time <= now()) {
            let changes = Changes::connect(&self.event_loop, DAEMONS, now())?;
            self.connection = Connection::Open(Box::new(changes));
        }
        let Connection::Open(changes) = &mut self.connection else { return Ok(()) };
        for (part, report) in unpublished.iter().filter(|_| self.kind == NodeKind::Cluster) {
            changes.publish(*part, report)?;
        }
        if has_events {
            changes.handle_events()?;
        }
        if let Some(reading) = changes.read_if_due(now())? {
            self.rounds.iter_mut().for_each(|rounds| rounds.observe(now(), &reading));
            // That thread never ends.
            let _ = self.jobs.send(CibChange { has_jobs: reading.has_jobs });
        }
        for rounds in &mut self.rounds {
            rounds.begin_if_due(now(), &self.event_loop, ROUND_ENDED);
        }
        Ok(())
    }

    fn disconnect(&mut self) {
        self.connection = Connection::RetryAt(now() + CONNECT_INTERVAL);
        self.rounds.iter_mut().for_each(Rounds::handle_disconnect);
    }
}
