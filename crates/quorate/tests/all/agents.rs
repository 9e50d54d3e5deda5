//! Runs the built-in agents, as the executor does.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

const NOT_RUNNING: i32 = 7;
const DEGRADED: i32 = 190;

/// A node's root folder, which is also the working directory of the commands.
struct Node(PathBuf);

impl Node {
    fn new(name: &str) -> Node {
        let root = tempfile::TempDir::with_prefix(format!("agents-{name}-")).unwrap().keep();
        fs::create_dir_all(root.join("run")).unwrap();
        Node(root)
    }

    /// An operation of the resource `r`.
    fn command(&self, agent: &str, action: &str, params: &[(&str, &str)]) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_quorate"));
        command.arg0(agent).arg(action).current_dir(&self.0).process_group(0).stderr(Stdio::null());
        command.env("QUORATE_ROOT", &self.0).env("OCF_RESOURCE_INSTANCE", "r");
        command.env("OCF_RESKEY_CRM_meta_timeout", needs::DEADLINE.as_millis().to_string());
        command
            .env("OCF_RESKEY_CRM_meta_interval", if action == "monitor" { "30000" } else { "0" });
        command.envs(params.iter().map(|(name, value)| (format!("OCF_RESKEY_{name}"), value)));
        command
    }

    fn run(&self, agent: &str, action: &str, params: &[(&str, &str)]) -> i32 {
        self.command(agent, action, params).status().unwrap().code().unwrap()
    }

    /// Runs an operation of `Check`, and returns the attribute's value.
    fn check(&self, action: &str, params: &[(&str, &str)]) -> String {
        assert_eq!(self.run("Check", action, params), 0);
        self.read("run/quorate-Check-r").split(' ').next().unwrap().to_owned()
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.0.join(file)).unwrap_or_default()
    }

    /// Those processes that [`FAMILY`] started and that still exist.
    fn family(&self) -> Vec<String> {
        let exists = |pid: &&str| Path::new("/proc").join(pid).exists();
        self.read("pids").lines().filter(exists).map(str::to_owned).collect()
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

fn wait_until(what: &str, done: impl Fn() -> bool) {
    assert!(needs::eventually(done), "timeout: {what}");
}

/// A command that hangs with four processes: itself, a child, a daemon, and that daemon's child.
const FAMILY: &str = "echo $$ >>pids; sleep 600 & echo $! >>pids; \
                      (setsid sh -c 'echo $$ >>pids; sleep 600 & echo $! >>pids; wait' &); wait";

#[test]
fn a_killed_start_is_gone_with_all_descendants_before_the_stop_runs() {
    let node = Node::new("killed");
    let stop = "for pid in $(cat pids); do test ! -e /proc/$pid || exit 1; done";
    let params = [("start", FAMILY), ("stop", stop)];
    let mut agent = node.command("Script", "start", &params).spawn().unwrap();
    wait_until("the command starts", || node.family().len() == 4);
    agent.kill().unwrap();
    agent.wait().unwrap();
    assert_eq!(node.run("Script", "stop", &params), 0);
    assert_eq!(node.family(), [""; 0]);
}

#[test]
fn killed_operations_of_all_kinds_leave_nothing() {
    let script =
        |says| vec![("start", "true"), ("stop", "true"), ("status", FAMILY), ("says", says)];
    for (agent, action, params) in [
        ("Script", "monitor", script("exit")),
        ("Script", "monitor", script("text")),
        ("Check", "start", vec![("command", FAMILY)]),
        ("Notify", "start", vec![("name", "n"), ("master", FAMILY)]),
    ] {
        let node = Node::new("kinds");
        let mut process = node.command(agent, action, &params).spawn().unwrap();
        wait_until("the command starts", || node.family().len() == 4);
        process.kill().unwrap();
        process.wait().unwrap();
        wait_until(agent, || node.family().is_empty());
    }
}

#[test]
fn a_check_that_times_out_fails_and_leaves_nothing() {
    let node = Node::new("slow");
    assert_eq!(node.check("start", &[("command", FAMILY), ("timeout", "3s")]), "0");
    assert_ne!(node.read("pids"), "");
    wait_until("the command is killed", || node.family().is_empty());
}

#[test]
fn the_daemon_of_a_successful_start_lives_on() {
    let node = Node::new("daemon");
    // The daemon answers after the start has ended, and keeps the agent's output open till then.
    let start = "timeout 600 sh -c 'until test -e ask; do sleep 0.1; done; echo alive >answer' &";
    assert_eq!(node.run("Script", "start", &[("start", start), ("stop", "true")]), 0);
    fs::write(node.0.join("ask"), "").unwrap();
    wait_until("the daemon answers", || node.read("answer") == "alive\n");
}

#[test]
fn a_script_is_active_between_start_and_stop() {
    let node = Node::new("script");
    let params = [("start", "echo up >>log"), ("stop", "echo down >>log")];
    for (action, code) in
        [("stop", 0), ("start", 0), ("start", 0), ("monitor", 0), ("stop", 0), ("monitor", 7)]
    {
        assert_eq!(node.run("Script", action, &params), code, "{action}");
    }
    // The stop command also runs after a failed start.
    assert_eq!(node.run("Script", "start", &[("start", "exit 3"), params[1]]), 1);
    assert_eq!(node.run("Script", "stop", &params), 0);
    assert_eq!(node.read("log"), "up\ndown\ndown\n");
    let status = [params[0], params[1], ("status", "echo It is RUNNING >&2; exit 1")];
    assert_eq!(node.run("Script", "monitor", &status), NOT_RUNNING);
    assert_eq!(node.run("Script", "monitor", &[&status[..], &[("says", "text")]].concat()), 0);
}

#[test]
fn a_script_whose_only_start_command_failed_counts_as_stopped() {
    for (start, status, code) in [
        ("touch typo/up", "", 0),
        ("touch typo/up 2>&1", "test -e typo/up", 0),
        // These may have left something behind.
        ("touch up typo/up", "test -e up", 1),
        ("touch up && touch typo/up", "test -e typo/up", 1),
        ("touch up", "test -e typo/up", 1),
    ] {
        let node = Node::new("mistyped");
        let params = [("start", start), ("stop", "rm typo/up"), ("status", status)];
        node.run("Script", "start", &params);
        assert_eq!(node.run("Script", "stop", &params), code, "{start}");
    }
}

#[test]
fn the_first_result_of_a_check_counts_at_once() {
    let node = Node::new("first");
    let params = [("command", "test -e ready"), ("fall", "10"), ("rise", "2")];
    assert_eq!(node.check("start", &params), "0");
    fs::write(node.0.join("ready"), "").unwrap();
    assert_eq!(node.check("monitor", &params), "0");
    assert_eq!(node.check("monitor", &params), "1");
    assert_eq!(node.check("start", &[params[0], ("init_fail", "true")]), "0");
}

#[test]
fn a_check_is_off_while_its_program_was_never_installed() {
    let node = Node::new("needs");
    let params = [("command", "exec ./check"), ("needs", "./check")];
    assert_eq!(node.check("start", &params), "off");
    let program = node.0.join("check");
    fs::write(&program, "#!/bin/sh\n").unwrap();
    fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).unwrap();
    wait_until("the check passes", || node.check("monitor", &params) == "1");
    fs::remove_file(&program).unwrap();
    assert_eq!(node.check("monitor", &params), "0");
}

