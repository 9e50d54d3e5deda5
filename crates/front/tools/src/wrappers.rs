//! `crm_standby`, `crm_failcount` and `crm_master`: shorthands for other tools.
//! Source: `spec/cli-pacemaker.md` §7.6.

use admin::nodes;
use admin::source::{Call, CibLocation, OpenMode};
use base::options::{Arg, Outcome, Parsed, Table, flag, hidden_alias, value};
use base::{CrmExit, Score};

use crate::output::{print_best_effort, print_error, print_escaped};

pub(crate) const STANDBY: Table = Table {
    tool: "crm_standby",
    summary: "query, enable, or disable standby mode for a node",
    usage: "<command> [options]",
    groups: &[],
    options: &[
        flag("query", 'G', "", "Query the current value of standby mode (on/off)"),
        value("update", 'v', "VALUE", "", "Update the value of standby mode (on/off)"),
        flag("delete", 'D', "", "Let standby mode use the default value"),
        value("node", 'N', "NODE", "", "Operate on this node instead of the current one"),
        value("lifetime", 'l', "VALUE", "", "How long the setting lasts: reboot, forever"),
        value("id", 'i', "VALUE", "", "(Advanced) XML ID used to identify the attribute"),
        flag("quiet", 'q', "", "Print only the standby status (if querying)"),
        hidden_alias("uname", 'U', "node", Arg::Required("")),
        hidden_alias("attr-value", ' ', "update", Arg::Required("")),
        hidden_alias("get-value", ' ', "query", Arg::None),
        hidden_alias("delete-attr", ' ', "delete", Arg::None),
        hidden_alias("attr-id", ' ', "id", Arg::Required("")),
        hidden_alias("quiet-", 'Q', "quiet", Arg::None),
    ],
    formats: &[],
    notes: "",
};

#[rustfmt::skip]
pub(crate) const FAILCOUNT: Table = Table {
    tool: "crm_failcount",
    summary: "query or delete resource fail counts",
    usage: "<command> [options]",
    groups: &[],
    options: &[
        flag("query", 'G', "", "Query the current value of the resource's fail count"),
        flag("delete", 'D', "", "Delete the resource's recorded failures"),
        value("resource", 'r', "VALUE", "", "Name of the resource to use (required)"),
        value("operation", 'n', "VALUE", "", "Name of the operation to use (instead of all operations)"),
        value("interval", 'I', "VALUE", "", "If an operation is specified, its interval"),
        value("node", 'N', "VALUE", "", "Use the fail count on this node (instead of the local node)"),
        flag("quiet", 'q', "", "Print only the value (if querying)"),
        hidden_alias("resource-id", ' ', "resource", Arg::Required("")),
        hidden_alias("uname", 'U', "node", Arg::Required("")),
        hidden_alias("attr-value", 'v', "update", Arg::Required("")),
        hidden_alias("get-value", ' ', "query", Arg::None),
        hidden_alias("delete-attr", ' ', "delete", Arg::None),
        hidden_alias("quiet-", 'Q', "quiet", Arg::None),
    ],
    formats: &[],
    notes: "",
};

#[rustfmt::skip]
pub(crate) const MASTER: Table = Table {
    tool: "crm_master",
    summary: "query, update, or delete a resource's promotion score (deprecated: use crm_attribute --promotion)",
    usage: "<command> [options]",
    groups: &[],
    options: &[
        flag("query", 'G', "", "Query the current value of the promotion score"),
        value("update", 'v', "VALUE", "", "Update the value of the promotion score"),
        flag("delete", 'D', "", "Delete the promotion score"),
        value("node", 'N', "NODE", "", "Use the promotion score on this node (instead of the current one)"),
        value("lifetime", 'l', "VALUE", "", "How long the setting lasts: reboot (default), forever"),
        value("id", 'i', "VALUE", "", "(Advanced) XML ID used to identify the attribute"),
        value("resource", 'r', "VALUE", "", "The resource (default: OCF_RESOURCE_INSTANCE)"),
        flag("quiet", 'q', "", "Print only the value (if querying)"),
        hidden_alias("uname", 'U', "node", Arg::Required("")),
        hidden_alias("attr-value", ' ', "update", Arg::Required("")),
        hidden_alias("get-value", ' ', "query", Arg::None),
        hidden_alias("delete-attr", ' ', "delete", Arg::None),
        hidden_alias("attr-id", ' ', "id", Arg::Required("")),
        hidden_alias("quiet-", 'Q', "quiet", Arg::None),
    ],
    formats: &[],
    notes: "",
};

