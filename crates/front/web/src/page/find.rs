//! The results of a search, and the page for an error.

use maud::{Markup, html};

use super::layout::{Tab, View};
use super::widgets::{Context, Weight, count, error_box, link_button};
use super::{board, changes, headline, url};
use crate::error::{Error, near};
use crate::model::{Change, Resource};

const PAGE_SIZE: usize = 100;

#[derive(Clone, Debug, PartialEq)]
pub struct Search {
    pub pattern: String,
    /// Lists only the problems and the resources that have one.
    pub only_problems: bool,
    /// The number of resources to skip.
    pub skip: usize,
}

/// A pattern with `*` must match the whole text. Any other pattern may match a part. `pattern` must
/// be in lower case.
fn matches(pattern: &str, text: &str) -> bool {
    let text = text.to_lowercase();
    let Some((first, rest)) = pattern.split_once('*') else { return text.contains(pattern) };
    let (middle, last) = rest.rsplit_once('*').unwrap_or(("", rest));
    let inner = text.strip_prefix(first).and_then(|text| text.strip_suffix(last));
    let after = |text: &'_ str, part: &str| text.find(part).map(|at| at + part.len());
    inner.is_some_and(|inner| {
        middle.split('*').try_fold(0, |at, part| Some(at + after(&inner[at..], part)?)).is_some()
    })
}

pub fn view(context: Context<'_>, search: &Search, changes: &[Change]) -> View {
    let title = match search.only_problems {
        true => "Problems".to_owned(),
        false => format!("Find {}", search.pattern),
    };
    View::new(context, Tab::Now, &title, |fragments| {
        fragments.add("results", results(context, search, changes))
    })
}

fn results(context: Context<'_>, search: &Search, changes: &[Change]) -> Markup {
    let model = context.model;
    let pattern = search.pattern.trim().to_lowercase();
    let is_match = |text: &str| !search.only_problems && matches(&pattern, text);
    let is_wanted = |it: &&Resource| match search.only_problems {
        true => !board::is_healthy(it),
        false => {
            is_match(&it.id)
                || it
                    .agent
                    .iter()
                    .chain(&it.description)
                    .chain(it.parameters.values())
                    .any(|it| is_match(it))
        }
    };
    let resources: Vec<&Resource> = model.resources.iter().filter(is_wanted).collect();
    let nodes: Vec<&str> = model.node_names().filter(|name| is_match(name)).collect();
    let is_changed =
        |it: &&Change| it.number.to_string() == pattern || it.objects.iter().any(|id| is_match(id));
    let changes: Vec<&Change> = changes.iter().filter(is_changed).take(10).collect();
    if !search.only_problems && resources.is_empty() && nodes.is_empty() && changes.is_empty() {
        return no_results(context, &search.pattern);
    }
    let shown: Vec<&Resource> =
        resources.iter().copied().skip(search.skip).take(PAGE_SIZE).collect();
    let end = search.skip.saturating_add(shown.len());
    let next = url::with(
        "/find",
        &[
            ("q", Some(&search.pattern)),
            ("problems", search.only_problems.then_some("1")),
            ("skip", Some(&end.to_string())),
        ],
    );
    html! {
        div.head { h1 { @if search.only_problems { "Problems" } @else { "Results for “" (search.pattern) "”" } } }
        @if search.only_problems { (headline::list(context, &Vec::from_iter(model.problems_and_hints().cloned()))) }
        div.columns.one {
            @if !shown.is_empty() {
                section.sheet {
                    h2 {
                        @if shown.len() < resources.len() { (search.skip + 1) " to " (end) " of " }
                        (count(resources.len(), "resource"))
                    }
                    (board::of(context, &shown))
                    @if end < resources.len() { div.buttons { (link_button(&next, "Next resources", Weight::Normal)) } }
                }
            }
            @if !nodes.is_empty() {
                section.sheet { h2 { (count(nodes.len(), "node")) } (links(nodes.iter().map(|it| (url::node(it), *it)))) }
            }
            @if !changes.is_empty() { section.sheet { h2 { "Changes" } (changes::table(context, &changes)) } }
        }
    }
}

fn no_results(context: Context<'_>, pattern: &str) -> Markup {
    let resources = near(pattern, context.model.resource_ids());
    let nodes = near(pattern, context.model.node_names());
    let similar = resources.iter().map(|id| (url::resource(id), id.as_str()));
    let similar = similar.chain(nodes.iter().map(|name| (url::node(name), name.as_str())));
    html! {
        div.head { h1 { "Nothing matches “" (pattern) "”." } }
        @if !resources.is_empty() || !nodes.is_empty() {
            div.columns { section.sheet { h2 { "Similar names" } (links(similar)) } }
        }
    }
}

fn links<'a>(links: impl Iterator<Item = (String, &'a str)>) -> Markup {
    html! { ul.names { @for (href, name) in links { li { a.row href=(href) { (name) } } } } }
}

/// The content of a page that cannot be shown.
pub fn failure(error: &Error) -> Markup {
    html! {
        div.head {
            h1 { "This request failed." }
            (error_box(error))
            div.buttons { (link_button("/", "Go to the overview", Weight::Normal)) }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::matches;

    #[test]
    fn patterns() {
        for pattern in ["", "*", "04", "vm-*", "*17", "v*-*4*7"] {
            assert!(matches(pattern, "VM-0417"), "{pattern}");
        }
        for pattern in ["x", "m-*", "*41", "vm-04*417", "v*4*0*7"] {
            assert!(!matches(pattern, "VM-0417"), "{pattern}");
        }
    }
}
