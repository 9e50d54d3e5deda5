//! Warns if firewalld or ufw blocks a host's ports, with the command that opens them.

use std::time::Duration;

use doctor::finding::{Kind, Problem};
use programs::Program;

use crate::join_listener::PORT;

/// The lock manager of GFS2 and OCFS2.
const DLM_PORT: u16 = 21064;

/// The output of a command, if it succeeds.
type Ask<'a> = &'a dyn Fn(&str, &[&str]) -> Option<String>;

/// ufw translates its output.
fn ask(program: &str, words: &[&str]) -> Option<String> {
    let program = Program::new(program).args(words).env("LC_ALL", "C").env("LANGUAGE", "C");
    program.text(Duration::from_secs(60)).ok()
}

pub(crate) fn of_node() -> Option<Problem> {
    node(&ask)
}

pub(crate) fn of_witness(port: u16) -> Option<Problem> {
    witness(&ask, port)
}

fn node(ask: Ask<'_>) -> Option<Problem> {
    let is_open = || has_service(ask) && has_port(ask, PORT);
    let (name, command) = if has_firewalld(ask) && !is_open() {
        (
            "firewalld",
            open_in_firewalld(&format!("--add-service=high-availability --add-port={PORT}/tcp")),
        )
    } else if ufw_blocks(ask, PORT) {
        // Each of knet's eight links has its own UDP port.
        let last = PORT + 7;
        (
            "ufw",
            format!(
                "ufw allow {PORT}/tcp && ufw allow {PORT}:{last}/udp && ufw allow {DLM_PORT}/tcp"
            ),
        )
    } else {
        return None;
    };
    Some(Problem::warning(Kind::Firewall, format!("{name} blocks cluster traffic"), command))
}

fn witness(ask: Ask<'_>, port: u16) -> Option<Problem> {
    // firewalld's service for clusters includes the default port.
    let is_open = || has_port(ask, port) || port == witness::wire::PORT && has_service(ask);
    let (name, command) = if has_firewalld(ask) && !is_open() {
        ("firewalld", open_in_firewalld(&format!("--add-port={port}/tcp")))
    } else if ufw_blocks(ask, port) {
        ("ufw", format!("ufw allow {port}/tcp"))
    } else {
        return None;
    };
    Some(Problem::warning(Kind::Firewall, format!("{name} blocks TCP port {port}"), command))
}

fn has_firewalld(ask: Ask<'_>) -> bool {
    ask("firewall-cmd", &["--state"]).is_some()
}

fn has_service(ask: Ask<'_>) -> bool {
    ask("firewall-cmd", &["--query-service=high-availability"]).is_some()
}

fn has_port(ask: Ask<'_>, port: u16) -> bool {
    ask("firewall-cmd", &[&format!("--query-port={port}/tcp")]).is_some()
}

fn open_in_firewalld(options: &str) -> String {
    format!("firewall-cmd --permanent {options} && firewall-cmd --reload")
}

fn ufw_blocks(ask: Ask<'_>, port: u16) -> bool {
    let status = ask("ufw", &["status"]).unwrap_or_default();
    let is_active = status.lines().next().is_some_and(|line| line.ends_with(" active"));
    let is_rule = |line: &str| line.split(['/', ':', ',', ' ']).next() == Some(&port.to_string());
    is_active && !status.lines().any(is_rule)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_closed_port_is_named_with_its_command() {
        let advice = |problem: Option<Problem>| format!("{problem:?}");
        let ufw = |status: &'static str| {
            move |program: &str, _: &[&str]| (program == "ufw").then(|| status.to_owned())
        };
        let active = ufw("Status: active\n\n5405/tcp  ALLOW  Anywhere\n54030  ALLOW  Anywhere\n");
        assert!(node(&active).is_none() && witness(&ufw("Status: inactive\n"), 5403).is_none());
        assert!(advice(witness(&active, 5403)).contains("ufw allow 5403/tcp"));
        assert!(advice(node(&ufw("Status: active\n"))).contains("ufw allow 21064/tcp"));
        let firewalld = |program: &str, words: &[&str]| {
            (program == "firewall-cmd" && !words[0].starts_with("--query-port")).then(String::new)
        };
        assert!(witness(&firewalld, 5403).is_none());
        assert!(advice(witness(&firewalld, 5500)).contains("--add-port=5500/tcp"));
        assert!(advice(node(&firewalld)).contains("--add-port=5405/tcp"));
    }
}
