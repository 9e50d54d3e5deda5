//! Changes a node's attributes, with the errors of `crm_attribute`.

use admin::attributes::{Attributes, Lifetime};
use admin::log;
use admin::nvpairs::AttributeError;
use admin::source::CibLocation;

use crate::console;
use crate::outcome::Outcome;

/// The client name that is recorded with changes.
pub(crate) const TOOL: &str = "crm_attribute";

/// Runs `action` on a node's attributes and reports any error. `utilization` selects the
/// utilization attributes instead of the ordinary ones.
pub(crate) fn with_attributes(
    location: &CibLocation,
    node: &str,
    lifetime: Lifetime,
    utilization: bool,
    action: impl FnOnce(&mut Attributes) -> Result<(), AttributeError>,
) -> Outcome {
    report(
        Attributes::open(location, TOOL, node, lifetime, utilization)
            .and_then(|mut all| action(&mut all)),
    )
}

/// Prints the error, if any, as `crm_attribute` does.
pub(crate) fn report(result: Result<(), AttributeError>) -> Outcome {
    let Err(error) = result else { return Outcome::Done };
    log::print_error(&format!("{TOOL}: {error}"));
    if let AttributeError::MultipleMatches(found) = error {
        for pair in found {
            console::out_escaped(&format!("  Value: {} \t(id={})\n", pair.value, pair.id));
        }
    }
    Outcome::Failed
}
