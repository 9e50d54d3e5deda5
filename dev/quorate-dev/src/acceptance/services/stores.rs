//! The limits and dumps of `quorate kv`.

use super::{Runner, expect};

/// Each step's description, command line and output.
const STEPS: &[(&str, &str, &str)] = &[
    (
        "a key and a value of the documented size are stored",
        "head -c 1046525 /dev/zero | quorate kv --store s put big && quorate kv stores",
        "s\t1\t1046525\tstore",
    ),
    (
        "  one more byte is rejected",
        "head -c 1046526 /dev/zero | quorate kv --store s put big; echo status $?",
        "status 65",
    ),
    ("  so is a long key", "quorate kv get $(printf %065536d 0); echo $?", "key is too long"),
    (
        "a full disk is reported",
        "quorate kv --store s list >/dev/full; echo status $?",
        "status 74",
    ),
    (
        "a revision allows one change",
        "quorate kv put r a; r=$(quorate kv get r --revision | cut -f 1); \
         quorate kv put r b --if-revision $r; quorate kv put r c --if-revision $r; \
         echo status $? $(quorate kv get r)",
        "status 113 b",
    ),
    (
        "a store is freed with its last key, and restored from a dump",
        "quorate kv --store d put k v --ttl 1d && quorate kv --store d dump >/run/lab/dump && \
         quorate kv --store d delete k && ! quorate kv stores | grep '^d\t' && \
         quorate kv restore </run/lab/dump && echo value $(quorate kv --store d get k)",
        "value v",
    ),
];

pub(super) fn run(runner: &mut Runner) {
    for (what, line, output) in STEPS {
        expect(runner, what, 1, line, &[output]);
    }
    expect(runner, "  the large value is deleted", 1, "quorate kv --store s delete big", &[]);
}
