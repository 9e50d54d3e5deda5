//! Checks that `operate` and `front` run programs and wait through the crate `programs`.

use std::fs::read_to_string;

use crate::manual::files;
use crate::repository;

const GROUPS: [&str; 2] = ["crates/operate", "crates/front"];
const BANNED: [&str; 3] =
    ["std::process::Command::new", "base::program::command", "std::thread::sleep"];
const EXCEPTIONS_MAX: usize = 10;

#[test]
fn clippy_has_the_bans_and_the_common_settings() {
    let common = read_to_string(repository().join("clippy.toml")).unwrap();
    for group in GROUPS {
        let mut found = files(&repository().join(group), "toml");
        found.retain(|it| it.to_string_lossy().ends_with("clippy.toml"));
        assert_eq!(found, [repository().join(group).join("clippy.toml")]);
        let text = read_to_string(&found[0]).unwrap();
        assert!(text.contains(&common) && BANNED.iter().all(|it| text.contains(it)), "{group}");
    }
}

#[test]
fn exceptions_are_few_and_have_reasons() {
    let lab = repository().join("crates/operate/lab");
    let sources = GROUPS.iter().flat_map(|group| files(&repository().join(group), "rs"));
    let mut exceptions = Vec::new();
    for file in sources.filter(|it| !it.starts_with(&lab)) {
        let text: String = read_to_string(&file).unwrap().split_whitespace().collect();
        let count = text.matches("disallowed_methods").count();
        let justified = text.matches("#[expect(clippy::disallowed_methods,reason=").count();
        assert_eq!(count, justified, "{}: use #[expect] with a reason", file.display());
        exceptions.extend(std::iter::repeat_n(file, count));
    }
    assert!((1..=EXCEPTIONS_MAX).contains(&exceptions.len()), "{exceptions:#?}");
}
