//! The `options` level: user preferences. They are stored in `crm.conf`, which crmsh also reads.
//! Source: `spec/crmsh-more.md` §4.8, `spec/crmsh.md` §11.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use crate::commands::OptionsCmd as Cmd;
use crate::console;
use crate::outcome::Outcome;

#[derive(Debug, Clone, Copy)]
enum Kind {
    Text,
    Boolean,
    OneOf(&'static [&'static str]),
    /// Several of these, joined by commas.
    SomeOf(&'static [&'static str]),
}

#[derive(Clone, Copy)]
struct Preference {
    /// Section and key, such as `core.editor`.
    name: &'static str,
    kind: Kind,
    default: &'static str,
    /// Whether this shell uses the preference. The others are only stored for crmsh.
    is_used: bool,
}

const fn preference(
    name: &'static str,

    kind: Kind,
    default: &'static str,
    is_used: bool,
) -> Preference {
    Preference { name, kind, default, is_used }
}

use Kind::{Boolean, OneOf, SomeOf, Text};

#[rustfmt::skip]
const ALL: &[Preference] = &[
    preference("core.editor", Text, "", true),
    preference("core.wait", Boolean, "no", true),
    preference("core.obscure_pattern", Text, "passw*", true),
    preference("core.pager", Text, "", false),
    preference("core.user", Text, "", false),
    preference("core.skill_level", OneOf(&["operator", "administrator", "expert"]), "expert", false),
    preference("core.sort_elements", Boolean, "yes", false),
    preference("core.add_quotes", Boolean, "yes", false),
    preference("core.check_frequency", OneOf(&["always", "on-verify", "never"]), "always", true),
    preference("core.check_mode", OneOf(&["strict", "relaxed"]), "strict", true),
    preference("core.manage_children", OneOf(&["ask", "never", "always"]), "ask", true),
    preference("core.debug", Boolean, "no", true),
    preference("core.force", Boolean, "no", true),
    preference("color.style", SomeOf(&["plain", "color", "color-always", "uppercase"]), "color", false),
    preference("color.scheme", Text, "", false),
    preference("core.ignore_missing_metadata", Boolean, "no", true),
    preference("core.report_tool_options", Text, "", true),
    preference("report.from_time", Text, "-12H", true),
    preference("report.compress", Boolean, "yes", true),
    preference("report.speed_up", Boolean, "no", true),
    preference("report.single_node", Boolean, "no", true),
    preference("report.remove_exist_dest", Boolean, "no", true),
    preference("report.collect_extra_logs", Text, "", true),
    preference("report.sanitize_rule", Text, "passw.*", true),
];

/// The other preferences of crmsh 4.4 and 5.0. They are stored as text, and not listed.
const ONLY_STORED: &str = "\
    color.attr_name color.attr_value color.error color.help_block color.help_header \
    color.help_keyword color.help_topic color.id_reference color.identifier color.info \
    color.keyword color.ok color.resource_reference color.score color.ticket color.warn \
    core.OCF_1_1_SUPPORT core.dot core.dotty core.has_fa_advised_op core.has_ra_advised_op \
    core.hosts core.lock_timeout core.no_generating_ssh_key core.no_ssh core.ptest path.cache \
    path.crm_config path.crm_daemon_dir path.crm_daemon_user path.crm_dtd_dir path.hawk_wizards \
    path.hb_delnode path.heartbeat_dir path.nagios_plugins path.ocf_root path.pe_state_dir \
    path.sharedir report.compress_prog report.verbosity";

/// The values from `-o` and from the file `rc`, which last as long as this process.
static TEMPORARY: Mutex<BTreeMap<&str, String>> = Mutex::new(BTreeMap::new());

