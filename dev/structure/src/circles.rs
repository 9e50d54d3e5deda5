//! Checks for import cycles between the files of a crate, because such files can only be understood
//! together. The known cycles are listed here; do not add new ones.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use syn::visit::{self, Visit};

/// Each cycle's crate and its files below `src`.
const KNOWN: &[(&str, &[&str])] = &[
    ("admin", &["file_cib", "source"]),
    ("agents", &["exit_status", "systemd", "unit"]),
    ("agents", &["plugin", "run"]),
    (
        "corosync",
        &[
            "engine",
            "services/cfg",
            "services/cmap",
            "services/cpg",
            "services/mon",
            "services/pload",
            "services/quorum",
            "services/resource",
            "services/votequorum",
            "services/wd",
        ],
    ),
    ("corosync", &["daemon/event_loop", "daemon/knet"]),
    ("corosync-conf", &["knet", "totem"]),
    ("crm", &["configure", "edit", "node", "resource", "shell"]),
    ("crm-language", &["equivalence", "show"]),
    ("crm-language", &["secrets", "session"]),
    ("knet", &["link", "mtu"]),
    ("pacemaker", &["based/copies", "based/core", "based/peers"]),
    ("pacemaker", &["controld/fsm", "controld/fsm_table"]),
    ("pacemaker", &["daemon", "logging"]),
    ("pacemaker", &["execd/core", "execd/queue"]),
    ("pacemaker", &["fenced/core", "fenced/execute", "fenced/watchdog"]),
    ("pacemaker", &["fenced/plan", "fenced/query"]),
    ("pacemaker", &["schedulerd/shell", "schedulerd/worker"]),
    ("qb", &["ipc/conn", "ipc/datagram", "ipc/peer", "ipc/ring", "ipc/server", "ipc/shm"]),
    ("sim", &["stack/attrd", "stack/controld", "stack/fenced", "stack/host"]),
    ("xml", &["attrs", "plain"]),
    ("xml", &["xpath/eval", "xpath/functions"]),
];

/// A module's path below the crate root, one name per segment.
type Module = Vec<String>;

/// The paths that a file uses from its own crate, outside tests.
struct Uses<'a> {
    own: &'a Module,
    found: BTreeSet<Module>,
}

impl Uses<'_> {
    /// Records a path as an absolute one, if it starts with `crate`, `self` or `super`.
    fn note(&mut self, names: &[String]) {
        let mut from = match names.first().map(String::as_str) {
            Some("crate") => Module::new(),
            Some("self") => self.own.clone(),
            Some("super") => self.own[..self.own.len().saturating_sub(1)].to_vec(),
            _ => return,
        };
        for name in &names[1..] {
            if name == "super" {
                from.pop();
            } else {
                from.push(name.clone());
            }
        }
        self.found.insert(from);
    }

    fn tree(&mut self, tree: &syn::UseTree, above: &[String]) {
        let with = |name: &syn::Ident| [above, &[name.to_string()]].concat();
        match tree {
            syn::UseTree::Path(path) => self.tree(&path.tree, &with(&path.ident)),
            syn::UseTree::Name(name) => self.note(&with(&name.ident)),
            syn::UseTree::Rename(name) => self.note(&with(&name.ident)),
            syn::UseTree::Glob(_) => self.note(above),
            syn::UseTree::Group(group) => group.items.iter().for_each(|one| self.tree(one, above)),
        }
    }
}

fn is_test(attributes: &[syn::Attribute]) -> bool {
    let is_test = |meta: &syn::MetaList| meta.tokens.to_string().contains("test");
    attributes.iter().any(|attribute| {
        attribute.path().is_ident("cfg") && attribute.meta.require_list().is_ok_and(is_test)
    })
}

impl<'ast> Visit<'ast> for Uses<'_> {
    fn visit_item_use(&mut self, item: &'ast syn::ItemUse) {
        if !is_test(&item.attrs) {
            self.tree(&item.tree, &[]);
        }
    }

    fn visit_item_mod(&mut self, item: &'ast syn::ItemMod) {
        if !is_test(&item.attrs) {
            visit::visit_item_mod(self, item);
        }
    }

    fn visit_path(&mut self, path: &'ast syn::Path) {
        let names: Vec<String> = path.segments.iter().map(|one| one.ident.to_string()).collect();
        self.note(&names);
        visit::visit_path(self, path);
    }
}

