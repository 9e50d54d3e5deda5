//! Formats an alert's message: as a headline, as plain text, and as JSON for webhooks.

use base::text::escape_line;
use events::At;
use serde_json::{Value, json};
use status::alerts::ledger::{ProblemChanges, Reported};
use status::incident::{FailureKind, Incident};
use status::problems::{self, Problem};

pub struct Message {
    pub cluster: String,
    /// The sending node.
    pub node: String,
    /// Whether its partition has quorum.
    pub quorate: bool,
    pub at: At,
    /// A URL to append to the text.
    pub link: Option<String>,
    pub content: Content,
}

pub enum Content {
    Test,
    ProblemChanges(ProblemChanges),
    /// Repeats the open problems to Alertmanager.
    StillOpen(Vec<OpenProblem>),
}

pub struct OpenProblem {
    pub id: String,
    pub reported: Reported,
    /// `None` while another problem hides it.
    pub current: Option<Problem>,
}

impl Message {
    /// One line that begins with the cluster's name.
    pub fn headline(&self) -> String {
        let text = match &self.content {
            Content::Test => "This is a test of an alert.".to_owned(),
            Content::StillOpen(_) => "The open problems are repeated.".to_owned(),
            Content::ProblemChanges(changes) if changes.held > 0 => {
                format!("{} {}", held_text(changes), problems::headline(&changes.begun))
            }
            Content::ProblemChanges(ProblemChanges { begun, over, incidents, .. }) => {
                let is_about_node =
                    |it: &&Incident| it.failures.iter().all(|it| it.kind != FailureKind::Action);
                let incident = incidents.iter().rfind(is_about_node).or(incidents.last());
                let worst = begun.first().filter(|it| it.level == problems::Level::Act);
                match (incident, &begun[..], &over[..]) {
                    (Some(it), ..) if worst.is_none() => it.summary.clone(),
                    (Some(it), ..) if is_about_node(&it) => {
                        format!("{} {}", it.summary, problems::headline(begun))
                    }
                    (_, [], [(_, one)]) => self.resolved_text(one),
                    (_, [], several) => format!("{} problems are resolved.", several.len()),
                    (_, begun, _) => problems::headline(begun),
                }
            }
        };
        escape_line(&format!("{}: {text}", self.cluster)).into_owned()
    }

    fn lasted_s(&self, old: &Reported) -> i64 {
        (self.at.0 / 1000).saturating_sub(old.since).clamp(0, i64::MAX / 1000)
    }

    fn resolved_text(&self, old: &Reported) -> String {
        let lasted = status::text::format_duration(self.lasted_s(old).max(1) * 1000);
        format!("Resolved after {lasted}: {}", old.text)
    }

    /// The whole message as plain text.
    pub fn text(&self) -> String {
        let mut parts = vec![self.headline()];
        if let Content::ProblemChanges(changes) = &self.content {
            if !changes.begun.is_empty() {
                parts.push(problems::text(&changes.begun).trim_end().to_owned());
            }
            for incident in &changes.incidents {
                let lines = incident.report(None, self.at.0);
                parts.push(Vec::from_iter(lines.iter().map(|line| escape_line(line))).join("\n"));
            }
            let is_headline =
                changes.begun.is_empty() && changes.incidents.is_empty() && changes.held == 0;
            if !is_headline || changes.over.len() > 1 {
                let lines = changes.over.iter().map(|(_, old)| self.resolved_text(old));
                parts.extend(lines.map(|line| escape_line(&line).into_owned()));
            }
            if changes.is_last {
                parts.push("This alert has reached its hourly limit. It holds further messages back, unless you need to act or a node is lost.".into());
            }
        }
        parts.push(match self.quorate {
            true => format!("Sent by {}.", self.node),
            false => {
                format!("Sent by {}, which has no quorum and sees only its partition.", self.node)
            }
        });
        parts.extend(self.link.clone());
        parts.join("\n\n")
    }

    /// Equal for two messages about the same changes, so that a receiver can drop one of them.
    pub fn id(&self) -> String {
        let identity = match &self.content {
            Content::ProblemChanges(changes) if changes.held == 0 => {
                let begun = changes.begun.iter().map(|p| json!([p.id, p.level.word(), p.since]));
                let over = changes.over.iter().map(|(id, old)| json!([id, old.since]));
                let incidents = changes.incidents.iter().map(|it| json!(it.id));
                json!([self.cluster, begun.chain(over).chain(incidents).collect::<Value>()])
            }
            _ => json!([self.cluster, self.node, self.at]),
        };
        let digest = ring::digest::digest(&ring::digest::SHA256, identity.to_string().as_bytes());
        hex::encode(&digest.as_ref()[..16])
    }

