//! Plans jobs with the real recipes, as the commands in `setup` do.

use corosync_conf::text::{Conf, EditError};
use corosync_conf::timeouts::Timeouts;
use member::job::recipes::{self, Leaving, LinkEdit, SbdOrder, Start};
use member::job::{Condition, Job, Secret};
use member::nodes::{self, Node};
use member::sbd::{Change, Disks, Plan, Report, Request, is_too_short};
use rand::rngs::StdRng;
use witness::conf::{self, is_configured, with_witness, without_witness};
use xml::Element;

use super::layout::Layout;
use crate::files::conf_of;
use crate::stack::engine::id_of;
use crate::whole::cluster::Cluster;
use crate::whole::facts::Nodes;
use crate::whole::mix::{Fencing, Votes, pick, seconds};

pub(super) const KEY_SIZE: usize = 128;

/// Most commands switch between two states.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::whole) enum Command {
    /// The first one also turns encryption on.
    Key,
    /// Adds a second link, or removes one of two.
    Link,
    /// Replaces the only link, by way of a second one.
    ReplaceLink,
    /// Adds a link that does not connect.
    WrongLink,
    Token,
    SbdTimeout,
    /// Sets up fencing by the watchdog, or removes sbd.
    #[cfg(test)]
    Sbd,
    Witness,
    #[cfg(test)]
    ReplaceWitness,
    #[cfg(test)]
    Rename,
    /// These two apply to the last host.
    Remove,
    Join,
    /// Like `Remove`, also where the result is a layout that the judge does not know.
    #[cfg(test)]
    Leave,
    Cancel,
}

/// What a command reads before it plans.
pub(super) struct Situation<'a> {
    pub cluster: &'a Cluster,
    pub conf: &'a [u8],
    pub cib: Option<&'a Element>,
    pub ring: &'a Nodes,
    pub reports: Vec<(String, Report)>,
}

fn edited(text: &[u8], edit: impl FnOnce(&mut Conf) -> Result<(), EditError>) -> Vec<u8> {
    let mut conf = conf_of(text);
    edit(&mut conf).expect("the edit is valid");
    conf.text()
}

/// The hosts are in subnet 0.
fn address(at: usize, link: u8, subnet: u8) -> String {
    format!("10.{link}.{subnet}.{}", at + 1)
}

pub(super) fn with_link(text: &[u8], link: u8, subnet: u8) -> Vec<u8> {
    edited(text, |conf| {
        (0..conf.nodes().len())
            .try_for_each(|at| conf.set_address(at, link, &address(at, link, subnet)))
    })
}

fn installation(
    start: Start,
    (conf, device): (Vec<u8>, conf::Device),
    number: u8,
    sbd: Option<&Change>,
) -> Job {
    let limit = seconds(10) + device.test_timeout;
    let vote = Condition::Vote { host: device.host, port: device.port, limit };
    recipes::witness(start, conf, Secret(vec![number]), vote, sbd)
}

impl Command {
    pub fn draw(cluster: &Cluster, random: &mut StdRng) -> Command {
        use Command::*;
        let mut all = vec![Key, Key, Link, pick(random, &[ReplaceLink, WrongLink]), Token];
        let more = [SbdTimeout, SbdTimeout, Witness, Witness, Remove, Remove, Join, Join, Join];
        all.extend(more.into_iter().filter(|it| it.fits(cluster)));
        pick(random, &all)
    }

    /// Whether the result is safe, and is a layout that the judge knows.
    fn fits(self, cluster: &Cluster) -> bool {
        let (mix, hosts) = (&cluster.mix, cluster.hosts.len());
        let fewest = if mix.fencing == Fencing::Watchdog { 3 } else { 2 };
        match self {
            Command::SbdTimeout => mix.has_sbd(),
            Command::Witness | Command::Remove if mix.has_locks || mix.nodes < hosts => false,
            Command::Witness => hosts >= fewest,
            Command::Remove => {
                mix.votes == Votes::Majority && hosts > fewest && mix.only_node != Some(hosts - 1)
            }
            Command::Join => mix.nodes < hosts,
            _ => true,
        }
    }

