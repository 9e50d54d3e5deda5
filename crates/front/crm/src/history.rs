//! The `history` level: examines past events, using the nodes' logs and scheduler inputs, or a
//! report.
//! Source: `spec/crmsh-more.md` §4.4.

mod lines;
mod others;
mod pages;
mod sessions;

use std::path::{Path, PathBuf};

use admin::history::incident::{self, ConfigChange, Evidence};
use admin::history::records::{self, Clock, Line, Node, Span};
use admin::history::transitions::{self, Transition};
use admin::history::{archive, timeline, times};
use admin::source::CibLocation;
use admin::undo;
use cib::CibVersion;
use cib::store::{DIRECTORY, Store};
use events::{At, Event, Filter, Journal};
use jiff::tz::TimeZone;
use status::clock;
use xml::Element;

use crate::cib_level;
use crate::commands::HistoryCmd as Cmd;
use crate::console;
use crate::live;
use crate::outcome::Outcome;

/// The default period to examine on a live cluster, in seconds.
const DEFAULT_PERIOD: i64 = 86_400;

/// Maximum number of failures to list when no incident is found.
const MAX_FAILURES: usize = 6;

/// Where the history is read from.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
enum Source {
    /// The nodes of this cluster.
    #[default]
    Live,
    /// A report: the path as given, and the directory with its unpacked contents.
    Report(String, PathBuf),
}

/// The level's state: the source, the filters and the cached data.
#[derive(Debug, Default)]
pub struct History {
    source: Source,
    /// The period set with `limit`, in seconds since 1970.
    from: Option<i64>,
    to: Option<i64>,
    /// Patterns of log lines to hide.
    excludes: Vec<String>,
    /// The nodes set with `setnodes`; empty for all.
    nodes: Vec<String>,
    /// Whether less important lines are shown, too.
    detail: bool,
    /// The name under which these settings were last saved or loaded with `history session`.
    session: Option<String>,
    /// Cached until `refresh`, or until the source, period or nodes change.
    data: Option<HistoryData>,
}

/// The data read from a source.
#[derive(Debug)]
struct HistoryData {
    /// Whether the source is this cluster rather than a report.
    is_live: bool,
    /// The CIB that the shell uses.
    location: CibLocation,
    nodes: Vec<Node>,
    span: Span,
    clock: Clock,
    transitions: Vec<Transition>,
    /// The online nodes whose history could not be fetched.
    unresponsive: Vec<String>,
    /// The end of the period, if `limit` has set one.
    until: Option<i64>,
}

impl HistoryData {
    fn new(
        location: &CibLocation,
        is_live: bool,
        nodes: Vec<Node>,
        span: Span,
        clock: Clock,
    ) -> HistoryData {
        let transitions = transitions::of_all(&nodes, span, &clock);
        HistoryData {
            is_live,
            location: location.clone(),
            nodes,
            span,
            clock,
            transitions,
            unresponsive: Vec::new(),
            until: None,
        }
    }

    /// The log lines of all nodes, sorted by time.
    fn lines(&self, span: Span) -> Vec<Line> {
        let mut lines: Vec<Line> =
            self.nodes.iter().flat_map(|node| node.lines(span, &self.clock)).collect();
        lines.sort_by_key(|line| line.at);
        lines
    }

    /// The current CIB, or the one stored in the report.
    fn document(&self) -> Option<Element> {
        if self.is_live {
            return live::read(&self.location).ok();
        }
        let mut documents = self.nodes.iter().filter_map(|node| node.document.as_deref());
        documents.find_map(|path| cib_level::read_input(path).ok())
    }

    fn transition(&self, word: &str) -> Result<&Transition, String> {
        transitions::named(&self.transitions, word).map_err(|error| error.to_string())
    }

    /// The scheduler input from which a transition was planned.
    fn input(&self, transition: &Transition) -> Result<Element, String> {
        cib_level::read_input(self.file(transition)?)
    }

    fn file<'a>(&self, transition: &'a Transition) -> Result<&'a Path, String> {
        transition.file.as_deref().ok_or_else(|| {
            format!(
                "the scheduler input of {} is no longer stored; `history peinputs` lists those \
                 that are",
                transition.title()
            )
        })
    }
}

