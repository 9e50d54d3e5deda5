//! Finds the descendants of a process.

use std::fs;

/// The field of `/proc/PID/stat` with this number, as proc(5) counts them. Fields 1 and 2
/// (the pid and the name) are not available.
pub fn stat_field(pid: u32, number: usize) -> Option<String> {
    let stat = fs::read(format!("/proc/{pid}/stat")).ok()?;
    // The name in parentheses can contain any byte.
    let fields = String::from_utf8_lossy(stat.rsplit(|byte| *byte == b')').next()?);
    fields.split_whitespace().nth(number.checked_sub(3)?).map(str::to_owned)
}

/// A process, followed by its descendants down to `depth` generations. Empty if it does not exist.
pub fn process_tree(pid: u32, depth: usize) -> Vec<u32> {
    // The field of `/proc/PID/stat` with the parent's pid.
    const PARENT: usize = 4;
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    let pids = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
    let parents: Vec<(u32, u32)> =
        pids.filter_map(|pid| Some((pid, stat_field(pid, PARENT)?.parse().ok()?))).collect();
    let mut process_tree: Vec<u32> =
        parents.iter().map(|(own, _)| *own).filter(|own| *own == pid).collect();
    for _ in 0..depth {
        let is_child = |(own, parent): &&(u32, u32)| {
            process_tree.contains(parent) && !process_tree.contains(own)
        };
        let children: Vec<u32> = parents.iter().filter(is_child).map(|(own, _)| *own).collect();
        if children.is_empty() {
            break;
        }
        process_tree.extend(children);
    }
    process_tree
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_tree_includes_a_child_from_depth_one() {
        let mut child = std::process::Command::new("sleep").arg("60").spawn().unwrap();
        let own = std::process::id();
        let found = [0, 1].map(|depth| process_tree(own, depth));
        child.kill().and_then(|()| child.wait()).unwrap();
        assert_eq!(found, [vec![own], vec![own, child.id()]]);
        assert_eq!(process_tree(child.id(), 1), []);
    }
}
