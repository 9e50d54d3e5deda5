//! Runs pushes on three nodes with the real scheduler, and cuts their power at every step.

use std::collections::BTreeSet;

use super::*;
use crate::fixture::{load, running, settled, snapshot};

const NODES: [&str; 3] = ["n1", "n2", "n3"];
const ID: PushId = PushId(7);
const SERVICE: &str = "primitive app ocf:pacemaker:Dummy op monitor interval=10
    group web app meta resource-stickiness=100
    location home web 10: n2";

/// A node's disk and its worker. n1 is the source.
#[derive(Default)]
struct Host {
    is_off: bool,
    has_new_files: bool,
    saved: Option<PushId>,
    is_checked: bool,
    participant: Participant,
    running: Option<Task>,
}

struct Run {
    cib: Element,
    hosts: [Host; 3],
    /// The ready command fails there with the new files.
    broken: Option<usize>,
    /// On the active node, it is the check that fails instead.
    fails_check: bool,
    seconds: u32,
    began: Time,
    tasks: Vec<String>,
    last: Push,
}

impl Host {
    fn restore(&mut self) {
        self.has_new_files &= self.saved.take().is_none();
        self.is_checked = false;
    }
}

impl Run {
    fn new(cib: Element, broken: Option<usize>) -> Run {
        let targets = NODES.map(|it| Target::new(it, it != "n1")).to_vec();
        let (mut cib, began) = (cib, Time::now());
        let last = Push::new(&snapshot(&cib), ID, "web", targets, 20);
        last.store_as(&mut cib, "root on n1", began);
        Run {
            cib,
            hosts: Default::default(),
            broken,
            fails_check: false,
            seconds: 0,
            began,
            tasks: Vec::new(),
            last,
        }
    }

    fn snapshot(&self) -> ClusterSnapshot {
        ClusterSnapshot { now: after(self.began, self.seconds), ..snapshot(&self.cib) }
    }

    fn switch(&mut self, at: usize, is_off: bool) {
        let host = &mut self.hosts[at];
        (host.is_off, host.participant, host.running) = (is_off, Participant::default(), None);
        if !is_off && !host.is_checked {
            host.restore();
        }
        let status = self.cib.child_or_new("status");
        let state = status.children_mut().find(|it| it.get("uname") == Some(NODES[at])).unwrap();
        state.retain_children(|_| false);
        let values = if is_off {
            ["false", "offline", "down", "down"]
        } else {
            ["true", "online", "member", "member"]
        };
        ["in_ccm", "crmd", "join", "expected"]
            .into_iter()
            .zip(values)
            .for_each(|(name, value)| state.set(name, value));
        let dc = self.hosts.iter().position(|it| !it.is_off).unwrap();
        self.cib.set("dc-uuid", (dc + 1).to_string());
        let mut next = settled(&self.cib, &[]);
        status::jobs::keep(&self.cib, &mut next);
        self.cib = next;
    }

    /// A task takes two rounds, so the power can fail in its middle.
    fn work(&mut self, at: usize) {
        let now = base::Time::ZERO + std::time::Duration::from_secs(self.seconds.into());
        let (snapshot, host) = (self.snapshot(), &mut self.hosts[at]);
        if let Some(task) = host.running.take() {
            let mut result = Ok(None);
            match task.action {
                Action::Install | Action::Activate if self.broken == Some(at) => {
                    host.restore();
                    let is_service_down = task.action == Action::Activate && self.fails_check;
                    result =
                        Err(TaskError { why: "the ready command fails".into(), is_service_down });
                }
                Action::Install | Action::Activate => host.is_checked = true,
                Action::Keep => host.saved = None,
                Action::Restore => host.restore(),
            }
            return host.participant.handle_task_end(now, result);
        }
        match host.participant.next(now, &snapshot, NODES[at], host.saved) {
            Some(Work::Report(cib)) => self.cib = cib,
            Some(Work::Run(task)) => {
                self.tasks.push(format!("{:?} {}", task.action, NODES[at]));
                host.participant.handle_task_start(task);
                host.running = Some(task);
                if matches!(task.action, Action::Install | Action::Activate) {
                    (host.saved, host.has_new_files) = (Some(ID), true);
                }
            }
            None => {}
        }
    }

