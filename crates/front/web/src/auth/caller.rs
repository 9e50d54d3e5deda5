//! The authenticated sender of a request.

use admin::source::CibLocation;
use axum::extract::{FromRequestParts, OptionalFromRequestParts};
use axum::http::request::Parts;
use cib::acl;
use xml::Element;

use super::error::AuthError;
use super::role::{self, Role};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum CallerKind {
    /// A user of the host who has logged in.
    User,
    Token,
}

/// A user of the host.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Account {
    pub name: String,
    pub groups: Vec<String>,
}

/// An extractor. The server authenticates each request before a handler runs. Public routes take
/// `Option<Caller>`.
///
/// Callers that are equal may see and do the same.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Caller {
    pub kind: CallerKind,
    /// The name of the user or of the token.
    pub name: String,
    pub role: Role,
    /// The user whose ACLs apply: the user who logged in, or who created the token. `None` for a
    /// token created with `quorate token add`, which only its role restricts.
    pub account: Option<Account>,
}

impl Caller {
    pub fn may(&self, role: Role) -> bool {
        self.role >= role
    }

    /// # Errors
    /// The caller has a lower role.
    pub fn require(&self, role: Role) -> Result<(), AuthError> {
        if self.may(role) { Ok(()) } else { Err(AuthError::Needs(role)) }
    }

    /// Whether the caller may fence `node`, or confirm that it is off.
    pub fn may_fence(&self, cib: &Element, node: &str) -> bool {
        let allows = |user: &Account| role::may_fence(cib, &user.name, &user.groups, node);
        self.may(Role::Operate) && self.restricted(cib).is_none_or(allows)
    }

    /// The user to name in requests to the daemons.
    pub fn acting_user(&self) -> Option<&str> {
        self.account.as_ref().map(|account| account.name.as_str())
    }

    /// The local cluster's CIB, under the caller's ACLs.
    pub fn location(&self) -> CibLocation {
        CibLocation { user: self.acting_user().map(str::to_owned), ..CibLocation::local() }
    }

    /// The caller's account, if ACLs restrict it in this CIB. Otherwise the caller sees all of it.
    pub fn restricted(&self, cib: &Element) -> Option<&Account> {
        self.account.as_ref().filter(|account| acl::applies(cib, &account.name))
    }

    /// The part of the unfiltered `cib` that the caller may read; `None` if that is nothing.
    /// Secrets are not masked.
    pub fn readable(&self, cib: &Element) -> Option<Element> {
        match self.restricted(cib) {
            Some(account) => acl::readable(cib, &account.name, &account.groups),
            None => Some(cib.clone()),
        }
    }
}

impl<S: Sync> FromRequestParts<S> for Caller {
    type Rejection = AuthError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Caller, AuthError> {
        parts.extensions.get().cloned().ok_or(AuthError::NoCredential)
    }
}

impl<S: Sync> OptionalFromRequestParts<S> for Caller {
    type Rejection = AuthError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Option<Caller>, AuthError> {
        Ok(parts.extensions.get().cloned())
    }
}
