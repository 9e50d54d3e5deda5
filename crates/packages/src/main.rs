//! Makes packages out of an installed tree, without a tool of any distribution:
//! `packages deb|rpm TREE FOLDER [REVISION]`.

mod deb;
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
    let version = format!("{}-{revision}", env!("CARGO_PKG_VERSION"));
    let files = tree::files(Path::new(tree))?;
    let packages = tree::group_by_package(&files)
        .map_err(|error| io::Error::other(format!("{tree}: {error}")))?;
    let folder = Path::new(folder);
    std::fs::create_dir_all(folder)?;
    let names = match kind {
        "deb" => deb::write_all(&packages, &version, folder)?,
        _ => rpm::write_all(&packages, &files, &version, folder)?,
    };
    for name in names {
        println!("{}", folder.join(name).display());
    }
    Ok(())
}
