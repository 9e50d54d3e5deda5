//! Colocations of groups, clones and bundles. Source: `spec/scheduler-placement.md` §5.
#![allow(clippy::unwrap_used, reason = "test fixtures are valid")]

use std::sync::Arc;

use scheduler::{Input, PlanOptions};

fn meta(id: &str, pairs: &[(&str, &str)]) -> String {
    let pair = |(name, value): &(&str, &str)| {
        format!("<nvpair id='{id}-{name}' name='{name}' value='{value}'/>")
    };
    format!(
        "<meta_attributes id='{id}-m'>{}</meta_attributes>",
        String::from_iter(pairs.iter().map(pair))
    )
}

fn primitive(id: &str, pairs: &[(&str, &str)]) -> String {
    format!(
        "<primitive id='{id}' class='ocf' provider='pacemaker' type='Dummy'>{}</primitive>",
        meta(id, pairs)
    )
}

fn locations(rsc: &str, scores: [&str; 3]) -> String {
    String::from_iter((1..).zip(scores).map(|(n, score)| {
        format!("<rsc_location id='{rsc}-{n}' rsc='{rsc}' node='n{n}' score='{score}'/>")
    }))
}

fn colocation(dependent: &str, primary: &str, score: &str) -> String {
    format!("<rsc_colocation id='c' rsc='{dependent}' with-rsc='{primary}' score='{score}'/>")
}

/// Where `rsc` is placed among three nodes. A resource `a` runs on n1, if there is one.
fn place(rsc: &str, resources: &[String], constraints: &[String]) -> Option<String> {
    let nodes = String::from_iter((1..=3).map(|n| format!("<node id='{n}' uname='n{n}'/>")));
    let history = "<lrm_resource id='a' class='ocf' provider='pacemaker' type='Dummy'><lrm_rsc_op \
                   id='a_last_0' operation='start' transition-key='1:1:0:x' call-id='1' rc-code='0' \
                   op-status='0' interval='0'/></lrm_resource>";
    let states = String::from_iter((1..=3).map(|n| {
        format!(
            "<node_state id='{n}' uname='n{n}' in_ccm='true' crmd='online' join='member' \
             expected='member'><lrm id='{n}'><lrm_resources>{}</lrm_resources></lrm></node_state>",
            if n == 1 { history } else { "" }
        )
    }));
    let document = format!(
        "<cib have-quorum='1'><configuration><crm_config><cluster_property_set id='o'><nvpair \
         id='o1' name='stonith-enabled' value='false'/></cluster_property_set></crm_config>\
         <nodes>{nodes}</nodes><resources>{}</resources><constraints>{}</constraints>\
         </configuration><status>{states}</status></cib>",
        resources.concat(),
        constraints.concat()
    );
    let input = Input { now: 1_700_000_000, ..Input::default() };
    let options = PlanOptions { input, ..PlanOptions::default() };
    let plan = scheduler::schedule(&Arc::new(xml::parse(&document).unwrap()), options);
    let node = plan.assigned_node(plan.cluster().find_resource(rsc).unwrap())?;
    Some(plan.cluster().nodes[node].name.to_string())
}

/// The primary runs on n1 and n2. An interleaved dependent avoids only the instance on its best node.
#[test]
fn collectives_interleave_only_with_the_same_limit_per_node() {
    for (interleave, own_limit, primary_limit, expected) in [
        ("true", "1", "1", "n2"),
        ("true", "2", "2", "n2"),
        ("true", "2", "1", "n3"),
        ("true", "1", "2", "n3"),
        ("false", "1", "1", "n3"),
    ] {
        let limits = |max, limit| {
            [
                ("clone-max", max),
                ("clone-node-max", limit),
                ("globally-unique", "true"),
                ("interleave", interleave),
            ]
        };
        let clone = |id: &str, pairs: &[(&str, &str)]| {
            format!(
                "<clone id='{id}'>{}{}</clone>",
                meta(id, pairs),
                primitive(&format!("{id}-p"), &[])
            )
        };
        let bundle = format!(
            "<bundle id='d'>{}<podman image='x' replicas-per-host='{own_limit}'/></bundle>",
            meta("d", &[("interleave", interleave)])
        );
        let constraints = [
            locations("p", ["0", "0", "-INFINITY"]),
            locations("d", ["30", "20", "10"]),
            colocation("d", "p", "-100"),
        ];
        for (dependent, instance) in
            [(clone("d", &limits("1", own_limit)), "d-p:0"), (bundle, "d-podman-0")]
        {
            let resources = [clone("p", &limits("2", primary_limit)), dependent];
            assert_eq!(
                place(instance, &resources, &constraints).as_deref(),
                Some(expected),
                "{instance} {interleave} {own_limit} {primary_limit}"
            );
        }
    }
}

#[test]
fn a_member_after_an_unmanaged_one_keeps_the_groups_mandatory_colocations() {
    for (is_managed, score, expected) in [
        ("true", "INFINITY", Some("n2")),
        ("false", "INFINITY", None),
        ("false", "100", Some("n1")),
    ] {
        let members = [primitive("a", &[("is-managed", is_managed)]), primitive("b", &[])];
        let resources =
            [primitive("p", &[]), format!("<group id='g'>{}</group>", members.concat())];
        let constraints =
            [locations("p", ["-INFINITY", "0", "-INFINITY"]), colocation("g", "p", score)];
        assert_eq!(
            place("b", &resources, &constraints).as_deref(),
            expected,
            "{is_managed} {score}"
        );
    }
}
