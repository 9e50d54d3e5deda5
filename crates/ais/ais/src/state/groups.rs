//! Groups of message queues, and their policies.

use std::collections::BTreeMap;

use super::context::Context;
use crate::error::Error;
use crate::ids::Bytes;
use crate::limits;
use crate::protocol::Notice;
use crate::protocol::queues::{GroupChange, GroupInfo, Policy};

wire! {
    struct Group {
        info: GroupInfo,
        /// The index at which the next round-robin search starts.
        turn: u64,
    }
}

/// A queue that can take a message.
pub(super) struct Candidate {
    /// Whether it is open on the sender's node.
    pub is_local: bool,
    /// Its free bytes for the message's priority.
    pub room: u64,
}

wire! {
    #[derive(Default)]
    pub(super) struct Groups {
        groups: BTreeMap<Bytes, Group>,
    }
}

impl Groups {
    pub fn info(&self, name: &Bytes) -> Result<&GroupInfo, Error> {
        self.groups.get(name).map(|group| &group.info).ok_or(Error::NotExist)
    }

    pub fn create(&mut self, name: Bytes, policy: Policy) -> Result<(), Error> {
        Error::NameTooLong.when(name.len() > limits::NAME_LEN)?;
        Error::Exist.when(self.groups.contains_key(&name))?;
        Error::NoResources.when(self.groups.len() >= limits::QUEUE_GROUPS)?;
        self.groups.insert(name, Group { info: GroupInfo { policy, queues: Vec::new() }, turn: 0 });
        Ok(())
    }

    pub fn delete(&mut self, context: &mut Context<'_>, name: Bytes) -> Result<(), Error> {
        self.groups.remove(&name).ok_or(Error::NotExist)?;
        context.broadcast(Notice::Group { name, change: GroupChange::Deleted });
        Ok(())
    }

    pub fn insert(
        &mut self,
        context: &mut Context<'_>,
        name: Bytes,
        queue: Bytes,
    ) -> Result<(), Error> {
        let info = &mut self.groups.get_mut(&name).ok_or(Error::NotExist)?.info;
        Error::Exist.when(info.queues.contains(&queue))?;
        Error::NoResources.when(info.queues.len() >= limits::GROUP_QUEUES)?;
        info.queues.push(queue.clone());
        let change = GroupChange::Added { queue, group: info.clone() };
        context.broadcast(Notice::Group { name, change });
        Ok(())
    }

    pub fn remove(
        &mut self,
        context: &mut Context<'_>,
        name: Bytes,
        queue: &Bytes,
    ) -> Result<(), Error> {
        let Group { info, turn } = self.groups.get_mut(&name).ok_or(Error::NotExist)?;
        let at = info.queues.iter().position(|other| other == queue).ok_or(Error::NotExist)?;
        *turn -= u64::from((at as u64) < *turn);
        let change = GroupChange::Removed { queue: info.queues.remove(at), group: info.clone() };
        context.broadcast(Notice::Group { name, change });
        Ok(())
    }

    /// Removes a queue from all groups.
    pub fn remove_everywhere(&mut self, context: &mut Context<'_>, queue: &Bytes) {
        let groups = self.groups.iter().filter(|(_, group)| group.info.queues.contains(queue));
        for name in groups.map(|(name, _)| name.clone()).collect::<Vec<_>>() {
            // It cannot fail: the group contains the queue.
            let _ = self.remove(context, name, queue);
        }
    }

    /// The queues that receive a message for a group. `candidate` returns `None` for a queue that
    /// cannot take the message.
    pub fn select(
        &mut self,
        name: &Bytes,
        candidate: impl Fn(&Bytes) -> Option<Candidate>,
    ) -> Result<Vec<Bytes>, Error> {
        let Group { info, turn } = self.groups.get_mut(name).ok_or(Error::NotExist)?;
        let count = info.queues.len();
        Error::QueueNotAvailable.when(count == 0)?;
        let order = (0..count).map(|step| (*turn as usize + step) % count);
        let candidates = order.filter_map(|at| Some((at, candidate(&info.queues[at])?)));
        let mut candidates: Vec<(usize, Candidate)> = candidates.collect();
        // The sort is stable, so equal candidates take turns.
        match info.policy {
            Policy::RoundRobin | Policy::Broadcast => {}
            Policy::LocalRoundRobin => candidates.sort_by_key(|(_, queue)| !queue.is_local),
            Policy::LocalBestQueue => {
                candidates.sort_by_key(|(_, queue)| (!queue.is_local, u64::MAX - queue.room));
            }
        }
        let (first, _) = candidates.first().ok_or(Error::QueueFull)?;
        if info.policy != Policy::Broadcast {
            *turn = *first as u64 + 1;
            candidates.truncate(1);
        }
        Ok(candidates.into_iter().map(|(at, _)| info.queues[at].clone()).collect())
    }
}
