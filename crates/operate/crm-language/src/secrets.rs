//! Masks secret values. `configure show` prints `******` for them, while `save` and `edit` use the
//! real values. Loading a masked value keeps the existing one (`spec/crmsh.md` §6).

use base::secrets::{HIDDEN, has_mask, is_mask_of};
use xml::Element;

use crate::session::{EditError, Session, section_of};
use crate::show::is_resource;

/// Whether a name matches a pattern with the wildcards `*` and `?`.
pub fn glob_matches(pattern: &str, name: &str) -> bool {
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
pub fn masked(session: &Session, patterns: &[String]) -> Session {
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
                element.set("value", HIDDEN);
            }
        });
    }
    Session::new(cib)
}

/// Replaces each mask with the existing value from `session`. Fails if there is none.
pub fn restore(element: &mut Element, session: &Session) -> Result<(), EditError> {
    if !element.descendants().filter_map(|it| it.get("value")).any(has_mask) {
        return Ok(());
    }
    let id = element.id().unwrap_or("").to_owned();
    restore_below(element, &id, session)
}

/// `owner` is the id of the innermost object that contains the children of `element`.
fn restore_below(element: &mut Element, owner: &str, session: &Session) -> Result<(), EditError> {
    let scope = scope_of(element);
    for child in element.children_mut() {
        if let Some(shown) =
            child.get("value").filter(|it| child.name() == "nvpair" && has_mask(it))
        {
            let name = child.get("name").unwrap_or("");
            let value = existing_value(session, owner, name, &scope)?;
            if !is_mask_of(shown, value) {
                return Err(EditError::ChangedAroundMask { id: owner.into(), name: name.into() });
            }
            child.set("value", value);
            continue;
        }
        let own = child.id().filter(|_| section_of(child.name()).is_some());
        let owner = own.unwrap_or(owner).to_owned();
        restore_below(child, &owner, session)?;
    }
    Ok(())
}

/// What distinguishes the attribute sets of an object: type, score and conditions. Ids are left
/// out, because loading a text generates them again.
fn scope_of(set: &Element) -> Vec<String> {
    const COMPARED: [&str; 5] = ["attribute", "operation", "value", "start", "end"];
    let conditions = set.children_named("rule").flat_map(Element::descendants);
    let conditions = conditions.flat_map(|part| COMPARED.into_iter().filter_map(|it| part.get(it)));
    [set.name(), set.get("score").unwrap_or("")]
        .into_iter()
        .chain(conditions)
        .map(str::to_owned)
        .collect()
}

/// The value of `name` in the object `owner`. If its sets differ, the one with `scope` counts.
fn existing_value<'a>(
    session: &'a Session,
    owner: &str,
    name: &str,
    scope: &[String],
) -> Result<&'a str, EditError> {
    let found = session.object(owner).map(|owner| values_in(owner, name)).unwrap_or_default();
    let mut values: Vec<&str> = found.iter().map(|(_, value)| *value).collect();
    values.dedup();
    if values.len() > 1 {
        let in_scope = found.iter().filter(|(set, _)| scope_of(set) == scope);
        values = in_scope.map(|(_, value)| *value).collect();
        values.dedup();
    }
    let (id, name) = (owner.to_owned(), name.to_owned());
    match values[..] {
        [value] => Ok(value),
        _ if found.is_empty() => Err(EditError::Masked { id, name }),
        _ => Err(EditError::AmbiguousMask { id, name }),
    }
}

/// The values of an attribute in an object, each with its set. Nested resources are ignored.
fn values_in<'a>(element: &'a Element, name: &str) -> Vec<(&'a Element, &'a str)> {
    let mut found = Vec::new();
    for child in element.children().filter(|child| !is_resource(child.name())) {
        if child.name() == "nvpair" && child.get("name") == Some(name) {
            found.extend(child.get("value").map(|value| (element, value)));
        }
        found.extend(values_in(child, name));
    }
    found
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
                .with_child(Element::new("nvpair").with("name", "password").with("value", HIDDEN)),
        );
        let error = restore(&mut other, &session).unwrap_err();
        assert!(error.to_string().contains("new") && error.to_string().contains("password"));
    }

    #[test]
    fn a_mask_within_a_command_is_never_stored() {
        let check = |command: &str| {
            xml::parse(&format!(
                "<primitive id='check'><instance_attributes id='a'>\
                 <nvpair id='c' name='command' value='{command}'/></instance_attributes></primitive>"
            ))
            .unwrap()
        };
        let real = check("PGPASSWORD=x psql");
        let resources = Element::new("resources").with_child(real.clone());
        let configuration = Element::new("configuration").with_child(resources);
        let session = Session::new(Element::new("cib").with_child(configuration));
        let mut back = check("PGPASSWORD=****** psql");
        restore(&mut back, &session).unwrap();
        assert_eq!(back, real);
        let error = restore(&mut check("PGPASSWORD=****** psql -l"), &session).unwrap_err();
        assert!(error.to_string().contains("enter the real"), "{error}");
    }
}
