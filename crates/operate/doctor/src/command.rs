//! The `quorate doctor` command: options and output.

use crate::apply::{self, Nodes};
use crate::facts::Facts;
use crate::finding::{self, Problem, Severity};
use crate::probe::Probe;
use crate::report::{self, Report};
use crate::token::{self, Advice, Measurements};
use crate::{checks, gather};
use admin::problems;
use admin::readiness::Scope;
use admin::source::CibLocation;
use cli::{Command, Parsed, flag, value};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

pub fn command() -> Command {
    cli::command("doctor", "check this node and the cluster network for problems")
        .before_help(
            "\
Finds common causes of cluster failures and suggests fixes. Checks corosync.conf, name resolution,
interfaces, the key, votes, the clock, the ring and fencing, and lists the cluster's problems with
the levels of `quorate status`: act, wait and watch. All nodes check again whether they could take
over. Changes nothing without --apply.

The token timeout decides how soon a failed node is detected. The doctor compares it with the
longest delay that the engine has measured, and recommends four times that delay, at least 1000 ms,
and 3000 ms on a virtual machine. --apply also adapts the timeouts of the witness, sbd and fencing.
If those of sbd change, it restarts the cluster's daemons on one node at a time.

To test the network between nodes, run `quorate doctor --answer` on the other nodes, then
`quorate doctor --peers` here. This detects blocked or one-way traffic, MTU and multicast problems,
and differences in key, configuration and time. If possible, do it before starting corosync, so
that the ring's own port is tested.",
        )
        .args([
            flag("all", ' ', "run the checks on every node, through quorate-member (as root)"),
            flag("fence-devices", ' ', "also ask the fence devices that have failed a recent check"),
            flag("peers", 'p', "also check the other nodes"),
            flag("answer", 'a', "reply to checks from other nodes (until interrupted, or for --seconds)"),
            value("seconds", 's', "S", "how long to check (default 5) or to reply (default 3600)"),
            flag("apply", ' ', "instead of checking, set the recommended token timeout on all nodes"),
            value("token", ' ', "MS", "with --apply: set this timeout, in milliseconds"),
            flag("plan", ' ', "with --apply: only check, and print the steps"),
            value("config", 'c', "FILE", "configuration file (default /etc/corosync/corosync.conf)"),
            flag("verbose", 'v', "also show checks that passed"),
            cli::json(),
        ])
        .after_help(
            "Exit status: 0 this node passes its checks (`quorate status` has an exit status for the cluster),\n\
             1 a check or --apply has failed, 64 invalid command line, 71 socket error, 77 --apply without root.",
        )
}

const OK: i32 = 0;
const PROBLEMS: i32 = 1;
const USAGE_ERROR: i32 = 64;
const OS_ERROR: i32 = 71;
const NOT_ALLOWED: i32 = 77;

#[derive(Clone, PartialEq, Eq, Debug, Default)]
struct Args {
    all: bool,
    peers: bool,
    answer: bool,
    seconds: Option<u64>,
    apply: bool,
    plan: bool,
    token: Option<u32>,
    config: Option<PathBuf>,
    verbose: bool,
    json: bool,
}

fn read_args(parsed: &Parsed) -> Result<Args, String> {
    let mut seconds = None;
    for text in parsed.values("seconds") {
        match text.parse::<u32>() {
            Ok(number @ 1..) => seconds = Some(number.into()),
            _ => return Err(format!("invalid --seconds `{text}`: expected a positive number")),
        }
    }
    let args = Args {
        all: parsed.has("all"),
        peers: parsed.has("peers"),
        answer: parsed.has("answer"),
        seconds,
        apply: parsed.has("apply"),
        plan: parsed.has("plan"),
        token: parsed.value("token").map(token::parse_timeout).transpose()?,
        config: parsed.value("config").map(PathBuf::from),
        verbose: parsed.has("verbose"),
        json: parsed.has("json"),
    };
    if args.peers && args.answer {
        return Err("--peers and --answer cannot be combined; run them on different nodes".into());
    }
    if args.apply && (args.peers || args.answer || args.config.is_some()) {
        return Err("--apply cannot be combined with --peers, --answer or --config".into());
    }
    if args.all && (args.apply || args.peers || args.answer || args.config.is_some()) {
        return Err("--all cannot be combined with --apply, --peers, --answer or --config".into());
    }
    if args.plan && !args.apply {
        return Err("--plan can only be used with --apply".into());
    }
    if args.token.is_some() && !args.apply {
        return Err("--token can only be used with --apply".into());
    }
    Ok(args)
}

