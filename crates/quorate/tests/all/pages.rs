//! The commands and options that the documentation shows must exist.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Runs a command and returns its success and output.
fn ask(words: &[&str]) -> (bool, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_quorate"));
    command.arg0(words[0]).args(&words[1..]).env("CIB_file", "/dev/null").env("PAGER", "cat");
    let output = command.output().unwrap();
    let text = [output.stdout, output.stderr].concat();
    (output.status.success(), String::from_utf8_lossy(&text).into_owned())
}

/// Runs a command with each help option. Returns whether any succeeded, and the combined output.
fn help(of: &[&str]) -> (bool, String) {
    let ways = ["--help-all", "--help", "-h"];
    let answers = ways.map(|way| ask(&[of, &[way]].concat()));
    let all: String = answers.iter().map(|(_, text)| text.as_str()).collect();
    (answers.iter().any(|(is_there, _)| *is_there), all)
}

fn pages() -> Vec<PathBuf> {
    let top = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let docs = std::fs::read_dir(top.join("docs")).unwrap().map(|entry| entry.unwrap().path());
    let mut pages: Vec<PathBuf> = docs.chain([top.join("README.md")]).collect();
    pages.retain(|page| page.extension().is_some_and(|extension| extension == "md"));
    pages
}

/// The lines that a reader would type: in blocks of code, with or without a prompt.
fn lines(page: &str) -> Vec<&str> {
    let mut is_code = false;
    let mut found = Vec::new();
    for line in page.lines() {
        if line.starts_with("```") {
            is_code = !is_code;
        } else if is_code || line.starts_with("    ") {
            let line = line.trim_start();
            let line = line.strip_prefix("$ ").or(line.strip_prefix("# ")).unwrap_or(line);
            found.push(line.split(" # ").next().unwrap_or(line).trim());
        }
    }
    found
}

#[test]
fn documented_commands_and_options_exist() {
    let (_, applets) = ask(&["quorate", "--list-applets"]);
    let names: BTreeSet<&str> =
        applets.lines().filter_map(|line| line.split('\t').nth(1)).chain(["quorate"]).collect();
    let mut helps: BTreeMap<Vec<String>, (bool, String)> = BTreeMap::new();
    let (mut wrong, mut looked_at) = (Vec::new(), 0);
    for page in pages() {
        let text = std::fs::read_to_string(&page).unwrap();
        for line in lines(&text) {
            let is_before = |word: &&str| *word == "sudo" || word.contains('=');
            let words: Vec<&str> = line.split_whitespace().skip_while(is_before).collect();
            let Some(first) = words.first().filter(|first| names.contains(*first)) else {
                continue;
            };
            // Rows of a file or process listing also begin with a command's name.
            // So do error messages, such as `quorate kv: …`.
            let is_argument = |word: &&str| {
                word.starts_with(|c: char| c == '-' || c.is_ascii_lowercase())
                    && !word.ends_with(':')
            };
            if !words.get(1).is_none_or(is_argument) {
                continue;
            }
            let mut of: Vec<&str> = vec![first];
            if *first == "quorate" {
                of.extend(words.get(1).filter(|word| !word.starts_with('-')));
                for word in words.iter().skip(2).take(2) {
                    let list = ask(&[&of[..], &["--help"]].concat()).1;
                    if !list.contains("Commands:") || !list.contains(&format!("\n  {word} ")) {
                        break;
                    }
                    of.push(word);
                }
            }
            let key: Vec<String> = of.iter().map(|word| (*word).to_owned()).collect();
            let (is_there, help) = helps.entry(key).or_insert_with(|| help(&of));
            looked_at += 1;
            let place = format!("{}: `{line}`", page.file_name().unwrap().to_string_lossy());
            if !*is_there {
                wrong.push(format!("{place}: there is no such command"));
            }
            let of_this = words
                .iter()
                .take_while(|word| !matches!(**word, "|" | "&&" | ";" | "--" | "'quorate"));
            for option in of_this.filter(|word| word.starts_with("--")) {
                let name = option.split('=').next().unwrap_or(option);
                if !help.contains(name) {
                    wrong.push(format!("{place}: no option {name}"));
                }
            }
            if *first == "crm"
                && let [_, level @ ("configure" | "resource" | "node" | "cluster"), command, ..] =
                    *words.as_slice()
                && !ask(&["crm", level, "help", command]).0
            {
                wrong.push(format!("{place}: no command {command}"));
            }
        }
    }
    assert!(looked_at > 30, "only {looked_at} commands were found");
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}
