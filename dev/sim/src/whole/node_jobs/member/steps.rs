//! One attempt at a step. It mirrors `member::install` and `setup::host`.

use std::time::Duration;

use base::Time;
use corosync::engine::{ConnId, ServiceId};
use corosync::wire::Message;
use corosync_client::request::cfg::RELOAD_CONFIG;
use corosync_conf::accepted::Accepted;
use generate::parts::element;
use member::Answer;
use member::job::{Absence, Attempt, Condition, Files, HostStep, SecretKind, Step};
use member::nodes::Node;
use member::service::{Secrets, Task};
use pacemaker::controld::core::Input;
use pacemaker_client::cib::Op;
use plans::ClusterSnapshot;
use plans::jobs::turns::{self, TurnRefusal};
use status::View;
use xml::Element;

use super::{Member, Restart};
use crate::stack::admin;
use crate::stack::engine::id_of;
use crate::stack::host::ADMIN;
use crate::transport::Transport;
use crate::whole::cluster::{Cluster, Event};
use crate::whole::coverage::Rare;
use crate::whole::machine::Units;
use crate::whole::mix::{millis, seconds};
use crate::whole::node_jobs::Shared;
use crate::whole::node_jobs::layout::Layout;
use crate::whole::watch::Watch;

const IDLE_WAIT: Duration = seconds(5);
const REPLY_TIMEOUT: Duration = seconds(30);

enum Stage {
    Begun,
    Reloading(ConnId),
    WritingCib,
    Purged(Time),
    /// A power cut can come between a step and its verdict.
    Ended(Attempt),
}

/// Its functions return `None` where the real thread blocks.
pub(super) struct Work {
    task: Task,
    since: Time,
    watch: Watch,
    stage: Stage,
}

fn once(holds: bool, lack: &str) -> Attempt {
    if holds { Attempt::DONE } else { Attempt::NotYet(lack.into()) }
}

fn view(cluster: &Cluster, at: usize) -> Option<View> {
    let host = &cluster.hosts[at];
    let cib = host.document().filter(|_| cluster.responds(at))?.clone();
    Some(View::new(cib, host.clock.at(cluster.now()).unix_seconds, None))
}

/// Returns whether the file had other contents.
fn replace<T: PartialEq + Clone>(file: &mut T, new: &T) -> bool {
    std::mem::replace(file, new.clone()) != *new
}

impl Work {
    pub fn new(cluster: &Cluster, member: &Member, task: Task) -> Work {
        Work {
            task,
            since: cluster.now(),
            watch: Watch::new(cluster, member.at),
            stage: Stage::Begun,
        }
    }

    /// Steps that wait for Pacemaker need not be polled often.
    pub fn pause(&self) -> Duration {
        millis(if let (Step::Host(_), Stage::Begun) = (&self.task.step, &self.stage) {
            250
        } else {
            0
        })
    }

    pub fn proceed(
        &mut self,
        cluster: &mut Cluster,
        member: &mut Member,
        shared: &mut Shared,
    ) -> Option<Attempt> {
        if let Stage::Ended(result) = &self.stage {
            return Some(result.clone());
        }
        let result = self.attempt(cluster, member, shared)?;
        cluster.log(format_args!("n{}: {}: {result:?}", member.at + 1, self.task.step));
        if let Attempt::Done(_) = result {
            shared.rules.performed = shared.rules.performed.max(self.task.record.rank());
        }
        self.stage = Stage::Ended(result);
        None
    }

    fn attempt(
        &mut self,
        cluster: &mut Cluster,
        member: &mut Member,
        shared: &mut Shared,
    ) -> Option<Attempt> {
        let (at, record) = (member.at, &self.task.record);
        Some(match self.task.step.clone() {
            Step::Check => match record.job.confs.first() {
                Some(old) if *old != member.files(cluster).conf => {
                    Attempt::Failed("corosync.conf differs".into())
                }
                _ => Attempt::DONE,
            },
            Step::Install(files) => self.install(cluster, member, files)?,
            Step::CatchUp(_) => panic!("no simulated command skips a node"),
            Step::Reload => self.reload(cluster, at)?,
            Step::AwaitLink(link) => {
                let knet = cluster.world.nodes[at].transport.as_mut().and_then(Transport::knet)?;
                let is_up =
                    |it: &Node| knet.link(it.id.0 as u16, link).is_some_and(|it| it.connected);
                once(record.participants().all(|it| it.id == id_of(at) || is_up(it)), "no link")
            }
            Step::Await(Condition::Token { ms }) => {
                let loaded = cluster.world.nodes[at].loaded.as_ref()?;
                once(Layout::of(&loaded.files.conf).timeouts.token == ms, "another token timeout")
            }
            Step::Await(condition) => {
                let answer = match condition {
                    Condition::Vote { .. } => Answer::Vote(member.has_vote(cluster)),
                    _ => Answer::Sbd(Box::new(member.report(cluster, shared))),
                };
                condition.judge(&cluster.hosts[at].name, &answer)
            }
            Step::Leave { node, .. } => {
                self.on_host(cluster, member, shared, HostStep::AwaitOffline(node))?
            }
            Step::Host(step) => self.on_host(cluster, member, shared, step)?,
        })
    }