#[test]
fn a_check_reads_links_and_files() {
    let node = Node::new("files");
    assert_eq!(node.check("start", &[("link", "no-such-card")]), "0");
    assert_eq!(node.check("start", &[("file", "f")]), "1");
    assert_eq!(node.check("start", &[("file", "f"), ("initial", "5")]), "0");
    let scaled = [("file", "f"), ("initial", "7"), ("multiplier", "-100"), ("limit", "600")];
    assert_eq!(node.check("start", &scaled), "-500");
    assert_eq!(node.check("start", &[&scaled[..], &[("overwrite", "true")]].concat()), "-600");
    assert_eq!(node.run("Check", "validate-all", &[("file", "f"), ("link", "eth0")]), 6);
}

#[test]
fn a_check_counts_processes() {
    let node = Node::new("processes");
    let seconds = format!("100.{}", std::process::id());
    let mut sleep = Command::new("sleep").arg(&seconds).spawn().unwrap();
    let params = [("process", "sleep"), ("arguments", &seconds), ("match", "exact")];
    let with = |more| node.check("start", &[&params[..], &[more]].concat());
    wait_until("the process runs", || node.check("start", &params) == "1");
    assert_eq!(node.check("start", &[("process", "sleep")]), "1");
    assert_eq!((with(("min", "2")), with(("max", "0"))), ("0".to_owned(), "0".to_owned()));
    sleep.kill().unwrap();
    sleep.wait().unwrap();
    assert_eq!(node.check("start", &params), "0");
}

