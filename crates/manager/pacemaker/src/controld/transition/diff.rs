//! Extracts operation results and reasons to abort the transition from a CIB patch set.
//!
//! Source: `spec/pacemaker-cluster.md` §6.7 (the table of changes), `spec/cib.md` §9.1.

use xml::Element;

/// A change that the transition engine must handle. Reactions are in patch order.
///
/// An abort for a configuration, ticket or attribute change supersedes the rest of the patch. The
/// caller must still process results of running actions, or those actions would time out.
#[derive(Clone, PartialEq, Debug)]
pub enum Reaction {
    /// Abort unconditionally.
    Abort {
        reason: &'static str,
        /// In the rest of the patch, only results of running actions matter.
        last: bool,
    },
    /// Abort, unless the change is a deletion and the transition takes the node down.
    AbortUnlessDown {
        reason: &'static str,
        /// The node's id.
        node: String,
        what: Attribute,
        /// The change is a deletion. Only deletions are expected for a node that is going down.
        removed: bool,
        /// As in [`Reaction::Abort`].
        last: bool,
    },
    /// A resource's whole history on a node was removed.
    HistoryRemoved {
        /// The node's id.
        node: String,
        rsc: String,
    },
    /// An operation's record was removed.
    OpRemoved {
        /// The node's id.
        node: String,
        rsc: String,
        /// The record's id, which is its operation key unless it is a "last" record.
        op: String,
    },
    /// An operation's record was added or changed.
    Event {
        /// The node's id.
        node: String,
        op: Element,
    },
    /// The history of several resources arrived at once. Aborts only if no action is running.
    HistoryRefresh,
}

/// The attribute that caused an abort.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Attribute {
    None,
    /// A fail count or last-failure time, which follows from a result that was already handled.
    FailureRecord,
    /// Only promotion scores; the id of the first.
    PromotionScore(String),
    /// Any other attribute, by id.
    Other(String),
}

/// Reads a version 2 patch set (`<diff format="2">`).
pub fn reactions(diff: &Element) -> Vec<Reaction> {
    let mut found = Vec::new();
    for change in diff.children_named("change") {
        let (Some(operation), Some(path)) = (change.get("operation"), change.get("path")) else {
            continue;
        };
        if operation == "move" && !path.contains("/cib/configuration/resources") {
            continue;
        }
        read_change(change, operation, path, &mut found);
    }
    found
}

/// Whether the patch is a single update of the status, unlike a CIB that replaces ours.
pub fn is_one_update(diff: &Element) -> bool {
    ::cib::patch::versions(diff).is_none_or(|(from, to)| {
        from.epoch == to.epoch && from.num_updates.saturating_add(1) == to.num_updates
    })
}

/// The first changed path, if the patch changes no other configuration than the section `nodes`.
pub fn node_change(diff: &Element) -> Option<&str> {
    let paths = diff.children_named("change").filter_map(|change| change.get("path"));
    let mut paths = paths.filter(|path| path.starts_with("/cib/configuration"));
    let is_of_node = |path: &str| path.starts_with("/cib/configuration/nodes/");
    paths.next().filter(|first| is_of_node(first) && paths.all(is_of_node))
}

/// Whether a patch creates the whole history of the node with this id, as the DC does after a join.
pub fn brings_history(diff: &Element, node: &str) -> bool {
    diff.children_named("change").filter(|change| change.get("operation") == Some("create")).any(
        |change| {
            let path = change.get("path").unwrap_or("");
            change.children().any(|new| match new.name() {
                "lrm" => node_of(path).as_deref() == Some(node),
                "node_state" => new.id() == Some(node) && new.child("lrm").is_some(),
                _ => false,
            })
        },
    )
}

/// Ids of the nodes that the patch marks as expected down, after a shutdown or fencing.
pub fn expected_down(diff: &Element) -> impl Iterator<Item = &str> {
    diff.children_named("change")
        .filter_map(|change| object(change, change.get("operation")?))
        .filter(|state| state.name() == "node_state" && state.get("expected") == Some("down"))
        .filter_map(Element::id)
}

/// The created or modified element. A modified element comes without its children.
fn object<'a>(change: &'a Element, operation: &str) -> Option<&'a Element> {
    match operation {
        "create" => change.children().next(),
        "modify" => change.child("change-result")?.children().next(),
        _ => None,
    }
}

