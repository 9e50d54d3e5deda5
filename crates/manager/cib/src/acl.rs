//! Access control: which users it applies to, what they may see, what they may change.
//!
//! Source: `spec/cib.md` §10.

mod access;
mod jobs;

use std::collections::{BTreeMap, VecDeque};

use xml::{Element, Node, NodePath, XPath};

use crate::diff::same;
use crate::rc::ResultCode;
use crate::settings::{ENABLE_ACL, Values};

pub use access::{Access, AccessMap};
pub use jobs::limit_jobs;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Kind {
    Read,
    Write,
    Deny,
}

/// The kinds of ACL entries that match an element.
#[derive(Clone, Copy, Default, Debug)]
struct Marks {
    read: bool,
    write: bool,
    deny: bool,
}

/// The elements that a user's ACL entries match, by path.
type MarkedPaths = BTreeMap<NodePath, Marks>;

/// Whether ACLs can restrict this user. `root` and `hacluster` have full access, and so does a
/// request that names no user (§10.1).
pub fn is_subject(user: &str) -> bool {
    !matches!(user, "" | "root" | "hacluster")
}

/// Whether access control applies: the option `enable-acl` is on and the user is an ordinary one.
pub fn applies(cib: &Element, user: &str) -> bool {
    is_subject(user) && is_enabled(cib)
}

/// Whether ACLs apply to any user.
pub fn is_enabled(cib: &Element) -> bool {
    is_on(&Values::without_rules(cib))
}

fn is_on(options: &Values<'_>) -> bool {
    options.get(&ENABLE_ACL)
}

/// Whether the user has any `write` permission, even one that matches no element yet.
pub fn grants_write(cib: &Element, user: &str, groups: &[String]) -> bool {
    entries(cib, user, groups).iter().any(|(kind, _)| *kind == Kind::Write)
}

/// The permissions of a user and the user's groups, each as its kind and XPath, in document order
/// (§10.2).
fn entries(cib: &Element, user: &str, groups: &[String]) -> Vec<(Kind, String)> {
    let mut found = Vec::new();
    let Some(acls) = cib.descendants().find(|element| element.name() == "acls") else {
        return found;
    };
    for subject in acls.children() {
        let name = subject.get("name").or_else(|| subject.id()).unwrap_or("");
        let is_for_user = match subject.name() {
            "acl_target" | "acl_user" => name == user,
            "acl_group" => groups.iter().any(|group| group == name),
            _ => false,
        };
        if is_for_user {
            add_entries(acls, subject, 0, &mut found);
        }
    }
    found
}

/// Adds the permissions in `of` (a user, group or role) to `found`, following role references.
fn add_entries(acls: &Element, of: &Element, depth: usize, found: &mut Vec<(Kind, String)>) {
    // Roles can refer to roles; the depth limit breaks cycles.
    if depth > 8 {
        return;
    }
    for entry in of.children() {
        let kind = match entry.name() {
            "role" | "role_ref" => {
                let role = entry.id().and_then(|id| acls.child_with_id("acl_role", id));
                if let Some(role) = role {
                    add_entries(acls, role, depth + 1, found);
                }
                continue;
            }
            "acl_permission" => match entry.get("kind") {
                Some("read") => Kind::Read,
                Some("write") => Kind::Write,
                Some("deny") => Kind::Deny,
                _ => continue,
            },
            "read" => Kind::Read,
            "write" => Kind::Write,
            "deny" => Kind::Deny,
            _ => continue,
        };
        if let Some(xpath) = entry_xpath(entry) {
            found.push((kind, xpath));
        }
    }
}

/// The XPath that a permission selects. `tag` and `ref` are the names used before schema 2.0.
fn entry_xpath(entry: &Element) -> Option<String> {
    if let Some(xpath) = entry.get("xpath") {
        return Some(xpath.to_owned());
    }
    let tag = entry.get("object-type").or_else(|| entry.get("tag"));
    let reference = entry.get("reference").or_else(|| entry.get("ref"));
    let attribute = entry.get("attribute");
    if tag.is_none() && reference.is_none() && attribute.is_none() {
        return None;
    }
    let tag = tag.unwrap_or("*");
    Some(match (reference, attribute) {
        (Some(id), Some(attribute)) => format!("//{tag}[@id='{id}' and @{attribute}]"),
        (Some(id), None) => format!("//{tag}[@id='{id}']"),
        (None, Some(attribute)) => format!("//{tag}[@{attribute}]"),
        (None, None) => format!("//{tag}"),
    })
}

