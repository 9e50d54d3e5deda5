use admin::review::Force;
use admin::source::CibLocation;

use super::*;
use crate::fixture::{self, load};
use crate::{Local, Op, propose};

mod agents;

const FILE: &str = "node n1 attributes site=a\n\
    primitive db ocf:test:Db params password=hunter22 port=1\n\
    primitive web ocf:test:Web\nproperty stonith-enabled=false\n";

fn applied(cib: &Element, content: &str, prune: bool) -> (Element, Vec<String>) {
    try_apply(cib, content, prune, &[]).unwrap()
}

fn try_apply(
    cib: &Element,
    content: &str,
    prune: bool,
    secrets: &[(&str, &str)],
) -> Result<(Element, Vec<String>)> {
    let secrets = &secrets.iter().map(|(a, b)| ((*a).into(), (*b).into())).collect();
    let file = File { content, prune, secrets, force: Force::No };
    apply(&Local(CibLocation::local()), cib, &file, &Secrets::default())
}

/// The cluster of [`FILE`], after operators and agents have worked on it.
fn in_use() -> Element {
    load(
        &applied(&fixture::empty(), FILE, false).0,
        "node n1 attributes site=a standby=on db-data-status=LATEST other=1\n\
         primitive web ocf:test:Web meta target-role=Stopped\n\
         location cli-ban-web-on-n2 web -inf: n2\n\
         property maintenance-mode=true dc-version=3\nproperty quorate-tokens: token-a=b\n\
         property redis_replication: db_REPL_INFO=n1\n",
    )
}

#[test]
fn what_operators_and_agents_own_is_kept() {
    let cib = in_use();
    for prune in [false, true] {
        assert_eq!(applied(&cib, FILE, prune), (cib.clone(), Vec::new()));
        let file = FILE.replace("site=a", "site=b standby=off").replace("Web", "Web params a=1");
        let (changed, _) = applied(&cib, &file, prune);
        let changes = admin::describe::describe(&cib, &changed, &Secrets::default());
        assert_eq!(changes.len(), 2, "{changes:?}");
        assert!(changes.contains(&"  n1: site=b (was a)".into()), "{changes:?}");
        assert_eq!(applied(&changed, &file, prune).0, changed);
    }
    let (started, _) = applied(&cib, &FILE.replace("Web", "Web meta target-role=Started"), false);
    assert!(!started.to_text().contains("Stopped"));
}

#[test]
fn removing_needs_prune() {
    let (cib, file) = (in_use(), FILE.replace("primitive web ocf:test:Web\n", ""));
    let (same, notes) = applied(&cib, &file, false);
    assert_eq!(same, cib);
    assert!(notes[0].contains("parts of them: web. --prune"), "{notes:?}");
    assert!(!applied(&cib, &file, true).0.to_text().contains("web"));
}

#[test]
fn a_file_without_options_gets_no_note_about_what_it_lacks() {
    let (changed, notes) = applied(&in_use(), "primitive mail ocf:test:Mail", false);
    assert!(changed.find_id("mail").is_some() && changed.find_id("web").is_some());
    assert!(notes.is_empty(), "{notes:?}");
}

#[test]
fn an_export_has_no_secret_and_nothing_owned() {
    let cib = in_use();
    for format in [Format::Text, Format::Xml] {
        let text = export(&cib, format, &Secrets::default());
        for hidden in ["hunter22", "standby", "LATEST", "cli-ban", "token", "dc-version", "REPL"] {
            assert!(!text.contains(hidden), "{text}");
        }
        assert_eq!(Vec::from_iter(secret_names(&text)), ["DB_PASSWORD"]);
        assert_eq!(applied(&cib, &text, true).0, cib);
        let error = try_apply(&fixture::empty(), &text, false, &[]).unwrap_err();
        assert!(error.detail.contains("DB_PASSWORD has no value"), "{error}");
        let (new, _) =
            try_apply(&fixture::empty(), &text, false, &[("DB_PASSWORD", "a'\"b")]).unwrap();
        assert!(new.descendants().any(|it| it.get("value") == Some("a'\"b")));
        assert_eq!(export(&new, format, &Secrets::default()), text);
    }
}

