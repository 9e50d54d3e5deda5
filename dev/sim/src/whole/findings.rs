//! Collects what a run finds: its first violation, the rare states, and the use of rules and
//! exceptions.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use base::Time;

use super::coverage::{Coverage, Exception, Rare};
use crate::rule::{Rule, Violation};

#[derive(Default)]
pub(super) struct Findings {
    pub now: Time,
    /// The run ends with it, because later ones would only follow from it.
    pub violation: Option<Violation>,
    pub coverage: Coverage,
    /// When each lasting condition began, and when it was last seen.
    lasting: BTreeMap<(Rule, String), (Time, Time)>,
    /// The rules that have been in force in this round.
    in_force: BTreeSet<Rule>,
}

impl Findings {
    pub fn report(&mut self, rule: Rule, what: String) {
        self.violation.get_or_insert(Violation { rule, at: self.now, what });
    }

    pub fn reach(&mut self, state: Rare, is_reached: bool) {
        if is_reached {
            self.coverage.reach(state);
        }
    }

    /// Notes whether a rule is in force: whether it would fail now if the product were wrong.
    /// Returns that, too.
    pub fn applies(&mut self, rule: Rule, is_in_force: bool) -> bool {
        self.coverage.name_rule(rule);
        if is_in_force {
            self.in_force.insert(rule);
        }
        is_in_force
    }

    /// Notes whether an exception suspends its rule. Returns that, too.
    pub fn excuses(&mut self, exception: Exception, holds: bool) -> bool {
        self.coverage.use_exception(exception, holds);
        holds
    }

    /// Notes a condition that may last for `limit`, counted from `not_before` at the earliest.
    /// Call it in every round while the condition holds.
    pub fn lasts(&mut self, rule: Rule, not_before: Time, limit: Duration, what: String) {
        let now = self.now;
        let (since, seen) = self.lasting.entry((rule, what.clone())).or_insert((now, now));
        *seen = now;
        if now.since(not_before.max(*since)) > limit {
            self.report(rule, format!("for more than {} s, {what}", limit.as_secs()));
        }
    }

    /// For how long `lasts` has been noting a condition.
    pub fn has_lasted(&self, rule: Rule, not_before: Time, what: &str) -> Duration {
        let since = self.lasting.get(&(rule, what.to_owned())).map_or(self.now, |it| it.0);
        self.now.since(not_before.max(since))
    }

    /// Forgets the conditions that this round has not noted.
    pub fn end_round(&mut self) {
        self.lasting.retain(|_, (_, seen)| *seen == self.now);
        self.coverage.count_round(std::mem::take(&mut self.in_force));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_condition_must_last_without_a_break() {
        let mut found = Findings::default();
        for second in 0..20 {
            found.now = Time::from_millis(second * 1000);
            if second != 4 {
                found.lasts(Rule::ServiceDown, Time::ZERO, Duration::from_secs(5), "a".into());
            }
            found.end_round();
        }
        assert_eq!(found.violation.unwrap().at, Time::from_millis(11_000));
    }
}
