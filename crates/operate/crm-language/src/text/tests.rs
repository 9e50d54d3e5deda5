//! Tests of saving a configuration as crm shell text and loading it again.

mod random;

use xml::{Element, Node};

use super::definitions;
use crate::grammar::AgentResolver;
use crate::session::{Scope, Session};
use crate::show::render;

/// Resolves unqualified agents to `ocf:heartbeat`.
struct Heartbeat;

impl AgentResolver for Heartbeat {
    fn resolve_agent(&self, agent: &str) -> Option<(String, Option<String>, String)> {
        Some(("ocf".into(), Some("heartbeat".into()), agent.rsplit(':').next()?.into()))
    }
}

fn cib(configuration: &str) -> Element {
    xml::parse(&format!(
        "<cib epoch='1' num_updates='0' admin_epoch='0' validate-with='pacemaker-3.9' \
         crm_feature_set='3.16.1'><configuration>{configuration}</configuration><status/></cib>"
    ))
    .unwrap()
}

fn empty() -> Element {
    cib("<crm_config/><nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes>\
         <resources/><constraints/>")
}

fn load(session: &mut Session, scope: Scope<'_>, text: &str) {
    let definitions =
        definitions(text, &Heartbeat).unwrap_or_else(|error| panic!("{error}\n{text}"));
    session.load(scope, definitions).unwrap_or_else(|error| panic!("{error}\n{text}"));
}

/// Checks that loading the output of `show` changes nothing, and reproduces the configuration in an
/// empty CIB.
fn check(name: &str, document: &Element) {
    let shown = render(&Session::new(document.clone()), &[], &Heartbeat).unwrap();
    let mut same = Session::new(document.clone());
    load(&mut same, Scope::All, &shown);
    if same.is_changed() {
        let (a, b) = (document.to_pretty(), same.cib().to_pretty());
        let first = a.lines().zip(b.lines()).find(|(a, b)| a != b);
        panic!("{name}: loading what is shown changed {first:?}\n{shown}");
    }
    let mut alone = document.clone();
    *alone.child_or_new("configuration") = empty().child("configuration").unwrap().clone();
    alone.at_mut(&["configuration", "nodes"]).unwrap().clear_children();
    let mut alone = Session::new(alone);
    load(&mut alone, Scope::All, &shown);
    let again = render(&alone, &[], &Heartbeat).unwrap();
    let first = shown.lines().zip(again.lines()).find(|(a, b)| a != b);
    assert!(shown == again, "{name}: loaded alone it differs: {first:?}\n{shown}");
}

#[test]
fn special_values_round_trip() {
    let values = [
        "",
        " ",
        "a b",
        "line\nend",
        "tab\tin it",
        "\"",
        "it's",
        "back\\slash",
        "end\\",
        "a=b",
        "=",
        "é ü 漢",
        "# no comment",
        "$id=x",
        "(",
        "a:b",
        "<&>",
        "\r",
        "rule",
        "op monitor",
        "@x",
        "{a}",
    ];
    for value in values {
        let set = |tag: &str, id: &str| {
            let pair = Element::new("nvpair").with("id", format!("{id}-v")).with("name", "v");
            Element::new(tag).with("id", id).with_child(pair.with("value", value))
        };
        let mut document = empty();
        let primitive = Element::new("primitive")
            .with("id", "p")
            .with("class", "ocf")
            .with("provider", "heartbeat")
            .with("type", "Dummy")
            .with("description", value)
            .with_child(set("instance_attributes", "p-instance_attributes"))
            .with_child(set("meta_attributes", "odd"));
        let configuration = document.child_mut("configuration").unwrap();
        configuration.child_or_new("resources").push(primitive);
        configuration
            .child_or_new("crm_config")
            .push(set("cluster_property_set", "cib-bootstrap-options"));
        for section in ["rsc_defaults", "op_defaults"] {
            configuration.child_or_new(section).push(set("meta_attributes", section));
        }
        let node = configuration.child_or_new("nodes").child_mut("node").unwrap();
        node.push(set("instance_attributes", "nodes-1"));
        check(&format!("{value:?}"), &document);
    }
}

