//! Runs the documentation's commands and compares their output with the pages.

use std::io;

use super::changes::slow_shell;
use super::{MODERN_CONF, Runner};
use crate::shown::{Example, difference, examples};

/// The name and text of a page of the manual.
macro_rules! page {
    ($name:literal) => {
        ($name, include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/", $name)))
    };
}

// These come after the macro, which they use.
mod cluster;
mod follow;
mod repairs;
mod updates;

/// The name and text of each page with examples, that is, commands shown with their output.
const PAGES: &[(&str, &str)] = &[
    ("README.md", include_str!("../../../../README.md")),
    page!("services.md"),
    page!("witness.md"),
    page!("jobs.md"),
    page!("changes.md"),
    page!("troubleshooting.md"),
    page!("explain.md"),
    page!("first-cluster.md"),
    page!("history.md"),
    page!("import.md"),
    page!("reference.md"),
    page!("remote-nodes.md"),
    page!("locks.md"),
    ("testing.md", include_str!("../../../testing.md")),
];

/// Task pages. A test causes the situation of each, and [follows](follow) all its examples.
#[cfg(test)]
const TASKS: &[(&str, &str)] = &[
    page!("service-down.md"),
    page!("node-lost.md"),
    page!("no-quorum.md"),
    page!("job-stuck.md"),
    page!("node-not-ready.md"),
    page!("update.md"),
    page!("replace-debian.md"),
];

/// Pages whose configuration commands must succeed, in order, on a copy of the CIB.
const RECIPES: &[(&str, &str)] =
    &[page!("fencing.md"), page!("reference.md"), page!("monitoring.md")];

/// Pages whose blocks in the `crm` language must load, in order, into a copy of the CIB.
/// `tests/machines/manual`, `postgresql` and `redis` run these services.
const DEFINITIONS: &[(&str, &str)] = &[
    page!("configuring-services.md"),
    page!("postgresql.md"),
    page!("redis.md"),
    page!("agents.md"),
];

/// Pages whose commands run in order on the live cluster.
const PROCEDURES: &[(&str, &str)] = &[page!("maintenance.md"), page!("backup.md")];

/// Pages with read-only commands whose output they do not show.
const QUERIES: &[(&str, &str)] = &[
    ("README.md", include_str!("../../../../README.md")),
    page!("troubleshooting.md"),
    page!("reference.md"),
];

/// Where an example is tested.
enum Tested {
    /// In this scenario. The function prepares the cluster and returns the command line.
    Here(fn(&mut Runner, &Example) -> io::Result<String>),
    /// By another test, which has this path in the repository.
    By(&'static str),
}

/// The page, the beginning of an example's command, and where it is tested.
const TESTED: &[(&str, &str, Tested)] = &[
    ("README.md", "make demo", Tested::By(".ci/steps")),
    ("README.md", "quorate cluster", Tested::By("tests/machines/first-cluster")),
    ("first-cluster.md", "quorate service", Tested::By("tests/machines/service")),
    ("first-cluster.md", "", Tested::By("tests/machines/first-cluster")),
    ("services.md", "quorate service test", Tested::By("tests/machines/service")),
    ("witness.md", "quorate", Tested::By("tests/machines/witness")),
    ("jobs.md", "quorate jobs", Tested::Here(with_shown_job)),
    ("services.md", "quorate service", Tested::By("tests/machines/service-verbs")),
    ("explain.md", "quorate", Tested::By("crates/quorate/tests/all/insight.rs")),
    ("changes.md", "crm configure", Tested::Here(conflict)),
    ("changes.md", "crm --plan resource move", Tested::Here(without_estimate)),
    ("changes.md", "quorate changes", Tested::Here(two_changes)),
    ("changes.md", "quorate undo", Tested::Here(last_but_one)),
    ("troubleshooting.md", "quorate doctor", Tested::Here(without_devices)),
    (
        "history.md",
        "quorate incident",
        Tested::By("dev/quorate-dev/src/acceptance/web/incidents.rs"),
    ),
    ("history.md", "quorate timeline", Tested::By("dev/quorate-dev/src/acceptance/timeline.rs")),
    ("import.md", "quorate import", Tested::By("dev/quorate-dev/src/acceptance/import.rs")),
    ("reference.md", "cibadmin --replace", Tested::Here(oversized)),
    ("remote-nodes.md", "crm configure primitive", Tested::Here(as_shown)),
    ("locks.md", "quorate", Tested::By("dev/quorate-dev/src/acceptance/services.rs")),
    ("testing.md", "quorate sim", Tested::Here(as_shown)),
];

fn tested(page: &str, command: &str) -> Option<&'static Tested> {
    let row = TESTED.iter().find(|(of, begin, _)| *of == page && command.starts_with(begin));
    row.map(|(.., tested)| tested)
}

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    (1..=3).try_for_each(|n| runner.lab.reset(n, MODERN_CONF))?;
    runner.start_all()?;
    let line = "crm configure property stonith-enabled=false && \
                crm configure primitive web ocf:pacemaker:Dummy op readiness validate=true && \
                crm configure location at-home web 10: pacemaker01 && crm_resource --wait";
    runner.step("a resource is started", 1, line).check();
    // Until then, a plan can warn that a node's readiness is unknown.
    let line = "quorate status readiness | grep -c '^web .*  ready' | grep -x 3";
    runner.step("all nodes have checked it", 1, line).eventually().check();
    for (page, text) in PAGES {
        for example in examples(text) {
            let prepare = match tested(page, &example.command) {
                Some(Tested::Here(prepare)) => prepare,
                Some(Tested::By(file)) => {
                    println!("     {page}: {} is tested by {file}", example.command);
                    continue;
                }
                None => {
                    runner.verdict(
                        &example.command,
                        Err(format!(
                            "{page}: no test covers this example; add a row to TESTED in {}",
                            file!()
                        )),
                    );
                    continue;
                }
            };
            let line = prepare(runner, &example)?;
            let output = runner.lab.sh(1, &in_lab(&line))?;
            let shown: Vec<String> = example.printed.iter().map(|line| in_lab(line)).collect();
            let result = difference(&shown, &output.text).map_or(Ok(()), |difference| {
                Err(format!("# {line}\n{difference}\nFull output:\n{}", output.text))
            });
            runner.verdict(&format!("{page}: {}", example.command), result);
        }
    }
    queries(runner);
    recipes(runner);
    procedures(runner);
    repairs::follow_all(runner)?;
    updates::run(runner)
}

