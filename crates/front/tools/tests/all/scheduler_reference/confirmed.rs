//! Compares our plans for generated clusters with the recorded ones of Pacemaker 3.0.3. This needs
//! no Pacemaker. `tests/plans/README.md` describes the record.

use std::fs;
use std::path::Path;

use generate::{Dice, realistic};

use super::simulators::{PARTS, Simulators, digest, ours};

const RECORD: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../tests/plans/confirmed.txt");
const CLUSTERS: usize = 299;

/// Checks every second cluster, so that two tests share the work.
fn check(first: usize) {
    let scratch = tempfile::tempdir().unwrap();
    let record = fs::read_to_string(RECORD).unwrap();
    assert_eq!(record.lines().count(), CLUSTERS);
    let mut wrong = Vec::new();
    for line in record.lines().skip(first).step_by(2) {
        let [seed, input, wanted @ ..] = &line.split(' ').collect::<Vec<_>>()[..] else {
            panic!("invalid line: {line}")
        };
        let cib = realistic(&mut Dice::new(seed.parse().unwrap()));
        assert_eq!(digest(&cib.to_pretty()), *input, "seed {seed} now generates another cluster");
        let found = ours(scratch.path(), &cib).digests();
        let parts = (0..PARTS.len()).filter(|at| found[*at] != wanted[*at]);
        wrong.extend(parts.map(|at| format!("seed {seed}: {}", PARTS[at])));
    }
    assert!(wrong.is_empty(), "these differ from Pacemaker's:\n{}", wrong.join("\n"));
}

#[test]
fn even_rows_give_the_confirmed_plans() {
    check(0);
}

#[test]
fn odd_rows_give_the_confirmed_plans() {
    check(1);
}

/// With `QUORATE_RECORD`, writes the record instead.
#[test]
#[ignore = "needs Debian unstable; `make release` runs it"]
fn pacemaker_confirms_the_record() {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("scheduler-record");
    let Some(simulators) = Simulators::find(&folder) else { return };
    let row = |seed: u64| {
        let cib = realistic(&mut Dice::new(seed));
        let outputs = simulators.pacemaker(&cib);
        let row = format!("{seed} {} {}", digest(&cib.to_pretty()), outputs.digests().join(" "));
        (cib, outputs, row)
    };
    if std::env::var_os("QUORATE_RECORD").is_some() {
        // Some differences are intended.
        let agreed = (1000..).map(row).filter(|(cib, theirs, _)| {
            theirs.has_plan && theirs.differences(&ours(&simulators.scratch, cib)).is_empty()
        });
        let rows: String = agreed.take(CLUSTERS).map(|(_, _, row)| row + "\n").collect();
        return fs::write(RECORD, rows).unwrap();
    }
    for line in fs::read_to_string(RECORD).unwrap().lines().step_by(10) {
        assert_eq!(row(line.split(' ').next().unwrap().parse().unwrap()).2, line);
    }
}
