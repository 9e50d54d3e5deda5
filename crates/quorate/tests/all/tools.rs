//! Tests the command line tools on small CIB files: options that other programs and newer Pacemaker
//! releases use, error reports, and explanations.

use std::path::{Path, PathBuf};
use std::process::Command;

/// Writes a CIB with one online node and fencing enabled, but no fence device.
fn cib(test: &str, feature_set: &str, resources: &str, history: &str) -> PathBuf {
    let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("tools-{test}.xml"));
    let text = format!(
        "<cib crm_feature_set='{feature_set}' validate-with='pacemaker-3.9' admin_epoch='0' \
         epoch='1' num_updates='0' have-quorum='1'><configuration><crm_config/><nodes>\
         <node id='1' uname='n1'/></nodes><resources>{resources}</resources><constraints/>\
         </configuration><status><node_state id='1' uname='n1' in_ccm='true' crmd='online' \
         join='member' expected='member'><lrm id='1'><lrm_resources>{history}</lrm_resources>\
         </lrm></node_state></status></cib>"
    );
    std::fs::write(&path, text).unwrap();
    path
}

/// Returns the exit status and both outputs. `FILE` in the line is replaced by the CIB's path.
fn run(cib: &Path, line: &str) -> (i32, String) {
    let words =
        line.split_whitespace().map(|word| if word == "FILE" { cib } else { word.as_ref() });
    let mut command = Command::new(env!("CARGO_BIN_EXE_quorate"));
    let output = command.args(words).env("CIB_file", cib).output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    (output.status.code().unwrap(), text)
}

#[test]
fn options_of_pacemaker_3_are_accepted() {
    let file = cib("options", "3.16.1", "", "");
    for (line, expected) in [
        ("cibadmin -h", "Usage:"),
        ("cibadmin", "<configuration>"),
        ("crm_rule --help-data", "--xml-text"),
        ("crm_ticket --help-deprecated", "--set-name"),
    ] {
        let (status, text) = run(&file, line);
        assert!(status == 0 && text.contains(expected), "{line}: {text}");
    }
    assert_eq!(run(&file, "cibadmin -x FILE").0, 64);
    assert_eq!(run(&file, "crm_verify -q -x FILE"), (78, String::new()));
    assert_eq!(run(&file, "crm_verify -Q -x FILE").0, 78);
}

#[test]
fn advice_names_an_option_that_the_cluster_knows() {
    for (set, option) in [("3.19.0", "stonith"), ("3.20.1", "stonith"), ("3.20.5", "fencing")] {
        let (_, text) = run(&cib("advice", set, "", ""), "crm_verify -V -x FILE");
        assert!(text.contains(&format!("{option}-enabled option")), "{set}: {text}");
    }
}

#[test]
fn booth_sets_several_ticket_attributes_at_once() {
    let file = cib("booth", "3.16.1", "", "");
    let line = "crm_ticket -t T -g --force -S owner --attr-value=-1 -S expires --attr-value=9 \
                -S booth-cfg-name --attr-value=booth";
    assert_eq!(run(&file, line).0, 0);
    for (name, value) in [("owner", "-1"), ("expires", "9"), ("booth-cfg-name", "booth")] {
        assert_eq!(run(&file, &format!("crm_ticket -t T -G {name}")).1.trim(), value);
    }
}

#[test]
fn a_bundle_without_add_host_gets_no_host_options() {
    let bundle = "<bundle id='b'><podman image='i'/>\
                  <network ip-range-start='192.0.2.1' add-host='false'/></bundle>";
    let (_, graph) =
        run(&cib("bundle", "3.16.1", bundle, ""), "crm_simulate -x FILE -G /dev/stdout");
    assert!(graph.contains("run_opts"), "{graph}");
    assert!(!graph.contains("--hosts-entry") && !graph.contains("--add-host"), "{graph}");
}

#[test]
fn explain_names_a_failure_once() {
    let agent = "id='db' class='ocf' provider='pacemaker' type='Dummy'";
    let entries = ["db_last_0", "db_last_failure_0"].map(|id| {
        format!(
            "<lrm_rsc_op id='{id}' operation_key='db_start_0' operation='start' call-id='2' \
             rc-code='5' op-status='0' interval='0' exit-reason='no binary' \
             transition-key='1:1:0:00000000-0000-0000-0000-000000000000'/>"
        )
    });
    let history = format!("<lrm_resource {agent}>{}</lrm_resource>", entries.concat());
    let file = cib("failure", "3.16.1", &format!("<primitive {agent}/>"), &history);
    let (_, text) = run(&file, "explain db");
    let (_, scores) = text.split_once("Nodes:").unwrap();
    assert_eq!(scores.matches("no binary").count(), 1, "{text}");
}

