mod group;
mod timing;

use group::{Group, node};
use rand::RngExt;

use super::*;
use crate::error::Error;
use crate::job::recipes::{self, Leaving, Start};
use crate::job::{Files, HostStep, Job, Secret};

const NEW_KEY: Files = Files { conf: 1, has_new_secret: true, accepts_both_keys: false };
const NEW_CONF: Files = Files { has_new_secret: false, ..NEW_KEY };

fn key_job(group: &Group) -> Job {
    recipes::key(group.start(), b"new".to_vec(), Secret::default())
}

fn rename(group: &Group) -> Job {
    recipes::change("rename", group.start(), b"new".to_vec())
}

/// Whichever nodes boot now, each accepts the key of all others.
#[track_caller]
fn assert_keys_fit(group: &Group, seed: u64) {
    let all = || group.hosts.iter().flat_map(|it| [it.files.1, it.loaded.1]);
    let accepts_all = |own: Files| {
        own.accepts_both_keys || all().all(|it| it.has_new_secret == own.has_new_secret)
    };
    assert!(all().all(accepts_all), "seed {seed}: {:?}", Vec::from_iter(all()));
}

#[track_caller]
fn assert_all_use(group: &Group, files: Files) {
    for host in &group.hosts {
        assert_eq!((host.files.1, host.loaded.1, &host.disk.secrets), (files, files, &None));
    }
}

#[test]
fn no_fault_during_a_change_of_the_key_locks_a_node_out() {
    let mut results = [0, 0];
    for seed in 0..600 {
        let count = 1 + seed as usize % 4;
        let mut group = Group::new(count, seed);
        group.submit(0, 1, key_job(&group));
        for _ in 0..300 * count {
            let at = group.random.random_range(0..count);
            match group.random.random_range(0..100 * count * count) {
                0 | 1 => group.cut(at),
                2 | 3 => group.split(at),
                4 => group.hosts[at].is_disk_full = true,
                5 => group.send(at, &JobMessage::Cancel(JobId(1), Force::No)),
                6..25 => group.repair(),
                _ => group.step(),
            }
            assert_keys_fit(&group, seed);
        }
        group.repair();
        group.until(|it| {
            assert_keys_fit(it, seed);
            it.is_idle()
        });
        let is_done = group.result(0, 1) == Some(Ok(()));
        assert!(
            (0..count).all(|at| (group.result(at, 1) == Some(Ok(()))) == is_done),
            "seed {seed}"
        );
        assert_all_use(&group, if is_done { NEW_KEY } else { Files::default() });
        results[usize::from(is_done)] += 1;
    }
    assert!(results.iter().all(|it| *it > 100), "{results:?}");
}

#[test]
fn of_two_simultaneous_jobs_at_most_one_runs() {
    for seed in 0..200 {
        let mut group = Group::new(3, seed);
        let is_split = seed % 2 == 1;
        if is_split {
            group.split(2);
        }
        group.submit(0, 1, rename(&group));
        group.submit(2, 2, rename(&group));
        group.repair();
        group.until(Group::is_idle);
        assert_eq!(group.result(0, 1) == Some(Ok(())), !is_split);
        assert_ne!(group.result(2, 2), Some(Ok(())));
        assert_all_use(&group, if is_split { Files::default() } else { NEW_CONF });
    }
}

#[test]
fn a_failure_on_one_node_is_undone_on_all() {
    let mut group = Group::new(3, 0);
    group.hosts[1].fails = Some(Step::Install(Files { accepts_both_keys: true, ..NEW_KEY }));
    group.submit(0, 1, key_job(&group));
    group.until(Group::is_idle);
    assert_eq!(
        group.result(2, 1),
        Some(Err(Error::refused("n2: broken. The change was taken back")))
    );
    assert_all_use(&group, Files::default());
}

#[test]
fn a_full_disk_refuses_a_job_at_once() {
    let mut group = Group::new(2, 0);
    group.hosts[1].is_disk_full = true;
    group.submit(0, 1, rename(&group));
    group.until(|it| it.result(0, 1).is_some());
    assert_eq!(group.result(0, 1), Some(Err(Error::refused("n2: the disk is full"))));
}

fn await_stuck(group: &mut Group) -> String {
    group.until(|it| it.published(0).current.is_some_and(|it| it.stuck));
    group.published(0).current.unwrap().delay.unwrap()
}

#[test]
fn a_job_without_a_node_is_stuck_until_it_is_forced_and_the_node_catches_up() {
    let mut group = Group::new(3, 0);
    group.submit(0, 1, rename(&group));
    group.until(|it| it.hosts[2].files.1 == NEW_CONF);
    group.cut(2);
    group.send(0, &JobMessage::Cancel(JobId(1), Force::No));
    assert_eq!(await_stuck(&mut group), "cannot reach n3");
    group.send(0, &JobMessage::Cancel(JobId(1), Force::Without(vec![node(2)])));
    group.until(Group::is_idle);
    assert!(matches!(group.result(0, 1), Some(Err(Error::Refused(_)))));
    group.repair();
    group.until(Group::is_idle);
    assert_all_use(&group, Files::default());
}

#[test]
fn a_skipped_node_catches_up_although_it_has_the_dropped_key() {
    let mut group = Group::new(2, 0);
    group.submit(0, 1, key_job(&group));
    group.until(|it| it.hosts[1].files.1.has_new_secret);
    group.split(1);
    group.send(0, &JobMessage::Cancel(JobId(1), Force::Without(vec![node(1)])));
    group.until(|it| it.result(0, 1).is_some());
    group.repair();
    group.until(Group::is_idle);
    assert_all_use(&group, Files::default());
}

#[test]
fn a_write_that_cannot_be_undone_is_retried_until_it_is_given_up() {
    let mut group = Group::new(2, 0);
    group.hosts[1].fails = Some(Step::Install(NEW_KEY));
    group.submit(0, 1, key_job(&group));
    assert_eq!(await_stuck(&mut group), "n2: broken");
    group.send(0, &JobMessage::Cancel(JobId(1), Force::GiveUp(group.published(0).rank)));
    group.until(Group::is_idle);
    assert!(matches!(group.result(0, 1), Some(Err(Error::PartlyDone(_)))));
}

#[test]
fn a_node_is_removed_only_after_it_has_stopped() {
    for can_stop in [true, false] {
        let mut group = Group::new(3, 0);
        group.hosts[2].fails = (!can_stop).then_some(Step::Host(HostStep::StopServices));
        let start = Start { nodes: vec![node(0), node(1)], ..group.start() };
        group.submit(2, 1, recipes::removal(start, b"new".to_vec(), &Leaving::Running(node(2))));
        group.until(|it| {
            assert!(it.hosts[0].files.1 != NEW_CONF || it.hosts[2].service.is_none());
            it.is_idle()
        });
        assert_eq!(
            group.result(1, 1),
            Some(if can_stop { Ok(()) } else { Err(Error::refused("n3: broken")) })
        );
    }
}

#[test]
fn the_secret_is_not_in_the_record() {
    let job = recipes::key(Group::new(1, 0).start(), Vec::new(), Secret(vec![77; 8]));
    assert!(!format!("{job:?}{}", serde_json::json!(job)).contains("77"));
}
