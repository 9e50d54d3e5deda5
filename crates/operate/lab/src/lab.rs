//! Creates the simulated hosts of a lab, and controls their power, network and processes.
//!
//! A lab consists of a switch, a client, and hosts `pacemaker01`, `pacemaker02`, … with addresses
//! from 192.168.100.10. Without namespaces it uses [`plain`] hosts, with addresses from 127.0.0.1
//! and no switch.
//!
//! The switch is the bridge `br0`. During a partition, `br1` connects the isolated hosts. `br2` is
//! an optional second network. Host N has the switch port `pN`, and `qN` on the second network.

use std::io;
use std::net::Ipv4Addr;
use std::os::fd::AsFd;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::sync::Arc;
use std::time::{Duration, Instant};

use fs_err as fs;

use crate::cable::{self, Impairment};
use crate::netlink::Netlink;
use crate::plain;
pub use crate::root::name;
use crate::root::{CLUSTER_DIRS, Plan, write_executable};
use crate::sandbox;

/// The address of the client, which is outside the cluster. It is assigned to the bridge `br0`.
pub const CLIENT: Ipv4Addr = Ipv4Addr::new(192, 168, 100, 1);

/// A running lab. It exists until the sandbox of the process that created it ends.
#[derive(Debug)]
pub struct Lab {
    /// The directory with the hosts' disks and the shared directory.
    state: PathBuf,
    /// `None` with plain hosts.
    switch: Option<Netlink>,
    hosts: Vec<Host>,
    /// Loss and delay on the hosts' links, if enabled.
    impairment: Option<Arc<Impairment>>,
}

#[derive(Debug)]
pub struct Host {
    /// Counted from 1.
    pub number: usize,
    /// PID of the host's init process in the lab's PID namespace, while the host is powered on.
    init: Option<u32>,
    plan: Plan,
}

impl Host {
    /// `pacemaker01`, ….
    pub fn name(&self) -> &str {
        &self.plan.name
    }

    /// Its address on the cluster's network.
    pub fn address(&self) -> Ipv4Addr {
        address(self.number)
    }

    /// The node ID that the engine derives from the address if none is configured.
    pub fn node_id(&self) -> u32 {
        u32::from(self.address()) & 0x7fff_ffff
    }

    /// PID of the host's init process, while the host is powered on.
    pub fn pid(&self) -> Option<u32> {
        self.init
    }

    /// The directory that stores the host's changes to `/etc` and `/var`.
    pub fn disk(&self) -> &Path {
        &self.plan.disk
    }
}

/// Address of host number `n`.
pub fn address(n: usize) -> Ipv4Addr {
    match plain::current() {
        Some(current) => current.address(n as u8),
        None => Ipv4Addr::new(192, 168, 100, 9 + n as u8),
    }
}

/// The address that the cluster moves between hosts in the demo and the acceptance tests.
pub fn floating_address() -> Ipv4Addr {
    match plain::current() {
        Some(current) => current.address(100),
        None => Ipv4Addr::new(192, 168, 100, 100),
    }
}

/// The client's address on the lab's private network.
pub fn client_address() -> Ipv4Addr {
    plain::current().map_or(CLIENT, |current| current.address(200))
}

/// The result of a command run on a host.
#[derive(Debug, Clone)]
pub struct CommandOutput {
    /// Exit status; 255 when it was killed.
    pub status: i32,
    /// Standard output and standard error, in this order.
    pub text: String,
}

impl CommandOutput {
    pub fn is_ok(&self) -> bool {
        self.status == 0
    }
}

impl Lab {
    /// Creates the switch and `n` hosts, all powered off. `tree` is the result of `make install
    /// DESTDIR=…`; `conf` is every host's `corosync.conf`. Must run inside a sandbox.
    pub fn new(n: usize, tree: &Path, conf: &str) -> io::Result<Lab> {
        let (state, switch) = match plain::current() {
            Some(current) => (current.folder().to_owned(), None),
            None => (mount_scratch("lab", |place| !tree.starts_with(place))?, Some(make_switch()?)),
        };
        let shared = state.join("shared");
        fs::create_dir_all(&shared)?;
        fs::set_permissions(&shared, std::fs::Permissions::from_mode(0o1777))?;
        let mut lab = Lab { state, switch, hosts: Vec::new(), impairment: None };
        lab.replace_hosts(n, tree, conf)?;
        Ok(lab)
    }

