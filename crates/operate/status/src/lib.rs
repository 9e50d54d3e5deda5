//! Renders the cluster status as [`text`], XML ([`xml_view`]) or [`html`].
//!
//! A [`View`] holds the state and [`Show`] the display options. This crate neither queries daemons
//! nor prints: the crate `admin` collects the state, and the caller prints the result.
//!
//! Source: `spec/cli-pacemaker.md` §6.

use std::collections::BTreeMap;
use std::sync::Arc;

use pacemaker_client::retry_delay::Notice;
use scheduler::constraints::Ticket;
use scheduler::ids::{NodeIx, RscIx};
use scheduler::model::{Message, NodeKind, Variant};
use scheduler::status_text::Style;
use scheduler::text::{base_id, parse_op_key};
use scheduler::{ClusterState, Input};
use xml::Element;

pub mod alerts;
pub mod clock;
pub mod coverage;
pub mod document;
pub mod facts;
mod fencing;
pub mod html;
pub mod incident;
pub mod jobs;
pub mod last_test;
pub mod messages;
pub mod model;
mod one_line;
pub mod partition;
pub mod problems;
pub mod readiness;
pub mod readings;
pub mod resources;
pub mod secrets;
pub mod sections;
pub mod text;
pub mod tickets;
pub mod wording;
pub mod xml_resources;
pub mod xml_view;

pub use fencing::{FenceEvent, FenceState};
pub use one_line::OneLine;
pub use sections::Sections;
pub use wording::Wording;

/// Display options.
#[derive(Clone, Debug)]
pub struct Show {
    pub sections: Sections,
    /// Include inactive resources.
    pub inactive: bool,
    /// Group resources by node.
    pub by_node: bool,
    /// Show only resource counts per agent.
    pub brief: bool,
    /// Show node ids, individual clone instances and technical details.
    pub detail: bool,
    /// Show resource descriptions.
    pub description: bool,
    /// Show the timing of operations.
    pub timing: bool,
    /// Show pending operations.
    pub pending: bool,
    /// The fencing history to show (`crm_mon --fence-history`). 0: none. 1: pending events, and the
    /// newest failure for each action, target and requester. 2 and 3: all events.
    pub fence_level: u8,
    /// Show only bans whose id has this prefix.
    pub ban_prefix: String,
    /// The node filter: the names of the nodes to show. `None` selects all.
    pub only_nodes: Option<Vec<String>>,
    /// The resource filter: the ids of the resources to show. `None` selects all.
    pub only_resources: Option<Vec<String>>,
}

impl Default for Show {
    fn default() -> Show {
        Show {
            sections: Sections::DEFAULT,
            inactive: false,
            by_node: false,
            brief: false,
            detail: false,
            description: false,
            timing: false,
            pending: true,
            fence_level: 1,
            ban_prefix: String::new(),
            only_nodes: None,
            only_resources: None,
        }
    }
}

impl Show {
    /// The default for XML output.
    pub fn everything() -> Show {
        Show {
            sections: Sections::ALL,
            inactive: true,
            timing: true,
            fence_level: 3,
            ..Show::default()
        }
    }
}

/// State that comes from running daemons rather than the CIB.
#[derive(Clone, Debug)]
pub struct Live {
    /// The state of pacemakerd: a description for text output, and a keyword for XML output.
    pub pacemakerd: Option<(String, String)>,
    /// The local node's name.
    pub node: Option<String>,
    /// The fencing history, or an error message.
    pub fencing: Result<Vec<FenceEvent>, String>,
    /// Set while the DC is delaying retries of an action.
    pub retry_notice: Option<Notice>,
    /// The exit reason of that action, if it is a clone's `notify` action. The CIB does not record
    /// the exit reasons of notifications.
    pub retry_reason: Option<String>,
}

