//! Generates the constraints of a random cluster.

use xml::Element;

use super::rules::{Subject, rule};
use super::{Generator, Target};

const LOCATION_SCORES: &str = "-INFINITY -INFINITY INFINITY INFINITY 100 100 10 0 50 200 -100 1000";
const COLOCATION_SCORES: &str =
    "INFINITY INFINITY INFINITY INFINITY INFINITY 10 10 100 100 50 200 1000 0";

impl Generator<'_, '_> {
    pub(super) fn constraints(&mut self) -> Element {
        let mut all = Vec::new();
        for (kind, most) in [
            ("location", 4),
            ("location-set", 2),
            ("colocation", 4),
            ("colocation-set", 2),
            ("order", 4),
            ("order-set", 2),
            ("ticket", 3),
        ] {
            for _ in 0..if self.has(kind) { self.between(1, most) } else { 0 } {
                all.push(match kind {
                    "location" | "location-set" => self.location(kind == "location-set"),
                    "colocation" => self.colocation(),
                    "colocation-set" => self.colocation_set(),
                    "order" => self.order(),
                    "order-set" => self.order_set(),
                    _ => self.ticket(),
                });
            }
        }
        self.shuffle(&mut all);
        for target in self.targets.clone() {
            for node in self.members.clone().into_iter().chain(self.remotes.clone()) {
                if self.uses("opt-in", 50) {
                    let location = self.element("rsc_location").with("rsc", &target.id);
                    all.push(location.with("node", node).with("score", self.word("0 10 100")));
                }
            }
        }
        all.into_iter().fold(Element::new("constraints"), Element::with_child)
    }

    /// Up to `count` distinct targets. They keep their order, so that constraints form no cycles,
    /// unless the cluster is meant to have some.
    pub(super) fn some_targets(&mut self, count: usize) -> Vec<Target> {
        let mut chosen: Vec<usize> = (0..self.targets.len()).collect();
        self.shuffle(&mut chosen);
        // Pacemaker aborts if a resource is ordered against itself or its group.
        let mut tops = Vec::new();
        chosen.retain(|at| {
            let is_new = !tops.contains(&&self.targets[*at].tops);
            tops.push(&self.targets[*at].tops);
            is_new
        });
        chosen.truncate(count);
        if !self.uses("constraint-loop", 50) {
            chosen.sort_unstable();
        }
        chosen.into_iter().map(|at| self.targets[at].clone()).collect()
    }

    /// Two targets, of which one may be a tag or template. Every cluster has at least four targets.
    fn two_targets(&mut self) -> (Target, Target) {
        let mut two = self.some_targets(2);
        if !self.collections.is_empty() && self.percent(25) {
            let collection = self.collections[self.dice.roll(self.collections.len())].clone();
            let at = self.dice.roll(2);
            if two[1 - at].tops.iter().all(|top| !collection.tops.contains(top)) {
                two[at] = collection;
            }
        }
        (two[0].clone(), two[1].clone())
    }

    fn target(&mut self) -> Target {
        let (first, second) = self.two_targets();
        if self.percent(50) { first } else { second }
    }

    /// Adds up to three sets without common members. `describe` adds a set's attributes.
    fn add_sets(&mut self, to: &mut Element, describe: fn(&mut Self, &mut Element, &[Target])) {
        let count = self.between(2, 5);
        let mut rest = self.some_targets(count);
        for left in (0..3).rev() {
            let size = if left == 0 { rest.len() } else { self.between(1, 3).min(rest.len()) };
            let members: Vec<Target> = rest.drain(..size).collect();
            if members.is_empty() {
                break;
            }
            let mut set = self.element("resource_set");
            describe(self, &mut set, &members);
            members.iter().for_each(|it| set.push(Element::new("resource_ref").with("id", &it.id)));
            to.push(set);
        }
    }

    fn maybe_set(&mut self, on: &mut Element, percent: usize, name: &str, values: &'static str) {
        if self.percent(percent) {
            on.set(name, self.word(values));
        }
    }

