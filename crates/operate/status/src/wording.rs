//! Selects which Pacemaker version's wording the output uses.
//!
//! A Quorate cluster has the feature set of Pacemaker 2.1.5, so other nodes, exporters and plug-ins
//! expect that version's texts and attribute order. CIBs with any other feature set get the newest
//! wording.

use base::CrmExit;
use xml::Element;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wording {
    /// Pacemaker 2.1.5.
    Pacemaker2,
    /// Pacemaker 3.0.
    Newest,
}

/// The attribute order of Pacemaker 2.1.5, by element name. Listed are the elements for which
/// moving [`NEWER_ATTRIBUTES`] to the end is not enough.
const ORDER: &[(&str, &[&str])] = &[(
    "cluster_options",
    &[
        "stonith-enabled",
        "symmetric-cluster",
        "no-quorum-policy",
        "maintenance-mode",
        "stop-all-resources",
        "stonith-timeout-ms",
        "priority-fencing-delay-ms",
    ],
)];

/// Attributes added after 2.1.5, and the elements that have them.
const NEWER_ATTRIBUTES: &[&str] = &["removed", "maintenance"];
const ELEMENTS_WITH_NEWER_ATTRIBUTES: &[&str] =
    &["resource", "group", "clone", "bundle", "resource_history"];

impl Wording {
    pub fn of(cib: &Element) -> Wording {
        let is_ours = cib.get("crm_feature_set") == Some(cib::version::FEATURE_SET);
        if is_ours { Wording::Pacemaker2 } else { Wording::Newest }
    }

    /// The text for an agent's exit status, as observed with Debian's `crm_mon`.
    pub fn exit(self, rc: i32) -> String {
        let text = match (self, rc) {
            (Wording::Newest, _) => {
                return CrmExit::from_code(rc).map_or_else(
                    || "Unknown exit status".to_owned(),
                    |exit| exit.description().to_owned(),
                );
            }
            (_, 0) => "ok",
            (_, 1) => "error",
            (_, 2) => "invalid parameter",
            (_, 3) => "unimplemented feature",
            (_, 4) => "insufficient privileges",
            (_, 5) => "not installed",
            (_, 6) => "not configured",
            (_, 7) => "not running",
            (_, 8) => "promoted",
            (_, 9) => "promoted (failed)",
            (_, 190) => "OCF_DEGRADED",
            (_, 191) => "promoted (degraded)",
            _ => "unknown",
        };
        text.to_owned()
    }

    /// The text for an operation's execution status (`op-status` in the CIB).
    pub fn status(self, status: i32) -> &'static str {
        match (self, status) {
            (Wording::Pacemaker2, -1) => "pending",
            (Wording::Pacemaker2, 0) => "complete",
            (Wording::Pacemaker2, 2) => "Timed Out",
            (Wording::Pacemaker2, 3) => "NOT SUPPORTED",
            (Wording::Pacemaker2, 5) => "Hard error",
            (Wording::Pacemaker2, 6) => "Fatal error",
            (Wording::Pacemaker2, 8) => "Internal communication failure",
            (Wording::Pacemaker2, 9) => "Cannot execute now",
            (Wording::Pacemaker2, 10) => "No fence device",
            (Wording::Pacemaker2, 11) => "CIB secrets unavailable",
            (_, -1) => "Pending",
            (_, 0) => "Done",
            (_, 1) => "Cancelled",
            (_, 2) => "Timed out",
            (_, 3) => "Not supported",
            (_, 4) => "Error",
            (_, 5) => "Not connected by executor",
            (_, 6) => "Hard error",
            (_, 7) => "Not installed",
            (_, 8) => "Not connected",
            (_, 9) => "Internal communication failure",
            (_, 10) => "No device",
            (_, 11) => "No secrets",
            _ => "Unknown",
        }
    }

    /// Orders attributes as 2.1.5 does, with newer ones last, because some consumers rely on their
    /// position.
    pub fn arrange(self, element: &mut Element) {
        if self == Wording::Newest {
            return;
        }
        element.for_each_mut(&mut |element| {
            if let Some((_, first)) = ORDER.iter().find(|(name, _)| *name == element.name()) {
                let rest: Vec<String> = (element.attrs())
                    .map(|(name, _)| name.to_owned())
                    .filter(|name| !first.contains(&name.as_str()))
                    .collect();
                first.iter().for_each(|name| move_to_end(element, name));
                rest.iter().for_each(|name| move_to_end(element, name));
            } else if ELEMENTS_WITH_NEWER_ATTRIBUTES.contains(&element.name()) {
                NEWER_ATTRIBUTES.iter().for_each(|name| move_to_end(element, name));
            }
        });
    }
}

fn move_to_end(element: &mut Element, name: &str) {
    if let Some(value) = element.unset(name) {
        element.set(name, value);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn newer_attributes_come_last() {
        let text = "<a><cluster_options fencing-enabled=\"1\" symmetric-cluster=\"2\" \
                    stonith-enabled=\"1\"/><resource id=\"r\" orphaned=\"0\" removed=\"0\" \
                    managed=\"1\"/><node maintenance=\"0\" pending=\"0\"/></a>";
        let element = xml::parse(text).unwrap();
        let mut arranged = element.clone();
        Wording::Pacemaker2.arrange(&mut arranged);
        assert_eq!(
            arranged.to_text(),
            "<a><cluster_options stonith-enabled=\"1\" symmetric-cluster=\"2\" fencing-enabled=\"1\"/>\
             <resource id=\"r\" orphaned=\"0\" managed=\"1\" removed=\"0\"/>\
             <node maintenance=\"0\" pending=\"0\"/></a>"
        );
        let mut newest = element.clone();
        Wording::Newest.arrange(&mut newest);
        assert_eq!(newest, element);
    }

    #[test]
    fn the_feature_set_selects_the_wording() {
        let words = |set: &str| Wording::of(&Element::new("cib").with("crm_feature_set", set));
        assert_eq!(words("3.16.1").exit(0), "ok");
        assert_eq!(words("3.20.5").exit(0), "OK");
        assert_eq!(words("3.16.1").status(0), "complete");
    }
}
