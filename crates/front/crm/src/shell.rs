//! The shell's state and command dispatch, for interactive use, files and single commands
//! (`spec/crmsh.md` §1, §2).

use admin::source::CibLocation;

use crate::cib_level;
use crate::cibstatus::SimulatedStatus;
use crate::commands::{Action, CibCmd, CommonCmd, RootCmd, SiteCmd};
use crate::configure;
use crate::console;
use crate::help;
use crate::history::History;
use crate::levels::{self, Command, Found, Level};
use crate::live;
use crate::options::Options;
use crate::outcome::Outcome;
use crate::script::{ScriptRunner, SearchPath};
use crate::{node, resource, status};
use crm_language::InstalledAgents;
use crm_language::grammar::Definition;
use crm_language::session::Session;
use crm_language::text;
use crm_language::words;

fn is_help_option(word: &str) -> bool {
    matches!(word, "-h" | "--help")
}

#[derive(Debug)]
pub struct Shell {
    pub options: Options,
    /// The CIB in use. The `cib` level changes it.
    pub location: CibLocation,
    /// Whether commands are entered at a terminal.
    pub interactive: bool,
    pub agents: InstalledAgents,
    /// Whether input comes from a file or pipe, where forward references are allowed.
    pub is_batch: bool,
    /// Definitions with unresolved forward references.
    pub deferred: Vec<Definition>,
    /// The name of the form (templates plus the user's values) that `configure template` works on.
    pub form: Option<String>,
    /// The state of the `history` level.
    pub history: History,
    /// The state of the `cibstatus` level.
    pub simulated_status: SimulatedStatus,
    /// The search path of the `script` level.
    pub scripts: SearchPath,
    /// The stack of entered levels, excluding the root.
    path: Vec<&'static Level>,
    /// The configuration being edited, once it has been read.
    session: Option<Session>,
    has_used_shadows: bool,
}

impl Drop for Shell {
    fn drop(&mut self) {
        if self.has_used_shadows {
            cib_level::remove_temporary(&self.location);
        }
    }
}

impl Shell {
    /// A shell at the root level.
    pub fn new(location: &CibLocation, options: Options, interactive: bool) -> Shell {
        Shell {
            options,
            location: location.clone(),
            interactive,
            agents: InstalledAgents::system(),
            is_batch: false,
            deferred: Vec::new(),
            form: None,
            history: History::default(),
            simulated_status: SimulatedStatus::default(),
            scripts: SearchPath::default(),
            path: Vec::new(),
            session: None,
            has_used_shadows: false,
        }
    }

