//! The journal of cluster events.
//!
//! Each node's controller runs a recorder. It gives each event an [`EventId`], writes it to the
//! node's journal and sends it to the other recorders. A journal therefore holds the events of all
//! nodes that were in its partition.
//!
//! | to | use |
//! |---|---|
//! | read this node's journal | [`Journal::read`] |
//! | read the merged journals of all nodes | `admin::history::timeline::read` |
//! | wait for new events | [`Journal::follow`] |
//! | add an event | [`append`]; in a daemon, [`submit`] |
//!
//! `spec/journal.md` describes the format, and `docs/reference.md` the limits.

mod causes;
mod event;
mod exchange;
mod filter;
mod follow;
mod id;
mod open;
mod record;
pub mod recorder;
mod settling;
pub mod signs;
mod store;
mod submit;
#[cfg(test)]
mod tests;
mod text;

pub use event::{
    ActionResult, At, Cause, Draft, Event, EventData, FencingResult, Key, Kind, NodeState,
    Provision, Ran, ResourceState, Step,
};
pub use exchange::{Collection, Replier};
pub use filter::Filter;
pub use follow::{Follower, JournalUpdate};
pub use id::{Clock, EventId, InvalidId};
pub use record::{Record, kind_of, merge};
pub use store::{Journal, Writer};
pub use submit::{Inbox, append, submit};
pub use text::NAMED_MAX;
