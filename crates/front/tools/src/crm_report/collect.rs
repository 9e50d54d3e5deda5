//! Collects one node's data for a report.

use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use admin::history::{logs, times};
use admin::source::{CibLocation, OpenMode};
use jiff::tz::TimeZone;
use programs::{Cause, Program};
use regex_lite::Regex;

use super::mask::Masker;

/// The timeout for each external program.
const TIMEOUT: Duration = Duration::from_secs(20);
/// The timeout for `journalctl`, which may have a lot of output.
const JOURNAL_TIMEOUT: Duration = Duration::from_secs(120);
/// The directory in which `cibsecret` stores secrets, relative to [`Collector::root`].
const SECRETS: &str = "var/lib/pacemaker/lrm/secrets";

/// The directory of resource agent traces.
const TRACES: &str = "var/lib/heartbeat/trace_ra";

/// Commands that are built into this executable: name, arguments, output file.
const PROGRAMS: &[(&str, &[&str], &str)] = &[
    ("crm_mon", &["-1", "-A", "-f", "-r", "-n", "-o", "-t"], "crm_mon.txt"),
    ("crm_verify", &["-L", "-V"], "crm_verify.txt"),
    ("corosync-cmapctl", &[], "corosync.dump"),
    ("corosync-quorumtool", &["-s"], "corosync.quorum"),
    ("corosync-cfgtool", &["-s"], "corosync.cfg"),
    ("corosync-blackbox", &[], "corosync-blackbox-live.txt"),
    ("crm", &["configure", "show"], "cib.txt"),
    ("pacemakerd", &["--features"], "sysinfo.txt"),
    ("corosync", &["-v"], "sysinfo.txt"),
];
/// Like [`PROGRAMS`], but for system commands from `PATH`.
const HOST_PROGRAMS: &[(&str, &[&str], &str)] = &[
    ("uname", &["-srm"], "sysinfo.txt"),
    ("cat", &["/etc/os-release"], "sysinfo.txt"),
    ("ip", &["addr"], "sysstats.txt"),
    ("ps", &["axf"], "sysstats.txt"),
    ("df", &["-h"], "sysstats.txt"),
    ("uptime", &[], "sysstats.txt"),
];

/// Compiles the default and additional patterns to search the logs for.
pub(super) fn problems<'a>(more: impl Iterator<Item = &'a str>) -> Result<Vec<Regex>, String> {
    ["CRIT:", "ERROR:"]
        .into_iter()
        .chain(more)
        .map(|text| {
            Regex::new(text).map_err(|error| {
                format!(
                    "the log pattern \"{text}\" (-L) is not a valid regular expression: {error}"
                )
            })
        })
        .collect()
}

pub(super) use base::paths::host_name;

pub(super) struct Collector {
    /// The local node's name.
    pub(super) node: String,
    /// The directory below which the system's files are read; normally `/`.
    pub(super) root: PathBuf,
    /// The report's directory. This node's files go to a subdirectory named after it.
    pub(super) dest: PathBuf,
    /// Seconds since 1970, like `to` and `now`.
    pub(super) from: i64,
    pub(super) to: i64,
    pub(super) now: i64,
    pub(super) zone: TimeZone,
    pub(super) masker: Masker,
    /// Log lines that match one of these patterns are copied to `analysis.txt`.
    pub(super) problems: Vec<Regex>,
    pub(super) extra_logs: Vec<PathBuf>,
    /// Whether to include the default logs and the systemd journal.
    pub(super) search: bool,
    /// Read files only; run no programs.
    pub(super) quick: bool,
    /// The cluster's nodes, if given on the command line.
    pub(super) members: Vec<String>,
    /// Warnings about data that could not be collected.
    pub(super) notes: Vec<String>,
}

