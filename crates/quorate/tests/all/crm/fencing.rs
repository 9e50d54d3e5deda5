//! Tests that every tool refuses invalid values and the loss of fencing, unless it is forced.

use std::process::Command;

use super::Fixture;

/// Runs a tool on the fixture's CIB. Returns the exit status and all output.
fn run(fixture: &Fixture, line: &str) -> (i32, String) {
    let output = Command::new(env!("CARGO_BIN_EXE_quorate"))
        .args(line.split(' '))
        .env("CIB_file", fixture.0.join("cib.xml"))
        .env("CIB_shadow_dir", &fixture.0)
        .env("HOME", &fixture.0)
        .output()
        .unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    (output.status.code().unwrap(), text)
}

/// Two nodes with one fence device for both, and another device that fences neither.
fn fenced(name: &str) -> Fixture {
    let fixture = Fixture::new(name);
    for line in [
        "crm -F configure primitive f stonith:fence_x params pcmk_host_list=n1,n2",
        "crm -F configure primitive spare stonith:fence_x params pcmk_host_list=n9",
        "crm configure property stonith-enabled=true",
    ] {
        let (status, text) = run(&fixture, line);
        assert_eq!(status, 0, "{line}: {text}");
    }
    fixture
}

#[test]
fn dangerous_changes_are_refused_unless_forced() {
    let fixture = fenced("refused");
    let file = fixture.0.join("cib.xml");
    let before = std::fs::read(&file).unwrap();
    for (line, reason) in [
        ("crm configure delete f", "nothing can fence n1"),
        ("crm configure location l f -inf: n1", "nothing can fence n2: f is not allowed"),
        ("crm configure fencing_topology spare", "f is in none of the node's fencing levels"),
        ("crm configure property stonith-watchdog-timeout=10s", "would stop Pacemaker on n1"),
        ("crm configure property dc-deadtime=soon", "invalid value 'soon' for dc-deadtime"),
        ("crm resource stop f", "f is stopped"),
        ("crm resource ban f n2", "nothing can fence n1"),
        ("crm resource param f set pcmk_host_list n1", "nothing can fence n2"),
        ("crm resource param f set pcmk_delay_base n1:soon", "invalid value 'n1:soon'"),
        ("crm_resource -r f -p pcmk_delay_max -v 0.5s", "invalid value '0.5s'"),
        ("crm_resource -r f -m -p target-role -v Stopped", "f is stopped"),
        ("crm_resource -r f -D -t primitive", "nothing can fence n1"),
        ("crm_attribute -n stonith-watchdog-timeout -v -1", "would stop Pacemaker on n2"),
        ("crm_attribute -n stonith-timeout -v 1h30m", "invalid value '1h30m'"),
        ("crm_attribute -t op_defaults -n timeout -v soon", "invalid value 'soon'"),
        ("crm_attribute -n symmetric-cluster -v false", "nothing can fence n1"),
    ] {
        let with = |option: &str| line.replacen(' ', &format!(" {option} "), 1);
        for line in [line.to_owned(), with("--plan")] {
            let (status, text) = run(&fixture, &line);
            assert!(status != 0 && text.contains(reason), "{line}: {text}");
        }
        let (status, text) = run(&fixture, &with("--plan --force"));
        assert!(
            status == 0 && text.contains("Dangers:") && text.contains(reason),
            "{line}: {text}"
        );
        assert_eq!(std::fs::read(&file).unwrap(), before, "{line}");
    }
}

#[test]
fn safe_changes_pass_and_a_stored_invalid_value_is_reported() {
    let fixture = fenced("accepted");
    let (_, plan) = run(&fixture, "crm --plan resource param f set pcmk_delay_base n1:PT4S");
    assert!(plan.contains("Fencing:\n  n1 would be fenced by f after 4 s\n"), "{plan}");
    for line in [
        "crm resource restart f",
        "crm resource stop spare",
        "crm_resource -r f -p pcmk_delay_max -v soon --force",
        "crm configure property batch-limit=3",
    ] {
        let (status, text) = run(&fixture, line);
        assert_eq!(status, 0, "{line}: {text}");
    }
    let (status, text) = run(&fixture, "crm_verify --live-check --verbose");
    assert!(status == 78 && text.contains("f: invalid value 'soon' for pcmk_delay_max"), "{text}");
}