    /// Replaces all hosts with `n` new ones, which are powered off.
    pub fn replace_hosts(&mut self, n: usize, tree: &Path, conf: &str) -> io::Result<()> {
        for number in (1..=self.hosts.len()).rev() {
            self.power_off(number)?;
            fs::remove_dir_all(self.host(number).disk())?;
            self.hosts.pop();
        }
        for number in 1..=n {
            let disk = self.state.join(name(number));
            let plan = Plan {
                name: name(number),
                disk,
                tree: tree.to_owned(),
                shared: self.shared(),
                hide: true,
            };
            populate_disk(&plan, n, conf)?;
            self.hosts.push(Host { number, init: None, plan });
        }
        Ok(())
    }

    /// Whether the hosts are plain: they have no switch, network interfaces or separate users.
    pub fn is_plain(&self) -> bool {
        self.switch.is_none()
    }

    fn switch(&mut self) -> io::Result<&mut Netlink> {
        let missing =
            "plain hosts cannot simulate a network; this step needs hosts with namespaces";
        self.switch.as_mut().ok_or_else(|| io::Error::other(missing))
    }

    /// If the hosts are plain, rewrites the paths and addresses in a command, configuration or
    /// expected output for host `n`. Callers write these texts for hosts with namespaces.
    pub fn translate(&self, n: usize, text: &str) -> String {
        plain::current().map_or_else(|| text.to_owned(), |current| current.translate(n, text))
    }

    pub fn hosts(&self) -> &[Host] {
        &self.hosts
    }

    /// Host number `n`, counted from 1.
    pub fn host(&self, n: usize) -> &Host {
        &self.hosts[n - 1]
    }

    /// The directory that all hosts see as `/run/lab`.
    pub fn shared(&self) -> PathBuf {
        self.state.join("shared")
    }

    /// Writes an executable file that all hosts see under `/run/lab`.
    pub fn share(&self, path: &str, text: &str) -> io::Result<()> {
        write_executable(&self.shared().join(path), &self.translate(1, text))
    }

    /// Adds an executable file to `/usr` of a powered-off host, until the next
    /// [`reset`](Self::reset).
    pub fn add_to_usr(&self, n: usize, path: &str, text: &str) -> io::Result<()> {
        write_executable(&self.host(n).plan.own_usr().join(path), &self.translate(n, text))
    }

    /// Changes the tree (the installation overlaid on `/usr`) of a powered-off host. With `hide`,
    /// upstream commands that the tree does not replace are hidden.
    pub fn set_tree(&mut self, n: usize, tree: &Path, hide: bool) {
        let plan = &mut self.hosts[n - 1].plan;
        plan.tree = tree.to_owned();
        plan.hide = hide;
    }

    pub fn tree(&self, n: usize) -> &Path {
        &self.hosts[n - 1].plan.tree
    }

