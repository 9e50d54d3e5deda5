//! The cluster options that the controller reads from the CIB.
//!
//! Source: `spec/pacemaker-cluster.md` §4.10.

use std::time::Duration;

use cib::settings::{self, FencingReaction, NoQuorum, Timeout, Values};
use xml::Element;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Options {
    /// How long to wait for a DC.
    pub dc_deadtime: Duration,
    /// How long a vote waits for answers.
    pub election_timeout: Duration,
    /// How long a shutdown may take.
    pub shutdown_escalation: Duration,
    /// How long the DC waits for join requests.
    pub integration_timeout: Duration,
    /// How long the DC waits for join confirmations.
    pub finalization_timeout: Duration,
    /// How long to wait for more changes before asking the scheduler.
    pub transition_delay: Duration,
    /// A transition may start while slow actions of earlier ones run.
    pub concurrent_transitions: bool,
    /// How often to run the scheduler when nothing changes; zero disables this.
    pub recheck_interval: Duration,
    /// Concurrent jobs per node; 0 means twice the number of cores.
    pub node_action_limit: u32,
    /// CPU load, in percent, above which jobs are throttled.
    pub load_threshold: u32,
    /// `no-quorum-policy=fence`.
    pub suicide_without_quorum: bool,
    pub stops_without_quorum: bool,
    /// `fencing-reaction=panic`.
    pub panic_when_fenced: bool,
    /// Failed attempts to fence a node before backing off.
    pub stonith_max_attempts: u32,
    /// The unparsed `fencing-watchdog-timeout`, unless it is zero.
    pub watchdog_timeout: Option<String>,
    pub shutdown_lock: bool,
    /// Fencing is enabled, and the cluster is not in maintenance mode.
    pub may_fence: bool,
    /// `node-pending-timeout` is not zero.
    pub has_pending_timeout: bool,
}

impl Default for Options {
    fn default() -> Options {
        Options::read(&Values::default())
    }
}

/// The nodes that the `watchdog` device covers; `None` means all nodes. `found` is the result of a
/// CIB query.
pub fn watchdog_nodes(found: &Element) -> Option<Vec<String>> {
    let mut resources = found.descendants().filter(|element| element.name() == "primitive");
    let device = resources.find(|resource| {
        resource.id() == Some("watchdog") && resource.get("type") == Some("fence_watchdog")
    })?;
    let mut pairs = device.children_named("instance_attributes").flat_map(Element::children);
    let list = pairs.find(|pair| pair.get("name") == Some("pcmk_host_list"))?.get("value")?;
    let nodes = cib::fencing::targets(list);
    Some(nodes.into_iter().collect()).filter(|nodes: &Vec<String>| !nodes.is_empty())
}

impl Options {
    pub fn read(values: &Values<'_>) -> Options {
        let to_u32 = |number: i64| u32::try_from(number.max(0)).unwrap_or(u32::MAX);
        let watchdog = values.get(&settings::FENCING_WATCHDOG_TIMEOUT) != Timeout(0);
        let watchdog_timeout = values.text(&settings::FENCING_WATCHDOG_TIMEOUT);
        Options {
            dc_deadtime: values.get(&settings::DC_DEADTIME),
            election_timeout: values.get(&settings::ELECTION_TIMEOUT),
            shutdown_escalation: values.get(&settings::SHUTDOWN_ESCALATION),
            integration_timeout: values.get(&settings::JOIN_INTEGRATION_TIMEOUT),
            finalization_timeout: values.get(&settings::JOIN_FINALIZATION_TIMEOUT),
            transition_delay: values.get(&settings::TRANSITION_DELAY),
            concurrent_transitions: values.get(&settings::CONCURRENT_TRANSITIONS),
            recheck_interval: values.get(&settings::CLUSTER_RECHECK_INTERVAL),
            node_action_limit: to_u32(values.get(&settings::NODE_ACTION_LIMIT).0),
            load_threshold: u32::try_from(values.get(&settings::LOAD_THRESHOLD).0)
                .unwrap_or(u32::MAX),
            suicide_without_quorum: values.get(&settings::NO_QUORUM_POLICY) == NoQuorum::Fence,
            stops_without_quorum: matches!(
                values.get(&settings::NO_QUORUM_POLICY),
                NoQuorum::Stop | NoQuorum::Demote
            ),
            panic_when_fenced: values.get(&settings::FENCING_REACTION) == FencingReaction::Panic,
            stonith_max_attempts: to_u32(
                values.get(&settings::FENCING_MAX_ATTEMPTS).value().into(),
            )
            .max(1),
            watchdog_timeout: watchdog_timeout.filter(|_| watchdog).map(str::to_owned),
            shutdown_lock: values.get(&settings::SHUTDOWN_LOCK),
            may_fence: values.get(&settings::FENCING_ENABLED)
                && !values.get(&settings::MAINTENANCE_MODE),
            has_pending_timeout: !values.get(&settings::NODE_PENDING_TIMEOUT).is_zero(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_watchdog_device_may_name_its_nodes() {
        let read = |kind: &str, attributes: &str| {
            let xml = xml::parse(&format!(
                "<xpath-query><crm_config/><primitive id='watchdog' class='stonith' type='{kind}'>\
                 <instance_attributes id='i'>{attributes}</instance_attributes></primitive>\
                 </xpath-query>"
            ));
            watchdog_nodes(&xml.unwrap())
        };
        let list = "<nvpair id='l' name='pcmk_host_list' value='n1 n3'/>";
        assert_eq!(read("fence_watchdog", list), Some(vec!["n1".to_owned(), "n3".to_owned()]));
        assert_eq!(read("fence_watchdog", ""), None);
        assert_eq!(read("fence_ipmilan", list), None);
    }

    #[test]
    fn the_options_read_match_the_settings_table() {
        let differences = settings::Reader::Controller.check(|values| {
            Options::read(values);
        });
        assert!(differences.is_empty(), "{differences:?}");
    }

    #[test]
    fn options_are_obeyed_under_all_their_names() {
        let read = |name: &str, value: &str| {
            let set = format!("<nvpair name='{name}' value='{value}'/>");
            let set = format!("<cluster_property_set id='a'>{set}</cluster_property_set>");
            let found = xml::parse(&format!("<crm_config>{set}</crm_config>")).unwrap();
            Options::read(&Values::without_rules(&found))
        };
        for name in ["fencing-reaction", "fence-reaction"] {
            assert!(read(name, "panic").panic_when_fenced, "{name}");
        }
        for name in ["fencing-max-attempts", "stonith-max-attempts"] {
            for (value, attempts) in [("3", 3), ("INFINITY", 1_000_000), ("0", 1), ("x", 10)] {
                assert_eq!(read(name, value).stonith_max_attempts, attempts, "{name}={value}");
            }
        }
        for name in ["fencing-watchdog-timeout", "stonith-watchdog-timeout"] {
            for (value, timeout) in [("10", Some("10")), ("-1", Some("-1")), ("0", None)] {
                assert_eq!(read(name, value).watchdog_timeout.as_deref(), timeout, "{name}");
            }
        }
        for value in ["fence", "suicide"] {
            assert!(read("no-quorum-policy", value).suicide_without_quorum, "{value}");
        }
    }
}
