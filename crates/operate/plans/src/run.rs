//! Carries out an operation on a CIB. `crm` passes the cluster's own, and a plan passes its copy.

use admin::attributes::{self, Lifetime, NodeMode};
use admin::cleanup::{self, Cleanup};
use admin::cluster::Cluster;
use admin::error::AdminError;
use admin::moves::{self, Clear, Move};
use admin::nvpairs::{self, AttributeError, Selector};
use admin::params::{self, Kind, Parameter};
use admin::progress::OnProgress;
use admin::source::Source;
use crm_language::session::Session;
use status::model::ResourceRole;

use crate::{Op, Section, commands};

/// The options of `crm` that the API does not offer.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Options<'a> {
    /// A move also bans the resource from its node. A cleanup covers no parent resource.
    pub force: bool,
    /// The lifetime of a move or ban, as typed. It replaces `until`.
    pub lifetime: Option<&'a str>,
    /// A standby ends when the node restarts.
    pub until_reboot: bool,
}

impl Op {
    /// Sets the meta-attribute of a start, stop, `manage` or `unmanage`. Ignores other operations.
    ///
    /// # Errors
    /// The resource does not exist.
    pub fn run_in_session(&self, session: &mut Session) -> Result<(), String> {
        let (resource, name, value) = match self {
            Op::Start { resource } => (resource, "target-role", "Started"),
            Op::Stop { resource } => (resource, "target-role", "Stopped"),
            Op::Manage { resource } => (resource, "is-managed", "true"),
            Op::Unmanage { resource } => (resource, "is-managed", "false"),
            _ => return Ok(()),
        };
        session.set_meta(resource, name, value).map_err(|error| error.to_string())
    }

    /// Carries out a move, ban, `clear` or cleanup, or sets a resource's setting. Ignores other
    /// operations.
    ///
    /// # Errors
    /// A name is unknown, or the cluster has refused the request.
    pub fn run_on_resource(
        &self,
        cluster: &mut Cluster,
        options: Options<'_>,
        progress: OnProgress<'_>,
    ) -> Result<(), AdminError> {
        let Options { force, lifetime, .. } = options;
        match self {
            Op::Move { resource, to: node, until, .. } | Op::Ban { resource, node, until } => {
                let until = until.map(commands::lifetime);
                let request = Move {
                    resource,
                    node: node.as_deref(),
                    promoted: matches!(self, Op::Move { role: Some(ResourceRole::Promoted), .. }),
                    lifetime: lifetime.or(until.as_deref()),
                    force,
                };
                let is_move = matches!(self, Op::Move { .. });
                (if is_move { moves::relocate } else { moves::ban })(cluster, &request, progress)
            }
            Op::Clear { resource, node } => {
                let which =
                    Clear { resource: Some(resource), node: node.as_deref(), ..Clear::default() };
                moves::clear(cluster, &which, progress)
            }
            Op::Cleanup { resource, node } => {
                let (resource, node) = (resource.as_deref(), node.as_deref());
                let all =
                    Cleanup { resource, node, failures_only: true, force, ..Cleanup::default() };
                cleanup::clear_history(cluster, &all, progress)
            }
            Op::Set { resource: Some(resource), section, name, value, .. } => {
                let kind =
                    if *section == Some(Section::Meta) { Kind::Meta } else { Kind::Instance };
                let parameter = Parameter { resource, kind, name, ..Parameter::default() };
                match value {
                    Some(value) => params::set(cluster, &parameter, value, progress),
                    None => params::delete(cluster, &parameter, progress),
                }
            }
            _ => Ok(()),
        }
    }

    /// Whether the operation stores a job, which an undo would not end.
    pub(crate) fn is_job(&self) -> bool {
        matches!(self, Op::Drain { .. } | Op::Undrain { .. } | Op::Relocate { .. })
    }

    /// The node and the mode that the operation begins or ends.
    pub(crate) fn mode(&self) -> Option<(&str, NodeMode)> {
        match self {
            Op::Standby { node, .. } | Op::Online { node } => Some((node, NodeMode::Standby)),
            Op::Maintenance { node, .. } | Op::Ready { node } => {
                Some((node, NodeMode::Maintenance))
            }
            _ => None,
        }
    }

    /// Begins or ends a node's standby or maintenance. Ignores other operations.
    ///
    /// # Errors
    /// The node is unknown, or the cluster has refused the change.
    pub fn run_on_node(
        &self,
        source: &mut Source,
        tool: &'static str,
        options: Options<'_>,
    ) -> Result<(), AttributeError> {
        let Some((node, mode)) = self.mode() else { return Ok(()) };
        let (name, reason_name) = (mode.attribute(), format!("{}-reason", mode.attribute()));
        // Sets or deletes an attribute, unless it is missing and `only_if_set`. Returns whether it
        // was set before.
        let mut write = |lifetime, name: &str, value: Option<&str>, only_if_set: bool| {
            let section = attributes::section_of(source, Some(node), lifetime, false)?;
            let selector = Selector { name: Some(name.to_owned()), ..Selector::default() };
            let found = nvpairs::find(source, &section, &selector).map_err(AttributeError::Cib)?;
            match value {
                _ if only_if_set && found.is_empty() => {}
                Some(value) => attributes::set(source, tool, &section, &selector, value, 0)?,
                None => drop(attributes::delete(source, tool, &section, &selector)?),
            }
            Ok::<_, AttributeError>(!found.is_empty())
        };
        let reason = match self {
            Op::Standby { .. } if options.until_reboot => {
                return write(Lifetime::Reboot, name, Some("on"), false).map(drop);
            }
            Op::Standby { reason, .. } | Op::Maintenance { reason, .. } => {
                write(Lifetime::Forever, name, Some("on"), false)?;
                reason.as_deref().filter(|it| !it.is_empty())
            }
            _ => {
                // The transient attribute would override the permanent one.
                let was_until_reboot = write(Lifetime::Reboot, name, None, true)?;
                write(Lifetime::Forever, name, Some("off"), was_until_reboot)?;
                None
            }
        };
        write(Lifetime::Forever, &reason_name, reason, reason.is_none()).map(drop)
    }
}
