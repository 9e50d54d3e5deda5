//! Tests of editing `corosync.conf` while preserving its layout.

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::*;

const FILE: &str = "\
# ours
totem {
    version: 2
    token:  1000  # one second
    interface {
        linknumber: 0
    }
}

nodelist {
  node {
    ring0_addr: 10.0.0.1
    name: n1
    nodeid: 1
  }

  node {
    ring0_addr: 10.0.0.2
    name: n2
    nodeid: 5
  }
}
quorum {
\tprovider: corosync_votequorum
\ttwo_node: 1
\texpected_votes: 2
}
";

fn conf(text: &str) -> Conf {
    Conf::parse(text.as_bytes()).unwrap()
}

fn text(conf: &Conf) -> String {
    String::from_utf8(conf.text()).unwrap()
}

#[test]
fn setting_a_value_changes_its_line_only() {
    for (path, value, old, new) in [
        ("totem.token", "3000", "token:  1000  # one", "token:  3000  # one"),
        ("totem.join", "60", "second\n", "second\n    join: 60\n"),
        (
            "totem.interface.mcastport",
            "5405",
            "linknumber: 0\n",
            "linknumber: 0\n        mcastport: 5405\n",
        ),
    ] {
        let mut conf = conf(FILE);
        conf.set(path, value).unwrap();
        assert_eq!(text(&conf), FILE.replacen(old, new, 1), "{path}");
    }
}

#[test]
fn a_failed_edit_changes_nothing() {
    let mut conf = conf(FILE);
    let error = conf.set("nodelist.node.name", "x").unwrap_err();
    assert!(error.to_string().contains("2 places (lines 13, 19)"), "{error}");
    let error = conf.set("nodelist.node.quorum_votes", "2").unwrap_err();
    assert!(error.to_string().contains("2 places (lines 11, 17)"), "{error}");
    assert_eq!(conf.set("logging.debug", "on"), Err(EditError::NoSection("logging".into())));
    for value in ["", "a\nb: c", "a # b", "a {", " a", "\n"] {
        assert_eq!(conf.set("totem.token", value), Err(EditError::Value(value.into())));
    }
    assert_eq!(text(&conf), FILE);
}

#[test]
fn a_new_node_is_appended_with_matching_layout() {
    let mut conf = conf(FILE);
    assert_eq!(conf.add_node("10.0.0.3", Some("n3")), Ok(6));
    let node = "    nodeid: 5\n  }\n  node {\n    ring0_addr: 10.0.0.3\n    name: n3\n    nodeid: 6\n  }\n";
    let wanted = FILE
        .replace("    nodeid: 5\n  }\n", node)
        .replace("two_node: 1", "two_node: 0")
        .replace("expected_votes: 2", "expected_votes: 3");
    assert_eq!(text(&conf), wanted);
    assert_eq!(conf.add_node("10.0.0.3", None), Err(EditError::Known("10.0.0.3".into(), 23)));
    assert_eq!(conf.add_node("10.0.0.4", Some("n1")), Err(EditError::Known("n1".into(), 13)));
    assert_eq!(conf.add_node("a b", None), Err(EditError::Value("a b".into())));
    conf.delete_node("n3").unwrap();
    assert_eq!(text(&conf), FILE);
}

#[test]
fn a_node_is_deleted_by_address_or_name() {
    for word in ["10.0.0.1", "n1"] {
        let mut conf = conf(FILE);
        conf.delete_node(word).unwrap();
        let names: Vec<Option<String>> = conf.nodes().into_iter().map(|node| node.name).collect();
        assert_eq!(names, [Some("n2".into())]);
        assert_eq!(conf.get("quorum.two_node").unwrap(), ["0"]);
    }
    let error = conf(FILE).delete_node("n9").unwrap_err().to_string();
    assert!(error.contains("10.0.0.1 10.0.0.2"), "{error}");
}

#[test]
fn two_node_is_not_set_with_a_quorum_device() {
    let mut conf = conf(
        "nodelist {\n node {\n ring0_addr: a\n }\n}\nquorum {\n provider: corosync_votequorum\n \
         device {\n model: net\n }\n}\n",
    );
    conf.add_node("b", None).unwrap();
    assert!(conf.get("quorum.two_node").unwrap().is_empty());
}

#[test]
fn an_empty_list_takes_its_first_node() {
    let mut conf = conf("nodelist {\n}\n");
    assert_eq!(conf.add_node("a", None), Ok(1));
    assert_eq!(text(&conf), "nodelist {\n\tnode {\n\t\tring0_addr: a\n\t\tnodeid: 1\n\t}\n}\n");
}

#[test]
fn bytes_of_other_encodings_and_a_missing_last_line_feed_stay() {
    let file = b"# \xcd\xbc\xcc\xda\ntotem {\r\n\ttoken: 1\r\n}";
    let mut conf = Conf::parse(file).unwrap();
    assert_eq!(conf.text(), file);
    conf.set("totem.token", "2").unwrap();
    assert_eq!(conf.text(), b"# \xcd\xbc\xcc\xda\ntotem {\r\n\ttoken: 2\r\n}");
}

#[test]
fn half_valid_input_never_panics() {
    let pieces =
        ["a {", "node {", "nodelist {", "}", "a: b", "a:", ": b", "", "#", "\u{a0}", "{", "x"];
    let mut rng = StdRng::seed_from_u64(1);
    for _ in 0..20_000 {
        let mut file = String::new();
        for _ in 0..8 {
            file.push_str(pieces[rng.random_range(0..pieces.len())]);
            file.push('\n');
        }
        let Ok(mut conf) = Conf::parse(file.as_bytes()) else { continue };
        let _ = conf.set("a.a", "1");
        let _ = conf.add_node("x", Some("y"));
        let _ = conf.delete_node("x");
    }
}
