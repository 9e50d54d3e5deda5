use super::*;

const SECRET: [u8; 8] = [7; 8];

fn at(seconds: u64) -> Time {
    Time::from_millis(seconds * 1000)
}

fn door() -> Door {
    let mut door = Door::default();
    door.handle_input(at(0), Input::NewCode(Secret::new(SECRET)));
    door
}

fn joiner(name: &str, secret: [u8; 8]) -> Question {
    Question::Join(Joiner {
        protocol: PROTOCOL,
        secret: Secret::new(secret),
        name: name.into(),
        addresses: vec![],
        links: vec![],
    })
}

fn files() -> Files {
    Files { conf: b"with it".to_vec(), ring_key: vec![1], remote_key: None, sbd: None }
}

fn ask(door: &mut Door, caller: Caller, question: Question, now: Time) -> Vec<Deed> {
    let plan = |_: &Joiner, _, _| Ok(Plan { old: b"old".to_vec(), files: files() });
    door.feed(now, request_input(caller, question, &plan))
}

fn request_input(caller: Caller, question: Question, plan: Planner<'_>) -> Input<'_> {
    Input::Request { caller, from: [10, 0, 0, 2].into(), question, plan }
}

impl Door {
    fn feed(&mut self, now: Time, input: Input<'_>) -> Vec<Deed> {
        self.handle_input(now, input);
        std::iter::from_fn(|| self.poll_output()).collect()
    }

    fn advance_to(&mut self, now: Time) -> Vec<Deed> {
        self.handle_timeout(now);
        std::iter::from_fn(|| self.poll_output()).collect()
    }
}

/// `m2` in as far as the nodes' files.
fn adding() -> Door {
    let mut door = door();
    let take = Deed::Answer(1, Answer::Take(files()));
    assert_eq!(ask(&mut door, 1, joiner("m2", SECRET), at(1)), [take]);
    let add = Deed::Add { name: "m2".into(), old: b"old".to_vec(), new: files().conf };
    assert_eq!(ask(&mut door, 1, Question::Ready, at(2)), [add]);
    door
}

fn refused(deeds: &[Deed]) -> &str {
    deeds
        .iter()
        .find_map(|deed| match deed {
            Deed::Answer(_, Answer::Refused(why)) => Some(why.as_str()),
            _ => None,
        })
        .unwrap_or_else(|| panic!("{deeds:?}"))
}

#[test]
fn a_machine_comes_in_and_its_code_is_spent() {
    let mut door = adding();
    assert_eq!(door.feed(at(3), Input::NodeAdded(Ok(()))), [Deed::Answer(1, Answer::Start)]);
    let deeds = ask(&mut door, 1, Question::Online, at(9));
    assert_eq!(deeds, [Deed::Note("m2 has joined".into()), Deed::Welcome(1)]);
    door.handle_input(at(9), Input::NewCode(Secret::new([8; 8])));
    // The same words again, heard by somebody on the way or typed twice.
    let deeds = ask(&mut door, 2, joiner("m3", SECRET), at(10));
    assert!(refused(&deeds).starts_with("this code let m2 in"), "{deeds:?}");
    let deeds = ask(&mut door, 3, joiner("m3", [8; 8]), at(11));
    assert_eq!(deeds, [Deed::Answer(3, Answer::Take(files()))]);
}

#[test]
fn a_remote_node_changes_no_file() {
    let remote = |door: &mut Door| {
        let Question::Join(joiner) = joiner("far", SECRET) else { panic!() };
        ask(door, 1, Question::JoinRemote(joiner), at(1));
        assert_eq!(ask(door, 1, Question::Ready, at(2)), [Deed::Answer(1, Answer::Start)]);
    };
    let connect = Deed::Connect("far".into(), [10, 0, 0, 2].into());

    let mut came = door();
    remote(&mut came);
    assert_eq!(ask(&mut came, 1, Question::Online, at(3)), [connect]);
    let deeds = came.feed(at(4), Input::RemoteConnected(Ok(())));
    assert_eq!(deeds, [Deed::Note("far has joined".into()), Deed::Welcome(1)]);

    let mut unheard = door();
    remote(&mut unheard);
    ask(&mut unheard, 1, Question::Online, at(3));
    assert_eq!(
        refused(&unheard.feed(at(4), Input::RemoteConnected(Err("port 3121".into())))),
        "port 3121"
    );

    let mut failed = door();
    remote(&mut failed);
    let deeds = ask(&mut failed, 1, Question::Failed("no unit".into()), at(3));
    assert_eq!(refused(&deeds), "the cluster is as it was");

    let mut gone = door();
    remote(&mut gone);
    assert_eq!(gone.feed(at(3), Input::Disconnected(1)).len(), 1, "nothing is to be removed");
    for door in [&mut unheard, &mut failed, &mut gone] {
        remote(door);
    }
}

#[test]
fn ten_wrong_codes_close_the_door() {
    let mut door = door();
    for guess in 1..=GUESSES {
        let deeds = ask(&mut door, 1, joiner("x", [guess as u8 + 10; 8]), at(1));
        assert!(refused(&deeds).starts_with("the code is wrong"), "{deeds:?}");
        assert_eq!(deeds.contains(&Deed::Close), guess == GUESSES);
    }
    assert!(refused(&ask(&mut door, 1, joiner("m2", SECRET), at(2))).starts_with("the code is"));
}

#[test]
fn a_code_grows_old() {
    let mut door = door();
    assert_eq!(door.next_deadline(), Some(at(600)));
    assert_eq!(door.advance_to(at(599)), []);
    let deeds = ask(&mut door, 1, joiner("m2", SECRET), at(600));
    assert_eq!(deeds[0], Deed::Close);
    refused(&deeds);
}

#[test]
fn one_after_the_other() {
    let mut door = adding();
    let wait = Deed::Answer(2, Answer::Wait("m2".into()));
    assert_eq!(ask(&mut door, 2, joiner("m3", SECRET), at(3)), [wait]);
    // A stranger cannot speak for the one who is coming in.
    refused(&ask(&mut door, 2, Question::Online, at(3)));
    refused(&ask(&mut door, 3, Question::Failed("x".into()), at(3)));
    assert_eq!(door.feed(at(4), Input::NodeAdded(Ok(()))), [Deed::Answer(1, Answer::Start)]);
}

#[test]
fn whoever_gives_up_is_taken_out_and_may_try_again() {
    let removed = Deed::Remove("m2".into(), Some(1));
    let mut failed = adding();
    failed.feed(at(3), Input::NodeAdded(Ok(())));
    assert_eq!(ask(&mut failed, 1, Question::Failed("no".into()), at(4))[1], removed);

    let mut gone = adding();
    assert_eq!(gone.feed(at(3), Input::Disconnected(1)), []);
    assert_eq!(gone.feed(at(3), Input::NodeAdded(Ok(()))), [Deed::Remove("m2".into(), None)]);

    let mut silent = adding();
    silent.feed(at(3), Input::NodeAdded(Ok(())));
    assert_eq!(silent.advance_to(at(242)), []);
    assert_eq!(silent.advance_to(at(243))[1], Deed::Remove("m2".into(), None));

    let mut refused_by_a_node = adding();
    let deeds = refused_by_a_node
        .feed(at(3), Input::NodeAdded(Err(Obstacle::Refused("m3: disk full".into()))));
    assert_eq!(refused(&deeds), "m3: disk full");

    let mut cannot = door();
    ask(&mut cannot, 1, joiner("m2", SECRET), at(1));
    ask(&mut cannot, 1, Question::Cannot("no".into()), at(2));
    for door in [&mut failed, &mut gone, &mut refused_by_a_node, &mut cannot] {
        let take = Deed::Answer(5, Answer::Take(files()));
        assert_eq!(ask(door, 5, joiner("m2", SECRET), at(5)), [take]);
    }
}

#[test]
fn a_machine_that_cannot_be_a_node_hears_why_and_may_try_again() {
    let mut door = door();
    let plan = |_: &Joiner, _, _| Err(Obstacle::Refused("no link".to_owned()));
    let deeds = door.feed(at(1), request_input(1, joiner("m2", SECRET), &plan));
    assert_eq!(refused(&deeds), "no link");
    assert_eq!(ask(&mut door, 2, joiner("m2", SECRET), at(2)).len(), 1);
}

#[test]
fn a_machine_waits_for_one_that_joins_at_another_node() {
    let wait = Deed::Answer(1, Answer::Wait("m3".into()));
    let mut door = door();
    let plan = |_: &Joiner, _, _| Err(Obstacle::Joining("m3".to_owned()));
    let deeds = door.feed(at(1), request_input(1, joiner("m2", SECRET), &plan));
    assert_eq!(deeds, std::slice::from_ref(&wait));
    // The other node was faster while this one asked all nodes.
    let mut door = adding();
    let deeds = door.feed(at(3), Input::NodeAdded(Err(Obstacle::Joining("m3".into()))));
    assert_eq!(deeds, [Deed::Note("m2 waits until m3 has joined".into()), wait]);
    assert_eq!(door.guest(), None);
}

#[test]
fn another_version_is_refused() {
    let Question::Join(joiner) = joiner("m2", SECRET) else { panic!() };
    let deeds = ask(&mut door(), 1, Question::Join(Joiner { protocol: 2, ..joiner }), at(1));
    assert!(refused(&deeds).contains("speaks version 1"), "{deeds:?}");
}

#[test]
fn any_order_of_questions_leaves_a_working_door() {
    let mut seed = 3u64;
    let mut next = |below: u64| {
        seed = seed.wrapping_mul(6364136223846793005).wrapping_add(1442695040888963407);
        (seed >> 33) % below
    };
    let mut door = door();
    for step in 0..20_000 {
        let now = at(step);
        let caller = next(4);
        let mut deeds = match next(9) {
            0 | 1 => ask(&mut door, caller, joiner("m", SECRET), now),
            2 => ask(&mut door, caller, joiner("m", [next(256) as u8; 8]), now),
            3 => ask(&mut door, caller, Question::Ready, now),
            4 => ask(&mut door, caller, Question::Online, now),
            5 => ask(&mut door, caller, Question::Failed("x".into()), now),
            6 => door.feed(now, Input::Disconnected(caller)),
            7 => door.feed(
                now,
                Input::NodeAdded(if next(2) == 0 {
                    Ok(())
                } else {
                    Err(Obstacle::Refused("x".into()))
                }),
            ),
            _ => door.advance_to(now),
        };
        deeds.extend(door.advance_to(now));
        // Whoever is welcome was let in by all before; a closed door is opened with a new code.
        if deeds.iter().any(|deed| matches!(deed, Deed::Close | Deed::Welcome(_))) {
            door.spent.clear();
            door.handle_input(now, Input::NewCode(Secret::new(SECRET)));
        }
        assert!(deeds.len() <= 5, "{deeds:?}");
        assert!(door.next_deadline().is_some());
    }
}
