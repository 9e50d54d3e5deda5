//! End-to-end tests of the crm shell on a CIB file, with commands from arguments, pipes and files.

mod fencing;
mod geo;
mod guides;
mod kinds;
mod levels;
mod references;
mod scripts;
mod terminal;

use std::io::Write;
use std::os::unix::fs::symlink;
use std::path::PathBuf;
use std::process::{Command, Stdio};

/// A temporary directory with a CIB file, a test agent and a link to the shell.
struct Fixture(PathBuf);

const EMPTY: &str = r#"<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0" have-quorum="1">
  <configuration>
    <crm_config><cluster_property_set id="cib-bootstrap-options"><nvpair id="odd" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
    <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
    <resources/>
    <constraints/>
  </configuration>
  <status/>
</cib>
"#;

impl Fixture {
    fn new(name: &str) -> Fixture {
        let dir = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join("crm").join(name);
        if dir.exists() {
            std::fs::remove_dir_all(&dir).unwrap();
        }
        let agents = dir.join("agents/test");
        std::fs::create_dir_all(&agents).unwrap();
        // An agent that records each call.
        let agent = agents.join("Counted");
        let text = format!(
            "#!/bin/sh\necho x >>{}\ncat <<END\n<resource-agent name='Counted'><version>1</version>\
             <shortdesc>s</shortdesc><longdesc>l</longdesc><parameters><parameter name='password'>\
             <shortdesc>p</shortdesc><longdesc>l</longdesc><content type='string'/></parameter>\
             </parameters><actions><action name='monitor' timeout='5s' interval='10s'/></actions>\
             </resource-agent>\nEND\n",
            dir.join("asked").display()
        );
        std::fs::write(&agent, text).unwrap();
        let mode = std::os::unix::fs::PermissionsExt::from_mode(0o755);
        std::fs::set_permissions(&agent, mode).unwrap();
        symlink(env!("CARGO_BIN_EXE_quorate"), dir.join("crm")).unwrap();
        std::fs::write(dir.join("cib.xml"), EMPTY).unwrap();
        Fixture(dir)
    }

    /// Runs `crm WORDS` with this standard input. Returns the exit status, stdout and stderr.
    fn crm(&self, words: &[&str], input: &str) -> (i32, String, String) {
        let mut child = Command::new(self.0.join("crm"))
            .args(words)
            .env("CIB_file", self.0.join("cib.xml"))
            .env("CIB_shadow_dir", &self.0)
            .env("OCF_RA_PATH", self.0.join("agents"))
            .env("HOME", &self.0)
            .env_remove("XDG_CONFIG_HOME")
            .current_dir(&self.0)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        // The command may exit without reading its input.
        let _ = child.stdin.take().unwrap().write_all(input.as_bytes());
        let output = child.wait_with_output().unwrap();
        let text = |bytes: Vec<u8>| String::from_utf8(bytes).unwrap();
        (output.status.code().unwrap(), text(output.stdout), text(output.stderr))
    }

    /// Runs `crm configure LINE`. Returns the exit status and stderr.
    fn configure(&self, line: &str) -> (i32, String) {
        let mut words = vec!["configure"];
        words.extend(line.split(' '));
        let (status, _, errors) = self.crm(&words, "");
        (status, errors)
    }

    fn show(&self, what: &[&str]) -> String {
        let (status, text, errors) = self.crm(&[&["configure", "show"], what].concat(), "");
        assert_eq!((status, errors.as_str()), (0, ""));
        text
    }
}

#[test]
fn piped_lines_run_in_the_given_level() {
    let fixture = Fixture::new("pipe");
    let lines = "primitive a ocf:test:Counted\nprimitive b ocf:test:Counted\ngroup g a b\n";
    assert_eq!(fixture.crm(&["configure"], lines).0, 0);
    assert!(fixture.show(&[]).contains("group g a b\n"));
    assert_eq!(fixture.crm(&["resource"], "meta g set target-role Stopped\n").0, 0);
    assert!(fixture.show(&["g"]).contains("target-role=Stopped"));
    let (status, _, errors) = fixture.crm(&["resource"], "nosuch\n");
    assert!(status == 1 && errors.contains("resource.nosuch: No such command"), "{errors}");
}

