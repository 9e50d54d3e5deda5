//! The summary at the end of the output of `quorate acceptance`.

use std::fmt;

/// Steps that passed, and what failed or could not run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Score {
    pub passed: usize,
    pub failed: Vec<String>,
    /// Each entry includes the reason.
    pub skipped: Vec<String>,
}

impl Score {
    /// Whether something ran, and nothing failed.
    pub(crate) fn is_good(&self) -> bool {
        self.failed.is_empty() && self.passed > 0
    }

    /// Parses a line printed by [`Display`](fmt::Display). Returns `false` for any other line.
    pub(crate) fn take_line(&mut self, line: &str) -> bool {
        if let Some(name) = line.strip_prefix("failed: ") {
            self.failed.push(name.to_owned());
        } else if let Some(what) = line.strip_prefix("skipped: ") {
            self.skipped.push(what.to_owned());
        } else if let Some((passed, rest)) = line.split_once(" passed, ")
            && rest.contains(" failed")
            && let Ok(passed) = passed.parse::<usize>()
        {
            self.passed += passed;
        } else {
            return false;
        }
        true
    }
}

impl fmt::Display for Score {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for name in &self.failed {
            writeln!(f, "failed: {name}")?;
        }
        for what in &self.skipped {
            writeln!(f, "skipped: {what}")?;
        }
        write!(f, "{} passed, {} failed", self.passed, self.failed.len())?;
        match self.skipped.len() {
            0 => Ok(()),
            n => write!(f, ", {n} skipped"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Score;

    #[test]
    fn printed_scores_can_be_summed() {
        let score = Score {
            passed: 12,
            failed: vec!["a node joins".into()],
            skipped: vec!["knet needs networks that fail".into()],
        };
        let mut sum = Score::default();
        for _ in 0..2 {
            assert!(score.to_string().lines().all(|line| sum.take_line(line)));
        }
        assert_eq!((sum.passed, sum.failed.len(), sum.skipped.len()), (24, 2, 2));
        assert!(!sum.take_line("ok   12 passed the door"));
    }
}
