//! The text of `quorate status`.

use admin::leftovers::Leftover;
use base::text::{escape_line, shell_word};
use status::incident::{Incident, span};
use status::model::{Level, Model, Node, Resource, ResourceRole, ResourceState, Time};
use status::problems::{self, Problem};
use status::readings::Readings;

use super::readiness;
use super::row::resource_row;
use super::services::{self, Selection};

/// Limits that keep the overview short. A service with parts always has its line.
const PROBLEMS_MAX: usize = 3;
const RESOURCES_MAX: usize = 15;
/// An older incident is not shown.
const RECENT_MS: i64 = 86_400_000;

const RED: &str = "1;31";
const YELLOW: &str = "1;33";
const GREEN: &str = "32";

pub(super) struct Screen<'a> {
    pub model: &'a Model,
    pub problems: &'a [Problem],
    pub readings: &'a Readings,
    pub moves: &'a [Leftover],
    pub has_colour: bool,
}

impl Screen<'_> {
    pub(super) fn text(&self, part: Option<&str>, incident: Option<&Incident>) -> String {
        let jobs = crate::work::jobs::text(&self.model.status.jobs);
        let parts = match part {
            Some("problems") => vec![problems::text(self.problems), self.silenced(usize::MAX)],
            Some("nodes") if self.readings.observed.is_engine_only => vec![self.ring()],
            None if self.readings.observed.is_engine_only => {
                vec![self.head(), self.worst_problems(), jobs, self.ring()]
            }
            Some("nodes") => vec![table(self.model.nodes.iter().map(node_row))],
            Some("readiness") => match readiness::rows(self.model, &self.readings.readiness) {
                rows if rows.is_empty() => {
                    vec!["No node has published a check of a resource.\n".into()]
                }
                rows => vec![table(rows.into_iter())],
            },
            Some("moves") => vec![self.moves(self.moves.iter().collect(), usize::MAX)],
            Some(_) => vec![self.all_resources()],
            None => vec![
                self.head(),
                self.worst_problems(),
                self.silenced(0),
                jobs,
                self.services(),
                self.moves(self.moves.iter().filter(|it| !it.is_expired).collect(), RESOURCES_MAX),
                incident.and_then(last_incident).unwrap_or_default(),
            ],
        };
        Vec::from_iter(parts.into_iter().filter(|part| !part.is_empty())).join("\n")
    }

    /// One service with all its parts and problems.
    pub(super) fn of_selection(&self, selection: &Selection<'_>) -> String {
        let is_live = self.model.status.live;
        let own = self.problems.iter().filter(|it| !is_live || selection.has(it));
        let row = |(at, it): (usize, &&Resource)| match at {
            0 => (services::row(self.model, it), is_healthy(it)),
            _ => (services::indented(resource_row(it)), is_healthy(it)),
        };
        let rows = self.painted(selection.0.iter().enumerate().map(row).collect());
        let is_own = |it: &&Leftover| selection.0.iter().any(|own| own.id == it.resource);
        let moves = self.moves(self.moves.iter().filter(is_own).collect(), usize::MAX);
        let parts = [problems::text(&Vec::from_iter(own.cloned())), rows, moves];
        Vec::from_iter(parts.into_iter().filter(|part| !part.is_empty())).join("\n")
    }

    fn paint(&self, colour: &str, text: &str) -> String {
        if self.has_colour { format!("\x1b[{colour}m{text}\x1b[0m") } else { text.to_owned() }
    }

    fn head(&self) -> String {
        let status = &self.model.status;
        let colour = match status.level {
            None => GREEN,
            Some(Level::Act) => RED,
            Some(_) => YELLOW,
        };
        let name = status.cluster.as_ref().map(|name| format!("{name}: ")).unwrap_or_default();
        let headline = self.paint(colour, &escape_line(&format!("{name}{}", status.headline)));
        if !status.live {
            return format!("{headline}\n");
        }
        let counts = status.nodes.iter().filter(|(_, count)| **count > 0).rev();
        let nodes: Vec<String> = counts.map(|(state, count)| format!("{count} {state}")).collect();
        let mut facts = vec![format!("Nodes: {}.", nodes.join(", "))];
        let quorum = &status.quorum;
        if let (Some(votes), Some(expected), Some(needed)) =
            (quorum.votes, quorum.expected, quorum.needed)
        {
            facts.push(format!(
                "Votes: {votes} of {expected}, {needed} needed{}.",
                quorum.witness_text()
            ));
        }
        facts.push(match (status.fencing.enabled, status.fencing.devices) {
            (Some(false), _) => "Fencing: disabled.".into(),
            (_, 0) if status.fencing.watchdog => "Fencing: watchdog.".into(),
            (_, 0) => "Fencing: no device.".into(),
            (_, all) => format!("Fence devices: {} of {all} running.", status.fencing.answering),
        });
        format!("{headline}\n{}\n", facts.join(" "))
    }

    /// The members and links of a cluster without Pacemaker.
    fn ring(&self) -> String {
        let (observed, engine) = (&self.readings.observed, &self.readings.engine);
        let Some((engine, votes)) = engine.as_ref().zip(observed.votes) else {
            return String::new();
        };
        let members = engine.members.iter().map(|it| (&it.name, "member"));
        let rows =
            members.chain(observed.absent.iter().map(|it| (it, "absent"))).map(|(name, state)| {
                let links = observed.links.iter().filter(|link| link.peer == *name);
                let links = links
                    .map(|it| format!("link {} {}", it.number, if it.up { "up" } else { "down" }));
                let own = (*name == self.readings.node).then(|| "this node".to_owned());
                [
                    name.clone(),
                    state.into(),
                    Vec::from_iter(own.into_iter().chain(links)).join(", "),
                ]
            });
        format!(
            "Votes: {} of {}, {} needed.\n{}",
            votes.total,
            votes.expected,
            votes.needed,
            table(rows)
        )
    }

    fn worst_problems(&self) -> String {
        let (shown, rest) = self.problems.split_at(self.problems.len().min(PROBLEMS_MAX));
        let mut text = if shown.is_empty() { String::new() } else { problems::text(shown) };
        let (of_services, others): (Vec<_>, Vec<_>) =
            rest.iter().partition(|it| it.service.is_some());
        for problem in &of_services {
            text += &format!("{:<6}{}\n", problem.level.word(), escape_line(&problem.text));
        }
        if !others.is_empty() {
            text += &format!("and {} more: quorate status problems\n", others.len());
        }
        if let Some(service) = of_services.first().and_then(|it| it.service.as_deref()) {
            let command =
                escape_line(&format!("quorate status {}", shell_word(service))).into_owned();
            text += &format!("For the reason and the advice, name the service: {command}\n");
        }
        text
    }

    /// Counts the silenced hints, and names them if there are no more than `named_max`.
    fn silenced(&self, named_max: usize) -> String {
        match &self.model.status.silenced_hints[..] {
            [] => String::new(),
            all if all.len() > named_max => format!("Silenced hints: {}.\n", all.len()),
            all => format!("Silenced hints: {} ({}).\n", all.len(), escape_line(&all.join(", "))),
        }
    }

    /// The constraints that moves and bans have left.
    fn moves(&self, moves: Vec<&Leftover>, limit: usize) -> String {
        let line = |it: &Leftover| {
            let age = it
                .since
                .map(|since| format!("set {} ago", span((Time::now().ms() - since.ms()).max(0))));
            let (age, id) = (age.unwrap_or_else(|| "age unknown".into()), shell_word(&it.resource));
            let line = format!(
                "{} {} ({}, {age}): crm resource clear {id}",
                it.resource,
                it.effect(),
                it.id
            );
            format!("{}\n", escape_line(&line))
        };
        let more = moves.len().checked_sub(limit).filter(|more| *more > 0);
        let more = more.map(|more| format!("and {more} more: quorate status moves\n"));
        moves.into_iter().take(limit).map(line).chain(more).collect()
    }

    fn all_resources(&self) -> String {
        let all = self.model.resources.iter().filter(|it| services::has_own_state(it));
        self.painted(all.map(|it| (resource_row(it), is_healthy(it))).collect())
    }

    /// A line for each service. Of too many other resources, those that run are left out first.
    fn services(&self) -> String {
        if !self.model.status.live {
            // They may run in another partition.
            return String::new();
        }
        let mut all = services::listed(self.model);
        let others = all.iter().filter(|it| !it.has_parts()).count();
        let omitted = others.saturating_sub(RESOURCES_MAX);
        if omitted > 0 {
            all.sort_by_key(|it| (!it.has_parts(), is_healthy(it)));
            all.truncate(all.len() - omitted);
        }
        let mut rows = Vec::new();
        for service in all {
            rows.push((services::row(self.model, service), is_healthy(service)));
            rows.extend(
                services::notable_parts(self.model, service).into_iter().map(|it| (it, true)),
            );
        }
        let more = (omitted > 0).then(|| format!("and {omitted} more: quorate status resources\n"));
        self.painted(rows) + &more.unwrap_or_default()
    }

    /// A table in which the rows that are not healthy are red.
    fn painted(&self, rows: Vec<([String; 3], bool)>) -> String {
        let (rows, healthy): (Vec<_>, Vec<_>) = rows.into_iter().unzip();
        let paint = |(line, is_healthy): (&str, bool)| match is_healthy {
            true => format!("{line}\n"),
            false => self.paint(RED, line) + "\n",
        };
        table(rows.into_iter()).lines().zip(healthy).map(paint).collect()
    }
}

