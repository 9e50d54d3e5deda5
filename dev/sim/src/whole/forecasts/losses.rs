//! `whatif` and `survive` agree with each other and with the nodes, for each loss of one or two.

use std::sync::Arc;

use forecast::Forecaster;
use forecast::survival::Baseline;
use scheduler::whatif::Events;
use status::model::build;

use super::site::{Site, check_all};
use crate::whole::faults::Fault;
use crate::whole::mix::{Cloned, Fencing, Follows, Mix, NoQuorum, Older, Votes, seconds};

#[derive(Clone, Debug)]
struct Case {
    mix: Mix,
    /// The node that does not reach the witness.
    cut_off: Option<usize>,
    lost: Vec<usize>,
}

fn layouts(nodes: usize) -> Vec<(Mix, Option<usize>)> {
    let plain = Mix {
        cloned: Cloned::Promotable,
        follows: Some(Follows::Promoted),
        token_ms: 1000,
        ..Mix::plain(nodes)
    };
    let witness =
        Mix { votes: if nodes.is_multiple_of(2) { Votes::Ffsplit } else { Votes::Lms }, ..plain };
    let frozen = Mix { no_quorum: NoQuorum::Freeze, ..witness };
    vec![
        (plain, None),
        (witness, None),
        (witness, Some(1)),
        (Mix { fencing: Fencing::PowerEach(500), ..plain }, None),
        (Mix { no_quorum: NoQuorum::Freeze, ..plain }, None),
        (Mix { fencing: Fencing::Watchdog, ..frozen }, Some(1)),
        (Mix { older: Older::Witness, ..witness }, None),
    ]
}

fn cases() -> Vec<Case> {
    let mut all = Vec::new();
    for nodes in 2..=5 {
        let pairs = (0..nodes).flat_map(|one| (one..nodes).map(move |other| (one, other)));
        let sets =
            pairs.map(|(one, other)| if one == other { vec![one] } else { vec![one, other] });
        for lost in sets.filter(|it| it.len() < nodes) {
            let case = |(mix, cut_off)| Case { mix, cut_off, lost: lost.clone() };
            all.extend(layouts(nodes).into_iter().map(case));
        }
    }
    all
}

fn check(case: &Case) -> Result<(), String> {
    let Case { mix, cut_off, lost } = case;
    let survivors = Vec::from_iter((0..mix.nodes).filter(|it| !lost.contains(it)));
    // The question is asked on a node that may be among the lost ones.
    let mut site = Site::new(*mix, "", 0);
    if let Some(at) = cut_off {
        site.inject(Fault::WitnessCut(*at));
        site.run_for(seconds(15));
    }
    let (facts, snapshot) = (site.facts(), site.snapshot().unwrap());
    let (cib, input) =
        (Arc::new(snapshot.cib.clone()), build::input(&snapshot.cib, snapshot.now.s()));
    let names = Vec::from_iter(lost.iter().map(|at| format!("n{}", at + 1)));
    let events = Events { node_fail: names.clone(), ..Events::default() };
    let state = scheduler::status(&cib, input);
    let whatif = Forecaster::new(&state, input, &facts).after_events(&events).unwrap();
    let verdicts = Baseline::new(&cib, input, facts).try_all(2, || false).unwrap();
    let survive = verdicts.iter().find(|it| it.failed == names).unwrap();

    lost.iter().for_each(|at| site.inject(Fault::PowerCut(*at)));
    site.run_for(seconds(if mix.has_sbd() { 70 } else { 30 }));
    let mut wrong = site.differences(&whatif.placement);
    let mut expect = |holds: bool, what: &str| wrong.extend((!holds).then(|| what.to_owned()));
    expect(
        (whatif.quorate, &whatif.lost, &whatif.placement, &whatif.end.fenced)
            == (survive.quorate, &survive.lost, &survive.placement, &survive.fenced),
        "whatif and survive differ",
    );
    expect(
        survivors.iter().all(|at| site.cluster.is_quorate(*at) == whatif.quorate),
        "quorum differs",
    );
    let by_device = whatif.end.fenced.iter().filter(|_| mix.has_power_devices());
    let mut fenced = Vec::from_iter(by_device.chain(&whatif.reset).map(ToString::to_string));
    fenced.sort();
    expect(
        site.fenced.iter().eq(&fenced),
        &format!("{:?} are fenced, not {fenced:?}", site.fenced),
    );
    if wrong.is_empty() { Ok(()) } else { Err(format!("{case:?}: {wrong:?}")) }
}

#[test]
fn some_losses_are_as_predicted() {
    check_all(&Vec::from_iter(cases().into_iter().step_by(11)), check);
}

#[test]
#[ignore = "long"]
fn long_every_loss_is_as_predicted() {
    check_all(&cases(), check);
}
