//! Checks that mistyped values are reported, and interpreted as by Pacemaker.
//!
//! Whether a resource starts was recorded from `crm_simulate` 2.1.5 and 3.0.0 (Debian 12 and 13).
//! They differ on invalid `date_spec` ranges, which always match in 2.1.5 and never in 3.0.0.

use std::fmt::Write as _;
use std::sync::Arc;

use scheduler::{Input, Plan, PlanOptions};

/// Where the value is set: in a meta attribute of a primitive or promotable clone, in a monitor, or
/// in the rule of a ban.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum At {
    Primitive,
    Cloned,
    Monitor,
    Ban,
}

use At::{Ban, Cloned, Monitor, Primitive};

const YES: bool = true;
const NO: bool = false;

/// Where the value is set, its name, the values, whether the resource starts, and whether a message
/// is expected.
const VALUES: &[(At, &str, &[&str], bool, bool)] = &[
    (Primitive, "is-managed", &["false ", "fasle", "00", "2", "", "true ", "tru", "on "], NO, YES),
    (Primitive, "is-managed", &["no", "False", "0"], NO, NO),
    (Primitive, "is-managed", &["true", "1", "default"], YES, NO),
    (Primitive, "maintenance", &["true ", "tru", "2", ""], YES, YES),
    (Primitive, "critical", &["false ", "fasle"], YES, YES),
    (Primitive, "target-role", &["Stopped ", "Stop", "Started ", "", "foo"], YES, YES),
    (Primitive, "target-role", &["Master", "Promoted", "Slave", "Unpromoted"], YES, YES),
    (Primitive, "target-role", &["stopped", "Stopped"], NO, NO),
    (Primitive, "target-role", &["default", "started"], YES, NO),
    (Primitive, "requires", &["nothing ", "fence", "", "foo"], YES, YES),
    (Primitive, "requires", &["Nothing", "quorum"], YES, NO),
    (Primitive, "multiple-active", &["stop_al", "block ", ""], YES, YES),
    (Primitive, "multiple-active", &["Block", "stop_start", "stop_unexpected"], YES, NO),
    (Primitive, "provides", &["unfence"], YES, YES),
    (Primitive, "remote-allow-migrate", &["tru"], YES, YES),
    (Primitive, "priority", &["abc", "infinity", "INFINITY ", ""], YES, YES),
    (Primitive, "migration-threshold", &["abc", "-infinity"], YES, YES),
    (Primitive, "resource-stickiness", &["10 ", " 10", "+INFINITY", "red"], YES, NO),
    (Primitive, "failure-timeout", &["1d", "1h30m", "10parsecs", ""], YES, YES),
    (Primitive, "failure-timeout", &["10 s", "PT5M", "0"], YES, NO),
    (Cloned, "target-role", &["Stopped ", "foo"], YES, YES),
    (Cloned, "target-role", &["stopped"], NO, NO),
    (Cloned, "target-role", &["Slave", "Promoted"], YES, NO),
    (Cloned, "clone-max", &["two", ""], NO, YES),
    (Cloned, "clone-max", &["-1", "0"], NO, NO),
    (Cloned, "clone-max", &["1 ", "1.5", "2"], YES, NO),
    (Cloned, "clone-node-max", &["two", ""], NO, YES),
    (Cloned, "clone-node-max", &["-1", "0"], NO, NO),
    (Cloned, "clone-node-max", &["1 ", "2"], YES, NO),
    (Cloned, "notify", &["true ", "tru"], YES, YES),
    (Monitor, "interval", &["1d", "1h30m", "abc"], YES, YES),
    (Monitor, "interval", &["10 s", "PT5M", "5min"], YES, NO),
    (Monitor, "timeout", &["soon"], YES, YES),
    (Ban, "weekdays", &["Wed", "1–5", "1,3", "", "*", "x-9"], YES, YES),
    (Ban, "weekdays", &["3", "1-5", "-5", "3-", "03"], NO, NO),
    (Ban, "months", &["Dec", "12x"], YES, YES),
    (Ban, "hours", &["9:00"], YES, YES),
];

