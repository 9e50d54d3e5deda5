//! Builds the CIB manager's XML messages: replies, notifications and full copies.
//!
//! Source: `spec/pacemaker-ipc.md` §4.3, §4.5, §4.6, `spec/pacemaker-cluster.md` §14.

use std::collections::BTreeSet;
use std::sync::Arc;

use cib::{CibVersion, FeatureSet, ResultCode, digest, schema};
use xml::Element;

/// Marks a full copy whose sender keeps the record of [`cib::authors`].
pub const KEEPS_AUTHORS: &str = "quorate_authors";

/// The cluster's feature set, which the DC writes into the CIB.
pub fn cluster_feature_set(document: &Element) -> FeatureSet {
    FeatureSet::of(document).unwrap_or(FeatureSet::MIN).within_supported()
}

/// The payload in the wrapper element `name`: its first child. The specification calls this a
/// "message XML field".
pub fn field<'a>(message: &'a Element, name: &str) -> Option<&'a Arc<Element>> {
    message.shared_children().find(|child| child.name() == name)?.shared_children().next()
}

/// Parses a numeric attribute; 0 if it is missing or invalid.
pub fn number(message: &Element, name: &str) -> u32 {
    message.get(name).and_then(|text| text.parse::<i64>().ok()).map_or(0, |number| number as u32)
}

/// The reply to a request. If a peer sent the request, `to_peer` is that peer's name.
pub fn reply(
    request: &Element,
    rc: ResultCode,
    output: Option<Arc<Element>>,
    to_peer: Option<&str>,
) -> Element {
    let mut reply = Element::new("cib-reply").with("t", "cib");
    for name in ["cib_op", "cib_callid", "cib_clientid", "cib_callopt"] {
        if let Some(value) = request.get(name) {
            reply.set(name, value);
        }
    }
    reply.set("cib_rc", rc.wire().to_string());
    if let Some(peer) = to_peer {
        reply.set("cib_isreplyto", peer);
    }
    if let Some(output) = output {
        let mut wrapper = Element::new("cib_calldata");
        wrapper.push(output);
        reply.push(wrapper);
    }
    reply
}

/// The notification of a successful or failed change. Since Pacemaker 2.1.7, attribute managers use
/// the client name in it to decide whether to rewrite their attributes.
pub fn diff_notification(
    request: &Element,
    op: &str,
    rc: ResultCode,
    input: Option<&Arc<Element>>,
    document: &Element,
    diff: &Element,
) -> Element {
    let mut notify = Element::new("notify").with("t", "cib_notify").with("subt", "cib_diff_notify");
    for name in ["cib_clientid", "cib_clientname", "cib_callid", "src"] {
        if let Some(value) = request.get(name) {
            notify.set(name, value);
        }
    }
    notify.set("cib_op", op);
    notify.set("cib_rc", rc.wire().to_string());
    let object = input.map_or(diff, |input| input.as_ref());
    if let Some(id) = object.id() {
        notify.set("cib_object", id);
    }
    notify.set("cib_object_type", object.name());
    notify.push(Element::new("cib_generation").with_child(generation(document)));
    if let Some(input) = input {
        let mut wrapper = Element::new("cib_update");
        wrapper.push(Arc::clone(input));
        notify.push(wrapper);
    }
    notify.push(Element::new("cib_update_result").with_child(diff.clone()));
    notify
}

/// Reports a change without its content, for example to clients that ACLs restrict.
///
/// Both source and target of its patch are `version`. A client with an older copy gets
/// `DIFF_RESYNC` and queries the CIB again, subject to ACLs. A client with a newer copy ignores the
/// patch (`spec/cib.md` §9.4, step 1).
pub fn redacted_notification(op: &str, rc: ResultCode, version: CibVersion) -> Element {
    let counters = |name: &str| {
        let mut element = Element::new(name);
        version.store(&mut element);
        element
    };
    let versions =
        Element::new("version").with_child(counters("source")).with_child(counters("target"));
    let patch = Element::new("diff").with("format", "2").with_child(versions);
    Element::new("notify")
        .with("t", "cib_notify")
        .with("subt", "cib_diff_notify")
        .with("cib_op", op)
        .with("cib_rc", rc.wire().to_string())
        .with("cib_object_type", patch.name())
        .with_child(Element::new("cib_generation").with_child(counters("generation_tuple")))
        .with_child(Element::new("cib_update_result").with_child(patch))
}