/// Fetches the reports for `--all`.
type OtherNodes = fn() -> Result<Vec<Report>, String>;

/// Runs `quorate doctor` and returns its exit status. Only `--apply` uses `nodes`.
pub fn run(argv: &[String], nodes: &mut dyn Nodes, others: OtherNodes) -> i32 {
    cli::run(command(), argv, |parsed| examine(parsed, nodes, others))
}

fn examine(parsed: &Parsed, nodes: &mut dyn Nodes, others: OtherNodes) -> i32 {
    let args = match read_args(parsed) {
        Ok(args) => args,
        Err(error) => {
            eprintln!("quorate doctor: {error}");
            return USAGE_ERROR;
        }
    };
    let default = || base::paths::COROSYNC_CONF.path().to_owned();
    let mut facts = gather::facts(&args.config.clone().unwrap_or_else(default));
    if args.apply {
        return run_apply(&args, &facts, nodes);
    }
    let scope = if parsed.has("fence-devices") { Scope::FailedDevices } else { Scope::Devices };
    add_problems(&mut facts, Some(scope).filter(|_| !args.answer && !args.peers));
    if args.answer || args.peers {
        let mut probe = match Probe::open(&facts, args.answer) {
            Ok(probe) => probe,
            Err(error) if error.kind() == std::io::ErrorKind::AddrInUse => {
                eprintln!(
                    "quorate doctor: cannot listen: the ring's UDP port and the fallback port are \
                     in use, probably because another doctor is already running on this host; find \
                     it with `ss -lupn` and stop it"
                );
                return OS_ERROR;
            }
            Err(error) => {
                eprintln!(
                    "quorate doctor: cannot use the ring's port: {error}; check mcastport in \
                     corosync.conf, and that the ring's interface is up"
                );
                return OS_ERROR;
            }
        };
        let duration =
            Duration::from_secs(args.seconds.unwrap_or(if args.answer { 3600 } else { 5 }));
        if args.answer && !args.json {
            println!("answering on UDP port {}; press Ctrl-C to stop", probe.port);
        }
        let mut announced = BTreeSet::new();
        let ran = probe.run(duration, args.peers, |peer| {
            if args.answer && !args.json && announced.insert(peer.address) {
                println!("received packets from {} ({})", peer.name, peer.address);
            }
        });
        if let Err(error) = ran {
            eprintln!(
                "quorate doctor: the network test stopped because of a socket error: {error}; \
                 check with `ip address` that the ring's interface is up, then repeat the test"
            );
            return OS_ERROR;
        }
        facts.peers = probe.peers();
        facts.peers_probed = true;
    }
    let findings = checks::all(&facts);
    if args.all {
        return report_all(&args, Report { node: facts.node, findings }, others);
    }
    if args.json {
        let measurements = facts.engine.as_ref().and_then(|engine| engine.measurements);
        let token = measurements.map(|measurements| token_json(&measurements, &facts, None));
        println!("{}", base::json::pretty(&finding::json(&facts.node, &findings, token)));
    } else {
        print!("{}", finding::with_levels(&findings, args.verbose));
    }
    exit_status(&findings)
}

pub(crate) fn add_problems(facts: &mut Facts, afresh: Option<Scope>) {
    if facts.cluster.as_ref().is_some_and(|cluster| cluster.is_live) {
        let fresh = afresh.map(|scope| admin::readiness::refresh(&CibLocation::local(), scope));
        if let Ok(mut view) = admin::query::cluster_state(&CibLocation::local(), "doctor") {
            view.readiness = fresh.map_or(view.readiness, Into::into);
            facts.readiness = view.readiness.clone();
            if let Some(cluster) = &mut facts.cluster {
                cluster.coverage = status::coverage::coverage(&view, &gather::known(true));
            }
            facts.problems = problems::with_node_losses(&view);
            facts.fence_history = view.live.and_then(|it| it.fencing.ok()).unwrap_or_default();
        }
    } else if !facts.engine_access_denied
        && qb::access::advice().is_none()
        // With `--config`, a host that runs no cluster only checks a file.
        && (facts.engine.is_some() || *facts.config_path == *base::paths::COROSYNC_CONF)
    {
        facts.problems = problems::without_pacemaker();
    }
}

