//! Output that depends on the host's distribution.

use std::process::Command;

#[test]
fn rhel_8_and_sles_15_get_the_old_names_of_roles() {
    for (release, [one, others], [list, other_list]) in [
        ("ID=rhel\nVERSION_ID=8.10\n", ["Master", "Slave"], ["Masters", "Slaves"]),
        ("ID=sles\nVERSION_ID=15.5\n", ["Master", "Slave"], ["Masters", "Slaves"]),
        ("ID=rhel\nVERSION_ID=9.4\n", ["Promoted", "Unpromoted"], ["Promoted", "Unpromoted"]),
    ] {
        let root = tempfile::tempdir().unwrap();
        std::fs::create_dir(root.path().join("etc")).unwrap();
        std::fs::write(root.path().join("etc/os-release"), release).unwrap();
        for (line, expected) in [
            ("crm_mon -1", vec![format!("* {list}: ["), format!("* {other_list}: [")]),
            ("crm_mon -1n", vec![format!("\t {one}\n"), format!("\t {others}\n")]),
            ("crm_mon --as-xml", vec![format!("role=\"{one}\""), format!("role=\"{others}\"")]),
            ("crm_resource --locate -r db-clone", vec![format!(" {one}\n")]),
        ] {
            let mut command = Command::new(env!("CARGO_BIN_EXE_quorate"));
            command.args(line.split(' ')).env("QUORATE_ROOT", root.path());
            let output = command.env("CIB_file", "tests/insight/shop.xml").output().unwrap();
            let text = String::from_utf8_lossy(&output.stdout);
            assert!(expected.iter().all(|it| text.contains(it)), "{release}{line}:\n{text}");
        }
    }
}
