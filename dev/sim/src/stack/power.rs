//! Simulated power switches and their fence agents.
//!
//! A device's parameters determine its behavior:
//!
//! | parameter | meaning |
//! |---|---|
//! | `ip` | the switch; the agent fails if its host cannot reach it |
//! | `takes` | milliseconds until the power is off |
//! | `answers` | further milliseconds until the agent exits |
//! | `supply` | 1 or 2: controls only this power supply of the host (default: both) |
//! | `mood` | `works`, `fails`, `hangs`, `flaky` (fails at random), `off-only` (cannot power on) |

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use agents::exit_status::Ended;
use agents::fence::Capabilities;
use rand::RngExt;
use rand::rngs::StdRng;

/// A fence device switches a host's power on or off.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct PowerAction {
    pub(crate) target: usize,
    /// The index of the power supply; `None` means both.
    pub(crate) supply: Option<usize>,
    pub(crate) on: bool,
}

/// The actions and result of an agent run. Times are relative to its start.
#[derive(Debug)]
pub(crate) struct AgentRun {
    pub(crate) power_actions: Vec<(Duration, PowerAction)>,
    pub(crate) end: (Duration, Ended),
    pub(crate) stdout: String,
    /// The host that it was asked to fence.
    pub(crate) target: Option<usize>,
}

/// What all agents can do.
pub(crate) const ABILITIES: Capabilities = Capabilities {
    list: true,
    status: true,
    reboot: true,
    on: true,
    plug: false,
    port: true,
    nodeid: false,
    automatic: false,
    on_target: false,
};

/// Converts a host name to its index.
pub(crate) fn host_of(name: &str) -> Option<usize> {
    name.strip_prefix('n')?.parse::<usize>().ok()?.checked_sub(1)
}

/// What the agents of one host can reach.
pub(crate) struct Reach<'a> {
    pub(crate) hosts: usize,
    pub(crate) unreachable_devices: &'a BTreeSet<String>,
    /// Whether the agents of those devices time out.
    pub(crate) devices_hang: bool,
}

/// Simulates an agent on a host. `input` is the agent's standard input, with `name=value` lines.
pub(crate) fn agent_run(
    input: &str,
    timeout: Duration,
    host: &Reach<'_>,
    random: &mut StdRng,
) -> AgentRun {
    let words: BTreeMap<&str, &str> =
        input.lines().filter_map(|line| line.split_once('=')).collect();
    let get = |name: &str| words.get(name).copied().unwrap_or_default();
    let millis =
        |name: &str, otherwise: u64| Duration::from_millis(get(name).parse().unwrap_or(otherwise));
    let action = get("action");
    let target = host_of(get("port"));
    let supply = get("supply").parse::<usize>().ok().and_then(|n| n.checked_sub(1));
    let mut power_actions = Vec::new();
    let mut stdout = String::new();
    let short = Duration::from_millis(random.random_range(50..500));
    let is_broken = host.unreachable_devices.contains(get("ip"));
    let is_fencing = matches!(action, "off" | "reboot" | "on");
    let fault = match get("mood") {
        "flaky" if random.random_bool(0.4) => "fails",
        fault => fault,
    };
    let mut end = match (is_broken, is_fencing, fault) {
        (true, ..) if host.devices_hang => (Duration::MAX, Ended::Exited(1)),
        (true, ..) => (short * 4, Ended::Exited(1)),
        (false, true, "hangs") => (Duration::MAX, Ended::Exited(1)),
        (false, true, "fails") => (millis("takes", 300), Ended::Exited(1)),
        (false, true, _) if target.is_some() => {
            let mut at = millis("takes", 300);
            let mut ended = Ended::Exited(0);
            let mut switch = |at, on| {
                power_actions.extend(target.map(|target| (at, PowerAction { target, supply, on })));
            };
            if action != "on" {
                switch(at, false);
            }
            if action != "off" {
                match fault {
                    "off-only" if action == "on" => ended = Ended::Exited(1),
                    "off-only" => {}
                    _ => {
                        at += Duration::from_millis(random.random_range(100..2000));
                        switch(at, true);
                    }
                }
            }
            (at + millis("answers", 50), ended)
        }
        _ => {
            if action == "list" {
                stdout = (1..=host.hosts).map(|id| format!("n{id},\n")).collect();
            }
            (short, Ended::Exited(0))
        }
    };
    if end.0 > timeout {
        // The agent is killed at the timeout, so later actions never happen.
        power_actions.retain(|(at, _)| *at <= timeout);
        end = (timeout, Ended::TimedOut);
    }
    let target = target.filter(|_| matches!(action, "off" | "reboot"));
    AgentRun { power_actions, end, stdout, target }
}
