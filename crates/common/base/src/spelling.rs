//! Finds the names that a mistyped word probably stands for.

/// The `known` names that differ from `word` in case or by a few typing errors, the closest first.
/// `word` itself is not among them.
pub fn near<'a>(word: &str, known: impl IntoIterator<Item = &'a str>) -> Vec<&'a str> {
    let (lower, length) = (word.to_lowercase(), word.chars().count());
    // One error in three characters.
    let limit = (length / 3).clamp(1, 3);
    let mut found: Vec<(usize, &str)> = known
        .into_iter()
        .filter(|name| *name != word && name.chars().count().abs_diff(length) <= limit)
        .map(|name| (strsim::osa_distance(&lower, &name.to_lowercase()), name))
        .filter(|(errors, _)| *errors <= limit)
        .collect();
    found.sort_by_key(|(errors, _)| *errors);
    found.into_iter().map(|(_, name)| name).collect()
}

/// The first of [`near`].
pub fn nearest<'a>(word: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    near(word, known).first().copied()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_likely_typing_errors_are_corrected() {
        let known = ["monitor", "start", "status", "stop"];
        assert_eq!(near("statu", known), ["status"]);
        assert_eq!(near("statrs", known), ["status", "start"]);
        assert_eq!(nearest("Monitor", known), Some("monitor"));
        assert_eq!(nearest("stop", known), None);
        assert_eq!(nearest("promote", known), None);
    }
}