    /// Powers a host on: creates its namespaces, link and address. Starts no daemon.
    pub fn power_on(&mut self, n: usize) -> io::Result<()> {
        let plan = self.host(n).plan.clone();
        if self.is_plain() {
            self.hosts[n - 1].init = Some(plain::power_on(&plan)?);
            return Ok(());
        }
        let output = sandbox::reexec("lab-host")
            .arg(&plan.name)
            .arg(&plan.disk)
            .arg(&plan.tree)
            .arg(&plan.shared)
            .arg(if plan.hide { "hide" } else { "show" })
            .stdin(Stdio::null())
            .stderr(Stdio::inherit())
            .output()?;
        let text = String::from_utf8_lossy(&output.stdout);
        let pid: u32 = text.trim().parse().map_err(|_| {
            io::Error::other(format!(
                "cannot start the host {} (lab-host: {})",
                plan.name, output.status
            ))
        })?;
        let ready = plan.disk.join("ready");
        wait_until(DEADLINE, || ready.exists()).ok_or_else(|| {
            io::Error::other(format!("the host {} did not boot within {DEADLINE:?}", plan.name))
        })?;
        fs::remove_file(&ready)?;
        self.hosts[n - 1].init = Some(pid);
        let port = format!("p{n}");
        let there = std::fs::File::open(format!("/proc/{pid}/ns/net"))?;
        // Keep the MAC address across power cycles, because peers cache it.
        let mac = [0x52, 0x54, 0x00, 0x9b, 0xd5, n as u8];
        self.switch()?.add_veth(&port, "eth0", mac, there.as_fd())?;
        let mut inside = sandbox::in_network_of(pid, Netlink::open)?;
        let (lo, eth0) = (inside.index("lo")?, inside.index("eth0")?);
        inside.set_up(lo, true)?;
        inside.set_up(eth0, true)?;
        inside.add_address(eth0, address(n), 24)?;
        inside.add_default_route(CLIENT)?;
        self.lossy_link(n)?;
        self.plug(n, "br0")
    }

    /// Sets loss and delay for each host's first link, from its next [`power_on`](Self::power_on).
    /// `None` restores normal links.
    pub fn set_impairment(&mut self, impairment: Option<Arc<Impairment>>) {
        self.impairment = impairment;
    }

    /// If loss and delay are enabled, inserts a lossy link between the host and the switch: a
    /// thread forwards frames between `pN` and `xN`, whose veth peer `yN` becomes the switch port.
    fn lossy_link(&mut self, n: usize) -> io::Result<()> {
        let (inner, outer) = (format!("x{n}"), format!("y{n}"));
        if let Ok(old) = self.switch()?.index(&outer) {
            self.switch()?.remove(old)?;
        }
        let Some(impairment) = self.impairment.clone() else { return Ok(()) };
        let here = std::fs::File::open("/proc/self/ns/net")?;
        let mac = [0x52, 0x54, 0x00, 0x9b, 0xd7, n as u8];
        self.switch()?.add_veth(&outer, &inner, mac, here.as_fd())?;
        let (port, inner) =
            (self.switch()?.index(&format!("p{n}"))?, self.switch()?.index(&inner)?);
        self.switch()?.set_up(port, true)?;
        self.switch()?.set_up(inner, true)?;
        cable::connect(port, inner, impairment, n as u64)
    }

    /// Powers a host off, wipes its disk and installs this `corosync.conf`.
    pub fn reset(&mut self, n: usize, conf: &str) -> io::Result<()> {
        self.power_off(n)?;
        let plan = self.host(n).plan.clone();
        match fs::remove_dir_all(&plan.disk) {
            Ok(()) => {}
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => return Err(error),
        }
        populate_disk(&plan, self.hosts.len(), conf)
    }

    /// Connects a running host to a second switch, with the address 192.168.101.(9 + `n`), until it
    /// is powered off.
    pub fn second_cable(&mut self, n: usize) -> io::Result<()> {
        let pid = self.host(n).init.ok_or_else(|| {
            io::Error::other(format!("cannot add a second link: {} is powered off", name(n)))
        })?;
        if self.switch()?.index("br2").is_err() {
            self.switch()?.add_bridge("br2")?;
        }
        let port = format!("q{n}");
        let there = std::fs::File::open(format!("/proc/{pid}/ns/net"))?;
        let mac = [0x52, 0x54, 0x00, 0x9b, 0xd6, n as u8];
        self.switch()?.add_veth(&port, "eth1", mac, there.as_fd())?;
        let mut inside = sandbox::in_network_of(pid, Netlink::open)?;
        let eth1 = inside.index("eth1")?;
        inside.set_up(eth1, true)?;
        inside.add_address(eth1, Ipv4Addr::new(192, 168, 101, 9 + n as u8), 24)?;
        let (port, bridge) = (self.switch()?.index(&port)?, self.switch()?.index("br2")?);
        self.switch()?.set_master(port, bridge)?;
        self.switch()?.set_up(port, true)
    }

