//! Authenticates requests and decides their role.
//!
//! Handlers use three axum extractors: [`Caller`], [`Auth`] and [`Peer`]. The server rejects a
//! request without a valid session or token unless its route is in [`PUBLIC`]. It also rejects
//! cross-site requests other than GET and HEAD, and ends an event stream when its session or token
//! ends.
//!
//! A "token" is an API token here. A "wall screen" is an unattended, read-only browser display that
//! logs in with a token instead of a password.

mod caller;
mod error;
pub(crate) mod protocol;
pub(crate) mod registry;
mod role;
pub(crate) mod sessions;
mod shared;
mod token;

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use axum::http::{HeaderMap, Method, header};
use axum::response::{IntoResponseParts, ResponseParts};
use base::{notice, warning};
use jiff::Timestamp;
use pacemaker_client::account;
use xml::Element;

pub use caller::{Account, Caller, CallerKind};
pub use error::AuthError;
use protocol::{FIELD_MAX, Login, PasswordResult, Request};
pub use registry::{IssuedToken, NewToken, TokenInfo};
pub use role::Role;
use sessions::{LoginLimit, SessionId, Sessions};
use shared::Shared;
use token::{Claims, SignedLogin};
pub use token::{LIFETIME_MAX, TokenKey, parse_lifetime};

/// The routes that need no session or token. A final `*` matches any suffix. GET includes HEAD.
pub const PUBLIC: &[(Method, &str)] = &[
    (Method::GET, "/login"),
    (Method::POST, "/login"),
    // Exchanges the token of a wall screen's link, `/login#token=TOKEN`, for a cookie.
    (Method::POST, "/login/token"),
    (Method::POST, "/logout"),
    (Method::GET, "/assets/*"),
    (Method::GET, "/favicon.ico"),
    (Method::GET, "/api/errors"),
    (Method::GET, "/api/v1/openapi.json"),
];

const COOKIE: &str = "__Host-quorate";
/// How long a user's groups and the state of the account are cached.
const GROUPS_TIMEOUT: Duration = Duration::from_secs(5);
/// The page must work while `pacemaker-attrd` hangs.
const SHARE_TIMEOUT: Duration = Duration::from_secs(1);
/// How long the CIB that [`Auth::observe`] receives may lag behind a change of the token list.
const SNAPSHOT_DELAY_MAX: Duration = Duration::from_secs(10);

/// An extractor: the client's address.
#[derive(Clone, Copy, Debug)]
pub struct Peer(pub IpAddr);

/// A `Set-Cookie` header. Return it with a response: `(cookie, Redirect::to("/"))`.
#[must_use]
pub struct SetCookie(String);

impl SetCookie {
    fn new(value: &str, max_age_s: Option<i64>) -> SetCookie {
        let max_age = max_age_s.map(|seconds| format!("; Max-Age={seconds}")).unwrap_or_default();
        SetCookie(format!("{COOKIE}={value}; Path=/; Secure; HttpOnly; SameSite=Strict{max_age}"))
    }
}

impl IntoResponseParts for SetCookie {
    type Error = <[(header::HeaderName, String); 1] as IntoResponseParts>::Error;

    fn into_response_parts(self, parts: ResponseParts) -> Result<ResponseParts, Self::Error> {
        [(header::SET_COOKIE, self.0)].into_response_parts(parts)
    }
}

/// The session cookie or token that a request carries. It is not verified yet.
#[derive(Clone)]
pub enum Credential {
    Session(String),
    /// A wall screen's cookie is its token, so that the screen survives a restart of the server.
    TokenCookie(String),
    Bearer(String),
}

impl Credential {
    /// A bearer token takes precedence over the cookie, even if it is invalid. Other schemes in
    /// `Authorization` are for a proxy.
    pub fn of(headers: &HeaderMap) -> Option<Credential> {
        let value =
            headers.get(header::AUTHORIZATION).map(|it| String::from_utf8_lossy(it.as_bytes()));
        let words = value.as_deref().map(|value| value.split_once(' ').unwrap_or((value, "")));
        if let Some((_, token)) = words.filter(|(scheme, _)| scheme.eq_ignore_ascii_case("bearer"))
        {
            return Some(Credential::Bearer(token.trim().into()));
        }
        // Other programs on the same host may set cookies that are not ASCII.
        let lines = headers.get_all(header::COOKIE).into_iter();
        let mut cookies = lines.flat_map(|line| line.as_bytes().split(|byte| *byte == b';'));
        let value = cookies.find_map(|cookie| {
            str::from_utf8(cookie).ok()?.trim().strip_prefix(COOKIE)?.strip_prefix('=')
        })?;
        Some(if value.starts_with(token::PREFIX) {
            Credential::TokenCookie(value.to_owned())
        } else {
            Credential::Session(value.to_owned())
        })
    }
}

