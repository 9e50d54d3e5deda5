//! Builds Debian or RPM packages from an installed tree, with no other tool than `strip`:
//! `packages deb|rpm TREE FOLDER [REVISION]`.

mod apt_hook;
mod architecture;
mod conffiles;
mod deb;
mod release;
mod rpm;
mod scripts;
mod table;
mod tree;

use std::io;
use std::path::Path;

fn main() -> io::Result<()> {
    let args: Vec<String> = std::env::args().collect();
    let words: Vec<&str> = args[1..].iter().map(String::as_str).collect();
    let (kind, tree, folder, revision) = match words[..] {
        [kind @ ("deb" | "rpm"), tree, folder] => (kind, tree, folder, "1"),
        [kind @ ("deb" | "rpm"), tree, folder, revision] => (kind, tree, folder, revision),
        _ => {
            eprintln!("Usage: packages deb|rpm TREE FOLDER [REVISION]");
            std::process::exit(64);
        }
    };
    let folder = Path::new(folder);
    std::fs::create_dir_all(folder)?;
    let (files, architecture) = tree::files(Path::new(tree), &folder.join(".stripped"))
        .map_err(|error| io::Error::other(format!("{tree}: {error}")))?;
    let release = release::Release::new(revision, architecture)?;
    let names = match kind {
        "deb" => deb::write_all(&files, &release, folder)?,
        _ => rpm::write_all(&files, &release, folder)?,
    };
    for name in names {
        println!("{}", folder.join(name).display());
    }
    Ok(())
}
