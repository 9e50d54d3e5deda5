//! Generates the table that embeds the files of `share/` in the executable.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::{env, fs, io};

fn main() -> io::Result<()> {
    let manifest = env::var_os("CARGO_MANIFEST_DIR").ok_or_else(|| io::Error::other("no cargo"))?;
    let share = Path::new(&manifest).join("../../../share").canonicalize()?;
    println!("cargo:rerun-if-changed={}", share.display());
    let mut files = Vec::new();
    collect(&share, &mut files)?;
    files.sort();
    let mut table = String::from("&[\n");
    for file in files {
        let path = file.strip_prefix(&share).map_err(io::Error::other)?;
        if path == Path::new("README.md") {
            continue;
        }
        let is_executable = fs::metadata(&file)?.permissions().mode() & 0o100 != 0;
        table += &format!("    ({path:?}, include_bytes!({file:?}), {is_executable}),\n");
    }
    table += "]\n";
    let out = env::var_os("OUT_DIR").ok_or_else(|| io::Error::other("no cargo"))?;
    fs::write(Path::new(&out).join("share.rs"), table)
}

fn collect(folder: &Path, files: &mut Vec<PathBuf>) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            collect(&entry.path(), files)?;
        } else {
            files.push(entry.path());
        }
    }
    Ok(())
}
