//! Lists the files of the installed manual. `dev/structure` checks their links with the same list.

use std::path::Path;
use std::{fs, io};

/// The paths relative to the repository `top`, sorted.
pub(crate) fn names(top: &Path) -> io::Result<Vec<String>> {
    let mut names = ["README.md", "CHANGELOG.md", "SECURITY.md"].map(String::from).to_vec();
    for entry in fs::read_dir(top.join("docs"))? {
        let name = entry?.file_name().to_string_lossy().into_owned();
        if !name.starts_with('.') && (name.ends_with(".md") || name.ends_with(".png")) {
            names.push(format!("docs/{name}"));
        }
    }
    names.sort();
    Ok(names)
}
