use super::*;
use crate::jobs::turn::Turn;

const CURRENT: &[&str] = &[cib::jobs::SUPPORT_ATTRIBUTE, "#feature-set"];
const EARLIER: &[&str] = &["#feature-set"];
const OFFLINE: &[&str] = &[];

/// A node of this release and one with these attributes, with the jobs of `earlier`.
fn pair(second: &[&str], earlier: &Element) -> Element {
    let mut cib = cib::empty(1);
    for (id, names) in [("1", CURRENT), ("2", second)] {
        let pairs =
            names.iter().map(|it| Element::new("nvpair").with("name", *it).with("value", "1"));
        let attributes = pairs.fold(Element::new("transient_attributes"), Element::with_child);
        cib.child_or_new("status")
            .push(Element::new("node_state").with("id", id).with_child(attributes));
        cib.at_mut(&["configuration", "nodes"]).unwrap().push(Element::new("node").with("id", id));
    }
    keep(earlier, &mut cib);
    cib
}

fn stored(second: &[&str], earlier: &Element) -> Element {
    let mut cib = pair(second, earlier);
    Turn::default().store(&mut cib);
    cib
}

fn is_alert(cib: &Element) -> bool {
    assert_eq!((entries(cib).count(), Turn::of(cib)), (1, Ok(Some(Turn::default()))));
    alerts::entries(cib).next().is_some()
}

#[test]
fn a_job_is_an_alert_while_a_node_of_another_release_is_online() {
    let [record, alert, alone] = [CURRENT, EARLIER, OFFLINE].map(|it| stored(it, &cib::empty(1)));
    assert_eq!([&record, &alert, &alone].map(is_alert), [false, true, false]);
    let mut joining = pair(OFFLINE, &cib::empty(1));
    joining.child_or_new("status").children_mut().for_each(|it| it.set("crmd", "online"));
    Turn::default().store(&mut joining);
    assert!(is_alert(&joining));
    assert!(is_alert(&stored(CURRENT, &alert)) && !is_alert(&stored(OFFLINE, &record)));
    assert_eq!(alerts::convert(&pair(OFFLINE, &record)), None);
    assert!(is_alert(&alerts::convert(&pair(EARLIER, &record)).unwrap()));
    assert_eq!(without(&record), pair(CURRENT, &cib::empty(1)));
}

#[test]
fn the_turn_is_an_alert_while_a_remote_node_of_another_release_is_online() {
    let with_remote = |in_ccm: &str, support: &str, earlier: &Element| {
        let mut cib = pair(CURRENT, earlier);
        let connection = xml::parse("<primitive id='r' provider='pacemaker' type='remote'/>");
        cib.at_mut(&["configuration", "resources"]).unwrap().push(connection.unwrap());
        let state = Element::new("node_state").with("id", "r").with("in_ccm", in_ccm);
        cib.child_or_new("status").push(state.with(cib::jobs::REMOTE_SUPPORT, support));
        cib
    };
    let record = stored(CURRENT, &cib::empty(1));
    for (in_ccm, support, expected) in
        [("true", "1", false), ("false", "0", false), ("true", "0", true)]
    {
        assert_eq!(alerts::convert(&with_remote(in_ccm, support, &record)).is_some(), expected);
        let mut cib = with_remote(in_ccm, support, &cib::empty(1));
        Turn::default().store(&mut cib);
        assert_eq!(is_alert(&cib), expected);
        Move.store(&mut cib);
        assert!(cib::jobs::record(&cib, "quorate-job-move").is_some());
    }
}

#[test]
fn a_step_changes_only_the_sections_of_its_job() {
    let mut old = stored(CURRENT, &cib::empty(1));
    old.at_mut(&["status", cib::jobs::ELEMENT, RECORD]).unwrap().set(SECTIONS, "nodes");
    Turn::default().store(&mut old);
    let changed = |sections: &[&str]| {
        let mut new = old.clone();
        for name in sections {
            new.child_or_new("configuration").child_or_new(name).push(Element::new("new"));
        }
        new
    };
    let mut step = changed(&["nodes", "resources", "acls"]);
    Turn::confine(&old, &mut step);
    assert_eq!(step, changed(&["nodes"]));
}

#[derive(Serialize, serde::Deserialize)]
struct Move;

impl Job for Move {
    const KIND: cib::jobs::Kind = cib::jobs::Kind::Move;

    fn summary(&self) -> String {
        "It moves.".into()
    }

    fn stuck_at(&self) -> Option<Time> {
        Some(Time::from_s(100))
    }
}

#[test]
fn a_job_keeps_its_owner_and_is_a_problem_when_it_is_stuck() {
    let mut cib = pair(CURRENT, &cib::empty(1));
    Move.store_as(&mut cib, "ann on n1", Time::from_s(5));
    Move.store(&mut cib);
    let job = summaries(&cib, Time::from_s(101)).remove(0);
    assert_eq!((&*job.owner, job.since.s(), &*job.step), ("ann on n1", 5, "It moves"));
    let is_reported = |now: Option<i64>, node_job| {
        let view = now.map(|now| crate::View::new(cib.clone(), now, None));
        let observed = crate::problems::Observed { node_job, ..Default::default() };
        let all = crate::problems::problems(view.as_ref(), &observed);
        all.iter().any(|it| it.command.as_deref() == Some("quorate jobs cancel move"))
    };
    assert!(!is_reported(Some(100), None) && is_reported(Some(101), None));
    assert!(is_reported(None, Some(job)));
}