    fn round(&mut self, seconds: u32) {
        self.seconds += seconds;
        for at in 0..3 {
            if !self.hosts[at].is_off {
                self.work(at);
            }
        }
        if let Some(job) = Push::of(&self.cib).unwrap() {
            if let Step::Change(_, cib) = job.next(&self.snapshot()) {
                self.cib = cib;
            }
            self.last = job;
        }
    }

    fn is_over(&self) -> bool {
        Push::of(&self.cib) == Ok(None)
            && self.hosts.iter().all(|it| it.is_off || it.saved.is_none())
    }

    fn finish(&mut self, seconds: u32) {
        for _ in 0..40 {
            if self.is_over() {
                return;
            }
            self.round(seconds);
        }
        panic!("the push does not end: {:?}", self.last);
    }

    fn with_new_files(&self) -> Vec<&str> {
        NODES
            .into_iter()
            .zip(&self.hosts)
            .skip(1)
            .filter(|it| it.1.has_new_files)
            .map(|it| it.0)
            .collect()
    }
}

#[test]
fn the_standbys_come_first_and_the_active_node_last() {
    let mut run = Run::new(running(SERVICE), None);
    run.finish(1);
    assert_eq!(
        run.tasks.join(", "),
        "Install n1, Install n3, Activate n2, Keep n1, Keep n2, Keep n3"
    );
    assert_eq!(run.with_new_files(), ["n2", "n3"]);
}

#[test]
fn a_failure_on_a_standby_never_reaches_the_active_node() {
    let mut run = Run::new(running(SERVICE), Some(2));
    run.finish(1);
    assert_eq!(run.last.stage, Stage::Undoing("on n3, the ready command fails".into()));
    assert!(!run.tasks.contains(&"Activate n2".into()) && run.with_new_files().is_empty());
}

#[test]
fn a_stopped_service_gets_its_files_without_a_reload() {
    let mut run = Run::new(running(&SERVICE.replace("meta", "meta target-role=Stopped")), None);
    run.finish(1);
    assert_eq!(run.tasks[..3], ["Install n1", "Install n2", "Install n3"]);
    assert_eq!(run.last.stage, Stage::Keeping);
}

#[test]
fn a_service_that_fails_with_the_new_files_undoes_the_push() {
    let mut run = Run::new(running(SERVICE), None);
    while run.last.targets[2].progress != Progress::Installed {
        run.round(1);
    }
    let mut moved = settled(&load(&run.cib, "location away web 1000: n3"), &["app_start_0@n3=1"]);
    status::jobs::keep(&run.cib, &mut moved);
    run.cib = moved;
    run.finish(1);
    assert!(
        matches!(&run.last.stage, Stage::Undoing(why) if why.contains("start failed on n3")),
        "{:?}",
        run.last
    );
    assert!(run.with_new_files().is_empty());
}

#[test]
fn a_worker_that_never_answers_undoes_the_push() {
    let mut run = Run::new(running(SERVICE), None);
    run.hosts[2].is_off = true;
    run.finish(100);
    assert!(
        matches!(&run.last.stage, Stage::Undoing(why) if why.starts_with("n3 has not answered"))
    );
}

#[test]
fn a_cancelled_push_is_undone_and_a_second_one_waits() {
    let mut run = Run::new(running(SERVICE), None);
    while run.with_new_files().is_empty() {
        run.round(1);
    }
    assert!(Push::require_none(&run.snapshot()).is_err());
    let step = crate::jobs::Cancellation::of(&run.snapshot(), Push::NAME, false).unwrap().step;
    let Step::Change(_, cib) = step else { panic!("{step:?}") };
    run.cib = cib;
    run.finish(1);
    assert!(run.with_new_files().is_empty() && Push::require_none(&run.snapshot()).is_ok());
}

