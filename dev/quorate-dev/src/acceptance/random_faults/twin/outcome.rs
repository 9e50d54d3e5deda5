//! The harm that one trial has done on one stack, and the comparison of two stacks.

use std::collections::BTreeSet;

use super::plan::Service;
use super::site::Placement;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Harm {
    /// A node was fenced for the first, second, … time.
    Fenced {
        node: usize,
        time: usize,
    },
    Twice(Service),
    /// It did not run while the cluster was at rest after the step with this number.
    Down {
        service: Service,
        step: usize,
    },
    Banned {
        resource: String,
        node: usize,
    },
}

#[derive(Clone, Default, Debug)]
pub(super) struct Outcome {
    pub harms: BTreeSet<Harm>,
    pub history: Vec<String>,
}

impl Outcome {
    pub(super) fn add_fencing(&mut self, node: usize) {
        (1..).any(|time| self.harms.insert(Harm::Fenced { node, time }));
    }

    /// Takes two observations in a row, because one can see a service before and after its move.
    pub(super) fn add_copies(&mut self, before: &Placement, now: &Placement) {
        for (service, nodes) in now {
            if before.get(service).is_some_and(|it| (it & nodes).len() > 1) {
                self.harms.insert(Harm::Twice(*service));
            }
        }
    }

    /// The harm that `other` does not have.
    pub(super) fn beyond<'a>(&'a self, other: &'a Outcome) -> Vec<&'a Harm> {
        self.harms.difference(&other.harms).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn on(nodes: &[usize]) -> Placement {
        [(Service::Daemon, nodes.iter().copied().collect())].into()
    }

    #[test]
    fn a_move_is_not_a_second_copy() {
        let mut outcome = Outcome::default();
        outcome.add_copies(&on(&[1]), &on(&[1, 2]));
        outcome.add_copies(&on(&[1, 2]), &on(&[2, 3]));
        assert!(outcome.harms.is_empty());
        outcome.add_copies(&on(&[2, 3]), &on(&[2, 3]));
        assert_eq!(outcome.harms, [Harm::Twice(Service::Daemon)].into());
    }

    #[test]
    fn a_harm_excuses_only_the_same_harm() {
        let fenced = |nodes: &[usize]| {
            let mut outcome = Outcome::default();
            nodes.iter().for_each(|node| outcome.add_fencing(*node));
            outcome
        };
        assert!(fenced(&[1]).beyond(&fenced(&[2, 1, 1])).is_empty());
        assert_eq!(fenced(&[1, 1]).beyond(&fenced(&[1, 2])), [&Harm::Fenced { node: 1, time: 2 }]);
    }
}
