//! `quorate service logs`.

use admin::history::timeline::Unreachable;
use admin::history::{times, unit_logs};
use admin::source::CibLocation;
use agents::unit::excerpt::{LINES_MAX, Line};
use base::text::escape_line;
use cli::Parsed;
use jiff::Timestamp;
use jiff::tz::TimeZone;
use plans::ClusterSnapshot;
use plans::service::Parts;
use serde_json::json;

use super::work::find;
use crate::output::{Fail, print_best_effort, print_error};
use crate::work::{Console, failed, read_cib};

const DEFAULT_LINES: usize = 50;

fn count(parsed: &Parsed) -> Result<usize, Fail> {
    let Some(text) = parsed.value("lines") else {
        return Ok(if parsed.has("since") { LINES_MAX } else { DEFAULT_LINES });
    };
    text.parse().ok().filter(|it| (1..=LINES_MAX).contains(it)).ok_or_else(|| {
        Fail::usage(format!(
            "invalid value `{text}` for --lines: expected a number from 1 to {LINES_MAX}"
        ))
    })
}

fn since_us(parsed: &Parsed, zone: &TimeZone) -> Result<i64, Fail> {
    let Some(text) = parsed.value("since") else { return Ok(0) };
    let local = || times::parse_argument(text, status::clock::now(), zone)?.checked_mul(1_000_000);
    text.parse().ok().map(Timestamp::as_microsecond).or_else(local).ok_or_else(|| {
        Fail::usage(format!(
            "`{text}` is not a valid time (--since); use \"2026-12-22 13:05\", 13:05 or -3H"
        ))
    })
}

pub(super) fn run(location: &CibLocation, parsed: &Parsed, name: &str) -> Result<i32, Fail> {
    let zone = TimeZone::system();
    let (count, since_us) = (count(parsed)?, since_us(parsed, &zone)?);
    // The lines would be read as the process's own user.
    if !location.is_local() || location.user.is_some() {
        return Err(Fail::usage(
            "run this on a node, without CIB_file, CIB_shadow, CIB_server and CIB_user",
        ));
    }
    let cib = read_cib(location)?;
    let secrets = admin::secrets::of(&[&cib]);
    let ClusterSnapshot { cib, model, .. } = ClusterSnapshot::new(cib, None, &secrets);
    find(&model, name)?;
    let element = cib.at(&["configuration", "resources"]).and_then(|it| it.find_id(name));
    let units = element.map(Parts::within).unwrap_or_default().units;
    if units.is_empty() {
        return Err(failed(format!(
            "{name} has no unit, and so no log. `quorate timeline --resource {name}` shows its events"
        )));
    }
    let logs = unit_logs::read(&model.nodes, &units, count, since_us, &secrets).map_err(failed)?;
    let time = |it: &Line| Timestamp::from_microsecond(it.at_us).unwrap_or_default();
    if parsed.has("json") {
        let lines = Vec::from_iter(logs.lines.iter().map(|(node, it)| {
            json!({"at": time(it).to_string(), "node": node, "program": it.program, "text": it.text})
        }));
        let missing = logs.incomplete.iter().map(|it| json!({"node": it.node, "why": it.why}));
        let all = json!({"lines": lines, "unreachable": Vec::from_iter(missing)});
        print_best_effort(&format!("{all}\n"));
    }
    let console = Console::new(parsed);
    for (node, line) in &logs.lines {
        let time = time(line).to_zoned(zone.clone());
        let time = time.strftime("%Y-%m-%d %H:%M:%S%.3f");
        console.line(&format!("{time} {node} {}: {}", line.program, line.text));
    }
    if logs.lines.is_empty() && logs.has_answer {
        console.line("No lines were found.");
    }
    for Unreachable { node, why } in &logs.incomplete {
        print_error(&escape_line(&format!("Lines of {node} are missing: {why}")));
    }
    if logs.has_answer { Ok(0) } else { Err(failed("no node has sent its lines")) }
}
