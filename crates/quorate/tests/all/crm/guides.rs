//! Tests syntax that crmsh accepts and that guides, playbooks and configuration management use.

use super::Fixture;

fn load(fixture: &Fixture, text: &str) -> (i32, String) {
    std::fs::write(fixture.0.join("f.crm"), text).unwrap();
    fixture.configure("load update f.crm")
}

#[test]
fn set_id_colon_and_meta_keyword_are_optional() {
    let fixture = Fixture::new("keywords");
    let text = "rsc_defaults rsc-options \\\n    resource-stickiness=1000 \\\n    \
                migration-threshold=3\nproperty cib-bootstrap-options batch-limit=4\n\
                primitive a ocf:test:Counted\nprimitive b ocf:test:Counted\n\
                clone cl a interleave=\"true\"\ngroup g b target-role=Stopped\n";
    let (status, errors) = load(&fixture, text);
    assert_eq!(status, 0, "{errors}");
    let shown = fixture.show(&[]);
    for part in [
        "rsc_defaults rsc-options: \\\n\tresource-stickiness=1000 \\\n\tmigration-threshold=3\n",
        "batch-limit=4",
        "clone cl a \\\n\tmeta interleave=true\n",
        "group g b \\\n\tmeta target-role=Stopped\n",
    ] {
        assert!(shown.contains(part), "{part}: {shown}");
    }
    // An option without a value must not be parsed as the id of a set.
    let (status, errors) = fixture.configure("property maintenance-mode");
    assert!(status == 1 && errors.contains("maintenance-mode"), "{errors}");
    let (status, errors) = fixture.configure("property maintenance-mode batch-limit=5");
    assert!(status == 1 && errors.contains("Expected a value: maintenance-mode="), "{errors}");
}

#[test]
fn lists_may_be_empty_and_names_have_no_value() {
    let fixture = Fixture::new("empty-lists");
    let text = "primitive a ocf:test:Counted params meta op monitor interval=10s\n\
                primitive b ocf:test:Counted meta target-role\n";
    let (status, errors) = load(&fixture, text);
    assert!(status == 0 && errors.contains("b: target-role has no value"), "{errors}");
    let shown = fixture.show(&["a", "b"]);
    assert!(
        shown.contains("primitive a ocf:test:Counted \\\n\top monitor interval=10s\n"),
        "{shown}"
    );
    assert!(shown.contains("\tmeta target-role\n"), "{shown}");
    // Reloading the output of `show` changes nothing.
    std::fs::write(fixture.0.join("again.crm"), fixture.show(&[])).unwrap();
    let cib = || std::fs::read_to_string(fixture.0.join("cib.xml")).unwrap();
    let before = cib();
    let (status, errors) = fixture.configure("load replace again.crm");
    assert_eq!((status, cib()), (0, before), "{errors}");
}

#[test]
fn stray_backslash_before_commit_is_ignored() {
    let fixture = Fixture::new("continued");
    let text = "primitive db ocf:test:Counted op monitor interval=10s\n\
                clone cl-db db meta notify=\"true\" clone-max=\"3\" \\\ncommit\n";
    let (status, errors) = load(&fixture, text);
    assert_eq!(status, 0, "{errors}");
    assert!(fixture.show(&["cl-db"]).ends_with("meta notify=true clone-max=3\n"));
    let text = text.replace("db", "web");
    let (status, _, errors) = fixture.crm(&["configure"], &text);
    assert_eq!(status, 0, "{errors}");
    assert!(fixture.show(&["cl-web"]).ends_with("meta notify=true clone-max=3\n"));
}

#[test]
fn carriage_return_ends_a_line() {
    let fixture = Fixture::new("mac");
    let text = "# addresses\rprimitive a ocf:test:Counted\rprimitive b ocf:test:Counted\r";
    let (status, errors) = load(&fixture, text);
    assert_eq!(status, 0, "{errors}");
    assert!(fixture.show(&["b"]).starts_with("primitive b"));
    assert_eq!(fixture.crm(&["configure"], &text.replace("primitive ", "primitive x")).0, 0);
    assert!(fixture.show(&["xb"]).starts_with("primitive xb"));
}

