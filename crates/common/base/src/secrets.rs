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
}