/// The substitute for a message that exceeds the client's buffer even when compressed.
///
/// A reply carries an error instead of its data. A notification lists only the changed sections. As
/// with [`redacted_notification`], a client with an older copy then queries the CIB again.
pub fn shortened(message: &Element) -> Element {
    let mut short = message.clone();
    short.clear_children();
    if message.get("t") != Some("cib_notify") {
        if short.get("cib_rc") == Some("0") {
            short.set("cib_rc", ResultCode::EMSGSIZE.wire().to_string());
        }
        return short;
    }
    let patch = message.at(&["cib_update_result", "diff"]);
    let target = patch.and_then(cib::patch::versions).map(|(_, target)| target);
    let (Some(patch), Some(target)) = (patch, target) else { return short };
    let counters = |name: &str| {
        let mut element = Element::new(name);
        target.store(&mut element);
        element
    };
    let versions =
        Element::new("version").with_child(counters("source")).with_child(counters("target"));
    let mut summary = Element::new("diff").with("format", "2").with_child(versions);
    for part in changed_parts(patch) {
        let name = part.rsplit('/').next().unwrap_or_default();
        let result = Element::new("change-result").with_child(Element::new(name));
        summary.push(
            Element::new("change")
                .with("operation", "modify")
                .with("path", &part)
                .with_child(Element::new("change-list"))
                .with_child(result),
        );
    }
    if let Some(generation) = message.child("cib_generation") {
        short.push(generation.clone());
    }
    short.push(Element::new("cib_update_result").with_child(summary));
    short
}

/// The paths of the sections that a patch changes, such as `/cib/status` or
/// `/cib/configuration/resources`.
fn changed_parts(patch: &Element) -> BTreeSet<String> {
    let mut parts = BTreeSet::new();
    for change in cib::patch::changes(patch) {
        let mut path = change.path.to_owned();
        if let ("create", Some(new)) = (change.operation, change.element) {
            path.push('/');
            path.push_str(new.name());
        }
        let depth = if path.starts_with("/cib/configuration") { 4 } else { 3 };
        let end = path.match_indices('/').nth(depth - 1).map_or(path.len(), |(at, _)| at);
        let section = &path[..end];
        parts.insert(section.split('[').next().unwrap_or_default().to_owned());
    }
    parts
}

/// The notification that the document was replaced. `sections` is a mask as returned by
/// [`changed_sections`].
pub fn refresh_notification(document: &Element, sections: u32) -> Element {
    Element::new("notify-replace")
        .with("t", "cib_notify")
        .with("subt", "cib_refresh_notify")
        .with("cib_op", "cib_replace")
        .with("cib_rc", "0")
        .with("cib_change_section", sections.to_string())
        .with_child(Element::new("cib-replace-generation").with_child(generation(document)))
}

/// The attributes of `<cib>`, which include its version.
fn generation(document: &Element) -> Element {
    let mut tuple = Element::new("generation_tuple");
    for (name, value) in document.attrs() {
        tuple.set(name, value);
    }
    tuple
}

/// The request that raises the CIB's `admin_epoch` and `epoch` to those of `version` on all nodes.
pub fn epoch_update(version: CibVersion) -> Element {
    let epochs = Element::new("cib")
        .with("admin_epoch", version.admin_epoch.to_string())
        .with("epoch", version.epoch.to_string());
    Element::new("cib_command")
        .with("t", "cib")
        .with("cib_op", "cib_modify")
        .with("cib_section", "cib")
        .with("cib_callopt", "0")
        .with("cib_clientname", "crmd")
        .with("cib_user", "root")
        .with_child(Element::new("cib_calldata").with_child(epochs))
}

