//! Entries of the fencing history.

use xml::Element;

/// A completed or pending fencing operation.
#[derive(Clone, Debug, Default)]
pub struct FenceEvent {
    pub action: String,
    pub target: String,
    /// The node that ran the fence device.
    pub delegate: Option<String>,
    /// The program that requested the operation.
    pub client: String,
    /// The originator: the node that coordinates the operation.
    pub origin: String,
    pub state: FenceState,
    /// The time of completion, in seconds since 1970.
    pub completed: i64,
    /// The fraction of a second to add to `completed`.
    pub nanoseconds: i64,
    pub reason: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum FenceState {
    #[default]
    Success,
    Failed,
    Pending,
}

impl FenceEvent {
    /// Parses a history entry from the fencer's reply.
    pub fn of(record: &Element) -> FenceEvent {
        let text = |name: &str| record.get(name).filter(|text| !text.is_empty()).map(str::to_owned);
        // `st_state`: 0 querying, 1 executing, 2 done, 3 duplicate, 4 failed.
        let state = match record.get("st_state").and_then(|state| state.parse::<i32>().ok()) {
            Some(2) => FenceState::Success,
            Some(4) => FenceState::Failed,
            _ => FenceState::Pending,
        };
        FenceEvent {
            action: text("st_device_action").or_else(|| text("st_op")).unwrap_or_default(),
            target: text("st_target").unwrap_or_default(),
            delegate: text("st_delegate"),
            client: text("st_clientname").unwrap_or_default(),
            origin: text("st_origin").unwrap_or_default(),
            state,
            nanoseconds: text("st_date_nsec").and_then(|part| part.parse().ok()).unwrap_or(0),
            completed: text("st_date").and_then(|date| date.parse().ok()).unwrap_or(0),
            reason: text("rc-exit-reason").or_else(|| text("exit-reason")),
        }
    }

    /// Unfencing is in the history too, but does not cut a node off.
    pub fn is_unfencing(&self) -> bool {
        self.action == "on"
    }

    /// Whether the operation has cut its target off.
    pub fn has_fenced(&self) -> bool {
        self.state == FenceState::Success && !self.is_unfencing()
    }
}
