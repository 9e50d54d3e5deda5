//! Selects the `settled` events that are worth recording. The scheduler offers one whenever it has
//! nothing to do.

use crate::event::{ActionResult, EventData};

#[derive(Debug, Default)]
pub(crate) struct Settling {
    /// The previous offer. `None` after a failure or a change of membership.
    known: Option<EventData>,
    /// Whether recorded operations account for changes of what runs.
    has_actions: bool,
}

impl Settling {
    pub(crate) fn note(&mut self, data: &EventData) {
        match data {
            EventData::Action { result: ActionResult::Ok, .. } => self.has_actions = true,
            EventData::Action { .. }
            | EventData::Node { .. }
            | EventData::Quorum { .. }
            | EventData::Dc {}
            | EventData::Fencing { .. }
            | EventData::RanTwice { .. } => self.known = None,
            _ => {}
        }
    }

    /// Whether `data` is a `settled` event that follows from the events before it.
    pub(crate) fn is_redundant(&mut self, data: &EventData) -> bool {
        let EventData::Settled { running, down } = data else { return false };
        let has_actions = std::mem::take(&mut self.has_actions);
        matches!(self.known.replace(data.clone()), Some(EventData::Settled { running: ran, down: was })
            if was == *down && (has_actions || ran == *running))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_idle_cluster_records_nothing() {
        let on = |node: &str| EventData::Settled {
            running: [(node.into(), vec!["web".into()])].into(),
            down: Vec::new(),
        };
        let mut settling = Settling::default();
        let redundant = ["n1", "n1", "n2"].map(|node| settling.is_redundant(&on(node)));
        assert_eq!(redundant, [false, true, false]);
        settling.note(&EventData::Dc {});
        assert!(!settling.is_redundant(&on("n2")));
    }
}
