//! Entry points of `demo` and `lab`, and of the internal `lab-*` commands.
//!
//! A lab is a set of simulated hosts. Its *director* is the process that controls them. Internal
//! commands take WHAT (the director's task, such as `demo`), TREE (the installation that is
//! overlaid on each host's `/usr`) and `keep` or `end` (whether the lab outlives the task).
#![allow(unsafe_code)]

use std::io::{self, BufRead, BufReader};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use base::CrmExit;
use fs_err as fs;
use rustix::process::Signal;

use crate::lab::{DEADLINE, Lab, wait_until};
use crate::root::{Plan, become_host};
use crate::{demo, fence, sandbox};

/// The director prints this line when it leaves the lab running. Later output is not shown.
const KEPT: &str = "(lab kept)";

/// The command that the user typed to run this task.
fn command_name(task: &str) -> String {
    if task == "up" { "quorate lab up".to_owned() } else { format!("quorate {task}") }
}

/// Prints why a task failed, and returns the exit status.
pub fn report_error(what: &str, error: &io::Error) -> i32 {
    eprintln!("{}: {error}", command_name(what));
    1
}

/// Placeholder for the tree argument: the director creates its own tree.
const NO_TREE: &str = "-";

/// The tree that contains this executable in `TREE/usr/bin` (see `make tree`).
fn own_tree() -> io::Result<Option<PathBuf>> {
    let exe = fs::read_link("/proc/self/exe")?;
    let tree = exe
        .ancestors()
        .nth(3)
        .filter(|tree| exe.with_file_name("quorate") == tree.join("usr/bin/quorate"));
    Ok(tree.filter(|tree| *tree != Path::new("/")).map(Path::to_owned))
}

/// The executable `quorate`: this one, or the one next to `quorate-dev`.
pub fn product() -> io::Result<PathBuf> {
    let exe = fs::read_link("/proc/self/exe")?;
    Ok(if exe.ends_with("quorate-dev") { exe.with_file_name("quorate") } else { exe })
}

/// Installs the files of `quorate` into a tree that is removed with the lab.
fn fresh_tree() -> io::Result<PathBuf> {
    let exe = fs::read_link("/proc/self/exe")?;
    let place = match crate::plain::current() {
        Some(current) => current.folder().join("tree"),
        None => crate::lab::mount_scratch("tree", |place| !exe.starts_with(place))?,
    };
    fs::create_dir_all(&place)?;
    let mut install = Command::new(product()?);
    install.arg0("quorate").args(["install", "--one-copy"]);
    let status = install.arg("--root").arg(&place).stdout(Stdio::null()).status()?;
    if !status.success() {
        return Err(io::Error::other(format!("cannot install the hosts' files: {status}")));
    }
    Ok(place)
}

/// The descriptions of `demo` and `lab`.
pub fn commands() -> [cli::Command; 2] {
    use cli::{command, flag, operand, operands, value};
    let plain = || flag("plain", ' ', "do not use namespaces");
    let demo = command("demo", "watch a web server fail over between three simulated hosts")
        .before_help(
            "Starts a three-node cluster with fencing on this machine, and serves a web page on a floating address.\n\
             Kills the web server, then cuts the power of the active node, and reports each downtime. Needs no\n\
             other packages and no root privileges.",
        )
        .args([
            flag("keep", ' ', "leave the cluster running, for `quorate lab enter` and `quorate lab stop`"),
            plain(),
            value("token", ' ', "MS", "the token timeout (default 1000); raise it on a busy machine"),
        ]);
    let lab = command("lab", "run persistent test hosts in namespaces")
        .subcommand_required(true)
        .subcommands([
            command("up", "start hosts").args([
                operand("N", "their number, up to 99 (default 3)"),
                operand("CONF", "their corosync.conf"),
                plain(),
            ]),
            command("hosts", "list the hosts").arg(cli::json()),
            command("enter", "run a shell or a command on a host").args([
                operand("HOST", "its name; `client` is a host outside the cluster").required(true),
                operands("COMMAND", "the command").trailing_var_arg(true).allow_hyphen_values(true),
            ]),
            command("stop", "stop all hosts"),
        ]);
    [demo, lab].map(|it| it.after_help(PLAIN_HOSTS.trim()))
}

