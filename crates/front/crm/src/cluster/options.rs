//! Parses the options of the `cluster` commands that set up and test clusters. The options are
//! those of crmsh 4 and 5.

use base::options::{self, Arg, Item, Opt, UsageError};
use setup::layout::Transport;

/// A daemon that a crash test can kill.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Daemon {
    Sbd,
    Corosync,
    Pacemakerd,
}

impl Daemon {
    pub(super) fn process(self) -> &'static str {
        match self {
            Daemon::Sbd => "sbd",
            Daemon::Corosync => "corosync",
            Daemon::Pacemakerd => "pacemakerd",
        }
    }

    pub(super) fn unit(self) -> &'static str {
        match self {
            Daemon::Sbd => "sbd.service",
            Daemon::Corosync => "corosync.service",
            Daemon::Pacemakerd => "pacemaker.service",
        }
    }
}

/// The fault that a crash test injects.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Fault {
    Kill(Daemon),
    Fence(String),
    /// Isolates this node from the ring.
    Split,
}

/// The parsed command line.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Args {
    pub(super) yes: bool,
    pub(super) quiet: bool,
    pub(super) force: bool,
    pub(super) name: Option<String>,
    pub(super) nodes: Vec<String>,
    pub(super) interfaces: Vec<String>,
    /// `-M`: do not limit the cluster to one link.
    pub(super) several_links: bool,
    pub(super) transport: Transport,
    /// `-u`, unless another option selects a transport.
    pub(super) unicast: bool,
    pub(super) v6: bool,
    pub(super) admin_ip: Option<String>,
    pub(super) sbd_devices: Vec<String>,
    pub(super) sbd_diskless: bool,
    pub(super) watchdog: Option<String>,
    /// `-c`: a node of the existing cluster.
    pub(super) host: Option<String>,
    pub(super) arbitrator: Option<String>,
    /// `-s`: the sites of a geo cluster, as `NAME=IP NAME=IP…`.
    pub(super) clusters: Option<String>,
    pub(super) tickets: Option<String>,
    pub(super) fault: Option<Fault>,
    pub(super) kill_loop: bool,
    pub(super) witness: Option<super::witness::Wanted>,
    pub(super) file_system: Option<super::file_system::Wanted>,
    /// `remove --qdevice`.
    pub(super) removes_witness: bool,
    /// Positional arguments: stages or node names.
    pub(super) words: Vec<String>,
}

/// The transport selected by the last `-t` or `-U`.
fn selected_transport(items: &[Item], default: Transport) -> Result<Transport, String> {
    items.iter().try_fold(default, |previous, item| match (item.name, &item.value) {
        ("multicast", _) => Ok(Transport::Udp),
        ("transport", Some(word)) => Transport::parse(word)
            .ok_or_else(|| format!("{}: expected knet, udpu or udp, found {word}", item.typed)),
        _ => Ok(previous),
    })
}

/// The fault to inject. Only one is allowed, so that the result has a single cause.
fn selected_fault(items: &[Item]) -> Result<Option<Fault>, String> {
    let mut selected = None;
    for item in items {
        let fault = match item.name {
            "kill-sbd" => Fault::Kill(Daemon::Sbd),
            "kill-corosync" => Fault::Kill(Daemon::Corosync),
            "kill-pacemakerd" => Fault::Kill(Daemon::Pacemakerd),
            "fence-node" => Fault::Fence(item.value.clone().unwrap_or_default()),
            "split-brain-iptables" => Fault::Split,
            _ => continue,
        };
        if selected.is_some_and(|other| other != fault) {
            return Err(format!(
                "{} cannot be combined with another test; run one at a time",
                item.typed
            ));
        }
        selected = Some(fault);
    }
    Ok(selected)
}

/// Turns `--flag=VALUE` into `--flag`. These commands ignore a value given to a flag.
fn strip_flag_value<'a>(table: &[Opt], word: &'a str) -> &'a str {
    let name = word.split_once('=').map_or(word, |(name, _)| name);
    let is_flag = |opt: &Opt| opt.arg == Arg::None && name.strip_prefix("--") == Some(opt.long);
    if table.iter().any(is_flag) { name } else { word }
}