impl Collector {
    /// Collects the data and returns the cluster's members.
    ///
    /// # Errors
    /// The report cannot be written. Read errors are added to `notes` instead.
    pub(super) fn run(&mut self) -> io::Result<Vec<String>> {
        let dir = self.dest.join(&self.node);
        fs::create_dir(&dir)?;
        self.learn_secrets();
        let mut members = self.configuration(&dir)?;
        if members.is_empty() {
            members = self.corosync_node_names();
        }
        if !self.members.is_empty() {
            members.clone_from(&self.members);
        }
        // Sort, because the nodes' files are compared and the order in their CIBs can differ
        // briefly.
        members.sort_unstable();
        self.write(&dir.join("members.txt"), &format!("{}\n", members.join(" ")))?;
        if !self.quick {
            self.programs(&dir)?;
            self.traces(&dir)?;
        }
        self.corosync_conf(&dir)?;
        self.scheduler_inputs(&dir)?;
        self.logs(&dir)?;
        self.permissions(&dir)?;
        let mut report = format!(
            "crm_report of {}\nfrom {}\nto   {}\n",
            self.node,
            status::clock::iso_local(self.from),
            status::clock::iso_local(self.to)
        );
        self.notes.iter().for_each(|note| report.push_str(&format!("{note}\n")));
        self.write(&dir.join("report.out"), &report)?;
        Ok(members)
    }

    /// Adds the values stored by `cibsecret` to the masker, in case an agent logged them.
    fn learn_secrets(&mut self) {
        let mut dirs = vec![self.root.join(SECRETS)];
        while let Some(dir) = dirs.pop() {
            for entry in fs::read_dir(dir).into_iter().flatten().flatten() {
                let path = entry.path();
                if path.is_dir() {
                    dirs.push(path);
                } else if path.extension().is_none_or(|end| end != "sign")
                    && let Ok(text) = fs::read_to_string(&path)
                {
                    text.lines().for_each(|line| self.masker.remember(line.trim()));
                }
            }
        }
    }

    /// The node names in `corosync.conf`, for use when no CIB is available.
    fn corosync_node_names(&self) -> Vec<String> {
        let path = self.root.join("etc/corosync/corosync.conf");
        let text = fs::read_to_string(path).unwrap_or_default();
        let pairs = text.lines().filter_map(|line| line.split_once(':'));
        pairs
            .filter(|(key, _)| key.trim() == "name")
            .map(|(_, name)| name.trim().to_owned())
            .collect()
    }

    /// Appends text to a file, with secrets masked.
    fn write(&self, path: &Path, text: &str) -> io::Result<()> {
        let mut file = fs::OpenOptions::new().create(true).append(true).open(path)?;
        file.write_all(self.masker.mask(text).as_bytes())
    }

    /// Saves the CIB from the cluster, `CIB_file` or disk, and returns its node names. Its secrets
    /// are masked in all files written from now on.
    fn configuration(&mut self, dir: &Path) -> io::Result<Vec<String>> {
        let live = CibLocation::from_environment()
            .open_real("crm_report", OpenMode::ReadOnly)
            .and_then(|mut source| source.document());
        let (text, state) = match live {
            Ok(document) => (document.to_pretty(), "RUNNING"),
            Err(rc) => {
                self.notes
                    .push(format!("cannot query the live CIB ({rc}); using the copy on disk"));
                let path = self.root.join("var/lib/pacemaker/cib/cib.xml");
                (self.read(&path).unwrap_or_default(), "STOPPED")
            }
        };
        // An empty file named RUNNING or STOPPED records whether the CIB could be queried.
        self.write(&dir.join(state), "")?;
        if text.is_empty() {
            return Ok(Vec::new());
        }
        self.masker.learn(&text);
        self.write(&dir.join("cib.xml"), &text)?;
        match xml::parse(&text) {
            Ok(document) => {
                let nodes = admin::nodes::all(&document);
                Ok(nodes.into_iter().map(|node| node.name).collect())
            }
            Err(error) => {
                self.notes.push(format!(
                    "the CIB cannot be parsed: {error}; taking the node names from -n or \
                     corosync.conf"
                ));
                Ok(Vec::new())
            }
        }
    }

