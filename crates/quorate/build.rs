//! Generates the table that embeds the manual in the executable. It is in this crate, on which no
//! other depends, so that an edited page recompiles little.

use std::path::Path;
use std::{env, fs, io};

fn main() -> io::Result<()> {
    let manifest = env::var_os("CARGO_MANIFEST_DIR").ok_or_else(|| io::Error::other("no cargo"))?;
    let top = Path::new(&manifest).join("../..").canonicalize()?;
    let mut names = ["README.md", "CHANGELOG.md", "SECURITY.md"].map(String::from).to_vec();
    println!("cargo:rerun-if-changed=../../docs");
    for entry in fs::read_dir(top.join("docs"))? {
        let name = entry?.file_name().to_string_lossy().into_owned();
        if !name.starts_with('.') && (name.ends_with(".md") || name.ends_with(".png")) {
            names.push(format!("docs/{name}"));
        }
    }
    names.sort();
    let row = |name: &String| format!("    ({name:?}, include_bytes!({:?})),\n", top.join(name));
    let table = format!("&[\n{}]\n", names.iter().map(row).collect::<String>());
    let out = env::var_os("OUT_DIR").ok_or_else(|| io::Error::other("no cargo"))?;
    fs::write(Path::new(&out).join("manual.rs"), table)
}
