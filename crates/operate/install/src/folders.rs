//! Reads the cluster's folders from our `tmpfiles.d` file, so that systemd and the installer share
//! one list.

use std::path::PathBuf;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Folder {
    pub path: PathBuf,
    pub mode: u32,
    pub user: String,
    pub group: String,
    /// The line has `-` for mode, user and group: an existing folder stays as it is.
    pub keeps_existing: bool,
}

/// Parses the lines of type `d` in a `tmpfiles.d(5)` file.
pub(crate) fn parse(text: &str) -> Vec<Folder> {
    text.lines()
        .filter_map(|line| {
            let words: Vec<&str> = line.split_whitespace().collect();
            let ["d", path, mode, user, group, ..] = words[..] else { return None };
            let keeps_existing = [mode, user, group] == ["-"; 3];
            let (mode, user, group) =
                if keeps_existing { ("0755", "root", "root") } else { (mode, user, group) };
            Some(Folder {
                path: path.into(),
                mode: u32::from_str_radix(mode, 8).ok()?,
                user: user.into(),
                group: group.into(),
                keeps_existing,
            })
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_line_of_our_list_is_read() {
        let text = include_str!("../../../../share/usr/lib/tmpfiles.d/quorate.conf");
        let folders = parse(text);
        let lines = text.lines().filter(|line| !line.starts_with('#') && !line.is_empty()).count();
        assert_eq!(folders.len(), lines);
        let logs = folders.iter().find(|f| f.path.ends_with("log/pacemaker")).unwrap();
        assert_eq!(
            (logs.mode, logs.user.as_str(), logs.group.as_str()),
            (0o770, "hacluster", "haclient")
        );
    }
}
