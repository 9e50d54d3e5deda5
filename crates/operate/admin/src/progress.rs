//! Progress reports of administrative operations. `Display` produces the lines that users and
//! scripts expect.

use std::fmt::{self, Display};

use base::text::escape_for_terminal;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Progress {
    /// The constraint of a move or ban expires at `end`.
    Until { end: String },
    /// A resource may not run, or be promoted, on a node until the ban is cleared.
    Banned { constraint: String, resource: String, node: String, only_promoted: bool },
    /// A resource is banned from a node until it has stopped there.
    TemporarilyBanned { constraint: String, resource: String, node: String },
    /// A restart is waiting for these resources to stop.
    Stopping { resources: Vec<String> },
    /// A restart is waiting for these resources to start.
    Starting { resources: Vec<String> },
    /// `--promoted` is ignored because the resource is not promotable.
    NotPromotable { resource: String },
    /// A move or ban constraint was removed.
    Removed { constraint: String },
    /// A cleanup was skipped because the CIB is a file.
    DryRun { what: String },
    /// A resource's history on a node was cleared.
    Cleaned { resource: String, node: String },
    /// The failures of all resources were cleared. `place` is a node name or "all nodes".
    CleanedAll { place: String },
    /// Requests were sent to controllers.
    Waiting { replies: usize },
    /// A controller replied; `left` replies are outstanding.
    Answered { left: usize },
    /// A parameter was set.
    Set(Setting),
    /// An XML attribute of a resource was set.
    SetElement { name: String, value: String },
    /// A parameter was deleted. `pair` is the id of its `<nvpair>`.
    Unset { resource: String, pair: String, name: String },
    /// An XML attribute of a resource was deleted.
    UnsetElement { name: String },
    /// More than one value is set within a clone. `pairs` holds the id and value of each.
    MultipleMatches { name: String, pairs: Vec<(String, String)> },
    /// The change is applied to the resource's parent clone.
    OnParent { action: &'static str, name: String, parent: String, resource: String },
    /// The change is applied to the clone's child, which already has a value.
    OnChild { action: &'static str, name: String, child: String, resource: String },
}

/// A parameter that was set.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Setting {
    /// The tag of the resource's element.
    pub element: String,
    pub resource: String,
    /// The tag of the attribute set, such as `meta_attributes`.
    pub kind: &'static str,
    /// The id of the set.
    pub set: String,
    /// The id of the pair.
    pub pair: String,
    pub name: String,
    pub value: String,
    /// Whether the pair was created rather than updated.
    pub is_new: bool,
}

impl Progress {
    pub fn is_shown_when_quiet(&self) -> bool {
        matches!(
            self,
            Progress::DryRun { .. }
                | Progress::SetElement { .. }
                | Progress::UnsetElement { .. }
                | Progress::MultipleMatches { .. }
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
                let action = if *only_promoted { "being promoted" } else { "running" };
                write!(
                    f,
                    "WARNING: Creating rsc_location constraint '{constraint}' with a score of \
                     -INFINITY for resource {resource} on {node}.\n\tThis will prevent {resource} \
                     from {action} on {node} until the constraint is removed using the clear option \
                     or by editing the CIB with an appropriate tool.\n\tThis will be the case even \
                     if {node} is the last node in the cluster"
                )
            }
            Progress::TemporarilyBanned { constraint, resource, node } => {
                write!(
                    f,
                    "Banning {resource} from {node} until it has stopped there (temporary \
                     constraint {constraint})"
                )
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
                let (id, value) = (&s.resource, escape_for_terminal(&s.value));
                write!(f, "Set '{id}' option: id={}{in_set} name={} value={value}", s.pair, s.name)
            }
            Progress::SetElement { name, value } => {
                write!(f, "Set attribute: name={name} value={}", escape_for_terminal(value))
            }
            Progress::Unset { resource, pair, name } => {
                write!(f, "Deleted '{resource}' option: id={pair} name={name}")
            }
            Progress::UnsetElement { name } => write!(f, "Deleted attribute: {name}"),
            Progress::MultipleMatches { name, pairs } => {
                writeln!(f, "Multiple attributes match name={name}")?;
                pairs.iter().try_for_each(|(id, value)| writeln!(f, "  Value: {value} \t(id={id})"))
            }
            Progress::OnParent { action, name, parent, resource } => write!(
                f,
                "Performing {action} of '{name}' on '{parent}', the parent of '{resource}'"
            ),
            Progress::OnChild { action, name, child, resource } => write!(
                f,
                "A value for '{name}' already exists in child '{child}', performing {action} on that \
                 instead of '{resource}'"
            ),
        }
    }
}

fn waiting(f: &mut fmt::Formatter<'_>, resources: &[String], what: &str) -> fmt::Result {
    write!(f, "Waiting for {} resources to {what}:", resources.len())?;
    resources.iter().try_for_each(|name| write!(f, "\n * {name}"))
}

/// The callback that receives progress reports.
pub type OnProgress<'a> = &'a mut dyn FnMut(Progress);
