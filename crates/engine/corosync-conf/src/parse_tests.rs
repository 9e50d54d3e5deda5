//! Tests of the `corosync.conf` parser: keys, errors, warnings and limits.

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::*;

struct FakeAccounts;
impl Accounts for FakeAccounts {
    fn uid(&self, name: &str) -> Option<u32> {
        (name == "root").then_some(0)
    }
    fn gid(&self, name: &str) -> Option<u32> {
        (name == "wheel").then_some(10)
    }
}

fn read(content: &str) -> Result<Parsed, ParseError> {
    let mut parsed = Parsed::default();
    parse("corosync.conf", content.as_bytes(), &FakeAccounts, &mut parsed).map(|()| parsed)
}

fn dump(parsed: &Parsed) -> Vec<String> {
    parsed.keys.iter().map(|(key, value)| format!("{key}={value:?}")).collect()
}

#[test]
fn sections_become_paths() {
    let parsed = read(
        "totem {\n version: 2\n interface {\n  linknumber: 1\n  mcastport: 5407\n  member {\n   memberaddr: a\n  }\n  member {\n   memberaddr: b\n  }\n }\n}\nnodelist {\n node {\n  ring0_addr: x\n  nodeid: 1\n }\n node {\n  ring0_addr: y\n }\n}\nlogging {\n logger_subsys {\n  debug: on\n  subsys: CPG\n }\n logging_daemon {\n  name: corosync\n  debug: off\n }\n}\nuidgid {\n uid: root\n gid: wheel\n uid: 77\n}\n",
    )
    .unwrap();
    let text = |s: &str| Value::text(s);
    for (key, value) in [
        ("totem.version", Value::U32(2)),
        ("totem.interface.1.mcastport", Value::U16(5407)),
        ("totem.interface.1.member.0", text("a")),
        ("totem.interface.1.member.1", text("b")),
        ("nodelist.node.0.ring0_addr", text("x")),
        ("nodelist.node.0.nodeid", Value::U32(1)),
        ("nodelist.node.1.ring0_addr", text("y")),
        ("logging.logger_subsys.CPG.debug", text("on")),
        ("logging.logger_subsys.CPG.subsys", text("CPG")),
        ("logging.debug", text("off")),
        ("uidgid.config.uid.0", Value::U8(1)),
        ("uidgid.config.gid.10", Value::U8(1)),
        ("uidgid.config.uid.77", Value::U8(1)),
    ] {
        assert_eq!(parsed.keys.get(key), Some(&value), "{key} in {:?}", dump(&parsed));
    }
    assert!(parsed.warnings.is_empty(), "{:?}", parsed.warnings);
}

#[test]
fn mistakes_name_file_line_key_and_what_is_allowed() {
    for (content, line, wanted) in [
        ("totem {\n", 1, "Missing closing brace"),
        ("}\n", 1, "Unexpected closing brace"),
        (
            "totem {\n}}\n",
            2,
            "Extra characters before or after closing bracket '}': expected `section {`, `key: value` or `}`, found `}}`",
        ),
        (
            "{\n",
            1,
            "Missing section name before opening bracket '{': expected `section {`, `key: value` or `}`, found `{`",
        ),
        (
            "x\n",
            1,
            "Line is not opening or closing section or key value: expected `section {`, `key: value` or `}`, found `x`",
        ),
        (
            "totem {\n token: 1s\n}\n",
            2,
            "Value of key \"totem.token\" is expected to be integer in range (0..4294967295), but \"1s\" was given",
        ),
        (
            "totem {\n crypto_cipher: rot13\n}\n",
            2,
            "Invalid cipher type. Should be none, aes256, aes192 or aes128",
        ),
        (
            "logging {\n logger_subsys {\n debug: on\n }\n}\n",
            4,
            "No subsys key in logger_subsys directive",
        ),
        (
            "uidgid {\n uid: nobodyhere\n}\n",
            2,
            "The 'nobodyhere' user is not found in /etc/passwd, please read the documentation.",
        ),
        ("uidgid {\n x: y\n}\n", 2, "uidgid: Only uid and gid are allowed items"),
        // Upstream reports an invalid character in a key with the error for a long name.
        (
            "totem {\n a b: 1\n}\n",
            2,
            "Can't store key \"totem.a b\" into icmap, returned error is CS_ERR_NAME_TOO_LONG",
        ),
    ] {
        let error = read(content).unwrap_err();
        assert_eq!((error.line, error.what.as_str()), (line, wanted), "{content:?}");
    }
    assert_eq!(
        read("x").unwrap_err().to_string(),
        "parser error: corosync.conf:1: Line is not opening or closing section or key value: \
         expected `section {`, `key: value` or `}`, found `x`"
    );
}

