//! Exports the configuration of each scheduler case, and applies the export to the same case.

use std::fs;

use admin::review::Force;
use admin::source::CibLocation;
use plans::Local;
use plans::declared::{File, Format, apply, export};

#[test]
#[ignore = "long"]
fn long_an_export_has_no_difference_from_its_cluster() {
    let (host, none) = (Local(CibLocation::local()), Default::default());
    let (mut cases, mut wrong) = (0, Vec::new());
    for folder in ["scheduler", "scheduler-2", "scheduler-made-up", "scheduler-made-up-2"] {
        let Some(dir) = needs::cases(folder) else { return };
        for path in fs::read_dir(dir.join("xml")).unwrap().map(|it| it.unwrap().path()) {
            let cib = xml::parse(&fs::read_to_string(&path).unwrap()).unwrap();
            let secrets = admin::secrets::of(&[&cib]);
            cases += 1;
            for format in [Format::Text, Format::Xml] {
                let content = &export(&cib, format, &secrets);
                let file = File { content, prune: true, secrets: &none, force: Force::No };
                if !apply(&host, &cib, &file, &secrets).is_ok_and(|(applied, _)| applied == cib) {
                    wrong.push(format!("{} as {format:?}", path.display()));
                }
            }
        }
    }
    assert!(cases >= 886, "only {cases} cases");
    assert!(wrong.is_empty(), "{} of {cases} cases:\n{}", wrong.len(), wrong.join("\n"));
}
