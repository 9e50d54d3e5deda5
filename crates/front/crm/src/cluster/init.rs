//! `crm cluster init`: creates a one-node cluster on this host, with crmsh's defaults.

use admin::review::Force;
use admin::source::CibLocation;
use admin::ssh::{Ssh, Streams};
use programs::Program;
use setup::create::{self, Draft};
use setup::finding::{self, Severity};
use setup::layout::Transport;
use setup::sbd;

use super::file_system::Kind;
use super::options::Args;
use crate::captured::{self, Output};
use crate::console;
use crate::nodes;
use crate::options::Options;
use crate::outcome::Outcome;
use crate::shell::Shell;
use crm_language::InstalledAgents;

const DEFAULT_NAME: &str = "hacluster";

/// A step of `init` that can be run on its own.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Stage {
    /// A crmsh stage that is not needed, because hosts join over TLS.
    NotNeeded,
    Corosync,
    Sbd,
    Cluster,
    Admin,
    Qdevice,
    FileSystem(Kind),
}

fn stage(word: &str) -> Result<Stage, String> {
    Ok(match word {
        "ssh" | "csync2" | "firewalld" => Stage::NotNeeded,
        "corosync" => Stage::Corosync,
        "sbd" => Stage::Sbd,
        "cluster" => Stage::Cluster,
        "admin" => Stage::Admin,
        "qdevice" => Stage::Qdevice,
        "gfs2" => Stage::FileSystem(Kind::Gfs2),
        "ocfs2" | "vgfs" => Stage::FileSystem(Kind::Ocfs2),
        _ => return Err(format!("Invalid stage ({word})")),
    })
}

/// `init`. The outer `Err` is a usage error.
pub(super) fn run(location: &CibLocation, args: &Args) -> Result<Result<(), String>, String> {
    let stage = match &args.words[..] {
        [] => None,
        [word] => Some(stage(word)?),
        _ => return Err("expected at most one stage".into()),
    };
    if !args.nodes.is_empty() && !args.yes {
        return Err("-N requires -y, because prompts on other hosts cannot be answered".into());
    }
    if args.watchdog.is_some() && !wants_sbd(args) {
        return Err("-w requires -s or -S, because only sbd uses the watchdog".into());
    }
    if args.unicast && args.transport == Transport::Knet {
        console::warning("-u selects udpu, which has only one link; using knet, also unicast");
    }
    Ok(match stage {
        None => all_stages(location, args),
        Some(Stage::NotNeeded) => {
            console::info(
                "Nothing to do: this stage is not needed, because hosts join over TLS with a \
                 join code",
            );
            Ok(())
        }
        Some(Stage::Corosync) => require_stopped("corosync")
            .and_then(|()| draft(args))
            .and_then(|draft| create::write(&draft).map_err(String::from)),
        Some(Stage::Sbd) if !wants_sbd(args) => {
            return Err("the sbd stage requires -s or -S".into());
        }
        Some(Stage::Sbd) if create::is_running() => {
            sbd::change(&sbd_request(args), Force::Yes, &console::info).map_err(String::from)
        }
        Some(Stage::Sbd) => sbd::write(&sbd_request(args)).map_err(String::from),
        Some(Stage::Cluster) => require_stopped("cluster")
            .and_then(|()| create::start().map_err(String::from))
            .and_then(|()| set_defaults(location, args)),
        Some(Stage::Qdevice) => {
            args.witness.as_ref().ok_or("the qdevice stage requires --qnetd-hostname")?.add()
        }
        Some(Stage::FileSystem(kind)) => {
            let wanted = args.file_system.as_ref().filter(|it| it.kind == kind);
            let name = kind.name();
            wanted.ok_or(format!("the {name} stage requires --{name}-device"))?.create(location)
        }
        Some(Stage::Admin) if !create::is_running() => {
            Err("Cluster is inactive - can't run admin stage".into())
        }
        Some(Stage::Admin) => match admin_ip(args) {
            Some(ip) => add_admin_ip(location, &ip),
            None => Err("the admin stage requires an address; use -A IP".into()),
        },
    })
}

fn require_stopped(stage: &str) -> Result<(), String> {
    if create::is_running() {
        return Err(format!("Cluster is currently active - can't run {stage} stage"));
    }
    Ok(())
}

/// Runs the pre-flight checks and prints the findings. Warnings need confirmation unless `yes` is
/// set.
pub(super) fn check_host(conf: &str, yes: bool) -> Result<(), String> {
    let findings = create::preflight(conf)?;
    let worst = findings.iter().map(|finding| finding.severity).max();
    if worst > Some(Severity::Good) {
        console::out(&finding::text(&findings, false));
    }
    match worst {
        Some(Severity::Error) => Err(create::preflight_error(&findings)),
        Some(Severity::Warning)
            if !yes && !console::confirm("Do you want to continue anyway", false) =>
        {
            Err("Nothing was changed; use -y to continue despite the warnings".into())
        }
        _ => Ok(()),
    }
}

/// Builds the new cluster's `corosync.conf` in memory.
fn draft(args: &Args) -> Result<Draft, String> {
    let mut wanted = create::CreateOptions {
        cluster: args.name.clone().unwrap_or_else(|| DEFAULT_NAME.to_owned()),
        links: args.interfaces.clone(),
        transport: args.transport,
        v6: args.v6,
    };
    let draft = create::draft(&wanted).map_err(|error| error.to_string())?;
    if !args.interfaces.is_empty() || args.several_links {
        return Ok(draft);
    }
    // Use a single link by default.
    wanted.links = draft.links.iter().take(1).map(|(ip, _)| ip.to_string()).collect();
    create::draft(&wanted).map_err(|error| error.to_string())
}

