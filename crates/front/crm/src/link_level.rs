//! The level `corosync link`.

use setup::links::{self, Change, Settings};

use crate::commands::LinkCmd as Cmd;
use crate::outcome::Outcome;
use crate::{conf_file, console};

pub(crate) fn run(cmd: Cmd, name: &str, args: &[String]) -> Outcome {
    let apply =
        |change| links::apply(&change).map(|done| console::info(&done)).map_err(String::from);
    let result = match (cmd, args) {
        (Cmd::Show, []) => show(),
        (Cmd::Add, [_, ..]) => settings(args).map(Change::Add).and_then(apply),
        (Cmd::Remove, [link]) => number(link).map(Change::Remove).and_then(apply),
        (Cmd::Update, [link, rest @ ..]) if !rest.is_empty() => {
            number(link).and_then(|link| apply(Change::Update(link, settings(rest)?)))
        }
        (Cmd::Add | Cmd::Remove | Cmd::Show | Cmd::Update, _) => return crate::usage("link", name),
    };
    result.map_or_else(
        |why| {
            console::error(&format!("corosync.link.{name}: {why}"));
            Outcome::Failed
        },
        |()| Outcome::Done,
    )
}

fn number(word: &str) -> Result<u8, String> {
    word.parse().map_err(|_| format!("expected the number of a link, found `{word}`"))
}

fn settings(words: &[String]) -> Result<Settings, String> {
    let mut parts = words.splitn(2, |word| word == "options");
    let mut pairs = |form: &str| {
        let mut pairs: Vec<(String, String)> = Vec::new();
        for word in parts.next().unwrap_or_default() {
            let (key, value) =
                word.split_once('=').ok_or_else(|| format!("expected {form}, found `{word}`"))?;
            if pairs.iter().any(|(known, _)| known == key) {
                return Err(format!("{key} is given twice"));
            }
            pairs.push((key.to_owned(), value.to_owned()));
        }
        Ok(pairs)
    };
    Ok(Settings { addresses: pairs("NODE=ADDRESS")?, options: pairs("NAME=VALUE")? })
}

fn show() -> Result<(), String> {
    for (link, settings) in links::list(&conf_file::read()?)? {
        console::out(&format!("Link {link}:\n"));
        for (title, pairs) in [("Addresses", settings.addresses), ("Options", settings.options)] {
            if !pairs.is_empty() {
                let words = Vec::from_iter(pairs.iter().map(|(key, it)| format!("{key}={it}")));
                console::out_escaped(&format!("  {title}: {}\n", words.join(" ")));
            }
        }
    }
    Ok(())
}
