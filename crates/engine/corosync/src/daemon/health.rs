//! Drives the [`health::Monitor`], and publishes what happens in the ring: in the log and in the
//! journal of events.

use base::{NodeId, Time};
use events::{Draft, EventData, NodeState};
use health::Verdict;

use super::event_loop::Daemon;
use super::status;
use crate::health::{Host, check};

impl Daemon {
    pub(super) fn check_health(&mut self, now: Time) {
        if now < self.monitor.next_deadline() {
            return;
        }
        if self.disk.has_failed() {
            self.exit = Some(status::RING_ID);
            self.exit_reason = Some(format!(
                "Cannot store the ring id in {}. Check that it is writable and has free space",
                self.state_dir.display()
            ));
        }
        self.record_obstacles(now);
        let feeds_watchdog = self.watchdog.is_open();
        self.reporter.check(now, &self.engine, &mut self.srp, &self.transport, feeds_watchdog);
        let host =
            Host { acts: self.config.timing.exclude_sick_nodes, disk_hangs: self.disk.hangs(now) };
        let links = self.transport.knet().map(|knet| knet.core());
        if let Some(before) =
            check(now, &mut self.monitor, &mut self.engine, &mut self.srp, links, host)
        {
            self.record_verdicts(&before);
        }
    }

    pub(super) fn on_death_report(&mut self, now: Time, report: &[u8]) {
        let ring = self.srp.ring_id();
        if let Some(node) = self.reporter.core.handle_packet(now, &mut self.srp, report) {
            let name = self.name_of(node);
            let text = format!("corosync on {name} has died, as its host reports.");
            base::warning!(sub: "TOTEM", "{text} Forming a new configuration.");
            // That host may be fenced before its own record reaches the disk.
            let daemon = "corosync".into();
            let data = EventData::DaemonEnded { daemon, signal: None, status: None, result: None };
            let draft = Draft::new(data).shared(format!("engine {name}"), ring.to_string());
            self.record(draft.on(name).with_text(text));
            self.pump(now);
        }
    }

    fn record_obstacles(&mut self, now: Time) {
        for obstacle in self.obstacles.check(now, &self.config, &self.transport, &mut self.engine) {
            let obstacle = obstacle.named(|id| self.name_of(NodeId(id)));
            let text = obstacle.sentence(&self.name_of(self.config.node_id));
            base::warning!(sub: "HEALTH", "{text}");
            let data =
                EventData::Obstacle { peer: obstacle.node, cause: obstacle.cause.name().into() };
            self.record(Draft::new(data).with_text(text));
        }
    }

    fn record_verdicts(&self, before: &[Verdict]) {
        let named = |all: &[Verdict]| -> Vec<Verdict<String>> {
            all.iter().map(|it| it.named(|id| self.name_of(NodeId(id)))).collect()
        };
        let (old, new) = (named(before), named(self.monitor.verdicts()));
        for verdict in &new {
            let stage = |it: &Verdict<String>| (it.id(), it.is_urgent(), it.state);
            if old.iter().all(|it| stage(it) != stage(verdict)) {
                self.announce(verdict);
            }
        }
        for verdict in old.iter().filter(|it| new.iter().all(|other| other.id() != it.id())) {
            let (problem, subject) = (verdict.id(), verdict.place.node.clone());
            base::notice!(sub: "HEALTH", "The problem {problem} has ended");
            self.record(Draft::new(EventData::ProblemOver { problem, subject, lasted_s: None }));
        }
    }

    fn announce(&self, verdict: &Verdict<String>) {
        let text = [Some(verdict.sentence()), verdict.consequence()].into_iter().flatten();
        let text = Vec::from_iter(text).join(" ");
        base::warning!(sub: "HEALTH", "{text}");
        let data = EventData::Problem {
            problem: verdict.id(),
            problem_kind: verdict.symptom.kind().into(),
            level: if verdict.is_urgent() { "act" } else { "watch" }.into(),
            subject: verdict.place.node.clone(),
            says: None,
        };
        self.record(Draft::new(data).with_text(text));
    }

    /// The name in the node list, or else the id.
    fn name_of(&self, node: NodeId) -> String {
        let map = self.engine.map();
        let mut entries =
            map.iter("nodelist.node.").filter_map(|(key, _)| key.strip_suffix("nodeid"));
        let entry = entries.find(|it| map.get_u32(&format!("{it}nodeid")) == Some(node.0));
        entry
            .and_then(|it| map.get_text(&format!("{it}name")))
            .unwrap_or_else(|| node.0.to_string())
    }

    /// Adds an event to the journal. Does not block.
    pub(super) fn record(&self, draft: Draft) {
        events::submit(&draft);
        self.record_without_pacemaker(draft);
    }

    fn record_without_pacemaker(&self, draft: Draft) {
        self.disk.record_without_pacemaker(draft, self.name_of(self.config.node_id));
    }

    pub(super) fn record_links(&mut self) {
        let changes = self.transport.knet_mut().map(|knet| knet.take_link_changes());
        for (host, link, up) in changes.into_iter().flatten() {
            let peer = self.name_of(NodeId(host.into()));
            self.record(Draft::new(EventData::Link { peer, link, up }));
        }
    }

    /// Where Pacemaker runs, its controller records nodes and quorum instead.
    pub(super) fn record_membership(&self, event: &totem::Event) {
        let totem::Event::NewMembership { joined, left, failed, .. } = event else { return };
        let state = |node| if failed.contains(node) { NodeState::Lost } else { NodeState::Offline };
        let changes = left.iter().map(|node| (node, state(node)));
        for (node, state) in changes.chain(joined.iter().map(|node| (node, NodeState::Online))) {
            let draft = Draft::new(EventData::Node { state });
            self.record_without_pacemaker(draft.on(self.name_of(*node)));
        }
    }

    pub(super) fn record_quorum(&mut self) {
        let quorate = self.engine.is_quorate();
        if self.was_quorate.replace(quorate) != Some(quorate) {
            let members = self.srp.members().iter().map(|node| self.name_of(*node)).collect();
            self.record_without_pacemaker(Draft::new(EventData::Quorum { quorate, members }));
        }
    }
}