    /// `None` if the command is refused. `number` makes its secret unique.
    pub(super) fn plan(self, it: &Situation<'_>, number: u8) -> Option<Job> {
        let (old, last) = (it.conf, it.cluster.hosts.len() - 1);
        let start = Start { nodes: nodes::from_conf(old).ok()?, conf: old.to_vec() };
        let node = Node { id: id_of(last), name: format!("n{}", last + 1) };
        Some(match self {
            _ if !self.fits(it.cluster) => return None,
            Command::Cancel => return None,
            Command::Key => {
                let conf = edited(old, |conf| {
                    conf.set("totem.crypto_cipher", "aes256")?;
                    conf.set("totem.crypto_hash", "sha256")
                });
                recipes::key(start, conf, Secret(vec![number; KEY_SIZE]))
            }
            Command::Link | Command::ReplaceLink | Command::WrongLink => {
                recipes::links("change the links", start, it.link_edits(self))
            }
            Command::Token => it.token(start)?,
            Command::SbdTimeout => {
                let least = Layout::of(old).timeouts.watchdog_s;
                // The simulated fence agent for a disk always waits for the same time.
                let more = if it.cluster.mix.fencing == Fencing::SbdDisk { 1 } else { least * 2 };
                let is_least = it.reports.first()?.1.settings.timeout_s == least;
                let timeout_s = Some(if is_least { least + more } else { least });
                let change = it.sbd(&Request { timeout_s, ..Request::default() }, old)?;
                recipes::sbd("configure sbd", start, &change)
            }
            #[cfg(test)]
            Command::Sbd => {
                let request = Request { disks: Disks::Set(Vec::new()), ..Request::default() };
                let change = match it.reports.iter().any(|it| it.1.runs()) {
                    true => Change::purge(&start.nodes, &it.reports),
                    false => it.sbd(&request, old)?,
                };
                recipes::sbd("set up or remove sbd", start, &change)
            }
            Command::Witness if is_configured(old) => {
                recipes::no_witness(start, without_witness(old).ok()?)
            }
            Command::Witness => {
                let algorithm = (start.nodes.len() % 2 == 1).then(|| "lms".into());
                let request =
                    conf::Request { host: "witness".into(), algorithm, ..Default::default() };
                let (conf, device) =
                    with_witness(old, &request, Layout::of(old).timeouts.token).ok()?;
                let sbd = match is_too_short(&it.reports, &Layout::of(&conf).timeouts) {
                    true => Some(it.sbd(&Request::default(), &conf)?),
                    false => None,
                };
                installation(start, (conf, device), number, sbd.as_ref())
            }
            #[cfg(test)]
            Command::ReplaceWitness => {
                let request = conf::Request { host: "other".into(), ..Default::default() };
                installation(start, conf::with_other_witness(old, &request).ok()?, number, None)
            }
            #[cfg(test)]
            Command::Rename => recipes::change(
                "rename",
                start,
                edited(old, |it| it.set("totem.cluster_name", "new")),
            ),
            #[cfg(test)]
            Command::Leave => it.removal(start, node)?,
            Command::Remove => it.removal(start, node)?,
            Command::Join => {
                let all = it.links().into_iter().map(|link| (link, address(last, link, 0)));
                let mut conf = conf_of(old);
                conf.add_linked_node(&Vec::from_iter(all), Some(&node.name)).ok()?;
                recipes::join(start, conf.text(), node)
            }
        })
    }
}

impl Situation<'_> {
    fn links(&self) -> Vec<u8> {
        conf_of(self.conf).nodes()[0].addresses.iter().map(|it| it.0).collect()
    }

    /// `node` is the last host.
    fn removal(&self, mut start: Start, node: Node) -> Option<Job> {
        start.nodes.pop_if(|it| *it == node)?;
        let conf = edited(self.conf, |conf| conf.delete_node(&node.name));
        let leaving = match self.ring.contains(&(self.cluster.hosts.len() - 1)) {
            true => Leaving::Running(node),
            false => Leaving::Stopped(vec![node]),
        };
        Some(recipes::removal(start, conf, &leaving))
    }

    fn link_edits(&self, command: Command) -> Vec<LinkEdit> {
        let (links, old) = (self.links(), self.conf);
        let (first, other) = (links[0], 1 - links[0]);
        let both = with_link(old, other, 0);
        let add = |link: u8| LinkEdit::Add { link, conf: both.clone(), relies_on: Some(1 - link) };
        let remove = |link: u8| LinkEdit::Remove {
            conf: edited(&both, |conf| conf.remove_link(link)),
            relies_on: 1 - link,
        };
        match command {
            Command::WrongLink if self.ring.len() > 1 => {
                vec![LinkEdit::Add { link: 2, conf: with_link(old, 2, 9), relies_on: Some(first) }]
            }
            _ if links.len() > 1 => vec![remove(first)],
            Command::ReplaceLink => vec![add(other), remove(first), add(first), remove(other)],
            _ => vec![add(other)],
        }
    }

    fn token(&self, start: Start) -> Option<Job> {
        let (cluster, old) = (self.cluster, Layout::of(self.conf).timeouts);
        let first = cluster.mix.token_ms + 650 * cluster.hosts.len().saturating_sub(2) as u32;
        let ms = if old.token > first { first } else { first * 3 / 2 };
        let new = Timeouts::of_token(ms);
        let conf = edited(self.conf, |conf| {
            if is_configured(self.conf) {
                conf.set("quorum.device.timeout", &new.witness.to_string())?;
                conf.set("quorum.device.sync_timeout", &new.witness_sync.to_string())?;
            }
            conf.set("totem.token", &ms.to_string())?;
            conf.set("totem.token_coefficient", "0")
        });
        let request = Request { disks: Disks::Keep, has_new_token: true, ..Request::default() };
        let grows = Layout::of(&conf).timeouts.watchdog_s > old.watchdog_s;
        let order = match (cluster.mix.has_sbd(), grows) {
            (false, _) => SbdOrder::Unused,
            (true, true) => SbdOrder::Before(self.sbd(&request, &conf)?),
            (true, false) => SbdOrder::After(self.sbd(&request, &conf)?),
        };
        Some(recipes::token(start, conf, ms, order))
    }

    fn sbd(&self, request: &Request, conf: &[u8]) -> Option<Change> {
        let (disks, derived) = (request.disks(&self.reports).ok()?, Layout::of(conf).timeouts);
        let plan = Plan::new(request, disks, &self.reports, &derived, self.cib?).ok()?;
        Some(Change::new(&plan, &nodes::from_conf(conf).ok()?, &self.reports, None))
    }
}
