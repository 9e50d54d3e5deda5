//! What a round of checks reads from the cluster, and how it publishes its report.

use std::cell::LazyCell;
use std::collections::BTreeSet;

use admin::source::{CibLocation, OpenMode};
use pacemaker_client::attrd::{Attrd, Update, Which};
use pacemaker_client::readiness::{PROGRAM, Part, Requests};
use scheduler::Input;
use status::problems::{is_serving, services};
use status::readiness::{Note, Readiness};
use status::{View, clock};

/// These limits keep a report far below the size of a message.
const CHARACTERS_MAX: usize = 300;
const TEXT_BYTES_MAX: usize = 100_000;

pub(crate) struct Round {
    pub node: String,
    pub view: View,
    pub requests: Requests,
    pub attrd: Attrd,
    /// As they were when the round began.
    pub reports: Readiness,
}

pub(crate) fn read_view() -> Option<View> {
    let cib = CibLocation::local().open(PROGRAM, OpenMode::ReadOnly).ok()?.document().ok()?;
    Some(View::new(cib, clock::now(), None))
}

impl Round {
    pub fn update(&mut self) -> Option<()> {
        read_view().map(|view| self.view = view)
    }

    pub fn input(&self) -> Input {
        status::model::build::input(&self.view.cib, self.view.now)
    }

    pub fn is_remote(&self) -> bool {
        let sched = &self.view.sched;
        sched.node_by_name(&self.node).is_some_and(|it| sched.is_remote_kind(it))
    }

    /// Sets a private attribute of this node.
    pub fn set(&mut self, name: &str, value: Option<&str>) -> Option<()> {
        let update = Update {
            value,
            node: Some(&self.node),
            is_private: true,
            is_remote: self.is_remote(),
            sync_point: Some("local"),
            ..Update::default()
        };
        self.attrd.update(Which::Name(name), &update).ok()
    }

    pub fn publish(&mut self, part: Part, report: &impl serde::Serialize) -> Option<()> {
        self.set(part.attribute(), Some(&serde_json::to_string(report).ok()?))
    }

    /// The resources that run here, and are neither starting nor stopping.
    pub fn active(&self) -> BTreeSet<String> {
        let sched = &self.view.sched;
        let Some(here) = sched.node_by_name(&self.node) else { return BTreeSet::new() };
        let mut all = services(&self.view);
        all.retain(|it| it.instances.iter().any(|rsc| is_serving(sched, *rsc, here)));
        all.into_iter().map(|it| it.id).collect()
    }

    pub fn mask<'a>(&self, notes: impl Iterator<Item = &'a mut Note>) {
        let secrets = LazyCell::new(|| admin::secrets::of(&[&self.view.cib]));
        let mut bytes = 0;
        for note in notes.filter(|it| !it.text.is_empty()) {
            // Other nodes show the text.
            let text = secrets.redact(&note.text).replace("this node", "that node");
            let text = base::text::escape_line(text.trim_end_matches('.'));
            note.text = base::text::for_xml(&text).chars().take(CHARACTERS_MAX).collect();
            bytes += note.text.len();
            if bytes > TEXT_BYTES_MAX {
                note.text = "(omitted)".into();
            }
        }
    }
}
