//! Lists resource agents, shows their metadata, and runs them directly, bypassing the cluster.
//! Source: `spec/cli-pacemaker.md` §8.2.

use std::collections::BTreeMap;
use std::time::Duration;

use agents::call::Call;
use agents::class::{AgentName, Class};
use agents::find::AgentDirs;
use base::CrmExit;
use base::options::Parsed;
use cib::ResultCode;
use status::Wording;
use xml::Element;

use super::{Job, failure_with_reason, operation_failure};
use crate::output::{Fail, Out, text_element};

/// Prints one name per line or, in XML, a `tag` element with an `item` element for each name.
fn list(out: &mut Out, tag: &str, item: &str, names: &[String]) -> CrmExit {
    for name in names {
        out.line(name);
    }
    out.xml(|| {
        let mut element = Element::new(tag);
        for name in names {
            element.push(text_element(item, name));
        }
        element
    });
    CrmExit::Ok
}

/// `--list-standards`
pub(super) fn standards(out: &mut Out) -> Result<CrmExit, Fail> {
    let names: Vec<String> =
        AgentDirs::system().classes().iter().map(ToString::to_string).collect();
    Ok(list(out, "standards", "item", &names))
}

/// `--list-ocf-providers`
pub(super) fn providers(out: &mut Out) -> Result<CrmExit, Fail> {
    let names = AgentDirs::system().providers();
    for name in &names {
        out.line(name);
    }
    out.xml(|| {
        let mut element = Element::new("providers").with("standard", "ocf");
        names.iter().for_each(|name| element.push(text_element("provider", name)));
        element
    });
    Ok(CrmExit::Ok)
}

/// `--list-ocf-alternatives`
pub(super) fn alternatives(out: &mut Out, agent: &str) -> Result<CrmExit, Fail> {
    let names = AgentDirs::system().providers_of(agent);
    if names.is_empty() {
        return Err(failure_with_reason(
            CrmExit::Nosuch,
            &format!("No OCF providers found for {agent}"),
        ));
    }
    for name in &names {
        out.line(name);
    }
    out.xml(|| {
        let mut element = Element::new("providers").with("for", agent);
        for name in &names {
            element.push(text_element("provider", name));
        }
        element
    });
    Ok(CrmExit::Ok)
}

/// `--list-agents`
pub(super) fn agents(out: &mut Out, spec: &str) -> Result<CrmExit, Fail> {
    let (standard, provider) = match spec.split_once(':') {
        Some((standard, provider)) => (standard, Some(provider)),
        None => (spec, None),
    };
    let names = Class::parse(standard)
        .map(|class| AgentDirs::system().agents(class, provider))
        .unwrap_or_default();
    if names.is_empty() {
        let of = provider.map(|provider| format!(" and provider '{provider}'")).unwrap_or_default();
        return Err(Fail::new(
            CrmExit::Error,
            format!(
                "No agents found for standard '{standard}'{of}\nError performing operation: {}",
                CrmExit::Error
            ),
        ));
    }
    for name in &names {
        out.line(name);
    }
    out.xml(|| {
        let mut element = Element::new("agents").with("standard", standard);
        if let Some(provider) = provider {
            element.set("provider", provider);
        }
        for name in &names {
            element.push(text_element("agent", name));
        }
        element
    });
    Ok(CrmExit::Ok)
}

/// Parses `CLASS[:PROVIDER]:TYPE`. The provider of an OCF agent defaults to `heartbeat`.
fn parse_spec(spec: &str) -> Option<AgentName> {
    let mut words = spec.splitn(3, ':');
    let class = Class::parse(words.next()?)?;
    let (second, third) = (words.next()?, words.next());
    Some(match third {
        Some(kind) => {
            AgentName::new(class, Some(second).filter(|provider| !provider.is_empty()), kind)
        }
        None if class == Class::Ocf => AgentName::new(class, Some("heartbeat"), second),
        None => AgentName::new(class, None, second),
    })
}

/// `--show-metadata`
pub(super) fn metadata(out: &mut Out, spec: &str) -> Result<CrmExit, Fail> {
    let Some(agent) = parse_spec(spec) else {
        return Err(failure_with_reason(
            CrmExit::Nosuch,
            &format!("'{spec}' is not a valid agent specification"),
        ));
    };
    match agents::run::metadata_text(&agent, &AgentDirs::system()) {
        Ok(text) => {
            out.line(text.trim_end_matches('\n'));
            out.xml(|| {
                let kind = agent.kind.as_str();
                let mut element = Element::new("metadata").with("class", agent.class.to_string());
                if let Some(provider) = &agent.provider {
                    element.set("provider", provider.as_str());
                }
                element.set("type", kind);
                element.push_text(text.as_str());
                element
            });
            Ok(CrmExit::Ok)
        }
        Err(_) if !AgentDirs::system().exists(&agent) => Err(failure_with_reason(
            CrmExit::Nosuch,
            &format!("Metadata query for {spec} failed: {}", ResultCode::ENXIO),
        )),
        Err(error) => Err(failure_with_reason(
            CrmExit::Error,
            &format!("Metadata query for {spec} failed: {error}"),
        )),
    }
}