fn procedures(runner: &mut Runner) {
    for (page, text) in PROCEDURES {
        let lines = text.lines().filter_map(|line| line.strip_prefix("    "));
        // `crm cluster` needs systemd; the scenario `shell` tests it.
        for line in lines.filter(|line| !line.starts_with("crm cluster")) {
            // The status is 1 because fencing is disabled here.
            let warns = if line.starts_with("quorate status") { " || [ $? = 1 ]" } else { "" };
            let command = format!("cd /tmp && {}{warns}", in_lab(line));
            runner.step(&format!("{page}: {line}"), 1, &command).check();
        }
    }
}

fn queries(runner: &mut Runner) {
    let line = "crm configure primitive web ocf:pacemaker:Dummy && crm_resource --wait";
    runner.step("resources for the queries are configured", 1, line).check();
    for (page, text) in QUERIES {
        for line in queries_of(text) {
            // These exit with 1 if they find a risk, such as the disabled fencing here.
            let warns = ["quorate status", "quorate doctor"].iter().any(|it| line.contains(it));
            let line = line.replace("NAME", "web") + if warns { " || [ $? = 1 ]" } else { "" };
            runner.step(&format!("{page}: {line}"), 1, &in_lab(&line)).check();
        }
    }
}

/// The read-only commands of a page, without trailing comments and pipes.
fn queries_of(page: &str) -> Vec<String> {
    const WORDS: [&str; 6] = [
        "quorate status",
        "quorate doctor",
        "quorate explain",
        "quorate whatif",
        "crm status",
        "crm_mon",
    ];
    let code = page.lines().filter_map(|line| line.strip_prefix("    "));
    let commands = code.map(|line| line.split(['#', '|']).next().unwrap_or(line).trim());
    commands
        .filter(|line| {
            line.starts_with("crm --plan") || WORDS.iter().any(|word| line.starts_with(word))
        })
        .map(str::to_owned)
        .collect()
}

