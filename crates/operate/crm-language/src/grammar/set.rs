//! Parses the resources of a constraint, including resource sets: `a b` is sequential, `( a b )`
//! has `sequential=false`, and `[ a b ]` also has `require-all=false`.

use xml::Element;

use super::{Cursor, Keyword, SyntaxError};

pub const ROLES: [&str; 6] = ["Started", "Stopped", "Promoted", "Unpromoted", "Master", "Slave"];
const ACTIONS: [&str; 4] = ["start", "stop", "promote", "demote"];

/// One resource of a constraint, with its optional `:role` or `:action` suffix.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Member {
    pub resource: String,
    pub qualifier: Option<String>,
}

/// The resources of a constraint.
#[derive(Debug)]
pub enum Resources {
    One(Member),
    /// An ordering's `first` and `then`, or a colocation's `rsc` and `with-rsc`.
    Pair(Member, Member),
    /// `resource_set` elements.
    Sets(Vec<Element>),
}

/// A set's options.
#[derive(Debug, Clone, Copy, Default)]
pub struct SetOptions {
    /// `sequential=false`.
    unordered: bool,
    /// `require-all=false`.
    one_is_enough: bool,
}

impl SetOptions {
    /// Consumes `sequential=…` or `require-all=…`. Returns `false` for any other word.
    fn take(&mut self, cursor: &mut Cursor<'_>) -> Result<bool, SyntaxError> {
        let Some((name, value)) = cursor.peek().and_then(|word| word.split_once('=')) else {
            return Ok(false);
        };
        let what = match name {
            "sequential" => &mut self.unordered,
            "require-all" => &mut self.one_is_enough,
            _ => return Ok(false),
        };
        *what = !cursor.boolean(value)?;
        cursor.take();
        Ok(true)
    }
}

/// Parses members and brackets up to the first `name=value` that is not a set option. `qualifier`
/// is the attribute that stores a member's suffix: `role` or `action`.
pub fn resources(cursor: &mut Cursor<'_>, qualifier: &str) -> Result<Resources, SyntaxError> {
    let mut sets: Vec<Element> = Vec::new();
    // Resources outside brackets, and the set options that follow them.
    let mut run: Vec<Member> = Vec::new();
    let mut options = SetOptions::default();
    let mut is_simple = true;
    while let Some(word) = cursor.peek() {
        match word {
            "(" | "[" => {
                sets.extend(build(
                    std::mem::take(&mut run),
                    std::mem::take(&mut options),
                    qualifier,
                ));
                sets.extend(bracket(cursor, qualifier)?);
                is_simple = false;
            }
            ")" | "]" => return Err(cursor.fail("Unmatched closing bracket")),
            "}" => break,
            // This marker makes a set of two members, which would otherwise be a `Pair`.
            "_rsc_set_" => {
                is_simple = false;
                cursor.take();
            }
            _ if word.contains('=') => {
                if !options.take(cursor)? {
                    break;
                }
                is_simple = false;
            }
            _ => {
                run.push(member(word));
                cursor.take();
            }
        }
    }
    match run.as_slice() {
        [a, b] if is_simple => return Ok(Resources::Pair(a.clone(), b.clone())),
        [only] if is_simple => return Ok(Resources::One(only.clone())),
        [] if sets.is_empty() => {
            return Err(cursor.fail(format!(
                "Expected <rsc>[:<{qualifier}>] <rsc>[:<{qualifier}>] | resource_sets"
            )));
        }
        _ => {}
    }
    sets.extend(build(run, options, qualifier));
    Ok(Resources::Sets(sets))
}

/// Parses the resources in `{ … }`, after the opening brace.
pub fn in_braces(cursor: &mut Cursor<'_>) -> Result<Vec<Element>, SyntaxError> {
    if cursor.peek() == Some("}") {
        return Err(cursor.fail("Empty resource set"));
    }
    let plain = |members| build(members, SetOptions::default(), "role");
    let sets = match resources(cursor, "role")? {
        Resources::One(only) => plain(vec![only]),
        Resources::Pair(a, b) => plain(vec![a, b]),
        Resources::Sets(sets) => sets,
    };
    if cursor.eat("}") { Ok(sets) } else { Err(cursor.fail("Expected `}`")) }
}

/// Makes words of their own from the brackets in `(a` and `b)`. A location's pattern and rules keep
/// theirs.
pub fn with_separate_brackets(words: &[String], keyword: Keyword) -> Vec<String> {
    let end = match keyword {
        Keyword::Location if words.get(2).is_some_and(|word| word == "{") => {
            words.iter().position(|word| word == "}").unwrap_or(words.len())
        }
        Keyword::Colocation | Keyword::Order | Keyword::Ticket => words.len(),
        _ => 0,
    };
    let mut found = Vec::new();
    for word in &words[..end] {
        let rest = word.trim_start_matches(['(', '[']);
        let inner = rest.trim_end_matches([')', ']']);
        found.extend(word[..word.len() - rest.len()].chars().map(String::from));
        found.extend((!inner.is_empty() || word.is_empty()).then(|| inner.to_owned()));
        found.extend(rest[inner.len()..].chars().map(String::from));
    }
    [&found, &words[end..]].concat()
}

/// Reads `( … )` or `[ … ]`.
fn bracket(cursor: &mut Cursor<'_>, qualifier: &str) -> Result<Vec<Element>, SyntaxError> {
    let one_is_enough = cursor.take() == Some("[");
    let closing = if one_is_enough { "]" } else { ")" };
    let mut members: Vec<Member> = Vec::new();
    let mut options = SetOptions { unordered: true, one_is_enough };
    loop {
        let Some(word) = cursor.peek() else {
            return Err(cursor.fail("Unmatched opening bracket"));
        };
        match word {
            "(" | "[" => return Err(cursor.fail("Cannot nest resource sets")),
            ")" | "]" if word != closing => return Err(cursor.fail("Mismatched closing bracket")),
            ")" | "]" => break,
            _ if word.contains('=') => {
                if !options.take(cursor)? {
                    return Err(cursor.fail(format!("Unknown arguments: {word}")));
                }
            }
            _ => {
                members.push(member(word));
                cursor.take();
            }
        }
    }
    if members.is_empty() {
        return Err(cursor.fail("Empty resource set"));
    }
    cursor.take();
    Ok(build(members, options, qualifier))
}

/// `resource` or `resource:qualifier`. A role or action may be written in any case.
fn member(word: &str) -> Member {
    match word.split_once(':') {
        Some((resource, qualifier)) if !qualifier.is_empty() => {
            let mut known = ROLES.iter().chain(&ACTIONS).copied();
            let qualifier =
                known.find(|it| it.eq_ignore_ascii_case(qualifier)).unwrap_or(qualifier);
            Member { resource: resource.into(), qualifier: Some(qualifier.into()) }
        }
        _ => Member { resource: word.trim_end_matches(':').into(), qualifier: None },
    }
}

/// Builds one set for each run of consecutive members with the same role or action.
pub fn build(members: Vec<Member>, options: SetOptions, qualifier: &str) -> Vec<Element> {
    let runs = members.chunk_by(|a, b| a.qualifier == b.qualifier);
    let set = |run: &[Member]| {
        let mut set = Element::new("resource_set");
        if options.one_is_enough {
            set.set("require-all", "false");
        }
        if options.unordered {
            set.set("sequential", "false");
        }
        if let Some(value) = run.first().and_then(|member| member.qualifier.as_deref()) {
            set.set(qualifier, value);
        }
        for member in run {
            set.push(Element::new("resource_ref").with("id", member.resource.as_str()));
        }
        set
    };
    runs.map(set).collect()
}
