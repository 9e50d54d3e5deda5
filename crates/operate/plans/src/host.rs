//! What a plan needs from the front end that makes it.

use std::sync::Arc;
use std::time::Duration;

use admin::source::{CibLocation, OpenMode, Source};
use cib::acl;
use cib::journal::Journal;
use forecast::Voters;
use status::model::Time;
use status::readiness::Readiness;
use status::secrets::Secrets;
use xml::Element;

use crate::error::{Error, ErrorKind, Result};

/// The id of the property set that lists the API's tokens. No plan changes it.
pub const TOKEN_SET: &str = "quorate-tokens";
const REPLY_TIMEOUT: Duration = Duration::from_secs(30);

/// The cluster, and the caller. The defaults suit a caller whose own requests the daemons check.
pub trait Host {
    /// The CIB, under the caller's ACLs.
    fn location(&self) -> CibLocation;

    /// Whether a cluster acts on the CIB, which is not so for a file or a shadow copy.
    fn is_live(&self) -> bool {
        let location = self.location();
        location.file.is_none() && location.shadow.is_none()
    }

    /// The time for rules, and for the records of jobs.
    fn now(&self) -> Time {
        Time::now()
    }

    /// This node's name in the cluster.
    fn node(&self) -> String {
        base::paths::host_name()
    }

    /// The client name that is recorded with changes.
    fn client(&self) -> String;

    /// The name under which the caller's changes appear.
    fn author(&self) -> String {
        self.client()
    }

    /// The owner of the caller's jobs.
    fn owner(&self) -> String {
        format!("{} on {}", self.author(), base::paths::host_name())
    }

    /// The user and groups whose ACLs restrict the caller in `real`.
    fn restricted(&self, _real: &Element) -> Option<(&str, &[String])> {
        None
    }

    fn is_administrator(&self) -> bool {
        true
    }

    /// The fencer has no ACLs, so a plan checks this itself.
    fn may_fence(&self, _real: &Element, _node: &str) -> bool {
        true
    }

    /// The secrets of these versions of the configuration.
    fn secrets(&self, versions: &[&Element]) -> Secrets {
        admin::secrets::of(versions)
    }

    /// `None` unless the CIB is that of this node's cluster.
    fn voters(&self) -> Option<Voters> {
        self.location().is_local().then(admin::problems::voters).flatten()
    }

    /// The nodes' reports. With `is_fresh`, the nodes check again first.
    fn readiness(&self, is_fresh: bool) -> Readiness {
        match is_fresh {
            true => admin::readiness::refresh(&self.location(), admin::readiness::Scope::Hosts),
            false => admin::readiness::read(&self.location()),
        }
    }

    /// Whether the node may still be in the cluster's membership.
    fn may_be_member(&self, _node: &str) -> bool {
        true
    }

    /// The change journal, and the CIB that it has caught up with.
    fn journal(&self) -> Result<Option<(Journal, Arc<Element>)>> {
        Ok(None)
    }
}

/// A command on this node.
pub struct Local(pub CibLocation);

impl Host for Local {
    fn location(&self) -> CibLocation {
        self.0.clone()
    }

    fn client(&self) -> String {
        "quorate".into()
    }

    fn owner(&self) -> String {
        let user = self.0.user.clone().unwrap_or_else(admin::source::own_user);
        format!("{user} on {}", base::paths::host_name())
    }
}

impl dyn Host + '_ {
    /// Whether the caller's ACLs allow the change from `real` to `changed`.
    pub(crate) fn may_change(&self, real: &Element, changed: &Element) -> bool {
        self.restricted(real)
            .is_none_or(|(user, groups)| acl::check_change(real, changed, user, groups).is_ok())
    }

    pub(crate) fn require_fencing(&self, real: &Element, node: &str) -> Result<()> {
        self.may_fence(real, node).then_some(()).ok_or_else(|| {
            let detail = format!("Your access-control roles do not allow fencing {node}.");
            Error::new(ErrorKind::Denied, detail)
                .with_help("Ask an administrator for write access to the node.")
        })
    }

    /// Rejects the claim that a node is off while it is a member.
    pub(crate) fn require_absent(&self, node: &str) -> Result<()> {
        (!self.may_be_member(node)).then_some(()).ok_or_else(|| {
            let detail =
                format!("{node} is still in the cluster's membership, so it is not powered off.");
            Error::new(ErrorKind::Refused, detail).with_help("Fence the node instead.")
        })
    }

    /// The part of `real` that the caller may read, with the attributes that the scheduler needs.
    pub(crate) fn readable(&self, real: &Element) -> Result<Element> {
        let mut cib = match self.restricted(real) {
            Some((user, groups)) => acl::readable(real, user, groups).ok_or_else(Error::denied)?,
            None => real.clone(),
        };
        real.attrs().for_each(|(name, value)| cib.set(name, value));
        cib.child_or_new("configuration");
        cib.child_or_new("status");
        Ok(cib)
    }

    /// Opens the CIB in the caller's name. The CIB manager applies the caller's ACLs again.
    pub(crate) fn open_as_caller(&self) -> Result<Source> {
        open(&self.location(), &self.client(), OpenMode::ReadWrite)
    }

    /// Opens the CIB for reading, without the caller's ACLs.
    pub fn open_complete(&self) -> Result<Source> {
        open(&CibLocation { user: None, ..self.location() }, &self.client(), OpenMode::ReadOnly)
    }
}

fn open(location: &CibLocation, client: &str, mode: OpenMode) -> Result<Source> {
    let mut source = location.open(client, mode).map_err(Error::unreachable)?;
    source.set_timeout(REPLY_TIMEOUT);
    Ok(source)
}