#[test]
fn a_power_cut_at_any_step_ends_in_one_version() {
    let (cib, mut ends) = (running(SERVICE), BTreeSet::new());
    for (broken, lost, rounds) in [None, Some(1), Some(2)].into_iter().flat_map(|broken| {
        (0..3).flat_map(move |lost| (0..13).map(move |rounds| (broken, lost, rounds)))
    }) {
        for returns_late in [false, true] {
            let mut run = Run::new(cib.clone(), broken);
            (0..rounds).for_each(|_| run.round(1));
            run.switch(lost, true);
            if returns_late {
                run.finish(100);
            }
            run.switch(lost, false);
            run.finish(1);
            let case = format!(
                "{broken:?} is broken, {lost} is lost after {rounds} rounds: {:?}",
                run.tasks
            );
            let is_kept = run.last.stage == Stage::Keeping;
            for (at, host) in run.hosts.iter().enumerate().skip(1) {
                let was_left_out = at == lost && returns_late;
                assert!(host.has_new_files == is_kept || was_left_out && is_kept, "{at}: {case}");
                assert!(!(host.has_new_files && broken == Some(at)), "{case}");
            }
            let has_reloaded = run.tasks.iter().any(|it| it.starts_with("Activate"));
            assert!(!is_kept || has_reloaded, "{case}");
            assert!(is_kept || broken.is_some(), "{case}: {:?}", run.last.stage);
            ends.insert((is_kept, run.with_new_files().len()));
        }
    }
    assert_eq!(ends, [(false, 0), (true, 1), (true, 2)].into());
}

#[test]
fn a_service_that_is_down_with_the_edited_files_moves_to_a_node_with_old_ones() {
    let on_source = SERVICE.replace("10: n2", "10: n1");
    let pinned = format!("{on_source}\nlocation cli-prefer-web web inf: n1");
    let alone = format!("{on_source}\nlocation a web -inf: n2\nlocation b web -inf: n3");
    for (cluster, broken, fails_check, expected) in [
        (on_source.clone(), 0, true, "n2"),
        (format!("{on_source}\nlocation a web -inf: n2"), 0, true, "n3"),
        // A reload that fails leaves the service running.
        (on_source, 0, false, "n1"),
        (pinned, 0, true, "n1"),
        (alone, 0, true, "n1"),
        // That node has restored its old files, and reloaded them.
        (SERVICE.into(), 1, true, "n2"),
    ] {
        let mut run = Run { fails_check, ..Run::new(running(&cluster), Some(broken)) };
        let constraints = |cib: &Element| cib.at(&["configuration", "constraints"]).cloned();
        let before = constraints(&run.cib);
        run.finish(1);
        assert!(run.with_new_files().is_empty(), "{cluster}");
        let (end, _) = crate::fixture::finished(&run.cib);
        assert_eq!(
            snapshot(&end).model.resource("app").unwrap().instances[0].node,
            expected,
            "{cluster}"
        );
        assert_eq!(constraints(&end), before, "{cluster}");
    }
}

#[test]
fn maintenance_that_begins_later_keeps_the_reload_from_a_node_without_old_files() {
    let on_source = SERVICE.replace("10: n2", "10: n1");
    for change in ["property maintenance-mode=true", "rsc_defaults is-managed=false"] {
        for (cluster, accepts_unmanaged, is_reloaded) in
            [(&*on_source, false, false), (&on_source, true, true), (SERVICE, false, true)]
        {
            let mut run = Run::new(running(cluster), None);
            Push { accepts_unmanaged, ..run.last.clone() }.store(&mut run.cib);
            while run.with_new_files().is_empty() {
                run.round(1);
            }
            let mut next = settled(&load(&run.cib, change), &[]);
            status::jobs::keep(&run.cib, &mut next);
            run.cib = next;
            run.finish(1);
            let case = format!("{change}, {cluster}: {:?}, {:?}", run.tasks, run.last.stage);
            assert_eq!(
                run.tasks.iter().any(|it| it.starts_with("Activate")),
                is_reloaded,
                "{case}"
            );
            assert_eq!(run.last.stage == Stage::Keeping, is_reloaded, "{case}");
            assert_eq!(run.with_new_files().is_empty(), !is_reloaded, "{case}");
        }
    }
}
