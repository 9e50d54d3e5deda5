//! The command line of `quorate bench`.

use std::io;
use std::path::Path;

use lab::control::run_sandboxed;

const USAGE: &str = "\
Usage: quorate bench [cluster] [RESOURCESxNODES...] [ROUNDS]
                                           compare the whole stack with Debian's; the default size
                                           is 200x3. 0x16: daemons alone, on 16 hosts; 10MBx3:
                                           a 10 MB CIB that several clients change;
                                           100remotex3: 100 remote nodes. With several sizes, a
                                           last table shows how the cost grows
       quorate bench commands [ROUNDS]     how long `crm status`, `crm configure property` and
                                           `crm resource move` take on an idle cluster
       quorate bench web [RESOURCESxNODES] response time and memory of `quorate web`, and what 100
                                           open pages cost the daemons; the default size is 1000x16
       quorate bench engine [full | TRANSPORT:NODES...] [ROUNDS] [ordinary] [latency]
                                           the engine alone; `full`: all transports, message sizes
                                           and numbers of nodes; or only the rings named, such as
                                           udpu:8, knet:3 and aes:3 (aes256/sha256); `ordinary`:
                                           run the clients without real-time priority; `latency`:
                                           measure only latency
       quorate bench gray [FAULT...] [STACKS...]
                                           what one sick node or link costs the others. FAULT: none,
                                           loss1, loss5, loss20, flap-short, flap-long, pause-short,
                                           pause-long, link0-loss20, link0-mtu, mtu-after, disk-hang.
                                           STACKS: ours, debian, sick-debian, sick-ours
       quorate bench recovery [FAULT...] [STACK...]
                                           how long a client of nginx gets no answer.
                                           FAULT: process, busy, busy-power, engine, power, pause,
                                           move. STACK: ours, debian, keepalived
       quorate bench services [ETCD] [ROUNDS]
                                           locks and the key-value store, compared with the etcd
                                           executable at the path ETCD
       quorate bench table [FILE...]       run the main benchmarks, print tables, and update their
                                           rows in these Markdown files
       quorate bench table recovery [FILE...]
                                           the same for the rows of `recovery` alone
       quorate bench cib [ROUNDS]          CIB operations and commands
       quorate bench tools [ROUNDS]        startup time of each command
       quorate bench scheduler [...]       compare the scheduler with Debian's crm_simulate
";

/// `quorate bench …`.
pub(crate) fn main(args: &[String]) -> i32 {
    match args.get(1).map(String::as_str) {
        Some("--help" | "-h" | "help") => {
            print!("{USAGE}");
            return 0;
        }
        Some("table") => {
            let done = super::summary::run(&args[2..]);
            return done.map_or_else(
                |error| {
                    eprintln!("quorate bench table: {error}");
                    base::CrmExit::Error.code()
                },
                |()| 0,
            );
        }
        Some("cib" | "scheduler" | "services" | "tools") => {}
        Some(what @ ("gray" | "recovery")) => {
            let is_known =
                if what == "gray" { super::gray::is_known } else { super::recovery::is_known };
            if let Some(bad) = args[2..].iter().find(|word| !is_known(word)) {
                eprintln!(
                    "quorate bench {what}: invalid argument `{bad}`; expected a fault or stacks"
                );
                eprint!("{USAGE}");
                return base::CrmExit::Usage.code();
            }
        }
        Some("engine") => {
            let is_known = super::engine::is_known;
            if let Some(bad) = args[2..].iter().find(|word| !is_known(word)) {
                eprintln!(
                    "quorate bench engine: invalid argument `{bad}`; expected a ring such as knet:3, a number of rounds, `full`, `ordinary` or `latency`"
                );
                eprint!("{USAGE}");
                return base::CrmExit::Usage.code();
            }
        }
        _ => {
            if let Some(bad) = args[1..].iter().find(|word| !super::cluster::is_known(word)) {
                eprintln!(
                    "quorate bench: invalid argument `{bad}`; expected a benchmark, a number of rounds or a size \
                     such as 200x3 or 10MBx3 (three hosts at least)"
                );
                eprint!("{USAGE}");
                return base::CrmExit::Usage.code();
            }
        }
    }
    // These need no hosts.
    if args.get(1).is_some_and(|what| what == "cib") {
        return super::cib::main(&args[1..]);
    }
    if args.get(1).is_some_and(|what| what == "tools") {
        return super::tools::run(&args[2..]);
    }
    if args.get(1).is_some_and(|what| what == "scheduler") {
        return super::scheduler::run(&args[2..]);
    }
    run_sandboxed("bench", &args[1..])
}

/// Runs a benchmark that needs hosts, in the lab's director.
pub(crate) fn direct(tree: &Path, args: &[String]) -> io::Result<bool> {
    match args.first().map(String::as_str) {
        Some("engine") => super::engine::run(tree, &args[1..]),
        Some("gray") => super::gray::run(tree, &args[1..]),
        Some("recovery") => super::recovery::run(tree, &args[1..]),
        Some("services") => super::services::run(tree, &args[1..]).map(|()| true),
        _ => super::cluster::run(tree, args),
    }
}
