//! Owner, mode, ACLs and SELinux label of a file, in a form that means the same on every node.

use std::io;
use std::os::fd::BorrowedFd;

use nix::unistd::{Gid, Group, Uid, User};
use rustix::fs::{self, Mode, Stat, XattrFlags};
use rustix::io::Errno;
use serde::{Deserialize, Serialize};

const LABEL: &str = "security.selinux";
/// The ACL of a file, and the one that a folder passes on. See acl(5).
const ACLS: [&str; 2] = ["system.posix_acl_access", "system.posix_acl_default"];
/// In these attributes, a version precedes entries with a tag, permissions and an id.
const ACL_VERSION: [u8; 4] = 2u32.to_le_bytes();
const ACL_USER: u16 = 2;
const ACL_GROUP: u16 = 8;
const ACL_NO_ID: u32 = u32::MAX;
/// The kernel's limit for an extended attribute.
const VALUE_MAX: usize = 65536;

/// The same name can have another number on each node.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Account {
    User(String),
    Group(String),
    /// It has no name.
    Number(u32),
}

impl Account {
    fn user(id: u32) -> Account {
        let known = User::from_uid(Uid::from_raw(id)).ok().flatten();
        known.map_or(Account::Number(id), |it| Account::User(it.name))
    }

    fn group(id: u32) -> Account {
        let known = Group::from_gid(Gid::from_raw(id)).ok().flatten();
        known.map_or(Account::Number(id), |it| Account::Group(it.name))
    }

