use super::*;
use crate::turn::Turn;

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
fn a_job_is_an_alert_while_a_node_may_run_another_release() {
    let [record, alert, unknown] = [CURRENT, EARLIER, OFFLINE].map(|it| stored(it, &cib::empty(1)));
    assert_eq!([&record, &alert, &unknown].map(is_alert), [false, true, true]);
    assert!(is_alert(&stored(CURRENT, &alert)) && !is_alert(&stored(OFFLINE, &record)));
    assert_eq!(alerts::convert(&pair(OFFLINE, &record)), None);
    assert!(is_alert(&alerts::convert(&pair(EARLIER, &record)).unwrap()));
    assert_eq!(without(&record), pair(CURRENT, &cib::empty(1)));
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