fn is_healthy(it: &Resource) -> bool {
    it.state == ResourceState::Running || it.wanted == ResourceRole::Stopped
}

fn last_incident(incident: &Incident) -> Option<String> {
    let age = Time::now().ms() - incident.last_recorded.0;
    let summary = escape_line(&incident.summary);
    (age < RECENT_MS).then(|| format!("Last incident, {} ago: {summary}\n", span(age)))
}

fn node_row(node: &Node) -> [String; 3] {
    let flags = [
        (node.dc, "DC"),
        (node.standby, "standby"),
        (node.maintenance, "maintenance"),
        (!node.clean, "must be fenced"),
    ];
    let flags = flags.into_iter().filter(|(is_set, _)| *is_set).map(|(_, word)| word);
    [node.name.clone(), node.state.word().into(), Vec::from_iter(flags).join(", ")]
}

/// One line for each row, with aligned columns.
fn table(rows: impl Iterator<Item = [String; 3]>) -> String {
    let rows: Vec<[String; 3]> =
        rows.map(|row| row.map(|it| escape_line(&it).into_owned())).collect();
    let [a, b] = [0, 1].map(|at| rows.iter().map(|row| row[at].chars().count()).max().unwrap_or(0));
    let line = |[name, state, rest]: &[String; 3]| format!("{name:a$}  {state:b$}  {rest}");
    rows.iter().map(|row| line(row).trim_end().to_owned() + "\n").collect()
}