#[test]
fn agent_metadata_is_read_once() {
    let fixture = Fixture::new("once");
    let lines: String = (0..300)
        .map(|n| format!("primitive p{n} ocf:test:Counted op monitor interval=10s\n"))
        .collect();
    std::fs::write(fixture.0.join("many.crm"), lines).unwrap();
    let (status, errors) = fixture.configure("load update many.crm");
    assert_eq!(status, 0, "{errors}");
    assert_eq!(fixture.show(&["type:primitive"]).matches("primitive p").count(), 300);
    let asked = std::fs::read_to_string(fixture.0.join("asked")).unwrap();
    assert_eq!(asked.lines().count(), 1);
}

#[test]
fn files_may_use_forward_references_and_defaults() {
    let fixture = Fixture::new("order");
    let lines = "group g a b\norder o Mandatory: a c d sequential=false require-all=false\n\
                 colocation co inf: c d sequential=false\nprimitive a ocf:test:Counted op monitor timeout=20s\n\
                 primitive b ocf:test:Counted\nprimitive c ocf:test:Counted\nprimitive d ocf:test:Counted\n";
    std::fs::write(fixture.0.join("f.crm"), lines).unwrap();
    let (status, errors) = fixture.configure("load update f.crm");
    assert_eq!(status, 0, "{errors}");
    let text = fixture.show(&[]);
    assert!(text.contains("colocation co inf: ( c d )"), "{text}");
    assert!(text.contains("op monitor timeout=20s interval=0"), "{text}");
}

#[test]
fn file_encodings_and_line_endings_are_accepted() {
    let text = "primitive caf\u{e9} ocf:test:Counted\r\nprimitive b ocf:test:Counted\r\ngroup g caf\u{e9} b";
    let wide: Vec<u8> =
        "\u{feff}".encode_utf16().chain(text.encode_utf16()).flat_map(u16::to_le_bytes).collect();
    let latin: Vec<u8> = text.chars().map(|c| c as u8).collect();
    for (name, bytes) in [
        ("windows line ends, no last one", text.as_bytes().to_vec()),
        ("a byte-order mark", [b"\xef\xbb\xbf", text.as_bytes()].concat()),
        ("UTF-16", wide),
    ] {
        let fixture = Fixture::new("encodings");
        std::fs::write(fixture.0.join("file"), bytes).unwrap();
        let (status, errors) = fixture.configure("load update file");
        assert_eq!((status, errors.as_str()), (0, ""), "{name}");
        assert!(fixture.show(&[]).contains("group g caf\u{e9} b"), "{name}");
    }
    let fixture = Fixture::new("latin");
    std::fs::write(fixture.0.join("file"), latin).unwrap();
    let (status, errors) = fixture.configure("load update file");
    let cause = "line 1, column 14: the byte 0xe9";
    assert!(status == 1 && errors.contains(cause), "{errors}");
}

#[test]
fn pipes_and_files_have_lines_in_any_order_and_encoding() {
    let text = "# of both\ngroup g a b\nmonitor a 10s\nclone c x \\\n  meta interleave=true\n\
                primitive a ocf:test:Counted\n\n  # of b\nprimitive b ocf:test:Counted\n\
                group x y\nprimitive y ocf:test:Counted\n";
    let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    for (name, text) in [("plain", text), ("windows", windows.trim_end())] {
        let fixture = Fixture::new("pipe-order");
        let (status, _, errors) = fixture.crm(&["configure"], text);
        assert_eq!((status, errors.as_str()), (0, ""), "{name}");
        let shown = fixture.show(&[]);
        for part in ["group g a b\n", "primitive b", "clone c x", "interval=10s"] {
            assert!(shown.contains(part), "{name}: {part}\n{shown}");
        }
        // Only `load` and the editor store comments.
        assert!(!shown.contains('#'), "{name}: {shown}");
        std::fs::write(
            fixture.0.join("file"),
            format!("configure\n{}", text.trim_start_matches('\u{feff}')),
        )
        .unwrap();
        std::fs::write(fixture.0.join("cib.xml"), EMPTY).unwrap();
        assert_eq!(fixture.crm(&["-f", "file"], "").0, 0, "{name}");
        assert_eq!(fixture.show(&[]), shown, "{name}");
    }
    let fixture = Fixture::new("pipe-missing");
    let (status, _, errors) =
        fixture.crm(&["configure"], "group g a\nprimitive b ocf:test:Counted\n");
    assert!(status == 1 && errors.contains("g refers to missing object a"), "{errors}");
    // The valid lines are still applied.
    assert!(fixture.show(&[]).contains("primitive b"));
    assert_eq!(fixture.configure("group g a").0, 1);
}

