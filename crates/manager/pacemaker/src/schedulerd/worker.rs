//! Runs the scheduler in a thread, so that the daemon stays responsive during long calculations.

use std::io;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::{SystemTime, UNIX_EPOCH};

use pacemaker_client::envelope::data;
use rustix::event::EventfdFlags;
use scheduler::model::{Message, Severity};
use xml::Element;

use super::shell::local_offset;
use super::{Answer, Core, SaveDecision, Series, store};

/// Ends the process if the worker panics. Otherwise the daemon would accept requests and never
/// answer them.
struct PanicGuard;

impl Drop for PanicGuard {
    fn drop(&mut self) {
        if std::thread::panicking() {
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
                let (reply, input) = planner.plan(&request);
                if answered.send((client, reply)).is_err() {
                    return;
                }
                // The eventfd counter cannot overflow: each read resets it.
                let _ = rustix::io::write(&waker, &1u64.to_ne_bytes());
                // Save after replying, because compressing takes longer than scheduling.
                if let Some(input) = input {
                    planner.save(&request, &input);
                }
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

impl AsFd for Worker {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.wake.as_fd()
    }
}

struct InputToSave {
    series: Series,
    /// The file number at which the series starts again from 0; negative for no limit.
    wrap: i64,
    now: i64,
}

#[derive(Default)]
struct Planner {
    core: Core,
    /// The file of the latest input, which is reported again while the input is unchanged. `None`
    /// if that input was not saved.
    last_file: Option<String>,
}

impl Planner {
    fn save(&mut self, request: &Element, input: &InputToSave) {
        let Some(cib) = data(request) else { return };
        let saved = store::save(store::DIR.path(), input.series, input.wrap, cib, input.now);
        if let Err(error) = saved {
            base::warning!(
                "Cannot save the scheduler input in {}: {error}. The transition is not affected. \
                 Check that the disk has free space and that hacluster owns the directory",
                store::DIR
            );
            self.last_file = None;
        }
    }

    fn plan(&mut self, request: &Element) -> (Element, Option<InputToSave>) {
        let empty = Element::new("cib");
        let cib = data(request).unwrap_or(&empty);
        let now = SystemTime::now()
            .duration_since(UNIX_EPOCH)
            .map_or(0, |since| i64::try_from(since.as_secs()).unwrap_or(i64::MAX));
        let answer = self.core.calculate(request, cib, now, local_offset(now));
        self.finish(now, answer)
    }

    fn finish(&mut self, now: i64, answer: Answer) -> (Element, Option<InputToSave>) {
        for message in &answer.messages {
            log(message);
        }
        for item in &answer.summary {
            base::notice!("Actions: {item}");
        }
        let Answer { mut reply, saving, transition, decision, .. } = answer;
        let mut input = None;
        match saving {
            SaveDecision::Unchanged => {}
            SaveDecision::Skip => self.last_file = None,
            SaveDecision::Save { series, wrap } => {
                let file = store::next_file(store::DIR.path(), series);
                self.last_file = Some(file.to_string_lossy().into_owned());
                input = Some(InputToSave { series, wrap, now });
            }
        }
        events::submit(&events::Draft::new(decision.event(transition, self.last_file.as_deref())));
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
        (reply, input)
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
