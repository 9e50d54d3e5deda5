//! The engine's disk access after its start. A thread does it, so that a disk that hangs does not
//! stop the ring.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use base::text::strerror;
use base::{NodeId, Time, paths};
use events::{Draft, Journal};
use qb::background::Background;

use super::files;

static WRITER: Background = Background::new("disk", 1024);
static HAS_LOST_RING_SEQ: AtomicBool = AtomicBool::new(false);

/// The stored ring sequence number is ten rings ahead. So a node that crashes before a write is
/// complete still does not use a ring id twice.
pub const RING_SEQ_AHEAD: u64 = 40;
const PROBE_INTERVAL: Duration = Duration::from_secs(4);
/// A write that takes this long hangs.
const WRITE_TIME_MAX: Duration = Duration::from_secs(8);
const EXIT_TIMEOUT: Duration = Duration::from_secs(1);

pub(super) struct Disk {
    dir: PathBuf,
    node: NodeId,
    ring_seq: u64,
    probed_at: Time,
}

impl Disk {
    pub(super) fn new(dir: &Path, node: NodeId, ring_seq: u64) -> Disk {
        Disk { dir: dir.to_owned(), node, ring_seq, probed_at: Time::ZERO }
    }

    pub(super) fn store_ring_seq(&mut self, ring_seq: u64) {
        self.ring_seq = ring_seq;
        self.write_ring_seq(ring_seq.saturating_add(RING_SEQ_AHEAD));
    }

    fn write_ring_seq(&self, seq: u64) {
        let (dir, node) = (self.dir.clone(), self.node);
        WRITER.run(move || {
            if let Err(error) = files::store_ring_seq(&dir, node, seq) {
                base::error!(sub: "TOTEM", "Couldn't store new ring id {seq:x} to stable storage: {}", strerror(&error));
                HAS_LOST_RING_SEQ.store(true, Ordering::Relaxed);
            }
        });
    }

    /// Whether a ring sequence number could not be stored.
    pub(super) fn has_failed(&self) -> bool {
        HAS_LOST_RING_SEQ.load(Ordering::Relaxed)
    }

    pub(super) fn store_barrier(&self, votes: u32) {
        let dir = self.dir.clone();
        WRITER.run(move || {
            if let Err(error) = files::store_barrier(&dir, votes) {
                base::warning!(
                    sub: "VOTEQ",
                    "Unable to update ev_tracking_barrier on disk data!!! {}", strerror(&error)
                );
            }
        });
    }

    /// Whether the disk hangs. Also touches a file now and then, to find that out.
    pub(super) fn hangs(&mut self, now: Time) -> bool {
        if now.since(self.probed_at) >= PROBE_INTERVAL && WRITER.is_idle() {
            let (dir, node) = (self.dir.clone(), self.node);
            self.probed_at = now;
            // Only the time that it takes matters.
            WRITER.run(move || _ = files::touch_ring_seq(&dir, node));
        }
        WRITER.busy_for() >= WRITE_TIME_MAX
    }

    /// Adds an event to the journal, if no controller does that on this node.
    pub(super) fn record_without_pacemaker(&self, draft: Draft, own_name: String) {
        WRITER.run(move || {
            let write = || {
                paths::EVENTS.path().parent().map_or(Ok(()), std::fs::create_dir_all)?;
                Journal::local().append(draft, &own_name)
            };
            let is_needed = paths::is_engine_only() && !paths::EVENTS_SOCKET.path().exists();
            if is_needed && let Err(error) = write() {
                base::warning!(sub: "MAIN", "Cannot write the journal of events in {}: {error}", paths::EVENTS);
            }
        });
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        self.write_ring_seq(self.ring_seq);
        WRITER.flush(EXIT_TIMEOUT);
    }
}