#[test]
fn passwords_are_saved_but_not_shown() {
    let fixture = Fixture::new("secret");
    assert_eq!(fixture.configure("primitive a ocf:test:Counted params password=x1y2").0, 0);
    let shown = fixture.show(&[]);
    assert!(shown.contains("password=\"******\"") && !shown.contains("x1y2"), "{shown}");
    assert!(!fixture.show(&["xml"]).contains("x1y2"));
    assert_eq!(fixture.configure("save saved.crm").0, 0);
    assert!(
        std::fs::read_to_string(fixture.0.join("saved.crm")).unwrap().contains("password=x1y2")
    );
    // Loading the masked output keeps the password.
    std::fs::write(
        fixture.0.join("shown.crm"),
        shown.replace("ocf:test:Counted \\", "ocf:test:Counted \\\n\tmeta priority=5 \\"),
    )
    .unwrap();
    assert_eq!(fixture.configure("load replace shown.crm"), (0, String::new()));
    let cib = std::fs::read_to_string(fixture.0.join("cib.xml")).unwrap();
    assert!(cib.contains("x1y2") && cib.contains("priority") && !cib.contains("***"), "{cib}");
    let (status, errors) = fixture.configure("primitive b ocf:test:Counted params password=******");
    assert!(status == 1 && errors.contains("enter the real value"), "{errors}");
}

#[test]
fn missing_agent_is_rejected() {
    let fixture = Fixture::new("agent");
    for agent in ["ocf:test:NoSuch", "NoSuch", "stonith:nosuch", "lsb:nosuch", "systemd:nosuch"] {
        let (status, errors) = fixture.configure(&format!("primitive a {agent}"));
        assert_eq!(status, 1, "{agent}");
        assert!(errors.contains("no such resource agent"), "{agent}: {errors}");
    }
    assert!(!fixture.show(&[]).contains("primitive"));
    let (status, _, errors) =
        fixture.crm(&["-F", "configure", "primitive", "a", "ocf:test:NoSuch"], "");
    assert_eq!(status, 0, "{errors}");
    assert!(fixture.show(&[]).contains("primitive a ocf:test:NoSuch"));
}

#[test]
fn misspelt_names_are_reported() {
    let fixture = Fixture::new("spelling");
    for (line, warning) in [
        ("property stonith-enabld=false", "'stonith-enabld'; did you mean 'stonith-enabled'?"),
        ("rsc_defaults resource-stickines=1", "'resource-stickines'; did you mean"),
        ("op_defaults timeut=3", "'timeut'; did you mean 'timeout'?"),
        (
            "primitive a ocf:test:Counted op monitr interval=10s",
            "'monitr'; did you mean 'monitor'?",
        ),
        ("property batch-limit=3", ""),
    ] {
        let (status, errors) = fixture.configure(line);
        assert_eq!(status, 0, "{line}");
        assert!(errors.contains(warning) && errors.is_empty() == warning.is_empty(), "{errors}");
    }
}

#[test]
fn promote_requires_a_promotable_clone() {
    let fixture = Fixture::new("promote");
    let lines = "primitive a ocf:test:Counted\nclone plain a\nprimitive b ocf:test:Counted\n\
                 clone can b meta promotable=true\n";
    assert_eq!(fixture.crm(&["configure"], lines).0, 0);
    for (id, expected) in [("plain", 1), ("a", 1), ("b", 1), ("can", 0)] {
        let (status, _, errors) = fixture.crm(&["resource", "promote", id], "");
        assert_eq!(status, expected, "{id}: {errors}");
        assert_eq!(errors.contains("is not a promotable resource"), expected == 1, "{errors}");
    }
}

