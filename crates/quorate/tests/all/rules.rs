//! Tests scheduling rules by example. Each CIB in `rules/` is named after a rule. The `.plan` file
//! next to it is the expected transition, which Pacemaker 2.1.5 also computes.

use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;

/// The output of `crm_simulate`, without the resulting cluster status.
fn plan(state: &Path) -> String {
    let mut command = Command::new(env!("CARGO_BIN_EXE_quorate"));
    command.arg0("crm_simulate").args(["-S", "-x"]).arg(state).env("TZ", "UTC");
    let output = command.output().unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    let (_, plan) = text.split_once("Transition Summary:").unwrap_or(("", &text));
    let (plan, _) = plan.split_once("Revised Cluster Status:").unwrap_or((plan, ""));
    format!("Transition Summary:{}\n", plan.trim_end())
}

#[test]
fn each_example_gives_the_expected_plan() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/rules");
    let mut states: Vec<_> = std::fs::read_dir(folder)
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .filter(|path| path.extension().is_some_and(|extension| extension == "xml"))
        .collect();
    states.sort();
    assert!(states.len() > 20, "only {} states", states.len());
    let wrong: Vec<String> = states
        .iter()
        .filter_map(|state| {
            let expected = std::fs::read_to_string(state.with_extension("plan")).unwrap();
            let made = plan(state);
            let name = state.file_stem().unwrap().to_string_lossy().replace('-', " ");
            (made != expected).then(|| format!("{name}:\n{made}instead of\n{expected}"))
        })
        .collect();
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}
