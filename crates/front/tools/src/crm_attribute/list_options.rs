//! `crm_attribute --list-options`: lists the available cluster options.

use base::CrmExit;

use crate::list_options;
use crate::output::{Fail, Out};
use base::options::Parsed;

pub(super) fn run(parsed: &Parsed, out: &mut Out) -> Result<CrmExit, Fail> {
    match parsed.value("list-options") {
        Some("cluster") => Ok(list_options::show(&list_options::CLUSTER, parsed.has("all"), out)),
        other => Err(Fail::usage(format!(
            "Invalid --list-options value '{}'. Allowed values: cluster",
            other.unwrap_or("")
        ))),
    }
}
