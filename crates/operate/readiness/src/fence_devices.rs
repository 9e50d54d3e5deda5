//! Asks this node's fence devices for the power state of each peer.
//!
//! The agents do not run in the fencer, where a fencing would wait for them. They are killed as soon
//! as one is requested, and only one node asks at a time, because some devices allow one session.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow::{Break, Continue};
use std::time::{Duration, Instant};

use agents::call::Command;
use agents::fence::{Capabilities, FenceCall, outcome_of};
use agents::process::{Finished, Process};
use agents::secrets::{self, SECRETS_DIR};
use agents::{AgentDirs, Ended};
use cib::fencing::{HostCheck, Parameters};
use pacemaker_client::fenced::Fenced;
use pacemaker_client::readiness::PROGRAM;
use programs::wait;
use scheduler::fence_devices::{FenceDevice, fence_devices};
use scheduler::text::parse_ms;
use serde::{Deserialize, Serialize};
use status::coverage::{Effect, Known, Obstacle, coverage};
use status::readiness::CheckResult::{Fails, Passed, Risk, Unchecked};
use status::readiness::{Device, Fencing, Note};
use status::{FenceEvent, FenceState, clock};

use crate::fence_pace::{Occasion, Pace};
use crate::round::Round;
use crate::{Resource, resources, state};

const STATE: &str = "fencing";
/// Is set, to the time, while the node asks a device.
const ASKING: &str = "#readiness-asking";
/// After this time, the node that has set it counts as interrupted.
const ASKING_MAX: Duration = Duration::from_secs(180);
/// Their action `status` does not report the power, and some write to the disk for it.
const STORAGE_AGENTS: [&str; 4] = ["fence_sbd", "external/sbd", "fence_scsi", "fence_mpath"];
const EXIT_OFF: i32 = 2;
const IS_OFF: &str = "it reports that this running node is off, so it may control another host";
const NO_ANSWER: &str = "the device, which did not answer";
/// For this time after a fencing, the membership may still have the node.
const FENCED_S: i64 = 120;
/// The longest timeout of an operation that applies here. It fits into [`ASKING_MAX`].
const TIMEOUT_MAX: Duration = Duration::from_secs(150);
const RETRY_PAUSE: Duration = Duration::from_secs(1);

#[derive(Default, Serialize, Deserialize)]
struct State {
    /// The request counter of the last round.
    answered: u64,
    devices: BTreeMap<String, (Pace, Device)>,
}

/// The peers for which the fencer would use each device.
fn targets(round: &Round) -> BTreeMap<String, BTreeSet<String>> {
    let all = coverage(&round.view, &Known::default());
    let mut found: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for peer in all.nodes.iter().filter(|it| all.is_enabled && it.node != round.node) {
        for means in peer.attempts.iter().flat_map(|it| &it.means) {
            if matches!(means.effect, Ok(Effect::Device { .. }) | Err(Obstacle::Failed)) {
                found.entry(means.id.clone()).or_default().insert(peer.node.clone());
            }
        }
    }
    found
}

pub(crate) fn check(round: &mut Round) -> Fencing {
    let mut state: State = state::load(STATE);
    let occasion = match std::mem::replace(&mut state.answered, round.requests.fencing) {
        before if before < round.requests.logins => Occasion::Retry,
        before if before < round.requests.fencing => Occasion::Request,
        _ => Occasion::Regular,
    };
    let (mut targets, mut found) = (targets(round), Fencing::new());
    if targets.is_empty() {
        return found;
    }
    let all = resources(&round.view.cib, &round.node, round.input());
    for device in fence_devices(&round.view.cib, &round.node, round.input()).devices {
        let id = device.id.to_string();
        let resource = all.iter().find(|it| it.id() == id && it.options.is_enabled);
        let Some((targets, resource)) = targets.remove(&id).zip(resource) else {
            continue;
        };
        let question = match Question::new(&device, &targets, timeout(resource)) {
            Ok(question) => question,
            Err(why) => {
                found.insert(id, same_for_all(&targets, &Fails.note(why)));
                continue;
            }
        };
        let settings = state::key((&device.agent, &question.params, &targets));
        let (mut pace, mut last) = state.devices.get(&id).cloned().unwrap_or_default();
        if !pace.is_for(settings) {
            last = same_for_all(&targets, &Unchecked.note("the device, which was not asked yet"));
        }
        if pace.is_due(state::uptime_s(), settings, occasion)
            && let Some(mut fencer) = take_turn(round)
        {
            pace.begin(state::uptime_s(), settings);
            state.devices.insert(id.clone(), (pace.clone(), last.clone()));
            // Without the record, the next round would repeat a rejected login.
            if let Some(answer) =
                state::store(STATE, &state).ok().and_then(|()| question.ask(round, &mut fencer))
            {
                let has_failed = |it: &Note| it.verdict == Fails || it.text.starts_with(NO_ANSWER);
                if !answer.targets.values().any(has_failed) {
                    pace.succeed();
                }
                last = answer;
            }
            round.set(ASKING, None);
        }
        if excuse_lost_nodes(&mut last, round) {
            pace = Pace::default();
        }
        state.devices.insert(id.clone(), (pace, last.clone()));
        found.insert(id, last);
    }
    // If this fails, the attempts count as failed.
    let _ = state::store(STATE, &state);
    found
}

