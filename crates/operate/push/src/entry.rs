//! What a push copies of one file, folder or link.

use std::collections::BTreeMap;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::attributes::Attributes;

/// By absolute path without links in its folders. A folder sorts before what it contains.
pub type Entries = BTreeMap<PathBuf, Entry>;

/// The SHA-256 digest of a file's content, in hexadecimal.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Digest(pub(crate) String);

impl Digest {
    pub(crate) fn of(content: &[u8]) -> Digest {
        Digest(hex::encode(ring::digest::digest(&ring::digest::SHA256, content)))
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Content {
    File(Digest),
    Folder,
    Link(PathBuf),
    /// A socket, a pipe or a device. A push neither copies nor removes it.
    Special,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    pub content: Content,
    pub attributes: Attributes,
}

impl Entry {
    /// Whether a push would leave `self` alone if `wanted` were its new version.
    pub fn is_like(&self, wanted: &Entry) -> bool {
        self.content == wanted.content && self.attributes.is_like(&wanted.attributes)
    }

    pub fn digest(&self) -> Option<&Digest> {
        if let Content::File(digest) = &self.content { Some(digest) } else { None }
    }

    pub fn is_folder(&self) -> bool {
        self.content == Content::Folder
    }
}
