//! Lists the cluster's nodes and runs commands on them, locally or over `ssh`.

use admin::source::{CibLocation, Source};
use admin::ssh::{self, Ssh, Streams};
pub(crate) use admin::ssh::{UNREACHABLE, on_each};
use xml::Element;

use crate::captured::Output;
use crate::conf_file;
use crate::live;
use corosync_conf::text::Conf;

/// Runs commands on cluster nodes.
#[derive(Debug)]
pub(crate) struct Nodes {
    /// This node's name.
    pub(crate) here: String,
    /// The CIB that lists the nodes.
    location: CibLocation,
}

impl Nodes {
    pub(crate) fn new(location: &CibLocation) -> Nodes {
        Nodes { here: crate::local_node(), location: location.clone() }
    }

    /// All cluster nodes: those in the CIB (read from disk if the cluster is down), plus any others
    /// in `corosync.conf`.
    pub(crate) fn all(&self) -> Result<Vec<String>, String> {
        let stored = || {
            let file = cib::store::DIRECTORY.path().join("cib.xml");
            Source::open_file(&file.to_string_lossy(), None).ok()?.document().ok()
        };
        let cib = live::read(&self.location).ok().or_else(stored);
        let conf = conf_file::read().ok().and_then(|text| Conf::parse(&text).ok());
        let all = merge_node_lists(cib.as_ref(), conf.as_ref());
        if all.is_empty() {
            return Err(
                "cannot list the nodes: found none in the CIB (live or stored on this node) \
                 or in corosync.conf; start the cluster on this node (`crm cluster start`), or \
                 name the nodes in the nodelist of corosync.conf"
                    .into(),
            );
        }
        Ok(all)
    }

    pub(crate) fn named_or_all(&self, named: &[String]) -> Result<Vec<String>, String> {
        if named.is_empty() { self.all() } else { validate_names(named) }
    }

    /// The nodes that were named, or all but this one.
    pub(crate) fn named_or_others(&self, named: &[String]) -> Result<Vec<String>, String> {
        if !named.is_empty() {
            return validate_names(named);
        }
        Ok(self.all()?.into_iter().filter(|name| *name != self.here).collect())
    }

    /// Runs a shell command on a node.
    pub(crate) fn run(&self, node: &str, line: &str) -> Output {
        Output::of(self.raw(node, line, Streams::Captured))
    }

    /// Like [`Nodes::run`], with `input` on the command's stdin.
    pub(crate) fn feed(&self, node: &str, line: &str, input: &[u8]) -> Output {
        Output::of(self.raw(node, line, Streams::Fed(input)))
    }

    /// Reads a file from a node. Errors do not include the node's name.
    pub(crate) fn fetch(&self, node: &str, path: &str) -> Result<Vec<u8>, String> {
        self.read(node, &format!("cat -- {}", base::text::shell_word(path)))
    }

    /// Returns the stdout of a shell command on a node. Errors do not include the node's name.
    pub(crate) fn read(&self, node: &str, line: &str) -> Result<Vec<u8>, String> {
        match self.raw(node, line, Streams::Captured) {
            Ok(output) if output.status.success() => Ok(output.stdout),
            result => Err(describe_failure(&Output::of(result))),
        }
    }

    /// Atomically replaces a file on a node, keeping its owner and mode. An incomplete transfer
    /// leaves the old file in place. Errors do not include the node's name.
    pub(crate) fn put(&self, node: &str, path: &str, bytes: &[u8]) -> Result<(), String> {
        self.send(node, &receive_script(path, bytes.len(), false), bytes)
    }

    /// Like [`Nodes::put`], but the new file always has mode 0600.
    pub(crate) fn put_secret(&self, node: &str, path: &str, bytes: &[u8]) -> Result<(), String> {
        self.send(node, &receive_script(path, bytes.len(), true), bytes)
    }

    fn send(&self, node: &str, line: &str, bytes: &[u8]) -> Result<(), String> {
        let output = self.feed(node, line, bytes);
        if output.is_ok() { Ok(()) } else { Err(describe_failure(&output)) }
    }

    fn raw(
        &self,
        node: &str,
        line: &str,
        streams: Streams<'_>,
    ) -> Result<std::process::Output, programs::Error> {
        if node == self.here {
            return ssh::run(&["/bin/sh", "-c", line], streams);
        }
        Ssh::new(false).run(node, line, streams)
    }
}

/// Describes a failed command in crmsh's wording.
pub(crate) fn describe_failure(output: &Output) -> String {
    let stderr = output.stderr.trim();
    match (output.status, stderr) {
        (status, "") => format!("Exited with error code {status}"),
        (UNREACHABLE, stderr) => format!(
            "Exited with error code {UNREACHABLE}, Error output: {stderr} (passwordless ssh is \
             required)"
        ),
        (status, stderr) => format!("Exited with error code {status}, Error output: {stderr}"),
    }
}

