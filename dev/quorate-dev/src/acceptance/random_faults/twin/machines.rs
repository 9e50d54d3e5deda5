//! The machines of `tests/machines/twin` as the site of a twin run. The first two have Debian's
//! stack, and the other two have ours.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use super::plan::Plan;
use super::site::{Commands, Site, Stack};

pub(super) struct Machines {
    /// The path of `machines.sh`, whose functions control them.
    functions: PathBuf,
    folder: PathBuf,
    stack: Stack,
    inits: BTreeMap<usize, u32>,
    /// How many lines of the power switch's record have been read.
    fenced_count: usize,
}

impl Machines {
    pub(super) fn new(functions: PathBuf, folder: PathBuf) -> Machines {
        let (stack, inits) = (Stack::Debian, BTreeMap::new());
        Machines { functions, folder, stack, inits, fenced_count: 0 }
    }

    fn number(&self, node: usize) -> usize {
        if self.stack == Stack::Debian { node } else { node + 2 }
    }

    fn function(&self, name: &str, machine: &str) -> Command {
        let mut command = Command::new("bash");
        command.args(["-c", r#". "$0" && "$@""#]).arg(&self.functions).args([name, machine]);
        command.env("MACHINES", &self.folder).stdin(Stdio::null());
        command
    }

    fn call(&self, name: &str, machine: &str) -> io::Result<String> {
        // A machine would keep a pipe open for as long as it runs.
        let file = self.folder.join("said");
        let status = self.function(name, machine).stdout(std::fs::File::create(&file)?).status()?;
        let text = fs_err::read_to_string(file)?;
        match status.success() {
            true => Ok(text),
            false => Err(io::Error::other(format!("`{name} {machine}` failed: {text}"))),
        }
    }

    fn fenced(&self) -> Vec<String> {
        let text = std::fs::read_to_string(self.folder.join("fenced")).unwrap_or_default();
        text.lines().map(str::to_owned).collect()
    }
}

impl Site for Machines {
    fn replace(&mut self, stack: Stack, plan: &Plan) -> io::Result<()> {
        (1..=4).try_for_each(|n| self.call("power_off", &format!("m{n}")).map(drop))?;
        (self.stack, self.inits, self.fenced_count) = (stack, BTreeMap::new(), self.fenced().len());
        for node in &plan.nodes {
            let cib = self.disk(*node).join("var/lib/pacemaker/cib");
            if cib.exists() {
                fs_err::read_dir(cib)?.try_for_each(|it| fs_err::remove_file(it?.path()))?;
            }
        }
        Ok(())
    }

    fn name(&self, node: usize) -> String {
        format!("m{}", self.number(node))
    }

    fn address(&self, node: usize) -> String {
        format!("10.0.0.{}", self.number(node))
    }

    fn commands(&self, _: usize) -> Commands {
        Commands {
            fence_agent: "fence_plug",
            // The node may have been fenced during an update.
            prepare: "dpkg --configure --pending && \
                      until ip address | grep -q 'inet 10[.]'; do sleep 0.3; done"
                .to_owned(),
            start: "systemctl start corosync pacemaker".to_owned(),
            stop: "systemctl stop pacemaker corosync".to_owned(),
        }
    }

    fn power_on(&mut self, node: usize) -> io::Result<()> {
        self.call("power_on", &self.name(node))?;
        let pid = self.call("first_process", &self.name(node))?;
        self.inits.insert(node, pid.trim().parse().map_err(io::Error::other)?);
        Ok(())
    }

    fn init(&self, node: usize) -> Option<u32> {
        self.inits.get(&node).copied()
    }

    fn disk(&self, node: usize) -> PathBuf {
        self.folder.join(self.name(node)).join("root")
    }

    fn command(&self, node: usize, words: &[&str]) -> io::Result<Command> {
        let mut command = self.function("on", &self.name(node));
        command.args(words);
        Ok(command)
    }

    fn serve_fencing(&mut self) -> io::Result<Vec<usize>> {
        let names = self.fenced().split_off(self.fenced_count);
        self.fenced_count += names.len();
        let nodes = Vec::from_iter((1..=2).filter(|node| names.contains(&self.name(*node))));
        self.inits.retain(|node, _| !nodes.contains(node));
        Ok(nodes)
    }
}
