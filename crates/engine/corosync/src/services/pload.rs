//! The `pload` load test: every node sends `pload.count` messages, and each engine exits abruptly
//! after receiving that many. It destroys the cluster; `quorate cpg-load` does not.
//!
//! Any client with write access to the map can start it by setting a confirmation phrase. The other
//! nodes obey the start message without further checks, like any cluster message.
//!
//! Source: `spec/corosync-services.md` §10, and runs of Debian's corosync, also in mixed clusters.

use base::log::Priority;
use base::{NodeId, Time};

use crate::cmap::{Change, Map, Value};
use crate::engine::{Ctx, Output, ServiceId, exec_id};
use crate::wire::{Fields, Message};

/// The value of `pload.start` that starts the test.
const PHRASE: &str = "i_totally_understand_pload_will_crash_my_cluster_and_kill_corosync_on_exit";
/// The exit status at the end of the test.
const STATUS: i32 = 99;

/// The cluster message types.
const START: u16 = 0;
const MCAST: u16 = 1;

/// The defaults of `pload.count` and `pload.size`.
const COUNT: u32 = 1_500_000;
const SIZE: u32 = 300;
const SIZE_MAX: u32 = 1 << 20;
/// Limits the bytes in flight: enough to saturate the ring without exhausting memory.
const IN_FLIGHT_MAX: u32 = 1 << 20;

#[derive(Debug, Default)]
pub struct Pload {
    run: Option<Run>,
}

#[derive(Debug)]
struct Run {
    since: Time,
    /// Messages to send, and to receive before exiting. 0 means unlimited.
    count: u32,
    size: u32,
    sent: u64,
    delivered: u64,
}

/// Count and size as configured.
fn settings(ctx: &mut Ctx<'_>) -> (u32, u32) {
    let number = |map: &Map, key: &str, default| map.get_u32(key).unwrap_or(default);
    let count = number(ctx.map, "pload.count", COUNT);
    let size = number(ctx.map, "pload.size", SIZE);
    if size > SIZE_MAX {
        let text = || format!("pload size limited to {SIZE_MAX}");
        ctx.log(Priority::Warning, "PLOAD", text);
    }
    (count, size.min(SIZE_MAX))
}

impl Pload {
    /// Starts the test on all nodes if `pload.start` was set to the confirmation phrase.
    pub fn handle_start(&self, ctx: &mut Ctx<'_>, change: &Change) {
        if change.new.as_ref().and_then(Value::as_text).as_deref() != Some(PHRASE) {
            return;
        }
        let (count, size) = settings(ctx);
        ctx.log(Priority::Warning, "PLOAD", || "Starting pload!".into());
        let mut message = Message::request(exec_id(ServiceId::Pload, START), 24);
        message.put_u32(16, count);
        message.put_u32(20, size);
        ctx.mcast(ServiceId::Pload, START, message.into_bytes());
    }

    pub fn handle_delivery(
        &mut self,
        ctx: &mut Ctx<'_>,
        from: NodeId,
        function: u16,
        message: &Fields<'_>,
    ) {
        match function {
            START if self.run.is_none() => {
                let (Some(count), Some(size)) = (message.u32(16), message.u32(20)) else { return };
                let size = size.min(SIZE_MAX);
                let run = Run { since: ctx.now, count, size, sent: 0, delivered: 0 };
                let run = self.run.insert(run);
                for _ in 0..(IN_FLIGHT_MAX / size.max(64)).max(1) {
                    run.send(ctx);
                }
            }
            MCAST => {
                let Some(run) = &mut self.run else { return };
                run.delivered += 1;
                if run.delivered == u64::from(run.count) {
                    run.end(ctx);
                    self.run = None;
                } else if from == ctx.me {
                    run.send(ctx);
                }
            }
            _ => {}
        }
    }
}

impl Run {
    fn send(&mut self, ctx: &mut Ctx<'_>) {
        if self.count == 0 || self.sent < u64::from(self.count) {
            self.sent += 1;
            let message = Message::request(exec_id(ServiceId::Pload, MCAST), self.size as usize);
            ctx.mcast(ServiceId::Pload, MCAST, message.into_bytes());
        }
    }

    fn end(&self, ctx: &mut Ctx<'_>) {
        let seconds = ctx.now.since(self.since).as_secs_f64();
        let rate = f64::from(self.count) / seconds.max(1e-6);
        let volume = rate * f64::from(self.size) / 1_048_576.0;
        ctx.notice(
            "PLOAD",
            format!(
                "{:5} Writes {} bytes per write {seconds:7.3} seconds runtime, {rate:9.3} TP/S, \
                 {volume:9.3} MB/S.",
                self.count, self.size
            ),
        );
        ctx.log(Priority::Warning, "PLOAD", || "Stopping corosync the hard way".into());
        ctx.out.push_back(Output::Exit { status: STATUS });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::Input;
    use crate::engine::tests::Cluster;

    fn set_start_key(cluster: &mut Cluster, node: u32, word: &str) {
        let now = cluster.now;
        let engine = cluster.engine(node);
        engine.map_mut().put("pload.start", word.into());
        engine.handle_input(now, Input::MapChanged);
        cluster.run();
    }

    fn exit_count(cluster: &Cluster, node: usize) -> usize {
        let is_end = |output: &&Output| **output == Output::Exit { status: 99 };
        cluster.seen[node - 1].iter().filter(is_end).count()
    }

    #[test]
    fn only_the_phrase_starts_the_test_and_all_engines_exit() {
        let keys = [("pload.count", Value::U32(5000)), ("pload.size", Value::U32(1000))];
        let mut cluster = Cluster::new(3, &keys);
        cluster.form(&[&[1, 2, 3]]);
        for word in ["yes", "", &PHRASE[1..], &format!("{PHRASE} ")] {
            set_start_key(&mut cluster, 2, word);
            assert_eq!((1..=3).map(|node| exit_count(&cluster, node)).sum::<usize>(), 0, "{word}");
        }
        set_start_key(&mut cluster, 2, PHRASE);
        assert_eq!((1..=3).map(|node| exit_count(&cluster, node)).collect::<Vec<_>>(), [1, 1, 1]);
        let logged = format!("{:?}", cluster.seen[0]);
        assert!(logged.contains(" 5000 Writes 1000 bytes per write "), "{logged}");
    }

    #[test]
    fn messages_without_a_valid_start_are_ignored() {
        let mut cluster = Cluster::new(2, &[("pload.count", Value::U32(1))]);
        cluster.form(&[&[1, 2]]);
        let now = cluster.now;
        for (function, size) in [(MCAST, 300), (START, 16)] {
            let message = Message::request(exec_id(ServiceId::Pload, function), size).into_bytes();
            let group = crate::engine::GROUP_SERVICES;
            let input =
                Input::Delivery { from: NodeId(2), group, payload: &message, swapped: false };
            cluster.engine(1).handle_input(now, input);
        }
        cluster.run();
        assert_eq!(exit_count(&cluster, 1), 0);
    }
}
