//! Connects the [`Monitor`] to the [`Engine`]: quorum, process groups and the keys in cmap.

use base::Time;
use corosync_client::LEAVING_KEY;
use health::{ANSWER_KEY, Answer, Local, Monitor, SUSPECT_KEY, Verdict};
use knet::Knet;
use totem::Srp;

use crate::cmap::Value;
use crate::engine::{Engine, Input};

/// The CPG groups of Pacemaker's controllers, and of its CIB managers, which stop last.
const CONTROLLERS: &[u8] = b"crmd";
const CIB_MANAGERS: &[u8] = b"cib";

/// What only the shell has.
#[derive(Clone, Copy, Debug)]
pub struct Host {
    /// `totem.exclude_sick_nodes`.
    pub acts: bool,
    pub disk_hangs: bool,
}

/// Call this at [`Monitor::next_deadline`], and drain the outputs of `ring` and `engine` afterwards.
/// If the monitor's state has changed, returns the earlier verdicts.
pub fn check(
    now: Time,
    monitor: &mut Monitor,
    engine: &mut Engine,
    ring: &mut Srp,
    links: Option<&Knet>,
    host: Host,
) -> Option<Vec<Verdict>> {
    // A controller that has crashed leaves its answer behind.
    let answer = engine.map().get_text(ANSWER_KEY);
    let answer = answer.filter(|_| engine.has_process(ring.me(), CONTROLLERS));
    let local = Local {
        acts: host.acts,
        disk_hangs: host.disk_hangs,
        is_quorate: engine.is_quorate(),
        answer: answer.as_deref().and_then(Answer::parse),
        has_manager: &|node| {
            [CONTROLLERS, CIB_MANAGERS].iter().any(|it| engine.has_process(node, it))
        },
        can_spare: &|node| engine.keeps_quorum_without(node),
    };
    monitor.handle_timeout(now, ring, links, &local);
    let before = monitor.poll_output()?;
    // The delays that a bad link has caused say nothing about the token timeout.
    if before.iter().any(Verdict::is_about_link) {
        ring.clear_delays();
    }
    let all = monitor.verdicts();
    let keys = [
        (health::KEY, (!all.is_empty()).then(|| Verdict::format_all(all).as_str().into())),
        (SUSPECT_KEY, monitor.suspect().map(|node| Value::U32(node.0))),
        (LEAVING_KEY, monitor.stops_manager().then_some(Value::U8(1))),
    ];
    for (key, value) in keys {
        match value {
            Some(value) => engine.map_mut().put(key, value),
            None => _ = engine.map_mut().delete(key),
        }
    }
    engine.handle_input(now, Input::MapChanged);
    Some(before)
}
