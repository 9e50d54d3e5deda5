//! Runs a simulation and prints each step.
//! Source: `spec/scheduler.md` §4, `spec/cli-pacemaker.md` §9.

use std::sync::Arc;

use admin::source::CibLocation;
use base::CrmExit;
use base::options::Parsed;
use scheduler::scores::ScoreLine;
use scheduler::simulate::{Injections, OpSpec, Step, execute, inject};
use scheduler::status_text::{Line, Style, render};
use scheduler::{Input, PlanOptions};
use status::clock;
use status::text::Block;
use status::{Sections, Show, View};
use xml::Element;

use super::input::{self, Destination, effective_time, write_file};
use super::xml_output;
use crate::output::{Fail, Out};

pub(super) struct Run {
    cib: Arc<Element>,
    /// The CIB in the schema used for saving. Updated along with `cib` if it will be saved.
    to_save: Option<Arc<Element>>,
    /// Whether the CIB was read with `--live-check`.
    live: bool,
    quiet: bool,
    /// Print only scores, without headings.
    scores_only: bool,
    destinations: Vec<Destination>,
    show: Show,
    injections: Injections,
    /// The operations that fail during the simulated transition (`--op-fail`).
    op_fail: Vec<OpSpec>,
    /// The simulated time in seconds since 1970, and the line that announces it, if any.
    time: (i64, Option<String>),
    /// Whether the next block needs a blank line before it.
    printed: bool,
    /// The transition could not be completed.
    invalid: bool,
}

impl Run {
    pub(super) fn new(location: &CibLocation, parsed: &Parsed, quiet: bool) -> Result<Run, Fail> {
        let start = input::read(location, parsed)?;
        let list = |name: &'static str| parsed.values(name).map(Into::into).collect();
        let injections = Injections {
            quorum: parsed.value("quorum").map(Into::into),
            watchdog: parsed.value("watchdog").map(Into::into),
            node_up: list("node-up"),
            node_down: list("node-down"),
            node_fail: list("node-fail"),
            ticket_grant: list("ticket-grant"),
            ticket_revoke: list("ticket-revoke"),
            ticket_standby: list("ticket-standby"),
            ticket_activate: list("ticket-activate"),
            op_inject: list("op-inject"),
        };
        // Ignore invalid specifications: they could never match an operation.
        let op_fail =
            parsed.values("op-fail").filter_map(|text| OpSpec::parse(text).ok()).collect();
        let time = effective_time(&start.cib, parsed.value("set-datetime"))?;
        let scores = parsed.has("show-scores") || parsed.has("show-utilization");
        let mut sections = Sections::NODES.with(Sections::RESOURCES);
        if parsed.has("show-attrs") {
            sections = sections.with(Sections::ATTRIBUTES);
        }
        if parsed.has("show-failcounts") {
            sections = sections.with(Sections::FAILCOUNTS).with(Sections::FAILURES);
        }
        let saves_result = !start.destinations.is_empty() || parsed.has("save-input");
        Ok(Run {
            cib: Arc::new(start.cib),
            to_save: saves_result.then(|| Arc::new(start.to_save)),
            live: start.live,
            quiet,
            scores_only: quiet && scores,
            destinations: start.destinations,
            show: Show { sections, inactive: true, ..Show::default() },
            injections,
            op_fail,
            time,
            printed: false,
            invalid: false,
        })
    }

    fn input(&self) -> Input {
        let now = self.time.0;
        let input = Input {
            now,
            local_offset: clock::local_offset(now),
            sanitized: !self.live,
            ..Input::default()
        };
        if self.live { input.in_cluster(&self.cib) } else { input }
    }

    /// Computes the current state and logs the scheduler's messages.
    fn view(&self) -> View {
        let sched = scheduler::status(&self.cib, self.input());
        let view = View {
            sched,
            cib: self.cib.clone(),
            now: self.time.0,
            live: None,
            readiness: Default::default(),
        };
        admin::log::scheduler_messages(&view);
        view
    }