impl View {
    /// Describes the action whose retries the DC is delaying, with the reason if it keeps failing.
    pub fn retry_delay_text(&self) -> Option<String> {
        let live = self.live.as_ref()?;
        let notice = live.retry_notice.as_ref()?;
        let next = match notice.until.saturating_sub(self.now) {
            left if left > 0 => format!("next try in {left}s"),
            _ => "being tried again".to_owned(),
        };
        let exit_reason =
            || live.retry_reason.clone().or_else(|| self.exit_reason(&notice.key, &notice.node));
        let reason = match notice.fails.then(exit_reason) {
            None => String::new(),
            Some(Some(reason)) => format!("; last exit reason: {reason}"),
            Some(None) => format!("; for the reason, run `crm history log {}`", notice.node),
        };
        Some(format!("{}; {next}{reason}", notice.description()))
    }

    /// The latest exit reason recorded on `node` for the resource of an operation key.
    fn exit_reason(&self, key: &str, node: &str) -> Option<String> {
        let resource = base_id(parse_op_key(key)?.0);
        let failures = self.failures(&Show::everything()).into_iter().filter(|failure| {
            failure.node == node && base_id(&failure.rsc) == resource && !failure.reason.is_empty()
        });
        failures.max_by_key(|failure| failure.last_rc_change).map(|failure| failure.reason)
    }
}

/// A cluster state, ready for display.
pub struct View {
    /// The CIB as unpacked by the scheduler.
    pub sched: ClusterState,
    pub cib: Arc<Element>,
    /// The time at which rules and timeouts are evaluated, in seconds since 1970.
    pub now: i64,
    /// `None` if the daemons were not queried, as for a CIB from a file.
    pub live: Option<Live>,
    /// Empty unless the caller has read it from the cluster.
    pub readiness: Arc<readiness::Readiness>,
}

impl View {
    pub fn new(cib: Element, now: i64, live: Option<Live>) -> View {
        let cib = Arc::new(cib);
        let sched = scheduler::status(&cib, View::input(&cib, now, live.is_some()));
        View { sched, cib, now, live, readiness: Arc::default() }
    }

    fn input(cib: &Element, now: i64, is_live: bool) -> Input {
        let input = Input { now, local_offset: clock::local_offset(now), ..Input::default() };
        if is_live { input.in_cluster(cib) } else { input }
    }

    /// The tickets to show, by id. A ticket that a constraint names but that has no `ticket_state`
    /// is shown as revoked.
    fn tickets(&self) -> BTreeMap<String, Ticket> {
        let ids = tickets::without_state(&self.cib).into_iter();
        let revoked = ids.map(|state| (state.id().unwrap_or("").to_owned(), Ticket::default()));
        let known = self.sched.tickets.iter().map(|(id, ticket)| (id.to_string(), ticket.clone()));
        revoked.chain(known).collect()
    }

    /// The wording that matches the CIB's feature set.
    pub fn wording(&self) -> Wording {
        Wording::of(&self.cib)
    }

    /// The scheduler's messages, in the wording that matches the CIB.
    pub fn messages(&self) -> Vec<Message> {
        match self.wording() {
            Wording::Pacemaker2 => self.sched.messages.clone(),
            Wording::Newest => messages::in_newest_wording(
                &self.sched.messages,
                self.live.as_ref().and(cib::FeatureSet::of(&self.cib)),
            ),
        }
    }

    /// The formatting options for resource lines.
    pub fn style(&self, show: &Show) -> Style {
        Style {
            inactive: show.inactive,
            pending: show.pending,
            v3: self.wording() == Wording::Newest,
            detail: show.detail,
            description: show.description || show.detail,
            old_role_names: base::distribution::Distribution::current().has_old_role_names(),
        }
    }

    /// Expands a node name or tag to node names.
    pub fn nodes_of(&self, word: &str) -> Vec<String> {
        if self.sched.node_by_name(word).is_some() {
            return vec![word.to_owned()];
        }
        self.tagged(word)
            .into_iter()
            .map(|id| {
                let by_id = self.sched.nodes.iter().find(|node| node.id == id);
                by_id.map_or(id.clone(), |node| node.name.to_string())
            })
            .collect()
    }

