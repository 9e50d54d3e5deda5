//! `stonith_admin`: manages fence devices, shows the fencing history and requests fencing. Source:
//! `spec/cli-pacemaker.md` §10.1.

mod fence;
mod history;
mod register;

use agents::class::{AgentName, Class};
use agents::exit_status::Ended;
use agents::fence::{Capabilities, FenceCall};
use agents::find::AgentDirs;
use agents::plugin::FenceProgram;
use base::CrmExit;
use base::options::{Arg, Parsed, Table, flag, hidden_alias, optional_value, value};
use cib::ResultCode;
use pacemaker_client::ClientError;
use pacemaker_client::fenced::{Fenced, Outcome, options};
use xml::Element;

use crate::output::{self, Fail, Out, text_element};

#[rustfmt::skip]
pub(crate) const TABLE: Table = Table {
    tool: "stonith_admin",
    summary: "Access the Pacemaker fencing API",
    usage: "[OPTION…]",
    groups: &[
        ("definition", "Device Definition Commands:"),
        ("queries", "Queries:"),
        ("fence", "Fencing Commands:"),
        ("additional", "Additional Options:"),
    ],
    options: &[
        value("register", 'R', "DEVICE", "definition", "Register the named fencing device. Requires: --agent. Optional: --option, --env-option"),
        value("deregister", 'D', "DEVICE", "definition", "De-register the named fencing device"),
        value(
            "register-level",
            'r',
            "TARGET",
            "definition",
            "Register a fencing level for the named target (NAME, @PATTERN, or ATTR=VALUE). Requires: --index and --device",
        ),
        value("deregister-level", 'd', "TARGET", "definition", "Unregister a fencing level for the named target. Requires: --index"),
        value("list", 'l', "HOST", "queries", "List devices that can terminate the specified host"),
        flag("list-registered", 'L', "queries", "List all registered devices"),
        flag("list-installed", 'I', "queries", "List all installed devices"),
        value("list-targets", 's', "DEVICE", "queries", "List the targets that can be fenced by the named device"),
        flag("metadata", 'M', "queries", "Show agent metadata. Requires: --agent"),
        value("query", 'Q', "DEVICE", "queries", "Check the named device's status"),
        optional_value(
            "history",
            'H',
            "NODE",
            "queries",
            "Show last successful fencing operation for named node (or '*' for all nodes). Optional: --cleanup, --quiet, --verbose (all recorded and pending operations), --broadcast",
        ),
        value("last", 'h', "NODE", "queries", "Indicate when the named node was last fenced. Optional: --as-node-id"),
        flag("validate", 'K', "queries", "Validate a fence device configuration. Requires: --agent"),
        value("fence", 'F', "HOST", "fence", "Fence named host"),
        value("unfence", 'U', "HOST", "fence", "Unfence named host"),
        value("reboot", 'B', "HOST", "fence", "Reboot named host"),
        value("confirm", 'C', "HOST", "fence", "Tell cluster that named host is now safely down"),
        flag("cleanup", 'c', "additional", "Cleanup wherever appropriate. Requires --history"),
        flag("broadcast", 'b', "additional", "Broadcast wherever appropriate"),
        value("agent", 'a', "AGENT", "additional", "The agent to use (with --register, --metadata, --validate)"),
        value("option", 'o', "PARAM", "additional", "Device configuration parameter NAME=VALUE (with --register, --validate)"),
        value("env-option", 'e', "PARAM", "additional", "Device configuration parameter from the environment (OCF_RESKEY_PARAM)"),
        value("tag", 'T', "TAG", "additional", "Identify fencing operations in logs with the specified tag"),
        value("device", 'v', "DEVICE", "additional", "Device ID (with --register-level)"),
        value("index", 'i', "LEVEL", "additional", "The fencing level (1-9)"),
        value("timeout", 't', "SECONDS", "additional", "Operation timeout in seconds (default 120)"),
        value("delay", 'y', "SECONDS", "additional", "Fencing delay in seconds; -1 disables all delays"),
        flag("as-node-id", 'n', "additional", "(Advanced) The supplied node is the corosync node ID (with --last)"),
        value("tolerance", ' ', "SECONDS", "additional", "(Advanced) Do nothing if an equivalent request succeeded less than this many seconds earlier"),
        flag("quiet", 'q', "", "Be less descriptive in output."),
        hidden_alias("env_option", ' ', "env-option", Arg::Required("")),
        hidden_alias("as_node_id", ' ', "as-node-id", Arg::None),
    ],
    formats: &["text", "html", "xml"],
    notes: "",
};

pub fn main(args: &[String]) -> i32 {
    output::run(&TABLE, args, work)
}

const COMMANDS: &[&str] = &[
    "register",
    "deregister",
    "register-level",
    "deregister-level",
    "list",
    "list-registered",
    "list-installed",
    "list-targets",
    "metadata",
    "query",
    "history",
    "last",
    "validate",
    "fence",
    "unfence",
    "reboot",
    "confirm",
];

