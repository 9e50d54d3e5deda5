use std::sync::Arc;

use super::*;
use crate::request::{Request, perform};
use crate::store::Store;
use crate::{Op, ResultCode, acl};

const TURN: &str = "quorate-job-turn";
const TRIAL: &str = "quorate-job-trial";

/// The user `ann` may read everything, and has these permissions.
fn cluster(permissions: &[(&str, &str)]) -> Element {
    let all = [("read", "/cib")].iter().chain(permissions).enumerate();
    let all = all.map(|(at, (kind, xpath))| {
        format!("<acl_permission id='p{at}' kind='{kind}' xpath=\"{xpath}\"/>")
    });
    xml::parse(&format!(
        "<cib admin_epoch='0' epoch='1' num_updates='0' validate-with='pacemaker-3.9'>\
         <configuration><crm_config><cluster_property_set id='o'>\
         <nvpair id='e' name='enable-acl' value='true'/></cluster_property_set></crm_config>\
         <nodes><node id='1' uname='n1'/></nodes><resources/><constraints/>\
         <acls><acl_target id='ann'><role id='r'/></acl_target><acl_role id='r'>{}</acl_role></acls>\
         </configuration><status><node_state id='1'/></status></cib>",
        String::from_iter(all)
    ))
    .unwrap()
}

fn job(id: &str) -> Element {
    let pair = Element::new("nvpair").with("id", format!("{id}-state"));
    let pair = pair.with("name", "password_state").with("value", "hunter22");
    Element::new(RECORD).with("id", id).with_child(pair)
}

fn run(cib: &Element, op: Op, input: &Element, user: &str) -> Result<Element, ResultCode> {
    let request = Request { input: Some(input), user, ..Request::default() };
    let outcome = perform(&Arc::new(cib.clone()), op, &request);
    let document = outcome.document.as_deref().unwrap_or(cib).clone();
    if outcome.rc.is_ok() { Ok(document) } else { Err(outcome.rc) }
}

fn write(cib: &Element, id: &str, new: Option<Element>, user: &str) -> Result<Element, ResultCode> {
    let mut wanted = cib.clone();
    put(&mut wanted, id, new);
    run(cib, Op::Patch, &crate::merge::patch(cib, &wanted).unwrap(), user)
}

#[test]
fn a_job_raises_the_epoch_and_survives_a_restart() {
    let cib = write(&cluster(&[]), TURN, Some(job(TURN)), "root").unwrap();
    assert_eq!(cib.get("epoch"), Some("2"));
    let folder = tempfile::tempdir().unwrap();
    let store = Store::new(folder.path(), None);
    store.write(&cib, "now").unwrap();
    let loaded = store.load().unwrap().document;
    assert_eq!(record(&loaded, TURN), Some(&job(TURN)));
    assert_eq!(loaded.at(&["status", "node_state"]), None);
}

#[test]
fn a_backup_neither_ends_nor_repeats_a_job() {
    let idle = cluster(&[]);
    let busy = write(&idle, TURN, Some(job(TURN)), "root").unwrap();
    for op in [Op::Replace, Op::Modify, Op::Erase] {
        for (now, backup) in [(&idle, &busy), (&busy, &idle)] {
            let restored = run(now, op, &backup.clone().with("epoch", "9"), "root").unwrap();
            assert!(!differ(now, &restored), "{op:?}");
        }
    }
}

#[test]
fn a_job_can_do_no_more_than_the_role_that_wrote_it() {
    let nodes = ("write", "//nodes");
    let sections = |permissions: &[_], record: Element| {
        let id = record.id().unwrap().to_owned();
        let cib = write(&cluster(permissions), &id, Some(record), "ann").ok()?;
        Some(records(&cib).next().unwrap().get(SECTIONS).unwrap().to_owned())
    };
    assert_eq!(sections(&[nodes], job(TURN)).unwrap(), "nodes");
    assert_eq!(sections(&[nodes], job(TRIAL).with(SECTIONS, "acls")).unwrap(), "nodes");
    assert_eq!(sections(&[nodes], job("quorate-job-move")), None);
    assert_eq!(sections(&[nodes], job(TURN).with_child(Element::new("alerts"))), None);
    assert_eq!(sections(&[nodes, ("deny", "//node")], job(TURN)), None);
    assert_eq!(sections(&[nodes, ("deny", "//nvpair[@name='passwd']")], job(TRIAL)), None);
    assert_eq!(sections(&[("write", "//status")], job(TRIAL)), None);
    for (owner, may_end) in [("root", false), ("ann", true)] {
        let on_trial = write(&cluster(&[nodes]), TRIAL, Some(job(TRIAL)), owner).unwrap();
        assert_eq!(write(&on_trial, TRIAL, None, "ann").is_ok(), may_end);
    }
}

#[test]
fn a_role_that_may_write_everything_may_write_every_job() {
    for kind in Kind::ALL {
        let id = kind.id();
        let written = write(&cluster(&[("write", "/cib")]), &id, Some(job(&id)), "ann");
        assert!(written.is_ok(), "{id}");
        assert!(write(&cluster(&[]), &id, Some(job(&id)), "ann").is_err(), "{id}");
    }
}

#[test]
fn a_failover_test_takes_the_turn_without_the_right_to_write_nodes() {
    let idle = cluster(&[("write", "//resources"), ("write", "//constraints")]);
    let test = Kind::Test.id();
    let change = |cib: &Element, records: Vec<Element>| {
        let mut wanted = cib.clone();
        set(&mut wanted, records);
        run(cib, Op::Patch, &crate::merge::patch(cib, &wanted).unwrap(), "ann")
    };
    let testing = change(&idle, vec![job(TURN), job(&test)]).unwrap();
    assert!(change(&testing, Vec::new()).is_ok());
    assert!(change(&idle, vec![job(TURN)]).is_err());

    let draining = write(&idle, TURN, Some(job(TURN)), "root").unwrap();
    assert!(change(&draining, vec![job(&test)]).is_err());
}

#[test]
fn a_deny_hides_the_objects_of_a_trial() {
    let cib = cluster(&[("deny", "//nvpair[@name='passwd']")]);
    let cib = write(&cib, TRIAL, Some(job(TRIAL)), "root").unwrap();
    let visible = acl::readable(&cib, "ann", &[]).unwrap().to_text();
    assert!(visible.contains(TRIAL) && !visible.contains("hunter22"), "{visible}");
}
