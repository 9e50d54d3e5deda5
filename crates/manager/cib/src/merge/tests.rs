//! Tests of the three-way merge of an edit ("ours") with concurrent CIB changes ("theirs").

use std::collections::BTreeSet;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use xml::{Element, Node};

use super::{Conflict, merge};
use crate::{patch, schema};

/// The configuration that both sides read before making their changes.
const READ: &str = "<crm_config><cluster_property_set id='cib-bootstrap-options'>\
    <nvpair id='o-a' name='a' value='1'/><nvpair id='o-b' name='b' value='1'/>\
    </cluster_property_set></crm_config><nodes><node id='1' uname='n1'/></nodes><resources>\
    <primitive id='p' class='ocf' provider='pacemaker' type='Dummy'>\
    <instance_attributes id='p-i'><nvpair id='p-i-x' name='x' value='1'/></instance_attributes>\
    <operations><op id='p-monitor' name='monitor' interval='10s'/></operations></primitive>\
    <group id='g'><primitive id='q' class='ocf' provider='pacemaker' type='Dummy'/>\
    <primitive id='r' class='ocf' provider='pacemaker' type='Dummy'/></group></resources>\
    <constraints><rsc_location id='l' rsc='p' node='n1' score='5'/></constraints>";

fn cib(configuration: &str) -> Element {
    xml::parse(&format!(
        "<cib epoch='1' num_updates='0' admin_epoch='0' validate-with='pacemaker-3.9' \
         crm_feature_set='3.16.1'><configuration>{configuration}</configuration><status>\
         <node_state id='1' uname='n1'><lrm id='1'><lrm_resources><lrm_resource id='q' class='ocf' \
         provider='pacemaker' type='Dummy'/></lrm_resources></lrm></node_state></status></cib>"
    ))
    .unwrap()
}

/// [`READ`] with each `(old, new)` replacement applied.
fn with(edits: &[(&str, &str)]) -> Element {
    let mut text = READ.to_owned();
    for (old, new) in edits {
        assert!(text.contains(old), "{old}");
        text = text.replacen(old, new, 1);
    }
    cib(&text)
}

#[test]
fn independent_changes_merge() {
    const NEW: &str = "<primitive id='new' class='ocf' provider='pacemaker' type='Dummy'/>";
    let in_group = format!("<group id='g'>{NEW}");
    let defaults = |name: &str| {
        format!(
            "</constraints><rsc_defaults><meta_attributes id='rsc-options'>\
             <nvpair id='rsc-options-{name}' name='{name}' value='9'/></meta_attributes></rsc_defaults>"
        )
    };
    let (first, second) = (defaults("first"), defaults("second"));
    // The name of the case, our replacements and theirs.
    let cases: &[(&str, &[(&str, &str)], &[(&str, &str)])] = &[
        (
            "options of one set",
            &[("'a' value='1'", "'a' value='2'")],
            &[("'b' value='1'", "'b' value='3'")],
        ),
        ("attributes of one element", &[("score='5'", "score='6'")], &[("node='n1'", "node='n2'")]),
        ("the same change", &[("score='5'", "score='6'")], &[("score='5'", "score='6'")]),
        (
            "a parameter and a move",
            &[("name='x' value='1'", "name='x' value='2'")],
            &[("score='5'", "score='7'")],
        ),
        (
            "a new member and a parameter",
            &[("<group id='g'>", &in_group)],
            &[("interval='10s'", "interval='9s'")],
        ),
        ("sections that both made", &[("</constraints>", &first)], &[("</constraints>", &second)]),
        (
            "a deletion and a change",
            &[("<rsc_location id='l' rsc='p' node='n1' score='5'/>", "")],
            &[("'a' value='1'", "'a' value='8'")],
        ),
    ];
    for (name, ours, theirs) in cases {
        let (ours_done, theirs_done) = (with(ours), with(theirs));
        let merged = merge(&with(&[]), &ours_done, &theirs_done)
            .unwrap_or_else(|conflicts| panic!("{name}: {conflicts:?}"));
        assert_eq!(facts(&merged), expected(&with(&[]), &ours_done, &theirs_done), "{name}");
        assert!(schema::validate(&merged).is_ok(), "{name}");
    }
}