/// The fencer gives the device as long as its start or its monitor may take.
fn timeout(device: &Resource) -> Duration {
    let all = device.config.xml.children_named("operations").flat_map(xml::Element::children);
    let monitors = all.filter(|it| it.get("name") == Some("monitor"));
    let times = monitors.filter_map(|it| u64::try_from(parse_ms(it.get("timeout")?)?).ok());
    let longest = times.map(Duration::from_millis).fold(device.config.start_timeout, Duration::max);
    longest.min(TIMEOUT_MAX).max(device.options.timeout)
}

/// A device is right to call a node off that has failed or was fenced, although the membership had
/// it still. Returns true if the device must be asked again.
fn excuse_lost_nodes(device: &mut Device, round: &Round) -> bool {
    let mut is_open = false;
    for (target, note) in device.targets.iter_mut().filter(|it| it.1.text == IS_OFF) {
        let sched = &round.view.sched;
        let node = sched.node_by_name(target).map(|it| &sched.nodes[it]);
        let history = Fenced::connect(PROGRAM).ok().and_then(|mut it| it.history(None, 0).ok());
        let was_fenced = history.into_iter().flatten().map(|it| FenceEvent::of(&it)).any(|it| {
            it.target == *target
                && it.state == FenceState::Success
                && it.completed >= device.asked_at.saturating_sub(FENCED_S)
        });
        if was_fenced || node.is_none_or(|it| !it.online || it.unclean) {
            *note = Unchecked.note("the power of a node that has just left the cluster");
            is_open = true;
        }
    }
    is_open
}

fn same_for_all(targets: &BTreeSet<String>, note: &Note) -> Device {
    let targets = targets.iter().map(|it| (it.clone(), note.clone())).collect();
    Device { asked_at: clock::now(), targets }
}

fn is_idle(fencer: &mut Fenced) -> bool {
    let is_over = |it| FenceEvent::of(&it).state != FenceState::Pending;
    fencer.history(None, 0).is_ok_and(|all| all.into_iter().all(is_over))
}

/// Waits until no other node asks a device. `None` while a fencing is possible or under way.
fn take_turn(round: &mut Round) -> Option<Fenced> {
    let rank = round.view.sched.nodes.iter().filter(|it| *it.name < *round.node).count() as u32;
    let is_free = |round: &mut Round| {
        let is_recent = |at: i64| at.abs_diff(clock::now()) < ASKING_MAX.as_secs();
        let all = round.attrd.query(ASKING, None).ok()?.into_iter().flatten();
        let mut times = all.filter(|it| it.0 != round.node).filter_map(|it| it.1?.parse().ok());
        Some(!times.any(is_recent))
    };
    // All nodes get the updates in one order. So of two that set the attribute, one sees the other.
    let mut attempt = || {
        if !is_free(round)? {
            return Some(false);
        }
        round.set(ASKING, Some(&clock::now().to_string()))?;
        if is_free(round)? { Some(true) } else { round.set(ASKING, None).map(|()| false) }
    };
    let interval = Duration::from_millis(70) * (rank + 1);
    let taken = wait::until(ASKING_MAX, interval, || match attempt() {
        Some(false) => Continue(()),
        end => Break(end),
    });
    let fencer = taken.ok().flatten().and_then(|_| {
        round.update()?;
        let sched = &round.view.sched;
        let is_calm = sched.quorate
            && sched.nodes.iter().all(|it| !it.unclean)
            && sched.rscs.iter().all(|it| !it.fence_device || it.pending_action.is_none());
        let mut fencer = Fenced::connect(PROGRAM).ok()?;
        (is_calm && is_idle(&mut fencer)).then_some(fencer)
    });
    fencer.or_else(|| round.set(ASKING, None).and(None))
}

struct Question<'a> {
    agent: &'a str,
    program: agents::plugin::FenceProgram,
    params: BTreeMap<String, String>,
    secrets: Vec<String>,
    targets: &'a BTreeSet<String>,
    timeout: Duration,
}

