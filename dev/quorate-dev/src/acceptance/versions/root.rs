//! Runs a lab host on another root file system (a *system*), such as one made by `debootstrap`.
//! That directory is never modified; changes go to the host's disk.

use std::io;
use std::os::unix::fs::chown;
use std::path::Path;

use fs_err as fs;

use lab::Lab;
use lab::root::SYSTEM;

/// State directories that the daemons require.
const FOLDERS: [&str; 5] = [
    "var/lib/pacemaker/cib",
    "var/lib/pacemaker/pengine",
    "var/lib/pacemaker/cores",
    "var/lib/pacemaker/blackbox",
    "var/log/pacemaker/bundles",
];

/// Switches a powered-off host to the system at `root`, overlaid with `tree`, and keeps its disk.
/// See [`Lab::set_tree`] for `hide`. [`Lab::reset`] restores the machine's own system.
pub fn install(lab: &mut Lab, n: usize, root: &Path, tree: &Path, hide: bool) -> io::Result<()> {
    let disk = lab.host(n).disk().to_owned();
    lab.set_tree(n, tree, hide);
    // The overlay whiteouts depend on the system and the tree. The next power-on recreates them.
    match fs::remove_dir_all(disk.join("hidden")) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    if root == Path::new("/") {
        return Ok(());
    }
    let root = root.canonicalize()?;
    fs::write(disk.join(SYSTEM), root.as_os_str().as_encoded_bytes())?;
    // Use the new system's accounts.
    for file in ["etc/passwd", "etc/group"] {
        match fs::remove_file(disk.join(file)) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => {}
        }
    }
    let passwd = fs::read_to_string(root.join("etc/passwd"))?;
    let owner = owner(&passwd).ok_or_else(|| {
        io::Error::other(format!(
            "{}/etc/passwd has no user hacluster; install Pacemaker in that root file system",
            root.display()
        ))
    })?;
    for folder in FOLDERS {
        fs::create_dir_all(disk.join(folder))?;
    }
    for folder in ["var/lib/pacemaker", "var/log/pacemaker"] {
        chown_recursive(&disk.join(folder), owner)?;
    }
    Ok(())
}

/// User and group id of the cluster's user.
fn owner(passwd: &str) -> Option<(u32, u32)> {
    let line = passwd.lines().find_map(|line| line.strip_prefix("hacluster:"))?;
    let mut fields = line.split(':').skip(1);
    Some((fields.next()?.parse().ok()?, fields.next()?.parse().ok()?))
}

/// Changes the owner and group of a directory recursively.
fn chown_recursive(path: &Path, (uid, gid): (u32, u32)) -> io::Result<()> {
    chown(path, Some(uid), Some(gid))?;
    if path.is_dir() {
        for entry in fs::read_dir(path)? {
            chown_recursive(&entry?.path(), (uid, gid))?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::owner;

    #[test]
    fn the_owner_is_read_from_the_systems_accounts() {
        let text =
            "root:x:0:0::/root:/bin/sh\nhacluster:x:101:103::/var/lib/pacemaker:/bin/false\n";
        assert_eq!(owner(text), Some((101, 103)));
        assert_eq!(owner("root:x:0:0::/root:/bin/sh\n"), None);
    }
}
