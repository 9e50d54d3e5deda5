//! The `quorate doctor` command: options and output.

use crate::finding::{self, Level};
use crate::probe::Probe;
use crate::{checks, gather, problems};
use admin::source::CibLocation;
use base::options::{self, Opt, flag, value};
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

const USAGE: &str = "\
Usage: quorate doctor [OPTIONS]

Finds common causes of cluster failures and suggests fixes. Checks corosync.conf, name resolution,
interfaces, the key, votes, the clock, the ring and fencing, and lists the problems of a running
cluster. Changes nothing.

To test the network between nodes, run `quorate doctor --answer` on the other nodes, then
`quorate doctor --peers` here. This detects blocked or one-way traffic, MTU and multicast problems,
and differences in key, configuration and time. If possible, do it before starting corosync, so
that the ring's own port is tested.

  -p, --peers           also check the other nodes
  -a, --answer          reply to checks from other nodes (until interrupted, or for --seconds)
  -s, --seconds S       how long to check (default 5) or to reply (default 3600)
  -c, --config FILE     configuration file (default /etc/corosync/corosync.conf)
  -v, --verbose         also show checks that passed
      --json            print the findings as JSON
  -h, --help            show this help

Exit status: 0 no problems (warnings are possible), 1 problems found, 64 invalid command line,
71 socket error.
";

const OK: i32 = 0;
const PROBLEMS: i32 = 1;
const USAGE_ERROR: i32 = 64;
const OS_ERROR: i32 = 71;

#[derive(Clone, PartialEq, Eq, Debug, Default)]
struct Args {
    peers: bool,
    answer: bool,
    seconds: Option<u64>,
    config: Option<PathBuf>,
    verbose: bool,
    json: bool,
    help: bool,
}

/// The help text describes these, so the rows have no help of their own.
const OPTIONS: &[Opt] = &[
    flag("peers", 'p', "", ""),
    flag("answer", 'a', "", ""),
    value("seconds", 's', "S", "", ""),
    value("config", 'c', "FILE", "", ""),
    flag("verbose", 'v', "", ""),
    flag("json", ' ', "", ""),
    flag("help", 'h', "", ""),
];

fn parse(argv: &[String]) -> Result<Args, String> {
    let parsed = options::parse(OPTIONS, argv).map_err(|error| format!("{error}; see --help"))?;
    if let Some(word) = parsed.rest.first() {
        return Err(format!("unexpected argument `{word}`; see --help"));
    }
    let mut seconds = None;
    for text in parsed.values("seconds") {
        match text.parse::<u32>() {
            Ok(number @ 1..) => seconds = Some(number.into()),
            _ => return Err(format!("invalid --seconds `{text}`: expected a positive number")),
        }
    }
    let args = Args {
        peers: parsed.has("peers"),
        answer: parsed.has("answer"),
        seconds,
        config: parsed.value("config").map(PathBuf::from),
        verbose: parsed.has("verbose"),
        json: parsed.has("json"),
        help: parsed.has("help"),
    };
    if args.peers && args.answer {
        return Err("--peers and --answer cannot be combined; run them on different nodes".into());
    }
    Ok(args)
}

pub(crate) fn run(argv: &[String]) -> i32 {
    let args = match parse(argv.get(1..).unwrap_or_default()) {
        Ok(args) => args,
        Err(error) => {
            eprintln!("quorate doctor: {error}");
            return USAGE_ERROR;
        }
    };
    if args.help {
        print!("{USAGE}");
        return OK;
    }
    let default = || base::paths::COROSYNC_CONF.path().to_owned();
    let mut facts = gather::facts(&args.config.clone().unwrap_or_else(default));
    if facts.cluster.as_ref().is_some_and(|cluster| cluster.is_live) {
        let read = problems::read(&CibLocation::local(), "doctor");
        facts.problems = read.map(|(_, found)| found).unwrap_or_default();
    }
    if args.answer || args.peers {
        let mut probe = match Probe::open(&facts, args.answer) {
            Ok(probe) => probe,
            Err(error) if error.kind() == std::io::ErrorKind::AddrInUse => {
                eprintln!(
                    "quorate doctor: port in use; another doctor is already running on this host"
                );
                return OS_ERROR;
            }
            Err(error) => {
                eprintln!("quorate doctor: cannot use the ring's port: {error}");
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
            eprintln!("quorate doctor: {error}");
            return OS_ERROR;
        }
        facts.peers = probe.peers();
        facts.peers_probed = true;
    }
    let findings = checks::all(&facts);
    if args.json {
        println!("{}", finding::json(&facts.node, &findings));
    } else {
        print!("{}", finding::text(&findings, args.verbose));
    }
    let has_problems = findings.iter().any(|finding| finding.level == Level::Problem);
    if has_problems { PROBLEMS } else { OK }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options() {
        let parse =
            |line: &str| parse(&line.split_whitespace().map(str::to_owned).collect::<Vec<_>>());
        let expected =
            Args { peers: true, seconds: Some(3), config: Some("x".into()), ..Args::default() };
        assert_eq!(parse("--peers -s 3 -c x"), Ok(expected));
        for bad in ["-s", "-s 0", "-s x", "--peers --answer", "more"] {
            assert!(parse(bad).is_err(), "{bad}");
        }
    }
}