/// A request to run an agent directly.
struct Run<'a> {
    /// The command's option name, such as `validate` or `force-start`.
    action: &'a str,
    /// The value for `OCF_CHECK_LEVEL`.
    level: Option<&'a str>,
    /// `None` if the agent was named on the command line.
    resource: Option<String>,
    agent: AgentName,
    params: BTreeMap<String, String>,
    /// The `--option` pairs, for the XML output. `params` already includes them.
    overrides: Vec<(String, String)>,
    /// The Pacemaker version whose result texts are printed.
    words: Wording,
}

fn overrides(parsed: &Parsed) -> Result<Vec<(String, String)>, Fail> {
    parsed
        .values("option")
        .map(|word| match word.split_once('=') {
            Some((name, value)) if !name.is_empty() => Ok((name.to_owned(), value.to_owned())),
            _ => Err(Fail::usage(format!(
                "Error parsing '{word}' as a name=value pair for --option"
            ))),
        })
        .collect()
}

/// Runs an agent named on the command line.
pub(super) fn by_spec(
    parsed: &Parsed,
    out: &mut Out,
    action: &str,
    level: Option<&str>,
) -> Result<CrmExit, Fail> {
    let (Some(class), Some(kind)) = (parsed.value("class"), parsed.value("agent")) else {
        return Err(Fail::usage(
            "--class and --agent must be given together; for a configured resource, use -r \
             instead",
        ));
    };
    let Some(parsed_class) = Class::parse(class) else {
        return Err(Fail::usage(format!(
            "Unknown class '{class}'; crm_resource --list-standards lists the classes"
        )));
    };
    let provider = parsed.value("provider");
    if parsed_class == Class::Ocf && provider.is_none() {
        return Err(Fail::usage("If --class is 'ocf', --provider is required"));
    }
    let agent = AgentName::new(parsed_class, provider, kind);
    if !AgentDirs::system().exists(&agent) {
        return Err(Fail::usage(format!(
            "Invalid resource agent: {class}:{}:{kind} is not installed on this node; \
             crm_resource --list-agents {class} lists the installed agents",
            provider.unwrap_or("")
        )));
    }
    let overrides = overrides(parsed)?;
    let mut params: BTreeMap<String, String> = std::env::vars()
        .filter_map(|(name, value)| Some((name.strip_prefix("OCF_RESKEY_")?.to_owned(), value)))
        .collect();
    params.extend(overrides.iter().cloned());
    let run =
        Run { action, level, resource: None, agent, params, overrides, words: Wording::Newest };
    run_agent(parsed, out, &run)
}

/// Runs the agent of a configured resource.
pub(super) fn by_resource(
    job: &mut Job<'_>,
    action: &str,
    level: Option<&str>,
) -> Result<CrmExit, Fail> {
    let rsc = job.resource()?;
    let name = job.name().unwrap_or("").to_owned();
    let sched = &job.cluster.view.sched;
    if sched.rscs[rsc].variant != scheduler::model::Variant::Primitive {
        return Err(failure_with_reason(
            CrmExit::UnimplementFeature,
            &format!(
                "{name} is not a primitive resource; give one of its primitives with -r \
                 (crm_resource -l lists them)"
            ),
        ));
    }
    let (class, provider, kind) = sched.agent(rsc);
    let Some(class) = Class::parse(class) else {
        return Err(operation_failure(CrmExit::Nosuch));
    };
    let agent = AgentName::new(class, provider, kind);
    let overrides = overrides(job.parsed)?;
    // The agent runs on this host, so evaluate rules for the local node.
    let here = admin::nodes::on_this_host(job.location, &job.cluster.view);
    let mut params: BTreeMap<String, String> =
        job.cluster.view.parameters_on(rsc, here).into_iter().collect();
    for (name, value) in &sched.rscs[rsc].meta {
        params.insert(format!("CRM_meta_{}", name.replace("-", "_")), value.to_string());
    }
    params.extend(overrides.iter().cloned());
    let words = job.cluster.view.wording();
    let run = Run { action, level, resource: Some(name), agent, params, overrides, words };
    run_agent(job.parsed, job.out, &run)
}

