//! The one rule for which names hold secrets. Agents may mark more parameters as private.

use std::collections::BTreeSet;
use std::ops::Range;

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

/// The options with which the usual clients for health checks take a password. `-p` is followed by it
/// directly, and curl's options by `USER:PASSWORD`.
const PASSWORD_OPTIONS: [(&str, &str); 6] = [
    ("curl", "-u"),
    ("curl", "--user"),
    ("mysql", "-p"),
    ("mariadb", "-p"),
    ("redis-cli", "-a"),
    ("valkey-cli", "-a"),
];
const QUOTES: [char; 2] = ['"', '\''];

/// The values that a command or a log line itself labels as secret: `PGPASSWORD=x`, `"token": "x"`,
/// `--password x`, `Bearer x`, `https://user:x@host`, and the options of some clients, such as
/// `curl -u user:x`.
pub fn labelled_values(text: &str) -> Vec<&str> {
    let ends_name = |c: char| !c.is_ascii_alphanumeric() && !"_-.".contains(c);
    let (mut found, mut start) = (Vec::new(), 0);
    let mut options = BTreeSet::<&str>::new();
    for (end, separator) in text.match_indices(ends_name) {
        let (before, name, rest) = (&text[..start], &text[start..end], &text[end..]);
        start = end + separator.len();
        let is_scheme =
            name == "Bearer" || name == "Basic" && before.trim_end().ends_with("uthorization:");
        if let Some(address) = rest.strip_prefix("://") {
            let authority = address.split(['/', ' ', '\n']).next().unwrap_or_default();
            let login = authority.rsplit_once('@').and_then(|(login, _)| login.split_once(':'));
            found.extend(login.map(|(_, password)| password));
        } else if let Some(option) = options.iter().find(|it| is_option(it, before, name)) {
            found.extend(password_after(option, &text[before.len()..], rest));
        // In `/etc/ssl/shop.key: No such file`, the error follows the name.
        } else if is_scheme || is_secret(name) && !before.ends_with('/') {
            let assigned = rest.trim_start_matches(QUOTES).trim_start_matches(' ');
            let value = match assigned.split_at_checked(1) {
                Some(("=", value)) => value,
                Some((":", value)) if !name.ends_with(".key") => value,
                _ if is_scheme || name.starts_with('-') => rest,
                _ => continue,
            };
            let value = first_word(value.trim_start_matches(' '));
            let is_in_query = before.ends_with(['?', '&']);
            found.extend(value.split(|c| is_in_query && c == '&').next());
        } else {
            let own = PASSWORD_OPTIONS.iter().filter(|(client, _)| name.starts_with(client));
            options.extend(own.map(|(_, option)| *option));
        }
    }
    found.retain(|it| !it.is_empty());
    found
}

fn is_option(option: &str, before: &str, name: &str) -> bool {
    before.ends_with(' ')
        && match option {
            "-p" => name.starts_with(option),
            // As in `-fsu USER:PASSWORD` and `-fsuUSER:PASSWORD`.
            "-u" => name.starts_with('-') && !name.starts_with("--") && name.contains('u'),
            _ => name == option,
        }
}

/// `from` begins with one of the [`PASSWORD_OPTIONS`], and `rest` follows that word.
fn password_after<'a>(option: &str, from: &'a str, rest: &'a str) -> Option<&'a str> {
    let next = first_word(rest.trim_start_matches([' ', '=']));
    match option {
        "-p" => from.strip_prefix(option).map(first_word),
        "-a" => Some(next),
        "-u" => {
            let login = first_word(from.split_once('u')?.1.trim_start_matches(' '));
            Some(login.split_once(':')?.1)
        }
        _ => Some(next.split_once(':')?.1),
    }
}

/// The text up to the first white space, or between the quotes that it begins with.
fn first_word(text: &str) -> &str {
    match text.chars().next().filter(|it| QUOTES.contains(it)) {
        Some(quote) => text[1..].split([quote, '\n']).next().unwrap_or_default(),
        None => {
            let word = text.split(char::is_whitespace).next().unwrap_or_default();
            word.trim_end_matches(['"', '\'', ';', ','])
        }
    }
}

/// Masks the [`labelled_values`] in their places, however short they are. `None` if there are none.
pub fn mask_labelled(text: &str) -> Option<String> {
    // Each value is a slice of the text.
    let place = |value: &str| {
        let start = value.as_ptr().addr() - text.as_ptr().addr();
        start..start + value.len()
    };
    let mut places: Vec<Range<usize>> = labelled_values(text).into_iter().map(place).collect();
    places.sort_by_key(|it| it.start);
    let (mut masked, mut done) = (String::new(), 0);
    for place in &places {
        if place.start >= done {
            masked.extend([&text[done..place.start], HIDDEN]);
        }
        done = done.max(place.end);
    }
    (!places.is_empty()).then(|| masked + &text[done..])
}

/// Whether a value is [`HIDDEN`], or has that in the place of a labelled secret. Storing it would
/// replace the secret with the mask.
pub fn has_mask(value: &str) -> bool {
    value == HIDDEN || value.contains(HIDDEN) && labelled_values(value).contains(&HIDDEN)
}

/// Whether `shown` is what outputs show for `real`, so that sending it back keeps `real`.
pub fn is_mask_of(shown: &str, real: &str) -> bool {
    shown == HIDDEN || mask_labelled(real).is_some_and(|it| it == shown)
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
            "https://:443/?token=hunter2&page=1",
            "/usr/bin/curl -fsu shop:hunter2 http://localhost/",
            "curl --user='shop:hunter2' -H 'Authorization: Basic hunter2' localhost",
            "curl -fs -uadmin:hunter2 http://localhost/",
            "curl -fsu'a@b:hunter2' http://localhost/",
            "mysqladmin -uroot -phunter2 ping",
            "mariadb -p'hunter2' -e 'select 1'",
            "redis-cli -a hunter2 ping",
        ] {
            let short = text.replace("hunter2", "x");
            assert_eq!(mask_labelled(&short), Some(text.replace("hunter2", HIDDEN)));
            assert!(has_mask(&text.replace("hunter2", HIDDEN)) && !has_mask(text), "{text}");
            assert_eq!(redact_output(text, &[]), text.replace("hunter2", HIDDEN));
        }
        for text in [
            "/etc/passwd: Permission denied",
            "shop.key: Permission denied",
            "password authentication failed",
            "http://db:5432/a@b",
            "password=",
            "passwordä",
            "docker run -u 1000:1000 -p80:80",
            "mysql -p shop",
            "Basic checks have failed",
        ] {
            assert_eq!(mask_labelled(text), None);
            assert_eq!(redact_output(text, &[]), text);
        }
    }
}
