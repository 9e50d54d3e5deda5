//! Files and what agents have written.

use std::sync::Arc;

use cib::operation::call;
use cib::request::{Request, perform};

use super::*;

const AGENT: &str = "cibadmin@db";
const FORMATS: [Format; 2] = [Format::Text, Format::Xml];
const DRBD: &str = "location drbd-fence-by-handler-r0-db db rule -inf: #uname ne n2\n";

fn write(cib: &Element, client: &str, op: cib::Op, section: &str, input: &str) -> Element {
    let input = xml::parse(input).unwrap();
    let (input, client, options) = (Some(&input), Some(client), call::CAN_CREATE);
    let request = Request { section, input, client, options, ..Request::default() };
    Element::clone(&perform(&Arc::new(cib.clone()), op, &request).document.unwrap())
}

/// Sets the attribute `site` of n1.
fn with_site(cib: &Element, client: &str, value: &str) -> Element {
    let mut node = cib.at(&NODES).unwrap().children().next().unwrap().clone();
    node.child_mut("instance_attributes")
        .unwrap()
        .children_mut()
        .next()
        .unwrap()
        .set("value", value);
    write(cib, client, cib::Op::Modify, "nodes", &node.to_text())
}

fn base() -> Element {
    applied(&fixture::empty(), FILE, false).0
}

/// The CIB of a running cluster, whose record is complete.
fn live(cib: &Element) -> Element {
    let state = "<status><node_state id='1'><transient_attributes><nvpair name='#feature-set' \
                 value='3'/><nvpair name='#job-records' value='1'/></transient_attributes>\
                 </node_state></status>";
    let mut cib = cib.clone();
    *cib.child_or_new("status") = xml::parse(state).unwrap();
    cib
}

fn exported(cib: &Element, format: Format) -> String {
    export(cib, format, &Secrets::default())
}

fn forced(cib: &Element, content: &str) -> Element {
    let file = File { content, prune: true, secrets: &BTreeMap::new(), force: Force::Yes };
    apply(&Local(CibLocation::local()), cib, &file, &Secrets::default()).unwrap().0
}

/// One write of each kind. The first is to `site`, and the others are named `mine`.
fn writes(cib: &Element, value: &str) -> Vec<Element> {
    let set = |tag: &str, id: &str| {
        format!("<{tag} id='{id}'><nvpair id='p' name='mine' value='{value}'/></{tag}>")
    };
    let db = |set| format!("<primitive id='db'>{set}</primitive>");
    let all = [
        ("crm_config", set("cluster_property_set", "cib-bootstrap-options")),
        ("crm_config", set("cluster_property_set", "replication")),
        ("rsc_defaults", set("meta_attributes", "defaults")),
        ("resources", db(set("instance_attributes", "db-instance_attributes"))),
        ("resources", db(set("meta_attributes", "db-meta_attributes"))),
        ("resources", db(set("utilization", "db-utilization"))),
        ("constraints", format!("<rsc_location id='mine' rsc='db' node='n1' score='{value}'/>")),
    ];
    let all = all.map(|(section, input)| write(cib, AGENT, cib::Op::Modify, section, &input));
    [with_site(cib, AGENT, value)].into_iter().chain(all).collect()
}

#[test]
fn a_file_neither_has_nor_changes_what_an_agent_has_written() {
    let start = live(&base());
    for (at, (earlier, cib)) in writes(&start, "71").iter().zip(writes(&start, "72")).enumerate() {
        let name = if at == 0 { "site" } else { "mine" };
        for format in FORMATS {
            let fresh = exported(&cib, format);
            assert!(!fresh.contains(name), "{fresh}");
            let (same, notes) = applied(&cib, &fresh, false);
            assert!(same == cib && !notes.concat().contains("--prune"), "{notes:?}");
            assert_eq!(applied(&cib, &fresh, true).0, cib);
            let old = exported(&live(earlier), format);
            for (file, prune) in [(&old, false), (&old, true), (&exported(&start, format), true)] {
                let (same, notes) = applied(&cib, file, prune);
                assert!(same == cib, "{at}: {file}");
                assert!(notes.len() == 1 && notes[0].contains(name), "{notes:?}");
                assert!(!forced(&cib, file).to_text().contains("\"72\""), "{file}");
                let edited = file.replace("port=1", "port=2").replace("value=\"1\"", "value=\"2\"");
                let (changed, _) = applied(&cib, &edited, prune);
                let changes = admin::describe::describe(&cib, &changed, &Secrets::default());
                assert_eq!(changes, ["  db: port=2 (was 1)"]);
                assert_eq!(applied(&changed, &edited, prune).0, changed);
            }
        }
        let (without_db, _) = applied(&cib, "primitive web ocf:test:Web", true);
        assert!(!without_db.child("configuration").unwrap().to_text().contains("\"db\""));
    }
}

