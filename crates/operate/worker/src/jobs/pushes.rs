//! Performs this node's part in `quorate service push`.

use std::sync::Arc;
use std::sync::mpsc::{self, Receiver, TryRecvError};
use std::thread;

use plans::Error;
use plans::jobs::Watch;
use plans::jobs::push::{Participant, Task, TaskError, TaskResult, Work};
use push::Store;
use qb::mainloop::now;

/// Performs the I/O for a [`Participant`].
pub(super) struct Pushes {
    participant: Participant,
    store: Store,
    /// Each task has a thread, because a slow ready command must not delay other jobs.
    running: Option<Receiver<TaskResult>>,
}

impl Pushes {
    /// Call it when the worker starts. The node then joins, and may soon run the service.
    pub fn new() -> Pushes {
        let store = Store::of_this_node();
        if let Err(why) = push::restore_unchecked(&store) {
            base::warning!("Cannot undo an interrupted push; retrying after the join: {why}");
        }
        Pushes { participant: Participant::default(), store, running: None }
    }

    pub fn is_open(&self) -> bool {
        self.running.is_some() || self.store.saved().is_some()
    }

    pub fn advance(
        &mut self,
        watch: &mut Watch,
        node: &str,
        on_end: &Arc<dyn Fn() + Send + Sync>,
    ) -> Result<(), Error> {
        self.collect();
        match self.participant.next(now(), &watch.snapshot, node, self.store.saved()) {
            Some(Work::Report(cib)) => _ = watch.write(&cib)?,
            // A join may have replaced an outdated job since the CIB was read.
            Some(Work::Run(task)) if watch.is_current()? => self.start(task, on_end.clone()),
            Some(Work::Run(_)) | None => {}
        }
        Ok(())
    }

    fn start(&mut self, task: Task, on_end: Arc<dyn Fn() + Send + Sync>) {
        self.participant.handle_task_start(task);
        let (store, (sender, result)) = (self.store.clone(), mpsc::channel());
        let run = move || {
            // The receiver is dropped only with the worker.
            let _ = sender.send(push::perform(&store, task));
            on_end();
        };
        match thread::Builder::new().name("push".into()).spawn(run) {
            Ok(_) => self.running = Some(result),
            Err(error) => self.end(Err(format!("cannot start a thread: {error}").into())),
        }
    }

    fn collect(&mut self) {
        match self.running.as_ref().map(Receiver::try_recv) {
            None | Some(Err(TryRecvError::Empty)) => {}
            Some(Ok(result)) => self.end(result),
            Some(Err(TryRecvError::Disconnected)) => {
                self.end(Err(String::from("its worker has failed").into()))
            }
        }
    }

    fn end(&mut self, result: TaskResult) {
        if let Err(TaskError { why, .. }) = &result {
            base::warning!("A step of `quorate service push` has failed on this node: {why}");
        }
        self.running = None;
        self.participant.handle_task_end(now(), result);
    }
}
