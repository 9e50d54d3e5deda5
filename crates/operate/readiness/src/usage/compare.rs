//! Looks on a standby for what a unit uses on its active node.

use std::collections::BTreeMap;
use std::path::Path;

use pacemaker_client::account;
use status::readiness::CheckResult::{Fails, Risk, Unchecked};
use status::readiness::{Access, Account, Note, Port, Usage, shortened};

use super::Running;
use crate::files::{self, Surroundings};
use crate::processes::{Process, overlap};

/// The units whose ports may be free when the service starts here.
#[derive(Default)]
pub(crate) struct Holders {
    /// The units of resources that are not active here. The cluster stops such a copy.
    pub stopped: Vec<String>,
    /// The units that the cluster may move away first.
    pub movable: Vec<String>,
    /// systemd listens on behalf of one of `stopped`.
    pub has_socket: bool,
}

/// A note if another program keeps the unit from listening at `port`.
pub(crate) fn taken(running: &Running, port: Port, holders: &Holders) -> Option<Note> {
    let listener = running.listeners.iter().find(|it| overlap(it.port, port))?;
    let has_it = |it: &&Process| it.open_files().any(|file| file == listener.file);
    let holder = running.processes.iter().find(has_it);
    let is_in = |units: &[String]| holder.is_some_and(|it| units.iter().any(|unit| it.is_in(unit)));
    if is_in(&holders.stopped) || holders.has_socket && holder.is_some_and(|it| it.pid == 1) {
        return None;
    }
    let name = holder.map_or("another program".into(), Process::name);
    let port = match port {
        Port::Tcp(at) => format!("TCP port {}", at.port()),
        Port::Udp(at) => format!("UDP port {}", at.port()),
    };
    Some(match is_in(&holders.movable) {
        true => Unchecked.note(format!("whether the cluster frees {port}, which {name} uses")),
        false => Fails.note(format!("{port} is in use by {name}")),
    })
}

/// `usage` is the report of `node`.
pub(crate) fn check(
    running: &Running,
    (node, usage): (&str, &Usage),
    holders: &Holders,
    around: Surroundings<'_>,
) -> Vec<Note> {
    let mut found =
        Vec::from_iter(usage.ports.iter().filter_map(|it| taken(running, *it, holders)));
    found.extend(accounts("user", &usage.users, node, |name| Some(account::user(name)?.uid)));
    found.extend(accounts("group", &usage.groups, node, account::group_id));
    let mut clauses = Vec::new();
    let mut missing: Vec<&String> = Vec::new();
    for (path, used) in &usage.paths {
        if files::is_below(path, &missing) || around.hidden(path).is_some() {
            continue;
        }
        if !used.is_optional && around.file(path).verdict == Fails {
            missing.push(path);
            clauses.push(format!("{path} is missing"));
        } else if let Some((user, access)) = &used.access
            && Path::new(path).exists()
            && files::is_denied(path, *access, user, &[])
        {
            let verb = if *access == Access::Write { "write to" } else { "read" };
            clauses.push(format!("the user {user} cannot {verb} {path}"));
        }
    }
    // The unit may work without these, so they must not refuse a move.
    if let Some(text) = shortened(clauses) {
        let risk = Risk.note(format!("{text}, unlike on {node}"));
        found.extend([risk.doubt(), risk]);
    }
    found
}

fn accounts(
    kind: &str,
    all: &BTreeMap<String, Account>,
    node: &str,
    id_of: fn(&str) -> Option<u32>,
) -> Vec<Note> {
    let check = |(name, there): (&String, &Account)| match (id_of(name), &there.owns) {
        (None, _) => Some(format!("no {kind} {name}")),
        (Some(id), Some(folder)) if id != there.id => Some(format!(
            "the {kind} {name} has the id {id}, but owns the data in {folder} with the id {} of {node}",
            there.id
        )),
        _ => None,
    };
    all.iter().filter_map(check).map(|it| Fails.note(it)).collect()
}

#[cfg(test)]
mod tests {
    use status::readiness::UsedPath;

    use super::*;

    fn notes(usage: &Usage) -> Vec<Note> {
        check(&Running::new(), ("a", usage), &Holders::default(), Surroundings::default())
    }

    #[test]
    fn a_taken_port_fails_and_names_its_program() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let at = listener.local_addr().unwrap();
        let usage = Usage { ports: [Port::Tcp(at)].into(), ..Usage::default() };
        let found = notes(&usage).remove(0);
        assert_eq!(found.verdict, Fails);
        assert!(found.text.starts_with(&format!("TCP port {} is in use by readiness", at.port())));
        let other =
            Usage { ports: [Port::Tcp(([127, 0, 0, 2], at.port()).into())].into(), ..usage };
        assert_eq!(notes(&other), []);
    }

    #[test]
    fn another_id_matters_only_for_the_owner_of_shared_data() {
        let of = |name: &str, owns: Option<&str>| {
            let account = Account { id: 7, owns: owns.map(Into::into) };
            notes(&Usage { users: [(name.into(), account)].into(), ..Usage::default() })
        };
        assert_eq!(of("root", None), []);
        assert!(of("root", Some("/srv/db"))[0].text.contains("id 0, but owns the data in /srv/db"));
        assert_eq!(of("no-such", None), [Fails.note("no user no-such")]);
    }

    #[test]
    fn a_missing_folder_is_named_but_is_no_failure() {
        let paths = [("/no/share", false), ("/no/share/a", false), ("/no/log", true)];
        let paths =
            paths.map(|(it, is_optional)| (it.into(), UsedPath { is_optional, access: None }));
        let risk = Risk.note("/no/share is missing, unlike on a");
        assert_eq!(notes(&Usage { paths: paths.into(), ..Usage::default() }), [risk.doubt(), risk]);
    }
}