/// Help text about plain hosts.
pub const PLAIN_HOSTS: &str = "
Each host normally runs in its own namespaces. If these are unavailable (most containers) or with
--plain, a host is a folder, a loopback address (127.0.0.1 and up) and ordinary processes. It runs the
same daemons. Plain hosts have no network interfaces of their own, cannot simulate network failures,
and run everything as one user. A power cut kills all processes of a host.
";

pub(crate) fn demo(args: &[String]) -> i32 {
    let [command, _] = commands();
    cli::run(command, args, |parsed| {
        let args = Vec::from_iter(parsed.value("token").map(str::to_owned));
        if let Err(error) = demo_token(&args) {
            report_error("demo", &error);
            return CrmExit::Usage.code();
        }
        run_lab("demo", &args, parsed.has("keep"), parsed.has("plain"))
    })
}

/// Parses the arguments of the task `demo`: none, or a token timeout.
fn demo_token(args: &[String]) -> io::Result<Duration> {
    let Some(text) = args.first() else { return Ok(demo::DEFAULT_TOKEN) };
    let ms = doctor::token::parse_timeout(text).map_err(io::Error::other)?;
    Ok(Duration::from_millis(ms.into()))
}

/// Whether the first argument is a help option.
pub fn asks_for_help(args: &[String]) -> bool {
    args.get(1).is_some_and(|word| matches!(word.as_str(), "--help" | "-h" | "help"))
}

/// Returns whether `--plain` was given, and the remaining arguments.
pub fn without_plain(words: &[String]) -> (bool, Vec<String>) {
    let (plain, rest): (Vec<String>, Vec<String>) =
        words.iter().cloned().partition(|word| word == "--plain");
    (!plain.is_empty(), rest)
}

/// Runs a lab. Uses plain hosts if requested or if namespaces are unavailable.
pub fn run_lab(what: &str, args: &[String], keep: bool, is_plain: bool) -> i32 {
    let unavailable_reason = if is_plain { Ok(None) } else { sandbox::unavailable_reason() };
    match unavailable_reason {
        Err(error) => report_error(what, &error),
        Ok(Some(why)) => {
            println!(
                "Cannot create namespaces ({why}). Using plain hosts: folders, loopback addresses \
                 and ordinary processes."
            );
            run(what, args, keep, "lab-guardian")
        }
        Ok(None) => run(what, args, keep, if is_plain { "lab-guardian" } else { "lab-sandbox" }),
    }
}

/// Like [`run_lab`], but requires namespaces.
pub fn run_sandboxed(what: &str, args: &[String]) -> i32 {
    match sandbox::unavailable_reason() {
        Ok(None) => run(what, args, false, "lab-sandbox"),
        Ok(Some(why)) => {
            eprintln!(
                "{}: cannot create namespaces ({why}). Run this command as root, \
                 outside a container or in a privileged one, or allow user namespaces (sysctl \
                 kernel.unprivileged_userns_clone=1, kernel.apparmor_restrict_unprivileged_userns=0)",
                command_name(what)
            );
            1
        }
        Err(error) => report_error(what, &error),
    }
}