fn read_change(change: &Element, operation: &str, path: &str, found: &mut Vec<Reaction>) {
    let object = object(change, operation);
    let name = object.map_or("", Element::name);
    let removed = operation == "delete";
    if path.contains("/cib/configuration") {
        found.push(Reaction::Abort { reason: "Configuration change", last: true });
        return;
    }
    if path.contains("/tickets") || name == "tickets" {
        found.push(Reaction::Abort { reason: "Ticket attribute change", last: true });
        return;
    }
    if path.contains("/transient_attributes[") || name == "transient_attributes" {
        let node = node_of(path).unwrap_or_default();
        let reason = "Transient attribute change";
        let what = attribute(path, object, &node);
        let last = !matches!(what, Attribute::PromotionScore(_));
        found.push(Reaction::AbortUnlessDown { reason, node, what, removed, last });
        return;
    }
    if removed {
        let node = node_of(path).unwrap_or_default();
        let rsc = id_in(path, "/lrm_resource[");
        if let Some(op) = id_in(path, "/lrm_rsc_op[") {
            found.push(Reaction::OpRemoved { node, rsc: rsc.unwrap_or_default(), op });
        } else if let Some(rsc) = rsc {
            found.push(Reaction::HistoryRemoved { node, rsc });
        } else if path.contains("/lrm[") {
            let (reason, what) = ("Resource state removal", Attribute::None);
            found.push(Reaction::AbortUnlessDown { reason, node, what, removed, last: false });
        } else if path.contains("/node_state[") {
            let (reason, what) = ("Node state removal", Attribute::None);
            found.push(Reaction::AbortUnlessDown { reason, node, what, removed, last: false });
        }
        return;
    }
    let Some(object) = object else { return };
    if name == "cib" && object.child("configuration").is_some() {
        found.push(Reaction::Abort { reason: "Non-status-only change", last: true });
    }
    read_history(object, &node_of(path).unwrap_or_default(), found);
}

/// The changed transient attribute, preferring the first one that is not a failure record.
fn attribute(path: &str, object: Option<&Element>, node: &str) -> Attribute {
    let of_failure = |pair: &&Element| {
        let name = pair.get("name").unwrap_or("");
        name.starts_with("fail-count-") || name.starts_with("last-failure-")
    };
    let pairs =
        || object.into_iter().flat_map(Element::descendants).filter(|e| e.name() == "nvpair");
    let in_path = id_in(path, "/nvpair[");
    let score = format!("status-{node}-master-");
    let mut ids = pairs().map(|pair| pair.id().unwrap_or("")).chain(in_path.as_deref());
    if let Some(first) = ids.next().filter(|id| id.starts_with(&score))
        && ids.all(|id| id.starts_with(&score))
    {
        return Attribute::PromotionScore(first.to_owned());
    }
    match pairs().find(|pair| !of_failure(pair)).and_then(Element::id) {
        Some(id) => Attribute::Other(id.to_owned()),
        None if pairs().next().is_some() => Attribute::FailureRecord,
        None => in_path.map_or(Attribute::None, Attribute::Other),
    }
}

/// Collects results at any depth below `element`. `node` is the id of the enclosing node, if known.
fn read_history(element: &Element, node: &str, found: &mut Vec<Reaction>) {
    let node = match element.name() {
        "node_state" => element.id().unwrap_or(""),
        _ => node,
    };
    match element.name() {
        "lrm_rsc_op" => {
            found.push(Reaction::Event { node: node.to_owned(), op: element.clone() });
            return;
        }
        "lrm_resources" if element.children_named("lrm_resource").count() > 1 => {
            found.push(Reaction::HistoryRefresh);
        }
        _ => {}
    }
    for child in element.children() {
        read_history(child, node, found);
    }
    // Abort after the results, because they are what cleared the lock.
    if element.name() == "lrm_resource" && element.get("shutdown-lock") == Some("0") {
        found.push(Reaction::Abort { reason: "Shutdown lock cleared", last: false });
    }
}

/// The `@id` of the XPath step that starts with `step`, such as `/node_state[`.
fn id_in(path: &str, step: &str) -> Option<String> {
    let (_, rest) = path.split_once(step)?;
    let rest = rest.strip_prefix("@id=")?;
    let quote = rest.chars().next().filter(|c| matches!(c, '\'' | '"'))?;
    let rest = &rest[1..];
    Some(rest[..rest.find(quote)?].to_owned())
}

