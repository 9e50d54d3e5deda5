//! A simulation that has ended on a conformance input has nothing left to do.
#![allow(clippy::unwrap_used, reason = "a test that cannot read its cases must stop")]

use std::sync::Arc;

use crate::common::inputs;
use scheduler::Input;
use scheduler::whatif::{SettleOptions, settle};

#[test]
#[ignore = "long"]
fn long_settled_cluster_stays_stable() {
    let Some(all) = inputs() else { return };
    for path in all.into_iter().step_by(7) {
        let name = path.file_stem().unwrap().to_string_lossy().into_owned();
        let Ok(cib) = xml::parse(&std::fs::read_to_string(&path).unwrap()) else { continue };
        let input = Input { now: 1_500_000_000, ..Input::default() };
        let play = SettleOptions { input, ..SettleOptions::default() };
        let once = settle(&Arc::new(cib), play);
        if !once.stable {
            continue;
        }
        let twice = settle(&once.cib, play);
        assert_eq!(once.placement(), twice.placement(), "{name}");
        let visible = twice.transitions.iter().flatten().count();
        assert_eq!(visible, 0, "{name}: {:?}", twice.transitions);
    }
}
