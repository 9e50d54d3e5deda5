use std::cell::Cell;
use std::time::Duration;

use status::last_test::TestResult;

use super::*;
use crate::fixture::{running, settled};
use crate::jobs::failover_test::active_node;

const WEB: &str = "primitive app ocf:t:B\n\
    primitive check ocf:quorate:HealthCheck params url=\"http://192.0.2.9:80/\"\n\
    group web app check\nrsc_defaults resource-stickiness=1";

/// Runs a test that begins on n1, with its guide on `here`. The check fails while the service is on
/// `silent`. Returns the report, and the nodes on which the check was asked.
fn tested(here: &str, silent: &str, failing: &[&str]) -> (TestReport, String) {
    let now = Cell::new(status::model::Time::now());
    let idle = |cib: Element| {
        now.set(crate::jobs::after(now.get(), 3));
        let snapshot = ClusterSnapshot::at(here, now.get(), cib, None, &Default::default());
        ClusterSnapshot { idle_for: Some(Duration::from_secs(3)), ..snapshot }
    };
    let before = idle(running(WEB));
    let route = Route::of(&before, "web").unwrap();
    let mut cib = FailoverTest::begin(&before, &route, "ann", TIMEOUT_S).unwrap();
    let (mut guide, asked) = (Guide::new(route, here), Cell::new(String::new()));
    for _ in 0..20 {
        let snapshot = idle(cib.clone());
        let ask = |_: &_| {
            let active = active_node(&snapshot, "web").unwrap();
            asked.set(asked.take() + active);
            if active == silent { Err("timeout".to_owned()) } else { Ok(()) }
        };
        match guide.next(&snapshot, &ask).unwrap() {
            Some(Step::Change(_, next)) => cib = settled(&next, failing),
            Some(Step::Wait(_)) => {}
            None => {
                assert_eq!(active_node(&snapshot, "web"), Some("n1"));
                assert!(!status::jobs::has_any(&cib) && !cib.to_text().contains("cli-prefer"));
                return (guide.report, asked.take());
            }
        }
    }
    panic!("{:?}", guide.report);
}

fn nodes(notes: &[NodeNote]) -> Vec<&str> {
    notes.iter().map(|it| &*it.node).collect()
}

#[test]
fn a_service_that_answers_on_each_node_passes() {
    let (report, asked) = tested("n1", "", &[]);
    assert_eq!((report.result, report.step), (Some(TestResult::Passed), None));
    assert_eq!((report.ran_on.join(" "), &*asked), ("n2 n3".into(), "n1n2n3"));
}

#[test]
fn a_node_that_fails_or_does_not_answer_ends_the_test() {
    for (silent, failing, why) in
        [("n2", &[][..], "does not answer n1"), ("", &["app_start_0@n2=5"], "start of app")]
    {
        let (report, asked) = tested("n1", silent, failing);
        assert_eq!(
            (report.result, nodes(&report.failures)),
            (Some(TestResult::Failed), vec!["n2"])
        );
        assert!(report.failures[0].why.contains(why) && !asked.contains("n3"), "{report:?}");
    }
}

#[test]
fn a_check_that_no_other_node_has_asked_leaves_the_test_incomplete() {
    for (here, silent, expected) in [("n2", "", &["n2"][..]), ("n2", "n1", &["n2", "n3"])] {
        let (report, _) = tested(here, silent, &[]);
        assert_eq!(report.result, Some(TestResult::Incomplete));
        assert_eq!(nodes(&report.not_tested), expected);
    }
}
