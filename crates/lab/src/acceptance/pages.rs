//! What the documentation shows: its commands are run, and print what the page says.

use std::io;

use super::changes::slow_shell;
use super::{MODERN_CONF, Runner};
use crate::shown::{Example, difference, examples};

macro_rules! page {
    ($name:literal) => {
        ($name, include_str!(concat!("../../../../docs/", $name)))
    };
}

/// The pages with examples.
const PAGES: &[(&str, &str)] = &[
    ("README.md", include_str!("../../../../README.md")),
    page!("changes.md"),
    page!("doctor.md"),
    page!("explain.md"),
    page!("first-cluster.md"),
    page!("history.md"),
    page!("limits.md"),
    page!("remote-nodes.md"),
    page!("testing.md"),
];

/// Pages whose changes of the configuration have only to succeed, one after the other.
const RECIPES: &[(&str, &str)] = &[page!("fencing.md"), page!("options.md")];

/// Pages with questions to a cluster, whose answers they do not show.
const QUESTIONS: &[(&str, &str)] = &[
    ("README.md", include_str!("../../../../README.md")),
    page!("troubleshooting.md"),
    page!("json.md"),
];

/// Where an example is tried.
enum Tried {
    /// Here. The function prepares the cluster and gives the line to type.
    Here(fn(&mut Runner, &Example) -> io::Result<String>),
    /// By the test in this file.
    By(&'static str),
}

/// The beginning of an example's command, and where it is tried.
const TRIED: &[(&str, &str, Tried)] = &[
    ("README.md", "make demo", Tried::By(".ci/steps")),
    ("README.md", "quorate cluster", Tried::By(".ci/first-cluster")),
    ("first-cluster.md", "", Tried::By(".ci/first-cluster")),
    ("explain.md", "quorate", Tried::By("crates/quorate/tests/insight.rs")),
    ("changes.md", "crm configure", Tried::Here(conflict)),
    ("changes.md", "crm --plan resource move", Tried::Here(as_it_stands)),
    ("changes.md", "quorate changes", Tried::Here(two_changes)),
    ("changes.md", "quorate undo", Tried::Here(last_but_one)),
    ("doctor.md", "quorate doctor", Tried::Here(without_devices)),
    ("history.md", "crm history", Tried::By("crates/lab/src/acceptance/history.rs")),
    ("limits.md", "cibadmin --replace", Tried::Here(much)),
    ("remote-nodes.md", "crm configure primitive", Tried::Here(as_it_stands)),
    ("testing.md", "quorate sim", Tried::Here(as_it_stands)),
];

fn tried(page: &str, command: &str) -> Option<&'static Tried> {
    let row = TRIED.iter().find(|(of, begin, _)| *of == page && command.starts_with(begin));
    row.map(|(.., tried)| tried)
}

pub(super) fn run(walk: &mut Runner) -> io::Result<()> {
    (1..=3).try_for_each(|n| walk.lab.reset(n, MODERN_CONF))?;
    walk.start_all()?;
    let line = "crm configure property stonith-enabled=false && \
                crm configure primitive web ocf:pacemaker:Dummy && \
                crm configure location at-home web 10: pacemaker01 && crm_resource --wait";
    walk.step("a cluster with a resource", 1, line).check();
    for (page, text) in PAGES {
        for example in examples(text) {
            let prepare = match tried(page, &example.command) {
                Some(Tried::Here(prepare)) => prepare,
                Some(Tried::By(file)) => {
                    println!("     {page}: {} is tried by {file}", example.command);
                    continue;
                }
                None => {
                    walk.verdict(&example.command, Err(format!("{page}: tried nowhere")));
                    continue;
                }
            };
            let line = prepare(walk, &example)?;
            let said = walk.lab.sh(1, &in_lab(&line))?;
            let shown: Vec<String> = example.printed.iter().map(|line| in_lab(line)).collect();
            let result = difference(&shown, &said.text).map_or(Ok(()), |difference| {
                Err(format!("# {line}\n{difference}\nAll that was printed:\n{}", said.text))
            });
            walk.verdict(&format!("{page}: {}", example.command), result);
        }
    }
    questions(walk);
    recipes(walk);
    Ok(())
}

fn questions(walk: &mut Runner) {
    let line = "crm configure primitive web ocf:pacemaker:Dummy && crm_resource --wait";
    walk.step("something to ask about", 1, line).check();
    for (page, text) in QUESTIONS {
        for line in asked(text) {
            // The doctor's status is what it found.
            let line = line
                .replace("NAME", "web")
                .replace("quorate doctor", "quorate doctor || [ $? = 1 ]");
            walk.step(&format!("{page}: {line}"), 1, &in_lab(&line)).check();
        }
    }
}