#[test]
fn old_and_unknown_keys_are_kept_and_mentioned_once() {
    let parsed = read(
        "totem {\n vsftype: none\n thread: 0\n thread: 1\n}\nservice {\n ver: 0\n name: pacemaker\n}\namf {\n mode: disabled\n}\n",
    )
    .unwrap();
    assert_eq!(parsed.keys.get("amf.mode"), Some(&Value::text("disabled")));
    assert_eq!(parsed.keys.get("service.ver"), Some(&Value::text("0")));
    assert_eq!(
        parsed.warnings,
        [
            "corosync.conf:2: key `totem.vsftype` belongs to an older corosync and has no effect; \
             remove it",
            "corosync.conf:3: key `totem.thread` is not known and has no effect; \
             corosync.conf(5) lists the keys",
            "corosync.conf:6: section `service` is obsolete and ignored: start pacemakerd separately",
            "corosync.conf:11: key `amf.mode` belongs to an older corosync and has no effect; \
             remove it",
        ]
    );
}

#[test]
fn uidgid_files_hold_nothing_else() {
    let mut parsed = Parsed::default();
    let error = parse_uidgid_file("u", b"totem {\n}\n", &FakeAccounts, &mut parsed).unwrap_err();
    assert_eq!(error.what, "uidgid: Can't add subsection different than uidgid");
    assert!(parse_uidgid_file("u", b"uidgid {\nuid: 5\n}\n", &FakeAccounts, &mut parsed).is_ok());
    assert_eq!(parsed.keys.get("uidgid.config.uid.5"), Some(&Value::U8(1)));
}

#[test]
fn random_text_never_panics() {
    let words = [
        "totem {",
        "}",
        "interface {",
        "version: 2",
        "\n",
        "node {",
        "x",
        ":",
        "uid: 0",
        "member {",
        "memberaddr: z",
        "subsys: q",
        "nodelist {",
        "logging {",
        "logger_subsys {",
    ];
    let mut rng = StdRng::seed_from_u64(7);
    for _ in 0..2000 {
        let mut text = String::new();
        for _ in 0..12 {
            text.push_str(words[rng.random_range(0..words.len())]);
            text.push('\n');
        }
        let _ = read(&text);
    }
}

#[test]
fn an_error_in_a_node_includes_its_position() {
    let error = read("nodelist {\n node {\n }\n node {\n  nodeid: x\n }\n}\n").unwrap_err();
    assert!(error.what.starts_with("Value of key \"nodelist.node.1.nodeid\" is"), "{error}");
}

#[test]
fn long_names_are_refused_where_upstream_refuses_them() {
    let key = |len: usize| format!("{}: a\n", "x".repeat(len));
    let section = |len: usize| format!("{} {{\n}}\n", "x".repeat(len));
    for (content, is_fine) in [
        (key(253), true),
        (key(254), false),
        (format!("abc {{\n{}}}\n", key(250)), true),
        (format!("abc {{\n{}}}\n", key(251)), false),
        (section(253), true),
        (section(254), false),
        (format!("abc {{\n{}}}\n", section(250)), true),
        (format!("abc {{\n{}}}\n", section(251)), false),
    ] {
        assert_eq!(read(&content).is_ok(), is_fine, "{} bytes", content.len());
    }
}

#[test]
fn more_nodes_than_a_ring_has_room_for_are_refused() {
    let nodes = |count: usize| format!("nodelist {{\n{}}}\n", "node {\n}\n".repeat(count));
    assert!(read(&nodes(384)).is_ok());
    let error = read(&nodes(385)).unwrap_err();
    assert_eq!(error.line, 2 + 2 * 384);
    assert!(error.what.contains("384"), "{error}");
}