/// The id of the `<node_state>` in a path.
pub fn node_of(path: &str) -> Option<String> {
    id_in(path, "/node_state[")
}

/// Whether a patch set touches a section of the configuration (`crm_config`, `alerts`, …).
pub fn touches(diff: &Element, section: &str) -> bool {
    diff.children_named("change").any(|change| {
        change.get("path").is_some_and(|path| {
            path.contains(section)
                || (path == "/cib/configuration" || path == "/cib" || path.is_empty())
                    && change.descendants().any(|element| element.name() == section)
        })
    })
}

/// Whether a patch set creates, changes or removes the record of a job.
pub fn touches_jobs(diff: &Element) -> bool {
    let list = ::cib::jobs::ELEMENT;
    touches(diff, list) || diff.children_named("change").any(|it| it.child(list).is_some())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_history_is_distinguished_from_one_record() {
        let patch = |inner: &str| {
            xml::parse(&format!("<diff format='2'><version/>{inner}</diff>")).unwrap()
        };
        for (inner, expected) in [
            (
                "<change operation='create' path=\"/cib/status/node_state[@id='2']\">\
                 <lrm id='2'><lrm_resources/></lrm></change>",
                true,
            ),
            (
                "<change operation='create' path=\"/cib/status/node_state[@id='3']\">\
                 <lrm id='3'><lrm_resources/></lrm></change>",
                false,
            ),
            (
                "<change operation='create' path='/cib/status'>\
                 <node_state id='2'><lrm id='2'/></node_state></change>",
                true,
            ),
            (
                "<change operation='create' path=\"/cib/status/node_state[@id='2']/lrm[@id='2']\
                 /lrm_resources\"><lrm_resource id='a'/></change>",
                false,
            ),
            ("<change operation='delete' path=\"/cib/status/node_state[@id='2']/lrm\"/>", false),
        ] {
            assert_eq!(brings_history(&patch(inner), "2"), expected, "{inner}");
        }
    }

    fn read(changes: &str) -> Vec<Reaction> {
        reactions(&xml::parse(&format!("<diff format='2'>{changes}</diff>")).unwrap())
    }

    const STATE: &str = "/cib/status/node_state[@id='2']";

    #[test]
    fn results_after_a_configuration_change_are_found() {
        let got = read(
            "<change operation='modify' path='/cib'><change-list/><change-result><cib/>\
             </change-result></change><change operation='create' path='/cib/configuration/resources'>\
             <primitive/></change><change operation='create' path='/cib/status'><node_state id='2'>\
             <lrm><lrm_resources><lrm_resource><lrm_rsc_op id='D_last_0'/></lrm_resource>\
             </lrm_resources></lrm></node_state></change>",
        );
        let op = xml::parse("<lrm_rsc_op id='D_last_0'/>").unwrap();
        assert_eq!(
            got,
            [
                Reaction::Abort { reason: "Configuration change", last: true },
                Reaction::Event { node: "2".into(), op }
            ]
        );
    }

    #[test]
    fn a_cleared_lock_hides_no_result() {
        let path = STATE.replace('\'', "&apos;");
        for lock in ["", "shutdown-lock='0'", "shutdown-lock='1700000000'", "unheard-of='0'"] {
            let got = read(&format!(
                "<change operation='create' path='{path}/lrm[@id=&apos;2&apos;]/lrm_resources'>\
                 <lrm_resource id='D' {lock}><lrm_rsc_op id='D_last_0'/></lrm_resource></change>"
            ));
            let op = xml::parse("<lrm_rsc_op id='D_last_0'/>").unwrap();
            assert_eq!(got[0], Reaction::Event { node: "2".into(), op }, "{lock}");
            let cleared = Reaction::Abort { reason: "Shutdown lock cleared", last: false };
            assert_eq!(got[1..].to_vec(), vec![cleared; usize::from(lock.ends_with("k='0'"))]);
        }
    }

    #[test]
    fn elements_of_later_versions_hide_no_result() {
        let got = read(
            "<change operation='create' path='/cib/status'><node_state id='2'><later><lrm>\
             <more><lrm_rsc_op id='D_last_0'/></more></lrm></later></node_state></change>",
        );
        let op = xml::parse("<lrm_rsc_op id='D_last_0'/>").unwrap();
        assert_eq!(got, [Reaction::Event { node: "2".into(), op }]);
    }

    #[test]
    fn results_are_found_at_any_depth() {
        let op = "<lrm_rsc_op id='D_last_0'/>";
        for (path, text) in [
            (format!("{STATE}/lrm[@id='2']/lrm_resources/lrm_resource[@id='D']"), op.to_owned()),
            (
                format!("{STATE}/lrm[@id='2']/lrm_resources"),
                format!("<lrm_resource>{op}</lrm_resource>"),
            ),
            (
                STATE.to_owned(),
                format!(
                    "<lrm><lrm_resources><lrm_resource>{op}</lrm_resource></lrm_resources></lrm>"
                ),
            ),
            (
                "/cib/status".to_owned(),
                format!(
                    "<node_state id='2'><lrm><lrm_resources><lrm_resource>{op}</lrm_resource>\
                     </lrm_resources></lrm></node_state>"
                ),
            ),
        ] {
            let path = path.replace('\'', "&apos;");
            let got = read(&format!("<change operation='create' path='{path}'>{text}</change>"));
            let expected = Reaction::Event { node: "2".into(), op: xml::parse(op).unwrap() };
            assert_eq!(got, [expected], "{path}");
        }
    }

    #[test]
    fn removals_may_be_expected() {
        let path = STATE.replace('\'', "&apos;");
        assert_eq!(
            read(&format!("<change operation='delete' path='{path}/lrm[@id=&apos;2&apos;]'/>")),
            [Reaction::AbortUnlessDown {
                reason: "Resource state removal",
                node: "2".into(),
                what: Attribute::None,
                removed: true,
                last: false
            }]
        );
        let op = "lrm[@id=&apos;2&apos;]/lrm_resources/lrm_resource[@id=&apos;D&apos;]/lrm_rsc_op[@id=&apos;D_monitor_10&apos;]";
        assert_eq!(
            read(&format!("<change operation='delete' path='{path}/{op}'/>")),
            [Reaction::OpRemoved { node: "2".into(), rsc: "D".into(), op: "D_monitor_10".into() }]
        );
        let rsc = "lrm[@id=&apos;2&apos;]/lrm_resources/lrm_resource[@id=&apos;D&apos;]";
        assert_eq!(
            read(&format!("<change operation='delete' path='{path}/{rsc}'/>")),
            [Reaction::HistoryRemoved { node: "2".into(), rsc: "D".into() }]
        );
    }

    #[test]
    fn failure_attributes_are_distinguished_from_others() {
        let path = format!("{STATE}/transient_attributes[@id='2']").replace('\'', "&apos;");
        let pair = |name: &str| format!("<nvpair id='s-{name}' name='{name}' value='3'/>");
        let (count, time, ping) = (pair("fail-count-D#start_0"), pair("last-failure-D"), pair("p"));
        for (text, expected) in [
            (format!("operation='create' path='{path}'>{count}"), Attribute::FailureRecord),
            (
                format!(
                    "operation='create' path='{path}'><instance_attributes>{count}{time}\
                         </instance_attributes>"
                ),
                Attribute::FailureRecord,
            ),
            (
                format!(
                    "operation='create' path='{path}'><instance_attributes>{time}{ping}\
                         </instance_attributes>"
                ),
                Attribute::Other("s-p".into()),
            ),
            (
                format!(
                    "operation='modify' path='{path}/nvpair[@id=&apos;s-p&apos;]'>\
                         <change-list/><change-result>{ping}</change-result>"
                ),
                Attribute::Other("s-p".into()),
            ),
            (
                format!("operation='delete' path='{path}/nvpair[@id=&apos;s-fail-count-D&apos;]'>"),
                Attribute::Other("s-fail-count-D".into()),
            ),
        ] {
            let got = read(&format!("<change {text}</change>"));
            let Some(Reaction::AbortUnlessDown { what, .. }) = got.first() else {
                panic!("{text}: {got:?}")
            };
            assert_eq!(what, &expected, "{text}");
        }
    }

    #[test]
    fn malformed_patches_do_not_panic() {
        for text in [
            "<change/>",
            "<change operation='create' path=''/>",
            "<change operation='delete' path='/cib/status/node_state[@id=&apos;'/>",
            "<change operation='modify' path='/x'><change-result/></change>",
        ] {
            assert!(read(text).len() <= 1, "{text}");
        }
    }
}
