//! Undoing a random change restores the previous configuration and preserves later changes.

use std::sync::Arc;

use admin::change::{CibStore, PatchError};
use admin::review::Force;
use admin::undo::undo;
use cib::journal::Journal;
use cib::operation::call;
use cib::request::{Request, perform};
use cib::{CibVersion, Op, ResultCode, diff};
use generate::sample;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use xml::{Element, Node};

/// A CIB request by an administrator.
struct Change {
    op: Op,
    section: String,
    data: Option<Element>,
    options: u32,
}

impl Change {
    fn of(section: &str, text: &str) -> Change {
        let data = Some(xml::parse(text).unwrap());
        Change { op: Op::Modify, section: section.to_owned(), data, options: call::CAN_CREATE }
    }

    fn deletion(xpath: String) -> Change {
        Change { op: Op::Delete, section: xpath, data: None, options: call::XPATH }
    }
}

fn option(name: &str, value: usize) -> Change {
    Change::of(
        "crm_config",
        &format!(
            "<crm_config><cluster_property_set id='cib-bootstrap-options'><nvpair id='o-{name}' \
             name='{name}' value='{value}'/></cluster_property_set></crm_config>"
        ),
    )
}

/// A typical change to a [`sample::document`].
fn random_change(random: &mut StdRng, serial: usize) -> Change {
    // Pick a resource that is not in a group.
    let resource = format!("rsc{}", random.random_range(0..10));
    match random.random_range(0..7) {
        0 => option("batch-limit", serial),
        1 => Change::of(
            "resources",
            &format!(
                "<resources><primitive id='new{serial}' class='ocf' provider='heartbeat' \
                 type='Dummy'><operations><op id='new{serial}-m' name='monitor' interval='10s'/>\
                 </operations></primitive></resources>"
            ),
        ),
        2 => Change::deletion(format!("//op[{}]", random.random_range(1..5))),
        3 => Change::deletion("//rsc_location".to_owned()),
        4 => Change::deletion(format!("//nvpair[@value][{}]", random.random_range(1..3))),
        5 => Change::of(
            "constraints",
            &format!(
                "<constraints><rsc_location id='l{serial}' rsc='group0' node='node1' score='{}'/>\
                 </constraints>",
                random.random_range(-5..5)
            ),
        ),
        _ => Change::deletion(format!("//primitive[@id='{resource}']/meta_attributes")),
    }
}

struct Cluster {
    cib: Arc<Element>,
    journal: Journal,
}

impl Cluster {
    fn request(
        &mut self,
        op: Op,
        section: &str,
        data: Option<&Element>,
        options: u32,
    ) -> ResultCode {
        let request = Request { section, input: data, options, ..Request::default() };
        let outcome = perform(&self.cib, op, &request);
        if let (ResultCode::OK, Some(document)) = (outcome.rc, outcome.document) {
            self.journal.record(&self.cib, &document);
            self.cib = document;
        }
        outcome.rc
    }

    fn change(&mut self, change: &Change) -> ResultCode {
        self.request(change.op, &change.section, change.data.as_ref(), change.options)
    }
}

impl CibStore for Cluster {
    fn read(&mut self) -> Result<Element, String> {
        Ok((*self.cib).clone())
    }

    fn patch(&mut self, patch: &Element) -> Result<(), PatchError> {
        match self.request(Op::Patch, "", Some(patch), 0) {
            ResultCode::OK => Ok(()),
            rc => Err(PatchError::Other(format!("{rc:?}"))),
        }
    }
}

/// The configuration section, with options sorted because their order is irrelevant.
fn configuration(cib: &Element) -> Element {
    let mut configuration = cib.child("configuration").cloned().unwrap();
    let options = configuration.at_mut(&["crm_config", "cluster_property_set"]).unwrap();
    options.nodes_mut().sort_by_key(|node| match node {
        Node::Element(pair) => pair.id().map(str::to_owned),
        _ => None,
    });
    configuration
}

#[test]
fn undo_restores_the_configuration_and_preserves_later_changes() {
    let mut random = StdRng::seed_from_u64(1);
    let mut undone = 0;
    for serial in 0..2000 {
        let start = sample::document(10, 3);
        let mut cluster = Cluster { cib: Arc::new(start), journal: Journal::default() };
        // Make sure that the change is not the first in the journal.
        cluster.change(&option("node-health-base", serial));
        let before = cluster.cib.clone();
        let change = random_change(&mut random, serial);
        let is_done = cluster.change(&change) == ResultCode::OK;
        if !is_done || !diff::configuration_changed(&before, &cluster.cib) {
            continue;
        }
        let version = CibVersion::of(&cluster.cib);
        let mut expected = Cluster { cib: before, journal: Journal::default() };
        if serial % 2 == 0 {
            let other = option("cluster-delay", serial);
            assert_eq!(cluster.change(&other), ResultCode::OK);
            assert_eq!(expected.change(&other), ResultCode::OK);
        }
        let journal = cluster.journal.clone();
        assert_eq!(
            undo(&mut cluster, &journal, version, Force::No),
            Ok(Vec::new()),
            "{}",
            change.section
        );
        let (now, wanted) = (configuration(&cluster.cib), configuration(&expected.cib));
        assert!(
            diff::same(&now, &wanted),
            "{}: {}\ninstead of\n{}",
            change.section,
            now.to_pretty(),
            wanted.to_pretty()
        );
        undone += 1;
        if undone == 200 {
            return;
        }
    }
    panic!("only {undone} of the changes were possible");
}