#[test]
fn an_empty_cib_file_is_reported() {
    let file = cib("empty", "3.16.1", "", "");
    std::fs::write(&file, "").unwrap();
    assert!(run(&file, "crm_mon -1").1.contains("is empty"));
}

#[test]
fn a_full_disk_is_an_error() {
    let file = cib("full-disk", "3.16.1", "", "");
    for (line, status) in [
        ("cibadmin -Q", 74),
        ("crm_mon -1", 74),
        ("crm configure show", 1),
        ("corosync-cmapctl -h", 1),
    ] {
        let mut command = Command::new(env!("CARGO_BIN_EXE_quorate"));
        command.args(line.split(' ')).env("CIB_file", &file);
        let output = command.stdout(std::fs::File::create("/dev/full").unwrap()).output().unwrap();
        let errors = String::from_utf8(output.stderr).unwrap();
        assert_eq!(output.status.code(), Some(status), "{line}: {errors}");
        assert!(errors.contains("No space left on device"), "{line}: {errors}");
    }
    assert_eq!(run(&file, "crm_mon -1 --output-as=xml --output-to /dev/full").0, 74);
}

#[test]
fn crm_resource_queries_the_file_it_is_given() {
    let primitive = "<primitive id='saved' class='ocf' provider='pacemaker' type='Dummy'/>";
    let saved = cib("xml-file-saved", "3.16.1", primitive, "");
    let line = format!("crm_resource --list-raw --xml-file {}", saved.display());
    assert_eq!(run(&cib("xml-file", "3.16.1", "", ""), &line), (0, "saved\n".to_owned()));
}

#[test]
fn unfencing_is_not_explained_as_fencing() {
    let device = "<primitive id='f' class='stonith' type='fence_scsi'><meta_attributes id='m'>\
                  <nvpair id='p' name='provides' value='unfencing'/></meta_attributes></primitive>\
                  <primitive id='r' class='ocf' provider='pacemaker' type='Dummy'/>";
    let (_, text) = run(&cib("unfencing", "3.16.1", device, ""), "explain -x FILE stonith-n1-on");
    assert!(text.contains("must be unfenced") && !text.contains("must be fenced"), "{text}");
}

#[test]
fn crm_changes_nothing_if_plan_is_not_the_first_option() {
    let web = "<primitive id='web' class='ocf' provider='pacemaker' type='Dummy'/>";
    let file = cib("late-plan", "3.16.1", web, "");
    let before = std::fs::read(&file).unwrap();
    for line in ["crm -F --plan resource stop web", "crm -F configure delete web --plan"] {
        let (status, text) = run(&file, line);
        assert!(status == 2 && text.contains("--plan must be the first option"), "{text}");
        assert_eq!(std::fs::read(&file).unwrap(), before);
    }
    assert_eq!(run(&file, "crm resource param web set fake --plan").0, 0);
}

#[test]
fn crm_names_the_cause_of_a_failure() {
    let file = cib("causes", "3.16.1", "", "");
    for (line, expected_status, cause) in [
        ("crm --colour configure show", 0, "ignoring the unknown option --colour"),
        ("crm -f", 2, "-f requires a file name"),
        ("crm -c absent configure show", 1, "cannot read the shadow CIB absent"),
    ] {
        let (status, text) = run(&file, line);
        assert!(status == expected_status && text.contains(cause), "{line}: {status} {text}");
    }
}

#[test]
fn crm_help_explains_each_option() {
    let file = cib("option-help", "3.16.1", "", "");
    for (line, option) in [
        ("crm help report", "-Z, --overwrite"),
        ("crm help cluster init", "-S, --enable-sbd"),
        ("crm cluster crash_test --help", "    --fence-node=NODE"),
    ] {
        let (_, text) = run(&file, line);
        let explanation = text.lines().find_map(|line| line.split_once(option));
        assert!(explanation.is_some_and(|(_, rest)| rest.trim().len() > 10), "{line}: {text}");
    }
}

#[test]
fn crmadmin_accepts_an_iso_8601_timeout() {
    let file = cib("iso-timeout", "3.16.1", "", "");
    assert_eq!(run(&file, "crmadmin -t PT5S -N"), (0, "cluster node: n1 (1)\n".to_owned()));
    assert_eq!(run(&file, "crmadmin -t Pause -N").0, 64);
}