    /// Connects (`is_in`) or disconnects a host's first (0) or second (1) network link.
    pub fn plug_link(&mut self, n: usize, link: usize, is_in: bool) -> io::Result<()> {
        let port = self.switch()?.index(&format!("{}{n}", if link == 0 { 'p' } else { 'q' }))?;
        self.switch()?.set_up(port, is_in)
    }

    /// Attaches the host's first link to `bridge`.
    fn plug(&mut self, n: usize, bridge: &str) -> io::Result<()> {
        let outer = self.switch()?.index(&format!("y{n}"));
        let port = outer.or_else(|_| self.switch()?.index(&format!("p{n}")))?;
        let bridge = self.switch()?.index(bridge)?;
        self.switch()?.set_master(port, bridge)?;
        self.switch()?.set_up(port, true)
    }

    /// Simulates a power cut: disconnects the host first, so that no packet escapes, then kills all
    /// its processes.
    pub fn power_off(&mut self, n: usize) -> io::Result<()> {
        self.power_off_together(&[n])
    }

    /// Cuts the power of these hosts at one moment, so that none notices the loss of another. The
    /// kernel may need seconds to remove a host.
    pub fn power_off_together(&mut self, hosts: &[usize]) -> io::Result<()> {
        let running = hosts.iter().filter_map(|n| Some((*n, self.hosts[n - 1].init.take()?)));
        let running = Vec::from_iter(running);
        if self.is_plain() {
            for (n, _) in running {
                plain::power_off(&self.host(n).plan);
                sandbox::reap(false);
            }
            return Ok(());
        }
        let cables =
            Vec::from_iter(running.iter().flat_map(|(n, _)| [format!("p{n}"), format!("q{n}")]));
        // Neither side may notice the power cut: the others get no last packets, and the host
        // keeps its carrier, on whose loss it could still act.
        for cable in &cables {
            if let Ok(port) = self.switch()?.index(cable) {
                self.switch()?.set_master(port, 0)?;
            }
        }
        for (_, pid) in &running {
            let process = sandbox::pidfd(*pid)?;
            rustix::process::pidfd_send_signal(&process, rustix::process::Signal::KILL)?;
        }
        wait_until(DEADLINE, || {
            sandbox::reap(false);
            running.iter().all(|(_, pid)| !Path::new(&format!("/proc/{pid}")).exists())
        });
        // Remove the links explicitly: the kernel keeps the namespace for minutes if a connection
        // has unacknowledged data.
        for cable in &cables {
            while let Ok(port) = self.switch()?.index(cable) {
                match self.switch()?.remove(port) {
                    // Already removed.
                    Err(error) if error.raw_os_error() == Some(libc::ENODEV) => {}
                    other => other?,
                }
            }
        }
        Ok(())
    }

    /// Splits the network in two: the hosts in `island`, and the other hosts with the client.
    pub fn partition(&mut self, island: &[usize]) -> io::Result<()> {
        if self.switch()?.index("br1").is_err() {
            self.switch()?.add_bridge("br1")?;
        }
        for n in island {
            self.plug(*n, "br1")?;
        }
        Ok(())
    }

    /// Ends a partition.
    pub fn heal(&mut self) -> io::Result<()> {
        for n in 1..=self.hosts.len() {
            if self.host(n).init.is_some() {
                self.plug(n, "br0")?;
            }
        }
        Ok(())
    }

