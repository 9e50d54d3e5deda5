//! Saves, loads and edits randomly generated configurations with all kinds of objects.

use generate::{Dice, wild};
use xml::{Element, Node};

use super::{Heartbeat, check, load};
use crate::equivalence::is_empty_set;
use crate::session::{Scope, Session};
use crate::show::{is_resource, render};

/// Values with characters that are special in the crm language.
const VALUES: [&str; 9] =
    ["1", "a b", "it's \"so\"", "x=y", "ä/ö", "10.0.0.1", "", "#1", "role: a \\ b"];

fn pairs(dice: &mut Dice<'_>, tag: &str, id: &str) -> Element {
    let mut set = Element::new(tag).with("id", id);
    for n in 0..=dice.roll(3) {
        let name = format!("key{n}");
        let pair = Element::new("nvpair").with("id", format!("{id}-{name}")).with("name", name);
        set.push(pair.with("value", dice.pick(&VALUES)));
    }
    set
}

fn alert(dice: &mut Dice<'_>, n: usize) -> Element {
    let id = format!("alert{n}");
    let mut alert = Element::new("alert").with("id", &id).with("path", "/usr/bin/notify me");
    if dice.once_in(3) {
        alert.set("description", dice.pick(&VALUES));
    }
    if dice.once_in(2) {
        alert.push(pairs(dice, "instance_attributes", &format!("{id}-instance_attributes")));
    }
    if dice.once_in(3) {
        alert.push(pairs(dice, "meta_attributes", &format!("odd-{n}")));
    }
    if dice.once_in(2) {
        let mut select = Element::new("select");
        for what in ["select_nodes", "select_fencing", "select_resources"] {
            if dice.once_in(2) {
                select.push(Element::new(what));
            }
        }
        if dice.once_in(2) || select.is_leaf() {
            let of = Element::new("attribute").with("id", format!("{id}-0")).with("name", "pingd");
            select.push(Element::new("select_attributes").with_child(of));
        }
        alert.push(select);
    }
    for to in 1..=dice.roll(3) {
        let own = format!("{id}-recipient-{to}");
        let mut recipient =
            Element::new("recipient").with("id", &own).with("value", format!("me{to}@x"));
        if dice.once_in(3) {
            recipient.push(pairs(dice, "meta_attributes", &format!("{own}-meta_attributes")));
        }
        alert.push(recipient);
    }
    alert
}

fn access(dice: &mut Dice<'_>, ids: &[String]) -> Element {
    let mut acls = Element::new("acls");
    for n in 0..=dice.roll(2) {
        let id = format!("role{n}");
        let mut role = Element::new("acl_role").with("id", &id);
        for p in 0..=dice.roll(3) {
            let permission = Element::new("acl_permission")
                .with("id", format!("{id}-{p}"))
                .with("kind", dice.pick(&["read", "write", "deny"]));
            let named = ids.get(dice.roll(ids.len().max(1))).map_or("x", String::as_str);
            role.push(match dice.roll(4) {
                0 => permission.with("xpath", "/cib"),
                1 => permission.with("reference", named),
                2 => permission.with("object-type", "nvpair").with("attribute", "value"),
                _ => permission.with(
                    "xpath",
                    format!(
                        "//primitive[@id='{named}']/meta_attributes/nvpair[@name='target-role']"
                    ),
                ),
            });
        }
        acls.push(role);
    }
    for subject in ["acl_target", "acl_group"] {
        if dice.once_in(2) {
            let role = Element::new("role").with("id", "role0");
            acls.push(Element::new(subject).with("id", format!("{subject}-x")).with_child(role));
        }
    }
    acls
}

fn topology(dice: &mut Dice<'_>, nodes: &[String]) -> Element {
    let mut topology = Element::new("fencing-topology");
    for (n, node) in nodes.iter().enumerate() {
        for index in 1..=dice.roll(3) {
            let level = Element::new("fencing-level").with("id", format!("level-{n}-{index}"));
            let level = match dice.roll(3) {
                0 => level.with("target-pattern", format!("{node}.*")),
                1 => level
                    .with("target-attribute", format!("rack{n}"))
                    .with("target-value", dice.pick(&["1", "two"])),
                _ => level.with("target", node),
            };
            let devices = dice.pick(&["st1", "st1,st2", "pdu"]);
            topology.push(level.with("index", index.to_string()).with("devices", devices));
        }
    }
    topology
}

