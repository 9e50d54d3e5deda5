//! Checks that this node could run the program of each alert.

use pacemaker_client::account::DAEMON_USER;
use scheduler::text::parse_bool;
use status::readiness::CheckResult::Fails;
use status::readiness::{Access, Note};
use xml::Element;

use crate::files;

pub(crate) fn check(cib: &Element) -> Vec<Note> {
    let is_enabled = |alert: &&Element| {
        let mut pairs = alert.children_named("meta_attributes").flat_map(Element::children);
        let pair = pairs.find(|it| it.get("name") == Some("enabled"));
        pair.and_then(|it| parse_bool(it.get("value")?)) != Some(false)
    };
    let check = |alert: &Element| {
        let (id, path) = (alert.id()?, alert.get("path").filter(|it| it.starts_with('/'))?);
        let why = match files::program(path) {
            note if note.verdict == Fails => note.text,
            _ if files::is_denied(path, Access::Read, DAEMON_USER, &[]) => {
                format!("the user {DAEMON_USER} cannot read {path}")
            }
            _ => return None,
        };
        Some(Fails.note(format!("the alert {id} is not sent: {why}")))
    };
    let all = cib.at(&["configuration", "alerts"]).into_iter().flat_map(Element::children);
    all.filter(is_enabled).filter_map(check).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_program_of_each_enabled_alert_is_looked_for() {
        let cib = "<cib><configuration><alerts><alert id='good' path='/bin/sh'/>\
            <alert id='pager' path='/no/pager.sh'/><alert id='off' path='/no/x'>\
            <meta_attributes id='m'><nvpair id='p' name='enabled' value='false'/></meta_attributes>\
            </alert></alerts></configuration></cib>";
        let found = check(&xml::parse(cib).unwrap());
        assert_eq!(found.len(), 1);
        assert!(found[0].text.starts_with("the alert pager is not sent: the program /no/pager.sh"));
    }
}
