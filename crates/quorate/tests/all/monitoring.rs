//! Tests the output that scripts, exporters and monitoring plug-ins parse. The CIB has the feature
//! set of Pacemaker 2.1.5, and the expected lines come from Debian's 2.1.5.

use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Command, Stdio};

/// `a` failed fatally on n1; `maintenance-page` runs; `miss` has no agent on n2; `M` is a `<master>`.
const FAILED: &str = include_str!("../monitoring/failed.xml");

/// A CIB in a file of its own.
struct Cib(PathBuf);

impl Cib {
    fn new(name: &str, text: &str) -> Cib {
        let dir = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join("monitoring");
        std::fs::create_dir_all(&dir).unwrap();
        let file = dir.join(format!("{name}.xml"));
        std::fs::write(&file, text).unwrap();
        Cib(file)
    }

    /// Runs a command on this CIB and returns its exit status and output.
    fn run(&self, line: &str) -> (i32, String) {
        let mut words = line.split(' ');
        let output = Command::new(env!("CARGO_BIN_EXE_quorate"))
            .arg0(words.next().unwrap())
            .args(words)
            .env("CIB_file", &self.0)
            .env_remove("CIB_shadow")
            // This machine may have no agents.
            .env("OCF_ROOT", concat!(env!("CARGO_MANIFEST_DIR"), "/../../share/usr/lib/ocf"))
            .env("TZ", "UTC")
            .stdin(Stdio::null())
            .output()
            .unwrap();
        let text =
            String::from_utf8(output.stdout).unwrap() + &String::from_utf8(output.stderr).unwrap();
        (output.status.code().unwrap(), text)
    }

    /// Asserts that a command succeeds and prints all the given fragments.
    fn has(&self, line: &str, parts: &[&str]) {
        let (status, text) = self.run(line);
        assert_eq!(status, 0, "{line}: {text}");
        for part in parts {
            assert!(text.contains(part), "{line}: no `{part}` in\n{text}");
        }
    }
}

#[test]
fn failures_are_numbers_and_known_words() {
    let cib = Cib::new("words", FAILED);
    cib.has(
        "crm_mon -1rfo",
        &[
            "a: migration-threshold=1000000 fail-count=1000000 last-failure=",
            "a start on n1 returned 'error' (no luck) at ",
            "Stopped (not installed)",
        ],
    );
    cib.has("crm_mon -1 -t", &["rc=0 (ok)"]);
    cib.has(
        "crm_mon -1rf --output-as=xml",
        &[
            r#" migration-threshold="1000000" fail-count="1000000" "#,
            r#"exitstatus="error" exitreason="no luck" exitcode="1" call="5" status="complete""#,
            r#"rc="0" rc_text="ok""#,
        ],
    );
    cib.has("crm_resource -r maintenance-page --validate", &["returned 0 (ok)"]);
}

#[test]
fn missing_agent_uses_upstream_message() {
    let cib = Cib::new("agent", FAILED);
    for agent in ["ocf:pacemaker:Nope", "lsb:nope", "stonith:nope"] {
        let words = format!("Metadata query for {agent} failed: No such device or address\n");
        let (status, text) = cib.run(&format!("crm_resource --show-metadata {agent}"));
        assert!(status == 105 && text.contains(&words), "{status}: {text}");
    }
}

#[test]
fn attributes_keep_their_order() {
    let cib = Cib::new("places", FAILED);
    cib.has(
        "crm_mon -1r --output-as=xml",
        &[
            r#"<cluster_options stonith-enabled="false" symmetric-cluster="true" no-quorum-policy="#,
            r#"<resource id="a" resource_agent="ocf:pacemaker:Dummy" role="Started" active="true" orphaned="false" blocked="false" managed="true" failed="true" failure_ignored="false" nodes_running_on="2""#,
            r#"<clone id="M" multi_state="true" unique="false" managed="true" disabled="false" failed="false""#,
            r#"<resource_history id="a" orphan="false" migration-threshold="#,
        ],
    );
}

