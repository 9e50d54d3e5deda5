//! Tests status output that the conformance cases do not cover.
#![allow(clippy::unwrap_used, reason = "test fixtures are valid")]

use std::sync::Arc;

use scheduler::Input;
use scheduler::status_text::Style;

/// A two-node cluster in which resource `a` is active on the first `nodes` nodes.
fn active_on(nodes: usize) -> String {
    let states: String = (1..=2)
        .map(|n| {
            let history = format!(
                "<lrm id='{n}'><lrm_resources><lrm_resource id='a' class='ocf' provider='pacemaker' \
                 type='Dummy'><lrm_rsc_op id='a_last_0' operation='start' operation_key='a_start_0' \
                 interval='0' call-id='1' rc-code='0' op-status='0' transition-key='1:1:0:x'/>\
                 </lrm_resource></lrm_resources></lrm>"
            );
            let history = if n <= nodes { history } else { String::new() };
            format!(
                "<node_state id='{n}' uname='n{n}' in_ccm='true' crmd='online' join='member' \
                 expected='member'>{history}</node_state>"
            )
        })
        .collect();
    format!(
        "<cib crm_feature_set='3.16.1' validate-with='pacemaker-4.0' have-quorum='1' \
         admin_epoch='0' epoch='1' num_updates='1'><configuration><crm_config/><nodes>\
         <node id='1' uname='n1'/><node id='2' uname='n2'/></nodes><resources><primitive id='a' \
         class='ocf' provider='pacemaker' type='Dummy' description='my text'/></resources>\
         <constraints/></configuration><status>{states}</status></cib>"
    )
}

/// Source: `spec/scheduler-graph.md` §5.1.
#[test]
fn multiply_active_resource_shows_description() {
    for (nodes, expected) in [
        (1, "a\t(ocf:pacemaker:Dummy):\t Started n1"),
        (2, "a\t(ocf:pacemaker:Dummy):\t Started (my text) [ n1 n2 ]"),
    ] {
        let cib = Arc::new(xml::parse(&active_on(nodes)).unwrap());
        let state = scheduler::status(&cib, Input { now: 1_700_000_000, ..Input::default() });
        let style = Style { v3: true, ..Style::default() };
        let lines = state.resource_lines(1, style);
        assert_eq!(lines[0].text, expected);
    }
}

/// A clone instance with a pending recurring monitor gets its own line, as in Pacemaker 2.1.5 and
/// `spec/scheduler-graph.md` §5.3.
#[test]
fn a_monitor_in_progress_is_shown_for_clones() {
    let pending = |interval: u32| {
        let text = active_on(2)
            .replace("<primitive id='a'", "<clone id='c'><primitive id='a'")
            .replace("description='my text'/>", "/></clone>")
            .replacen(
                "</lrm_resource>",
                &format!(
                    "<lrm_rsc_op id='a_monitor_{interval}' operation='monitor' call-id='-1' \
                     operation_key='a_monitor_{interval}' interval='{interval}' rc-code='193' \
                     op-status='-1' transition-key='2:1:0:x'/></lrm_resource>"
                ),
                1,
            );
        let cib = Arc::new(xml::parse(&text).unwrap());
        let state = scheduler::status(&cib, Input { now: 1_700_000_000, ..Input::default() });
        let lines = state.resource_lines(1, Style { v3: true, ..Style::default() });
        lines.into_iter().map(|line| line.text).collect::<Vec<_>>()
    };
    assert_eq!(pending(0), ["Clone Set: c [a]:", "Started: [ n1 n2 ]"]);
    assert_eq!(
        pending(10_000),
        [
            "Clone Set: c [a]:",
            "a\t(ocf:pacemaker:Dummy):\t Started n1 (Monitoring)",
            "Started: [ n2 ]"
        ]
    );
}