#[test]
fn show_filters_by_type_and_hides_unreferenced_ids() {
    let fixture = Fixture::new("show");
    assert_eq!(
        fixture.show(&["type:property"]),
        "property cib-bootstrap-options: \\\n\tstonith-enabled=false\n"
    );
    assert_eq!(fixture.configure("primitive a ocf:test:Counted").0, 0);
    assert_eq!(fixture.crm(&["configure"], "fencing_topology n1: a n2: a a\n").0, 0);
    let topology = "fencing_topology \\\n\tn1: a \\\n\tn2: a a\n";
    assert_eq!(fixture.show(&["type:fencing_topology"]), topology);
    let rules = "location l a rule 10: #uname eq n1 rule 5: #uname eq n2\n";
    assert_eq!(fixture.crm(&["configure"], rules).0, 0);
    assert_eq!(
        fixture.show(&["l"]),
        "location l a \\\n\trule 10: #uname eq n1 \\\n\trule 5: #uname eq n2\n"
    );
    assert!(fixture.crm(&["status"], "").1.contains("Full List of Resources"));
    assert!(fixture.crm(&["status", "ops"], "").1.contains("No active resources"));
    let both = fixture.show(&["type:location", "type:property"]);
    assert!(both.starts_with("location l a") && both.contains("property "), "{both}");
    let (status, xml, _) = fixture.crm(&["status", "xml"], "");
    assert!(status == 0 && xml.starts_with("<crm_mon version="), "{xml}");
}

#[test]
fn node_definition_keeps_other_attributes() {
    let fixture = Fixture::new("node-sets");
    for line in [
        "node n1 attributes standby=on rack=1",
        "node n1 utilization cpu=8",
        "node 1: n1 attributes rack=2",
    ] {
        assert_eq!(fixture.configure(line).0, 0);
    }
    let whole = "node 1: n1 \\\n\tattributes standby=on rack=2 \\\n\tutilization cpu=8\n";
    assert_eq!(fixture.show(&["n1"]), whole);
    // Loading a file replaces all of the node's attributes.
    std::fs::write(fixture.0.join("n1"), "node 1: n1 attributes rack=3\n").unwrap();
    assert_eq!(fixture.configure("load update n1").0, 0);
    assert_eq!(fixture.show(&["n1"]), "node 1: n1 \\\n\tattributes rack=3\n");
}

#[test]
fn delete_removes_dependent_objects() {
    let fixture = Fixture::new("delete");
    let lines = "primitive a ocf:test:Counted\nprimitive b ocf:test:Counted\ngroup g a b\nclone c g\n\
                 location l c 5: n1\nrsc_template t ocf:test:Counted\nprimitive x @t\n\
                 location lx x 5: n1\n";
    assert_eq!(fixture.crm(&["configure"], lines).0, 0);
    let (status, errors) = fixture.configure("delete g");
    assert!(status == 0 && errors.contains("modified location:l from g to a"), "{errors}");
    let left = fixture.show(&[]);
    assert!(
        !left.contains("clone") && !left.contains("group") && left.contains("location l a 5: n1"),
        "{left}"
    );
    let (status, errors) = fixture.configure("delete t");
    assert!(status == 0 && errors.contains("hanging primitive:x deleted"), "{errors}");
    assert!(!fixture.show(&[]).contains("location lx"));
}

#[test]
fn unusual_definitions_behave_as_in_crmsh() {
    let fixture = Fixture::new("odd");
    let lines = "primitive a ocf:test:Counted op monitor interval=10s op monitor interval=10s timeout=9s\n\
                 group g a\nmodgroup g remove a\n\
                 bundle b docker image=x replicas=2 network ip-range-start=10.0.0.1 port-mapping id=p port=80\n";
    let (status, _, errors) = fixture.crm(&["configure"], lines);
    assert!(status == 1 && errors.contains("a is the last member of g"), "{errors}");
    assert!(errors.contains("WARNING: a: monitor interval 10s is used twice"), "{errors}");
    let shown = fixture.show(&[]);
    assert!(
        shown.contains("port-mapping id=p port=80") && shown.contains("group g a\n"),
        "{shown}"
    );
}

