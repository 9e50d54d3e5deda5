//! A change of sbd, in the form that a job stores.

use corosync_conf::timeouts::RACE_DELAY_S;
use pacemaker_client::sbd::DiskTimeouts;
use serde::{Deserialize, Serialize};
use xml::Element;

use super::options;
use super::plan::{Plan, Reports};
use super::report::{Header, Question, Report, TimeoutsFields};
use super::settings::Settings;
use crate::error::Error;
use crate::nodes::Node;

/// The fields are in the order of the steps.
#[derive(Clone, Debug)]
pub struct Change {
    pub first_edit: Edit,
    pub first_headers: Vec<WantedHeader>,
    /// `None` disables sbd.
    pub restarts: Vec<(Node, Option<Settings>)>,
    pub last_headers: Vec<WantedHeader>,
    pub last_edit: Option<Edit>,
}

/// A change of the CIB. Repeating it changes nothing.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Edit {
    Begin(Plan),
    /// Fencing `survivor` is delayed.
    Finish {
        plan: Plan,
        survivor: Option<String>,
    },
    Remove,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct WantedHeader {
    pub disk: String,
    #[serde(with = "TimeoutsFields")]
    pub timeouts: DiskTimeouts,
    /// Whether it must be written.
    pub is_new: bool,
    other_disks: Vec<String>,
    /// The nodes that must see it.
    nodes: Vec<String>,
    /// How many nodes watch the disk. Each allocates its slot again after a write.
    slots: usize,
}

fn named(nodes: &[Node], name: &str) -> Option<Node> {
    nodes.iter().find(|it| it.name == name).cloned()
}

impl Change {
    /// `reports` are those from which the plan was made.
    pub fn new(plan: &Plan, nodes: &[Node], reports: &Reports, survivor: Option<&str>) -> Change {
        let interim = DiskTimeouts { msgwait_s: plan.interim_wait_s, ..plan.timeouts };
        let concerned = || reports.iter().filter(|(name, _)| plan.nodes.contains(name));
        let first = |(at, disk): (usize, &String)| WantedHeader {
            disk: disk.clone(),
            timeouts: interim,
            is_new: concerned()
                .any(|(_, it)| header(it, at).is_none_or(|it| it.timeouts != interim)),
            other_disks: plan.disks.iter().filter(|it| *it != disk).cloned().collect(),
            nodes: plan.nodes.clone(),
            slots: concerned()
                .filter(|(_, it)| it.runs() && it.settings.disks.contains(disk))
                .count(),
        };
        let first_headers = Vec::from_iter(plan.disks.iter().enumerate().map(first));
        let last = |it: &WantedHeader| WantedHeader {
            timeouts: plan.timeouts,
            is_new: interim != plan.timeouts,
            slots: plan.nodes.len(),
            ..it.clone()
        };
        let restart =
            |(name, it): &(String, Settings)| Some((named(nodes, name)?, Some(it.clone())));
        Change {
            first_edit: Edit::Begin(plan.clone()),
            restarts: plan.restarts.iter().filter_map(restart).collect(),
            last_headers: first_headers.iter().map(last).collect(),
            first_headers,
            last_edit: Some(Edit::Finish {
                plan: plan.clone(),
                survivor: survivor.map(Into::into),
            }),
        }
    }

    /// Stops using sbd.
    pub fn purge(nodes: &[Node], reports: &Reports) -> Change {
        let running = reports.iter().filter(|(_, it)| it.runs());
        Change {
            first_edit: Edit::Remove,
            first_headers: Vec::new(),
            restarts: running.filter_map(|(name, _)| Some((named(nodes, name)?, None))).collect(),
            last_headers: Vec::new(),
            last_edit: None,
        }
    }
}

fn header(report: &Report, at: usize) -> Option<&Header> {
    report.disks.get(at)?.as_ref().ok()?.as_ref()
}

impl Edit {
    /// Returns a note for the user.
    pub fn apply(&self, cib: &mut Element) -> Result<Option<String>, Error> {
        Ok(match self {
            Edit::Begin(plan) => {
                plan.begin(cib);
                None
            }
            Edit::Finish { plan, survivor } => {
                let had_device = options::devices(cib).next().is_some();
                plan.finish(cib, survivor.as_deref());
                let is_new = !had_device && options::devices(cib).next().is_some();
                survivor.as_ref().filter(|_| is_new).map(|node| {
                    format!(
                        "fencing {node} is delayed by {RACE_DELAY_S} s, so {node} survives if the \
                         two nodes lose contact"
                    )
                })
            }
            Edit::Remove => options::remove(cib).map_err(Error::refused)?.then(|| {
                "fencing is now off (stonith-enabled=false), so a split network can destroy data; \
                 `quorate cluster add-fence` sets it up again"
                    .into()
            }),
        })
    }
}

impl WantedHeader {
    pub(crate) fn question(&self) -> Question {
        let disks = [&self.disk].into_iter().chain(&self.other_disks).cloned().collect();
        Question { disks, ..Question::default() }
    }

    /// What a node still lacks. An error does not end by itself.
    pub(crate) fn lack(&self, node: &str, report: &Report) -> Result<Option<String>, String> {
        let disk = &self.disk;
        let is_alias = |own: &Header| {
            (1..report.disks.len())
                .filter_map(|at| header(report, at))
                .any(|it| it.uuid == own.uuid)
        };
        match report.disks.first() {
            _ if !self.nodes.iter().any(|it| it == node) => Ok(None),
            Some(Ok(Some(it))) if is_alias(it) => {
                Err(format!("{disk} is another name of a disk that is listed already"))
            }
            Some(Ok(Some(it))) if it.timeouts == self.timeouts => {
                let (has, needs) = (it.nodes.len(), self.slots);
                Ok((has < needs)
                    .then(|| format!("only {has} of {needs} nodes have a slot on {disk}")))
            }
            Some(Err(why)) => Ok(Some(why.clone())),
            _ => Err(format!(
                "{disk} is not the same disk on all nodes. Use a shared disk, by its name in \
                 /dev/disk/by-id"
            )),
        }
    }
}
