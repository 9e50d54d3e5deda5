//! The I/O side of a crash test: injects the fault, polls the cluster and writes the report.

use std::ops::ControlFlow::{Break, Continue};
use std::path::Path;
use std::time::{Duration, Instant};

use admin::query::cluster_state;
use admin::source::CibLocation;
use base::paths::CRASH_TEST;
use cib::settings::{self, Values};
use jiff::Zoned;
use programs::{Program, wait};
use status::clock::now;

use super::firewall::Firewall;
use super::record::Record;
use super::{Cluster, CrashTest, Observation, Step, check};
use crate::builtin;
use crate::captured::{self, Output};
use crate::cluster::options::{Args, Daemon, Fault};
use crate::console;
use crate::live;

/// Time between two status queries.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Runs a test. The outer `Err` is a usage error.
pub(in crate::cluster) fn run(
    location: &CibLocation,
    args: &Args,
) -> Result<Result<(), String>, String> {
    if let Some(word) = args.words.first() {
        return Err(format!("unrecognized arguments: {word}"));
    }
    let Some(fault) = &args.fault else {
        // crmsh does not treat this as a usage error either.
        return Ok(Err("expected one of --kill-sbd, --kill-corosync, --kill-pacemakerd, \
                       --fence-node NODE or --split-brain-iptables"
            .into()));
    };
    if args.kill_loop && !matches!(fault, Fault::Kill(_)) {
        return Err("-l requires --kill-sbd, --kill-corosync or --kill-pacemakerd".into());
    }
    Ok(run_test(location, fault, args))
}

fn run_test(location: &CibLocation, fault: &Fault, args: &Args) -> Result<(), String> {
    if !live::is_live(location) {
        return Err("this test requires a running cluster, not a CIB file or shadow CIB".into());
    }
    let cluster = cluster(location)?;
    let process = if let Fault::Kill(daemon) = fault { process_of(*daemon) } else { None };
    check(fault, &cluster, process)?;
    let firewall = if *fault == Fault::Split { Some(Firewall::plan()?) } else { None };
    let mut log = TestLog {
        record: Record::new(fault, args.kill_loop, &cluster, &time()),
        path: CRASH_TEST.path(),
    };
    console::out(&log.record.head());
    if !args.force {
        console::warning("This test may lead to a node being fenced");
        if !console::confirm("Do you want to continue", false) {
            return Err(
                "Testcase cancelled, nothing was done; use -f to skip the confirmation".into()
            );
        }
    }
    log.save()?;
    let ended = match fault {
        Fault::Fence(node) => fence(node, &cluster, &mut log)?,
        Fault::Split => {
            let firewall = firewall.map(Firewall::block).transpose()?;
            log.info("Blocking the ring's ports on this node");
            let ended =
                poll(location, CrashTest::new(fault, false, &cluster, None), None, &mut log);
            drop(firewall);
            log.info("The ring's ports are open again");
            ended
        }
        Fault::Kill(daemon) => {
            let name = daemon.process();
            log.info(&format!("Process {name}({}) is running...", process.unwrap_or(0)));
            let test = CrashTest::new(fault, args.kill_loop, &cluster, process);
            log.info(&format!(
                "If this node is fenced, `stonith_admin --history {}` on another node shows the \
                 time and result",
                cluster.here
            ));
            log.info(&format!("Trying to run \"systemctl {}\"", kill_args(*daemon).join(" ")));
            kill(*daemon)?;
            poll(location, test, Some(*daemon), &mut log)
        }
    };
    match ended {
        Ok(text) => {
            log.info(&text);
            Ok(())
        }
        Err(why) => {
            log.note("ERROR", &why);
            Err(why)
        }
    }
}

/// The test's messages. They are saved to disk so that they survive if this node is fenced.
struct TestLog {
    record: Record,
    path: &'static Path,
}

impl TestLog {
    fn info(&mut self, text: &str) {
        console::info(text);
        self.note("INFO", text);
    }

    /// Adds a message to the report without printing it.
    fn note(&mut self, kind: &str, text: &str) {
        self.record.add(&time(), kind, text);
        if let Err(why) = self.save() {
            console::warning(&why);
        }
    }

    /// Writes and syncs the report, because this node may be fenced at any time.
    fn save(&self) -> Result<(), String> {
        let dir = self.path.parent().unwrap_or(Path::new("/"));
        let write = || {
            std::fs::create_dir_all(dir)?;
            let scratch =
                corosync_conf::scratch::temp_file(dir, ".new", self.record.json().as_bytes())?;
            std::fs::rename(scratch.path(), self.path)?;
            std::fs::File::open(dir)?.sync_all()
        };
        write().map_err(|error| {
            format!("cannot write the test report {}: {error}", self.path.display())
        })
    }
}

