//! Shares the state of sessions between the nodes, as private attributes of `pacemaker-attrd`.
//!
//! The signed cookie says who has logged in. The attribute says when the session was last used, or
//! that it has ended. Its name contains only a digest of the cookie. All functions block.

use std::time::Duration;

use pacemaker_client::attrd::{Attrd, Update, Which};

use super::sessions::SessionId;

const TOOL: &str = "quorate-web";
const ENDED: &str = "ended";
const TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Shared {
    /// In seconds since 1970.
    Used(i64),
    Ended,
}

fn attribute(id: SessionId) -> String {
    format!("quorate-session-{id}")
}

fn query(attrd: &mut Attrd, id: SessionId) -> Option<Shared> {
    let values = attrd.query(&attribute(id), None).ok()??.into_iter().filter_map(|it| it.1);
    let parse = |text: String| {
        (text == ENDED).then_some(Shared::Ended).or(text.parse().ok().map(Shared::Used))
    };
    values.filter_map(parse).max()
}

/// `None` if the cluster does not know the session, or does not run on this node.
pub fn read(id: SessionId) -> Option<Shared> {
    query(&mut Attrd::connect(TOOL).ok()?, id)
}

/// Stores a copy for each node, because a node's attributes are lost when it leaves. If the cluster
/// does not run on this node, the session stays local.
pub fn write(id: SessionId, state: Shared, nodes: &[String]) -> Option<()> {
    let mut attrd = Attrd::connect(TOOL).ok()?;
    let value = match query(&mut attrd, id).map_or(state, |known| known.max(state)) {
        Shared::Used(at) => at.to_string(),
        Shared::Ended => ENDED.to_owned(),
    };
    for node in nodes {
        let update =
            Update { value: Some(&value), node: Some(node), is_private: true, ..Update::default() };
        attrd.update(Which::Name(&attribute(id)), &update).ok()?;
    }
    attrd.settle(TIMEOUT).ok()
}
