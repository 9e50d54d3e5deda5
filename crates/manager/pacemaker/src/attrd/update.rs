//! Builds the CIB requests that write attributes.
//!
//! Source: `spec/versions.md` §4.4, `spec/pacemaker-cluster.md` §13.6.

use pacemaker_client::cib::{Op, call};
use xml::Element;

use super::values::{Kind, sanitize_id};

/// An atomic change of the status section.
#[derive(Clone, PartialEq, Debug)]
pub enum Update {
    /// A `<status>` element, in which deleted values are marked, and the call options.
    Modify(Element, u32),
    /// A `<cib_transaction>` with explicit deletions (since Pacemaker 2.1.7).
    Transaction(Element),
}

impl Update {
    /// Returns the operation, section, data and call options.
    pub fn request(self) -> (Op, Option<&'static str>, Element, u32) {
        match self {
            Update::Modify(status, options) => {
                (Op::Modify, Some("status"), status, options | call::CAN_CREATE)
            }
            Update::Transaction(commands) => (Op::Transaction, None, commands, 0),
        }
    }
}

/// One node's value, with the ids that it has in the CIB.
pub(super) struct Entry {
    /// The node's id.
    pub node: String,
    pub kind: Kind,
    /// The id of the attribute set.
    pub set: String,
    /// The id of the nvpair.
    pub id: String,
    pub name: String,
    /// `None` once deleted.
    pub value: Option<String>,
}

impl Entry {
    fn state(&self) -> Element {
        let mut nvpair = Element::new("nvpair")
            .with("id", sanitize_id(&self.id))
            .with("name", self.name.as_str())
            .with("value", self.value.as_deref().unwrap_or(""));
        if self.value.is_none() {
            nvpair.set("__delete__", "value");
        }
        let set = Element::new(self.kind.element()).with("id", sanitize_id(&self.set));
        Element::new("node_state").with("id", self.node.as_str()).with_child(
            Element::new("transient_attributes")
                .with("id", self.node.as_str())
                .with_child(set.with_child(nvpair)),
        )
    }

    fn path(&self) -> String {
        let (node, kind) = (&self.node, self.kind.element());
        let (set, id, name) = (sanitize_id(&self.set), sanitize_id(&self.id), &self.name);
        format!(
            "/cib/status/node_state[@id='{node}']/transient_attributes[@id='{node}']\
             /{kind}[@id='{set}']/nvpair[@id='{id}' and @name='{name}']"
        )
    }
}

/// Call options of a modification that deletes values. 0x80 is upstream's `mixed_update`.
const MIXED_UPDATE_LOCAL: u32 = 0x80 | call::SCOPE_LOCAL | call::QUORUM_OVERRIDE;

/// Combines the entries into one modify request.
pub(super) fn modification(entries: &[Entry]) -> Update {
    let is_mixed = entries.iter().any(|entry| entry.value.is_none());
    let mut status = Element::new("status");
    entries.iter().for_each(|entry| status.push(entry.state()));
    Update::Modify(status, if is_mixed { MIXED_UPDATE_LOCAL } else { call::QUORUM_OVERRIDE })
}

pub(super) fn transaction(entries: &[Entry]) -> Update {
    let mut commands = Element::new("cib_transaction");
    let mut add = |op: Op, section: &str, options: u32, data: Option<Element>| {
        let mut command = Element::new("cib_command")
            .with("t", "cib")
            .with("cib_op", op.as_str())
            .with("cib_section", section)
            .with("cib_callopt", (options | call::TRANSACTION).to_string());
        if let Some(data) = data {
            command.push(Element::new("cib_calldata").with_child(data));
        }
        commands.push(command);
    };
    let mut status = Element::new("status");
    for entry in entries {
        match entry.value {
            Some(_) => status.push(entry.state()),
            None => add(Op::Delete, &entry.path(), call::XPATH, None),
        }
    }
    if !status.is_leaf() {
        add(Op::Modify, "status", call::CAN_CREATE, Some(status));
    }
    Update::Transaction(commands)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_transaction_deletes_what_a_modification_marks() {
        let entry = |node: &str, value: Option<&str>| Entry {
            node: node.to_owned(),
            kind: Kind::Instance,
            set: format!("status-{node}"),
            id: format!("status-{node}-a"),
            name: "a".to_owned(),
            value: value.map(str::to_owned),
        };
        let entries = [entry("1", Some("5")), entry("2", None)];
        let (op, section, data, options) = modification(&entries).request();
        assert_eq!((op, section, options), (Op::Modify, Some("status"), 0x10_0188));
        assert!(data.to_text().contains("value=\"\" __delete__=\"value\""));
        let (op, section, data, options) = transaction(&entries).request();
        assert_eq!((op, section, options), (Op::Transaction, None, 0));
        assert_eq!(
            data.to_text(),
            "<cib_transaction><cib_command t=\"cib\" cib_op=\"cib_delete\" \
             cib_section=\"/cib/status/node_state[@id='2']/transient_attributes[@id='2']\
             /instance_attributes[@id='status-2']/nvpair[@id='status-2-a' and @name='a']\" \
             cib_callopt=\"1026\"/><cib_command t=\"cib\" cib_op=\"cib_modify\" \
             cib_section=\"status\" cib_callopt=\"1032\"><cib_calldata><status><node_state \
             id=\"1\"><transient_attributes id=\"1\"><instance_attributes id=\"status-1\"><nvpair \
             id=\"status-1-a\" name=\"a\" value=\"5\"/></instance_attributes></transient_attributes>\
             </node_state></status></cib_calldata></cib_command></cib_transaction>"
        );
    }
}
