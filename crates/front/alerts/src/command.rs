//! The `quorate alert` command.

use std::io::Read;

use admin::source::{CibLocation, OpenMode};
use base::CrmExit;
use base::text::escape_line;
use cli::{Command, Parsed, flag, operand, value};
use ring::rand::{SecureRandom, SystemRandom};
use serde_json::json;
use xml::Element;

use crate::config::{Entry, Medium, Name, Target};
use crate::formats::Format;
use crate::message::Content;
use crate::settings::{Settings, key};
use crate::{sender, webhook};

pub fn command() -> Command {
    let plan = flag(PLAN, ' ', "show what would change, but change nothing");
    let common = [
        plan.clone(),
        value(
            key::LEVEL,
            ' ',
            "LEVELS",
            "the problems to send: act (default), wait or watch, with commas",
        ),
        flag(NO_INCIDENTS, ' ', "send only problems"),
        value(key::NAME, ' ', "NAME", "default: webhook or mail, with a number if that is taken"),
        value(key::LINK, ' ', "URL", "a URL to add to each message, such as the web page's"),
        value(
            key::CA_FILE,
            ' ',
            "FILE",
            "trust the authorities in this file, which every node must have",
        ),
    ];
    let webhook = cli::command("webhook", "post to a chat room, a pager or your own program")
        .before_help(
            "FORMAT is slack, teams, discord, google-chat, telegram, pagerduty, alertmanager or ntfy.\n\
             The format quorate is signed JSON with all details. By default, the address selects it.",
        )
        .args(&common)
        .args([
            operand("URL", "the address").required(true),
            value(key::FORMAT, ' ', "FORMAT", "what the receiver expects"),
            value(PASSWORD_FILE, ' ', "FILE", "PagerDuty's routing key, or the key for signatures (default: a new one)"),
            value(AUTHORIZATION_FILE, ' ', "FILE", "the value of the header Authorization, such as `Bearer TOKEN`"),
            value(PROXY, ' ', "URL", "an HTTP proxy: http://[USER:PASSWORD@]HOST:PORT"),
            value(key::TIMEOUT, ' ', "TIME", "how long to wait for the reply (default 30s)"),
        ]);
    let mail = cli::command("mail", "send mail").args(common).args([
        operand("ADDRESS", "the recipients, with commas").required(true),
        value(key::VIA, ' ', "HOST:PORT", "the SMTP server (default: this host's sendmail)"),
        value(
            key::TLS,
            ' ',
            "MODE",
            "starttls, implicit or none (default: implicit on port 465, else starttls)",
        ),
        value(key::USER, ' ', "USER", "the user name for the SMTP server"),
        value(PASSWORD_FILE, ' ', "FILE", "the password of --user"),
        value(key::FROM, ' ', "ADDRESS", "the sender (default: quorate@ and the node's full name)"),
        value(
            key::HELO,
            ' ',
            "NAME",
            "the name with which to greet the server (default: the node's full name)",
        ),
    ]);
    cli::command("alert", "send incidents and problems to a webhook or by mail")
        .before_help("Sends one message for each incident, and one when a problem begins and when it is resolved.")
        .subcommand_required(true)
        .subcommands([
            cli::command("add", "add an alert").subcommand_required(true).subcommands([webhook, mail]),
            cli::command("list", "list the alerts").arg(cli::json()),
            cli::command("test", "send a message from this node now").args([operand("ALERT", "its name (default: all)"), cli::json()]),
            cli::command("remove", "remove an alert").args([operand("ALERT", "its name").required(true), plan]),
        ])
        .after_help("Exit status: 0 success, 1 failure, 64 invalid command line.")
}

/// The client name for connections to the cluster's daemons.
const TOOL: &str = "quorate-alert";
const PASSWORD_FILE: &str = "password-file";
const AUTHORIZATION_FILE: &str = "authorization-file";
const PLAN: &str = "plan";
const PROXY: &str = "proxy";
const NO_INCIDENTS: &str = "no-incidents";
/// At most this many bytes are read from the password file.
const PASSWORD_FILE_MAX: u64 = 4096;

