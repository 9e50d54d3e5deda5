//! Runs Pacemaker's `crm_simulate` and ours, and brings their outputs into a comparable form.

use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};

use md5::{Digest, Md5};
use xml::Element;

use crate::debian::Debian;

pub const PARTS: [&str; 4] = ["scores", "graph", "dot", "summary"];

/// Separates the parts in a stored result.
const SEPARATOR: &str = "========\n";

pub struct Outputs {
    /// False if the command rejected the input or crashed.
    pub has_plan: bool,
    /// In the order of [`PARTS`].
    pub parts: Vec<String>,
}

impl Outputs {
    fn new(parts: Vec<String>) -> Outputs {
        Outputs { has_plan: !parts[1].is_empty(), parts }
    }

    pub fn parse(text: &str) -> Outputs {
        Outputs::new(text.split(SEPARATOR).map(str::to_owned).collect())
    }

    pub fn text(&self) -> String {
        self.parts.join(SEPARATOR)
    }

    /// A digest of each part, without white space.
    pub fn digests(&self) -> Vec<String> {
        self.parts.iter().map(|part| digest(&part.replace([' ', '\t'], ""))).collect()
    }

    /// The indexes of the parts that differ in more than white space.
    pub fn differences(&self, other: &Outputs) -> Vec<usize> {
        let squeezed = |text: &str| text.replace([' ', '\t'], "");
        (0..PARTS.len())
            .filter(|at| squeezed(&self.parts[*at]) != squeezed(&other.parts[*at]))
            .collect()
    }
}

pub struct Simulators {
    unstable: Debian,
    cache: PathBuf,
    pub scratch: PathBuf,
}

impl Simulators {
    /// Returns `None`, and reports the test as skipped, if Pacemaker is missing.
    pub fn find(folder: &Path) -> Option<Simulators> {
        let unstable = Debian::find("sid")?;
        let program = fs::read(unstable.program()).ok();
        let (cache, scratch) = (folder.join(hash(&program)), folder.join("scratch"));
        for folder in [&cache, &scratch] {
            fs::create_dir_all(folder).unwrap();
        }
        Some(Simulators { unstable, cache, scratch })
    }

    /// Pacemaker's outputs. They are cached by input.
    pub fn pacemaker(&self, cib: &Element) -> Outputs {
        let text = cib.to_pretty();
        let cached = self.cache.join(hash(&text));
        if let Ok(known) = fs::read_to_string(&cached) {
            return Outputs::parse(&known);
        }
        let outputs = run(&self.scratch, &text, |arguments| {
            self.unstable
                .crm_simulate(&self.scratch)
                .args(arguments)
                .output(10 * needs::DEADLINE)
                .unwrap()
                .status
                .code()
        });
        fs::write(cached, outputs.text()).unwrap();
        outputs
    }
}

pub fn ours(scratch: &Path, cib: &Element) -> Outputs {
    run(scratch, &cib.to_pretty(), |arguments| {
        let line = [&["crm_simulate".to_owned()], arguments].concat();
        Some(tools::crm_simulate::main(&admin::source::CibLocation::local(), &line))
    })
}

fn run(scratch: &Path, cib: &str, simulate: impl FnOnce(&[String]) -> Option<i32>) -> Outputs {
    let file = |name: &str| scratch.join(name).display().to_string();
    fs::write(file("input"), cib).unwrap();
    let files = [
        ("xml-file", "input"),
        ("output-to", "text"),
        ("save-graph", "graph"),
        ("save-dotfile", "dot"),
    ];
    let mut arguments = vec!["-sS".to_owned()];
    arguments.extend(files.map(|(option, name)| format!("--{option}={}", file(name))));
    let exit = simulate(&arguments);
    let [text, graph, dot] = ["text", "graph", "dot"].map(|name| {
        let text = fs::read_to_string(file(name)).unwrap_or_default();
        let _ = fs::remove_file(file(name));
        text
    });
    let is_score =
        |line: &&str| line.contains(" allocation score ") || line.contains(" promotion score ");
    let (mut scores, mut summary): (Vec<&str>, Vec<&str>) = text.lines().partition(is_score);
    let status = format!("exit status {exit:?}");
    summary.push(&status);
    scores.sort_unstable();
    let mut dot: Vec<&str> = dot.lines().collect();
    dot.sort_unstable();
    dot.dedup();
    let graph = without_attribute(&without_attribute(&graph, "crm_feature_set"), "batch-limit");
    Outputs::new([scores, graph.lines().collect(), dot, summary].map(joined).into())
}

/// Unlike [`hash`], it is the same with every compiler.
pub fn digest(text: &str) -> String {
    hex::encode(&Md5::digest(text)[..5])
}

fn hash(value: &impl Hash) -> String {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    format!("{:016x}", hasher.finish())
}

fn joined(lines: Vec<&str>) -> String {
    lines.into_iter().filter(|line| !line.trim().is_empty()).flat_map(|line| [line, "\n"]).collect()
}

fn without_attribute(text: &str, name: &str) -> String {
    let start = format!(" {name}=\"");
    let mut pieces = text.split(&start);
    let first = pieces.next();
    first.into_iter().chain(pieces.map(|piece| piece.split_once('"').unwrap().1)).collect()
}
