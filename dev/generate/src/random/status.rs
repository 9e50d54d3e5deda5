//! Generates the status section of a random cluster: the state of each node, and where each
//! resource runs.

use xml::Element;

use super::history::History;
use super::{Generator, NOW, Pairs, pair};
use crate::parts;
use scheduler::Cluster;
use scheduler::ids::{NodeIx, RscIx};
use scheduler::model::{Role, Variant};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Membership {
    Online,
    Offline,
    /// It left without shutting down, so it is unclean.
    Lost,
    Pending,
    /// It has no `node_state`.
    Unseen,
}

/// Where resources run, while that is being decided.
struct Layout<'c> {
    cluster: &'c Cluster,
    /// Cluster nodes that have a history.
    members: Vec<NodeIx>,
    /// `members`, and the remote and guest nodes that are connected.
    hosts: Vec<NodeIx>,
    histories: Vec<History>,
}

impl Layout<'_> {
    fn hosts_for(&self, rsc: RscIx) -> Vec<NodeIx> {
        let is_special = self
            .cluster
            .any_in(rsc, &|r| r.fence_device || r.is_connection || !r.launched.is_empty());
        if is_special { self.members.clone() } else { self.hosts.clone() }
    }

    fn add(&mut self, rsc: RscIx, node: NodeIx, role: Role) {
        let name = self.cluster.printable_id(rsc).to_owned();
        if !self.histories.iter().any(|known| known.node == node && known.name == name) {
            self.histories.push(History::new(rsc, node, name, role));
        }
    }
}

impl Generator<'_, '_> {
    pub(super) fn status(&mut self, cluster: &Cluster) -> Element {
        let mut states = Vec::new();
        for node in cluster.nodes.ids().filter(|node| !cluster.is_remote_kind(*node)) {
            states.push((
                node,
                if states.is_empty() { Membership::Online } else { self.membership() },
            ));
        }
        let has_history = |state| matches!(state, Membership::Online | Membership::Lost);
        let mut members: Vec<NodeIx> =
            states.iter().filter(|(_, state)| has_history(*state)).map(|(node, _)| *node).collect();
        if members.len() > 1 && self.has("new-node") {
            members.pop();
        }
        let mut layout = Layout { cluster, hosts: members.clone(), members, histories: Vec::new() };
        let mut nodes = Vec::new();
        if !self.has("fresh") {
            self.lay_out(&mut layout);
            for node in cluster.nodes.ids().filter(|node| cluster.is_remote_kind(*node)) {
                nodes.push((node, self.remote_state(&layout, node)));
            }
        }
        for (node, state) in states.into_iter().filter(|(_, state)| *state != Membership::Unseen) {
            nodes.push((node, self.member_state(cluster, node, state)));
        }
        let mut histories = layout.histories;
        self.write_histories(cluster, &mut histories);
        self.shuffle(&mut nodes);
        let mut status = Element::new("status");
        for (node, mut state) in nodes {
            let own: Vec<&History> =
                histories.iter().filter(|history| history.node == node).collect();
            let id = &cluster.nodes[node].id;
            let mut attributes = self.transient_attributes(cluster, (node, &state), &histories);
            attributes.extend(own.iter().flat_map(|history| history.fail_counts.clone()));
            if !own.is_empty() || state.get("join") == Some("member") {
                let block = self.block("instance_attributes", attributes);
                state.push(Element::new("transient_attributes").with("id", id).with_child(block));
                let list = self.lrm_resources(cluster, node, &own);
                state.push(Element::new("lrm").with("id", id).with_child(list));
            }
            status.push(state);
        }
        if self.has("ticket") {
            status.push(self.ticket_states());
        }
        status
    }

    fn membership(&mut self) -> Membership {
        let others = [
            ("offline", Membership::Offline),
            ("unclean", Membership::Lost),
            ("pending-node", Membership::Pending),
            ("unseen", Membership::Unseen),
        ];
        let found = others.into_iter().find(|(feature, _)| self.uses(feature, 35));
        found.map_or(Membership::Online, |(_, state)| state)
    }

