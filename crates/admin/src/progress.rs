//! What is told while something is done: facts, which say themselves in the words that people and
//! scripts know.

use std::fmt::{self, Display};

use base::text::shown;

/// One fact.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "the fields are what the names say")]
pub enum Progress {
    /// A constraint of a move ends by itself.
    Until { end: String },
    /// A resource will not run (or not be promoted) on a node until somebody says otherwise.
    Banned { constraint: String, resource: String, node: String, only_promoted: bool },
    /// A resource is kept off a node until it has stopped there.
    HeldOff { constraint: String, resource: String, node: String },
    /// These resources are to stop before they start again.
    Stopping { resources: Vec<String> },
    /// These resources are to start again.
    Starting { resources: Vec<String> },
    /// What was asked of the promoted role counts for the resource.
    NotPromotable { resource: String },
    /// A constraint of an earlier move is taken away.
    Removed { constraint: String },
    /// There is nobody who could forget a failure.
    DryRun { what: String },
    /// What was recorded of a resource on a node is forgotten.
    Cleaned { resource: String, node: String },
    /// What was recorded of failures is forgotten.
    CleanedAll { place: String },
    /// Controllers have been asked.
    Waiting { replies: usize },
    /// One of them has answered.
    Answered { left: usize },
    /// A parameter is set.
    Set(Setting),
    /// An attribute of a resource's element is set.
    SetElement { name: String, value: String },
    /// A parameter is gone.
    Unset { resource: String, pair: String, name: String },
    /// An attribute of a resource's element is gone.
    UnsetElement { name: String },
    /// A clone and what is in it both have a value.
    Several { name: String, pairs: Vec<(String, String)> },
    /// The value is set on the clone that holds the resource.
    OnParent { doing: &'static str, name: String, parent: String, resource: String },
    /// The value is set on what the clone holds, which has one already.
    OnChild { doing: &'static str, name: String, child: String, resource: String },
}

/// A parameter that a resource has now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Setting {
    /// The name of the resource's element.
    pub element: String,
    /// The resource.
    pub resource: String,
    /// The name of the set's element.
    pub kind: &'static str,
    /// The id of the set.
    pub set: String,
    /// The id of the pair.
    pub pair: String,
    /// Its name.
    pub name: String,
    /// Its value.
    pub value: String,
    /// There was none before.
    pub is_new: bool,
}

impl Progress {
    /// Whether also those hear it who want to hear little.
    pub fn is_for_all(&self) -> bool {
        matches!(
            self,
            Progress::DryRun { .. }
                | Progress::SetElement { .. }
                | Progress::UnsetElement { .. }
                | Progress::Several { .. }
                | Progress::OnParent { .. }
                | Progress::OnChild { .. }
        )
    }
}

impl Display for Progress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Progress::Until { end } => write!(f, "Migration will take effect until: {end}"),
            Progress::Banned { constraint, resource, node, only_promoted } => {
                let doing = if *only_promoted { "being promoted" } else { "running" };
                write!(
                    f,
                    "WARNING: Creating rsc_location constraint '{constraint}' with a score of \
                     -INFINITY for resource {resource} on {node}.\n\tThis will prevent {resource} \
                     from {doing} on {node} until the constraint is removed using the clear option \
                     or by editing the CIB with an appropriate tool.\n\tThis will be the case even \
                     if {node} is the last node in the cluster"
                )
            }
            Progress::HeldOff { constraint, resource, node } => {
                write!(f, "Keeping {resource} off {node} until it has stopped there: {constraint}")
            }
            Progress::Stopping { resources } => waiting(f, resources, "stop"),
            Progress::Starting { resources } => waiting(f, resources, "start again"),
            Progress::NotPromotable { resource } => {
                write!(f, "Ignoring --promoted option: {resource} is not promotable")
            }
            Progress::Removed { constraint } => write!(f, "Removing constraint: {constraint}"),
            Progress::DryRun { what } => {
                write!(f, "Dry run: skipping clean-up of {what} due to CIB_file")
            }
            Progress::Cleaned { resource, node } => write!(f, "Cleaned up {resource} on {node}"),
            Progress::CleanedAll { place } => write!(f, "Cleaned up all resources on {place}"),
            Progress::Waiting { replies } => {
                let plural = if *replies == 1 { "reply" } else { "replies" };
                write!(f, "Waiting for {replies} {plural} from the controller")
            }
            Progress::Answered { left: 0 } => f.write_str("... got reply (done)"),
            Progress::Answered { .. } => f.write_str("... got reply"),
            Progress::Set(s) => {
                let in_set = if s.is_new { format!(" set={}", s.set) } else { String::new() };
                let (id, value) = (&s.resource, shown(&s.value));
                write!(f, "Set '{id}' option: id={}{in_set} name={} value={value}", s.pair, s.name)
            }
            Progress::SetElement { name, value } => {
                write!(f, "Set attribute: name={name} value={}", shown(value))
            }
            Progress::Unset { resource, pair, name } => {
                write!(f, "Deleted '{resource}' option: id={pair} name={name}")
            }
            Progress::UnsetElement { name } => write!(f, "Deleted attribute: {name}"),
            Progress::Several { name, pairs } => {
                writeln!(f, "Multiple attributes match name={name}")?;
                pairs.iter().try_for_each(|(id, value)| writeln!(f, "  Value: {value} \t(id={id})"))
            }
            Progress::OnParent { doing, name, parent, resource } => write!(
                f,
                "Performing {doing} of '{name}' on '{parent}', the parent of '{resource}'"
            ),
            Progress::OnChild { doing, name, child, resource } => write!(
                f,
                "A value for '{name}' already exists in child '{child}', performing {doing} on that \
                 instead of '{resource}'"
            ),
        }
    }
}

fn waiting(f: &mut fmt::Formatter<'_>, resources: &[String], what: &str) -> fmt::Result {
    write!(f, "Waiting for {} resources to {what}:", resources.len())?;
    resources.iter().try_for_each(|name| write!(f, "\n * {name}"))
}

/// Who is told.
pub type OnProgress<'a> = &'a mut dyn FnMut(Progress);
