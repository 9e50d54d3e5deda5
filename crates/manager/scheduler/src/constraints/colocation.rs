//! Colocation constraints. Source: `spec/scheduler-constraints.md` §4.

use ecow::EcoString;
use xml::Element;

use super::{Colocation, Target, constraint_role};
use crate::Scheduler;
use crate::action::{End, rel};
use crate::ids::RscIx;
use crate::model::{Role, Severity};
use crate::score::{self, INFINITY};
use crate::text::{op_key, parse_bool};

impl Scheduler {
    /// Creates a colocation and adds it to the lists of both resources.
    pub(crate) fn new_colocation(&mut self, colocation: Colocation) {
        if colocation.score == 0 || colocation.dependent == colocation.primary {
            return;
        }
        let Colocation { dependent, primary, score, dependent_role, primary_role, .. } = colocation;
        self.constraints.add_colocation(&self.cluster, colocation);
        if score <= -INFINITY {
            self.anti_colocation_order(dependent, dependent_role, primary, primary_role);
            self.anti_colocation_order(primary, primary_role, dependent, dependent_role);
        }
    }

    /// Orders `first` to leave its role on a node before `then` takes its own role there.
    fn anti_colocation_order(
        &mut self,
        first: RscIx,
        first_role: Role,
        then: RscIx,
        then_role: Role,
    ) {
        let firsts: &[&str] = match first_role {
            Role::Promoted => &["demote"],
            Role::Unpromoted => &["stop", "promote"],
            _ => &["stop"],
        };
        let thens: &[&str] = match then_role {
            Role::Promoted => &["promote"],
            Role::Unpromoted => &["start", "demote"],
            _ => &["start"],
        };
        for first_task in firsts {
            for then_task in thens {
                self.order(
                    End::key(first, op_key(&self.cluster.rscs[first].id, first_task, 0)),
                    End::key(then, op_key(&self.cluster.rscs[then].id, then_task, 0)),
                    rel::IF_REQUIRED_ON_SAME_NODE,
                );
            }
        }
    }

    pub(super) fn unpack_colocation(&mut self, xml: &Element) {
        let id: EcoString = xml.id().unwrap_or("").into();
        let sets = self.expanded_sets(xml);
        if !sets.is_empty() {
            self.colocation_sets(xml, &sets);
            return;
        }
        let (Some(dependent), Some(primary)) = (xml.get("rsc"), xml.get("with-rsc")) else {
            return;
        };
        let targets = (self.constraint_target(dependent), self.constraint_target(primary));
        match targets {
            (Target::Resource(dependent), Target::Resource(primary)) => {
                self.simple_colocation(xml, &id, dependent, primary);
            }
            (Target::Several(members), Target::Resource(_)) => {
                let mut first = Scheduler::set_of(&format!("{id}-rsc"), &members, false);
                copy_attr(xml, "rsc-role", &mut first, "role");
                let mut second = Scheduler::set_of(&format!("{id}-with"), &[primary.into()], true);
                copy_attr(xml, "with-rsc-role", &mut second, "role");
                self.colocation_sets(xml, &[first, second]);
            }
            (Target::Resource(_), Target::Several(members)) => {
                let mut first = Scheduler::set_of(&format!("{id}-rsc"), &[dependent.into()], true);
                copy_attr(xml, "rsc-role", &mut first, "role");
                let mut second = Scheduler::set_of(&format!("{id}-with"), &members, false);
                copy_attr(xml, "with-rsc-role", &mut second, "role");
                self.colocation_sets(xml, &[first, second]);
            }
            (Target::Several(_), Target::Several(_)) => {}
            (Target::Missing, _) | (_, Target::Missing) => {
                let missing = if self.cluster.constraint_rsc(dependent).is_some() {
                    primary
                } else {
                    dependent
                };
                let text = format!(
                    "Ignoring constraint '{id}' because resource '{missing}' does not exist"
                );
                self.cluster.add_message(Severity::ConfigWarning, "unpack_simple_colocation", text);
            }
        }
    }

    fn simple_colocation(&mut self, xml: &Element, id: &str, dependent: RscIx, primary: RscIx) {
        let (Some(dependent_role), Some(primary_role)) =
            (constraint_role(xml.get("rsc-role")), constraint_role(xml.get("with-rsc-role")))
        else {
            return;
        };
        let Some(score) = self.constraint_score(xml.get("score")) else { return };
        let influence = self.influence(xml.get("influence"), dependent);
        let colocation = Colocation {
            id: id.into(),
            dependent,
            primary,
            score,
            dependent_role,
            primary_role,
            node_attribute: xml.get("node-attribute").unwrap_or("#uname").into(),
            explicit: true,
            influence,
        };
        self.new_colocation(colocation);
    }