#[test]
fn moved_resource_keeps_its_changes() {
    let read = cib(READ);
    let mut ours = read.clone();
    let resources = ours.at_mut(&["configuration", "resources"]).unwrap();
    let moved = resources.child_with_id("primitive", "p").unwrap().clone();
    resources.retain_children(|child| child.id() != Some("p"));
    resources.child_with_id_mut("group", "g").unwrap().push(moved);
    let theirs = with(&[("name='x' value='1'", "name='x' value='2'")]);
    let merged = merge(&read, &ours, &theirs).unwrap();
    let group = merged.find_id("g").unwrap();
    assert_eq!(group.children().filter_map(Element::id).collect::<Vec<_>>(), ["q", "r", "p"]);
    assert_eq!(group.find_id("p-i-x").unwrap().get("value"), Some("2"));
}

#[test]
fn conflicts_show_both_versions() {
    const P: &str = "<rsc_location id='l' rsc='p' node='n1' score='5'/>";
    const GROUP: &str = "<primitive id='q' class='ocf' provider='pacemaker' type='Dummy'/>\
        <primitive id='r' class='ocf' provider='pacemaker' type='Dummy'/>";
    const SWAPPED: &str = "<primitive id='r' class='ocf' provider='pacemaker' type='Dummy'/>\
        <primitive id='q' class='ocf' provider='pacemaker' type='Dummy'/>";
    let new = |kind: &str| {
        format!("<resources><primitive id='new' class='ocf' provider='pacemaker' type='{kind}'/>")
    };
    let (dummy, stateful) = (new("Dummy"), new("Stateful"));
    let three = |order: &str| {
        let members: String = order
            .chars()
            .map(|id| {
                format!("<primitive id='{id}' class='ocf' provider='pacemaker' type='Dummy'/>")
            })
            .collect();
        cib(&READ.replacen(GROUP, &members, 1))
    };
    let conflict_text = |read: &Element, ours: &Element, theirs: &Element| -> String {
        let conflicts = merge(read, ours, theirs).unwrap_err();
        conflicts.iter().map(Conflict::to_string).collect::<Vec<_>>().join("\n")
    };
    let read = cib(READ);
    for (ours, theirs, message) in [
        (
            with(&[("'a' value='1'", "'a' value='2'")]),
            with(&[("'a' value='1'", "'a' value='3'")]),
            "cluster_property_set cib-bootstrap-options: a is `2` in your edit but `3` in the CIB (it was `1`)",
        ),
        (
            with(&[("name='x' value='1'", "name='x' value='2'")]),
            with(&[(
                "<nvpair id='p-i-x' name='x' value='1'/>",
                "<nvpair id='p-i-y' name='y' value='1'/>",
            )]),
            "primitive p: x is `2` in your edit but not set in the CIB (it was `1`)",
        ),
        (
            with(&[("score='5'", "score='6'")]),
            with(&[("score='5'", "score='7'")]),
            "rsc_location l: score is `6` in your edit but `7` in the CIB (it was `5`)",
        ),
        (
            with(&[(P, "")]),
            with(&[("score='5'", "score='7'")]),
            "rsc_location l is deleted in your edit but was changed in the CIB: \
             <rsc_location id=\"l\" rsc=\"p\" node=\"n1\" score=\"7\"/>",
        ),
        (
            with(&[("score='5'", "score='7'")]),
            with(&[(P, "")]),
            "rsc_location l is changed in your edit but was deleted from the CIB: \
             <rsc_location id=\"l\" rsc=\"p\" node=\"n1\" score=\"7\"/>",
        ),
        (
            with(&[("<resources>", &dummy)]),
            with(&[("<resources>", &stateful)]),
            "primitive new was created twice; in your edit: <primitive id=\"new\" class=\"ocf\" \
             provider=\"pacemaker\" type=\"Dummy\"/>; in the CIB: <primitive id=\"new\" class=\"ocf\" \
             provider=\"pacemaker\" type=\"Stateful\"/>",
        ),
        (
            with(&[(
                "<constraints>",
                "<constraints><rsc_location id='m' rsc='q' node='n1' score='1'/>",
            )]),
            with(&[(GROUP, "<primitive id='r' class='ocf' provider='pacemaker' type='Dummy'/>")]),
            "rsc_location m refers to q, which was deleted from the CIB",
        ),
    ] {
        assert_eq!(conflict_text(&read, &ours, &theirs), message);
    }
    assert!(merge(&read, &with(&[(GROUP, SWAPPED)]), &with(&[(GROUP, SWAPPED)])).is_ok());
    assert_eq!(
        conflict_text(&three("abc"), &three("cba"), &three("bac")),
        "group g: the order is `primitive c primitive b primitive a` in your edit but \
         `primitive b primitive a primitive c` in the CIB"
    );
}

