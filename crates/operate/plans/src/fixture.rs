//! Small clusters for unit tests.

use std::sync::Arc;
use std::time::Duration;

use admin::review::Force;
use admin::source::CibLocation;
use crm_language::embedded::{self, Format, Scope};
use scheduler::simulate::OpSpec;
use scheduler::text::base_id;
use scheduler::whatif::{SettleOptions, settle};
use status::model::{Time, build};
use status::secrets::Secrets;
use xml::Element;

use crate::jobs::Step;
use crate::jobs::turns::DecidingHost;
use crate::{ClusterSnapshot, Local, Op, Proposal, propose};

/// Three online nodes.
pub fn empty() -> Element {
    let each = |text: &str| ["1", "2", "3"].map(|n| text.replace('N', n)).concat();
    let nodes = each("<node id='N' uname='nN'/>");
    let states = each(
        "<node_state id='N' uname='nN' in_ccm='true' crmd='online' join='member' expected='member'/>",
    );
    xml::parse(&format!(
        "<cib admin_epoch='0' epoch='1' num_updates='0' validate-with='pacemaker-3.9' \
         crm_feature_set='3.16.1' have-quorum='1' dc-uuid='1'><configuration><crm_config/>\
         <nodes>{nodes}</nodes><resources/><constraints/></configuration><status>{states}</status>\
         </cib>"
    ))
    .unwrap()
}

pub fn load(cib: &Element, text: &str) -> Element {
    embedded::load(cib.clone(), text, Format::Text, Scope::Update).unwrap().0
}

/// The CIB once the cluster is idle. `failing` are actions as for `crm_simulate --op-fail`.
pub fn settled(cib: &Element, failing: &[&str]) -> Element {
    let op_fail: &[OpSpec] = &Vec::from_iter(failing.iter().map(|it| OpSpec::parse(it).unwrap()));
    let input = build::input(cib, Time::now().s());
    let options = SettleOptions { input, op_fail, stop_when_placed: false };
    Element::clone(&settle(&Arc::new(cib.clone()), options).cib)
}

/// An idle cluster without fencing.
pub fn running(text: &str) -> Element {
    settled(&load(&empty(), &format!("{text}\nproperty stonith-enabled=false")), &[])
}

pub fn snapshot(cib: &Element) -> ClusterSnapshot {
    ClusterSnapshot::new(cib.clone(), None, &Secrets::default())
}

/// The plan of `quorate apply --force`, which accepts agents that are not installed.
pub fn proposed(cib: &Element, text: &str, prune: bool) -> Proposal {
    let op = Op::Apply { text: text.into(), prune, secrets: Default::default() };
    propose(&Local(CibLocation::local()), cib, vec![op], Force::Yes, &|| false).unwrap()
}

/// Performs the steps of all jobs, in an idle cluster each. Returns the CIB, and the actions on
/// resources. Panics if a step deletes an active resource.
pub fn finished(cib: &Element) -> (Element, Vec<String>) {
    let (mut cib, mut actions) = (cib.clone(), Vec::new());
    let here = DecidingHost { node: "n1".into(), boot: String::new(), is_command_gone: false };
    let mut now = Time::now();
    loop {
        let end = crate::prediction::settled(cib, &[], Time::now());
        actions
            .extend(end.executed.iter().map(|it| format!("{} {}", it.task, base_id(&it.resource))));
        now = crate::jobs::after(now, 100);
        let idle_for = Some(Duration::from_secs(60));
        let snapshot = ClusterSnapshot { now, idle_for, ..snapshot(&end.cib) };
        let Some(Step::Change(_, next)) = crate::jobs::takeover::due(&snapshot, &here) else {
            return (snapshot.cib, actions);
        };
        for id in crate::jobs::stops::missing_from(&next, &snapshot.cib) {
            assert_eq!(snapshot.model.resource(&id).unwrap().instances, [], "{id} is deleted");
        }
        cib = next;
    }
}
