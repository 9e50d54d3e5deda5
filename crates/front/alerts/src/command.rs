//! The `quorate alert` command.

use std::io::Read;

use admin::source::{CibLocation, OpenMode};
use base::CrmExit;
use base::options::{self, Opt, Parsed, flag, value};
use base::text::escape_line;
use ring::rand::{SecureRandom, SystemRandom};
use xml::Element;

use crate::config::{Entry, Medium, Name};
use crate::message::{Content, hex};
use crate::sender;
use crate::settings::{Settings, key};

const USAGE: &str = "\
Usage: quorate alert add webhook URL [OPTIONS]
       quorate alert add mail ADDRESS[,ADDRESS...] [OPTIONS]
       quorate alert list
       quorate alert test [NAME]
       quorate alert remove NAME

Sends a message when a problem begins and when it is resolved. `crm status problems` lists the
problems. `test` sends a message from this node now.

Options of `add`:
      --level LEVELS        act (the default), wait or watch; separate several with commas
      --name NAME           default: webhook or mail, with a number if that is taken
      --link URL            a URL to add to each message, such as the web page's
      --password-file FILE  webhook: the key for signatures (default: a new one, printed once)
                            mail: the password of --user
      --via HOST:PORT       mail: the SMTP server (default: this host's sendmail)
      --tls MODE            mail: starttls, implicit or none (default: implicit on port 465,
                            otherwise starttls)
      --user USER           mail: the user name for the SMTP server
      --from ADDRESS        mail: the sender (default: quorate@NODE)

Exit status: 0 success, 1 failure, 64 invalid command line.
";

/// The client name for connections to the cluster's daemons.
const TOOL: &str = "quorate-alert";
const PASSWORD_FILE: &str = "password-file";
/// At most this many bytes are read from the password file.
const PASSWORD_FILE_MAX: u64 = 4096;

/// The options' help strings are empty because [`USAGE`] is the help text. Most options have the
/// name of the setting that they set.
const OPTIONS: &[Opt] = &[
    value(key::LEVEL, ' ', "LEVELS", "", ""),
    value(key::NAME, ' ', "NAME", "", ""),
    value(key::LINK, ' ', "URL", "", ""),
    value(PASSWORD_FILE, ' ', "FILE", "", ""),
    value(key::VIA, ' ', "HOST:PORT", "", ""),
    value(key::TLS, ' ', "MODE", "", ""),
    value(key::USER, ' ', "USER", "", ""),
    value(key::FROM, ' ', "ADDRESS", "", ""),
    flag("help", 'h', "", ""),
];
const MAIL_ONLY: [&str; 4] = [key::VIA, key::TLS, key::USER, key::FROM];

enum Error {
    Usage(String),
    Failed(String),
}

pub fn run(argv: &[String]) -> i32 {
    let (exit, why) = match dispatch(argv.get(1..).unwrap_or_default()) {
        Ok(()) => return CrmExit::Ok.code(),
        Err(Error::Usage(why)) => (CrmExit::Usage, why),
        Err(Error::Failed(why)) => (CrmExit::Error, why),
    };
    eprintln!("quorate alert: {}", escape_line(&why));
    exit.code()
}

fn dispatch(args: &[String]) -> Result<(), Error> {
    let usage = |why: &dyn std::fmt::Display| Error::Usage(format!("{why}; see --help"));
    let parsed = options::parse(OPTIONS, args).map_err(|error| usage(&error))?;
    if parsed.has("help") {
        print!("{USAGE}");
        return Ok(());
    }
    let words: Vec<&str> = parsed.rest.iter().map(String::as_str).collect();
    let location = CibLocation::from_environment();
    match (&words[..], parsed.items.first()) {
        (["add", "webhook", url], _) => add(&location, Medium::Webhook, url, &parsed),
        (["add", "mail", to], _) => add(&location, Medium::Mail, to, &parsed),
        (["add", ..], _) => Err(usage(&"expected `add webhook URL` or `add mail ADDRESS`")),
        (_, Some(option)) => Err(usage(&format!("--{} is an option of `add`", option.name))),
        (["list"], _) => list(&location),
        (["test"], _) => test(&location, None),
        (["test", name], _) => test(&location, Some(name)),
        (["remove", name], _) => remove(&location, name),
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

/// Commits what `edit` changes in the CIB.
fn change<T>(
    location: &CibLocation,
    edit: impl FnOnce(&mut Element) -> Result<T, Error>,
) -> Result<T, Error> {
    let mut source = location.open(TOOL, OpenMode::ReadWrite).map_err(unreadable)?;
    let read = source.document().map_err(unreadable)?;
    let mut wanted = read.clone();
    let result = edit(&mut wanted)?;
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
    Ok(hex(&bytes))
}

fn add(
    location: &CibLocation,
    medium: Medium,
    address: &str,
    parsed: &Parsed,
) -> Result<(), Error> {
    if let Some(option) = MAIL_ONLY.iter().find(|o| medium != Medium::Mail && parsed.has(o)) {
        return Err(Error::Usage(format!("--{option} applies only to mail")));
    }
    let given = [key::LEVEL, key::NAME, key::LINK].into_iter().chain(MAIL_ONLY);
    let mut settings: Settings =
        given.filter_map(|name| Some((name.into(), parsed.value(name)?.into()))).collect();
    let address_key = if medium == Medium::Mail { key::TO } else { key::URL };
    settings.insert(address_key.into(), address.into());
    let password = parsed.value(PASSWORD_FILE).map(read_password).transpose()?;
    let new_key = (medium == Medium::Webhook && password.is_none()).then(new_key).transpose()?;
    settings.extend(password.or(new_key.clone()).map(|secret| (key::PASSWORD.into(), secret)));
    let id = settings.entry(key::NAME.into()).or_insert_with(|| medium.word().into()).clone();
    let mut entry = Entry { id, medium, settings };
    let alert = entry.parse().map_err(Error::Usage)?;
    let program = std::env::current_exe().map_err(|error| {
        Error::Failed(format!(
            "cannot find the folder of the alert programs: {error}; check that /proc is mounted"
        ))
    })?;
    change(location, |cib| {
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
    println!("Added the alert {0}: {1}\nTest it: quorate alert test {0}", entry.id, alert.target);
    if let Some(key) = new_key {
        println!("Signing key, for the receiver: {key}");
    }
    Ok(())
}

fn list(location: &CibLocation) -> Result<(), Error> {
    let mut source = location.open(TOOL, OpenMode::ReadOnly).map_err(unreadable)?;
    let entries = Entry::all(&source.document().map_err(unreadable)?);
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

fn remove(location: &CibLocation, name: &str) -> Result<(), Error> {
    change(location, |cib| {
        let is_ours = Entry::all(cib).iter().any(|entry| entry.id == name);
        let section = cib.at_mut(&["configuration", "alerts"]).filter(|_| is_ours);
        section.ok_or_else(|| unknown(name))?.retain_children(|alert| alert.id() != Some(name));
        Ok(())
    })
}

fn test(location: &CibLocation, name: Option<&str>) -> Result<(), Error> {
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
        let result = alert.target.deliver(&message).map(|()| message.headline());
        if location.is_local() {
            sender::record(&name, &result);
        }
        result.map(|_| format!("delivered to {}", alert.target))
    };
    let mut failed = 0;
    for entry in &entries {
        let result = send(entry);
        failed += usize::from(result.is_err());
        let (Ok(text) | Err(text)) = result;
        println!("{}", escape_line(&format!("{}: {text}", entry.id)));
    }
    match failed {
        0 => Ok(()),
        _ => Err(Error::Failed(format!(
            "{failed} of {} tests failed; see the errors above",
            entries.len()
        ))),
    }
}
