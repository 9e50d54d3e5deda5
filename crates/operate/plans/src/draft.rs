//! Applies operations to a copy of the CIB, with the functions that `crm` uses.

use std::time::Duration;

use crate::jobs::turns;
use crate::{
    ClusterSnapshot, Effect, FenceAction, Host, Op, Options, Section, TOOL, configure, declared,
};
use admin::cluster::Cluster;
use admin::error::AdminError;
use admin::nvpairs::{self, AttributeError, Selector};
use admin::params::{self, Kind, Parameter};
use admin::review::Force;
use admin::source::Source;
use admin::{nodes, restart};
use crm_language::embedded::{Format, Scope};
use crm_language::session::Session;
use status::View;
use status::jobs::turn::Holder;
use status::model::ResourceRole;
use xml::Element;

use crate::error::{Error, ErrorKind, Result};
use crate::jobs::relocation::Relocation;
use crate::service::{self, Adoption, Parts};
use crate::service_test::{PlanMove, Preview};
use crate::store::job_snapshot;
use base::secrets::{HIDDEN, has_mask, is_mask_of};
use status::secrets::Secrets;

/// The client name for edits of the copy.
const NAME_MAX: usize = 256;
/// The longest lifetime of a move or ban: ten years.
const LIFETIME_MAX_S: i64 = 3660 * 86_400;
/// Long enough for the DC to overrule the scheduler.
const IDLE_WAIT: Duration = Duration::from_secs(2);

pub(crate) struct Draft<'a> {
    pub host: &'a dyn Host,
    pub secrets: &'a Secrets,
    /// The complete CIB, unchanged.
    pub real: &'a Element,
    /// What the caller may read, with the operations so far.
    pub cib: Element,
    pub force: Force,
    pub effects: Vec<Effect>,
    pub warnings: Vec<String>,
    /// What the operations are meant to achieve, if they do not say that themselves.
    pub goals: Vec<Op>,
    pub adoption: Option<Adoption>,
    pub test: Option<Preview>,
    pub plan_move: PlanMove,
}

fn refused(why: impl ToString) -> Error {
    Error::new(ErrorKind::Refused, why.to_string())
}

/// A value with a mask keeps the current value. Storing it would overwrite the secret.
fn require_mask_of(name: &str, mask: &str, current: Option<String>) -> Result<()> {
    let detail = match current {
        Some(current) if is_mask_of(mask, &current) => return Ok(()),
        Some(_) => {
            format!("{name} has changed, but still contains {HIDDEN}. Enter the real secret.")
        }
        None => format!("{HIDDEN} keeps the current value, but {name} is not set. Enter a value."),
    };
    Err(Error::invalid("/value", detail))
}