impl Evidence for HistoryData {
    fn last_change(&self, cib: &Element) -> Option<ConfigChange> {
        // The local journal of configuration changes applies neither to a report nor to a CIB file.
        let store = Store::new(DIRECTORY.path(), None);
        let journal = store.journal().filter(|_| self.is_live && live::is_live(&self.location))?;
        let number = |version: CibVersion| (version.admin_epoch, version.epoch);
        let until = number(CibVersion::of(cib));
        let now = live::read(&self.location).ok()?;
        let mut steps = journal.walk(&now).ok()?;
        let step = steps.find(|step| {
            undo::is_manual(&step.change.client) && number(step.change.version) <= until
        })?;
        Some(ConfigChange {
            written: clock::from_ctime(&step.change.written)?,
            user: step.change.user.clone(),
            client: step.change.client.clone(),
            origin: step.change.origin.clone(),
            what: admin::describe::summarize(
                &step.before,
                &step.after,
                &admin::secrets::of(&[&step.before, &step.after]),
            ),
        })
    }

    fn input(&self, transition: &Transition) -> Option<Element> {
        cib_level::read_input(transition.file.as_deref()?).ok()
    }

    fn lines(&self, from: i64, to: i64) -> Vec<Line> {
        HistoryData::lines(self, Span { from: from.div_euclid(1000), to: to.div_euclid(1000) + 1 })
    }

    fn events(&self) -> Vec<Event> {
        if !self.is_live || !self.location.is_local() {
            return Vec::new();
        }
        let filter = Filter {
            until: self.until.map(|s| At(s.saturating_mul(1000) + 999)),
            ..Filter::default()
        };
        // Do not wait a second time for nodes that have just failed to answer.
        if self.unresponsive.is_empty() {
            return timeline::read_masked(&filter).unwrap_or_default().events;
        }
        let (mut events, secrets) =
            (Journal::local().read(&filter).unwrap_or_default(), admin::secrets::of_this_node());
        events.iter_mut().for_each(|event| secrets.redact_event(event));
        events
    }

    fn current_cib(&self) -> Option<Element> {
        self.document()
    }
}

impl History {
    /// Selects the source: the path of a report, a saved session, or `live`.
    pub fn set_source(&mut self, source: &str) -> Result<(), String> {
        self.source = match source {
            "live" => Source::Live,
            name if !Path::new(name).exists() && sessions::exists(name) => {
                return self.load_session(name);
            }
            path => Source::Report(path.to_owned(), open_report(Path::new(path))?),
        };
        self.data = None;
        Ok(())
    }

    /// Prints the last incident.
    pub fn incident(&mut self, location: &CibLocation) -> Outcome {
        self.run(location, Cmd::Incident, "incident", &[])
    }

    pub fn run(
        &mut self,
        location: &CibLocation,
        cmd: Cmd,
        name: &str,
        args: &[String],
    ) -> Outcome {
        match self.command(location, cmd, args) {
            Ok(Some(ok)) => Outcome::of(ok),
            Ok(None) => crate::usage("history", name),
            Err(why) => {
                console::error(&format!("history.{name}: {why}"));
                Outcome::Failed
            }
        }
    }

