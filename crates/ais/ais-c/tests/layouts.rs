//! The headers must have the layouts of OpenAIS (`spec/ais.md`), or compiled programs would break.
#![allow(clippy::unwrap_used, reason = "a test that cannot be set up fails")]

use std::io::Write;
use std::process::{Command, Stdio};

const SPECIFICATION: &str = include_str!("../../../../spec/ais.md");
const HEADERS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../share/usr/include/openais");
const SERVICES: [&str; 7] = ["Amf", "Ckpt", "Clm", "Evt", "Lck", "Msg", "Tmr"];

/// Assertions for a row such as `| SaCkptSectionIdT | 16 | idLen @0, id @8 |`.
fn assertions(row: &str) -> Option<String> {
    let [_, name, size, fields, _] = row.split('|').map(str::trim).collect::<Vec<_>>()[..] else {
        return None;
    };
    let mut text =
        format!("_Static_assert(sizeof({name}) == {}, \"size\");\n", size.parse::<u32>().ok()?);
    for (field, offset) in fields.split(", ").filter_map(|field| field.split_once(" @")) {
        text += &format!("_Static_assert(offsetof({name}, {field}) == {offset}, \"offset\");\n");
    }
    Some(text)
}

fn compile(flags: &[&str], source: &str) {
    let mut cc = Command::new("cc");
    cc.args(["-Wall", "-Wextra", "-Werror", "-fsyntax-only", "-xc", "-I", HEADERS]).args(flags);
    let mut child = cc.arg("-").stdin(Stdio::piped()).spawn().unwrap();
    child.stdin.take().unwrap().write_all(source.as_bytes()).unwrap();
    assert!(child.wait().unwrap().success(), "{flags:?}");
}

#[test]
#[cfg(target_pointer_width = "64")]
fn structs_have_the_specified_sizes_and_offsets() {
    let rows: Vec<String> = SPECIFICATION.lines().filter_map(assertions).collect();
    assert!(rows.len() > 35, "only {} structs were found", rows.len());
    let includes = SERVICES.map(|service| format!("#include <sa{service}.h>\n")).concat();
    compile(&[], &format!("#include <stddef.h>\n{includes}{}", rows.concat()));
}

#[test]
fn each_header_compiles_alone() {
    for service in SERVICES {
        compile(&["-std=c99", "-pedantic"], &format!("#include <sa{service}.h>\n"));
    }
    compile(&["-DSA_AMF_CSI_DESCRIPTOR_BY_VALUE"], "#include <saAmf.h>\n");
}