/// Parses a command's arguments with one of the tables in [`crate::option_tables`].
pub(super) fn parse(table: &[Opt], words: &[String]) -> Result<Args, String> {
    let words: Vec<&str> = words.iter().map(|word| strip_flag_value(table, word)).collect();
    let parsed = options::parse(table, &words).map_err(|error| match error {
        UsageError::Unknown(option) => format!("unrecognized arguments: {option}"),
        UsageError::MissingArgument(option) => format!("{option} requires a value"),
        UsageError::UnexpectedArgument(_) => error.to_string(),
    })?;
    let last = |name| parsed.value(name).map(str::to_owned);
    // As in crmsh, one argument may hold several values: "a;b" or "a b".
    let list = |name| {
        let values = parsed.values(name).flat_map(|text| text.split([';', ' ']));
        values.filter(|word| !word.is_empty()).map(str::to_owned).collect()
    };
    let interfaces: Vec<String> = list("interface");
    let several_links = parsed.has("multi-heartbeats");
    let unicast = parsed.has("unicast") && !parsed.has("transport") && !parsed.has("multicast");
    let is_udpu = unicast && !several_links && interfaces.len() < 2;
    let default_transport = if is_udpu { Transport::Udpu } else { Transport::default() };
    let args = Args {
        yes: parsed.has("yes"),
        quiet: parsed.has("quiet"),
        force: parsed.has("force"),
        name: last("name"),
        nodes: list("node"),
        interfaces,
        several_links,
        transport: selected_transport(&parsed.items, default_transport)?,
        unicast,
        v6: parsed.has("ipv6"),
        admin_ip: last("admin-ip"),
        sbd_devices: list("sbd-device"),
        sbd_diskless: parsed.has("enable-sbd"),
        watchdog: last("watchdog"),
        host: last("cluster-node"),
        arbitrator: last("arbitrator"),
        clusters: last("clusters"),
        tickets: last("tickets"),
        fault: selected_fault(&parsed.items)?,
        kill_loop: parsed.has("kill-loop"),
        witness: super::witness::Wanted::read(&parsed)?,
        file_system: super::file_system::Wanted::new(
            list("gfs2-device"),
            list("ocfs2-device"),
            parsed.has("cluster-lvm2"),
            last("mount-point"),
        )?,
        removes_witness: parsed.has("qdevice"),
        words: parsed.rest,
    };
    if args.sbd_diskless && !args.sbd_devices.is_empty() {
        return Err(
            "-s and -S are mutually exclusive: use -s DISK for sbd with a disk, or -S for \
             sbd without one"
                .into(),
        );
    }
    Ok(args)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::option_tables::*;

    fn parsed(table: &[Opt], line: &str) -> Result<Args, String> {
        parse(table, &line.split_whitespace().map(str::to_owned).collect::<Vec<_>>())
    }

    #[test]
    fn command_lines_from_guides_parse() {
        let args = parsed(INIT, "-y -n mycl -i eth0 --interface=eth1 -N n2;n3 -A 10.0.0.9");
        let expected = Args {
            yes: true,
            name: Some("mycl".into()),
            interfaces: vec!["eth0".into(), "eth1".into()],
            nodes: vec!["n2".into(), "n3".into()],
            admin_ip: Some("10.0.0.9".into()),
            ..Args::default()
        };
        assert_eq!(args, Ok(expected));
        let args = parsed(JOIN, "-y -c root@n1 -i eth1 cluster").unwrap();
        assert_eq!(
            (args.host.as_deref(), &args.words[..]),
            (Some("root@n1"), &["cluster".into()][..])
        );
        assert_eq!(parsed(REMOVE, "-F n2 n3").unwrap().words, ["n2", "n3"]);
        assert!(parsed(INIT, "--yes=1 -uxF --nodes n2").unwrap().yes);
        let args = parsed(INIT, "-qynweb").unwrap();
        assert_eq!((args.quiet, args.yes, args.name.as_deref()), (true, true, Some("web")));
    }

    #[test]
    fn unicast_is_udpu_where_one_link_is_enough() {
        for (line, transport) in [
            ("-u -i eth0", Transport::Udpu),
            ("-u -i eth0 -i eth1", Transport::Knet),
            ("-uM", Transport::Knet),
            ("-t knet -u", Transport::Knet),
        ] {
            assert_eq!(parsed(INIT, line).unwrap().transport, transport, "{line}");
        }
    }

    #[test]
    fn crash_test_accepts_only_one_fault() {
        let args = parsed(CRASH_TEST, "--kill-corosync -lf").unwrap();
        assert_eq!(args.fault, Some(Fault::Kill(Daemon::Corosync)));
        assert!(args.kill_loop && args.force);
        let args = parsed(CRASH_TEST, "--fence-node=n2").unwrap();
        assert_eq!(args.fault, Some(Fault::Fence("n2".into())));
        let error = parsed(CRASH_TEST, "--kill-sbd --split-brain-iptables").unwrap_err();
        assert!(
            error.starts_with("--split-brain-iptables cannot be combined with another test"),
            "{error}"
        );
    }

    #[test]
    fn invalid_options_are_rejected() {
        for (line, why) in [
            ("--qnetd-port 1", "--qnetd-port requires --qnetd-hostname"),
            ("-t tcp", "-t: expected knet, udpu or udp, found tcp"),
            ("-g /dev/a -o /dev/b", "-g and -o are mutually exclusive"),
            ("-g /dev/a;/dev/b", "several disks require -C"),
            ("-C", "-C and -m require"),
            ("-o /dev/a -m srv", "expected an absolute path"),
            ("-n", "-n requires a value"),
            ("-yZ", "unrecognized arguments: -Z"),
            ("-S -s /dev/sdb", "-s and -S are mutually exclusive"),
        ] {
            let error = parsed(INIT, line).unwrap_err();
            assert!(error.starts_with(why), "{line}: {error}");
        }
    }
}