/// Starts a director under the subcommand `holder` (`lab-sandbox`, or `lab-guardian` for plain
/// hosts), which cleans up after it. Relays the director's output until it exits or prints
/// [`KEPT`].
fn run(what: &str, args: &[String], keep: bool, holder: &str) -> i32 {
    // The host names would collide with those of the running lab.
    if keep && !find_processes("lab-director").is_empty() {
        eprintln!(
            "{}: a lab is already running (`quorate lab hosts` lists its hosts); stop \
             it first with `quorate lab stop`",
            command_name(what)
        );
        return 1;
    }
    let tree = match own_tree() {
        Ok(tree) => tree,
        Err(error) => return report_error(what, &error),
    };
    let is_plain = holder == "lab-guardian";
    let mut command = sandbox::reexec(holder);
    command.arg(what).arg(tree.as_deref().unwrap_or(Path::new(NO_TREE)));
    command.arg(if keep { "keep" } else { "end" }).args(args);
    command.stdout(Stdio::piped()).stdin(Stdio::null());
    if keep {
        // A lab that keeps running must not inherit a pipe that our caller reads until EOF.
        command.process_group(0).stderr(Stdio::piped());
    } else if is_plain {
        // The supervisor must outlive this process, and detects its exit by EOF on stdin.
        command.process_group(0).stdin(Stdio::piped());
    } else {
        // SAFETY: one system call between fork and exec, no allocation.
        unsafe {
            command.pre_exec(|| {
                rustix::process::set_parent_process_death_signal(Some(Signal::KILL))
                    .map_err(io::Error::from)
            });
        }
    }
    let mut child = match command.spawn() {
        Ok(child) => child,
        Err(error) => return report_error(what, &error),
    };
    let errors = child.stderr.take().map(|stderr| {
        let lines = BufReader::new(stderr).lines().map_while(Result::ok);
        std::thread::spawn(move || lines.for_each(|line| eprintln!("{line}")))
    });
    if let Some(stdout) = child.stdout.take() {
        for line in BufReader::new(stdout).lines().map_while(Result::ok) {
            if line == KEPT {
                println!("The cluster stays up. Enter a host:  quorate lab enter pacemaker01");
                println!("Enter the client (not a node):       quorate lab enter client");
                println!("Stop the cluster:                    quorate lab stop");
                let exe = fs::read_link("/proc/self/exe").unwrap_or_default();
                println!("(Run these as the same user; the executable is {})", exe.display());
                return 0;
            }
            println!("{line}");
        }
    }
    if let Some(errors) = errors {
        let _ = errors.join();
    }
    match child.wait() {
        Ok(status) => status.code().unwrap_or_else(|| {
            // The supervisor was killed before it could clean up.
            if is_plain {
                crate::plain::sweep();
            }
            1
        }),
        Err(error) => report_error(what, &error),
    }
}

/// `lab-guardian WHAT TREE keep|end ARGS…`: the supervisor of a lab with plain hosts.
pub(crate) fn supervisor(args: &[String]) -> i32 {
    crate::plain::supervise(&args[1..]).unwrap_or_else(|error| report_error("lab-guardian", &error))
}

/// `lab-node NAME`: the first process of a plain host.
pub(crate) fn node(_: &[String]) -> i32 {
    crate::plain::node()
}

/// `lab-sandbox WHAT TREE keep|end ARGS…`: runs the director in new namespaces.
pub(crate) fn sandbox(args: &[String]) -> i32 {
    match sandbox::hold(&args[1..]) {
        Ok(status) => status.code().unwrap_or(1),
        Err(error) => report_error("lab-sandbox", &error),
    }
}

/// How a task ended.
#[derive(Debug)]
pub enum Ended {
    Failed,
    Passed,
    /// It passed, and its cluster needs the power switch for as long as the lab is kept.
    WithFencing(Lab),
}

/// Performs the task WHAT with a tree and arguments.
pub type Task = fn(&str, &Path, &[String]) -> io::Result<Ended>;

/// The tasks of `quorate` itself.
pub(crate) fn own_task(what: &str, tree: &Path, args: &[String]) -> io::Result<Ended> {
    if what == "demo" {
        demo::run(tree, demo_token(args)?).map(Ended::WithFencing)
    } else {
        up(tree, args).map(|()| Ended::Passed)
    }
}