fn report_all(args: &Args, mut own: Report, others: OtherNodes) -> i32 {
    let mut reports = others().unwrap_or_else(|why| {
        let what = format!("the other nodes were not checked: {why}");
        own.findings.push(report::not_checked(what, "run `quorate doctor` on each node"));
        Vec::new()
    });
    reports.insert(0, own);
    if args.json {
        println!("{}", base::json::pretty(&report::json(&reports)));
    } else {
        print!("{}", report::text(&reports, args.verbose));
    }
    if reports.iter().any(Report::has_problems) { PROBLEMS } else { OK }
}

fn run_apply(args: &Args, facts: &Facts, nodes: &mut dyn Nodes) -> i32 {
    if !rustix::process::geteuid().is_root() {
        eprintln!("quorate doctor: permission denied; run --apply as root");
        return NOT_ALLOWED;
    }
    let perform = if args.plan { apply::plan } else { apply::apply };
    let apply::Outcome { findings, measurements, applied_ms, plan } =
        perform(facts, args.token, nodes);
    if args.json {
        let token = measurements.map(|measurements| token_json(&measurements, facts, applied_ms));
        let mut json = finding::json(&facts.node, &findings, token);
        if let Some(object) = json.as_object_mut().filter(|_| args.plan) {
            object.insert("plan".into(), plan.into());
        }
        println!("{}", base::json::pretty(&json));
    } else {
        plan.iter().for_each(|line| println!("{}", base::text::escape_line(line)));
        print!("{}", finding::lines(&findings, true));
    }
    exit_status(&findings)
}

fn token_json(measurements: &Measurements, facts: &Facts, applied_ms: Option<u32>) -> Value {
    let advice = token::advise(measurements, facts);
    let word = match advice {
        Advice::TooFewMeasurements => "too-few-measurements",
        Advice::Keep => "keep",
        Advice::Shorten(_) => "shorten",
        Advice::Raise(_) => "raise",
        Advice::FixDelay => "fix-delay",
        Advice::FixLink => "fix-link",
    };
    json!({
        "timeout_ms": measurements.timeout_ms,
        "observed_ms": measurements.observed_ms,
        "longest_delay_ms": token::longest_delay_ms(measurements, facts.node_count()),
        "advice": word,
        "recommended_ms": advice.timeout(),
        "applied_ms": applied_ms,
    })
}

fn exit_status(findings: &[Problem]) -> i32 {
    let has_problems = findings.iter().any(|finding| finding.severity == Severity::Error);
    if has_problems { PROBLEMS } else { OK }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options() {
        let parse = |line: &str| {
            read_args(
                &cli::parse(command(), &Vec::from_iter(line.split(' ')))
                    .map_err(|error| error.to_string())?,
            )
        };
        let expected =
            Args { peers: true, seconds: Some(3), config: Some("x".into()), ..Args::default() };
        assert_eq!(parse("--peers -s 3 -c x"), Ok(expected));
        for bad in ["-s", "-s 0", "-s x", "--peers --answer", "more", "--all --apply", "--all -c x"]
        {
            assert!(parse(bad).is_err(), "{bad}");
        }
        let expected = Args { apply: true, token: Some(2000), ..Args::default() };
        assert_eq!(parse("--apply --token 2000"), Ok(expected));
        for bad in ["--token 2000", "--apply --token 2s", "--apply --peers", "--apply -c x"] {
            assert!(parse(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn the_token_in_json() {
        let json = token_json(&token::tests::measurements(3650, 12), &Facts::default(), None);
        assert_eq!(
            json.to_string().replace([' ', '\n'], ""),
            concat!(
                r#"{"timeout_ms":3650,"observed_ms":3600000,"longest_delay_ms":12,"#,
                r#""advice":"shorten","recommended_ms":1000,"applied_ms":null}"#
            )
        );
    }
}
