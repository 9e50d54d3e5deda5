//! Digests of operation parameters, which are used to detect configuration changes.
//! Source: `spec/scheduler-history.md` §10.

use std::sync::Arc;

use cib::FeatureSet;
use cib::digest::{Escaping, ParameterDigest};
use cib::history::Entry;
use ecow::EcoString;
use xml::Element;

use crate::action_meta::action_meta;
use crate::ids::{NodeIx, RscIx};
use crate::model::Attrs;
use crate::rules::{RuleInput, unpack_blocks};
use crate::{Cluster, Scheduler};

/// How the parameters of a recorded operation compare with the current configuration.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Change {
    Match,
    /// The history has no digest.
    Unknown,
    Mismatch,
    /// A parameter that requires a restart has changed.
    Restart,
}

/// Digests of one operation's parameters.
#[derive(Clone, Debug)]
pub struct Digests {
    pub change: Change,
    /// All parameters.
    pub all: ParameterDigest,
    /// Excludes private parameters.
    pub secure: Option<ParameterDigest>,
    /// Covers only the parameters that require a restart when changed.
    pub restart: Option<ParameterDigest>,
}

/// The parameters covered by each digest of an operation. Pass them to [`digest_of`].
#[derive(Clone, Debug)]
pub struct DigestReport {
    pub all: Attrs,
    pub nonprivate: Option<Attrs>,
    /// The parameters that require a restart when changed.
    pub nonreloadable: Option<Attrs>,
}

/// The key of the digest cache: resource, node, task, and interval in milliseconds.
pub type Operation = (RscIx, NodeIx, EcoString, u32);

/// The parameters of an operation on a node.
#[derive(Debug)]
pub struct Parameters {
    raw: Attrs,
    /// `raw` without the parameters that digests ignore.
    kept: Attrs,
    /// The operation has instance attributes of its own.
    has_op_params: bool,
    all: ParameterDigest,
    /// The restart digest, if the first history entry compared for this operation has one.
    restart: Option<ParameterDigest>,
}

/// Replaces the restart digest of a recurring operation whose failure has expired. It never
/// matches, so the operation is rescheduled.
const EXPIRED: &str = "calculated-failure-timeout";

/// Computes a digest in the form stored in the history.
pub fn digest_of(params: &Attrs) -> ParameterDigest {
    ParameterDigest::of(params.iter().map(|(name, value)| (name.as_str(), value.as_str())))
}

/// Parameters of fence devices that the fencer interprets itself.
fn is_fence_param(name: &str) -> bool {
    name == "provides" || name.starts_with("pcmk_") || name == "stonith-timeout"
}

const IGNORED_PARAMETERS: &[&str] =
    &["id", "crm_feature_set", "op-digest", "on_node", "on_node_uuid", "pcmk_external_ip"];

/// Removes the parameters that digests ignore. Of the meta attributes, only the timeout of a
/// recurring operation is kept.
pub(crate) fn filter(params: &mut Attrs, interval_ms: u32) {
    params.retain(|name, _| {
        if let Some(meta) = name.strip_prefix("CRM_meta_") {
            return meta == "timeout" && interval_ms != 0;
        }
        !IGNORED_PARAMETERS.contains(&name.as_str())
    });
}

impl Cluster {
    /// The XML escaping that this CIB's DC uses for digests.
    pub fn digest_escaping(&self) -> Escaping {
        Escaping::of_writer(&self.cib)
    }

    /// Whether this is a bundle connection whose address depends on where the container is placed.
    pub fn is_uname_connection(&self, rsc: RscIx) -> bool {
        self.rscs[rsc].is_connection
            && self.parent_is_bundle(rsc)
            && self.params(rsc, None).get("addr").is_some_and(|addr| addr == "#uname")
    }