/// Flattens a document into a set of facts: each element's name, attributes and location. Option
/// sets contribute only their options.
fn facts(cib: &Element) -> BTreeSet<String> {
    fn walk(element: &Element, path: &str, facts: &mut BTreeSet<String>) {
        let option = element.get("name").filter(|_| element.name() == "nvpair");
        let own = match (option, element.id()) {
            (Some(name), _) => format!("{path} option {name}"),
            (None, Some(id)) => id.to_owned(),
            (None, None) => format!("{path}/{}", element.name()),
        };
        if option.is_none() && element.id().is_some() && !element.name().ends_with("_attributes") {
            facts.insert(format!("{own} is {} in {path}", element.name()));
        }
        for (name, value) in element.attrs().filter(|(name, _)| *name != "id") {
            facts.insert(format!("{own} {name}={value}"));
        }
        for child in element.children() {
            walk(child, &own, facts);
        }
    }
    let mut all = BTreeSet::new();
    walk(cib.child("configuration").unwrap(), "", &mut all);
    all
}

/// The expected facts after a merge: `now`, minus our removals, plus our additions.
fn expected(read: &Element, wanted: &Element, now: &Element) -> BTreeSet<String> {
    let (read, wanted, now) = (facts(read), facts(wanted), facts(now));
    let stays = now.into_iter().filter(|fact| !read.contains(fact) || wanted.contains(fact));
    stays.chain(wanted.difference(&read).cloned()).collect()
}

/// Makes a random, realistic change.
fn edit(cib: &mut Element, rng: &mut StdRng) {
    let value = rng.random_range(0..3).to_string();
    let at = rng.random_range(0..6);
    let resources = cib.at_mut(&["configuration", "resources"]).unwrap();
    match rng.random_range(0..8) {
        0 | 1 => {
            // Add or change a parameter.
            let name = ["state", "fake", "more"][rng.random_range(0..3)];
            resources.for_each_mut(&mut |element| {
                let Some(id) = element.id().map(str::to_owned) else { return };
                if element.name() != "instance_attributes"
                    || id != format!("rsc{at}-instance_attributes")
                {
                    return;
                }
                element.retain_children(|pair| pair.get("name") != Some(name));
                let pair = Element::new("nvpair").with("id", format!("{id}-{name}"));
                element.push(pair.with("name", name).with("value", &value));
            });
        }
        2 => {
            let id = format!("new{}", rng.random_range(0..3));
            if resources.find_id(&id).is_none() {
                let new = Element::new("primitive").with("id", id).with("class", "ocf");
                resources.push(
                    new.with("provider", "pacemaker")
                        .with("type", ["Dummy", "Stateful"][rng.random_range(0..2)]),
                );
            }
        }
        3 => resources.retain_children(|child| child.id() != Some(&format!("rsc{at}"))),
        4 => {
            // Move a resource into or out of the group.
            let id = format!("rsc{at}");
            let top = resources.child_with_id("primitive", &id).cloned();
            if let Some(top) = top {
                resources.retain_children(|child| child.id() != Some(&id));
                if let Some(group) = resources.child_with_id_mut("group", "group0") {
                    group.push(top);
                }
            } else if let Some(group) = resources.child_with_id_mut("group", "group0")
                && group.children().count() > 1
                && let Some(member) = group.child_with_id("primitive", &id).cloned()
            {
                group.retain_children(|child| child.id() != Some(&id));
                resources.push(member);
            }
        }
        5 => {
            if let Some(group) = resources.child_with_id_mut("group", "group0") {
                let nodes = group.nodes_mut();
                if !nodes.is_empty() {
                    let member = nodes.remove(rng.random_range(0..nodes.len()));
                    nodes.insert(rng.random_range(0..nodes.len() + 1), member);
                }
            }
        }
        6 => {
            let comment = Node::Comment(format!("# {value}").into());
            let place = rng.random_range(0..resources.nodes().len());
            if !resources.nodes().iter().any(|node| *node == comment) {
                resources.nodes_mut().insert(place, comment);
            }
        }
        _ => {
            let options =
                cib.at_mut(&["configuration", "crm_config", "cluster_property_set"]).unwrap();
            let name = ["stonith-enabled", "symmetric-cluster"][rng.random_range(0..2)];
            let old = options.children().any(|pair| pair.get("name") == Some(name));
            options.retain_children(|pair| pair.get("name") != Some(name));
            if !old || rng.random_range(0..3) > 0 {
                let pair =
                    Element::new("nvpair").with("id", format!("cib-bootstrap-options-{name}"));
                options.push(
                    pair.with("name", name)
                        .with("value", ["true", "false"][rng.random_range(0..2)]),
                );
            }
        }
    }
}

