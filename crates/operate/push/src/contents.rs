//! The contents of several files in one. Each follows its length, as eight bytes in big-endian order.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use crate::entry::Digest;
use crate::{Manifest, Result, cannot, folder};

/// Reads these files, which must still have their digests.
pub(crate) fn pack<'a>(files: impl Iterator<Item = (&'a Path, &'a Digest)>) -> Result<Vec<u8>> {
    let (mut all, mut known) = (Vec::new(), BTreeSet::new());
    for (path, digest) in files.filter(|it| known.insert(it.1)) {
        let found = folder::read(path).map_err(cannot("read", path))?;
        let (_, content) = found
            .filter(|(entry, _)| entry.digest() == Some(digest))
            .ok_or_else(|| format!("{} has changed since the plan was made", path.display()))?;
        all.extend((content.len() as u64).to_be_bytes());
        all.extend(content);
    }
    Ok(all)
}

/// Reads the files at these positions of the manifest.
pub fn collect(manifest: &Manifest, positions: &BTreeSet<usize>) -> Result<Vec<u8>> {
    let entries = manifest.tree.entries.iter().enumerate().filter(|it| positions.contains(&it.0));
    pack(entries.filter_map(|(_, (path, entry))| Some((path.as_path(), entry.digest()?))))
}

/// A damaged content has another digest, so it is never written.
pub(crate) fn unpack(mut bytes: &[u8]) -> BTreeMap<Digest, &[u8]> {
    let mut all = BTreeMap::new();
    while let Some((length, rest)) = bytes.split_first_chunk()
        && let Ok(length) = usize::try_from(u64::from_be_bytes(*length))
        && let Some((content, rest)) = rest.split_at_checked(length)
    {
        all.insert(Digest::of(content), content);
        bytes = rest;
    }
    all
}
