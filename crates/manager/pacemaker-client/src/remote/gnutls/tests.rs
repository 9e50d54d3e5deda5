//! TLS tests with both ends in one process. Tests that need GnuTLS are skipped without it.

use super::*;
use crate::remote::key::Key;
use std::net::TcpListener;
use std::process::Command;
use std::time::{Duration, Instant};

fn pair() -> (TcpStream, TcpStream) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let client = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
    (client, listener.accept().unwrap().0)
}

/// Drives both handshakes until they complete or one fails.
fn run_handshake(a: &mut Session, b: &mut Session) -> io::Result<()> {
    let end = Instant::now() + needs::DEADLINE;
    let (mut a_done, mut b_done) = (false, false);
    while !(a_done && b_done) {
        assert!(Instant::now() < end, "the handshake does not end");
        for (session, done) in [(&mut *a, &mut a_done), (&mut *b, &mut b_done)] {
            if !*done {
                match session.handshake() {
                    Ok(()) => *done = true,
                    Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                    Err(error) => return Err(error),
                }
            }
        }
        std::thread::sleep(Duration::from_millis(1));
    }
    Ok(())
}

fn anonymous() -> (Session, Session) {
    let (client, server) = pair();
    let client =
        Session::new(Side::Client, client, &Credentials::anonymous_client().unwrap()).unwrap();
    let server =
        Session::new(Side::Server, server, &Credentials::anonymous_server(0).unwrap()).unwrap();
    (client, server)
}

/// GnuTLS reads the policy when it is loaded.
#[test]
fn the_policy_of_the_host_applies() {
    const VARIABLE: &str = "GNUTLS_SYSTEM_PRIORITY_FILE";
    if !needs::check(available().is_ok(), "GnuTLS") {
        return;
    }
    let Some(file) = std::env::var_os(VARIABLE) else {
        let folder = tempfile::tempdir().unwrap();
        for (name, priorities) in
            [("usable", "NORMAL"), ("unusable", "NORMAL:-CIPHER-ALL:+NULL:-MAC-ALL:+AEAD")]
        {
            let file = folder.path().join(name);
            std::fs::write(&file, format!("[priorities]\nSYSTEM = {priorities}\n")).unwrap();
            needs::run_again(|command| command.env(VARIABLE, &file));
        }
        return;
    };
    let connect = || {
        let (client, server) = pair();
        let mut client = Session::new(Side::Client, client, &Credentials::anonymous_client()?)?;
        let mut server = Session::new(Side::Server, server, &Credentials::anonymous_server(0)?)?;
        run_handshake(&mut client, &mut server)
    };
    assert_eq!(connect().is_ok(), std::path::Path::new(&file).ends_with("usable"));
}

#[test]
fn partial_writes_lose_no_data() {
    if !needs::check(available().is_ok(), "GnuTLS") {
        return;
    }
    let (mut client, mut server) = anonymous();
    run_handshake(&mut client, &mut server).unwrap();
    // Small socket buffers force writes to block.
    rustix::net::sockopt::set_socket_send_buffer_size(client.stream(), 16 * 1024).unwrap();
    rustix::net::sockopt::set_socket_recv_buffer_size(server.stream(), 16 * 1024).unwrap();
    let sent: Vec<u8> = (0..3_000_000_u32).map(|n| (n % 251) as u8).collect();
    let (mut at, mut got, mut blocked) = (0, Vec::new(), false);
    let mut buffer = vec![0; 10_000];
    while got.len() < sent.len() {
        while at < sent.len() {
            match client.write(&sent[at..]) {
                Ok(n) => at += n,
                Err(error) => {
                    assert_eq!(error.kind(), io::ErrorKind::WouldBlock);
                    blocked = true;
                    break;
                }
            }
        }
        match server.read(&mut buffer) {
            Ok(n) => got.extend_from_slice(&buffer[..n]),
            Err(error) => assert_eq!(error.kind(), io::ErrorKind::WouldBlock),
        }
    }
    assert!(got == sent, "the bytes changed on the way");
    assert!(blocked);
    client.bye();
    drop(client);
    loop {
        match server.read(&mut buffer) {
            Ok(n) => break assert_eq!(n, 0),
            Err(error) => assert_eq!(error.kind(), io::ErrorKind::WouldBlock),
        }
    }
}

#[test]
fn a_peer_without_tls_fails_the_handshake() {
    if !needs::check(available().is_ok(), "GnuTLS") {
        return;
    }
    let (mut client, server) = pair();
    let mut server =
        Session::new(Side::Server, server, &Credentials::anonymous_server(0).unwrap()).unwrap();
    assert_eq!(server.handshake().unwrap_err().kind(), io::ErrorKind::WouldBlock);
    assert!(!server.wants_write());
    io::Write::write_all(&mut client, &[0x55; 400]).unwrap();
    let end = Instant::now() + needs::DEADLINE;
    loop {
        match server.handshake() {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock && Instant::now() < end => {}
            Err(error) => break assert!(error.to_string().starts_with("TLS: "), "{error}"),
            Ok(()) => panic!("a handshake with noise"),
        }
    }
}

