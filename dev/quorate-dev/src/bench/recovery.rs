//! `quorate bench recovery`: the seconds from a fault to the next start of a service, with each
//! stack and with settings that are usual in production. Prints a Markdown table.
//!
//! Each cell gets a new cluster. The clusters of a row boot together, and then get the fault one
//! after another. Only their long waits overlap: see [`ALONE`].

mod hosts;
mod keepalived;
mod pacemaker;
mod trial;

use std::io;
use std::path::Path;
use std::time::Duration;

use lab::Lab;

use super::{DEBIAN_STACK, bare_tree, chosen, first_missing};
use hosts::Hosts;
use trial::{Outcome, Trial};

/// The time from the start of the service, or the beginning of the unrelated start, to the fault.
const LEAD: Duration = Duration::from_secs(3);
/// How long the next cluster waits after a fault. A recovery that takes longer waits for a timer
/// of at least 17 s, so the next cluster has had its own time alone before that timer ends.
const ALONE: Duration = Duration::from_secs(5);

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
}

/// The argument, the title and the fault.
const ROWS: [(&str, &str, Fault); 7] = [
    ("process", "the service's process is killed", Fault::Process),
    ("busy", "the service fails while an unrelated one needs 60 s to start", Fault::Busy),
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
    watchdog, and Quorate does not rely on an sbd without one. It adds stonith-watchdog-timeout to \
    the loss of a host.";

impl Stack {
    /// A program of this stack that is not installed.
    fn missing(self) -> Option<&'static str> {
        match self {
            Stack::Ours => None,
            Stack::Debian => first_missing(&DEBIAN_STACK),
            Stack::Keepalived => first_missing(&[keepalived::PROGRAM]),
        }
    }
}

pub(crate) fn is_known(word: &str) -> bool {
    ROWS.iter().any(|row| row.0 == word) || COLUMNS.iter().any(|column| column.0 == word)
}

/// Whether this is the first cell of a row.
pub(super) fn is_title(cell: &str) -> bool {
    ROWS.iter().any(|row| row.1 == cell)
}

/// Returns whether all measurements completed. A missing stack counts only if `args` name it.
pub(crate) fn run(tree: &Path, args: &[String]) -> io::Result<bool> {
    let columns = chosen(&COLUMNS, |it| it.0, args);
    let stacks = Vec::from_iter(columns.iter().map(|it| it.2));
    let mut lab = Lab::new(Hosts::COUNT * stacks.len(), tree, "")?;
    let bare = bare_tree(&lab, tree)?;
    let mut is_complete = true;
    println!("Seconds from the fault to the next start of the service, on three hosts.");
    println!("{}\n{}\n{WATCHDOG}", pacemaker::SETTINGS, keepalived::SETTINGS);
    for (at, (word, title, stack)) in columns.iter().enumerate() {
        if let Some(path) = stack.missing() {
            println!("{title} is not measured: {path} is missing. Install its Debian package.");
            is_complete &= !args.iter().any(|arg| arg == word);
        }
        let is_ours = *stack == Stack::Ours;
        for n in Hosts::of_column(at).all() {
            lab.set_tree(n, if is_ours { tree } else { &bare }, is_ours);
        }
    }
    println!("\n| fault | {} |", Vec::from_iter(columns.iter().map(|it| it.1)).join(" | "));
    println!("|---|{}", "---|".repeat(columns.len()));
    for (_, title, fault) in chosen(&ROWS, |it| it.0, args) {
        let cells = measure(&mut lab, fault, &stacks)?;
        is_complete &= !cells.iter().any(|it| matches!(it, Outcome::Failed(_)));
        let cells = Vec::from_iter(cells.iter().map(Outcome::to_string));
        println!("| {title} | {} |", cells.join(" | "));
    }
    Ok(is_complete)
}

/// Measures one row.
fn measure(lab: &mut Lab, fault: Fault, stacks: &[Stack]) -> io::Result<Vec<Outcome>> {
    let new = |(at, stack): (usize, &Stack)| Trial::new(Hosts::of_column(at), *stack, fault);
    let mut trials = Vec::from_iter(stacks.iter().enumerate().map(new));
    trials.iter_mut().for_each(|it| it.step(lab, Trial::boot));
    trials.iter_mut().for_each(|it| it.step(lab, Trial::settle));
    // keepalived has no long waits, so it is done before the others begin.
    let mut order = Vec::from_iter(0..trials.len());
    order.sort_by_key(|at| stacks[*at] != Stack::Keepalived);
    for at in order {
        trials[at].step(lab, Trial::start);
        watch(lab, &mut trials, at, LEAD)?;
        trials[at].step(lab, Trial::inject);
        watch(lab, &mut trials, at, ALONE)?;
    }
    (0..trials.len()).try_for_each(|at| watch(lab, &mut trials, at, Duration::MAX))?;
    (1..=lab.hosts().len()).try_for_each(|n| lab.power_off(n))?;
    // A late request must not reach the next row's hosts.
    lab::fence::serve(lab)?;
    Ok(trials.into_iter().filter_map(|it| it.outcome).collect())
}

/// Serves fencing and observes all trials for `limit`, or until trial `at` has an outcome.
fn watch(lab: &mut Lab, trials: &mut [Trial], at: usize, limit: Duration) -> io::Result<()> {
    let mut served = Ok(());
    lab::wait_until(limit, || {
        served = lab::fence::serve(lab)
            .map(|fenced| trials.iter_mut().for_each(|it| it.observe(lab, &fenced)));
        served.is_err() || trials[at].outcome.is_some()
    });
    served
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
    fn the_manual_and_the_readme_have_the_same_rows() {
        for (_, title, _) in ROWS {
            let start = format!("| {title} |");
            let row = |page: &'static str| page.lines().find(|line| line.starts_with(&start));
            let manual = row(include_str!("../../../../docs/performance.md")).expect(title);
            assert_eq!(row(include_str!("../../../../README.md")), Some(manual));
        }
    }
}
