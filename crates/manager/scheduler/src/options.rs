//! Cluster options. Source: `spec/scheduler-unpack.md` §4.

use std::time::Duration;

use cib::settings::{self, HealthStrategy, Key, Reader, Values};
use ecow::EcoString;

use crate::Cluster;
use crate::model::Severity;
use crate::rules;
use crate::score::{Health, INFINITY};
use crate::text::{ms_to_s, scan_int};

pub use cib::settings::{NoQuorum, Placement};

/// The parsed cluster options.
#[derive(Clone, Debug, Default)]
pub struct Options {
    pub no_quorum: NoQuorum,
    /// `no-quorum-policy` as configured, for display. `no_quorum` is the effective policy.
    pub no_quorum_configured: NoQuorum,
    /// Keep the resources of a cleanly shut down node stopped until it rejoins.
    pub shutdown_lock: bool,
    pub shutdown_lock_limit_s: i64,
    pub symmetric: bool,
    pub maintenance: bool,
    pub start_failure_fatal: bool,
    pub startup_probes: bool,
    pub fence_remote_without_quorum: bool,
    pub fencing: bool,
    pub fencing_action: EcoString,
    pub fencing_timeout: EcoString,
    pub concurrent_fencing: bool,
    pub startup_fencing: bool,
    pub priority_fencing_delay_s: i64,
    pub node_pending_timeout_s: i64,
    pub cluster_delay: EcoString,
    pub batch_limit: EcoString,
    pub migration_limit: Option<EcoString>,
    pub stop_all: bool,
    /// Stop resources that are no longer configured (`stop-orphan-resources`).
    pub stop_removed: bool,
    /// Cancel recurring operations that are no longer configured (`stop-orphan-actions`).
    pub cancel_removed: bool,
    pub health_strategy: EcoString,
    pub health_base: i32,
    pub health: Health,
    pub placement: Placement,
    pub cluster_name: Option<EcoString>,
    pub dc_version: Option<EcoString>,
    pub cluster_infrastructure: Option<EcoString>,
    pub have_watchdog: bool,
    /// The number of `pe-error` files to keep; negative means unlimited.
    pub error_inputs_max: i64,
    /// The same for `pe-warn` files.
    pub warning_inputs_max: i64,
    /// The same for `pe-input` files.
    pub inputs_max: i64,
}

impl Options {
    /// Parses the options. The caller adjusts `no_quorum`, which depends on the cluster's state.
    pub fn read(values: &Values<'_>) -> Options {
        let text = |key: &Key<String>| values.text(key).map(EcoString::from);
        let seconds = |key: &Key<Duration>| {
            ms_to_s(u32::try_from(values.get(key).as_millis()).unwrap_or(u32::MAX))
        };
        // These values are copied into the graph verbatim.
        let time_text = |key: &Key<Duration>| values.text(key).unwrap_or_default().into();
        let fencing = values.get(&settings::FENCING_ENABLED);
        let startup_fencing = values.get(&settings::STARTUP_FENCING);
        let policy = values.get(&settings::NO_QUORUM_POLICY);
        let strategy = values.get(&settings::NODE_HEALTH_STRATEGY);
        Options {
            no_quorum: policy,
            no_quorum_configured: policy,
            shutdown_lock: values.get(&settings::SHUTDOWN_LOCK),
            shutdown_lock_limit_s: seconds(&settings::SHUTDOWN_LOCK_LIMIT),
            symmetric: values.get(&settings::SYMMETRIC_CLUSTER),
            maintenance: values.get(&settings::MAINTENANCE_MODE),
            start_failure_fatal: values.get(&settings::START_FAILURE_IS_FATAL),
            startup_probes: values.get(&settings::ENABLE_STARTUP_PROBES),
            fence_remote_without_quorum: values.get(&settings::FENCE_REMOTE_WITHOUT_QUORUM),
            fencing,
            fencing_action: values.get(&settings::FENCING_ACTION).word().into(),
            fencing_timeout: time_text(&settings::FENCING_TIMEOUT),
            concurrent_fencing: values.get(&settings::CONCURRENT_FENCING),
            startup_fencing: fencing && startup_fencing,
            priority_fencing_delay_s: seconds(&settings::PRIORITY_FENCING_DELAY),
            node_pending_timeout_s: seconds(&settings::NODE_PENDING_TIMEOUT),
            cluster_delay: time_text(&settings::CLUSTER_DELAY),
            batch_limit: values
                .text(&settings::BATCH_LIMIT)
                .filter(|text| scan_int(text).is_some())
                .unwrap_or("0")
                .into(),
            migration_limit: values
                .text(&settings::MIGRATION_LIMIT)
                .filter(|text| scan_int(text).is_some_and(|limit| limit > 0))
                .map(EcoString::from),
            stop_all: values.get(&settings::STOP_ALL_RESOURCES),
            stop_removed: values.get(&settings::STOP_REMOVED_RESOURCES),
            cancel_removed: values.get(&settings::CANCEL_REMOVED_ACTIONS),
            health_strategy: strategy.word().into(),
            health_base: values.get(&settings::NODE_HEALTH_BASE).value(),
            health: health(strategy, values),
            placement: values.get(&settings::PLACEMENT_STRATEGY),
            cluster_name: text(&settings::CLUSTER_NAME),
            dc_version: values.text(&settings::DC_VERSION).map(EcoString::from),
            cluster_infrastructure: text(&settings::CLUSTER_INFRASTRUCTURE),
            have_watchdog: values.get(&settings::HAVE_WATCHDOG),
            error_inputs_max: values.get(&settings::PE_ERROR_SERIES_MAX).0,
            warning_inputs_max: values.get(&settings::PE_WARN_SERIES_MAX).0,
            inputs_max: values.get(&settings::PE_INPUT_SERIES_MAX).0,
        }
    }
}

