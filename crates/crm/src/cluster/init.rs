//! `crm cluster init`: creates a one-node cluster on this host, with crmsh's defaults.

use std::process::Command;

use admin::source::CibLocation;
use doctor::finding::{self, Level};
use setup::create::{self, Draft};
use setup::sbd;

use super::options::Wish;
use crate::nodes;
use crate::programs;
use crate::ra::Installed;
use crate::say;
use crate::shell::{Options, Shell};
use crate::verdict::Verdict;

/// The default cluster name.
const NAME: &str = "hacluster";

/// A step of `init` that can be run on its own.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Stage {
    /// A crmsh stage that is not needed, because hosts join over TLS.
    Idle,
    Corosync,
    Cluster,
    Admin,
}

fn stage(word: &str) -> Result<Stage, String> {
    Ok(match word {
        "ssh" | "csync2" | "firewalld" => Stage::Idle,
        "corosync" => Stage::Corosync,
        "cluster" => Stage::Cluster,
        "admin" => Stage::Admin,
        "sbd" | "qdevice" | "ocfs2" | "gfs2" | "vgfs" => {
            return Err(format!("the stage {word} is not done by this command: docs/fencing.md"));
        }
        _ => return Err(format!("Invalid stage ({word})")),
    })
}

/// `init`. The outer `Err` is a usage error.
pub(super) fn run(location: &CibLocation, wish: &Wish) -> Result<Result<(), String>, String> {
    let stage = match &wish.words[..] {
        [] => None,
        [word] => Some(stage(word)?),
        _ => return Err("expected one stage, or none".into()),
    };
    if !wish.nodes.is_empty() && !wish.yes {
        return Err("-N goes with -y: nobody can answer questions on other machines".into());
    }
    if wish.watchdog.is_some() && !wants_sbd(wish) {
        return Err("-w goes with -s or -S".into());
    }
    Ok(match stage {
        None => all(location, wish),
        Some(Stage::Idle) => {
            say::info("Nothing to do: machines join over TLS, with a code");
            Ok(())
        }
        Some(Stage::Corosync) => {
            stopped("corosync").and_then(|()| draft(wish)).and_then(|draft| create::write(&draft))
        }
        Some(Stage::Cluster) => stopped("cluster")
            .and_then(|()| create::start())
            .and_then(|()| defaults(location, wish)),
        Some(Stage::Admin) if !create::is_running() => {
            Err("Cluster is inactive - can't run admin stage".into())
        }
        Some(Stage::Admin) => match admin_ip(wish) {
            Some(ip) => address(location, &ip),
            None => Err("the stage admin wants an address: -A IP".into()),
        },
    })
}

fn stopped(stage: &str) -> Result<(), String> {
    if create::is_running() {
        return Err(format!("Cluster is currently active - can't run {stage} stage"));
    }
    Ok(())
}

/// Runs the pre-flight checks and prints the findings. Warnings need confirmation unless `yes` is
/// set.
pub(super) fn consider(conf: &str, yes: bool) -> Result<(), String> {
    let troubles = create::troubles(conf)?;
    let worst = troubles.iter().map(|trouble| trouble.level).max();
    if worst > Some(Level::Good) {
        say::out(&finding::text(&troubles, false));
    }
    match worst {
        Some(Level::Problem) => Err(create::refusal(&troubles)),
        Some(Level::Warning) if !yes && !say::ask("Do you want to continue anyway", false) => {
            Err("Nothing was changed; -y goes on without a question".into())
        }
        _ => Ok(()),
    }
}

fn draft(wish: &Wish) -> Result<Draft, String> {
    let mut wanted = create::Wish {
        cluster: wish.name.clone().unwrap_or_else(|| NAME.to_owned()),
        links: wish.interfaces.clone(),
        transport: wish.transport,
        v6: wish.v6,
    };
    let draft = create::draft(&wanted).map_err(|error| error.to_string())?;
    if !wish.interfaces.is_empty() || wish.several_links {
        return Ok(draft);
    }
    // Use a single link by default.
    wanted.links = draft.links.iter().take(1).map(|(ip, _)| ip.to_string()).collect();
    create::draft(&wanted).map_err(|error| error.to_string())
}

fn all(location: &CibLocation, wish: &Wish) -> Result<(), String> {
    let draft = draft(wish)?;
    consider(&draft.conf, wish.yes)?;
    for (link, (ip, interface)) in draft.links.iter().enumerate() {
        say::info(&format!("Address for ring{link}: {ip} ({interface})"));
    }
    create::create(&with_sbd(draft, wish)?)?;
    defaults(location, wish)?;
    if let Some(ip) = admin_ip(wish) {
        address(location, &ip)?;
    }
    for node in &wish.nodes {
        invite(node)?;
    }
    let own = create::own_address();
    say::info(&format!("Done; on another machine, `crm cluster join -c {own}` comes next"));
    Ok(())
}

