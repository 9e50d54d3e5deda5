//! Checks that links and messages lead to pages and sections that exist.

use std::fs::read_to_string;
use std::path::{Path, PathBuf};

use crate::{embedded, repository};

/// The files of an installation's manual.
fn installed() -> Vec<PathBuf> {
    let names = embedded::names(repository()).unwrap();
    names.iter().map(|name| repository().join(name)).collect()
}

fn installed_pages() -> impl Iterator<Item = PathBuf> {
    installed().into_iter().filter(|file| file.extension().is_some_and(|it| it == "md"))
}

pub(crate) fn files(folder: &Path, extension: &str) -> Vec<PathBuf> {
    let paths = std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let below = |path: PathBuf| match path.is_dir() {
        true => files(&path, extension),
        false => Vec::from_iter(path.extension().is_some_and(|it| it == extension).then_some(path)),
    };
    paths.flat_map(below).collect()
}

/// The anchors that Markdown renderers make from the headings.
fn anchors(page: &str) -> impl Iterator<Item = String> {
    let headings = page.lines().filter(|line| line.starts_with('#'));
    headings.map(|line| {
        let title = line.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
        title.chars().filter(|c| c.is_alphanumeric() || "-_".contains(*c)).collect()
    })
}

fn links(page: &str) -> impl Iterator<Item = &str> {
    let targets = page.split("](").skip(1).filter_map(|rest| Some(rest.split_once(')')?.0));
    targets.filter(|target| !target.contains("://"))
}

fn exists(from: &Path, link: &str) -> bool {
    let (name, anchor) = link.split_once('#').unwrap_or((link, ""));
    let file = if name.is_empty() { from.to_owned() } else { from.with_file_name(name) };
    match anchor {
        "" => file.exists(),
        _ => read_to_string(file).is_ok_and(|page| anchors(&page).any(|it| it == anchor)),
    }
}

#[test]
fn links_lead_to_sections() {
    let top = ["README", "CHANGELOG", "SECURITY", "ARCHITECTURE", "CONTRIBUTING"];
    let mut pages = files(&repository().join("docs"), "md");
    pages.extend(["dev/testing.md", "spec/differences.md"].map(|name| repository().join(name)));
    pages.extend(top.map(|name| repository().join(format!("{name}.md"))));
    let mut broken = Vec::new();
    for page in pages {
        let text = read_to_string(&page).unwrap();
        let missing = links(&text).filter(|link| !exists(&page, link));
        broken.extend(missing.map(|link| format!("{}: {link}", page.display())));
    }
    assert!(broken.is_empty(), "broken links:\n{}", broken.join("\n"));
}

#[test]
fn installed_links_lead_to_installed_files() {
    let installed = Vec::from_iter(installed().iter().map(|it| it.canonicalize().unwrap()));
    let mut dead = Vec::new();
    for page in installed_pages() {
        let text = read_to_string(&page).unwrap();
        for name in links(&text).filter_map(|it| it.split('#').next()).filter(|it| !it.is_empty()) {
            if !page.with_file_name(name).canonicalize().is_ok_and(|it| installed.contains(&it)) {
                dead.push(format!("{}: {name}", page.display()));
            }
        }
    }
    assert!(dead.is_empty(), "not installed; name the path without a link:\n{}", dead.join("\n"));
}

/// `dev/book` builds the site from the entries of this list.
#[test]
fn the_table_of_contents_has_every_page_once() {
    let contents = repository().join("docs/contents.md");
    let text = read_to_string(&contents).unwrap();
    let entries = text.lines().filter(|line| line.starts_with("- ["));
    let path = |link| contents.with_file_name(link).canonicalize().unwrap();
    let listed = Vec::from_iter(entries.filter_map(|line| links(line).next()).map(path));
    for page in installed_pages().filter(|it| *it != contents) {
        let count = listed.iter().filter(|it| **it == page.canonicalize().unwrap()).count();
        assert_eq!(count, 1, "docs/contents.md must list {} once", page.display());
    }
}

#[test]
fn pages_that_the_code_names_exist() {
    let mut count = 0;
    for source in files(&repository().join("crates"), "rs") {
        for rest in read_to_string(&source).unwrap().split("docs/").skip(1) {
            let Some((name, _)) = rest.split_once(".md") else { continue };
            if name.chars().all(|c| c.is_ascii_lowercase() || c == '-') {
                let page = repository().join(format!("docs/{name}.md"));
                assert!(page.exists(), "{} names docs/{name}.md", source.display());
                count += 1;
            }
        }
    }
    assert!(count > 5, "only {count} names were found");
}
