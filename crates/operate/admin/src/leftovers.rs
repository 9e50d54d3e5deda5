//! Lists the constraints that moves and bans have left, with their age.

use cib::journal::Journal;
use status::model::Time;
use xml::Element;

use crate::moves;

#[derive(Clone, Debug, PartialEq)]
pub struct Leftover {
    pub id: String,
    pub resource: String,
    pub node: Option<String>,
    pub is_ban: bool,
    /// When this node recorded the constraint. `None` if its change journal does not have that.
    pub since: Option<Time>,
    /// When it expires, as the constraint states it.
    pub until: Option<String>,
    /// Whether that time has passed. The constraint then has no effect.
    pub is_expired: bool,
}

impl Leftover {
    /// What the constraint does, to follow the resource's id.
    pub fn effect(&self) -> String {
        let node = self.node.as_deref().unwrap_or("some nodes");
        let until = self.until.as_ref().map(|end| format!(" until {end}")).unwrap_or_default();
        match (self.is_ban, self.is_expired) {
            (true, false) => format!("is banned from {node}{until}"),
            (false, false) => format!("is pinned to {node}{until}"),
            (true, true) => format!("was banned from {node}{until}; that has expired"),
            (false, true) => format!("was moved to {node}{until}; that has expired"),
        }
    }
}

/// `journal` is called only if there is such a constraint.
pub fn list(cib: &Element, journal: impl FnOnce() -> Option<Journal>) -> Vec<Leftover> {
    let journal = std::cell::LazyCell::new(journal);
    let all = cib.at(&["configuration", "constraints"]).into_iter().flat_map(Element::children);
    let leftover = |constraint: &Element| {
        let id = constraint.id()?;
        let find =
            |name: &str| constraint.descendants().find_map(|it| it.get(name)).map(str::to_owned);
        let change = journal.as_ref().and_then(|it| it.last_change_of(id));
        Some(Leftover {
            id: id.to_owned(),
            resource: find("rsc")?,
            node: find("node").or_else(|| find("value")),
            is_ban: find("score").is_some_and(|it| it.starts_with('-')),
            since: change.and_then(|it| status::clock::from_ctime(&it.written)).map(Time::from_s),
            until: find("end"),
            is_expired: moves::is_expired(constraint),
        })
    };
    let of_job = of_move_job(cib);
    all.filter(|it| moves::is_temporary(it) && of_job.iter().all(|own| own.id() != it.id()))
        .filter_map(leftover)
        .collect()
}

/// The constraints that the job of a move removes by itself. `plans::jobs::relocation` stores them.
fn of_move_job(cib: &Element) -> Vec<Element> {
    let job = status::jobs::states(cib).find(|it| it.0 == cib::jobs::Kind::Move.name());
    let state: serde_json::Value =
        job.and_then(|it| serde_json::from_str(it.2).ok()).unwrap_or_default();
    let texts = state["constraints"].as_array().into_iter().flatten();
    texts.filter_map(|it| xml::parse(it.as_str()?).ok()).collect()
}