    fn member_state(&mut self, cluster: &Cluster, node: NodeIx, state: Membership) -> Element {
        let since = (NOW - self.dice.pick(&[30, 3000, 90_000])).to_string();
        let [yes, online, no, offline] = if self.percent(50) {
            [&since, &since, "0", "0"]
        } else {
            ["true", "online", "false", "offline"]
        };
        let values = match state {
            Membership::Online if self.uses("shutdown", 10) => [yes, online, "member", "down"],
            Membership::Online => [yes, online, "member", "member"],
            Membership::Lost if self.percent(20) => [yes, offline, "member", "member"],
            Membership::Lost => [no, offline, self.word("member down"), "member"],
            Membership::Pending if self.percent(50) => [yes, offline, "down", "down"],
            Membership::Pending => {
                [yes, online, self.word("pending down"), self.word("member down")]
            }
            Membership::Offline | Membership::Unseen => [no, offline, "down", "down"],
        };
        let n = &cluster.nodes[node];
        parts::node_state(&n.id, &n.name, values)
    }

    fn remote_state(&mut self, layout: &Layout<'_>, node: NodeIx) -> Element {
        let n = &layout.cluster.nodes[node];
        let is_connected = layout
            .histories
            .iter()
            .any(|it| Some(it.rsc) == n.connection && it.role > Role::Stopped);
        let mut state = Element::new("node_state")
            .with("id", &n.id)
            .with("uname", &n.name)
            .with("remote_node", "true")
            .with("in_ccm", is_connected.to_string());
        if self.percent(50) {
            state.set("node_fenced", if !is_connected && self.percent(40) { "1" } else { "0" });
        }
        state
    }

    fn transient_attributes(
        &mut self,
        cluster: &Cluster,
        (node, state): (NodeIx, &Element),
        histories: &[History],
    ) -> Pairs {
        let mut pairs = self.settings(&[
            ("node-attrs", 50, "pingd", "0 100 200"),
            ("health", 40, "#health-smart", "red yellow green 11 -51"),
            ("standby", 20, "standby", "on"),
        ]);
        if !cluster.is_remote_kind(node) {
            pairs.extend(self.settings(&[("terminate", 25, "terminate", "true 1 1779999000")]));
            let is_leaving =
                state.get("join") == Some("member") && state.get("expected") == Some("down");
            if is_leaving || self.uses("shutdown", 20) || self.uses("shutdown-lock", 15) {
                pairs.push(pair("shutdown", NOW - 150));
            }
        }
        for history in
            histories.iter().filter(|it| it.role > Role::Stopped && cluster.rscs[it.rsc].promotable)
        {
            let r = &cluster.rscs[history.rsc];
            let container = cluster
                .guest_launcher(history.node)
                .filter(|_| r.meta.contains_key("container-attribute-target"));
            let host =
                histories.iter().find(|it| Some(it.rsc) == container && it.role > Role::Stopped);
            // In a group, only the first member gets a promotion score.
            let is_follower = r.parent.is_some_and(|up| {
                cluster.rscs[up].variant == Variant::Group
                    && cluster.rscs[up].children[0] != history.rsc
            });
            let name = format!("master-{}", cluster.printable_id(history.rsc));
            if host.unwrap_or(history).node == node
                && !is_follower
                && pairs.iter().all(|(known, _)| *known != name)
                && self.percent(80)
            {
                pairs.push(pair(name, self.word("10 10 10 10 5 5 5 100 1000 15 -1 -INFINITY")));
            }
        }
        pairs
    }

    fn ticket_states(&mut self) -> Element {
        let mut tickets = Element::new("tickets");
        for id in ["A", "B"] {
            if self.percent(80) {
                let mut state = Element::new("ticket_state").with("id", id);
                state.set("granted", self.percent(70).to_string());
                state.set("last-granted", (NOW - 4000).to_string());
                state.set("standby", self.percent(15).to_string());
                tickets.push(state);
            }
        }
        tickets
    }

    /// Chooses where each resource runs, starting with the connections of remote and guest nodes.
    fn lay_out(&mut self, layout: &mut Layout<'_>) {
        let cluster = layout.cluster;
        for node in cluster.nodes.ids().filter(|node| !cluster.is_bundle_node(*node)) {
            let Some(connection) = cluster.nodes[node].connection else { continue };
            let host = self.dice.pick(&layout.members);
            if self.percent(85) {
                for rsc in cluster.guest_launcher(node).into_iter().chain([connection]) {
                    layout.add(rsc, host, Role::Started);
                }
                layout.hosts.push(node);
            }
        }
        for rsc in cluster.top.iter().copied() {
            let r = &cluster.rscs[rsc];
            match r.variant {
                Variant::Clone => self.lay_out_clone(layout, rsc),
                Variant::Bundle => self.lay_out_bundle(layout, rsc),
                _ if r.is_connection || !r.launched.is_empty() => {}
                _ => {
                    for _ in 0..usize::from(self.percent(82))
                        + usize::from(self.uses("multiple-active", 25))
                    {
                        let node = self.dice.pick(&layout.hosts_for(rsc));
                        self.start(layout, rsc, node, Role::Started);
                    }
                }
            }
            for leaf in cluster.leaves(rsc) {
                if self.wildly(10) {
                    let node = self.dice.pick(&cluster.nodes.ids().collect::<Vec<_>>());
                    layout.add(leaf, node, self.dice.pick(&[Role::Started, Role::Promoted]));
                }
            }
            self.add_stopped(layout, rsc);
        }
    }

