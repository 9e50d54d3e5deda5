//! `quorate survive`: simulates node failures and lists the resources that would stop running.

use std::io::{IsTerminal, Write};
use std::num::NonZero;
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};

use admin::source::CibLocation;
use base::CrmExit;
use cli::{Command, Parsed, flag, value};
use ecow::EcoString;
use forecast::json::survival_json;
use forecast::survival::{Baseline, FailureOutcome};
use scheduler::explain::list;

use super::{State, common_options};
use crate::output::{self, Fail, Out};

pub fn command() -> Command {
    output::with_old_options(
        cli::command("survive", "check which node failures the cluster can survive")
            .args([
                value("failures", 'k', "K", "the most nodes that fail at once: 1 (default) or 2"),
                flag("keep-quorum", ' ', "assume that quorum is never lost"),
                value("threads", ' ', "N", "the number of threads (default: one per processor)"),
                flag("verbose", 'V', "list every resource that moves or stops"),
                flag("quiet", 'Q', "show no progress"),
            ])
            .args(common_options())
            .after_help(
                "Exit status: 0 all failures are survived, 1 some are not, or a service is down.",
            ),
    )
}

/// More simultaneous failures would take too long to simulate and are rarely of interest.
const FAILURES_MAX: usize = 2;

pub fn main(location: &CibLocation, args: &[String]) -> i32 {
    output::run_own("quorate survive", command(), args, |parsed, out| work(location, parsed, out))
}

fn number(
    parsed: &Parsed,
    name: &'static str,
    range: std::ops::RangeInclusive<usize>,
) -> Result<Option<usize>, Fail> {
    let Some(text) = parsed.value(name) else { return Ok(None) };
    match text.parse() {
        Ok(n) if range.contains(&n) => Ok(Some(n)),
        _ => Err(Fail::usage(format!(
            "`{text}` is not a number from {} to {} (--{name})",
            range.start(),
            range.end()
        ))),
    }
}

fn work(location: &CibLocation, parsed: &Parsed, out: &mut Out) -> Result<CrmExit, Fail> {
    let failures = number(parsed, "failures", 1..=FAILURES_MAX)?.unwrap_or(1);
    let threads = number(parsed, "threads", 1..=1024)?
        .or_else(|| std::thread::available_parallelism().ok().map(NonZero::get))
        .unwrap_or(1);
    let state = State::read(location, "survive", parsed)?;
    let observed = state.observed(location);
    let mut baseline = Baseline::new(&state.cib, state.input(), state.facts(location));
    baseline.keeps_quorum = parsed.has("keep-quorum");
    let sets = baseline.sets(failures);
    let verdicts = try_all(&baseline, &sets, threads, out.quiet);
    let lost_witness = observed.witness.filter(|it| it.is_lost() && !parsed.has("keep-quorum"));
    let note = lost_witness.map(|it| {
        let lacking = || format!("it gives no vote to {}", it.without_vote.join(", "));
        let why = it.trouble.clone().unwrap_or_else(lacking);
        format!("The witness {} counts as lost: {why}.", it.host)
    });
    if parsed.has("json") {
        let mut json = survival_json(&baseline, failures, &verdicts);
        if let (Some(fields), Some(note)) = (json.as_object_mut(), note) {
            fields.insert("witness_lost".into(), note.into());
        }
        out.line(&base::json::pretty(&json));
    } else {
        note.iter().for_each(|note| out.line(&base::text::escape_line(note)));
        out.text(&as_text(&baseline, &verdicts, parsed.has("verbose")));
    }
    Ok(if baseline.survives(&verdicts) { CrmExit::Ok } else { CrmExit::Error })
}

/// Simulates the failure of each set of nodes in parallel. Results are in the order of `sets`.
fn try_all(
    baseline: &Baseline,
    sets: &[Vec<EcoString>],
    threads: usize,
    quiet: bool,
) -> Vec<FailureOutcome> {
    let next = AtomicUsize::new(0);
    let verdicts: Mutex<Vec<(usize, FailureOutcome)>> = Mutex::new(Vec::new());
    let progress = Progress::new(sets.len(), quiet);
    std::thread::scope(|scope| {
        for _ in 0..threads.min(sets.len()) {
            scope.spawn(|| {
                baseline.simulate(|simulator| {
                    loop {
                        let at = next.fetch_add(1, Ordering::Relaxed);
                        let Some(set) = sets.get(at) else { return };
                        let verdict = simulator.try_set(set);
                        // A panic in another thread cannot leave the list inconsistent.
                        let mut all =
                            verdicts.lock().unwrap_or_else(|poisoned| poisoned.into_inner());
                        all.push((at, verdict));
                        progress.show(all.len());
                    }
                })
            });
        }
    });
    progress.end();
    let mut all = verdicts.into_inner().unwrap_or_else(|poisoned| poisoned.into_inner());
    all.sort_by_key(|(at, _)| *at);
    all.into_iter().map(|(_, verdict)| verdict).collect()
}

