//! The requests that chat and paging services expect, with their limits.

use events::At;
use http_client::Address;
use serde_json::{Value, json};
use status::alerts::ledger::{ProblemChanges, Reported, UNFINISHED};
use status::problems::{Level, Problem};

use crate::message::{Content, Message, OpenProblem, for_chat};

/// Alertmanager resolves a problem that is not repeated within this time. It exceeds the retries of
/// a message, and a reboot of all nodes.
const PROBLEM_LIFETIME_MS: i64 = 900_000;
const INCIDENT_LIFETIME_MS: i64 = 3_600_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    Quorate,
    Slack,
    Teams,
    Discord,
    GoogleChat,
    Telegram,
    PagerDuty,
    Alertmanager,
    Ntfy,
}

/// Each format with its name, and the domains of its service.
const FORMATS: [(Format, &str, &[&str]); 9] = [
    (Format::Quorate, "quorate", &[]),
    (Format::Slack, "slack", &["slack.com"]),
    (Format::Teams, "teams", &["logic.azure.com", "powerplatform.com", "webhook.office.com"]),
    (Format::Discord, "discord", &["discord.com", "discordapp.com"]),
    (Format::GoogleChat, "google-chat", &["chat.googleapis.com"]),
    (Format::Telegram, "telegram", &["api.telegram.org"]),
    (Format::PagerDuty, "pagerduty", &["pagerduty.com"]),
    (Format::Alertmanager, "alertmanager", &[]),
    (Format::Ntfy, "ntfy", &["ntfy.sh"]),
];

pub struct Post {
    pub headers: Vec<(&'static str, String)>,
    pub body: String,
}

/// One alert of a paging service, which has a state for each.
struct Page {
    /// The same when it begins and when it ends.
    id: String,
    level: Level,
    text: String,
    since: At,
    state: State,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    /// A problem, which is repeated until a later message ends it.
    Open,
    /// An incident that a later message ends.
    Unfinished,
    /// No later message ends it: a test, or an incident that is over.
    Notice,
    Ended,
}

impl Format {
    pub fn word(self) -> &'static str {
        FORMATS.iter().find(|(format, ..)| *format == self).map_or("", |(_, word, _)| word)
    }

    pub fn parse(text: &str) -> Result<Format, String> {
        let plain = |word: &str| word.to_ascii_lowercase().replace(['-', '_', ' '], "");
        let found = FORMATS.iter().find(|(_, word, _)| plain(word) == plain(text));
        found.map(|(format, ..)| *format).ok_or_else(|| {
            format!(
                "invalid format {text:?}: expected {}",
                FORMATS.map(|(_, word, _)| word).join(", ")
            )
        })
    }

    /// The format of the service at an address.
    pub fn of(address: &Address) -> Format {
        let (host, path) = (format!(".{}", address.host()), address.path.trim_end_matches('/'));
        let is_there = |domain: &&str| host.ends_with(&format!(".{domain}"));
        match FORMATS.iter().find(|(.., domains)| domains.iter().any(is_there)) {
            // Discord accepts Slack's format at such an address.
            Some((Format::Discord, ..)) if path.ends_with("/slack") => Format::Slack,
            Some((format, ..)) => *format,
            None if path.ends_with("/api/v2/alerts") => Format::Alertmanager,
            None if host.starts_with(".ntfy.") => Format::Ntfy,
            None => Format::Quorate,
        }
    }

    /// The requests that deliver a message. `key` is PagerDuty's routing key.
    pub fn posts(self, message: &Message, key: &str) -> Vec<Post> {
        let text = |limit| cut(&for_chat(&message.text()), limit);
        let bodies = match self {
            Format::Quorate => vec![message.json()],
            Format::Slack | Format::GoogleChat | Format::Telegram => {
                vec![json!({ "text": text(4000) })]
            }
            Format::Discord => {
                vec![json!({ "content": text(2000), "allowed_mentions": { "parse": [] } })]
            }
            Format::Teams => vec![adaptive_card(&text(8000))],
            Format::PagerDuty => {
                pages(message).iter().flat_map(|it| pager_duty(message, it, key)).collect()
            }
            Format::Alertmanager => {
                vec![pages(message).iter().flat_map(|it| alertmanager(message, it)).collect()]
            }
            Format::Ntfy => {
                let is_urgent = pages(message)
                    .iter()
                    .any(|it| it.level == Level::Act && it.state == State::Open);
                let priority = ("Priority", if is_urgent { "urgent" } else { "default" }.into());
                let headers = vec![("Content-Type", "text/plain; charset=utf-8".into()), priority];
                return vec![Post { headers, body: cut(&message.text(), 4000) }];
            }
        };
        let headers = vec![("Content-Type", "application/json".to_owned())];
        bodies
            .iter()
            .map(|body| Post { headers: headers.clone(), body: body.to_string() })
            .collect()
    }
}

