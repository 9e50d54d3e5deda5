//! Sends the events of `corosync-notifyd` as signals on the D-Bus system bus.
//!
//! Source: `spec/corosync-conf-and-tools.md` §6.6.

use std::io;
use std::time::Duration;

use dbus::{Bus, CallError, Value};

use super::event::{Event, link_word, quorum_word};

const TIMEOUT: Duration = Duration::from_secs(5);

pub(super) fn connect() -> Result<Bus, CallError> {
    let mut bus = Bus::system()?;
    bus.set_timeout(TIMEOUT)?;
    Ok(bus)
}

pub(super) fn send(bus: &mut Bus, event: &Event, host: &str, me: u32) -> io::Result<()> {
    let (member, args) = signal(event, host, me);
    bus.emit_signal("/org/corosync", "org.corosync", member, args)
}

/// The name and arguments of an event's signal.
fn signal(event: &Event, host: &str, me: u32) -> (&'static str, Vec<Value>) {
    // D-Bus strings must not contain NUL.
    let text = |value: &str| Value::Str(value.replace('\0', ""));
    match event {
        Event::Node { name, id, ip, state } => {
            ("NodeStateChange", vec![text(name), Value::U32(*id), text(ip), text(state)])
        }
        Event::Quorum { is_quorate } => {
            ("QuorumStateChange", vec![text(host), Value::U32(me), text(quorum_word(*is_quorate))])
        }
        Event::Application { name, is_connected } => {
            let word = if *is_connected { "connected" } else { "disconnected" };
            ("ConnectionStateChange", vec![text(host), Value::U32(me), text(name), text(word)])
        }
        // Upstream uses this signal name for link events too.
        Event::Link { id, link, is_connected } => (
            "QuorumStateChange",
            vec![
                text(host),
                Value::U32(me),
                Value::U32(*id),
                Value::U32(*link),
                text(link_word(*is_connected)),
            ],
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_are_signals() {
        let quorum = Event::Quorum { is_quorate: true };
        let text = |text: &str| Value::Str(text.to_owned());
        let expected = ("QuorumStateChange", vec![text("node"), Value::U32(7), text("quorate")]);
        assert_eq!(signal(&quorum, "node", 7), expected);
    }
}
