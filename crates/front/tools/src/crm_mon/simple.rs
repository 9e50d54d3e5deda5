//! `crm_mon --simple-status`: one line for Nagios. Source: `spec/cli-pacemaker.md` §6.8.

use admin::source::CibLocation;
use base::CrmExit;

use crate::output::{Fail, print_escaped};

/// Exits with the Nagios plug-in status: 0 OK, 1 warning, 2 critical.
pub(super) fn run(location: &CibLocation) -> Result<CrmExit, Fail> {
    let line = match admin::query::cluster_state(location, "crm_mon") {
        Ok(view) => view.one_line(),
        Err(rc) => status::OneLine::unreachable(&rc),
    };
    print_escaped(&format!("{line}\n"));
    Ok(match line {
        status::OneLine::Ok(_) => CrmExit::Ok,
        status::OneLine::Warning(_) => CrmExit::Error,
        status::OneLine::Critical(_) => CrmExit::InvalidParam,
    })
}