/// Plans a cluster with one resource for each value in [`VALUES`]. Also returns, for each resource,
/// its id, a description, whether it should start, and whether a message is expected.
fn plan() -> (Plan, Vec<(String, String, bool, bool)>) {
    let (mut resources, mut constraints, mut wanted) = (String::new(), String::new(), Vec::new());
    for (place, name, values, starts, warns) in VALUES {
        for value in *values {
            let id = format!("r{:03}", wanted.len());
            wanted.push((id.clone(), format!("{place:?} {name}={value:?}"), *starts, *warns));
            let pair = format!("<nvpair id='{id}-v' name='{name}' value='{value}'/>");
            let primitive = |id: &str, inside: &str| {
                format!(
                    "<primitive id='{id}' class='ocf' provider='pacemaker' type='Stateful'>{inside}\
                     </primitive>"
                )
            };
            let text = match place {
                Primitive => primitive(
                    &id,
                    &format!("<meta_attributes id='{id}-m'>{pair}</meta_attributes>"),
                ),
                Cloned => format!(
                    "<clone id='{id}'><meta_attributes id='{id}-m'><nvpair id='{id}-p' \
                     name='promotable' value='true'/>{pair}</meta_attributes>{}</clone>",
                    primitive(&format!("{id}p"), "")
                ),
                Monitor => {
                    let interval = if *name == "interval" { "" } else { "interval='10s'" };
                    let op =
                        format!("<op id='{id}-o' name='monitor' {interval} {name}='{value}'/>");
                    primitive(&id, &format!("<operations>{op}</operations>"))
                }
                Ban => {
                    write!(
                        constraints,
                        "<rsc_location id='{id}-l' rsc='{id}'><rule id='{id}-r' score='-INFINITY'>\
                         <date_expression id='{id}-d' operation='date_spec'><date_spec id='{id}-s' \
                         {name}='{value}'/></date_expression></rule></rsc_location>"
                    )
                    .expect("writing to a String cannot fail");
                    primitive(&id, "")
                }
            };
            resources.push_str(&text);
        }
    }
    let node = |id: u8| {
        format!(
            "<node_state id='{id}' uname='n{id}' in_ccm='true' crmd='online' join='member' \
             expected='member'/>"
        )
    };
    let cib = format!(
        "<cib crm_feature_set='3.16.1' validate-with='pacemaker-3.8' have-quorum='1' admin_epoch='0' \
         epoch='1' num_updates='1' dc-uuid='1'><configuration><crm_config><cluster_property_set \
         id='o'><nvpair id='o-f' name='stonith-enabled' value='false'/></cluster_property_set>\
         </crm_config><nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes>\
         <resources>{resources}</resources><constraints>{constraints}</constraints></configuration>\
         <status>{}{}</status></cib>",
        node(1),
        node(2)
    );
    // A Wednesday.
    let input = Input { now: 1_798_027_200, ..Input::default() };
    let options = PlanOptions { input, transition_id: 1, compat_2_1: true };
    (scheduler::schedule(&Arc::new(xml::parse(&cib).expect("valid XML")), options), wanted)
}

#[test]
fn invalid_values_match_pacemaker_and_are_reported() {
    let (plan, wanted) = plan();
    let mut wrong = Vec::new();
    for (id, what, starts, warns) in wanted {
        let is_about = |text: &str| text.contains(&id);
        let lines = plan.summary.iter().map(|line| line.text.as_str());
        let started = lines.filter(|line| line.contains("Start")).any(is_about);
        let messages: Vec<&str> =
            plan.messages.iter().map(|m| m.text.as_str()).filter(|t| is_about(t)).collect();
        if (started, !messages.is_empty()) != (starts, warns) {
            wrong.push(format!("{what}: starts: {started}, says {messages:?}"));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}
