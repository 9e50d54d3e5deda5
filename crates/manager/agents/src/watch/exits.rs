//! Notices the end of processes that are not children of this one.

use std::collections::{BTreeMap, BTreeSet};
use std::os::fd::OwnedFd;
use std::time::Duration;

use base::Time;
use qb::mainloop::{Interest, Loop, Token};
use rustix::io::Errno;
use rustix::process::{Pid, PidfdFlags, Resource, getrlimit, pidfd_open, test_kill_process};

/// For the processes without a descriptor.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(super) struct Exits {
    /// The resources of each process.
    users: BTreeMap<u32, BTreeSet<String>>,
    by_resource: BTreeMap<String, BTreeSet<u32>>,
    descriptors: BTreeMap<u32, OwnedFd>,
    descriptors_max: usize,
    next_poll: Time,
}

fn pid_of(number: u32) -> Option<Pid> {
    Pid::from_raw(number.try_into().ok()?)
}

impl Exits {
    /// Leaves most descriptors to the running agents. Raising the limit would also raise that of
    /// the services, which inherit it.
    pub(super) fn within_limit() -> Exits {
        let limit = getrlimit(Resource::Nofile).current.and_then(|it| usize::try_from(it).ok());
        Exits { descriptors_max: limit.unwrap_or(usize::MAX) / 8, ..Exits::default() }
    }

    /// The token in `lp` is the process id.
    pub(super) fn add(&mut self, lp: &Loop, resource: &str, pid: u32) {
        if !self.users.contains_key(&pid)
            && self.descriptors.len() < self.descriptors_max
            && let Some(Ok(fd)) = pid_of(pid).map(|it| pidfd_open(it, PidfdFlags::empty()))
            && lp.add(&fd, Token(pid.into()), Interest::READ).is_ok()
        {
            self.descriptors.insert(pid, fd);
        }
        self.users.entry(pid).or_default().insert(resource.to_owned());
        self.by_resource.entry(resource.to_owned()).or_default().insert(pid);
    }

    pub(super) fn has_any(&self, resource: &str) -> bool {
        self.by_resource.get(resource).is_some_and(|pids| !pids.is_empty())
    }

    pub(super) fn forget(&mut self, resource: &str) {
        for pid in self.by_resource.remove(resource).unwrap_or_default() {
            if self.users.get_mut(&pid).is_some_and(|all| all.remove(resource) && all.is_empty()) {
                self.users.remove(&pid);
                self.descriptors.remove(&pid);
            }
        }
    }

    pub(super) fn next_deadline(&self) -> Option<Time> {
        (self.users.len() > self.descriptors.len()).then_some(self.next_poll)
    }

    /// The resources that have lost a process. The descriptors of `ready` are readable.
    pub(super) fn take_ended(
        &mut self,
        now: Time,
        ready: impl Iterator<Item = u32>,
    ) -> BTreeSet<String> {
        let mut ended: Vec<u32> = ready.collect();
        if self.next_deadline().is_some_and(|due| due <= now) {
            self.next_poll = now + POLL_INTERVAL;
            let polled = self.users.keys().filter(|pid| !self.descriptors.contains_key(pid));
            let is_gone =
                |pid: &&u32| pid_of(**pid).map(test_kill_process) == Some(Err(Errno::SRCH));
            ended.extend(polled.filter(is_gone));
        }
        let mut resources = BTreeSet::new();
        for pid in ended {
            self.descriptors.remove(&pid);
            for resource in self.users.remove(&pid).unwrap_or_default() {
                self.by_resource.entry(resource.clone()).and_modify(|all| _ = all.remove(&pid));
                resources.insert(resource);
            }
        }
        resources
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_beyond_the_limit_on_descriptors_is_polled() {
        let mut child = std::process::Command::new("sleep").arg("600").spawn().unwrap();
        let (lp, mut exits) = (Loop::new().unwrap(), Exits::default());
        ["a", "b"].into_iter().for_each(|id| exits.add(&lp, id, child.id()));
        exits.forget("b");
        let early = exits.take_ended(Time::ZERO, std::iter::empty());
        child.kill().unwrap();
        child.wait().unwrap();
        assert!(early.is_empty() && exits.descriptors.is_empty());
        let due = exits.next_deadline().unwrap();
        assert_eq!(exits.take_ended(due, std::iter::empty()), ["a".to_owned()].into());
        assert_eq!(exits.next_deadline(), None);
    }
}