fn temporary() -> MutexGuard<'static, BTreeMap<&'static str, String>> {
    TEMPORARY.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Sets a preference without saving it.
pub(crate) fn set_for_now(name: &str, value: &str) -> Result<(), String> {
    let preference = named(name)?;
    validate(&preference, value)?;
    temporary().insert(preference.name, value.to_owned());
    Ok(())
}

/// Applies the `options` commands in crmsh's start-up file.
pub(crate) fn read_rc_file() {
    let text = folder().and_then(|folder| std::fs::read_to_string(folder.join("rc")).ok());
    for line in text.unwrap_or_default().lines() {
        let words = crm_language::words::split(line).unwrap_or_default();
        let done = match &Vec::from_iter(words.iter().map(String::as_str))[..] {
            ["options", "set", name, value] => set_for_now(name, value),
            ["options", "output", value] => set_for_now("color.style", value),
            ["options", "colorscheme", value] => set_for_now("color.scheme", value),
            ["options", name, value] => set_for_now(name, value),
            _ => Ok(()),
        };
        if let Err(why) = done {
            console::warning(&format!("ignoring `{line}` in crm/rc: {why}"));
        }
    }
}

/// The user's configuration directory for the shell.
pub(crate) fn folder() -> Option<PathBuf> {
    let home = std::env::var_os("XDG_CONFIG_HOME")
        .map(PathBuf::from)
        .or_else(|| std::env::var_os("HOME").map(|home| PathBuf::from(home).join(".config")));
    home.map(|home| home.join("crm"))
}

fn user_file() -> Option<PathBuf> {
    folder().map(|folder| folder.join("crm.conf"))
}

/// The temporary value, or that from the user's `crm.conf`, or else from the system-wide one.
pub(crate) fn value(name: &str) -> Option<String> {
    if let Some(value) = temporary().get(name) {
        return Some(value.clone());
    }
    let files = user_file().into_iter().chain([base::paths::CRM_CONF.path().to_owned()]);
    files
        .filter_map(|file| std::fs::File::open(file).and_then(xml::read).ok())
        .find_map(|text| read(&text, name))
}

/// Whether a boolean preference is set to true.
pub(crate) fn is_on(name: &str) -> bool {
    value(name).is_some_and(|value| scheduler::text::parse_bool(&value) == Some(true))
}

pub(crate) fn has(name: &str, wanted: &str) -> bool {
    value(name).is_some_and(|value| value == wanted)
}

/// Yields `(section, key and value if any, raw line)` for each line.
fn entries(text: &str) -> impl Iterator<Item = (&str, Option<(&str, &str)>, &str)> {
    let mut section = "";
    text.lines().map(move |line| {
        let bare = line.trim();
        if let Some(name) = bare.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
            section = name.trim();
            return (section, None, line);
        }
        let pair = bare.split_once(['=', ':']).filter(|_| !is_comment_or_empty(bare));
        (section, pair.map(|(key, value)| (key.trim(), value.trim())), line)
    })
}

/// The value of the preference `SECTION.KEY` in the text of a `crm.conf`.
fn read(text: &str, name: &str) -> Option<String> {
    let (section, key) = name.split_once('.')?;
    let mut lines = entries(text).filter(|(line_section, ..)| *line_section == section);
    let (value, first) = lines.find_map(|(_, pair, line)| {
        pair.filter(|(known, _)| known.eq_ignore_ascii_case(key)).map(|(_, value)| (value, line))
    })?;
    let rest = lines.map(|(.., line)| line).filter(|line| !is_comment_or_empty(line));
    let rest = rest.take_while(|line| continues(first, line)).map(str::trim);
    Some(rest.fold(value.to_owned(), |value, line| value + " " + line).trim().to_owned())
}

fn is_comment_or_empty(line: &str) -> bool {
    line.trim().chars().next().is_none_or(|c| matches!(c, ';' | '#'))
}

/// Whether `line` continues the value that begins in the line `first`.
fn continues(first: &str, line: &str) -> bool {
    let indent = |line: &str| line.len() - line.trim_start().len();
    indent(line) > indent(first) && !line.contains('=')
}

