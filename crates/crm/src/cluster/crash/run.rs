//! The I/O side of a crash test: injects the fault, polls the cluster and writes the report.

use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use admin::query::cluster_state;
use admin::source::CibLocation;
use base::paths::CRASH_TEST;
use cib::settings::{self, Values};
use jiff::Zoned;
use status::FenceState;
use status::clock::now;

use super::record::Record;
use super::wall::Wall;
use super::{Cluster, Sight, Step, Watch, check};
use crate::cluster::options::{Blow, Daemon, Wish};
use crate::live;
use crate::programs;
use crate::say;

/// Time between two status queries.
const PAUSE: Duration = Duration::from_millis(200);

/// Runs a test. The outer `Err` is a usage error.
pub(in crate::cluster) fn run(
    location: &CibLocation,
    wish: &Wish,
) -> Result<Result<(), String>, String> {
    if let Some(word) = wish.words.first() {
        return Err(format!("unrecognized arguments: {word}"));
    }
    let Some(blow) = &wish.blow else {
        // crmsh does not treat this as a usage error either.
        return Ok(Err("expected one of --kill-sbd, --kill-corosync, --kill-pacemakerd, \
                       --fence-node NODE and --split-brain-iptables"
            .into()));
    };
    if wish.again_and_again && !matches!(blow, Blow::Kill(_)) {
        return Err("-l goes with --kill-sbd, --kill-corosync or --kill-pacemakerd".into());
    }
    Ok(test(location, blow, wish))
}

fn test(location: &CibLocation, blow: &Blow, wish: &Wish) -> Result<(), String> {
    if !live::is_live(location) {
        return Err("expected a running cluster, found a CIB in a file or a shadow copy".into());
    }
    let cluster = cluster(location)?;
    let process = if let Blow::Kill(daemon) = blow { process_of(*daemon) } else { None };
    check(blow, &cluster, process)?;
    let wall = if *blow == Blow::Split { Some(Wall::plan()?) } else { None };
    let mut story = Story {
        record: Record::new(blow, wish.again_and_again, &cluster, &time()),
        path: CRASH_TEST.path(),
    };
    say::out(&story.record.head());
    if !wish.force {
        say::warning("This test may lead to a node being fenced");
        if !say::ask("Do you want to continue", false) {
            return Err("Testcase cancelled, nothing was done; -f asks nothing".into());
        }
    }
    story.save()?;
    let ended = match blow {
        Blow::Fence(node) => fence(node, &cluster, &mut story)?,
        Blow::Split => {
            let wall = wall.map(Wall::raise).transpose()?;
            story.tell("Blocking the ring's ports on this node");
            let ended = watch(location, Watch::new(blow, false, &cluster, None), None, &mut story);
            drop(wall);
            story.tell("The ring's ports are open again");
            ended
        }
        Blow::Kill(daemon) => {
            let name = daemon.process();
            story.tell(&format!("Process {name}({}) is running...", process.unwrap_or(0)));
            let watched = Watch::new(blow, wish.again_and_again, &cluster, process);
            story.tell(&format!(
                "If this node is fenced, `stonith_admin --history {}` on another one tells when",
                cluster.here
            ));
            story.tell(&format!("Trying to run \"systemctl {}\"", kill_words(*daemon).join(" ")));
            kill(*daemon)?;
            watch(location, watched, Some(*daemon), &mut story)
        }
    };
    match ended {
        Ok(text) => {
            story.tell(&text);
            Ok(())
        }
        Err(why) => {
            story.note("ERROR", &why);
            Err(why)
        }
    }
}

/// The test's messages. They are saved to disk so that they survive if this node is fenced.
struct Story {
    record: Record,
    path: &'static Path,
}

impl Story {
    fn tell(&mut self, text: &str) {
        say::info(text);
        self.note("INFO", text);
    }

    fn note(&mut self, kind: &str, text: &str) {
        self.record.add(&time(), kind, text);
        if let Err(why) = self.save() {
            say::warning(&why);
        }
    }

    /// Writes and syncs the report, because this node may be fenced at any time.
    fn save(&self) -> Result<(), String> {
        let dir = self.path.parent().unwrap_or(Path::new("/"));
        let write = || {
            std::fs::create_dir_all(dir)?;
            let scratch =
                corosync_conf::scratch::Scratch::new(dir, ".new", self.record.json().as_bytes())?;
            std::fs::rename(scratch.path(), self.path)?;
            std::fs::File::open(dir)?.sync_all()
        };
        write().map_err(|error| format!("cannot write {}: {error}", self.path.display()))
    }
}