const MAIL_ONLY: [&str; 5] = [key::VIA, key::TLS, key::USER, key::FROM, key::HELO];
const WEBHOOK_ONLY: [&str; 4] = [key::FORMAT, key::TIMEOUT, AUTHORIZATION_FILE, PROXY];

enum Error {
    Usage(String),
    Failed(String),
}

pub fn run(argv: &[String]) -> i32 {
    cli::run(command(), argv, perform)
}

fn perform(parsed: &Parsed) -> i32 {
    let (exit, why) = match dispatch(parsed) {
        Ok(()) => return CrmExit::Ok.code(),
        Err(Error::Usage(why)) => (CrmExit::Usage, why),
        Err(Error::Failed(why)) => (CrmExit::Error, why),
    };
    eprintln!("quorate alert: {}", escape_line(&why));
    exit.code()
}

fn dispatch(parsed: &Parsed) -> Result<(), Error> {
    let usage = |why: &dyn std::fmt::Display| Error::Usage(format!("{why}; see --help"));
    let words: Vec<&str> = parsed.rest.iter().map(String::as_str).collect();
    let location = CibLocation::from_environment();
    match (&words[..], parsed.items.iter().find(|it| it.name != "json")) {
        (["add", "webhook", url], _) => add(&location, Medium::Webhook, url, parsed),
        (["add", "mail", to], _) => add(&location, Medium::Mail, to, parsed),
        (["remove", name], Some(option)) if option.name == PLAN && parsed.items.len() == 1 => {
            remove(&location, name, parsed)
        }
        (_, Some(option)) => Err(usage(&format!("--{} is an option of `add`", option.name))),
        (["list"], _) => list(&location, parsed.has("json")),
        (["test"], _) => test(&location, None, parsed.has("json")),
        (["test", name], _) => test(&location, Some(name), parsed.has("json")),
        (["remove", name], _) => remove(&location, name, parsed),
        _ => Err(usage(&"expected add, list, test [NAME] or remove NAME")),
    }
}

fn unreadable(why: impl std::fmt::Display) -> Error {
    Error::Failed(format!(
        "cannot read the CIB: {why}; check `systemctl status pacemaker`, and that you are root or \
         in the group haclient"
    ))
}

fn unknown(name: &str) -> Error {
    Error::Failed(format!("no alert is named {name:?}; `quorate alert list` shows the names"))
}

/// Commits what `edit` changes in the CIB, except with `--plan`. An alert affects no resource.
fn change<T>(
    location: &CibLocation,
    parsed: &Parsed,
    edit: impl FnOnce(&mut Element) -> Result<T, Error>,
) -> Result<T, Error> {
    let mut source = location.open(TOOL, OpenMode::ReadWrite).map_err(unreadable)?;
    let read = source.document().map_err(unreadable)?;
    let mut wanted = read.clone();
    let result = edit(&mut wanted)?;
    if parsed.has(PLAN) {
        return Ok(result);
    }
    let committed = admin::change::commit(&mut source, &read, &wanted);
    committed.map_err(|error| Error::Failed(error.to_string()))?;
    Ok(result)
}

fn read_password(path: &str) -> Result<String, Error> {
    let mut text = String::new();
    std::fs::File::open(path)
        .and_then(|file| file.take(PASSWORD_FILE_MAX).read_to_string(&mut text))
        .map_err(|error| Error::Failed(format!("cannot read the password file {path}: {error}")))?;
    match text.trim_start_matches('\u{feff}').trim_end_matches(['\r', '\n']) {
        "" => Err(Error::Failed(format!("{path} is empty; write the password into it"))),
        password => Ok(password.to_owned()),
    }
}

