//! The commands `quorate web` and `quorate token`.

mod log;
mod service;
mod start;
pub mod token;

use std::net::{IpAddr, SocketAddr};

use base::CrmExit;
use cli::{Command, Parsed, value};

use crate::tls::authority::ClusterSecret;
use start::Address;

pub(crate) const TLS_PORT: u16 = 7630;
const METRICS_PORT: u16 = 9664;

/// Why a command failed.
enum Failure {
    Usage(String),
    Failed(String),
}

impl From<String> for Failure {
    fn from(message: String) -> Failure {
        Failure::Failed(message)
    }
}

pub fn command() -> Command {
    cli::command("web", "serve the cluster's page, HTTP API, metrics and health checks")
        .before_help(
            "Serves the page and the API over TLS, and metrics and health checks over plain HTTP without login.\n\
             Members of the group haclient log in with their passwords; programs use `quorate token`.\n\
             To run it as a service: systemctl enable --now quorate-web",
        )
        .args([
            value("listen", 'l', "ADDRESS", "address of the page and the API (default: all, port 7630)"),
            value("metrics", 'm', "ADDRESS", "address of metrics and health (default: all, port 9664)"),
        ])
        .subcommands([
            cli::command("ca", "print the certificate of the cluster's authority, for browsers and curl --cacert"),
            cli::command(start::SERVICE, "").arg(cli::operand("MODE", "")).hide(true),
        ])
        .after_help(
            "ADDRESS is IP, IP:PORT, [IPV6]:PORT, :PORT, or none. Both options can be repeated.\n\
             Exit status: 0 success, 1 failure, 64 invalid command line.",
        )
}

/// Parses the command line, runs the command and reports its failure.
fn run(command: Command, args: &[String], work: fn(&Parsed) -> Result<(), Failure>) -> i32 {
    let name = command.get_name().to_owned();
    cli::run(command, args, |parsed| match work(parsed) {
        Ok(()) => CrmExit::Ok.code(),
        Err(Failure::Usage(why)) => {
            eprintln!("quorate {name}: {why}\nSee `quorate {name} --help`.");
            CrmExit::Usage.code()
        }
        Err(Failure::Failed(why)) => {
            eprintln!("quorate {name}: {why}");
            CrmExit::Error.code()
        }
    })
}

pub fn main(args: &[String]) -> i32 {
    if args.get(1).is_some_and(|word| word == service::CHECK_LOGIN) {
        log::install();
        return service::check_login();
    }
    run(command(), args, web)
}

fn web(parsed: &Parsed) -> Result<(), Failure> {
    let words: Vec<&str> = parsed.rest.iter().map(String::as_str).collect();
    // The second value is true if no option was given.
    match (&words[..], parsed.items.is_empty()) {
        ([], _) => {
            let tls = addresses(parsed, "listen", TLS_PORT)?;
            let metrics = addresses(parsed, "metrics", METRICS_PORT)?;
            if tls.is_empty() && metrics.is_empty() {
                return Err(Failure::Usage(
                    "--listen and --metrics are both `none`; give one an address".into(),
                ));
            }
            log::install();
            Ok(start::server(&tls, &metrics)?)
        }
        (["ca"], true) => {
            print!("{}", ClusterSecret::read()?.authority().map_err(|error| error.to_string())?);
            Ok(())
        }
        ([start::SERVICE, rest @ ..], true) if matches!(rest, [] | [start::AS_CHILD]) => {
            log::install();
            match start::privileged_service(!rest.is_empty())? {}
        }
        (["ca", ..], _) => Err(Failure::Usage("`ca` takes no options or arguments".into())),
        ([word, ..], _) => Err(Failure::Usage(format!("unknown subcommand `{word}`"))),
    }
}

fn addresses(parsed: &Parsed, option: &str, port: u16) -> Result<Vec<Address>, Failure> {
    match parsed.values(option).collect::<Vec<_>>()[..] {
        [] => Ok(vec![Address::All(port)]),
        ["none"] => Ok(Vec::new()),
        ref texts => {
            let invalid = |text| {
                let forms = "IP, IP:PORT, [IPV6]:PORT, :PORT, or only `none`";
                Failure::Usage(format!("invalid address `{text}` for --{option}: use {forms}"))
            };
            texts.iter().map(|text| address(text, port).ok_or_else(|| invalid(text))).collect()
        }
    }
}

fn address(text: &str, default_port: u16) -> Option<Address> {
    if let Some(port) = text.strip_prefix(':').and_then(|port| port.parse().ok()) {
        return Some(Address::All(port));
    }
    let with_default = || text.parse::<IpAddr>().ok().map(|ip| SocketAddr::new(ip, default_port));
    text.parse().ok().or_else(with_default).map(Address::One)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_have_four_forms() {
        let one = |text: &str| Some(Address::One(text.parse().unwrap()));
        assert_eq!(address(":443", 1), Some(Address::All(443)));
        assert_eq!(address("10.0.0.1", 1), one("10.0.0.1:1"));
        assert_eq!(address("::1", 1), one("[::1]:1"));
        assert_eq!(address("[::1]:2", 1), one("[::1]:2"));
        for text in ["", ":", ":65536", "443", "node1", "10.0.0.1:x"] {
            assert_eq!(address(text, 1), None, "{text}");
        }
    }
}