struct KnownUser {
    groups: Vec<String>,
    /// Whether PAM has rejected the account, for example because it has expired.
    is_disabled: bool,
    looked_up: Instant,
    /// Cached until the configuration or the groups change.
    role: Option<Role>,
}

#[derive(Default)]
struct State {
    key: Option<TokenKey>,
    /// The latest CIB of this node, without its status. Until there is one, tokens are rejected
    /// and users can only read.
    cib: Option<Element>,
    /// Until this time, CIBs older than `cib` are ignored. See [`Auth::change_tokens`].
    ahead_until: Option<Instant>,
    sessions: Sessions,
    limit: LoginLimit,
    users: HashMap<String, KnownUser>,
}

/// An extractor: the sessions and tokens of this process.
#[derive(Clone, Default)]
pub struct Auth(Arc<Mutex<State>>);

impl Auth {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn set_key(&self, key: TokenKey) {
        self.state().key = Some(key);
    }

    /// Updates the ACLs and the token list from an unfiltered CIB. Cheap if only the status
    /// changed.
    pub fn observe(&self, cib: &Element) {
        let mut state = self.state();
        let is_known = state.cib.as_ref().is_some_and(|known| {
            let is_ahead = state.ahead_until.is_some_and(|until| Instant::now() < until);
            if is_ahead && registry::version(cib) < registry::version(known) {
                return true;
            }
            registry::version(known) == registry::version(cib)
                && known.at(&["configuration", "crm_config"])
                    == cib.at(&["configuration", "crm_config"])
                && known.at(&["configuration", "acls"]) == cib.at(&["configuration", "acls"])
        });
        if !is_known {
            let mut cib = cib.clone();
            let is_status =
                |node: &xml::Node| matches!(node, xml::Node::Element(e) if e.name() == "status");
            cib.nodes_mut().retain(|node| !is_status(node));
            state.cib = Some(cib);
            state.users.values_mut().for_each(|user| user.role = None);
        }
    }

    /// Checks a password and starts a session.
    ///
    /// # Errors
    /// `WrongPassword`, `Disabled`, `TooManyLogins` or `LoginUnavailable`.
    pub async fn login(
        &self,
        Peer(address): Peer,
        user: &str,
        password: &str,
    ) -> Result<SetCookie, AuthError> {
        let started = Instant::now();
        let too_many =
            |wait: Duration| AuthError::TooManyLogins { retry_after_s: wait.as_secs() + 1 };
        self.state().limit.start(started, address).map_err(too_many)?;
        if [user, password].iter().any(|field| field.is_empty() || field.len() > FIELD_MAX) {
            return Err(AuthError::WrongPassword);
        }
        let login = Login { user: user.to_owned(), password: password.to_owned(), address };
        let verdict = protocol::call(&Request::Login(login)).await.unwrap_or_else(|error| {
            PasswordResult::Unavailable(format!("quorate-web-auth does not respond ({error})"))
        });
        match verdict {
            PasswordResult::Accepted(user) => {
                notice!("Accepted the login of {user} from {address}");
                let at = Timestamp::now().as_second();
                let login = SignedLogin { user, at, random: token::random::<32>()? };
                let cookie = {
                    let mut state = self.state();
                    let no_key = || AuthError::LoginUnavailable("the server has no key yet".into());
                    let cookie = state.key.as_ref().ok_or_else(no_key)?.sign_session(&login);
                    state.limit.record_success(started, address);
                    state.users.remove(&login.user);
                    state.sessions.start(
                        Instant::now(),
                        SessionId::of_cookie(&cookie),
                        &login.user,
                    );
                    cookie
                };
                drop(
                    tokio::time::timeout(SHARE_TIMEOUT, self.share(&cookie, Shared::Used(at)))
                        .await,
                );
                Ok(SetCookie::new(&cookie, None))
            }
            PasswordResult::Rejected(reason) => {
                notice!("Rejected a login from {address}: {reason}");
                Err(AuthError::WrongPassword)
            }
            PasswordResult::Disabled(reason) => {
                notice!("Rejected a login from {address}: {reason}");
                Err(AuthError::Disabled(reason))
            }
            PasswordResult::Unavailable(reason) => {
                warning!(
                    "Cannot check a login from {address}: {reason}. See `systemctl status \
                     quorate-web-auth`"
                );
                Err(AuthError::LoginUnavailable(reason))
            }
        }
    }

