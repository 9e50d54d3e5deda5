//! Splits sbd's command line into its options. No I/O.

/// The options of sbd(8) that take a value.
const WITH_VALUE: &str = "dnwSp12345CIstFr";

/// Each option's letter and value. The value of a switch is empty.
pub fn options<'a>(words: impl IntoIterator<Item = &'a str>) -> Vec<(char, &'a str)> {
    let (mut words, mut found) = (words.into_iter(), Vec::new());
    while let Some(word) = words.next() {
        let mut letters = word.strip_prefix('-').unwrap_or_default().chars();
        while let Some(letter) = letters.next() {
            if WITH_VALUE.contains(letter) {
                let value = Some(letters.as_str()).filter(|it| !it.is_empty());
                let value = value.or_else(|| words.next()).unwrap_or_default();
                found.push((letter, value.trim_matches(['"', '\''])));
                break;
            }
            found.push((letter, ""));
        }
    }
    found
}

/// The last value of an option.
pub fn value<'a>(options: &[(char, &'a str)], letter: char) -> Option<&'a str> {
    options.iter().rfind(|it| it.0 == letter).map(|it| it.1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_spellings_are_read() {
        for line in ["-n a", "-na", "-vn a", "-n b -W -n 'a' watch", "-na -r noflush -p/run/n"] {
            assert_eq!(value(&options(line.split(' ')), 'n'), Some("a"), "{line}");
        }
    }
}
