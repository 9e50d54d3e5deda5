//! Checks that the controller names actions by their type, and decides in one place when to plan.

use std::fs::read_to_string;

use crate::manual::files;
use crate::repository;

const CONTROLLER: &str = "crates/manager/pacemaker/src/controld";

/// The table of message types. Some messages have the name of the action that they request.
const MESSAGE_TYPES: &str = "routing.rs";

/// The file, a word that is also the name of an action, and what it means there.
const OTHER_MEANINGS: &[(&str, &str, &str)] = &[
    ("engine/schedule.rs", "stop", "a value of no-quorum-policy"),
    ("executor/mod.rs", "probe_complete", "a node attribute"),
    ("planner.rs", "restart", "a completion in the log"),
    ("planner.rs", "stop", "a completion in the log"),
    ("transition/diff.rs", "delete", "an operation of a CIB patch"),
];

/// The path of each of the controller's files, and its lines without tests and comments.
fn sources() -> Vec<(String, Vec<String>)> {
    let folder = repository().join(CONTROLLER);
    let mut sources = Vec::new();
    for file in files(&folder, "rs") {
        let path = file.strip_prefix(&folder).unwrap().to_str().unwrap().to_owned();
        if path.split(['/', '.']).any(|part| part == "tests") {
            continue;
        }
        let text = read_to_string(&file).unwrap();
        let product = text.split("#[cfg(test)]\nmod tests {").next().unwrap();
        let code = product.lines().map(str::trim).filter(|line| !line.starts_with("//"));
        sources.push((path, code.map(str::to_owned).collect()));
    }
    sources.sort();
    sources
}

/// The names in the table of `cib::task::Task`, except `status`, which is also the CIB's section.
fn action_names() -> Vec<String> {
    let text = read_to_string(repository().join("crates/manager/cib/src/task.rs")).unwrap();
    let names = text.lines().filter_map(|line| line.split_once(" = \"")?.1.strip_suffix("\","));
    names.filter(|name| *name != "status").map(str::to_owned).collect()
}

#[test]
fn only_the_table_of_message_types_spells_the_names_of_actions() {
    let names = action_names();
    assert!(names.iter().any(|name| name == "monitor"), "cannot read the table: {names:?}");
    let mut found = Vec::new();
    for (path, lines) in sources().iter().filter(|(path, _)| path != MESSAGE_TYPES) {
        for name in &names {
            let uses = lines.iter().filter(|line| line.contains(&format!("\"{name}\"")));
            found.extend(uses.map(|_| format!("{path}: {name}")));
        }
    }
    found.sort();
    let expected = OTHER_MEANINGS.iter().map(|(path, word, _)| format!("{path}: {word}"));
    assert_eq!(found, Vec::from_iter(expected), "use cib::task::Task for the name of an action");
}

/// The planner's fields are private, so the compiler keeps other files from changing its state.
/// This test keeps them from planning without it.
#[test]
fn only_the_decisions_of_the_planner_request_a_plan() {
    let requests_plan = |line: &String| {
        line.contains("FsmInput::PeCalc") || line.contains("Actions::of(&[Action::PeInvoke")
    };
    let found = sources().into_iter().filter(|(_, lines)| lines.iter().any(requests_plan));
    assert_eq!(
        Vec::from_iter(found.map(|(path, _)| path)),
        ["engine/schedule.rs"],
        "report an event to the Planner, and carry out its decision"
    );
}