    fn constraint_score(&self, text: Option<&str>) -> Option<i32> {
        match text {
            None => Some(0),
            Some(text) => score::parse(text, self.cluster.options.health),
        }
    }

    /// The constraint's `influence`. It defaults to the dependent's `critical` meta attribute.
    fn influence(&self, explicit: Option<&str>, rsc: RscIx) -> bool {
        explicit.and_then(parse_bool).unwrap_or(self.cluster.rscs[rsc].critical)
    }

    fn colocation_sets(&mut self, xml: &Element, sets: &[Element]) {
        let id = xml.id().unwrap_or("");
        let Some(score) = self.constraint_score(xml.get("score")) else { return };
        let influence = xml.get("influence");
        for (n, set) in sets.iter().enumerate() {
            self.colocate_set(id, set, score, influence);
            if n > 0 {
                self.colocate_pair(id, &sets[n - 1], set, score, influence);
            }
        }
    }

    fn add_set_colocation(
        &mut self,
        id: &str,
        dependent: RscIx,
        primary: RscIx,
        score: i32,
        roles: (Role, Role),
        influence: bool,
    ) {
        self.new_colocation(Colocation {
            id: id.into(),
            dependent,
            primary,
            score,
            dependent_role: roles.0,
            primary_role: roles.1,
            node_attribute: "#uname".into(),
            explicit: true,
            influence,
        });
    }

    /// Colocates the members of one set with each other.
    fn colocate_set(&mut self, id: &str, set: &Element, score: i32, influence: Option<&str>) {
        let score = match set.get("score") {
            Some(text) => match score::parse(text, self.cluster.options.health) {
                Some(score) => score,
                None => return,
            },
            None => score,
        };
        let sequential = set.get("sequential").and_then(parse_bool).unwrap_or(true);
        let Some(role) = constraint_role(set.get("role")) else { return };
        if score == 0 || !sequential {
            return;
        }
        // Stop at the first member that does not exist.
        let members: Vec<RscIx> =
            self.set_members(set).into_iter().map_while(|member| member).collect();
        if score > 0 {
            let with_last = set.get("ordering").is_none_or(|o| o.eq_ignore_ascii_case("group"));
            for pair in members.windows(2) {
                let (previous, this) = (pair[0], pair[1]);
                let (dependent, primary) =
                    if with_last { (this, previous) } else { (previous, this) };
                let influence = self.influence(influence, dependent);
                self.add_set_colocation(id, dependent, primary, score, (role, role), influence);
            }
        } else {
            for (n, this) in members.iter().enumerate() {
                let influence = self.influence(influence, *this);
                for earlier in &members[..n] {
                    self.add_set_colocation(id, *this, *earlier, score, (role, role), influence);
                }
            }
        }
    }

    /// Colocates two consecutive sets. If sequential, `dependents` is represented by its first
    /// member, and `primaries` by its last.
    fn colocate_pair(
        &mut self,
        id: &str,
        dependents: &Element,
        primaries: &Element,
        score: i32,
        influence: Option<&str>,
    ) {
        let (Some(dependent_role), Some(primary_role)) =
            (constraint_role(dependents.get("role")), constraint_role(primaries.get("role")))
        else {
            return;
        };
        if score == 0 {
            return;
        }
        let sequential = |set: &Element| set.get("sequential").and_then(parse_bool).unwrap_or(true);
        let mut from = self.set_members(dependents);
        let mut to = self.set_members(primaries);
        if sequential(dependents) {
            from.truncate(1);
            if from.first().is_none_or(Option::is_none) {
                return;
            }
        }
        if sequential(primaries) {
            let last = to.pop().flatten();
            if last.is_none() {
                return;
            }
            to = vec![last];
        }
        for dependent in from.into_iter().flatten() {
            let influence = self.influence(influence, dependent);
            for primary in to.iter().copied().flatten() {
                self.add_set_colocation(
                    id,
                    dependent,
                    primary,
                    score,
                    (dependent_role, primary_role),
                    influence,
                );
            }
        }
    }
}

/// Copies an attribute, if it is present, under another name.
fn copy_attr(from: &Element, name: &str, to: &mut Element, as_name: &str) {
    if let Some(value) = from.get(name) {
        to.set(as_name, value);
    }
}
