use super::Refusal::{Blocks, Fences, Leaves, Unknown, Unmanaged};
use super::*;

/// A word in brackets is a place for a test's additions.
const CIB: &str = "<cib have-quorum='1'><configuration>
    <crm_config><cluster_property_set id='o'>[options]</cluster_property_set></crm_config>
    <nodes><node id='1' uname='n1'><instance_attributes id='n'>[node]</instance_attributes></node></nodes>
    <resources><primitive id='power' class='stonith' type='fence_x'/>[begin]
      <primitive id='web' class='systemd' type='nginx'>
        <meta_attributes id='m'>[meta]</meta_attributes>
        <operations><op id='a' name='monitor' interval='10s' [op]/>
          <op id='b' name='monitor' interval='1h' on-fail='fence'/>
          <op id='c' name='stop' interval='0' on-fail='block'/></operations>
      </primitive>[end]</resources>
    <constraints>[constraints]</constraints>
    <rsc_defaults><meta_attributes id='r'>[rsc_defaults]</meta_attributes></rsc_defaults>
    <op_defaults><meta_attributes id='d'>[op_defaults]</meta_attributes></op_defaults>
    </configuration><status>
    <node_state id='1' uname='n1' in_ccm='true' crmd='online' join='member' expected='member'>
      <transient_attributes id='1'><instance_attributes id='s'>[status]</instance_attributes>
      </transient_attributes>
      <lrm><lrm_resources><lrm_resource id='web' class='systemd' type='nginx'>
        <lrm_rsc_op id='web_last_0' operation='start' call-id='2' rc-code='0' op-status='0'
          interval='0' transition-key='1:1:0:xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx'/>[history]
      </lrm_resource></lrm_resources></lrm>
    </node_state></status></cib>";
const UNMANAGED: &str = "<nvpair id='u' name='is-managed' value='false'/>";
const MAINTENANCE: &str = "<nvpair id='u' name='maintenance' value='true'/>";
const FENCE: &str = "<nvpair id='f' name='on-fail' value='fence'/>";
const GUEST: &str = "<primitive id='vm' class='ocf' provider='x' type='y'><meta_attributes id='g'>
    <nvpair id='g1' name='remote-node' value='guest'/></meta_attributes></primitive>";

fn policy(changes: &[(&str, &str)], local_offset: i32) -> Policy {
    let text = changes.iter().fold(CIB.to_owned(), |text, (from, to)| text.replace(from, to));
    let text: String = text.split(['[', ']']).step_by(2).collect();
    let input = Input { now: 1000, local_offset, ..Input::default() };
    Policy::read(&Arc::new(xml::parse(&text).unwrap()), input)
}

fn refusal(changes: &[(&str, &str)]) -> Option<Refusal> {
    policy(changes, 0).check_monitor("web", "n1", 10_000).err()
}

#[test]
fn every_way_to_unmanage_a_resource_counts() {
    assert_eq!(refusal(&[]), None);
    for change in [
        ("[meta]", UNMANAGED),
        ("[meta]", MAINTENANCE),
        ("[rsc_defaults]", UNMANAGED),
        ("[node]", MAINTENANCE),
        ("[options]", "<nvpair id='u' name='maintenance-mode' value='true'/>"),
        ("[constraints]", "<rsc_ticket id='t' rsc='web' ticket='t' loss-policy='freeze'/>"),
        ("<primitive id='power' class='stonith' type='fence_x'/>", ""),
        (
            "[history]",
            "<lrm_rsc_op id='web_last_failure_0' operation='stop' call-id='3' rc-code='1' \
             op-status='0' interval='0' transition-key='1:2:0:xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx'/>",
        ),
    ] {
        assert_eq!(refusal(&[change]), Some(Unmanaged), "{change:?}");
    }
}

