//! The one rule by which a command refuses: its forecast has a [harm](forecast::harm), and it is not
//! forced.

use admin::review::Force;
use forecast::harm::{Asked, Harm};

use crate::Op;
use crate::error::{Error, ErrorKind, Result};

/// The stops and the fencing that these operations ask for.
pub(crate) fn asked_by(ops: &[Op]) -> Asked {
    let keeps_services = |op: &Op| {
        matches!(
            op,
            Op::Relocate { .. } | Op::Drain { .. } | Op::Undrain { .. } | Op::Service { .. }
        )
    };
    let fenced = Vec::from_iter(ops.iter().filter_map(|op| match op {
        Op::Fence { node, .. } => Some(node.clone()),
        _ => None,
    }));
    let only_restarts = !ops.is_empty() && ops.iter().all(|op| matches!(op, Op::Restart { .. }));
    let stops = !only_restarts && !ops.iter().any(keeps_services);
    Asked { stops, absent: fenced.clone(), fenced }
}

/// # Errors
/// There is a harm, and the command is not forced.
pub fn require_none(harms: &[Harm], force: Force) -> Result<()> {
    let Some(worst) = harms.first().filter(|_| force == Force::No) else { return Ok(()) };
    let reasons = Vec::from_iter(harms.iter().take(REASONS_MAX).map(Harm::reason)).join(" ");
    let detail = format!("Nothing was changed. {reasons} {}", worst.way_out());
    let mut error =
        Error::new(ErrorKind::Refused, detail).with_help("An administrator can also force this.");
    error.more.needs_force = true;
    Err(error)
}

const REASONS_MAX: usize = 5;