/// Shows progress on stderr: one updating line on a terminal, otherwise a line every 10%.
struct Progress {
    total: usize,
    quiet: bool,
    terminal: bool,
}

impl Progress {
    fn new(total: usize, quiet: bool) -> Progress {
        Progress { total, quiet, terminal: std::io::stderr().is_terminal() }
    }

    fn show(&self, done: usize) {
        let tenth = self.total.div_ceil(10).max(1);
        if self.quiet || (!self.terminal && (!done.is_multiple_of(tenth) || self.total < 20)) {
            return;
        }
        let mut stderr = std::io::stderr().lock();
        let (start, end) = if self.terminal { ("\r", "") } else { ("", "\n") };
        // Keep going if progress cannot be printed.
        let _ = write!(stderr, "{start}survive: {done} of {} failures simulated{end}", self.total);
        let _ = stderr.flush();
    }

    fn end(&self) {
        if self.terminal && !self.quiet && self.total > 0 {
            eprint!("\r{:60}\r", "");
        }
    }
}

fn to_strings(names: &[EcoString]) -> Vec<String> {
    names.iter().map(ToString::to_string).collect()
}

fn as_text(baseline: &Baseline, verdicts: &[FailureOutcome], detail: bool) -> String {
    let mut lines: Vec<String> = baseline.notes.clone();
    let running = baseline.placement.0.values().filter(|places| !places.is_empty()).count();
    lines.push(format!(
        "{} nodes, {running} of {} resources run when the cluster is at rest.",
        baseline.nodes.len(),
        baseline.placement.0.len()
    ));
    if !baseline.stable {
        lines.push(
            "The cluster does not become idle even without a failure: a transition cannot be \
             completed, or the transitions never end. `crm_simulate -LS` shows the actions."
                .into(),
        );
    }
    for (rsc, why) in &baseline.exempt {
        lines.push(match baseline.unavailable.iter().any(|it| it == rsc.as_str()) {
            true => format!("  {rsc} should run, but does not"),
            false => format!("  {rsc} is exempt: {}; it never counts as lost", why.text()),
        });
        if let Some(idle) = baseline.idle.get(rsc) {
            lines.push(format!("    {idle}"));
        }
    }
    lines.push(String::new());
    for verdict in verdicts {
        verdict_lines(baseline, verdict, detail, &mut lines);
    }
    let bad: Vec<&FailureOutcome> = verdicts.iter().filter(|v| !v.is_survived()).collect();
    lines.push(String::new());
    if verdicts.is_empty() {
        lines.push("No failure can be simulated: no node would remain.".into());
    } else if bad.is_empty() && !baseline.survives(verdicts) {
        lines.push(format!("None of the {} failures stops another resource.", verdicts.len()));
    } else if bad.is_empty() && !baseline.unready.is_empty() {
        lines.push(
            "Each failure is survived, but a node is not ready, which can delay the recovery."
                .into(),
        );
    } else if bad.is_empty() {
        lines.push(format!(
            "All {} failures are survived: everything that should run runs.",
            verdicts.len()
        ));
    } else {
        lines.push(format!("{} of {} failures are not survived.", bad.len(), verdicts.len()));
        let mut counts: Vec<(EcoString, usize)> = Vec::new();
        for loss in bad.iter().flat_map(|v| &v.lost) {
            match counts.iter_mut().find(|(rsc, _)| *rsc == loss.resource) {
                Some((_, count)) => *count += 1,
                None => counts.push((loss.resource.clone(), 1)),
            }
        }
        counts.sort_by(|a, b| b.1.cmp(&a.1).then_with(|| a.0.cmp(&b.0)));
        for (rsc, count) in counts.iter().take(WORST_SHOWN) {
            lines.push(format!("  {rsc} is lost in {count} of them"));
        }
        if counts.len() > WORST_SHOWN {
            lines.push(format!("  and {} more resources", counts.len() - WORST_SHOWN));
        }
    }
    lines.extend(forecast::json::readiness_notes(baseline));
    if !baseline.unavailable.is_empty() {
        let names = list(&baseline.unavailable);
        lines.push(format!("Unavailable even without a failure: {names}. See `quorate status`."));
    }
    lines.push(String::new());
    lines.join("\n")
}

/// How many of the most frequently lost resources the summary lists.
const WORST_SHOWN: usize = 10;