fn client_failure(error: &ClientError) -> Fail {
    let rc = error.rc();
    Fail::new(rc.exit(), rc.description())
}

fn open(parsed: &Parsed) -> Result<Fenced, Fail> {
    let name = match parsed.value("tag") {
        Some(tag) => format!("stonith_admin.{tag}"),
        // The fencer appends the process id.
        None => "stonith_admin".to_owned(),
    };
    Fenced::connect(&name).map_err(|error| {
        let rc = admin::source::no_connection(error);
        Fail::new(rc.exit(), format!("Could not connect to fencer: {rc}"))
    })
}

/// The exit status and message for a failed operation.
fn describe_failure(outcome: &Outcome) -> (CrmExit, String) {
    let rc = outcome.legacy;
    if rc != ResultCode::OK {
        return (rc.exit(), rc.description());
    }
    // Execution status 10 means that no fence device is available.
    if outcome.status == 10 {
        return (CrmExit::Nosuch, ResultCode::ENODEV.description());
    }
    (CrmExit::Error, outcome.reason.clone().unwrap_or_else(|| "Error occurred".to_owned()))
}

fn seconds(parsed: &Parsed, name: &str, default: i32) -> Result<i32, Fail> {
    match parsed.value(name) {
        None => Ok(default),
        Some(text) => text.parse().map_err(|_| {
            Fail::unparsed(format!("Cannot parse integer value “{text}” for --{name}"))
        }),
    }
}

/// Prints a usage error, followed by the help.
fn usage_error(what: &str) -> Fail {
    eprint!("{what}\n{}", TABLE.help(false, None));
    Fail::silent(CrmExit::Usage)
}

/// The devices that can fence `target`, or all devices.
fn known_devices(
    fencer: &mut Fenced,
    target: Option<&str>,
    timeout: u32,
) -> Result<Vec<String>, Fail> {
    let mut data = Element::new("st_device_id").with("st_origin", "stonith_api_query");
    if let Some(target) = target {
        data.set("st_target", target);
    }
    data.set("st_device_action", "off");
    let outcome = fencer
        .command("st_query", Some(data), options::ALLOW_SELF, timeout)
        .map_err(|error| client_failure(&error))?;
    let devices = outcome.data.iter().flat_map(Element::descendants);
    let devices = devices.filter(|element| element.has("agent"));
    Ok(devices.filter_map(|device| device.id().map(str::to_owned)).collect())
}

/// Runs a device action that has no target node.
fn execute(fencer: &mut Fenced, device: &str, action: &str, timeout: u32) -> Result<Outcome, Fail> {
    let data = Element::new("st_device_id")
        .with("st_origin", "stonith_admin")
        .with("st_device_id", device)
        .with("st_device_action", action);
    fencer.command("st_execute", Some(data), 0, timeout).map_err(|error| client_failure(&error))
}

fn work(parsed: &Parsed, out: &mut Out) -> Result<CrmExit, Fail> {
    let Some(command) = parsed.items.iter().rev().find(|item| COMMANDS.contains(&item.name)) else {
        eprint!("{}", TABLE.help(false, None));
        return Err(Fail::silent(CrmExit::Usage));
    };
    let subject = command.value.as_deref().unwrap_or("");
    let timeout = u32::try_from(seconds(parsed, "timeout", 120)?).unwrap_or(120);
    match command.name {
        "list-installed" => {
            let names = AgentDirs::system().agents(Class::Stonith, None);
            return Ok(list(out, &names, Kind::Installed));
        }
        "metadata" => return metadata(parsed, out),
        "validate" => {
            return validate(parsed, out);
        }
        _ => {}
    }
    let mut fencer = open(parsed)?;
    match command.name {
        "list" | "list-registered" => {
            let target = (command.name == "list").then_some(subject);
            let names = known_devices(&mut fencer, target, timeout)?;
            Ok(list(out, &names, Kind::Registered))
        }
        "history" => history::history(parsed, out, &mut fencer, subject, timeout),
        "last" => history::last(parsed, out, &mut fencer, subject, timeout),
        "fence" | "reboot" | "unfence" | "confirm" => {
            fence::fence(parsed, &mut fencer, command.name, subject, timeout)
        }
        "query" => {
            // `monitor` fails where the fencing resource is not running, but `list` may still work.
            let mut outcome = execute(&mut fencer, subject, "monitor", timeout)?;
            if !outcome.is_ok() {
                outcome = execute(&mut fencer, subject, "list", timeout)?;
            }
            if outcome.is_ok() {
                Ok(CrmExit::Ok)
            } else {
                Err(Fail::silent(describe_failure(&outcome).0))
            }
        }
        "list-targets" => {
            let outcome = execute(&mut fencer, subject, "list", timeout)?;
            if !outcome.is_ok() {
                let (exit, text) = describe_failure(&outcome);
                out.err(&format!("Couldn't list targets: {text}"));
                return Err(Fail::silent(exit));
            }
            let targets = cib::fencing::targets(outcome.output.as_deref().unwrap_or(""));
            Ok(list(out, &targets, Kind::Targets))
        }
        "register" => register::register(parsed, &mut fencer, subject),
        "deregister" => register::deregister(&mut fencer, subject),
        _ => register::level(parsed, out, &mut fencer, command.name, subject, timeout),
    }
}