/// Returns `text` with one preference set or removed. All other lines are preserved.
fn with_value(text: &str, name: &str, value: Option<&str>) -> String {
    let Some((section, key)) = name.split_once('.') else { return text.to_owned() };
    let new = value.map(|value| format!("{key} = {value}"));
    let mut lines: Vec<String> = Vec::new();
    let (mut end, mut is_done) = (None, new.is_none());
    let mut replaced: Option<&str> = None;
    for (line_section, pair, line) in entries(text) {
        if !is_comment_or_empty(line) {
            replaced = replaced.filter(|first| line_section == section && continues(first, line));
            if replaced.is_some() {
                continue;
            }
        }
        if line_section == section && pair.is_some_and(|(known, _)| known.eq_ignore_ascii_case(key))
        {
            lines.extend(new.clone().filter(|_| !is_done));
            (is_done, replaced) = (true, Some(line));
            continue;
        }
        lines.push(line.to_owned());
        if line_section == section {
            end = Some(lines.len());
        }
    }
    if let Some(new) = new.filter(|_| !is_done) {
        match end {
            Some(end) => lines.insert(end, new),
            None => lines.extend([format!("[{section}]"), new]),
        }
    }
    lines.iter().map(|line| format!("{line}\n")).collect()
}

fn save(change: impl Fn(&str) -> String) -> Result<(), String> {
    let file = user_file()
        .ok_or("cannot save preferences: HOME is not set; set HOME or XDG_CONFIG_HOME")?;
    let named = |error: std::io::Error| format!("cannot update {}: {error}", file.display());
    let text = match std::fs::read_to_string(&file) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => String::new(),
        text => text.map_err(named)?,
    };
    std::fs::create_dir_all(file.parent().unwrap_or(Path::new("/"))).map_err(named)?;
    std::fs::write(&file, change(&text)).map_err(named)
}

fn validate(preference: &Preference, value: &str) -> Result<(), String> {
    match preference.kind {
        Boolean if scheduler::text::parse_bool(value).is_none() => {
            return Err(format!(
                "Not a boolean: {value} (try one of: yes, true, on, 1, no, false, off, 0)"
            ));
        }
        OneOf(known) if !known.contains(&value) => {
            return Err(format!("{value} not in {}", known.join(", ")));
        }
        SomeOf(known) if !value.split(',').all(|part| known.contains(&part)) => {
            return Err(format!("{value} not in {}", known.join(", ")));
        }
        _ if value.contains('\n') => return Err("the value must not contain a line break".into()),
        _ => {}
    }
    Ok(())
}

fn set(preference: &Preference, value: &str) -> Result<(), String> {
    validate(preference, value)?;
    save(|text| with_value(text, preference.name, Some(value)))?;
    temporary().remove(preference.name);
    if !preference.is_used {
        console::info(&format!(
            "{} is stored for crmsh; it has no effect on this shell",
            preference.name
        ));
    }
    Ok(())
}

fn all() -> impl Iterator<Item = Preference> {
    let stored = ONLY_STORED.split_whitespace().map(|name| preference(name, Text, "", false));
    ALL.iter().copied().chain(stored)
}

/// Finds a preference by `SECTION.KEY`, or by its key alone.
fn named(name: &str) -> Result<Preference, String> {
    let wanted = name.replace('-', "_");
    let has_key = |it: &Preference| it.name.split_once('.').is_some_and(|(_, key)| key == wanted);
    let found = all().find(|it| it.name.eq_ignore_ascii_case(&wanted) || has_key(it));
    found.ok_or_else(|| format!("Setting invalid option {name}"))
}

fn show(preference: Preference) {
    let value = value(preference.name).unwrap_or_else(|| preference.default.to_owned());
    console::out(&format!("{} = {value}\n", preference.name));
}

pub(crate) fn run(cmd: Cmd, name: &str, args: &[String]) -> Outcome {
    let words: Vec<&str> = args.iter().map(String::as_str).collect();
    let done = match (cmd, &words[..]) {
        (Cmd::Show, []) => {
            all().filter(|one| value(one.name).is_some()).for_each(show);
            Ok(())
        }
        (Cmd::Show, ["all"]) => {
            ALL.iter().copied().for_each(show);
            Ok(())
        }
        (Cmd::Show, [name]) => named(name).map(show),
        (Cmd::Set, [name, value]) => named(name).and_then(|one| set(&one, value)),
        // All other changes were saved when they were made.
        (Cmd::Save, []) if temporary().is_empty() => Ok(()),
        (Cmd::Save, []) => save(|text| {
            let values = temporary();
            values
                .iter()
                .fold(text.to_owned(), |text, (name, it)| with_value(&text, name, Some(it)))
        }),
        (Cmd::Reset, []) => save(|text| {
            temporary().clear();
            // A reset must not make a report show secrets.
            let reset = ALL.iter().filter(|one| one.name != "report.sanitize_rule");
            reset.fold(text.to_owned(), |text, one| with_value(&text, one.name, None))
        }),
        (Cmd::Shortcut(name), [value]) => named(name).and_then(|one| set(&one, value)),
        (Cmd::Reset | Cmd::Save | Cmd::Set | Cmd::Shortcut(_) | Cmd::Show, _) => {
            return crate::usage("options", name);
        }
    };
    if let Err(why) = done {
        console::error(&format!("options.{name}: {why}"));
        return Outcome::Failed;
    }
    Outcome::Done
}

