//! Builds the report on this node's resources and its next boot.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::Duration;

use agents::builtin::{Endpoint, HEALTH_CHECK};
use cib::document::primitives;
use scheduler::whatif::Placement;
use status::last_test::{TestResult, TestedNodes};
use status::readiness::{CheckResult, Host, Listing, Note, Port};
use xml::Element;

use crate::digests::{Digests, label};
use crate::files::{self, is_below};
use crate::results::Results;
use crate::round::Round;
use crate::usage::compare::{self, Holders};
use crate::usage::{Running, observe};
use crate::{
    Checker, Purpose, Resource, addresses, alerts, reach, rejoin, resources, state, unit_extras,
};

const RESULTS: &str = "results";
const NOTES_MAX: usize = 5;
/// These limits keep a report far below the size of a message.
const LISTINGS_BYTES_MAX: usize = 32_000;
const USED_PATHS_MAX: usize = 300;
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);
/// Stands for a path among the digests, because each node may have the key in another file.
const REMOTE_KEY: &str = "the key for remote nodes";

pub(crate) fn check(round: &mut Round, is_requested: bool) -> Option<Host> {
    let mut results = if is_requested { Results::default() } else { state::load(RESULTS) };
    let mut active = round.active();
    // A resource that has stopped meanwhile may have taken files or its address away.
    let (mut found, all) = loop {
        let mut all = resources(&round.view.cib, &round.node, round.input());
        all.iter_mut().for_each(|it| it.is_active = active.contains(it.id()));
        let found = check_resources(round, &all, |_| true, &mut results);
        round.update()?;
        let still = round.active();
        if active.is_subset(&still) {
            break (found, all);
        }
        active.retain(|id| still.contains(id));
    };
    results.end_round();
    // Without the file, the next round runs the programs again.
    let _ = state::store(RESULTS, &results);
    found.lost_answers = reach::check(round, &all);
    for (id, note) in failed_tests(&round.view.cib, &round.node) {
        found.resources.entry(id).and_modify(|notes| notes.push(note));
    }
    if !round.is_remote() {
        found.alerts = alerts::check(&round.view.cib);
    }
    let notes = found.resources.values_mut().flatten().chain(&mut found.rejoin);
    let mut notes = Vec::from_iter(notes.chain(&mut found.alerts));
    notes.extend(found.lost_answers.values_mut().map(|it| &mut it.note));
    notes.sort_by_key(|it| it.verdict);
    round.mask(notes.into_iter());
    Some(found)
}

/// For one member of each service whose test has failed on `node`.
fn failed_tests(cib: &Element, node: &str) -> Vec<(String, Note)> {
    let tops = cib.at(&["configuration", "resources"]).into_iter().flat_map(Element::children);
    let note = |top: &Element| {
        let unit = primitives(top).find(|it| it.get("class") == Some("systemd"));
        let member = unit.or(primitives(top).next())?;
        Some((member.id()?.to_owned(), Note::of_failed_test(top.id()?)))
    };
    let failed = tops.filter(|it| TestedNodes::of(it).get(node) == Some(TestResult::Failed));
    failed.filter_map(note).collect()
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
    let mut builder = Builder::new(round, all, &checker);
    for (at, it) in all.iter().enumerate().filter(|it| is_selected(it.1)) {
        let (id, mut notes) = (it.id().to_owned(), checker.check(at));
        if it.config.is_allowed && it.options.is_enabled {
            for note in builder.add(at) {
                notes.retain(|it| it.text != note.text);
                notes.push(note);
            }
        }
        notes.retain(|it| it.verdict != CheckResult::Passed);
        notes.sort_by_key(|it| (it.is_guess, it.verdict));
        // Guesses are compared between the nodes, so none may be dropped.
        let mut room = 0..NOTES_MAX;
        notes.retain(|it| it.is_guess || room.next().is_some());
        builder.found.banned.extend((!it.config.is_allowed).then(|| id.clone()));
        builder.found.resources.insert(id, notes);
    }
    let mut found = Host {
        programs_at: age_s.map(|it| round.view.now.saturating_sub_unsigned(it)),
        key: builder.digests.key_id(),
        rejoin: rejoin::check(&checker.units, round.is_remote()),
        outdated: admin::problems::daemons_outdated(),
        ..builder.found
    };
    shorten(&mut found);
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

/// Each listing gets an equal share of the room that the smaller ones leave.
fn shorten(found: &mut Host) {
    let listings = found.listings.values_mut().flat_map(BTreeMap::values_mut);
    let mut all: Vec<&mut Listing> = listings.collect();
    all.sort_by_key(|it| std::cmp::Reverse(it.bytes()));
    let mut room = LISTINGS_BYTES_MAX;
    while let Some(it) = all.pop() {
        *it = std::mem::take(it).within(room / (all.len() + 1));
        room = room.saturating_sub(it.bytes());
    }
    let mut room = 0..USED_PATHS_MAX;
    found.usage.values_mut().for_each(|it| it.paths.retain(|_, _| room.next().is_some()));
}

/// Adds the checks that compare this node with others.
struct Builder<'a> {
    round: &'a Round,
    all: &'a [Resource],
    checker: &'a Checker<'a>,
    placement: Placement,
    digests: Digests,
    running: Running,
    holders: Holders,
    /// The paths that an administrator has named, and the folders that the cluster mounts.
    declared: Vec<PathBuf>,
    found: Host,
}

