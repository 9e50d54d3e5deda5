//! Records why the engine has exited, unless an administrator has stopped it.
//!
//! The journal has the history. `quorate status` reads a file in `/run` instead, which works with a
//! full disk, and disappears with the next start or boot.

use std::fs;
use std::time::Duration;

use base::paths::COROSYNC_EXIT;
use events::{Draft, EventData};
use qb::background::Background;

static WRITER: Background = Background::new("exit", 1);
/// The journal's disk may hang.
const TIMEOUT: Duration = Duration::from_secs(1);

pub(super) fn clear() {
    let _ = fs::remove_file(COROSYNC_EXIT.path());
}

/// Errors are ignored, because the reason is in the log already.
pub(super) fn record(status: i32, reason: &str) {
    // A parse error quotes its line, which may hold `totem.key`.
    let reason = reason.split_once(", found `").map_or(reason, |(error, _)| error);
    let reason = reason.trim().replace(char::is_control, " ");
    let is_repeat = fs::read_to_string(COROSYNC_EXIT.path()).is_ok_and(|last| last == reason);
    let _ = fs::write(COROSYNC_EXIT.path(), &reason);
    if is_repeat {
        return;
    }
    WRITER.run(move || {
        let conf = corosync_conf::file::read().unwrap_or_default();
        let node = corosync_conf::identity::local_name(&conf, &corosync_conf::machine::Machine);
        let draft = Draft::new(EventData::EngineExit { status, says: Some(reason) });
        // Not through the controller, which ends with the engine.
        let _ = events::Journal::local().append(draft, &node);
    });
    WRITER.flush(TIMEOUT);
}
