//! Tests shadow CIBs and the crm shell's small levels (command groups), such as `cibstatus`,
//! `maintenance` and `template`.

use std::os::unix::fs::FileExt;

use super::Fixture;

fn lines(fixture: &Fixture, lines: &str) -> (i32, String, String) {
    fixture.crm(&["-f", "-"], lines)
}

#[test]
fn shadow_cib_is_changed_and_committed() {
    let fixture = Fixture::new("copy");
    assert_eq!(fixture.configure("primitive a ocf:test:Counted").0, 0);
    let (status, output, errors) = lines(
        &fixture,
        "cib new try\nconfigure property batch-limit=7\ncib diff\ncib use live\nconfigure show\n",
    );
    assert_eq!(status, 0, "{errors}");
    assert!(output.contains("name=\"batch-limit\" value=\"7\""), "{output}");
    assert!(!fixture.show(&[]).contains("batch-limit"), "only the copy has it");
    assert_eq!(fixture.crm(&["cib", "list"], "").1, "try\n");
    // The selection of a shadow CIB ends with the shell, so the next run needs `-c`.
    assert!(fixture.crm(&["-c", "try", "configure", "show"], "").1.contains("batch-limit=7"));
    let (status, _, errors) = fixture.crm(&["cib", "commit", "try"], "");
    assert!(status == 0 && errors.contains("committed 'try' shadow CIB to the cluster"));
    assert!(fixture.show(&[]).contains("batch-limit=7"));
    for (line, why) in [
        ("cib new try", "exists already"),
        ("cib new live", "Shadow name 'live' is not allowed"),
        ("cib new ../x", "not a valid shadow CIB name"),
        ("cib use nosuch", "nosuch: no such shadow CIB"),
        ("cib commit", "There is nothing to commit"),
        ("cib import 99999999", "no 99999999 pe input file"),
        ("cib import nosuch.bz2", "nosuch.bz2: no such file"),
    ] {
        let (status, _, errors) = fixture.crm(&line.split(' ').collect::<Vec<_>>(), "");
        assert!(status == 1 && errors.contains(why), "{line}: {errors}");
    }
    assert_eq!(fixture.crm(&["cib", "delete", "try"], "").0, 0);
    assert_eq!(fixture.crm(&["cib", "list"], "").1, "");
}

#[test]
fn pending_changes_move_to_the_shadow_cib() {
    let fixture = Fixture::new("pending");
    assert_eq!(fixture.configure("primitive shop ocf:test:Counted").0, 0);
    let in_copy = |name: &str| fixture.crm(&["-c", name, "configure", "show"], "").1;
    let text = "delete shop\ncib new try\nprimitive shop2 ocf:test:Counted\ncommit\n";
    let (status, _, errors) = fixture.crm(&["configure"], text);
    assert_eq!(status, 0, "{errors}");
    let live = fixture.show(&[]);
    assert!(live.contains("primitive shop ") && !live.contains("shop2"), "{live}");
    let copy = in_copy("try");
    assert!(copy.contains("primitive shop2") && !copy.contains("primitive shop "), "{copy}");
    // An existing shadow CIB keeps its own changes.
    let text = "property batch-limit=8\ncib use try\nproperty cluster-delay=70s\n";
    assert_eq!(fixture.crm(&["configure"], text).0, 0);
    assert!(!fixture.show(&[]).contains("batch-limit"));
    let copy = in_copy("try");
    for part in ["primitive shop2", "batch-limit=8", "cluster-delay=70s"] {
        assert!(copy.contains(part), "{part}: {copy}");
    }
    // Changes pending on a shadow CIB are committed to that shadow.
    let text = "cib use try\nproperty batch-limit=9\ncib use live\nproperty cluster-delay=80s\n";
    assert_eq!(fixture.crm(&["configure"], text).0, 0);
    let live = fixture.show(&[]);
    assert!(live.contains("cluster-delay=80s") && !live.contains("batch-limit"), "{live}");
    assert!(in_copy("try").contains("batch-limit=9"));
    // Listing shadow CIBs commits nothing.
    let text = "property batch-limit=5\ncib list\nrefresh\n";
    assert_eq!(fixture.crm(&["-F", "configure"], text).0, 0);
    assert!(!fixture.show(&[]).contains("batch-limit"));
}

