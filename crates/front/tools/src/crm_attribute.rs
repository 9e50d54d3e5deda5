//! `crm_attribute`: cluster options, defaults and node attributes.
//! Source: `spec/cli-pacemaker.md` §7.2.

mod list_options;

use admin::attributes::{self, Lifetime};
use admin::error::AdminError;
use admin::nvpairs::{self, AttributeError, Section, Selector};
use admin::review::{Consent, Rehearsal};
use admin::source::{CibLocation, OpenMode, Source, call};
use base::CrmExit;
use base::options::{Arg, Parsed, Table, flag, hidden_alias, optional_value, value};
use base::text::escape_for_terminal;
use cib::ResultCode;
use xml::Element;

use crate::output::{self, Fail, Out};

/// The client name recorded with changes.
const TOOL: &str = "crm_attribute";

#[rustfmt::skip]
pub(crate) const TABLE: Table = Table {
    tool: "crm_attribute",
    summary: "query and update Pacemaker cluster options and node attributes",
    usage: "[OPTION…]",
    groups: &[
        ("selections", "Selecting attributes:"),
        ("command", "Commands:"),
        ("additional", "Additional options:"),
    ],
    options: &[
        value("id", 'i', "XML_ID", "selections", "(Advanced) Operate on the attribute with this XML ID"),
        value("name", 'n', "NAME", "selections", "Operate on the attribute or option of this name. Queries without it return all."),
        value("pattern", 'P', "PATTERN", "selections", "Operate on all attributes whose name matches this pattern (with -G, or with -v/-D and a node)"),
        optional_value(
            "promotion",
            'p',
            "RESOURCE",
            "selections",
            "Operate on the promotion score of this resource (default: OCF_RESOURCE_INSTANCE); implies -l reboot",
        ),
        value("set-name", 's', "NAME", "selections", "(Advanced) Operate on the attribute within the set with this XML ID"),
        optional_value("list-options", 'L', "TYPE", "command", "List all available options of the given type: cluster"),
        flag("delete", 'D', "command", "Delete the attribute or option"),
        flag("query", 'G', "command", "Query the current value (the default)"),
        value("update", 'v', "VALUE", "command", "Update the value of the attribute or option"),
        flag("all", 'a', "additional", "With --list-options: include advanced and deprecated options"),
        value("default", 'd', "VALUE", "additional", "(Advanced) Value to display if none is found in the configuration"),
        value("lifetime", 'l', "LIFETIME", "additional", "Lifetime of the node attribute: reboot, forever"),
        value("node", 'N', "NODE", "additional", "Operate on an attribute of this node (instead of a cluster option)"),
        value("type", 't', "SECTION", "additional", "Part of the configuration: crm_config, rsc_defaults, op_defaults, tickets"),
        value("wait", 'W', "UNTIL", "additional", "Wait for an attribute's change: no (default), local, cluster"),
        flag("utilization", 'z', "additional", "Operate on a utilization attribute of the node"),
        flag("score", ' ', "additional", "Treat NAME++ and NAME+=N in the value as arithmetic on the old value"),
        flag("force", ' ', "additional", "Change a cluster option even if its value is invalid or breaks fencing"),
        flag("quiet", 'q', "", "Print only the value"),
        hidden_alias("attr-id", ' ', "id", Arg::Required("")),
        hidden_alias("attr-name", ' ', "name", Arg::Required("")),
        hidden_alias("attr-value", ' ', "update", Arg::Required("")),
        hidden_alias("delete-attr", ' ', "delete", Arg::None),
        hidden_alias("get-value", ' ', "query", Arg::None),
        hidden_alias("node-uname", 'U', "node", Arg::Required("")),
        hidden_alias("uname", ' ', "node", Arg::Required("")),
        hidden_alias("node-uuid", 'u', "node", Arg::Required("")),
        hidden_alias("update-both", ' ', "update", Arg::Required("")),
        hidden_alias("quiet-", 'Q', "quiet", Arg::None),
        hidden_alias("inhibit-policy-engine", '!', "inhibit", Arg::None),
    ],
    formats: &["text", "xml"],
    notes: "With --plan as the first option, the command only shows what would change.",
};

pub fn main(location: &CibLocation, args: &[String]) -> i32 {
    output::run(&TABLE, args, |parsed, out| work(location, parsed, out))
}

