//! Test helpers: file listing and a random generator.

#![allow(dead_code, clippy::unwrap_used, reason = "each test takes what it needs")]

use std::path::{Path, PathBuf};

/// The entries of a directory, sorted by name.
pub fn files(folder: &Path) -> Vec<PathBuf> {
    let mut files: Vec<PathBuf> =
        std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()).collect();
    files.sort();
    files
}

/// Lists files recursively, each directory's own files first.
pub fn files_below(folder: PathBuf) -> Vec<PathBuf> {
    let (mut folders, mut found) = (vec![folder], Vec::new());
    while let Some(folder) = folders.pop() {
        let (inner, plain): (Vec<_>, Vec<_>) =
            files(&folder).into_iter().partition(|path| path.is_dir());
        folders.extend(inner);
        found.extend(plain);
    }
    found
}

/// xorshift rather than `rand`, so that an update of that crate does not change the documents that
/// are compared with Debian's programs. The seed must not be 0.
pub struct Rng(pub u64);

impl Rng {
    /// A number below the bound.
    pub fn below(&mut self, bound: usize) -> usize {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        (self.0 % bound.max(1) as u64) as usize
    }

    pub fn pick<'a, T>(&mut self, from: &'a [T]) -> &'a T {
        &from[self.below(from.len())]
    }
}
