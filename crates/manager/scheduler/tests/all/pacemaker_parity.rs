//! Minimal regression tests for differences found by comparing synthetic clusters with Pacemaker
//! 2.1.5.

use std::fmt::Write as _;
use std::sync::Arc;

use scheduler::status_text::Style;
use scheduler::{Input, Plan, PlanOptions};

fn plan(cib: &str) -> Plan {
    let cib = Arc::new(xml::parse(cib).expect("valid XML"));
    let input = Input { now: 1_700_000_000, ..Input::default() };
    scheduler::schedule(&cib, PlanOptions { input, transition_id: 1, compat_2_1: false })
}

fn summary(cib: &str) -> Vec<String> {
    let squeeze =
        |text: &str| text.split_whitespace().collect::<Vec<_>>().join(" ").replace("( ", "(");
    plan(cib).summary.iter().map(|line| squeeze(&line.text)).collect()
}

/// A history entry: resource, task and exit status, which is also the expected one.
type Record = (&'static str, &'static str, u8);

/// A cluster without fencing. Each node is given as the content of its `node` element, its
/// transient attributes and its history.
fn cluster(options: &str, resources: &str, nodes: &[(&str, &str, &[Record])]) -> String {
    let (mut list, mut status) = (String::new(), String::new());
    for (at, (inside, transient, history)) in nodes.iter().enumerate() {
        let id = at + 1;
        let mut lrm = String::new();
        for (call, (rsc, task, rc)) in history.iter().enumerate() {
            let key = format!("{call}:1:{rc}:0c0de000-0000-4000-8000-000000000001");
            write!(
                lrm,
                r#"<lrm_resource id="{rsc}" class="ocf" provider="pacemaker" type="Stateful">
                <lrm_rsc_op id="{rsc}_last_0" operation_key="{rsc}_{task}_0" operation="{task}"
                transition-key="{key}" transition-magic="0:{rc};{key}" call-id="{call}"
                rc-code="{rc}" op-status="0" interval="0"
                op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/></lrm_resource>"#
            )
            .expect("writing to a String cannot fail");
        }
        write!(list, r#"<node id="{id}" uname="n{id}">{inside}</node>"#)
            .expect("writing to a String cannot fail");
        write!(
            status,
            r#"<node_state id="{id}" uname="n{id}" in_ccm="true" crmd="online" join="member"
            expected="member"><transient_attributes id="{id}">{transient}</transient_attributes>
            <lrm id="{id}"><lrm_resources>{lrm}</lrm_resources></lrm></node_state>"#
        )
        .expect("writing to a String cannot fail");
    }
    format!(
        r#"<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" have-quorum="1"
        admin_epoch="0" epoch="1" num_updates="1" dc-uuid="1"><configuration><crm_config>
        <cluster_property_set id="o"><nvpair id="o-f" name="stonith-enabled" value="false"/>{options}
        </cluster_property_set></crm_config><nodes>{list}</nodes><resources>{resources}</resources>
        <constraints/></configuration><status>{status}</status></cib>"#
    )
}

/// An unmanaged instance in role Started must not be restarted to become Unpromoted. That would
/// require a start of the clone that can never complete.
#[test]
fn in_maintenance_an_instance_that_is_not_promoted_stays_as_it_is() {
    let maintenance = r#"<instance_attributes id="a"><nvpair id="a-m" name="maintenance"
        value="true"/></instance_attributes>"#;
    let second = maintenance.replace("\"a", "\"b");
    let clone = r#"<clone id="c"><meta_attributes id="c-m"><nvpair id="c-m-p" name="promotable"
        value="true"/></meta_attributes><primitive id="s" class="ocf" provider="pacemaker"
        type="Stateful"/></clone>"#;
    let cib = cluster(
        "",
        clone,
        &[(maintenance, "", &[("s", "promote", 0)]), (&second, "", &[("s", "start", 0)])],
    );
    let plan = plan(&cib);
    assert!(plan.graph.is_empty(), "{}", plan.graph_text());
}

const NEEDS_A_CPU: &str = r#"<primitive id="p" class="ocf" provider="pacemaker" type="Stateful">
    <utilization id="u"><nvpair id="u-c" name="cpu" value="1"/></utilization></primitive>"#;
const BY_CAPACITY: &str = r#"<nvpair id="o-p" name="placement-strategy" value="minimal"/>"#;
const HAS_CPUS: &str =
    r#"<utilization id="h"><nvpair id="h-c" name="cpu" value="2"/></utilization>"#;
const PROBED: &[Record] = &[("p", "monitor", 7)];

#[test]
fn unspecified_capacity_is_zero() {
    let cib = cluster(BY_CAPACITY, NEEDS_A_CPU, &[("", "", PROBED)]);
    assert!(summary(&cib).is_empty(), "{:?}", summary(&cib));
    let cib = cluster(BY_CAPACITY, NEEDS_A_CPU, &[("", "", PROBED), (HAS_CPUS, "", PROBED)]);
    assert_eq!(summary(&cib), ["Start p (n2 )"]);
}

#[test]
fn transient_capacity_overrides_permanent() {
    let cib = cluster(BY_CAPACITY, NEEDS_A_CPU, &[("", "", PROBED), ("", HAS_CPUS, PROBED)]);
    assert_eq!(summary(&cib), ["Start p (n2 )"]);
    let none = HAS_CPUS.replace("\"h", "\"t").replace("value=\"2\"", "value=\"0\"");
    let cib = cluster(BY_CAPACITY, NEEDS_A_CPU, &[(HAS_CPUS, &none, PROBED)]);
    assert!(summary(&cib).is_empty(), "{:?}", summary(&cib));
}

/// `target-role` may also be set on the cloned resource.
#[test]
fn instance_lists_show_inner_target_role() {
    let clone = |own: &str, inner: &str| {
        let meta = |id: &str, role: &str| match role {
            "" => String::new(),
            _ => format!(r#"<nvpair id="{id}-t" name="target-role" value="{role}"/>"#),
        };
        format!(
            r#"<clone id="c"><meta_attributes id="cm"><nvpair id="cm-p" name="promotable"
            value="true"/>{}</meta_attributes><primitive id="s" class="ocf" provider="pacemaker"
            type="Stateful"><meta_attributes id="sm">{}</meta_attributes></primitive></clone>"#,
            meta("cm", own),
            meta("sm", inner)
        )
    };
    for (own, inner, task, expected) in [
        ("", "Stopped", "stop", "* Stopped (disabled): [ n1 ]"),
        ("", "Unpromoted", "start", "* Unpromoted (target-role): [ n1 ]"),
        ("Started", "Stopped", "stop", "* Stopped: [ n1 ]"),
        ("Stopped", "Started", "stop", "* Stopped (disabled): [ n1 ]"),
        ("", "", "start", "* Unpromoted: [ n1 ]"),
    ] {
        let cib = cluster("", &clone(own, inner), &[("", "", &[("s", task, 0)])]);
        let cib = Arc::new(xml::parse(&cib).expect("valid XML"));
        let cluster = scheduler::status(&cib, Input { now: 1_700_000_000, ..Input::default() });
        let style = Style { inactive: true, ..Style::default() };
        let text = cluster.status_block("Now", style);
        assert!(text.contains(expected), "{own:?} {inner:?}: {text}");
    }
}

const REMOTES: &str = r#"<primitive id="r1" class="ocf" provider="pacemaker" type="remote"/>
    <primitive id="r2" class="ocf" provider="pacemaker" type="remote"/>
    <primitive id="p" class="ocf" provider="pacemaker" type="Dummy"/>
    <primitive id="q" class="ocf" provider="pacemaker" type="Dummy"/>"#;

/// A resource's scores on its allowed nodes, sorted by node name.
fn scores(cib: &str, rsc: &str) -> Vec<(String, i32)> {
    let plan = plan(cib);
    let cluster = plan.cluster();
    let rsc = cluster.find_resource(rsc).expect("a resource");
    let table = &cluster.rscs[rsc].allowed;
    let mut all: Vec<(String, i32)> = table
        .iter()
        .map(|(node, entry)| (cluster.nodes[node].name.to_string(), entry.score))
        .collect();
    all.sort();
    all
}

/// A remote node without a status entry (an "unseen" one) has no `#uname` for rules to match.
#[test]
fn a_remote_node_has_no_attributes_before_its_status() {
    let rule = r##"<constraints><rsc_location id="l" rsc="p"><rule id="lr" score="500">
        <expression id="le" attribute="#uname" operation="eq" value="r1"/></rule></rsc_location>
        </constraints>"##;
    let unseen = cluster("", REMOTES, &[("", "", &[])]).replace("<constraints/>", rule);
    let of = |name: &str, score| (name.to_owned(), score);
    assert_eq!(scores(&unseen, "p"), [of("n1", 0), of("r1", 0), of("r2", 0)]);
    let listed = unseen.replace("</nodes>", r#"<node id="r1" uname="r1" type="remote"/></nodes>"#);
    assert_eq!(scores(&listed, "p"), [of("n1", 0), of("r1", 500), of("r2", 0)]);
}

/// Nodes without `#uname` all compare equal in a colocation.
#[test]
fn colocations_treat_unseen_remote_nodes_as_equal() {
    let constraints = r#"<constraints><rsc_location id="l" rsc="q" node="r1" score="100"/>
        <rsc_location id="m" rsc="p" node="r2" score="50"/>
        <rsc_colocation id="c" rsc="p" with-rsc="q" score="INFINITY"/></constraints>"#;
    let cib = cluster("", REMOTES, &[("", "", &[])]).replace("<constraints/>", constraints);
    let of = |name: &str, score| (name.to_owned(), score);
    assert_eq!(scores(&cib, "q"), [of("n1", 0), of("r1", 150), of("r2", 50)]);
    assert_eq!(scores(&cib, "p"), [of("n1", -1_000_000), of("r1", 0), of("r2", 50)]);
}

/// In an asymmetric cluster, a guest's connection has a score for every node, banned or not.
#[test]
fn asymmetric_guest_connections_have_scores_for_bundle_nodes() {
    let bundle = r#"<bundle id="b"><docker image="i" replicas="1"/>
        <network ip-range-start="10.0.0.1" control-port="9999"/>
        <primitive id="bi" class="ocf" provider="pacemaker" type="Dummy"/></bundle>"#;
    let asymmetric = r#"<nvpair id="o-s" name="symmetric-cluster" value="false"/>"#;
    let of = |name: &str, score| (name.to_owned(), score);
    let cib = cluster(asymmetric, bundle, &[("", "", &[])]);
    assert_eq!(scores(&cib, "b-0").first(), Some(&of("b-0", -1_000_000)));
    let cib = cluster("", bundle, &[("", "", &[])]);
    assert_eq!(scores(&cib, "b-0").first().map(|(name, _)| name.as_str()), Some("n1"));
}

/// To use as few nodes as possible, the strategy fills them in a fixed order and ignores current
/// locations.
#[test]
fn the_minimal_strategy_goes_by_names_alone() {
    let stopped: &[Record] = &[("p", "monitor", 7)];
    let running: &[Record] = &[("p", "start", 0)];
    let resource = r#"<primitive id="p" class="ocf" provider="pacemaker" type="Stateful"/>"#;
    for (strategy, expected) in
        [("minimal", vec!["Move p (n2 -> n1 )"]), ("default", vec![]), ("balanced", vec![])]
    {
        let option = BY_CAPACITY.replace("minimal", strategy);
        let cib = cluster(&option, resource, &[("", "", stopped), ("", "", running)]);
        assert_eq!(summary(&cib), expected, "{strategy}");
    }
}

/// A guest whose connection is no longer configured is treated like an unseen remote node: it is
/// unclean unless it has a status entry.
#[test]
fn a_removed_guest_is_unclean_until_its_status_was_read() {
    let history: &[Record] = &[("vm", "start", 0), ("g", "start", 0)];
    let cib = cluster("", "", &[("", "", history)])
        .replace(
            r#"id="g" class="ocf" provider="pacemaker" type="Stateful""#,
            r#"id="g" class="ocf" provider="pacemaker" type="remote" container="vm""#,
        )
        .replace(r#"name="stonith-enabled" value="false""#, r#"name="x" value="x""#);
    let parsed = Arc::new(xml::parse(&cib).expect("valid XML"));
    let cluster = scheduler::status(&parsed, Input { now: 1_700_000_000, ..Input::default() });
    let text = cluster.status_block("Now", Style::default());
    assert!(text.contains("GuestNode g: UNCLEAN"), "{text}");
    let seen = cib.replace(
        "</status>",
        r#"<node_state id="g" uname="g" remote_node="true"><lrm id="g"/></node_state></status>"#,
    );
    let parsed = Arc::new(xml::parse(&seen).expect("valid XML"));
    let cluster = scheduler::status(&parsed, Input { now: 1_700_000_000, ..Input::default() });
    let text = cluster.status_block("Now", Style::default());
    assert!(!text.contains("UNCLEAN"), "{text}");
}
