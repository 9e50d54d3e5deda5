//! The `quorate witness` command: options and output.

use std::os::unix::net::UnixStream;

use base::text::escape_for_terminal;
use cli::{Command, Parsed, flag, operand, value};
use member::Error;
use pairing::frame;
use witness::wire::{PORT, Tls};

use crate::{machine, units};
use witness_daemons::server::{self, CONTROL_TIMEOUT, Cluster, Reply, Request};

const UNIT: &str = "quorate-witness.service";

pub(crate) fn command() -> Command {
    let quiet = || flag("quiet", 'q', "print only the code");
    let subcommands =
        [
            cli::command("setup", "start the witness on this host, and print a code for a cluster")
                .arg(quiet()),
            cli::command("code", "print a new code, valid for one cluster and for ten minutes")
                .arg(quiet()),
            cli::command("status", "list the clusters, and the nodes that have the vote")
                .arg(flag("json", ' ', "print JSON")),
            cli::command(
                "forget",
                "give no more votes to a cluster; without TLS, only forget who had the vote",
            )
            .arg(operand("CLUSTER", "its name or id").required(true)),
            cli::command("run", "run the witness in the foreground, as its unit does").args([
                value("port", 'p', "PORT", "the TCP port (default 5403)"),
                value(
                    "tls",
                    ' ',
                    "required|on|off",
                    "with on or off, any host gets votes without a code (default: required)",
                ),
            ]),
        ];
    cli::command("witness", "give clusters a deciding vote from a host outside them")
        .subcommand_required(true)
        .arg_required_else_help(true)
        .subcommands(subcommands)
        .after_help("Exit status: 0 success, 1 failure, 64 invalid command line.")
}

pub(crate) fn run(argv: &[String]) -> i32 {
    cli::run(command(), argv, |parsed| {
        let failure = match run_options(parsed) {
            Ok(options) => perform(parsed, options).err().map(|why| (why, 1)),
            Err(why) => Some((why, 64)),
        };
        failure.map_or(0, |(why, status)| {
            eprintln!("quorate witness: {}", escape_for_terminal(&why.to_string()));
            status
        })
    })
}

fn run_options(parsed: &Parsed) -> Result<(u16, Tls), Error> {
    let tls = match parsed.value("tls") {
        None | Some("required") => Tls::Required,
        Some("on") => Tls::Offered,
        Some("off") => Tls::Off,
        Some(other) => {
            return Err(Error::Refused(format!("`{other}` is not required, on or off (--tls)")));
        }
    };
    let port = |text: &str| text.parse().map_err(|_| format!("`{text}` is not a port (--port)"));
    Ok((parsed.value("port").map_or(Ok(PORT), port).map_err(Error::refused)?, tls))
}

fn perform(parsed: &Parsed, (port, tls): (u16, Tls)) -> Result<(), Error> {
    let request = match Vec::from_iter(parsed.rest.iter().map(String::as_str))[..] {
        ["run"] => return server::run(port, tls).map_err(Error::Refused),
        ["setup"] => {
            start_unit()?;
            Request::Code
        }
        ["code"] => Request::Code,
        ["forget", cluster] => Request::Forget(cluster.to_owned()),
        _ => Request::Status,
    };
    match ask(&request)? {
        Reply::Failed(why) => return Err(Error::Unknown(why)),
        Reply::Forgotten => println!("the cluster gets no more votes"),
        Reply::LeaseForgotten => {
            println!("the cluster has no TLS, so any of its partitions may get the vote next")
        }
        Reply::Code { code, .. } if parsed.has("quiet") => println!("{}", code.unwrap_or_default()),
        Reply::Code { code, port } => {
            let links = machine::links(&[], false).unwrap_or_default();
            let address = links.first().map_or_else(machine::name, |link| link.ip.to_string());
            let option = if port == PORT { String::new() } else { format!(" --port {port}") };
            println!(
                "The witness listens on TCP port {port}. On one node of the cluster, within ten minutes:\n"
            );
            println!(
                "    quorate cluster add-witness {address} {}{option}\n",
                code.as_deref().unwrap_or("--no-tls")
            );
            if let Some(problem) = crate::firewall::of_witness(port) {
                eprintln!("warning: {}. Run: {}", problem.text, problem.help);
            }
        }
        Reply::Status(all) if parsed.has("json") => {
            println!("{}", serde_json::json!({ "clusters": all }));
        }
        Reply::Status(all) if all.is_empty() => println!("No cluster uses this witness."),
        Reply::Status(all) => all.iter().for_each(print_cluster),
    }
    Ok(())
}

/// A new unit that fails is neither enabled nor restarted: it would take the port from another witness
/// when that restarts. One that was enabled before is not stopped, because clusters may need it.
fn start_unit() -> Result<(), Error> {
    if let Err(why) = units::systemctl(&["start", UNIT]) {
        if !units::is_enabled(UNIT) {
            // The second command also clears systemd's limit on starts.
            for undo in ["stop", "reset-failed"] {
                let _ = units::systemctl(&[undo, UNIT]);
            }
        }
        let advice = if units::is_active("corosync-qnetd.service") {
            "corosync-qnetd runs here, by default on the same port. If no cluster needs it, run \
             `systemctl disable --now corosync-qnetd`; otherwise put OPTIONS=\"--port PORT\" into \
             /etc/default/quorate-witness. See"
        } else {
            "see"
        };
        return Err(Error::Unknown(format!("{why}; {advice} `journalctl -u {UNIT}`")));
    }
    units::systemctl(&["enable", "--quiet", UNIT])
}

fn ask(request: &Request) -> Result<Reply, Error> {
    let [first, second] = server::control_sockets();
    let socket =
        UnixStream::connect(first).or_else(|error| UnixStream::connect(second).or(Err(error)));
    let reply = socket.and_then(|mut socket| {
        socket.set_read_timeout(Some(CONTROL_TIMEOUT * 10))?;
        frame::send(&mut socket, request)?;
        frame::receive(&mut socket, frame::REPLY_MAX)
    });
    reply.map_err(|error| {
        format!(
            "cannot reach the witness on this host: {error}. Run this as root; `quorate witness \
             setup` starts the witness"
        )
    }).map_err(Error::Unknown)
}

fn print_cluster(cluster: &Cluster) {
    let id = cluster.id.as_deref().unwrap_or("without TLS");
    println!("{} ({id})", escape_for_terminal(&cluster.name));
    if let Some(why) = &cluster.hindrance {
        println!("  the witness cannot pass the vote on, because {why}");
    }
    if cluster.clients.is_empty() {
        println!("  no node is connected");
    }
    for client in &cluster.clients {
        let vote = match client.has_vote {
            Some(true) => "has the vote",
            Some(false) => "does not have the vote",
            None => "waits for the decision",
        };
        println!("  node {} {vote}; its partition: {}", client.node, list(&client.members));
        client.reason.iter().for_each(|reason| println!("    because {reason}"));
    }
    if !cluster.holders.is_empty() {
        println!("  the vote went last to: {}", list(&cluster.holders));
    }
    if !cluster.newcomers.is_empty() {
        println!("  still without the configuration: {}", list(&cluster.newcomers));
    }
}

fn list(nodes: &[u32]) -> String {
    Vec::from_iter(nodes.iter().map(u32::to_string)).join(", ")
}
