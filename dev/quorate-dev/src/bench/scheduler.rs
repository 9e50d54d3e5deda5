//! `quorate bench scheduler`: compares our `crm_simulate` with Debian's on generated clusters and
//! prints a Markdown table (see `docs/performance.md`).
//!
//! User time and peak memory cover the whole process. The "library call" is the scheduler alone, on
//! an already parsed CIB. A child's peak memory includes its parent's memory at fork time, so this
//! process must stay small: a separate process (`--child`) generates the CIBs and calls the
//! library.

use std::io;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::time::{Duration, Instant};

use generate::{State, big};

const DEBIAN: &str = "/usr/sbin/crm_simulate";
/// Time limit per run; `--patience SECONDS` overrides it.
const TIMEOUT: Duration = Duration::from_secs(60);
const USAGE: &str = "\
Usage: quorate bench scheduler [--patience SECONDS] [RESOURCESxNODES...]

  RESOURCESxNODES      the size of a generated cluster, such as 1000x16
  --patience SECONDS   the time limit for one run of crm_simulate (default 60)";
const STATES: [(State, &str); 3] = [
    (State::Start, "first start"),
    (State::Running, "nothing to do"),
    (State::Failed, "one node lost"),
];

/// Resource usage of one run.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Cost {
    /// CPU time in user mode, in seconds.
    user: f64,
    pub(crate) peak_mb: f64,
}

#[derive(Clone, Copy, Debug)]
enum Run {
    Done(Cost),
    /// Timed out. The cost so far is a lower bound.
    Stopped(Cost),
    Failed,
}

impl Run {
    /// Formats one value, prefixed with `>` if it is a lower bound.
    fn show(self, get: fn(Cost) -> f64, digits: usize) -> String {
        match self {
            Run::Done(cost) => format!("{:.digits$}", get(cost)),
            Run::Stopped(cost) => format!("> {:.0}", get(cost)),
            Run::Failed => "failed".to_owned(),
        }
    }
}

/// Internal option: generate a CIB and call the library.
const CHILD: &str = "--child";

/// Measures the default sizes, or those in `args` (resources × nodes, such as `1000x16`).
/// `--patience SECONDS` sets the time limit per run; Debian's program needs minutes for 5,000
/// resources or more.
pub(crate) fn run(args: &[String]) -> i32 {
    if let [word, resources, nodes, state, file] = args
        && word == CHILD
    {
        return match child(resources, nodes, state, Path::new(file)) {
            Ok(seconds) => {
                println!("{seconds}");
                0
            }
            Err(error) => {
                eprintln!("quorate bench scheduler: {error}");
                1
            }
        };
    }
    let mut args = args;
    let mut timeout = TIMEOUT;
    if let [word, seconds, rest @ ..] = args
        && word == "--patience"
    {
        let Ok(seconds) = seconds.parse() else {
            eprintln!(
                "quorate bench scheduler: --patience needs a number of seconds, not `{seconds}`"
            );
            return base::CrmExit::Usage.code();
        };
        timeout = Duration::from_secs(seconds);
        args = rest;
    }
    let is_size = |word: &String| {
        word.split_once('x').is_some_and(|(resources, nodes)| {
            resources.parse::<usize>().is_ok() && nodes.parse::<usize>().is_ok()
        })
    };
    if let Some(word) = args.iter().find(|word| !is_size(word)) {
        let is_help = matches!(word.as_str(), "--help" | "-h");
        if !is_help {
            eprintln!("invalid size `{word}`: expected RESOURCESxNODES, such as 1000x16");
        }
        println!("{USAGE}");
        return if is_help { 0 } else { base::CrmExit::Usage.code() };
    }
    let wanted: Vec<(usize, usize)> = args
        .iter()
        .filter_map(|size| size.split_once('x'))
        .filter_map(|(resources, nodes)| Some((resources.parse().ok()?, nodes.parse().ok()?)))
        .collect();
    let sizes: Vec<(usize, usize)> = if wanted.is_empty() {
        [100, 1000, 5000, 10_000].iter().flat_map(|r| [3, 16, 32].map(|n| (*r, n))).collect()
    } else {
        wanted
    };
    match measure(&sizes, timeout) {
        Ok(()) => 0,
        Err(error) => {
            eprintln!("quorate bench scheduler: {error}");
            1
        }
    }
}

fn measure(sizes: &[(usize, usize)], timeout: Duration) -> io::Result<()> {
    if !Path::new(DEBIAN).exists() {
        println!("{DEBIAN} is not installed: only ours is measured.");
    }
    println!(
        "| resources × nodes | state | library s | ours s | Debian s | faster | ours MB | Debian MB | memory |"
    );
    println!("|---|---|---|---|---|---|---|---|---|");
    let file = tempfile::NamedTempFile::new()?.into_temp_path();
    for (resources, nodes) in sizes {
        for (_, name) in STATES {
            let own = std::env::current_exe()?;
            let library = in_a_child(&own, *resources, *nodes, name, &file)?;
            let ours = best_of(3, &lab::control::product()?, &file, timeout)?;
            let has_debian = Path::new(DEBIAN).exists();
            let debian =
                if has_debian { Some(one_run(Path::new(DEBIAN), &file, timeout)?) } else { None };
            let user = |cost: Cost| cost.user;
            let peak = |cost: Cost| cost.peak_mb;
            let theirs = |get, digits| debian.map_or("–".into(), |run| run.show(get, digits));
            println!(
                "| {resources} × {nodes} | {name} | {library:.3} | {} | {} | {} | {} | {} | {} |",
                ours.show(user, 3),
                theirs(user, 3),
                ratio(debian, ours, user),
                ours.show(peak, 0),
                theirs(peak, 0),
                ratio(debian, ours, peak),
            );
        }
    }
    file.close()
}

