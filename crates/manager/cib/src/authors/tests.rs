use std::sync::Arc;

use super::*;
use crate::operation::{Op, call};
use crate::request::{Request, perform};
use crate::store::Store;
use crate::{FeatureSet, digest, patch};

const AGENT: &str = "crm_attribute@db";
const DB: &str = "<primitive id='db' class='ocf' provider='test' type='Db'/>";

struct Cib(Arc<Element>);

impl Cib {
    fn new() -> Cib {
        let mut cib = Cib(Arc::new(crate::empty(1)));
        cib.run("crm", Op::Create, "nodes", "<node id='1' uname='n1'/>");
        cib.run("crm", Op::Create, "resources", DB);
        cib
    }

    /// Returns the record.
    fn run(&mut self, client: &str, op: Op, section: &str, input: &str) -> String {
        let input = xml::parse(input).unwrap();
        let request = |client| Request {
            section,
            input: Some(&input),
            options: call::CAN_CREATE,
            client: Some(client),
            feature_set: Some(FeatureSet::new(3, 16, 1)),
            ..Request::default()
        };
        let outcome = perform(&self.0, op, &request(client));
        let new = outcome.document.unwrap();
        let other = perform(&self.0, op, &request("crm")).document.unwrap();
        assert_eq!(digest::v2(&new), digest::v2(&other));
        assert_eq!(text(&patch::apply(&self.0, &outcome.diff.unwrap()).unwrap()), text(&new));
        self.0 = new;
        text(&self.0).unwrap_or_default().to_owned()
    }

    fn set(&mut self, client: &str, id: &str, name: &str, value: &str) -> String {
        let pair = format!("<nvpair id='{id}' name='{name}' value='{value}'/>");
        let node =
            format!("<node id='1'><instance_attributes id='s'>{pair}</instance_attributes></node>");
        self.run(client, Op::Modify, "nodes", &node)
    }
}

#[test]
fn the_last_writer_decides() {
    let (mut cib, key) = (Cib::new(), "nodes/n1/instance_attributes/a");
    assert_eq!(cib.set("crm", "a", "a", "1"), "");
    assert_eq!(cib.set(AGENT, "a", "a", "2"), key);
    assert_eq!(cib.set(AGENT, "a", "a", "3"), key);
    assert_eq!(cib.set("crm", "b", "b", "1"), key);
    assert_eq!(cib.set("quorate@job", "b", "b", "2"), key);
    assert_eq!(cib.set("crm", "a", "a", "4"), "");
    assert_eq!(cib.run(AGENT, Op::Delete, "nodes", "<nvpair id='a'/>"), key);
    assert_eq!(cib.set("crm", "a", "a", "4"), "");
}

#[test]
fn objects_and_pairs_of_every_section_are_recorded() {
    let pairs = |set| format!("<{set} id='s'><nvpair id='p' name='x' value='1'/></{set}>");
    let resource = |id| DB.replace("db", id).replace("/>", ">") + &pairs("utilization");
    for (section, input, key) in [
        ("crm_config", pairs("cluster_property_set"), "s/cluster_property_set/x"),
        ("rsc_defaults", pairs("meta_attributes"), "/meta_attributes/x"),
        ("resources", resource("db") + "</primitive>", "db/utilization/x"),
        ("resources", resource("new") + "</primitive>", "new"),
        ("constraints", "<rsc_location id='l' rsc='db' node='n1' score='1'/>".into(), "l"),
    ] {
        let mut cib = Cib::new();
        assert_eq!(cib.run(AGENT, Op::Modify, section, &input), format!("{section}/{key}"));
        assert_eq!(cib.0.get("update-client"), Some(AGENT), "{input}");
        assert_eq!(cib.run("crm", Op::Replace, section, &format!("<{section}/>")), "");
    }
}

#[test]
fn any_name_survives_a_restart_and_a_replacement() {
    let (mut cib, name) = (Cib::new(), "a b/%20&#10;é");
    cib.set(AGENT, "a", name, "1");
    let mut backup = Element::clone(&cib.0);
    set_text(&mut backup, None);
    backup.at_mut(&["configuration", "resources"]).unwrap().clear_children();
    cib.run("cibadmin", Op::Replace, "", &backup.to_text());
    let dir = tempfile::tempdir().unwrap();
    let store = Store::new(dir.path(), None);
    store.write(&cib.0, "now").unwrap();
    let loaded = store.load().unwrap().document;
    let names = Vec::from_iter(written_by_agents(&loaded).map(|it| it.pair.unwrap().name));
    assert_eq!(names, ["a b/%20\né"]);
}

#[test]
fn only_deleted_parts_are_limited() {
    let mut cib = Cib::new();
    cib.set(AGENT, "kept", "kept", "1");
    for n in 0..2 * DELETED_MAX {
        cib.set(AGENT, "a", &n.to_string(), "1");
    }
    let keys = Vec::from_iter(written_by_agents(&cib.0));
    assert_eq!(keys.len(), DELETED_MAX + 2);
    assert!(keys[0].word().ends_with("/kept"));
}
