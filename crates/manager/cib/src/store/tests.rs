//! Tests of reading and writing `cib.xml`, its signature and its backups on a real file system.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;

use super::*;

struct Dir(PathBuf);

impl Dir {
    fn new(name: &str) -> Dir {
        let dir = tempfile::TempDir::with_prefix(format!("cib-store-{name}-")).unwrap().keep();
        Dir(dir)
    }
}

impl Drop for Dir {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

fn document(epoch: u32) -> Element {
    let mut document = empty(epoch);
    document.child_mut("status").unwrap().push(Element::new("node_state"));
    document
}

fn epoch(store: &Store) -> (String, Source) {
    let loaded = store.load().unwrap();
    (loaded.document.get("epoch").unwrap().to_owned(), loaded.source)
}

#[test]
fn round_trip_drops_the_status() {
    let dir = Dir::new("round");
    let store = Store::new(&dir.0, None);
    assert_eq!(epoch(&store), ("0".into(), Source::Nothing));
    store.write(&document(7), "then").unwrap();
    let loaded = store.load().unwrap();
    assert_eq!(loaded.document.get("epoch"), Some("7"));
    assert!(loaded.document.child("status").unwrap().is_leaf());
    assert_eq!(fs::read_to_string(dir.0.join("cib.last")).unwrap(), "1");
    let mode = fs::metadata(store.path()).unwrap().permissions().mode();
    assert_eq!(mode & 0o777, 0o600);
    let mode = fs::metadata(dir.0.join("cib.last")).unwrap().permissions().mode();
    assert_eq!(mode & 0o777, 0o640);
    assert!(!fs::read_to_string(store.path()).unwrap().contains("status"));
}

#[test]
fn corrupt_file_falls_back_to_backup() {
    let dir = Dir::new("backup");
    let store = Store::new(&dir.0, None);
    for number in 1..=3 {
        store.write(&document(number), "then").unwrap();
    }
    assert!(dir.0.join("cib-2.raw").exists() && dir.0.join("cib-2.raw.sig").exists());
    // Truncate the file.
    let text = fs::read_to_string(store.path()).unwrap();
    fs::write(store.path(), &text[..text.len() / 2]).unwrap();
    let (epoch_read, source) = epoch(&store);
    assert_eq!((epoch_read.as_str(), matches!(source, Source::Backup(_))), ("2", true));
    assert!(dir.0.join("cib.auto.000000").exists());
    // A manually edited file is not overwritten.
    store.write(&document(9), "then").unwrap();
    let text = fs::read_to_string(store.path()).unwrap();
    fs::write(store.path(), text.replace("epoch=\"9\"", "epoch=\"10\"")).unwrap();
    assert!(matches!(store.write(&document(11), "then"), Err(StoreError::Modified)));
}

/// Writes and signs a file without escaping illegal characters, as older versions did.
fn written_raw(dir: &Dir, value: &str) {
    let text = empty(5).with("description", "VALUE").to_pretty().replace("VALUE", value);
    let signature = digest::v1(&xml::parse_unsanitized(&text).unwrap(), Escaping::Old);
    fs::write(dir.0.join("cib.xml"), text).unwrap();
    fs::write(dir.0.join("cib.xml.sig"), signature).unwrap();
}

#[test]
fn illegal_characters_are_escaped_once() {
    for (raw, escaped) in [
        ("\x1b[31mred", "\\033[31mred"),
        // Digests do not escape anything after the first non-ASCII character.
        ("caf\u{e9} \x1b[31mred\u{ffff}", "caf\u{e9} \\033[31mred\\357\\277\\277"),
        ("&#27;", "\\033"),
    ] {
        let dir = Dir::new("escaped");
        written_raw(&dir, raw);
        let store = Store::new(&dir.0, None);
        let loaded = store.load().unwrap();
        assert_eq!(loaded.source, Source::File, "{raw:?}: {:?}", loaded.notes);
        assert_eq!(loaded.document.get("description"), Some(escaped));
        assert!(loaded.notes.len() == 1 && loaded.notes[0].contains("octal"), "{:?}", loaded.notes);
        let text = fs::read_to_string(store.path()).unwrap();
        assert!(text.contains(escaped) && text.chars().all(base::text::is_xml_char), "{text:?}");
        // The file is now valid, and the original is kept as a backup.
        let again = store.load().unwrap();
        assert_eq!((again.source, again.notes), (Source::File, Vec::new()));
        assert!(fs::read_to_string(dir.0.join("cib-0.raw")).unwrap().contains(raw));
        store.write(&again.document, "then").unwrap();
    }
}

#[test]
fn signed_comments_with_control_characters_are_loaded_and_saved() {
    for (raw, kept) in [
        // As Pacemaker writes them.
        ("\u{7f} \u{85} \u{202b}", "\u{7f} \u{85} \u{202b}"),
        // Our first release kept and signed carriage returns.
        ("a\r\nb\rc", "a\nb\nc"),
    ] {
        let dir = Dir::new("comments");
        let text = empty(5).to_pretty().replace("<nodes/>", &format!("<nodes/><!--{raw}-->"));
        let signature = digest::v1(&xml::parse_unsanitized(&text).unwrap(), Escaping::Old);
        fs::write(dir.0.join("cib.xml"), text).unwrap();
        fs::write(dir.0.join("cib.xml.sig"), signature).unwrap();
        let store = Store::new(&dir.0, None);
        for _ in 0..2 {
            let loaded = store.load().unwrap();
            assert_eq!((loaded.source, loaded.notes), (Source::File, Vec::new()), "{raw:?}");
            store.write(&loaded.document, "then").unwrap();
            let text = fs::read_to_string(store.path()).unwrap();
            assert!(text.contains(&format!("<!--{kept}-->")), "{text:?}");
        }
    }
}

#[test]
fn errors_include_their_cause() {
    let dir = Dir::new("reasons");
    let store = Store::new(&dir.0, None);
    let cases: [(&[u8], &[&str]); 3] = [
        (b"<cib>\n  <a>\n</cib>", &["line 3", "`</a>`"]),
        (b"<cib>\n<a b='\xe9'/></cib>", &["line 2", "0xe9", "UTF-8"]),
        (b"<?xml version='1.0' encoding='klingon'?><cib/>", &["klingon"]),
    ];
    for (bytes, parts) in cases {
        fs::write(store.path(), bytes).unwrap();
        let notes = store.load().unwrap().notes.join("\n");
        assert!(parts.iter().all(|part| notes.contains(part)), "{notes}");
    }
    // A directory at the file's path makes the write fail, even for root.
    fs::create_dir(store.path()).unwrap();
    let error = store.write(&document(1), "then").unwrap_err();
    assert!(error.to_string().contains("Is a directory"), "{error}");
}

#[test]
fn a_file_in_another_encoding_is_read_as_declared() {
    let dir = Dir::new("latin1");
    let store = Store::new(&dir.0, None);
    let text =
        b"<?xml version='1.0' encoding='ISO-8859-1'?>\r\n<cib epoch='3' description='\xe9'/>";
    fs::write(store.path(), text).unwrap();
    let loaded = store.load().unwrap();
    assert_eq!(loaded.source, Source::File);
    assert_eq!(loaded.document.get("description"), Some("\u{e9}"));
}

#[test]
fn backup_numbers_wrap() {
    let dir = Dir::new("series");
    let store = Store::new(&dir.0, None);
    store.write(&document(1), "then").unwrap();
    fs::write(dir.0.join("cib.last"), "99").unwrap();
    store.write(&document(2), "then").unwrap();
    assert!(dir.0.join("cib-99.raw").exists());
    assert_eq!(fs::read_to_string(dir.0.join("cib.last")).unwrap(), "0");
}

#[test]
fn a_missing_directory_is_made() {
    let dir = Dir::new("made");
    let store = Store::new(dir.0.join("a/b"), None);
    assert_eq!(epoch(&store), ("0".into(), Source::Nothing));
    store.write(&document(1), "then").unwrap();
    assert_eq!(epoch(&store), ("1".into(), Source::File));
}

#[test]
fn a_missing_schema_name_is_found() {
    let mut document = empty(1);
    document.unset("validate-with");
    normalize_loaded(&mut document);
    assert_eq!(document.get("validate-with"), Some("pacemaker-3.9"));
}
