//! Asks each service at its address, as a client on this standby would.
//!
//! In some networks a standby never gets an answer. So only the loss of one is reported.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use agents::builtin::{Endpoint, HEALTH_CHECK};
use status::problems::{is_serving, services};
use status::readiness::CheckResult::Risk;
use status::readiness::LostAnswer;

use crate::round::Round;
use crate::{Resource, state};

const STATE: &str = "answered";
/// A command may wait for the round, so a service that has never answered gets little time.
const FIRST_LIMIT: Duration = Duration::from_secs(1);
const LIMIT: Duration = Duration::from_secs(4);

/// The node on which the check has passed.
fn server(round: &Round, id: &str) -> Option<String> {
    let sched = &round.view.sched;
    let check = services(&round.view).into_iter().find(|it| it.id == id)?;
    let serves = |node: &&_| check.instances.iter().any(|rsc| is_serving(sched, *rsc, **node));
    let node = &sched.nodes[*sched.node_order.iter().find(serves)?];
    (check.failures.is_empty() && node.online && !node.unclean).then(|| node.name.to_string())
}

/// By the id of the check.
pub(crate) fn check(round: &mut Round, all: &[Resource]) -> BTreeMap<String, LostAnswer> {
    let is_shared = |it: &&Resource| {
        let endpoint = || Endpoint::of(&it.config.params.iter().collect()).ok().flatten();
        it.kind() == HEALTH_CHECK && it.is_ours() && endpoint().is_some_and(|it| it.is_shared())
    };
    let checks = Vec::from_iter(all.iter().filter(is_shared));
    let key = |it: &Resource| state::key((it.id(), &it.config.params));
    let mut answered: BTreeSet<u64> = state::load(STATE);
    answered.retain(|known| checks.iter().any(|it| key(it) == *known));
    let standbys =
        checks.iter().filter(|it| !it.is_active && it.config.is_allowed && it.options.is_enabled);
    let asked = Vec::from_iter(standbys.filter_map(|it| Some((*it, server(round, it.id())?))));
    let results = std::thread::scope(|scope| {
        let start = |(it, _): &(&Resource, String)| {
            let (params, has_answered) = (it.config.params.clone(), answered.contains(&key(it)));
            let ask = move || match Endpoint::ask_once(&params, FIRST_LIMIT) {
                Err(_) if has_answered => Endpoint::ask_once(&params, LIMIT),
                result => result,
            };
            std::thread::Builder::new().spawn_scoped(scope, ask).ok()
        };
        let threads = Vec::from_iter(asked.iter().map(start));
        Vec::from_iter(threads.into_iter().map(|it| it?.join().ok()))
    });
    let mut lost = Vec::new();
    for ((it, node), result) in asked.into_iter().zip(results) {
        match result {
            Some(Ok(())) => _ = answered.insert(key(it)),
            Some(Err(why)) if answered.contains(&key(it)) => lost.push((it.id(), node, why)),
            _ => {}
        }
    }
    // Without the file, the next round only misses a loss.
    let _ = state::store(STATE, &answered);
    // The service may have stopped or moved meanwhile.
    if lost.is_empty() || round.update().is_none() {
        return BTreeMap::new();
    }
    lost.retain(|(id, node, _)| server(round, id).as_ref() == Some(node));
    let note = |(id, node, why): (&str, String, String)| {
        let text = format!(
            "the service runs on {node}, but no longer answers at its address ({why}); check the \
             firewall and the routes"
        );
        (id.to_owned(), LostAnswer { server: node, note: Risk.note(text) })
    };
    lost.into_iter().map(note).collect()
}