fn run_agent(parsed: &Parsed, out: &mut Out, run: &Run<'_>) -> Result<CrmExit, Fail> {
    let agent_dirs = AgentDirs::system();
    let action = match (run.action, run.agent.class) {
        ("validate", _) => "validate-all",
        ("force-check", _) => "monitor",
        ("force-start", _) => "start",
        ("force-stop", _) => "stop",
        ("force-promote", _) => "promote",
        _ => "demote",
    };
    if action == "validate-all" && !matches!(run.agent.class, Class::Ocf | Class::Stonith) {
        return Err(operation_failure(CrmExit::UnimplementFeature));
    }
    let timeout = match parsed.value("timeout") {
        Some(text) => base::interval::parse(text).map_err(|_| {
            Fail::usage(format!(
                "Invalid timeout '{text}': expected a number with an optional unit, such as 30s \
                 or 2min"
            ))
        })?,
        None => Duration::from_secs(20),
    };
    let mut params = run.params.clone();
    params.insert("crm_feature_set".to_owned(), admin::source::FEATURE_SET.to_owned());
    params.insert("CRM_meta_timeout".to_owned(), timeout.as_millis().to_string());
    if let Some(level) = run.level {
        params.insert("CRM_meta_OCF_CHECK_LEVEL".to_owned(), level.to_owned());
        params.insert("OCF_CHECK_LEVEL".to_owned(), level.to_owned());
    }
    let call = Call {
        agent: run.agent.clone(),
        resource: run.resource.clone().unwrap_or_else(|| "test".to_owned()),
        action: action.to_owned(),
        params,
        timeout,
    };
    // As observed with upstream, a second -V enables tracing in agents that support it.
    let env: &[_] = match parsed.count("verbose") {
        0 | 1 => &[],
        _ => &[("HA_debug", "1"), ("OCF_TRACE_RA", "1")],
    };
    let ran = agents::run::call_with(&call, &agent_dirs, env);
    let outcome = &ran.outcome;
    let code = outcome.rc;
    let exit = CrmExit::from_code(code).unwrap_or(CrmExit::Error);
    if exit != CrmExit::Ok {
        out.err(&format!("crm_resource: Error performing operation: {}", exit.description()));
    }
    let spec = match &run.agent.provider {
        Some(provider) => format!("{}:{provider}:{}", run.agent.class, run.agent.kind),
        None => format!("{}:{}", run.agent.class, run.agent.kind),
    };
    let head = match &run.resource {
        Some(name) => format!("Operation {} for {name} ({spec})", run.action),
        None => format!("Operation {} ({spec})", run.action),
    };
    let status = outcome.status.code();
    let reason = outcome.reason.as_ref().map(|reason| format!(": {reason}")).unwrap_or_default();
    // Execution status 0 means that the agent ran to completion.
    if status == 0 {
        out.line(&format!("{head} returned {code} ({}{reason})", run.words.exit(code)));
    } else {
        out.line(&format!("{head} could not be executed ({}{reason})", run.words.status(status)));
    }
    let agent_output = [("stdout", ran.stdout.trim_end()), ("stderr", ran.stderr.trim_end())];
    let agent_output = agent_output.into_iter().filter(|(_, text)| !text.is_empty());
    if out.is_text() {
        for (stream, text) in agent_output.clone() {
            if stream == "stdout" { out.line(text) } else { out.err(text) }
        }
    }
    out.xml(|| {
        let mut element = Element::new("resource-agent-action")
            .with("action", run.action)
            .with("class", run.agent.class.to_string())
            .with("type", run.agent.kind.as_str());
        if let Some(name) = &run.resource {
            element.set("rsc", name.as_str());
        }
        if let Some(provider) = &run.agent.provider {
            element.set("provider", provider.as_str());
        }
        let mut changed = Element::new("overrides");
        for (name, value) in &run.overrides {
            let mut entry =
                Element::new("override").with("name", name.as_str()).with("value", value.as_str());
            if let Some(rsc) = &run.resource {
                entry.set("rsc", rsc.as_str());
            }
            changed.push(entry);
        }
        let mut agent_status = Element::new("agent-status")
            .with("code", code.to_string())
            .with("message", run.words.exit(code))
            .with("execution_code", status.to_string())
            .with("execution_message", run.words.status(status));
        if let Some(reason) = &outcome.reason {
            agent_status.set("reason", reason.as_str());
        }
        element.push(changed);
        element.push(agent_status);
        let mut command = Element::new("command").with("code", code.to_string());
        for (stream, text) in agent_output {
            command.push(text_element("output", text).with("source", stream));
        }
        if !command.is_leaf() {
            element.push(command);
        }
        element
    });
    Ok(exit)
}
