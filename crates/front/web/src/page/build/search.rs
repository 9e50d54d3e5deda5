//! The search for an agent, by its name and its descriptions.

use maud::html;

use super::{Form, Input};
use crate::page::layout::View;
use crate::page::widgets::count;
use crate::services::agents::Installed;

const AGENTS_MAX: usize = 100;

/// The agents that are listed first, with search words that their summaries may lack.
const USUAL: [(&str, &str); 19] = [
    ("ocf:quorate:IPaddr", "floating virtual ip address vip"),
    ("ocf:heartbeat:IPaddr2", "floating virtual ip address vip"),
    ("ocf:heartbeat:Filesystem", "file system mount disk"),
    ("ocf:quorate:HealthCheck", "url"),
    ("ocf:quorate:Script", "program"),
    ("ocf:heartbeat:pgsqlms", "postgresql database"),
    ("ocf:heartbeat:pgsql", "postgresql database"),
    ("ocf:heartbeat:mysql", "mariadb database"),
    ("ocf:heartbeat:redis", "database"),
    ("ocf:heartbeat:nginx", "http web server"),
    ("ocf:heartbeat:apache", "httpd web server"),
    ("ocf:heartbeat:LVM-activate", "volume disk"),
    ("ocf:linbit:drbd", "replicated disk"),
    ("ocf:heartbeat:nfsserver", "file share"),
    ("ocf:heartbeat:VirtualDomain", "virtual machine vm kvm"),
    ("ocf:pacemaker:ping", "network gateway"),
    ("stonith:fence_ipmilan", "bmc power"),
    ("stonith:fence_redfish", "bmc power"),
    ("stonith:fence_sbd", "disk watchdog"),
];

/// Why an agent is listed, the best reason first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    /// With its position in [`USUAL`].
    Usual(usize),
    Name,
    Summary,
    Description,
}

/// `None` unless the agent's texts have all `words`, which are in lower case.
fn rank(agent: &Installed, words: &str) -> Option<Rank> {
    let have_all = |texts: &[&str]| {
        let text = texts.join(" ").to_lowercase();
        words.split_whitespace().all(|word| text.contains(word))
    };
    let Installed { name, summary, description } = agent;
    let usual = USUAL.iter().position(|it| it.0 == name && have_all(&[name, summary, it.1]));
    match usual {
        Some(position) => Some(Rank::Usual(position)),
        None if have_all(&[name]) => Some(Rank::Name),
        None if have_all(&[name, summary]) => Some(Rank::Summary),
        None => have_all(&[name, summary, description]).then_some(Rank::Description),
    }
}

fn find<'a>(installed: &'a [Installed], pattern: &str) -> Vec<&'a Installed> {
    let words = pattern.to_lowercase();
    let mut found = Vec::from_iter(installed.iter().filter_map(|it| Some((rank(it, &words)?, it))));
    found.sort_by_key(|(rank, agent)| (*rank, agent.summary.is_empty()));
    found.into_iter().map(|(_, agent)| agent).collect()
}

pub fn view(input: &Input<'_>, installed: &[Installed]) -> View {
    let pattern = input.fields.get("q").unwrap_or_default();
    let found = find(installed, pattern);
    let content = html! {
        p { "For a systemd unit with an address, " a href=(Form::Service.url(&[])) { "add a service" } " instead." }
        form method="get" action="/edit" {
            input type="hidden" name="form" value=(Form::Agents.word());
            div.fields {
                label {
                    span { "Agent" }
                    small.soft { "Words of its name or description, such as address, postgres, or stonith: for fence devices" }
                    input.mono type="search" name="q" value=(pattern) autocapitalize="off" spellcheck="false";
                }
            }
            div.buttons.commit { button.first { "Search the agents" } }
        }
        h2 { (count(found.len(), "agent")) " on " (input.context.model.status.seen_from) }
        @if found.is_empty() {
            p { "Install the package that has the agent, such as resource-agents or fence-agents, on all nodes." }
        } @else {
            table.rows { tbody {
                @for Installed { name, summary, .. } in found.iter().take(AGENTS_MAX) {
                    tr { td { a.row href=(Form::Add.url(&[("agent", name)])) { (name) } p.soft { (format!("{summary:.200}")) } } }
                }
            } }
        }
        @if found.len() > AGENTS_MAX { p { "and " (found.len() - AGENTS_MAX) " more" } }
    };
    input.page("Add a resource", &content)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn usual_agents_come_first_and_long_descriptions_last() {
        let installed = [
            ("ocf:x:long", "", "Moves a Floating address"),
            ("ocf:x:short", "Floating address", ""),
            ("ocf:x:floating-ip", "", ""),
            ("ocf:heartbeat:pgsql", "", ""),
            ("ocf:heartbeat:IPaddr2", "Virtual addresses", ""),
        ]
        .map(|it| Installed {
            name: it.0.into(),
            summary: it.1.into(),
            description: it.2.into(),
        });
        let kinds = |pattern| {
            Vec::from_iter(
                find(&installed, pattern).iter().filter_map(|it| it.name.rsplit(':').next()),
            )
        };
        assert_eq!(kinds("floating"), ["IPaddr2", "floating-ip", "short", "long"]);
        assert_eq!(kinds("ADDRESS x:"), ["short", "long"]);
        assert_eq!(kinds("postgres"), ["pgsql"]);
        assert_eq!(kinds("")[..3], ["IPaddr2", "pgsql", "short"]);
    }
}
