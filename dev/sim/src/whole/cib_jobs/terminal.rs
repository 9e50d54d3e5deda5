//! Mirrors the commands of `tools::work`.

use base::Time;
use plans::ClusterSnapshot;
use plans::jobs::Step;
use plans::jobs::deletion::Deletion;
use plans::jobs::failover_test::FailoverTest;
use plans::jobs::push::Push;
use plans::jobs::relocation::Relocation;
use plans::jobs::trial::{Limits, Trial};
use plans::jobs::turns::{self, Answer, DecidingHost, Request};
use status::jobs::Job;
use status::jobs::turn::{Holder, Process, Progress, Stage};
use xml::Element;

use super::command::{Command, Work};
use super::rules::Rules;
use super::{TIMEOUT_S, change, service, turn_of};
use crate::whole::cluster::Cluster;
use crate::whole::mix::{SERVICE, seconds};
use crate::whole::watch::Watch;

const OWNER: &str = "root";
/// How long a command tries to begin its job.
const WAIT_S: u32 = 60;
const WORK_S: u64 = 3;

pub(super) enum Then {
    Continue,
    Exit,
    Reboot,
}

pub(super) struct Terminal {
    pub watch: Watch,
    pub pid: u32,
    command: Command,
    started: Time,
    /// When the node's CIB manager last ran.
    connected_at: Time,
    has_begun: bool,
}

fn write(cib: Element) -> Step {
    Step::Change(Vec::new(), cib)
}

impl Terminal {
    pub fn new(cluster: &Cluster, at: usize, pid: u32, command: Command) -> Terminal {
        let (watch, started) = (Watch::new(cluster, at), cluster.now());
        Terminal { watch, pid, command, started, connected_at: started, has_begun: false }
    }

    /// Returns whether a write was acknowledged.
    pub fn take_reply(&mut self, cluster: &mut Cluster) -> bool {
        let is_written = self.watch.reply(cluster) == Some(true);
        self.has_begun |= is_written;
        is_written
    }

    pub fn advance(
        &mut self,
        cluster: &mut Cluster,
        here: &DecidingHost,
        rules: &mut Rules,
    ) -> Then {
        let (at, command) = (self.watch.at, self.command);
        if !self.has_begun && cluster.now().since(self.started) > seconds(WAIT_S) {
            return Then::Exit;
        }
        if cluster.hosts[at].document().is_some() {
            self.connected_at = cluster.now();
        } else if cluster.now().since(self.connected_at) >= seconds(command.reconnect_s()) {
            return Then::Exit;
        }
        let Some(snapshot) = self.watch.update(cluster).filter(|it| it.can_decide()) else {
            return Then::Continue;
        };
        let holder = command.holder(self.pid, here);
        let step = match self.has_begun {
            true => command.follow(snapshot, here, &holder),
            false => command.begin(snapshot, here, holder, self.pid).ok_or(Then::Exit),
        };
        let step = match step {
            Ok(step) => step,
            Err(then) => return then,
        };
        match (self.has_begun, &step) {
            (true, _) => rules.on_step(cluster, at, snapshot, &step),
            (false, Step::Change(_, cib)) => rules.on_command(cluster, at, command, snapshot, cib),
            (false, Step::Wait(_)) => rules.on_wait(cluster, at, command),
        }
        self.watch.perform(cluster, step);
        Then::Continue
    }
}

impl Command {
    /// How long the command waits for a CIB manager that has exited.
    fn reconnect_s(self) -> u32 {
        match self {
            Command::Drain(_) | Command::Maintain(_) | Command::Undrain => TIMEOUT_S,
            _ => 0,
        }
    }

    fn holder(self, pid: u32, here: &DecidingHost) -> Holder {
        let Command::Maintain(work) = self else { return Holder::Hand };
        let process = Process { boot: here.boot.clone(), pid, started: 0 };
        Holder::Command { process, reboots: work == Work::Reboots }
    }