    fn location(&mut self, has_sets: bool) -> Element {
        let mut location = self.element("rsc_location");
        let target = self.target();
        if has_sets {
            self.add_sets(&mut location, |g, set, _| {
                if g.uses("location-role", 40) {
                    set.set("role", g.word("Promoted Unpromoted Started"));
                }
            });
        } else if self.uses("location-pattern", 50) {
            location.set("rsc-pattern", self.word("^c !Lock ^(db|ip) bundle [0-4]$"));
        } else {
            location.set("rsc", &target.id);
        }
        if !has_sets && self.uses("location-role", if target.is_promotable { 90 } else { 20 }) {
            let role = self.word("Promoted Promoted Unpromoted Started");
            location.set("role", self.role(role));
        }
        if self.uses("resource-discovery", 60) {
            location.set("resource-discovery", self.word("never never always exclusive"));
        }
        let by_attribute = self.uses("score-attribute", 60);
        if !by_attribute && !self.uses("location-rule", 70) {
            let node = if self.percent(70) { self.member() } else { self.node() };
            return location.with("node", node).with("score", self.word(LOCATION_SCORES));
        }
        let mut rule = rule(self, Subject::NodeAndTime, 2);
        if by_attribute {
            rule.set("score-attribute", self.word("pingd prefer cpu rack"));
        } else {
            rule.set("score", self.word(LOCATION_SCORES));
        }
        if self.uses("location-role", 20) {
            rule.set("role", "Promoted");
        }
        location.with_child(rule)
    }

    fn colocation_base(&mut self) -> Element {
        let is_negative = self.uses("colocation-anti", 50);
        let scores = if is_negative { "-INFINITY -100" } else { COLOCATION_SCORES };
        let mut colocation = self.element("rsc_colocation").with("score", self.word(scores));
        if self.uses("influence", 50) {
            colocation.set("influence", self.word("true false"));
        }
        colocation
    }

    fn colocation(&mut self) -> Element {
        let (primary, dependent) = self.two_targets();
        let mut colocation = self.colocation_base();
        for (target, name, role) in
            [(dependent, "rsc", "rsc-role"), (primary, "with-rsc", "with-rsc-role")]
        {
            colocation.set(name, target.id);
            if target.is_promotable && self.uses("colocation-role", 80) {
                colocation.set(role, self.word("Promoted Promoted Promoted Unpromoted Started"));
            }
        }
        if self.uses("colocation-attr", 70) {
            colocation.set("node-attribute", self.word("rack rack pingd cpu #uname"));
        }
        colocation
    }

    fn colocation_set(&mut self) -> Element {
        let mut colocation = self.colocation_base();
        self.add_sets(&mut colocation, |g, set, members| {
            g.maybe_set(set, 40, "sequential", "true false");
            g.maybe_set(set, 15, "score", "INFINITY 100");
            g.maybe_set(set, 10, "ordering", "listed group");
            if members.iter().all(|member| member.is_promotable) {
                g.maybe_set(set, 60, "role", "Promoted");
            }
        });
        colocation
    }

    fn order_base(&mut self) -> Element {
        let mut order = self.element("rsc_order");
        if self.uses("order-kind", 70) {
            order.set("kind", self.word("Mandatory Optional Serialize"));
        } else {
            self.maybe_set(&mut order, 25, "score", "INFINITY 10 0");
        }
        if self.uses("order-asym", 60) {
            order.set("symmetrical", "false");
        }
        order
    }

    fn order(&mut self) -> Element {
        let (first, then) = self.two_targets();
        let mut order = self.order_base().with("first", &first.id).with("then", &then.id);
        if self.uses("clone-min", 15) {
            order.set("require-all", "false");
        }
        if self.uses("order-action", 70) {
            for (target, name) in [(first, "first-action"), (then, "then-action")] {
                let tasks = if target.is_promotable {
                    "promote promote demote start"
                } else {
                    "start start start stop"
                };
                order.set(name, self.word(tasks));
            }
        }
        order
    }

    fn order_set(&mut self) -> Element {
        let mut order = self.order_base();
        self.add_sets(&mut order, |g, set, members| {
            g.maybe_set(set, 45, "sequential", "true false");
            if set.get("sequential") == Some("false") {
                g.maybe_set(set, 40, "require-all", "false");
            }
            let are_promotable = members.iter().all(|member| member.is_promotable);
            g.maybe_set(
                set,
                25,
                "action",
                if are_promotable { "promote" } else { "start start stop" },
            );
        });
        order
    }

    fn ticket(&mut self) -> Element {
        let mut ticket = self.element("rsc_ticket").with("ticket", self.word("A A A B"));
        let policies =
            if self.has("stonith") { "stop demote freeze fence" } else { "stop demote freeze" };
        self.maybe_set(&mut ticket, 75, "loss-policy", policies);
        if self.uses("ticket-set", 70) {
            self.add_sets(&mut ticket, |_, _, _| {});
            return ticket;
        }
        let target = self.target();
        if target.is_promotable {
            self.maybe_set(&mut ticket, 60, "rsc-role", "Promoted");
        }
        ticket.with("rsc", target.id)
    }
}
