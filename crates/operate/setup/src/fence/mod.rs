//! `quorate cluster add-fence`: suggests fence devices for this host ([`host`], [`advice`]), and
//! tests a device before adding it to the cluster ([`device`], [`added`]).

use std::io::{BufRead as _, IsTerminal as _};
use std::path::Path;
use std::time::Duration;

use admin::change;
use admin::review::Force;
use admin::source::{CibLocation, OpenMode, Source};
use agents::class::{AgentName, Class};
use agents::exit_status::Ended;
use agents::fence::outcome_of;
use agents::find::AgentDirs;
use agents::run;
use cib::merge;
use member::Error;
use plans::ClusterSnapshot;
use plans::prediction::whole_cluster;
use status::coverage::Known;
use xml::Element;

pub mod added;
pub mod advice;
pub mod device;
pub mod host;

use crate::machine::{self, TOOL};
use crate::plan::Plan;
use crate::reaction::Reaction;
use added::Added;
use device::{Device, Request};

/// The limit for a test, unless the device's `pcmk_ACTION_timeout` sets another.
const AGENT_TIMEOUT_S: u32 = 60;
/// A parameter with this value is prompted for, which keeps passwords out of the shell history.
const PROMPT_MARKER: &str = "-";
/// The exit status of an agent's `status` action if the node is powered off.
const OFF: i32 = 2;

pub(crate) fn source() -> Result<Source, Error> {
    CibLocation::local().open(TOOL, OpenMode::ReadWrite).map_err(|rc| {
        Error::NotYet(format!(
            "cannot connect to the cluster: {rc}; check `systemctl status pacemaker` on this host"
        ))
    })
}

pub(crate) fn read(source: &mut Source) -> Result<Element, Error> {
    source.document().map_err(|rc| {
        Error::NotYet(format!(
            "cannot read the CIB: {rc}; check `systemctl status pacemaker` on this host"
        ))
    })
}

pub(crate) fn commit(source: &mut Source, before: &Element, after: &Element) -> Result<(), Error> {
    change::commit(source, before, after).map(drop).map_err(|error| match error {
        // That includes a reply that has not arrived.
        change::CommitError::Refused(_) => Error::unknown(error),
        _ => Error::refused(error),
    })
}

pub(crate) fn edit_cib<T>(edit: impl FnOnce(&mut Element) -> Result<T, Error>) -> Result<T, Error> {
    let mut source = source()?;
    let before = read(&mut source)?;
    let mut after = before.clone();
    let result = edit(&mut after)?;
    // After a conflict, the same edit can succeed on the new CIB.
    commit(&mut source, &before, &after).map_err(|error| match error {
        Error::Refused(why) => Error::NotYet(why),
        other => other,
    })?;
    Ok(result)
}

/// Returns the suggestions for this host as text.
pub fn propose() -> String {
    // Suggestions also work before a cluster exists.
    let cib = source().and_then(|mut source| read(&mut source)).ok();
    let count = cib.as_ref().map_or(0, |cib| {
        cib.at(&["configuration", "nodes"]).map_or(0, |nodes| nodes.children().count())
    });
    let host = host::Host::detect(Path::new("/"));
    let mut text = advice::text(&advice::proposals(&host, &machine::node_name(), count));
    let without = cib.as_ref().map(added::without_device).unwrap_or_default();
    if !without.is_empty() {
        text.push_str(&format!("Nodes without a fence device: {}\n", without.join(", ")));
    }
    text
}

fn prompt_secret(name: &str) -> Result<String, Error> {
    if std::io::stdin().is_terminal() {
        let prompt = if name == "password" { "Password" } else { name };
        let typed = admin::password::ask_for(prompt)
            .ok_or_else(|| Error::Refused(format!("no value was entered for {name}")))?;
        return Ok(typed.reveal().to_owned());
    }
    let mut line = String::new();
    std::io::stdin().lock().read_line(&mut line).map_err(|error| {
        Error::Refused(format!("cannot read the value of {name} from standard input: {error}"))
    })?;
    Ok(line.trim_end_matches(['\r', '\n']).to_owned())
}

/// Devices that have passed their tests. The configuration is still unchanged.
pub struct Tested {
    source: Source,
    before: Element,
    after: Element,
    added: Added,
}

impl Tested {
    fn reaction(&self, force: Force) -> Result<Reaction, Error> {
        reaction_to(force, |now| merge::merge(&self.before, &self.after, now).ok())
    }