    /// Ends the session of the request with these headers, if it has one.
    pub async fn logout(&self, headers: &HeaderMap) -> SetCookie {
        if let Some(Credential::Session(cookie)) = Credential::of(headers)
            && self.signed_login(&cookie).is_some()
        {
            self.state().sessions.end(Instant::now(), SessionId::of_cookie(&cookie));
            drop(tokio::time::timeout(SHARE_TIMEOUT, self.share(&cookie, Shared::Ended)).await);
        }
        SetCookie::new("", Some(0))
    }

    fn signed_login(&self, cookie: &str) -> Option<SignedLogin> {
        self.state().key.as_ref()?.verify_session(cookie)
    }

    /// Passes the state of a session to the other nodes, in the background.
    fn share(&self, cookie: &str, state: Shared) -> tokio::task::JoinHandle<Option<()>> {
        let cib = self.state().cib.clone().unwrap_or_default();
        let members = cib.at(&["configuration", "nodes"]).into_iter().flat_map(Element::children);
        let members = members.filter(|it| it.get("type") != Some("remote"));
        let nodes = Vec::from_iter(members.filter_map(|it| it.get("uname")).map(str::to_owned));
        let id = SessionId::of_cookie(cookie);
        tokio::task::spawn_blocking(move || shared::write(id, state, &nodes))
    }

    /// The user of a session that began on any node, and has not ended.
    async fn session_user(&self, cookie: &str) -> Option<String> {
        let (login, id) = (self.signed_login(cookie)?, SessionId::of_cookie(cookie));
        if self.state().sessions.begins_read(Instant::now(), id) {
            let read = tokio::task::spawn_blocking(move || shared::read(id));
            let shared =
                tokio::time::timeout(SHARE_TIMEOUT, read).await.ok().and_then(|it| it.ok()?);
            let since = |at: i64| {
                Duration::from_secs(
                    Timestamp::now().as_second().saturating_sub(at).try_into().unwrap_or(0),
                )
            };
            let sessions = &mut self.state().sessions;
            match shared {
                Some(Shared::Used(at)) => {
                    sessions.adopt(Instant::now(), id, &login.user, since(login.at), since(at))
                }
                Some(Shared::Ended) => sessions.end(Instant::now(), id),
                None => {}
            }
        }
        self.state().sessions.user(Instant::now(), id).map(str::to_owned)
    }

    /// Exchanges a wall screen's token for a cookie.
    ///
    /// # Errors
    /// `InvalidToken`; `Invalid` if the token's role is not `read`.
    pub fn exchange_token(&self, token: &str) -> Result<SetCookie, AuthError> {
        let claims = self.claims(token)?;
        if claims.role != Role::Read {
            let text = "To open the page, a token must have the role `read`.";
            return Err(AuthError::Invalid(text.into()));
        }
        Ok(SetCookie::new(token, Some(claims.expires - Timestamp::now().as_second())))
    }

    /// Creates a token. The caller's ACLs apply to it.
    ///
    /// # Errors
    /// `Needs`, `Invalid`, `TokenExists` or `Cluster`.
    pub async fn add_token(
        &self,
        caller: &Caller,
        new: NewToken,
    ) -> Result<IssuedToken, AuthError> {
        caller.require(Role::Administer)?;
        let key = self.state().key.clone().ok_or(AuthError::InvalidToken)?;
        let caller = caller.clone();
        let by = match caller.kind {
            CallerKind::User => caller.name.clone(),
            CallerKind::Token => format!("token:{}", caller.name),
        };
        self.change_tokens(move || registry::add(&key, &new, &by, caller.acting_user())).await
    }

    /// The tokens by name, including expired ones.
    ///
    /// # Errors
    /// `Needs`.
    pub fn list_tokens(&self, caller: &Caller) -> Result<Vec<TokenInfo>, AuthError> {
        caller.require(Role::Administer)?;
        Ok(self.state().cib.as_ref().map(registry::list).unwrap_or_default())
    }

    /// # Errors
    /// `Needs`, `UnknownToken` or `Cluster`.
    pub async fn remove_token(&self, caller: &Caller, name: &str) -> Result<(), AuthError> {
        caller.require(Role::Administer)?;
        let (caller, name) = (caller.clone(), name.to_owned());
        self.change_tokens(move || registry::remove(&name, caller.acting_user())).await
    }