    /// Returns all parameters of an operation, and whether it has instance attributes of its own.
    /// `host` is the node of the container, if the resource is a bundle connection.
    fn digest_params(
        &self,
        rsc: RscIx,
        node: NodeIx,
        host: Option<NodeIx>,
        task: &str,
        interval_ms: u32,
    ) -> (Attrs, bool) {
        let mut params = Attrs::new();
        if self.is_uname_connection(rsc)
            && let Some(host) = host
        {
            params.insert("addr".into(), self.nodes[host].name.clone());
        }
        for (name, value) in self.params(rsc, Some(node)).iter() {
            params.insert_new(name.clone(), value.clone());
        }
        let op = self.find_op(rsc, task, interval_ms, true);
        let mut extra = Attrs::new();
        if let Some(op) = &op {
            let input = RuleInput {
                node_attrs: Some(&self.nodes[node].attrs),
                agent: Some(self.agent(rsc)),
                op: Some((task, interval_ms)),
                ..self.rule_input()
            };
            unpack_blocks(op, "instance_attributes", None, &input, false, &mut extra);
        }
        let has_extra = !extra.is_empty();
        for (name, value) in extra {
            params.insert_new(name, value);
        }
        let meta = action_meta(self, rsc, Some(node), task, interval_ms, op.as_deref());
        for (name, value) in meta {
            let name = format!("CRM_meta_{}", name.as_str().replace('-', "_"));
            params.insert_new(name.into(), value);
        }
        (params, has_extra)
    }

    /// The parameters without the private ones.
    fn public_params(
        &self,
        rsc: RscIx,
        raw: &Attrs,
        filtered: &Attrs,
        history: Option<&Element>,
    ) -> Attrs {
        // Without a history entry, the CIB's feature set determines the digest format.
        let writer = FeatureSet::of(history.unwrap_or(&self.cib));
        let old_versions = !writer.is_some_and(FeatureSet::has_full_secure_digest);
        let mut params = if old_versions { raw.clone() } else { filtered.clone() };
        let list = match history {
            Some(history) => history.get("op-secure-params").unwrap_or(""),
            None => " passwd password user ",
        };
        let names: Vec<&str> = list.split_whitespace().collect();
        let stonith = self.rscs[rsc].fence_device;
        params.retain(|name, _| {
            let for_fencer = old_versions && stonith && is_fence_param(name);
            !for_fencer && !names.contains(&name.as_str())
        });
        if old_versions {
            params.remove("CRM_meta_timeout");
            filter(&mut params, 0);
        } else {
            params.remove("CRM_meta_timeout");
            filter(&mut params, 1);
        }
        params
    }

    /// Returns the parameters in each digest of an operation. `overrides` replace configured
    /// values. The lists of private and non-reloadable parameters come from the `history` entry.
    pub fn digest_report(
        &self,
        rsc: RscIx,
        node: NodeIx,
        (task, interval_ms): (&str, u32),
        overrides: &Attrs,
        history: Option<&Element>,
    ) -> DigestReport {
        let host = self.rscs[rsc].launcher.and_then(|launcher| self.current_node(launcher));
        let (mut raw, _) = self.digest_params(rsc, node, host, task, interval_ms);
        for (name, value) in overrides {
            raw.insert(name.clone(), value.clone());
        }
        let mut all = raw.clone();
        filter(&mut all, interval_ms);
        let private = self.public_params(rsc, &raw, &all, history);
        let restart = history.and_then(|h| h.get("op-force-restart")).map(|names| {
            let names: Vec<&str> = names.split_whitespace().collect();
            let mut kept = all.clone();
            kept.retain(|name, _| names.contains(&name.as_str()));
            kept
        });
        DigestReport { all, nonprivate: Some(private), nonreloadable: restart }
    }
}