fn operation_failure(rc: ResultCode) -> Fail {
    Fail::new(rc.exit(), format!("Error performing operation: {rc}"))
}

fn work(location: &CibLocation, parsed: &Parsed, out: &mut Out) -> Result<CrmExit, Fail> {
    if parsed.has("list-options") {
        return list_options::run(parsed, out);
    }
    let command = parsed
        .items
        .iter()
        .rev()
        .map(|item| item.name)
        .find(|name| matches!(*name, "delete" | "query" | "update"));
    let command = command.unwrap_or("query");
    let mut selector = Selector {
        name: parsed.value("name").map(str::to_owned),
        pattern: parsed.value("pattern").map(str::to_owned),
        id: parsed.value("id").map(str::to_owned),
        set: parsed.value("set-name").map(str::to_owned),
    };
    let mut lifetime = parsed.value("lifetime").map(str::to_owned);
    if parsed.has("promotion") {
        let given = parsed.value("promotion").filter(|name| !name.is_empty()).map(str::to_owned);
        let resource = given.or_else(|| {
            std::env::var("OCF_RESOURCE_INSTANCE").ok().filter(|name| !name.is_empty())
        });
        let Some(resource) = resource else {
            return Err(Fail::usage(
                "-p/--promotion must be called from an OCF resource agent or with a resource ID specified",
            ));
        };
        selector.name = Some(format!("master-{resource}"));
        lifetime.get_or_insert_with(|| "reboot".to_owned());
    }
    if selector.pattern.is_some() && selector.name.is_some() {
        return Err(Fail::usage("Error: --name and --pattern cannot be used at the same time"));
    }
    let is_node_attribute = match lifetime.as_deref().or(parsed.value("type")) {
        Some(kind) => matches!(kind, "reboot" | "forever" | "status" | "nodes"),
        None => parsed.has("node"),
    };
    if selector.pattern.is_some() && command != "query" && !is_node_attribute {
        return Err(Fail::usage(
            "Error: pattern can only be used with query, or with update or delete of a node's attributes",
        ));
    }
    let mode = if command == "query" { OpenMode::ReadOnly } else { OpenMode::ReadWrite };
    let mut source = location
        .open(TOOL, mode)
        .map_err(|rc| Fail::new(rc.exit(), format!("Could not connect to the CIB: {rc}")))?;
    let section = section_of(parsed, lifetime.as_deref(), &mut source)?;
    let named = selector.name.is_some() || selector.pattern.is_some();
    if command == "delete" && !named {
        return Err(Fail::usage("Error: must specify attribute name or pattern to delete"));
    }
    if command == "update" && !named {
        return Err(Fail::usage("Error: must specify attribute name or pattern to update"));
    }
    match command {
        "query" => query(parsed, out, &mut source, &section, &selector),
        "update" => {
            let value = parsed.value("update").unwrap_or("");
            let options = if parsed.has("score") || value.ends_with("++") || value.contains("+=") {
                call::SCORE_UPDATE
            } else {
                0
            };
            review(parsed, &mut source, &section, &selector, |copy| {
                drop(nvpairs::set(copy, &section, &selector, value, options));
            })?;
            match attributes::set(&mut source, TOOL, &section, &selector, value, options) {
                Ok(()) => Ok(CrmExit::Ok),
                Err(error) => Err(report_error(out, &section, &selector, error, Some(value))),
            }
        }
        _ => {
            review(parsed, &mut source, &section, &selector, |copy| {
                drop(nvpairs::delete(copy, &section, &selector));
            })?;
            let found = attributes::delete(&mut source, TOOL, &section, &selector)
                .map_err(|error| report_error(out, &section, &selector, error, None))?;
            for pair in &found {
                out.info(&section.deleted_line(pair, &selector));
            }
            Ok(CrmExit::Ok)
        }
    }
}

/// Tries the change of a setting that the cluster interprets on a copy. Agents change their own
/// attributes often, so those are not reviewed. Other errors are left to the real request.
fn review(
    parsed: &Parsed,
    source: &mut Source,
    section: &Section,
    selector: &Selector,
    change: impl FnOnce(&mut Source),
) -> Result<(), AdminError> {
    let is_setting = selector.name.as_deref().is_some_and(|name| match section {
        Section::CrmConfig => cib::invalid::cluster_option(name).is_some(),
        Section::RscDefaults | Section::OpDefaults => {
            name == "target-role" || cib::invalid::TIMES.contains(&name)
        }
        _ => false,
    });
    if is_setting
        && !parsed.has("force")
        && let Ok(before) = source.document()
    {
        let mut rehearsal = Rehearsal::new(before.into(), Consent::WARN);
        change(&mut rehearsal.copy);
        rehearsal.permit()?;
    }
    Ok(())
}

