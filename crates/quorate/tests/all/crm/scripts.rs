//! Tests showing, verifying and running cluster scripts.

use super::Fixture;

/// A script that includes an agent and has several kinds of actions.
const COUNTED: &str = r#"version: 2.2
category: Basic
shortdesc: Something that counts
include:
  - agent: ocf:test:Counted
    name: counted
    parameters:
      - name: password
        shortdesc: A word
    ops: |
      op monitor interval={{every}}
parameters:
  - name: every
    value: 10
    type: integer
  - name: twice
    type: boolean
    value: false
actions:
  - include: counted
  - cib: |
      {{#twice}}
      clone c-{{id}} {{id}}
        meta interleave=true
      {{/twice}}
  - crm: resource meta {{id}} set priority 5
    when: twice
"#;

/// A script with a required and an optional include.
const BOTH: &str = r#"version: 2.2
category: Basic
shortdesc: Two of them
include:
  - script: counted
    name: first
    parameters: [{name: id, value: "{{id}}-1"}]
  - script: counted
    name: second
    required: false
parameters: [{name: id, required: true}]
actions:
  - include: first
  - include: second
  - cib: "group {{id}} {{first:id}} {{second:id}}"
"#;

#[test]
fn scripts_set_services_up() {
    let fixture = Fixture::new("wizards");
    for (name, text) in [
        ("counted", COUNTED),
        ("both", BOTH),
        ("node", "shortdesc: A command\nactions: [{call: touch /}]\n"),
        ("old", "shortdesc: Old\nactions: [{collect: a.py}]\n"),
        ("circle", "shortdesc: Round\ninclude: [{script: circle}]\n"),
    ] {
        let folder = fixture.0.join(".config/crm/scripts").join(name);
        std::fs::create_dir_all(&folder).unwrap();
        std::fs::write(folder.join("main.yml"), text).unwrap();
    }
    let crm = |line: &str| fixture.crm(&line.split(' ').collect::<Vec<_>>(), "");
    for (line, why) in [
        ("verify counted", "Missing required parameter(s): id\n"),
        ("verify counted id=a every=soon", "every=soon is not an integer\n"),
        ("verify counted id=a often=yes", "Unknown parameter often\n"),
        ("verify nosuch", "Script not found: nosuch\n"),
        ("verify ../scripts/counted id=a", "Script not found"),
        ("verify circle", "it includes itself"),
        ("run node", "this action requires the live cluster, not a CIB file or shadow CIB"),
        ("run old", "crmsh's own library"),
    ] {
        let (status, _, errors) = crm(&format!("script {line}"));
        assert!(status == 1 && errors.contains(why), "{line}: {errors}");
    }
    let (_, shown, _) = crm("script show counted");
    assert!(
        shown.contains("  id (required) (unique)\n") && shown.contains("password\n      A word"),
        "{shown}"
    );
    let planned = "1. Configure cluster resources\n\n\tprimitive a ocf:test:Counted\n\t\t\
                   op monitor interval=10\n\t\n\tclone c-a a\n\t\tmeta interleave=true\n\n\
                   2. Run crm command\n\n\tresource meta a set priority 5\n\n";
    for way in ["verify counted id=a twice=yes", "run counted id=a twice=yes dry_run=yes"] {
        assert_eq!(crm(&format!("script {way}")).1, planned);
    }
    let json = |command: &str| {
        let request = format!(r#"["{command}", "counted", {{"id": "a", "dry_run": true}}]"#);
        fixture.crm(&["script", "json", &request], "").1
    };
    assert_eq!(json("run"), json("verify"));
    assert!(!fixture.show(&[]).contains("primitive"));
    let (status, _, errors) = crm("script run counted id=a twice=yes password=p");
    assert_eq!(status, 0, "{errors}");
    let made = fixture.show(&[]);
    assert!(made.contains("clone c-a a") && made.contains("priority=5"), "{made}");
    // An optional step is either omitted or needs all of its required parameters.
    assert_eq!(crm("script run both id=g").0, 0);
    assert!(fixture.show(&["g"]).contains("group g g-1\n"), "{}", fixture.show(&["g"]));
    assert!(crm("script verify both id=g second:every=5").2.contains("parameter(s): second:id"));
    let (_, answer, _) = fixture.crm(&["script", "json", r#"["verify", "both", {"id": "h"}]"#], "");
    assert!(answer.contains(r#"\n\ngroup h h-1""#), "{answer}");
}
