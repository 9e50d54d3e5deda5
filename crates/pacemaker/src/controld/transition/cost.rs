//! How many synapses, actions and nodes a transition looks at, for the test that its cost grows no
//! faster than it does. Without tests nothing is counted.

#[cfg(test)]
thread_local! {
    static VISITS: std::cell::Cell<u64> = const { std::cell::Cell::new(0) };
}

/// One of them is looked at.
pub(super) fn count_visit() {
    #[cfg(test)]
    VISITS.with(|visits| visits.set(visits.get() + 1));
}

/// How many were, in this thread.
#[cfg(test)]
pub(in crate::controld) fn visits() -> u64 {
    VISITS.with(std::cell::Cell::get)
}