#[test]
fn cibstatus_simulates_a_status() {
    let fixture = Fixture::new("what-if");
    let text = "primitive a ocf:test:Counted op monitor interval=10s\n";
    assert_eq!(fixture.crm(&["configure"], text).0, 0);
    let (status, output, errors) = lines(
        &fixture,
        "cibstatus\norigin\nnode n1 online\nnode n2 online\nop start a success n2\n\
         op monitor a not_running n2\nquorum true\nshow changed\norigin\nrun\n\
         save after.xml\nload after.xml\norigin\n",
    );
    assert_eq!(status, 0, "{errors}");
    for part in [
        "live\n",
        "n2:a:monitor rc=7,op-status=0\nquorum: true\n",
        "live (modified)\n",
        "  * Recover    a ",
        "after.xml\n",
    ] {
        assert!(output.contains(part), "{part}\n{output}");
    }
    let cib = std::fs::read_to_string(fixture.0.join("cib.xml")).unwrap();
    assert!(!cib.contains("node_state"), "the simulated status must not reach the CIB");
    // `ptest` combines the edited configuration with the simulated status.
    let text = "cibstatus node n1 online\nconfigure\nprimitive b ocf:test:Counted\nptest\n";
    let output = lines(&fixture, text).1;
    assert!(output.contains("Start      b"), "{output}");
    for line in ["cibstatus node nosuch online", "cibstatus op monitor a", "cibstatus quorum so"] {
        assert_eq!(fixture.crm(&line.split(' ').collect::<Vec<_>>(), "").0, 1, "{line}");
    }
}

#[test]
fn manual_actions_require_maintenance_mode() {
    let fixture = Fixture::new("by-hand");
    assert_eq!(fixture.configure("primitive a ocf:test:Counted").0, 0);
    let crm = |line: &str| fixture.crm(&line.split(' ').collect::<Vec<_>>(), "");
    let (status, _, errors) = crm("maintenance action a monitor");
    assert!(status == 1 && errors.contains("Not in maintenance mode."), "{errors}");
    assert_eq!(crm("maintenance on").0, 0);
    assert_eq!(crm("maintenance action a monitor").0, 0);
    let (status, _, errors) = crm("maintenance action a dance");
    assert!(status == 1 && errors.contains("action 'dance' not supported"), "{errors}");
    assert_eq!(crm("configure validate-all a").0, 0);
    assert_eq!(crm("ra validate ocf:test:Counted password=x").0, 0);
    let (status, _, errors) = crm("configure rsctest a");
    assert!(status == 1 && errors.contains("of a running cluster"), "{errors}");
}

#[test]
fn tracing_is_switched_on_and_off() {
    let fixture = Fixture::new("trace");
    assert_eq!(fixture.configure("primitive a ocf:test:Counted").0, 0);
    let before = fixture.show(&[]);
    let (status, _, errors) = fixture.crm(&["resource", "trace", "a", "start", "/tmp/x"], "");
    assert!(status == 0 && errors.contains("Trace for a:start is written to /tmp/x/Counted"));
    let shown = fixture.show(&["a"]);
    assert!(shown.contains("op_params trace_ra=1 trace_dir=\"/tmp/x\""), "{shown}");
    assert_eq!(fixture.crm(&["resource", "untrace", "a"], "").0, 0);
    assert_eq!(fixture.show(&[]), before);
}

#[test]
fn sublevels_work_inside_configure() {
    let fixture = Fixture::new("within");
    let text = "configure\nprimitive a ocf:test:Counted\nra classes\ncib\nlist\nup\n\
                assist weak-bond a b\nprimitive b ocf:test:Counted\nresource locate a\n\
                cd ../resource\nlocate b\ncd /configure\nshow b\n";
    let (_, output, errors) = lines(&fixture, text);
    assert!(errors.contains("assist.weak-bond: Object not found: b"), "{errors}");
    assert!(
        output.contains("ocf / test") && output.contains("primitive b ocf:test:Counted"),
        "{output}"
    );
}

#[test]
fn graph_and_preferences_are_written() {
    let fixture = Fixture::new("small");
    let text = "primitive a ocf:test:Counted\nprimitive b ocf:test:Counted\ngroup g a b\n";
    assert_eq!(fixture.crm(&["configure"], text).0, 0);
    let (status, drawn, _) = fixture.crm(&["configure", "graph"], "");
    assert!(status == 0 && drawn.contains("\"a\" -> \"b\";"), "{drawn}");
    assert_eq!(fixture.crm(&["options", "wait", "no"], "").0, 0);
    assert_eq!(fixture.crm(&["options", "show"], "").1, "core.wait = no\n");
    let file = std::fs::read_to_string(fixture.0.join(".config/crm/crm.conf")).unwrap();
    assert_eq!(file, "[core]\nwait = no\n");
    assert_eq!(fixture.crm(&["options", "reset"], "").0, 0);
    assert_eq!(fixture.crm(&["options", "show"], "").1, "");
    let (status, _, errors) = fixture.crm(&["site", "ticket", "lend", "t"], "");
    assert!(status == 1 && errors.contains("Expected one of grant|revoke"), "{errors}");
}

#[test]
fn a_form_becomes_a_configuration() {
    let fixture = Fixture::new("form");
    let crm = |line: &str| fixture.crm(&line.split(' ').collect::<Vec<_>>(), "");
    let (status, _, errors) = crm("configure template new web apache");
    assert!(status == 0 && errors.contains("pulling in template virtual-ip"), "{errors}");
    let (status, _, errors) = crm("configure template show web");
    assert!(status == 1 && errors.contains("required parameter ip not set"), "{errors}");
    assert_eq!(crm("configure template new addr virtual-ip params ip=10.0.0.5").0, 0);
    assert!(crm("configure template list").1.contains("\nConfigurations:\naddr  web\n"));
    // The agent is not installed in the fixture, so `-F` is needed.
    let (status, _, errors) = crm("-F configure template apply addr");
    assert_eq!(status, 0, "{errors}");
    assert!(fixture.show(&[]).contains("ip=10.0.0.5"));
    assert_eq!(crm("configure template delete web").0, 0);
    assert_eq!(crm("configure template load web").0, 1);
}

