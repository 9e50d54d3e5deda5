//! No parameter of an agent that we ship may lead to fencing: it fails no stop, and no probe of
//! something that does not run. Each test has its own network, processes and `/sys`.

use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

const QUORATE: &str = env!("CARGO_BIN_EXE_quorate");
const OCF_ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../share/usr/lib/ocf");
/// Set to the node's folder in the process that is inside the namespaces.
const INSIDE: &str = "QUORATE_TEST_NODE";
const INVALID_PARAM: i32 = 2;
const NOT_CONFIGURED: i32 = 6;
const NOT_RUNNING: i32 = 7;

/// Replacements for the programs that would reach a cluster, the kernel or another host.
const PROGRAMS: [(&str, &str); 6] = [
    ("crm_attribute crm_node logger ping ping6 fping fping6 sleep dlm_tool", "true"),
    ("modprobe mount su crm_mon quorate dlm_controld", "false"),
    ("stonith_admin", "touch fenced"),
    ("smartctl", "echo SMART support is: Enabled"),
    ("attrd_updater", "for word; do case $word in --wrong | '') exit 64; esac; done"),
    ("daemon", "printf %s $1 >/proc/self/comm; echo; read -r line"),
];

type Params<'a> = [(&'a str, &'a str)];

struct Node(PathBuf);

impl Node {
    /// Runs the calling test again in new namespaces. Returns a node only there.
    fn enter() -> Option<Node> {
        if let Some(root) = std::env::var_os(INSIDE) {
            return Some(Node::new(root.into()));
        }
        let unshare = || {
            let mut command = Command::new("unshare");
            command.args(["--map-root-user", "--net", "--pid", "--kill-child", "--mount-proc"]);
            command.env("PATH", "/usr/sbin:/usr/bin:/sbin:/bin");
            command
        };
        let trial = unshare().args(["ip", "link", "add", "type", "veth"]).output();
        if needs::check(trial.is_ok_and(|it| it.status.success()), "namespaces with `ip` and veth")
        {
            let root = tempfile::tempdir().unwrap();
            let mut test = unshare();
            test.arg(std::env::current_exe().unwrap()).env(INSIDE, root.path());
            let output = test.args(["--exact", std::thread::current().name().unwrap()]).output();
            let text = String::from_utf8(output.unwrap().stdout).unwrap();
            assert!(text.contains("ok. 1 passed"), "{text}");
        }
        None
    }