    /// Builds a command that runs `words` on host `n`.
    pub fn command(&self, n: usize, words: &[&str]) -> io::Result<Command> {
        let host = self.host(n);
        let pid = host.init.ok_or_else(|| {
            io::Error::other(format!("cannot run a command: {} is powered off", host.name()))
        })?;
        let mut command = sandbox::reexec("lab-exec");
        command.arg(pid.to_string()).args(words.iter().map(|word| self.translate(n, word)));
        command
            .env_clear()
            .env("PATH", "/usr/sbin:/usr/bin:/sbin:/bin")
            .env("HOME", "/root")
            .env("USER", "root")
            .env("LOGNAME", "root")
            .env("TERM", std::env::var_os("TERM").unwrap_or_else(|| "dumb".into()))
            .env("HOSTNAME", host.name());
        Ok(command)
    }

    /// Runs a command on a host and waits for it.
    pub fn run(&self, n: usize, words: &[&str]) -> io::Result<CommandOutput> {
        let output = self.command(n, words)?.stdin(Stdio::null()).output()?;
        Ok(command_output(&output))
    }

    /// Runs a shell line in a host and waits.
    pub fn sh(&self, n: usize, line: &str) -> io::Result<CommandOutput> {
        self.run(n, &["/bin/sh", "-c", line])
    }

    /// Starts a daemon in a host, its output appended to `log` (a path in the host's `/var`).
    /// Returns when its process exists there, so that the next command can find it.
    pub fn start(&self, n: usize, words: &[&str], log: &str) -> io::Result<()> {
        let log = format!("echo; exec \"$@\" >>{log} 2>&1");
        let mut line = vec!["/bin/sh", "-c", &log, "daemon"];
        line.extend(words);
        let mut command = self.command(n, &line)?;
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null());
        let output = sandbox::spawn_detached(&mut command)?.stdout;
        output.map_or(Ok(()), |mut it| io::Read::read(&mut it, &mut [0]).map(drop))
    }

    /// Starts the engine and the resource manager of a host.
    pub fn start_cluster(&self, n: usize) -> io::Result<()> {
        self.start_engine(n)?;
        // pacemakerd waits for the engine.
        self.start(n, &["pacemakerd", "-f"], "/var/log/pacemakerd.out")
    }

    pub fn start_engine(&self, n: usize) -> io::Result<()> {
        self.start(n, &["corosync", "-f"], "/var/log/corosync.out")
    }
}

/// Mounts a tmpfs on the first candidate directory that `is_free` accepts.
pub(crate) fn mount_scratch(name: &str, is_free: impl Fn(&Path) -> bool) -> io::Result<PathBuf> {
    use rustix::mount::{MountFlags, MountPropagationFlags, mount, mount_change};
    mount_change("/", MountPropagationFlags::PRIVATE | MountPropagationFlags::REC)?;
    let mut places = ["/mnt", "/media", "/srv", "/opt", "/tmp"].into_iter().map(Path::new);
    let place = places.find(|place| sandbox::is_dir(place) && is_free(place)).ok_or_else(|| {
        io::Error::other(
            "cannot mount a tmpfs for the lab: /mnt, /media, /srv, /opt and /tmp are missing or \
             in use by the lab; create one that is missing",
        )
    })?;
    mount(name, place, "tmpfs", MountFlags::empty(), Some(c"mode=0755"))?;
    Ok(place.to_owned())
}

fn command_output(output: &Output) -> CommandOutput {
    let mut text = String::from_utf8_lossy(&output.stdout).into_owned();
    text.push_str(&String::from_utf8_lossy(&output.stderr));
    CommandOutput { status: output.status.code().unwrap_or(255), text }
}

/// How long a lab waits for anything. Even a busy machine reaches it only after a failure.
pub const DEADLINE: Duration = Duration::from_secs(240);

/// Polls `done` until it is true. Returns the elapsed time, or `None` after `limit`.
pub fn wait_until(limit: Duration, mut done: impl FnMut() -> bool) -> Option<Duration> {
    let start = Instant::now();
    while !done() {
        if start.elapsed() > limit {
            return None;
        }
        std::thread::sleep(Duration::from_millis(10));
    }
    Some(start.elapsed())
}

