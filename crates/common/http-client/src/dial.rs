//! Connects to a host with several addresses, some of which may be silent (RFC 8305).

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use tokio::net::TcpStream;
use tokio::task::JoinSet;

/// After this time the next address is tried, too.
const HEAD_START: Duration = Duration::from_millis(250);

/// Returns the first connection that succeeds, or else the last error.
pub async fn any(mut addresses: impl Iterator<Item = SocketAddr>) -> io::Result<TcpStream> {
    let (mut attempts, mut error) = (JoinSet::new(), io::Error::other("the host has no address"));
    loop {
        if let Some(address) = addresses.next() {
            attempts.spawn(TcpStream::connect(address));
        }
        match tokio::time::timeout(HEAD_START, attempts.join_next()).await {
            Ok(Some(ended)) => match ended? {
                Ok(stream) => return Ok(stream),
                Err(failure) => error = failure,
            },
            Ok(None) => return Err(error),
            Err(_) => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpSocket;

    use super::*;

    #[tokio::test]
    async fn silent_and_closed_addresses_do_not_block_the_next_one() {
        let sockets = [(); 3].map(|()| {
            let socket = TcpSocket::new_v4().unwrap();
            socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
            socket
        });
        let addresses = sockets.each_ref().map(|it| it.local_addr().unwrap());
        let [silent, _closed, open] = sockets;
        let _listeners = (silent.listen(0).unwrap(), open.listen(8).unwrap());
        // A listener with a full queue drops further requests.
        let _queued = TcpStream::connect(addresses[0]).await.unwrap();
        let stream = tokio::time::timeout(Duration::from_secs(60), any(addresses.into_iter()));
        assert_eq!(stream.await.unwrap().unwrap().peer_addr().unwrap(), addresses[2]);
        let error = any([addresses[1]].into_iter()).await.unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::ConnectionRefused);
    }
}