/// The questions of a page: without the remark behind them, and without what others make of the answer.
fn asked(page: &str) -> Vec<String> {
    const WORDS: [&str; 5] =
        ["quorate doctor", "quorate explain", "quorate whatif", "crm status", "crm_mon"];
    let code = page.lines().filter_map(|line| line.strip_prefix("    "));
    let commands = code.map(|line| line.split(['#', '|']).next().unwrap_or(line).trim());
    commands
        .filter(|line| {
            line.starts_with("crm --plan") || WORDS.iter().any(|word| line.starts_with(word))
        })
        .map(str::to_owned)
        .collect()
}

/// They are tried on a copy: devices that are not there would end the cluster.
fn recipes(walk: &mut Runner) {
    let copy = "export CIB_file=/tmp/copy.xml";
    let line = format!(
        "cibadmin --query >/tmp/copy.xml && {copy} && \
         crm configure primitive rack stonith:fence_watchdog"
    );
    walk.step("a copy with a second device", 1, &line).check();
    for (page, text) in RECIPES {
        for line in recipe(text) {
            let name = format!("{page}: {line}");
            walk.step(&name, 1, &format!("{copy}; {}", in_lab(&line))).check();
        }
    }
}

/// The hosts here have other names than the pages' nodes.
fn in_lab(text: &str) -> String {
    text.replace("node1", "pacemaker01")
        .replace("node2", "pacemaker02")
        .replace("node3", "pacemaker03")
}

/// The changes of the configuration that a page shows without a prompt. Lines with more indent
/// belong to the one before.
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

fn as_it_stands(_: &mut Runner, example: &Example) -> io::Result<String> {
    Ok(example.command.clone())
}

/// Somebody else is faster, with another value.
fn conflict(walk: &mut Runner, example: &Example) -> io::Result<String> {
    walk.lab.sh(1, "crm_attribute -n cluster-delay -v 60s")?;
    let [change, _commit] = example.typed.as_slice() else {
        return Err(io::Error::other("expected two lines at the prompt: a change, and commit"));
    };
    Ok(slow_shell(change, "crm_attribute -n cluster-delay -v 80s"))
}

fn two_changes(walk: &mut Runner, example: &Example) -> io::Result<String> {
    walk.lab.sh(1, "crm configure delete --force web; crm_attribute -n batch-limit -v 20")?;
    walk.lab.sh(2, "crm configure primitive web ocf:pacemaker:Dummy")?;
    walk.lab.sh(1, "crm_resource --wait; crm_attribute -n batch-limit -v 10")?;
    Ok(example.command.clone())
}

/// The number that it has on the page is another one here.
fn last_but_one(walk: &mut Runner, _: &Example) -> io::Result<String> {
    let said = walk.lab.sh(1, "quorate changes -n 2")?;
    let numbers = said.text.lines().filter(|line| line.starts_with(|c: char| c.is_ascii_digit()));
    let number = numbers.filter_map(|line| line.split_whitespace().next()).nth(1);
    number
        .map(|number| format!("quorate undo {number}"))
        .ok_or_else(|| io::Error::other(format!("expected two changes, found:\n{}", said.text)))
}

fn without_devices(_: &mut Runner, example: &Example) -> io::Result<String> {
    let option = "crm_attribute -n stonith-enabled -v";
    Ok(format!("{option} true; {}; {option} false", example.command))
}

/// A document that no compression makes small enough.
fn much(walk: &mut Runner, example: &Example) -> io::Result<String> {
    let line = "cd /tmp && cibadmin --query >small.xml && \
                { sed '/<\\/crm_config>/,$d' small.xml; \
                  echo '<cluster_property_set id=\"much\"><nvpair id=\"much-1\" name=\"much\" value=\"'; \
                  head -c 1500000 /dev/urandom | base64 -w0; echo '\"/></cluster_property_set>'; \
                  sed -n '/<\\/crm_config>/,$p' small.xml; } >big.xml";
    walk.lab.sh(1, line)?;
    Ok(format!("cd /tmp && {}", example.command))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_example_is_tried_somewhere() {
        let top = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");
        let docs = std::fs::read_dir(format!("{top}/docs")).expect("the pages");
        let mut looked_at = 0;
        for path in docs.map(|entry| entry.expect("a page").path()) {
            let name = path.file_name().expect("a name").to_string_lossy().into_owned();
            for example in examples(&std::fs::read_to_string(&path).expect("a page")) {
                let command = &example.command;
                assert!(PAGES.iter().any(|(page, _)| *page == name), "{name} is not in PAGES");
                match tried(&name, command) {
                    Some(Tried::By(file)) => {
                        assert!(
                            std::fs::exists(format!("{top}/{file}")).expect("a look"),
                            "{file}"
                        );
                    }
                    Some(Tried::Here(_)) => {}
                    None => panic!("{name}: `{command}` is tried nowhere: add it to TRIED"),
                }
                looked_at += 1;
            }
        }
        assert!(looked_at > 20, "only {looked_at} examples were found");
    }

    #[test]
    fn a_recipe_may_go_on_in_the_next_line() {
        let page = "Text.\n\n    crm configure primitive a b \\\n        params c=d\n    other\n    crm configure x\n";
        assert_eq!(recipe(page), ["crm configure primitive a b params c=d", "crm configure x"]);
    }
}
