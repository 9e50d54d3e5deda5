//! The one rule for which names hold secrets. Agents may mark more parameters as private.

/// What outputs show instead of a secret.
pub const HIDDEN: &str = "******";

/// The shortest secret that is masked in free text. Shorter values occur there by chance too often.
const SEARCHED_MIN: usize = 4;

/// Whether the value of a parameter or attribute with this name is secret.
pub fn is_secret(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    let last_word = name.rsplit(['_', '-', '.']).next().unwrap_or_default();
    ["passw", "passphrase", "secret"].iter().any(|part| name.contains(part))
        || matches!(last_word, "token" | "community" | "pass" | "pwd" | "apikey" | "authkey")
        // A plain `key`, as in fence_scsi, identifies something.
        || last_word == "key" && name != "key"
}

/// Masks these values in free text, such as an agent's exit reason.
pub fn redact(text: &str, values: &[impl AsRef<str>]) -> String {
    let values = values.iter().map(AsRef::as_ref);
    let mut found: Vec<&str> =
        values.filter(|value| value.len() >= SEARCHED_MIN && text.contains(value)).collect();
    // One value may contain another.
    found.sort_by_key(|value| std::cmp::Reverse(value.len()));
    found.into_iter().fold(text.to_owned(), |text, value| text.replace(value, HIDDEN))
}

/// The values that a command or a log line itself labels as secret: `PGPASSWORD=x`, `"token": "x"`,
/// `--password x`, `Bearer x` and `https://user:x@host`.
pub fn labelled_values(text: &str) -> Vec<&str> {
    const QUOTES: [char; 2] = ['"', '\''];
    let ends_name = |c: char| !c.is_ascii_alphanumeric() && !"_-.".contains(c);
    let (mut found, mut start) = (Vec::new(), 0);
    for (end, separator) in text.match_indices(ends_name) {
        let (before, name, rest) = (&text[..start], &text[start..end], &text[end..]);
        start = end + separator.len();
        if let Some(address) = rest.strip_prefix("://") {
            let authority = address.split(['/', ' ', '\n']).next().unwrap_or_default();
            let login = authority.rsplit_once('@').and_then(|(login, _)| login.split_once(':'));
            found.extend(login.map(|(_, password)| password));
        // In `/etc/ssl/shop.key: No such file`, the error follows the name.
        } else if name == "Bearer" || is_secret(name) && !before.ends_with('/') {
            let assigned = rest.trim_start_matches(QUOTES).trim_start_matches(' ');
            let value = match assigned.split_at_checked(1) {
                Some(("=", value)) => value,
                Some((":", value)) if !name.ends_with(".key") => value,
                _ if name == "Bearer" || name.starts_with('-') => rest,
                _ => continue,
            };
            let value = value.trim_start_matches(' ');
            found.extend(match value.chars().next().filter(|it| QUOTES.contains(it)) {
                Some(quote) => value[1..].split([quote, '\n']).next(),
                None => value
                    .split(char::is_whitespace)
                    .next()
                    .map(|it| it.trim_end_matches(['"', '\'', ';', ','])),
            });
        }
    }
    found.retain(|it| !it.is_empty());
    found
}

/// Masks `values`, and the [`labelled_values`] of the text.
pub fn redact_output(text: &str, values: &[String]) -> String {
    let mut all = labelled_values(text);
    all.extend(values.iter().flat_map(|it| it.lines()));
    redact(text, &all)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_of_the_shipped_agents() {
        let secret = "password snmp_priv_passwd secret_key access-key token api_token community \
                      apikey auth_pass Passphrase";
        assert_eq!(secret.split(' ').find(|name| !is_secret(name)), None);
        let plain = "key keyfile token_file ip bypass monkey username";
        assert_eq!(plain.split(' ').find(|name| is_secret(name)), None);
    }

    #[test]
    fn the_longer_value_is_masked_whole() {
        assert_eq!(redact("a hunter hunter2 a", &["hunter", "a", "hunter2"]), "a ****** ****** a");
    }

    #[test]
    fn labelled_values_are_masked_and_errors_are_not() {
        for text in [
            "ä PGPASSWORD=hunter2; psql",
            "{\"api_token\": \"hunter2\"}",
            "login --password hunter2 -v",
            "secret = 'hunter2'",
            "Authorization: Bearer hunter2",
            "cannot reach postgres://shop:hunter2@db:5432/shop",
        ] {
            assert_eq!(redact_output(text, &[]), text.replace("hunter2", HIDDEN));
        }
        for text in [
            "/etc/passwd: Permission denied",
            "shop.key: Permission denied",
            "password authentication failed",
            "http://db:5432/a@b",
            "password=",
            "passwordä",
        ] {
            assert_eq!(redact_output(text, &[]), text);
        }
    }
}