/// An `acl_permission` that cannot match anything.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error(
    "ACL permission `{id}` has no effect: `{xpath}` is not a valid XPath ({reason}); correct or \
     delete the permission"
)]
pub struct InvalidPermission {
    pub id: String,
    pub xpath: String,
    pub reason: String,
}

/// Finds permissions with an invalid XPath. Such a `deny` hides nothing.
pub fn invalid_permissions(cib: &Element) -> Vec<InvalidPermission> {
    let acls = cib.at(&["configuration", "acls"]).into_iter().flat_map(Element::descendants);
    acls.filter_map(|entry| {
        let xpath = entry.get("xpath")?;
        let reason = XPath::parse(xpath).err()?.to_string();
        let id = entry.id().unwrap_or_default().to_owned();
        Some(InvalidPermission { id, xpath: xpath.to_owned(), reason })
    })
    .collect()
}

/// Evaluates the XPath of each entry on `cib`.
fn marks(cib: &Element, entries: &[(Kind, String)]) -> MarkedPaths {
    let mut marked = MarkedPaths::new();
    for (kind, xpath) in entries {
        // An entry with an invalid XPath matches nothing.
        let Ok(paths) = XPath::parse(xpath).and_then(|xpath| xpath.targets(cib)) else { continue };
        for path in paths {
            let marks = marked.entry(path).or_default();
            match kind {
                Kind::Read => marks.read = true,
                Kind::Write => marks.write = true,
                Kind::Deny => marks.deny = true,
            }
        }
    }
    marked
}

/// A trial or a deletion stores the old and new objects here, as text that no permission can select.
const TRIAL_STATE: &str = "/cib/configuration/alerts/alert[@id='quorate-job-trial']/*/nvpair[@name='password_state']\
     |/cib/configuration/alerts/alert[@id='quorate-job-deletion']/*/nvpair[@name='password_state']\
     |/cib/status/quorate_jobs/job/nvpair[@name='password_state']";

/// A `deny` that matches nothing now may have matched an object before it was changed.
fn may_read_any_object(cib: &Element, entries: &[(Kind, String)], marked: &MarkedPaths) -> bool {
    let is_configuration =
        |it: &Node| matches!(it, Node::Element(it) if it.name() == "configuration");
    let root = NodePath::root();
    let configuration = cib.nodes().iter().position(is_configuration).map(|at| root.child(at));
    entries.iter().all(|(kind, _)| *kind != Kind::Deny)
        && configuration.iter().chain([&root]).any(|path| marked.contains_key(path))
}

/// The part of the document that a user may read; `None` if that is nothing (§10.4).
pub fn readable(cib: &Element, user: &str, groups: &[String]) -> Option<Element> {
    let entries = entries(cib, user, groups);
    if entries.is_empty() {
        return None;
    }
    let mut marked = marks(cib, &entries);
    if !may_read_any_object(cib, &entries, &marked) {
        marked.extend(marks(cib, &[(Kind::Deny, TRIAL_STATE.into())]));
    }
    // A `deny` applies even below a readable element.
    let kept = copy_readable(cib, &NodePath::root(), &marked, false)?;
    Some(kept)
}

/// Copies the readable part of an element. `inherited` is true if its parent is readable. An
/// unreadable ancestor of a readable element is kept, with only its `id`.
fn copy_readable(
    element: &Element,
    path: &NodePath,
    marked: &MarkedPaths,
    inherited: bool,
) -> Option<Element> {
    let own = marked.get(path).copied().unwrap_or_default();
    let granted = !own.deny && (own.read || own.write || inherited);
    let has_marks_below = marked
        .range(path.clone()..)
        .nth(usize::from(marked.contains_key(path)))
        .is_some_and(|(below, _)| below.is_within(path));
    if granted && !has_marks_below {
        return Some(element.clone());
    }
    if !granted && !has_marks_below {
        return None;
    }
    let mut copy = element.clone();
    if !granted {
        copy.retain_attrs(|name, _| name == "id");
    }
    let mut nodes = Vec::new();
    let mut any = granted;
    for (position, node) in element.nodes().iter().enumerate() {
        match node {
            Node::Element(child) => {
                if let Some(child) = copy_readable(child, &path.child(position), marked, granted) {
                    any = true;
                    nodes.push(Node::Element(child.into()));
                }
            }
            other if granted => nodes.push(other.clone()),
            _ => {}
        }
    }
    *copy.nodes_mut() = nodes;
    any.then_some(copy)
}

