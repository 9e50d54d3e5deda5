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
use crate::{fence_devices, host, survey};

const NICE: i32 = 10;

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
    let (node, attrd) = (admin::nodes::local_name().ok()?, Attrd::connect(PROGRAM).ok()?);
    let mut round = Round { node, view: read_view()?, requests, attrd };
    let (at, answers) = (round.view.now, requests.of(part));
    let mut before = read_from(&mut round.attrd);
    let is_requested = before.answered(&round.node, part).unwrap_or(0) < answers;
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
    let has_new_files =
        before.hosts.remove(&round.node).is_some_and(|it| it.found.files != found.files);
    // The worker soon starts another round for failures that are new.
    let failures = found.failures_key();
    round.publish(part, &Report { at, answers, found })?;
    failures.inspect(|key| print!("{key}"));
    // The files may have changed on all nodes.
    if has_new_files && !is_requested {
        request(&mut round.attrd, &round.view, Scope::Hosts).ok()?;
    }
    Some(())
}
