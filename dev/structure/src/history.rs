//! Checks that only `cib::history` reads the result of a history entry. Separate parsers disagree
//! about missing and invalid values.

/// The reader and the two writers of history entries.
const OF_HISTORY: [&str; 3] = [
    "cib/src/history.rs",
    "pacemaker/src/controld/executor/history.rs",
    "scheduler/src/simulate.rs",
];
/// Files that use the name for something else.
const OTHERS: &[(&str, &str)] = &[
    ("xml/src/attrs.rs", "the table of frequent attribute names"),
    ("pacemaker-client/src/fenced.rs", "the fencer's messages"),
    ("pacemaker/src/controld/fencing/results.rs", "the fencer's messages"),
    ("pacemaker/src/execd/fencer.rs", "the fencer's messages"),
    ("pacemaker/src/fenced/wire.rs", "the fencer's messages"),
];

#[test]
fn three_files_name_the_code_of_a_history_entry() {
    let mut files = Vec::new();
    crate::paths::sources(&crate::repository().join("crates"), &mut files);
    files.retain(|file| {
        let text = std::fs::read_to_string(file).unwrap();
        let product = text.split("#[cfg(test)]\nmod tests {").next().unwrap();
        product.contains("rc-code") && !OTHERS.iter().any(|(other, _)| file.ends_with(other))
    });
    assert!(!files.is_empty(), "the reader was not found");
    files.retain(|file| !OF_HISTORY.iter().any(|known| file.ends_with(known)));
    assert!(files.is_empty(), "read history entries with cib::history::Entry in {files:#?}");
}
