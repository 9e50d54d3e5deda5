//! The frame around each view, and the fragments that the event stream replaces.

use maud::{DOCTYPE, Markup, PreEscaped, html};
use status::problems::Kind;

use super::widgets::{Context, Icon, Weight, link_button};
use super::{assets, url};
use crate::model::{Level, NodeKind, Problem};

/// An HTML element with an id. The event stream sends it again when it changes.
#[derive(Clone, Debug, PartialEq)]
pub struct Fragment {
    pub id: &'static str,
    pub html: String,
}

/// Collects the fragments of a view while it is rendered.
#[derive(Default)]
pub struct Fragments(Vec<Fragment>);

impl Fragments {
    /// Wraps `content` in a fragment. A view must add the same ids in every state.
    pub fn add(&mut self, id: &'static str, content: Markup) -> Markup {
        self.add_element(id, html! { div id=(id) { (content) } })
    }

    fn add_element(&mut self, id: &'static str, element: Markup) -> Markup {
        // A carriage return is escaped, because it would end a line of a server-sent event.
        self.0.push(Fragment { id, html: element.0.replace('\r', "&#13;") });
        element
    }
}

#[derive(Clone, Copy, PartialEq)]
pub enum Tab {
    Now,
    Timeline,
    Changes,
}

/// A rendered view, without the parts that differ between users.
pub struct View {
    pub fragments: Vec<Fragment>,
    tab: Tab,
    title: String,
    cluster: String,
    /// The node that serves the page.
    seen_from: String,
    other_nodes: Vec<String>,
    /// The "live" or "not live" mark in the top bar.
    indicator: Markup,
    /// A hidden element that passes the title and the headline to the script.
    summary: Markup,
    main: Markup,
}

