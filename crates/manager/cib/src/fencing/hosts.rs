//! Lists and maps of node names, as in `pcmk_host_list` and `pcmk_host_map`.
//!
//! Source: `spec/agents.md` §5, `spec/cib.md` §15.5.

use std::collections::BTreeMap;

const LIST_SEPARATORS: [char; 4] = [' ', '\t', ',', ';'];
const MAP_SEPARATORS: [char; 5] = [';', ' ', '\t', '\n', '\r'];

fn is_name_character(c: char) -> bool {
    c.is_ascii_alphanumeric() || matches!(c, '_' | '-' | '.')
}

/// Whether [`targets`] reads `name` as it is written.
pub fn is_host_name(name: &str) -> bool {
    targets(name) == [name]
}

/// Whether a host map can hold `value` without a backslash, which Pacemaker 3.0.2 no longer reads.
pub fn is_map_value(value: &str) -> bool {
    !value.is_empty() && !value.contains(MAP_SEPARATORS) && !value.contains('\\')
}

/// The targets named by an agent's `list` output or by `pcmk_host_list`.
pub fn targets(text: &str) -> Vec<String> {
    let mut found = Vec::new();
    for line in text.replace("\\n", "\n").split(['\n', '\0']) {
        if line.contains("invalid") || line.contains("variable") {
            continue;
        }
        for piece in line.split(LIST_SEPARATORS) {
            let name = &piece[..piece.find(|c| !is_name_character(c)).unwrap_or(piece.len())];
            if !name.is_empty()
                && !name.eq_ignore_ascii_case("on")
                && !name.eq_ignore_ascii_case("off")
            {
                found.push(name.to_owned());
            }
        }
    }
    found
}

/// The first word of a host list that [`targets`] would shorten or drop.
pub(super) fn misread_name(list: &str) -> Option<String> {
    let list = list.replace("\\n", "\n");
    let mut words = list.split(LIST_SEPARATORS).flat_map(str::split_whitespace);
    words.find(|word| !is_host_name(word)).map(str::to_owned)
}

/// Parses `pcmk_host_map`, which maps node names to the device's names for them.
pub fn host_map(text: &str) -> BTreeMap<String, String> {
    host_entries(text).into_iter().collect()
}

/// The usable entries of a host map in order. `node2:shop two` is left out, because `shop` may be
/// another machine.
pub(super) fn host_entries(text: &str) -> Vec<(String, String)> {
    let mut usable = Vec::new();
    for group in groups(text) {
        let mut entries = group.into_iter().peekable();
        while let Some(entry) = entries.next() {
            if entries
                .peek()
                .is_none_or(|next| next.as_ref().err().is_none_or(|it| it.contains(':')))
            {
                usable.extend(entry);
            }
        }
    }
    usable
}

/// The name and value of an entry, or its text if it lacks one of them.
type Entry = Result<(String, String), String>;

/// Each entry of a map in order.
pub(super) fn map_entries(text: &str) -> Vec<Entry> {
    groups(text).concat()
}

/// The entries between one semicolon and the next.
fn groups(text: &str) -> Vec<Vec<Entry>> {
    let (mut groups, mut entries) = (Vec::new(), Vec::new());
    let (mut name, mut value) = (String::new(), None::<String>);
    let mut chars = text.chars();
    loop {
        let next = chars.next();
        match next {
            Some('\\') => value.as_mut().unwrap_or(&mut name).extend(chars.next()),
            Some(':' | '=') if value.is_none() => value = Some(String::new()),
            Some(c) if !MAP_SEPARATORS.contains(&c) => value.as_mut().unwrap_or(&mut name).push(c),
            _ => match (std::mem::take(&mut name), value.take()) {
                (name, None) if name.is_empty() => {}
                (name, None) => entries.push(Err(name)),
                (name, Some(value)) if name.is_empty() || value.is_empty() => {
                    entries.push(Err(format!("{name}:{value}")));
                }
                (name, Some(value)) => entries.push(Ok((name, value))),
            },
        }
        if matches!(next, Some(';') | None) {
            groups.push(std::mem::take(&mut entries));
        }
        if next.is_none() {
            return groups;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_and_maps_are_parsed() {
        assert_eq!(targets("a,b on\nc;off\\nd invalid\ne@x f."), ["a", "b", "c", "e", "f."]);
        let map = host_map("n1:1;n2=2 n\\:3:a\\;b;\tbroken");
        let map: Vec<_> = map.iter().map(|(name, value)| (&**name, &**value)).collect();
        assert_eq!(map, [("n1", "1"), ("n2", "2"), ("n:3", "a;b")]);
        for text in ["", "\\", ";;;", "a:\\", ":1"] {
            assert!(host_map(text).is_empty(), "{text}");
        }
    }

    #[test]
    fn a_name_with_a_space_is_not_cut_to_its_first_word() {
        for entry in ["b:shop two", "b:\"shop two\"", "b='shop two'", "b:Shop Server 2"] {
            for separator in [";", " "] {
                let map = host_map(&["a:1", entry, "c:3"].join(separator));
                assert_eq!(map.into_keys().collect::<Vec<_>>(), ["a", "c"], "{entry}");
            }
        }
        assert_eq!(host_map("a:1; b c:3 d:").into_keys().collect::<Vec<_>>(), ["a", "c"]);
        assert_eq!(host_map("b:shop\\ two")["b"], "shop two");
    }

    #[test]
    fn a_value_that_fits_a_map_is_read_back() {
        for value in ["1", "2,3", "a:b", "a=b", "shop two", "a;b", "a\\b", ""] {
            let read = host_map(&format!("n:{value}")).remove("n");
            assert_eq!(is_map_value(value), read.as_deref() == Some(value), "{value}");
        }
    }
}