    /// Reads a file, or adds the error to `notes`.
    fn read(&mut self, path: &Path) -> Option<String> {
        match fs::read(path) {
            Ok(bytes) => Some(String::from_utf8_lossy(&bytes).into_owned()),
            Err(error) => {
                self.notes.push(format!("cannot read {}: {error}; skipping it", path.display()));
                None
            }
        }
    }

    /// Saves the output of [`PROGRAMS`] and [`HOST_PROGRAMS`].
    fn programs(&mut self, dir: &Path) -> io::Result<()> {
        let own = PROGRAMS.iter().map(|row| (row, Program::applet(row.0)));
        let others = HOST_PROGRAMS.iter().map(|row| (row, Program::new(row.0)));
        for ((name, args, file), program) in own.chain(others) {
            match capture_output(program.args(*args), dir, TIMEOUT) {
                Ok(text) => {
                    self.write(&dir.join(file), &format!("$ {name} {}\n{text}\n", args.join(" ")))?;
                }
                Err(error) => self
                    .notes
                    .push(format!("cannot run {name}: {error}; its output is not in this report")),
            }
        }
        Ok(())
    }

    /// Saves `corosync.conf`, also masking its `key` setting.
    fn corosync_conf(&mut self, dir: &Path) -> io::Result<()> {
        let Some(text) = self.read(&self.root.join("etc/corosync/corosync.conf")) else {
            return Ok(());
        };
        let mut out = String::new();
        for line in text.lines() {
            match line.split_once(':') {
                Some((key, _)) if key.trim() == "key" => {
                    out.push_str(&format!("{key}: {}\n", super::mask::MASK));
                }
                _ => out.push_str(&format!("{line}\n")),
            }
        }
        self.write(&dir.join("corosync.conf"), &out)
    }

    /// Saves masked copies of the scheduler inputs in the time range.
    fn scheduler_inputs(&mut self, dir: &Path) -> io::Result<()> {
        let Ok(entries) = fs::read_dir(self.root.join("var/lib/pacemaker/pengine")) else {
            self.notes.push(
                "no scheduler inputs in this report: cannot read /var/lib/pacemaker/pengine; if \
                 it exists, run crm_report as root"
                    .into(),
            );
            return Ok(());
        };
        let mut paths: Vec<PathBuf> = entries.flatten().map(|entry| entry.path()).collect();
        paths.sort();
        for path in paths {
            let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
            if !name.ends_with(".bz2") || !self.is_in_time_range(&path) {
                continue;
            }
            let text = match admin::source::read_file(&path.to_string_lossy()) {
                Ok(text) => text,
                Err(error) => {
                    self.notes
                        .push(format!("cannot read {}: {error}; skipping it", path.display()));
                    continue;
                }
            };
            // An old input may contain secrets that are not in the current CIB.
            self.masker.learn(&text);
            fs::create_dir_all(dir.join("pengine"))?;
            let file = fs::File::create(dir.join("pengine").join(name))?;
            let mut out = bzip2::write::BzEncoder::new(file, bzip2::Compression::best());
            out.write_all(self.masker.mask(&text).as_bytes())?;
            // Preserve the modification time: it is used to date the transition.
            out.finish()?.set_modified(fs::metadata(&path)?.modified()?)?;
        }
        Ok(())
    }

    /// Saves resource agent traces (`crm resource trace`).
    fn traces(&mut self, dir: &Path) -> io::Result<()> {
        for kind in fs::read_dir(self.root.join(TRACES)).into_iter().flatten().flatten() {
            for file in fs::read_dir(kind.path()).into_iter().flatten().flatten() {
                if !self.is_in_time_range(&file.path()) {
                    continue;
                }
                let Some(text) = self.read(&file.path()) else { continue };
                let dir = dir.join("trace_ra").join(kind.file_name());
                fs::create_dir_all(&dir)?;
                self.write(&dir.join(file.file_name()), &text)?;
            }
        }
        Ok(())
    }

