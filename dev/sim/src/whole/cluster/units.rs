//! Boots and resets nodes, and starts their processes as systemd does.

use base::Time;
use corosync_conf::timeouts::{self, Timeouts};
use pacemaker::controld::core::Input as ControldInput;
use pacemaker::pacemakerd::core::Input;
use rand::RngExt;

use super::{Cause, Cluster, Event, death};
use crate::stack::document::REMOTE;
use crate::stack::power::PowerAction;
use crate::whole::coverage::Rare;
use crate::whole::locks::Locks;
use crate::whole::machine::{Condition, Keys, Machine, Power, Units};
use crate::whole::mix::{Fencing, millis, pick, seconds};
use crate::whole::pacemakerd::Pacemakerd;
use crate::whole::sbd::{LATE_MAX_MS, Sbd, Sight};
use crate::whole::voter::Voter;

/// When an administrator starts an engine that has ended.
const REPAIR_S: u32 = 60;
/// The nodes that start before this time have been on for long, so sbd does not delay them.
const FIRST_START: Time = Time::from_millis(3000);

impl Cluster {
    pub fn set_condition(&mut self, at: usize, condition: Condition) {
        self.machines[at].condition = condition;
        self.machines[at].condition.is_stopped |= self.setups[at].units != Units::Enabled;
        if condition.is_unplugged {
            self.reset(at, Cause::Fault);
        }
        match condition.is_paused {
            true => self.world.freeze(at),
            false => self.world.thaw(at),
        }
        self.run_units(at);
    }

    /// Does what is due on a node. Call it a few times in each second.
    pub fn run_units(&mut self, at: usize) {
        let (now, sight) = (self.now(), self.sight(at));
        if self.remote_boots_at.take_if(|it| *it <= now).is_some() {
            self.remotes.power_on(REMOTE);
        }
        let machine = &mut self.machines[at];
        if machine.sbd.as_mut().is_some_and(|it| it.resets(now, sight)) {
            let is_asked = machine.sbd.as_ref().is_some_and(|it| it.has_request);
            self.found.reach(if is_asked { Rare::DiskReset } else { Rare::WatchdogReset }, true);
            return self.reset(at, Cause::Sbd);
        }
        match machine.power {
            _ if machine.condition.is_unplugged || machine.condition.is_paused => return,
            Power::Off { until } if until > now => return,
            Power::Off { .. } => self.boot(at),
            Power::On => {}
        }
        if self.machines[at].engine_at <= now && self.setups[at].units != Units::Disabled {
            self.world.start(at);
        }
        self.world.nodes[at].has_watchdog = self.machines[at].sbd.is_some();
        death::check(self, at);
        if self.engine(at).is_some_and(|it| it.is_ipc_allowed()) {
            self.run_voter(at);
            self.run_locks(at);
            self.run_pacemaker(at);
        }
    }

    fn boot(&mut self, at: usize) {
        self.log(format_args!("n{} boots", at + 1));
        let now = self.now();
        let delay = match self.setups[at].watchdog_s.filter(|_| now > FIRST_START) {
            Some(watchdog_s) => {
                let edited = self.mix.earlier_token_ms.map(|_| self.timeouts);
                let extra_s = edited.map_or(0, |it| it.extra_rejoin_s(watchdog_s));
                seconds(timeouts::rejoin_s(watchdog_s) + extra_s)
            }
            None => millis(self.random.random_range(0..1500)),
        };
        (self.machines[at].power, self.machines[at].pacemaker_at) = (Power::On, now + delay);
        self.events.push((at, Event::Booted));
    }

    fn sight(&self, at: usize) -> Sight {
        let machine = &self.machines[at];
        if machine.condition.is_paused {
            Sight::Paused
        } else if machine.has_stopped_cleanly {
            Sight::CleanlyStopped
        } else if self.responds(at)
            && self.hosts[at]
                .document()
                .is_some_and(|cib| cib.has("dc-uuid") && cib.get("have-quorum") == Some("1"))
        {
            Sight::Healthy
        } else {
            Sight::Unhealthy
        }
    }

    fn run_voter(&mut self, at: usize) {
        let machine = &mut self.machines[at];
        if machine.condition.lacks_voter {
            self.end_voter(at);
        } else if let Some(voter) = &mut machine.voter {
            voter.follow_files(&self.setups[at].desired, self.setups[at].are_files_final);
            voter.watch_revision(self.world.now(), &self.hosts[at], &mut self.witness.paths[at]);
            self.step_voter(at);
            if self.machines[at].voter.as_ref().is_some_and(Voter::has_ended) {
                self.end_voter(at);
            }
        } else {
            let (memory, has_leases) =
                (machine.keys.witness_memory.clone(), self.mix.has_leases(at));
            machine.voter =
                Voter::start(&mut self.world, at, &self.setups[at].desired, memory, has_leases);
        }
    }

    fn end_voter(&mut self, at: usize) {
        if let Some(voter) = self.machines[at].voter.take() {
            self.machines[at].keys.witness_memory =
                voter.end(&mut self.world, at, &mut self.witness.paths[at]);
        }
    }

