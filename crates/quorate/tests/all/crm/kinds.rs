//! Tests that the status, the doctor and a plan give a mistake the same kind.

use super::fencing::run;
use super::{EMPTY, Fixture};

const DEVICE: &str = "primitive f stonith:fence_x params pcmk_host_list=n1,n2,n3";
const SERVICE: &str = "primitive web ocf:test:Any";

/// An idle cluster of three nodes without a mistake.
fn sound(name: &str) -> Fixture {
    let fixture = Fixture::new(name);
    let cib = EMPTY
        .replace("</nodes>", "<node id='3' uname='n3'/></nodes>")
        .replace("<cib ", "<cib dc-uuid='1' ");
    std::fs::write(fixture.0.join("cib.xml"), cib).unwrap();
    change(&fixture, "DEVICE\nSERVICE op monitor interval=9s\nproperty stonith-enabled=true");
    fixture
}

/// Loads the definitions, and simulates the reaction. Returns the plan of that change.
fn change(fixture: &Fixture, text: &str) -> String {
    let (dir, text) =
        (fixture.0.display(), text.replace("DEVICE", DEVICE).replace("SERVICE", SERVICE));
    std::fs::write(fixture.0.join("f.crm"), &text).unwrap();
    let (_, plan) = run(fixture, &format!("apply --check --force --json {dir}/f.crm"));
    for line in [
        format!("crm -F configure load update {dir}/f.crm"),
        format!("crm_simulate -x {dir}/cib.xml -u n1 -u n2 -u n3 -S -O {dir}/cib.xml"),
    ] {
        let (status, output) = run(fixture, &line);
        assert_eq!(status, 0, "{text}: {output}");
    }
    // The doctor reads the stored CIB.
    let stored = fixture.0.join("var/lib/pacemaker/cib");
    std::fs::create_dir_all(&stored).unwrap();
    std::fs::copy(fixture.0.join("cib.xml"), stored.join("cib.xml")).unwrap();
    plan
}

/// The JSON of the plan, the status and the doctor.
fn reports(name: &str, text: &str) -> [String; 3] {
    let fixture = sound(name);
    [
        change(&fixture, text),
        run(&fixture, "status problems --json").1,
        run(&fixture, "doctor --json").1,
    ]
}

fn has_kind(json: &str, kind: &str) -> bool {
    json.replace(' ', "").contains(&format!(r#""kind":"{kind}""#))
}

#[test]
fn a_mistake_has_one_kind() {
    let harmless = reports("kinds", "property batch-limit=3");
    for (kind, text) in [
        ("fencing_disabled", "property stonith-enabled=false"),
        ("quorum_ignored", "property no-quorum-policy=ignore"),
        ("configuration_error", "property dc-deadtime=soon"),
        ("configuration_error", "DEVICE pcmk_delay_max=soon"),
        ("node_not_fenceable", "primitive f stonith:fence_x params pcmk_host_list=n1"),
        ("node_not_fenceable", "DEVICE meta target-role=Stopped"),
        ("node_not_fenceable", "fencing_topology n1: gone"),
        ("fencing_unsafe", "property stonith-watchdog-timeout=10s"),
        ("fencing_unsafe", "primitive g stonith:fence_scsi params pcmk_host_list=n1"),
        ("fencing_unconfirmed", "DEVICE method=cycle"),
        ("fencing_unconfirmed", "DEVICE pcmk_reboot_action=status"),
        ("no_monitor", "SERVICE"),
        ("no_monitor", "SERVICE op monitor interval=9s enabled=false"),
        ("no_monitor", "clone c web meta promotable=true"),
        ("unknown_node", "location l web 5: n4"),
    ] {
        for (before, after) in harmless.iter().zip(reports("kinds", text)) {
            assert!(!has_kind(before, kind), "{kind}: {before}");
            assert!(has_kind(&after, kind), "{text}: {after}");
        }
    }
}

#[test]
fn similar_configurations_get_no_hint() {
    let text = "DEVICE method=cycle pcmk_reboot_action=off
        primitive s stonith:fence_sbd params method=cycle
        rsc_template t ocf:test:Any op monitor interval=9s
        primitive a @t op monitor interval=8s role=Promoted
        clone c a meta promotable=true
        primitive n ocf:quorate:Notify params name=n
        primitive once ocf:quorate:Script params start=true stop=true
        primitive vm @t meta remote-node=guest
        location l web 5: guest";
    let text = Vec::from_iter(text.lines().map(str::trim)).join("\n");
    for report in reports("no-hints", &text) {
        for kind in ["fencing_unconfirmed", "no_monitor", "unknown_node"] {
            assert!(!has_kind(&report, kind), "{report}");
        }
    }
}

#[test]
fn a_hint_changes_neither_the_headline_nor_the_exit_status() {
    let fixture = sound("hint");
    change(&fixture, "SERVICE");
    let (status, text) = run(&fixture, "status");
    assert!(status == 0 && text.starts_with("Everything runs."), "{text}");
    assert!(text.contains("watch web has no recurring monitor"), "{text}");
    let (status, text) = run(&fixture, "crm configure property no-quorum-policy=ignore");
    assert_eq!((status, text.as_str()), (0, ""));
}

#[test]
fn the_status_names_a_watchdog() {
    let fixture = sound("watchdog");
    change(&fixture, "property have-watchdog=true stonith-watchdog-timeout=10s");
    run(&fixture, "crm_resource -r f -D -t primitive");
    change(&fixture, "property batch-limit=3");
    let (_, text) = run(&fixture, "status");
    assert!(text.contains("Fencing: watchdog."), "{text}");
}
