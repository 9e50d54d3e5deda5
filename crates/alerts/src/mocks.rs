//! Sample data and loopback servers for the tests.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::thread::JoinHandle;

use status::problems::{Kind, Level, Problem, Subject};

use crate::ledger::News;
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
        says: Some("<!channel> übel".into()),
        now: None,
        help: "Fix it.".into(),
        command: Some(format!("crm resource cleanup {subject}")),
        away: Vec::new(),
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
        content: Content::News(News { begun, ..News::default() }),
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
pub fn answer_http(stream: impl Read + Write, status: &str) -> io::Result<(String, String)> {
    let (mut stream, mut head) = (BufReader::new(stream), String::new());
    while stream.read_line(&mut head)? > 2 {}
    let length = head.lines().find_map(|line| line.strip_prefix("Content-Length: ")?.parse().ok());
    let mut body = String::new();
    stream.by_ref().take(length.unwrap_or(0)).read_to_string(&mut body)?;
    write!(stream.get_mut(), "HTTP/1.1 {status}\r\nContent-Length: 0\r\n\r\n")?;
    stream.get_mut().flush()?;
    Ok((head, body))
}

/// An SMTP server without TLS. Returns all lines that it received.
pub fn answer_smtp(stream: TcpStream, rcpt_reply: &str) -> String {
    let reply = |text: &str| drop(write!(&stream, "{text}\r\n"));
    let (mut received, mut is_data) = (String::new(), false);
    reply("220 mock");
    for line in BufReader::new(&stream).lines().map_while(Result::ok) {
        received += &format!("{line}\n");
        match (is_data, line.split(' ').next().unwrap_or("")) {
            (true, ".") => reply("250 queued"),
            (true, _) => continue,
            (false, "EHLO") => reply("250-mock\r\n250-8BITMIME\r\n250 AUTH PLAIN"),
            (false, "RCPT") => reply(rcpt_reply),
            (false, "DATA") => reply("354 continue"),
            (false, "QUIT") => reply("221 closing"),
            (false, _) => reply("250 OK"),
        }
        is_data = line == "DATA";
    }
    received
}
