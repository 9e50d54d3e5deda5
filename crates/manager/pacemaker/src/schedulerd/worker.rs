//! Runs the scheduler in a thread, so that the daemon stays responsive during long calculations.

use std::io;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use pacemaker_client::envelope::data;
use qb::background::Background;
use rustix::event::EventfdFlags;
use scheduler::drain::Outcome;
use scheduler::model::{Message, Severity};
use xml::Element;

use super::compress::Compressor;
use super::shell::local_offset;
use super::{Answer, Core, Drained, SaveDecision, Series, store};

/// Compresses and writes the inputs. Each holds a whole CIB.
static SAVER: Background = Background::new("save", 4);
/// A full queue is waited for unless the disk has blocked it for this long.
const SAVE_WAIT_MAX: Duration = Duration::from_secs(2);

/// Ends the process if the worker panics. Otherwise the daemon would accept requests and never
/// answer them.
struct PanicGuard;

impl Drop for PanicGuard {
    fn drop(&mut self) {
        if std::thread::panicking() {
            base::log::flush();
            std::process::abort();
        }
    }
}

/// The event loop's handle to the worker thread.
#[derive(Debug)]
pub(super) struct Worker {
    /// The number identifies the client. It comes back with the reply.
    requests: Sender<(u64, Element)>,
    replies: Receiver<(u64, Element)>,
    /// An eventfd that becomes readable when a reply is ready.
    wake: OwnedFd,
}

impl Worker {
    pub(super) fn start() -> io::Result<Worker> {
        let wake = rustix::event::eventfd(0, EventfdFlags::CLOEXEC | EventfdFlags::NONBLOCK)?;
        let waker = wake.try_clone()?;
        let (requests, incoming) = channel::<(u64, Element)>();
        let (answered, replies) = channel();
        std::thread::Builder::new().name("schedule".into()).spawn(move || {
            let _guard = PanicGuard;
            let mut planner = Planner::default();
            for (client, request) in incoming {
                let reply = planner.plan(&request);
                if answered.send((client, reply)).is_err() {
                    return;
                }
                // The eventfd counter cannot overflow: each read resets it.
                let _ = rustix::io::write(&waker, &1u64.to_ne_bytes());
            }
        })?;
        Ok(Worker { requests, replies, wake })
    }

    pub(super) fn begin(&self, client: u64, request: Element) {
        // Cannot fail: the thread lives as long as the process, see `PanicGuard`.
        let _ = self.requests.send((client, request));
    }

    /// The replies that are ready.
    pub(super) fn take(&self) -> Vec<(u64, Element)> {
        let mut count = [0; 8];
        let _ = rustix::io::read(&self.wake, &mut count);
        self.replies.try_iter().collect()
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        SAVER.flush(SAVE_WAIT_MAX);
    }
}

impl AsFd for Worker {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.wake.as_fd()
    }
}

#[derive(Default)]
struct Planner {
    core: Core,
    /// The file of the latest input, which is reported again while the input is unchanged. `None`
    /// if that input was not saved.
    last_file: Option<String>,
    /// The resources that ran twice in the previous input, and are therefore recorded.
    twice: Vec<(String, Vec<String>)>,
    /// The next number of each series that has been used.
    numbers: Vec<(Series, i64)>,
    /// Only [`SAVER`] locks it.
    compressor: Arc<Mutex<Compressor>>,
}