#[test]
fn an_empty_variable_changes_no_option() {
    let fixture = Fixture::new("empty");
    for line in
        ["property stonith-enabled=", "rsc_defaults resource-stickiness=", "op_defaults timeout="]
    {
        let (status, errors) = fixture.configure(line);
        assert!(status == 1 && errors.contains("Empty value for"), "{errors}");
    }
    assert!(fixture.show(&[]).contains("stonith-enabled=false"));
}

#[test]
fn start_and_stop_apply_to_the_enclosing_clone() {
    let fixture = Fixture::new("cloned");
    let lines = "primitive a ocf:test:Counted meta target-role=Started priority=1\nclone c a\n";
    assert_eq!(fixture.crm(&["configure"], lines).0, 0);
    for (line, role) in [
        ("stop a", "Stopped"),
        ("start c", "Started"),
        ("stop c", "Stopped"),
        ("start a", "Started"),
    ] {
        let words: Vec<&str> = line.split(' ').collect();
        assert_eq!(fixture.crm(&[&["resource"], &words[..]].concat(), "").0, 0);
        assert!(fixture.show(&["a"]).ends_with("meta priority=1\n"), "{}", fixture.show(&["a"]));
        assert!(fixture.show(&["c"]).contains(&format!("target-role={role}")), "{line}");
    }
}

#[test]
fn without_resources_fencing_may_be_set_up_later() {
    let fixture = Fixture::new("erase");
    assert_eq!(fixture.configure("primitive a ocf:test:Counted").0, 0);
    let (status, errors) = fixture.configure("property stonith-enabled=true");
    assert!(status == 1 && errors.contains("no STONITH resources"), "{errors}");
    assert_eq!(fixture.configure("erase").0, 0);
    assert_eq!(fixture.configure("property stonith-enabled=true").0, 0);
    assert_eq!(fixture.configure("primitive a ocf:test:Counted").0, 1);
}

#[test]
fn show_xml_omits_referring_objects() {
    let fixture = Fixture::new("own-xml");
    let lines = "primitive a ocf:test:Counted\nprimitive b ocf:test:Counted\norder o inf: a ( b )\n\
                 role r write type:nvpair attribute:value\n";
    assert_eq!(fixture.crm(&["configure"], lines).0, 0);
    assert!(!fixture.show(&["xml", "a"]).contains("rsc_order"));
    assert_eq!(fixture.show(&["r"]), "role r \\\n\twrite tag:nvpair attribute:value\n");
}

#[test]
fn all_syntax_errors_of_a_file_are_reported() {
    let fixture = Fixture::new("mistakes");
    std::fs::write(fixture.0.join("f"), "primitive a\n\ngroup\nprimitive b ocf:test:Counted\n")
        .unwrap();
    let (status, errors) = fixture.configure("load update f");
    assert!(
        status == 1 && errors.contains("1: syntax in") && errors.contains("\n3: syntax in"),
        "{errors}"
    );
}

