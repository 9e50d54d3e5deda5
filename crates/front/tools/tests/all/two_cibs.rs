//! One process can serve several users, each with a different CIB.

use std::thread;

use admin::plan::{self, DryRun};
use admin::source::{CibLocation, OpenMode};
use admin::{file_cib, shadow};

#[test]
fn concurrent_users_change_only_their_own_cib() {
    let temporary = tempfile::tempdir().unwrap();
    let dir = temporary.path().to_owned();
    let path = dir.join("cib.xml");
    let file = CibLocation {
        file: Some(path.display().to_string()),
        shadow_dir: Some(dir.clone()),
        ..CibLocation::default()
    };
    file_cib::save(&path, &cib::empty(1)).unwrap();
    shadow::save(&file, "draft", &cib::empty(1)).unwrap();
    let draft = file.with_shadow(Some("draft"));
    let plans = [DryRun::begin(&file).unwrap(), DryRun::begin(&draft).unwrap()];
    assert!(plan::is_dry_run(plans[0].location()) && !plan::is_dry_run(&file));

    let users = [
        ("alice", &file),
        ("bob", &draft),
        ("carol", plans[0].location()),
        ("dave", plans[1].location()),
    ];
    let crm_attribute = tools::cib_command("crm_attribute").unwrap();
    thread::scope(|scope| {
        for (user, location) in users {
            let args = ["crm_attribute", "--name", user, "--update", "1"].map(str::to_owned);
            scope.spawn(move || assert_eq!(crm_attribute(location, &args), 0));
        }
    });
    for (user, location) in users {
        let cib = location.open("test", OpenMode::ReadOnly).unwrap().document().unwrap();
        let names: Vec<_> = cib.descendants().filter_map(|pair| pair.get("name")).collect();
        assert_eq!(names, [user]);
    }
}
