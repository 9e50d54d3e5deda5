//! The requests of `quorate web` to its privileged service: one JSON request and one JSON reply per
//! connection.

use std::io;
use std::net::IpAddr;
use std::time::Duration;

use base::paths;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::UnixStream;

/// The longest user name and password, in bytes.
pub const FIELD_MAX: usize = 1024;
/// The service ends a password check after this time.
pub const LOGIN_TIMEOUT: Duration = Duration::from_secs(30);
const REPLY_MAX: u64 = 1 << 20;

#[derive(Serialize, Deserialize)]
pub enum Request {
    /// The reply is a [`PasswordResult`].
    Login(Login),
    /// Whether this user's account may still be used. The reply is a [`PasswordResult`].
    Account(String),
    /// The reply is `Result<Keys, String>`.
    Keys,
}

#[derive(Serialize, Deserialize)]
pub struct Login {
    pub user: String,
    pub password: String,
    pub address: IpAddr,
}

/// The answer to a request to check a password.
#[derive(Debug, Serialize, Deserialize)]
pub enum PasswordResult {
    /// The user's name as the user database spells it. ACLs refer to that spelling.
    Accepted(String),
    /// The reason, for the log.
    Rejected(String),
    /// The password is right, but the account may not be used. The reason, for the user.
    Disabled(String),
    /// Why the password could not be checked.
    Unavailable(String),
}

/// The secrets that the server needs. Neither the cluster key nor the key of the certificate
/// authority can be computed from them.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Keys {
    /// Signs and verifies API tokens.
    pub token_key: [u8; 32],
    /// Issued by the cluster's certificate authority.
    pub issued: Identity,
    /// The administrator's own certificate, or why its files cannot be read.
    pub custom: Option<Result<Identity, String>>,
}

/// A certificate chain and its private key, in PEM format.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Identity {
    pub chain: String,
    pub key: String,
}

/// Sends a request to the service.
///
/// # Errors
/// The service does not run, or does not reply in time.
pub async fn call<Reply: DeserializeOwned>(request: &Request) -> io::Result<Reply> {
    let exchange = async {
        let mut socket = UnixStream::connect(&paths::WEB_AUTH_SOCKET).await?;
        socket.write_all(&serde_json::to_vec(request)?).await?;
        socket.shutdown().await?;
        let mut reply = Vec::new();
        socket.take(REPLY_MAX).read_to_end(&mut reply).await?;
        Ok(serde_json::from_slice(&reply)?)
    };
    tokio::time::timeout(LOGIN_TIMEOUT + Duration::from_secs(5), exchange).await?
}