#[test]
fn benchmark_tools_name_an_invalid_value() {
    let file = cib("invalid-value", "3.16.1", "", "");
    for line in ["cpg-load -d soon", "ipc-storm -d soon cmap", "bare-ring -d soon"] {
        let (status, text) = run(&file, line);
        assert!(status == 64 && text.contains("invalid value `soon` for -d"), "{line}: {text}");
    }
}

#[test]
fn agents_reject_parameters_that_they_cannot_use() {
    let ocf = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../share/usr/lib/ocf");
    let validate = |agent: &str, name: &str, value: &str| {
        let mut command = Command::new(ocf.join("resource.d/pacemaker").join(agent));
        command.arg("validate-all").env("OCF_ROOT", &ocf).env("OCF_RESKEY_host_list", "a");
        command.env(format!("OCF_RESKEY_{name}"), value).output().unwrap().status.code()
    };
    assert_eq!(validate("ping", "attempts", "1"), Some(0));
    assert_eq!(validate("ping", "attempts", "0"), Some(6));
    for size in ["", "2", "20G"] {
        assert_eq!(validate("SysInfo", "min_disk_free", size), Some(0), "{size}");
    }
    for size in ["1.5G", "G", "1GG"] {
        assert_eq!(validate("SysInfo", "min_disk_free", size), Some(6), "{size}");
    }
}

#[test]
fn cibadmin_says_why_an_xpath_is_invalid() {
    let file = cib("invalid-xpath", "3.16.1", "", "");
    let (status, text) = run(&file, &format!("cibadmin -Q --xpath //a{}", "|//a".repeat(1100)));
    assert!(status == 105 && text.contains("operators"), "{text}");
}

const DUMMY: &str = "<primitive id='d' class='ocf' provider='pacemaker' type='Dummy'/>";

/// The expected lines are those of Pacemaker 2.1.5, without the flags of its scheduler's state.
#[test]
fn options_that_pacemaker_hides_are_accepted() {
    let (file, other) = (cib("hidden", "3.16.1", DUMMY, ""), cib("hidden-other", "3.16.1", "", ""));
    for (line, expected) in [
        (
            "crm_resource -c",
            "Resource: primitive d d NA pacemaker ocf Dummy NA 1 34 0x0000000000000022\n",
        ),
        ("crm_resource -r d -G type", "Dummy\n"),
        ("crm_resource -r d -G description", ""),
        ("crm_resource -r d -t primitive --set-property description -v web", ""),
        ("crm_resource -r d --get-property description", "web\n"),
    ] {
        assert_eq!(run(&file, line), (0, expected.to_owned()), "{line}");
    }
    // `-x` overrides `CIB_file`.
    let with_file = |line: &str| run(&other, &format!("{line} -x {}", file.display()));
    assert!(with_file("crm_mon").1.contains("1 resource instance configured"));
    assert_eq!(with_file("crm_ticket -t T -g --force").0, 0);
    assert_eq!(with_file("crm_ticket --plan -t T -r --force").0, 64);
    assert_eq!(run(&file, "crm_ticket -t T -G granted").1.trim(), "true");
    assert!(!std::fs::read_to_string(&other).unwrap().contains("ticket"));
}