/// `--validate`: runs the agent directly to check its parameters.
fn validate(parsed: &Parsed, out: &mut Out) -> Result<CrmExit, Fail> {
    let Some(agent) = parsed.value("agent") else {
        return Err(usage_error("Please specify an agent to query using -a,--agent [value]"));
    };
    let params = register::parameters(parsed)?;
    // `code` is a legacy return code: -95 is -EOPNOTSUPP, -22 is -EINVAL, -19 is -ENODEV, and
    // -201 is `pcmk_err_generic`.
    let program = AgentDirs::system().fence_program(agent);
    let (code, stderr) = match (register::invalid_values(&params), program) {
        (Some(errors), _) => (-22, errors),
        (None, Some(FenceProgram::Plugin { .. })) => {
            out.err("Cannot validate Linux-HA fence agents: Operation not supported (95)");
            (-95, String::new())
        }
        (None, Some(program @ FenceProgram::Agent(_))) => {
            let timeout = u64::try_from(seconds(parsed, "timeout", 120)?).unwrap_or(120);
            let timeout = std::time::Duration::from_secs(timeout);
            let meta = agents::run::command(&program.metadata_command(), timeout);
            let capabilities = Capabilities::read(&meta.ended, &meta.stdout, &meta.stderr);
            let call = FenceCall {
                action: "validate-all".into(),
                // Agents for several hosts require a target, which the fencer adds to each call.
                target: Some("node1".into()),
                params,
                capabilities: capabilities.unwrap_or_default(),
                ..FenceCall::default()
            };
            let ran = agents::run::command(&program.command(&call), timeout);
            let failed = ran.ended != Ended::Exited(0);
            (if failed { -201 } else { 0 }, ran.stderr)
        }
        (None, None) => (-19, format!("Agent {agent} not found")),
    };
    let valid = code == 0;
    out.line(&format!("Validation of {agent} {}", if valid { "succeeded" } else { "failed" }));
    if !stderr.is_empty() {
        out.line(&stderr);
    }
    out.xml(|| {
        let mut command = Element::new("command").with("code", code.to_string());
        if !stderr.is_empty() {
            command.push(text_element("output", &stderr).with("source", "stderr"));
        }
        Element::new("validate")
            .with("agent", agent)
            .with("valid", valid.to_string())
            .with_child(command)
    });
    Ok(match code {
        0 => CrmExit::Ok,
        -19 => CrmExit::Nosuch,
        -22 => CrmExit::InvalidParam,
        -95 => CrmExit::UnimplementFeature,
        _ => CrmExit::Error,
    })
}

/// What a list contains: installed agents, registered devices, or the targets of a device.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Installed,
    Registered,
    Targets,
}

fn list(out: &mut Out, names: &[String], kind: Kind) -> CrmExit {
    let (title, noun) = match kind {
        Kind::Installed => ("installed fence devices", "fence device"),
        Kind::Registered => ("registered fence devices", "fence device"),
        Kind::Targets => ("fence targets", "fence target"),
    };
    for name in names {
        out.line(name);
    }
    let plural = if names.len() == 1 { "" } else { "s" };
    out.line(&format!("{} {noun}{plural} found", names.len()));
    out.xml(|| {
        let mut list =
            Element::new("list").with("name", title).with("count", names.len().to_string());
        for name in names {
            let item = text_element("item", name);
            list.push(if kind == Kind::Targets { item } else { item.with("name", "device") });
        }
        list
    });
    CrmExit::Ok
}

fn metadata(parsed: &Parsed, out: &mut Out) -> Result<CrmExit, Fail> {
    let Some(agent) = parsed.value("agent") else {
        return Err(usage_error("Please specify an agent to query using -a,--agent [value]"));
    };
    let name = AgentName::new(Class::Stonith, None, agent);
    match agents::run::metadata_text(&name, &AgentDirs::system()) {
        Ok(text) => {
            out.line(text.trim_end_matches('\n'));
            out.xml(|| text_element("metadata", &text).with("agent", agent));
            Ok(CrmExit::Ok)
        }
        Err(error) if AgentDirs::system().fence_program(agent).is_some() => {
            out.err(&format!("Can't get fence agent meta-data: {error}"));
            Err(Fail::silent(CrmExit::Error))
        }
        Err(_) => {
            out.err(&format!("Can't get fence agent meta-data: {}", ResultCode::ENODEV));
            Err(Fail::silent(CrmExit::Nosuch))
        }
    }
}
