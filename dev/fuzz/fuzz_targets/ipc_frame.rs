//! Fuzzes the frames of the resource manager's IPC in both layouts: whole messages (Pacemaker up to
//! 3.0.0) and messages in parts (later releases).
#![no_main]

use libfuzzer_sys::fuzz_target;
use pacemaker_client::frame::{Inbox, Layout};

fuzz_target!(|data: &[u8]| {
    let _ = Layout::of(data);
    // The first byte gives the length of each part.
    let Some((length, data)) = data.split_first() else { return };
    for layout in [Layout::Whole, Layout::Parts] {
        let mut inbox = Inbox::new(layout);
        for message in data.chunks(40 + usize::from(*length)) {
            let _ = inbox.take(message);
        }
    }
});
