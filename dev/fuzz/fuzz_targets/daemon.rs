//! Feeds arbitrary replies and events to every call of the client libraries.
//!
//! The fake daemon is a thread with real IPC servers. It runs in its own network namespace, where
//! the socket names are free. That needs root or unprivileged user namespaces.
#![no_main]

mod script;

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use base::NodeId;
use corosync_client::{RingId, cfg, cmap, cpg, quorum, votequorum};
use libfuzzer_sys::fuzz_target;
use qb::ipc::{Server, ServerConfig, ServerEvent, wire};
use qb::mainloop::{Interest, Loop, Token};

/// The remaining fuzz input, from which the fake daemon builds its replies and events.
static SPEECH: Mutex<Vec<u8>> = Mutex::new(Vec::new());

fn speech() -> MutexGuard<'static, Vec<u8>> {
    SPEECH.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The next message. Its header is usually valid, so that the client reads on.
fn message() -> Option<Vec<u8>> {
    let mut speech = speech();
    let mut script = script::Script(speech.as_slice());
    if script.is_over() {
        return None;
    }
    let mut message = wire::response(i32::from(script.byte() % 20), 1, 24 + 8 * script.below(256));
    if script.byte() > 220 {
        wire::put_u32(&mut message, 16, script.number());
    }
    for _ in 0..script.below(12) {
        let at = 24 + 4 * script.below(message.len() / 4);
        let number = script.number().to_ne_bytes();
        for (place, byte) in message.iter_mut().skip(at).zip(number) {
            *place = byte;
        }
    }
    let left = script.0.len();
    let used = speech.len() - left;
    speech.drain(..used);
    Some(message)
}

fn serve() {
    let lp = Loop::new().expect("a loop");
    let names = ["cpg", "cmap", "cfg", "quorum", "votequorum"];
    let mut servers: Vec<Server> = Vec::new();
    for (nth, name) in names.iter().enumerate() {
        let server = Server::bind(ServerConfig::new(name)).expect("an unused name");
        lp.add(server.fd(), Token(nth as u64), Interest::READ).expect("a descriptor");
        servers.push(server);
    }
    let (mut ready, mut request) = (Vec::new(), Vec::new());
    loop {
        let _ = lp.wait(None, &mut ready);
        for event in &ready {
            let server = &mut servers[event.token.0 as usize];
            while let Some(event) = server.next(&mut request) {
                match event {
                    ServerEvent::Connect { conn, .. } => server.accept(conn),
                    ServerEvent::Request { conn } => match (message(), message()) {
                        (Some(answer), event) => {
                            if let Some(event) = event {
                                server.event(conn, &event);
                            }
                            server.respond(conn, &answer);
                        }
                        _ => server.disconnect(conn),
                    },
                    ServerEvent::Disconnect { .. } => {}
                }
            }
        }
    }
}

fn start() {
    // SAFETY: no memory is involved; the process still has only one thread.
    let done = unsafe {
        libc::unshare(libc::CLONE_NEWNET) == 0
            || libc::unshare(libc::CLONE_NEWUSER | libc::CLONE_NEWNET) == 0
    };
    assert!(done, "no namespace to be had: {}", std::io::Error::last_os_error());
    std::thread::spawn(serve);
    while cpg::Cpg::connect().is_err() {
        std::thread::sleep(Duration::from_millis(5));
    }
}

/// Calls the functions of the client library that `which` selects, until the daemon disconnects.
fn call(which: u8) -> Result<(), corosync_client::CsError> {
    match which % 5 {
        0 => {
            let mut cpg = cpg::Cpg::connect()?;
            let _ = cpg.join(b"group", 0);
            while cpg.is_connected() {
                let _ = cpg.membership(b"group");
                let _ = cpg.local_get();
                while let Ok(Some(_)) = cpg.dispatch() {}
                let _ = cpg.iterate(cpg::Iterate::All);
            }
        }
        1 => {
            let mut cmap = cmap::Cmap::connect()?;
            while cmap.is_connected() {
                let _ = cmap.get("some.key");
                let _ = cmap.entries("some.");
                while let Ok(Some(_)) = cmap.dispatch() {}
                let _ = cmap.track("some.", 15);
            }
        }
        2 => {
            let mut cfg = cfg::Cfg::connect()?;
            while cfg.is_connected() {
                let _ = cfg.ring_status();
                let _ = cfg.node_status(NodeId(1));
                let _ = cfg.node_addrs(NodeId(1));
                while let Ok(Some(_)) = cfg.dispatch() {}
            }
        }
        3 => {
            let mut quorum = quorum::Quorum::connect_v1()?;
            while quorum.is_connected() {
                let _ = quorum.is_quorate();
                while let Ok(Some(_)) = quorum.dispatch() {}
            }
        }
        _ => {
            let mut votes = votequorum::Votequorum::connect()?;
            while votes.is_connected() {
                let _ = votes.info(NodeId(1));
                let ring = RingId { node: NodeId(1), seq: 4 };
                let _ = votes.qdevice_poll("x", true, ring);
                while let Ok(Some(_)) = votes.dispatch() {}
            }
        }
    }
    Ok(())
}

fuzz_target!(init: start(), |data: &[u8]| {
    let Some((which, rest)) = data.split_first() else { return };
    *speech() = rest.to_vec();
    // The daemon may disconnect at once.
    let _ = call(*which);
});
