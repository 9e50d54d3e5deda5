//! Detects a daemon's message layout, which depends on its Pacemaker release.
//!
//! Source: `spec/pacemaker-ipc.md` §1.8.

use std::time::Duration;

use crate::envelope;
use crate::frame::{DEFAULT_BUFFER, Layout, encode};

/// How long `pacemakerd` may take to answer.
const PING_TIMEOUT: Duration = Duration::from_secs(2);

/// The layout that a server reads. Our servers read both; upstream's read that of their release and
/// ignore the other, so the layout must be known before the first message.
pub(crate) fn layout(server: &qb::ipc::Client, program: &str) -> Layout {
    if server.is_own_server() {
        let holds_a_part = server.max_msg_size() as usize >= DEFAULT_BUFFER;
        return if holds_a_part { Layout::Parts } else { Layout::Whole };
    }
    probe_pacemakerd(program).unwrap_or_default()
}

/// Detects the layout by pinging `pacemakerd`; all daemons on a host are of the same release. A
/// ping without the response flag is valid in both layouts. Returns `None` if `pacemakerd` is not
/// running, is Quorate's, or this is a remote node.
fn probe_pacemakerd(program: &str) -> Option<Layout> {
    let mut launcher = qb::ipc::Client::connect("pacemakerd", DEFAULT_BUFFER as u32).ok()?;
    if launcher.is_own_server() {
        return None;
    }
    let sender = envelope::sender(program);
    let ping = envelope::request("ping", Some("pacemakerd"), &sender, None, None);
    let ping = encode(1, 0, &ping.to_text(), DEFAULT_BUFFER).ok()?;
    launcher.send(&[&ping]).ok()?;
    let mut answer = Vec::new();
    launcher.event(&mut answer, Some(PING_TIMEOUT)).ok()?;
    Layout::of(&answer)
}