    fn run_locks(&mut self, at: usize) {
        let (now, host, locks) = (self.now(), &mut self.hosts[at], &mut self.machines[at].locks);
        if self.mix.has_locks {
            self.world.with_services(at, |engine| match locks.take_if(|it| it.has_failed()) {
                Some(failed) => failed.conns.into_iter().for_each(|conn| engine.disconnect(conn)),
                None => match locks {
                    Some(it) => {
                        it.poll(now, host, &self.mix);
                        it.publish_fencing(engine);
                    }
                    None => *locks = Some(Locks::start(now, engine, host, &self.mix)),
                },
            });
        }
    }

    fn run_pacemaker(&mut self, at: usize) {
        let now = self.now();
        let monitor = self.world.nodes[at].monitor.as_ref();
        let (is_leaving, suspect) =
            (monitor.is_some_and(|it| it.stops_manager()), monitor.and_then(|it| it.suspect()));
        let machine = &mut self.machines[at];
        if now < machine.pacemaker_at || now < self.hosts[at].frozen_until {
            return;
        }
        if let (Some(watchdog_s), None) = (self.setups[at].watchdog_s, &machine.sbd) {
            let late = millis(pick(&mut self.random, &[0, 2500, LATE_MAX_MS]));
            machine.sbd = Some(Sbd::new(
                now,
                seconds(watchdog_s),
                late,
                self.mix.fencing == Fencing::SbdDisk,
            ));
        }
        if self.hosts[at].inspects_sbd() {
            let engine = self.engine(at).map(|engine| {
                let map = engine.map();
                let is_listed =
                    |at: &usize| map.get(&format!("nodelist.node.{at}.nodeid")).is_some();
                Timeouts::of_map(map, (0..).take_while(is_listed).count())
            });
            let facts =
                self.machines[at].sbd.as_ref().map(|it| it.facts(&self.hosts[at].name, engine));
            self.with_host(at, |host, env| host.on_sbd_inspected(env, facts));
        }
        let machine = &mut self.machines[at];
        let stop = if machine.condition.is_stopped { Input::Stop } else { Input::Leave };
        match (&machine.pacemakerd, machine.condition.is_stopped || is_leaving) {
            (None, false) => {
                machine.has_stopped_cleanly = false;
                self.machines[at].pacemakerd =
                    Some(self.with_host(at, |host, env| Pacemakerd::start(env, host)));
                self.events.push((at, Event::PacemakerStarted));
            }
            (Some(it), true) if !it.is_stopping() => {
                self.with_pacemakerd(at, |it, env, host| it.input(env, host, stop))
            }
            (Some(it), _) if it.is_due(now) => self.with_pacemakerd(at, Pacemakerd::handle_timeout),
            _ => {}
        }
        if self.hosts[at]
            .controld()
            .is_some_and(|it| std::mem::replace(&mut it.suspect, suspect) != suspect)
        {
            self.with_host(at, |host, env| {
                host.controld_input(env, ControldInput::Suspect(suspect))
            });
        }
    }

    pub(super) fn end_pacemaker(&mut self, at: usize, is_clean: bool) {
        if self.machines[at].pacemakerd.take().is_some() {
            self.machines[at].has_stopped_cleanly = is_clean;
        }
        self.hosts[at].end_daemons();
        self.hosts[at].frozen_until = Time::ZERO;
        self.groups.forget_host(at);
        self.remotes.lose_host(self.now(), at);
    }

    /// Its clients exit with it. The resources keep running.
    pub fn end_engine(&mut self, at: usize) {
        self.log(format_args!("the engine of n{} ends", at + 1));
        self.world.crash(at);
        self.end_voter(at);
        self.end_pacemaker(at, false);
        let (now, machine) = (self.now(), &mut self.machines[at]);
        (machine.locks, machine.member, machine.keys, machine.engine_at) =
            (None, None, Keys::default(), now + seconds(REPAIR_S));
    }

    /// Cuts a node's power. It boots again by itself.
    pub fn reset(&mut self, at: usize, cause: Cause) {
        if self.machines[at].is_on() {
            self.log(format_args!("n{} is reset: {cause:?}", at + 1));
            self.events.push((at, Event::Reset(cause)));
        } else if cause == Cause::Fault {
            return;
        }
        self.found.reach(Rare::WriteLost, self.hosts[at].has_unsynced_data());
        self.world.crash(at);
        self.end_pacemaker(at, false);
        self.witness.paths[at].to_witness.clear();
        self.hosts[at].crash();
        let boot_time = millis(pick(&mut self.random, &[500, 3000, 8000, 8000, 25_000]));
        self.machines[at] = Machine::off(self.now() + boot_time, self.machines[at].condition);
    }

    /// Applies what a fence agent on the host `by` does.
    pub(super) fn switch(&mut self, by: usize, PowerAction { target, on, .. }: PowerAction) {
        if target >= self.machines.len() {
            self.remote_boots_at = (!on).then(|| self.now() + seconds(25));
        }
        match (self.machines.get_mut(target), on) {
            (None, true) => self.remotes.power_on(REMOTE),
            (None, false) => self.remotes.power_off(self.now(), REMOTE),
            (Some(_), true) => {}
            (Some(machine), false) => {
                self.events.push((by, Event::Fences(target)));
                match self.mix.fencing {
                    Fencing::SbdDisk => machine.sbd.iter_mut().for_each(|it| it.has_request = true),
                    _ => self.reset(target, Cause::Device),
                }
            }
        }
    }
}
