//! The comment in which an export records the attributes of nodes.
//!
//! Where the [record of agents' writes](cib::authors) is incomplete, the comment shows whether the
//! administrator has edited a value in the file, or the value in the cluster has changed.

use std::collections::BTreeSet;

use cib::authors::{Key, Parts};
use status::jobs::alerts::all_support_records;
use xml::Element;

use super::Format;

const TITLE: &str = "Checksums of the exported node attributes:";
const DIGITS: usize = 8;

pub(super) struct Exported(BTreeSet<String>);

fn checksum(key: &Key, parts: &Parts<'_>) -> Option<String> {
    key.pair.as_ref().filter(|it| key.section == "nodes" && it.set == "instance_attributes")?;
    let values = parts.get(key).iter().map(|it| it.get("value").unwrap_or_default());
    let text = values.fold(key.word(), |text, value| text + " " + value);
    Some(cib::digest::md5_hex(&text).chars().take(DIGITS).collect())
}

impl Exported {
    pub fn is_unedited(&self, key: &Key, file: &Parts<'_>) -> bool {
        checksum(key, file).is_some_and(|it| self.0.contains(&it))
    }
}

/// The last line of an export, or nothing.
pub(super) fn comment(cib: &Element, declared: &Element, format: Format) -> String {
    let parts = Parts::of(declared);
    let sums = Vec::from_iter(parts.keys().filter_map(|key| checksum(key, &parts))).join(" ");
    match format {
        _ if sums.is_empty() || all_support_records(cib) => String::new(),
        Format::Text => format!("# {TITLE} {sums}\n"),
        Format::Xml => format!("<!-- {TITLE} {sums} -->\n"),
    }
}

/// Removes the comment from a file, because it would become part of the next object.
pub(super) fn split(cib: &Element, content: &str) -> (String, Exported) {
    let (mut rest, mut sums) = (String::new(), BTreeSet::new());
    for line in content.split_inclusive('\n') {
        let xml = || line.trim().strip_prefix("<!-- ")?.strip_suffix("-->");
        let comment = line.trim().strip_prefix("# ").or_else(xml);
        match comment.and_then(|it| it.strip_prefix(TITLE)) {
            Some(words) => {
                sums.extend(words.split_whitespace().map(str::to_owned));
                // Errors name the numbers of lines.
                rest.push('\n');
            }
            None => rest.push_str(line),
        }
    }
    (rest, Exported(if all_support_records(cib) { BTreeSet::new() } else { sums }))
}
