//! Accepts connections, limits their number, and closes those that make no progress.

use std::collections::HashMap;
use std::convert::Infallible;
use std::io;
use std::net::IpAddr;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll};
use std::time::Duration;

use axum::Router;
use axum::extract::Request;
use base::warning;
use hyper::body::Incoming;
use hyper_util::rt::{TokioExecutor, TokioIo};
use hyper_util::server::conn::auto::Builder;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{Instant, sleep, sleep_until, timeout};
use tokio_rustls::TlsAcceptor;
use tower::ServiceExt;

use crate::auth::Peer;
use crate::auth::sessions::network_of;

/// A connection is closed if no handler runs for it and nothing was sent for this time. That covers
/// slow handshakes, slow headers, idle connections and clients that do not read.
const STALL_TIMEOUT: Duration = Duration::from_secs(30);
pub const HEADERS_MAX: u32 = 32 << 10;
/// The limit on HTTP/2 streams per connection. Each browser tab keeps one open for its events.
const STREAMS_MAX: u32 = 128;
/// The first byte that a TLS client sends.
const TLS_HANDSHAKE: u8 = 0x16;
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

/// What a port serves.
pub struct Port {
    /// For connections without TLS.
    pub plain: Router,
    pub tls: Option<(TlsAcceptor, Router)>,
    pub slots: Slots,
}

/// Counts open connections.
#[derive(Clone)]
pub struct Slots {
    total_max: usize,
    per_address_max: usize,
    open: Arc<Mutex<HashMap<IpAddr, usize>>>,
}

/// Counts one connection from this network until it is dropped.
struct Slot(Slots, IpAddr);

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Slots {
    pub fn new(total_max: usize, per_address_max: usize) -> Slots {
        Slots { total_max, per_address_max, open: Arc::default() }
    }

    fn take(&self, address: IpAddr) -> Option<Slot> {
        let (mut open, network) = (lock(&self.open), network_of(address));
        if open.values().sum::<usize>() >= self.total_max
            || open.get(&network).is_some_and(|count| *count >= self.per_address_max)
        {
            return None;
        }
        *open.entry(network).or_default() += 1;
        Some(Slot(self.clone(), network))
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        let mut open = lock(&self.0.open);
        if let Some(count) = open.remove(&self.1).filter(|count| *count > 1) {
            open.insert(self.1, count - 1);
        }
    }
}

pub async fn accept(listener: TcpListener, port: Arc<Port>) -> Infallible {
    let mut next_warning = Instant::now();
    loop {
        let problem = match listener.accept().await {
            Ok((socket, peer)) => {
                let address = peer.ip().to_canonical();
                if let Some(slot) = port.slots.take(address) {
                    tokio::spawn(connection(socket, Peer(address), port.clone(), slot));
                    continue;
                }
                let Slots { total_max, per_address_max, .. } = &port.slots;
                format!(
                    "too many connections; closed one from {address}. The limits are {total_max} \
                     in total and {per_address_max} per client; `ss -tn` lists the connections"
                )
            }
            Err(error) => {
                sleep(Duration::from_millis(100)).await;
                error.to_string()
            }
        };
        if Instant::now() >= next_warning {
            warning!("Cannot accept a connection: {problem}");
            next_warning = Instant::now() + WARNING_INTERVAL;
        }
    }
}

struct Progress {
    last: Instant,
    running_handlers: usize,
}

/// Counts a handler as running until it is dropped.
struct Running(Arc<Mutex<Progress>>);

impl Drop for Running {
    fn drop(&mut self) {
        let mut progress = lock(&self.0);
        progress.running_handlers -= 1;
        progress.last = Instant::now();
    }
}

async fn connection(socket: TcpStream, peer: Peer, port: Arc<Port>, _slot: Slot) {
    let mut first = [0];
    let Ok(Ok(1)) = timeout(STALL_TIMEOUT, socket.peek(&mut first)).await else { return };
    // Disable Nagle's algorithm, so that events are sent at once. If this fails, they are only
    // delayed.
    let _ = socket.set_nodelay(true);
    let progress = Arc::new(Mutex::new(Progress { last: Instant::now(), running_handlers: 0 }));
    let socket = Watched { socket, progress: progress.clone() };
    let work = async {
        match &port.tls {
            Some((acceptor, router)) if first == [TLS_HANDSHAKE] => {
                if let Ok(socket) = acceptor.accept(socket).await {
                    serve(socket, router, peer, &progress).await;
                }
            }
            _ => serve(socket, &port.plain, peer, &progress).await,
        }
    };
    tokio::select! {
        () = work => {}
        () = stalled(&progress) => {}
    }
}

/// Returns once the connection has made no progress for [`STALL_TIMEOUT`].
async fn stalled(progress: &Mutex<Progress>) {
    loop {
        let now = Instant::now();
        let deadline = match &*lock(progress) {
            Progress { running_handlers: 0, last } => *last + STALL_TIMEOUT,
            _ => now + STALL_TIMEOUT,
        };
        if deadline <= now {
            return;
        }
        sleep_until(deadline).await;
    }
}

async fn serve<Socket>(socket: Socket, router: &Router, peer: Peer, progress: &Arc<Mutex<Progress>>)
where
    Socket: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    let (router, progress) = (router.clone(), progress.clone());
    let service = hyper::service::service_fn(move |mut request: Request<Incoming>| {
        request.extensions_mut().insert(peer);
        lock(&progress).running_handlers += 1;
        let (running, response) = (Running(progress.clone()), router.clone().oneshot(request));
        async move {
            let _running = running;
            response.await
        }
    });
    let mut builder = Builder::new(TokioExecutor::new());
    builder.http1().max_buf_size(HEADERS_MAX as usize);
    builder.http2().max_header_list_size(HEADERS_MAX).max_concurrent_streams(STREAMS_MAX);
    // Errors are the client's: it disconnected or sent invalid HTTP.
    let _ = builder.serve_connection(TokioIo::new(socket), service).await;
}

/// A socket that records when it last sent something.
struct Watched {
    socket: TcpStream,
    progress: Arc<Mutex<Progress>>,
}

impl AsyncRead for Watched {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_read(context, buffer)
    }
}

impl AsyncWrite for Watched {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.socket).poll_write(context, bytes);
        if written.is_ready() {
            lock(&self.progress).last = Instant::now();
        }
        written
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_shutdown(context)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_address_cannot_take_all_slots() {
        let slots = Slots::new(3, 2);
        let take = |last: u8| slots.take([10, 0, 0, last].into());
        let taken = [take(1), take(1), take(1), take(2), take(3)];
        assert_eq!(taken.each_ref().map(Option::is_some), [true, true, false, true, false]);
        drop(taken);
        assert!(lock(&slots.open).is_empty());
    }
}