impl<'a> Builder<'a> {
    fn new(round: &'a Round, all: &'a [Resource], checker: &'a Checker<'a>) -> Builder<'a> {
        let key = std::fs::read(base::paths::COROSYNC_KEY.path()).unwrap_or_default();
        let mounts = [&checker.mounted[..], &checker.unmounted].concat();
        let sets = all.iter().map(|it| &it.options.files);
        let declared = sets.flat_map(|it| it.paths.iter().chain(&it.excluded)).map(PathBuf::from);
        Builder {
            round,
            all,
            checker,
            placement: round.view.sched.placement(),
            declared: declared.chain(mounts.iter().map(|it| it.0.clone())).collect(),
            digests: Digests::new(&key, mounts),
            running: Running::new(),
            holders: holders(&round.view.cib, all, checker),
            found: Host::default(),
        }
    }

    fn add(&mut self, at: usize) -> Vec<Note> {
        let it = &self.all[at];
        let (id, mut notes, mut named) = (it.id().to_owned(), Vec::new(), BTreeSet::new());
        for path in it.options.compared() {
            match self.digests.of(path, &it.options.files) {
                Ok(digest) => {
                    let label = label(path, &it.options.files);
                    self.found
                        .files
                        .entry(id.clone())
                        .or_default()
                        .insert(label.clone(), digest.sum);
                    self.found
                        .listings
                        .entry(id.clone())
                        .or_default()
                        .insert(label, digest.listing);
                    named.extend(digest.named);
                }
                Err(note) => notes.push(note),
            }
        }
        if self.found.files.contains_key(&id) {
            let tops = self.round.view.cib.at(&["configuration", "resources"]).into_iter();
            let has_it = |top: &&Element| primitives(top).any(|it| it.id() == Some(&id));
            let service = tops.flat_map(Element::children).find(has_it).and_then(Element::id);
            let serial = service.map(|name| push::Store::of_this_node().serial(name));
            self.found.pushes.extend(serial.filter(|it| *it > 0).map(|it| (id.clone(), it)));
        }
        if it.needs_remote_key() {
            match admin::remote_key::find() {
                Ok(key) => {
                    let sum =
                        self.digests.of_bytes(key.bytes()).map(|sum| (REMOTE_KEY.into(), sum));
                    self.found.files.entry(id.clone()).or_default().extend(sum);
                }
                Err(error) => notes.push(CheckResult::Fails.note(error.to_string())),
            }
        }
        notes.extend(self.port_of_check(at));
        let Some(unit) = self.checker.unit(it).filter(|it| it.load_error.is_none()) else {
            return notes;
        };
        let local = unit_extras::local_files(&unit).into_iter();
        let local = local.filter(|it| !is_below(it, &self.declared)).filter_map(|path| {
            let path = path.into_os_string().into_string().ok()?;
            let digest = self.digests.of(&path, &Default::default()).ok()?;
            Some((path, digest.sum))
        });
        self.found.unit_files.insert(id.clone(), local.collect());
        let (data, hosts) = (&self.data_of(at), &self.round.reports.hosts);
        let reported = |node: &'a str| Some((node, hosts.get(node)?.found.usage.get(&id)?));
        let mut active =
            hosts.keys().filter(|node| self.placement.of(&id).iter().any(|it| it.0 == **node));
        if it.is_active {
            let subject =
                observe::Subject { unit: &unit, named: &named, data, skipped: &self.declared };
            self.found.usage.insert(id.clone(), observe::usage(&self.running, &subject));
        } else if let Some(usage) =
            active.find_map(|node| reported(node).filter(|_| *node != self.round.node))
        {
            notes.extend(compare::check(
                &self.running,
                usage,
                &self.holders,
                self.checker.around(at),
            ));
        }
        notes
    }

    /// The resources that start before this one.
    fn before(&self, at: usize) -> Vec<&'a Resource> {
        let (mut found, mut open) = (BTreeSet::new(), vec![at]);
        while let Some(later) = open.pop() {
            let direct =
                (0..self.all.len()).filter(|it| self.all[*it].config.followers.contains(&later));
            open.extend(direct.filter(|it| found.insert(*it)));
        }
        found.into_iter().map(|it| &self.all[it]).collect()
    }

    /// The folders of the lasting file systems that are mounted before this resource starts.
    fn data_of(&self, at: usize) -> Vec<PathBuf> {
        let lasts = |it: &&Resource| it.kind() == "Filesystem" && it.get("fstype") != Some("tmpfs");
        let all = self.before(at).into_iter().filter(lasts);
        all.filter_map(|it| it.get("directory")).map(files::resolved).collect()
    }

    /// Until a unit runs, only the service's check names a port. A proxy on every node may answer
    /// there, so this is a guess.
    fn port_of_check(&self, at: usize) -> Option<Note> {
        let check = Some(&self.all[at]).filter(|it| it.kind() == HEALTH_CHECK)?;
        let mut units = self.before(at);
        units.retain(|it| self.checker.unit(it).is_some());
        if units.is_empty() || units.iter().any(|it| !self.placement.of(it.id()).is_empty()) {
            return None;
        }
        let endpoint = Endpoint::of(&check.config.params.iter().collect()).ok()??;
        let mut all = endpoint.look_up(LOOKUP_TIMEOUT).ok()?.into_iter();
        all.find_map(|it| compare::taken(&self.running, Port::Tcp(it), &self.holders))
            .map(files::guess)
    }
}

fn holders(cib: &Element, all: &[Resource], checker: &Checker<'_>) -> Holders {
    let mut constraints =
        cib.at(&["configuration", "constraints"]).into_iter().flat_map(Element::children);
    let keeps_apart = constraints.any(|it| {
        it.name() == "rsc_colocation" && it.get("score").is_some_and(|it| it.starts_with('-'))
    });
    let mut found = Holders::default();
    // The processes of other agents belong to the cluster's own unit.
    let own = ["pacemaker.service", "pacemaker_remote.service"].map(String::from);
    found.movable.extend(own.into_iter().filter(|_| keeps_apart));
    for (it, unit) in all.iter().filter_map(|it| Some((it, checker.unit(it)?))) {
        if !it.is_active {
            found.has_socket |= unit.triggers.iter().any(|it| it.ends_with(".socket"));
            found.stopped.push(unit.id.clone());
        } else if keeps_apart {
            found.movable.push(unit.id.clone());
        }
    }
    found
}
