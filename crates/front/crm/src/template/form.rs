//! The text format of forms, the files that `configure template` builds from templates. The user
//! fills in the `%% NAME VALUE` lines, and the values are substituted into the text after
//! `%generate`.
//!
//! `%pfx PREFIX` sets the prefix of one template's names. The text after `%generate` refers to a
//! value as `%PREFIX:NAME`; in a template, `%_` is short for `%PREFIX`. A line that refers to an
//! unset value is left out.

use std::collections::BTreeMap;

use crm_language::words::quote;

const HEAD: &str = "\
# Enter a value after the name on each line that begins with %%. Change nothing else.
# Values under %required must be set; those under %optional may be left empty.
";

/// Builds a form from `parts`, the `(name, text)` of templates in dependency order. Fails if
/// `values` has an unknown parameter.
pub(super) fn new(
    name: &str,
    parts: &[(String, String)],
    values: &[(&str, &str)],
) -> Result<String, String> {
    let (mut form, mut generate) = (format!("# Configuration: {name}\n{HEAD}"), String::new());
    let mut used = vec![false; values.len()];
    for (at, (template, text)) in parts.iter().enumerate() {
        let (fields, body) = text.split_once("\n%generate").unwrap_or((text, ""));
        let prefix = prefix_of(fields).unwrap_or(template);
        form.push('\n');
        for line in fields.lines() {
            let key = line.strip_prefix("%%").and_then(|rest| rest.split_whitespace().next());
            let value = key.and_then(|key| {
                let given = values.iter().position(|(name, _)| *name == key);
                given.inspect(|given| used[*given] = true).map(|given| values[given].1).or(
                    // The id of the requested template defaults to the form's name.
                    (key == "id" && at + 1 == parts.len()).then_some(name),
                )
            });
            match value {
                Some(value) => form.push_str(&format!("{} {value}\n", line.trim_end())),
                None => form.push_str(&format!("{line}\n")),
            }
        }
        if prefix_of(fields).is_none() {
            form.push_str(&format!("%pfx {prefix}\n"));
        }
        generate.push_str(&body.replace("%_", &format!("%{prefix}")));
    }
    match used.iter().position(|used| !used) {
        Some(at) => Err(format!(
            "the templates have no parameter {}; omit it, then see the parameters with \
             `edit {name}`",
            values[at].0
        )),
        None => Ok(format!("{form}\n# Do not edit below this line.\n\n%generate\n{generate}")),
    }
}

fn prefix_of(text: &str) -> Option<&str> {
    text.lines().find_map(|line| line.strip_prefix("%pfx ")).map(str::trim)
}

/// The filled-in values, by prefix and name.
type Values<'a> = BTreeMap<(&'a str, &'a str), &'a str>;

/// Generates a form's definitions. The error has one line per missing required value.
pub(super) fn filled(form: &str) -> Result<String, String> {
    let (fields, body) = form.split_once("\n%generate").unwrap_or((form, ""));
    let mut values = Values::new();
    let (mut prefix, mut required, mut missing) = ("", false, Vec::new());
    let mut prefixes: Vec<&str> = Vec::new();
    for (n, line) in fields.lines().enumerate() {
        if let Some(name) = line.strip_prefix("%pfx ").or(line.strip_prefix("%name ")) {
            prefix = name.trim();
            prefixes.push(prefix);
        } else if line.starts_with("%required") {
            required = true;
        } else if line.starts_with("%optional") {
            required = false;
        } else if let Some(rest) = line.strip_prefix("%%") {
            let (key, value) =
                rest.trim().split_once(char::is_whitespace).unwrap_or((rest.trim(), ""));
            match value.trim() {
                "" if required => {
                    missing.push(format!("{}: required parameter {key} not set", n + 1))
                }
                "" => {}
                value => drop(values.insert((prefix, key), value)),
            }
        }
    }
    if !missing.is_empty() {
        return Err(missing.join("\n"));
    }
    // Try longer prefixes first, since one may start with another.
    prefixes.sort_by_key(|prefix| std::cmp::Reverse(prefix.len()));
    Ok(generated(body, &prefixes, &values))
}