#[test]
fn an_old_file_does_not_restore_what_an_agent_has_removed() {
    let cib = load(&live(&base()), &format!("{DRBD}property standalone=n1"));
    let old = format!("{FILE}{DRBD}property standalone=n1");
    let cib = write(&cib, AGENT, cib::Op::Delete, "crm_config", "<nvpair name='standalone'/>");
    let cib = write(&cib, "cibadmin", cib::Op::Delete, "constraints", "<rsc_location/>");
    let (same, notes) = applied(&cib, &old, true);
    assert_eq!((same, notes.len()), (cib.clone(), 2));
    assert!(forced(&cib, &old).find_id("drbd-fence-by-handler-r0-db").is_some());
}

#[test]
fn special_attributes_and_drbds_constraints_need_no_record() {
    let file = FILE.replace("site=a", "site=a \"#health-a\"=0");
    let (cib, _) = applied(&live(&base()), &file, true);
    assert!(cib.to_text().contains("#health-a"));
    let cib = load(&cib, &format!("{DRBD}node n1 attributes site=a \"#health-a\"=red"));
    let text = exported(&cib, Format::Text);
    assert!(!text.contains("health") && !text.contains("drbd"), "{text}");
    let (same, notes) = applied(&cib, &file, true);
    assert_eq!((same, notes.len()), (cib.clone(), 2));
    let text = forced(&cib, &file).to_text();
    assert!(!text.contains("\"red\"") && !text.contains("drbd"), "{text}");
}

#[test]
fn an_agents_resource_is_exported_only_if_the_rest_needs_it() {
    let resource = "<primitive id='mine' class='ocf' provider='test' type='Web'/>";
    let cib = write(&live(&base()), AGENT, cib::Op::Create, "resources", resource);
    let location = "<rsc_location id='l' rsc='mine' node='n1' score='1'/>";
    for (client, is_exported) in [(AGENT, false), ("crm", true)] {
        let cib = write(&cib, client, cib::Op::Create, "constraints", location);
        let text = exported(&cib, Format::Text);
        assert_eq!(text.contains("primitive mine"), is_exported, "{text}");
        assert_eq!(applied(&cib, &text, true).0, cib);
    }
    let file = format!("{FILE}primitive mine ocf:test:Web\ngroup g web mine");
    assert_eq!(applied(&cib, &file, true).0.find_id("g").unwrap().children().count(), 2);
}

#[test]
fn without_a_record_only_an_edited_attribute_is_applied() {
    let has = |cib: &Element, value| cib.descendants().any(|it| it.get("value") == Some(value));
    for format in FORMATS {
        let (file, cib) = (exported(&base(), format), with_site(&base(), "crm_attribute", "b"));
        let (same, notes) = applied(&cib, &file, true);
        assert!(same == cib && notes[0].contains("site of n1"), "{notes:?}");
        let edited = file.replace("site=a", "site=c").replace("value=\"a\"", "value=\"c\"");
        assert!(has(&applied(&cib, &edited, true).0, "c"));
        assert!(has(&forced(&cib, &file), "a"));
        assert!(has(&applied(&cib, FILE, true).0, "a"));
        assert!(has(&applied(&live(&cib), &file, true).0, "a"));
        assert!(!exported(&live(&cib), format).contains("Checksums"));
    }
    let longer = exported(&base(), Format::Text) + "primitive mail ocf:test:Mail";
    assert!(!applied(&base(), &longer, true).0.to_text().contains("Checksums"));
}