#[test]
fn unusual_documents_round_trip() {
    const P: &str = "class='ocf' provider='heartbeat' type='Dummy'";
    let resources = |inside: &str| {
        cib(&format!(
            "<crm_config/><nodes><node id='1' uname='n1' type='normal'/></nodes><resources>{inside}\
             <primitive id='a' {P}/><primitive id='b' {P}/></resources><constraints/>"
        ))
    };
    let constraints = |inside: &str| {
        cib(&format!(
            "<crm_config/><nodes/><resources><primitive id='a' {P}/><primitive id='b' {P}/>\
             <primitive id='c' {P}/></resources><constraints>{inside}</constraints>"
        ))
    };
    let section = |inside: &str| {
        cib(&format!(
            "<crm_config/><nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes>\
             <resources><primitive id='a' {P}/></resources><constraints/>{inside}"
        ))
    };
    let bundle = format!(
        "<bundle id='bu'><podman image='x:y' replicas='2'/><network ip-range-start='10.0.0.1'>\
         <port-mapping id='pm' port='80'/></network><storage><storage-mapping id='sm' \
         source-dir='/a' target-dir='/b'/></storage><meta_attributes id='bu-meta_attributes'>\
         <nvpair id='x' name='target-role' value='Started'/></meta_attributes><primitive id='in' {P}/>\
         </bundle>"
    );
    let odd_group = format!(
        "<group id='g' description='a&#10;b'><!-- why --><primitive id='in' {P}/></group>\
         <clone id='c'><group id='g2'><primitive id='in2' {P}><operations><op id='o' \
         name='monitor' interval='1s'/></operations></primitive></group></clone>"
    );
    for (name, document) in [
        ("a bundle", resources(&bundle)),
        ("containers as XML", resources(&odd_group)),
        ("comments", resources("<!-- of a -->")),
        (
            "sets",
            constraints(
                "<rsc_order id='o'><resource_set id='o-0' sequential='false' action='promote'>\
             <resource_ref id='a'/></resource_set><resource_set id='o-1'><resource_ref id='b'/>\
             <resource_ref id='c'/></resource_set></rsc_order><rsc_colocation id='co' score='1'>\
             <resource_set id='s' require-all='false'><resource_ref id='a'/><resource_ref id='b'/>\
             </resource_set></rsc_colocation><rsc_ticket id='t' ticket='tt'><resource_set id='t-0' \
             sequential='true'><resource_ref id='a'/><resource_ref id='b'/></resource_set>\
             </rsc_ticket>",
            ),
        ),
        (
            "locations",
            constraints(
                "<!-- far --><rsc_location id='l' rsc='a' node='n1' score='INFINITY'/><rsc_location \
             id='m' rsc-pattern='a.*' node='n1' score='1'/><rsc_location id='n' node='n1' score='1'>\
             <resource_set id='n-set'><resource_ref id='a'/></resource_set></rsc_location>\
             <rsc_location id='r' rsc='b'><rule id='r1' score='5'><expression id='e' attribute='x' \
             operation='eq' value='1'/><rule id='r2' boolean-op='or'><expression id='e2' \
             attribute='y' operation='defined'/></rule></rule></rsc_location>",
            ),
        ),
        (
            "alerts",
            section(
                "<alerts><alert id='al' path='/bin/x y'><select><select_nodes/><select_attributes>\
             <attribute id='al-0' name='z'/></select_attributes></select><recipient id='al-recipient-1' \
             value='me' description='d'/><recipient id='odd' value='you'/></alert></alerts>",
            ),
        ),
        (
            "access",
            section(
                "<acls><acl_target id='u'><role id='r'/></acl_target><acl_role id='r'><acl_permission \
             id='r-0' kind='read' xpath=\"//x[@id='a b']\"/><acl_permission id='q' kind='deny' \
             object-type='nvpair' attribute='value'/></acl_role></acls>",
            ),
        ),
        (
            "topologies",
            section(
                "<fencing-topology><!-- both --><fencing-level id='f1' target='n1' index='1' devices='a'/>\
             <fencing-level id='f9' target='n2' index='3' devices='a'/></fencing-topology>",
            ),
        ),
        (
            "equal levels",
            section(
                "<fencing-topology><fencing-level id='f1' target='n1' index='1' devices='a'/>\
             <fencing-level id='f9' target='n2' index='1' devices='a'/></fencing-topology>",
            ),
        ),
        (
            "defaults with rules",
            section(
                "<rsc_defaults><meta_attributes id='x' score='4'><rule id='xr' score='1'><rsc_expression \
             id='xe' class='ocf'/></rule><nvpair id='xn' name='a' value='b'/></meta_attributes>\
             </rsc_defaults><op_defaults><meta_attributes id='y'><rule id='yr' score='1'>\
             <op_expression id='ye' name='start'/></rule><nvpair id='yn' name='timeout' value='1'/>\
             </meta_attributes></op_defaults><tags><tag id='t'><obj_ref id='a'/></tag></tags>",
            ),
        ),
    ] {
        check(name, &document);
    }
    check("a sample", &generate::sample::document(20, 3));
}

#[test]
fn random_clusters_round_trip() {
    for seed in 0..60 {
        let document = generate::wild(&mut generate::Dice::new(seed));
        check(&format!("seed {seed}"), &document);
    }
}