impl Draft<'_> {
    /// `at` is the operation's JSON pointer in the request, for errors.
    pub fn apply(&mut self, op: &Op, at: &str) -> Result<()> {
        self.check_fields(op, at)?;
        self.perform(op).map_err(|error| match error.kind {
            ErrorKind::Invalid | ErrorKind::Refused if error.more.errors.is_empty() => error.at(at),
            // Resources and nodes were checked above, so the unknown name is an undo's change.
            ErrorKind::Unknown => error.at(format!("{at}/change")),
            _ => {
                let mut error = error;
                error.more.errors.iter_mut().for_each(|place| place.at.insert_str(0, at));
                error
            }
        })
    }

    /// Checks the names and times that an operation contains.
    fn check_fields(&self, op: &Op, at: &str) -> Result<()> {
        let (resource, node, until) = match op {
            Op::Start { resource }
            | Op::Stop { resource }
            | Op::Restart { resource }
            | Op::Test { resource }
            | Op::Manage { resource }
            | Op::Unmanage { resource } => (Some(resource), None, None),
            Op::Move { resource, to: node, until, .. } | Op::Ban { resource, node, until } => {
                (Some(resource), node.as_ref(), *until)
            }
            Op::Clear { resource, node } | Op::Relocate { resource, to: node } => {
                (Some(resource), node.as_ref(), None)
            }
            Op::Cleanup { resource, node } | Op::Set { resource, node, .. } => {
                (resource.as_ref(), node.as_ref(), None)
            }
            Op::Standby { node, .. }
            | Op::Online { node }
            | Op::Drain { node }
            | Op::Undrain { node }
            | Op::Maintenance { node, .. }
            | Op::Ready { node }
            | Op::Fence { node, .. }
            | Op::ConfirmOff { node, .. } => (None, Some(node), None),
            Op::Configure { .. }
            | Op::Delete { .. }
            | Op::Apply { .. }
            | Op::Service { .. }
            | Op::Cancel { .. }
            | Op::Undo { .. } => (None, None, None),
        };
        let resources = self.cib.at(&["configuration", "resources"]).into_iter();
        let ids = || {
            let all = resources.clone().flat_map(Element::descendants);
            let is_resource = |it: &&Element| {
                crm_language::show::is_resource(it.name()) && it.name() != "template"
            };
            all.filter(is_resource).filter_map(Element::id)
        };
        if let Some(id) = resource.filter(|id| !ids().any(|known| known == *id)) {
            return Err(Error::unknown("resource", id, ids()).at(format!("{at}/resource")));
        }
        let nodes = nodes::all(&self.cib);
        if let Some(name) = node.filter(|name| !nodes.iter().any(|known| known.name == **name)) {
            let member =
                if matches!(op, Op::Move { .. } | Op::Relocate { .. }) { "to" } else { "node" };
            let known = nodes.iter().map(|node| node.name.as_str());
            return Err(Error::unknown("node", name, known).at(format!("{at}/{member}")));
        }
        if until.is_some_and(|it| !(1..=LIFETIME_MAX_S).contains(&(it.s() - self.host.now().s()))) {
            let detail = "`until` must be in the future, and at most ten years from now.";
            return Err(Error::invalid(format!("{at}/until"), detail));
        }
        match op {
            Op::Fence { node, sure, .. } | Op::ConfirmOff { node, sure } if sure != node => {
                Err(Error::invalid(
                    format!("{at}/sure"),
                    format!("To confirm, set `sure` to the node's name, {node}."),
                ))
            }
            _ => Ok(()),
        }
    }

    fn perform(&mut self, op: &Op) -> Result<()> {
        match op {
            Op::Start { .. } | Op::Stop { .. } | Op::Manage { .. } | Op::Unmanage { .. } => {
                let mut session = Session::new(self.cib.clone());
                op.run_in_session(&mut session).map_err(refused)?;
                self.cib = session.cib().clone();
                Ok(())
            }
            Op::Restart { resource } => self.restart(resource),
            Op::Move { role: Some(ResourceRole::Stopped | ResourceRole::Unpromoted), .. } => {
                Err(Error::invalid("/role", "`role` must be started or promoted."))
            }
            Op::Move { resource, until, .. } | Op::Ban { resource, until, .. } => {
                if until.is_none() {
                    let text = format!(
                        "The constraint on {resource} stays until you remove it, for example with \
                         `crm resource clear {resource}`."
                    );
                    self.warnings.push(text);
                }
                self.edit_resource(op)
            }
            Op::Clear { .. } => self.edit_resource(op),
            Op::Cleanup { resource, node } => self.cleanup(resource.clone(), node.clone()),
            Op::Standby { reason, .. } | Op::Maintenance { reason, .. } => {
                require_storable("/reason", reason.as_deref().unwrap_or_default())?;
                self.edit_node(op)
            }
            Op::Online { .. } | Op::Ready { .. } => {
                self.end_transient_mode(op)?;
                self.edit_node(op)
            }
            Op::Relocate { resource, to } => {
                let snapshot = self.snapshot()?;
                let is_promotable =
                    snapshot.model.resource(resource).is_some_and(|it| it.promotable);
                if let Some(node) = to.as_ref().filter(|_| is_promotable && self.force == Force::No)
                {
                    crate::jobs::relocation::require_promotion_score(&snapshot, resource, node)?;
                }
                let role = is_promotable.then_some(ResourceRole::Promoted);
                let goal =
                    Op::Move { resource: resource.clone(), to: to.clone(), role, until: None };
                self.edit_resource(&goal)?;
                self.warnings.extend(Relocation::begin(
                    &snapshot,
                    &mut self.cib,
                    resource,
                    &self.host.owner(),
                )?);
                self.goals.push(goal);
                Ok(())
            }
            Op::Drain { node } => self.drain(node),
            Op::Undrain { node } => {
                let snapshot = self.snapshot()?;
                if !turns::is_online(&snapshot, node) {
                    return Err(refused(format!(
                        "{node} is not online. Start the cluster there first."
                    )));
                }
                self.end_transient_mode(&Op::Online { node: node.clone() })?;
                self.cib = turns::undrain(&snapshot, node, self.force != Force::No)?;
                self.warnings.extend(turns::notes(&snapshot, &self.cib));
                Ok(())
            }
            Op::Fence { node, action, .. } => {
                self.host.require_fencing(self.real, node)?;
                self.warnings.push(fencing_warning(node));
                let action = action.unwrap_or(FenceAction::Reboot);
                self.effects.push(Effect::Fence { node: node.clone(), action });
                Ok(())
            }
            Op::ConfirmOff { node, .. } => {
                self.host.require_fencing(self.real, node)?;
                self.host.require_absent(node)?;
                self.warnings.push(confirm_off_warning(node));
                self.effects.push(Effect::ConfirmOff { node: node.clone() });
                Ok(())
            }
            Op::Set { resource, node, section, name, value } => {
                self.set(resource.as_deref(), node.as_deref(), *section, name, value.as_deref())
            }
            Op::Configure { text, xml, replace, objects } => {
                let invalid = |detail| Err(Error::new(ErrorKind::Invalid, detail));
                let (content, format, member) = match (text, xml) {
                    (Some(text), None) => (text, Format::Text, "/text"),
                    (None, Some(xml)) => (xml, Format::Xml, "/xml"),
                    _ => return invalid("`configure` needs either `text` or `xml`."),
                };
                let scope = match (replace, objects.is_empty(), format) {
                    (true, true, _) => Scope::All,
                    (false, true, _) => Scope::Update,
                    (false, false, Format::Text) => Scope::Objects(objects),
                    _ => return invalid("`objects` cannot be used with `xml` or `replace`."),
                };
                require_storable(member, content)?;
                let loaded = configure::load(&self.cib, content, format, scope, self.secrets);
                self.accept_result(loaded.map_err(|errors| configure::refused(member, errors))?);
                Ok(())
            }
            Op::Delete { objects } => self.delete(objects),
            Op::Apply { text, .. } if text.trim().is_empty() => {
                Err(Error::invalid("/text", "The file is empty. `quorate export` prints one."))
            }
            Op::Apply { text, prune, secrets } => {
                require_storable("/text", text)?;
                secrets.values().try_for_each(|value| require_storable("/secrets", value))?;
                let file =
                    declared::File { content: text, prune: *prune, secrets, force: self.force };
                self.accept_result(declared::apply(self.host, &self.cib, &file, self.secrets)?);
                Ok(())
            }
            Op::Service { name, .. } => self.service(name, Parts::of_operation(op)),
            Op::Test { resource: name } | Op::Cancel { job: name } => {
                let snapshot = job_snapshot(self.host, self.real, self.cib.clone(), self.secrets)?;
                self.test = Some(match op {
                    Op::Test { .. } => {
                        Preview::of_test(self.host, &snapshot, name, self.force, self.plan_move)?
                    }
                    _ => Preview::of_cancel(self.host, &snapshot, name, self.force)?,
                });
                Ok(())
            }
            Op::Undo { change } => {
                self.accept_result(configure::undo(self.host, &self.cib, *change, self.secrets)?);
                Ok(())
            }
        }
    }

    fn snapshot(&self) -> Result<ClusterSnapshot> {
        job_snapshot(self.host, self.real, self.cib.clone(), self.secrets)
            .map_err(|it| it.with_help("Use standby or move instead."))
    }

    fn service(&mut self, name: &str, parts: Parts) -> Result<()> {
        let snapshot = self.snapshot().map_err(|it| it.with_help("Add its resources instead."))?;
        let (cib, warnings) =
            service::plan(self.host, &snapshot, (name, parts), self.force, &mut self.adoption)?;
        self.cib = cib;
        self.warnings.extend(warnings);
        Ok(())
    }

    fn delete(&mut self, objects: &[String]) -> Result<()> {
        let mut session = Session::new(self.cib.clone());
        let mut all = Vec::new();
        for id in objects {
            let Some(object) = session.object(id) else {
                let known = session.object_ids();
                return Err(
                    Error::unknown("object", id, known.iter().map(String::as_str)).at("/objects")
                );
            };
            if object.name() == "node" {
                return Err(refused(format!(
                    "{id} is a node. `quorate cluster remove` removes nodes."
                )));
            }
            let members = object
                .descendants()
                .skip(1)
                .filter(|it| crm_language::show::is_resource(it.name()));
            let parts =
                [id.clone()].into_iter().chain(members.filter_map(Element::id).map(str::to_owned));
            all.extend(parts.chain(session.users_of(id)));
        }
        session.delete(&all).map_err(refused)?;
        self.accept_result((session.cib().clone(), Vec::new()));
        Ok(())
    }

    fn drain(&mut self, node: &str) -> Result<()> {
        let (mut snapshot, location) = (self.snapshot()?, self.host.location());
        if snapshot.idle_for.is_none() && snapshot.can_decide() && location.is_local() {
            let waited = admin::wait_idle::wait(&location, TOOL, IDLE_WAIT);
            snapshot.idle_for = waited.is_ok().then_some(Duration::ZERO);
        }
        let request = turns::Request {
            node: node.to_owned(),
            holder: Holder::Hand,
            owner: self.host.owner(),
            timeout_s: turns::DEFAULT_TIMEOUT_S,
            is_forced: self.force != Force::No,
        };
        self.cib = turns::take(&snapshot, &request)?;
        self.warnings.extend(turns::warnings(&snapshot, node));
        match turns::obstacle(&snapshot, node) {
            Some(why) if self.force == Force::No => {
                let mut error = refused(format!("Cannot drain {node}. {why}"))
                    .with_help("Solve that first. An administrator can also force the drain.");
                error.more.needs_force = true;
                return Err(error);
            }
            found => self.warnings.extend(found.map(|it| it.reason)),
        }
        Ok(())
    }

    fn accept_result(&mut self, (mut cib, warnings): (Element, Vec<String>)) {
        status::jobs::keep(&self.cib, &mut cib);
        self.cib = cib;
        self.warnings.extend(warnings);
    }

    /// A copy of the draft with schema validation disabled, for editing in memory. A CIB from which
    /// ACLs have removed parts would not validate. The complete result is validated later.
    fn unvalidated(&self) -> Element {
        self.cib.clone().with("validate-with", "none")
    }

    /// Without its schema, the scheduler would not convert old syntax, such as `<master>`.
    fn cluster(&self) -> Result<Cluster> {
        let mut cluster = Cluster::of_document(self.unvalidated().into(), TOOL).map_err(refused)?;
        let converted = Element::clone(&scheduler::upgrade::upgrade(&self.cib.clone().into()));
        cluster.view = View::new(converted.with("validate-with", "none"), cluster.view.now, None);
        Ok(cluster)
    }

    /// Replaces the draft's configuration section with the edited one from `source`.
    fn keep_configuration(&mut self, source: &mut Source) -> Result<()> {
        let mut changed = source.document().map_err(refused)?;
        std::mem::swap(
            self.cib.child_or_new("configuration"),
            changed.child_or_new("configuration"),
        );
        Ok(())
    }

    fn edit<T>(
        &mut self,
        change: impl FnOnce(&mut Cluster) -> std::result::Result<T, AdminError>,
    ) -> Result<()> {
        let mut cluster = self.cluster()?;
        change(&mut cluster).map_err(refused)?;
        self.keep_configuration(&mut cluster.source)
    }

    fn edit_resource(&mut self, op: &Op) -> Result<()> {
        self.edit(|cluster| op.run_on_resource(cluster, Options::default(), &mut |_| {}))
    }

    fn edit_node(&mut self, op: &Op) -> Result<()> {
        let mut source = Source::in_memory(self.unvalidated().into());
        op.run_on_node(&mut source, TOOL, Options::default()).map_err(refused)?;
        self.keep_configuration(&mut source)
    }

    fn restart(&mut self, resource: &str) -> Result<()> {
        if !may_control(self.host, self.real, resource) {
            return Err(Error::denied());
        }
        let cluster = self.cluster()?;
        restart::affected(&cluster, resource).map_err(refused)?;
        self.effects.push(Effect::Restart { resource: resource.to_owned() });
        Ok(())
    }

    /// Checks the permission here, because the controller does not apply the caller's ACLs. A
    /// cleanup needs the role `administer`, permission to stop and start the resource, or write
    /// access to the status.
    fn cleanup(&mut self, resource: Option<String>, node: Option<String>) -> Result<()> {
        let may_write_status = || {
            let mut probe = self.real.clone();
            probe.child_or_new("status").set("changed", "1");
            self.host.may_change(self.real, &probe)
        };
        if !resource.as_deref().is_some_and(|id| may_control(self.host, self.real, id))
            && !self.host.is_administrator()
            && !may_write_status()
        {
            return Err(Error::denied());
        }
        self.effects.push(Effect::Cleanup { resource, node });
        Ok(())
    }

    fn end_transient_mode(&mut self, op: &Op) -> Result<()> {
        let Some((node, mode)) = op.mode() else { return Ok(()) };
        let name = mode.attribute();
        if has_transient(&self.cib, node, name) {
            // The attribute manager does not apply the caller's ACLs, so write access to the node
            // is checked here. `require_fencing` checks exactly that.
            self.host.require_fencing(self.real, node).map_err(|_| Error::denied())?;
            self.effects.push(Effect::DeleteTransient { node: node.to_owned(), name });
        }
        Ok(())
    }

    fn set(
        &mut self,
        resource: Option<&str>,
        node: Option<&str>,
        section: Option<Section>,
        name: &str,
        value: Option<&str>,
    ) -> Result<()> {
        let is_allowed = |c: char| c.is_alphanumeric() || "_-.:#/@+".contains(c);
        if !(1..=NAME_MAX).contains(&name.len()) || !name.chars().all(is_allowed) {
            let detail = "`name` must have 1 to 256 letters, digits or characters of _-.:#/@+";
            return Err(Error::invalid("/name", detail));
        }
        require_storable("/value", value.unwrap_or_default())?;
        let mask = value.filter(|it| has_mask(it));
        match (resource, node, section) {
            (Some(_), Some(_), _) => {
                Err(Error::invalid("/node", "Name a resource or a node, not both."))
            }
            (None, _, Some(_)) => Err(Error::invalid("/section", "`section` requires `resource`.")),
            (None, ..) => match mask {
                Some(mask) => require_mask_of(name, mask, self.pair_value(node, name)?),
                None => self.set_pair(node, name, value),
            },
            (Some(resource), ..) => {
                let kind = if section == Some(Section::Meta) { Kind::Meta } else { Kind::Instance };
                let target = match kind {
                    Kind::Instance => self.primitive_of(resource),
                    _ => resource.to_owned(),
                };
                let Some(mask) = mask else {
                    let (name, value) = (name.to_owned(), value.map(str::to_owned));
                    let resource = Some(target);
                    return self.edit_resource(&Op::Set {
                        resource,
                        node: None,
                        section,
                        name,
                        value,
                    });
                };
                let parameter = Parameter { resource: &target, kind, name, ..Parameter::default() };
                let mut current = None;
                self.edit(|it| params::get(it, &parameter).map(|it| current = it))?;
                require_mask_of(name, mask, current)
            }
        }
    }

    /// The id of the primitive directly inside a clone or bundle, or else `id`. The API and the
    /// page show that primitive's parameters as those of the clone or bundle.
    fn primitive_of(&self, id: &str) -> String {
        let element = self.cib.at(&["configuration", "resources"]).and_then(|all| all.find_id(id));
        let inner = element.filter(|it| it.name() != "group").and_then(|it| it.child("primitive"));
        inner.and_then(Element::id).unwrap_or(id).to_owned()
    }

    /// The arguments for `nvpairs` that select `name` among the permanent attributes of `node`, or
    /// without a node among the cluster options.
    fn pairs(&self, node: Option<&str>, name: &str) -> (Source, nvpairs::Section, Selector) {
        let node = node.and_then(|name| nodes::find(&nodes::all(&self.cib), name).cloned());
        let section = node.map_or(nvpairs::Section::CrmConfig, |node| nvpairs::Section::Nodes {
            node,
            utilization: false,
        });
        let selector = Selector { name: Some(name.to_owned()), ..Selector::default() };
        (Source::in_memory(self.unvalidated().into()), section, selector)
    }

    fn pair_value(&self, node: Option<&str>, name: &str) -> Result<Option<String>> {
        let (mut source, section, selector) = self.pairs(node, name);
        let found = nvpairs::find(&mut source, &section, &selector).map_err(refused)?;
        Ok(found.into_iter().next().map(|it| it.value))
    }

    fn set_pair(&mut self, node: Option<&str>, name: &str, value: Option<&str>) -> Result<()> {
        let (mut source, section, selector) = self.pairs(node, name);
        let done: std::result::Result<(), AttributeError> = match value {
            Some(value) => nvpairs::set(&mut source, &section, &selector, value, 0),
            None if self.pair_value(node, name)?.is_none() => return Ok(()),
            None => nvpairs::delete(&mut source, &section, &selector).map(drop),
        };
        done.map_err(refused)?;
        self.keep_configuration(&mut source)
    }
}

