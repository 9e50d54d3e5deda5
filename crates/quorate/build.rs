//! Generates the table that embeds the manual in the executable. It is in this crate, on which no
//! other depends, so that an edited page recompiles little.

#[path = "build/embedded.rs"]
mod embedded;

use std::path::Path;
use std::{env, fs, io};

fn main() -> io::Result<()> {
    let manifest = env::var_os("CARGO_MANIFEST_DIR").ok_or_else(|| io::Error::other("no cargo"))?;
    let top = Path::new(&manifest).join("../..").canonicalize()?;
    println!("cargo:rerun-if-changed=../../docs");
    let names = embedded::names(&top)?;
    let row = |name: &String| format!("    ({name:?}, include_bytes!({:?})),\n", top.join(name));
    let table = format!("&[\n{}]\n", names.iter().map(row).collect::<String>());
    let out = env::var_os("OUT_DIR").ok_or_else(|| io::Error::other("no cargo"))?;
    fs::write(Path::new(&out).join("manual.rs"), table)
}