/// The scores of the health colours under a strategy.
fn health(strategy: HealthStrategy, values: &Values<'_>) -> Health {
    let configured = Health {
        red: values.get(&settings::NODE_HEALTH_RED).value(),
        yellow: values.get(&settings::NODE_HEALTH_YELLOW).value(),
        green: values.get(&settings::NODE_HEALTH_GREEN).value(),
    };
    match strategy {
        HealthStrategy::None => Health::default(),
        HealthStrategy::MigrateOnRed => Health { red: -INFINITY, yellow: 0, green: 0 },
        HealthStrategy::OnlyGreen => Health { red: -INFINITY, yellow: -INFINITY, green: 0 },
        HealthStrategy::Progressive | HealthStrategy::Custom => configured,
    }
}

pub(crate) fn unpack_options(cluster: &mut Cluster) {
    let cib = cluster.cib.clone();
    let input = cluster.rule_input();
    let values = Values::of(&cib, |rule| rules::passes(rule, &input));
    let change = input.next_change.get();
    cluster.recheck_at(change);
    let mut options = Options::read(&values);
    for text in values.warnings(Reader::Scheduler) {
        cluster.add_message(Severity::ConfigError, "cluster_option_value", text);
    }
    if !options.startup_fencing {
        let text = "Blind faith: not fencing unseen nodes";
        cluster.add_message(Severity::LogWarning, "unpack_config", text);
    }
    if options.have_watchdog {
        cluster.have_fencing = true;
    }
    // Without quorum, the policy `fence` applies only if the CIB has `no-quorum-panic` set.
    let panic = cib.get("no-quorum-panic").and_then(scan_int).is_some_and(|n| n != 0);
    options.no_quorum = match options.no_quorum_configured {
        NoQuorum::Fence if !options.fencing => {
            cluster.add_message(
                Severity::ConfigError,
                "unpack_config",
                "Resetting no-quorum-policy to 'stop' because fencing is disabled",
            );
            NoQuorum::Stop
        }
        NoQuorum::Fence if !panic && !cluster.quorate => NoQuorum::Stop,
        other => other,
    };
    if !cluster.quorate && options.no_quorum != NoQuorum::Ignore {
        let text = "Fencing and resource management disabled due to lack of quorum";
        cluster.add_message(Severity::Warning, "cluster_status", text);
    }

    cluster.options = options;
}

/// Whether any resource, or `rsc_defaults`, provides or requires unfencing.
pub(crate) fn unfencing_enabled(cib: &xml::Element) -> bool {
    let Some(configuration) = cib.child("configuration") else { return false };
    let mentions_unfencing = |set: &xml::Element| {
        set.name() == "meta_attributes"
            && set.children_named("nvpair").any(|pair| {
                matches!(pair.get("name"), Some("provides" | "requires"))
                    && pair.get("value") == Some("unfencing")
            })
    };
    configuration.child("resources").is_some_and(|r| r.descendants().any(mentions_unfencing))
        || configuration.child("rsc_defaults").is_some_and(|r| r.children().any(mentions_unfencing))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options_match_the_settings_table() {
        let differences = Reader::Scheduler.check(|values| {
            Options::read(values);
        });
        assert!(differences.is_empty(), "{differences:?}");
    }
}
