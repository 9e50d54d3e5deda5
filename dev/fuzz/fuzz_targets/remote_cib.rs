//! Fuzzes the input of remote CIB connections, before and after authentication.
#![no_main]

use std::net::{IpAddr, Ipv4Addr};

use base::Time;
use libfuzzer_sys::fuzz_target;
use pacemaker::based::remote::sessions::{AuthResult, Input, Output, RemoteSessions};
use pacemaker_client::remote::frame::encode;

// The lowest bit of the first byte selects whether to log in first. Its other bits set the
// chunk size for the remaining input.
fuzz_target!(|data: &[u8]| {
    let Some((first, bytes)) = data.split_first() else { return };
    let now = Time::from_millis(1);
    let mut sessions = RemoteSessions::new(|user| user == "u");
    assert!(sessions.accept(now, 1, "id".into(), IpAddr::V4(Ipv4Addr::LOCALHOST)));
    let is_client = first & 1 == 1;
    if is_client {
        let login = "<cib_command op='authenticate' user='u' password='p'/>";
        sessions.handle_input(now, Input::Received(1, &encode(1, login)));
        sessions.handle_input(now, Input::Checked(1, AuthResult::Accepted));
    }
    for piece in bytes.chunks(1 + usize::from(first >> 1)) {
        sessions.handle_input(now, Input::Received(1, piece));
        while sessions.next_request().is_some() {
            assert!(is_client, "request before authentication");
        }
        while let Some(output) = sessions.poll_output() {
            let is_authenticated = matches!(output, Output::Authenticated { .. });
            assert!(is_client || !is_authenticated, "authenticated without a password check");
        }
    }
});
