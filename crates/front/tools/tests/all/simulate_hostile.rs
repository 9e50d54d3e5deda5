//! Runs `crm_simulate` on randomly corrupted conformance inputs with random events. It must not
//! panic or hang, and must end with a documented exit status.
//!
//! `SIMULATE_ROUNDS` sets the number of inputs (default 300) and `SIMULATE_SEED` the first seed. A
//! failure prints the seed and leaves the input in the temporary directory.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use xml::{Element, Node};

fn inputs() -> Option<Vec<PathBuf>> {
    let found = fs::read_dir(needs::cases("scheduler/xml")?).unwrap();
    let mut files: Vec<PathBuf> = found.map(|entry| entry.unwrap().path()).collect();
    files.sort();
    Some(files)
}

/// A linear congruential generator with Knuth's MMIX constants.
struct Random(u64);

impl Random {
    fn below(&mut self, limit: usize) -> usize {
        self.0 =
            self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        ((self.0 >> 33) as usize) % limit.max(1)
    }

    fn one<'a>(&mut self, words: &'a [String]) -> &'a str {
        words.get(self.below(words.len())).map_or("", String::as_str)
    }
}

/// Boundary values to substitute into the input.
const EDGES: &[&str] = &[
    "",
    "0",
    "-1",
    "true",
    "INFINITY",
    "-INFINITY",
    "9223372036854775808",
    "-2147483649",
    "1e9",
    "Promoted",
    "Stopped",
    "%",
    "((",
    "a:0",
    "P1Y",
    "T",
    "2038-01-19",
    "0.5",
    "é",
    "reload",
    "on",
];

/// The boundary values plus all attribute values of the CIB, which include the ids of existing
/// objects.
fn vocabulary(cib: &Element) -> Vec<String> {
    let mut words: Vec<String> = EDGES.iter().map(ToString::to_string).collect();
    for element in cib.descendants() {
        words.extend(element.attrs().map(|(_, value)| value.to_owned()));
    }
    words.sort();
    words.dedup();
    words
}

/// Makes one random change to the tree.
fn damage(element: &mut Element, random: &mut Random, words: &[String]) {
    let children = element.nodes().len();
    if children > 0 && random.below(6) > 0 {
        let at = random.below(children);
        if let Node::Element(child) = &mut element.nodes_mut()[at] {
            damage(Arc::make_mut(child), random, words);
        }
        return;
    }
    match random.below(6) {
        0 if children > 0 => {
            element.nodes_mut().remove(random.below(children));
        }
        1 if children > 0 => {
            let copy = element.nodes()[random.below(children)].clone();
            element.nodes_mut().push(copy);
        }
        // Nest an element inside itself or a sibling.
        2 if children > 1 => {
            let copy = element.nodes()[random.below(children)].clone();
            let at = random.below(children);
            if let Node::Element(child) = &mut element.nodes_mut()[at] {
                Arc::make_mut(child).nodes_mut().push(copy);
            }
        }
        _ => {
            let names: Vec<String> = element.attrs().map(|(name, _)| name.to_owned()).collect();
            let name = random.one(&names).to_owned();
            match random.below(8) {
                _ if name.is_empty() => {}
                0 => {
                    element.unset(&name);
                }
                _ => element.set(&name, random.one(words)),
            }
        }
    }
}

fn arguments(random: &mut Random, words: &[String], file: &Path) -> Vec<String> {
    let mut args = vec!["crm_simulate".to_owned(), "-S".to_owned(), "-x".to_owned()];
    args.push(file.to_string_lossy().into_owned());
    args.push("--output-to=/dev/null".to_owned());
    for option in ["-s", "-U", "-A", "-c", "-a", "--output-as=xml", "-Q"] {
        if random.below(3) == 0 {
            args.push(option.to_owned());
        }
    }
    for option in ["-u", "-d", "-f", "-g", "-r", "-b", "-e", "-q", "-w"] {
        if random.below(6) == 0 {
            args.push(option.to_owned());
            args.push(random.one(words).to_owned());
        }
    }
    for option in ["-i", "-F"] {
        if random.below(3) == 0 {
            let task = ["start", "stop", "monitor", "migrate_to", "promote"][random.below(5)];
            let (rsc, node) = (random.one(words).to_owned(), random.one(words).to_owned());
            args.push(option.to_owned());
            args.push(format!(
                "{rsc}_{task}_{}@{node}={}",
                random.below(3) * 10_000,
                random.below(9)
            ));
        }
    }
    args
}

#[test]
#[ignore = "long"]
fn long_damaged_inputs_are_simulated_without_panic() {
    let number = |name: &str, default: u64| {
        std::env::var(name).ok().and_then(|text| text.parse().ok()).unwrap_or(default)
    };
    let (rounds, first) = (number("SIMULATE_ROUNDS", 300), number("SIMULATE_SEED", 0));
    let Some(files) = inputs() else { return };
    let temporary = tempfile::tempdir().unwrap();
    let file = temporary.path().join("file");
    let mut planned = 0;
    for seed in first..first + rounds {
        let mut random = Random(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15));
        let source = &files[random.below(files.len())];
        let mut cib = xml::parse(&fs::read_to_string(source).unwrap()).unwrap();
        let words = vocabulary(&cib);
        for _ in 0..=random.below(20) {
            damage(&mut cib, &mut random, &words);
        }
        if random.below(5) > 0 {
            // Disable validation, so that invalid input reaches the scheduler.
            cib.set("validate-with", "none");
        }
        let text = cib.to_pretty();
        fs::write(&file, &text).unwrap();
        let args = arguments(&mut random, &words, &file);
        let status = tools::crm_simulate::main(&admin::source::CibLocation::local(), &args);
        let what = format!("seed {seed}, {}: {}", source.display(), args.join(" "));
        // Status 1 means that the transition failed, which an inconsistent CIB can cause.
        assert!(matches!(status, 0 | 1 | 64 | 65 | 78), "{what}: status {status}");
        planned += u64::from(status == 0);
    }
    fs::remove_file(&file).unwrap();
    assert!(planned > rounds / 2, "only {planned} of {rounds} inputs were planned");
}