#[test]
fn other_feature_sets_use_the_newest_wording() {
    let newer = FAILED.replacen("crm_feature_set=\"3.16.1\"", "crm_feature_set=\"3.20.0\"", 1);
    let cib = Cib::new("newest", &newer);
    cib.has("crm_mon -1", &["returned 'Error occurred' (no luck)"]);
}

#[test]
fn a_page_colours_states_not_names() {
    let cib = Cib::new("page", FAILED);
    cib.has(
        "crm_mon -1r --output-as=html",
        &[
            "<span class=\"rsc-ok\">maintenance-page\t",
            "<span class=\"rsc-failed\">a\t",
            "<span class=\"rsc-failed\">miss\t",
        ],
    );
}

#[test]
fn no_summary_without_status() {
    let head = FAILED.split("<status>").next().unwrap();
    let cib = Cib::new("empty", &format!("{head}<status/></cib>"));
    let (status, text) = cib.run("crm_mon -1f");
    assert!(status == 0 && !text.contains("Migration Summary"), "{text}");
}

#[test]
fn master_is_modified_like_a_clone() {
    let cib = Cib::new("master", FAILED);
    cib.has("crm_resource -r M -m -p x -v y", &["Set 'M' option: id=M-meta_attributes-x set="]);
    cib.has("crm_resource -r P -m -p z -v y", &["Set 'M' option: id=M-meta_attributes-z set="]);
    cib.has("crm_resource -r M -m -g x", &["y\n"]);
    cib.has("crm_resource -r M -m -d x", &["Deleted 'M' option: id=M-meta_attributes-x name=x"]);
    assert!(std::fs::read_to_string(&cib.0).unwrap().contains("<master id=\"M\">"));
}

#[test]
fn lifetimes_are_types_of_attributes_too() {
    let cib = Cib::new("lifetime", FAILED);
    cib.has("crm_attribute -t reboot -N n1 -n colour -v red", &[]);
    cib.has("crm_attribute -t status -N n1 -n colour -G", &["scope=status  name=colour value=red"]);
    cib.has("crm_attribute -t forever -N n1 -n colour -v blue", &[]);
    cib.has("crm_attribute -t nodes -N n1 -n colour -G", &["scope=nodes  name=colour value=blue"]);
}

#[test]
fn wait_returns_or_lists_pending_actions() {
    let cib = Cib::new("wait", FAILED);
    let (status, text) = cib.run("crm_resource --wait --timeout=1");
    assert_eq!(status, 124, "{text}");
    let pending =
        "Pending actions:\n\tAction 10: P:0_demote_0\ton n1\n\tAction 8: miss_start_0\ton n1\n";
    assert!(text.contains(pending) && text.contains("Timeout occurred"), "{text}");
    let head = FAILED.split("<resources>").next().unwrap();
    let idle = format!("{head}<resources/><constraints/></configuration><status/></cib>");
    Cib::new("idle", &idle).has("crm_resource --wait --timeout=1", &[]);
}

#[test]
fn a_document_without_a_schema_is_scheduled() {
    let cib = Cib::new("schemaless", &FAILED.replacen(" validate-with=\"pacemaker-3.9\"", "", 1));
    let line = format!("crm_simulate -S -x {}", cib.0.display());
    cib.has(&line, &["Transition Summary:", "Recover    a "]);
}

#[test]
fn advice_names_options_that_the_cluster_knows() {
    let cib = Cib::new("advice", &FAILED.replacen("name=\"stonith-enabled\"", "name=\"x\"", 1));
    for line in ["crm_verify -L", "crm_verify -LV"] {
        let (status, text) = cib.run(line);
        assert_eq!(status, 78, "{text}");
        assert!(text.contains("crm_verify: Errors found during check: config not valid"), "{text}");
        assert!(!text.contains("fencing-enabled") && !text.contains("schema"), "{text}");
    }
    let (status, text) = cib.run(&format!("crm_verify -V -x {}", cib.0.display()));
    assert!(
        status == 78 && !text.contains("fencing-enabled") && !text.contains("schema"),
        "{text}"
    );
}
