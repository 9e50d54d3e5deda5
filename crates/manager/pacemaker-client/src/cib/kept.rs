//! Fetches the files that other nodes have kept (scheduler inputs and logs), for `crm history`.
//!
//! The CIB managers already authenticate clients and relay requests, so the transfer goes through
//! them ([`Op::Kept`](super::Op::Kept)). The client lists the files first and then reads them in
//! parts. Each reply is small, so it does not delay other traffic.

use std::fs;
use std::io::{self, Read, Seek};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use base64::prelude::{BASE64_STANDARD, Engine};
use bzip2::Compression;
use bzip2::read::{BzDecoder, BzEncoder};
use xml::Element;

/// The maximum number of file bytes in one reply.
pub const PART: u64 = 128 << 10;
/// The directory of saved scheduler inputs.
const INPUTS: &str = "var/lib/pacemaker/pengine";
/// The usual log files. If two have the same file name, the first is used.
const LOGS: [&str; 3] = [
    "var/log/pacemaker/pacemaker.log",
    "var/log/corosync/corosync.log",
    "var/log/cluster/corosync.log",
];

/// A history file on a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct File {
    /// The file name, without a directory.
    pub name: String,
    /// The size in bytes.
    pub size: u64,
    /// The modification time, in Unix time.
    pub written: i64,
}

/// A part of a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Part {
    /// The bytes, [`PART`] at most.
    pub bytes: Vec<u8>,
}

/// A request for history files.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Question {
    /// List the available files.
    List,
    /// Read part of a file.
    Part {
        /// The file.
        name: String,
        /// The offset of the first byte.
        from: u64,
    },
}

impl Question {
    /// Encodes the request.
    pub fn to_xml(&self) -> Element {
        match self {
            Question::List => Element::new("kept"),
            Question::Part { name, from } => {
                Element::new("kept").with("name", name.as_str()).with("from", from.to_string())
            }
        }
    }

    /// Parses a request; `None` if it is invalid.
    pub fn read(xml: &Element) -> Option<Question> {
        if xml.name() != "kept" {
            return None;
        }
        let Some(name) = xml.get("name") else { return Some(Question::List) };
        let from = xml.get("from")?.parse().ok()?;
        Some(Question::Part { name: name.to_owned(), from })
    }

    /// Answers the request from the files below `root`. `log` is the daemons' log file.
    ///
    /// # Errors
    /// The file cannot be read, or is not one of the shared files.
    pub fn answer(&self, root: &Path, log: Option<&Path>) -> io::Result<Element> {
        let files = files(root, log);
        match self {
            Question::List => {
                let mut list = Element::new("kept");
                for (file, _) in files {
                    list.push(
                        Element::new("file")
                            .with("name", file.name)
                            .with("size", file.size.to_string())
                            .with("written", file.written.to_string()),
                    );
                }
                Ok(list)
            }
            Question::Part { name, from } => {
                let file = files.into_iter().find(|(file, _)| file.name == *name);
                let (_, path) = file.ok_or(io::ErrorKind::NotFound)?;
                let mut file = fs::File::open(path)?;
                file.seek(io::SeekFrom::Start(*from))?;
                let mut packed = Vec::new();
                BzEncoder::new(file.take(PART), Compression::fast()).read_to_end(&mut packed)?;
                let mut part = Element::new("kept");
                part.push_text(BASE64_STANDARD.encode(&packed));
                Ok(part)
            }
        }
    }
}

/// Reads the answer to [`Question::List`].
pub fn read_list(xml: &Element) -> Vec<File> {
    let file = |file: &Element| {
        let name = file.get("name")?;
        // The name is used for a local file, so guard against path traversal.
        let is_plain = !name.is_empty() && !name.starts_with('.') && !name.contains(['/', '\0']);
        Some(File {
            name: is_plain.then(|| name.to_owned())?,
            size: file.get("size")?.parse().ok()?,
            written: file.get("written")?.parse().ok()?,
        })
    };
    xml.children_named("file").filter_map(file).collect()
}