fn time() -> String {
    Zoned::now().strftime("%Y/%m/%d %H:%M:%S").to_string()
}

fn cluster(location: &CibLocation) -> Result<Cluster, String> {
    let view = cluster_state(location, "crm")
        .map_err(|rc| format!("Cluster not running: {rc}; start it with `crm cluster start`"))?;
    let nodes = view.sched.nodes.iter().map(|node| node.name.to_string());
    let values = Values::of(&view.cib, |_| true);
    Ok(Cluster {
        here: crate::local_node(),
        nodes: nodes.map(|name| (name.clone(), view.has_joined(&name))).collect(),
        fencing_enabled: view.sched.options.fencing,
        has_device: view.sched.have_fencing,
        action: view.sched.options.fencing_action.to_string(),
        timeout: values.get(&settings::FENCING_TIMEOUT),
    })
}

/// The main PID of the daemon's unit. A search by name could match processes in containers.
fn process_of(daemon: Daemon) -> Option<u32> {
    let show = ["show", "--property=MainPID", "--value", daemon.unit()];
    let output = Program::new("systemctl").args(show).text(captured::TIMEOUT).ok()?;
    output.trim().parse().ok().filter(|pid| *pid > 0)
}

/// Arguments for `systemctl`. sbd has one process per disk, and all of them must be killed.
fn kill_args(daemon: Daemon) -> [&'static str; 4] {
    let who = if daemon == Daemon::Sbd { "--kill-who=all" } else { "--kill-who=main" };
    ["kill", "--signal=SIGKILL", who, daemon.unit()]
}

fn kill(daemon: Daemon) -> Result<(), String> {
    let output =
        Output::of(Program::new("systemctl").args(kill_args(daemon)).output(captured::TIMEOUT));
    if output.is_ok() {
        Ok(())
    } else {
        Err(format!(
            "cannot kill {} with systemctl: {}",
            daemon.process(),
            crate::nodes::describe_failure(&output)
        ))
    }
}

/// Polls the cluster until the test ends.
fn poll(
    location: &CibLocation,
    mut test: CrashTest,
    daemon: Option<Daemon>,
    log: &mut TestLog,
) -> Result<String, String> {
    let (started, since) = (Instant::now(), now());
    let here = crate::local_node();
    // The test has its own time limit.
    wait::until(Duration::MAX, POLL_INTERVAL, || {
        let view = cluster_state(location, "crm").ok();
        let observation = Observation {
            process: daemon.and_then(process_of),
            is_online: view.as_ref().is_some_and(|view| view.has_joined(&here)),
            fenced: view.and_then(|view| fenced_since(view.live?.fencing.ok()?, since)),
        };
        match test.observe(started.elapsed(), &observation) {
            Step::Wait => {}
            Step::End(result) => return Break(result),
            Step::KillAgain => {
                if let Some(daemon) = daemon {
                    let process = observation.process.unwrap_or(0);
                    log.info(&format!(
                        "Process {}({process}) has restarted; killing it again",
                        daemon.process()
                    ));
                    if let Err(why) = kill(daemon) {
                        return Break(Err(why));
                    }
                }
            }
        }
        Continue("the test did not end")
    })?
}

/// A node that was fenced successfully at or after the Unix time `since`.
fn fenced_since(events: Vec<status::FenceEvent>, since: i64) -> Option<String> {
    let is_new = |event: &status::FenceEvent| event.has_fenced() && event.completed >= since;
    events.into_iter().rev().find(is_new).map(|event| event.target)
}

/// Fences a node. The inner result is the test's final message.
fn fence(
    node: &str,
    cluster: &Cluster,
    log: &mut TestLog,
) -> Result<Result<String, String>, String> {
    let limit = cluster.timeout.as_secs().max(1);
    log.info(&format!("Trying to fence node \"{node}\""));
    log.info(&format!("Waiting {limit}s for node \"{node}\" {}...", cluster.action));
    let option = if cluster.action == "off" { "--fence" } else { "--reboot" };
    let started = Instant::now();
    let status =
        builtin::run_applet(&["stonith_admin", option, node, "--timeout", &limit.to_string()]);
    let took = super::seconds(started.elapsed());
    Ok(if status == 0 {
        Ok(format!("Node \"{node}\" was fenced after {took}"))
    } else {
        Err(format!(
            "Node \"{node}\" was not fenced within {took}: check `stonith_admin --history {node}`"
        ))
    })
}