/// At most `limit` bytes, which is never more than `limit` characters.
fn cut(text: &str, limit: usize) -> String {
    const END: &str = "… (see quorate status)";
    if text.len() <= limit {
        return text.to_owned();
    }
    format!("{}{END}", &text[..text.floor_char_boundary(limit - END.len())])
}

fn adaptive_card(text: &str) -> Value {
    // A text block shows no single line breaks.
    let lines = text.lines().map(str::trim).filter(|line| !line.is_empty()).enumerate();
    let blocks = lines.map(|(at, line)| {
        let weight = if at == 0 { "Bolder" } else { "Default" };
        json!({ "type": "TextBlock", "text": line, "wrap": true, "weight": weight, "spacing": "Small" })
    });
    let card =
        json!({ "type": "AdaptiveCard", "version": "1.4", "body": Value::from_iter(blocks) });
    let attachment =
        json!({ "contentType": "application/vnd.microsoft.card.adaptive", "content": card });
    json!({ "type": "message", "attachments": [attachment] })
}

fn description(problem: &Problem) -> String {
    status::problems::text(std::slice::from_ref(problem)).get(6..).unwrap_or_default().to_owned()
}

fn pages(message: &Message) -> Vec<Page> {
    // Alertmanager rejects a start after the end, and another node's clock may be ahead.
    let start = |seconds: i64| At(seconds.max(0).saturating_mul(1000)).min(message.at);
    let notice =
        |id, text| Page { id, level: Level::Watch, text, since: message.at, state: State::Notice };
    let known = |id: &str, old: &Reported, state| Page {
        id: id.strip_prefix(UNFINISHED).unwrap_or(id).to_owned(),
        level: old.level(),
        text: old.text.clone(),
        since: start(old.since),
        state,
    };
    let repeated = |it: &OpenProblem| {
        let page = known(&it.id, &it.reported, State::Open);
        Page { text: it.current.as_ref().map_or(page.text, description), ..page }
    };
    let ProblemChanges { begun, over, incidents, .. } = match &message.content {
        Content::Test => return vec![notice(format!("test:{}", message.id()), message.headline())],
        Content::StillOpen(open) => return open.iter().map(repeated).collect(),
        Content::ProblemChanges(changes) => changes,
    };
    let begun = begun.iter().map(|it| Page {
        id: it.id.clone(),
        level: it.level,
        text: description(it),
        since: it.since.map_or(message.at, start),
        state: State::Open,
    });
    let over = over.iter().map(|(id, old)| known(id, old, State::Ended));
    let incidents = incidents.iter().map(|it| Page {
        since: start(it.since.s()),
        state: if it.finished { State::Notice } else { State::Unfinished },
        ..notice(format!("incident:{}", it.id), it.summary.clone())
    });
    let mut pages: Vec<Page> = begun.chain(incidents).chain(over).collect();
    if pages.is_empty() {
        pages.push(notice(format!("held_back:{}", message.id()), message.headline()));
    }
    pages
}

impl Page {
    fn summary(&self, message: &Message) -> String {
        cut(&format!("{}: {}", message.cluster, self.text.lines().next().unwrap_or_default()), 1024)
    }
}

fn severity(level: Level) -> &'static str {
    if level == Level::Act { "critical" } else { "warning" }
}

fn pager_duty(message: &Message, page: &Page, key: &str) -> Vec<Value> {
    let dedup_key = cut(&format!("quorate/{}/{}", message.cluster, page.id), 255);
    let resolve = json!({ "routing_key": key, "event_action": "resolve", "dedup_key": dedup_key });
    let payload = json!({
        "summary": page.summary(message),
        "source": message.node,
        "severity": severity(page.level),
        "group": message.cluster,
        "custom_details": { "text": page.text },
    });
    let links = Value::from_iter(message.link.iter().map(|href| json!({ "href": href })));
    let trigger = json!({ "routing_key": key, "event_action": "trigger", "dedup_key": dedup_key, "payload": payload, "links": links });
    match page.state {
        State::Open | State::Unfinished => vec![trigger],
        State::Notice => vec![trigger, resolve],
        State::Ended => vec![resolve],
    }
}