#[test]
fn literal_quotes_in_arguments_are_removed() {
    let fixture = Fixture::new("quotes");
    for words in [
        &["configure", "property", "$id=\"cib-bootstrap-options\"", "batch-limit=5"][..],
        &["configure", "primitive", "a", "ocf:test:Counted", "params", "password=\"x y\""],
        &["configure", "primitive", "b", "ocf:test:Counted", "params", "password={\"a\":\"b\"}"],
    ] {
        let (status, _, errors) = fixture.crm(words, "");
        assert_eq!(status, 0, "{words:?}: {errors}");
    }
    let (_, saved, _) = fixture.crm(&["configure", "save", "-"], "");
    for part in ["\tbatch-limit=5", "password=\"x y\"", r#"password="{\"a\":\"b\"}""#] {
        assert!(saved.contains(part), "{part}: {saved}");
    }
}

#[test]
fn ansible_role_steps_can_be_repeated() {
    let fixture = Fixture::new("role");
    for _ in 0..2 {
        assert_eq!(fixture.crm(&["configure", "cib", "new", "staged", "--force"], "").0, 0);
        fixture.crm(&["-F", "configure", "primitive", "sw", "stonith:fence_x"], "");
        if fixture.crm(&["configure", "show", "fencing_topology"], "").0 == 0 {
            assert_eq!(fixture.configure("delete fencing_topology").0, 0);
        }
        let (status, _, errors) =
            fixture.crm(&["-F", "configure", "fencing_topology", "n1:", "sw"], "");
        assert_eq!(status, 0, "{errors}");
    }
}

#[test]
fn fencing_levels_are_lengthened_changed_and_deleted() {
    let fixture = Fixture::new("topology");
    let lines = "primitive sw stonith:fence_x\nprimitive ups stonith:fence_x\n\
                 fencing_topology n1: sw\n";
    assert_eq!(fixture.crm(&["-F", "configure"], lines).0, 0);
    for line in ["n1: sw n2: sw", "n2: ups n1: sw n2: sw,ups ups", "n1: ups", "n1: sw ups n2: sw"] {
        let (status, errors) = fixture.configure(&format!("fencing_topology {line}"));
        assert_eq!(status, 0, "{line}: {errors}");
    }
    for method in ["update", "replace"] {
        let text = fixture.show(&[]).replace("n1: sw ups", "n1: ups sw sw,ups");
        std::fs::write(fixture.0.join("f.crm"), text).unwrap();
        let (status, _, errors) = fixture.crm(&["-F", "configure", "load", method, "f.crm"], "");
        assert_eq!(status, 0, "{errors}");
        assert!(fixture.show(&["fencing_topology"]).contains("n1: ups sw sw,ups"));
    }
    let (status, errors) = fixture.configure("fencing_topology n1: sw nosuch: gone");
    assert_eq!(status, 0, "{errors}");
    assert!(errors.contains("fencing_topology: target nosuch not a node"), "{errors}");
    assert!(errors.contains("fencing_topology: resource gone does not exist"), "{errors}");
    assert_eq!(fixture.configure("delete fencing_topology").0, 0);
    for absent in ["fencing_topology", "rsc_defaults", "op_defaults"] {
        let (status, errors) = fixture.configure(&format!("show {absent}"));
        assert!(status == 1 && errors.contains("does not exist"), "{absent}: {errors}");
    }
    assert!(fixture.configure("delete fencing_topology").1.contains("does not exist"));
}

#[test]
fn a_resource_has_the_name_of_a_node() {
    let fixture = Fixture::new("far");
    let entry = "xml <node id=\"far\" uname=\"far\" type=\"remote\"/>\n";
    assert_eq!(fixture.crm(&["configure"], entry).0, 0);
    let (status, _, errors) =
        fixture.crm(&["-F", "configure", "primitive", "far", "ocf:pacemaker:remote"], "");
    assert_eq!(status, 0, "{errors}");
    assert_eq!(fixture.configure("primitive n1 ocf:test:Counted").0, 0);
    assert_eq!(fixture.configure("delete far").0, 0);
    assert!(fixture.show(&[]).contains("node far:remote"));
}

