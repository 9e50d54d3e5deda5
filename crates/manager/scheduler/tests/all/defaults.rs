//! Tests the special value `#default`.
#![allow(clippy::unwrap_used, reason = "test fixtures are valid")]

use std::sync::Arc;

use scheduler::Input;

/// Resource defaults are unpacked into the same table as the resource's own attributes, so
/// `#default` there removes the resource's value. This matches Pacemaker 2.1.5 and
/// `spec/scheduler-unpack.md` §2.
#[test]
fn resource_defaults_can_remove_a_value() {
    for (default, expected) in [("#default", None), ("Started", Some("Stopped"))] {
        let text = format!(
            "<cib crm_feature_set='3.16.1' validate-with='pacemaker-4.0' have-quorum='1' \
             admin_epoch='0' epoch='1' num_updates='1'><configuration><crm_config/><nodes>\
             <node id='1' uname='n1'/></nodes><resources><primitive id='a' class='ocf' \
             provider='pacemaker' type='Dummy'><meta_attributes id='m'>\
             <nvpair id='m1' name='target-role' value='Stopped'/></meta_attributes></primitive>\
             </resources><constraints/><rsc_defaults><meta_attributes id='d'>\
             <nvpair id='d1' name='target-role' value='{default}'/></meta_attributes>\
             </rsc_defaults></configuration><status/></cib>"
        );
        let cib = Arc::new(xml::parse(&text).unwrap());
        let state = scheduler::status(&cib, Input::default());
        let rsc = state.find_resource("a").unwrap();
        let role = state.rscs[rsc].meta.get("target-role").map(|role| role.as_str());
        assert_eq!(role, expected, "{default}");
    }
}
