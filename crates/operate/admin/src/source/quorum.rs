//! Warns about a change of the configuration that a join may discard: in a partition without quorum,
//! or on a node that may be outdated. Such a change succeeds, because an administrator may need it to
//! repair the cluster.

use std::sync::{Mutex, mpsc};
use std::time::{Duration, Instant};

use cib::operation::{Op, call};
use corosync_client::CsError;
use corosync_client::quorum::Quorum;
use pacemaker_client::cib::{Live, Request};
use pacemaker_client::controld::Controld;
use programs::wait;

use crate::log::print_error;

const NO_QUORUM: &str = "warning: this node has no quorum. The change was stored, but is discarded \
    if other nodes continue with quorum. Repeat it on one of them; `quorate status` shows the state";
const OUTDATED: &str = "warning: another node may have a newer configuration, because Pacemaker \
    has not joined on enough nodes. The change was stored, but only one configuration is kept when \
    they join. Check the change once `quorate status` shows them online";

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
pub(super) fn warn_if_at_risk(live: &mut Live, is_local: bool, op: Op, request: &Request<'_>) {
    let is_recent =
        CHECKED.lock().is_ok_and(|at| at.is_some_and(|at| at.elapsed() < CHECK_INTERVAL));
    if is_recent || !changes_configuration(op, request) {
        return;
    }
    // The engine logs an error for each user that it rejects.
    let may_ask_engine = is_local && rustix::process::geteuid().is_root();
    let of_engine = may_ask_engine.then(of_engine).flatten();
    if of_engine.or_else(|| of_cib(live)) == Some(false) {
        print_error(NO_QUORUM);
    } else if is_local && may_be_outdated().unwrap_or(of_engine.is_some()) {
        print_error(OUTDATED);
    }
    if let Ok(mut at) = CHECKED.lock() {
        *at = Some(Instant::now());
    }
}

/// `None` if the controller does not respond, as while Pacemaker starts.
fn may_be_outdated() -> Option<bool> {
    let ask = || Controld::connect("quorate")?.node_info(None, None, TIMEOUT);
    // A controller that hangs would block the connection for a minute.
    let (sender, answer) = mpsc::channel();
    std::thread::Builder::new().spawn(move || sender.send(ask().ok())).ok()?;
    Some(answer.recv_timeout(TIMEOUT).ok()??.may_be_outdated)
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