/// Parses the arguments. After printing help or a usage error, returns the exit status as `Err`.
fn parse(table: &'static Table, args: &[String]) -> Result<Parsed, i32> {
    match table.parse(args) {
        Outcome::Run(parsed) => Ok(parsed),
        Outcome::Print(text) => {
            print_best_effort(&text);
            Err(CrmExit::Ok.code())
        }
        Outcome::Invalid(message) => {
            print_error(&message);
            Err(CrmExit::Usage.code())
        }
    }
}

/// Runs `crm_attribute` with these arguments.
fn attribute(location: &CibLocation, words: &[&str]) -> i32 {
    let args: Vec<String> =
        std::iter::once("crm_attribute").chain(words.iter().copied()).map(str::to_owned).collect();
    crate::crm_attribute::main(location, &args)
}

fn node_or_local(parsed: &Parsed) -> Result<String, i32> {
    nodes::named_or_local(parsed.value("node")).map_err(|rc| {
        print_error(&format!("error: Could not connect to controller: {rc}"));
        eprintln!("error: node name required");
        CrmExit::Usage.code()
    })
}

/// Appends the options that are passed on to `crm_attribute` unchanged.
fn push_common_options<'a>(parsed: &'a Parsed, words: &mut Vec<&'a str>) {
    for (option, short) in [("id", "-i"), ("set", "-s")] {
        if let Some(value) = parsed.value(option) {
            words.extend([short, value]);
        }
    }
    if parsed.has("quiet") {
        words.push("-q");
    }
    for _ in 0..parsed.count("verbose") {
        words.push("-V");
    }
}

pub fn standby(location: &CibLocation, args: &[String]) -> i32 {
    let parsed = match parse(&STANDBY, args) {
        Ok(parsed) => parsed,
        Err(exit) => return exit,
    };
    let node = match node_or_local(&parsed) {
        Ok(node) => node,
        Err(exit) => return exit,
    };
    let mut words = vec!["-N", node.as_str(), "-n", "standby"];
    push_common_options(&parsed, &mut words);
    if let Some(value) = parsed.value("update") {
        words.extend(["-v", value, "-l", parsed.value("lifetime").unwrap_or("forever")]);
        return attribute(location, &words);
    }
    if parsed.has("delete") {
        if let Some(lifetime) = parsed.value("lifetime") {
            words.extend(["-D", "-l", lifetime]);
            return attribute(location, &words);
        }
        // Without --lifetime, delete both attributes, starting with the default (permanent) one.
        let mut permanent = words.clone();
        permanent.extend(["-D", "-l", "forever"]);
        let exit = attribute(location, &permanent);
        // Files and shadow CIBs keep the transient attribute, except in a `--plan` dry run.
        if exit != 0
            || location.file.is_some()
            || location.shadow.is_some() && !admin::plan::is_dry_run(location)
        {
            return exit;
        }
        words.extend(["-D", "-l", "reboot"]);
        return attribute(location, &words);
    }
    match parsed.value("lifetime") {
        Some(lifetime) => words.extend(["-G", "-d", "off", "-l", lifetime]),
        None => {
            let lifetime = if has_permanent_attribute(location, &node, "standby") {
                "forever"
            } else {
                "reboot"
            };
            words.extend(["-G", "-d", "off", "-l", lifetime]);
        }
    }
    attribute(location, &words)
}

/// Whether a permanent attribute of the node exists.
fn has_permanent_attribute(location: &CibLocation, node: &str, name: &str) -> bool {
    let Ok(mut source) = location.open("crm_attribute", OpenMode::ReadOnly) else { return false };
    let Ok(Some(node)) = nodes::of_name(&mut source, node) else { return false };
    let section = admin::nvpairs::Section::Nodes { node, utilization: false };
    let selector = admin::nvpairs::Selector { name: Some(name.to_owned()), ..Default::default() };
    admin::nvpairs::find(&mut source, &section, &selector).is_ok_and(|found| !found.is_empty())
}