/// Creates a self-signed certificate and its key.
fn self_signed(directory: &std::path::Path, name: &str) -> Files {
    let path = |kind: &str| directory.join(format!("{name}.{kind}")).display().to_string();
    let (cert, key) = (path("pem"), path("key"));
    let made = Command::new("openssl")
        .args(["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"])
        .args(["-days", "2", "-subj", &format!("/CN={name}"), "-out", &cert, "-keyout", &key])
        .output()
        .unwrap();
    assert!(made.status.success(), "{}", String::from_utf8_lossy(&made.stderr));
    Files { ca: cert.clone(), cert, key, crl: None }
}

#[test]
fn only_certificates_signed_by_the_ca_are_accepted() {
    if !needs::check(available().is_ok(), "GnuTLS") || !needs::program("openssl") {
        return;
    }
    let temporary = tempfile::tempdir().unwrap();
    let directory = temporary.path().to_owned();
    let ours = self_signed(&directory, "ours");
    let theirs = self_signed(&directory, "theirs");
    let session = |side, stream, files: &Files| {
        Session::new(side, stream, &Credentials::certificate(files).unwrap()).unwrap()
    };
    for (other, fits) in [(&ours, true), (&theirs, false)] {
        let (client, server) = pair();
        let mut server = session(Side::Server, server, &ours);
        let mut client = session(Side::Client, client, other);
        assert_eq!(run_handshake(&mut client, &mut server).is_ok(), fits);
    }
    // A client without a certificate is rejected too.
    let (client, server) = pair();
    let mut server = session(Side::Server, server, &ours);
    let mut client =
        Session::new(Side::Client, client, &Credentials::anonymous_client().unwrap()).unwrap();
    assert!(run_handshake(&mut client, &mut server).is_err());
    let missing = Files { ca: "/nowhere/ca.pem".into(), ..ours };
    assert!(Credentials::certificate(&missing).unwrap_err().to_string().contains("/nowhere"));
}

#[test]
fn files_are_named_by_variables() {
    let get = |name: &str| match name {
        "CIB_ca_file" => Some("a".to_owned()),
        "CIB_cert_file" => Some("b".to_owned()),
        "CIB_key_file" => Some("c".to_owned()),
        "X_ca_file" => Some("d".to_owned()),
        _ => None,
    };
    let files = Files { ca: "a".into(), cert: "b".into(), key: "c".into(), crl: None };
    assert_eq!(Files::from_environment("CIB", get), Some(files));
    assert_eq!(Files::from_environment("X", get), None);
}

fn keyed(client_key: &[u8], server_key: &[u8]) -> (Session, Session) {
    let (client, server) = pair();
    let key = |bytes: &[u8]| Key::new(bytes.to_vec()).unwrap();
    let ours = Credentials::key_client(&key(client_key)).unwrap();
    let theirs = Credentials::key_server(&key(server_key), 0).unwrap();
    let client = Session::new(Side::Client, client, &ours).unwrap();
    (client, Session::new(Side::Server, server, &theirs).unwrap())
}

#[test]
fn only_the_right_key_is_accepted() {
    if !needs::check(available().is_ok(), "GnuTLS") {
        return;
    }
    // The shortest key, the size that the documentation uses, and the longest key.
    for key in [&b"k"[..], &[0; 4096], &[0xa5; 65_535]] {
        let (mut client, mut server) = keyed(key, key);
        run_handshake(&mut client, &mut server).unwrap();
        assert_eq!(client.write(b"hello").unwrap(), 5);
        let mut buffer = [0; 10];
        let end = Instant::now() + needs::DEADLINE;
        loop {
            match server.read(&mut buffer) {
                Ok(n) => break assert_eq!(&buffer[..n], b"hello"),
                Err(error) => assert!(error.kind() == io::ErrorKind::WouldBlock, "{error}"),
            }
            assert!(Instant::now() < end);
        }
    }
    // If the key is optional, a client may omit it, but a wrong key is rejected.
    for (client_key, fits) in [(Some("key"), true), (Some("no key"), false), (None, true)] {
        let (client, server) = pair();
        let key = |text: &str| Key::new(text.as_bytes().to_vec()).unwrap();
        let ours = match client_key {
            Some(text) => Credentials::key_client(&key(text)).unwrap(),
            None => Credentials::anonymous_client().unwrap(),
        };
        let theirs = Credentials::key_or_anonymous_server(&key("key"), 0).unwrap();
        let mut client = Session::new(Side::Client, client, &ours).unwrap();
        let mut server = Session::new(Side::Server, server, &theirs).unwrap();
        assert_eq!(run_handshake(&mut client, &mut server).is_ok(), fits, "{client_key:?}");
    }
    let (mut client, mut server) = keyed(b"one key", b"another key");
    assert!(run_handshake(&mut client, &mut server).is_err());
    // A server that requires the key rejects anonymous clients.
    let (client, server) = pair();
    let mut client =
        Session::new(Side::Client, client, &Credentials::anonymous_client().unwrap()).unwrap();
    let theirs = Credentials::key_server(&Key::new(b"key".to_vec()).unwrap(), 0).unwrap();
    let mut server = Session::new(Side::Server, server, &theirs).unwrap();
    assert!(run_handshake(&mut client, &mut server).is_err());
}
