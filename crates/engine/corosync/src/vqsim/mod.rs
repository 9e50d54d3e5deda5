//! `corosync-vqsim`: simulates votequorum for a configuration as nodes start, stop and are
//! partitioned.
//!
//! Commands and output match upstream's. Upstream runs each node as a process, so its output
//! depends on timing; here the state is shown after all nodes have settled.

mod command;
pub mod world;

use std::fs::File;
use std::io::{self, BufRead, IsTerminal, Write};
use std::path::Path;
use std::time::Instant;

use base::Time;

use crate::cmap::Map;
use command::Command;
use corosync_conf::machine::read_config;
use corosync_tools::{getopt, print_error, print_out};
use world::World;

const USAGE: &str = "\
Usage:

corosync-vqsim [-c <config-file>] [-o <output-file>]

    -c     config file. defaults to /etc/corosync/corosync.conf
    -o     output file. defaults to stdout
    -n     accepted and ignored
    -h     display this help text

";

const HELP: &str = "\
  All node IDs in the cluster are unique and belong to a numbered 'partition' (default=0)

up         [<partition>:]<nodeid>[,<nodeid>...] ...
           start nodes
down       <nodeid>[,<nodeid>...] ...
           shut nodes down
move/split [<partition>:]<nodeid>[,<nodeid>...] ...
           move nodes to another partition (netsplit)
join       <partition> <partition> ...
           merge partitions
qdevice    on|off <nodeid>[,<nodeid>...] ...
           let the quorum device vote for nodes; needs quorum.device.model
autofence  on|off
           after a split, shut down the nodes without quorum if another partition has it
show       show each node's partition, quorum state (q), ring id and members
exit

timeout, sync and assert are accepted and ignored: every command completes immediately.

";

pub(super) fn run(args: &[String]) -> i32 {
    let program = args.first().map_or("corosync-vqsim", String::as_str);
    let opt = |short, has_arg| getopt::Opt { short, long: "", has_arg };
    let known = [opt('c', true), opt('o', true), opt('n', false), opt('h', false)];
    let parsed = getopt::parse(args.get(1..).unwrap_or_default(), &known);
    if parsed.print_error(program) {
        print_out(USAGE);
        return 1;
    }
    let (mut config, mut output) = (base::paths::COROSYNC_CONF.to_owned(), None);
    for (letter, value) in parsed.options {
        match letter {
            'c' => config = value.unwrap_or_default(),
            'o' => output = value,
            'n' => {}
            _ => {
                print_out(USAGE);
                return 0;
            }
        }
    }
    let done = open(output.as_deref()).and_then(|output| simulate(Path::new(&config), output));
    done.map_or_else(
        |text| {
            print_error(text);
            1
        },
        |()| 0,
    )
}

fn open(path: Option<&str>) -> Result<Box<dyn Write>, String> {
    let Some(path) = path else { return Ok(Box::new(io::stdout())) };
    let file = File::create(path).map_err(|error| format!("Can't write {path}: {error}"))?;
    Ok(Box::new(file))
}

fn simulate(config: &Path, mut output: Box<dyn Write>) -> Result<(), String> {
    let mut map = Map::new();
    for (key, value) in read_config(config)?.keys {
        map.put(&key, value);
    }
    let has_device = map.get_text("quorum.device.model").is_some_and(|model| !model.is_empty());
    let mut sim = Simulation { world: World::new(map), has_device, autofence: false };
    let listed = sim.world.listed();
    if listed.is_empty() {
        return Err(format!("{}: expected a nodelist with node ids", config.display()));
    }
    for (id, _) in listed {
        sim.world.start(id, 0)?;
    }
    sim.world.form();
    // A closed output ends the simulation like the end of input.
    let mut report = |text: &str| output.write_all(text.as_bytes()).and_then(|()| output.flush());
    let begin = Instant::now();
    let is_interactive = io::stdin().is_terminal();
    let mut answer = sim.state();
    let mut lines = io::stdin().lock().lines();
    while report(&answer).is_ok() && (!is_interactive || report("vqsim> ").is_ok()) {
        let Some(Ok(line)) = lines.next() else { break };
        let elapsed_ns = u64::try_from(begin.elapsed().as_nanos()).unwrap_or(u64::MAX);
        sim.world.advance(Time::from_nanos(elapsed_ns));
        answer = if is_interactive { String::new() } else { format!("#vqsim> {line}\n") };
        match command::read(&line) {
            Ok(Command::Exit) => {
                let _ = report(&answer);
                break;
            }
            Ok(command) => answer.push_str(&sim.execute(command)),
            Err(why) if why.is_empty() => answer.push_str(HELP),
            Err(why) => answer.push_str(&format!("ERR: {why}\n")),
        }
    }
    Ok(())
}

struct Simulation {
    world: World,
    has_device: bool,
    autofence: bool,
}

impl Simulation {
    fn state(&self) -> String {
        let autofence = if self.autofence { "on" } else { "off" };
        format!("{}#autofence: {autofence}\n", self.world.show())
    }

    /// Executes a command and returns its output.
    fn execute(&mut self, command: Command) -> String {
        let mut text = String::new();
        match command {
            Command::Up(places) => {
                for place in places {
                    for id in place.nodes {
                        if let Err(why) = self.world.start(id, place.partition) {
                            text.push_str(&format!("ERR: {why}\n"));
                        }
                    }
                }
            }
            Command::Down(nodes) => text = self.stop(&nodes, "on request"),
            Command::Split(places) => {
                for place in places {
                    for id in place.nodes {
                        text.push_str(&self.error_if_down(id));
                        self.world.move_node(id, place.partition);
                    }
                }
                self.world.form();
                let lost = self.world.to_fence();
                if self.autofence && !lost.is_empty() {
                    text.push_str(&self.state());
                    text.push_str(&self.stop(&lost, "autofenced"));
                }
            }
            Command::Join(partitions) => self.world.join(&partitions),
            Command::Device(..) if !self.has_device => {
                return "ERR: qdevice needs quorum.device.model in the configuration file; set it \
                        and restart corosync-vqsim\n"
                    .into();
            }
            Command::Device(wanted, nodes) => {
                for id in nodes {
                    text.push_str(&self.error_if_down(id));
                    self.world.set_device(id, wanted);
                }
            }
            Command::Autofence(wanted) => {
                self.autofence = wanted;
                return format!("#autofence: {}\n", if wanted { "on" } else { "off" });
            }
            Command::Ignored | Command::Nothing | Command::Exit => return text,
            Command::Show => {}
        }
        self.world.form();
        text + &self.state()
    }

    fn stop(&mut self, nodes: &[u32], why: &str) -> String {
        let mut text = String::new();
        for id in nodes {
            text.push_str(&self.error_if_down(*id));
            if let Some(partition) = self.world.partition(*id) {
                self.world.stop(*id);
                text.push_str(&format!("{partition}:{id}: Quit ({why})\n"));
            }
        }
        text
    }

    /// An error line if the node is not up, and otherwise an empty string.
    fn error_if_down(&self, id: u32) -> String {
        if self.world.is_up(id) { String::new() } else { format!("ERR: node {id} is not up\n") }
    }
}

#[cfg(test)]
mod tests;
