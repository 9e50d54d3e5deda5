//! `totem.ip_dscp`: the class of service that routers and switches read from each packet.
//!
//! Source: RFC 2474, RFC 2597, RFC 3246.

/// Reads a number from 0 to 63 or the name of a class: `cs0` to `cs7`, `af11` to `af43`, `ef`.
pub fn parse(text: &str) -> Option<u8> {
    let text = text.to_ascii_lowercase();
    if text == "ef" {
        return Some(46);
    }
    if let Some(class) = text.strip_prefix("cs") {
        return class
            .parse()
            .ok()
            .filter(|class: &u8| *class < 8 && text.len() == 3)
            .map(|class| class * 8);
    }
    if let Some([class @ b'1'..=b'4', drop @ b'1'..=b'3']) =
        text.strip_prefix("af").map(str::as_bytes)
    {
        return Some((class - b'0') * 8 + (drop - b'0') * 2);
    }
    text.parse().ok().filter(|number| *number < 64)
}

#[cfg(test)]
mod tests {
    use super::parse;

    #[test]
    fn classes_have_numbers_and_names() {
        for (text, wanted) in [
            ("0", Some(0)),
            ("63", Some(63)),
            ("64", None),
            ("cs6", Some(48)),
            ("cs8", None),
            ("cs", None),
            ("af11", Some(10)),
            ("AF43", Some(38)),
            ("af44", None),
            ("af51", None),
            ("ef", Some(46)),
            ("", None),
            ("-1", None),
        ] {
            assert_eq!(parse(text), wanted, "{text}");
        }
    }
}
