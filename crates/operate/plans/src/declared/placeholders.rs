//! Replaces secrets with `${secret:NAME}`, and back.

use std::collections::{BTreeMap, BTreeSet};

use crm_language::session::section_of;
use status::secrets::Secrets;
use xml::Element;

const OPENING: &str = "${secret:";
/// The value of a parameter that `cibsecret` stores outside the CIB.
const STORED_ELSEWHERE: &str = "lrm://";

pub fn is_name(name: &str) -> bool {
    !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
}

/// The names of the placeholders in a file.
pub fn names(content: &str) -> BTreeSet<&str> {
    let names = content.split(OPENING).skip(1).filter_map(|rest| Some(rest.split_once('}')?.0));
    names.filter(|name| is_name(name)).collect()
}

/// A copy of a configuration with placeholders, and their values by name.
pub(super) fn mask(cib: &Element, secrets: &Secrets) -> (Element, BTreeMap<String, String>) {
    let (mut copy, mut values) = (cib.clone(), BTreeMap::new());
    mask_below(&mut copy, "cluster", secrets, &mut values);
    (copy, values)
}

fn mask_below(
    element: &mut Element,
    owner: &str,
    secrets: &Secrets,
    values: &mut BTreeMap<String, String>,
) {
    let value = element.get("value").filter(|it| *it != STORED_ELSEWHERE);
    if let Some(value) = value.filter(|_| secrets.masked_value(element).is_some()) {
        let words = format!("{owner}_{}", element.get("name").unwrap_or("address"));
        let upper = |c: char| if c.is_ascii_alphanumeric() { c.to_ascii_uppercase() } else { '_' };
        let mut name: String = words.chars().map(upper).collect();
        let stem = name.clone();
        for n in 2.. {
            if !values.contains_key(&name) {
                break;
            }
            name = format!("{stem}_{n}");
        }
        values.insert(name.clone(), value.to_owned());
        element.set("value", format!("{OPENING}{name}}}"));
    }
    let is_object = section_of(element.name()).is_some() && element.name() != "meta_attributes";
    let own = element.get("uname").or(element.id()).filter(|_| is_object);
    let owner = own.unwrap_or(owner).to_owned();
    element.children_mut().for_each(|child| mask_below(child, &owner, secrets, values));
}

/// Replaces the placeholders. With `secrets`, rejects one whose value would not be masked.
pub(super) fn fill(
    cib: &mut Element,
    values: &BTreeMap<String, String>,
    secrets: Option<&Secrets>,
) -> Result<(), Vec<String>> {
    let mut errors = Vec::new();
    cib.for_each_mut(&mut |element| {
        let Some(text) = element.get("value").filter(|it| it.contains(OPENING)) else { return };
        let setting = element.get("name").unwrap_or("the address").to_owned();
        let name = text.strip_prefix(OPENING).and_then(|it| it.strip_suffix('}'));
        let Some(name) = name.filter(|name| is_name(name)) else {
            return errors.push(format!(
                "invalid placeholder in {setting}: the whole value must be {OPENING}NAME}}, with \
                 letters, digits and _ in NAME"
            ));
        };
        let Some(value) = values.get(name) else {
            return errors.push(format!(
                "the secret {name} has no value: set the environment variable {name}, or add it \
                 to the file of --secrets"
            ));
        };
        element.set("value", value);
        if !value.is_empty() && secrets.is_some_and(|it| it.masked_value(element).is_none()) {
            errors.push(format!(
                "{setting} cannot hold a secret, because plans and exports show its value. Write \
                 the value into the file, or store it with cibsecret"
            ));
        }
    });
    if errors.is_empty() { Ok(()) } else { Err(errors) }
}
