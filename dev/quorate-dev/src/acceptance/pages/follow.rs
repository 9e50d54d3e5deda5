//! Follows a task page as its reader would: runs each example in the page's order, on the host that
//! its prompt names, and compares the output.
//!
//! A test names each example by the beginning of its command. Between two examples, it does what
//! the page leaves to the administrator:
//!
//! ```text
//! let mut page = Reader::new(page!("service-down.md"));
//! page.next(runner, "quorate status")?.query();
//! runner.step("the administrator repairs the unit", 1, "…").check();
//! page.next(runner, "systemctl start")?.instead("the lab's equivalent").change();
//! page.finish(runner);
//! ```

use std::time::{Duration, Instant};
use std::{io, vec};

use lab::CommandOutput;

use super::in_lab;
use crate::acceptance::fencing::serve_power_requests;
use crate::acceptance::{Runner, wait};
use crate::shown::{Example, difference, examples};

/// A position in a page.
pub(super) struct Reader {
    page: &'static str,
    remaining: vec::IntoIter<Example>,
}

/// An example that is about to run. [`query`](Self::query) or [`change`](Self::change) runs it.
#[must_use]
pub(super) struct Pending<'a> {
    runner: &'a mut Runner,
    name: String,
    host: usize,
    line: String,
    shown: Vec<String>,
}

impl Reader {
    /// Begins before the first example of a page, given as its name and text.
    pub(super) fn new((page, text): (&'static str, &str)) -> Reader {
        Reader { page, remaining: examples(text).into_iter() }
    }

    /// Takes the next example. It is an error if its command does not start with `begin`, or if its
    /// prompt is not `node1#`, `node2#` or `node3#`.
    pub(super) fn next<'a>(
        &mut self,
        runner: &'a mut Runner,
        begin: &str,
    ) -> io::Result<Pending<'a>> {
        let page = self.page;
        let example = self.remaining.next().unwrap_or_default();
        let Example { host: prompt, command, printed, .. } = example;
        if !command.starts_with(begin) {
            return Err(io::Error::other(format!(
                "{page}: the test expects `{begin}` as the next example, but found `{command}`"
            )));
        }
        let host = (1..=3).find(|n| prompt == format!("node{n}")).ok_or_else(|| {
            io::Error::other(format!("{page}: the prompt of `{command}` names no host of the lab"))
        })?;
        let name = format!("{page}: {prompt}# {command}");
        Ok(Pending { runner, name, host, line: command, shown: printed })
    }

    /// Checks that no example is left.
    pub(super) fn finish(mut self, runner: &mut Runner) {
        let left = self.remaining.next().map(|it| format!("`{}` was not run", it.command));
        runner.verdict(&format!("{}: every example has run", self.page), left.map_or(Ok(()), Err));
    }
}

impl Pending<'_> {
    /// Runs `line` in place of a command that the lab lacks, such as `systemctl` or `apt-get`. Its
    /// output must still be that of the page.
    pub(super) fn instead(mut self, line: &str) -> Self {
        line.clone_into(&mut self.line);
        self
    }

    /// Repeats a command that only reads, until it prints what the page shows. Its exit status does
    /// not matter.
    pub(super) fn query(mut self) {
        let begun = Instant::now();
        let mut result = self.attempt(|_| true);
        while result.is_err() && begun.elapsed().as_secs() < self.runner.deadline {
            let pause = begun.elapsed() / 8;
            std::thread::sleep(pause.clamp(Duration::from_millis(100), Duration::from_secs(1)));
            result = self.attempt(|_| true);
        }
        self.runner.verdict(&self.name, result);
    }

    /// Runs a command once. It must succeed.
    pub(super) fn change(mut self) {
        let result = self.attempt(|status| status == 0);
        self.runner.verdict(&self.name, result);
    }

    fn attempt(&mut self, is_expected: fn(i32) -> bool) -> Result<(), String> {
        let output =
            self.run().map_err(|error| format!("the command could not be run: {error}"))?;
        let lab = &self.runner.lab;
        let shown = self.shown.iter().map(|line| lab.translate(self.host, &in_lab(line)));
        let shown = Vec::from_iter(shown.map(|line| comparable(&line)));
        let problem = match difference(&shown, &comparable(&output.text)) {
            Some(difference) => difference,
            None if is_expected(output.status) => return Ok(()),
            None => format!("unexpected exit status {}", output.status),
        };
        Err(format!("{problem}\nFull output:\n{}", output.text))
    }

    /// Serves the fence agents' requests meanwhile, because the command may wait for a fencing.
    fn run(&mut self) -> io::Result<CommandOutput> {
        let shared = self.runner.lab.shared();
        let (text, status) = (shared.join("example.out"), shared.join("example.status"));
        fs_err::write(&status, "")?;
        // A power cut reaps all children of this process, so the exit status goes through a file.
        let script =
            "/bin/sh -c \"$1\" >/run/lab/example.out 2>&1; echo $? >/run/lab/example.status";
        let words = ["/bin/sh", "-c", script, "example", &in_lab(&self.line)];
        self.runner.lab.start(self.host, &words, "/dev/null")?;
        let begun = Instant::now();
        while begun.elapsed().as_secs() < 2 * wait::DEADLINE {
            serve_power_requests(self.runner)?;
            if let Ok(status) = fs_err::read_to_string(&status)?.trim().parse() {
                return Ok(CommandOutput { status, text: fs_err::read_to_string(&text)? });
            }
            std::thread::sleep(Duration::from_millis(20));
        }
        Err(io::Error::other(format!("it has not ended: {}", fs_err::read_to_string(&text)?)))
    }
}

/// Prepares a text for [`difference`], which ignores numbers. A page must name the right node, so the
/// hosts get letters. The id of a job, and the unit of a duration, must not matter.
fn comparable(text: &str) -> String {
    let text = text
        .replace("pacemaker01", "nodeA")
        .replace("pacemaker02", "nodeB")
        .replace("pacemaker03", "nodeC");
    let mut result = String::new();
    for piece in text.split_inclusive(|c: char| !c.is_ascii_alphanumeric()) {
        let word = piece.trim_end_matches(|c: char| !c.is_ascii_alphanumeric());
        let follows_number =
            result.strip_suffix(' ').is_some_and(|it| it.ends_with(|c: char| c.is_ascii_digit()));
        if word.len() == 8 && word.chars().all(|c| c.is_ascii_hexdigit()) {
            result.push_str("ID");
        } else if follows_number && ["ms", "s", "min"].contains(&word) {
            // Removes the number, and the first part of a duration such as `1 min 5 s`.
            let before =
                result.trim_end().trim_end_matches(|c: char| c.is_ascii_digit() || c == '.');
            result = format!("{}DURATION", before.trim_end_matches("DURATION "));
        } else {
            result.push_str(word);
        }
        result.push_str(&piece[word.len()..]);
    }
    result
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_matter_but_job_ids_and_durations_do_not() {
        for (shown, printed, is_same) in [
            ("web runs on pacemaker01.", "web runs on pacemaker02.", false),
            ("Job 82cab1f1: change link 0", "Job a9afbcf7: change link 0", true),
            ("down for 15.3 s.", "down for 1 min 5 s.", true),
            ("started 5.7 s ago", "started 2 min ago", true),
            ("started 5.7 s ago", "started ago", false),
        ] {
            let found = difference(&[comparable(shown)], &comparable(printed));
            assert_eq!(found.is_none(), is_same, "{shown} / {printed}");
        }
    }
}
