//! An alert, and its form in the CIB's `alerts` section.

use std::fmt;
use std::path::Path;

use events::At;
use status::alerts::ledger::Receiver;
use status::problems::Level;
use xml::Element;

use crate::formats::Format;
use crate::mail::Mail;
use crate::message::Message;
use crate::settings::{Settings, key};
use crate::undelivered::Undelivered;
use crate::webhook::Webhook;

pub const WEBHOOK_PROGRAM: &str = "quorate-alert-webhook";
pub const MAIL_PROGRAM: &str = "quorate-alert-mail";

/// The longest value of a setting, in bytes.
const VALUE_MAX: usize = 2000;

/// Identifies an alert. It is safe in file names, attribute names and XML ids.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Name(String);

impl Name {
    pub fn parse(text: &str) -> Result<Name, String> {
        let is_valid = text.len() <= 40
            && text.starts_with(|c: char| c.is_ascii_alphabetic())
            && text.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c));
        is_valid.then(|| Name(text.into())).ok_or_else(|| {
            format!(
                "invalid alert name {text:?}: expected a letter, then up to 39 letters, digits, \
                 `-` or `_`"
            )
        })
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Medium {
    Webhook,
    Mail,
}

impl Medium {
    pub const ALL: [Medium; 2] = [Medium::Webhook, Medium::Mail];

    pub fn word(self) -> &'static str {
        match self {
            Medium::Webhook => "webhook",
            Medium::Mail => "mail",
        }
    }

    pub fn program(self) -> &'static str {
        match self {
            Medium::Webhook => WEBHOOK_PROGRAM,
            Medium::Mail => MAIL_PROGRAM,
        }
    }
}

pub enum Target {
    Webhook(Webhook),
    Mail(Mail),
}

impl Target {
    pub fn receiver(&self) -> Receiver {
        match self {
            Target::Webhook(Webhook {
                format: Format::PagerDuty | Format::Alertmanager, ..
            }) => Receiver::Pager,
            _ => Receiver::Reader,
        }
    }

    /// Alertmanager loses its alerts when it restarts, and expects its clients to repeat them.
    pub fn needs_repeats(&self) -> bool {
        matches!(self, Target::Webhook(Webhook { format: Format::Alertmanager, .. }))
    }

    /// Makes one attempt. Returns the errors for single recipients, if others got the message. No
    /// error contains a secret.
    pub fn deliver(&self, message: &Message) -> Result<Vec<String>, Undelivered> {
        match self {
            Target::Webhook(webhook) => webhook.deliver(message).map(|()| Vec::new()),
            Target::Mail(mail) => mail.deliver(message),
        }
    }
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Target::Webhook(webhook) => webhook.fmt(f),
            Target::Mail(mail) => mail.fmt(f),
        }
    }
}

/// An alert whose settings were parsed and validated.
pub struct Alert {
    /// Only problems of these urgency levels are reported.
    pub levels: Vec<Level>,
    /// Incidents that last beyond this time are reported; `None` reports none.
    pub incidents_since: Option<At>,
    /// An address to append to each message, such as the URL of `quorate web`.
    pub link: Option<String>,
    pub target: Target,
}

/// An entry of the `alerts` section that runs one of Quorate's alert programs. Its settings are not
/// validated yet and may have been edited by hand.
pub struct Entry {
    pub id: String,
    pub medium: Medium,
    pub settings: Settings,
}

impl Entry {
    /// Our entries in a CIB. Alerts with other programs are left out.
    pub fn all(cib: &Element) -> Vec<Entry> {
        let section = cib.at(&["configuration", "alerts"]).into_iter();
        section.flat_map(|section| section.children_named("alert")).filter_map(Entry::of).collect()
    }

    fn of(element: &Element) -> Option<Entry> {
        let program = Path::new(element.get("path")?).file_name()?;
        let medium = Medium::ALL.into_iter().find(|medium| program == medium.program())?;
        let pairs = element.children_named("instance_attributes").flat_map(Element::children);
        let settings = pairs
            .filter_map(|pair| Some((pair.get("name")?.into(), pair.get("value")?.into())))
            .collect();
        Some(Entry { id: element.id()?.into(), medium, settings })
    }

    /// The element for the CIB. `folder` contains the programs.
    pub fn element(&self, folder: &Path) -> Element {
        let id = &self.id;
        let mut set = Element::new("instance_attributes").with("id", format!("{id}-settings"));
        for (name, value) in &self.settings {
            let pair = Element::new("nvpair").with("id", format!("{id}-settings-{name}"));
            set.push(pair.with("name", name).with("value", value));
        }
        let path = folder.join(self.medium.program());
        Element::new("alert").with("id", id).with("path", path.to_string_lossy()).with_child(set)
    }