/// The CIB section that the options select.
fn section_of(
    parsed: &Parsed,
    lifetime: Option<&str>,
    source: &mut Source,
) -> Result<Section, Fail> {
    let mut kind = parsed.value("type").map(str::to_owned);
    match lifetime {
        Some("reboot") => kind = Some("status".to_owned()),
        Some("forever") => kind = Some("nodes".to_owned()),
        Some(other) => {
            return Err(Fail::usage(format!(
                "Invalid lifetime '{other}': expected reboot or forever"
            )));
        }
        None => {}
    }
    let node = parsed.value("node").filter(|node| !node.is_empty());
    let kind = match kind {
        Some(kind) => kind,
        None if node.is_some() || parsed.has("utilization") => "nodes".to_owned(),
        None => "crm_config".to_owned(),
    };
    // --type also accepts the names of lifetimes.
    let kind = match kind.as_str() {
        "reboot" => "status".to_owned(),
        "forever" => "nodes".to_owned(),
        _ => kind,
    };
    let section = match kind.as_str() {
        "crm_config" => Section::CrmConfig,
        "rsc_defaults" => Section::RscDefaults,
        "op_defaults" => Section::OpDefaults,
        "tickets" => Section::Tickets,
        "nodes" | "status" => {
            let until = if kind == "nodes" { Lifetime::Forever } else { Lifetime::Reboot };
            attributes::section_of(source, node, until, parsed.has("utilization"))
                .map_err(|error| Fail::new(error.exit(), error.to_string()))?
        }
        other => {
            return Err(Fail::usage(format!(
                "Invalid section '{other}' for --type: expected crm_config, rsc_defaults, \
                 op_defaults, tickets, nodes or status"
            )));
        }
    };
    Ok(section)
}

fn query(
    parsed: &Parsed,
    out: &mut Out,
    source: &mut Source,
    section: &Section,
    selector: &Selector,
) -> Result<CrmExit, Fail> {
    let found = nvpairs::find(source, section, selector).map_err(operation_failure)?;
    if found.is_empty() {
        let Some(default) = parsed.value("default") else {
            return Err(operation_failure(ResultCode::ENXIO));
        };
        let name = selector.name.clone().or_else(|| selector.pattern.clone()).unwrap_or_default();
        print_attribute(out, section, &name, default);
        return Ok(CrmExit::Ok);
    }
    for pair in &found {
        print_attribute(out, section, &pair.name, &pair.value);
    }
    Ok(CrmExit::Ok)
}

fn print_attribute(out: &mut Out, section: &Section, name: &str, value: &str) {
    if out.quiet {
        out.value(value);
    } else {
        out.line(&section.line(name, value));
    }
    out.xml(|| {
        Element::new("attribute")
            .with("name", name)
            .with("value", value)
            .with("scope", section.name())
    });
}

fn report_error(
    out: &mut Out,
    section: &Section,
    selector: &Selector,
    error: AttributeError,
    value: Option<&str>,
) -> Fail {
    match error {
        AttributeError::MultipleMatches(found) => {
            let name = selector.name.as_deref().unwrap_or("<null>");
            out.err(
                "crm_attribute: Please choose from one of the matches below and supply the 'id' with --attr-id",
            );
            out.line(&format!("Multiple attributes match name={name}"));
            for pair in &found {
                out.line(&format!(
                    "  Value: {} \t(id={})",
                    escape_for_terminal(&pair.value),
                    pair.id
                ));
            }
            Fail::silent(CrmExit::Multiple)
        }
        AttributeError::Refused(rc) => {
            if let (ResultCode::EACCES, Some(value), Some(name)) = (rc, value, &selector.name) {
                let set = selector.set.as_deref().unwrap_or("<null>");
                out.err(&format!(
                    "Error setting {name}={value} (section={}, set={set}): {rc}",
                    section.name()
                ));
            }
            operation_failure(rc)
        }
        other => Fail::new(other.exit(), other.to_string()),
    }
}
