//! sbd reads each CIB with the distribution's libraries and our files in `/usr/share/pacemaker`.
//! Here `crm_simulate` does the same. It must accept what the cluster accepts, and show the same
//! nodes and resources as for the result of our own upgrade.
//!
//! `QUORATE_DOCUMENTS` sets the number of generated clusters.

use std::fs;
use std::path::Path;

use cib::schema::{self, VERSIONS, Version};
use generate::{Dice, realistic};
use xml::Element;

use crate::debian::Debian;

/// One node with an active resource. Without quorum, the plan shows the `no-quorum-policy`.
const SMALL: &str = "<cib admin_epoch='0' epoch='1' num_updates='0' have-quorum='0'><configuration>
    <crm_config/><nodes><node id='1' uname='a' type='member'/></nodes><resources/><constraints/>
    </configuration><status>
    <node_state id='1' uname='a' in_ccm='true' crmd='online' join='member' expected='member'>
    <lrm id='1'><lrm_resources>
    <lrm_resource id='active' class='ocf' provider='pacemaker' type='Stateful'>
    <lrm_rsc_op id='active_last_0' operation='start' call-id='1' rc-code='0' op-status='0'
        interval='0' transition-key='1:1:0:00000000-0000-0000-0000-000000000000'/>
    </lrm_resource></lrm_resources></lrm></node_state></status></cib>";

fn with_case(mut cib: Element, case: &Element) -> Element {
    for section in case.children() {
        let target = cib.child_or_new("configuration").child_or_new(section.name());
        section.children().for_each(|child| target.push(child.clone()));
    }
    cib
}

fn valid_versions(cib: &Element) -> Vec<Version> {
    VERSIONS.into_iter().filter(|version| schema::is_valid_as(cib, *version)).collect()
}

/// Named CIBs that the cluster accepts.
fn inputs() -> Vec<(String, Element)> {
    let cases = xml::parse(include_str!("installed_schemas.xml")).unwrap();
    let cases: Vec<&Element> = cases.children().collect();
    let small = xml::parse(SMALL).unwrap();
    let mut inputs = Vec::new();
    let mut add = |name: &str, cib: &Element, version: Version| {
        let cib = cib.clone().with("validate-with", schema::name_of(version));
        inputs.push((format!("{name}-{version}"), cib.with("crm_feature_set", "3.16.2")));
    };
    VERSIONS.into_iter().for_each(|version| add("plain", &small, version));
    for case in &cases {
        let cib = with_case(small.clone(), case);
        let versions = valid_versions(&cib);
        for version in [versions.first(), versions.last()] {
            add(case.id().unwrap(), &cib, *version.unwrap_or_else(|| panic!("invalid: {case}")));
        }
    }
    for seed in 0..std::env::var("QUORATE_DOCUMENTS").map_or(40, |count| count.parse().unwrap()) {
        let mut dice = Dice::new(seed);
        let mut cib = realistic(&mut dice);
        for _ in 0..dice.roll(5) {
            let older = with_case(cib.clone(), dice.pick(&cases));
            if !valid_versions(&older).is_empty() {
                cib = older;
            }
        }
        add(&format!("seed{seed}"), &cib, dice.pick(&valid_versions(&cib)));
    }
    inputs
}

/// `newest` is the last schema that the release knows, and `aliases` are its other schema names.
fn check(suite: &str, newest: Version, aliases: &[&str]) {
    let Some(debian) = Debian::find(suite) else { return };
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("installed-schemas").join(suite);
    let _ = fs::remove_dir_all(&folder);
    fs::create_dir_all(folder.join("pacemaker/api")).unwrap();
    for (name, text) in tools::schemas::installed() {
        fs::write(folder.join(name), text).unwrap();
    }
    let simulate = |name: &str, cib: &Element| {
        let file = folder.join(format!("{name}.xml"));
        fs::write(&file, cib.to_pretty()).unwrap();
        let mut command =
            debian.crm_simulate(&folder).env("PCMK_schema_directory", folder.join("pacemaker"));
        // sbd computes no plan, and Pacemaker's scheduler aborts on some generated clusters.
        if !name.starts_with("seed") {
            command = command.arg("--run");
        }
        let output = command.arg("--xml-file").arg(&file).output(needs::DEADLINE).unwrap();
        fs::write(file.with_extension("out"), [&output.stdout[..], &output.stderr].concat())
            .unwrap();
        output.status.success().then_some(output.stdout)
    };
    let mut inputs = inputs();
    for alias in aliases {
        inputs.push((alias.to_string(), xml::parse(SMALL).unwrap().with("validate-with", *alias)));
    }
    let (mut compared, mut wrong) = (0, Vec::new());
    for (name, cib) in inputs {
        let Some(shown) = simulate(&name, &cib) else {
            wrong.push(format!("{name} is rejected"));
            continue;
        };
        let ours = cib::upgrade::upgrade_to(&cib, newest).unwrap();
        if !ours.steps.is_empty() {
            compared += 1;
            if simulate(&format!("{name}-upgraded"), &ours.document) != Some(shown) {
                wrong.push(format!("{name} differs"));
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}; see {}", folder.display());
    assert!(compared >= 8, "only {compared} CIBs needed a stylesheet");
}

#[test]
#[ignore = "needs Debian 12; `make release` runs it"]
fn the_libraries_of_debian_12_read_what_the_cluster_accepts() {
    check("bookworm", schema::DEFAULT, &["none", "pacemaker-next"]);
}

#[test]
#[ignore = "needs Debian 13; `make release` runs it"]
fn the_libraries_of_debian_13_read_what_the_cluster_accepts() {
    check("trixie", schema::NEWEST, &["none"]);
}