#[test]
fn a_placeholder_is_a_whole_secret_value() {
    for (value, expected) in [("${secret:A}", "cannot hold a secret"), ("x${secret:A}", "invalid")]
    {
        let file = FILE.replace("port=1", &format!("port=\"{value}\""));
        let error = try_apply(&in_use(), &file, false, &[("A", "b")]).unwrap_err();
        assert!(error.detail.contains(expected), "{error}");
    }
}

#[test]
fn an_empty_file_is_refused() {
    let op = Op::Apply { text: "\n".into(), prune: true, secrets: BTreeMap::new() };
    let host = Local(CibLocation::local());
    let error = propose(&host, &in_use(), vec![op], Force::No, &|| false).err().unwrap();
    assert!(error.detail.contains("empty"), "{error}");
}

#[test]
fn an_export_omits_what_earlier_maintenance_has_left() {
    let left = "primitive web ocf:test:Web meta target-role=Started is-managed=true maintenance=false\n\
                property maintenance-mode=false";
    let exported = |cib: &Element| export(cib, Format::Text, &Secrets::default());
    let cib = load(&in_use(), left);
    let text = exported(&cib);
    assert!(!text.contains("meta") && !text.contains("maintenance"), "{text}");
    assert_eq!(applied(&cib, &text, true).0, cib);
    let text = exported(&load(&cib, "rsc_defaults target-role=Stopped"));
    assert!(text.contains("target-role=Started"), "{text}");
}

#[test]
fn an_attribute_may_begin_with_the_name_of_a_resource() {
    let file = FILE.replace("site=a", "web-allowed=1 web-seen=2")
        + "location l web rule -inf: not_defined web-allowed";
    let (cib, _) = applied(&in_use(), &file, false);
    assert!(cib.to_text().contains("web-seen"));
    let text = export(&cib, Format::Text, &Secrets::default());
    assert!(text.contains("web-allowed=1") && !text.contains("web-seen"), "{text}");
    assert_eq!(applied(&cib, &text, true).0, cib);
}

#[test]
fn old_spellings_are_converted_without_drift() {
    let file = "primitive db ocf:test:Db\nms ha db meta master-max=2\n\
                property default-resource-stickiness=100 stonith-enabled=false";
    for (file, prune) in
        [(file.to_owned(), false), (format!("{file}\nrsc_defaults priority=1"), true)]
    {
        let empty = fixture::empty().with("validate-with", "pacemaker-4.0");
        let (cib, _) = applied(&empty, &file, prune);
        let text = export(&cib, Format::Text, &Secrets::default());
        for part in ["clone ha db", "promotable=true", "promoted-max=2", "resource-stickiness=100"]
        {
            assert!(text.contains(part), "{text}");
        }
        assert_eq!(applied(&cib, &file, true).0, cib);
    }
}

#[test]
fn a_plan_names_the_services_that_it_stops_or_cannot_test() {
    let cib = fixture::running(FILE);
    for (web, stopped) in [
        ("primitive web ocf:test:Web params a=1\nlocation l web inf: n3\n", &[][..]),
        ("primitive web ocf:test:Web meta target-role=Stopped\n", &["web"]),
        ("primitive web ocf:test:Web\nlocation l web rule -inf: defined #uname\n", &["web"]),
        ("", &["web"]),
    ] {
        let file = FILE.replace("primitive web ocf:test:Web\n", web);
        assert_eq!(fixture::proposed(&cib, &file, true).stopped, stopped, "{web}");
    }
    let frozen = fixture::settled(&load(&cib, "property maintenance-mode=true"), &[]);
    let warnings =
        fixture::proposed(&frozen, &FILE.replace("port=1", "port=2"), true).plan.warnings;
    assert!(
        warnings.iter().any(|it| it.starts_with("The change of db stays untested")),
        "{warnings:?}"
    );
}