    fn print(&mut self, out: &mut Out, text: &str) {
        if !self.quiet && !text.is_empty() {
            out.text(text);
            self.printed = true;
        }
    }

    /// Prints text, separated from earlier output by a blank line.
    fn block(&mut self, out: &mut Out, text: &str) {
        if self.printed {
            self.print(out, "\n");
        }
        self.print(out, text);
    }

    fn print_time(&mut self, out: &mut Out) {
        // Restore `printed`, so that this line alone causes no blank line before the next block.
        let printed = self.printed;
        if let Some(line) = self.time.1.clone() {
            self.print(out, &format!("{line}\n"));
        }
        self.printed = printed;
    }

    pub(super) fn simulate(&mut self, parsed: &Parsed, out: &mut Out) -> Result<(), Fail> {
        let should_execute =
            parsed.has("simulate") || parsed.has("in-place") || parsed.has("op-fail");
        let should_schedule = should_execute
            || ["run", "show-scores", "show-utilization", "save-graph", "save-dotfile"]
                .iter()
                .any(|name| parsed.has(name));
        self.print_time(out);
        let mut view = self.view();
        let banner = header(&view.sched);
        if !banner.is_empty() {
            // This sets `printed`, so a blank line follows the banner.
            self.print(out, &banner);
        }
        self.status(out, &mut view, "Current cluster status", true);
        if !self.injections.is_empty() {
            let now = clock::now();
            let steps = inject(&mut self.cib, &self.injections, &view.sched, now);
            if let Some(to_save) = &mut self.to_save {
                inject(to_save, &self.injections, &view.sched, now);
            }
            self.steps(out, "Performing Requested Modifications", &steps);
            out.xml(|| xml_output::modifications(&steps));
            if self.injections.quorum.is_some() || should_schedule {
                self.print_time(out);
            }
            view = self.view();
        }
        // The saved input includes the injected events.
        if let Some(file) = parsed.value("save-input") {
            write_file(file, &self.to_save.as_ref().unwrap_or(&self.cib).to_pretty())?;
        }
        if should_schedule {
            self.plan(parsed, out, view.sched, should_execute)?;
        }
        for store in &self.destinations {
            store.save(self.to_save.as_ref().unwrap_or(&self.cib))?;
        }
        if should_execute {
            self.print_time(out);
            let mut revised = self.view();
            self.status(out, &mut revised, "Revised Cluster Status", false);
        }
        // The partial result has been saved; the exit status shows that it is incomplete.
        if self.invalid { Err(Fail::silent(CrmExit::Error)) } else { Ok(()) }
    }

    /// Calculates, prints and optionally simulates the transition. The scheduler's messages in
    /// `state` have already been logged, so only new ones are logged here.
    fn plan(
        &mut self,
        parsed: &Parsed,
        out: &mut Out,
        state: scheduler::ClusterState,
        should_execute: bool,
    ) -> Result<(), Fail> {
        let mut input = self.input();
        input.show_scores = parsed.has("show-scores");
        input.show_utilization = parsed.has("show-utilization");
        let known = state.messages.len();
        let options = PlanOptions { input, transition_id: 1, compat_2_1: false };
        let plan = scheduler::schedule_status(&state, options);
        for message in plan.messages.iter().skip(known) {
            admin::log::scheduler_message(message);
        }
        self.show_scores(out, &plan.score_lines, input);
        self.list(out, "Transition Summary", &plan.summary);
        out.xml(|| xml_output::actions(&plan.changes));
        if let Some(file) = parsed.value("save-graph") {
            write_file(file, &plan.graph_text())?;
        }
        if let Some(file) = parsed.value("save-dotfile") {
            let dot = plan.to_dot(parsed.has("all-actions"), parsed.has("verbose"));
            write_file(file, &dot)?;
        }
        if should_execute {
            let now = clock::now();
            let done = execute(&mut self.cib, &plan, &self.op_fail, now);
            if let Some(to_save) = &mut self.to_save {
                execute(to_save, &plan, &self.op_fail, now);
            }
            self.steps(out, "Executing Cluster Transition", &done.steps);
            out.xml(|| xml_output::transition(&done.steps));
            if done.invalid {
                out.err("Transition failed: terminated");
                out.err("An invalid transition was produced");
                self.invalid = true;
            }
        }
        // Skip freeing a large plan just before the process exits.
        std::mem::forget(plan);
        Ok(())
    }

