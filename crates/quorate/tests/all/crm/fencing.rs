//! Tests that the tools refuse invalid values unless forced, and report the loss of fencing.

use std::process::Command;

use super::Fixture;

/// Runs a tool on the fixture's CIB. Returns the exit status and all output.
pub(super) fn run(fixture: &Fixture, line: &str) -> (i32, String) {
    let output = Command::new(env!("CARGO_BIN_EXE_quorate"))
        .args(line.split(' '))
        .env("CIB_file", fixture.0.join("cib.xml"))
        .env("CIB_shadow_dir", &fixture.0)
        .env("QUORATE_ROOT", &fixture.0)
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
        ("crm configure property stonith-watchdog-timeout=10s", "would stop Pacemaker on n1"),
        ("crm configure property dc-deadtime=soon", "invalid value 'soon' for dc-deadtime"),
        ("crm resource param f set pcmk_delay_base n1:soon", "invalid value 'n1:soon'"),
        ("crm_resource -r f -p pcmk_delay_max -v 0.5s", "invalid value '0.5s'"),
        ("crm_attribute -n stonith-watchdog-timeout -v -1", "would stop Pacemaker on n2"),
        ("crm_attribute -n stonith-timeout -v 1h30m", "invalid value '1h30m'"),
        ("crm_attribute -t op_defaults -n timeout -v soon", "invalid value 'soon'"),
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

#[test]
fn a_script_is_warned_of_the_loss_of_fencing_and_goes_on() {
    let fixture = fenced("warned");
    let file = fixture.0.join("cib.xml");
    let before = std::fs::read(&file).unwrap();
    for (line, reason) in [
        ("crm configure delete f", "nothing can fence n1"),
        ("crm configure location l f -inf: n1", "nothing can fence n2: f is not allowed"),
        ("crm configure fencing_topology spare", "f is in none of the node's fencing levels"),
        ("crm resource stop f", "f is stopped"),
        ("crm resource ban f n2", "nothing can fence n1"),
        ("crm resource param f set pcmk_host_list n1", "nothing can fence n2"),
        ("crm_resource -r f -m -p target-role -v Stopped", "f is stopped"),
        ("crm_resource -r f -D -t primitive", "nothing can fence n1"),
        ("crm_attribute -n symmetric-cluster -v false", "nothing can fence n1"),
    ] {
        let (status, text) = run(&fixture, &line.replacen(' ', " --plan ", 1));
        assert!(status == 0 && text.contains("Dangers:"), "{line}: {text}");
        let (status, text) = run(&fixture, line);
        assert!(status == 0 && text.contains(reason), "{line}: {text}");
        assert_ne!(std::fs::read(&file).unwrap(), before, "{line}");
        std::fs::write(&file, &before).unwrap();
    }
    for line in ["crm -F configure primitive d ocf:test:Any", "crm configure delete spare f"] {
        let (status, text) = run(&fixture, line);
        assert_eq!(status, 0, "{line}: {text}");
    }
}

#[test]
fn at_a_terminal_crm_asks_before_the_loss_of_fencing() {
    if !needs::program("script") {
        return;
    }
    for words in ["resource stop f", "resource ban f n2", "configure delete f"] {
        let fixture = fenced("asked");
        let file = fixture.0.join("cib.xml");
        let before = std::fs::read(&file).unwrap();
        for (answer, goes_on) in [("n", false), ("y", true)] {
            let output = Command::new("sh")
                .args(["-c", &format!("echo {answer} | script -qec './crm {words}' /dev/null")])
                .current_dir(&fixture.0)
                .env("CIB_file", &file)
                .env("HOME", &fixture.0)
                .output()
                .unwrap();
            let text = String::from_utf8_lossy(&output.stdout);
            assert_eq!(text.matches("(y/n)").count(), 1, "{words}: {text}");
            let is_changed = std::fs::read(&file).unwrap() != before;
            assert_eq!(
                (output.status.success(), is_changed),
                (goes_on, goes_on),
                "{words}: {text}"
            );
        }
    }
}

#[test]
fn a_new_invalid_parameter_of_our_agents_is_refused_and_an_old_one_can_be_repaired() {
    let fixture = fenced("parameters");
    let folder = fixture.0.join("etc/corosync");
    std::fs::create_dir_all(&folder).unwrap();
    let conf = "nodelist {\nnode {\nname: n2\nring0_addr: 198.51.100.2\n}\n}\n";
    std::fs::write(folder.join("corosync.conf"), conf).unwrap();
    for (line, refusal) in [
        ("crm -F configure rsc_template t ocf:quorate:IPaddr params cidr_netmask=99", ""),
        ("crm -F configure primitive ip @t params ip=wrong", ""),
        ("crm resource stop ip", ""),
        ("crm_resource -r ip -p ip -v 10.0.0.1000", "ip: the parameter `ip` must be"),
        ("crm resource param ip set ip 198.51.100.2/24", "own address of n2"),
        ("crm_resource -r ip -p ip -v 198.51.100.9", ""),
        ("crm_resource -r ip -p cidr_netmask -v 255.255.255.0", ""),
        ("crm_resource -r ip -d cidr_netmask", "not `99`"),
        ("crm_resource --plan -r ip -d ip", "`ip` is missing"),
        ("crm_resource -r ip -p ip -v lrm://", ""),
        ("crm -F configure primitive w ocf:quorate:Web", ""),
        ("crm -F configure group g w", ""),
        ("crm_resource -r g -p port -v http", "w: the parameter `port`"),
        ("crm -F configure primitive s ocf:quorate:Script params start=true stop=true", ""),
        ("crm_resource -r s -p stop -v 'true", "not a valid shell command"),
        (
            "crm -F configure primitive r ocf:quorate:IPaddr params rule site eq a ip=198.51.100.8",
            "",
        ),
        ("crm_resource -r r -p ip -v 198.51.100.7", ""),
        ("crm_resource -r r -p ip -v wrong", "not `wrong`"),
    ] {
        let (status, text) = run(&fixture, line);
        assert!((status == 0) == refusal.is_empty() && text.contains(refusal), "{line}: {text}");
    }
}