/// The name patterns to mask: from `obscure:NAME` arguments, or else from `crm.conf`.
pub(crate) fn secret_patterns(words: &[String]) -> Vec<String> {
    let typed: Vec<String> =
        words.iter().filter_map(|word| word.strip_prefix("obscure:")).map(str::to_owned).collect();
    if !typed.is_empty() {
        return typed;
    }
    // An empty pattern disables masking.
    let list = value("core.obscure_pattern").unwrap_or_else(|| DEFAULT_PATTERN.to_owned());
    patterns(&list)
}

/// Splits a list of patterns at blanks, commas and `|`, but not inside brackets.
pub(crate) fn patterns(list: &str) -> Vec<String> {
    let mut depth = 0_usize;
    let is_separator = |c: char| {
        match c {
            '(' | '[' | '{' => depth += 1,
            ')' | ']' | '}' => depth = depth.saturating_sub(1),
            _ => {}
        }
        depth == 0 && (c.is_whitespace() || matches!(c, '|' | ',' | '"' | '\''))
    };
    list.split(is_separator).filter(|it| !it.is_empty()).map(str::to_owned).collect()
}

/// The attribute names to mask by default.
const DEFAULT_PATTERN: &str = "passw*";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_shortcut_sets_a_known_preference() {
        for command in crate::levels::level("options").unwrap().commands {
            if let crate::commands::Action::Options(Cmd::Shortcut(name)) = command.action {
                assert!(named(name).is_ok(), "{name}");
            }
        }
    }

    #[test]
    fn setting_a_value_preserves_other_lines() {
        let text = "; mine\n[core]\neditor = vi\n\n[color]\nstyle: plain\n";
        assert_eq!(read(text, "core.editor").as_deref(), Some("vi"));
        assert_eq!(read(text, "color.style").as_deref(), Some("plain"));
        assert_eq!(read(text, "color.editor"), None);
        let changed = with_value(text, "core.editor", Some("nano"));
        assert_eq!(changed, text.replace("vi", "nano"));
        let added = with_value(text, "color.x", Some("1"));
        assert_eq!(added, format!("{text}x = 1\n"));
        assert_eq!(with_value("", "core.wait", Some("yes")), "[core]\nwait = yes\n");
        assert_eq!(
            with_value(text, "core.editor", None),
            "; mine\n[core]\n\n[color]\nstyle: plain\n"
        );
        assert_eq!(with_value(text, "core.nosuch", None), text);
    }

    #[test]
    fn empty_value_differs_from_unset() {
        assert_eq!(read("[core]\n; obscure_pattern = ip\n", "core.obscure_pattern"), None);
        assert_eq!(
            read("[core]\nobscure_pattern =\n", "core.obscure_pattern").as_deref(),
            Some("")
        );
    }

    #[test]
    fn every_spelling_of_a_list_gives_all_patterns() {
        for list in ["passw* pin", "passw* | pin", "\"passw*, pin\"", "\n\tpassw*\n; note\n\tpin"] {
            let text = format!("[core]\nObscure_Pattern = {list}\nwait: yes\n");
            let name = "core.obscure_pattern";
            assert_eq!(patterns(&read(&text, name).unwrap()), ["passw*", "pin"], "{list}");
            assert_eq!(read(&with_value(&text, name, Some("x")), name).unwrap(), "x");
        }
        assert_eq!(patterns("(a|b){1,2}|pin.*:raw"), ["(a|b){1,2}", "pin.*:raw"]);
    }
}
