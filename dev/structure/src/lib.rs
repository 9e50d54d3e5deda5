//! Checks the structure of the source code. `make check` runs these tests.
#![cfg(test)]

mod circles;
mod controller;
#[path = "../../../crates/quorate/build/embedded.rs"]
mod embedded;
mod history;
mod impls;
mod kinds;
mod layers;
mod limits;
mod manual;
mod paths;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

fn repository() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).unwrap()
}

/// The folder of each crate, by its name.
fn crates() -> BTreeMap<String, PathBuf> {
    let below = |folder: PathBuf| {
        let entries = std::fs::read_dir(folder).unwrap();
        entries.map(|entry| entry.unwrap().path()).filter(|path| path.is_dir())
    };
    let groups = below(repository().join("crates")).chain([repository().join("dev")]);
    let folders = groups.flat_map(|group| below(group.clone()).chain([group]));
    folders
        .filter(|folder| folder.join("src").is_dir())
        .map(|folder| (folder.file_name().unwrap().to_str().unwrap().to_owned(), folder))
        .collect()
}