    /// Marks a primitive, or the first members of a group, as active.
    fn start(&mut self, layout: &mut Layout<'_>, rsc: RscIx, node: NodeIx, role: Role) {
        for leaf in layout.cluster.leaves(rsc) {
            layout.add(leaf, node, role);
            if self.percent(8) {
                break;
            }
        }
    }

    fn instance_role(&mut self, clone: &scheduler::model::Resource, at: usize) -> Role {
        let is_within = i32::try_from(at).is_ok_and(|at| at < clone.clone.promoted_max);
        match clone.promotable {
            true if self.percent(if is_within { 80 } else { 5 }) => Role::Promoted,
            true => Role::Unpromoted,
            false => Role::Started,
        }
    }

    fn lay_out_clone(&mut self, layout: &mut Layout<'_>, clone: RscIx) {
        let r = &layout.cluster.rscs[clone];
        let mut hosts = layout.hosts_for(clone);
        self.shuffle(&mut hosts);
        let (has_numbers, first) = (self.percent(12), layout.histories.len());
        if r.unique {
            for instance in r.children.iter() {
                if self.percent(80) {
                    let node = self.dice.pick(&hosts);
                    self.start(layout, *instance, node, Role::Started);
                }
            }
            return;
        }
        hosts.truncate(r.children.len() + usize::from(self.percent(20)));
        for (at, node) in hosts.into_iter().enumerate() {
            if self.percent(82) {
                let role = self.instance_role(r, at);
                self.start(layout, r.children[0], node, role);
            }
        }
        for history in layout.histories[first..].iter_mut().filter(|_| has_numbers) {
            history.number = layout.hosts.iter().position(|node| *node == history.node);
        }
    }

    fn lay_out_bundle(&mut self, layout: &mut Layout<'_>, bundle: RscIx) {
        let cluster = layout.cluster;
        let data = &cluster.rscs[bundle].bundle;
        let mut hosts = layout.members.repeat(usize::try_from(data.replicas_per_host).unwrap_or(1));
        self.shuffle(&mut hosts);
        for (at, (replica, host)) in data.replicas.iter().zip(hosts).enumerate() {
            if !self.percent(85) {
                continue;
            }
            layout.add(replica.container, host, Role::Started);
            if let Some(ip) = replica.ip.filter(|_| self.percent(95)) {
                layout.add(ip, host, Role::Started);
            }
            let (Some(remote), Some(child), Some(node), Some(inner)) =
                (replica.remote, replica.child, replica.node, data.inner)
            else {
                continue;
            };
            if self.percent(94) {
                layout.add(remote, host, Role::Started);
                let role = self.instance_role(&cluster.rscs[inner], at);
                layout.add(child, node, if self.percent(90) { role } else { Role::Stopped });
            }
        }
    }

    /// Records the resource as stopped on the nodes where it does not run.
    fn add_stopped(&mut self, layout: &mut Layout<'_>, rsc: RscIx) {
        let cluster = layout.cluster;
        let is_bundle = cluster.rscs[rsc].variant == Variant::Bundle;
        let hosts = if is_bundle { layout.members.clone() } else { layout.hosts_for(rsc) };
        for leaf in cluster.leaves(rsc) {
            let r = &cluster.rscs[leaf];
            let is_repeated = !r.unique && r.clone_number.as_deref() != Some("0");
            if is_repeated || (is_bundle && r.parent != Some(rsc)) {
                continue;
            }
            for node in &hosts {
                let is_unprobed =
                    self.uses("unprobed", 30) || (r.is_connection && is_bundle && self.percent(25));
                if !is_unprobed {
                    layout.add(leaf, *node, Role::Stopped);
                }
            }
        }
    }
}