#[test]
fn invalid_scores_intervals_and_options_are_reported() {
    let fixture = Fixture::new("numbers");
    assert_eq!(fixture.configure("primitive a ocf:test:Counted").0, 0);
    for (line, named) in [
        ("location l a 10.5: n1", "Invalid score `10.5`"),
        ("location l a rule 1x: #uname eq n1", "Invalid score `1x`"),
        ("colocation c 1.5: a a", "Invalid score `1.5`"),
    ] {
        let (status, errors) = fixture.configure(line);
        assert!(status == 1 && errors.contains(named), "{errors}");
    }
    let words =
        ["configure", "primitive", "b", "ocf:test:Counted", "op", "monitor", "interval=10 s"];
    let (status, _, errors) = fixture.crm(&words, "");
    assert_eq!(status, 0, "{errors}");
    for interval in ["1d", "1h30m"] {
        let line = format!("primitive i{interval} ocf:test:Counted op monitor interval={interval}");
        let (status, errors) = fixture.configure(&line);
        assert!(status == 1 && errors.contains(&format!("'{interval}'")), "{errors}");
    }
    // Invalid values of cluster options are reported even without resources.
    let empty = Fixture::new("numbers-empty");
    for value in ["no-quorum-policy=stopp", "maintenance-mode=yess"] {
        let (status, errors) = empty.configure(&format!("property {value}"));
        let word = value.split_once('=').unwrap().1;
        assert!(status == 1 && errors.contains(word), "{errors}");
    }
}

#[test]
fn missing_or_empty_cib_file_is_not_a_connection_error() {
    let fixture = Fixture::new("files");
    std::fs::write(fixture.0.join("cib.xml"), "").unwrap();
    let (status, errors) = fixture.configure("show");
    assert!(status == 1 && errors.contains("cib.xml") && !errors.contains("connect"), "{errors}");
}

#[test]
fn invalid_dates_xpaths_and_meta_values_are_rejected() {
    let fixture = Fixture::new("invalid-values");
    assert_eq!(fixture.configure("primitive a ocf:test:Counted").0, 0);
    let before = fixture.show(&[]);
    for (line, value) in [
        ("location l a rule 5: date spec weekdays=Wed", "Wed"),
        ("role r deny xpath://a[", "//a["),
        ("primitive b ocf:test:Counted meta is-managed=fasle", "fasle"),
        ("primitive b ocf:test:Counted meta target-role=Unpromoted", "Unpromoted"),
    ] {
        let (status, errors) = fixture.configure(line);
        assert!(status == 1 && errors.contains(value), "{line}: {errors}");
    }
    assert_eq!(fixture.show(&[]), before);
}

#[test]
fn schema_4_can_be_edited() {
    let fixture = Fixture::new("schema-4");
    let cib = super::EMPTY.replace("pacemaker-3.9", "pacemaker-4.0");
    std::fs::write(fixture.0.join("cib.xml"), cib).unwrap();
    assert_eq!(fixture.configure("primitive a ocf:test:Counted op monitor interval=10s").0, 0);
    assert!(fixture.show(&["a"]).starts_with("primitive a "));
}

#[test]
fn missing_read_permission_is_reported() {
    let fixture = Fixture::new("acl-root");
    let text = "primitive a ocf:test:Counted\nproperty enable-acl=true\nacl_target bob r\n\
                role r read xpath://configuration read xpath://status write xpath://constraints\n";
    assert_eq!(load(&fixture, text).0, 0);
    let output = std::process::Command::new(fixture.0.join("crm"))
        .args(["configure", "location", "l", "a", "5:", "n1"])
        .env("CIB_file", fixture.0.join("cib.xml"))
        .env("CIB_user", "bob")
        .output()
        .unwrap();
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(!output.status.success() && errors.contains("`read xpath:/cib`"), "{errors}");
}

