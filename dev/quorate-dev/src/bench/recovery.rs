//! `quorate bench recovery`: how long a client of nginx gets no answer after a fault, with each stack
//! and with settings that are usual in production. Prints a Markdown table.
//!
//! Each trial gets a new cluster. The trials of a cell run together, and their faults are seconds
//! apart, so only their long waits overlap.

mod hosts;
mod keepalived;
mod pacemaker;
mod trial;

use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use lab::Lab;

use super::{DEBIAN_STACK, bare_tree, chosen, first_missing, median, show};
use hosts::Hosts;
use trial::{Outcome, Trial};

const TRIALS: u8 = 5;
/// The faults of a cell are spread over this time.
const SPREAD: Duration = Duration::from_secs(20);
/// How often the trials are judged. Doing that as often as fencing is served would load the machine.
const OBSERVE: Duration = Duration::from_millis(500);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    Process,
    Busy,
    BusyPower,
    Engine,
    Power,
    Pause,
    Move,
}

impl Fault {
    /// Whether an unrelated service is starting meanwhile.
    fn is_busy(self) -> bool {
        matches!(self, Fault::Busy | Fault::BusyPower)
    }

    fn monitor_interval(self) -> Duration {
        Duration::from_secs(if self == Fault::Busy { 1 } else { 20 })
    }
}

/// The argument, the title and the fault.
const ROWS: [(&str, &str, Fault); 7] = [
    ("process", "nginx is killed", Fault::Process),
    ("busy", "nginx is killed while an unrelated service needs 60 s to start", Fault::Busy),
    ("busy-power", "its host loses power during that start", Fault::BusyPower),
    ("engine", "corosync, or keepalived, is killed on its host", Fault::Engine),
    ("power", "its host loses power", Fault::Power),
    ("pause", "its host pauses for 8 s", Fault::Pause),
    ("move", "an administrator moves it", Fault::Move),
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stack {
    Ours,
    Debian,
    Keepalived,
}

/// The argument, the title and the stack.
const COLUMNS: [(&str, &str, Stack); 3] = [
    ("ours", "Quorate", Stack::Ours),
    ("debian", "Debian", Stack::Debian),
    ("keepalived", "keepalived", Stack::Keepalived),
];

const WATCHDOG: &str = "Watchdog fencing is not measured: these hosts share one kernel and have no \
    watchdog. `tests/vms/times` in the source measures it on virtual machines.";

impl Stack {
    /// A program that this stack's trials need, and that is not installed.
    fn missing(self) -> Option<&'static str> {
        first_missing(&[hosts::NGINX]).or(match self {
            Stack::Ours => first_missing(&[pacemaker::ADDRESS_AGENT]),
            Stack::Debian => {
                first_missing(&DEBIAN_STACK).or(first_missing(&[pacemaker::ADDRESS_AGENT]))
            }
            Stack::Keepalived => first_missing(&[keepalived::PROGRAM]),
        })
    }
}

pub(crate) fn is_known(word: &str) -> bool {
    ROWS.iter().any(|row| row.0 == word) || COLUMNS.iter().any(|column| column.0 == word)
}

/// Whether this is the first cell of a row.
pub(super) fn is_title(cell: &str) -> bool {
    ROWS.iter().any(|row| row.1 == cell)
}

/// Returns whether all measurements completed. Another stack than ours may be missing, unless `args`
/// name it.
pub(crate) fn run(tree: &Path, args: &[String]) -> io::Result<bool> {
    let columns = chosen(&COLUMNS, |it| it.0, args);
    let mut lab = Lab::new(Hosts::COUNT * usize::from(TRIALS), tree, "")?;
    let bare = bare_tree(&lab, tree)?;
    let mut is_complete = true;
    println!(
        "The longest time without an answer from nginx on three hosts, in seconds: the median and the \
         range of {TRIALS} trials. The client asks every {} ms. The faults are spread over the \
         interval of the monitor or the check.",
        trial::PACE.as_millis()
    );
    println!("{}\n{}\n{WATCHDOG}", pacemaker::SETTINGS, keepalived::SETTINGS);
    for (word, title, stack) in &columns {
        if let Some(path) = stack.missing() {
            println!("{title} is not measured: {path} is missing. Install its Debian package.");
            is_complete &= *stack != Stack::Ours && !args.iter().any(|arg| arg == word);
        }
    }
    println!("\n| fault | {} |", Vec::from_iter(columns.iter().map(|it| it.1)).join(" | "));
    println!("|---|{}", "---|".repeat(columns.len()));
    for (_, title, fault) in chosen(&ROWS, |it| it.0, args) {
        let mut cells = Vec::new();
        for (_, _, stack) in &columns {
            cells.push(match stack {
                Stack::Keepalived if fault.is_busy() => "–".into(),
                _ if stack.missing().is_some() => "not installed".into(),
                _ => {
                    let is_ours = *stack == Stack::Ours;
                    for n in 1..=lab.hosts().len() {
                        lab.set_tree(n, if is_ours { tree } else { &bare }, is_ours);
                    }
                    let outcomes = measure(&mut lab, fault, *stack)?;
                    is_complete &= outcomes.iter().all(Result::is_ok);
                    cell(fault, outcomes)
                }
            });
        }
        println!("| {title} | {} |", cells.join(" | "));
    }
    Ok(is_complete)
}