impl Scheduler {
    /// Digests for an operation, compared with a history entry if given. The digest without private
    /// parameters is computed only with `want_secure`.
    pub(crate) fn digests(
        &mut self,
        rsc: RscIx,
        node: NodeIx,
        task: &str,
        interval_ms: u32,
        history: Option<&Element>,
        want_secure: bool,
    ) -> Digests {
        let expired = interval_ms > 0
            && history.is_some_and(|entry| self.deferred.must_reschedule(node, entry));
        let old_restart = match history {
            Some(_) if expired => Some(EXPIRED),
            Some(history) => history.get("op-restart-digest"),
            None => None,
        };
        let names = old_restart.map(|_| history.and_then(|h| h.get("op-force-restart")));
        let known = self.parameters(rsc, node, task, interval_ms, names);
        let secure = want_secure.then(|| self.secure_digest(rsc, &known.raw, &known.kept, history));
        let restart = known.restart.clone();
        // A non-recurring operation with instance attributes of its own cannot be reloaded, so any
        // change requires a restart.
        let needs_restart_on_change = interval_ms == 0 && known.has_op_params;
        let mut change = if needs_restart_on_change { Change::Restart } else { Change::Match };
        if let Some(history) = history {
            let old_all = history.get("op-digest");
            let needs_restart = restart
                .as_ref()
                .zip(old_restart)
                .is_some_and(|(restart, recorded)| !restart.matches(recorded));
            change = match old_all {
                _ if needs_restart => Change::Restart,
                None => Change::Unknown,
                Some(recorded) if known.all.matches(recorded) => Change::Match,
                Some(_) if needs_restart_on_change => change,
                Some(_) => Change::Mismatch,
            };
        }
        Digests { change, all: known.all.clone(), secure, restart }
    }

    /// Computes and caches the parameters of an operation on a node.
    ///
    /// The first history entry determines the restart digest: `restart` is `None` for no digest,
    /// `Some(None)` for all parameters, or a list of names. As a result, an expired failure does
    /// not cause a mismatch if a successful entry precedes it. This matches Pacemaker 2.1.5.
    fn parameters(
        &mut self,
        rsc: RscIx,
        node: NodeIx,
        task: &str,
        interval_ms: u32,
        restart: Option<Option<&str>>,
    ) -> Arc<Parameters> {
        let key = (rsc, node, task.into(), interval_ms);
        if let Some(known) = self.digest_cache.get(&key) {
            return known.clone();
        }
        let host = self.assignments.bundle_remote_host(&self.cluster, rsc);
        let (raw, has_op_params) = self.cluster.digest_params(rsc, node, host, task, interval_ms);
        let mut kept = raw.clone();
        filter(&mut kept, interval_ms);
        let all = digest_of(&kept);
        let restart = restart.map(|names| match names {
            Some(names) => {
                let names: Vec<&str> = names.split_whitespace().collect();
                let mut relevant = kept.clone();
                relevant.retain(|name, _| names.contains(&name.as_str()));
                digest_of(&relevant)
            }
            None => all.clone(),
        });
        let found = Arc::new(Parameters { raw, kept, has_op_params, all, restart });
        self.digest_cache.insert(key, found.clone());
        found
    }

    fn secure_digest(
        &self,
        rsc: RscIx,
        raw: &Attrs,
        filtered: &Attrs,
        history: Option<&Element>,
    ) -> ParameterDigest {
        digest_of(&self.cluster.public_params(rsc, raw, filtered, history))
    }