    /// Writes one file in each call.
    fn install(
        &self,
        cluster: &mut Cluster,
        member: &mut Member,
        wanted: Files,
    ) -> Option<Attempt> {
        let job = &self.task.record.job;
        let is_ready = cluster.hosts[member.at].disk_busy_until <= cluster.now();
        let disk = cluster.world.nodes[member.at].files.as_mut().filter(|_| is_ready)?;
        let chosen = |it: &Secrets| if wanted.has_new_secret { &it.new } else { &it.old }.clone();
        let has_written = match (job.secret_kind, &self.task.secrets) {
            (None, _) => false,
            (_, None) => return Some(Attempt::Failed("the job's secret is lost".into())),
            (Some(SecretKind::WitnessCredentials), Some(it)) => {
                replace(&mut member.credentials, &chosen(it))
            }
            (Some(SecretKind::ClusterKey), Some(it)) => {
                let both = |conf| [&it.old, &it.new].map(|key| Accepted::new(conf, &key.0));
                let confs =
                    job.confs.iter().map(Vec::as_slice).filter(|_| wanted.accepts_both_keys);
                replace(&mut disk.accepted, &confs.flat_map(both).flatten().collect())
                    || replace(&mut disk.key, &chosen(it).0)
            }
        } || replace(&mut disk.conf, &job.confs[wanted.conf]);
        member.follow_files(cluster);
        (!has_written).then_some(Attempt::DONE)
    }

    fn reload(&mut self, cluster: &mut Cluster, at: usize) -> Option<Attempt> {
        let now = cluster.now();
        cluster.world.with_services(at, |engine| {
            if let Stage::Reloading(conn) = self.stage {
                engine.responses.remove(&conn)?;
                engine.disconnect(conn);
                return Some(Attempt::DONE);
            }
            let conn = engine.connect(now, ServiceId::Cfg);
            engine.send(conn, Message::request(RELOAD_CONFIG, 16).into_bytes());
            self.stage = Stage::Reloading(conn);
            None
        })?
    }

    fn on_host(
        &mut self,
        cluster: &mut Cluster,
        member: &mut Member,
        shared: &mut Shared,
        step: HostStep,
    ) -> Option<Attempt> {
        let (at, job) = (member.at, self.task.record.id);
        Some(match step {
            HostStep::Drain(node) => self.drain(cluster, &node.name)?,
            HostStep::DrainByForce(_) => panic!("no simulated removal is forced"),
            HostStep::CheckTurn(node) => self.turn_for(cluster, &node, Absence::Restart)?,
            HostStep::TakeTurn(node, absence) => self.turn_for(cluster, &node, absence)?,
            HostStep::EndTurn => {
                self.edit(cluster, |snapshot| Ok(turns::end_for_job(snapshot, &job.to_string())))?
            }
            HostStep::AwaitOnline(node) => {
                let is_member = cluster.engine(at)?.members().contains(&node.id);
                once(view(cluster, at).map_or(is_member, |it| it.has_joined(&node.name)), "offline")
            }
            HostStep::AwaitOffline(Node { name, .. }) => {
                let is_off = |it: View| {
                    it.sched.dc.is_some() && !it.has_joined(&name) && !it.is_unclean(&name)
                };
                once(view(cluster, at).is_some_and(is_off), "not fenced")
            }
            HostStep::StopServices => {
                cluster.setups[at].units =
                    member.stop_pacemaker(cluster).then_some(Units::Disabled)?;
                Attempt::DONE
            }
            HostStep::Forget(node) => self.forget(cluster, &node.name)?,
            HostStep::EditOptions(edit) => self.edit(cluster, |snapshot| {
                let mut cib = snapshot.cib.clone();
                edit.apply(&mut cib).map(|_| cib).map_err(|it| Attempt::Failed(it.into()))
            })?,
            HostStep::WriteHeader(it) => {
                shared.header = Some(it.timeouts);
                Attempt::DONE
            }
            HostStep::Restart(node, wanted)
                if member.restart.as_ref().is_some_and(|it| it.0 == job) =>
            {
                Attempt::after_restart(&node, wanted.as_ref(), &member.report(cluster, shared))
            }
            HostStep::Restart(node, wanted) => {
                match self.turn_for(cluster, &node, Absence::Restart)? {
                    Attempt::Done(_) => {
                        member.restart = Some((job, Restart::Stopping(wanted)));
                        Attempt::Busy("it restarts".into())
                    }
                    other => other,
                }
            }
        })
    }

