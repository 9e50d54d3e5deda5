//! Sample data and loopback servers for the tests.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;
use std::thread::JoinHandle;

use base64::prelude::{BASE64_STANDARD, Engine};
use rustls::pki_types::PrivatePkcs8KeyDer;
use rustls::{ServerConfig, ServerConnection, StreamOwned};
use status::alerts::ledger::ProblemChanges;
use status::problems::{Kind, Level, Problem, Subject};

use crate::message::{Content, Message};
use crate::settings::Settings;

pub fn settings(pairs: &[(&str, &str)]) -> Settings {
    pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
}

pub fn problem(level: Level, kind: Kind, subject: &str) -> Problem {
    Problem {
        id: format!("{}:{subject}", kind.word()),
        level,
        kind,
        subject: Subject::Resource(subject.into()),
        since: Some(1),
        text: format!("{subject} has a problem."),
        // An exit reason with a chat mention and a non-ASCII letter.
        reason: Some("<!channel> übel".into()),
        now: None,
        help: "Fix it.".into(),
        command: Some(format!("crm resource cleanup {subject}")),
        ..Problem::note(kind, "")
    }
}

pub fn message() -> Message {
    let begun = vec![problem(Level::Act, Kind::ResourceStopped, "web")];
    Message {
        cluster: "shop".into(),
        node: "n1".into(),
        quorate: true,
        at: events::At(64_000),
        link: None,
        content: Content::ProblemChanges(ProblemChanges { begun, ..ProblemChanges::default() }),
    }
}

/// Accepts one connection on a free port.
pub fn serve<T: Send + 'static>(
    answer: impl FnOnce(TcpStream) -> T + Send + 'static,
) -> (u16, JoinHandle<T>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    (port, std::thread::spawn(move || answer(listener.accept().unwrap().0)))
}

/// Returns the head and the body of the request.
pub fn answer_http(
    stream: impl Read + Write,
    status: &str,
    reply: &str,
) -> io::Result<(String, String)> {
    let (mut stream, mut head) = (BufReader::new(stream), String::new());
    // The head ends with an empty line, which is two bytes long.
    while stream.read_line(&mut head)? > 2 {}
    let length = head.lines().find_map(|line| line.strip_prefix("Content-Length: ")?.parse().ok());
    let mut body = String::new();
    stream.by_ref().take(length.unwrap_or(0)).read_to_string(&mut body)?;
    write!(
        stream.get_mut(),
        "HTTP/1.1 {status}\r\nContent-Length: {}\r\n\r\n{reply}",
        reply.len()
    )?;
    stream.get_mut().flush()?;
    Ok((head, body))
}

/// The server's side of TLS, with a self-signed certificate for 127.0.0.1.
#[derive(Clone)]
pub struct TlsServer {
    config: Arc<ServerConfig>,
    file: Arc<tempfile::TempPath>,
}

impl TlsServer {
    /// `openssl req -x509` marks its certificates as those of an authority.
    pub fn new(is_authority: bool) -> TlsServer {
        let mut parameters = rcgen::CertificateParams::new(["127.0.0.1".to_owned()]).unwrap();
        if is_authority {
            parameters.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
        }
        let pair = rcgen::KeyPair::generate().unwrap();
        let key = PrivatePkcs8KeyDer::from(pair.serialize_der());
        let certificate = parameters.self_signed(&pair).unwrap().der().clone();
        let file = tempfile::NamedTempFile::new().unwrap().into_temp_path();
        let text = BASE64_STANDARD.encode(&certificate);
        std::fs::write(
            &file,
            format!("-----BEGIN CERTIFICATE-----\n{text}\n-----END CERTIFICATE-----\n"),
        )
        .unwrap();
        let builder = ServerConfig::builder_with_provider(http_client::provider());
        let builder = builder.with_safe_default_protocol_versions().unwrap().with_no_client_auth();
        let config = builder.with_single_cert(vec![certificate], key.into()).unwrap();
        TlsServer { config: Arc::new(config), file: file.into() }
    }

    /// The path of the certificate in PEM format.
    pub fn file(&self) -> &str {
        self.file.to_str().unwrap()
    }

    pub fn accept(&self, stream: TcpStream) -> impl Read + Write + use<> {
        StreamOwned::new(ServerConnection::new(self.config.clone()).unwrap(), stream)
    }
}

/// The part of an SMTP session before TLS starts.
pub fn offer_starttls(stream: TcpStream) -> TcpStream {
    let mut lines = BufReader::new(&stream).lines();
    for (reply, command) in [("220 mock", "EHLO"), ("250-mock\r\n250 STARTTLS", "STARTTLS")] {
        write!(&stream, "{reply}\r\n").unwrap();
        assert!(lines.next().unwrap().unwrap().starts_with(command));
    }
    write!(&stream, "220 go ahead\r\n").unwrap();
    stream
}

/// An SMTP server that does not offer STARTTLS. Returns all lines that it received.
pub fn answer_smtp(stream: impl Read + Write, greeting: &str, rcpt_reply: &str) -> String {
    let mut stream = BufReader::new(stream);
    let (mut received, mut is_data, mut reply) = (String::new(), false, greeting.to_owned());
    loop {
        let mut line = String::new();
        let sent = stream.get_mut().write_all(reply.as_bytes());
        if !matches!(sent.and_then(|()| stream.read_line(&mut line)), Ok(1..)) {
            return received;
        }
        let line = line.trim_end();
        received += &format!("{line}\n");
        let text = match (is_data, line.split(' ').next().unwrap_or("")) {
            (true, ".") => "250 queued",
            (true, _) => {
                reply.clear();
                continue;
            }
            (false, "EHLO") => "250-mock\r\n250-8BITMIME\r\n250 AUTH PLAIN",
            (false, "AUTH") => "235 accepted",
            (false, "RCPT") if line.contains("<ops@") => rcpt_reply,
            (false, "DATA") => "354 continue",
            (false, "QUIT") => "221 closing",
            (false, _) => "250 OK",
        };
        (reply, is_data) = (format!("{text}\r\n"), line == "DATA");
    }
}