#[test]
fn property_queries_and_partial_delete() {
    let fixture = Fixture::new("scripts");
    let crm = |line: &str| fixture.crm(&line.split(' ').collect::<Vec<_>>(), "");
    for (line, status, output) in [
        ("configure get_property stonith-enabled", 0, "false\n"),
        ("configure get_property batch-limit no-quorum-policy", 0, "0\nstop\n"),
        ("configure get_property -t maintenance-mode", 0, "false\n"),
        ("configure get_property --true symmetric-cluster", 0, "true\n"),
        ("configure get_property nosuch", 1, ""),
    ] {
        let (ended, from_shell, errors) = crm(line);
        assert_eq!((ended, from_shell.as_str()), (status, output), "{line}: {errors}");
    }
    assert!(crm("configure get_property").1.contains("no-quorum-policy"));
    assert!(crm("ra info pengine").1.contains("no-quorum-policy (select, [stop])"));
    assert!(crm("ra info stonithd").1.contains("pcmk_host_map (string)"));
    assert_eq!(fixture.configure("primitive a ocf:test:Counted").0, 0);
    let (status, _, errors) = crm("configure delete nosuch a");
    assert!(status == 1 && errors.contains("object nosuch does not exist"), "{errors}");
    assert!(!fixture.show(&[]).contains("primitive"));
}

#[test]
fn node_show_escapes_line_breaks() {
    let fixture = Fixture::new("line-break");
    assert_eq!(fixture.crm(&["node", "attribute", "n1", "set", "note", "x\ny"], "").0, 0);
    assert!(fixture.crm(&["node", "show", "n1"], "").1.contains("note=x\\ny"));
}

#[test]
fn all_levels_use_the_selected_shadow_cib() {
    let fixture = Fixture::new("shadow-levels");
    assert_eq!(fixture.configure("primitive a ocf:test:Counted").0, 0);
    let live = fixture.show(&[]);
    let text = "cib new try\nmaintenance on\nnode standby n1\nresource ban a n2\nresource stop a\n";
    assert_eq!(lines(&fixture, text).0, 0);
    let shadow = || fixture.crm(&["-c", "try", "configure", "show"], "").1;
    let changed = shadow();
    for part in ["maintenance-mode=true", "standby=on", "cli-ban-a", "target-role=Stopped"] {
        assert!(changed.contains(part), "{part}: {changed}");
    }
    // A dry run changes neither CIB.
    let dry_run = ["--plan", "--cib=try", "configure", "property", "batch-limit=3"];
    assert!(fixture.crm(&dry_run, "").1.contains("batch-limit"));
    assert_eq!((fixture.show(&[]), shadow()), (live, changed));
}

#[test]
fn history_log_warns_if_a_log_is_truncated() {
    let fixture = Fixture::new("large-log");
    let node = fixture.0.join("report/n1");
    std::fs::create_dir_all(node.join("pengine")).unwrap();
    // A sparse file that exceeds the limit of 256 MiB.
    let path = node.join("pacemaker.log");
    let line = b"\nJan 01 00:00:00.000 n1 pacemakerd [1] (main) notice: last line\n";
    std::fs::File::create(&path).unwrap().write_all_at(line, 257 << 20).unwrap();
    let (status, output, errors) = fixture.crm(&["-H", "report", "history", "log"], "");
    std::fs::remove_file(path).unwrap();
    assert!(status == 0 && output.contains("last line"), "{errors}");
    assert!(errors.contains("only its last 256 MiB"), "{errors}");
}

#[test]
fn resource_commands_neither_commit_nor_drop_pending_edits() {
    let fixture = Fixture::new("pending-edits");
    assert_eq!(fixture.configure("primitive a ocf:test:Counted").0, 0);
    let text =
        "configure\nprimitive b ocf:test:Counted\nresource stop a\nresource trace a\nrefresh\n";
    assert_eq!(lines(&fixture, text).0, 0);
    let shown = fixture.show(&[]);
    assert!(shown.contains("Stopped") && shown.contains("trace_ra"), "{shown}");
    assert!(!shown.contains("primitive b"), "{shown}");
    let text = "configure\nprimitive b ocf:test:Counted\nresource stop nosuch\nresource stop b\n\
                resource start a\ndelete a\ncommit\n";
    let errors = lines(&fixture, text).2;
    assert_eq!(errors.matches("ERROR").count(), 1, "{errors}");
    assert!(fixture.show(&["b"]).contains("target-role=Stopped"));
    assert!(!fixture.show(&[]).contains("primitive a"));
}