/// Refuses changes a user may not make (§10.5). The user's permissions always come from `old`.
///
/// Removing an element or changing its attributes needs write permission, with the XPaths evaluated
/// on `old`. Creating one needs it with the XPaths evaluated on `new`, unless the element is
/// outside `acls` and has nothing but an `id` and elements. Siblings that the user may
/// not write must keep their order; Pacemaker does not check that. Comments and text count as part
/// of the element that holds them.
///
/// # Errors
/// [`ResultCode::EACCES`].
pub fn check_change(
    old: &Element,
    new: &Element,
    user: &str,
    groups: &[String],
) -> Result<(), ResultCode> {
    let entries = entries(old, user, groups);
    if entries.is_empty() {
        return Err(ResultCode::EACCES);
    }
    if crate::jobs::differ(old, new) {
        if !jobs::may_change(old, new, &entries) {
            return Err(ResultCode::EACCES);
        }
        let mut rest = [old.clone(), new.clone()];
        rest.iter_mut().for_each(|cib| crate::jobs::set(cib, Vec::new()));
        return check_change(&rest[0], &rest[1], user, groups);
    }
    let (old_marks, new_marks) = (marks(old, &entries), marks(new, &entries));
    let root = NodePath::root();
    let check = Check { old_marks: &old_marks, new_marks: &new_marks };
    if check.element((old, &root), (new, &root), false) { Ok(()) } else { Err(ResultCode::EACCES) }
}

struct Check<'a> {
    old_marks: &'a MarkedPaths,
    new_marks: &'a MarkedPaths,
}

/// The nearest element at or above `path` that grants or denies write access decides.
fn may_write(marked: &MarkedPaths, path: &NodePath) -> bool {
    let mut at = path.clone();
    loop {
        let own = marked.get(&at).copied().unwrap_or_default();
        if own.deny {
            return false;
        }
        if own.write {
            return true;
        }
        if !at.pop() {
            return false;
        }
    }
}

/// An element's comments and text, in order.
fn comments_and_text(element: &Element) -> impl Iterator<Item = &Node> {
    element.nodes().iter().filter(|node| !matches!(node, Node::Element(_)))
}

/// Whether a node that was at `position` follows the one that was at `last`, which it replaces.
fn stays_in_order(last: &mut Option<usize>, position: Option<usize>) -> bool {
    std::mem::replace(last, position) < position
}

