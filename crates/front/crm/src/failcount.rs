//! `resource failcount RSC set NODE VALUE [OPERATION [INTERVAL]]`.

use admin::attributes::Lifetime;
use admin::fail_counts::Counts;
use admin::source::CibLocation;

use crate::node_attributes::with_attributes;
use crate::outcome::Outcome;
use crate::{console, live};

/// `which` has the operation and its interval, as far as they were given.
pub(crate) fn set(
    location: &CibLocation,
    resource: &str,
    node: &str,
    value: &str,
    which: &[&str],
) -> Outcome {
    let select = || {
        let score = base::Score::parse(value).filter(|it| *it >= base::Score::new(0));
        let score = score.ok_or_else(|| {
            format!("invalid fail count `{value}`; use 0, a higher number or INFINITY")
        })?;
        let interval = which.get(1).map(|text| base::interval::parse_ms(text)).transpose();
        let interval = interval.map_err(|error| error.to_string())?;
        let counts = Counts { resource, node, operation: which.first().copied(), interval };
        counts.attributes(&live::read(location)?, score == base::Score::new(0))
    };
    match select() {
        Ok(names) => with_attributes(location, node, Lifetime::Reboot, false, |all| {
            names.iter().try_for_each(|name| all.set(name, value))
        }),
        Err(why) => {
            console::error(&format!("resource.failcount: {why}"));
            Outcome::Failed
        }
    }
}
