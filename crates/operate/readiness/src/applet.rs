//! The process that performs one round of checks. The node's worker starts it.

use std::io;

use admin::readiness::{Scope, read_from, request};
use base::CrmExit;
use pacemaker_client::attrd::Attrd;
use pacemaker_client::readiness::{PROGRAM, Part, Requests};
use serde_json::json;
use status::clock;
use status::readiness::{Host, Report};

use crate::round::{Round, read_view};
use crate::{fence_devices, host, state, survey};

const NICE: i32 = 10;
/// When this node last asked for a round.
const REQUESTED: &str = "requested";
const REQUEST_PAUSE_S: u64 = 60;

pub(crate) fn main(args: &[String]) -> i32 {
    let part =
        Part::ALL.into_iter().find(|it| args.get(1).is_some_and(|arg| arg == it.attribute()));
    let Some((part, requests)) = part.zip(args.get(2).and_then(|it| Requests::parse(it))) else {
        eprintln!("The cluster runs this program. To check all nodes now, run `quorate doctor`.");
        return CrmExit::Usage.code();
    };
    // Without the thread, the round ends after its last check.
    let _ = std::thread::Builder::new().spawn(exit_with_worker);
    if run(part, requests).is_some() {
        return CrmExit::Ok.code();
    }
    // A full /dev/shm prevents new connections. The worker publishes this over its own.
    let (at, answers, rejoin) = (clock::now(), requests.of(part), doctor::free_space());
    if !rejoin.is_empty() {
        let found =
            if part == Part::Host { json!(Host { rejoin, ..Host::default() }) } else { json!({}) };
        print!("{}", json!(Report { at, answers, found }));
    }
    CrmExit::Disconnect.code()
}

fn exit_with_worker() {
    if io::copy(&mut io::stdin(), &mut io::sink()).is_ok() {
        agents::process::exit_with_children(CrmExit::Disconnect.code());
    }
}

fn run(part: Part, requests: Requests) -> Option<()> {
    let (node, mut attrd) = (admin::nodes::local_name().ok()?, Attrd::connect(PROGRAM).ok()?);
    let reports = read_from(&mut attrd);
    let mut round = Round { node, view: read_view()?, requests, attrd, reports };
    let (at, answers) = (round.view.now, requests.of(part));
    let is_requested = round.reports.answered(&round.node, part).unwrap_or(0) < answers;
    if !is_requested {
        // The normal priority works, too.
        let _ = rustix::process::setpriority_process(None, NICE);
    }
    if part == Part::Fencing {
        let mut found = fence_devices::check(&mut round);
        round.mask(found.values_mut().flat_map(|it| it.targets.values_mut()));
        return round.publish(part, &Report { at, answers, found });
    }
    let mut found = host::check(&mut round, is_requested)?;
    found.surveys = survey::answers(&mut round);
    let before = round.reports.hosts.remove(&round.node).map(|it| it.found);
    let has_new_files = before.as_ref().is_some_and(|it| {
        (&it.files, &it.listings, &it.unit_files)
            != (&found.files, &found.listings, &found.unit_files)
    });
    let known = before.unwrap_or_default().usage;
    let has_new_unit = found.usage.keys().any(|id| !known.contains_key(id));
    let has_new_usage = found.usage.iter().any(|(id, it)| known.get(id) != Some(it));
    // The worker soon starts another round for failures that are new.
    let failures = found.failures_key();
    round.publish(part, &Report { at, answers, found })?;
    failures.inspect(|key| print!("{key}"));
    // The files may have changed on all nodes, and the standbys have compared themselves with the
    // old usage. That may change in every round, so one request must not cause the next indefinitely.
    let is_due = || state::uptime_s().abs_diff(state::load(REQUESTED)) >= REQUEST_PAUSE_S;
    if has_new_files && !is_requested || has_new_unit || has_new_usage && is_due() {
        // Without the file, the next request only comes sooner.
        let _ = state::store(REQUESTED, &state::uptime_s());
        request(&mut round.attrd, &round.view, Scope::Hosts).ok()?;
    }
    Some(())
}
