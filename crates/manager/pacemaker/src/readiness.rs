//! Starts the checks of this node's readiness, from a thread of pacemakerd or pacemaker-remoted.
//!
//! Each round is a process, so a check that hangs or crashes affects no daemon. Its last report
//! then becomes too old, and counts as unknown. A round ends when its standard input is closed.
//! After a success, its output identifies the failures in its report.

mod schedule;

use std::collections::BTreeMap;
use std::process::{Child, Stdio};
use std::sync::Once;
use std::thread::{self, sleep};
use std::time::Duration;

use cib::CibVersion;
use pacemaker_client::attrd::{Attrd, Update, Which};
use pacemaker_client::cib::{Live, Op, Request, call};
use pacemaker_client::client::DEFAULT_TIMEOUT;
use pacemaker_client::readiness::{PROGRAM, Part, Requests};
use qb::mainloop::now;

use schedule::Schedule;

/// Private attributes cause no notifications.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
const CONNECT_INTERVAL: Duration = Duration::from_secs(2);

type Env = BTreeMap<String, String>;

struct Rounds {
    part: Part,
    schedule: Schedule,
    running: Option<Child>,
}

/// Call it after the daemon has blocked its signals. `env` is added to that of the checks.
pub(crate) fn start(is_remote: bool, env: Env) {
    static STARTED: Once = Once::new();
    let parts = if is_remote { &[Part::Host][..] } else { &Part::ALL };
    let new = |part: &Part| Rounds { part: *part, schedule: Schedule::new(*part), running: None };
    let mut all: Vec<Rounds> = parts.iter().map(new).collect();
    let run = move || {
        loop {
            sleep(CONNECT_INTERVAL);
            follow(&mut all, is_remote, &env);
            all.iter_mut().for_each(|it| it.schedule.handle_disconnect());
        }
    };
    STARTED.call_once(|| {
        if let Err(error) = thread::Builder::new().name("readiness".into()).spawn(run) {
            base::warning!("Cannot start a thread: {error}. This node's readiness stays unknown");
        }
    });
}

/// Returns when a daemon disconnects.
fn follow(all: &mut [Rounds], is_remote: bool, env: &Env) -> Option<()> {
    let mut attrd = Attrd::connect(PROGRAM).ok()?;
    let mut based = Live::connect("cib_ro", PROGRAM).ok()?;
    let query = Request { options: call::NO_CHILDREN | call::SCOPE_LOCAL, ..Request::default() };
    loop {
        let root = based.call(Op::Query, &query, DEFAULT_TIMEOUT).ok()??;
        let requests = Requests::read(&mut attrd).ok()?;
        for rounds in all.iter_mut() {
            rounds.schedule.observe(now(), CibVersion::of(&root), requests.of(rounds.part));
            if let Some(report) = rounds.reap().filter(|it| !it.is_empty() && !is_remote) {
                let update = Update { value: Some(&report), is_private: true, ..Update::default() };
                attrd.update(Which::Name(rounds.part.attribute()), &update).ok()?;
            }
            rounds.begin_if_due(requests, env);
        }
        sleep(POLL_INTERVAL);
    }
}

impl Rounds {
    /// Returns the output of a round that has failed: a report that it could not publish.
    fn reap(&mut self) -> Option<String> {
        let child = self.running.as_mut()?;
        let Some(status) = child.try_wait().transpose() else {
            if self.schedule.is_overdue(now()) {
                // Closing the pipe also ends the round's programs. A stopped round does not notice.
                if child.stdin.take().is_none() {
                    // It may have just ended.
                    let _ = child.kill();
                }
            }
            return None;
        };
        let output = self.running.take()?.stdout;
        let output = output.and_then(|it| std::io::read_to_string(it).ok());
        let failure = status.ok().filter(|it| !it.success());
        self.schedule.handle_end(now(), failure.is_some());
        let Some(status) = failure else {
            self.schedule.handle_report(&output.unwrap_or_default());
            return None;
        };
        base::info!("The checks for {} have failed ({status}); retrying", self.part.attribute());
        output
    }

    fn begin_if_due(&mut self, requests: Requests, env: &Env) {
        let name = self.part.attribute();
        if self.running.is_none() && self.schedule.begin(now()) {
            let mut command = base::program::command(PROGRAM);
            command.args([name, &requests.to_string()]).envs(env).current_dir("/");
            command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
            agents::start::with_default_signals(&mut command);
            let report = |error: &_| base::warning!("Cannot start the checks for {name}: {error}");
            self.running = command.spawn().inspect_err(report).ok();
        }
    }
}