#[test]
fn the_order_of_lines_does_not_matter() {
    let mut session = Session::new(empty());
    load(
        &mut session,
        Scope::All,
        "location l g 100: n1\nclone c g\ngroup g a b\nprimitive b Dummy\nprimitive a Dummy\n",
    );
    let resources = session.cib().at(&["configuration", "resources"]).unwrap();
    let ids: Vec<_> = resources.descendants().filter_map(Element::id).collect();
    assert_eq!(ids, ["c", "g", "a", "b"]);
    assert_eq!(session.object("l").unwrap().get("rsc"), Some("g"));
    // New resources keep their text order, which determines the order of placement.
    load(&mut session, Scope::Update, "primitive z Dummy\nprimitive y Dummy\n");
    let resources = session.cib().at(&["configuration", "resources"]).unwrap();
    assert_eq!(resources.children().filter_map(Element::id).collect::<Vec<_>>(), ["c", "z", "y"]);
    for (text, error) in [
        ("tag t a\ntag t b", "Cannot create tag with ID 't': Found existing tag with same ID."),
        ("group h a", "Cannot create group:h: Child primitive:a already in group:g"),
        ("group h nosuch", "h refers to missing object nosuch"),
        ("group h h2\ngroup h2 h", "h cannot contain itself, directly or indirectly"),
    ] {
        let before = session.cib().clone();
        let definitions = definitions(text, &Heartbeat).unwrap();
        assert_eq!(session.load(Scope::Update, definitions).unwrap_err().to_string(), error);
        assert_eq!(session.cib(), &before);
    }
}

#[test]
fn an_update_keeps_the_options_it_does_not_name() {
    let mut session = Session::new(empty());
    load(
        &mut session,
        Scope::All,
        "property maintenance-mode=true no-quorum-policy=freeze\nproperty $id=more batch-limit=3\n\
         rsc_defaults resource-stickiness=100\nprimitive a Dummy params x=1 y=2\n",
    );
    let update = "property no-quorum-policy=ignore\nproperty more: batch-limit=4 cluster-delay=5\n\
                  rsc_defaults migration-threshold=3\nprimitive a Dummy params x=3\n";
    let options = |session: &Session| -> Vec<String> {
        let pairs = session.configuration().unwrap().descendants().filter(|e| e.name() == "nvpair");
        pairs.map(|p| format!("{}={}", p.get("name").unwrap(), p.get("value").unwrap())).collect()
    };
    let mut updated = session.clone();
    load(&mut updated, Scope::Update, update);
    assert_eq!(
        options(&updated),
        [
            "maintenance-mode=true",
            "no-quorum-policy=ignore",
            "batch-limit=4",
            "cluster-delay=5",
            "x=3",
            "resource-stickiness=100",
            "migration-threshold=3"
        ]
    );
    load(&mut session, Scope::All, update);
    assert_eq!(
        options(&session),
        [
            "no-quorum-policy=ignore",
            "batch-limit=4",
            "cluster-delay=5",
            "x=3",
            "migration-threshold=3"
        ]
    );
}

#[test]
fn comments_attach_to_the_next_definition() {
    let text = "# the first node\nnode 1: n1\nnode 2: n2\n# the drbd device\n# under the volume\n\
                primitive p Dummy\n# both - - of them\ngroup g p\n# never without\nproperty \
                cib-bootstrap-options: \\\n\tstonith-enabled=true\n";
    let mut session = Session::new(empty());
    load(&mut session, Scope::Update, &text.replace("- -", "--"));
    assert_eq!(render(&session, &[], &Heartbeat).unwrap(), text);
    let first = session.object("p").unwrap().nodes().get(0).cloned();
    assert_eq!(first, Some(Node::Comment("# the drbd device".into())));
    // Loading an object replaces its comments.
    load(&mut session, Scope::Update, "# new\nprimitive p Dummy\n");
    assert!(render(&session, &["p".into()], &Heartbeat).unwrap().starts_with("# new\nprimitive"));
}

/// Run manually: `QUORATE_DOCUMENTS=FOLDER cargo test -p crm -- --ignored every_document`.
#[test]
#[ignore = "needs a directory of documents in QUORATE_DOCUMENTS"]
fn every_document_of_a_folder_round_trips() {
    let folder = std::env::var("QUORATE_DOCUMENTS").expect("QUORATE_DOCUMENTS names a folder");
    let mut failed = Vec::new();
    let mut documents = 0;
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        let Ok(document) = xml::parse(&std::fs::read_to_string(&path).unwrap()) else { continue };
        documents += 1;
        if std::panic::catch_unwind(|| check(&path.to_string_lossy(), &document)).is_err() {
            failed.push(path);
        }
    }
    assert!(failed.is_empty() && documents > 0, "{} of {documents}: {failed:#?}", failed.len());
}

/// Loads `count` resources and constraints, and again with other values.
fn load_twice(count: usize) {
    let mut session = Session::new(empty());
    for value in ["a", "b"] {
        let text: String = (0..count)
            .map(|n| {
                format!("primitive p{n} Dummy params fake={value}\nlocation l{n} p{n} 1: n1\n")
            })
            .collect();
        let definitions = definitions(&text, &Heartbeat).unwrap();
        session.load(Scope::Update, definitions).unwrap();
    }
}

#[test]
fn loading_is_linear() {
    growth::assert_linear(100, load_twice);
}

#[test]
fn comment_lines_have_no_terminal_controls() {
    let element = xml::parse("<a><!-- x\u{9b}2J\r\n# y --></a>").unwrap();
    assert_eq!(super::comments_in(&element), ["# x\\302\\2332J", "# y"]);
}