/// Expands `body`, the text after `%generate`, into crm definitions.
fn generated(body: &str, prefixes: &[&str], values: &Values<'_>) -> String {
    let mut text = String::new();
    // For each open `%if`, whether the current branch is active.
    let mut conditions: Vec<bool> = Vec::new();
    let mut in_definition = false;
    for line in body.lines() {
        let bare = line.trim();
        if let Some(condition) = bare.strip_prefix("%if ") {
            conditions.push(condition_holds(condition.trim(), prefixes, values));
        } else if bare == "%else" {
            if let Some(last) = conditions.last_mut() {
                *last = !*last;
            }
        } else if bare == "%fi" {
            conditions.pop();
        } else if bare.is_empty() || bare.starts_with('#') || conditions.contains(&false) {
            in_definition &= !bare.is_empty();
        } else {
            let optional = bare.strip_prefix("opt ");
            let Some(done) = substitute(optional.unwrap_or(bare), prefixes, values) else {
                continue;
            };
            // An indented line continues the previous definition.
            if line.starts_with(char::is_whitespace) && in_definition {
                text.push_str(" \\\n\t");
            } else if !text.is_empty() {
                text.push('\n');
            }
            text.push_str(&done);
            in_definition = true;
        }
    }
    if !text.is_empty() {
        text.push('\n');
    }
    text
}

/// Whether a value is set (`%web:ip`) or a template is included (`%web`).
fn condition_holds(condition: &str, prefixes: &[&str], values: &Values<'_>) -> bool {
    let name = condition.trim_start_matches('%');
    match name.split_once(':') {
        Some((prefix, key)) => values.contains_key(&(prefix, key)),
        None => prefixes.contains(&name),
    }
}

/// Substitutes values into a line. Returns `None` if one of them is unset.
fn substitute(line: &str, prefixes: &[&str], values: &Values<'_>) -> Option<String> {
    let mut out = String::new();
    let mut rest = line;
    while let Some((before, after)) = rest.split_once('%') {
        out.push_str(before);
        let Some(prefix) = prefixes.iter().find(|prefix| after.starts_with(**prefix)) else {
            out.push('%');
            rest = after;
            continue;
        };
        rest = &after[prefix.len()..];
        let is_name = |c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | '-');
        let key = rest
            .strip_prefix(':')
            .map(|rest| &rest[..rest.find(|c| !is_name(c)).unwrap_or(rest.len())]);
        match key.filter(|key| !key.is_empty()) {
            None => out.push_str(prefix),
            Some(key) => {
                rest = &rest[key.len() + 1..];
                let value = values.get(&(*prefix, key))?;
                // Do not quote a value that is already inside quotes.
                let is_quoted = out.matches('"').count() % 2 == 1;
                let quoted = if out.ends_with('=') { quote(value) } else { (*value).to_owned() };
                out.push_str(if is_quoted { value } else { &quoted });
            }
        }
    }
    out.push_str(rest);
    Some(out)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::template::BUILT_IN;

    fn parts(names: &[&str]) -> Vec<(String, String)> {
        let of = |name: &&str| BUILT_IN.iter().find(|(known, _)| known == name).copied().unwrap();
        names.iter().map(of).map(|(name, text)| (name.to_owned(), text.to_owned())).collect()
    }

    #[test]
    fn a_form_is_filled_in() {
        let parts = parts(&["virtual-ip", "apache"]);
        let form = new("web", &parts, &[]).unwrap();
        let missing = filled(&form).unwrap_err();
        assert!(missing.ends_with(": required parameter ip not set"), "{missing}");
        let form = new("web", &parts, &[("ip", "10.0.0.5"), ("configfile", "/a b")]).unwrap();
        assert_eq!(
            filled(&form).unwrap(),
            "primitive virtual-ip ocf:heartbeat:IPaddr2 \\\n\tparams ip=10.0.0.5 \\\n\t\
             op monitor interval=10s timeout=20s\nprimitive apache ocf:heartbeat:apache \\\n\t\
             params configfile=\"/a b\" \\\n\top start timeout=40s \\\n\top stop timeout=60s \\\n\t\
             op monitor interval=10s timeout=20s\ngroup web virtual-ip apache\n"
        );
        assert!(new("web", &parts, &[("nosuch", "1")]).unwrap_err().contains("nosuch"));
    }

    #[test]
    fn conditions_and_quotes_are_those_of_crmsh() {
        let template = "%name t\n%pfx t\n%required\n%% a\n%optional\n%% b\n%generate\n%if %_:b\n\
                        primitive x Dummy\n%else\nprimitive y Dummy\n\tparams s=\"<%_:a>\" r=%_:a\n%fi\n";
        let form = new("f", &[("t".into(), template.into())], &[("a", "1 2")]).unwrap();
        assert_eq!(
            filled(&form).unwrap(),
            "primitive y Dummy \\\n\tparams s=\"<1 2>\" r=\"1 2\"\n"
        );
    }
}