/// Reads the answer to [`Question::Part`].
///
/// # Errors
/// The data is corrupt.
pub fn read_part(xml: &Element) -> io::Result<Part> {
    let packed =
        BASE64_STANDARD.decode(xml.text().trim()).map_err(|_| io::ErrorKind::InvalidData)?;
    let mut bytes = Vec::new();
    BzDecoder::new(packed.as_slice()).take(PART).read_to_end(&mut bytes)?;
    Ok(Part { bytes })
}

/// The files shared with other nodes: scheduler inputs, logs and rotated logs.
fn files(root: &Path, log: Option<&Path>) -> Vec<(File, PathBuf)> {
    let mut found: Vec<(File, PathBuf)> = Vec::new();
    let mut add = |path: PathBuf| {
        let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        // Omit files that this daemon cannot read.
        let Ok(meta) = fs::File::open(&path).and_then(|file| file.metadata()) else { return };
        if meta.is_file() && !found.iter().any(|(file, _)| file.name == name) {
            found.push((File { name, size: meta.len(), written: meta.mtime() }, path));
        }
    };
    let names = |dir: &Path| -> Vec<PathBuf> {
        let mut paths: Vec<PathBuf> =
            fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.path()).collect();
        paths.sort();
        paths
    };
    let begins = |path: &Path, with: &str| {
        path.file_name().is_some_and(|name| name.to_string_lossy().starts_with(with))
    };
    for path in names(&root.join(INPUTS)) {
        if begins(&path, "pe-") && path.extension().is_some_and(|end| end == "bz2") {
            add(path);
        }
    }
    let logs = log.map(Path::to_owned).into_iter().chain(LOGS.iter().map(|log| root.join(log)));
    for log in logs {
        let Some(name) = log.file_name().map(|name| name.to_string_lossy().into_owned()) else {
            continue;
        };
        let dir = log.parent().unwrap_or(root);
        names(dir).into_iter().filter(|path| begins(path, &name)).for_each(&mut add);
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_transferred_in_parts() {
        let temporary = tempfile::tempdir().unwrap();
        let root = temporary.path().join("root");
        let (inputs, logs) = (root.join(INPUTS), root.join("var/log/pacemaker"));
        fs::create_dir_all(&inputs).unwrap();
        fs::create_dir_all(&logs).unwrap();
        let long: Vec<u8> = (0..PART * 2 + 5).map(|n| (n * n % 251) as u8).collect();
        fs::write(inputs.join("pe-input-1.bz2"), &long).unwrap();
        fs::write(inputs.join("pe-input.last"), "1").unwrap();
        fs::write(logs.join("pacemaker.log"), "line\n").unwrap();
        fs::write(logs.join("pacemaker.log.1"), "older\n").unwrap();
        fs::write(logs.join("other"), "secret\n").unwrap();
        let ask = |question: Question| {
            let question = Question::read(&question.to_xml()).unwrap();
            question.answer(&root, None)
        };
        let list = read_list(&ask(Question::List).unwrap());
        let names: Vec<(&str, u64)> =
            list.iter().map(|file| (file.name.as_str(), file.size)).collect();
        let size = long.len() as u64;
        assert_eq!(names, [("pe-input-1.bz2", size), ("pacemaker.log", 5), ("pacemaker.log.1", 6)]);
        let mut whole = Vec::new();
        while whole.len() < long.len() {
            let (name, from) = ("pe-input-1.bz2".to_owned(), whole.len() as u64);
            whole.extend(read_part(&ask(Question::Part { name, from }).unwrap()).unwrap().bytes);
        }
        assert_eq!(whole, long);
        for name in ["other", "../pacemaker/other", "pe-input.last", "/etc/passwd", ""] {
            assert!(ask(Question::Part { name: name.to_owned(), from: 0 }).is_err(), "{name}");
        }
    }

    #[test]
    fn a_reply_without_a_part_is_an_error() {
        assert!(read_part(&Element::new("kept")).is_err());
    }

    #[test]
    fn listed_names_cannot_escape_the_directory() {
        let mut list = Element::new("kept");
        for name in ["../x", "/x", ".x", "", "pe-input-1.bz2"] {
            let file = Element::new("file").with("name", name).with("size", "1");
            list.push(file.with("written", "1"));
        }
        assert_eq!(read_list(&list).len(), 1);
    }
}