fn require_storable(member: &str, text: &str) -> Result<()> {
    match base::text::count_illegal_xml_chars(text) {
        0 => Ok(()),
        _ => Err(Error::invalid(
            member,
            "The text has control characters that XML cannot store. Remove them.",
        )),
    }
}

/// Whether the caller's ACLs allow stopping and starting the resource.
fn may_control(host: &dyn Host, real: &Element, resource: &str) -> bool {
    host.restricted(real).is_none()
        || ["Stopped", "Started"].into_iter().all(|role| {
            let mut session = Session::new(real.clone());
            session.set_meta(resource, "target-role", role).is_ok()
                && host.may_change(real, session.cib())
        })
}

/// Whether the caller's ACLs allow stopping and starting the resource, or else moving it.
pub fn may_operate(host: &dyn Host, real: &Element, resource: &str) -> bool {
    may_control(host, real, resource) || {
        let ban = Element::new("rsc_location").with("id", format!("cli-ban-{resource}"));
        let mut banned = real.clone();
        banned
            .child_or_new("configuration")
            .child_or_new("constraints")
            .push(ban.with("rsc", resource));
        host.may_change(real, &banned)
    }
}

pub fn fencing_warning(node: &str) -> String {
    format!("Fencing stops {node} without a shutdown. Data that it has not written is lost.")
}

pub fn confirm_off_warning(node: &str) -> String {
    format!(
        "If {node} still runs, two nodes may write to the same data and destroy it. Check that it \
         has no power."
    )
}

fn has_transient(cib: &Element, node: &str, name: &str) -> bool {
    let states = cib.child("status").into_iter().flat_map(Element::children);
    let own = states.filter(|state| state.get("uname") == Some(node));
    let mut pairs =
        own.filter_map(|it| it.child("transient_attributes")).flat_map(Element::descendants);
    pairs.any(|pair| pair.get("name") == Some(name))
}
