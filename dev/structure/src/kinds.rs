//! Generates `docs/kinds.md` from the definitions of problems and events.

use std::fs::read_to_string;

use syn::{Attribute, Expr, ExprLit, Field, Fields, Item, Lit, LitStr};

use crate::repository;

const PROBLEMS: &str = "crates/operate/status/src/problems/kind.rs";
const EVENTS: &str = "crates/common/events/src/event.rs";

/// The rows of the macro `kinds`. A plain comment begins a group, and its first words are the title.
fn problems() -> String {
    let source = read_to_string(repository().join(PROBLEMS)).unwrap();
    let rows = source.lines().skip_while(|line| *line != "kinds! {").take_while(|it| *it != "}");
    let mut groups = vec![("Problems", Vec::new())];
    let mut comment = Vec::new();
    for line in rows.map(str::trim) {
        if let Some(text) = line.strip_prefix("/// ") {
            comment.push(text);
        } else if let Some(title) = line.strip_prefix("// ") {
            groups.push((title.split(['.', ':']).next().unwrap(), Vec::new()));
        } else if let Some(word) = line.split('"').nth(1) {
            groups.last_mut().unwrap().1.push((word, std::mem::take(&mut comment).join(" ")));
        }
    }
    let mut page = String::new();
    for (title, kinds) in groups {
        page += &format!("\n## {title}\n\n");
        if title.starts_with("The checks") {
            let words = Vec::from_iter(kinds.iter().map(|(word, _)| format!("`{word}`")));
            page += &format!("{}\n", words.join(", "));
            continue;
        }
        page += "| kind | meaning |\n|---|---|\n";
        for (word, meaning) in kinds {
            assert!(!meaning.is_empty(), "{PROBLEMS}: {word} needs a comment");
            page += &format!("| `{word}` | {meaning} [What to do](problems.md#{word}) |\n");
        }
    }
    page
}

/// The status links a problem to the entry that has its kind as the heading.
#[test]
fn every_kind_of_problem_has_an_entry() {
    let entries = read_to_string(repository().join("docs/problems.md")).unwrap();
    let page = problems();
    let kinds =
        Vec::from_iter(page.lines().filter_map(|it| it.strip_prefix("| `")?.split('`').next()));
    let missing =
        Vec::from_iter(kinds.iter().filter(|it| !entries.contains(&format!("\n### {it}\n"))));
    assert!(kinds.len() > 50 && missing.is_empty(), "docs/problems.md lacks {missing:?}");
}

fn comment(attributes: &[Attribute]) -> String {
    let line = |it: &Attribute| match &it.meta.require_name_value().ok()?.value {
        Expr::Lit(ExprLit { lit: Lit::Str(text), .. }) => Some(text.value().trim().to_owned()),
        _ => None,
    };
    Vec::from_iter(attributes.iter().filter_map(line)).join(" ").replace("`None`", "`null`")
}

fn snake_case(name: &syn::Ident) -> String {
    let name = name.to_string();
    let letter = |c: char| c.is_uppercase().then_some('_').into_iter().chain(c.to_lowercase());
    name.chars().flat_map(letter).skip(1).collect()
}

/// The field's name in JSON; `None` if it is flattened.
fn json_name(field: &Field) -> Option<String> {
    let mut name = field.ident.as_ref().map(ToString::to_string);
    for attribute in field.attrs.iter().filter(|it| it.path().is_ident("serde")) {
        let option = |meta: syn::meta::ParseNestedMeta| {
            let value = meta.value().and_then(|it| it.parse::<LitStr>()).ok().map(|it| it.value());
            if meta.path.is_ident("rename") || meta.path.is_ident("flatten") {
                name = value;
            }
            Ok(())
        };
        attribute.parse_nested_meta(option).unwrap();
    }
    name
}

/// The name of a type without `Option` and `Vec`.
fn innermost(of: &syn::Type) -> Option<&syn::Ident> {
    let syn::Type::Path(path) = of else { return None };
    let last = path.path.segments.last()?;
    match &last.arguments {
        syn::PathArguments::AngleBracketed(inner) => match inner.args.first()? {
            syn::GenericArgument::Type(inner) => innermost(inner),
            _ => None,
        },
        _ => Some(&last.ident),
    }
}

/// A list of the fields, with the values of enums and the fields of structs that `items` defines.
fn fields(of: &Fields, items: &[Item], indent: &str) -> String {
    let mut list = String::new();
    for field in of {
        let Some(name) = json_name(field) else { continue };
        let (mut text, mut below) = (comment(&field.attrs), String::new());
        for item in items {
            match item {
                Item::Enum(it) if innermost(&field.ty) == Some(&it.ident) => {
                    let values =
                        it.variants.iter().map(|it| format!("`{}`", snake_case(&it.ident)));
                    text += &format!(" One of {}.", Vec::from_iter(values).join(", "));
                }
                Item::Struct(it) if innermost(&field.ty) == Some(&it.ident) => {
                    below = fields(&it.fields, items, &format!("{indent}  "));
                }
                _ => {}
            }
        }
        let colon = if text.is_empty() { "" } else { ": " };
        list += &format!("{indent}- `{name}`{colon}{}\n{below}", text.trim());
    }
    list
}

fn events() -> String {
    let items = syn::parse_file(&read_to_string(repository().join(EVENTS)).unwrap()).unwrap().items;
    let mut page = "\n## Events\n\nEvery event has `kind` and these fields:\n\n".to_owned();
    for item in &items {
        match item {
            Item::Struct(it) if it.ident == "Event" => page += &fields(&it.fields, &items, ""),
            Item::Enum(it) if it.ident == "EventData" => {
                for kind in it.variants.iter().filter(|it| it.ident != "Other") {
                    let (name, about) = (snake_case(&kind.ident), comment(&kind.attrs));
                    let text =
                        format!("### {name}\n\n{about}\n\n{}", fields(&kind.fields, &items, ""));
                    page += &format!("\n{}\n", text.trim_end());
                }
            }
            _ => {}
        }
    }
    page
}

/// `QUORATE_RECORD=1` writes the file.
#[test]
fn the_manual_has_every_kind() {
    let page = format!(
        "# Kinds of problems and events\n\nThis page is generated from the source code. Later \
         releases may add kinds and fields. The reference has the [levels of \
         problems](reference.md#levels-of-problems) and the [limits of the \
         journal](reference.md#the-journal-of-events).\n{}{}",
        problems(),
        events()
    );
    let file = repository().join("docs/kinds.md");
    if std::env::var_os("QUORATE_RECORD").is_some() {
        std::fs::write(&file, &page).unwrap();
    }
    assert!(read_to_string(file).unwrap() == page, "docs/kinds.md is outdated");
}