fn alertmanager(message: &Message, page: &Page) -> Vec<Value> {
    let (name, subject) = page.id.split_once(':').unwrap_or_default();
    // The labels identify an alert, and a problem may have been sent with both severities.
    let (levels, lifetime_ms) = match page.state {
        State::Open => (vec![page.level], PROBLEM_LIFETIME_MS),
        State::Unfinished | State::Notice => (vec![page.level], INCIDENT_LIFETIME_MS),
        State::Ended => (vec![Level::Act, Level::Watch], 0),
    };
    let alert = |level| {
        let labels = json!({ "alertname": name, "subject": subject, "cluster": message.cluster, "severity": severity(level) });
        json!({
            "labels": labels,
            "annotations": { "summary": page.summary(message), "description": page.text },
            "startsAt": page.since,
            "endsAt": At(message.at.0 + lifetime_ms),
        })
    };
    levels.into_iter().map(alert).collect()
}

#[cfg(test)]
mod tests {
    use status::problems::Kind;

    use super::*;
    use crate::mocks::{message, problem};

    #[test]
    fn the_address_selects_the_format() {
        for (url, format) in [
            ("https://hooks.slack.com/services/T", "slack"),
            ("https://prod-1.westeurope.logic.azure.com:443/workflows/x", "teams"),
            ("https://Discord.com/api/webhooks/1/x", "discord"),
            ("https://chat.googleapis.com/v1/spaces/x", "google-chat"),
            ("https://api.telegram.org/bot1/sendMessage?chat_id=2", "telegram"),
            ("https://events.eu.pagerduty.com/v2/enqueue", "pagerduty"),
            ("http://monitor:9093/api/v2/alerts", "alertmanager"),
            ("https://ntfy.example.com/ops", "ntfy"),
            ("https://notslack.com/", "quorate"),
        ] {
            assert_eq!(
                Ok(Format::of(&Address::parse(url).unwrap())),
                Format::parse(format),
                "{url}"
            );
        }
    }

    #[test]
    fn alertmanager_gets_the_start_and_a_short_lifetime() {
        let alert = alertmanager(&message(), &pages(&message())[0]).remove(0);
        assert_eq!([&alert["startsAt"], &alert["endsAt"]], [&json!(At(1000)), &json!(At(964_000))]);
    }

    #[test]
    fn pager_duty_gets_the_end_of_a_test_and_of_an_incident_that_is_over() {
        let incident = |finished| {
            let incidents = vec![status::incident::Incident { finished, ..Default::default() }];
            Content::ProblemChanges(ProblemChanges { incidents, ..ProblemChanges::default() })
        };
        for (content, count) in [(Content::Test, 2), (incident(true), 2), (incident(false), 1)] {
            let message = Message { content, ..message() };
            let events = pager_duty(&message, &pages(&message)[0], "k");
            let actions = Vec::from_iter(events.iter().map(|it| it["event_action"].clone()));
            assert_eq!(actions, ["trigger", "resolve"][..count]);
        }
    }

    #[test]
    fn fifty_problems_fit_each_service() {
        let begun = (0..50).map(|n| problem(Level::Act, Kind::ResourceStopped, &format!("vm-{n}")));
        let changes = ProblemChanges { begun: begun.collect(), ..ProblemChanges::default() };
        let message = Message { content: Content::ProblemChanges(changes), ..message() };
        let body = |format: Format| {
            serde_json::from_str::<Value>(&format.posts(&message, "k")[0].body).unwrap()
        };
        let length = |value: &Value| value.as_str().unwrap().encode_utf16().count();
        assert!(length(&body(Format::Discord)["content"]) <= 2000);
        assert!(length(&body(Format::Telegram)["text"]) <= 4096);
        assert_eq!(body(Format::GoogleChat).as_object().unwrap().len(), 1);
        assert_eq!(body(Format::Teams)["attachments"][0]["content"]["type"], "AdaptiveCard");
        assert_eq!(body(Format::Alertmanager)[49]["labels"]["subject"], "vm-49");
        let page = body(Format::PagerDuty);
        assert_eq!((&page["routing_key"], &page["event_action"]), (&json!("k"), &json!("trigger")));
        assert_eq!(page["payload"]["summary"], "shop: vm-0 has a problem.");
        let plain = Format::Ntfy.posts(&message, "").remove(0).body;
        assert!(plain.starts_with("shop: vm-0") && plain.len() <= 4096);
    }
}
