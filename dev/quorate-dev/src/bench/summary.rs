//! `quorate bench table [recovery] [FILE…]`: runs the main benchmarks, prints tables of their
//! figures, and updates those rows in Markdown files.

use std::collections::HashMap;
use std::io;
use std::process::{Command, Stdio};

use super::{DEBIAN_STACK, first_missing, recovery};

/// One row of the table, and where a benchmark's output has its figures.
struct Figure {
    what: &'static str,
    bench: &'static str,
    /// The first row of the output whose text starts with this.
    row: &'static str,
    /// The cell with our value. Debian's follows it.
    cell: usize,
}

const fn figure(what: &'static str, bench: &'static str, row: &'static str, cell: usize) -> Figure {
    Figure { what, bench, row, cell }
}

const SMALL: &str = "cluster 50x3";
const LARGE: &str = "cluster 200x3";
const ENGINE: &str = "engine knet:3";
const PLAN: &str = "scheduler 1000x16";

#[rustfmt::skip]
const FIGURES: [Figure; 18] = [
    figure("downtime of a web page after its host fails, s", SMALL, "downtime of", 1),
    figure("start of three nodes to an idle DC, s", SMALL, "start of all daemons", 1),
    figure("memory of a node with 50 resources, MB", SMALL, "memory of a node (PSS), MB: all", 1),
    figure("memory of a node with 200 resources, MB", LARGE, "memory of a node (PSS), MB: all", 1),
    figure("processor time of the first start of 200 resources, s", LARGE, "first start", 4),
    figure("… after the loss of a node", LARGE, "a node lost", 4),
    figure("… when the node rejoins", LARGE, "it is back", 4),
    figure("… to refresh all resources", LARGE, "clean-up of all", 4),
    figure("… to delete all resources", LARGE, "all removed", 4),
    figure("`crm status`, ms", "commands", "`crm status`", 1),
    figure("`crm resource move`, ms", "commands", "`crm resource move", 1),
    figure("messages of 1 KiB delivered to each node per second", ENGINE, "knet, 3 nodes, 1 KiB", 1),
    figure("… of 1 MiB", ENGINE, "knet, 3 nodes, 1 MiB", 1),
    figure("median latency at 500 messages a second, µs", ENGINE, "knet, 3 nodes, 500/s", 1),
    figure("memory of an engine, MB", ENGINE, "memory of an engine", 1),
    figure("… after a flood of messages", ENGINE, "the same after all floods", 1),
    figure("plan the first start of 1,000 resources on 16 nodes, s", PLAN, "1000 × 16 | first", 3),
    figure("… memory for that plan, MB", PLAN, "1000 × 16 | first", 6),
];

/// The start of the line that names version and hardware.
const MEASURED: &str = "Measured with ";

fn cells(line: &str) -> Vec<&str> {
    line.strip_prefix('|')
        .map_or(Vec::new(), |row| row.split_terminator('|').map(str::trim).collect())
}

impl Figure {
    /// The cells of this figure's row: what, ours, Debian's, their ratio and the command.
    fn read(&self, output: &str) -> Option<Vec<String>> {
        let is_row =
            |line: &&str| line.strip_prefix("| ").is_some_and(|it| it.starts_with(self.row));
        let cells = cells(output.lines().find(is_row)?);
        let (ours, debian) = (*cells.get(self.cell)?, *cells.get(self.cell + 1)?);
        let ratio = ours.parse::<f64>().ok()? / debian.parse::<f64>().ok()?;
        let (ratio, bench) = (format!("{ratio:.2}"), format!("`{}`", self.bench));
        Some(vec![self.what.into(), ours.into(), debian.into(), ratio, bench])
    }
}

/// Replaces the rows of `page` that begin like one of `rows`. Each keeps its number of cells.
fn rewrite(page: &str, rows: &[Vec<String>], measured: Option<&str>) -> String {
    let new = |line: &str| {
        let old = cells(line);
        match rows.iter().find(|row| old.first() == Some(&row[0].as_str())) {
            Some(row) => format!("| {} |\n", row[..old.len().min(row.len())].join(" | ")),
            None if line.starts_with(MEASURED) => format!("{}\n", measured.unwrap_or(line)),
            None => format!("{line}\n"),
        }
    };
    page.lines().map(new).collect()
}

fn measured() -> io::Result<String> {
    let cpus = fs_err::read_to_string("/proc/cpuinfo")?;
    let model = cpus.lines().find_map(|line| line.strip_prefix("model name")?.split_once(": "));
    Ok(format!(
        "{MEASURED}Quorate {} on {} cores ({}).",
        env!("CARGO_PKG_VERSION"),
        std::thread::available_parallelism()?,
        model.map_or("unknown processor", |(_, name)| name)
    ))
}

