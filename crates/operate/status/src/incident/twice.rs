//! The resources that ran on several nodes at once, until an administrator cleans them up.

use std::collections::BTreeMap;

use events::{Event, EventData};
use scheduler::text::base_id;

use super::missed::Fencings;
use crate::model::Time;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RanTwice {
    pub resource: String,
    pub nodes: Vec<String>,
    /// When the cluster last noticed it.
    pub at: Time,
    /// One of `nodes` that kept running after it was reported as fenced.
    pub not_fenced: Option<String>,
}

/// The events of the kinds `ran_twice` and `cleanup` suffice for all but [`RanTwice::not_fenced`].
pub fn ran_twice(events: &[Event]) -> Vec<RanTwice> {
    let mut open = BTreeMap::new();
    for event in events {
        match &event.data {
            EventData::RanTwice { resource, nodes } => {
                let (id, at) = (base_id(resource), Time::from_ms(event.at.0));
                open.insert(
                    id,
                    RanTwice { resource: id.into(), nodes: nodes.clone(), at, not_fenced: None },
                );
            }
            EventData::Cleanup { resources } if resources.is_empty() => open.clear(),
            EventData::Cleanup { resources } => {
                resources.iter().for_each(|id| _ = open.remove(base_id(id)));
            }
            _ => {}
        }
    }
    let mut fencings = Fencings::default();
    if !open.is_empty() {
        events.iter().for_each(|event| fencings.push(event, event.at.0));
    }
    let complete = |it: RanTwice| {
        let missed = it.nodes.iter().find_map(|node| fencings.survived(node, it.at.ms()));
        RanTwice { not_fenced: missed.map(|cause| cause.node), ..it }
    };
    open.into_values().map(complete).collect()
}
