//! Decides whether this node's sbd would reset it, and when to check that. No I/O.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use base::Time;
use cib::fencing::sbd_flaw::Flaw;
use cib::fencing::stop_warning::StopWarning;
use corosync_conf::timeouts::Timeouts;
use pacemaker_client::sbd::running::{Device, Start};
use xml::Element;

use super::config::Config;

/// The time between two checks while the configuration is unchanged, after the pause.
const INTERVAL: Duration = Duration::from_secs(10);
/// The least time between two checks.
const PAUSE: Duration = Duration::from_secs(1);

pub enum Input {
    /// The CIB has changed. It has the other nodes' wait for this node's watchdog, if they rely on it.
    Configured(Option<Duration>),
    /// Answers [`Output::Inspect`]. `None` if sbd does not run.
    Inspected(Option<Facts>),
    /// The attribute manager has deleted the attribute.
    Cleared,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Output {
    /// Inspect the running sbd. With `tries_cib`, also try the latest CIB on its libraries.
    Inspect { tries_cib: bool },
    /// The result for the fencer.
    Checked(Option<Flaw>),
    /// The other nodes must now wait this many seconds longer for this node's reset.
    ExtraWait(u32),
    /// Set the node's attribute to this code, or delete it.
    Publish(Option<String>),
}

/// Checks sbd after each change of the configuration, and at intervals.
pub struct Check {
    node: String,
    wait: Option<Duration>,
    /// `None` before the first configuration, and during an inspection.
    next: Option<Time>,
    paused_until: Time,
    /// A CIB that fails is tried again, because an update of the schema files can fix that.
    has_read_cib: bool,
    is_cleared: bool,
    extra_wait_s: u32,
    outputs: VecDeque<Output>,
}

impl Check {
    pub fn new(node: &str) -> Check {
        Check {
            node: node.to_owned(),
            wait: None,
            next: None,
            paused_until: Time::ZERO,
            has_read_cib: false,
            is_cleared: false,
            extra_wait_s: 0,
            outputs: VecDeque::new(),
        }
    }

    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    pub fn next_deadline(&self) -> Option<Time> {
        self.next
    }

    pub fn handle_timeout(&mut self, now: Time) {
        if self.next.take_if(|at| *at <= now).is_some() {
            self.outputs.push_back(Output::Inspect { tries_cib: !self.has_read_cib });
        }
    }

    /// An inspection must be answered before the next configuration.
    pub fn handle_input(&mut self, now: Time, input: Input) {
        match input {
            Input::Configured(wait) => {
                (self.wait, self.has_read_cib) = (wait, false);
                self.next = Some(now.max(self.paused_until));
            }
            Input::Inspected(facts) => self.on_inspected(now, facts),
            Input::Cleared => self.is_cleared = true,
        }
    }