    /// Expands a resource id or tag to resource ids.
    pub fn resources_of(&self, word: &str) -> Vec<String> {
        let tagged = self.tagged(word);
        if tagged.is_empty() { vec![word.to_owned()] } else { tagged }
    }

    fn tagged(&self, word: &str) -> Vec<String> {
        self.sched
            .tags
            .get(word)
            .map(|ids| ids.iter().map(ToString::to_string).collect())
            .unwrap_or_default()
    }

    pub fn is_node_selected(&self, show: &Show, node: NodeIx) -> bool {
        let name = &self.sched.nodes[node].name;
        show.only_nodes
            .as_ref()
            .is_none_or(|only| only.iter().any(|wanted| wanted == name.as_str()))
    }

    /// Whether the resource filter names this resource, with or without its instance number.
    pub fn names_resource(&self, show: &Show, rsc: RscIx) -> bool {
        let Some(only) = &show.only_resources else { return true };
        let r = &self.sched.rscs[rsc];
        let base = r.xml.id().unwrap_or("");
        only.iter().any(|wanted| wanted == r.id.as_str() || wanted == base)
    }

    /// Whether the resource filter names this resource, an ancestor or a descendant.
    pub fn is_resource_selected(&self, show: &Show, rsc: RscIx) -> bool {
        if show.only_resources.is_none() {
            return true;
        }
        if self.sched.tree(rsc).into_iter().any(|below| self.names_resource(show, below)) {
            return true;
        }
        if self.sched.rscs[rsc].variant == Variant::Bundle {
            let replicas = &self.sched.rscs[rsc].bundle.replicas;
            if replicas
                .iter()
                .any(|replica| replica_members(replica).any(|m| self.names_resource(show, m)))
            {
                return true;
            }
        }
        self.has_selected_ancestor(show, rsc)
    }

    /// Whether the resource filter names an ancestor of this resource.
    fn has_selected_ancestor(&self, show: &Show, rsc: RscIx) -> bool {
        let mut above = self.sched.rscs[rsc].parent;
        while let Some(parent) = above {
            if self.names_resource(show, parent) {
                return true;
            }
            above = self.sched.rscs[parent].parent;
        }
        false
    }

    /// The host of a guest node.
    pub fn host_of(&self, node: NodeIx) -> Option<NodeIx> {
        let launcher = self.sched.guest_launcher(node)?;
        self.sched.current_node(launcher)
    }

    /// A node's display name. `detail` adds its id and, for a guest node, its host.
    pub fn node_name(&self, node: NodeIx, detail: bool) -> String {
        let n = &self.sched.nodes[node];
        let mut text = n.name.to_string();
        if !detail {
            return text;
        }
        if self.sched.is_guest(node) {
            text.push('@');
            if let Some(host) = self.host_of(node) {
                text.push_str(&self.sched.nodes[host].name);
            }
        } else if n.id != n.name && !n.id.is_empty() {
            text.push_str(&format!(" ({})", n.id));
        }
        text
    }

    /// Whether a node has fully joined the cluster. Its CIB manager starts responding much earlier.
    pub fn has_joined(&self, node: &str) -> bool {
        let found = self.sched.node_by_name(node).map(|node| &self.sched.nodes[node]);
        found.is_some_and(|node| node.online && !node.pending)
    }

    /// Whether a node was lost and is not confirmed to be down.
    pub fn is_unclean(&self, node: &str) -> bool {
        self.sched.node_by_name(node).is_some_and(|node| self.sched.nodes[node].unclean)
    }

    /// The number of nodes that have fully joined.
    pub fn count_online(&self) -> usize {
        self.sched.nodes.iter().filter(|node| node.online && !node.pending).count()
    }