    fn edit(
        &mut self,
        cluster: &mut Cluster,
        edit: impl FnOnce(&ClusterSnapshot) -> Result<Element, Attempt>,
    ) -> Option<Attempt> {
        if let Stage::WritingCib = self.stage {
            let is_written = self.watch.reply(cluster)?;
            return Some(if is_written { Attempt::DONE } else { Attempt::Busy("conflict".into()) });
        }
        let may_wait = cluster.now().since(self.since) < IDLE_WAIT;
        let snapshot = match self.watch.update(cluster) {
            Some(snapshot) if snapshot.idle_for.is_none() && may_wait => return None,
            Some(snapshot) if snapshot.can_decide() => snapshot,
            _ => return Some(Attempt::NotYet("no DC or no quorum".into())),
        };
        let cib = match edit(snapshot) {
            Ok(cib) => cib,
            Err(result) => return Some(result),
        };
        self.watch.perform(cluster, plans::jobs::Step::Change(Vec::new(), cib));
        self.stage = Stage::WritingCib;
        (!self.watch.is_writing()).then_some(Attempt::DONE)
    }

    fn turn_for(
        &mut self,
        cluster: &mut Cluster,
        node: &Node,
        absence: Absence,
    ) -> Option<Attempt> {
        let (job, name) = (self.task.record.id.to_string(), &node.name);
        let is_check = matches!(self.task.step, Step::Host(HostStep::CheckTurn(_)));
        let mut has_rival = false;
        let result = self.edit(cluster, |snapshot| {
            let taken = turns::take_for_job(snapshot, name, &job, absence);
            has_rival = taken.is_err() && is_check && status::jobs::has_any(&snapshot.cib);
            match taken {
                Ok(_) if absence == Absence::Restart && !turns::is_online(snapshot, name) => {
                    Err(Attempt::NotYet("Pacemaker is not online".into()))
                }
                Ok(_) if is_check => Err(Attempt::DONE),
                Ok(cib) => Ok(cib),
                Err(TurnRefusal::Busy(why)) => Err(Attempt::Busy(why)),
                Err(TurnRefusal::Needed(why)) => Err(Attempt::NotYet(why)),
            }
        });
        cluster.found.reach(Rare::TurnAwaited, has_rival);
        result
    }

    fn drain(&mut self, cluster: &mut Cluster, name: &str) -> Option<Attempt> {
        let (job, has_written) = (self.task.record.id.to_string(), self.watch.is_writing());
        let result =
            self.edit(cluster, |snapshot| match turns::drain_for_job(snapshot, name, &job) {
                Ok(cib) => cib.ok_or(Attempt::DONE),
                Err(TurnRefusal::Busy(why)) => Err(Attempt::Busy(why)),
                Err(TurnRefusal::Needed(why)) => Err(Attempt::NotYet(why)),
            })?;
        Some(if has_written { Attempt::Busy("resources move".into()) } else { result })
    }

    /// A busy DC may write the node again.
    fn forget(&mut self, cluster: &mut Cluster, name: &str) -> Option<Attempt> {
        let now = cluster.now();
        let Stage::Purged(since) = self.stage else {
            let result = self.purge(cluster, name)?;
            self.stage = Stage::Purged(now);
            return (result != Attempt::DONE).then_some(result);
        };
        match self.watch.update(cluster) {
            Some(snapshot) if snapshot.idle_for.is_none() && now.since(since) < IDLE_WAIT => None,
            snapshot => {
                Some(once(snapshot.is_some_and(|it| it.model.node(name).is_none()), "still listed"))
            }
        }
    }

    /// Mirrors `admin::nodes::purge`.
    fn purge(&mut self, cluster: &mut Cluster, name: &str) -> Option<Attempt> {
        const ENTRIES: [(&str, &str); 2] = [("nodes", "node"), ("status", "node_state")];
        let at = self.watch.at;
        if !cluster.responds(at) || cluster.now().since(self.since) > REPLY_TIMEOUT {
            return Some(Attempt::NotYet("Pacemaker does not respond".into()));
        }
        let is_first =
            matches!(std::mem::replace(&mut self.stage, Stage::WritingCib), Stage::Begun);
        cluster.events.extend(is_first.then_some((at, Event::JobActs)));
        cluster.with_host(at, |host, env| {
            for (section, tag) in ENTRIES.into_iter().filter(|_| is_first) {
                let data = element(tag, &[("uname", name)]);
                admin::configure(host, env, ADMIN, Op::Delete, section, data);
            }
            host.controller()?;
            if host.document()?.descendants().any(|it| it.get("uname") == Some(name)) {
                return None;
            }
            let removal = [("t", "attrd"), ("task", "peer-remove"), ("attr_host", name)];
            host.update_attribute(env, &element("create_attrd_op", &removal));
            let message = &element("create_request_adv", &[("t", "crmd"), ("subt", "request")])
                .with("reference", "purge")
                .with("crm_task", "rm_node_cache")
                .with("crm_sys_to", "crmd")
                .with("uname", name);
            host.controld_input(
                env,
                Input::ClientMessage { client: "quorate", user: "root", message },
            );
            if host.connect_fencer(env, ADMIN, "quorate", 1, &[]) {
                host.fenced_on_request(env, ADMIN, message);
            }
            Some(Attempt::DONE)
        })
    }
}