fn all_stages(location: &CibLocation, args: &Args) -> Result<(), String> {
    if let Some(wanted) = &args.file_system {
        if !wants_sbd(args) {
            return Err("a cluster file system needs fencing; add -s DISK or -S".into());
        }
        wanted.check_host(&args.sbd_devices)?;
    }
    let draft = draft(args)?;
    check_host(&draft.conf, args.yes)?;
    for (link, (ip, interface)) in draft.links.iter().enumerate() {
        console::info(&format!("Address for ring{link}: {ip} ({interface})"));
    }
    create::create(&with_sbd(draft, args)?)?;
    set_defaults(location, args)?;
    if let Some(ip) = admin_ip(args) {
        add_admin_ip(location, &ip)?;
    }
    for node in args.nodes.iter().filter(|node| !super::aliases::is_this_host(node)) {
        join_over_ssh(node)?;
    }
    args.witness.iter().try_for_each(|witness| witness.add())?;
    args.file_system.iter().try_for_each(|wanted| wanted.create(location))?;
    let own = create::own_address();
    console::info(&format!("Done; to add another host, run `crm cluster join -c {own}` on it"));
    Ok(())
}

/// Runs crm command lines, stopping at the first failure.
fn configure(location: &CibLocation, lines: &[&str], wait: bool) -> Result<(), String> {
    let mut shell = Shell::new(location, Options { wait, ..Options::default() }, false);
    for line in lines {
        if shell.line(line) != Outcome::Done {
            return Err(format!("`crm {line}` failed; fix the error above and run that command"));
        }
    }
    Ok(())
}

fn wants_sbd(args: &Args) -> bool {
    args.sbd_diskless || !args.sbd_devices.is_empty()
}

fn sbd_request(args: &Args) -> sbd::Request {
    sbd::Request {
        disks: sbd::Disks::Set(args.sbd_devices.clone()),
        watchdog: args.watchdog.clone(),
        name: Some("stonith-sbd".into()),
        ..sbd::Request::default()
    }
}

fn with_sbd(draft: Draft, args: &Args) -> Result<Draft, String> {
    if !wants_sbd(args) {
        return Ok(draft);
    }
    Ok(Draft { sbd: Some(sbd::prepare(&sbd_request(args), draft.conf.as_bytes())?), ..draft })
}

fn set_defaults(location: &CibLocation, args: &Args) -> Result<(), String> {
    // Configure fencing first. While it is enabled without a device, a configuration that has
    // resources cannot be committed.
    let mut lines = Vec::new();
    if args.sbd_diskless {
        console::warning("Without a disk, sbd requires at least three nodes or a quorum device");
    }
    if wants_sbd(args) {
        sbd::enable(&sbd_request(args))?;
    } else {
        console::warning(
            "Fencing is off (stonith-enabled=false), so a split network can destroy data: set up \
             fencing with `quorate cluster add-fence`",
        );
        lines.push("configure property stonith-enabled=false");
    }
    let defaults = format!("configure {}", create::RESOURCE_DEFAULTS);
    lines.extend([defaults.as_str(), "configure op_defaults op-options: timeout=600"]);
    configure(location, &lines, false)
}

/// The address given with `-A`, or else entered at a prompt.
fn admin_ip(args: &Args) -> Option<String> {
    if args.admin_ip.is_some() || args.yes {
        return args.admin_ip.clone();
    }
    if !console::confirm("Do you wish to configure a virtual IP address", false) {
        return None;
    }
    console::out("Virtual IP []: ");
    let mut line = String::new();
    // Treat a read error as "no address".
    std::io::stdin().read_line(&mut line).ok()?;
    Some(line.trim().to_owned()).filter(|ip| !ip.is_empty())
}

fn add_admin_ip(location: &CibLocation, ip: &str) -> Result<(), String> {
    ip.parse::<std::net::IpAddr>()
        .map_err(|_| format!("expected an IP address without a prefix length, found `{ip}`"))?;
    if Program::new("ping").args(["-c", "1", "-W", "1", ip]).text(captured::TIMEOUT).is_ok() {
        return Err(format!("Address already in use: {ip}"));
    }
    let agent = InstalledAgents::system().virtual_ip_agent();
    let line = format!(
        "configure primitive admin-ip {agent} params ip={ip} op monitor interval=10 timeout=20"
    );
    configure(location, &[&line], true)
}

/// Makes another host join, over ssh.
fn join_over_ssh(node: &str) -> Result<(), String> {
    nodes::validate_names(&[node.to_owned()])?;
    let code = create::new_code()?;
    console::info(&format!("Adding {node} to the cluster over ssh"));
    let line = format!("quorate cluster join --yes -- {} {code}", create::own_address());
    let output =
        Output::of(Ssh::new(false).run(node, &super::ssh::as_root(node, &line), Streams::Captured));
    if output.is_ok() {
        return Ok(());
    }
    Err(format!(
        "{node} did not join: {}; on that host, run: {line}",
        nodes::describe_failure(&output)
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_and_unsupported_stages_are_rejected() {
        assert_eq!(stage("csync2"), Ok(Stage::NotNeeded));
        assert_eq!(stage("cluster"), Ok(Stage::Cluster));
        assert_eq!(stage("qdevice"), Ok(Stage::Qdevice));
        assert_eq!(stage("--nodes").unwrap_err(), "Invalid stage (--nodes)");
    }
}