/// When trial `number` gets its fault: in the middle of its share of the interval, and seconds after
/// the trial before.
fn lead(number: u8, interval: Duration) -> Duration {
    let span = if interval < SPREAD { SPREAD + interval } else { interval };
    span * (2 * u32::from(number) + 1) / (2 * u32::from(TRIALS))
}

fn measure(lab: &mut Lab, fault: Fault, stack: Stack) -> io::Result<Vec<Outcome>> {
    let interval =
        if stack == Stack::Keepalived { keepalived::INTERVAL } else { fault.monitor_interval() };
    let new = |cluster| Trial::new(Hosts { cluster }, stack, fault, lead(cluster, interval));
    // The trial with the longest lead starts first, so that no fault is due while another trial starts.
    let mut trials = Vec::from_iter((0..TRIALS).rev().map(new));
    for step in [Trial::boot, Trial::settle, Trial::start] {
        trials.iter_mut().for_each(|it| it.step(lab, step));
    }
    let (mut served, mut observed) = (Ok(()), Instant::now());
    lab::wait_until(Duration::MAX, || {
        trials.iter_mut().for_each(|it| it.step(lab, Trial::inject_if_due));
        served = lab::fence::serve(lab)
            .map(|fenced| trials.iter_mut().for_each(|it| it.note_fencing(&fenced)));
        if observed.elapsed() >= OBSERVE {
            trials.iter_mut().for_each(Trial::observe);
            observed = Instant::now();
        }
        served.is_err() || trials.iter().all(|it| it.outcome.is_some())
    });
    served?;
    (1..=lab.hosts().len()).try_for_each(|n| lab.power_off(n))?;
    // A late request must not reach the next cell's hosts.
    lab::fence::serve(lab)?;
    Ok(trials.into_iter().filter_map(|it| it.outcome).collect())
}

/// The median and the range. One trial without a figure leaves the cell without one.
fn cell(fault: Fault, outcomes: Vec<Outcome>) -> String {
    let all: Vec<_> = match outcomes.into_iter().collect() {
        Ok(all) => all,
        Err(why) => {
            return format!("not measured: {}", why.trim().replace('\n', " ").replace('|', "\\|"));
        }
    };
    let gaps = Vec::from_iter(all.iter().map(|it| it.gap.as_secs_f64()));
    let [least, most] = [f64::min, f64::max].map(|pick| show(gaps.iter().copied().reduce(pick)));
    let moves = fault == Fault::Pause && all.iter().any(|it| it.has_moved);
    format!("{} ({least}–{most}){}", show(median(&gaps)), if moves { ", moves" } else { "" })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_and_stacks_are_chosen_separately() {
        let args = ["power", "busy"].map(String::from);
        let faults = Vec::from_iter(chosen(&ROWS, |it| it.0, &args).iter().map(|it| it.2));
        assert_eq!(faults, [Fault::Busy, Fault::Power]);
        assert_eq!(chosen(&COLUMNS, |it| it.0, &args), COLUMNS);
        assert!(is_known("busy-power") && is_known("keepalived") && !is_known("watchdog"));
    }

    #[test]
    fn the_faults_cover_the_interval_and_are_seconds_apart() {
        let leads =
            |seconds| [0, 1, 4].map(|it| lead(it, Duration::from_secs(seconds)).as_millis());
        assert_eq!((leads(20), leads(1)), ([2000, 6000, 18_000], [2100, 6300, 18_900]));
    }

    #[test]
    fn a_cell_has_the_median_and_the_range_or_the_failure() {
        let gap = |ms| Ok(trial::Downtime { gap: Duration::from_millis(ms), has_moved: true });
        assert_eq!(cell(Fault::Move, vec![gap(300), gap(90), gap(12_000)]), "0.30 (0.09–12.0)");
        assert_eq!(cell(Fault::Pause, vec![gap(3000)]), "3.00 (3.00–3.00), moves");
        assert_eq!(cell(Fault::Move, vec![gap(1), Err("a|b".into())]), "not measured: a\\|b");
    }

    #[test]
    fn the_manual_has_each_row_and_the_readme_repeats_two() {
        for (name, title, _) in ROWS {
            let start = format!("| {title} |");
            let row = |page: &'static str| page.lines().find(|line| line.starts_with(&start));
            let manual = row(include_str!("../../../../docs/performance.md")).expect(title);
            let expected = ["process", "power"].contains(&name).then_some(manual);
            assert_eq!(row(include_str!("../../../../README.md")), expected);
        }
    }
}