    fn list(&mut self, out: &mut Out, title: &str, lines: &[Line]) {
        self.block(out, &format!("{title}:\n{}", render(lines)));
    }

    fn steps(&mut self, out: &mut Out, title: &str, steps: &[Step]) {
        self.list(out, title, &[]);
        for step in steps {
            match step {
                Step::Invalid(message) => out.err(message),
                Step::InjectedFailure { .. } => self.print(out, &format!("{}\n", step.text())),
                _ => self.print(out, &render(&[Line::plain(1, step.text())])),
            }
        }
    }

    /// Prints the cluster status. `before` is set for the status before the transition; only that
    /// one shows pending operations.
    fn status(&mut self, out: &mut Out, view: &mut View, title: &str, before: bool) {
        let style = Style { v3: true, pending: before, ..Style::default() };
        let text = view.sched.status_block(title, style);
        self.block(out, &text);
        let mut show = self.show.clone();
        let name = if before { "cluster_status" } else { "revised_cluster_status" };
        out.xml(|| xml_output::status(name, view, &show));
        if !out.is_text() {
            return;
        }
        show.sections = show
            .sections
            .without(Sections::NODES.with(Sections::RESOURCES).with(Sections::FAILURES));
        let mut blocks = view.blocks(&show);
        if self.show.sections.has(Sections::FAILURES) {
            // Failed actions use the detailed format.
            let records = Show { sections: Sections::FAILURES, detail: true, ..self.show.clone() };
            blocks.extend(view.blocks(&records));
        }
        for block in blocks {
            let Block::List(title, items) = block else { continue };
            let nested: Vec<Line> = std::iter::once(Line::plain(1, format!("{title}:")))
                .chain(items.into_iter().map(|line| Line { level: line.level + 1, ..line }))
                .collect();
            self.print(out, &format!("\n{}", render(&nested)));
        }
    }

    fn show_scores(&mut self, out: &mut Out, lines: &[ScoreLine], input: Input) {
        let (scores, utilization) = (input.show_scores, input.show_utilization);
        let title = match (scores, utilization) {
            (true, true) => "Assignment Scores and Utilization Information",
            (true, false) => "Assignment Scores",
            (false, true) => "Utilization Information",
            (false, false) => return,
        };
        out.xml(|| xml_output::scores(lines, scores, utilization));
        if self.scores_only {
            for line in lines.iter().filter(|line| !matches!(line, ScoreLine::Info(_))) {
                out.line(&line.to_string());
            }
            return;
        }
        self.list(out, title, &[]);
        for line in lines {
            match line {
                ScoreLine::Info(text) => self.print(out, &format!("{text}\n")),
                line => self.print(out, &render(&[Line::plain(1, line.to_string())])),
            }
        }
    }
}

/// The maintenance mode banner, and the numbers of disabled and blocked resources.
fn header(sched: &scheduler::ClusterState) -> String {
    let mut text = String::new();
    if sched.options.maintenance {
        text.push_str(
            "\n              *** Resource management is DISABLED ***\n  The cluster will not attempt to start, stop or recover services\n",
        );
    }
    if sched.disabled > 0 || sched.blocked > 0 {
        if !text.is_empty() {
            text.push('\n');
        }
        text.push_str(&format!(
            "{} of {} resource instances DISABLED and {} BLOCKED from further action due to failure\n",
            sched.disabled, sched.instances, sched.blocked
        ));
    }
    text
}
