//! Conditions, revisions, the lists of stores and locks, and the levels of the protocol.

use super::*;
use crate::ids::client_serial;
use crate::protocol::checkpoints::{Condition, Swap, revision};
use crate::protocol::locks::LockState;

fn swap(conditions: &[Condition], data: Option<&str>) -> Command {
    let (conditions, data) = (conditions.to_vec(), data.map(Bytes::from));
    Command::Swap(Swap { name: "s".into(), id: "k".into(), conditions, data, lifetime: i64::MAX })
}

fn revision_of_key(alone: &mut Alone) -> u64 {
    let query = CheckpointQuery::Describe { target: Target::Name("s".into()), id: "k".into() };
    let reply = alone.call(0, Request::Query(Query::Checkpoint(query)));
    let Ok(Reply::Sections(found)) = reply else { panic!("{reply:?}") };
    revision(found[0].updated)
}

fn count_stores(alone: &mut Alone) -> usize {
    let reply = alone.call(0, Request::Query(Query::Stores));
    let Ok(Reply::Stores(stores)) = reply else { panic!("{reply:?}") };
    stores.len()
}

fn set_level(alone: &mut Alone, level: Level) {
    alone.is_first_level = level == Level::FIRST;
    alone.set_quorum(false);
    alone.set_quorum(true);
}

#[test]
fn a_swap_applies_only_if_all_conditions_hold() {
    let mut alone = Alone::new();
    let value = |text: &str| Condition::Value(text.into());
    for (conditions, data, expected) in [
        (vec![value("")], Some("a"), Err(Error::Exist)),
        (vec![Condition::Absent], Some("a"), Ok(Reply::Done)),
        (vec![Condition::Absent], Some("b"), Err(Error::Exist)),
        (vec![value("a"), Condition::Token(1)], Some("b"), Err(Error::Exist)),
        (vec![value("b")], None, Err(Error::Exist)),
        (vec![value("a")], Some("c"), Ok(Reply::Done)),
    ] {
        assert_eq!(alone.change(0, swap(&conditions, data)), expected, "{conditions:?}");
    }
    assert_eq!(alone.get("k"), Ok(Reply::Data("c".into())));
}

#[test]
fn a_revision_rises_even_if_the_clock_stands_still() {
    let mut alone = Alone::new();
    alone.put("k", 1, i64::MAX).unwrap();
    let first = revision_of_key(&mut alone);
    alone.put("k", 1, i64::MAX).unwrap();
    let second = revision_of_key(&mut alone);
    assert!(second > first);
    assert_eq!(alone.change(0, swap(&[Condition::Revision(first)], None)), Err(Error::Exist));
    assert_eq!(alone.change(0, swap(&[Condition::Revision(second)], None)), Ok(Reply::Done));
}

#[test]
fn a_token_is_valid_while_its_lock_is_held() {
    let mut alone = Alone::new();
    let call = alone.lock(1, 0, Mode::Exclusive);
    let Ok(Reply::Lock(LockStatus::Granted { token })) = alone.outcomes[&call] else { panic!() };
    let put = swap(&[Condition::Token(token)], Some("a"));
    assert_eq!(alone.change(0, put.clone()), Ok(Reply::Done));
    alone.lock(2, 0, Mode::Exclusive);
    alone.input(Input::Disconnected(1));
    assert_eq!(alone.change(0, put), Err(Error::Exist));
}

#[test]
fn a_store_is_freed_with_its_last_key_unless_it_is_open() {
    let mut alone = Alone::new();
    alone.put("k", 1, SECOND).unwrap();
    alone.wait(1);
    assert_eq!(count_stores(&mut alone), 0);
    assert_eq!(alone.put(&"k".repeat(65_536), 1, SECOND), Err(Error::InvalidParam));
    assert_eq!(count_stores(&mut alone), 0);
    alone.put("k", 1, i64::MAX).unwrap();
    let open = CheckpointCommand::Open { handle: 1, name: "s".into(), create: None };
    alone.change(1, Command::Checkpoint(open)).unwrap();
    alone.change(0, swap(&[], None)).unwrap();
    assert_eq!(count_stores(&mut alone), 1);
    alone.input(Input::Disconnected(1));
    assert_eq!(count_stores(&mut alone), 0);
}

#[test]
fn the_rules_of_the_first_level_apply_while_such_a_daemon_is_a_member() {
    let mut alone = Alone::new();
    set_level(&mut alone, Level::FIRST);
    assert_eq!(alone.change(0, swap(&[], Some("a"))), Err(Error::Version));
    alone.put("k", 1, SECOND).unwrap();
    alone.wait(1);
    assert_eq!(count_stores(&mut alone), 1);
    set_level(&mut alone, Level::SECOND);
    assert_eq!(count_stores(&mut alone), 0);
}

#[test]
fn a_swap_is_skipped_if_an_older_daemon_joins_before_its_delivery() {
    let mut alone = Alone::new();
    let request = Request::Change { command: swap(&[], Some("a")), timeout: i64::MAX };
    alone.node.handle_input(alone.now, Input::Request { client: 0, call: 99, request });
    alone.is_first_level = true;
    alone.input(Input::Cluster(ClusterInput::Ring(Ring {
        number: 8,
        members: [PROCESS.node].into(),
    })));
    alone.input(Input::Cluster(ClusterInput::Quorum { ring: 8, is_quorate: true }));
    assert_eq!(alone.outcomes[&99], Err(Error::Version));
    assert_eq!(alone.get("k"), Err(Error::NotExist));
    assert_eq!(alone.node.replica().backlog(), 0);
}

#[test]
fn the_list_has_holders_and_waiters_with_their_processes() {
    let (mut alone, holder) = (Alone::new(), client_serial(7, 4242));
    alone.input(Input::Connected(holder));
    alone.lock(holder, 5, Mode::Exclusive);
    alone.lock(1, 5, Mode::Shared);
    alone.lock(1, 6, Mode::Shared);
    let reply = alone.call(0, Request::Query(Query::Locks { prefix: Bytes(vec![5]) }));
    let Ok(Reply::Locks(list)) = reply else { panic!("{reply:?}") };
    let found = list
        .locks
        .iter()
        .map(|it| (it.mode, it.state == LockState::Waiting, it.owner.unwrap().pid));
    assert_eq!(
        found.collect::<Vec<_>>(),
        [(Mode::Exclusive, false, Some(4242)), (Mode::Shared, true, None)]
    );
}

#[test]
fn reads_are_fresh_only_with_quorum() {
    let mut alone = Alone::new();
    for (is_quorate, expected) in [(true, Ok(Reply::Done)), (false, Err(Error::TryAgain))] {
        alone.set_quorum(is_quorate);
        for asks_members in [false, true] {
            assert_eq!(alone.call(0, Request::CheckFresh { asks_members }), expected);
        }
    }
}