/// The message that carries a full copy to peers.
pub fn full_copy(request: &Element, requester: &str, document: &Arc<Element>) -> Element {
    let mut copy = Element::new("copy").with("t", "cib");
    for name in
        ["cib_clientid", "cib_callopt", "cib_callid", "cib_async_id", "cib_clientname", "cib_user"]
    {
        if let Some(value) = request.get(name) {
            copy.set(name, value);
        }
    }
    copy.set("cib_op", "cib_replace");
    copy.set("cib_isreplyto", requester);
    if let Some(op) = request.get("cib_op") {
        copy.set("original_cib_op", op);
    }
    copy.set("cib_update", "true");
    copy.set(KEEPS_AUTHORS, "true");
    let set = cluster_feature_set(document);
    copy.set("crm_feature_set", set.to_string());
    if let Some(digest) = digest::common(document, set) {
        copy.set("digest", digest);
    }
    let mut wrapper = Element::new("cib_calldata");
    wrapper.push(Arc::clone(document));
    copy.push(wrapper);
    copy
}

/// The reply to a ping. The digest is computed the way the ping's sender computes it.
pub fn ping_response(request: &Element, document: &Element) -> Element {
    let set = cluster_feature_set(document);
    let requester = FeatureSet::of(request).unwrap_or(set);
    let mut root = Element::new("cib");
    for (name, value) in document.attrs() {
        root.set(name, value);
    }
    Element::new("ping_response")
        .with("crm_feature_set", set.to_string())
        .with("digest", digest::for_feature_set(document, requester))
        .with("cib_ping_id", request.get("cib_ping_id").unwrap_or(""))
        .with_child(Element::new("cib_calldata").with_child(root))
}

/// The reply to a remote node's request for schemas: all that are newer than the one that it names.
/// `None` if the request names no valid schema.
///
/// Source: `spec/versions.md` §3.5.
pub fn newer_schemas(request: &Element) -> Option<Element> {
    let known = field(request, "cib_calldata").and_then(|schema| schema.get("version"));
    let known = known.and_then(schema::version_of)?;
    let mut schemas = Element::new("schemas");
    for version in schema::VERSIONS.into_iter().filter(|version| *version > known) {
        let file = schema::relaxng::file(version);
        let mut text = Element::new("file").with("path", file.name);
        text.push_text(file.text);
        let name = schema::name_of(version);
        schemas.push(Element::new("schema").with("version", name).with_child(text));
    }
    Some(schemas)
}

/// A bit mask of the sections that differ: 1 nodes, 2 alerts, 4 status.
pub fn changed_sections(old: &Element, new: &Element) -> u32 {
    let differs = |path: &[&str]| match (old.at(path), new.at(path)) {
        (Some(old), Some(new)) => !cib::diff::same(old, new),
        (None, None) => false,
        _ => true,
    };
    u32::from(differs(&["configuration", "nodes"]))
        | u32::from(differs(&["configuration", "alerts"])) << 1
        | u32::from(differs(&["status"])) << 2
}

/// Whether one of the cluster's own daemons connects under this client name.
///
/// Source: `spec/pacemaker-ipc.md` §2.1.
pub fn is_daemon_name(name: &str) -> bool {
    let name = match name {
        "pacemaker-attrd" => "attrd",
        "pacemaker-based" => "cib",
        "pacemaker-controld" => "crmd",
        "pacemaker-execd" => "lrmd",
        "pacemaker-fenced" => "stonith-ng",
        "pacemaker-schedulerd" => "pengine",
        other => other,
    };
    matches!(
        name,
        "crmd"
            | "stonithd"
            | "stonith-ng"
            | "attrd"
            | "cib"
            | "pacemakerd"
            | "dc"
            | "tengine"
            | "lrmd"
    )
}
