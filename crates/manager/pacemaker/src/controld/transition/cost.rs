//! Counts visits to the synapses, actions and nodes of a transition graph, so that a test can check
//! for linear cost. Does nothing outside tests.

#[cfg(test)]
thread_local! {
    static VISITS: std::cell::Cell<u64> = const { std::cell::Cell::new(0) };
}

pub(super) fn count_visit() {
    #[cfg(test)]
    VISITS.with(|visits| visits.set(visits.get() + 1));
}

/// The number of visits in this thread.
#[cfg(test)]
pub(in crate::controld) fn visits() -> u64 {
    VISITS.with(std::cell::Cell::get)
}