    /// `None` if the command is refused, or has nothing to do.
    fn begin(
        self,
        snapshot: &ClusterSnapshot,
        here: &DecidingHost,
        holder: Holder,
        pid: u32,
    ) -> Option<Step> {
        let ask = |node| {
            let (owner, timeout_s) = (OWNER.into(), TIMEOUT_S);
            let request = Request { node, holder, owner, timeout_s, is_forced: false };
            Some(match turns::ask(snapshot, &request).ok()? {
                Answer::Take(cib) => write(cib),
                Answer::Wait(what) => Step::Wait(what),
            })
        };
        let mut cib = snapshot.cib.clone();
        match self {
            Command::Apply(change) => {
                change.apply(&mut cib, pid);
                let limits = Limits { timeout_s: TIMEOUT_S, ..Limits::default() };
                Trial::begin(snapshot, &cib, limits).ok()?.store_as(&mut cib, OWNER, snapshot.now);
            }
            Command::Move(to) => {
                change::add_move(&mut cib, to);
                Relocation::begin(snapshot, &mut cib, SERVICE, OWNER).ok()?;
            }
            Command::AddService { is_broken } => cib = service::add(snapshot, is_broken, OWNER)?,
            Command::RemoveService => cib = service::remove(snapshot, OWNER)?,
            Command::TestService => cib = service::begin_test(snapshot, OWNER)?,
            Command::Push { is_broken } => {
                cib = super::push::begin(snapshot, pid, is_broken, OWNER)?
            }
            Command::Drain(at) => return ask(format!("n{}", at + 1)),
            Command::Maintain(_) => return ask(here.node.clone()),
            Command::Undrain => cib = turns::undrain(snapshot, &turn_of(&cib)?.node, false).ok()?,
            Command::Cancel => match (turn_of(&cib), Trial::of(&cib).ok()?) {
                (Some(turn), _) if turn.holder == Holder::Test && !turn.is_stuck(snapshot.now) => {
                    return Some(FailoverTest::of(&cib).ok()??.finish(snapshot, None));
                }
                (Some(turn), _) => {
                    cib = turns::cancel(&turn, snapshot, turn.is_stuck(snapshot.now)).ok()?
                }
                (_, Some(trial)) => return Some(trial.cancel(snapshot)),
                _ => {
                    let of_deletion = Deletion::of(&cib).ok()?.map(|it| it.cancel(snapshot));
                    return of_deletion
                        .or_else(|| Some(Relocation::of(&cib).ok()??.cancel(snapshot)));
                }
            },
        }
        Some(write(cib))
    }

    fn follow(
        self,
        snapshot: &ClusterSnapshot,
        here: &DecidingHost,
        holder: &Holder,
    ) -> Result<Step, Then> {
        let cib = &snapshot.cib;
        let step = match (self, turn_of(cib)) {
            (Command::Apply(_), _) => Trial::of(cib).ok().flatten().map(|it| it.next(snapshot)),
            (Command::Move(_), _) => Relocation::of(cib).ok().flatten().map(|it| it.next(snapshot)),
            (Command::AddService { .. }, _) => service::follow_add(snapshot),
            (Command::RemoveService, _) => {
                Deletion::of(cib).ok().flatten().map(|it| it.next(snapshot))
            }
            (Command::Push { .. }, _) => Push::of(cib).ok().flatten().map(|it| it.next(snapshot)),
            (Command::TestService, _) => service::follow_test(snapshot),
            (Command::Maintain(work), Some(turn)) if turn.holder == *holder => {
                let has_ended = work != Work::Hangs
                    && snapshot.now.s().abs_diff(turn.stage_since.s()) >= WORK_S;
                let failure = (work == Work::Fails).then_some("its program has failed");
                match (&turn.stage, turn.progress) {
                    (Stage::Rebooting { .. }, _) => return Err(Then::Reboot),
                    (Stage::Failed { .. }, _) => None,
                    (Stage::Working, Progress::Begun) if has_ended => {
                        turns::report(&turn, snapshot, failure).ok().map(write)
                    }
                    (Stage::Working, Progress::Begun) => Some(Step::Wait("its program".into())),
                    _ => Some(turns::next(&turn, snapshot, here)),
                }
            }
            (Command::Drain(_) | Command::Undrain, Some(turn)) => {
                matches!(turn.stage, Stage::Draining | Stage::Returning)
                    .then(|| turns::next(&turn, snapshot, here))
            }
            _ => None,
        };
        step.ok_or(Then::Exit)
    }
}
