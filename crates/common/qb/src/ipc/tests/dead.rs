//! When either process is killed, the other detects it and removes the connection's files.

use super::*;
use std::process::{Child, Command, Stdio};

const HELPER: &str = "QB_TEST_HELPER";

/// Runs this test executable as a server or client in a separate process.
fn helper(what: &str) -> Child {
    Command::new(std::env::current_exe().unwrap())
        .args(["ipc::tests::dead::be_a_helper", "--exact"])
        .env(HELPER, what)
        .stdout(Stdio::null())
        .spawn()
        .unwrap()
}

#[test]
fn be_a_helper() {
    // Not a test: this is the entry point of the process that `helper` starts.
    let Ok(what) = std::env::var(HELPER) else { return };
    let (role, name) = what.split_once(' ').unwrap();
    match role {
        "server" => {
            let mut server = Server::bind(ServerConfig::new(name)).unwrap();
            let lp = Loop::new().unwrap();
            lp.add(server.fd(), Token(1), Interest::READ).unwrap();
            loop {
                lp.wait(None, &mut vec![]).unwrap();
                while let Some(event) = server.next(&mut vec![]) {
                    if let ServerEvent::Connect { conn, .. } = event {
                        server.accept(conn);
                    }
                }
            }
        }
        _ => {
            let _client = Client::connect(name, 0).unwrap();
            std::thread::sleep(needs::DEADLINE);
        }
    }
}

fn directories(stem: &str) -> usize {
    let entries = std::fs::read_dir(&SHARED_MEMORY).unwrap();
    entries
        .filter(|entry| entry.as_ref().unwrap().file_name().to_string_lossy().starts_with(stem))
        .count()
}

#[test]
fn a_killed_server_is_noticed_and_cleaned_up_after() {
    let name = format!("qb-test-{}-killed-server", std::process::id());
    let mut server = helper(&format!("server {name}"));
    let stem = format!("qb-{}-", server.id());
    assert!(eventually(|| Client::connect(&name, 0).is_ok()));
    let mut client = Client::connect(&name, 0).unwrap();
    // The server removes the first connection's directory.
    assert!(eventually(|| directories(&stem) == 1));
    server.kill().unwrap();
    server.wait().unwrap();
    let error = client.recv(&mut vec![], TIMEOUT).unwrap_err();
    assert_eq!(error.raw_os_error(), Some(libc::ENOTCONN));
    let error = client.try_event(&mut vec![]).unwrap_err();
    assert_eq!(error.raw_os_error(), Some(libc::ENOTCONN));
    drop(client);
    assert_eq!(directories(&stem), 0);
}

#[test]
fn a_killed_client_is_cleaned_up_after() {
    let name = format!("qb-test-{}-killed-client", std::process::id());
    let mut server = Server::bind(ServerConfig::new(&name)).unwrap();
    let mut client = helper(&format!("client {name}"));
    let stem = format!("qb-{}-{}-", std::process::id(), client.id());
    let lp = Loop::new().unwrap();
    lp.add(server.fd(), Token(1), Interest::READ).unwrap();
    let client_pid = client.id();
    let mut next = || loop {
        if let Some(event) = server.next(&mut vec![]) {
            if let ServerEvent::Connect { conn, credentials } = event {
                assert_eq!(credentials.pid, client_pid);
                server.accept(conn);
            }
            return event;
        }
        lp.wait(None, &mut vec![]).unwrap();
    };
    let ServerEvent::Connect { conn, .. } = next() else { panic!("expected a connection") };
    assert_eq!(directories(&stem), 1);
    client.kill().unwrap();
    assert_eq!(next(), ServerEvent::Disconnect { conn });
    assert_eq!(directories(&stem), 0);
    client.wait().unwrap();
}

/// A failed wakeup can reveal a dead client after `Server::next` has returned `None`. The daemon
/// must be woken then, or a process group would keep the dead member until the next request.
#[test]
fn a_failed_wakeup_reports_the_disconnect_immediately() {
    let name = format!("qb-test-{}-dead-debtor", std::process::id());
    let mut server = Server::bind(ServerConfig::new(&name)).unwrap();
    let client = std::thread::spawn(move || Client::connect(&name, 0).unwrap());
    let lp = Loop::new().unwrap();
    lp.add(server.fd(), Token(1), Interest::READ).unwrap();
    let mut events = vec![];
    let conn = loop {
        lp.wait(None, &mut events).unwrap();
        let mut accepted = None;
        while let Some(event) = server.next(&mut vec![]) {
            if let ServerEvent::Connect { conn, .. } = event {
                server.accept(conn);
                accepted = Some(conn);
            }
        }
        if let Some(conn) = accepted {
            break conn;
        }
    };
    let client = client.join().unwrap();
    while server.next(&mut vec![]).is_some() {}
    server.defer_wakeups();
    assert!(server.event(conn, &wire::response(9, 1, 24)));
    drop(client);
    server.flush_wakeups();
    let soon = crate::mainloop::now() + needs::DEADLINE;
    lp.wait(Some(soon), &mut events).unwrap();
    assert!(!events.is_empty(), "the disconnect did not wake the loop");
    assert_eq!(server.next(&mut vec![]), Some(ServerEvent::Disconnect { conn }));
}