    /// Changes the token list in the CIB. Then reads the CIB again, so that this process applies
    /// the change before the caller gets a response.
    async fn change_tokens<T: Send + 'static>(
        &self,
        change: impl FnOnce() -> Result<T, AuthError> + Send + 'static,
    ) -> Result<T, AuthError> {
        let auth = self.clone();
        let work = tokio::task::spawn_blocking(move || {
            let result = change()?;
            if let Ok(cib) = registry::read_cib() {
                // A snapshot from before the change must not bring back a removed token.
                auth.state().ahead_until = Some(Instant::now() + SNAPSHOT_DELAY_MAX);
                auth.observe(&cib);
            }
            Ok(result)
        });
        work.await.map_err(|error| AuthError::Cluster(error.to_string()))?
    }

    /// Records a request, which keeps its session from ending as idle.
    pub fn touch(&self, credential: &Credential) {
        let Credential::Session(cookie) = credential else { return };
        let is_due = self.state().sessions.touch(Instant::now(), SessionId::of_cookie(cookie));
        if is_due {
            drop(self.share(cookie, Shared::Used(Timestamp::now().as_second())));
        }
    }

    /// Verifies a credential, and returns its user or token with the current role.
    ///
    /// # Errors
    /// `SessionEnded` or `InvalidToken`.
    pub async fn caller(&self, credential: &Credential) -> Result<Caller, AuthError> {
        let (token, highest) = match credential {
            Credential::Session(cookie) => {
                let name = self.session_user(cookie).await.ok_or(AuthError::SessionEnded)?;
                let (account, role) =
                    self.haclient_member(&name).await.ok_or(AuthError::SessionEnded)?;
                return Ok(Caller { kind: CallerKind::User, name, role, account: Some(account) });
            }
            Credential::TokenCookie(token) => (token, Role::Read),
            Credential::Bearer(token) => (token, Role::Administer),
        };
        let Claims { name, role, user, .. } = self.claims(token)?;
        let mut caller =
            Caller { kind: CallerKind::Token, name, role: role.min(highest), account: None };
        if let Some(user) = user {
            let (account, role) =
                self.haclient_member(&user).await.ok_or(AuthError::InvalidToken)?;
            caller.role = caller.role.min(role);
            caller.account = Some(account);
        }
        Ok(caller)
    }

    /// The content of a token that is correctly signed, has not expired and was not removed.
    fn claims(&self, token: &str) -> Result<Claims, AuthError> {
        let state = self.state();
        let is_accepted = |claims: &Claims| {
            state.cib.as_ref().is_some_and(|cib| registry::accepts(cib, claims, Timestamp::now()))
        };
        let claims = state.key.as_ref().and_then(|key| key.verify(token));
        claims.filter(is_accepted).ok_or(AuthError::InvalidToken)
    }

    /// A user's account and role; `None` unless the user is in `haclient` and not disabled.
    async fn haclient_member(&self, name: &str) -> Option<(Account, Role)> {
        let is_fresh = |user: &KnownUser| user.looked_up.elapsed() < GROUPS_TIMEOUT;
        if !self.state().users.get(name).is_some_and(is_fresh) {
            // The user database may be on the network.
            let user = name.to_owned();
            let lookup = tokio::task::spawn_blocking(move || account::groups_of_user(&user));
            let groups = lookup.await.ok()?;
            let verdict = protocol::call(&Request::Account(name.to_owned())).await;
            let users = &mut self.state().users;
            let role = users.get(name).filter(|old| old.groups == groups).and_then(|old| old.role);
            let is_disabled = match verdict {
                Ok(PasswordResult::Accepted(_)) => false,
                Ok(PasswordResult::Rejected(_) | PasswordResult::Disabled(_)) => true,
                // A restart of the service must not end all sessions.
                Ok(PasswordResult::Unavailable(_)) | Err(_) => {
                    users.get(name).is_some_and(|old| old.is_disabled)
                }
            };
            users.insert(
                name.to_owned(),
                KnownUser { groups, is_disabled, looked_up: Instant::now(), role },
            );
        }
        let State { cib, users, .. } = &mut *self.state();
        let KnownUser { groups, role, is_disabled, .. } = users.get_mut(name)?;
        if *is_disabled || !groups.iter().any(|group| group == account::DAEMON_GROUP) {
            return None;
        }
        let role = *role.get_or_insert_with(|| {
            cib.as_ref().map_or(Role::Read, |cib| Role::of_user(cib, name, groups))
        });
        Some((Account { name: name.to_owned(), groups: groups.clone() }, role))
    }
}

impl<S: Sync> FromRequestParts<S> for Auth {
    type Rejection = AuthError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Auth, AuthError> {
        parts.extensions.get().cloned().ok_or(AuthError::NoCredential)
    }
}

impl<S: Sync> FromRequestParts<S> for Peer {
    type Rejection = AuthError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Peer, AuthError> {
        parts.extensions.get().copied().ok_or(AuthError::NoCredential)
    }
}
