//! The lab's hosts as the site of a twin run.

use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;

use lab::Lab;

use super::cib::FOLDER;
use super::plan::{Plan, Service};
use super::site::{Commands, Site, Stack};
use super::steps;
use crate::acceptance::remote::{self, bundles};

pub(super) struct Hosts<'a> {
    pub lab: &'a mut Lab,
    /// The trees of both stacks.
    pub ours: &'a Path,
    pub debian: &'a Path,
}

/// A program that the plan needs, and that this machine lacks.
pub(super) fn missing(plan: &Plan) -> Option<String> {
    let programs = ["/usr/sbin/pacemakerd", "/usr/lib/ocf/resource.d/heartbeat/IPaddr2"];
    let remoted = plan.services.contains(&Service::Bundled).then(remote::debian::remoted);
    programs.map(str::to_owned).into_iter().chain(remoted).find(|it| !Path::new(it).exists())
}

impl Site for Hosts<'_> {
    fn replace(&mut self, stack: Stack, plan: &Plan) -> io::Result<()> {
        let tree = if stack == Stack::Debian { self.debian } else { self.ours };
        self.lab.replace_hosts(plan.nodes.len(), tree, "")?;
        bundles::share_podman(self.lab)?;
        for node in plan.nodes.iter().copied() {
            self.lab.set_tree(node, tree, stack == Stack::Quorate);
            lab::fence::install(self.lab, node)?;
            let disk = self.disk(node);
            fs_err::write(disk.join("etc/pacemaker/authkey"), bundles::KEY)?;
            if stack == Stack::Debian && plan.services.contains(&Service::Bundled) {
                fs_err::copy(remote::debian::remoted(), disk.join("usr/sbin/pacemaker-remoted"))?;
            }
        }
        Ok(())
    }

    fn name(&self, node: usize) -> String {
        lab::name(node)
    }

    fn address(&self, node: usize) -> String {
        lab::address(node).to_string()
    }

    fn commands(&self, node: usize) -> Commands {
        let start = |name: &str| {
            format!("{{ setsid {name} -f >>/var/log/{name}.out 2>&1 & echo $! >/run/{name}.id; }}")
        };
        let stop = |name: &str| steps::terminate(&format!("/run/{name}.id"));
        Commands {
            fence_agent: lab::fence::AGENT,
            prepare: format!("mkdir {FOLDER} && {}", steps::add_link(node)),
            start: format!(
                "PATH=/run/lab/bin:$PATH && {} && until corosync-cfgtool -s; do sleep 0.3; done && {}",
                start("corosync"),
                start("pacemakerd")
            ),
            stop: format!("{} && {}", stop("pacemakerd"), stop("corosync")),
        }
    }

    fn power_on(&mut self, node: usize) -> io::Result<()> {
        self.lab.power_on(node)
    }

    fn init(&self, node: usize) -> Option<u32> {
        self.lab.host(node).pid()
    }

    fn disk(&self, node: usize) -> PathBuf {
        self.lab.host(node).disk().to_owned()
    }

    fn command(&self, node: usize, words: &[&str]) -> io::Result<Command> {
        self.lab.command(node, words)
    }

    fn serve_fencing(&mut self) -> io::Result<Vec<usize>> {
        Ok(lab::fence::serve(self.lab)?.into_iter().map(|it| it.host).collect())
    }
}
