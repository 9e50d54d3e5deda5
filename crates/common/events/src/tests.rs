//! Tests of the journal on disk, and of its readers.

use std::fs;
use std::io::Write;
use std::path::PathBuf;
use std::time::Duration;

use crate::store::{SEGMENT_SIZE, SEGMENTS_MAX};
use crate::*;

/// 2026-12-23 03:12:07 UTC
pub(crate) const NOW: i64 = 1_797_995_527_000;

struct Folder(PathBuf);

impl Folder {
    fn new(test: &str) -> Folder {
        let path = tempfile::TempDir::with_prefix(format!("events-{test}-")).unwrap().keep();
        Folder(path)
    }

    fn journal(&self, node: &str) -> Journal {
        Journal::at(&self.0.join(node))
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

fn note(at: i64, text: &str) -> Draft {
    Draft { at: At(at), ..Draft::new(EventData::Dc {}).with_text(text) }
}

fn line(clock: &mut Clock, at: i64, text: &str) -> String {
    Record { event: note(at, text).into_event(clock.issue(at), "n1"), key: None }.encode().unwrap()
}

fn texts(events: &[Event]) -> Vec<&str> {
    events.iter().map(|event| event.text.as_str()).collect()
}

fn update(follower: &mut Follower) -> Vec<Event> {
    match follower.wait(needs::DEADLINE).unwrap() {
        JournalUpdate::Events(events) => events,
        JournalUpdate::Reset => panic!("unexpected reset"),
    }
}

#[test]
fn ids_sort_as_text_and_invalid_ones_are_rejected() {
    let mut clock = Clock::new("n1");
    let ids = [-5, NOW, NOW, NOW - 1000, NOW + 1, i64::MAX, 0].map(|at| clock.issue(at));
    for pair in ids.windows(2) {
        assert!(pair[0] < pair[1] && pair[0].to_string() < pair[1].to_string());
        assert_eq!(pair[0].to_string().parse(), Ok(pair[0]));
    }
    assert_ne!(Clock::new("n1").issue(NOW), Clock::new("n2").issue(NOW));
    for text in ["", "-", "01JFS0Q6Z4-2", "01JFS0Q6Z40U-7K2M4Q", "01JFS0Q6Z4é-7K2M4Q"] {
        assert_eq!(text.parse::<EventId>(), Err(InvalidId), "{text}");
    }
}

#[test]
fn the_stored_format_is_stable() {
    let stored = r#"{"id":"01JFS0Q6Z400-7K2M4Q","at":"2026-12-23T03:12:29.933Z","node":"n3","kind":"fencing","target":"n2","action":"off","device":"f","result":"failed","says":null,"because":null,"text":"x","key":["a","b"]}"#;
    let record = Record::decode(stored.as_bytes()).unwrap();
    assert_eq!(record.encode().unwrap(), stored);
    assert_eq!((record.event.nodes(), record.event.resources()), (vec!["n3", "n2"], vec!["f"]));
    let later = Record::decode(stored.replace("\"fencing\"", "\"ticket\"").as_bytes()).unwrap();
    assert_eq!((later.event.kind(), later.event.text.as_str()), (Kind::Other, "x"));
    assert!((0..stored.len()).all(|end| Record::decode(&stored.as_bytes()[..end]).is_none()));
}

#[test]
fn a_torn_record_loses_only_itself() {
    let folder = Folder::new("torn");
    let journal = folder.journal("n1");
    journal.append(note(NOW, "before"), "n1").unwrap();
    let mut follower = journal.follow(None).unwrap();
    let torn = line(&mut Clock::new("n2"), NOW, "torn");
    let mut file = fs::OpenOptions::new().append(true).open(journal.path(1)).unwrap();
    file.write_all(&[&torn.as_bytes()[..40], b"\0\0\xff"].concat()).unwrap();
    assert_eq!(follower.wait(Duration::ZERO).unwrap(), JournalUpdate::Events(Vec::new()));
    // The clock was also set back.
    journal.append(note(NOW - 60_000, "after"), "n1").unwrap();
    assert_eq!(texts(&journal.read(&Filter::default()).unwrap()), ["before", "after"]);
    assert_eq!(texts(&update(&mut follower)), ["after"]);
    let since = Filter { since: Some(At(NOW)), ..Filter::default() };
    assert_eq!(texts(&journal.read(&since).unwrap()), ["before"]);
    assert!(journal.append(note(NOW, &"x".repeat(40_000)), "n1").is_err());
}

#[test]
fn the_oldest_segments_are_deleted_and_late_followers_are_reset() {
    let folder = Folder::new("bounded");
    let (journal, mut clock) = (folder.journal("n1"), Clock::new("n1"));
    let first = line(&mut clock, NOW, "first");
    let first_id = clock.latest();
    journal.writer().unwrap().append(&[first]).unwrap();
    let mut follower = journal.follow(None).unwrap();
    let large = line(&mut clock, NOW, &"x".repeat(30_000));
    journal.writer().unwrap().append(&vec![large; 320]).unwrap();
    let segments = journal.segments().unwrap();
    assert_eq!(segments.len(), SEGMENTS_MAX);
    let size = |segment: &u64| fs::metadata(journal.path(*segment)).unwrap().len();
    assert!(segments.iter().all(|segment| size(segment) < SEGMENT_SIZE + 31_000));
    assert_eq!(follower.wait(Duration::ZERO).unwrap(), JournalUpdate::Reset);
    assert_eq!(
        journal.follow(Some(first_id)).unwrap().wait(Duration::ZERO).unwrap(),
        JournalUpdate::Reset
    );
    journal.writer().unwrap().append(&[line(&mut clock, NOW, "last")]).unwrap();
    assert_eq!(texts(&update(&mut follower)), ["last"]);
}

#[test]
fn a_follower_wakes_up_and_resumes_by_position() {
    let folder = Folder::new("follow");
    let journal = folder.journal("n1");
    let mut follower = journal.follow(None).unwrap();
    // First without the folder, then with it. The second event has the smaller id.
    let mut cursors = Vec::new();
    for (node, at) in [("n2", NOW + 5), ("n3", NOW)] {
        let record = line(&mut Clock::new(node), at, node);
        std::thread::scope(|scope| {
            scope.spawn(|| {
                std::thread::sleep(Duration::from_millis(30));
                journal.writer().unwrap().append(&[record]).unwrap();
            });
            assert_eq!(texts(&update(&mut follower)), [node]);
        });
        cursors.push(follower.cursor());
    }
    assert_eq!(texts(&update(&mut journal.follow(cursors[0]).unwrap())), ["n3"]);
    let nothing = journal.follow(cursors[1]).unwrap().wait(Duration::ZERO).unwrap();
    assert_eq!(nothing, JournalUpdate::Events(Vec::new()));
}

#[test]
fn only_the_periods_that_differ_are_transferred() {
    let folder = Folder::new("exchange");
    let (ours, theirs, mut clock) = (folder.journal("n1"), folder.journal("n2"), Clock::new("n1"));
    // Nodes compare their journals by periods of time. There are more periods than one request
    // holds, and more missing bytes than one reply holds.
    let both: Vec<String> =
        (0..1100).map(|n| line(&mut clock, NOW + n * 3_600_000, "both")).collect();
    let missed: Vec<String> =
        (0..1000).map(|_| line(&mut clock, NOW * 2, "missed \u{ffff}")).collect();
    ours.writer().unwrap().append(&both).unwrap();
    theirs.writer().unwrap().append(&[missed, both].concat()).unwrap();
    let filter = Filter::default();
    let mut collection = Collection::new(&filter);
    collection.add_journal(&ours).unwrap();
    let (mut from, mut replies, mut replier) = (None, Vec::new(), Replier::new(theirs.clone()));
    while replies.is_empty() || from.is_some() {
        let reply = replier.reply(&collection.request(from)).unwrap();
        from = collection.add_reply(&reply).unwrap();
        replies.push(reply);
    }
    assert!(replies.len() > 2 && replies.iter().all(|one| one.len() < 100_000));
    assert!(!replies.concat().contains("both") && !replies.concat().contains('\u{ffff}'));
    // The replier has read these files before.
    theirs.writer().unwrap().append(&[line(&mut clock, NOW * 3, "later")]).unwrap();
    while let Some(next) =
        collection.add_reply(&replier.reply(&collection.request(from)).unwrap()).unwrap()
    {
        from = Some(next);
    }
    assert_eq!(collection.into_events(), theirs.read(&filter).unwrap());
    assert!(replier.reply("{}").is_err());
}

#[test]
fn a_problem_is_listed_once_until_it_is_over() {
    let folder = Folder::new("problems");
    let journal = folder.journal("n1");
    let (problem, subject) = (String::from("p1"), String::from("db"));
    let over = EventData::ProblemOver {
        problem: problem.clone(),
        subject: subject.clone(),
        lasted_s: None,
    };
    let (problem_kind, level) = ("stopped".into(), "act".into());
    let began = EventData::Problem { problem, problem_kind, level, subject, says: None };
    for data in [&began, &began, &over, &over, &began] {
        journal.append(Draft::new(data.clone()), "n1").unwrap();
    }
    let kinds: Vec<Kind> =
        journal.read(&Filter::default()).unwrap().iter().map(Event::kind).collect();
    assert_eq!(kinds, [Kind::Problem, Kind::ProblemOver, Kind::Problem]);
}

#[test]
fn the_inbox_keeps_a_burst_in_order_and_skips_invalid_senders() {
    let folder = Folder::new("inbox");
    let path = folder.0.join("socket");
    assert!(submit::send(&path, &note(NOW, "early")).is_err());
    let mut inbox = Inbox::bind(&path).unwrap();
    let connect = || std::os::unix::net::UnixStream::connect(&path).unwrap();
    connect().write_all(b"invalid\n").unwrap();
    let mut slow = connect();
    let burst: Vec<Draft> = (0..100).map(|n| note(NOW + n, "burst")).collect();
    burst.iter().for_each(|draft| submit::send(&path, draft).unwrap());
    assert_eq!((inbox.receive(), inbox.expects_more()), (burst, true));
    writeln!(slow, "{}", serde_json::to_string(&note(NOW, "slow")).unwrap()).unwrap();
    assert_eq!((inbox.receive(), inbox.expects_more()), (vec![note(NOW, "slow")], false));
}

#[test]
fn a_last_event_has_the_node_name_and_an_id_of_its_own() {
    let folder = tempfile::tempdir().unwrap();
    let journal = Journal::at(folder.path());
    let draft = Draft::new(EventData::Paused { for_s: 1.0 });
    assert!(journal.append_synced(draft.clone()).is_err());
    journal.store_node_name("n1").unwrap();
    journal.append_synced(draft.clone()).unwrap();
    let read = |kind| journal.read(&Filter { kinds: vec![kind], ..Filter::default() }).unwrap();
    let [event] = &read(Kind::Paused)[..] else { panic!() };
    assert!(event.node == "n1" && event.id > Clock::new("n1").issue(draft.at.0));
    assert!(read(Kind::Node).is_empty());
}
