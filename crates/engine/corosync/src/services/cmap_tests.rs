//! Tests of the cmap service. Request ids are those of `corosync_client::request::cmap`, and
//! `error` returns the number of a `CsError` (1 is `Ok`). Value types: 2 u8, 6 u32, 8 u64, 11
//! string.

use super::*;
use crate::engine::Input;
use crate::engine::tests::{Cluster, NOT_ROOT, error};

fn set(key: &str, kind: u8, value: &[u8]) -> Vec<u8> {
    let mut request = Message::request(0, 296 + value.len());
    request.put_name(16, key.as_bytes());
    request.put_u64(280, value.len() as u64);
    request.put_u8(288, kind);
    request.put(296, value);
    request.into_bytes()
}

fn get(key: &str, room: u64) -> Vec<u8> {
    let mut request = Message::request(2, 288);
    request.put_name(16, key.as_bytes());
    request.put_u64(280, room);
    request.into_bytes()
}

fn with_handle(id: i32, handle: u64) -> Vec<u8> {
    let mut request = Message::request(id, 24);
    request.put_u64(16, handle);
    request.into_bytes()
}

fn track(key: &str, kind: u32, instance: u64) -> Vec<u8> {
    let mut request = Message::request(7, 296);
    request.put_name(16, key.as_bytes());
    request.put_u32(280, kind);
    request.put_u64(288, instance);
    request.into_bytes()
}

/// One node, with client 9 connected as root.
fn one_node() -> Cluster {
    let mut cluster = Cluster::new(1, &[]);
    cluster.connect(1, 9, ServiceId::Cmap);
    cluster
}

#[test]
fn values_can_be_set_and_read() {
    let mut cluster = one_node();
    assert_eq!(error(&cluster.ask(1, 9, set("my.key", 11, b"text"))), 1);
    let answer = cluster.ask(1, 9, get("my.key", 0));
    let fields = Fields::new(&answer[0]);
    assert_eq!((answer[0].len(), fields.u64(24), fields.u8(32)), (40, Some(5), Some(11)));
    let answer = cluster.ask(1, 9, get("my.key", 10));
    assert_eq!(&answer[0][40..], b"text\0\0\0\0\0\0");
    assert_eq!(error(&cluster.ask(1, 9, get("my.key", 4))), 7);
    assert_eq!(error(&cluster.ask(1, 9, get("my.other", 0))), 12);
    assert_eq!(error(&cluster.ask(1, 9, set("totem.version", 6, &[0; 4]))), 11);
    assert_eq!(error(&cluster.ask(1, 9, set("bad key", 6, &[0; 4]))), 13);
    assert_eq!(error(&cluster.ask(1, 9, set("my.key", 6, &[0; 3]))), 7);
}

/// The engine opens log files and reboots the host as root, so other users must not control that.
#[test]
fn privileged_keys_need_root() {
    let mut cluster = one_node();
    let user = NOT_ROOT.0;
    cluster.connect(1, user, ServiceId::Cmap);
    for key in [
        "logging.logfile",
        "logging.logger_subsys.QUORUM.logfile",
        "uidgid.uid.1000",
        "uidgid.gid.1000",
        "resources.system.memory_used.recovery",
        "resources.system.memory_used.max",
        "resources.watchdog_device",
    ] {
        assert_eq!(error(&cluster.ask(1, user, set(key, 11, b"/etc/x"))), 11, "{key}");
        let line = format!("{key} can be changed by root only; rejecting a change by another user");
        assert!(cluster.lines(1).contains(&line), "{key}");
        assert_eq!(error(&cluster.ask(1, 9, set(key, 11, b"/var/log/x"))), 1, "{key}");
        for (id, size) in [(1, 280), (3, 288)] {
            let mut request = Message::request(id, size);
            request.put_name(16, key.as_bytes());
            assert_eq!(error(&cluster.ask(1, user, request.into_bytes())), 11, "{key} {id}");
        }
        assert_eq!(cluster.engine(1).map().get_text(key).as_deref(), Some("/var/log/x"));
    }
    for (key, value, wanted) in [
        ("logging.debug", "on", 1),
        ("logging.logger_subsys.QUORUM.debug", "on", 1),
        ("my.logfile", "/x", 1),
        // As libsam does.
        ("resources.process.77.recovery", "quit", 1),
        ("resources.process.77.state", "running", 1),
        ("resources.process.77.recovery", "reboot", 11),
        ("resources.process.recovery", "shutdown", 11),
    ] {
        let answer = cluster.ask(1, user, set(key, 11, value.as_bytes()));
        assert_eq!(error(&answer), wanted, "{key} {value}");
    }
}