/// Creates the bridge and gives it the client's address.
fn make_switch() -> io::Result<Netlink> {
    let mut switch = Netlink::open()?;
    let lo = switch.index("lo")?;
    switch.set_up(lo, true)?;
    switch.add_bridge("br0")?;
    let bridge = switch.index("br0")?;
    switch.add_address(bridge, CLIENT, 24)?;
    Ok(switch)
}

/// Writes a host's initial files and directories. `n` is the number of hosts in the lab.
fn populate_disk(plan: &Plan, n: usize, conf: &str) -> io::Result<()> {
    let etc = plan.disk.join("etc");
    let var = plan.disk.join("var");
    for dir in CLUSTER_DIRS.into_iter().chain(["etc/corosync/uidgid.d", "etc/default"]) {
        fs::create_dir_all(plan.disk.join(dir))?;
    }
    fs::write(etc.join("hostname"), format!("{}\n", plan.name))?;
    let hosts: String = (1..=n).map(|i| format!("{}\t{}\n", address(i), name(i))).collect();
    // A plain host may itself be 127.0.0.1, so omit the `localhost` entry there.
    let loopback = if plain::current().is_some() { "" } else { "127.0.0.1\tlocalhost\n" };
    fs::write(etc.join("hosts"), format!("{loopback}{hosts}"))?;
    let number = (1..=n).find(|i| name(*i) == plan.name).unwrap_or(1);
    let own = plain::current().map(|current| current.translate(number, conf));
    fs::write(etc.join("corosync/corosync.conf"), own.as_deref().unwrap_or(conf))?;
    // Hide any upstream settings on this machine.
    fs::write(etc.join("default/pacemaker"), "")?;
    if own.is_some() {
        for dir in ["cache", "lib", "log", "spool", "tmp"] {
            fs::create_dir_all(var.join(dir))?;
        }
        // Plain hosts run everything as one user, so they need no accounts.
        return Ok(());
    }
    accounts(&etc)?;
    // Set ownership as the packages do, since unprivileged daemons write here.
    if let Some((uid, gid)) = cluster_account(&etc) {
        for dir in ["lib/pacemaker", "log/pacemaker"] {
            std::os::unix::fs::chown(var.join(dir), Some(uid), Some(gid))?;
            fs::set_permissions(var.join(dir), std::fs::Permissions::from_mode(0o770))?;
        }
    }
    Ok(())
}

/// User and group id of `hacluster`, from the host's own file or the machine's.
fn cluster_account(etc: &Path) -> Option<(u32, u32)> {
    let own = fs::read_to_string(etc.join("passwd"));
    let text = own.or_else(|_| fs::read_to_string("/etc/passwd")).ok()?;
    let line = text.lines().find(|line| line.starts_with("hacluster:"))?;
    let mut fields = line.split(':').skip(2);
    Some((fields.next()?.parse().ok()?, fields.next()?.parse().ok()?))
}

/// Adds the cluster's user and group if the machine lacks them. A sandbox created without root has
/// only user ID 0, so both get that ID there.
fn accounts(etc: &Path) -> io::Result<()> {
    let is_single_user = fs::read_to_string("/proc/self/uid_map")?
        .lines()
        .any(|line| line.split_whitespace().nth(2) == Some("1"));
    let add = |file: &str, name: &str, line: String| -> io::Result<()> {
        let old = fs::read_to_string(Path::new("/etc").join(file)).unwrap_or_default();
        let has = old.lines().any(|line| line.starts_with(&format!("{name}:")));
        if has && !is_single_user {
            return Ok(());
        }
        let mut text: String = old
            .lines()
            .filter(|line| !line.starts_with(&format!("{name}:")))
            .map(|line| format!("{line}\n"))
            .collect();
        text.push_str(&line);
        fs::write(etc.join(file), text)
    };
    // 189 is the conventional ID of `hacluster` and `haclient`.
    let id = if is_single_user { 0 } else { 189 };
    add("group", "haclient", format!("haclient:x:{id}:\n"))?;
    add(
        "passwd",
        "hacluster",
        format!("hacluster:x:{id}:{id}:cluster:/var/lib/pacemaker:/usr/sbin/nologin\n"),
    )
}