/// A random cluster, extended with comments and with the sections that the scheduler ignores.
fn random_cib(seed: u64) -> Element {
    let mut dice = Dice::new(seed);
    let mut document = wild(&mut dice);
    let dice = &mut dice;
    let session = Session::new(document.clone());
    let nodes: Vec<String> = session.node_names().into_iter().map(str::to_owned).collect();
    let ids: Vec<String> =
        session.object_ids().into_iter().filter(|id| session.resource(id).is_some()).collect();
    let configuration = document.child_or_new("configuration");
    for resource in configuration.child_or_new("resources").children_mut() {
        if dice.once_in(6) {
            resource.set("description", dice.pick(&VALUES));
        }
        if dice.once_in(8) && is_resource(resource.name()) {
            let comment = Node::Comment("# why it is so".into());
            resource.nodes_mut().insert(0, comment);
        }
    }
    if dice.once_in(2) {
        let alerts = (0..=dice.roll(2)).map(|n| alert(dice, n)).collect::<Vec<_>>();
        alerts.into_iter().for_each(|alert| configuration.child_or_new("alerts").push(alert));
    }
    if dice.once_in(2) {
        configuration.push(access(dice, &ids));
    }
    let topology = topology(dice, &nodes);
    if !topology.is_leaf() {
        configuration.push(topology);
    }
    if dice.once_in(3) {
        let mut set = pairs(dice, "meta_attributes", "op-options");
        let expression = Element::new("op_expression").with("id", "op-e").with("name", "start");
        let rule = Element::new("rule").with("id", "op-r").with("score", "INFINITY");
        set.nodes_mut().insert(0, Node::Element(rule.with_child(expression).into()));
        configuration.push(Element::new("op_defaults").with_child(set));
    }
    document
}

#[test]
fn everything_survives_being_saved_loaded_and_edited() {
    let mut kinds: std::collections::BTreeMap<String, usize> = Default::default();
    for seed in 1000..1300 {
        let document = random_cib(seed);
        for element in document.child("configuration").into_iter().flat_map(Element::descendants) {
            *kinds.entry(element.name().to_owned()).or_default() += 1;
        }
        check(&format!("seed {seed}"), &document);
        edit_and_back(seed, &document);
    }
    for kind in [
        "group",
        "clone",
        "bundle",
        "template",
        "alert",
        "recipient",
        "acl_role",
        "acl_target",
        "rule",
        "tag",
        "rsc_ticket",
        "fencing-level",
        "resource_set",
        "utilization",
    ] {
        assert!(kinds.get(kind).is_some_and(|n| *n > 20), "{kind}: {:?}", kinds.get(kind));
    }
}

/// Checks that editing an object and reverting the edit restores the document.
fn edit_and_back(seed: u64, document: &Element) {
    let mut dice = Dice::new(seed);
    let mut session = Session::new(document.clone());
    let ids: Vec<String> = session
        .object_ids()
        .into_iter()
        .filter(|id| session.resource(id).is_some_and(|r| r.name() == "primitive"))
        .collect();
    let Some(id) = ids.get(dice.roll(ids.len().max(1))).cloned() else { return };
    let only = [id.clone()];
    let before = render(&session, &only, &Heartbeat).unwrap();
    if before.contains("xml <") {
        return;
    }
    let after = format!("{} \\\n\tmeta $id=new-set edited=yes\n", before.trim_end());
    load(&mut session, Scope::Objects(&only), &after);
    assert!(session.is_changed(), "seed {seed}: {id} did not change\n{after}");
    load(&mut session, Scope::Objects(&only), &before);
    // Ignore attribute order, and empty sets, which are dropped when their object changes.
    let is_kept = |node: &Node| !matches!(node, Node::Element(e) if is_empty_set(e));
    let text = |document: &Element| {
        let mut sorted = document.clone();
        sorted.for_each_mut(&mut |element| element.nodes_mut().retain(is_kept));
        sorted.for_each_mut(&mut Element::sort_attrs);
        sorted.to_pretty()
    };
    let (a, b) = (text(document), text(session.cib()));
    let first = a.lines().zip(b.lines()).find(|(a, b)| a != b);
    assert!(a == b, "seed {seed}: {id} was not restored: {first:?}\n{before}");
}
