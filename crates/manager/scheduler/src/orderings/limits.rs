//! Bounds the work of the orderings stage, so that cyclic constraints cannot hang the scheduler.

/// The recursion limit, far above what a realistic configuration needs.
const DEPTH_MAX: u32 = 50_000;

/// Propagation is aborted after this many updates plus [`STEPS_PER_ACTION`] per action, because two
/// relations can undo each other's changes indefinitely.
const STEPS_MIN: u64 = 1_000_000;
/// See [`STEPS_MIN`].
const STEPS_PER_ACTION: u64 = 200;

/// After this many steps, the cycle search gives up and reports no cycle.
const LOOP_STEPS_MAX: u32 = 5_000_000;

/// Propagation does not converge.
pub(super) struct Exceeded {
    /// No limit was exceeded before, so the caller reports the error.
    pub is_first_time: bool,
}

#[derive(Clone, Default)]
pub(crate) struct Limits {
    depth: u32,
    updates: u64,
    was_exceeded: bool,
    /// The total of all cycle searches.
    loop_steps: u32,
}

impl Limits {
    /// Counts the update of one action. After `Ok`, call [`end_update`](Self::end_update).
    pub(super) fn begin_update(&mut self, n_actions: usize) -> Result<(), Exceeded> {
        self.updates += 1;
        if self.depth >= DEPTH_MAX || self.updates > STEPS_MIN + STEPS_PER_ACTION * n_actions as u64
        {
            return Err(Exceeded {
                is_first_time: !std::mem::replace(&mut self.was_exceeded, true),
            });
        }
        self.depth += 1;
        Ok(())
    }

    pub(super) fn end_update(&mut self) {
        self.depth -= 1;
    }

    /// Counts one step of a cycle search. Returns whether the search may continue.
    pub(super) fn count_loop_step(&mut self) -> bool {
        self.loop_steps = self.loop_steps.saturating_add(1);
        self.loop_steps <= LOOP_STEPS_MAX
    }
}
