//! What a trial needs from its hosts, and how it finds the services there without the cluster.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::Command;
use std::{fs, io};

use super::super::observe::{self, Process};
use super::super::plan::Nodes;
use super::cib::{self, ADDRESS, DAEMON, FOLDER};
use super::plan::{Plan, Service};

#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Stack {
    Debian,
    Quorate,
}

/// The commands that differ between kinds of hosts.
pub(super) struct Commands {
    pub fence_agent: &'static str,
    /// Runs after each boot.
    pub prepare: String,
    pub start: String,
    pub stop: String,
}

/// The hosts of one cluster at a time. Nodes are counted from 1.
pub(super) trait Site {
    /// Powers all hosts off. From now on the nodes are hosts with this stack, and without a CIB.
    fn replace(&mut self, stack: Stack, plan: &Plan) -> io::Result<()>;
    fn name(&self, node: usize) -> String;
    fn address(&self, node: usize) -> String;
    fn commands(&self, node: usize) -> Commands;
    fn power_on(&mut self, node: usize) -> io::Result<()>;
    /// The first process of a host that is on.
    fn init(&self, node: usize) -> Option<u32>;
    /// The folder with a host's `etc` and `var`.
    fn disk(&self, node: usize) -> PathBuf;
    fn command(&self, node: usize, words: &[&str]) -> io::Result<Command>;
    /// The nodes whose power a fence agent has cut since the last call.
    fn serve_fencing(&mut self) -> io::Result<Vec<usize>>;
}

pub(super) type Placement = BTreeMap<Service, Nodes>;

pub(super) fn processes(site: &dyn Site, plan: &Plan) -> io::Result<Vec<Process>> {
    observe::processes_of(plan.nodes.iter().filter_map(|it| Some((*it, site.init(*it)?))))
}

/// Where each service runs. One that moves meanwhile may be seen on both nodes.
pub(super) fn placement(site: &dyn Site, plan: &Plan) -> io::Result<Placement> {
    let processes = processes(site, plan)?;
    let nodes_of = |service| {
        let runs_on = |node: &usize| {
            let has = |command| processes.iter().any(|it| it.host == *node && it.runs(command));
            site.init(*node).is_some_and(|init| runs(service, &format!("/proc/{init}"), has))
        };
        (service, plan.nodes.iter().copied().filter(runs_on).collect())
    };
    Ok(plan.services.iter().copied().map(nodes_of).collect())
}

/// `init` is the folder of the host's first process.
fn runs(service: Service, init: &str, has_process: impl Fn(&'static str) -> bool) -> bool {
    let read = |path: &str| fs::read_to_string(format!("{init}/{path}")).unwrap_or_default();
    let exists = |path: String| fs::metadata(format!("{init}/root/{path}")).is_ok();
    let marker = format!("run/resource-agents/Dummy-{}.state", cib::id(service));
    match service {
        Service::Mount => read("mounts").contains(&format!(" {FOLDER} ")),
        Service::Address => read("net/fib_trie").contains(&format!(" {ADDRESS}\n")),
        Service::Daemon => has_process(DAEMON),
        Service::Slow => exists("run/resource-agents/Delay_slow".to_owned()),
        Service::Migrant | Service::Pinned => exists(marker),
        Service::Bundled => {
            let container = read("root/run/podman-stand-in/box-podman-0");
            exists(format!("proc/{container}/root/{marker}"))
        }
        Service::Nginx => has_process("nginx -g"),
        Service::Postgres => has_process("postgres -D"),
    }
}
