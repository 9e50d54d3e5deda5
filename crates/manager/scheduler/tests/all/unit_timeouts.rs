//! Checks the default timeouts of a systemd unit.
#![allow(clippy::unwrap_used, reason = "test fixtures are valid")]

use scheduler::Input;
use scheduler::candidates::candidates;

/// The timeouts of the start and the stop, in seconds.
fn timeouts(agent: &str, operations: &str, defaults: &str, is_live: bool) -> [u64; 2] {
    let text = format!(
        "<cib crm_feature_set='3.16.1'><configuration><nodes><node id='1' uname='n1'/></nodes>\
         <resources><primitive id='a' {agent} type='app'><operations>{operations}</operations>\
         </primitive></resources><op_defaults><meta_attributes id='d'>{defaults}</meta_attributes>\
         </op_defaults></configuration><status/></cib>"
    );
    let cib = xml::parse(&text).unwrap();
    let input = if is_live { Input::default().in_cluster(&cib) } else { Input::default() };
    let found = candidates(&cib, "n1", input).remove(0);
    [found.start_timeout.as_secs(), found.stop_timeout.as_secs()]
}

#[test]
fn a_unit_without_a_stop_timeout_gets_more_time_than_systemd_gives_it() {
    let unit = "class='systemd'";
    let own = "<op id='s' name='stop' interval='0' timeout='7s'/>";
    let default = "<nvpair id='t' name='timeout' value='9s'/>";
    assert_eq!(timeouts(unit, "", "", true), [20, 100]);
    assert_eq!(timeouts("class='service'", "", "", true), [20, 100]);
    assert_eq!(timeouts(unit, own, "", true), [20, 7]);
    assert_eq!(timeouts(unit, "", default, true), [9, 9]);
    assert_eq!(timeouts("class='ocf' provider='t'", "", "", true), [20, 20]);
    assert_eq!(timeouts(unit, "", "", false), [20, 20]);
}
