//! Checks that DLM, if it is installed, can request fencing.

use crate::facts::Facts;
use crate::finding::{Kind, Problem};

const CHECK: Kind = Kind::Dlm;

pub(crate) const ADVICE: &str = "install Quorate's Debian packages, or the distribution's package \
                                 with that library, such as libstonithd26 or pacemaker-libs";

pub(super) fn check(facts: &Facts) -> Vec<Problem> {
    match &facts.dlm_library {
        None => Vec::new(),
        Some(Ok(())) => vec![Problem::good(CHECK, "dlm_stonith finds its library")],
        Some(Err(error)) => vec![Problem::error(CHECK, describe(error), ADVICE)],
    }
}

pub(crate) fn describe(error: &str) -> String {
    format!(
        "dlm_stonith cannot request fencing, so GFS2 and OCFS2 would stay frozen after a node \
         failure: {error}"
    )
}
