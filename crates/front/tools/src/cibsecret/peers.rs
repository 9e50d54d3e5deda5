//! Finds the other nodes, runs commands on them and copies files to them.

use admin::ssh::Ssh;
use base::CrmExit;

use super::system::System;

/// The supported remote shells in order of preference, parallel ones first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RemoteShell {
    Pssh,
    Pdsh,
    Ssh,
}

/// The ssh option that accepts unknown host keys, because a script cannot answer the prompt.
const OPTION: &str = "StrictHostKeyChecking=no";

impl RemoteShell {
    /// The first remote shell that is installed together with its copy command.
    pub(super) fn choose(system: &dyn System) -> Option<RemoteShell> {
        let all = [
            (RemoteShell::Pssh, ["pssh", "pscp"]),
            (RemoteShell::Pdsh, ["pdsh", "pdcp"]),
            (RemoteShell::Ssh, ["ssh", "scp"]),
        ];
        let found = all.iter().find(|(_, programs)| programs.iter().all(|name| system.has(name)));
        found.map(|(remote, _)| *remote)
    }
}

/// The reachable nodes other than this one.
#[derive(Debug)]
pub(super) struct Peers {
    remote: RemoteShell,
    names: Vec<String>,
    /// The space-separated names, for messages and pssh.
    listed: String,
}

impl Peers {
    /// Reads the node list from the CIB and pings each node.
    pub(super) fn find(system: &mut dyn System) -> Result<Peers, CrmExit> {
        let Some(remote) = RemoteShell::choose(system) else { return Err(CrmExit::NotInstalled) };
        let local = match system.local_name() {
            Ok(name) => name,
            Err(why) => {
                system.print_error(&why);
                system.error("couldn't get local node name");
                return Err(CrmExit::Unavailable);
            }
        };
        let Some(mut others) = system.nodes() else {
            system.error("couldn't determine cluster nodes");
            return Err(CrmExit::Unavailable);
        };
        others.retain(|name| *name != local);
        let (names, listed) = alive(system, &others);
        let mut down: Vec<&str> =
            others.iter().filter(|name| !names.contains(name)).map(String::as_str).collect();
        down.sort_unstable();
        let warning = match down.as_slice() {
            [] => None,
            [one] => Some((format!("node {one} is"), "it")),
            many => Some((format!("nodes {} are", many.join(" ")), "them")),
        };
        if let Some((who, them)) = warning {
            system.warn(&format!("{who} down"));
            system.warn(&format!("you'll need to update {them} using \"cibsecret sync\" later"));
        }
        Ok(Peers { remote, names, listed })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.names.is_empty()
    }

    pub(super) fn listed(&self) -> &str {
        &self.listed
    }

    /// The names in the form passed to `pdsh -w`.
    fn comma_list(&self) -> String {
        format!(",{},", self.names.join(","))
    }

    /// Runs a command on all peers. Stops at the first non-zero exit status and returns it.
    pub(super) fn run(&self, system: &mut dyn System, words: &[&str]) -> i32 {
        let (option, commas) = (format!("-o {OPTION}"), self.comma_list());
        match self.remote {
            RemoteShell::Pssh => system.command(
                &[&["pssh", "-q", "-i", "-H", &self.listed, "-x", &option, "--"], words].concat(),
            ),
            RemoteShell::Pdsh => system.command(&[&["pdsh", "-w", &commas, "--"], words].concat()),
            RemoteShell::Ssh => self
                .each(|name| system.command(&Ssh::with_settings(&[OPTION]).run_words(name, words))),
        }
    }

    /// Copies files into `dir` on all peers, and returns an exit status like [`run`](Self::run).
    pub(super) fn copy(&self, system: &mut dyn System, files: &[&str], dir: &str) -> i32 {
        let (option, commas) = (format!("-o {OPTION}"), self.comma_list());
        match self.remote {
            RemoteShell::Pssh => {
                let head = ["pscp", "-q", "-H", &self.listed, "-x", "-pr", "-x", &option, "--"];
                system.command(&[&head, files, &[dir]].concat())
            }
            RemoteShell::Pdsh => {
                system.command(&[&["pdcp", "-pr", "-w", &commas, "--"], files, &[dir]].concat())
            }
            RemoteShell::Ssh => self.each(|name| {
                let target = format!("{name}:{dir}");
                system.command(&Ssh::with_settings(&[OPTION]).copy_words("-pqr", files, &target))
            }),
        }
    }

    fn each(&self, mut run: impl FnMut(&str) -> i32) -> i32 {
        self.names.iter().map(|name| run(name)).find(|code| *code != 0).unwrap_or(0)
    }
}

/// The nodes that respond to a ping, as a list and as display text.
fn alive(system: &mut dyn System, others: &[String]) -> (Vec<String>, String) {
    if others.is_empty() {
        return (Vec::new(), String::new());
    }
    if system.has("fping") {
        let mut words = vec!["fping", "-a"];
        words.extend(others.iter().map(String::as_str));
        let output = system.capture_output(&words);
        let names: Vec<String> = output.split_whitespace().map(str::to_owned).collect();
        let listed = names.join(" ");
        return (names, listed);
    }
    // Without fping and ping, assume that all nodes are up.
    let names = if system.has("ping") { system.reachable(others) } else { others.to_vec() };
    let listed = names.iter().map(|name| format!(" {name}")).collect();
    (names, listed)
}
