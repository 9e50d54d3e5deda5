//! Finds and reads log files, including rotated and compressed ones.

use std::fs;
use std::io::{self, Read, Seek};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// The usual locations of logs: first the cluster's own, then the system's.
const DEFAULT_PATHS: [&str; 5] = [
    "var/log/pacemaker/pacemaker.log",
    "var/log/pacemaker.log",
    "var/log/cluster/corosync.log",
    "var/log/messages",
    "var/log/syslog",
];

/// The maximum number of bytes read per log: from the end of a plain file, from the start of a
/// compressed one.
const READ_MAX: u64 = if cfg!(test) { 1 << 20 } else { 256 << 20 };

/// A host's existing logs, at configured and default paths, without duplicates.
pub fn of_host(root: &Path) -> Vec<PathBuf> {
    let mut paths: Vec<PathBuf> = Vec::new();
    let mut add = |path: &str| {
        let path = root.join(path.trim_start_matches('/'));
        if path.is_file() && !paths.contains(&path) {
            paths.push(path);
        }
    };
    for file in ["etc/default/pacemaker", "etc/sysconfig/pacemaker"] {
        let text = fs::read_to_string(root.join(file)).unwrap_or_default();
        settings(&text, '=').filter(|(key, _)| *key == "PCMK_logfile").for_each(|(_, path)| {
            add(path.trim_matches(['"', '\'']));
        });
    }
    let conf = fs::read_to_string(root.join("etc/corosync/corosync.conf")).unwrap_or_default();
    settings(&conf, ':').filter(|(key, _)| *key == "logfile").for_each(|(_, path)| add(path));
    DEFAULT_PATHS.into_iter().for_each(add);
    paths
}

/// The key and value of each line that contains the separator `mark`.
fn settings(text: &str, mark: char) -> impl Iterator<Item = (&str, &str)> {
    text.lines().filter_map(move |line| {
        let (key, value) = line.split_once(mark)?;
        Some((key.trim(), value.trim()))
    })
}

/// A log's rotated files (`NAME.1` or `NAME-20261121`, possibly compressed) modified at or after
/// `from`, oldest first, followed by the log itself.
pub fn with_rotated(path: &Path, from: i64) -> Vec<PathBuf> {
    let mut found: Vec<(i64, PathBuf)> = Vec::new();
    if let (Some(dir), Some(name)) = (path.parent(), path.file_name()) {
        let dir = if dir.as_os_str().is_empty() { Path::new(".") } else { dir };
        let name = name.to_string_lossy();
        for entry in fs::read_dir(dir).into_iter().flatten().flatten() {
            let other = entry.file_name();
            let Some(suffix) = other.to_str().and_then(|other| other.strip_prefix(&*name)) else {
                continue;
            };
            let Ok(meta) = entry.path().metadata() else { continue };
            if is_rotation(suffix) && meta.is_file() && meta.mtime() >= from {
                found.push((meta.mtime(), entry.path()));
            }
        }
    }
    found.sort();
    let mut paths: Vec<PathBuf> = found.into_iter().map(|(_, path)| path).collect();
    paths.push(path.to_owned());
    paths
}

/// Whether log rotation produces this file name suffix.
fn is_rotation(suffix: &str) -> bool {
    let packed = [".gz", ".bz2", ".xz", ".zst"];
    let plain = packed.iter().find_map(|end| suffix.strip_suffix(end)).unwrap_or(suffix);
    let digits = plain.strip_prefix(['.', '-']).unwrap_or_default();
    !digits.is_empty() && digits.chars().all(|c| c.is_ascii_digit() || c == '-')
}

/// Opens a file, decompressing it according to its extension.
pub fn open(path: &Path) -> io::Result<Box<dyn Read>> {
    let file = fs::File::open(path)?;
    Ok(match path.extension().and_then(|end| end.to_str()) {
        Some("gz" | "tgz") => Box::new(flate2::read::MultiGzDecoder::new(file)),
        Some("bz2" | "tbz" | "tbz2") => Box::new(bzip2::read::MultiBzDecoder::new(file)),
        Some("xz") => Box::new(lzma_rust2::XzReader::new(file, true)),
        Some("zst") => Box::new(zstd::Decoder::new(file)?),
        _ => Box::new(file),
    })
}

fn is_compressed(path: &Path) -> bool {
    path.extension().is_some_and(|end| ["gz", "bz2", "xz", "zst"].iter().any(|e| end == *e))
}