    /// Returns whether the command succeeded, or `None` if its arguments are invalid.
    fn command(
        &mut self,
        location: &CibLocation,
        cmd: Cmd,
        args: &[String],
    ) -> Result<Option<bool>, String> {
        let words: Vec<&str> = args.iter().map(String::as_str).collect();
        match (cmd, &words[..]) {
            (Cmd::Incident, []) => self.print_incident(location)?,
            (Cmd::Source, []) => console::out(&format!("Current source: {}\n", self.source_name())),
            (Cmd::Source, [source]) => self.set_source(source)?,
            (Cmd::Limit, []) => (self.from, self.to, self.data) = (None, None, None),
            (Cmd::Limit, [from]) => self.limit(from, None)?,
            (Cmd::Limit, [from, to]) => self.limit(from, Some(to))?,
            (Cmd::Refresh, [] | ["force"]) => {
                self.data = None;
                others::clear_cache();
                self.data(location)?;
            }
            (Cmd::Setnodes, [_, ..]) => {
                self.nodes.clone_from(&args.to_vec());
                self.data = None;
            }
            (Cmd::Detail, [level]) => {
                let level: u32 =
                    level.parse().map_err(|_| format!("expected 0 or 1, found `{level}`"))?;
                self.detail = level > 0;
            }
            (Cmd::Exclude, []) => {
                self.excludes.iter().for_each(|one| console::out(&format!("{one}\n")));
            }
            (Cmd::Exclude, ["clear"]) => self.excludes.clear(),
            (Cmd::Exclude, [pattern]) => {
                lines::pattern(pattern)?;
                self.excludes.push((*pattern).to_owned());
            }
            (Cmd::Session, _) => return self.run_session(&words),
            (Cmd::Events, []) => self.log(location, &lines::Filter::Events)?,
            (Cmd::Log, nodes) => {
                let nodes = nodes.iter().map(|node| (*node).to_owned()).collect();
                self.log(location, &lines::Filter::All(nodes))?;
            }
            (Cmd::Resource, [_, ..]) => self.log(location, &lines::Filter::resources(&words)?)?,
            (Cmd::Node, [_, ..]) => self.log(location, &lines::Filter::nodes(&words)?)?,
            (
                Cmd::Detail
                | Cmd::Events
                | Cmd::Exclude
                | Cmd::Incident
                | Cmd::Limit
                | Cmd::Node
                | Cmd::Refresh
                | Cmd::Resource
                | Cmd::Setnodes
                | Cmd::Source,
                _,
            ) => return Ok(None),
            (Cmd::Page(page), _) => {
                let (detail, excludes) = (self.detail, self.excludes.clone());
                let source = self.source_name();
                let data = self.data(location)?;
                return pages::show(data, page, &words, &source, &|line| {
                    lines::is_shown(line, detail, &excludes)
                });
            }
        }
        Ok(Some(true))
    }

    fn source_name(&self) -> String {
        match &self.source {
            Source::Live => "live".into(),
            Source::Report(name, _) => name.clone(),
        }
    }

    fn limit(&mut self, from: &str, to: Option<&str>) -> Result<(), String> {
        let (now, zone) = (clock::now(), TimeZone::system());
        let time = |text: &str| {
            times::parse_argument(text, now, &zone).ok_or_else(|| {
                format!("`{text}` is not a valid time; use \"2026-12-22 13:05\", 13:05, 2pm or -3H")
            })
        };
        let from = if from.is_empty() { 0 } else { time(from)? };
        let to = to.filter(|it| !it.is_empty()).map(time).transpose()?;
        if to.is_some_and(|to| to < from) {
            return Err("invalid period: the end is before the start".into());
        }
        (self.from, self.to, self.data) = (Some(from), to, None);
        Ok(())
    }

    fn log(&mut self, location: &CibLocation, wanted: &lines::Filter) -> Result<(), String> {
        let (detail, excludes) = (self.detail, self.excludes.clone());
        let data = self.data(location)?;
        for line in data.lines(data.span) {
            if wanted.has(&line, detail) && !lines::is_excluded(&line, &excludes) {
                console::out(&format!("{}\n", line.text));
            }
        }
        // Warn last, so that the warning does not scroll away.
        for node in &data.nodes {
            for warning in node.truncation_warnings(data.span, &data.clock) {
                console::warning(&warning);
            }
        }
        Ok(())
    }

    fn print_incident(&mut self, location: &CibLocation) -> Result<(), String> {
        let is_limited = self.from.is_some();
        let data = self.data(location)?;
        let is_in_period = |(it, _): &(status::incident::Incident, _)| {
            !is_limited || it.until.s() >= data.span.from
        };
        let mut found = incident::last(&data.transitions, data).filter(is_in_period);
        if found.is_none() && !is_limited {
            // Scheduler inputs go back beyond the default period. Search all of them, without logs.
            let all = Span { from: 0, to: data.span.to };
            let inputs = data.nodes.iter().map(|node| Node { logs: Vec::new(), ..node.clone() });
            let inputs: Vec<Node> = inputs.collect();
            let transitions = transitions::of_all(&inputs, all, &data.clock);
            found = incident::last(&transitions, data);
        }
        let text = match found {
            Some((incident, why)) => incident.report(why.as_deref(), At::now().0),
            None => no_incident_text(data),
        };
        console::out_escaped(&format!("{}\n", text.join("\n")));
        Ok(())
    }

    /// The source's data, read on first use.
    fn data(&mut self, location: &CibLocation) -> Result<&HistoryData, String> {
        let data = match self.data.take() {
            Some(cached) => HistoryData { location: location.clone(), ..cached },
            None => self.read(location)?,
        };
        Ok(self.data.insert(data))
    }

