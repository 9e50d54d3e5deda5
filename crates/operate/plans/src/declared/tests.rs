use admin::review::Force;
use admin::source::CibLocation;

use super::*;
use crate::fixture::{self, load};
use crate::{Local, Op, propose};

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
    let file = File { content, prune, secrets };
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