/// The ratio of Debian's cost to ours, if both are known.
fn ratio(theirs: Option<Run>, ours: Run, get: fn(Cost) -> f64) -> String {
    match (theirs, ours) {
        // The time is below the clock's resolution.
        (_, Run::Done(ours)) if get(ours) <= 0.0 => "–".to_owned(),
        (Some(Run::Done(theirs)), Run::Done(ours)) => format!("{:.0} ×", get(theirs) / get(ours)),
        (Some(Run::Stopped(theirs)), Run::Done(ours)) => {
            format!("> {:.0} ×", get(theirs) / get(ours))
        }
        _ => "–".to_owned(),
    }
}

/// Generates a CIB in a child process and returns the duration of its library call in seconds.
fn in_a_child(
    own: &Path,
    resources: usize,
    nodes: usize,
    state: &str,
    file: &Path,
) -> io::Result<f64> {
    let mut command = Command::new(own);
    command.arg0("quorate").args(["bench", "scheduler", CHILD]);
    command.args([&resources.to_string(), &nodes.to_string(), state]).arg(file);
    let output = command.stdin(Stdio::null()).stderr(Stdio::inherit()).output()?;
    let seconds = String::from_utf8_lossy(&output.stdout).trim().parse();
    seconds.map_err(|error| {
        io::Error::other(format!(
            "the process that generates and schedules the {resources}x{nodes} cluster printed no \
             valid time ({}): {error}",
            output.status
        ))
    })
}

/// In the child process: writes a generated CIB to `file` and times the library call.
fn child(resources: &str, nodes: &str, state: &str, file: &Path) -> io::Result<f64> {
    let number = |text: &str| text.parse::<usize>().map_err(io::Error::other);
    let (state, _) = STATES.into_iter().find(|(_, name)| *name == state).ok_or_else(|| {
        io::Error::other(format!("unknown state `{state}`; please report this bug"))
    })?;
    let text = big(number(nodes)?, number(resources)?, state);
    fs_err::write(file, &text)?;
    library_call(&text)
}

/// The run time of the scheduler alone in seconds, the best of three runs.
fn library_call(text: &str) -> io::Result<f64> {
    let invalid = |error: xml::ParseError| io::Error::new(io::ErrorKind::InvalidData, error);
    let cib = Arc::new(xml::parse(text).map_err(invalid)?);
    let input = scheduler::Input { now: 1_700_000_100, ..Default::default() };
    let options = scheduler::PlanOptions { input, transition_id: 1, compat_2_1: true };
    let mut best = f64::MAX;
    for _ in 0..3 {
        let start = Instant::now();
        let plan = scheduler::schedule(&cib, options);
        best = best.min(start.elapsed().as_secs_f64());
        drop(plan);
    }
    Ok(best)
}

fn best_of(times: usize, program: &Path, file: &Path, timeout: Duration) -> io::Result<Run> {
    let mut best: Option<Cost> = None;
    for _ in 0..times {
        match one_run(program, file, timeout)? {
            Run::Done(cost) if best.is_none_or(|best| cost.user < best.user) => best = Some(cost),
            Run::Done(_) => {}
            other => return Ok(other),
        }
    }
    Ok(best.map_or(Run::Failed, Run::Done))
}

/// Measures one `crm_simulate --run` on a CIB file.
fn one_run(program: &Path, file: &Path, timeout: Duration) -> io::Result<Run> {
    let mut command = Command::new(program);
    command.arg0("crm_simulate").arg("-R").arg("-x").arg(file);
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    let mut child = command.spawn()?;
    let start = Instant::now();
    loop {
        if let Some((ok, cost)) = kernel::reap(&child)? {
            return Ok(if ok { Run::Done(cost) } else { Run::Failed });
        }
        if start.elapsed() > timeout {
            child.kill()?;
            return Ok(Run::Stopped(kernel::wait(&child)?.1));
        }
        std::thread::sleep(Duration::from_millis(2));
    }
}

/// Resource usage of child processes, which the standard library does not expose.
#[allow(unsafe_code)]
pub(crate) mod kernel {
    use std::io;
    use std::process::Child;

    use super::Cost;

    /// If the child has exited, returns whether it succeeded and its cost.
    pub(super) fn reap(child: &Child) -> io::Result<Option<(bool, Cost)>> {
        wait4(child, libc::WNOHANG)
    }

    /// Waits for the child and returns whether it succeeded and its cost.
    pub(crate) fn wait(child: &Child) -> io::Result<(bool, Cost)> {
        wait4(child, 0)?
            .ok_or_else(|| io::Error::other("wait4 returned no process; please report this bug"))
    }

    fn wait4(child: &Child, options: i32) -> io::Result<Option<(bool, Cost)>> {
        let pid = i32::try_from(child.id()).map_err(io::Error::other)?;
        let mut status = 0;
        // SAFETY: all zeroes are a valid `rusage`, which is plain numbers.
        let mut usage: libc::rusage = unsafe { std::mem::zeroed() };
        // SAFETY: both pointers are to live locals, and the child is ours and was not waited for.
        let ended = unsafe { libc::wait4(pid, &raw mut status, options, &raw mut usage) };
        match ended {
            0 => Ok(None),
            -1 => Err(io::Error::last_os_error()),
            _ => {
                let user = usage.ru_utime.tv_sec as f64 + usage.ru_utime.tv_usec as f64 / 1e6;
                let peak_mb = usage.ru_maxrss as f64 / 1024.0;
                Ok(Some((status == 0, Cost { user, peak_mb })))
            }
        }
    }
}