#[test]
fn a_member_or_an_instance_follows_its_parent() {
    let bundle = "<docker image='i'/><network control-port='3121'/>";
    for (kind, parts, node) in [("group", "", "n1"), ("clone", "", "n1"), ("bundle", bundle, "p-0")]
    {
        for (meta, expected) in [("", Ok(())), (UNMANAGED, Err(Unmanaged))] {
            let begin =
                format!("<{kind} id='p'>{parts}<meta_attributes id='q'>{meta}</meta_attributes>");
            let changes = [("[begin]", &*begin), ("[end]", &format!("</{kind}>"))];
            assert_eq!(policy(&changes, 0).check_monitor("web", node, 10_000), expected, "{kind}");
            if kind == "bundle" {
                let container = policy(&changes, 0).check_monitor("p-docker-0", "n1", 60_000);
                assert_eq!(container, expected);
            }
        }
    }
}

#[test]
fn a_rule_uses_the_local_time() {
    let window = format!(
        "<rule id='w' score='0'><date_expression id='w1' operation='date_spec'>\
         <date_spec id='w2' hours='2'/></date_expression></rule>{UNMANAGED}"
    );
    let at = |offset| policy(&[("[meta]", &window)], offset).check_managed("web", "n1");
    assert_eq!([0, 7200].map(at), [Ok(()), Err(Unmanaged)]);
}

#[test]
fn a_monitor_whose_failure_fences_or_blocks_keeps_its_interval() {
    let no_fencing = ("[options]", "<nvpair id='s' name='stonith-enabled' value='false'/>");
    let contained = ("[meta]", "<nvpair id='v' name='container' value='vm'/>");
    for (changes, expected) in [
        (&[("[op]", "on-fail='Fence'")][..], Some(Fences)),
        (&[("[op_defaults]", FENCE)], Some(Fences)),
        (&[("[op_defaults]", FENCE), ("[op]", "on-fail='restart'")], None),
        (&[("[op]", "on-fail='fence'"), no_fencing], None),
        (&[("[op]", "on-fail='block'")], Some(Blocks)),
        (&[("[begin]", GUEST), contained], Some(Fences)),
    ] {
        assert_eq!(refusal(changes), expected, "{changes:?}");
    }
    let with_guest = policy(&[("[begin]", GUEST)], 0);
    for node in ["n1", "guest"] {
        assert_eq!(with_guest.check_monitor("web", node, 10_000), Ok(()));
        assert_eq!(with_guest.check_monitor("web", node, 3_600_000), Err(Fences));
    }
}

#[test]
fn only_a_failed_unit_may_take_a_resource_off_its_node_early() {
    let agent = ("class='systemd'", "class='ocf' provider='heartbeat'");
    let first = ("[meta]", "<nvpair id='t' name='migration-threshold' value='1'/>");
    let third = ("[rsc_defaults]", "<nvpair id='t' name='migration-threshold' value='3'/>");
    let once = ("[status]", "<nvpair id='c' name='fail-count-web#monitor_10000' value='1'/>");
    let twice = ("[status]", "<nvpair id='c' name='fail-count-web#monitor_10000' value='2'/>");
    for (changes, expected) in [
        (&[][..], None),
        (&[first], Some(Leaves)),
        (&[first, ("[op]", "on-fail='ignore'")], None),
        (&[third, once], None),
        (&[third, twice], Some(Leaves)),
        (&[("[meta]", "<nvpair id='t' name='migration-threshold' value='0'/>"), twice], None),
        (&[("[op]", "on-fail='standby'")], Some(Leaves)),
        (&[("[op]", "on-fail='stop'")], Some(Leaves)),
    ] {
        assert_eq!(refusal(&[changes, &[agent]].concat()), expected, "{changes:?}");
        assert_eq!(refusal(changes), None, "{changes:?}");
    }
}

#[test]
fn an_unknown_resource_or_node_is_refused() {
    assert_eq!(policy(&[], 0).check_monitor("other", "n1", 10_000), Err(Unknown));
    assert_eq!(policy(&[], 0).check_monitor("web", "other", 10_000), Err(Unknown));
}