impl Planner {
    /// Queues an input for saving, and returns its path.
    fn save(&mut self, series: Series, wrap: i64, cib: &Element, now: i64) -> Option<String> {
        let (dir, known) = (store::DIR.path(), self.numbers.iter().position(|it| it.0 == series));
        // Use the recorded number even if the limit has since been lowered.
        let number = known.map_or_else(|| store::next_number(dir, series), |at| self.numbers[at].1);
        let next = store::number_after(number, wrap);
        let queue = || {
            let (cib, compressor) = (cib.clone(), Arc::clone(&self.compressor));
            SAVER.run(move || {
                let mut compressor = compressor.lock().unwrap_or_else(PoisonError::into_inner);
                if let Err(error) =
                    store::save(&mut compressor, dir, series, (number, next), cib, now)
                {
                    base::warning!(
                        "Cannot save the scheduler input in {}: {error}. The transition is not \
                         affected. Check that the disk has free space and that hacluster owns the \
                         directory",
                        store::DIR
                    );
                }
            })
        };
        while !queue() {
            if SAVER.busy_for() >= SAVE_WAIT_MAX {
                base::warning!(
                    "Not saving the scheduler input: the disk of {} is too slow",
                    store::DIR
                );
                return None;
            }
            std::thread::sleep(Duration::from_millis(5));
        }
        self.numbers.retain(|it| it.0 != series);
        self.numbers.push((series, next));
        Some(store::file(dir, series, number).to_string_lossy().into_owned())
    }

    fn plan(&mut self, request: &Element) -> Element {
        let empty = Element::new("cib");
        let cib = data(request).unwrap_or(&empty);
        let now = SystemTime::now()
            .duration_since(UNIX_EPOCH)
            .map_or(0, |since| i64::try_from(since.as_secs()).unwrap_or(i64::MAX));
        let answer = self.core.calculate(request, cib, now, local_offset(now));
        self.finish(now, cib, answer)
    }

    fn record(&mut self, mut decision: scheduler::decision::Decision, transition: u32) {
        let known = std::mem::replace(&mut self.twice, std::mem::take(&mut decision.twice));
        let new = self.twice.iter().filter(|it| !known.contains(it)).cloned();
        let twice = new.map(|(resource, nodes)| events::EventData::RanTwice { resource, nodes });
        let settled = decision.settled.take();
        for data in
            twice.chain([decision.event(transition, self.last_file.as_deref())]).chain(settled)
        {
            events::submit(&events::Draft::new(data));
        }
    }

    fn finish(&mut self, now: i64, cib: &Element, answer: Answer) -> Element {
        for message in &answer.messages {
            log(message);
        }
        if let Some(Drained { node, outcome, .. }) = &answer.drained {
            match outcome {
                Outcome::Needed(why) => {
                    base::notice!("Not excluding the sick node with ID {node}: {why}")
                }
                Outcome::Moving => base::notice!("Draining the sick node with ID {node}"),
                Outcome::Empty | Outcome::Unknown => {}
            }
        }
        for item in &answer.summary {
            base::notice!("Actions: {item}");
        }
        let Answer { mut reply, saving, transition, decision, drained, .. } = answer;
        let cib = drained.as_ref().map_or(cib, |it| &it.cib);
        match saving {
            SaveDecision::Unchanged => {}
            SaveDecision::Skip => self.last_file = None,
            SaveDecision::Save { series, wrap } => {
                self.last_file = self.save(series, wrap, cib, now)
            }
        }
        self.record(decision, transition);
        match &self.last_file {
            Some(file) => {
                reply.set("crm-tgraph-in", file.as_str());
                base::notice!("Calculated transition {transition}, saving inputs in {file}");
            }
            None => base::notice!("Calculated transition {transition}"),
        }
        if reply.get("config-errors") == Some("1") {
            base::notice!(
                "Configuration errors found during scheduler processing,  \
                 please run \"crm_verify -L\" to identify issues"
            );
        } else if reply.get("config-warnings") == Some("1") {
            base::notice!(
                "Configuration warnings found during scheduler processing,  \
                 please run \"crm_verify -L\" to identify issues"
            );
        }
        reply
    }
}

fn log(message: &Message) {
    match message.severity {
        Severity::ConfigError | Severity::Error => base::error!("{}", message.text),
        Severity::ConfigWarning | Severity::Warning | Severity::LogWarning => {
            base::warning!("{}", message.text)
        }
        Severity::Notice => base::notice!("{}", message.text),
    }
}