#[test]
fn nothing_that_either_side_did_is_lost() {
    let read = generate::sample::document(6, 1);
    let (mut merged, mut disputed) = (0, 0);
    for seed in 1..250_u64 {
        let mut rng = StdRng::seed_from_u64(seed);
        let (mut ours, mut theirs) = (read.clone(), read.clone());
        for _ in 0..=rng.random_range(0..6) {
            edit(&mut ours, &mut rng);
        }
        for _ in 0..=rng.random_range(0..6) {
            edit(&mut theirs, &mut rng);
        }
        assert!(merge(&read, &ours, &read).as_ref() == Ok(&ours), "seed {seed}");
        assert!(merge(&read, &read, &theirs).as_ref() == Ok(&theirs), "seed {seed}");
        let result = merge(&read, &ours, &theirs);
        assert_eq!(
            result.is_ok(),
            merge(&read, &theirs, &ours).is_ok(),
            "seed {seed}: one side only"
        );
        let Ok(result) = result else {
            disputed += 1;
            continue;
        };
        merged += 1;
        let (actual, right) = (facts(&result), expected(&read, &ours, &theirs));
        let wrong: Vec<_> = actual.symmetric_difference(&right).collect();
        assert!(wrong.is_empty(), "seed {seed}: {wrong:?}");
        // The patch must produce the result, and must not apply to any other version.
        if let Some(patch) = super::patch(&theirs, &result) {
            let there = patch::apply(&theirs, &patch).unwrap();
            assert!(facts(&there) == actual, "seed {seed}");
            let mut other = theirs.clone();
            other.set("num_updates", "1");
            assert!(patch::apply(&other, &patch).is_err(), "seed {seed}");
        }
    }
    assert!(merged > 100 && disputed > 25, "{merged} merged, {disputed} disputed");
}

/// Merges resources: `g( a ) b` is the group `g` with the primitive `a`, and the primitive `b`.
/// Returns the conflicts, or the ids of the result.
fn merge_resources([read, ours, theirs]: [&str; 3]) -> String {
    let document = |resources: &str| {
        let words = resources.split(' ').map(|word| match word {
            ")" => "</group>".to_owned(),
            "" => String::new(),
            _ if word.ends_with('(') => format!("<group id='{}'>", &word[..1]),
            _ => format!("<primitive id='{word}' class='ocf' provider='pacemaker' type='Dummy'/>"),
        });
        let resources = String::from_iter(words);
        cib(&format!("<crm_config/><nodes/><resources>{resources}</resources><constraints/>"))
    };
    match merge(&document(read), &document(ours), &document(theirs)) {
        Ok(merged) => {
            let resources = merged.at(&["configuration", "resources"]).unwrap();
            Vec::from_iter(resources.descendants().filter_map(Element::id)).join(" ")
        }
        Err(conflicts) => Vec::from_iter(conflicts.iter().map(Conflict::to_string)).join("; "),
    }
}

#[test]
fn moves_conflict_only_if_they_differ() {
    let (read, into_g, into_h) = ("g( a ) h( b ) p", "g( a p ) h( b )", "g( a ) h( b p )");
    for (ours, theirs, expected) in [
        (into_g, into_h, "primitive p is in group g in your edit but in group h in the CIB"),
        (into_g, into_g, "g a p h b"),
        (into_g, read, "g a p h b"),
        (read, into_h, "g a h b p"),
    ] {
        assert_eq!(merge_resources([read, ours, theirs]), expected);
    }
}

#[test]
fn two_elements_cannot_move_into_each_other() {
    let sides = ["g( a ) h( b )", "h( b g( a ) )", "g( a h( b ) )"];
    assert_eq!(
        merge_resources(sides),
        "group g is in group h in your edit but in resources in the CIB"
    );
}

#[test]
fn a_deletion_conflicts_with_a_move_and_with_a_new_member() {
    let read = "g( a ) p";
    for (deleted, changed, place) in
        [("g( a )", "g( a p )", "primitive p"), ("p", "g( a b ) p", "group g")]
    {
        for (ours, theirs, verb) in [(deleted, changed, "deleted"), (changed, deleted, "changed")] {
            let found = merge_resources([read, ours, theirs]);
            assert!(found.starts_with(&format!("{place} is {verb} in your edit")), "{found}");
            assert!(!found.contains("; "), "{found}");
        }
    }
}

#[test]
fn different_orders_do_not_conflict_outside_of_a_group() {
    assert_eq!(merge_resources(["a b c", "c b a", "b a c"]), "b a c");
}
