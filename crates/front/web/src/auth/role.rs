//! The three roles, and which one a user's ACLs give.

use std::fmt;
use std::str::FromStr;

use cib::acl::{self, Access, AccessMap};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use xml::{Element, NodePath};

/// What a caller may do. Each role includes the ones before it.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, ToSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum Role {
    /// See everything except secrets.
    Read,
    /// Also start, stop, move and clean up resources, and put nodes in standby or fence them.
    Operate,
    /// Also change the configuration, undo changes and manage tokens.
    Administer,
}

impl Role {
    pub fn name(self) -> &'static str {
        match self {
            Role::Read => "read",
            Role::Operate => "operate",
            Role::Administer => "administer",
        }
    }

    /// The role of a member of `haclient`.
    pub(super) fn of_user(cib: &Element, user: &str, groups: &[String]) -> Role {
        if !acl::applies(cib, user) {
            return Role::Administer;
        }
        if !acl::grants_write(cib, user, groups) {
            return Role::Read;
        }
        let map = AccessMap::new(cib, user, groups);
        let root = NodePath::root();
        let writes_all = map.children(cib, &root, map.at(&root)).any(|(section, path, access)| {
            section.name() == "configuration" && is_writable(&map, section, &path, access)
        });
        if writes_all { Role::Administer } else { Role::Operate }
    }
}

/// Whether the element and everything below it is writable.
fn is_writable(map: &AccessMap, element: &Element, path: &NodePath, access: Access) -> bool {
    access == Access::Writable
        && map
            .children(element, path, access)
            .all(|(child, path, access)| is_writable(map, child, &path, access))
}

/// Whether a user's ACLs allow fencing. The fencer has no ACLs, so write access to the node's entry
/// in the configuration decides. Remote nodes may have none; then the section `nodes` decides.
pub(super) fn may_fence(cib: &Element, user: &str, groups: &[String], node: &str) -> bool {
    let map = AccessMap::new(cib, user, groups);
    let root = NodePath::root();
    let child = |(parent, path, access): (&Element, NodePath, Access), name: &str| {
        let position = map.children(parent, &path, access).position(|(c, ..)| c.name() == name)?;
        map.children(parent, &path, access).nth(position).map(|(_, path, access)| (path, access))
    };
    let nodes = || {
        let configuration = cib.at(&["configuration"])?;
        let (path, access) = child((cib, root.clone(), map.at(&root)), "configuration")?;
        let (path, access) = child((configuration, path, access), "nodes")?;
        Some((configuration.at(&["nodes"])?, path, access))
    };
    let Some((nodes, path, access)) = nodes() else { return false };
    let is_node =
        |entry: &Element| entry.get("uname").is_some_and(|n| n.eq_ignore_ascii_case(node));
    let entry = map.children(nodes, &path, access).find(|(entry, ..)| is_node(entry));
    match entry {
        Some((_, _, access)) => access == Access::Writable,
        // An unknown name may be an alias, such as a node id, of a node that is denied.
        None => is_writable(&map, nodes, &path, access),
    }
}

impl fmt::Display for Role {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(self.name())
    }
}

impl FromStr for Role {
    type Err = String;

    fn from_str(word: &str) -> Result<Role, String> {
        [Role::Read, Role::Operate, Role::Administer]
            .into_iter()
            .find(|role| role.name() == word)
            .ok_or_else(|| format!("invalid role `{word}`: use read, operate or administer"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cib(enabled: bool, permissions: &[(&str, &str)]) -> Element {
        let permissions: String = permissions
            .iter()
            .map(|(kind, xpath)| {
                format!("<acl_permission id='p' kind='{kind}' xpath=\"{xpath}\"/>")
            })
            .collect();
        xml::parse(&format!(
            "<cib><configuration><crm_config><cluster_property_set id='o'>\
             <nvpair id='a' name='enable-acl' value='{enabled}'/></cluster_property_set>\
             </crm_config><nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes>\
             <resources><primitive id='db'/></resources><acls><acl_role id='r'>{permissions}\
             </acl_role><acl_group id='staff'><role id='r'/></acl_group></acls></configuration>\
             <status/></cib>"
        ))
        .unwrap()
    }

    #[test]
    fn roles_and_fencing_follow_the_acls() {
        let target_role = ("write", "//nvpair[@name='target-role']");
        let n2 = "//node[@uname='n2']";
        // The ACL permissions, the resulting role, and whether n1, N2 and remote may be fenced.
        let cases: [(&[(&str, &str)], Role, [bool; 3]); 8] = [
            (&[], Role::Read, [false; 3]),
            (&[("read", "/cib")], Role::Read, [false; 3]),
            (&[("read", "/cib"), target_role], Role::Operate, [false; 3]),
            (&[("write", n2)], Role::Operate, [false, true, false]),
            (&[("write", "//nodes"), ("deny", n2)], Role::Operate, [true, false, false]),
            (&[("write", "/cib"), ("deny", "//primitive")], Role::Operate, [true; 3]),
            (&[("write", "/cib/configuration")], Role::Administer, [true; 3]),
            (&[("write", "/cib")], Role::Administer, [true; 3]),
        ];
        let staff = ["staff".to_owned()];
        for (permissions, role, fences) in cases {
            let cib = cib(true, permissions);
            assert_eq!(Role::of_user(&cib, "ann", &staff), role, "{permissions:?}");
            let found = ["n1", "N2", "remote"].map(|node| may_fence(&cib, "ann", &staff, node));
            assert_eq!(found, fences, "{permissions:?}");
            assert_eq!(Role::of_user(&cib, "ann", &[]), Role::Read);
            assert_eq!(Role::of_user(&cib, "hacluster", &[]), Role::Administer);
        }
        assert_eq!(Role::of_user(&cib(false, &[]), "ann", &[]), Role::Administer);
    }
}