    /// The body for a webhook. `events` has one object per change. The fields of the first one are
    /// repeated at the top level, except that `text` there is the whole message.
    pub fn json(&self) -> Value {
        let events: Vec<Value> = match &self.content {
            Content::StillOpen(_) => Vec::new(),
            Content::Test => vec![json!({ "kind": "test", "text": self.headline() })],
            Content::ProblemChanges(changes) => {
                let held = (changes.held > 0).then(
                    || json!({ "kind": "held_back", "count": changes.held, "text": held_text(changes) }),
                );
                let over = changes.over.iter().map(|(id, old)| {
                    json!({
                        "kind": "problem_over",
                        "problem": id,
                        "subject": old.subject,
                        "lasted_s": self.lasted_s(old),
                        "text": self.resolved_text(old),
                    })
                });
                let incidents = changes
                    .incidents
                    .iter()
                    .map(|it| json!({ "kind": "incident", "text": it.summary, "incident": it }));
                let begun = changes.begun.iter().map(begun_json);
                held.into_iter().chain(begun).chain(over).chain(incidents).collect()
            }
        };
        let mut body = events.first().cloned().unwrap_or_default();
        body["id"] = json!(self.id());
        body["at"] = json!(self.at);
        body["cluster"] = json!(self.cluster);
        body["node"] = json!(self.node);
        body["quorate"] = json!(self.quorate);
        body["text"] = json!(for_chat(&self.text()));
        body["events"] = json!(events);
        body
    }
}

/// Chat services treat `<…>`, `@NAME` and `[…](…)` as mentions or links. An agent's exit reason must
/// create neither, so similar characters replace them.
pub fn for_chat(text: &str) -> String {
    text.replace('<', "‹")
        .replace("-> ", "→ ")
        .replace('>', "›")
        .replace('@', "＠")
        .replace("](", "] (")
}

fn held_text(changes: &ProblemChanges) -> String {
    match changes.held {
        1 => "1 message was held back because of the hourly limit.".into(),
        count => format!("{count} messages were held back because of the hourly limit."),
    }
}

fn begun_json(problem: &Problem) -> Value {
    json!({
        "kind": "problem",
        "problem": problem.id,
        "problem_kind": problem.kind.word(),
        "level": problem.level.word(),
        "subject": problem.subject.to_string(),
        "since": problem.since.map(|since| At(since.saturating_mul(1000))),
        "text": problem.text,
        "says": problem.reason,
        "help": problem.help,
        "command": problem.command,
        "away": problem.unavailable,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mocks::message;

    #[test]
    fn the_id_depends_on_the_problem_and_not_on_the_sender() {
        let other = Message { node: "n2".into(), at: At(5), ..message() };
        assert_eq!(message().id(), other.id());
        let Content::ProblemChanges(mut changes) = message().content else { panic!() };
        changes.begun[0].since = Some(7);
        assert_ne!(
            message().id(),
            Message { content: Content::ProblemChanges(changes), ..message() }.id()
        );
    }

    #[test]
    fn a_partition_without_quorum_is_named() {
        let text = Message { quorate: false, ..message() }.text();
        assert!(text.starts_with("shop: web has a problem.\n\nact "), "{text}");
        assert!(text.ends_with("Sent by n1, which has no quorum and sees only its partition."));
    }

    #[test]
    fn an_incident_is_the_headline_unless_an_administrator_must_act() {
        let incident = Incident { summary: "n2 was lost.".into(), ..Incident::default() };
        let Content::ProblemChanges(with_problem) = message().content else { panic!() };
        for (changes, headline) in [
            (ProblemChanges::default(), "shop: n2 was lost."),
            (with_problem, "shop: n2 was lost. web has a problem."),
        ] {
            let changes = ProblemChanges { incidents: vec![incident.clone()], ..changes };
            assert_eq!(
                Message { content: Content::ProblemChanges(changes), ..message() }.headline(),
                headline
            );
        }
        assert_eq!(for_chat("@channel [a](b) <c>"), "＠channel [a] (b) ‹c›");
    }
}