/// `lab-director WHAT TREE keep|end ARGS…`: performs the task WHAT. In a sandbox, it is PID 1.
pub fn director(args: &[String], task: Task) -> i32 {
    let [_, what, tree, stay, rest @ ..] = args else {
        return report_error("lab-director", &io::Error::other("expected WHAT TREE keep|end"));
    };
    // Mount a new /proc that matches the sandbox's PID namespace.
    let initialized =
        crate::plain::init().and_then(|is_plain| if is_plain { Ok(()) } else { mount_proc() });
    if let Err(error) = initialized {
        return report_error(what, &error);
    }
    // `sandbox::unavailable_reason` only tests whether namespaces and mounts work.
    if what == "probe" {
        return crate::lab::mount_scratch("probe", |_| true)
            .map_or_else(|error| report_error(what, &error), |_| 0);
    }
    let tree = if tree == NO_TREE { fresh_tree() } else { Ok(PathBuf::from(tree)) };
    let tree = match &tree {
        Ok(tree) => tree.as_path(),
        Err(error) => return report_error(what, error),
    };
    let mut result = task(what, tree, rest);
    let code = match &result {
        Ok(ended) => i32::from(matches!(ended, Ended::Failed)),
        Err(error) => report_error(what, error),
    };
    if stay == "keep" && code == 0 {
        println!("{KEPT}");
        if let Err(error) = silence() {
            return report_error(what, &error);
        }
        loop {
            if let Ok(Ended::WithFencing(lab)) = &mut result {
                // An error has no reader here. The cluster reports the failed fencing or lost host.
                let _ = fence::serve_and_boot(lab);
                sandbox::reap(false);
                std::thread::sleep(Duration::from_millis(100));
            } else if !sandbox::reap(true) {
                std::thread::sleep(Duration::from_millis(500));
            }
        }
    }
    code
}

/// Discards further output, which no longer has a reader.
fn silence() -> io::Result<()> {
    use rustix::fs::{CWD, Mode, OFlags, openat};
    let null = openat(CWD, "/dev/null", OFlags::WRONLY, Mode::empty())?;
    rustix::stdio::dup2_stdout(&null)?;
    rustix::stdio::dup2_stderr(&null)?;
    Ok(())
}

/// Starts N hosts with all daemons, optionally with a given `corosync.conf`.
fn up(tree: &Path, args: &[String]) -> io::Result<()> {
    let n = args.first().and_then(|word| word.parse().ok()).unwrap_or(3);
    let conf = match args.get(1) {
        Some(file) => fs::read_to_string(file).map_err(|error| {
            io::Error::new(error.kind(), format!("cannot read the corosync.conf `{file}`: {error}"))
        })?,
        None => demo::engine_conf(n),
    };
    let mut lab = Lab::new(n, tree, &conf)?;
    for i in 1..=n {
        lab.power_on(i)?;
        lab.start_cluster(i)?;
        println!("{}  {}", lab.host(i).name(), lab.host(i).address());
    }
    Ok(())
}

fn mount_proc() -> io::Result<()> {
    use rustix::mount::{MountFlags, MountPropagationFlags, mount, mount_change};
    mount_change("/", MountPropagationFlags::PRIVATE | MountPropagationFlags::REC)?;
    mount("proc", "/proc", "proc", MountFlags::empty(), None)?;
    Ok(())
}

/// `lab-host NAME DISK TREE SHARED hide|show`: creates a host's namespaces and starts `lab-init`.
pub(crate) fn host(args: &[String]) -> i32 {
    match sandbox::make_host(&args[1..]) {
        Ok(()) => 0,
        Err(error) => report_error("lab-host", &error),
    }
}