    fn new(root: PathBuf) -> Node {
        let node = Node(root);
        assert!(node.sh("mkdir -p run bin agents folder etc/corosync; mount -n -t tmpfs none /sys
             ip link add eth0 type veth peer name eth1
             for card in lo eth0 eth1; do ip link set $card up; done
             ip address add 10.0.0.1/24 dev eth0; ip address add fd00::1/64 dev eth0
             ip address add 10.1.0.1/24 dev eth1"));
        let conf = "nodelist {\nnode {\nring0_addr: 10.0.0.1\n}\n\
                    node {\nring0_addr: 10.0.0.2\nring1_addr: fd00::2\n}\n}\n";
        fs::write(node.0.join("etc/corosync/corosync.conf"), conf).unwrap();
        for (names, script) in PROGRAMS {
            names.split(' ').for_each(|name| node.program(name, script));
        }
        for text in ::agents::builtin::METADATA {
            symlink(QUORATE, node.agent(&::agents::Metadata::parse(text).unwrap().name)).unwrap();
        }
        for script in files(&Path::new(OCF_ROOT).join("resource.d")).flat_map(|it| files(&it)) {
            symlink(&script, node.agent(script.file_name().unwrap().to_str().unwrap())).unwrap();
        }
        node
    }

    fn program(&self, name: &str, script: &str) {
        let file = self.0.join("bin").join(name);
        fs::write(&file, format!("#!/bin/sh\n{script}\n")).unwrap();
        fs::set_permissions(file, fs::Permissions::from_mode(0o755)).unwrap();
    }

    fn agent(&self, name: &str) -> PathBuf {
        self.0.join("agents").join(name)
    }

    fn sh(&self, script: &str) -> bool {
        Command::new("sh").args(["-ec", script]).current_dir(&self.0).status().unwrap().success()
    }

    fn has(&self, address: &str) -> bool {
        self.sh(&format!("ip address | grep -qF ' {address}'"))
    }

    fn command(&self, agent: &str, action: &str) -> Command {
        let mut command = Command::new(self.agent(agent));
        command.arg(action).current_dir(&self.0).stdin(Stdio::null()).stderr(Stdio::null());
        command.env_clear().env("PATH", format!("{}/bin:/usr/bin:/bin", self.0.display()));
        command.env("QUORATE_ROOT", &self.0).env("HA_VARRUN", self.0.join("run"));
        // A unique id, because it is part of the default paths of `ClusterMon` in /tmp.
        command.env("OCF_ROOT", OCF_ROOT).env("OCF_RESOURCE_INSTANCE", self.0.file_name().unwrap());
        if agent == "HealthCheck" {
            // It repeats a failed command until the timeout.
            command.env("OCF_RESKEY_CRM_meta_timeout", "4000");
        }
        command
    }

    fn run(&self, agent: &str, action: &str, params: &Params<'_>) -> i32 {
        let mut command = self.command(agent, action);
        command.envs(params.iter().map(|(name, value)| (format!("OCF_RESKEY_{name}"), value)));
        command.stdout(Stdio::null()).status().unwrap().code().unwrap()
    }
}

fn files(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path())
}

fn valid(agent: &str) -> &'static Params<'static> {
    match agent {
        "IPaddr" => &[("ip", "10.0.0.100")],
        "Check" | "HealthCheck" => &[("command", "true")],
        "Script" => &[("start", "touch up"), ("stop", "rm up"), ("status", "test -e up")],
        "Notify" => &[("name", "n")],
        "amf" => &[("instantiate", "true")],
        "Dummy" => &[("op_sleep", "1")],
        "ping" => &[("host_list", "10.0.0.1")],
        "ifspeed" => &[("iface", "eth0")],
        "HealthSMART" => &[("smartctl", "bin/smartctl"), ("drives", "folder")],
        _ => &[],
    }
}

/// Calls `test` with each parameter of the agent missing, empty and invalid.
fn each_case(node: &Node, agent: &str, mut test: impl FnMut(&Params<'_>)) {
    let text = String::from_utf8(node.command(agent, "meta-data").output().unwrap().stdout);
    let metadata = ::agents::Metadata::parse(&text.unwrap()).unwrap();
    let long = "x".repeat(300);
    for parameter in &metadata.parameters {
        let name = parameter.name.as_str();
        let others: Vec<_> = valid(agent).iter().copied().filter(|it| it.0 != name).collect();
        test(&others);
        for value in ["", "--wrong", "no/such 'thing", "folder", &long] {
            test(&[&others[..], &[(name, value)]].concat());
        }
    }
}

#[test]
fn no_parameter_of_any_agent_fails_a_probe_or_a_stop() {
    let Some(node) = Node::enter() else { return };
    let mut wrong = Vec::new();
    // The controller runs the actions of `remote` itself; the script has only its metadata.
    for file in files(&node.0.join("agents")).filter(|it| !it.ends_with("remote")) {
        let agent = file.file_name().unwrap().to_str().unwrap();
        each_case(&node, agent, |params| {
            let codes = ["monitor", "stop", "start", "stop", "monitor"]
                .map(|action| node.run(agent, action, params));
            if !matches!(codes, [NOT_RUNNING, 0, _, 0, NOT_RUNNING]) {
                wrong.push(format!("{agent} {params:.20?}: {codes:?}"));
            }
            // As `envfile`, this is a valid name.
            let _ = fs::remove_file(node.0.join("--wrong"));
        });
    }
    assert!(wrong.is_empty() && !node.0.join("fenced").exists(), "{}", wrong.join("\n"));
}

#[test]
fn a_running_resource_stops_after_a_parameter_became_invalid() {
    let Some(node) = Node::enter() else { return };
    for agent in ["IPaddr", "Web", "Script", "Notify", "HealthCheck"] {
        each_case(&node, agent, |params| {
            // Another valid name is another service.
            if agent == "Notify" && node.run(agent, "validate-all", params) == 0 {
                return;
            }
            let run = |action| node.run(agent, action, valid(agent));
            let codes = [run("start"), node.run(agent, "stop", params), run("monitor")];
            assert_eq!(codes, [0, 0, NOT_RUNNING], "{agent} {params:?}");
        });
    }
    // Release 0.3.0 left only this file, so the stop command is unknown.
    assert!(node.sh("touch run/quorate-Script-${PWD##*/}"));
    assert_eq!(node.run("Script", "stop", &[]), NOT_CONFIGURED);
}

#[test]
fn the_dlm_agent_finds_its_daemon_despite_an_invalid_name() {
    let Some(node) = Node::enter() else { return };
    let [mut dlm, mut other] = ["dlm_controld", "other"].map(|name| {
        let mut command = Command::new(node.0.join("bin/daemon"));
        let mut child =
            command.arg(name).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        std::io::Read::read_exact(child.stdout.as_mut().unwrap(), &mut [0]).unwrap();
        child
    });
    assert!(node.sh("mkdir -p /sys/kernel/dlm/space"));
    let _open = dlm.stdin.take();
    let ended = std::thread::spawn(move || dlm.wait().unwrap());
    assert_eq!(node.run("controld", "monitor", &[("daemon", "dlm_controldd")]), 0);
    assert_eq!(node.run("controld", "stop", &[("daemon", "other")]), 0);
    assert!(other.try_wait().unwrap().is_none() && !node.0.join("fenced").exists());
    assert_eq!(ended.join().unwrap().code(), None);
}

#[test]
fn only_a_cleanup_of_a_component_that_worked_can_fail_its_stop() {
    let Some(node) = Node::enter() else { return };
    let crashed = "Active ComponentRestart it exited";
    for (status, cleanup, code) in
        [("Unregistered", "false", 0), (crashed, "misspelt", 0), (crashed, "false", 1)]
    {
        node.program("quorate", &format!("[ $5 = status ] && echo {status}"));
        assert_eq!(node.run("amf", "stop", &[("cleanup", cleanup)]), code, "{status}: {cleanup}");
    }
}

#[test]
fn usual_spellings_of_an_address_work() {
    let Some(node) = Node::enter() else { return };
    for (ip, mask, added) in [
        ("10.0.0.100/25", "", "10.0.0.100/25"),
        (" 10.0.0.100\r\n", " 255.255.255.0 ", "10.0.0.100/24"),
        ("10.0.0.100/255.255.0.0", "/16", "10.0.0.100/16"),
        ("FD00:0::100/64", "", "fd00::100/64"),
        ("[fd00::100]", "ffff:ffff:ffff::", "fd00::100/48"),
    ] {
        let run = |action| node.run("IPaddr", action, &[("ip", ip), ("cidr_netmask", mask)]);
        assert_eq!((run("start"), run("monitor"), node.has(added)), (0, 0, true), "{ip}");
        assert_eq!((run("stop"), node.has(added)), (0, false), "{ip}");
    }
    for (ip, mask) in [
        ("10.0.0.100/33", ""),
        ("10.0.0.100/24", "16"),
        ("10.0.0.100", "255.0.255.0"),
        ("10.0.0.0/24", ""),
        ("fd00::100", "255.0.0.0"),
        ("224.0.0.1", ""),
    ] {
        let code = node.run("IPaddr", "validate-all", &[("ip", ip), ("cidr_netmask", mask)]);
        assert_eq!(code, NOT_CONFIGURED, "{ip} {mask}");
    }
}

#[test]
fn own_addresses_are_left_alone_and_those_of_other_agents_are_adopted() {
    let Some(node) = Node::enter() else { return };
    assert!(node.sh("ip address add 10.1.0.7/24 dev eth1 valid_lft 9999 preferred_lft 9999"));
    for (ip, probe) in [
        ("10.0.0.1/24", NOT_RUNNING),
        ("10.0.0.2/24", NOT_RUNNING),
        ("fd00::2/64", NOT_RUNNING),
        ("127.0.0.1/8", NOT_RUNNING),
        ("10.1.0.1/24", NOT_CONFIGURED),
        ("10.1.0.7/24", NOT_CONFIGURED),
        ("fd00::1/64", NOT_CONFIGURED),
    ] {
        let before = node.has(ip);
        for (action, code) in [
            ("validate-all", NOT_CONFIGURED),
            ("monitor", probe),
            ("start", NOT_CONFIGURED),
            ("stop", 0),
        ] {
            let result = (node.run("IPaddr", action, &[("ip", ip)]), node.has(ip));
            assert_eq!(result, (code, before), "{action} {ip}");
        }
    }
    for (ip, nic) in [
        ("10.0.0.9/24", ""),
        ("10.0.0.9/32", ""),
        ("10.0.0.9/8", ""),
        ("fd00::9/64", ""),
        ("10.9.0.9/24", "eth0"),
    ] {
        let run = |action| node.run("IPaddr", action, &[("ip", ip), ("nic", nic)]);
        for actions in [&["stop"][..], &["monitor", "start", "stop"]] {
            assert!(node.sh(&format!("ip address add {ip} dev eth0")));
            assert!(actions.iter().all(|action| run(action) == 0) && !node.has(ip), "{ip}");
        }
    }
}

#[test]
fn an_address_of_the_network_configuration_is_left_alone() {
    let Some(node) = Node::enter() else { return };
    let (networkd, profile) = ("systemd/network/a.network", "NetworkManager/system-connections/a");
    let (ifcfg, interfaces) = ("sysconfig/network-scripts/ifcfg-eth0", "network/interfaces");
    let stanza = "iface eth0 inet static\n address 10.0.0.1/24\n";
    for (file, text, is_static) in [
        (networkd, "[Network]\nAddress=10.0.0.1/24\nAddress = @", true),
        ("systemd/network/a.network.d/b.conf", "[Address]\nAddress=@", true),
        (networkd, "[Network]\n#Address=@\n[Neighbor]\nAddress=@", false),
        (profile, "[ipv4]\naddress2=@,10.0.0.254", true),
        (profile, "[connection]\nautoconnect=false\n[ipv4]\naddress1=@", false),
        (ifcfg, "ONBOOT=yes\nIPADDR1=\"@\"", true),
        (ifcfg, "ONBOOT=no\nIPADDR=@", false),
        ("sysconfig/network/ifcfg-eth0.bak", "IPADDR_2='@'", false),
        ("network/interfaces.d/a", "auto lo eth0:1\niface eth0:1 inet static\n address @", true),
        (interfaces, &format!("allow-hotplug eth0\n{stanza} up ip addr add @ dev eth0"), true),
        (interfaces, &format!("auto eth0\n{stanza}iface eth0:1 inet static\n address @"), false),
    ] {
        let file = node.0.join("etc").join(file);
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        for (ip, nic) in [("10.0.0.9/24", ""), ("fd00::9/64", ""), ("10.9.0.9/24", "eth0")] {
            fs::write(&file, text.replace("@", ip)).unwrap();
            assert!(node.sh(&format!("ip address replace {ip} dev eth0")));
            let codes = ["validate-all", "monitor", "start", "stop"]
                .map(|action| node.run("IPaddr", action, &[("ip", ip), ("nic", nic)]));
            let code = if is_static { NOT_CONFIGURED } else { 0 };
            assert_eq!((codes, node.has(ip)), ([code, code, code, 0], is_static), "{ip}: {text}");
        }
        fs::remove_file(file).unwrap();
    }
    // If the stop left an address that the agent has added, two nodes would have it.
    let run = |action| node.run("IPaddr", action, &[("ip", "10.0.0.100")]);
    assert_eq!(run("start"), 0);
    fs::write(node.0.join("etc").join(networkd), "[Network]\nAddress=10.0.0.100/24").unwrap();
    assert_eq!((run("monitor"), run("stop"), node.has("10.0.0.100")), (0, 0, false));
}

#[test]
fn an_address_does_not_divert_the_traffic_to_another_node() {
    let Some(node) = Node::enter() else { return };
    let check = |ip, nic, code| {
        let run = |action| node.run("IPaddr", action, &[("ip", ip), ("nic", nic)]);
        assert_eq!((run("start"), node.has(ip), run("stop")), (code, code == 0, 0), "{ip} {nic}");
    };
    check("10.0.0.100/24", "lo", INVALID_PARAM);
    check("10.0.0.100/25", "eth1", INVALID_PARAM);
    check("fd00::100/80", "eth1", INVALID_PARAM);
    check("10.0.0.100/32", "lo", 0);
    check("10.0.0.100/24", "eth1", 0);
    // The other node is now behind a router.
    assert!(node.sh("ip address del 10.0.0.1/24 dev eth0; ip route add default via 10.1.0.254"));
    check("10.1.0.100/8", "", INVALID_PARAM);
    check("10.1.0.100/24", "", 0);
}
