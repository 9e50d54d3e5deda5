//! Finds the other nodes, runs commands on them and copies files to them.

use base::CrmExit;

use super::world::World;

/// The supported remote shells in order of preference, parallel ones first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Remote {
    Pssh,
    Pdsh,
    Ssh,
}

/// Accept unknown host keys, because a script cannot answer the prompt.
const OPTION: &str = "StrictHostKeyChecking=no";

impl Remote {
    /// The first remote shell that is installed together with its copy command.
    pub(super) fn choose(world: &dyn World) -> Option<Remote> {
        let all = [
            (Remote::Pssh, ["pssh", "pscp"]),
            (Remote::Pdsh, ["pdsh", "pdcp"]),
            (Remote::Ssh, ["ssh", "scp"]),
        ];
        let found = all.iter().find(|(_, programs)| programs.iter().all(|name| world.has(name)));
        found.map(|(remote, _)| *remote)
    }
}

/// The reachable nodes other than this one.
#[derive(Debug)]
pub(super) struct Peers {
    remote: Remote,
    names: Vec<String>,
    /// The space-separated names, for messages and pssh.
    listed: String,
}

impl Peers {
    /// Reads the node list from the CIB and pings each node.
    pub(super) fn find(world: &mut dyn World) -> Result<Peers, CrmExit> {
        let Some(remote) = Remote::choose(world) else { return Err(CrmExit::NotInstalled) };
        let local = match world.local_name() {
            Ok(name) => name,
            Err(why) => {
                world.print_error(&why);
                world.error("couldn't get local node name");
                return Err(CrmExit::Unavailable);
            }
        };
        let Some(mut others) = world.nodes() else {
            world.error("couldn't determine cluster nodes");
            return Err(CrmExit::Unavailable);
        };
        others.retain(|name| *name != local);
        let (names, listed) = alive(world, &others);
        let mut down: Vec<&str> =
            others.iter().filter(|name| !names.contains(name)).map(String::as_str).collect();
        down.sort_unstable();
        let told = match down.as_slice() {
            [] => None,
            [one] => Some((format!("node {one} is"), "it")),
            many => Some((format!("nodes {} are", many.join(" ")), "them")),
        };
        if let Some((who, them)) = told {
            world.warn(&format!("{who} down"));
            world.warn(&format!("you'll need to update {them} using \"cibsecret sync\" later"));
        }
        Ok(Peers { remote, names, listed })
    }

    pub(super) fn are_none(&self) -> bool {
        self.names.is_empty()
    }

    pub(super) fn listed(&self) -> &str {
        &self.listed
    }

    fn comma_list(&self) -> String {
        format!(",{},", self.names.join(","))
    }

    /// Runs a command on all peers. Stops at the first non-zero exit status and returns it.
    pub(super) fn run(&self, world: &mut dyn World, words: &[&str]) -> i32 {
        let (option, commas) = (format!("-o {OPTION}"), self.comma_list());
        match self.remote {
            Remote::Pssh => world.command(
                &[&["pssh", "-q", "-i", "-H", &self.listed, "-x", &option, "--"], words].concat(),
            ),
            Remote::Pdsh => world.command(&[&["pdsh", "-w", &commas, "--"], words].concat()),
            Remote::Ssh => self
                .each(|name| world.command(&[&["ssh", "-o", OPTION, name, "--"], words].concat())),
        }
    }

    /// Copies files into `dir` on all peers.
    pub(super) fn copy(&self, world: &mut dyn World, files: &[&str], dir: &str) -> i32 {
        let (option, commas) = (format!("-o {OPTION}"), self.comma_list());
        match self.remote {
            Remote::Pssh => {
                let head = ["pscp", "-q", "-H", &self.listed, "-x", "-pr", "-x", &option, "--"];
                world.command(&[&head, files, &[dir]].concat())
            }
            Remote::Pdsh => {
                world.command(&[&["pdcp", "-pr", "-w", &commas, "--"], files, &[dir]].concat())
            }
            Remote::Ssh => self.each(|name| {
                let target = format!("{name}:{dir}");
                world.command(&[&["scp", "-pqr", "-o", OPTION], files, &[&target]].concat())
            }),
        }
    }

    fn each(&self, mut run: impl FnMut(&str) -> i32) -> i32 {
        self.names.iter().map(|name| run(name)).find(|code| *code != 0).unwrap_or(0)
    }
}

/// The nodes that respond to a ping, as a list and as display text.
fn alive(world: &mut dyn World, others: &[String]) -> (Vec<String>, String) {
    if others.is_empty() {
        return (Vec::new(), String::new());
    }
    if world.has("fping") {
        let mut words = vec!["fping", "-a"];
        words.extend(others.iter().map(String::as_str));
        let said = world.probe(&words);
        let names: Vec<String> = said.split_whitespace().map(str::to_owned).collect();
        let listed = names.join(" ");
        return (names, listed);
    }
    // Without fping and ping, assume that all nodes are up.
    let names = if world.has("ping") { world.pinged(others) } else { others.to_vec() };
    let listed = names.iter().map(|name| format!(" {name}")).collect();
    (names, listed)
}
