//! Shows how the cluster's actions have differed from a command's plan.

use std::time::Duration;

use plans::comparison::{Comparison, Reader};
use plans::jobs::Watch;

use super::{Console, failed};
use crate::output::Fail;

/// How long a command without a job of its own follows its plan.
pub(crate) const FOLLOW_LIMIT: Duration = Duration::from_secs(600);

impl Console {
    /// Prints the differences, and returns the failures of the plan's own actions.
    pub(crate) fn differences(&self, comparison: Comparison) -> Vec<String> {
        self.section("Differences from the plan", comparison.differences);
        comparison.failures
    }

    /// Ends a command with the comparison. `result` is what it has found itself.
    pub(crate) fn conclude<T>(&self, reader: &Reader, result: Result<T, Fail>) -> Result<T, Fail> {
        self.conclude_with(reader.compare(), result)
    }

    pub(crate) fn conclude_with<T>(
        &self,
        comparison: Comparison,
        result: Result<T, Fail>,
    ) -> Result<T, Fail> {
        let failures = self.differences(comparison);
        match result {
            _ if failures.is_empty() => result,
            Ok(_) => Err(failed(format!("{FAILED}\n{}\n{ADVICE}", failures.join("\n")))),
            Err(fail) => {
                Err(Fail { message: format!("{}\n{}", fail.message, failures.join("\n")), ..fail })
            }
        }
    }

    /// Waits until the plan's actions are done, or the cluster is idle without them.
    pub(crate) fn follow(
        &mut self,
        reader: &Reader,
        watch: &mut Watch,
        limit: Duration,
    ) -> Result<(), Fail> {
        if !reader.follow(watch, limit, &mut |what| self.waiting(what))? {
            self.line("The cluster has not finished; `quorate status --watch` follows it.");
        }
        Ok(())
    }
}

const FAILED: &str = "an action of the plan has failed.";
const ADVICE: &str = "`quorate status` shows what to do.";