    /// The level the next line is read in.
    pub fn level(&self) -> &'static Level {
        self.path.last().copied().unwrap_or(&levels::ROOT)
    }

    /// The prompt, `crm(live/node1)configure# `.
    pub fn prompt(&self) -> String {
        let path: Vec<&str> = self.path.iter().map(|level| level.name).collect();
        format!(
            "crm({}/{}){}# ",
            cib_level::in_use(&self.location),
            crate::local_node(),
            path.join(" ")
        )
    }

    /// The editing session, reading the CIB on first use. Prints an error and returns `None` if
    /// that fails.
    pub fn session(&mut self) -> Option<&mut Session> {
        if self.session.is_none() {
            match live::read(&self.location) {
                Ok(cib) => self.session = Some(Session::new(cib)),
                Err(why) => {
                    console::error(&why);
                    return None;
                }
            }
        }
        self.session.as_mut()
    }

    /// The edited CIB, if a session is open.
    pub fn edited(&self) -> Option<&xml::Element> {
        self.session.as_ref().map(Session::cib)
    }

    /// Whether there are edits that were not committed.
    pub fn has_pending_changes(&self) -> bool {
        self.session.as_ref().is_some_and(Session::is_changed)
    }

    /// The session, if it has uncommitted edits.
    pub fn pending_session(&mut self) -> Option<&mut Session> {
        self.session.as_mut().filter(|session| session.is_changed())
    }

    /// Discards the session, so that the CIB is read again on next use.
    pub fn discard_session(&mut self) {
        self.session = None;
    }

    /// The session together with the agents, for commands that need both.
    pub fn session_and_agents(&mut self) -> Option<(&mut Session, &InstalledAgents)> {
        self.session()?;
        self.session.as_mut().map(|session| (session, &self.agents))
    }

    /// Runs one line in the current level.
    pub fn line(&mut self, line: &str) -> Outcome {
        let trimmed = line.trim();
        let in_configure = self.level().name == "configure";
        if trimmed.is_empty() || trimmed.starts_with('#') {
            return Outcome::Done;
        }
        // Do not split raw XML, which would remove its quotes.
        let is_raw = |head: &str| head.eq_ignore_ascii_case("xml") && in_configure;
        let split = match trimmed.split_once(char::is_whitespace) {
            Some((head, rest)) if is_raw(head) => Ok(vec![head.to_owned(), rest.trim().to_owned()]),
            _ => words::split(trimmed),
        };
        match split {
            Ok(words) => self.words(&words),
            Err(error) => {
                console::error(&format!("{error} in `{trimmed}`"));
                Outcome::Failed
            }
        }
    }

    /// Runs one command, which may be prefixed with level names. Returns to the current level
    /// afterwards, unless the words only name a level.
    pub fn words(&mut self, words: &[String]) -> Outcome {
        let here = self.path.len();
        let mut rest = words;
        loop {
            let Some(word) = rest.first() else { return Outcome::Done };
            if is_help_option(word) {
                let outcome = self.help(&[]);
                self.path.truncate(here);
                return outcome;
            }
            match levels::find(self.level(), word) {
                Some(Found::Level(below)) => {
                    self.path.push(below);
                    rest = &rest[1..];
                    if rest.is_empty() {
                        return self.enter();
                    }
                }
                Some(Found::Command(command, old)) => {
                    if let Some(old) = old {
                        console::warning(&format!(
                            "This command '{old}' is deprecated, please use '{}'",
                            command.name
                        ));
                        console::info(&format!("\"{old}\" is accepted as \"{}\"", command.name));
                    }
                    let depth = self.path.len();
                    let outcome = self.run(command, &rest[1..]);
                    if self.path.len() != depth || depth <= here {
                        return outcome;
                    }
                    // The line named its own level, as in `configure property …`. Leave that level
                    // again, which commits without confirmation.
                    let left = self.up_to(here, false);
                    return if outcome == Outcome::Done { left } else { outcome };
                }
                None => {
                    let path = match self.level().name {
                        "" => word.clone(),
                        level => format!("{level}.{word}"),
                    };
                    console::error(&format!("{path}: No such command"));
                    if let Some(advice) = levels::alternative(self.level(), word) {
                        console::info(advice);
                    }
                    self.path.truncate(here);
                    return Outcome::Failed;
                }
            }
        }
    }

    /// Runs when a level is entered. `configure` reads the CIB immediately, so that a stopped
    /// cluster is reported before the user types anything.
    fn enter(&mut self) -> Outcome {
        let edits = self.path.iter().position(|level| level.name == "configure");
        if let Some(at) = edits
            && self.session().is_none()
        {
            self.path.truncate(at);
            return Outcome::Failed;
        }
        if self.interactive && self.level().name == levels::HISTORY_NAME {
            return self.history.incident(&self.location);
        }
        Outcome::Done
    }

    /// Leaves all levels, committing pending changes (after confirmation, if interactive). A commit
    /// that was already rejected is retried only interactively.
    pub fn leave(&mut self) -> Outcome {
        self.up_to(0, self.should_confirm())
    }

    fn should_confirm(&self) -> bool {
        self.interactive && !self.options.force
    }

    /// Leaves levels until `depth` remain.
    fn up_to(&mut self, depth: usize, should_confirm: bool) -> Outcome {
        let mut outcome = Outcome::Done;
        while self.path.len() > depth {
            if self.level().name == "configure" {
                outcome = self.finish(should_confirm);
            }
            self.path.pop();
        }
        outcome
    }

    /// Commits pending changes unless the user declines, and discards the session.
    fn finish(&mut self, should_confirm: bool) -> Outcome {
        let mut outcome = configure::apply_deferred(self);
        if !should_confirm && self.session.as_ref().is_some_and(Session::is_rejected) {
            outcome = Outcome::Failed;
        } else if self.has_pending_changes() {
            let question = "There are changes pending. Do you want to commit them";
            let wanted =
                !should_confirm || (!self.options.assume_no && console::confirm(question, true));
            if wanted && configure::commit(self, self.options.force) != Outcome::Done {
                outcome = Outcome::Failed;
            }
        }
        self.discard_session();
        outcome
    }

    fn help(&self, args: &[String]) -> Outcome {
        let Some(text) = help::topic(self.level(), args) else {
            console::error(&format!(
                "no help for `{}`; `help` lists the commands, `help topics` the topics",
                args.join(" ")
            ));
            return Outcome::Failed;
        };
        console::out(&text);
        Outcome::Done
    }

    fn run(&mut self, command: &Command, args: &[String]) -> Outcome {
        let name = command.name;
        match args {
            [option, ..] if is_help_option(option) => return self.help(&[name.to_owned()]),
            [property, option] if name == "property" && is_help_option(option) => {
                return configure::describe_property(property);
            }
            _ => {}
        }
        match command.action {
            Action::Common(CommonCmd::Quit) => Outcome::Quit { ok: self.leave() == Outcome::Done },
            Action::Common(CommonCmd::Up) => {
                self.up_to(self.path.len().saturating_sub(1), self.should_confirm())
            }
            Action::Common(CommonCmd::Cd) => self.cd(args),
            Action::Common(CommonCmd::Ls) => {
                console::out(&help::listing(self.level()));
                Outcome::Done
            }
            Action::Common(CommonCmd::Help) => self.help(args),
            Action::Root(RootCmd::Status) => status::run(&self.location, args),
            Action::Root(RootCmd::Verify) => status::verify(&self.location, args),
            Action::Root(RootCmd::Report) => crate::report::run(args),
            Action::Services(cmd) => crate::services::run(&self.location, cmd, name, args),
            Action::Cluster(cmd) => {
                crate::cluster::run(&self.location, cmd, name, args, self.options.force)
            }
            Action::Template(cmd) => {
                let mut form = self.form.take();
                let outcome = match self.session_and_agents() {
                    Some((session, agents)) => {
                        crate::template::run(&mut form, session, agents, cmd, name, args)
                    }
                    None => Outcome::Failed,
                };
                self.form = form;
                outcome
            }
            Action::Assist(cmd) => match self.session_and_agents() {
                Some((session, agents)) => crate::assist::run(session, agents, cmd, name, args),
                None => Outcome::Failed,
            },
            Action::Cib(cmd) => self.cib(cmd, name, args),
            Action::Cibstatus(cmd) => {
                let configuration = self.session.as_ref().map(Session::cib);
                self.simulated_status.run(&self.location, cmd, name, args, configuration)
            }
            Action::Configure(cmd) => configure::run(self, cmd, name, args),
            Action::Corosync(cmd) => {
                crate::corosync_level::run(&self.location, cmd, name, args, self.interactive)
            }
            Action::History(cmd) => self.history.run(&self.location, cmd, name, args),
            Action::Link(cmd) => crate::link_level::run(cmd, name, args),
            Action::Maintenance(cmd) => crate::maintenance::run(
                &self.location,
                cmd,
                name,
                args,
                &self.agents,
                self.options.force,
            ),
            Action::Node(cmd) => node::run(self, cmd, name, args),
            Action::Options(cmd) => crate::preferences::run(cmd, name, args),
            Action::Ra(cmd) => crate::ra_commands::run(&self.agents, cmd, name, args),
            Action::Resource(cmd) => resource::run(self, cmd, name, args),
            Action::Script(cmd) => {
                let options = self.options;
                let mut crm = |words: &[String]| {
                    let mut shell = Shell::new(&self.location, options, false);
                    shell.words(words) == Outcome::Done && shell.leave() == Outcome::Done
                };
                let search_path = &self.scripts;
                ScriptRunner {
                    location: &self.location,
                    search_path,
                    agents: &self.agents,
                    crm: &mut crm,
                }
                .run(cmd, name, args)
            }
            Action::Sbd(cmd) => crate::sbd_level::run(&self.location, cmd, name, args),
            Action::Site(SiteCmd::Ticket) => {
                crate::site::run(&self.location, args, self.options.force)
            }
        }
    }

    /// Runs a `cib` command. Changes pending on a shadow CIB are committed to it first. Changes
    /// pending on the live CIB move to the newly selected shadow, so that switching never changes
    /// the cluster.
    fn cib(&mut self, cmd: CibCmd, name: &str, args: &[String]) -> Outcome {
        let before = self.location.shadow.clone();
        let is_ready = match before {
            Some(_) => self.finish(self.should_confirm()),
            None => configure::apply_deferred(self),
        };
        if is_ready != Outcome::Done {
            return Outcome::Failed;
        }
        self.simulated_status.reset();
        self.has_used_shadows = true;
        let outcome = cib_level::run(&mut self.location, cmd, name, args);
        if !self.has_pending_changes() {
            self.session = None;
            return outcome;
        }
        let now = self.location.shadow.clone();
        if now == before {
            return outcome;
        }
        let rebased = match (live::read(&self.location), &mut self.session) {
            (Ok(document), Some(session)) => live::rebase(session, document),
            (Err(why), _) => Err(why),
            (Ok(_), None) => Ok(()),
        };
        match rebased {
            Ok(()) => {
                let copy = now.as_deref().unwrap_or("live");
                console::info(&format!(
                    "the uncommitted changes are now pending in the CIB `{copy}`; \
                     `configure commit` writes them there"
                ));
                outcome
            }
            Err(why) => {
                self.location.shadow = before;
                console::error(&why);
                Outcome::Failed
            }
        }
    }

    /// `cd PATH`: changes to a level such as `..` or `/configure`; without a path, to the root.
    fn cd(&mut self, args: &[String]) -> Outcome {
        let target = args.first().map_or("", String::as_str);
        let is_from_root = target.is_empty() || target.starts_with('/');
        let mut path = if is_from_root { Vec::new() } else { self.path.clone() };
        for name in target.split('/').filter(|name| !matches!(*name, "" | ".")) {
            let here = path.last().copied().unwrap_or(&levels::ROOT);
            if name == ".." {
                path.pop();
            } else if here.levels.contains(&name) {
                path.extend(levels::level(name));
            } else if levels::ROOT.levels.contains(&name) {
                path = levels::level(name).into_iter().collect();
            } else {
                console::error(&format!("cd: no level `{name}`; `ls` lists the levels"));
                return Outcome::Failed;
            }
        }
        let same = self.path.iter().zip(&path).take_while(|(a, b)| a.name == b.name).count();
        let outcome = self.up_to(same, self.should_confirm());
        self.path = path;
        if outcome == Outcome::Done { self.enter() } else { outcome }
    }

    /// Runs all lines of a file or pipe, continuing after errors. Returns whether all succeeded.
    pub fn script(&mut self, lines: impl Iterator<Item = Result<String, String>>) -> bool {
        self.is_batch = true;
        let mut all_ok = true;
        let mut pending = String::new();
        for line in lines {
            let line = match line {
                Ok(line) => line,
                Err(why) => {
                    console::error(&why);
                    all_ok = false;
                    continue;
                }
            };
            if let Some(head) = line.trim_end().strip_suffix('\\') {
                pending.push_str(head);
                pending.push(' ');
                continue;
            }
            // A command such as `commit` is a line of its own, even after a stray `\`.
            let mut whole = vec![std::mem::take(&mut pending)];
            match text::ends_a_script(&line) {
                true => whole.push(line),
                false => whole[0].push_str(&line),
            }
            for line in whole {
                match self.line(&line) {
                    Outcome::Done => {}
                    Outcome::Failed | Outcome::UsageError => all_ok = false,
                    Outcome::Quit { ok } => return all_ok && ok,
                }
            }
        }
        if !pending.is_empty() && self.line(&pending) == Outcome::Failed {
            all_ok = false;
        }
        all_ok & (self.leave() != Outcome::Failed)
    }
}
