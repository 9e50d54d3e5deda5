//! Limits the number of files with `impl` blocks for one type, because each of those files can
//! change all of the type's fields. Split such a type into parts with private fields instead of
//! adding an exception here.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use syn::visit::{self, Visit};

/// The number of files that may have `impl` blocks for one type.
const FILES_MAX: usize = 5;

/// The file that defines the type, its name, its number of files, and the reason.
const EXCEPTIONS: &[(&str, &str, usize, &str)] = &[
    (
        "scheduler/src/lib.rs",
        "Scheduler",
        38,
        "The specification interleaves the stages: unpacking a failure creates actions, creating \
         an action can fence a node, and an ordering can unassign a resource. Nearly all stages \
         therefore change the resources or the actions, and action ids depend on their order.",
    ),
    (
        "pacemaker/src/fenced/core.rs",
        "Core",
        11,
        "Operations, device searches and agent jobs start and finish each other within one input. \
         Separate parts need a queue between them, which would reorder the messages to peers.",
    ),
    (
        "status/src/lib.rs",
        "View",
        7,
        "It only reads the cluster state. Each file adds queries or one output format.",
    ),
];

/// The types that one file defines, and those that it extends with `impl` blocks, outside of tests.
#[derive(Default)]
struct Types {
    defined: BTreeSet<String>,
    extended: BTreeSet<String>,
}

fn is_test(attributes: &[syn::Attribute]) -> bool {
    let is_test = |meta: &syn::MetaList| meta.tokens.to_string() == "test";
    attributes.iter().any(|attribute| {
        attribute.path().is_ident("cfg") && attribute.meta.require_list().is_ok_and(is_test)
    })
}

impl<'ast> Visit<'ast> for Types {
    fn visit_item(&mut self, item: &'ast syn::Item) {
        match item {
            syn::Item::Mod(syn::ItemMod { attrs, .. })
            | syn::Item::Impl(syn::ItemImpl { attrs, .. })
                if is_test(attrs) =>
            {
                return;
            }
            syn::Item::Struct(syn::ItemStruct { ident, .. })
            | syn::Item::Enum(syn::ItemEnum { ident, .. }) => {
                self.defined.insert(ident.to_string());
            }
            syn::Item::Impl(block) => {
                if let syn::Type::Path(name) = &*block.self_ty {
                    self.extended.insert(name.path.segments.last().unwrap().ident.to_string());
                }
            }
            _ => {}
        }
        visit::visit_item(self, item);
    }
}

/// The number of leading folder and module names that two files share.
fn closeness(a: &Path, b: &Path) -> usize {
    let (a, b) = (a.with_extension(""), b.with_extension(""));
    a.iter().zip(&b).take_while(|(a, b)| a == b).count()
}

/// The number of files that extend each type of one crate, by its defining file and name. Among
/// types with the same name, a block belongs to the closest one.
fn count(files: &BTreeMap<PathBuf, String>) -> BTreeMap<(PathBuf, String), usize> {
    let parse = |text: &str| {
        let mut types = Types::default();
        types.visit_file(&syn::parse_file(text).unwrap());
        types
    };
    let files: Vec<(&PathBuf, Types)> = files.iter().map(|(at, text)| (at, parse(text))).collect();
    let mut counts = BTreeMap::new();
    for (file, types) in &files {
        for name in &types.extended {
            let definitions = files.iter().filter(|(_, types)| types.defined.contains(name));
            let closest = definitions.max_by_key(|(at, _)| (at == file, closeness(at, file)));
            if let Some((at, _)) = closest {
                *counts.entry(((*at).clone(), name.clone())).or_default() += 1;
            }
        }
    }
    counts
}

fn read_sources(crates: &Path, folder: &Path, all: &mut BTreeMap<PathBuf, String>) {
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        let name = path.file_stem().unwrap().to_str().unwrap();
        if name == "tests" || name.ends_with("_tests") {
            continue;
        }
        if path.is_dir() {
            read_sources(crates, &path, all);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            let text = std::fs::read_to_string(&path).unwrap();
            all.insert(path.strip_prefix(crates).unwrap().to_owned(), text);
        }
    }
}

#[test]
fn no_type_has_impl_blocks_in_more_than_five_files() {
    let mut counts = BTreeMap::new();
    for folder in crate::crates().into_values() {
        let mut files = BTreeMap::new();
        read_sources(folder.parent().unwrap(), &folder.join("src"), &mut files);
        counts.extend(count(&files));
    }
    let mut wrong = Vec::new();
    for (file, name, allowed, reason) in EXCEPTIONS {
        let found = counts.remove(&(PathBuf::from(file), (*name).to_owned())).unwrap_or(0);
        if found <= FILES_MAX {
            wrong.push(format!("{file}: {name} no longer needs its exception"));
        } else if found > *allowed {
            wrong.push(format!("{file}: {name} is in {found} files, not {allowed}. {reason}"));
        }
    }
    for ((file, name), found) in counts.iter().filter(|(_, found)| **found > FILES_MAX) {
        wrong.push(format!("{}: {name} has impl blocks in {found} files", file.display()));
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn blocks_are_counted_per_type_and_file() {
    let files = [
        ("a/core.rs", "struct Core; impl Core {} impl Drop for Core {}"),
        ("a/jobs.rs", "impl<'a> super::core::Core<'a> {} impl Trait for String {}"),
        ("a/other.rs", "#[cfg(test)] mod tests { impl Core {} }"),
        ("b.rs", "enum Core {}"),
        ("b/jobs.rs", "impl Core {}"),
    ];
    let counts = count(&files.map(|(at, text)| (PathBuf::from(at), text.to_owned())).into());
    let of = |at: &str, n| ((PathBuf::from(at), "Core".to_owned()), n);
    assert_eq!(counts, BTreeMap::from([of("a/core.rs", 2), of("b.rs", 1)]));
}