    fn read(&self, location: &CibLocation) -> Result<HistoryData, String> {
        let now = clock::now();
        let zone = TimeZone::system();
        let is_wanted = |node: &Node| self.nodes.is_empty() || self.nodes.contains(&node.name);
        match &self.source {
            Source::Live => {
                let to = self.to.unwrap_or(now);
                let span = Span { from: self.from.unwrap_or(to - DEFAULT_PERIOD), to };
                let here = crate::local_node();
                let clock = Clock { now, zone };
                let mut nodes = vec![Node::of_host(base::paths::root(), &here)];
                let others = others::nodes(location, &here, &self.nodes, span, &clock);
                nodes.extend(others.nodes);
                nodes.retain(is_wanted);
                let data = HistoryData::new(location, true, nodes, span, clock);
                Ok(HistoryData { unresponsive: others.unresponsive, until: self.to, ..data })
            }
            Source::Report(_, folder) => {
                let mut nodes = records::nodes_of_report(folder)?;
                nodes.retain(is_wanted);
                // Log timestamps have no year. Infer it from the time when the logs were last
                // written.
                let written = nodes.iter().flat_map(|node| &node.logs).filter_map(|log| {
                    let time = std::fs::metadata(log).ok()?.modified().ok()?;
                    let since = time.duration_since(std::time::UNIX_EPOCH).ok()?;
                    i64::try_from(since.as_secs()).ok()
                });
                let now = written.max().unwrap_or(now);
                let span = Span { from: self.from.unwrap_or(0), to: self.to.unwrap_or(i64::MAX) };
                Ok(HistoryData::new(location, false, nodes, span, Clock { now, zone }))
            }
        }
    }
}

/// The text to print when no transition shows a failure. It claims that nothing failed only if the
/// CIB records no failure and all nodes responded.
fn no_incident_text(data: &HistoryData) -> Vec<String> {
    let problems = data.document().map(incident::current_problems).unwrap_or_default();
    let unresponsive = data.unresponsive.join(", ");
    let mut text = match (&problems[..], &unresponsive[..], data.transitions.first()) {
        ([], "", Some(first)) => vec![format!(
            "Nothing has failed since {}, the time of the oldest transition examined.",
            clock::iso_local(first.begun / 1000)
        )],
        ([], "", None) => vec![
            "No transitions were found in this period; change it with `history limit FROM [TO]`."
                .to_owned(),
        ],
        ([], unresponsive, _) => vec![format!(
            "No failure was found, but {unresponsive} did not answer, so the history may be \
             incomplete."
        )],
        _ => vec![
            "The CIB records these failures, but the transitions examined have no details:"
                .to_owned(),
        ],
    };
    text.extend(problems.iter().take(MAX_FAILURES).map(|line| format!("  {line}")));
    if problems.len() > MAX_FAILURES {
        text.push(format!("  and {} more; `crm status` lists them", problems.len() - MAX_FAILURES));
    }
    if !problems.is_empty() && !unresponsive.is_empty() {
        text.push(format!("{unresponsive} did not answer, so the history may be incomplete."));
    }
    text
}

/// Returns a report's directory, unpacking it first if it is an archive.
fn open_report(path: &Path) -> Result<PathBuf, String> {
    let path = std::path::absolute(path).map_err(|error| format!("{}: {error}", path.display()))?;
    if path.is_dir() {
        records::nodes_of_report(&path)?;
        return Ok(path);
    }
    let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    if !path.is_file() {
        return Err(format!(
            "{}: there is no such report; expected `live`, or an archive or directory from `crm \
             report`",
            path.display()
        ));
    }
    let folder = others::cache()?.join("reports").join(&name);
    // The cache may hold a different report with the same name.
    match std::fs::remove_dir_all(&folder) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            return Err(format!("cannot remove the cached report {}: {error}", folder.display()));
        }
        _ => {}
    }
    others::create_private_dir(&folder)?;
    archive::unpack_report(&path, &folder).map_err(|error| {
        format!(
            "{} cannot be unpacked: {error}. Unpack it with `tar`, and name the directory instead",
            path.display()
        )
    })?;
    records::nodes_of_report(&folder)?;
    Ok(folder)
}