impl Check<'_> {
    /// Whether the user may change `old` into `new`. `in_acls` is true below `acls`, where even a
    /// new element with only an `id` needs write permission.
    fn element(
        &self,
        (old, old_at): (&Element, &NodePath),
        (new, new_at): (&Element, &NodePath),
        in_acls: bool,
    ) -> bool {
        if same(old, new) {
            return true;
        }
        // The version counters are checked like any attribute. The CIB manager increments them only
        // after this check.
        let is_unchanged = old.name() == new.name()
            && old.attrs().eq(new.attrs())
            && comments_and_text(old).eq(comments_and_text(new));
        let is_writable = may_write(self.old_marks, old_at);
        if !is_unchanged && !is_writable {
            return false;
        }
        let key = |element: &Element| (element.name().to_owned(), element.id().map(str::to_owned));
        // Siblings with the same name and id (or no id) are paired in document order.
        let mut before: BTreeMap<_, VecDeque<(usize, &Element)>> = BTreeMap::new();
        for (position, node) in old.nodes().iter().enumerate() {
            if let Node::Element(child) = node {
                before.entry(key(child)).or_default().push_back((position, child));
            }
        }
        let below_acls = in_acls || old.name() == "acls";
        // The old position of the latest sibling that the user may not move.
        let mut last_read_only = None;
        let mut comments_were_at =
            (0..old.nodes().len()).filter(|at| !matches!(old.nodes()[*at], Node::Element(_)));
        for (position, node) in new.nodes().iter().enumerate() {
            let Node::Element(child) = node else {
                // A comment describes its neighbour, so moving it changes its meaning.
                if !is_writable && !stays_in_order(&mut last_read_only, comments_were_at.next()) {
                    return false;
                }
                continue;
            };
            let child_at = new_at.child(position);
            let allowed = match before.get_mut(&key(child)).and_then(VecDeque::pop_front) {
                Some((was_position, was)) => {
                    let was_at = old_at.child(was_position);
                    let keeps_order = may_write(self.old_marks, &was_at)
                        || stays_in_order(&mut last_read_only, Some(was_position));
                    keeps_order && self.element((was, &was_at), (child, &child_at), below_acls)
                }
                None => self.created(child, &child_at, below_acls),
            };
            if !allowed {
                return false;
            }
        }
        let mut gone = before.into_values().flatten();
        gone.all(|(was_at, _)| may_write(self.old_marks, &old_at.child(was_at)))
    }

    /// Whether the user may create `element` and all its descendants.
    fn created(&self, element: &Element, at: &NodePath, in_acls: bool) -> bool {
        let needs_no_permission = !in_acls
            && element.attrs().all(|(name, _)| name == "id")
            && comments_and_text(element).next().is_none();
        (needs_no_permission || may_write(self.new_marks, at))
            && element.nodes().iter().enumerate().all(|(position, node)| match node {
                Node::Element(child) => {
                    let in_acls = in_acls || element.name() == "acls";
                    self.created(child, &at.child(position), in_acls)
                }
                _ => true,
            })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DOC: &str = "<cib epoch='1'><configuration><crm_config><cluster_property_set id='o'>\
        <nvpair id='e' name='enable-acl' value='true'/></cluster_property_set></crm_config>\
        <nodes/><resources><primitive id='secret' class='x'/><primitive id='open' class='y'/>\
        </resources><constraints/><acls><acl_target id='ann'><role id='r'/></acl_target>\
        <acl_target id='bob'/><acl_role id='r'><acl_permission id='p1' kind='read' xpath='/cib'/>\
        <acl_permission id='p2' kind='deny' xpath=\"//primitive[@id='secret']\"/>\
        <acl_permission id='p3' kind='write' object-type='constraints'/></acl_role></acls>\
        </configuration><status/></cib>";

    /// The table of cluster options (`settings/cluster.rs`) lists the code that uses each option.
    #[test]
    fn options_read_match_the_table() {
        let differences = crate::settings::Reader::AccessControl.check(|options| {
            is_on(options);
        });
        assert!(differences.is_empty(), "{differences:?}");
    }

    /// The order of a group's members, for example, decides how they are started.
    #[test]
    fn reordering_needs_write_permission() {
        let with = |resources: &str, constraints: &str| {
            let text = DOC
                .replace("<resources>", &format!("<resources><group id='g'>{resources}</group>"));
            let constraints = format!("<constraints>{constraints}</constraints>");
            xml::parse(&text.replace("<constraints/>", &constraints)).unwrap()
        };
        let (ab, ba) = ("<x id='a'/><x id='b'/>", "<x id='b'/><x id='a'/>");
        let old = with(ab, ab);
        assert_eq!(check_change(&old, &with(ba, ab), "ann", &[]), Err(ResultCode::EACCES));
        assert_eq!(check_change(&old, &with(ab, ba), "ann", &[]), Ok(()));
        // The order of a primitive and a group breaks ties in placement.
        let (xy, yx) = ("<x id='a'/><y id='b'/>", "<y id='b'/><x id='a'/>");
        assert_eq!(check_change(&with(xy, ""), &with(yx, ""), "ann", &[]), Err(ResultCode::EACCES));
    }

    #[test]
    fn comments_and_text_need_write_permission() {
        let within = |section: &str, content: &str| {
            let filled = format!("<{section}>{content}</{section}>");
            xml::parse(&DOC.replace(&format!("<{section}/>"), &filled)).unwrap()
        };
        for (old, new) in [
            ("<x id='a'><!--keep--></x>", "<x id='a'><!--stop--></x>"),
            ("<x id='a'><!--keep--></x>", "<x id='a'/>"),
            ("<x id='a'/>", "<x id='a'/><!--new-->"),
            ("<!--a--><x id='a'/><x id='b'/>", "<x id='a'/><!--a--><x id='b'/>"),
            ("<!--a--><!--b-->", "<!--b--><!--a-->"),
            ("<x>text</x>", "<x>other</x>"),
            ("<x>text</x>", "<x><!--text--></x>"),
            ("<x>text</x>", "<x/>"),
            ("", "<x id='a'><!--new--></x>"),
            ("", "<x><y>text</y></x>"),
        ] {
            let attempt =
                |section| check_change(&within(section, old), &within(section, new), "ann", &[]);
            assert_eq!(attempt("status"), Err(ResultCode::EACCES), "{old} to {new}");
            assert_eq!(attempt("constraints"), Ok(()), "{old} to {new}");
        }
        // A comment next to a writable element does not prevent changes of that element.
        let commented = |cib: Element| cib.to_text().replace("<nodes", "<!--a--><nodes");
        let (old, new) = (within("constraints", ""), within("constraints", "<x a='1'/>"));
        let [old, new] = [old, new].map(|cib| xml::parse(&commented(cib)).unwrap());
        assert_eq!(check_change(&old, &new, "ann", &[]), Ok(()));
    }

    #[test]
    fn read_permissions_are_enforced() {
        let cib = xml::parse(DOC).unwrap();
        assert!(applies(&cib, "ann") && !applies(&cib, "root") && !applies(&cib, ""));
        let seen = readable(&cib, "ann", &[]).unwrap();
        assert!(seen.find_id("open").is_some() && seen.find_id("secret").is_none());
        assert_eq!(seen.get("epoch"), Some("1"));
        assert!(readable(&cib, "bob", &[]).is_none());
        assert!(readable(&cib, "eve", &[]).is_none());
    }

    #[test]
    fn a_broken_permission_is_found() {
        let broken = DOC.replace("//primitive[@id='secret']", "//primitive[@id=secret']");
        assert_eq!(invalid_permissions(&xml::parse(DOC).unwrap()), []);
        let found = invalid_permissions(&xml::parse(&broken).unwrap());
        assert_eq!(found.iter().map(|one| one.id.as_str()).collect::<Vec<_>>(), ["p2"]);
    }

    #[test]
    fn write_permissions_are_enforced() {
        let cib = xml::parse(DOC).unwrap();
        let attempt = |path: &[&str], child: &str| {
            let mut new = cib.clone();
            new.at_mut(path).unwrap().push(xml::parse(child).unwrap());
            check_change(&cib, &new, "ann", &[])
        };
        let location = "<rsc_location id='l' rsc='open' node='n' score='1'/>";
        assert_eq!(attempt(&["configuration", "constraints"], location), Ok(()));
        assert_eq!(
            attempt(&["configuration", "resources"], "<primitive id='n' class='z'/>"),
            Err(ResultCode::EACCES)
        );
        let mut new = cib.clone();
        new.set("dc-uuid", "2");
        assert_eq!(check_change(&cib, &new, "ann", &[]), Err(ResultCode::EACCES));
        // The version is protected too, since it decides which node's CIB wins.
        for counter in ["admin_epoch", "epoch", "num_updates"] {
            let mut new = cib.clone();
            new.set(counter, "7");
            assert_eq!(check_change(&cib, &new, "ann", &[]), Err(ResultCode::EACCES), "{counter}");
        }
        let mut new = cib.clone();
        new.at_mut(&["configuration", "resources"]).unwrap().clear_children();
        assert_eq!(check_change(&cib, &new, "ann", &[]), Err(ResultCode::EACCES));
        assert_eq!(check_change(&cib, &cib.clone(), "eve", &[]), Err(ResultCode::EACCES));
    }

    #[test]
    fn creating_acls_and_deleting_duplicates_need_permission() {
        let text = DOC.replace("object-type='constraints'", "xpath=\"//rsc_location[@id='l']\"");
        let text = text.replace(
            "<constraints/>",
            "<constraints><rsc_location id='l'><rule x='1'/><rule x='2'/></rsc_location>\
             <rsc_order><o x='1'/><o x='2'/></rsc_order></constraints>",
        );
        let cib = xml::parse(&text).unwrap();
        let attempt = |edit: &dyn Fn(&mut Element)| {
            let mut new = cib.clone();
            edit(new.child_mut("configuration").unwrap());
            check_change(&cib, &new, "ann", &[])
        };
        let plain = Element::new("acl_target").with("id", "bob");
        assert_eq!(
            attempt(&|c| c.child_mut("acls").unwrap().push(plain.clone())),
            Err(ResultCode::EACCES)
        );
        assert_eq!(attempt(&|c| c.child_mut("resources").unwrap().push(plain.clone())), Ok(()));
        // Delete the first of two siblings that differ only in position.
        let delete_first = |place: &'static str| {
            attempt(&move |c| {
                let constraint = c.at_mut(&["constraints", place]).unwrap();
                constraint.nodes_mut().remove(0);
            })
        };
        assert_eq!(delete_first("rsc_location"), Ok(()));
        assert_eq!(delete_first("rsc_order"), Err(ResultCode::EACCES));
    }
}