    /// The feature set that an online cluster node announced, or `<3.15.1` if it announced none.
    pub fn feature_set(&self, node: NodeIx) -> Option<&str> {
        let n = &self.sched.nodes[node];
        if !n.online || n.kind != NodeKind::Cluster {
            return None;
        }
        Some(n.attrs.get("#feature-set").map_or("<3.15.1", |text| text.as_str()))
    }
}

/// The resources of a bundle replica, in display order.
pub fn replica_members(replica: &scheduler::model::Replica) -> impl Iterator<Item = RscIx> {
    [replica.ip, replica.child, Some(replica.container), replica.remote].into_iter().flatten()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_has_joined_once_it_is_online() {
        let status = |is_there: bool, join: &str| {
            let crmd = if is_there { "online" } else { "offline" };
            let text = format!(
                "<cib validate-with='pacemaker-3.9' crm_feature_set='3.16.1' have-quorum='1'>\
                 <configuration><crm_config/><nodes><node id='1' uname='a'/><node id='2' uname='b'/>\
                 </nodes><resources/><constraints/></configuration><status>\
                 <node_state id='1' uname='a' in_ccm='true' crmd='online' join='member' \
                 expected='member'/><node_state id='2' uname='b' in_ccm='{is_there}' crmd='{crmd}' \
                 join='{join}' expected='member'/></status></cib>"
            );
            View::new(xml::parse(&text).unwrap(), 1_700_000_000, None)
        };
        assert!(status(true, "member").has_joined("b"));
        assert!(!status(false, "down").has_joined("b"));
        assert!(!status(true, "down").has_joined("b"));
        assert!(!status(true, "member").has_joined("c"));
        assert_eq!(status(true, "member").count_online(), 2);
        assert_eq!(status(false, "down").count_online(), 1);
        assert!(status(false, "member").is_unclean("b") && !status(false, "down").is_unclean("a"));
    }

    #[test]
    fn a_delayed_retry_shows_the_exit_reason_or_where_to_find_it() {
        let cib = xml::parse(
            "<cib validate-with='pacemaker-3.9' have-quorum='1'><configuration><crm_config/>\
             <nodes><node id='1' uname='n1'/></nodes><resources><primitive id='db' class='ocf' \
             provider='heartbeat' type='pgsql'/></resources><constraints/></configuration><status>\
             <node_state id='1' uname='n1' in_ccm='true' crmd='online' join='member' \
             expected='member'><lrm id='1'><lrm_resources><lrm_resource id='db' class='ocf' \
             provider='heartbeat' type='pgsql'><lrm_rsc_op id='db_last_failure_0' \
             operation_key='db_start_0' operation='start' transition-key='1:1:0:x' call-id='1' \
             rc-code='1' op-status='0' interval='0' exit-reason='no pgdata'/></lrm_resource>\
             </lrm_resources></lrm></node_state></status></cib>",
        )
        .unwrap();
        // A notice is: end of the delay, delay, number of runs, whether it fails, node, key.
        for (notice, reason, end) in [
            ("108 8 5 1 n1 db_start_0", None, "; last exit reason: no pgdata"),
            ("108 8 5 1 n1 db:0_pre_notify_demote_0", None, "; last exit reason: no pgdata"),
            (
                "108 8 5 1 n2 db:0_pre_notify_demote_0",
                Some("no file"),
                "; last exit reason: no file",
            ),
            ("108 8 5 1 n2 db_start_0", None, "`crm history log n2`"),
            ("108 8 5 0 n1 db_start_0", None, "; next try in 8s"),
        ] {
            let repeated = Notice::parse(notice);
            let live = Live {
                pacemakerd: None,
                node: None,
                fencing: Ok(Vec::new()),
                retry_notice: repeated,
                retry_reason: reason.map(str::to_owned),
            };
            let text = View::new(cib.clone(), 100, Some(live)).retry_delay_text().unwrap();
            assert!(text.ends_with(end), "{text}");
        }
    }
}
