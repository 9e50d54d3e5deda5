//! Shared code for the benchmarks that compare Quorate with Debian's packages.
//!
//! Both sides run alternately on the same hosts, with the same configuration, agents and load
//! generators. Absolute figures are noisy on a shared machine, so compare the ratios.

mod cib;
mod cluster;
pub(crate) mod command;
mod engine;
mod gray;
mod recovery;
mod scheduler;
pub(crate) mod services;
mod summary;
mod tools;

use std::io;
use std::path::{Path, PathBuf};

use lab::Lab;

/// The implementation being measured.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Side {
    Ours,
    Debian,
}

const DEBIAN_STACK: [&str; 2] = ["/usr/sbin/corosync", "/usr/sbin/pacemakerd"];

fn first_missing(paths: &[&'static str]) -> Option<&'static str> {
    paths.iter().copied().find(|path| !Path::new(path).exists())
}

/// The entries that `args` name, or else all.
fn chosen<T: Copy>(all: &[T], name: fn(&T) -> &str, args: &[String]) -> Vec<T> {
    let named: Vec<T> =
        all.iter().filter(|it| args.iter().any(|arg| arg == name(it))).copied().collect();
    if named.is_empty() { all.to_vec() } else { named }
}

pub(crate) fn median(values: &[f64]) -> Option<f64> {
    let mut sorted = values.to_vec();
    sorted.sort_by(f64::total_cmp);
    let upper = sorted.get(sorted.len() / 2)?;
    let lower = sorted.get((sorted.len() - 1) / 2)?;
    Some(f64::midpoint(*lower, *upper))
}

/// Formats a table cell, with fewer decimals for larger values.
pub(crate) fn show(value: Option<f64>) -> String {
    match value {
        None => "–".into(),
        Some(value) if value >= 1000.0 => format!("{value:.0}"),
        Some(value) if value >= 10.0 => format!("{value:.1}"),
        Some(value) => format!("{value:.2}"),
    }
}

/// Builds a tree (an overlay for `/usr`) for hosts that run Debian's stack. It has only our
/// executables, for the measurements, and our demo agents.
pub(crate) fn bare_tree(lab: &Lab, tree: &Path) -> io::Result<PathBuf> {
    let bare = lab.shared().join("bare");
    let agents = "usr/lib/ocf/resource.d/quorate";
    fs_err::create_dir_all(bare.join("usr/bin"))?;
    fs_err::create_dir_all(bare.join(agents))?;
    for program in ["usr/bin/quorate", "usr/bin/quorate-dev"] {
        fs_err::copy(tree.join(program), bare.join(program))?;
    }
    for entry in fs_err::read_dir(tree.join(agents))? {
        let name = entry?.file_name();
        std::os::unix::fs::symlink("/usr/bin/quorate", bare.join(agents).join(name))?;
    }
    Ok(bare)
}

/// The number after `"name":` in a line of JSON.
pub(crate) fn number(text: &str, name: &str) -> Option<f64> {
    let rest = text.split(&format!("\"{name}\":")).nth(1)?;
    let end = rest.find(|c: char| !c.is_ascii_digit() && !matches!(c, '.' | '-' | 'e' | '+'))?;
    rest[..end].parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_found_in_json_lines() {
        let line = "{\"members\":3,\"msgs_per_s\":1234.5,\"mb_per_s\":0.079,\"lat_us\":{\"p50\":41.5,\"p99\":88.0}}";
        assert_eq!(number(line, "msgs_per_s"), Some(1234.5));
        assert_eq!(number(line, "p99"), Some(88.0));
        assert_eq!(number(line, "nothing"), None);
    }

    #[test]
    fn the_median_is_in_the_middle() {
        assert_eq!(median(&[3.0, 1.0, 2.0]), Some(2.0));
        assert_eq!(median(&[4.0, 1.0, 2.0, 9.0]), Some(3.0));
        assert_eq!(median(&[]), None);
    }
}