fn new_key() -> Result<String, Error> {
    let mut bytes = [0; 32];
    let filled = SystemRandom::new().fill(&mut bytes);
    filled.map_err(|_| {
        Error::Failed(
            "cannot create a signing key: the kernel's random source is unreadable; supply a key \
             with --password-file"
                .into(),
        )
    })?;
    Ok(hex::encode(bytes))
}

fn add(
    location: &CibLocation,
    medium: Medium,
    address: &str,
    parsed: &Parsed,
) -> Result<(), Error> {
    let foreign: &[&str] = if medium == Medium::Mail { &WEBHOOK_ONLY } else { &MAIL_ONLY };
    if let Some(option) = foreign.iter().find(|option| parsed.has(option)) {
        let other = if medium == Medium::Mail { "webhooks" } else { "mail" };
        return Err(Error::Usage(format!("--{option} applies only to {other}")));
    }
    let given =
        [key::LEVEL, key::NAME, key::LINK, key::FORMAT, key::TIMEOUT].into_iter().chain(MAIL_ONLY);
    let mut settings: Settings =
        given.filter_map(|name| Some((name.into(), parsed.value(name)?.into()))).collect();
    let address_key = if medium == Medium::Mail { key::TO } else { key::URL };
    settings.insert(address_key.into(), address.into());
    settings.extend(parsed.value(PROXY).map(|url| (key::PROXY.into(), url.into())));
    settings.extend(parsed.has(NO_INCIDENTS).then(|| (key::INCIDENTS.into(), "no".into())));
    settings.insert(key::SINCE.into(), events::At::now().to_string());
    for (option, name) in [(PASSWORD_FILE, key::PASSWORD), (AUTHORIZATION_FILE, key::AUTHORIZATION)]
    {
        settings.extend(
            parsed.value(option).map(read_password).transpose()?.map(|it| (name.into(), it)),
        );
    }
    if let Some(file) = parsed.value(key::CA_FILE) {
        webhook::read_certificates(file).map_err(Error::Failed)?;
        let path =
            std::path::absolute(file).map_err(|error| Error::Failed(format!("{file}: {error}")))?;
        settings.insert(key::CA_FILE.into(), path.to_string_lossy().into_owned());
    }
    let id = settings.entry(key::NAME.into()).or_insert_with(|| medium.word().into()).clone();
    let mut entry = Entry { id, medium, settings };
    let alert = entry.parse().map_err(Error::Usage)?;
    let is_signed = matches!(&alert.target, Target::Webhook(it) if it.format == Format::Quorate);
    let new_key = (is_signed && !parsed.has(PASSWORD_FILE)).then(new_key).transpose()?;
    entry.settings.extend(new_key.clone().map(|secret| (key::PASSWORD.into(), secret)));
    let program = base::program::path();
    change(location, parsed, |cib| {
        let entries = Entry::all(cib);
        let is_taken = |name: &String| {
            cib.find_id(name).is_some()
                || entries.iter().any(|other| other.settings.get(key::NAME) == Some(name))
        };
        let mut numbered = (2..).map(|n| format!("{}-{n}", medium.word()));
        if is_taken(&entry.id) {
            let free = numbered.find(|name| !is_taken(name)).filter(|_| !parsed.has(key::NAME));
            entry.id = free.ok_or_else(|| {
                Error::Failed(format!(
                    "the name {} is in use in the CIB; choose another one with --name",
                    entry.id
                ))
            })?;
            entry.settings.insert(key::NAME.into(), entry.id.clone());
        }
        let element = entry.element(program.parent().unwrap_or(&program));
        cib.child_or_new("configuration").child_or_new("alerts").push(element);
        Ok(())
    })?;
    if parsed.has(PLAN) {
        println!("Would add the alert {}: {}", entry.id, alert.target);
        return Ok(());
    }
    println!("Added the alert {0}: {1}\nTest it: quorate alert test {0}", entry.id, alert.target);
    if let Some(key) = new_key {
        println!("Signing key, for the receiver: {key}");
    }
    Ok(())
}