/// `lab-init NAME DISK TREE SHARED hide|show`: the first process of a host. It sets up the host's
/// file systems and then only reaps orphans.
pub(crate) fn init(args: &[String]) -> i32 {
    let [_, name, disk, tree, shared, hide] = args else {
        return report_error(
            "lab-init",
            &io::Error::other("expected NAME DISK TREE SHARED hide|show"),
        );
    };
    let plan = Plan {
        name: name.clone(),
        disk: disk.into(),
        tree: tree.into(),
        shared: shared.into(),
        hide: hide == "hide",
    };
    if let Err(error) = boot(&plan) {
        return report_error(&format!("lab-init: {name}"), &error);
    }
    loop {
        if !sandbox::reap(true) {
            std::thread::sleep(Duration::from_millis(100));
        }
    }
}

/// Switches to the host's root file system, then creates the file `ready` that the director waits
/// for.
fn boot(plan: &Plan) -> io::Result<()> {
    use rustix::fs::{CWD, Mode, OFlags, openat};
    // Open it now: the path is unreachable once the host has changed its root.
    let disk = openat(CWD, &plan.disk, OFlags::DIRECTORY | OFlags::CLOEXEC, Mode::empty())?;
    become_host(plan)?;
    // The director's pipe would otherwise stay open for as long as the host lives.
    let null = openat(CWD, "/dev/null", OFlags::RDWR, Mode::empty())?;
    rustix::stdio::dup2_stdin(&null)?;
    rustix::stdio::dup2_stdout(&null)?;
    openat(&disk, "ready", OFlags::CREATE | OFlags::WRONLY | OFlags::CLOEXEC, Mode::RUSR)?;
    Ok(())
}

/// `lab-exec PID COMMAND…`: runs a command on the host whose first process is PID.
pub(crate) fn exec(args: &[String]) -> i32 {
    let Some((pid, command)) = args.get(1).and_then(|pid| pid.parse().ok()).zip(args.get(2..))
    else {
        return report_error("lab-exec", &io::Error::other("expected PID COMMAND"));
    };
    match sandbox::enter(pid, command) {
        Ok(status) => status.code().unwrap_or(255),
        Err(error) => {
            let program = command.first().map_or("", String::as_str);
            report_error(&format!("lab-exec: cannot run `{program}` on the lab host"), &error)
        }
    }
}

/// `quorate lab up [N [CONF]] | hosts | enter HOST [COMMAND…] | stop`: manages a persistent lab.
pub(crate) fn lab(args: &[String]) -> i32 {
    let [_, command] = commands();
    cli::run(command, args, manage)
}