impl View {
    /// `content` renders the main part and adds its fragments.
    pub fn new(
        context: Context<'_>,
        tab: Tab,
        title: &str,
        content: impl FnOnce(&mut Fragments) -> Markup,
    ) -> View {
        let status = &context.model.status;
        let cluster = status.cluster.clone().unwrap_or_else(|| "Cluster".into());
        let sign = if context.model.problems.iter().any(is_outage) { "✕ " } else { "" };
        let title = format!("{sign}{title} – {cluster}");
        let mut fragments = Fragments::default();
        let main = content(&mut fragments);
        let indicator = html! {
            @if status.live {
                span #live { (Icon::Run) span { span.script-only { "live" } span.long { " from " (status.seen_from) } } }
            } @else { span #live .bad { (Icon::Failed) "not live" } }
        };
        let summary =
            html! { div #summary hidden data-title=(title) data-headline=(status.headline) {} };
        View {
            indicator: fragments.add_element("live", indicator),
            summary: fragments.add_element("summary", summary),
            fragments: fragments.0,
            seen_from: status.seen_from.clone(),
            other_nodes: other_nodes(context).map(str::to_owned).collect(),
            tab,
            title,
            cluster,
            main,
        }
    }

    /// Only the fragment of the top bar, for pages whose content does not change.
    pub fn frame(context: Context<'_>, tab: Tab) -> View {
        let mut view = View::new(context, tab, "", |_| html! {});
        view.fragments.retain(|fragment| fragment.id == "live");
        view
    }

    /// The whole document. `stream` is the address of the view's event stream.
    pub fn document(&self, user: &str, port: u16, stream: &str, now_ms: i64) -> Markup {
        let tabs = [
            (Tab::Now, "/", "Now"),
            (Tab::Timeline, "/timeline", "Timeline"),
            (Tab::Changes, "/changes", "Changes"),
        ];
        let offline = format!("{} does not respond.", self.seen_from);
        html! {
            (DOCTYPE)
            html lang="en" {
                (head(&self.title))
                body data-live=(stream) data-now=(now_ms) {
                    (PreEscaped(include_str!("assets/icons.svg")))
                    a.skip href="#page" { "Skip to the content" }
                    header.top {
                        a.cluster href="/" { strong { (self.cluster) } }
                        nav aria-label="Pages" {
                            @for (tab, href, name) in tabs {
                                a href=(href) aria-current=[(tab == self.tab).then_some("page")] { (name) }
                            }
                        }
                        form.find role="search" action="/find" {
                            label.unseen for="find" { "Find a resource, a node or a change" }
                            input #find name="q" type="search" placeholder="Find" autocomplete="off"
                                aria-keyshortcuts="/";
                            kbd.script-only aria-hidden="true" { "/" }
                        }
                        p.live {
                            (self.indicator)
                            span #offline-mark .bad hidden { (Icon::Failed) "not live" }
                        }
                        form.user method="post" action="/logout" {
                            span.name { (user) } button { "Log out" }
                        }
                    }
                    p #announcement .unseen role="status" {}
                    (self.summary)
                    main #page tabindex="-1" {
                        div #offline hidden data-headline=(offline)
                            data-title={ "✕ " (offline) " – " (self.cluster) } {
                            section.headline.warn {
                                h1 { (offline) }
                                p.lead {
                                    "The cluster may be healthy: check another node. \
                                     This page retries every 5 seconds."
                                }
                                div.buttons { (open_buttons(self.other_nodes.iter().map(String::as_str), port)) }
                            }
                            p.old { "The state below was last updated " span #offline-since {} " ago." }
                        }
                        (self.main)
                    }
                    (keys())
                }
            }
        }
    }
}

/// Whether a problem is shown as an outage, in red, rather than as a warning.
pub fn is_outage(problem: &Problem) -> bool {
    match problem.level {
        Level::Act => true,
        Level::Wait => !problem.away.is_empty() || problem.typed.0 == Kind::NodeLost,
        Level::Watch => false,
    }
}

/// Up to four other cluster nodes, online ones first. The user can open their pages instead.
pub fn other_nodes<'a>(context: Context<'a>) -> impl Iterator<Item = &'a str> {
    let model = context.model;
    let mut nodes: Vec<_> = model.nodes.iter().filter(|it| it.kind == NodeKind::Member).collect();
    nodes.retain(|node| node.name != model.status.seen_from);
    nodes.sort_by_key(|node| node.state);
    nodes.into_iter().take(4).map(|node| node.name.as_str())
}

pub fn open_buttons<'a>(nodes: impl Iterator<Item = &'a str>, port: u16) -> Markup {
    html! {
        @for node in nodes {
            @if let Some(href) = url::other_node(node, port) {
                (link_button(&href, &format!("Open {node}"), Weight::Normal))
            }
        }
    }
}

pub fn head(title: &str) -> Markup {
    html! {
        head {
            meta charset="utf-8";
            meta name="viewport" content="width=device-width, initial-scale=1";
            meta name="color-scheme" content="light dark";
            title { (title) }
            link rel="icon" href=(assets::ICON.url());
            link rel="stylesheet" href=(assets::STYLE.url());
            script src=(assets::SCRIPT.url()) defer {}
        }
    }
}

/// The dialog that lists the keyboard shortcuts.
fn keys() -> Markup {
    let keys: [(&[&str], &str); 8] = [
        (&["/"], "find"),
        (&["g", "n"], "go to Now"),
        (&["g", "t"], "go to Timeline"),
        (&["g", "c"], "go to Changes"),
        (&["j", "k"], "next and previous row"),
        (&["Enter"], "open the row"),
        (&["Esc"], "go back"),
        (&["?"], "show these keys"),
    ];
    html! {
        dialog #keys aria-labelledby="keys-title" {
            h2 #keys-title { "Keys" }
            dl.keys {
                @for (keys, meaning) in keys {
                    dt { @for key in keys { kbd { (key) } " " } }
                    dd { (meaning) }
                }
            }
            form method="dialog" { button { "Close" } }
        }
    }
}
