//! Masks secret values. `configure show` prints `******` for them, while `save` and `edit` use the
//! real values. Loading a masked value keeps the existing one (`spec/crmsh.md` §6).

use xml::Element;

use crate::preferences;
use crate::session::{EditError, Session, section_of};
use crate::show::is_resource;

const MASK: &str = "******";
/// The attribute names to mask by default.
const DEFAULT_PATTERN: &str = "passw*";

/// The name patterns to mask: from `obscure:NAME` arguments, or else from `crm.conf`.
pub(crate) fn patterns(words: &[String]) -> Vec<String> {
    let typed: Vec<String> =
        words.iter().filter_map(|word| word.strip_prefix("obscure:")).map(str::to_owned).collect();
    if !typed.is_empty() {
        return typed;
    }
    // An empty pattern disables masking.
    let list =
        preferences::value("core.obscure_pattern").unwrap_or_else(|| DEFAULT_PATTERN.to_owned());
    list.split('|').map(str::trim).filter(|name| !name.is_empty()).map(str::to_owned).collect()
}

/// Whether a name matches a pattern with the wildcards `*` and `?`.
pub(crate) fn glob_matches(pattern: &str, name: &str) -> bool {
    let mut rest = pattern.chars();
    match rest.next() {
        None => name.is_empty(),
        Some('*') => {
            let rest = rest.as_str();
            let ends = name.char_indices().map(|(at, _)| at).chain([name.len()]);
            ends.into_iter().any(|at| glob_matches(rest, &name[at..]))
        }
        Some(wanted) => {
            let mut name = name.chars();
            name.next().is_some_and(|c| wanted == '?' || wanted == c)
                && glob_matches(rest.as_str(), name.as_str())
        }
    }
}

/// A copy of the configuration with secret values masked.
pub(crate) fn masked(session: &Session, patterns: &[String]) -> Session {
    let is_secret = |pair: &Element| {
        pair.name() == "nvpair"
            && pair.get("value").is_some_and(|value| !value.is_empty())
            && pair.get("name").is_some_and(|name| patterns.iter().any(|p| glob_matches(p, name)))
    };
    let mut cib = session.cib().clone();
    if let Some(configuration) = cib.child_mut("configuration")
        && configuration.descendants().any(is_secret)
    {
        configuration.for_each_mut(&mut |element| {
            if is_secret(element) {
                element.set("value", MASK);
            }
        });
    }
    Session::new(cib)
}

/// Replaces each mask with the existing value from `session`. Fails if there is none.
pub(crate) fn restore(element: &mut Element, session: &Session) -> Result<(), EditError> {
    let has_mask = |element: &Element| element.get("value") == Some(MASK);
    if !element.descendants().any(has_mask) {
        return Ok(());
    }
    let id = element.id().unwrap_or("").to_owned();
    restore_below(element, &id, session)
}

/// `owner` is the id of the innermost object that contains the children of `element`.
fn restore_below(element: &mut Element, owner: &str, session: &Session) -> Result<(), EditError> {
    for child in element.children_mut() {
        if child.name() == "nvpair" && child.get("value") == Some(MASK) {
            let name = child.get("name").unwrap_or("").to_owned();
            let Some(value) = session.object(owner).and_then(|owner| value_in(owner, &name)) else {
                return Err(EditError::Masked { id: owner.to_owned(), name });
            };
            child.set("value", value);
            continue;
        }
        let own = child.id().filter(|_| section_of(child.name()).is_some());
        let owner = own.unwrap_or(owner).to_owned();
        restore_below(child, &owner, session)?;
    }
    Ok(())
}

/// Finds an attribute's value in an object, ignoring nested resources.
fn value_in<'a>(element: &'a Element, name: &str) -> Option<&'a str> {
    element.children().filter(|child| !is_resource(child.name())).find_map(|child| {
        let is_match = child.name() == "nvpair" && child.get("name") == Some(name);
        if is_match { child.get("value") } else { value_in(child, name) }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wildcards_match() {
        for (pattern, name, expected) in [
            ("passw*", "password", true),
            ("passw*", "passwd", true),
            ("passw*", "login_passwd", false),
            ("*pass*", "login_passwd", true),
            ("i?", "ip", true),
            ("i?", "ipaddr", false),
            ("", "", true),
        ] {
            assert_eq!(glob_matches(pattern, name), expected, "{pattern} {name}");
        }
    }

    #[test]
    fn masked_values_are_restored() {
        let cib = xml::parse(
            "<cib><configuration><resources><group id='g'><primitive id='f'>\
             <instance_attributes id='f-i'><nvpair id='f-p' name='password' value='x y'/>\
             <nvpair id='f-u' name='login' value='me'/></instance_attributes></primitive></group>\
             </resources></configuration></cib>",
        )
        .unwrap();
        let session = Session::new(cib);
        let shown = masked(&session, &["passw*".to_owned()]);
        let text = shown.cib().to_text();
        assert!(text.contains(r#"value="******""#) && text.contains("me") && !text.contains("x y"));
        let mut back = shown.object("g").unwrap().clone();
        restore(&mut back, &session).unwrap();
        assert_eq!(Some(&back), session.object("g"));
        let mut other = Element::new("primitive").with("id", "new").with_child(
            Element::new("instance_attributes")
                .with_child(Element::new("nvpair").with("name", "password").with("value", MASK)),
        );
        let error = restore(&mut other, &session).unwrap_err();
        assert!(error.to_string().contains("new") && error.to_string().contains("password"));
    }
}
