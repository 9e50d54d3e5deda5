//! Actions that were initiated before an election, and still run.
//!
//! A plan does not order anything after a pending stop, and only some things after a pending start.
//! So the DC treats these resources as busy. The result of such an action aborts the transition,
//! and the next plan no longer finds it pending.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use base::{Now, Time};
use cib::history::Entry;
use cib::task::Task;
use scheduler::held::{Busy, Pending};
use scheduler::text::base_id;
use xml::Element;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Wait {
    Until(Time),
    /// The record has outlasted the action's timeout, so no result will come.
    Over,
}

/// By the fields of [`Busy`].
#[derive(Debug, Default)]
pub(super) struct Inherited(BTreeMap<(String, String, bool), Wait>);

impl Inherited {
    /// `own` are the resources with a running action of this DC, without instance numbers.
    pub fn read(&mut self, now: Now, cib: &Element, own: &BTreeSet<&str>) {
        let before = std::mem::take(&mut self.0);
        let nodes = cib.child("status").into_iter().flat_map(Element::children);
        let histories = nodes.filter_map(|it| it.at(&["lrm", "lrm_resources"]));
        let is_foreign = |history: &Element| {
            history.children().any(|op| Entry(op).is_pending())
                && !history.id().is_some_and(|id| own.contains(base_id(id)))
        };
        if !histories.flat_map(Element::children).any(is_foreign) {
            return;
        }
        let input = scheduler::Input { now: now.unix_seconds, ..Default::default() };
        let state = scheduler::status(&Arc::new(cib.clone()), input.in_cluster(cib));
        // A join does not renew the history of a remote node, so its records may be outdated.
        let is_awaited = |pending: &Pending<'_>| {
            Task::from(pending.task) != Task::Monitor
                && !own.contains(pending.busy.resource)
                && !state.is_remote_kind(pending.node)
                && state.is_reachable(pending.node)
        };
        for pending in Pending::all(&state).filter(is_awaited) {
            let Busy { resource, node, stops } = pending.busy;
            let key = (resource.to_owned(), node.to_owned(), stops);
            let timeout = Duration::from_millis(pending.timeout_ms(&state).unwrap_or(0).into());
            let wait = before.get(&key).copied().unwrap_or(Wait::Until(now.mono + timeout));
            self.0.insert(key, wait);
        }
    }

    pub fn busy(&self) -> impl Iterator<Item = Busy<'_>> {
        let awaited = self.0.iter().filter(|(_, wait)| **wait != Wait::Over);
        awaited.map(|((resource, node, stops), _)| Busy { resource, node, stops: *stops })
    }

    pub fn next_deadline(&self) -> Option<Time> {
        self.0
            .values()
            .filter_map(|it| if let Wait::Until(at) = it { Some(*at) } else { None })
            .min()
    }

    /// Returns whether a wait has ended.
    pub fn expire(&mut self, now: Time) -> bool {
        let has_ended = self.next_deadline().is_some_and(|at| at <= now);
        for wait in self.0.values_mut().filter(|it| matches!(it, Wait::Until(at) if *at <= now)) {
            *wait = Wait::Over;
        }
        has_ended
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CIB: &str = "<cib><configuration><nodes><node id='1' uname='n1'/></nodes><resources>
        <primitive id='db' class='lsb' type='db'><operations>
          <op id='o' name='stop' interval='0' timeout='90s'/></operations></primitive>
        </resources></configuration><status>
        <node_state id='1' uname='n1' in_ccm='true' crmd='online' join='member' expected='member'>
          <lrm><lrm_resources><lrm_resource id='db' class='lsb' type='db'>
            <lrm_rsc_op id='db_last_0' operation='stop' call-id='-1' rc-code='193' op-status='-1'
              interval='0' transition-key='1:1:0:x'/>
          </lrm_resource></lrm_resources></lrm></node_state></status></cib>";

    #[test]
    fn a_record_of_a_member_without_a_controller_is_not_awaited() {
        let cib = xml::parse(&CIB.replace("crmd='online'", "crmd='offline'")).unwrap();
        let mut inherited = Inherited::default();
        inherited.read(Now::default(), &cib, &BTreeSet::new());
        assert_eq!(inherited.busy().count(), 0);
    }

    #[test]
    fn a_pending_record_is_awaited_once_and_only_for_its_timeout() {
        let (cib, mut inherited) = (xml::parse(CIB).unwrap(), Inherited::default());
        let mut now = Now { unix_seconds: 1000, ..Now::default() };
        inherited.read(now, &cib, &["db"].into());
        assert_eq!(inherited.busy().count(), 0);
        for (seconds, count) in [(0, 1), (89, 1), (90, 0), (91, 0)] {
            now.mono = Time::from_millis(seconds * 1000);
            assert_eq!(inherited.expire(now.mono), seconds == 90);
            inherited.read(now, &cib, &BTreeSet::new());
            assert_eq!(inherited.busy().count(), count);
        }
    }
}
