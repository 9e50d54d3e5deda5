//! Compares a file across nodes, for `crm cluster diff` and `crm corosync diff`.

use admin::source::CibLocation;
use programs::Program;

use crate::captured;
use crate::console;
use crate::nodes::{self, Nodes};
use corosync_conf::scratch::temp_file;

/// `FILE [--checksum] [NODE...]`, on all nodes by default. Returns `false` if the file cannot be
/// read on a node. As in crmsh, differences are not a failure.
pub(crate) fn run(location: &CibLocation, args: &[String]) -> Result<bool, String> {
    let is_option = |arg: &&String| *arg == "--checksum";
    let with_sums = args.iter().any(|arg| is_option(&arg));
    let words: Vec<String> = args.iter().filter(|arg| !is_option(arg)).cloned().collect();
    let Some((file, named)) = words.split_first() else {
        return Err("expected a file".into());
    };
    let path = std::path::absolute(file).map_err(|error| format!("{file}: {error}"))?;
    let path = path.to_str().ok_or_else(|| format!("{file}: the path is not UTF-8"))?;
    let cluster = Nodes::new(location);
    let mut all = cluster.named_or_all(named)?;
    if with_sums {
        return sums(&cluster, path, &all);
    }
    // Each node is compared with the last one. Put the local node last if it is listed, or if there
    // is only one node to compare.
    let before = all.len();
    all.retain(|node| *node != cluster.here);
    if all.len() < before || all.len() == 1 {
        all.push(cluster.here.clone());
    }
    let mut files = Vec::new();
    for (node, file) in nodes::on_each(&all, |node| cluster.fetch(node, path)) {
        match file {
            Ok(file) => files.push((node, file)),
            Err(why) => console::error(&format!("Failed on {node}: {why}")),
        }
    }
    let ok = files.len() == all.len();
    let Some((last, others)) = files.split_last() else { return Ok(ok) };
    for other in others {
        console::out(&difference(other, last).map_err(|error| {
            format!("cannot compare the files with diff: {error}; --checksum works without diff")
        })?);
    }
    Ok(ok)
}

fn sums(cluster: &Nodes, path: &str, nodes: &[String]) -> Result<bool, String> {
    console::out(&format!("{:<16}  SHA1 checksum of {path}\n", "Host"));
    let line = format!("sha1sum < {}", base::text::shell_word(path));
    let mut ok = true;
    for (node, output) in nodes::on_each(nodes, |node| cluster.run(node, &line)) {
        match output.stdout.split_whitespace().next() {
            Some(sum) if output.is_ok() => console::out(&format!("{node:<16}  {sum}\n")),
            _ => {
                console::error(&format!("[{node}]: {}", nodes::describe_failure(&output)));
                ok = false;
            }
        }
    }
    Ok(ok)
}

/// The `diff` output for two files, each given as `(node, contents)`; empty if they are equal.
fn difference(a: &(&str, Vec<u8>), b: &(&str, Vec<u8>)) -> std::io::Result<String> {
    if a.1 == b.1 {
        return Ok(String::new());
    }
    let file = temp_file(&std::env::temp_dir(), "crm-diff", &a.1)?;
    let diff = Program::new("diff").args(["-a", "-U0", "--label", a.0, "--label", b.0]);
    let output = diff.arg(file.path()).arg("-").input(&b.1).output(captured::TIMEOUT)?;
    match output.status.code() {
        Some(1) => Ok(String::from_utf8_lossy(&output.stdout).into_owned()),
        _ => Err(std::io::Error::other(String::from_utf8_lossy(&output.stderr).trim().to_owned())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn diff_is_labelled_with_node_names() {
        let file = |node, text: &str| (node, text.as_bytes().to_vec());
        let (a, b) = (file("n2", "a\nc\n"), file("n1", "a\nb\n"));
        assert_eq!(difference(&a, &b).unwrap(), "--- n2\n+++ n1\n@@ -2 +2 @@\n-c\n+b\n");
        assert_eq!(difference(&a, &a).unwrap(), "");
    }
}
