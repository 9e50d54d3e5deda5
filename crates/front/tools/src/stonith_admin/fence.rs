//! `--fence`, `--reboot`, `--unfence` and `--confirm`: send a fencing request to the fencer.

use base::CrmExit;
use pacemaker_client::fenced::{Fence, Fenced, options};

use super::{client_failure, describe_failure, seconds};
use crate::output::Fail;
use base::options::Parsed;

pub(super) fn fence(
    parsed: &Parsed,
    fencer: &mut Fenced,
    command: &str,
    target: &str,
    timeout: u32,
) -> Result<CrmExit, Fail> {
    let (action, word) = match command {
        "reboot" => ("reboot", "fence"),
        "unfence" => ("on", "unfence"),
        _ => ("off", "fence"),
    };
    let tolerance = match parsed.value("tolerance").map(|text| (text, base::interval::parse(text)))
    {
        None => 0,
        Some((_, Ok(span))) => u32::try_from(span.as_secs()).unwrap_or(u32::MAX),
        Some((text, Err(_))) => {
            return Err(Fail::unparsed(format!(
                "Cannot parse time “{text}” for --tolerance: expected a number with an optional \
                 unit, such as 30s or 2min"
            )));
        }
    };
    let confirmed = if command == "confirm" { options::MANUAL_ACK } else { 0 };
    let request = Fence {
        target,
        action,
        timeout,
        tolerance,
        delay: seconds(parsed, "delay", 0)?,
        options: confirmed | options::ALLOW_SELF,
    };
    let outcome = fencer.fence(&request).map_err(|error| client_failure(&error))?;
    if outcome.is_ok() {
        return Ok(CrmExit::Ok);
    }
    let (exit, text) = describe_failure(&outcome);
    let reason = outcome.reason.filter(|reason| *reason != text);
    let reason = reason.map(|reason| format!(" ({reason})")).unwrap_or_default();
    Err(Fail::new(exit, format!("Couldn't {word} {target}: {text}{reason}")))
}