#[test]
fn shell_output_matches_the_tools() {
    let fixture = Fixture::new("alike");
    assert_eq!(fixture.configure("primitive a ocf:test:Counted").0, 0);
    let crm = |line: &str| fixture.crm(&line.split(' ').collect::<Vec<_>>(), "");
    let tool = |words: &[&str]| {
        let link = fixture.0.join(words[0]);
        if !link.exists() {
            symlink(env!("CARGO_BIN_EXE_quorate"), &link).unwrap();
        }
        let mut command = Command::new(link);
        let output = command.args(&words[1..]).env("CIB_file", fixture.0.join("cib.xml")).output();
        let output = output.unwrap();
        let text = |bytes: Vec<u8>| String::from_utf8(bytes).unwrap();
        (output.status.code().unwrap(), text(output.stdout), text(output.stderr))
    };
    // Both commands of a pair run on the same CIB, so the second repeats the change of the first.
    for (line, words) in [
        ("resource param a set x 1", vec!["crm_resource", "-r", "a", "-p", "x", "-v", "1"]),
        ("resource param a show x", vec!["crm_resource", "-r", "a", "-g", "x"]),
        ("resource meta a show nosuch", vec!["crm_resource", "-r", "a", "-m", "-g", "nosuch"]),
        ("resource locate a", vec!["crm_resource", "-r", "a", "-W"]),
        ("resource cleanup a n1", vec!["crm_resource", "-C", "-r", "a", "-N", "n1"]),
        (
            "node attribute n1 set site x",
            vec!["crm_attribute", "-N", "n1", "-n", "site", "-v", "x"],
        ),
        ("node attribute n1 show site", vec!["crm_attribute", "-N", "n1", "-n", "site", "-G"]),
        ("status bynode", vec!["crm_mon", "-1", "-n"]),
        ("status xml", vec!["crm_mon", "-1", "-r", "--as-xml"]),
        ("resource scores", vec!["crm_simulate", "-sUL"]),
    ] {
        let (from_shell, expected) = (crm(line), tool(&words));
        let times = |text: &str| -> String {
            text.lines().filter(|line| !line.contains("Last updated")).collect()
        };
        // The attribute set's id is printed only when the attribute is created.
        assert_eq!(
            times(&from_shell.1).replace(" set=a-instance_attributes", ""),
            times(&expected.1),
            "{line}"
        );
        assert_eq!(
            (from_shell.2, from_shell.0),
            (expected.2, i32::from(expected.0 != 0)),
            "{line}"
        );
    }
    let (status, _, errors) = crm("resource move nosuch n1");
    assert_eq!(status, 1);
    assert_eq!(errors, tool(&["crm_resource", "-r", "nosuch", "-M", "-N", "n1"]).2);
}

#[test]
fn move_ban_and_clear() {
    let fixture = Fixture::new("move");
    assert_eq!(fixture.configure("primitive a ocf:test:Counted").0, 0);
    let crm = |line: &str| fixture.crm(&line.split(' ').collect::<Vec<_>>(), "");
    assert_eq!(crm("resource move a n2").0, 0);
    assert!(fixture.show(&[]).contains("location cli-prefer-a a role=Started inf: n2"));
    let (status, printed, errors) = crm("resource ban a n1");
    assert!(status == 0 && printed.contains("even if n1 is the last node"), "{printed}");
    assert!(errors.contains("Ban constraint created for a on n1"), "{errors}");
    assert!(fixture.show(&[]).contains("location cli-ban-a-on-n1 a role=Started -inf: n1"));
    // Moving the resource to a node removes the ban on that node.
    assert_eq!(crm("resource move a n1").0, 0);
    assert!(!fixture.show(&[]).contains("cli-ban"));
    assert_eq!(crm("resource clear a").0, 0);
    assert!(!fixture.show(&[]).contains("cli-"));
    assert_eq!(crm("node attribute n2 delete nosuch").0, 0);
}

#[test]
fn node_modes_are_set_and_cleared() {
    let fixture = Fixture::new("standby");
    let crm = |words: &[&str]| fixture.crm(&[&["node"], words].concat(), "");
    for (excuse, back, name) in
        [("standby", "online", "standby"), ("maintenance", "ready", "maintenance")]
    {
        assert_eq!(crm(&[excuse, "n1"]).0, 0);
        assert!(fixture.show(&["n1"]).contains(&format!("{name}=on")), "{excuse}");
        assert_eq!(crm(&[back, "n1"]).0, 0);
        assert!(fixture.show(&["n1"]).contains(&format!("{name}=off")), "{back}");
    }
    // A transient standby overrides the permanent attribute, so `online` must clear it too.
    assert_eq!(crm(&["standby", "n1", "reboot"]).0, 0);
    assert_eq!(
        crm(&["status-attr", "n1", "show", "standby"]).1,
        "scope=status  name=standby value=on\n"
    );
    assert_eq!(crm(&["online", "n1"]).0, 0);
    assert_eq!(crm(&["status-attr", "n1", "show", "standby"]).0, 1);
    let (status, _, errors) = crm(&["standby", "nosuch"]);
    assert!(status == 1 && errors.contains("nosuch is not a node of this cluster"), "{errors}");
}