#[test]
fn trackers_are_notified_before_the_response() {
    let mut cluster = one_node();
    let answer = cluster.ask(1, 9, track("my.", 8 | 4 | 2 | 1, 77));
    let handle = Fields::new(&answer[0]).u64(24).unwrap();
    cluster.ask(1, 9, set("my.key", 2, &[1]));
    let event = cluster.events(1, 9).remove(0);
    let fields = Fields::new(&event);
    assert_eq!((fields.i32(0), fields.u64(24), fields.u32(296)), (Some(9), Some(77), Some(4)));
    assert_eq!(fields.name(32), Some(&b"my.key"[..]));
    assert_eq!((fields.u64(320), fields.u64(328), &event[336..]), (Some(1), Some(0), &[1u8][..]));
    cluster.ask(1, 9, set("my.key", 2, &[1]));
    assert_eq!(cluster.events(1, 9).len(), 0, "no change, no event");
    let mut adjust = Message::request(3, 288);
    adjust.put_name(16, b"my.key");
    adjust.put_u32(280, 5);
    assert_eq!(error(&cluster.ask(1, 9, adjust.into_bytes())), 1);
    let event = cluster.events(1, 9).remove(0);
    assert_eq!((Fields::new(&event).u32(296), &event[336..]), (Some(2), &[6u8, 1][..]));
    let mut delete = Message::request(1, 280);
    delete.put_name(16, b"my.key");
    assert_eq!(error(&cluster.ask(1, 9, delete.into_bytes())), 1);
    assert_eq!(Fields::new(&cluster.events(1, 9)[0]).u32(296), Some(1));
    let answer = cluster.ask(1, 9, with_handle(8, handle));
    assert_eq!(Fields::new(&answer[0]).u64(24), Some(77));
    assert_eq!(error(&cluster.ask(1, 9, with_handle(8, handle))), 9);
}

#[test]
fn iterations_end_with_no_sections() {
    let mut cluster = one_node();
    let mut init = Message::request(4, 280);
    init.put_name(16, b"runtime.votequorum.t");
    let answer = cluster.ask(1, 9, init.into_bytes());
    let handle = Fields::new(&answer[0]).u64(24).unwrap();
    let mut keys = Vec::new();
    loop {
        let answer = cluster.ask(1, 9, with_handle(5, handle));
        if error(&answer) != 1 {
            assert_eq!(error(&answer), 27);
            break;
        }
        let name = Fields::new(&answer[0]).name(24).unwrap().to_vec();
        keys.push(String::from_utf8(name).unwrap());
    }
    assert_eq!(keys, ["runtime.votequorum.this_node_id", "runtime.votequorum.two_node"]);
    let select = |map| {
        let mut request = Message::request(9, 24);
        request.put_u32(16, map);
        request.into_bytes()
    };
    assert_eq!(error(&cluster.ask(1, 9, select(1))), 10, "an iterator is open");
    assert_eq!(error(&cluster.ask(1, 9, with_handle(6, handle))), 1);
    assert_eq!(error(&cluster.ask(1, 9, select(5))), 12);
    assert_eq!(error(&cluster.ask(1, 9, select(1))), 1);
    let answer = cluster.ask(1, 9, get("stats.srp.mcast_tx", 8));
    assert_eq!(&answer[0][40..], 7u64.to_ne_bytes());
    assert_eq!(error(&cluster.ask(1, 9, set("stats.clear.all", 6, &[1, 0, 0, 0]))), 1);
    assert_eq!(error(&cluster.ask(1, 9, set("stats.srp.mcast_tx", 8, &[0; 8]))), 11);
}

#[test]
fn counters_of_cluster_messages_are_in_the_map() {
    let mut cluster = one_node();
    let answer = cluster.ask(1, 9, get("runtime.services.cmap.0.rx", 8));
    assert_eq!(&answer[0][40..], 1u64.to_ne_bytes());
}