    /// Compares a history entry with the configuration of its own operation.
    pub(crate) fn compare_digests(
        &mut self,
        rsc: RscIx,
        node: NodeIx,
        history: &Element,
    ) -> Digests {
        let interval = Entry(history).interval_ms();
        let task = history.get("operation").unwrap_or("");
        let secure = self.sanitized;
        // Pacemaker also evaluates the rules without a node here. That can reach a date expression
        // which the node's attributes made irrelevant.
        self.cluster.evaluate_param_rules(rsc, None);
        self.digests(rsc, node, task, interval, Some(history), secure)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_parameters_have_a_well_known_digest() {
        let none = digest_of(&Attrs::new());
        assert_eq!(none.escaped(Escaping::New), "f2317cad3d54cec5d7d7aa7d0bf35cf8");
    }

    /// In each pair, the first digest was recorded by Pacemaker 2.1.5 and the second by 3.0.0. A
    /// mismatch would restart resources whose agent cannot reload.
    #[test]
    fn parameters_that_are_escaped_differently_have_not_changed() {
        let plan = |value: &str, digest: &str| {
            let text = format!(
                r#"<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0" have-quorum="1" dc-uuid="1"><configuration><crm_config><cluster_property_set id="o"><nvpair id="f" name="stonith-enabled" value="false"/></cluster_property_set></crm_config><nodes><node id="1" uname="n1"/></nodes><resources><primitive id="D" class="ocf" provider="pacemaker" type="Dummy"><instance_attributes id="i"><nvpair id="v" name="fake" value="{value}"/></instance_attributes></primitive></resources><constraints/></configuration><status><node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="1"><lrm_resources><lrm_resource id="D" type="Dummy" class="ocf" provider="pacemaker"><lrm_rsc_op id="D_last_0" operation_key="D_start_0" operation="start" crm_feature_set="3.16.1" transition-key="7:11:0:e09745b1-4201-4c37-9258-649c69ad1827" transition-magic="0:0;7:11:0:e09745b1-4201-4c37-9258-649c69ad1827" on_node="n1" call-id="2" rc-code="0" op-status="0" interval="0" last-rc-change="1" op-digest="{digest}"/></lrm_resource></lrm_resources></lrm></node_state></status></cib>"#
            );
            let cib = Arc::new(xml::parse(&text).unwrap());
            let input = crate::Input { now: 1_800_000_000, ..crate::Input::default() };
            let options = crate::PlanOptions { input, ..crate::PlanOptions::default() };
            let plan = crate::schedule(&cib, options);
            plan.summary.iter().map(|line| format!("{line:?}")).collect::<Vec<_>>()
        };
        for (value, digests) in [
            ("it's", ["4e9bbf1c872f78a4ddd6a0f9c00a7766", "c1b4c5023554bec42ca6ffd39399bcef"]),
            ("a&#9;b", ["fda5bac64f68fe6f6a83c9311a81bc80", "20b88504bf5dae4eeeee7ddc5b3655c0"]),
        ] {
            for digest in digests {
                assert_eq!(plan(value, digest), [""; 0], "{value} {digest}");
            }
            assert_eq!(plan("else", digests[0]).len(), 1);
        }
    }

    /// The names in the digests of a monitor: all, the public ones, and those that need a restart.
    fn names(rsc: &str, feature_set: &str, history: Option<&Element>) -> [String; 3] {
        let primitive = |id: &str, agent: &str| {
            let pairs = ["ip", "password", "pcmk_delay_max", "provides", "stonith-timeout", "user"]
                .map(|name| format!("<nvpair id='{id}-{name}' name='{name}' value='1'/>"));
            format!(
                "<primitive id='{id}' {agent}><instance_attributes id='{id}-i'>{}\
                 </instance_attributes><operations><op id='{id}-o' name='monitor' interval='10s'/>\
                 </operations></primitive>",
                pairs.concat()
            )
        };
        let text = format!(
            "<cib crm_feature_set='{feature_set}'><configuration><nodes><node id='1' uname='n1'/>\
             </nodes><resources>{}{}</resources></configuration><status/></cib>",
            primitive("service", "class='ocf' provider='pacemaker' type='Dummy'"),
            primitive("device", "class='stonith' type='fence_dummy'"),
        );
        let state = crate::status(&Arc::new(xml::parse(&text).unwrap()), crate::Input::default());
        let (rsc, node) = (state.find_resource(rsc).unwrap(), state.node_by_name("n1").unwrap());
        let report = state.digest_report(rsc, node, ("monitor", 10_000), &Attrs::new(), history);
        [Some(report.all), report.nonprivate, report.nonreloadable].map(|params| {
            let params = params.unwrap_or_default();
            Vec::from_iter(params.iter().map(|(name, _)| name.as_str())).join(" ")
        })
    }

    #[test]
    fn only_old_digests_of_fence_devices_lack_the_fencers_parameters() {
        let all = "CRM_meta_timeout ip password pcmk_delay_max provides stonith-timeout user";
        let public = "ip pcmk_delay_max provides stonith-timeout";
        for (rsc, feature_set, public) in [
            ("service", "3.15.0", public),
            ("service", "3.16.0", public),
            ("device", "3.15.0", "ip"),
            ("device", "3.16.0", public),
        ] {
            assert_eq!(names(rsc, feature_set, None), [all, public, ""], "{rsc} {feature_set}");
        }
    }

    #[test]
    fn a_history_entry_determines_the_format_and_the_lists() {
        let entry = Element::new("lrm_rsc_op")
            .with("crm_feature_set", "3.15.0")
            .with("op-secure-params", " ip ")
            .with("op-force-restart", " ip user ");
        assert_eq!(names("device", "3.16.0", Some(&entry))[1..], ["password user", "ip user"]);
    }
}