#[test]
fn maintenance_mode_for_cluster_or_resource() {
    let fixture = Fixture::new("alone");
    let define = ["configure", "primitive", "web", "ocf:pacemaker:Dummy"];
    assert_eq!(fixture.crm(&["-F", define[0], define[1], define[2], define[3]], "").0, 0);
    for (word, value) in [("on", "true"), ("off", "false")] {
        assert_eq!(fixture.crm(&["maintenance", word], "").0, 0);
        assert!(fixture.show(&[]).contains(&format!("maintenance-mode={value}")), "{word}");
        assert_eq!(fixture.crm(&["maintenance", word, "web"], "").0, 0);
        assert!(fixture.show(&["web"]).contains(&format!("meta maintenance={value}")), "{word}");
    }
    assert_eq!(fixture.crm(&["maintenance", "on", "nosuch"], "").0, 1);
}

#[test]
fn destructive_node_commands_are_guarded() {
    let fixture = Fixture::new("drop");
    let crm = |words: &[&str]| fixture.crm(&[&["node"], words].concat(), "");
    assert_eq!(crm(&["server", "n1"]), (0, "n1\n".to_owned(), String::new()));
    assert_eq!(crm(&["server", "nosuch"]).0, 1);
    for (words, why) in [
        (&["delete", "nosuch"][..], "node nosuch not found in the CIB"),
        (&["clearstate", "nosuch"], "node nosuch not found in the CIB"),
        (&["clearstate", "n1"], "nothing was done; use -F to skip the confirmation"),
        (&["fence", "n1"], "nothing was done; use -F to skip the confirmation"),
    ] {
        let (status, _, errors) = crm(words);
        assert!(status == 1 && errors.contains(why), "{words:?}: {errors}");
    }
}

/// The tools leave an empty set when they delete its last attribute.
#[test]
fn empty_sets_are_hidden_but_kept() {
    let fixture = Fixture::new("hollow");
    assert_eq!(fixture.configure("primitive a ocf:test:Counted meta target-role=Stopped").0, 0);
    assert_eq!(fixture.crm(&["resource", "meta", "a", "delete", "target-role"], "").0, 0);
    assert_eq!(fixture.crm(&["node", "utilization", "n1", "set", "cpu", "8"], "").0, 0);
    assert_eq!(fixture.crm(&["node", "utilization", "n1", "delete", "cpu"], "").0, 0);
    assert_eq!(fixture.show(&["a", "n1"]), "node 1: n1\nprimitive a ocf:test:Counted\n");
    let file = fixture.0.join("cib.xml");
    let before = std::fs::read_to_string(&file).unwrap();
    assert!(before.contains("<meta_attributes id=\"a-meta_attributes\"/>"), "{before}");
    assert_eq!(fixture.configure("save all").0, 0);
    assert_eq!(fixture.configure("load replace all").0, 0);
    assert_eq!(std::fs::read_to_string(&file).unwrap(), before);
}

#[test]
fn node_commands_do_not_ignore_arguments() {
    let fixture = Fixture::new("node-arguments");
    let node = |line: &str| {
        let words: Vec<&str> = ["node"].into_iter().chain(line.split(' ')).collect();
        fixture.crm(&words, "").0
    };
    for line in ["maintenance n1 n2", "online n1 n9", "ready n1 n2", "standby n1 reboot n2"] {
        assert_eq!(node(line), 1, "{line}");
    }
    assert_eq!((node("online n1 forever"), node("maintenance n1 on")), (0, 0));
    let is_in_maintenance = || {
        let shown = fixture.show(&["n1"]);
        shown.contains("maintenance=on") || shown.contains("maintenance=true")
    };
    assert!(is_in_maintenance());
    assert_eq!(node("maintenance n1 off"), 0);
    assert!(!is_in_maintenance());
}

#[test]
fn sections_are_shown_as_xml() {
    let fixture = Fixture::new("section-xml");
    for selector in ["type:property", "property"] {
        let shown = fixture.show(&["xml", selector]);
        assert!(shown.contains("stonith-enabled") && !shown.contains("<node "), "{shown}");
    }
}