    /// Its number on this node.
    pub fn id(&self) -> io::Result<u32> {
        let missing = |kind, name| io::Error::other(format!("there is no {kind} {name}"));
        match self {
            Account::User(name) => {
                Ok(User::from_name(name)?.ok_or_else(|| missing("user", name))?.uid.as_raw())
            }
            Account::Group(name) => {
                Ok(Group::from_name(name)?.ok_or_else(|| missing("group", name))?.gid.as_raw())
            }
            Account::Number(id) => Ok(*id),
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct AclEntry {
    tag: u16,
    account: Option<Account>,
    permissions: u16,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attributes {
    pub owner: Account,
    pub group: Account,
    pub mode: u32,
    /// In the order of [`ACLS`].
    acls: [Vec<AclEntry>; 2],
    /// `None` without SELinux.
    pub label: Option<Vec<u8>>,
}

fn extended(file: BorrowedFd<'_>, name: &str) -> io::Result<Option<Vec<u8>>> {
    let mut value = Vec::with_capacity(VALUE_MAX);
    match fs::fgetxattr(file, name, rustix::buffer::spare_capacity(&mut value)) {
        Ok(_) => Ok(Some(value.as_slice().to_vec())),
        Err(Errno::NODATA | Errno::NOTSUP) => Ok(None),
        Err(error) => Err(error.into()),
    }
}

fn parse_acl(value: &[u8]) -> Vec<AclEntry> {
    let entry = |&[a, b, c, d, id @ ..]: &[u8; 8]| {
        let (tag, id) = (u16::from_le_bytes([a, b]), u32::from_le_bytes(id));
        let account = match tag {
            ACL_USER => Some(Account::user(id)),
            ACL_GROUP => Some(Account::group(id)),
            _ => None,
        };
        AclEntry { tag, account, permissions: u16::from_le_bytes([c, d]) }
    };
    let entries = value.strip_prefix(&ACL_VERSION).unwrap_or_default().as_chunks().0;
    let mut all = Vec::from_iter(entries.iter().map(entry));
    all.sort();
    all
}

fn encode_acl(acl: &[AclEntry]) -> io::Result<Vec<u8>> {
    let numbered = |it: &AclEntry| {
        Ok((it.tag, it.account.as_ref().map_or(Ok(ACL_NO_ID), Account::id)?, it.permissions))
    };
    let mut entries = acl.iter().map(numbered).collect::<io::Result<Vec<_>>>()?;
    entries.sort_unstable();
    let mut value = ACL_VERSION.to_vec();
    for (tag, id, permissions) in entries {
        value.extend([tag.to_le_bytes(), permissions.to_le_bytes()].concat());
        value.extend(id.to_le_bytes());
    }
    Ok(value)
}

impl Attributes {
    /// `file` is `None` for a link, which has only an owner and a group.
    pub fn read(stat: &Stat, file: Option<BorrowedFd<'_>>) -> io::Result<Attributes> {
        let get = |name| file.map_or(Ok(None), |it| extended(it, name));
        let acl = |name| io::Result::Ok(parse_acl(&get(name)?.unwrap_or_default()));
        Ok(Attributes {
            owner: Account::user(stat.st_uid),
            group: Account::group(stat.st_gid),
            mode: stat.st_mode & 0o7777,
            acls: [acl(ACLS[0])?, acl(ACLS[1])?],
            label: get(LABEL)?,
        })
    }

    /// Labels count only if both nodes have SELinux.
    pub fn is_like(&self, other: &Attributes) -> bool {
        (&self.owner, &self.group, self.mode, &self.acls)
            == (&other.owner, &other.group, other.mode, &other.acls)
            && self.label.as_ref().zip(other.label.as_ref()).is_none_or(|(a, b)| a == b)
    }

    pub fn accounts(&self) -> impl Iterator<Item = &Account> {
        let in_acls = self.acls.iter().flatten().filter_map(|it| it.account.as_ref());
        [&self.owner, &self.group].into_iter().chain(in_acls)
    }

    pub fn ids(&self) -> io::Result<(Option<fs::Uid>, Option<fs::Gid>)> {
        Ok((Some(fs::Uid::from_raw(self.owner.id()?)), Some(fs::Gid::from_raw(self.group.id()?))))
    }

    /// Gives them to an open file or folder.
    pub fn write(&self, file: BorrowedFd<'_>) -> io::Result<()> {
        let (owner, group) = self.ids()?;
        // A change of the owner clears the set-user-ID bit, so the mode comes later.
        fs::fchown(file, owner, group)?;
        for (name, acl) in ACLS.into_iter().zip(&self.acls) {
            if !acl.is_empty() {
                fs::fsetxattr(file, name, &encode_acl(acl)?, XattrFlags::empty())?;
            } else if extended(file, name)?.is_some() {
                fs::fremovexattr(file, name)?;
            }
        }
        fs::fchmod(file, Mode::from_raw_mode(self.mode))?;
        let now = extended(file, LABEL)?;
        match self.label.as_ref().filter(|it| Some(*it) != now.as_ref()) {
            Some(wanted) => match fs::fsetxattr(file, LABEL, wanted, XattrFlags::empty()) {
                // Without SELinux, the file system may not store labels.
                Err(_) if now.is_none() => Ok(()),
                result => Ok(result?),
            },
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_acl_names_its_accounts() {
        let entry = |tag: u8, permissions: u8, id: u32| {
            [&[tag, 0, permissions, 0][..], &id.to_le_bytes()].concat()
        };
        let entries = [
            entry(1, 6, ACL_NO_ID),
            entry(2, 4, 0),
            entry(2, 4, 3_999_999),
            entry(32, 0, ACL_NO_ID),
        ];
        let value = [ACL_VERSION.to_vec(), entries.concat()].concat();
        let acl = parse_acl(&value);
        assert_eq!(acl[1].account, Some(Account::User("root".into())));
        assert_eq!(acl[2].account, Some(Account::Number(3_999_999)));
        assert_eq!(encode_acl(&acl).unwrap(), value);
    }

    #[test]
    fn labels_count_only_if_both_nodes_have_them() {
        let plain = Attributes::read(&fs::stat("/").unwrap(), None).unwrap();
        let with = |label: &str| Attributes { label: Some(label.into()), ..plain.clone() };
        assert!(plain.is_like(&with("etc_t")) && with("etc_t").is_like(&plain));
        assert!(!with("etc_t").is_like(&with("user_tmp_t")));
    }
}
