//! Builds the report on this node's resources and its next boot.

use status::readiness::{CheckResult, Host};

use crate::digests::{Digests, label};
use crate::results::Results;
use crate::round::Round;
use crate::{Checker, Purpose, Resource, addresses, rejoin, resources, state};

const RESULTS: &str = "results";
const NOTES_MAX: usize = 5;

pub(crate) fn check(round: &mut Round, is_requested: bool) -> Option<Host> {
    let mut results = if is_requested { Results::default() } else { state::load(RESULTS) };
    let mut active = round.active();
    // A resource that has stopped meanwhile may have taken files or its address away.
    let mut found = loop {
        let mut all = resources(&round.view.cib, &round.node, round.input());
        all.iter_mut().for_each(|it| it.is_active = active.contains(it.id()));
        let found = check_resources(round, &all, |_| true, &mut results);
        round.update()?;
        let still = round.active();
        if active.is_subset(&still) {
            break found;
        }
        active.retain(|id| still.contains(id));
    };
    results.end_round();
    // Without the file, the next round runs the programs again.
    let _ = state::store(RESULTS, &results);
    let mut notes = Vec::from_iter(found.resources.values_mut().flatten().chain(&mut found.rejoin));
    notes.sort_by_key(|it| it.verdict);
    round.mask(notes.into_iter());
    Some(found)
}

pub(crate) fn check_resources(
    round: &Round,
    all: &[Resource],
    is_selected: impl Fn(&Resource) -> bool,
    results: &mut Results,
) -> Host {
    let is_selected = |it: &Resource| it.agent.class != agents::Class::Stonith && is_selected(it);
    let age_s = results.begin_round(state::uptime_s());
    let mut checker = Checker::new(all, Purpose::Round);
    checker.results = std::mem::take(results);
    let key = std::fs::read(base::paths::COROSYNC_KEY.path()).unwrap_or_default();
    let mut digests = Digests::new(&key, [&checker.mounted[..], &checker.unmounted].concat());
    let mut found = Host {
        programs_at: age_s.map(|it| round.view.now.saturating_sub_unsigned(it)),
        key: digests.key_id(),
        rejoin: rejoin::check(&checker.units, round.is_remote()),
        outdated: admin::problems::daemons_outdated(),
        ..Host::default()
    };
    for (at, it) in all.iter().enumerate().filter(|it| is_selected(it.1)) {
        let (id, mut notes) = (it.id().to_owned(), checker.check(at));
        for path in it.options.compared().filter(|_| it.config.is_allowed && it.options.is_enabled)
        {
            match digests.of(path, &it.options.files) {
                Ok(sum) => {
                    _ = found
                        .files
                        .entry(id.clone())
                        .or_default()
                        .insert(label(path, &it.options.files), sum)
                }
                Err(note) => {
                    notes.retain(|it| it.text != note.text);
                    notes.push(note);
                }
            }
        }
        notes.retain(|it| it.verdict != CheckResult::Passed);
        notes.sort_by_key(|it| (it.is_guess, it.verdict));
        // Guesses are compared between the nodes, so none may be dropped.
        let mut room = 0..NOTES_MAX;
        notes.retain(|it| it.is_guess || room.next().is_some());
        found.banned.extend((!it.config.is_allowed).then(|| id.clone()));
        found.resources.insert(id, notes);
    }
    if let Ok(network) = &checker.network {
        for (id, note) in
            addresses::conflicts(all.iter().filter(|it| it.is_active && is_selected(it)), network)
        {
            found.resources.entry(id.into()).or_default().push(note);
        }
    }
    *results = checker.results;
    found
}
