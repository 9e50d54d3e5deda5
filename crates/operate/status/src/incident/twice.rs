//! The resources that ran on several nodes at once, until an administrator cleans them up.

use std::collections::BTreeMap;

use events::{Event, EventData};
use scheduler::text::base_id;

use crate::model::Time;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RanTwice {
    pub resource: String,
    pub nodes: Vec<String>,
    /// When the cluster last noticed it.
    pub at: Time,
}

/// Reads only the events of the kinds `ran_twice` and `cleanup`.
pub fn ran_twice(events: &[Event]) -> Vec<RanTwice> {
    let mut open = BTreeMap::new();
    for event in events {
        match &event.data {
            EventData::RanTwice { resource, nodes } => {
                let (id, at) = (base_id(resource), Time::from_ms(event.at.0));
                open.insert(id, RanTwice { resource: id.into(), nodes: nodes.clone(), at });
            }
            EventData::Cleanup { resources } if resources.is_empty() => open.clear(),
            EventData::Cleanup { resources } => {
                resources.iter().for_each(|id| _ = open.remove(base_id(id)));
            }
            _ => {}
        }
    }
    open.into_values().collect()
}
