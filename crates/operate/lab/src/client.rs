//! An HTTP client outside the cluster. It requests the cluster's web page ten times a second to
//! measure downtime.

use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

/// How long one request may take before it counts as failed.
const TIMEOUT: Duration = Duration::from_millis(300);
/// Time from one request to the next.
const INTERVAL: Duration = Duration::from_millis(100);

/// The result of one request.
#[derive(Debug, Clone)]
pub struct Sample {
    /// When the request completed or failed.
    pub at: Instant,
    /// The page's text, if there was an answer.
    pub page: Option<String>,
}

/// Requests `/` and returns the body of a successful response.
pub fn get(address: Ipv4Addr, port: u16) -> io::Result<String> {
    get_within(address, port, TIMEOUT)
}

fn get_within(address: Ipv4Addr, port: u16, timeout: Duration) -> io::Result<String> {
    let target = SocketAddr::from((address, port));
    let mut stream = TcpStream::connect_timeout(&target, timeout)?;
    stream.set_read_timeout(Some(timeout))?;
    stream.set_write_timeout(Some(timeout))?;
    write!(stream, "GET / HTTP/1.0\r\nHost: {address}\r\nConnection: close\r\n\r\n")?;
    let mut answer = String::new();
    stream.take(64 * 1024).read_to_string(&mut answer)?;
    let (head, body) = answer
        .split_once("\r\n\r\n")
        .ok_or_else(|| io::Error::other("the HTTP response has no body"))?;
    if head.split_whitespace().nth(1) != Some("200") {
        let status = head.lines().next().unwrap_or("");
        return Err(io::Error::other(format!("the HTTP response is `{status}`, not 200")));
    }
    Ok(body.to_owned())
}

/// Sends requests in the background until dropped.
#[derive(Debug)]
pub struct Client {
    samples: Arc<Mutex<Vec<Sample>>>,
    stop: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

impl Client {
    pub fn start(address: Ipv4Addr, port: u16) -> Client {
        Client::with_pace(address, port, INTERVAL, TIMEOUT)
    }

    /// With another time between two requests, and another limit for each.
    pub fn with_pace(
        address: Ipv4Addr,
        port: u16,
        interval: Duration,
        timeout: Duration,
    ) -> Client {
        let samples = Arc::new(Mutex::new(Vec::new()));
        let stop = Arc::new(AtomicBool::new(false));
        let (thread_samples, flag) = (Arc::clone(&samples), Arc::clone(&stop));
        let thread = std::thread::spawn(move || {
            while !flag.load(Ordering::Relaxed) {
                let begun = Instant::now();
                let page = get_within(address, port, timeout).ok();
                let sample = Sample { at: Instant::now(), page };
                if let Ok(mut samples) = thread_samples.lock() {
                    samples.push(sample);
                }
                std::thread::sleep(interval.saturating_sub(begun.elapsed()));
            }
        });
        Client { samples, stop, thread: Some(thread) }
    }

    pub fn samples(&self) -> Vec<Sample> {
        self.with_samples(<[Sample]>::to_vec)
    }

    /// Reads the samples without copying them. The next request waits meanwhile.
    pub fn with_samples<T>(&self, read: impl FnOnce(&[Sample]) -> T) -> T {
        read(&self.samples.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// The first successful request after the given time.
    pub fn first_good_after(&self, moment: Instant) -> Option<Sample> {
        self.samples().into_iter().find(|sample| sample.at > moment && sample.page.is_some())
    }

    /// The time from the last successful request before `moment` to the first successful one after
    /// the next failure. Zero if no request has failed since `moment`; `None` if either successful
    /// request is missing.
    pub fn outage_after(&self, moment: Instant) -> Option<Duration> {
        let samples = self.samples();
        let last_good = samples.iter().rfind(|s| s.at <= moment && s.page.is_some())?;
        let mut later = samples.iter().filter(|s| s.at > moment);
        let Some(failed) = later.find(|s| s.page.is_none()) else { return Some(Duration::ZERO) };
        let again = samples.iter().find(|s| s.at > failed.at && s.page.is_some())?;
        Some(again.at - last_good.at)
    }
}

impl Drop for Client {
    fn drop(&mut self) {
        self.stop.store(true, Ordering::Relaxed);
        if let Some(thread) = self.thread.take() {
            // The thread returns nothing, and a panic in it has already been printed.
            let _ = thread.join();
        }
    }
}
