use plans::jobs::unit_tasks::Action;
use status::model::Time as WallTime;

use super::*;

/// Two online nodes, of which n1 is the DC, and a reload on each node that is not due yet.
fn with_new_job() -> Element {
    let each = |text: &str| ["1", "2"].map(|n| text.replace('N', n)).concat();
    let nodes = each("<node id='N' uname='nN'/>");
    let states = each(
        "<node_state id='N' uname='nN' in_ccm='true' crmd='online' join='member' expected='member'>\
         <transient_attributes id='N'><instance_attributes id='s-N'>\
         <nvpair id='f-N' name='#feature-set' value='3.16.1'/>\
         <nvpair id='j-N' name='#job-records' value='1'/>\
         </instance_attributes></transient_attributes></node_state>",
    );
    let mut cib = xml::parse(&format!(
        "<cib epoch='1' have-quorum='1' dc-uuid='1'><configuration><crm_config/><nodes>{nodes}</nodes>\
         <resources><primitive id='web' class='systemd' type='nginx'/></resources><constraints/>\
         </configuration><status>{states}</status></cib>"
    ))
    .unwrap();
    let tasks = ["n1", "n2"].map(|node| Task::new(node, "nginx", Action::Reload));
    UnitTasks::add(&mut cib, &tasks, "root on n1", WallTime::from_s(0)).unwrap();
    cib
}

fn snapshot_at(cib: &Element, second: i64) -> ClusterSnapshot {
    ClusterSnapshot::at("n1", WallTime::from_s(second), cib.clone(), None, &Default::default())
}

/// The job after its first step, which was made at this second.
fn with_due_tasks(second: i64) -> Element {
    let snapshot = snapshot_at(&with_new_job(), second);
    let step = UnitTasks::of(&snapshot.cib).unwrap().unwrap().next(&snapshot);
    let Step::Change(_, cib) = step else { panic!("{step:?}") };
    cib
}

fn next_at(decider: &mut Decider, cib: &Element, node: &str, second: u64) -> Option<Work> {
    let here = DecidingHost { node: node.into(), ..DecidingHost::default() };
    decider.next(Time::from_millis(second * 1000), &snapshot_at(cib, 0), &here)
}

fn next(decider: &mut Decider, cib: &Element) -> Option<Work> {
    next_at(decider, cib, "n1", 0)
}

fn with_running_task(cib: &Element) -> Decider {
    let mut decider = Decider::new(Responsibility::StepsAndTasks);
    let Some(Work::RunTask(task)) = next(&mut decider, cib) else { panic!("no task") };
    assert_eq!(task.node, "n1");
    decider.handle_task_start(&snapshot_at(cib, 0), task);
    decider
}

#[test]
fn a_step_is_left_to_the_command_and_then_to_the_dc() {
    let first_second = |responsibility, node| {
        let mut decider = Decider::new(responsibility);
        (0..20).find(|second| next_at(&mut decider, &with_new_job(), node, *second).is_some())
    };
    assert_eq!(first_second(Responsibility::StepsAndTasks, "n1"), Some(3));
    assert_eq!(first_second(Responsibility::Steps, "n2"), Some(8));
    assert_eq!(first_second(Responsibility::Tasks, "n1"), None);
}

#[test]
fn the_delay_begins_again_with_each_connection() {
    let mut decider = Decider::new(Responsibility::StepsAndTasks);
    assert_eq!(next_at(&mut decider, &with_new_job(), "n1", 0), None);
    decider.handle_connect();
    assert_eq!(next_at(&mut decider, &with_new_job(), "n1", 100), None);
}

#[test]
fn a_task_runs_once_although_its_report_fails() {
    let cib = with_due_tasks(0);
    let mut decider = with_running_task(&cib);
    assert_eq!(next(&mut decider, &cib), None);
    decider.handle_task_end(Err("no such unit".into()));
    let report = next(&mut decider, &cib);
    decider.handle_connect();
    assert_eq!(next(&mut decider, &cib), report);
    let Some(Work::ReportTask(reported)) = report else { panic!("{report:?}") };
    assert!(reported.to_text().contains("no such unit"));
    assert_eq!(next(&mut decider, &reported), None);
    assert!(matches!(next(&mut decider, &cib), Some(Work::RunTask(_))));
}

#[test]
fn a_result_does_not_answer_a_later_request() {
    let mut decider = with_running_task(&with_due_tasks(0));
    decider.handle_task_end(Ok(()));
    assert!(matches!(next(&mut decider, &with_due_tasks(9)), Some(Work::RunTask(_))));
}

#[test]
fn a_running_task_delays_no_step() {
    let mut decider = with_running_task(&with_due_tasks(0));
    next(&mut decider, &with_new_job());
    assert!(matches!(next_at(&mut decider, &with_new_job(), "n1", 3), Some(Work::Step(_))));
}

#[test]
fn a_task_needs_root_quorum_and_a_role_that_may_write_resources() {
    let runs = |responsibility, cib: &Element| {
        matches!(next(&mut Decider::new(responsibility), cib), Some(Work::RunTask(_)))
    };
    let limited_to = |sections: &str| {
        let mut cib = with_due_tasks(0);
        let record = cib::jobs::records(&cib).next().unwrap().clone();
        cib::jobs::set(&mut cib, vec![record.with(cib::jobs::SECTIONS, sections)]);
        cib
    };
    assert!(runs(Responsibility::Tasks, &limited_to("nodes resources")));
    assert!(!runs(Responsibility::Tasks, &limited_to("nodes constraints")));
    assert!(!runs(Responsibility::Tasks, &with_due_tasks(0).with("have-quorum", "0")));
    assert!(!runs(Responsibility::Steps, &with_due_tasks(0)));
}