    /// `note` receives the result, and what differs from the plan.
    pub(crate) fn add(mut self, force: Force, note: &dyn Fn(&str)) -> Result<(), Error> {
        let reaction = self.reaction(force)?;
        reaction.fencing_notes().iter().for_each(|it| note(it));
        reaction.follow(note, || {
            commit(&mut self.source, &self.before, &self.after)?;
            self.added.to_string().lines().for_each(note);
            Ok(())
        })
    }

    pub(crate) fn plan(&self, force: Force) -> Result<Plan, Error> {
        Ok(self.added.plan().and(self.reaction(force)?.lines()))
    }
}

/// `edit` returns the current CIB with the new fencing.
///
/// # Errors
/// The cluster would fence a node or stop a service, and the command is not forced.
pub(crate) fn reaction_to(
    force: Force,
    edit: impl FnOnce(&Element) -> Option<Element>,
) -> Result<Reaction, Error> {
    let predict = |snapshot: &ClusterSnapshot| {
        let after = edit(&snapshot.cib)?;
        Some(whole_cluster::addition(
            snapshot,
            &after,
            &admin::secrets::of(&[&snapshot.cib, &after]),
        ))
    };
    Reaction::predict(predict).permitted(force)
}

/// Tests a device for the cluster. The first four arguments are those of [`Request::read`].
/// `timeout_s` is the limit for each call of the agent. `progress` is called for each test that
/// passes.
pub fn prepare(
    agent: &str,
    words: &[String],
    nodes: &[String],
    name: Option<&str>,
    timeout_s: Option<u32>,
    progress: &dyn Fn(&str),
) -> Result<Tested, Error> {
    let mut request = Request::read(agent, words, nodes, name).map_err(Error::refused)?;
    let places = AgentDirs::system();
    let program = places.fence_agent(agent).ok_or_else(|| {
        Error::Refused(format!(
            "fence agent {agent} is not installed; see `stonith_admin --list-installed`"
        ))
    })?;
    request.timeout_s = timeout_s;
    let limit = Duration::from_secs(timeout_s.unwrap_or(AGENT_TIMEOUT_S).into());
    let meta = run::metadata_within(&AgentName::new(Class::Stonith, None, agent), &places, limit)
        .map_err(|error| match error {
            run::FetchError::TimedOut { .. } => {
                format!("{error}; allow more with --timeout SECONDS")
            }
            _ => error.to_string(),
        })
        .map_err(Error::refused)?;
    let mut source = source()?;
    let before = read(&mut source)?;
    // Report mistakes before asking for a password.
    request.devices(&meta, &before).map_err(Error::refused)?;
    for (name, value) in request.params.iter_mut().filter(|(_, value)| *value == PROMPT_MARKER) {
        *value = prompt_secret(name)?;
    }
    let devices = request.devices(&meta, &before).map_err(Error::refused)?;
    devices.iter().try_for_each(|device| test(device, agent, &program, progress))?;
    let known = Known { votes: admin::problems::votes(), sbd: None };
    let (after, added) = added::add(&before, devices, &known);
    Ok(Tested { source, before, after, added })
}

fn test(
    device: &Device,
    agent: &str,
    program: &Path,
    progress: &dyn Fn(&str),
) -> Result<(), Error> {
    for call in device.test_calls() {
        let limit_s = device.parameters().timeout_s(&call.action).unwrap_or(AGENT_TIMEOUT_S);
        let ran = run::command(&call.command(program), Duration::from_secs(limit_s.into()));
        let passed = match ran.ended {
            Ended::Exited(status) => status == 0 || (call.action == "status" && status == OFF),
            _ => false,
        };
        let (success, failure) = match &call.target {
            None => (
                "the device passed its monitor action".to_owned(),
                "the device failed its monitor action".to_owned(),
            ),
            Some(node) => (
                format!("the device reports the status of {node}"),
                format!("the device cannot report the status of {node}"),
            ),
        };
        if matches!(ran.ended, Ended::TimedOut) {
            return Err(Error::Refused(format!(
                "{failure}: the agent did not finish within {limit_s} s; nothing was changed. Check \
                 the device's address, or allow more time with --timeout SECONDS"
            )));
        }
        if !passed {
            let reason = outcome_of(&ran.ended, &ran.stderr).reason.unwrap_or_default();
            return Err(Error::Refused(format!(
                "{failure}: {reason}; nothing was changed. Check the device's address, \
                 credentials and node names (`crm ra info stonith:{agent}` lists the parameters)"
            )));
        }
        progress(&success);
    }
    Ok(())
}
