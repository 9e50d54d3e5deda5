//! Asks for a page, and parses only the status line of the reply.
//!
//! Browsers accept many headers that an HTTP library rejects, so those must not fail a health check.
//!
//! Source: RFC 9112 §4; RFC 9110 §15.2.

use std::time::Duration;

use hyper::StatusCode;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader};

use crate::{Address, Outcome, REPLY_MAX, USER_AGENT};

/// How much of a line is kept. The status is within its first bytes.
const LINE_MAX: usize = 64;
/// How long to read the rest of the reply.
const REST_TIME: Duration = Duration::from_millis(100);

pub(crate) async fn ask(
    stream: impl AsyncRead + AsyncWrite + Unpin,
    to: &Address,
) -> Outcome<StatusCode> {
    let Address { path, authority, login, .. } = to;
    let login = login.as_ref().map(|it| format!("Authorization: {it}\r\n")).unwrap_or_default();
    let request = format!(
        "GET {path} HTTP/1.1\r\nHost: {authority}\r\nUser-Agent: {USER_AGENT}\r\n{login}\
         Connection: close\r\nAccept: */*\r\n\r\n"
    );
    let mut stream = BufReader::new(stream);
    stream.write_all(request.as_bytes()).await?;
    stream.flush().await?;
    let status = final_status(&mut stream).await?;
    // A server logs an error if its client leaves early.
    let (mut rest, mut sink) = (stream.take(REPLY_MAX as u64), tokio::io::sink());
    let _ = tokio::time::timeout(REST_TIME, tokio::io::copy(&mut rest, &mut sink)).await;
    Ok(status)
}

/// Skips interim replies, such as "103 Early Hints".
async fn final_status(reply: &mut (impl AsyncRead + Unpin)) -> Outcome<StatusCode> {
    loop {
        let line = next_line(reply).await?;
        if line.is_empty() {
            continue;
        }
        let status = parse(&line).ok_or("the reply has no valid HTTP status line")?;
        if !status.is_informational() || status == StatusCode::SWITCHING_PROTOCOLS {
            return Ok(status);
        }
        while !next_line(reply).await?.is_empty() {}
    }
}

/// The beginning of the next line, without the line break.
async fn next_line(reply: &mut (impl AsyncRead + Unpin)) -> Outcome<Vec<u8>> {
    let mut line = Vec::new();
    loop {
        match reply.read_u8().await {
            Ok(b'\n') => return Ok(line),
            Ok(byte) if byte != b'\r' && line.len() < LINE_MAX => line.push(byte),
            Ok(_) => {}
            Err(error) if error.kind() != std::io::ErrorKind::UnexpectedEof => {
                return Err(error.into());
            }
            Err(_) if line.is_empty() => return Err("the connection closed before a reply".into()),
            Err(_) => return Ok(line),
        }
    }
}

fn parse(line: &[u8]) -> Option<StatusCode> {
    let mut words = line.split(u8::is_ascii_whitespace).filter(|it| !it.is_empty());
    words.next().filter(|version| version.starts_with(b"HTTP/"))?;
    StatusCode::from_bytes(words.next()?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn only_the_final_status_line_counts() {
        let long = "x".repeat(1 << 20);
        let hints = format!("HTTP/1.1 103 Early Hints\r\nLink: {long}\r\n \r\n a\r\n\r\n");
        for (reply, expected) in [
            ("HTTP/1.1 200 OK\r\nPolicy: a;\n    b\r\n\r\n", Some(200)),
            ("HTTP/1.0 204\n", Some(204)),
            ("\r\nHTTP/1.1  302  Gefunden \u{fc}", Some(302)),
            (&format!("HTTP/1.1 200 {long}\r\n"), Some(200)),
            (&format!("HTTP/1.1 100 Continue\n\n{hints}HTTP/1.1 200 OK\r\n"), Some(200)),
            (&format!("{hints}HTTP/1.1 503 Busy\r\n"), Some(503)),
            ("HTTP/1.1 101 Switching Protocols\r\n\r\nHTTP/1.1 200 OK\r\n", Some(101)),
            ("HTTP/1.1 103 Early Hints\r\nHTTP/1.1 200 OK\r\n\r\n", None),
            (&hints, None),
            ("", None),
            ("HTTP/1.1 20", None),
            ("HTTP/1.1 2000 OK\r\n", None),
            ("SSH-2.0 200\r\n", None),
        ] {
            let status = final_status(&mut reply.as_bytes()).await.ok();
            assert_eq!(status.map(|it| it.as_u16()), expected, "{reply:.60}");
        }
    }
}