impl<'a> Question<'a> {
    fn new(
        device: &'a FenceDevice,
        targets: &'a BTreeSet<String>,
        timeout: Duration,
    ) -> Result<Self, String> {
        let agent = device.agent.as_str();
        let program = AgentDirs::system().fence_program(agent);
        let program = program.ok_or_else(|| format!("the agent {agent} is missing"))?;
        let mut params =
            device.params.iter().map(|it| (it.0.to_string(), it.1.to_string())).collect();
        let names = secrets::names(&params);
        secrets::substitute(SECRETS_DIR.path(), &device.id, &mut params)
            .map_err(|it| it.to_string())?;
        let secrets = names.iter().filter_map(|it| params.get(it).cloned()).collect();
        Ok(Question { agent, program, params, secrets, targets, timeout })
    }

    /// `None` if a fencing has interrupted it.
    fn ask(&self, round: &Round, fencer: &mut Fenced) -> Option<Device> {
        let parameters = Parameters::parse(&self.params);
        let metadata = run(&self.program.metadata_command(), self.timeout, fencer)?;
        let capabilities = Capabilities::read(&metadata.ended, &metadata.stdout, &metadata.stderr)
            .unwrap_or_default();
        let mut call = |action: &str, target: Option<&String>| {
            // Whatever replaces these actions, a check must never switch a node.
            if parameters
                .command(action)
                .is_some_and(|it| !matches!(it, "monitor" | "status" | "list" | "metadata"))
            {
                return Some(
                    Unchecked.note(format!("the device, because of pcmk_{action}_action")),
                );
            }
            let sched = &round.view.sched;
            let node = target.and_then(|it| Some(&sched.nodes[sched.node_by_name(it)?]));
            let call = FenceCall {
                action: action.into(),
                target: target.cloned(),
                nodeid: node.and_then(|it| it.id.parse().ok()),
                alias: target.and_then(|it| parameters.alias(it)).map(str::to_owned),
                params: self.params.clone(),
                capabilities,
            };
            let limit = Duration::from_secs(parameters.timeout_s(action).unwrap_or(0).into());
            let (command, limit) = (self.program.command(&call), limit.max(self.timeout));
            let began = Instant::now();
            let mut ran = run(&command, limit, fencer)?;
            // As in the fencer, the attempts share the time.
            for _ in 1..parameters.tries(action) {
                let has_answered = matches!(ran.ended, Ended::Exited(0) | Ended::TimedOut)
                    || target.is_some() && matches!(ran.ended, Ended::Exited(EXIT_OFF));
                let left = limit.checked_sub(began.elapsed() + RETRY_PAUSE);
                let Some(left) = left.filter(|_| !has_answered) else { break };
                wait::until_true(RETRY_PAUSE, RETRY_PAUSE, || false);
                match run(&command, left, fencer)? {
                    // An attempt that was cut short says nothing about the cause.
                    Finished { ended: Ended::TimedOut, .. } => break,
                    next => ran = next,
                }
            }
            Some(match (&ran.ended, node) {
                (Ended::Exited(EXIT_OFF), Some(node)) if node.online => Risk.note(IS_OFF),
                (Ended::TimedOut, _) => {
                    Unchecked.note(format!("{NO_ANSWER} within {} s", limit.as_secs()))
                }
                (Ended::Exited(0), _) | (Ended::Exited(EXIT_OFF), Some(_)) => Passed.note(""),
                (ended, _) => {
                    let said = base::secrets::redact_output(&ran.stderr, &self.secrets);
                    Fails.note(outcome_of(ended, &said).reason.unwrap_or_default())
                }
            })
        };
        // One login first, so that a wrong password is not tried once for each peer.
        let login = call("monitor", None)?;
        let mut found = same_for_all(self.targets, &login);
        if login.verdict == Passed && capabilities.status && !STORAGE_AGENTS.contains(&self.agent) {
            let is_listed = parameters.configured_host_check() == Some(HostCheck::Static);
            for (target, note) in &mut found.targets {
                *note = call("status", Some(target))?;
                if note.verdict != Passed && !is_listed {
                    *note = Unchecked.note("whether the device is meant for this node");
                }
            }
        }
        Some(found)
    }
}

/// `None` if a fencing has begun.
fn run(command: &Command, limit: Duration, fencer: &mut Fenced) -> Option<Finished> {
    let silent = |ended| Some(Finished { ended, stdout: String::new(), stderr: String::new() });
    let (began, mut process) = match is_idle(fencer).then(|| Process::start(command))? {
        Ok(process) => (Instant::now(), process),
        Err(ended) => return silent(ended),
    };
    let end = wait::until(Duration::MAX, Duration::from_millis(50), || {
        let end = match process.advance() {
            Some(finished) => return Break(is_idle(fencer).then_some(finished)),
            None if !is_idle(fencer) => None,
            None if began.elapsed() > limit => silent(Ended::TimedOut),
            None => return Continue(()),
        };
        process.kill(true);
        Break(end)
    });
    end.ok().flatten()
}
