//! Decides who may write the private attributes in which Quorate's own programs keep their state.
//!
//! Roles apply only when an attribute is written to the CIB, which a private one never is. Without
//! this rule, a user who may only read could forge a node's readiness, or suppress an alert.

use base::Now;
use pacemaker_client::readiness::{self, Requests};
use pacemaker_client::{account, retry_delay};
use xml::Element;

use super::{Attrd, PROTOCOL_ATTRIBUTE};

const RESERVED_PREFIXES: [&str; 5] = [
    readiness::PREFIX,
    retry_delay::ATTRIBUTE,
    PROTOCOL_ATTRIBUTE,
    "quorate-alert-",
    "quorate-session-",
];

/// The user of a request, unless that user may write every attribute.
pub(super) fn restricted_user(request: &Element) -> Option<&str> {
    request.get("attr_user").filter(|user| !account::is_privileged(user))
}

pub(super) fn is_reserved(name: &str) -> bool {
    RESERVED_PREFIXES.iter().any(|prefix| name.starts_with(prefix))
}

impl Attrd {
    /// The first attribute in the messages that `user` may not write.
    pub(super) fn forbidden<'a>(
        &self,
        now: Now,
        user: &str,
        messages: &'a [Element],
    ) -> Option<&'a str> {
        messages.iter().find_map(|message| {
            message.descendants().filter(|it| it.is_leaf()).find_map(|update| {
                let get = |field| update.get(field).or(message.get(field));
                let name = get("attr_name").filter(|name| is_reserved(name))?;
                let is_allowed = match name {
                    // Every command that plans a service asks a question, and asks for new reports.
                    readiness::SURVEY => true,
                    readiness::REQUESTS => self.leaves_room_to_count(now, get("attr_value")),
                    // The requests of a remote node have its name as their user.
                    _ => {
                        name.starts_with(readiness::PREFIX)
                            && get("attr_host") == Some(user)
                            && get("attr_is_remote") == Some("1")
                    }
                };
                (!is_allowed).then_some(name)
            })
        })
    }

    /// A counter at its largest value could not be raised, so every old report would count as new.
    /// The time is above any real count, and far below that value.
    fn leaves_room_to_count(&self, now: Now, value: Option<&str>) -> bool {
        let stored = self.attributes.get(readiness::REQUESTS).into_iter();
        let stored = stored.flat_map(|it| it.values.values());
        let stored = stored.filter_map(|it| Requests::parse(it.current.as_deref()?));
        let next = stored.map(Requests::highest).max().unwrap_or(0).saturating_add(1);
        let limit = next.max(now.unix_seconds.unsigned_abs());
        value.and_then(Requests::parse).is_some_and(|it| it.highest() <= limit)
    }
}