    fn is_in_time_range(&self, path: &Path) -> bool {
        use std::os::unix::fs::MetadataExt;
        fs::metadata(path).is_ok_and(|meta| (self.from..=self.to).contains(&meta.mtime()))
    }

    /// Saves the time range from each log, its rotated files and the journal. Also extracts the
    /// lines about problems and major cluster events.
    fn logs(&mut self, dir: &Path) -> io::Result<()> {
        let mut paths = self.extra_logs.clone();
        if self.search {
            paths.extend(logs::of_host(&self.root));
        }
        let (mut analysis, mut events) = (String::new(), String::new());
        let mut parts: Vec<(String, String)> = Vec::new();
        for path in paths {
            let mut part = String::new();
            for file in logs::with_rotated(&path, self.from) {
                if logs::is_truncated(&file) {
                    let name = file.display();
                    self.notes.push(format!("{name}: only the last 256 MB are in this report"));
                }
                match logs::read(&file) {
                    Ok(log) => {
                        part.push_str(&times::cut(&log, self.from, self.to, self.now, &self.zone));
                    }
                    Err(error) => self
                        .notes
                        .push(format!("cannot read {}: {error}; skipping it", file.display())),
                }
            }
            let mut name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
            name.push_str(".extract.txt");
            while parts.iter().any(|(other, _)| *other == name) {
                name.insert_str(0, "other-");
            }
            parts.push((name, part));
        }
        // Quick mode can skip the journal: the cluster's own log has the same messages.
        if self.search && !self.quick {
            let (since, until) = (format!("@{}", self.from), format!("@{}", self.to));
            let words = ["--no-pager", "-q", "-o", "short-iso", "--since", &since, "--until"];
            let journalctl = Program::new("journalctl").args(words).arg(&until);
            match capture_output(journalctl, dir, JOURNAL_TIMEOUT) {
                Ok(text) => parts.push(("journal.log".into(), text)),
                Err(error) => self.notes.push(format!(
                    "cannot run journalctl: {error}; the systemd journal is not in this report"
                )),
            }
        }
        for (name, part) in parts {
            self.write(&dir.join(&name), &part)?;
            for line in part.lines() {
                if self.problems.iter().any(|pattern| pattern.is_match(line)) {
                    analysis.push_str(&format!("{name}: {line}\n"));
                }
                if logs::is_event(line) {
                    events.push_str(&format!("{line}\n"));
                }
            }
        }
        self.write(&dir.join("events.txt"), &events)?;
        self.write(&dir.join("analysis.txt"), &analysis)
    }

    /// Records the owner and mode of the cluster's directories.
    fn permissions(&mut self, dir: &Path) -> io::Result<()> {
        use std::os::unix::fs::MetadataExt;
        let mut text = String::new();
        for place in ["var/lib/pacemaker", "var/lib/pacemaker/cib", "var/lib/pacemaker/pengine"] {
            let path = self.root.join(place);
            let line = match fs::metadata(&path) {
                Ok(meta) => {
                    let user = admin::source::user_name(meta.uid());
                    let user = user.unwrap_or_else(|| meta.uid().to_string());
                    format!("{} {:o} {user}\n", path.display(), meta.mode() & 0o7777)
                }
                Err(error) => format!("{}: {error}\n", path.display()),
            };
            text.push_str(&line);
        }
        self.write(&dir.join("permissions.txt"), &text)
    }
}

/// Runs a program and returns both its outputs, in the order in which it wrote them.
fn capture_output(program: Program, dir: &Path, limit: Duration) -> Result<String, Cause> {
    let file = tempfile::NamedTempFile::new_in(dir)?;
    let program = program.stdout(file.as_file().try_clone()?).stderr(file.as_file().try_clone()?);
    program.status(limit).map_err(|error| error.cause)?;
    Ok(String::from_utf8_lossy(&fs::read(file.path())?).into_owned())
}