/// A shell command that replaces `path` with its stdin, provided that exactly `size` bytes arrive.
fn receive_script(path: &str, size: usize, is_secret: bool) -> String {
    let (umask, copy_permissions) = if is_secret {
        ("077", "")
    } else {
        (
            "022",
            "if [ -e \"$f\" ]; then chown --reference=\"$f\" \"$n\" && \
             chmod --reference=\"$f\" \"$n\"; fi && ",
        )
    };
    format!(
        "f=$(readlink -f {path}) && n=$f.crm-$$ && trap 'rm -f \"$n\"' EXIT && umask {umask} && \
         cat >\"$n\" && if [ \"$(wc -c <\"$n\")\" -ne {size} ]; then \
         echo 'incomplete transfer; the old file was kept' >&2; exit 1; fi && \
         {copy_permissions}sync \"$n\" && mv -f \"$n\" \"$f\"",
        path = base::text::shell_word(path)
    )
}

/// Rejects empty names, and names that `ssh` would parse as options.
pub(crate) fn validate_names(named: &[String]) -> Result<Vec<String>, String> {
    match named.iter().find(|name| name.starts_with('-') || name.is_empty()) {
        Some(wrong) => Err(format!("expected the name of a node, found `{wrong}`")),
        None => Ok(named.to_vec()),
    }
}

/// The cluster nodes in the CIB, followed by those in `corosync.conf` that match none of them by id
/// or name. Remote nodes are skipped, because they run no cluster services.
pub(crate) fn merge_node_lists(cib: Option<&Element>, conf: Option<&Conf>) -> Vec<String> {
    let nodes = cib.and_then(|cib| cib.at(&["configuration", "nodes"]));
    let known: Vec<&Element> =
        nodes.into_iter().flat_map(|nodes| nodes.children_named("node")).collect();
    let mut names: Vec<String> = known
        .iter()
        .filter(|node| node.get("type").is_none_or(|kind| kind == "member"))
        .filter_map(|node| node.get("uname").map(str::to_owned))
        .collect();
    for node in conf.map(Conf::nodes).unwrap_or_default() {
        let is_known = known.iter().any(|k| node.id.is_some() && k.id() == node.id.as_deref());
        match node.name {
            Some(name) if !is_known && !names.contains(&name) => names.push(name),
            _ => {}
        }
    }
    names
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_lists_of_cib_and_corosync_conf_are_merged() {
        let cib = xml::parse(
            "<cib><configuration><nodes><node id=\"1\" uname=\"a\"/><node id=\"2\" uname=\"b\" \
             type=\"member\"/><node id=\"r\" uname=\"r\" type=\"remote\"/></nodes></configuration>\
             </cib>",
        )
        .unwrap();
        let conf = Conf::parse(
            b"nodelist {\nnode {\nname: a.example\nnodeid: 1\n}\nnode {\nname: b\n}\nnode {\n\
              name: c\nnodeid: 3\n}\nnode {\nring0_addr: x\n}\n}\n",
        )
        .unwrap();
        assert_eq!(merge_node_lists(Some(&cib), Some(&conf)), ["a", "b", "c"]);
        assert_eq!(merge_node_lists(None, Some(&conf)), ["a.example", "b", "c"]);
        assert!(merge_node_lists(None, None).is_empty());
    }

    #[test]
    fn names_that_ssh_would_take_for_options_are_refused() {
        assert!(validate_names(&["-oProxyCommand=x".into()]).is_err());
        assert_eq!(validate_names(&["a".into()]).unwrap(), ["a"]);
    }

    #[test]
    fn quoting_prevents_shell_expansion() {
        let word = "a'b $c `d`";
        let output = Nodes { here: "x".into(), location: CibLocation::local() }
            .run("x", &format!("printf %s {}", base::text::shell_word(word)));
        assert_eq!(output.stdout, word);
    }

    #[test]
    fn incomplete_upload_keeps_the_old_file() {
        let temporary = tempfile::tempdir().unwrap();
        let path = temporary.path().join("path");
        let mode = || std::os::unix::fs::MetadataExt::mode(&path.metadata().unwrap()) & 0o777;
        std::fs::write(&path, "old").unwrap();
        std::fs::set_permissions(&path, std::os::unix::fs::PermissionsExt::from_mode(0o640))
            .unwrap();
        let (here, text) =
            (Nodes { here: "x".into(), location: CibLocation::local() }, path.to_str().unwrap());
        let why = here.send("x", &receive_script(text, 5, false), b"new!").unwrap_err();
        assert!(why.contains("incomplete"), "{why}");
        assert_eq!(std::fs::read(&path).unwrap(), b"old");
        here.put("x", text, b"new!").unwrap();
        assert_eq!((std::fs::read(&path).unwrap(), mode()), (b"new!".to_vec(), 0o640));
        here.put_secret("x", text, b"key").unwrap();
        assert_eq!((std::fs::read(&path).unwrap(), mode()), (b"key".to_vec(), 0o600));
    }
}