/// The expected results are those of Pacemaker 2.1.5.
#[test]
fn reasons_templates_and_missing_tickets_give_pacemakers_results() {
    let file = cib("as-pacemaker", "3.16.1", "", "");
    std::fs::write(&file, include_str!("../debian/cluster.xml")).unwrap();
    for (line, status, expected) in [
        ("crm_resource -r ping -Y -N alpha --output-as=xml", 0, r#"<reason running_on="alpha">"#),
        ("crm_resource -r fs -Y -N alpha --output-as=xml", 0, "<reason>"),
        ("crm_resource -r made -G type", 0, "Dummy"),
        ("crm_resource -r box-0 -G type", 0, "remote"),
        ("crm_ticket -t nope -C", 105, "No such ticket"),
    ] {
        let result = run(&file, line);
        assert!(result.0 == status && result.1.contains(expected), "{line}: {result:?}");
    }
    assert_eq!(run(&file, "crm_ticket -t nope -C -f"), (0, String::new()));
}

/// The expected nodes are those that Pacemaker 3.0.3 selects.
#[test]
fn an_agents_environment_selects_the_node() {
    let file = cib("agent-node", "3.16.1", "", "");
    let text = std::fs::read_to_string(&file).unwrap();
    let text = text.replace("</nodes>", "<node id='2' uname='guest'/></nodes>");
    for (target, line, node) in [
        ("", "crm_attribute -l forever -n a -v 1", "guest"),
        ("", "crm_attribute -N localhost -n a -v 1", "guest"),
        ("host", "crm_attribute -l forever -n a -v 1", "n1"),
        ("HOST", "crm_attribute -N auto -n a -v 1", "n1"),
        ("host", "crm_attribute -N guest -n a -v 1", "guest"),
        ("host", "crm_master -r db -l forever -v 1", "n1"),
        ("host", "crm_standby -v on", "guest"),
    ] {
        std::fs::write(&file, &text).unwrap();
        let status = Command::new(env!("CARGO_BIN_EXE_quorate"))
            .args(line.split(' '))
            .env("CIB_file", &file)
            .env("OCF_RESKEY_CRM_meta_on_node", "guest")
            .env("OCF_RESKEY_CRM_meta_physical_host", "n1")
            .env("OCF_RESKEY_CRM_meta_container_attribute_target", target)
            .status();
        assert!(status.unwrap().success(), "{line}");
        let cib = xml::parse(&std::fs::read_to_string(&file).unwrap()).unwrap();
        let changed = cib.descendants().find(|it| it.name() == "node" && !it.is_leaf());
        assert_eq!(changed.and_then(|it| it.get("uname")), Some(node), "{target} {line}");
    }
}

#[test]
fn invalid_choices_fail_the_verification() {
    let meta = |name: &str, value: &str| {
        format!(
            "<meta_attributes id='m'><nvpair id='p' name='{name}' value='{value}'/></meta_attributes>"
        )
    };
    let in_monitor = |meta: String| {
        format!("<operations><op id='o' name='monitor' interval='9s'>{meta}</op></operations>")
    };
    for (inside, status, named) in [
        (meta("multiple-active", "stop_al"), 78, "'stop_al'"),
        (meta("multiple-active", "stop_only"), 0, ""),
        (in_monitor(meta("on-fail", "fnce")), 78, "'fnce'"),
        (in_monitor(meta("enabled", "nope")), 78, "'nope'"),
        (in_monitor(meta("on-fail", "Block")), 0, ""),
    ] {
        let resources =
            format!("<primitive id='f' class='stonith' type='fence_x'>{inside}</primitive>");
        let found = run(&cib("choices", "3.16.1", &resources, ""), "crm_verify -VV -x FILE");
        assert!(found.0 == status && found.1.contains(named), "{inside}: {found:?}");
    }
}

#[test]
fn the_status_file_says_when_the_cluster_is_gone() {
    for format in ["text", "html", "xml"] {
        let file = cib("gone", "3.16.1", DUMMY, "");
        let page = file.with_extension("page");
        std::fs::write(&page, "the last status").unwrap();
        let aside = file.with_extension("aside");
        std::fs::rename(&file, &aside).unwrap();
        let mut monitor = Command::new(env!("CARGO_BIN_EXE_quorate"))
            .args(["crm_mon", "-i", "100ms", "-E", "true", "--output-as", format, "--output-to"])
            .arg(&page)
            .env("CIB_file", &file)
            .spawn()
            .unwrap();
        let shows = |text: &str| {
            needs::eventually(|| std::fs::read_to_string(&page).unwrap().contains(text))
        };
        let showed_loss = shows("Not connected to the cluster");
        std::fs::rename(&aside, &file).unwrap();
        let showed_node = shows("n1");
        monitor.kill().unwrap();
        monitor.wait().unwrap();
        assert!(showed_node && showed_loss, "{format}");
    }
}

#[test]
fn a_plan_for_a_file_needs_no_folder_of_the_cluster() {
    let root = tempfile::tempdir().unwrap();
    let output = Command::new(env!("CARGO_BIN_EXE_quorate"))
        .args(["crm_attribute", "--plan", "-n", "batch-limit", "-v", "3"])
        .env("CIB_file", cib("plan-folder", "3.16.1", "", ""))
        .envs(["QUORATE_ROOT", "HOME", "TMPDIR"].map(|name| (name, root.path())))
        .output()
        .unwrap();
    assert!(String::from_utf8_lossy(&output.stdout).contains("batch-limit"), "{output:?}");
    assert_eq!(std::fs::read_dir(&root).unwrap().count(), 0);
}