fn time() -> String {
    Zoned::now().strftime("%Y/%m/%d %H:%M:%S").to_string()
}

fn cluster(location: &CibLocation) -> Result<Cluster, String> {
    let view = cluster_state(location, "crm")
        .map_err(|rc| format!("Cluster not running: {rc} (`crm cluster start`)"))?;
    let nodes = view.sched.nodes.iter().map(|node| node.name.to_string());
    let values = Values::of(&view.cib, |_| true);
    Ok(Cluster {
        here: crate::local_node(),
        nodes: nodes.map(|name| (name.clone(), view.takes_part(&name))).collect(),
        wants_fencing: view.sched.options.fencing,
        has_device: view.sched.have_fencing,
        action: view.sched.options.fencing_action.to_string(),
        timeout: values.get(&settings::FENCING_TIMEOUT),
    })
}

/// The main PID of the daemon's unit. A search by name could match processes in containers.
fn process_of(daemon: Daemon) -> Option<u32> {
    let mut command = Command::new("systemctl");
    command.args(["show", "--property=MainPID", "--value", daemon.unit()]);
    let said = programs::said("systemctl", programs::gather(command, None)).stdout;
    said.trim().parse().ok().filter(|pid| *pid > 0)
}

/// Arguments for `systemctl`. sbd has one process per disk, and all of them must be killed.
fn kill_words(daemon: Daemon) -> [&'static str; 4] {
    let who = if daemon == Daemon::Sbd { "--kill-who=all" } else { "--kill-who=main" };
    ["kill", "--signal=SIGKILL", who, daemon.unit()]
}

fn kill(daemon: Daemon) -> Result<(), String> {
    let mut command = Command::new("systemctl");
    command.args(kill_words(daemon));
    let output = programs::said("systemctl", programs::gather(command, None));
    if output.is_ok() { Ok(()) } else { Err(crate::nodes::failure(&output)) }
}

/// Polls the cluster until the test ends.
fn watch(
    location: &CibLocation,
    mut watch: Watch,
    daemon: Option<Daemon>,
    story: &mut Story,
) -> Result<String, String> {
    let (begun, since) = (Instant::now(), now());
    let here = crate::local_node();
    loop {
        let view = cluster_state(location, "crm").ok();
        let sight = Sight {
            process: daemon.and_then(process_of),
            is_online: view.as_ref().is_some_and(|view| view.takes_part(&here)),
            fenced: view.and_then(|view| fenced_since(view.live?.fencing.ok()?, since)),
        };
        match watch.see(begun.elapsed(), &sight) {
            Step::Wait => {}
            Step::End(result) => return result,
            Step::KillAgain => {
                if let Some(daemon) = daemon {
                    let process = sight.process.unwrap_or(0);
                    story.tell(&format!("Process {}({process}) is killed again", daemon.process()));
                    kill(daemon)?;
                }
            }
        }
        std::thread::sleep(PAUSE);
    }
}

/// The first node that was fenced successfully at or after `since`.
fn fenced_since(events: Vec<status::FenceEvent>, since: i64) -> Option<String> {
    let is_new =
        |event: &status::FenceEvent| event.state == FenceState::Success && event.completed >= since;
    events.into_iter().rev().find(is_new).map(|event| event.target)
}

fn fence(
    node: &str,
    cluster: &Cluster,
    story: &mut Story,
) -> Result<Result<String, String>, String> {
    let limit = cluster.timeout.as_secs().max(1);
    story.tell(&format!("Trying to fence node \"{node}\""));
    story.tell(&format!("Waiting {limit}s for node \"{node}\" {}...", cluster.action));
    let deed = if cluster.action == "off" { "--fence" } else { "--reboot" };
    let begun = Instant::now();
    let status =
        programs::run_applet(&["stonith_admin", deed, node, "--timeout", &limit.to_string()]);
    let took = super::seconds(begun.elapsed());
    Ok(if status == 0 {
        Ok(format!("Node \"{node}\" was fenced after {took}"))
    } else {
        Err(format!(
            "Node \"{node}\" was not fenced within {took}: `stonith_admin --history {node}` says more"
        ))
    })
}