/// Reads up to 256 MiB of a log, decompressing it according to its extension.
pub fn read(path: &Path) -> io::Result<String> {
    let mut bytes = Vec::new();
    if is_compressed(path) {
        open(path)?.take(READ_MAX).read_to_end(&mut bytes)?;
    } else {
        let mut file = fs::File::open(path)?;
        let size = file.metadata()?.len();
        if size > READ_MAX {
            file.seek(io::SeekFrom::Start(size - READ_MAX))?;
        }
        file.take(READ_MAX).read_to_end(&mut bytes)?;
    }
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

/// Whether [`read`] leaves out the beginning of a log.
pub fn is_truncated(path: &Path) -> bool {
    !is_compressed(path) && fs::metadata(path).is_ok_and(|meta| meta.len() > READ_MAX)
}

/// A warning if [`read`] omits a part of the log that may fall between `from` and `to` (Unix time).
/// `time_of` parses the time stamp of a line.
pub fn truncation_warning(
    path: &Path,
    (from, to): (i64, i64),
    time_of: impl Fn(&str) -> Option<i64>,
) -> Option<String> {
    let (part, omitted, time) = if is_compressed(path) {
        let size = io::copy(&mut open(path).ok()?.take(READ_MAX + 1), &mut io::sink()).ok()?;
        if size <= READ_MAX {
            return None;
        }
        let last = read(path).ok()?.lines().rev().find_map(time_of);
        ("first", "after", last.filter(|last| *last <= to)?)
    } else if is_truncated(path) {
        // The first line is probably incomplete.
        let first = read(path).ok()?.lines().skip(1).find_map(time_of);
        ("last", "before", first.filter(|first| *first >= from)?)
    } else {
        return None;
    };
    Some(format!(
        "{} is too large: only its {part} {} MiB were read. For lines {omitted} {}, read the file \
         directly",
        path.display(),
        READ_MAX >> 20,
        status::clock::iso_local(time)
    ))
}

/// Whether a line reports a major cluster event.
pub fn is_event(line: &str) -> bool {
    // Fragments of Pacemaker and Corosync messages about membership, state, fencing and
    // transitions.
    const WORDS: [&str; 12] = [
        "State transition",
        "A new membership",
        "Quorum acquired",
        "Quorum lost",
        "Quorum retained",
        "Starting Pacemaker",
        "Shutting down Pacemaker",
        "Calculated transition",
        "Initiating ",
        "was terminated",
        "Requesting fencing",
        "A processor failed",
    ];
    WORDS.iter().any(|word| line.contains(word))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Write;

    #[test]
    fn rotation_suffixes_are_recognized() {
        for (suffix, want) in [
            (".1", true),
            (".12.gz", true),
            ("-20261121", true),
            ("-20261121.xz", true),
            ("-2026-11-21.zst", true),
            ("", false),
            (".gz", false),
            (".old", false),
            ("-x.1", false),
        ] {
            assert_eq!(is_rotation(suffix), want, "{suffix}");
        }
    }

    #[test]
    fn rotated_and_packed_logs_are_read() {
        let temporary = tempfile::tempdir().unwrap();
        let dir = temporary.path().join("dir");
        fs::create_dir_all(dir.join("etc/corosync")).unwrap();
        fs::create_dir_all(dir.join("etc/default")).unwrap();
        fs::create_dir_all(dir.join("var/log")).unwrap();
        fs::write(dir.join("etc/corosync/corosync.conf"), "logging {\n logfile: /var/log/c.log\n}")
            .unwrap();
        fs::write(dir.join("etc/default/pacemaker"), "#X\nPCMK_logfile=\"/var/log/p.log\"\n")
            .unwrap();
        let log = dir.join("var/log/p.log");
        fs::write(&log, "new\n").unwrap();
        fs::write(dir.join("var/log/c.log"), "").unwrap();
        assert_eq!(of_host(&dir), [log.clone(), dir.join("var/log/c.log")]);

        let mut packed = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        packed.write_all(b"oldest\n").unwrap();
        let age = |name: &str, bytes: &[u8], seconds: u64| {
            let path = dir.join("var/log").join(name);
            fs::write(&path, bytes).unwrap();
            let file = fs::File::options().write(true).open(&path).unwrap();
            let at = std::time::UNIX_EPOCH + std::time::Duration::from_secs(seconds);
            file.set_modified(at).unwrap();
        };
        age("p.log.2.gz", &packed.finish().unwrap(), 2_000);
        age("p.log.1", b"older\n", 3_000);
        age("p.log.3", b"too old\n", 1_000);
        age("p.log.txt", b"other\n", 3_000);
        let texts: Vec<String> =
            with_rotated(&log, 1_500).iter().map(|path| read(path).unwrap()).collect();
        assert_eq!(texts, ["oldest\n", "older\n", "new\n"]);
    }

    #[test]
    fn truncation_is_reported_if_it_affects_the_time_span() {
        let temporary = tempfile::tempdir().unwrap();
        let dir = temporary.path().to_owned();
        // One line of 1 KiB per second, twice as many as are read.
        let log = (0..2048).map(|time| format!("{time:<1023}\n")).collect::<Vec<_>>().concat();
        fs::write(dir.join("small"), &log[..4096]).unwrap();
        fs::write(dir.join("log"), &log).unwrap();
        fs::write(dir.join("log.zst"), zstd::encode_all(log.as_bytes(), 1).unwrap()).unwrap();
        let warning =
            |name, span| truncation_warning(&dir.join(name), span, |line| line.trim().parse().ok());
        for (name, side, time) in [("log", "before", 1025), ("log.zst", "after", 1023)] {
            let text = warning(name, (0, 2048)).unwrap();
            assert!(text.contains(&format!("{side} {}", status::clock::iso_local(time))), "{text}");
        }
        assert_eq!(warning("small", (0, 2048)), None);
        assert_eq!(warning("log", (1500, 2048)), None);
        assert_eq!(warning("log.zst", (0, 500)), None);
    }
}