/// Answers the requests with these statuses, and repeats the last one. 0 sends nothing.
fn serve(statuses: &'static [u16]) -> u16 {
    use std::io::{BufRead, BufReader, Write};
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    std::thread::spawn(move || {
        let mut silent = Vec::new();
        for (at, mut stream) in listener.incoming().flatten().enumerate() {
            BufReader::new(&stream).lines().map_while(Result::ok).find(String::is_empty);
            match statuses[at.min(statuses.len() - 1)] {
                0 => silent.push(stream),
                status => drop(write!(stream, "HTTP/1.0 {status} X\r\n\r\n")),
            }
        }
    });
    port
}

/// Answers each request with these bytes.
fn serve_bytes(reply: Vec<u8>) -> u16 {
    use std::io::{Read, Write};
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            _ = (stream.read(&mut [0; 9999]), stream.write_all(&reply));
        }
    });
    port
}

#[test]
fn no_header_fails_a_health_check() {
    let node = Node::new("headers");
    for head in [
        "HTTP/1.1 200 OK\r\nContent-Security-Policy: default-src *;\n    img-src *\r\n",
        "HTTP/1.1 200 OK\r\nA b: c\r\nD : e\r\n",
        "HTTP/1.0 200 OK\r\nTransfer-Encoding: chunked\r\n",
        "HTTP/1.1 103 Early Hints\r\nA b: c\r\n\r\nHTTP/1.1 200 OK\r\n",
        &format!("HTTP/1.1 200 OK\r\n{}", "Set-Cookie: a=b\r\n".repeat(120)),
    ] {
        let url = format!("http://127.0.0.1:{}/", serve_bytes(format!("{head}\r\n").into()));
        assert_eq!(node.run("HealthCheck", "start", &[("url", &url)]), 0, "{head}");
    }
}

#[test]
fn a_health_check_that_tls_excludes_is_degraded() {
    use std::io::{BufRead, BufReader};
    if !needs::program("openssl") {
        return;
    }
    let node = Node::new("tls");
    let openssl = |words: String| {
        let mut command = Command::new("openssl");
        command.args(words.split_whitespace()).current_dir(&node.0).stderr(Stdio::null());
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap()
    };
    let curve = |name| format!("ec -pkeyopt ec_paramgen_curve:{name}");
    for (key, options, code) in [
        (curve("P-521"), "", 0),
        ("rsa-pss".into(), "", 0),
        (curve("P-256"), "-groups P-521", DEGRADED),
        (curve("P-256"), "-tls1_2 -cipher ECDHE-ECDSA-AES128-SHA256", DEGRADED),
        (curve("P-256"), "-tls1_1", DEGRADED),
        (curve("P-256"), "-Verify 1", DEGRADED),
    ] {
        let request = format!("req -x509 -newkey {key} -nodes -subj /CN=a -keyout key -out cert");
        assert!(openssl(request).wait().unwrap().success());
        let mut server =
            openssl(format!("s_server -www -accept 127.0.0.1:0 -cert cert -key key {options}"));
        let mut lines = BufReader::new(server.stdout.take().unwrap()).lines().map(Result::unwrap);
        let url = lines.find_map(|it| Some(format!("https://{}", it.strip_prefix("ACCEPT ")?)));
        let params = [("url", url.as_deref().unwrap())];
        let codes = ["start", "monitor"].map(|action| node.run("HealthCheck", action, &params));
        server.kill().unwrap();
        server.wait().unwrap();
        assert_eq!(codes, [0, code], "{key} {options}");
    }
    // No client gets a page from these: plain HTTP, and the alert "internal error".
    for reply in [&b"HTTP/1.1 400 Bad Request\r\n\r\n"[..], b"\x15\x03\x03\0\x02\x02\x50"] {
        let url = format!("https://127.0.0.1:{}/", serve_bytes(reply.into()));
        let params = [("url", url.as_str()), ("CRM_meta_timeout", "1000")];
        assert_eq!(node.run("HealthCheck", "monitor", &params), 1);
    }
}