    fn on_inspected(&mut self, now: Time, facts: Option<Facts>) {
        if let Some(derived) = facts.as_ref().and_then(|it| it.derived) {
            let seconds = derived.engine.extra_wait_s(derived.watchdog_s);
            if std::mem::replace(&mut self.extra_wait_s, seconds) != seconds {
                self.outputs.push_back(Output::ExtraWait(seconds));
            }
        }
        let flaw = facts.map_or(Some(Flaw::NoDevice), |facts| {
            let reads_cib = if self.has_read_cib { Some(true) } else { facts.reads_cib };
            self.has_read_cib = reads_cib == Some(true);
            Facts { reads_cib, ..facts }.flaw(&self.node, self.wait)
        });
        let code = flaw.as_ref().map(Flaw::code);
        self.outputs.push_back(Output::Checked(flaw));
        // A flaw is repeated, because a node loses its attributes when it rejoins.
        self.is_cleared &= code.is_none();
        if !self.is_cleared {
            self.outputs.push_back(Output::Publish(code));
        }
        (self.paused_until, self.next) = (now + PAUSE, Some(now + PAUSE + INTERVAL));
    }
}

/// What is known about the running sbd. `None` and `Err` mean that a check could not be made.
pub struct Facts {
    pub start: Option<Start>,
    pub device: std::io::Result<Option<Device>>,
    pub reads_cib: Option<bool>,
    /// Also `None` for a timeout that the administrator has chosen.
    pub derived: Option<Derived>,
}

/// A watchdog timeout that Quorate has derived. The engine may have started with another file since.
#[derive(Clone, Copy)]
pub struct Derived {
    pub watchdog_s: u32,
    pub engine: Timeouts,
}

impl Facts {
    /// `wait` is how long the other nodes wait for this node's watchdog, if they rely on it.
    fn flaw(&self, node: &str, wait: Option<Duration>) -> Option<Flaw> {
        if let Some(start) = self.start.as_ref().filter(|it| !it.node.eq_ignore_ascii_case(node)) {
            return Some(Flaw::WrongName(start.node.clone()));
        }
        let timeout_s = match self.device {
            Ok(None) => return Some(Flaw::NoDevice),
            Ok(Some(device)) => device.timeout_s,
            Err(_) => None,
        };
        if let (Some(seconds), Some(wait)) = (timeout_s, wait)
            && wait.as_secs() < u64::from(seconds)
        {
            return Some(Flaw::TooSlow(seconds));
        }
        let has_timeout = self.device.is_ok() && (timeout_s.is_some() || wait.is_none());
        match (self.start.as_ref().map(|it| it.watches_pacemaker), self.reads_cib) {
            (Some(false), _) => wait.map(|_| Flaw::IgnoresPacemaker),
            (_, Some(false)) => Some(Flaw::UnreadableCib),
            (Some(true), Some(true)) if has_timeout => None,
            _ => Some(Flaw::Unchecked),
        }
    }
}

/// What the fencer of `node` announces before it shuts down, because sbd does not reset a node
/// after a clean shutdown. `cib` is `None` if it cannot be read.
pub fn flaw_at_shutdown(cib: Option<&Arc<Element>>, node: &str) -> Option<Flaw> {
    cib.is_none_or(|cib| has_active_resources(cib, node)).then_some(Flaw::LeftActive)
}

/// The cluster nodes that would leave resources active if they shut down now.
pub fn nodes_with_unmanaged_resources(cib: &Arc<Element>) -> Vec<String> {
    let state = scheduler::status(cib, scheduler::Input::default());
    let nodes = state.node_order.iter().map(|it| &state.nodes[*it]);
    let stays = |rsc: &_| !state.rscs[*rsc].managed && state.agent(*rsc).0 != "stonith";
    let nodes = nodes.filter(|it| it.connection.is_none() && it.running.iter().any(stays));
    nodes.map(|it| it.name.to_string()).collect()
}

/// What the fencer of `node` says to the members without Pacemaker. It only has the configuration,
/// so an unmanaged resource counts wherever it runs.
pub fn stop_warning(cib: &Arc<Element>, config: &Config, node: &str) -> StopWarning {
    let has_unmanaged = || {
        let state = scheduler::status(cib, scheduler::Input::default());
        let is_primitive = |rsc: &_| state.rscs[*rsc].children.is_empty();
        let mut primitives = state.rscs.ids().filter(is_primitive);
        primitives.any(|rsc| !state.rscs[rsc].managed && state.agent(rsc).0 != "stonith")
    };
    let is_in_maintenance = config.in_maintenance.iter().any(|it| it.eq_ignore_ascii_case(node));
    StopWarning { node: node.to_owned(), may_leave_active: is_in_maintenance || has_unmanaged() }
}

/// Whether anything but fence devices is active on `node`.
fn has_active_resources(cib: &Arc<Element>, node: &str) -> bool {
    let state = scheduler::status(cib, scheduler::Input::default());
    let mut running = state.node_by_name(node).into_iter().flat_map(|it| &state.nodes[it].running);
    running.any(|rsc| state.agent(*rsc).0 != "stonith")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_flaw_is_found() {
        let start =
            |node: &str, watches_pacemaker| Some(Start { node: node.into(), watches_pacemaker });
        let device = |timeout_s| Ok(Some(Device { timeout_s, stays_armed: false }));
        let good = || Facts {
            start: start("A", true),
            device: device(Some(5)),
            reads_cib: Some(true),
            derived: None,
        };
        for (facts, alone, with_disk) in [
            (good(), "", ""),
            (Facts { start: start("a.b", true), ..good() }, "name:a.b", "name:a.b"),
            (Facts { start: start("a", false), ..good() }, "pacemaker", ""),
            (Facts { device: Ok(None), ..good() }, "device", "device"),
            (Facts { device: device(Some(11)), ..good() }, "timeout:11", ""),
            (Facts { device: device(None), ..good() }, "unchecked", ""),
            (Facts { start: None, reads_cib: Some(false), ..good() }, "cib", "cib"),
            (Facts { start: None, ..good() }, "unchecked", "unchecked"),
            (Facts { reads_cib: None, ..good() }, "unchecked", "unchecked"),
        ] {
            let code = |wait| facts.flaw("a", wait).map(|it| it.code()).unwrap_or_default();
            assert_eq!([code(Some(Duration::from_secs(10))), code(None)], [alone, with_disk]);
        }
    }

    #[test]
    fn the_check_repeats_and_publishes_what_the_node_may_have_lost() {
        let mut check = Check::new("a");
        assert_eq!(check.next_deadline(), None);
        // Each row has whether a new CIB comes first, the check's second, whether it tries the CIB,
        // whether sbd reads that, and the attribute that is published.
        let mut now = Time::ZERO;
        for (is_new, second, tries_cib, reads, published) in [
            (true, 0, true, true, Some(None)),
            (false, 11, false, false, None),
            (true, 12, true, false, Some(Some("cib"))),
            (false, 23, true, false, Some(Some("cib"))),
            (false, 34, true, true, Some(None)),
        ] {
            if is_new {
                check.handle_input(now, Input::Configured(None));
            }
            now = Time::from_millis(second * 1000);
            assert_eq!(check.next_deadline(), Some(now));
            check.handle_timeout(now);
            assert_eq!(check.poll_output(), Some(Output::Inspect { tries_cib }));
            let facts = Facts {
                start: Some(Start { node: "a".into(), watches_pacemaker: true }),
                device: Ok(Some(Device { timeout_s: Some(5), stays_armed: false })),
                reads_cib: tries_cib.then_some(reads),
                derived: None,
            };
            check.handle_input(now, Input::Inspected(Some(facts)));
            assert_eq!(
                check.poll_output(),
                Some(Output::Checked(published.flatten().map(Flaw::parse)))
            );
            assert_eq!(
                check.poll_output(),
                published.map(|it| Output::Publish(it.map(Into::into)))
            );
            if published == Some(None) {
                check.handle_input(now, Input::Cleared);
            }
        }
    }

    #[test]
    fn the_extra_wait_follows_the_engine_and_stays_while_that_is_unknown() {
        let mut check = Check::new("a");
        for (token, announced) in
            [(Some(3000), None), (Some(10_000), Some(30)), (None, None), (Some(3000), Some(0))]
        {
            let derived =
                token.map(|it| Derived { watchdog_s: 10, engine: Timeouts::of_token(it) });
            let facts = Facts { start: None, device: Ok(None), reads_cib: None, derived };
            check.handle_input(Time::ZERO, Input::Inspected(Some(facts)));
            let outputs = std::iter::from_fn(|| check.poll_output());
            let waits = Vec::from_iter(outputs.filter(|it| matches!(it, Output::ExtraWait(_))));
            assert_eq!(waits, Vec::from_iter(announced.map(Output::ExtraWait)), "{token:?}");
        }
    }

    #[test]
    fn a_node_warns_of_its_maintenance_and_of_any_unmanaged_resource() {
        let set = |name: &str, pair: &str| {
            let (key, value) = pair.split_once('=').unwrap_or(("other", "1"));
            format!(
                "<{name} id='{name}'><nvpair id='{name}-1' name='{key}' value='{value}'/></{name}>"
            )
        };
        for (option, node, class, meta, warns) in [
            ("", "", "lsb", "", [false, false]),
            ("maintenance-mode=true", "", "lsb", "", [true, true]),
            ("", "maintenance=true", "lsb", "", [true, false]),
            ("", "", "lsb", "is-managed=false", [true, true]),
            ("", "", "lsb", "maintenance=true", [true, true]),
            ("", "", "stonith", "is-managed=false", [false, false]),
        ] {
            let text = format!(
                "<cib><configuration><crm_config>{}</crm_config><nodes><node id='1' uname='a'>{}\
                 </node><node id='2' uname='b'/></nodes><resources><group id='g'>{}<primitive \
                 id='r' class='{class}' type='x'/></group></resources></configuration></cib>",
                set("cluster_property_set", option),
                set("instance_attributes", node),
                set("meta_attributes", meta),
            );
            let cib = Arc::new(xml::parse(&text).unwrap());
            let config = super::super::config::read(&cib, "a", scheduler::Input::default());
            let said = ["a", "b"].map(|it| stop_warning(&cib, &config, it).may_leave_active);
            assert_eq!(said, warns, "{text}");
        }
    }

    #[test]
    fn resources_stay_active_after_the_controller_has_left() {
        for (class, action, is_active) in
            [("lsb", "start", true), ("lsb", "stop", false), ("stonith", "start", false)]
        {
            let text = format!(
                "<cib><configuration><crm_config><cluster_property_set id='o'><nvpair id='m' \
                 name='maintenance-mode' value='true'/></cluster_property_set></crm_config><nodes>\
                 <node id='1' uname='a'/></nodes><resources><primitive id='r' class='{class}' \
                 type='x'/></resources></configuration><status><node_state id='1' uname='a' \
                 in_ccm='true' crmd='offline' join='down' expected='down'><lrm id='1'>\
                 <lrm_resources><lrm_resource id='r' class='{class}' type='x'><lrm_rsc_op id='l' \
                 operation='{action}' transition-key='1:1:0:x' call-id='1' rc-code='0' \
                 op-status='0' interval='0'/></lrm_resource></lrm_resources></lrm></node_state>\
                 </status></cib>"
            );
            let cib = Arc::new(xml::parse(&text).unwrap());
            assert_eq!(flaw_at_shutdown(Some(&cib), "a").is_some(), is_active, "{class} {action}");
        }
        assert_eq!(flaw_at_shutdown(None, "a"), Some(Flaw::LeftActive));
    }
}