#[test]
fn an_option_without_its_value_changes_nothing() {
    let fixture = Fixture::new("missing-values");
    let before = fixture.show(&[]);
    let options = ["-c", "--cib", "--ci", "-H", "-f", "-D", "-X", "-o", "--scriptdir"];
    for option in options {
        for words in [&[option][..], &[option, "-F"], &[option, ""], &["--cib="]] {
            let (status, _, errors) = fixture.crm(words, "configure property batch-limit=9\n");
            assert!(status == 2 && errors.contains("requires"), "{words:?}: {errors}");
        }
    }
    let words = ["--ci=absent", "configure", "property", "batch-limit=9"];
    assert!(fixture.crm(&words, "").2.contains("shadow CIB absent"));
    assert_eq!(fixture.show(&[]), before);
}

#[test]
fn defaults_may_have_names_without_a_value() {
    let fixture = Fixture::new("bare-defaults");
    let text = "rsc_defaults rsc-options: \\\n\trsc-options \\\n\tresource-stickiness=40\n";
    let (status, errors) = load(&fixture, text);
    assert_eq!((status, fixture.show(&["rsc-options"])), (0, text.to_owned()), "{errors}");
    let newest = Fixture::new("bare-defaults-4");
    assert_eq!(newest.configure("schema pacemaker-4.0").0, 0);
    let (status, errors) = load(&newest, text);
    let valid = text.replace("\trsc-options \\\n", "");
    assert_eq!((status, newest.show(&["rsc-options"])), (0, valid), "{errors}");
    // On the command line, this is more likely a space instead of `=`.
    let (status, errors) = fixture.configure("property batch-limit=1 stonith-enabled true");
    assert!(status == 1 && errors.contains("Expected a value: stonith-enabled="), "{errors}");
}

#[test]
fn usual_definitions_cause_no_warning() {
    let fixture = Fixture::new("no-warnings");
    let text = "primitive a ocf:test:Counted\nprimitive b ocf:test:Counted meta provides=unfencing\n\
                group g a\norder o Mandatory: a b\nlocation l a 100: n1\n\
                role ops read nodeutil:n1 write nodeutil\n";
    assert_eq!(load(&fixture, text), (0, String::new()));
    assert_eq!(fixture.show(&["ops"]), "role ops \\\n\tread nodeutil:n1 \\\n\twrite nodeutil\n");
    let cib = xml::parse(&std::fs::read_to_string(fixture.0.join("cib.xml")).unwrap()).unwrap();
    let xpath = cib.descendants().find_map(|element| element.get("xpath"));
    assert_eq!(xpath, Some("//nodes/node[@uname='n1']/utilization"));
    assert!(fixture.configure("colocation c inf: b a").1.contains("a is grouped"));
}

#[test]
fn selectors_work_in_show_save_and_filter() {
    let fixture = Fixture::new("selectors");
    assert_eq!(load(&fixture, "primitive a ocf:test:Counted\nprimitive b ocf:test:Counted\n").0, 0);
    let both =
        "node 1: n1\nnode 2: n2\nprimitive a ocf:test:Counted\nprimitive b ocf:test:Counted\n";
    assert_eq!(fixture.show(&["type:node", "or", "type:primitive"]), both);
    assert_eq!(fixture.crm(&["configure", "save", "type:node", "or", "?", "-"], "").1, both);
    // An empty selection must not be taken for the whole configuration.
    let before = fixture.show(&[]);
    assert_eq!(fixture.configure("filter true type:group").0, 1);
    assert_eq!(fixture.show(&[]), before);
}

#[test]
fn an_unmanaged_resource_is_not_restarted() {
    let fixture = Fixture::new("restart-unmanaged");
    let text = "primitive a ocf:test:Counted meta is-managed=false\nprimitive b ocf:test:Counted\n\
                primitive c ocf:test:Counted\nclone cl c meta maintenance=true\n";
    assert_eq!(load(&fixture, text).0, 0);
    let before = fixture.show(&[]);
    for ids in [&["a"][..], &["b", "a"], &["cl"], &["c"]] {
        let (status, _, errors) = fixture.crm(&[&["resource", "restart"], ids].concat(), "");
        assert!(status == 1 && errors.contains("cannot be restarted"), "{ids:?}: {errors}");
    }
    assert_eq!(fixture.show(&[]), before);
    assert_eq!(fixture.crm(&["resource", "restart", "b"], "").0, 0);
}