/// Uses a copy of the CIB: the examples' devices do not exist, which would stop a live cluster. In
/// the copy, every node runs sbd.
fn recipes(runner: &mut Runner) {
    let copy = "export CIB_file=/tmp/copy.xml";
    let line = format!(
        "cibadmin --query | sed '/name=\"#sbd\"/s/absent/5s/' >/tmp/copy.xml && {copy} && \
         crm configure primitive rack stonith:fence_watchdog"
    );
    runner.step("a copy of the CIB gets a second fence device", 1, &line).check();
    for (page, text) in RECIPES {
        for line in recipe(text) {
            let name = format!("{page}: {line}");
            runner.step(&name, 1, &format!("{copy}; {}", in_lab(&line))).check();
        }
    }
    let units = "mkdir -p /etc/systemd/system && for unit in shop mailer cache worker; do printf \
                 '[Service]\\nExecStart=sleep 1000\\n' >/etc/systemd/system/$unit.service; done";
    runner.step("the examples' systemd units are installed", 1, units).check();
    for (page, text) in DEFINITIONS {
        for (index, block) in definitions(text).enumerate() {
            let load = format!("{copy}; crm configure load update - <<'END'\n{block}END\n");
            let name = format!("{page}: example {} loads", index + 1);
            runner.step(&name, 1, &in_lab(&load)).lacks(&["WARNING", "ERROR"]).check();
        }
    }
}

fn definitions(page: &str) -> impl Iterator<Item = &str> {
    page.split("```crm\n").skip(1).filter_map(|rest| rest.split("```").next())
}

/// Replaces the node names of the pages with those of the lab's hosts.
fn in_lab(text: &str) -> String {
    text.replace("node1", "pacemaker01")
        .replace("node2", "pacemaker02")
        .replace("node3", "pacemaker03")
}

/// The configuration commands that a page shows without a prompt. A line that is indented further
/// continues the previous one.
fn recipe(page: &str) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for code in page.lines().filter_map(|line| line.strip_prefix("    ")) {
        match (code.strip_prefix("    "), lines.last_mut()) {
            (Some(rest), Some(line)) => {
                let begun = line.trim_end_matches('\\').trim_end().to_owned();
                *line = format!("{begun} {}", rest.trim());
            }
            _ => lines.push(code.to_owned()),
        }
    }
    lines.retain(|line| line.starts_with("crm configure") || line.starts_with("crm_attribute"));
    lines
}

fn as_shown(_: &mut Runner, example: &Example) -> io::Result<String> {
    Ok(example.command.clone())
}

fn with_shown_job(runner: &mut Runner, example: &Example) -> io::Result<String> {
    if example.printed.iter().any(|it| it.starts_with("Job turn")) {
        runner.step("a node is drained", 1, "quorate drain pacemaker02").check();
    }
    Ok(example.command.clone())
}

/// A plan estimates the downtime only if the resource's last actions took a noticeable time.
fn without_estimate(_: &mut Runner, example: &Example) -> io::Result<String> {
    Ok(format!("{} | sed '/^Expected downtime:/,/^$/d'", example.command))
}

/// Another administrator commits a different value first.
fn conflict(runner: &mut Runner, example: &Example) -> io::Result<String> {
    runner.lab.sh(1, "crm_attribute -n cluster-delay -v 60s")?;
    let [change, _commit] = example.typed.as_slice() else {
        return Err(io::Error::other("expected two lines at the prompt: a change, and commit"));
    };
    Ok(slow_shell(change, "crm_attribute -n cluster-delay -v 80s"))
}

fn two_changes(runner: &mut Runner, example: &Example) -> io::Result<String> {
    runner.lab.sh(1, "crm configure delete --force web; crm_attribute -n batch-limit -v 20")?;
    runner.lab.sh(2, "crm configure primitive web ocf:pacemaker:Dummy")?;
    runner.lab.sh(1, "crm_resource --wait; crm_attribute -n batch-limit -v 10")?;
    Ok(example.command.clone())
}

