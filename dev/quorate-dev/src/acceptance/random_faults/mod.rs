//! Random faults on real daemons, judged from outside the hosts.
//!
//! A *round* is one seed on a new cluster. The seed fixes the [`plan`], but not the timing of the
//! daemons. [`round`] carries the plan out on a [`cluster`], and gives the [`facts`] that it
//! [observes](observe) to the [`judge`]. The plan, the facts and the judge do no I/O.
//!
//! A [`twin`] run compares our stack with Debian's instead.

mod cluster;
mod facts;
mod judge;
mod observe;
mod plan;
mod round;
mod setup;
pub(crate) mod twin;

use std::io;
use std::ops::Range;
use std::path::Path;
use std::time::Duration;

use super::{HANDBOOK_CONF, Runner, fencing, wait};
use plan::Plan;
use round::Round;

/// The variable that selects the seeds: `N`, or `FIRST..END`.
const SEEDS: &str = "QUORATE_FAULT_SEEDS";
/// The same for twin runs.
const TWIN_SEEDS: &str = "QUORATE_TWIN_SEEDS";
pub(super) const VARIABLES: [&str; 2] = [SEEDS, TWIN_SEEDS];
/// The twin runs have a link that is down, a refresh in maintenance, and a restart by hand. The
/// rounds have a split of two nodes with a witness, and the loss of one of three. All are short.
const FIXED_SEEDS: [Seed; 4] = [(TWIN_SEEDS, 4), (TWIN_SEEDS, 19), (SEEDS, 305), (SEEDS, 69)];

/// How long a failover may take if limits on time are checked.
const TIME_LIMIT: Duration = Duration::from_secs(35);

/// A seed, and the variable that selects it.
pub(super) type Seed = (&'static str, u64);

/// The seeds that the variables select. The fixed ones run only if neither variable is set.
pub(super) fn selected_seeds() -> io::Result<Vec<Seed>> {
    let mut selected = Vec::new();
    for variable in VARIABLES {
        let Ok(text) = std::env::var(variable) else { continue };
        let seeds = parse_seeds(&text).ok_or_else(|| {
            io::Error::other(format!(
                "invalid {variable} `{text}`; expected a number or FIRST..END"
            ))
        })?;
        selected.extend(seeds.map(|seed| (variable, seed)));
    }
    Ok(if selected.is_empty() { FIXED_SEEDS.into() } else { selected })
}

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    selected_seeds()?.into_iter().try_for_each(|(variable, seed)| match variable {
        TWIN_SEEDS => twin::run_seed(runner, seed),
        _ => run_seed(runner, seed),
    })
}

fn parse_seeds(text: &str) -> Option<Range<u64>> {
    let seeds = match text.split_once("..") {
        Some((first, end)) => first.parse().ok()?..end.parse().ok()?,
        None => text.parse().ok().and_then(|seed: u64| Some(seed..seed.checked_add(1)?))?,
    };
    (!seeds.is_empty()).then_some(seeds)
}

fn run_seed(runner: &mut Runner, seed: u64) -> io::Result<()> {
    let plan = Plan::draw(seed);
    let (limit, setting) = match wait::checks_time_limits() {
        true => (TIME_LIMIT, "QUORATE_TIME_LIMITS=1 "),
        false => (lab::DEADLINE, ""),
    };
    runner.lab.replace_hosts(plan.layout.hosts(), &runner.tree, &setup::conf(&plan))?;
    fencing::agents_everywhere(runner)?;
    let report = Round::new(&mut runner.lab, &plan, limit).run();
    let result = if report.failures.is_empty() {
        Ok(())
    } else {
        let folder = runner.logs().join(seed.to_string());
        keep_logs(&runner.lab, &folder)?;
        Err(format!(
            "{}\n{}\nlogs: {}\nagain: {setting}{SEEDS}={seed} quorate acceptance random-faults",
            report.history.join("\n"),
            report.failures.join("\n"),
            folder.display()
        ))
    };
    // The other scenarios expect these hosts.
    runner.lab.replace_hosts(3, &runner.tree, HANDBOOK_CONF)?;
    cluster::clear(&runner.lab)?;
    runner.verdict(&format!("seed {seed}: {plan} ({})", report.summary), result);
    Ok(())
}

/// Reads the disks, because some hosts may be off.
fn keep_logs(lab: &lab::Lab, folder: &Path) -> io::Result<()> {
    fs_err::create_dir_all(folder)?;
    for host in lab.hosts() {
        let logs = plan::Daemon::UNITS.map(observe::log_of);
        for log in logs.iter().map(String::as_str).chain([observe::PACEMAKER_LOG]) {
            let (from, file) = (host.disk().join(log), log.rsplit('/').next().unwrap_or(log));
            if from.exists() {
                fs_err::copy(from, folder.join(format!("{}-{file}", host.name())))?;
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::parse_seeds;

    #[test]
    fn a_selection_has_at_least_one_seed() {
        assert_eq!(parse_seeds("7"), Some(7..8));
        assert_eq!(parse_seeds("7..9"), Some(7..9));
        for text in ["", "x", "7..7", "7..", "18446744073709551615"] {
            assert_eq!(parse_seeds(text), None, "{text}");
        }
    }
}