/// How many lost resources are named per reason, unless details are requested.
const LOSSES_SHOWN: usize = 5;

fn verdict_lines(
    baseline: &Baseline,
    verdict: &FailureOutcome,
    detail: bool,
    lines: &mut Vec<String>,
) {
    let failed = list(&to_strings(&verdict.failed));
    let mut facts = Vec::new();
    if !verdict.quorate && baseline.quorate {
        facts.push("quorum is lost".to_owned());
    }
    if !verdict.fenced.is_empty() {
        facts.push(format!("{} fenced", list(&to_strings(&verdict.fenced))));
    }
    if verdict.moved > 0 {
        facts.push(format!("{} moved", verdict.moved));
    }
    if !verdict.degraded.is_empty() {
        let names = list(&to_strings(&verdict.degraded));
        facts.push(format!("fewer instances of {names}"));
    }
    if !verdict.given_up.is_empty() {
        facts.push(format!("without {}", list(&to_strings(&verdict.given_up))));
    }
    if !verdict.stable {
        facts.push("the recovery never ends".into());
    }
    let facts = if facts.is_empty() { String::new() } else { format!(" ({})", facts.join(", ")) };
    if verdict.is_survived() {
        lines.push(format!("ok    {failed}{facts}"));
    } else if verdict.lost.is_empty() {
        lines.push(format!("LOST  {failed}{facts}"));
    } else {
        lines.push(format!("LOST  {failed}{facts}: {} lost", verdict.lost.len()));
    }
    lines.extend(verdict.not_fenced.iter().map(|it| format!("        {it}")));
    // Group the losses: (only demoted rather than stopped, reason, resources).
    let mut causes: Vec<(bool, &str, Vec<String>)> = Vec::new();
    for loss in &verdict.lost {
        let was = list(&to_strings(&loss.was));
        let name = format!("{} (was on {was})", loss.resource);
        match causes
            .iter_mut()
            .find(|(demoted, why, _)| (*demoted, *why) == (loss.demoted, &loss.why))
        {
            Some((.., names)) => names.push(name),
            None => causes.push((loss.demoted, &loss.why, vec![name])),
        }
    }
    let shown = if detail { usize::MAX } else { LOSSES_SHOWN };
    for (demoted, why, mut names) in causes {
        let more = names.len().saturating_sub(shown);
        names.truncate(shown);
        if more > 0 {
            names.push(format!("{more} more"));
        }
        let how = if demoted { "no longer promoted anywhere" } else { "not running" };
        lines.push(format!("        {how}: {}. {why}", list(&names)));
    }
    if detail {
        for change in baseline.placement.changes(&verdict.placement) {
            let to: Vec<String> = change.to.iter().map(|(node, _)| node.to_string()).collect();
            if !to.is_empty() {
                lines.push(format!("        {} on {}", change.resource, list(&to)));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    /// A cluster of two nodes, and the loss of its first node, which it survives.
    fn survived_failure() -> (Baseline, FailureOutcome) {
        let online = "in_ccm='true' crmd='online' join='member' expected='member'";
        let cib = format!(
            "<cib validate-with='pacemaker-3.9' have-quorum='1'><configuration><crm_config/><nodes>\
             <node id='1' uname='n1'/><node id='2' uname='n2'/></nodes><resources/><constraints/>\
             </configuration><status><node_state id='1' uname='n1' {online}/>\
             <node_state id='2' uname='n2' {online}/></status></cib>"
        );
        let cib = Arc::new(xml::parse(&cib).unwrap());
        let input = scheduler::Input { now: 1_700_000_000, ..scheduler::Input::default() };
        let baseline = Baseline::new(&cib, input, Default::default());
        let verdict = baseline.simulate(|it| it.try_set(&baseline.nodes[..1]));
        (baseline, verdict)
    }

    #[test]
    fn a_recovery_that_never_ends_is_not_shown_as_ok() {
        let (baseline, mut verdict) = survived_failure();
        assert!(as_text(&baseline, std::slice::from_ref(&verdict), false).contains("\nok  "));
        verdict.stable = false;
        let text = as_text(&baseline, &[verdict], false);
        assert!(text.contains("\nLOST  ") && !text.contains("\nok  "), "{text}");
    }

    #[test]
    fn json_agrees_with_the_exit_status_if_the_cluster_is_never_idle() {
        let (mut baseline, verdict) = survived_failure();
        baseline.stable = false;
        let json = survival_json(&baseline, 1, &[verdict]).to_string();
        let compact: String = json.split_whitespace().collect();
        assert!(compact.contains(r#""failures":1,"survived":false"#), "{json}");
    }
}