fn sources(folder: &Path, all: &mut Vec<PathBuf>) {
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        let name = path.file_stem().unwrap().to_str().unwrap().to_owned();
        if name == "tests" || name.ends_with("_tests") {
            continue;
        }
        if path.is_dir() {
            sources(&path, all);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            all.push(path);
        }
    }
}

fn module_of(file: &Path) -> Module {
    let mut names: Module =
        file.with_extension("").iter().map(|name| name.to_str().unwrap().to_owned()).collect();
    if names.last().is_some_and(|name| ["mod", "lib", "main"].contains(&name.as_str())) {
        names.pop();
    }
    names
}

/// For each file, the files it uses. Imports between a module and its submodules do not
/// count.
fn imports(files: &BTreeMap<Module, String>) -> BTreeMap<&Module, BTreeSet<&Module>> {
    let uses = |own: &Module, text: &str| {
        let mut uses = Uses { own, found: BTreeSet::new() };
        uses.visit_file(&syn::parse_file(text).unwrap());
        let file_of = |path: &Module| {
            (0..=path.len()).rev().find_map(|n| files.get_key_value(&path[..n]).map(|(key, _)| key))
        };
        let used = uses.found.iter().filter_map(file_of);
        used.filter(|used| !used.starts_with(own) && !own.starts_with(used)).collect()
    };
    files.iter().map(|(own, text)| (own, uses(own, text))).collect()
}

/// The files that a file uses, directly or indirectly.
fn reach<'a>(
    from: &'a Module,
    imports: &BTreeMap<&'a Module, BTreeSet<&'a Module>>,
) -> BTreeSet<&'a Module> {
    let (mut seen, mut next) = (BTreeSet::new(), vec![from]);
    while let Some(at) = next.pop() {
        for to in &imports[at] {
            if seen.insert(*to) {
                next.push(to);
            }
        }
    }
    seen
}

fn cycles(files: &BTreeMap<Module, String>) -> BTreeSet<BTreeSet<String>> {
    let imports = imports(files);
    let reached: BTreeMap<&Module, BTreeSet<&Module>> =
        imports.keys().map(|file| (*file, reach(file, &imports))).collect();
    let mut found = BTreeSet::new();
    for (file, below) in &reached {
        let cycle: BTreeSet<String> = below
            .iter()
            .filter(|other| reached[*other].contains(file))
            .map(|file| file.join("/"))
            .collect();
        if cycle.len() > 1 {
            found.insert(cycle);
        }
    }
    found
}

#[test]
fn no_new_import_cycle() {
    let mut wrong = Vec::new();
    for (name, folder) in crate::crates() {
        let folder = folder.join("src");
        let mut paths = Vec::new();
        sources(&folder, &mut paths);
        let files = paths.iter().map(|path| {
            (module_of(path.strip_prefix(&folder).unwrap()), std::fs::read_to_string(path).unwrap())
        });
        let found = cycles(&files.collect());
        let known: BTreeSet<BTreeSet<String>> = KNOWN
            .iter()
            .filter(|(of, _)| *of == name)
            .map(|(_, files)| files.iter().map(|file| (*file).to_owned()).collect())
            .collect();
        wrong.extend(found.difference(&known).map(|new| format!("{name}: new: {new:?}")));
        wrong.extend(known.difference(&found).map(|old| format!("{name}: no longer: {old:?}")));
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn cycles_are_found() {
    let file = |name: &str, text: &str| (vec![name.to_owned()], text.to_owned());
    let files = BTreeMap::from([
        file("a", "use crate::b::{B, C}; use std::fmt;"),
        file("b", "fn f() { super::c::g() }"),
        file("c", "#[cfg(test)] mod tests { use crate::d::D; } use super::a;"),
        file("d", "use crate::a::A;"),
    ]);
    assert_eq!(cycles(&files), BTreeSet::from([["a", "b", "c"].map(str::to_owned).into()]));
}
