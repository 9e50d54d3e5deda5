//! The causes of steps, and the same in explanations. `web` runs on n1 at 00:16:40 UTC.

use super::*;

const RUNNING: [(&str, i32, i32); 2] = [("start", 0, 0), ("monitor", 7, 0)];

/// `attributes` has the `NAME=VALUE` of n1 and of n2.
fn with(resources: &str, constraints: &str, attributes: [&str; 2]) -> String {
    let mut text = cib(resources, RUNNING)
        .replace("<constraints/>", &format!("<constraints>{constraints}</constraints>"))
        .replace("<primitive id='power' class='stonith' type='fence_dummy'/>", "")
        .replace(
            "<crm_config/>",
            "<crm_config><cluster_property_set id='o'><nvpair id='o1' name='stonith-enabled' \
             value='false'/><nvpair id='o2' name='node-health-strategy' value='migrate-on-red'/>\
             </cluster_property_set></crm_config>",
        );
    for (n, pair) in (1..).zip(attributes) {
        let Some((name, value)) = pair.split_once('=') else { continue };
        let set = format!(
            "<node id='{n}' uname='n{n}'><instance_attributes id='a{n}'><nvpair id='p{n}' \
             name='{name}' value='{value}'/></instance_attributes></node>"
        );
        text = text.replace(&format!("<node id='{n}' uname='n{n}'/>"), &set);
    }
    text
}

fn rule(id: &str, score: &str, conditions: &str) -> String {
    format!(
        "<rsc_location id='{id}' rsc='web'><rule id='r' {score}>{conditions}</rule></rsc_location>"
    )
}

/// Checks the cause of the only step, and that its reason and the explanation both have `text`.
fn check(cib: &str, cause: Cause, text: &str) {
    let (plan, decision) = plan(cib);
    assert_eq!(decision.ran[0].cause, Some(cause), "{text}");
    let reason = decision.steps[0].reason.as_deref().unwrap_or_default();
    assert!(reason.contains(text) && !reason.contains("availability"), "{reason}");
    let web = plan.cluster().find_resource("web").unwrap();
    let summary = crate::explain::explain_resource(&plan, web, None).summary.join(" ");
    assert!(summary.contains(text), "{summary}");
}

const ON_N2: &str = "<rsc_location id='home' rsc='web' node='n2' score='10'/>";

#[test]
fn a_rule_names_the_expression_and_the_value_that_decided() {
    let uplink = rule(
        "l",
        "score='-INFINITY' boolean-op='or'",
        "<expression id='a' attribute='uplink' operation='not_defined'/>\
         <expression id='b' attribute='uplink' operation='lt' value='1'/>",
    );
    for (attributes, text) in [
        (["uplink=0", "uplink=0"], "because uplink is 0 (\"uplink lt 1\" is true)"),
        (["", "uplink=1"], "because uplink is not set (\"not_defined uplink\" is true)"),
    ] {
        check(&with(WEB, &uplink, attributes), Cause::Attribute, text);
    }
    let defined = "<expression id='a' attribute='ping' operation='defined'/>";
    let best = rule("l", "score-attribute='ping'", defined);
    check(&with(WEB, &best, ["ping=100", "ping=200"]), Cause::Attribute, "ping is 200");
    let spec = "<date_expression id='d' operation='date_spec'><date_spec id='s' hours='0-5'/>\
        </date_expression>";
    let text = "the time has hours=0 in UTC (\"date spec hours=0-5\" is true)";
    check(&with(WEB, &rule("l", "score='-INFINITY'", spec), ["", ""]), Cause::Date, text);
    let disabled = WEB.replace(
        "/>",
        &format!(
            "><meta_attributes id='m'><rule id='night' score='0'>{spec}</rule>\
             <nvpair id='t' name='target-role' value='Stopped'/></meta_attributes></primitive>"
        ),
    );
    check(&with(&disabled, "", ["", ""]), Cause::Date, text);
}

#[test]
fn health_a_ticket_and_the_end_of_a_move_are_causes() {
    check(&with(WEB, "", ["#health-disk=red", ""]), Cause::Health, "#health-disk is red");
    let ticket = "<rsc_ticket id='t' rsc='web' ticket='site' loss-policy='stop'/>";
    check(&with(WEB, ticket, ["", ""]), Cause::Ticket, "ticket site is not granted");
    let moved = rule(
        "cli-prefer-web",
        "score='INFINITY'",
        "<expression id='e' attribute='#uname' operation='eq' value='n1'/>\
         <date_expression id='d' operation='lt' end='1970-01-01 00:16:40Z'/>",
    );
    let text = "the lifetime of the move of web has ended";
    check(&with(WEB, &format!("{moved}{ON_N2}"), ["", ""]), Cause::MoveEnded, text);
}

#[test]
fn a_rule_that_has_not_decided_is_no_cause() {
    let defined = "<expression id='a' attribute='ping' operation='defined'/>";
    let best = rule("l", "score-attribute='ping'", defined) + ON_N2;
    let cause = |attributes| plan(&with(WEB, &best, attributes)).1.ran[0].cause;
    assert_eq!(cause(["ping=100", "ping=100"]), Some(Cause::Unknown));
    assert_eq!(cause(["ping=100", "ping=101"]), Some(Cause::Unknown));
    assert_eq!(cause(["standby=on", "ping=100"]), None);
}

#[test]
fn a_decision_names_the_service_of_a_part() {
    let cib = with(&format!("<group id='shop'>{WEB}</group>"), "", ["standby=on", ""]);
    assert_eq!(plan(&cib).1.ran[0].service.as_deref(), Some("shop"));
}
