//! Formats the results for one cluster size as Markdown tables.

use super::daemons::{Cost, KINDS};
use crate::bench::{Side, median, show};

pub(super) struct Table {
    title: String,
    steps: Vec<Step>,
    /// Measurements that are not tied to a step.
    notes: Vec<(String, Pair)>,
}

#[derive(Default)]
struct Step {
    what: String,
    /// Elapsed time.
    seconds: Pair,
    /// CPU seconds of all daemons.
    processor: Pair,
    /// CPU seconds, indexed like [`KINDS`].
    daemons: [Pair; KINDS.len()],
    /// Daemons that exited in all rounds, ours and Debian's.
    lost: [usize; 2],
}

/// Values of each round, ours and Debian's.
#[derive(Default)]
struct Pair([Vec<f64>; 2]);

impl Pair {
    fn add(&mut self, side: Side, value: f64) {
        self.0[side as usize].push(value);
    }

    /// `ours | Debian | ratio`
    fn columns(&self) -> String {
        let [ours, debian] = [median(&self.0[0]), median(&self.0[1])];
        let ratio = ours.zip(debian).filter(|(_, debian)| *debian > 0.0);
        format!("{} | {} | {}", show(ours), show(debian), show(ratio.map(|(o, d)| o / d)))
    }

    /// `ours / Debian`
    fn cell(&self) -> String {
        format!("{} / {}", show(median(&self.0[0])), show(median(&self.0[1])))
    }
}

impl Table {
    pub(super) fn new(title: &str) -> Table {
        Table { title: title.to_owned(), steps: Vec::new(), notes: Vec::new() }
    }

    pub(super) fn add(&mut self, what: &str, side: Side, seconds: f64, cost: Cost) {
        let at = self.steps.iter().position(|step| step.what == what).unwrap_or_else(|| {
            self.steps.push(Step { what: what.to_owned(), ..Step::default() });
            self.steps.len() - 1
        });
        let step = &mut self.steps[at];
        step.seconds.add(side, seconds);
        step.processor.add(side, cost.seconds.iter().sum());
        for (pair, seconds) in step.daemons.iter_mut().zip(cost.seconds) {
            pair.add(side, seconds);
        }
        step.lost[side as usize] += cost.lost;
    }

    /// Records a measurement that is not tied to a step.
    pub(super) fn note(&mut self, what: &str, side: Side, value: f64) {
        let at = self.notes.iter().position(|(known, _)| known == what).unwrap_or_else(|| {
            self.notes.push((what.to_owned(), Pair::default()));
            self.notes.len() - 1
        });
        self.notes[at].1.add(side, value);
    }

    pub(super) fn print(&self) {
        print!("{}", self.text());
    }

    fn text(&self) -> String {
        let mut lines = vec![
            format!(
                "| {} | s: ours | Debian | ratio | processor s: ours | Debian | ratio |",
                self.title
            ),
            "|---|---|---|---|---|---|---|".to_owned(),
        ];
        for step in &self.steps {
            let (seconds, processor) = (step.seconds.columns(), step.processor.columns());
            lines.push(format!("| {} | {seconds} | {processor} |", step.what));
        }
        let kinds: Vec<&str> = KINDS.iter().map(|(_, kind)| *kind).collect();
        lines.push(String::new());
        lines
            .push(format!("| processor s, ours / Debian | {} | daemons lost |", kinds.join(" | ")));
        lines.push(format!("|{}", "---|".repeat(kinds.len() + 2)));
        for step in &self.steps {
            let cells: Vec<String> = step.daemons.iter().map(Pair::cell).collect();
            let [ours, debian] = step.lost;
            let debian =
                if step.seconds.0[1].is_empty() { "–".into() } else { debian.to_string() };
            lines.push(format!("| {} | {} | {ours} / {debian} |", step.what, cells.join(" | ")));
        }
        if !self.notes.is_empty() {
            lines.push(String::new());
            lines.push("| other measurements | ours | Debian | ratio |".to_owned());
            lines.push("|---|---|---|---|".to_owned());
            lines
                .extend(self.notes.iter().map(|(what, p)| format!("| {what} | {} |", p.columns())));
        }
        lines.join("\n") + "\n\n"
    }
}

/// Compares the processor time of our stack in the first and the last of several sizes.
pub(super) fn growth(tables: &[Table]) -> String {
    let [first, .., last] = tables else { return String::new() };
    let mut text = format!(
        "| processor s of ours | {} | {} | growth |\n|---|---|---|---|\n",
        first.title, last.title
    );
    for (a, b) in first.steps.iter().zip(&last.steps).filter(|(a, b)| a.what == b.what) {
        let [small, large] = [a, b].map(|step| median(&step.processor.0[Side::Ours as usize]));
        let ratio =
            large.zip(small.filter(|small| *small > 0.0)).map(|(large, small)| large / small);
        text += &format!("| {} | {} | {} | {} |\n", a.what, show(small), show(large), show(ratio));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_step_is_a_row_with_the_median_of_its_rounds() {
        let mut table = Table::new("200 resources on 3 nodes");
        for seconds in [1.0, 3.0, 2.0] {
            let cost = Cost { seconds: [seconds; KINDS.len()], lost: 1 };
            table.add("first start", Side::Ours, seconds, cost);
        }
        table.add("first start", Side::Debian, 4.0, Cost::default());
        table.note("memory", Side::Ours, 5.0);
        let text = table.text();
        assert!(text.contains("| first start | 2.00 | 4.00 | 0.50 | 20.0 | 0.00 | – |"), "{text}");
        assert!(text.contains("| 2.00 / 0.00 | 3 / 0 |"), "{text}");
        assert!(text.contains("| memory | 5.00 | – | – |"), "{text}");
    }

    #[test]
    fn growth_is_the_ratio_of_the_last_size_to_the_first() {
        let table = |title, seconds| {
            let mut table = Table::new(title);
            table.add("start", Side::Ours, 1.0, Cost { seconds: [seconds; KINDS.len()], lost: 0 });
            table
        };
        let text = growth(&[table("small", 1.0), table("large", 5.0)]);
        assert!(text.ends_with("| start | 10.0 | 50.0 | 5.00 |\n"), "{text}");
        assert_eq!(growth(&[table("small", 1.0)]), "");
    }
}
