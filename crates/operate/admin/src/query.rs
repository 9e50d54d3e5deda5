//! Reads the cluster state from the CIB and the local daemons.

use std::time::Duration;

use cib::ResultCode;
use pacemaker_client::attrd::Attrd;
use pacemaker_client::fenced::Fenced;
use pacemaker_client::pacemakerd::Pacemakerd;
use pacemaker_client::retry_delay::{self, Notice};
use status::clock::now;
use status::{FenceEvent, FenceState, Live, View};

use crate::nodes;
use crate::source::{CibLocation, OpenMode, result_code};

pub fn cluster_state(location: &CibLocation, tool: &'static str) -> Result<View, ResultCode> {
    // The local daemons have no information about a file or another cluster.
    if !location.is_local() {
        let document = location.open(tool, OpenMode::ReadOnly)?.document()?;
        return Ok(View::new(document, now(), None));
    }
    let live = query_daemons(tool, None)?;
    let document = location.open(tool, OpenMode::ReadOnly)?.document()?;
    let readiness = crate::readiness::read(location).into();
    Ok(View { readiness, ..View::new(document, now(), Some(live)) })
}

/// Queries the local daemons for state that is not in the CIB. `node` is the local node's name, if
/// already known.
pub fn query_daemons(tool: &'static str, node: Option<String>) -> Result<Live, ResultCode> {
    let ping = Pacemakerd::connect(tool).and_then(|mut daemon| daemon.ping(Duration::from_secs(5)));
    let pacemakerd = match ping.map_err(result_code) {
        Ok(status) => Some((status.friendly().to_owned(), status.state.clone())),
        // A remote node has no pacemakerd but is still connected to the cluster.
        Err(ResultCode::EREMOTEIO) => None,
        Err(rc) => return Err(rc),
    };
    let node = node.or_else(|| nodes::local_name().ok());
    let repeated = retry_notice(tool);
    let retry_reason = repeated.as_ref().and_then(|notice| retry_reason(tool, notice));
    Ok(Live {
        pacemakerd,
        node,
        fencing: fence_history(tool),
        retry_notice: repeated,
        retry_reason,
    })
}

/// The DC's notice that it is delaying retries of an action that fails repeatedly. Upstream's
/// controller publishes none.
fn retry_notice(tool: &'static str) -> Option<Notice> {
    let values = Attrd::connect(tool).ok()?.query(retry_delay::ATTRIBUTE, None).ok()??;
    let notices = values.into_iter().filter_map(|(_, value)| Notice::parse(&value?));
    let now = now();
    notices.into_iter().find(|notice| notice.is_current(now))
}

/// The failure reason that the DC published with `notice`.
fn retry_reason(tool: &'static str, notice: &Notice) -> Option<String> {
    let values = Attrd::connect(tool).ok()?.query(retry_delay::REASON_ATTRIBUTE, None).ok()??;
    values.into_iter().find_map(|(_, value)| notice.decode_reason(&value?).map(str::to_owned))
}

/// The fencing history: pending operations first, then the most recently completed.
fn fence_history(tool: &'static str) -> Result<Vec<FenceEvent>, String> {
    let history = Fenced::connect(tool)
        .and_then(|mut fencer| fencer.history(None, 0))
        .map_err(|error| error.to_string())?;
    let mut events: Vec<FenceEvent> = history.iter().map(FenceEvent::of).collect();
    events.sort_by_key(|event| {
        (
            event.state != FenceState::Pending,
            std::cmp::Reverse((event.completed, event.nanoseconds)),
        )
    });
    Ok(events)
}