/// Runs crm command lines, stopping at the first failure.
fn configure(location: &CibLocation, lines: &[&str], wait: bool) -> Result<(), String> {
    let mut shell = Shell::new(location, Options { wait, ..Options::default() }, false);
    for line in lines {
        if shell.line(line) != Verdict::Done {
            return Err(format!("`crm {line}` is left to do"));
        }
    }
    Ok(())
}

fn wants_sbd(wish: &Wish) -> bool {
    wish.sbd_diskless || !wish.sbd_devices.is_empty()
}

fn with_sbd(draft: Draft, wish: &Wish) -> Result<Draft, String> {
    if !wants_sbd(wish) {
        return Ok(draft);
    }
    let wanted = sbd::Wish { devices: wish.sbd_devices.clone(), watchdog: wish.watchdog.clone() };
    let consents = |device: &str| {
        say::warning(&format!("All data on {device} will be destroyed!"));
        wish.yes || say::ask("Are you sure you wish to use this device", false)
    };
    Ok(Draft { sbd: Some(sbd::prepare(&wanted, &consents)?), ..draft })
}

fn defaults(location: &CibLocation, wish: &Wish) -> Result<(), String> {
    let devices = wish.sbd_devices.join(",");
    let device =
        format!("configure primitive stonith-sbd stonith:fence_sbd params devices={devices}");
    // Fencing first: a configuration without any is refused.
    let mut lines = Vec::new();
    if !devices.is_empty() {
        lines.extend([&device[..], "configure property stonith-enabled=true"]);
    } else if wish.sbd_diskless {
        say::warning(
            "Without a disk, sbd protects clusters of three nodes or with a quorum device",
        );
        let line = "configure property stonith-enabled=true stonith-watchdog-timeout=-1";
        lines.extend([line, "configure property stonith-timeout=60"]);
    } else {
        say::warning(
            "Fencing is off (stonith-enabled=false), so a split network can destroy data: \
             `quorate cluster add-fence` helps to set it up",
        );
        lines.push("configure property stonith-enabled=false");
    }
    lines.extend([
        "configure rsc_defaults rsc-options: migration-threshold=3 resource-stickiness=1",
        "configure op_defaults op-options: timeout=600",
    ]);
    configure(location, &lines, false)
}

/// The address given with `-A`, or else entered at a prompt.
fn admin_ip(wish: &Wish) -> Option<String> {
    if wish.admin_ip.is_some() || wish.yes {
        return wish.admin_ip.clone();
    }
    if !say::ask("Do you wish to configure a virtual IP address", false) {
        return None;
    }
    say::out("Virtual IP []: ");
    let mut line = String::new();
    // Treat a read error as "no address".
    std::io::stdin().read_line(&mut line).ok()?;
    Some(line.trim().to_owned()).filter(|ip| !ip.is_empty())
}

fn address(location: &CibLocation, ip: &str) -> Result<(), String> {
    ip.parse::<std::net::IpAddr>()
        .map_err(|_| format!("expected an IP address that no machine has, found `{ip}`"))?;
    let mut ping = Command::new("ping");
    ping.args(["-c", "1", "-W", "1", ip]);
    if programs::said("ping", programs::gather(ping, None)).is_ok() {
        return Err(format!("Address already in use: {ip}"));
    }
    let agent = Installed::system().for_addresses();
    let line = format!(
        "configure primitive admin-ip {agent} params ip={ip} op monitor interval=10 timeout=20"
    );
    configure(location, &[&line], true)
}

/// Makes another host join, over ssh.
fn invite(node: &str) -> Result<(), String> {
    nodes::checked(&[node.to_owned()])?;
    let code = create::new_code()?;
    say::info(&format!("{node} joins"));
    let line = format!("quorate cluster join --yes -- {} {code}", create::own_address());
    let mut command = Command::new("ssh");
    command.args(nodes::SSH_OPTIONS).args([node, "--", &line]);
    let output = programs::said("ssh", programs::gather(command, None));
    if output.is_ok() {
        return Ok(());
    }
    Err(format!("{node} did not join: {}; there, run: {line}", nodes::failure(&output)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stages_are_known_or_named() {
        assert_eq!(stage("csync2"), Ok(Stage::Idle));
        assert_eq!(stage("cluster"), Ok(Stage::Cluster));
        assert!(stage("qdevice").unwrap_err().contains("is not done"));
        assert_eq!(stage("--nodes").unwrap_err(), "Invalid stage (--nodes)");
    }
}
