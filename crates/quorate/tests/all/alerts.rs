//! Tests the sample alert agents with a mock `snmptrap`.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;

/// Returns the arguments of `snmptrap` for an event, one per line.
fn trap(event: &[(&str, &str)]) -> String {
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join("alerts");
    std::fs::create_dir_all(&dir).unwrap();
    let program = dir.join("snmptrap");
    std::fs::write(&program, "#!/bin/sh\nprintf '%s\\n' \"$@\"\n").unwrap();
    std::fs::set_permissions(&program, std::fs::Permissions::from_mode(0o755)).unwrap();
    let samples = concat!(env!("CARGO_MANIFEST_DIR"), "/../../share/usr/share/pacemaker/alerts");
    let output = Command::new("/bin/sh")
        .arg(format!("{samples}/alert_snmp.sh.sample"))
        .env_clear()
        .env("PATH", format!("{}:/usr/bin:/bin", dir.display()))
        .env("CRM_alert_recipient", "192.0.2.1")
        .envs(event.iter().copied())
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn trap_contains_the_event() {
    let head = "-v\n2c\n-c\npublic\n192.0.2.1\n\n1.3.6.1.4.1.32723.2.1\n";
    let node = "1.3.6.1.4.1.32723.1.1\ns\nn1\n1.3.6.1.4.1.32723.1.4\ns\nit's $(lost)\n";
    let event =
        [("CRM_alert_kind", "node"), ("CRM_alert_node", "n1"), ("CRM_alert_desc", "it's $(lost)")];
    assert_eq!(trap(&event), format!("{head}{node}"));

    let start = [
        ("CRM_alert_kind", "resource"),
        ("CRM_alert_node", "n1"),
        ("CRM_alert_rsc", "web"),
        ("CRM_alert_task", "start"),
        ("CRM_alert_rc", "1"),
        ("CRM_alert_target_rc", "0"),
    ];
    assert!(trap(&start).contains("1.3.6.1.4.1.32723.1.6\ni\n1\n"));
    assert_eq!(trap(&[&start[..], &[("CRM_alert_target_rc", "1")]].concat()), "", "as expected");
}
