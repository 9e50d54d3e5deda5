//! Follows a task page as its reader would: runs each example in the page's order, on the host that
//! its prompt names, and compares the output.
//!
//! A test names each example by the beginning of its command. Between two examples, it does what
//! the page tells the administrator to do by hand:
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

use super::in_lab;
use crate::acceptance::{Runner, wait};
use crate::shown::{Example, difference, examples};

/// A position in a page.
pub(super) struct Reader {
    page: &'static str,
    remaining: vec::IntoIter<Example>,
}

/// An example that is about to run. [`query`](Self::query), [`change`](Self::change) or
/// [`failure`](Self::failure) runs it.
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
    pub(super) fn query(self) {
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
    pub(super) fn change(self) {
        let result = self.attempt(|status| status == 0);
        self.runner.verdict(&self.name, result);
    }

    /// Runs a command once. It must fail.
    pub(super) fn failure(self) {
        let result = self.attempt(|status| status != 0);
        self.runner.verdict(&self.name, result);
    }

    fn attempt(&self, is_expected: fn(i32) -> bool) -> Result<(), String> {
        let lab = &self.runner.lab;
        let limit = (2 * wait::DEADLINE).to_string();
        // A terminal shows errors between the other lines.
        let line = format!("exec 2>&1; {}", in_lab(&self.line));
        let output = lab.run(self.host, &["timeout", &limit, "/bin/sh", "-c", &line]);
        let output = output.map_err(|error| format!("the command could not be run: {error}"))?;
        let shown = self.shown.iter().map(|line| lab.translate(self.host, &in_lab(line)));
        let shown = Vec::from_iter(shown.map(|line| with_letters(&line)));
        let problem = match difference(&shown, &with_letters(&output.text)) {
            Some(difference) => difference,
            None if is_expected(output.status) => return Ok(()),
            None => format!("unexpected exit status {}", output.status),
        };
        Err(format!("{problem}\nFull output:\n{}", output.text))
    }
}

/// Names the hosts by letters. The comparison ignores numbers, but a page must name the right node.
fn with_letters(text: &str) -> String {
    text.replace("pacemaker01", "nodeA")
        .replace("pacemaker02", "nodeB")
        .replace("pacemaker03", "nodeC")
}