/// Looks up the change's number, which differs from the page's.
fn last_but_one(runner: &mut Runner, _: &Example) -> io::Result<String> {
    let output = runner.lab.sh(1, "quorate changes -n 2")?;
    let numbers = output.text.lines().filter(|line| line.starts_with(|c: char| c.is_ascii_digit()));
    let number = numbers.filter_map(|line| line.split_whitespace().next()).nth(1);
    number
        .map(|number| format!("quorate undo {number}"))
        .ok_or_else(|| io::Error::other(format!("expected two changes, found:\n{}", output.text)))
}

fn without_devices(_: &mut Runner, example: &Example) -> io::Result<String> {
    let option = "crm_attribute -n stonith-enabled -v";
    // Without a resource that waits, the level would be `watch`.
    let waiting = "--scope resources --xml-text \
                   '<primitive id=\"waiting\" class=\"ocf\" provider=\"pacemaker\" type=\"Dummy\"/>'";
    Ok(format!(
        "{option} true; cibadmin --create {waiting}; {}; cibadmin --delete {waiting}; {option} false",
        example.command
    ))
}

/// Creates a document that exceeds the IPC limit even when compressed.
fn oversized(runner: &mut Runner, example: &Example) -> io::Result<String> {
    let line = "cd /tmp && cibadmin --query >small.xml && \
                { sed '/<\\/crm_config>/,$d' small.xml; \
                  echo '<cluster_property_set id=\"oversized\"><nvpair id=\"oversized-1\" name=\"oversized\" value=\"'; \
                  head -c 1500000 /dev/urandom | base64 -w0; echo '\"/></cluster_property_set>'; \
                  sed -n '/<\\/crm_config>/,$p' small.xml; } >big.xml";
    runner.lab.sh(1, line)?;
    Ok(format!("cd /tmp && {}", example.command))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_example_is_tested() {
        let top = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");
        let docs = fs_err::read_dir(format!("{top}/docs")).expect("the pages");
        let mut count = 0;
        let paths = docs.map(|entry| entry.expect("a page").path());
        for path in paths.filter(|path| path.extension().is_some_and(|kind| kind == "md")) {
            let name = path.file_name().expect("a name").to_string_lossy().into_owned();
            let text = fs_err::read_to_string(&path).expect("a page");
            let is_loaded = DEFINITIONS.iter().any(|(page, _)| *page == name);
            assert_eq!(definitions(&text).next().is_some(), is_loaded, "{name} and DEFINITIONS");
            if TASKS.iter().any(|(page, _)| *page == name) {
                continue;
            }
            for example in examples(&text) {
                let command = &example.command;
                assert!(PAGES.iter().any(|(page, _)| *page == name), "{name} is not in PAGES");
                match tested(&name, command) {
                    Some(Tested::By(file)) => {
                        assert!(fs_err::exists(format!("{top}/{file}")).expect("a look"), "{file}");
                    }
                    Some(Tested::Here(_)) => {}
                    None => panic!("{name}: `{command}` is tested nowhere: add it to TESTED"),
                }
                count += 1;
            }
        }
        assert!(count > 20, "only {count} examples were found");
    }

    #[test]
    fn task_pages_have_numbered_steps_and_end_with_a_check() {
        for (page, text) in TASKS {
            let sections = text.split("\n## ").skip(1);
            let steps = Vec::from_iter(sections.filter(|it| it.starts_with(char::is_numeric)));
            assert!(steps.len() >= 3, "{page} has only {} numbered steps", steps.len());
            for (number, step) in (1..).zip(&steps) {
                assert!(step.starts_with(&format!("{number}. ")), "{page} lacks step {number}");
            }
            let last = steps.last().expect("a step");
            let title = last.lines().next().expect("a title");
            assert!(title.contains(". Check "), "{page} ends with `{title}`, not with a check");
            let has_output = examples(last).iter().any(|it| !it.printed.is_empty());
            assert!(has_output, "{page}: the last step shows no output");
        }
    }

    #[test]
    fn commands_may_continue_on_the_next_line() {
        let page = "Text.\n\n    crm configure primitive a b \\\n        params c=d\n    other\n    crm configure x\n";
        assert_eq!(recipe(page), ["crm configure primitive a b params c=d", "crm configure x"]);
    }
}