/// Runs a script with its own network and processes. The agents are in its working directory.
fn in_own_network(name: &str, script: &str) {
    let unshare = || {
        let mut command = Command::new("unshare");
        command.args(["--map-root-user", "--net", "--pid", "--kill-child", "--mount-proc"]);
        command.env("PATH", "/usr/sbin:/usr/bin:/sbin:/bin");
        command
    };
    let trial = unshare().args(["ip", "link", "add", "type", "veth"]).output();
    if !needs::check(trial.is_ok_and(|it| it.status.success()), "namespaces with `ip` and veth") {
        return;
    }
    let node = Node::new(name);
    for agent in ["IPaddr", "HealthCheck"] {
        std::os::unix::fs::symlink(env!("CARGO_BIN_EXE_quorate"), node.0.join(agent)).unwrap();
    }
    let mut command = unshare();
    command.args(["timeout", &needs::DEADLINE.as_secs().to_string(), "sh", "-exc", script]);
    let output = command.current_dir(&node.0).env("QUORATE_ROOT", &node.0).output().unwrap();
    let trace = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{:#?}", Vec::from_iter(trace.lines().rev().take(20)));
}

#[test]
fn a_health_check_without_a_name_server_is_degraded() {
    let script = "export OCF_RESKEY_url=http://shop.invalid/
        ./HealthCheck start
        ./HealthCheck monitor || code=$?
        test $code = 190";
    in_own_network("names", script);
}

#[test]
fn a_monitor_finds_its_address_while_others_are_removed() {
    if !needs::program("strace") {
        return;
    }
    // The first part of the list has about 50 addresses. The kernel prepares it at the request.
    let script = r#"ip link add eth0 type veth peer name eth1
        export OCF_RESOURCE_INSTANCE=a OCF_RESKEY_ip=10.0.0.58
        for count in 90 60; do
            seq $count | sed 's|.*|address add 10.0.0.&/24 dev eth0|' | ip -batch -
            ./IPaddr monitor
            strace -D -o $count -e trace=sendto -e inject=sendto:signal=STOP:when=1 ./IPaddr monitor &
            until grep -qs 'stopped by' $count; do sleep 0.05; done
            seq 2 21 | sed 's|.*|address del 10.0.0.&/24 dev eth0|' | ip -batch -
            kill -CONT $!
            wait $!
            ip address flush dev eth0
        done"#;
    in_own_network("list", script);
}

#[test]
fn an_address_is_announced_for_seconds_and_not_after_its_stop() {
    // The counter of IPv4 includes all packets, so IPv6 is off. Each announcement has two.
    let ipv4 = "echo 1 >/proc/sys/net/ipv6/conf/default/disable_ipv6; ip=10.0.0.9
        count() { awk '/eth1/ { print int($3 / 2) }' /proc/net/dev; }";
    let ipv6 = "ip=fd00::9
        count() { awk '/InNeighborAdv/ { print $2 }' /proc/net/dev_snmp6/eth1; }";
    let script = r#"ip link add eth0 type veth peer name eth1
        ip link set eth0 up; ip link set eth1 up
        until ip -6 route show table local | grep -q 'ff00.*eth0' || [ $ip = 10.0.0.9 ]; do sleep 0.1; done
        export OCF_RESKEY_ip=$ip OCF_RESKEY_nic=eth0
        repeats() { grep -qas '[I]Paddr.announce' /proc/[0-9]*/cmdline; }
        began=$(date +%s%3N)
        ./IPaddr start
        while repeats && [ $(count) -lt 6 ]; do sleep 0.05; done
        test $(count) -ge 6
        test $(($(date +%s%3N) - began)) -ge 1000
        ./IPaddr stop
        sent=$(count)
        while repeats; do sleep 0.05; done
        test $(count) = $sent"#;
    for family in [ipv4, ipv6] {
        in_own_network("announce", &format!("{family}\n{script}"));
    }
}

#[test]
fn a_health_check_waits_for_an_answer_and_names_what_it_got() {
    let node = Node::new("health");
    let reason = |action: &str, param: (&str, &str)| {
        let mut command =
            node.command("HealthCheck", action, &[param, ("CRM_meta_timeout", "5000")]);
        let output = command.stderr(Stdio::piped()).output().unwrap();
        (!output.status.success()).then(|| String::from_utf8(output.stderr).unwrap())
    };
    let page = |action, statuses| reason(action, ("url", &format!("http://:{}/", serve(statuses))));
    assert_eq!(node.run("HealthCheck", "monitor", &[("command", "true")]), NOT_RUNNING);
    assert_eq!(page("start", &[503, 503, 302]), None);
    assert_eq!(page("monitor", &[0, 200]), None);
    assert!(page("monitor", &[404]).unwrap().contains("status 404 Not Found"));
    assert!(page("monitor", &[0]).unwrap().contains("no reply within 1.5 s"));
    assert_eq!(reason("monitor", ("url", &format!("tcp://:{}", serve(&[0])))), None);
    assert_eq!(reason("monitor", ("command", "test -e second || ! touch second")), None);
    assert!(reason("monitor", ("command", FAMILY)).unwrap().contains("did not end within 1.5 s"));
    wait_until("the command has ended", || node.family().is_empty());
}