pub(crate) fn run(args: &[String]) -> io::Result<()> {
    let (is_full, pages) = match args {
        [first, pages @ ..] if first == "recovery" => (false, pages),
        pages => (true, pages),
    };
    // A wrong name or a missing package must not show only after all measurements.
    let shell = first_missing(&["/usr/sbin/crm"]).filter(|_| is_full);
    if let Some(path) = first_missing(&DEBIAN_STACK).or(shell) {
        return Err(io::Error::other(format!(
            "{path} is missing. Install Debian's corosync, pacemaker and crmsh for the comparison"
        )));
    }
    pages.iter().try_for_each(|page| fs_err::read_to_string(page).map(drop))?;
    let (mut rows, measured) =
        if is_full { (figure_rows()?, Some(measured()?)) } else { (Vec::new(), None) };
    if let Some(measured) = &measured {
        println!("\n{measured}\n");
    }
    rows.extend(recovery_rows()?);
    pages.iter().try_for_each(|page| {
        fs_err::write(page, rewrite(&fs_err::read_to_string(page)?, &rows, measured.as_deref()))
    })
}

/// Runs a benchmark. Returns its output, and whether it succeeded.
fn bench(words: &str) -> io::Result<(String, bool)> {
    let mut bench = Command::new(lab::control::product()?);
    let output = bench.arg("bench").args(words.split(' ')).stderr(Stdio::inherit()).output()?;
    Ok((String::from_utf8_lossy(&output.stdout).into_owned(), output.status.success()))
}

fn recovery_rows() -> io::Result<Vec<Vec<String>>> {
    let (output, is_complete) = bench("recovery")?;
    print!("{output}");
    if !is_complete {
        return Err(io::Error::other(
            "`quorate bench recovery` failed, so no file was changed. See its output above",
        ));
    }
    let is_row = |row: &Vec<&str>| row.first().is_some_and(|cell| recovery::is_title(cell));
    let rows = output.lines().map(cells).filter(is_row);
    Ok(rows.map(|row| row.into_iter().map(String::from).collect()).collect())
}

fn figure_rows() -> io::Result<Vec<Vec<String>>> {
    let mut outputs = HashMap::new();
    let mut rows = Vec::new();
    println!("| what | Quorate | Debian | ratio | `quorate bench …` |\n|---|---|---|---|---|");
    for figure in &FIGURES {
        if !outputs.contains_key(figure.bench) {
            let (output, _) = bench(figure.bench)?;
            eprint!("{output}");
            outputs.insert(figure.bench, output);
        }
        let row = figure.read(&outputs[figure.bench]).ok_or_else(|| {
            io::Error::other(format!(
                "`quorate bench {}` did not measure \"{}\" for both stacks, so no file was \
                 changed. See its output above",
                figure.bench, figure.what
            ))
        })?;
        println!("| {} |", row.join(" | "));
        rows.push(row);
    }
    Ok(rows)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_manual_has_each_figure_and_the_readme_repeats_three() {
        let rows = |page: &'static str| -> Vec<Vec<&str>> {
            let is_figure =
                |row: &Vec<&str>| FIGURES.iter().any(|it| row.first() == Some(&it.what));
            page.lines().map(cells).filter(is_figure).collect()
        };
        let manual = rows(include_str!("../../../../docs/performance.md"));
        let readme = rows(include_str!("../../../../README.md"));
        assert_eq!((manual.len(), readme.len()), (FIGURES.len(), 3));
        assert!(readme.iter().all(|row| manual.iter().any(|it| it.starts_with(row))));
    }

    #[test]
    fn figures_replace_their_rows() {
        let figure = figure("start, s", "cluster", "first", 2);
        assert_eq!(figure.read("| first start | 1 | 2.0 | – |\n"), None);
        let row = figure.read("| x | 1 | 1 | 1 |\n| first start | 1 | 2.0 | 8.0 |\n").unwrap();
        let page =
            "Measured with old.\n| start, s | 9 | 9 |\n| start, s | | | | |\n| other | 9 |\n";
        assert_eq!(
            rewrite(page, &[row], Some("Measured with new.")),
            "Measured with new.\n| start, s | 2.0 | 8.0 |\n\
             | start, s | 2.0 | 8.0 | 0.25 | `cluster` |\n| other | 9 |\n"
        );
    }
}