fn manage(parsed: &cli::Parsed) -> i32 {
    let (is_plain, rest) = (parsed.has("plain"), &parsed.rest);
    let words: Vec<&str> = rest.iter().map(String::as_str).collect();
    match words[..] {
        ["up"] => run_lab("up", &["3".to_owned()], true, is_plain),
        ["up", number, ..] if number.parse().is_ok_and(|n: usize| (1..=99).contains(&n)) => {
            run_lab("up", &rest[1..], true, is_plain)
        }
        ["hosts"] if parsed.has("json") => {
            // Host names need no escapes.
            let host = |(pid, name)| format!(r#"{{"name":"{name}","pid":{pid}}}"#);
            println!(
                r#"{{"items":[{}]}}"#,
                Vec::from_iter(running_hosts().into_iter().map(host)).join(",")
            );
            0
        }
        ["hosts"] => {
            for (pid, name) in running_hosts() {
                println!("{name}\t{pid}");
            }
            0
        }
        ["enter", host, ref command @ ..] => {
            let found = match host {
                "client" => find_processes("lab-director").into_iter().next().map(|(pid, _)| pid),
                _ => match hosts_named(host, &running_hosts(), parent_of)[..] {
                    [] => None,
                    [pid] => Some(pid),
                    _ => {
                        eprintln!(
                            "quorate lab: several labs have a host `{host}`; wait until the other \
                             demo or test on this machine has ended"
                        );
                        return 1;
                    }
                },
            };
            let Some(pid) = found else {
                eprintln!(
                    "quorate lab: no host `{host}` is running; `quorate lab hosts` lists the \
                     running hosts, and `quorate lab up` starts a lab"
                );
                return 1;
            };
            let mut command: Vec<String> = command.iter().map(|word| (*word).to_owned()).collect();
            if command.is_empty() {
                command.push("/bin/sh".into());
            }
            exec(&[&["lab-exec".to_owned(), pid.to_string()][..], &command[..]].concat())
        }
        ["stop"] => {
            let directors = find_processes("lab-director");
            for (pid, _) in &directors {
                let killed = sandbox::pidfd(*pid).and_then(|process| {
                    Ok(rustix::process::pidfd_send_signal(&process, Signal::KILL)?)
                });
                if let Err(error) = killed {
                    return report_error(&format!("lab stop: cannot kill process {pid}"), &error);
                }
            }
            // The kernel kills the remaining processes asynchronously.
            let are_gone = || {
                let left = ["lab-director", "lab-guardian"].into_iter().flat_map(find_processes);
                left.chain(running_hosts()).next().is_none()
            };
            if wait_until(DEADLINE, are_gone).is_none() {
                eprintln!(
                    "quorate lab: some hosts are still running after {} s; `quorate lab hosts` \
                     lists them with their process IDs",
                    DEADLINE.as_secs()
                );
                return 1;
            }
            println!("{} lab(s) ended", directors.len());
            0
        }
        _ => {
            eprintln!("quorate lab: invalid number of hosts; expected 1 to 99");
            64
        }
    }
}

/// The PID and name of each running host.
fn running_hosts() -> Vec<(u32, String)> {
    [find_processes("lab-init"), find_processes("lab-node")].concat()
}

/// The PIDs of the hosts with this name. A host's child has its command line until it runs a program.
fn hosts_named(name: &str, all: &[(u32, String)], parent: fn(u32) -> Option<u32>) -> Vec<u32> {
    let named = Vec::from_iter(all.iter().filter(|(_, it)| it == name).map(|(pid, _)| *pid));
    let is_host = |pid: &u32| parent(*pid).is_some_and(|it| !named.contains(&it));
    named.iter().copied().filter(is_host).collect()
}

/// `None` if the process has ended.
fn parent_of(pid: u32) -> Option<u32> {
    let status = fs::read_to_string(format!("/proc/{pid}/status")).ok()?;
    status.lines().find_map(|line| line.strip_prefix("PPid:")?.trim().parse().ok())
}

/// Finds the processes that run the subcommand `word`, and returns the PID and first argument of
/// each.
fn find_processes(word: &str) -> Vec<(u32, String)> {
    let Ok(entries) = fs::read_dir("/proc") else { return Vec::new() };
    let mut found = Vec::new();
    for entry in entries.flatten() {
        let Some(pid) = entry.file_name().to_str().and_then(|name| name.parse::<u32>().ok()) else {
            continue;
        };
        let line = fs::read(entry.path().join("cmdline")).unwrap_or_default();
        let words: Vec<&str> =
            line.split(|b| *b == 0).filter_map(|word| std::str::from_utf8(word).ok()).collect();
        // Match only directors started with `keep`, so that a running demo or test is not stopped.
        let is_host = matches!(word, "lab-init" | "lab-node");
        let stays = is_host || words.get(4) == Some(&"keep");
        if let ["quorate", first, second, ..] = words[..]
            && first == word
            && stays
        {
            found.push((pid, second.to_owned()));
        }
    }
    found.sort();
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_finds_the_hosts_of_all_labs_but_not_their_children() {
        let all = [(10, "a"), (11, "a"), (20, "a"), (30, "b")].map(|(pid, it)| (pid, it.into()));
        let parent = |pid| Some(if pid == 11 { 10 } else { 1 });
        assert_eq!(hosts_named("a", &all, parent), [10, 20]);
        assert_eq!(hosts_named("b", &all, parent), [30]);
        assert_eq!(parent_of(std::process::id()), Some(std::os::unix::process::parent_id()));
    }
}
