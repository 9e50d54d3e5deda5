//! Registers and deregisters fence devices and levels directly with the fencer, without changing
//! the CIB.

use std::collections::BTreeMap;

use base::CrmExit;
use cib::fencing::Parameters;
use pacemaker_client::fenced::{Fenced, Outcome};
use xml::Element;

use super::{client_failure, describe_failure, usage_error};
use crate::output::{Fail, Out};
use base::options::Parsed;

pub(super) fn register(parsed: &Parsed, fencer: &mut Fenced, id: &str) -> Result<CrmExit, Fail> {
    let Some(agent) = parsed.value("agent") else {
        return Err(usage_error("Please specify an agent to query using -a,--agent [value]"));
    };
    let params = parameters(parsed)?;
    if let Some(errors) = invalid_values(&params) {
        return Err(Fail::new(
            CrmExit::InvalidParam,
            format!("Can't register device {id}: {errors}"),
        ));
    }
    let outcome =
        fencer.register_device(id, None, agent, &params).map_err(|error| client_failure(&error))?;
    check_outcome(&outcome)
}

pub(super) fn deregister(fencer: &mut Fenced, id: &str) -> Result<CrmExit, Fail> {
    check_outcome(&fencer.remove_device(id).map_err(|error| client_failure(&error))?)
}

fn check_outcome(outcome: &Outcome) -> Result<CrmExit, Fail> {
    if outcome.is_ok() {
        return Ok(CrmExit::Ok);
    }
    let (exit, text) = describe_failure(outcome);
    Err(Fail::new(exit, text))
}

/// The parameters of `--option` and `--env-option`.
pub(super) fn parameters(parsed: &Parsed) -> Result<BTreeMap<String, String>, Fail> {
    let mut params = BTreeMap::new();
    for word in parsed.values("option") {
        match word.split_once('=') {
            Some((name, value)) if !name.is_empty() => {
                params.insert(name.to_owned(), value.to_owned())
            }
            _ => {
                return Err(Fail::usage(format!("Invalid option: -o {word}: must be NAME=VALUE")));
            }
        };
    }
    for name in parsed.values("env-option") {
        match std::env::var(format!("OCF_RESKEY_{name}")) {
            Ok(value) => params.insert(name.to_owned(), value),
            Err(_) => {
                return Err(Fail::usage(format!(
                    "Invalid option: -e {name}: OCF_RESKEY_{name} is not set"
                )));
            }
        };
    }
    Ok(params)
}

/// One line for each `pcmk_*` value that the fencer cannot parse, if there are any.
pub(super) fn invalid_values(params: &BTreeMap<String, String>) -> Option<String> {
    let lines: Vec<String> =
        Parameters::parse(params).errors().iter().map(ToString::to_string).collect();
    (!lines.is_empty()).then(|| lines.join("\n"))
}

/// Adds or removes a fencing level. `name` is `register-level` or `deregister-level`.
pub(super) fn level(
    parsed: &Parsed,
    out: &mut Out,
    fencer: &mut Fenced,
    name: &str,
    target: &str,
    timeout: u32,
) -> Result<CrmExit, Fail> {
    let index = parsed.value("index").unwrap_or("0");
    let mut data =
        Element::new("fencing-level").with("st_origin", "stonith_admin").with("id", target);
    data.set("index", index);
    if let Some(pattern) = target.strip_prefix('@') {
        data.set("target-pattern", pattern);
    } else if let Some((attribute, value)) = target.split_once('=') {
        data.set("target-attribute", attribute);
        data.set("target-value", value);
    } else {
        data.set("target", target);
    }
    let is_new = name == "register-level";
    let op = if is_new {
        let devices: Vec<&str> = parsed.values("device").collect();
        data.set("devices", devices.join(","));
        "st_level_add"
    } else {
        "st_level_remove"
    };
    let outcome =
        fencer.command(op, Some(data), 0, timeout).map_err(|error| client_failure(&error))?;
    if outcome.is_ok() {
        return Ok(CrmExit::Ok);
    }
    let (exit, text) = describe_failure(&outcome);
    let what = if is_new { "register" } else { "unregister" };
    out.err(&format!("Can't {what} topology level {index} for {target}: {text}"));
    Err(Fail::silent(exit))
}
