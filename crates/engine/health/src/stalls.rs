//! Remembers the tokens that the ring has lost, and which nodes may have caused each loss.
//!
//! A verdict outlasts its fault by 30 s. The losses of that time may be due to another node.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use base::Time;

const MEMORY: Duration = Duration::from_secs(60);
/// The pings show a short fault only after its end.
const EVIDENCE_DELAY: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
struct Stall {
    /// When the next ring was formed.
    end: Option<Time>,
    /// The members that this ring lacks.
    left: Vec<u32>,
    causes: BTreeSet<u32>,
}

#[derive(Debug, Default)]
pub(crate) struct Stalls(VecDeque<Stall>);

impl Stalls {
    pub fn begin(&mut self) {
        if self.0.back().is_none_or(|it| it.end.is_some()) {
            self.0.push_back(Stall::default());
        }
    }

    /// Call this for each new ring.
    pub fn end(&mut self, now: Time, left: Vec<u32>) {
        if let Some(stall) = self.0.back_mut().filter(|it| it.end.is_none()) {
            (stall.end, stall.left) = (Some(now), left);
        }
    }

    /// `faulty` returns the nodes that have a fault now.
    pub fn update(&mut self, now: Time, faulty: impl FnOnce() -> BTreeSet<u32>) {
        let is_within = |it: &Stall, time| it.end.is_none_or(|end| now.since(end) < time);
        self.0.retain(|it| is_within(it, MEMORY));
        if let Some(stall) = self.0.back_mut().filter(|it| is_within(it, EVIDENCE_DELAY)) {
            stall.causes.extend(faulty());
        }
    }

    /// A stall that removed another node is not this node's.
    pub fn count(&self, node: u32) -> u32 {
        let is_own = |it: &&Stall| {
            it.end.is_some() && it.causes.contains(&node) && it.left.iter().all(|it| *it == node)
        };
        self.0.iter().filter(is_own).count() as u32
    }

    /// Forgets the stalls that have ended.
    pub fn clear(&mut self) {
        self.0.retain(|it| it.end.is_none());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lost_token_counts_against_the_nodes_that_were_faulty_then() {
        let (mut stalls, at) = (Stalls::default(), |second: u64| Time::from_millis(second * 1000));
        for (second, faulty, left) in [(1, 3, vec![]), (5, 3, vec![3]), (9, 3, vec![2])] {
            stalls.begin();
            stalls.update(at(second), || [faulty].into());
            stalls.end(at(second), left);
            stalls.update(at(second + 2), || [1].into());
        }
        assert_eq!([1, 2, 3].map(|node| stalls.count(node)), [0, 0, 2]);
        stalls.update(at(62), BTreeSet::new);
        assert_eq!(stalls.count(3), 1);
    }
}
