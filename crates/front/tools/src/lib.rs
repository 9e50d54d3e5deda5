//! Pacemaker's command line tools.
//!
//! Each tool is an applet: a command built into the `quorate` executable. It parses its arguments
//! with an option table ([`base::options`]), works on the cluster or a CIB file, and prints the
//! result in the requested format ([`output`]). [`crm_error`] is a small example to start with.

use admin::source::{CibCommand, CibLocation};
use base::Applet;

pub mod api;
pub mod attrd_updater;
pub mod changes;
pub mod cibadmin;
pub mod cibsecret;
pub mod crm_attribute;
pub mod crm_diff;
pub mod crm_error;
pub mod crm_mon;
pub mod crm_node;
pub mod crm_report;
pub mod crm_resource;
pub mod crm_rule;
pub mod crm_shadow;
pub mod crm_simulate;
pub mod crm_ticket;
pub mod crm_verify;
pub mod crmadmin;
pub mod docs;
pub mod fence_agents;
mod incident;
pub mod insight;
pub mod iso8601;
pub mod list_options;
pub mod output;
mod overview;
pub mod patch_text;
pub mod plan;
pub mod schemas;
pub mod stonith_admin;
mod timeline;
pub mod work;
pub mod wrappers;
pub mod xml_input;

/// The entry point of the named tool, if it works on a CIB. The crm shell and `--plan` use this to
/// run a tool on a CIB other than the one that the environment selects.
pub fn cib_command(name: &str) -> Option<CibCommand> {
    Some(match name {
        "attrd_updater" => attrd_updater::main,
        "cibadmin" => cibadmin::main,
        "cibsecret" => cibsecret::main,
        "crm_attribute" => crm_attribute::main,
        "crm_failcount" => wrappers::failcount,
        "crm_master" => wrappers::master,
        "crm_mon" => crm_mon::main,
        "crm_node" => crm_node::main,
        "crm_resource" => crm_resource::main,
        "crm_rule" => crm_rule::main,
        "crm_shadow" => crm_shadow::main,
        "crm_simulate" => crm_simulate::main,
        "crm_standby" => wrappers::standby,
        "crm_verify" => crm_verify::main,
        "crm_ticket" => crm_ticket::main,
        "crmadmin" => crmadmin::main,
        "undo" => changes::undo_one,
        _ => return None,
    })
}

fn run(command: CibCommand, args: &[String]) -> i32 {
    command(&CibLocation::from_environment(), args)
}

/// The commands this crate contributes to the `quorate` executable.
pub fn applets() -> Vec<Applet> {
    let sbin = |name, run| Applet { name, dir: "sbin", run };
    vec![
        sbin("attrd_updater", |args| run(attrd_updater::main, args)),
        sbin("cibadmin", |args| run(cibadmin::main, args)),
        sbin("cibsecret", |args| run(cibsecret::main, args)),
        sbin("crm_attribute", |args| run(crm_attribute::main, args)),
        sbin("crm_diff", crm_diff::main),
        sbin("crm_error", crm_error::main),
        sbin("crm_failcount", |args| run(wrappers::failcount, args)),
        sbin("crm_master", |args| run(wrappers::master, args)),
        sbin("crm_mon", |args| run(crm_mon::main, args)),
        sbin("crm_node", |args| run(crm_node::main, args)),
        sbin("crm_report", crm_report::main),
        sbin("crm_resource", |args| run(crm_resource::main, args)),
        sbin("crm_rule", |args| run(crm_rule::main, args)),
        sbin("crm_shadow", |args| run(crm_shadow::main, args)),
        sbin("crm_simulate", |args| run(crm_simulate::main, args)),
        sbin("crm_standby", |args| run(wrappers::standby, args)),
        sbin("crm_verify", |args| run(crm_verify::main, args)),
        sbin("crm_ticket", |args| run(crm_ticket::main, args)),
        sbin("crmadmin", |args| run(crmadmin::main, args)),
        Applet { name: "status", dir: "", run: |args| run(overview::main, args) },
        Applet { name: "incident", dir: "", run: incident::main },
        Applet { name: "explain", dir: "", run: |args| run(insight::explain::main, args) },
        Applet { name: "survive", dir: "", run: |args| run(insight::survive::main, args) },
        Applet { name: "whatif", dir: "", run: |args| run(insight::whatif::main, args) },
        Applet { name: "changes", dir: "", run: |args| run(changes::changes, args) },
        Applet { name: "timeline", dir: "", run: |args| run(timeline::main, args) },
        Applet { name: "undo", dir: "", run: |args| run(changes::undo_one, args) },
        Applet { name: "apply", dir: "", run: |args| run(work::apply::main, args) },
        Applet { name: "export", dir: "", run: |args| run(work::export::main, args) },
        Applet { name: "maintain", dir: "", run: |args| run(work::maintain::main, args) },
        Applet { name: "drain", dir: "", run: |args| run(work::drain::drain, args) },
        Applet { name: "jobs", dir: "", run: |args| run(work::jobs::main, args) },
        Applet { name: "undrain", dir: "", run: |args| run(work::drain::undrain, args) },
        Applet { name: "move", dir: "", run: |args| run(work::relocate::main, args) },
        Applet { name: "service", dir: "", run: |args| run(work::service::main, args) },
        sbin("fence_legacy", fence_agents::legacy),
        sbin("fence_watchdog", fence_agents::watchdog),
        sbin("iso8601", iso8601::main),
        sbin("stonith_admin", stonith_admin::main),
        Applet { name: "docs", dir: "", run: docs::main },
        Applet { name: "schemas", dir: "", run: schemas::main },
    ]
}

/// The generated manual pages, completions and schemas: path below `/usr/share`, and content.
pub fn installed() -> Vec<(String, String)> {
    [docs::files(), schemas::installed()].concat()
}

/// The descriptions of the commands that only Quorate has.
pub fn commands() -> Vec<cli::Command> {
    vec![
        overview::command(),
        incident::command(),
        insight::explain::command(),
        insight::whatif::command(),
        insight::survive::command(),
        timeline::command(),
        changes::changes_command(),
        changes::undo_command(),
        work::apply::command(),
        work::export::command(),
        work::maintain::command(),
        work::drain::drain_command(),
        work::drain::undrain_command(),
        work::jobs::command(),
        work::relocate::command(),
        work::service::command(),
        docs::command(),
        schemas::command(),
    ]
}