    /// The alert's name. It is stored as a setting, because the executor passes the settings to the
    /// alert program, but not the id.
    pub fn name(&self) -> Result<Name, String> {
        Name::parse(self.settings.get(key::NAME).ok_or(
            "the alert's attribute `name` is missing; run `quorate alert remove`, then add the \
             alert again",
        )?)
    }

    pub fn parse(&self) -> Result<Alert, String> {
        self.name()?;
        for (name, value) in &self.settings {
            if value.len() > VALUE_MAX || value.contains(char::is_control) {
                return Err(format!(
                    "invalid `{name}`: expected one line of at most {VALUE_MAX} bytes"
                ));
            }
        }
        let level = |word: &str| {
            Level::parse(word)
                .ok_or_else(|| format!("invalid level {word:?}: expected act (most urgent), wait or watch (least urgent)"))
        };
        let levels = self.settings.get(key::LEVEL).map_or("act", String::as_str);
        Ok(Alert {
            levels: levels.split(',').map(level).collect::<Result<_, _>>()?,
            incidents_since: match self.settings.get(key::INCIDENTS).map(String::as_str) {
                Some("no") => None,
                _ => Some(
                    self.settings
                        .get(key::SINCE)
                        .and_then(|it| it.parse().ok())
                        .unwrap_or_default(),
                ),
            },
            link: self.settings.get(key::LINK).cloned(),
            target: match self.medium {
                Medium::Webhook => Target::Webhook(Webhook::parse(&self.settings)?),
                Medium::Mail => Target::Mail(Mail::parse(&self.settings)?),
            },
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mocks::settings;

    fn entry(medium: Medium, pairs: &[(&str, &str)]) -> Entry {
        Entry { id: "a".into(), medium, settings: settings(&[&[("name", "a")], pairs].concat()) }
    }

    #[test]
    fn an_entry_is_read_back_and_hides_its_address() {
        let url = "https://chat.example:8443/hook/T0P?key=s3cret";
        let written = entry(Medium::Webhook, &[(key::URL, url), (key::LEVEL, "act,wait")]);
        let foreign = Element::new("alert").with("id", "b").with("path", "/bin/alert_smtp.sh");
        let alerts = Element::new("alerts")
            .with_child(written.element(Path::new("/usr/bin")))
            .with_child(foreign);
        let cib = Element::new("cib").with_child(Element::new("configuration").with_child(alerts));
        let [read] = &Entry::all(&cib)[..] else { panic!("expected one entry") };
        assert_eq!(read.settings, written.settings);
        let alert = read.parse().unwrap();
        assert_eq!(alert.levels, [Level::Act, Level::Wait]);
        assert_eq!(alert.target.to_string(), "https://chat.example:8443/…");
    }

    #[test]
    fn invalid_settings_are_named() {
        let (url, to) = ((key::URL, "https://h/s3cret"), (key::TO, "ops@example.com"));
        let via = (key::VIA, "mail.example:25");
        for (medium, pairs, expected) in [
            (Medium::Webhook, vec![(key::URL, "ftp://h/s3cret")], "http:// or https://"),
            (Medium::Webhook, vec![url, (key::FORMAT, "irc")], "invalid format"),
            (Medium::Webhook, vec![url, (key::FORMAT, "pagerduty")], "routing key"),
            (Medium::Webhook, vec![url, (key::FORMAT, "telegram")], "chat_id"),
            (Medium::Webhook, vec![url, (key::PROXY, "socks://s3cret")], "invalid proxy"),
            (Medium::Webhook, vec![(key::URL, "https://h:99999/s3cret")], "port"),
            (Medium::Webhook, vec![(key::URL, "https:///s3cret")], "invalid webhook"),
            (Medium::Webhook, vec![url, (key::LEVEL, "act,")], "invalid level"),
            (Medium::Webhook, vec![url, (key::NAME, "../x")], "invalid alert name"),
            (Medium::Mail, vec![(key::TO, "ops")], "invalid mail address"),
            (Medium::Mail, vec![(key::TO, "a@example.com\r\nBcc: b@example.com")], "one line"),
            (Medium::Mail, vec![to, (key::VIA, "mail.example:x")], "HOST:PORT"),
            (Medium::Mail, vec![to, (key::TLS, "none")], "--via"),
            (Medium::Mail, vec![to, via, (key::USER, "u")], "together"),
            (
                Medium::Mail,
                vec![to, via, (key::TLS, "none"), (key::USER, "u"), (key::PASSWORD, "s3cret")],
                "without TLS",
            ),
        ] {
            let error = entry(medium, &pairs).parse().err().unwrap_or_default();
            assert!(error.contains(expected) && !error.contains("s3cret"), "{pairs:?}: {error}");
        }
    }
}