#[test]
fn a_node_with_an_older_config_version_shuts_down() {
    let mut cluster = Cluster::new(2, &[]);
    cluster.form(&[&[1, 2]]);
    assert_eq!(cluster.engine(1).map().get_u64("runtime.members.2.config_version"), Some(0));
    assert!(!cluster.seen[0].contains(&Output::Shutdown));

    let mut cluster = Cluster::new(2, &[(VERSION_KEY, Value::U64(5))]);
    cluster.engine(2).map_mut().put(VERSION_KEY, Value::U64(6));
    cluster.form(&[&[1, 2]]);
    // Both nodes started alone, so this is their first comparison of versions.
    assert!(cluster.seen[0].contains(&Output::Shutdown));
    assert!(!cluster.seen[1].contains(&Output::Shutdown));
    assert!(cluster.lines(1).contains(
        &"Received config version (6) is different than my config version (5)! Exiting".into()
    ));
}

#[test]
fn added_and_removed_stats_keys_are_notified() {
    let mut cluster = one_node();
    let mut select = Message::request(9, 24);
    select.put_u32(16, 1);
    assert_eq!(error(&cluster.ask(1, 9, select.into_bytes())), 1);
    assert_eq!(error(&cluster.ask(1, 9, track("stats.ipcs.", 8 | 4, 5))), 19);
    assert_eq!(error(&cluster.ask(1, 9, track("stats.ipcs.", 8 | 4 | 1, 5))), 1);
    let key = "stats.ipcs.service2.77.0x5.procname";
    let input = Input::StatsKey { key, value: &"crm_mon".into(), is_new: true };
    cluster.engine(1).handle_input(Time::ZERO, input);
    let input = Input::StatsKey { key, value: &"crm_mon".into(), is_new: false };
    cluster.engine(1).handle_input(Time::ZERO, input);
    cluster.run();
    let events = cluster.events(1, 9);
    let kinds: Vec<_> = events.iter().map(|event| Fields::new(event).u32(296)).collect();
    assert_eq!(kinds, [Some(4), Some(1)]);
    assert_eq!(&events[0][336..], b"crm_mon\0");
    // The main map's trackers are not affected.
    cluster.ask(1, 9, set("stats.clear.all", 2, &[1]));
    assert_eq!(cluster.events(1, 9).len(), 0);
}

#[test]
fn counter_trackers_see_every_message() {
    let mut cluster = one_node();
    cluster.connect(1, 8, ServiceId::Cfg);
    let reload = || Message::request(7, 16).into_bytes();
    cluster.ask(1, 8, reload());
    assert_eq!(cluster.events(1, 9).len(), 0);
    let answer = cluster.ask(1, 9, track("runtime.services.cfg.3.rx", 2, 77));
    let handle = Fields::new(&answer[0]).u64(24).unwrap();
    cluster.ask(1, 8, reload());
    let event = cluster.events(1, 9).remove(0);
    let fields = Fields::new(&event);
    assert_eq!((fields.u32(296), fields.u64(336)), (Some(2), Some(2)));
    // The old value is omitted.
    assert_eq!((fields.u8(312), fields.u64(328), event.len()), (Some(0), Some(0), 344));
    cluster.ask(1, 9, with_handle(8, handle));
    cluster.ask(1, 8, reload());
    assert_eq!(cluster.events(1, 9).len(), 0);
}

#[test]
fn a_deleted_version_is_remembered() {
    let mut cluster = one_node();
    let version =
        |cluster: &mut Cluster| cluster.engine(1).map().get_u64("runtime.members.1.config_version");
    cluster.ask(1, 9, set("totem.config_version", 8, &7u64.to_ne_bytes()));
    assert_eq!(version(&mut cluster), Some(7));
    let mut delete = Message::request(1, 280);
    delete.put_name(16, b"totem.config_version");
    assert_eq!(error(&cluster.ask(1, 9, delete.into_bytes())), 1);
    assert_eq!(version(&mut cluster), Some(7));
}

#[test]
fn our_statistics_are_listed_only_on_request() {
    let mut map = Map::new();
    for key in ["stats.pg.a", "stats.quorate.a", "stats.quorate.b", "stats.srp.a"] {
        map.put(key, Value::U8(0));
    }
    let next = |prefix: &str, last: Option<&str>| {
        let (prefix, last) = (prefix.to_owned(), last.map(str::to_owned));
        let iterator = Iterator { conn: NOT_ROOT, map: MapKind::Stats, prefix, last };
        iterator.next_in(&map).map(|(key, _)| key)
    };
    assert_eq!(next("", Some("stats.pg.a")), Some("stats.srp.a"));
    assert_eq!(next("stats.q", None), None);
    assert_eq!(next("stats.quorate", None), Some("stats.quorate.a"));
    assert_eq!(next("stats.quorate.", Some("stats.quorate.a")), Some("stats.quorate.b"));
}