fn list(location: &CibLocation, as_json: bool) -> Result<(), Error> {
    let mut source = location.open(TOOL, OpenMode::ReadOnly).map_err(unreadable)?;
    let entries = Entry::all(&source.document().map_err(unreadable)?);
    if as_json {
        let item = |entry: &Entry| match entry.parse() {
            Ok(alert) => json!({
                "name": entry.id,
                "medium": entry.medium.word(),
                "target": alert.target.to_string(),
                "levels": Vec::from_iter(alert.levels.iter().map(|level| level.word())),
                "incidents": alert.incidents_since.is_some(),
            }),
            Err(why) => json!({ "name": entry.id, "medium": entry.medium.word(), "error": why }),
        };
        println!("{}", json!({ "items": Vec::from_iter(entries.iter().map(item)) }));
        return Ok(());
    }
    if entries.is_empty() {
        println!("No alerts. Create one with `quorate alert add`.");
    }
    let width = entries.iter().map(|entry| entry.id.len()).max().unwrap_or(0);
    for entry in &entries {
        let description = match entry.parse() {
            Ok(alert) => {
                let levels: Vec<&str> = alert.levels.iter().map(|level| level.word()).collect();
                format!("{}  {}", levels.join(","), alert.target)
            }
            Err(why) => why,
        };
        let line = format!("{:<width$}  {:<7}  {description}", entry.id, entry.medium.word());
        println!("{}", escape_line(&line));
    }
    Ok(())
}

fn remove(location: &CibLocation, name: &str, parsed: &Parsed) -> Result<(), Error> {
    change(location, parsed, |cib| {
        let is_ours = Entry::all(cib).iter().any(|entry| entry.id == name);
        let section = cib.at_mut(&["configuration", "alerts"]).filter(|_| is_ours);
        section.ok_or_else(|| unknown(name))?.retain_children(|alert| alert.id() != Some(name));
        Ok(())
    })?;
    if parsed.has(PLAN) {
        println!("Would remove the alert {}.", escape_line(name));
    }
    Ok(())
}

fn test(location: &CibLocation, name: Option<&str>, as_json: bool) -> Result<(), Error> {
    let view = admin::query::cluster_state(location, TOOL).map_err(unreadable)?;
    let mut entries = Entry::all(&view.cib);
    entries.retain(|entry| name.is_none_or(|name| entry.id == name));
    if entries.is_empty() {
        let none = || Error::Failed("no alert is configured; use `quorate alert add`".into());
        return Err(name.map_or_else(none, unknown));
    }
    let send = |entry: &Entry| -> Result<String, String> {
        let (name, alert): (Name, _) = (entry.name()?, entry.parse()?);
        let message = sender::message(&view, &alert, Content::Test);
        let result = match alert.target.deliver(&message) {
            Ok(rejected) if rejected.is_empty() => Ok(message.headline()),
            Ok(rejected) => {
                Err(format!("{}; the other recipients got the message", rejected.join("; ")))
            }
            Err(failure) => Err(failure.why),
        };
        if location.is_local() {
            sender::record(&name, &result, &[]);
        }
        result.map(|_| format!("delivered to {}", alert.target))
    };
    let (mut failed, mut items) = (0, Vec::new());
    for entry in &entries {
        let result = send(entry);
        failed += usize::from(result.is_err());
        let (Ok(text) | Err(text)) = &result;
        items.push(json!({ "name": entry.id, "delivered": result.is_ok(), "text": text }));
        if !as_json {
            println!("{}", escape_line(&format!("{}: {text}", entry.id)));
        }
    }
    if as_json {
        println!("{}", json!({ "items": items }));
    }
    match failed {
        0 => Ok(()),
        _ => Err(Error::Failed(format!(
            "{failed} of {} tests failed; see the errors above",
            entries.len()
        ))),
    }
}
