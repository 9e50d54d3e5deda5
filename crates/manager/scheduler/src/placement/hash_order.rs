//! Reproduces the order in which Pacemaker lists nodes before sorting them.
//!
//! With `placement-strategy=balanced`, nodes are compared by a majority vote of their capacities.
//! That comparison is not transitive, so the result depends on the initial order, which in
//! Pacemaker is the iteration order of a hash table. This model was derived by experiment. It
//! matches Pacemaker 2.1.5 on 240 clusters of 5 to 20 nodes with cyclic capacities.

/// The smallest table has `1 << MIN_SHIFT` slots.
const MIN_SHIFT: usize = 3;

/// The modulus for each table size: the largest prime below each power of two, starting at 8.
const PRIMES: [u32; 12] = [7, 13, 31, 61, 127, 251, 509, 1021, 2039, 4093, 8191, 16381];

/// The preferred slot of a name in a table of `1 << shift` slots.
fn slot(name: &str, shift: usize) -> usize {
    let hash =
        name.bytes().fold(0_u32, |hash, byte| hash.wrapping_mul(31).wrapping_add(byte.into()));
    let prime = PRIMES[(shift - MIN_SHIFT).min(PRIMES.len() - 1)];
    (hash.max(2).wrapping_mul(11) % prime) as usize
}

/// Finds a free slot by quadratic probing, starting at `at`.
fn probe(mut at: usize, shift: usize, taken: impl Fn(usize) -> bool) -> usize {
    let mut step = 0;
    while taken(at) {
        step += 1;
        at = (at + step) & ((1 << shift) - 1);
    }
    at
}

/// Inserts `names` into a table one by one. Returns their indexes in the order in which Pacemaker
/// lists them: from the last slot to the first.
pub(super) fn hash_order(names: &[&str]) -> Vec<usize> {
    let mut shift = MIN_SHIFT;
    let mut slots: Vec<Option<usize>> = vec![None; 1 << shift];
    for (at, name) in names.iter().enumerate() {
        let free = probe(slot(name, shift), shift, |at| slots[at].is_some());
        slots[free] = Some(at);
        let used = at + 1;
        if slots.len() <= used + used / 16 {
            let wanted = used * 4 / 3;
            let larger = (usize::BITS - wanted.leading_zeros()) as usize;
            slots = grown(slots, larger, names);
            shift = larger;
        }
    }
    slots.into_iter().rev().flatten().collect()
}

/// Grows the table in place. Each entry moves to its new slot and displaces any entry there that
/// has not moved yet.
fn grown(mut slots: Vec<Option<usize>>, shift: usize, names: &[&str]) -> Vec<Option<usize>> {
    let before = slots.len();
    slots.resize(1 << shift, None);
    let mut settled = vec![false; slots.len()];
    for from in 0..before {
        if settled[from] {
            continue;
        }
        let mut moving = slots[from].take();
        while let Some(entry) = moving {
            let to = probe(slot(names[entry], shift), shift, |at| settled[at]);
            settled[to] = true;
            moving = slots[to].replace(entry);
        }
    }
    slots
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn small_tables_list_from_their_last_slot() {
        let names = ["1", "2", "3", "4", "5", "6", "7"];
        let order: Vec<&str> = hash_order(&names).into_iter().map(|at| names[at]).collect();
        assert_eq!(order, ["6", "4", "2", "7", "5", "3", "1"]);
    }

    #[test]
    fn every_name_is_listed_once_however_large_the_table() {
        for count in [0, 1, 7, 8, 15, 16, 30, 31, 200, 20_000] {
            let names: Vec<String> = (0..count).map(|n| format!("node{n}")).collect();
            let names: Vec<&str> = names.iter().map(String::as_str).collect();
            let mut order = hash_order(&names);
            order.sort_unstable();
            assert_eq!(order, (0..count).collect::<Vec<_>>());
        }
    }
}
