//! Warns about a change of the configuration in a partition without quorum. Such a change succeeds,
//! because an administrator may need it to repair the cluster.

use std::sync::Mutex;
use std::time::{Duration, Instant};

use cib::operation::{Op, call};
use corosync_client::CsError;
use corosync_client::quorum::Quorum;
use pacemaker_client::cib::{Live, Request};
use programs::wait;

use crate::log::print_error;

const WARNING: &str = "warning: this node has no quorum. The change was stored, but is discarded \
    if other nodes continue with quorum. Repeat it on one of them; `quorate status` shows the state";

/// One command may write many times. A check counts for this long.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// The limit on the wait for an answer.
const TIMEOUT: Duration = Duration::from_secs(2);

static CHECKED: Mutex<Option<Instant>> = Mutex::new(None);

fn changes_configuration(op: Op, request: &Request<'_>) -> bool {
    let is_status = |it: &str| it == "status" || it.starts_with("/cib/status");
    op.modifies() && request.options & call::DRYRUN == 0 && !request.section.is_some_and(is_status)
}

/// Call it after the request has succeeded: on a node that was just cut off, the request waits
/// until the engine has detected that.
pub(super) fn warn_if_missing(live: &mut Live, is_local: bool, op: Op, request: &Request<'_>) {
    let is_recent =
        CHECKED.lock().is_ok_and(|at| at.is_some_and(|at| at.elapsed() < CHECK_INTERVAL));
    if is_recent || !changes_configuration(op, request) {
        return;
    }
    // The engine logs an error for each user that it rejects.
    let may_ask_engine = is_local && rustix::process::geteuid().is_root();
    if may_ask_engine.then(of_engine).flatten().or_else(|| of_cib(live)) == Some(false) {
        print_error(WARNING);
    }
    if let Ok(mut at) = CHECKED.lock() {
        *at = Some(Instant::now());
    }
}

fn of_engine() -> Option<bool> {
    let mut answer = Err(CsError::TRY_AGAIN);
    wait::until_true(TIMEOUT, Duration::from_millis(20), || {
        answer = Quorum::connect().and_then(|mut engine| engine.is_quorate());
        answer != Err(CsError::TRY_AGAIN)
    });
    answer.ok()
}

/// The CIB has the answer only after the partition has elected a DC.
fn of_cib(live: &mut Live) -> Option<bool> {
    let request = Request { options: call::NO_CHILDREN | call::SCOPE_LOCAL, ..Request::default() };
    let root = live.call(Op::Query, &request, TIMEOUT).ok()??;
    root.get("have-quorum").map(|it| scheduler::text::is_true(Some(it)))
}
