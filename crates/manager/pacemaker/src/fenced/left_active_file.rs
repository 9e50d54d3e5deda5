//! The file of [`LeftActive`].

use std::fs;
use std::sync::Mutex;
use std::time::Duration;

use base::paths::LEFT_ACTIVE;
use cib::fencing::left_active::LeftActive;
use qb::background::Background;

use crate::state_file;

static WRITER: Background = Background::new("left-active", 1);
/// The text that waits for the disk. A newer one replaces it.
static UNWRITTEN: Mutex<String> = Mutex::new(String::new());

pub(super) fn read() -> LeftActive {
    LeftActive::parse(&fs::read_to_string(&LEFT_ACTIVE).unwrap_or_default())
}

/// Does not wait for the disk, because the fencer must also work while that hangs.
pub(super) fn write(text: String) {
    if let Ok(mut unwritten) = UNWRITTEN.lock() {
        *unwritten = text;
    }
    WRITER.run(|| {
        let Ok(text) = UNWRITTEN.lock().map(|it| it.clone()) else { return };
        if let Err(error) = state_file::replace(LEFT_ACTIVE.path(), &text) {
            base::warning!(
                "Cannot write {LEFT_ACTIVE}: {error}. After a restart, this node would not know \
                 which stopped nodes sbd does not reset. Check that the disk has free space"
            );
        }
    });
}

/// Call this before the process exits.
pub(super) fn flush() {
    WRITER.flush(Duration::from_secs(1));
}
