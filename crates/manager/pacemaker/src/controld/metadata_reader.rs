//! Reads agent metadata in a separate thread, so that running an agent never blocks the event loop.

use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::sync::mpsc::{Receiver, Sender, channel};

use agents::{AgentDirs, AgentName};

struct Job {
    key: String,
    agent: AgentName,
}

pub(super) struct MetadataReader {
    jobs: Sender<Job>,
    done: Receiver<(String, Option<String>)>,
    wake: OwnedFd,
}

impl MetadataReader {
    /// Starts the thread.
    pub(super) fn start() -> std::io::Result<MetadataReader> {
        let (wake, wake_writer) = rustix::pipe::pipe_with(
            rustix::pipe::PipeFlags::CLOEXEC | rustix::pipe::PipeFlags::NONBLOCK,
        )?;
        let (jobs, todo) = channel::<Job>();
        let (finished, done) = channel();
        std::thread::Builder::new().name("metadata".to_owned()).spawn(move || {
            let agent_dirs = AgentDirs::system();
            while let Ok(job) = todo.recv() {
                let text = agents::run::metadata_text(&job.agent, &agent_dirs)
                    .inspect_err(|error| base::debug!("Meta-data of {}: {error}", job.key))
                    .ok()
                    .map(|text| agents::meta::without_doctype(&text));
                if finished.send((job.key, text)).is_err() {
                    return;
                }
                // A full pipe has woken the loop already.
                let _ = rustix::io::write(&wake_writer, &[1]);
            }
        })?;
        Ok(MetadataReader { jobs, done, wake })
    }

    /// Readable when a result is available.
    pub(super) fn fd(&self) -> BorrowedFd<'_> {
        self.wake.as_fd()
    }

    pub(super) fn request(&self, key: String, agent: AgentName) {
        if self.jobs.send(Job { key, agent }).is_err() {
            base::error!(
                "Cannot read agent metadata: the reader thread has exited. Restart pacemaker on \
                 this node, and report this bug"
            );
        }
    }

    /// The next result: the cache key and the metadata, if any.
    pub(super) fn next(&self) -> Option<(String, Option<String>)> {
        let mut bytes = [0; 64];
        // This only drains the pipe; the results are in the channel.
        let _ = rustix::io::read(&self.wake, &mut bytes);
        self.done.try_recv().ok()
    }
}