pub fn master(location: &CibLocation, args: &[String]) -> i32 {
    let parsed = match parse(&MASTER, args) {
        Ok(parsed) => parsed,
        Err(exit) => return exit,
    };
    let resource = parsed.value("resource").map(str::to_owned);
    let resource = resource
        .or_else(|| std::env::var("OCF_RESOURCE_INSTANCE").ok())
        .filter(|name| !name.is_empty());
    let Some(resource) = resource else {
        eprintln!(
            "This program should normally only be invoked from inside an OCF resource agent."
        );
        eprintln!(
            "DIRECT COMMAND LINE USE MAY RESULT IN THE ENVIRONMENT VARIABLE OCF_RESOURCE_INSTANCE BEING UNSET"
        );
        return CrmExit::Usage.code();
    };
    let name = format!("master-{resource}");
    let mut words = vec!["-n", name.as_str(), "-l", parsed.value("lifetime").unwrap_or("reboot")];
    if let Some(node) = parsed.value("node") {
        words.extend(["-N", node]);
    }
    push_common_options(&parsed, &mut words);
    match parsed.value("update") {
        Some(value) => words.extend(["-v", value]),
        None if parsed.has("delete") => words.push("-D"),
        None => words.push("-G"),
    }
    attribute(location, &words)
}

pub fn failcount(location: &CibLocation, args: &[String]) -> i32 {
    let parsed = match parse(&FAILCOUNT, args) {
        Ok(parsed) => parsed,
        Err(exit) => return exit,
    };
    let usage_error = |message: &str| {
        print_error(message);
        eprint!("{}", FAILCOUNT.help(false, None));
        CrmExit::Usage.code()
    };
    let Some(resource) = parsed.value("resource").filter(|name| !name.is_empty()) else {
        return usage_error("error: resource name required");
    };
    if let Some(value) = parsed.value("update")
        && value != "0"
    {
        return usage_error("error: a fail count can only be deleted (--delete), not set");
    }
    let Ok(node) = nodes::named_or_local(parsed.value("node")) else {
        return usage_error("error: node name required");
    };
    if parsed.has("delete") || parsed.value("update").is_some() {
        let mut words = vec!["crm_resource", "--cleanup", "-r", resource, "-N", node.as_str()];
        for (option, short) in [("operation", "-n"), ("interval", "-I")] {
            if let Some(value) = parsed.value(option) {
                words.extend([short, value]);
            }
        }
        let args: Vec<String> = words.into_iter().map(str::to_owned).collect();
        return crate::crm_resource::main(location, &args);
    }
    if !parsed.has("query") {
        return usage_error("error: must specify --query or --delete");
    }
    match count(location, resource, &node, parsed.value("operation"), parsed.value("interval")) {
        Ok(count) => {
            if parsed.has("quiet") {
                print_best_effort(&format!("{count}\n"));
            } else {
                print_escaped(&format!("scope=status  name=fail-count-{resource} value={count}\n"));
            }
            CrmExit::Ok.code()
        }
        Err(exit) => exit,
    }
}

/// Adds up the fail counts of a resource's operations on a node.
fn count(
    location: &CibLocation,
    resource: &str,
    node: &str,
    operation: Option<&str>,
    interval: Option<&str>,
) -> Result<Score, i32> {
    let report_error = |rc: cib::ResultCode| {
        print_error(&format!("crm_failcount: Could not connect to the CIB: {rc}"));
        rc.exit().code()
    };
    let mut source = location.open("crm_failcount", OpenMode::ReadOnly).map_err(report_error)?;
    let answer = source.call(&Call { op: "cib_query", ..Call::default() }).map_err(report_error)?;
    let Some(cib) = answer.output else { return Err(report_error(answer.rc)) };
    let nodes = nodes::all(&cib);
    let Some(node) = nodes::find(&nodes, node) else {
        print_error(&format!("crm_failcount: Could not map name={node} to a UUID"));
        return Err(CrmExit::Nosuch.code());
    };
    let exact = format!("fail-count-{resource}");
    let prefix = format!("{exact}#");
    let milliseconds = interval.and_then(|text| base::interval::parse_ms(text).ok()).unwrap_or(0);
    let wanted = operation.map(|operation| format!("{prefix}{operation}_{milliseconds}"));
    let mut sum = Score::new(0);
    let states = cib.child("status").into_iter().flat_map(xml::Element::children);
    for state in states.filter(|state| state.id() == Some(&node.id)) {
        let attributes = state.children().filter(|child| child.name() == "transient_attributes");
        for pair in
            attributes.flat_map(xml::Element::descendants).filter(|pair| pair.name() == "nvpair")
        {
            let name = pair.get("name").unwrap_or("");
            let counts = match &wanted {
                Some(wanted) => name == wanted,
                None => name == exact || name.starts_with(&prefix),
            };
            if counts {
                sum += pair.get("value").and_then(Score::parse).unwrap_or(Score::new(0));
            }
        }
    }
    Ok(sum)
}
