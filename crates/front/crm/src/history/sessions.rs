//! `history session`: saves and restores the source and filters under a name.

use std::path::{Path, PathBuf};

use admin::history::archive;

use super::{History, Source, others};
use crate::builtin;
use crate::console;
use crate::ra;

fn folder() -> Result<PathBuf, String> {
    Ok(others::cache()?.join("sessions"))
}

fn file(name: &str) -> Result<PathBuf, String> {
    if name.is_empty() || name.starts_with('.') || name.contains('/') {
        return Err(format!(
            "`{name}` is not a valid session name; use one that has no `/` and does not start with \
             `.`"
        ));
    }
    Ok(folder()?.join(name))
}

pub(super) fn exists(name: &str) -> bool {
    file(name).is_ok_and(|file| file.is_file())
}

impl History {
    /// Runs `history session`. Returns `None` if the arguments are invalid.
    pub(super) fn run_session(&mut self, words: &[&str]) -> Result<Option<bool>, String> {
        let current = self.session.clone();
        match (words, current) {
            ([], Some(name)) => console::out(&format!("current session: {name}\n")),
            ([], None) => console::out("current session: none\n"),
            (["list"], _) => {
                let names = std::fs::read_dir(folder()?).into_iter().flatten().flatten();
                let mut names: Vec<String> =
                    names.map(|entry| entry.file_name().to_string_lossy().into_owned()).collect();
                names.sort();
                console::out(&ra::columns(&names, crate::terminal_width()));
            }
            (["save", name], _) => self.save_session(name)?,
            (["update"], Some(name)) => self.save_session(&name)?,
            (["load", name], _) => self.load_session(name)?,
            (["delete", name], _) => {
                std::fs::remove_file(file(name)?).map_err(|error| access_error(name, &error))?;
                self.session = self.session.take().filter(|current| current != name);
            }
            (["pack"], Some(name)) => self.pack(&name)?,
            (["pack", name], _) => self.pack(name)?,
            (["update"] | ["pack"], None) => {
                return Err(
                    "there is no current session: create one with `session save NAME`".into()
                );
            }
            _ => return Ok(None),
        }
        Ok(Some(true))
    }

    fn save_session(&mut self, name: &str) -> Result<(), String> {
        let file = file(name)?;
        let mut text = match &self.source {
            Source::Live => "source live\n".to_owned(),
            Source::Report(path, _) => {
                let path = std::path::absolute(path).unwrap_or_else(|_| path.into());
                format!("source {}\n", path.display())
            }
        };
        let mut add = |key: &str, value: String| text.push_str(&format!("{key} {value}\n"));
        self.from.iter().for_each(|at| add("from", at.to_string()));
        self.to.iter().for_each(|at| add("to", at.to_string()));
        self.nodes.iter().for_each(|node| add("node", node.clone()));
        self.excludes.iter().for_each(|pattern| add("exclude", pattern.clone()));
        if self.detail {
            add("detail", "1".into());
        }
        others::create_private_dir(&folder()?)?;
        std::fs::write(&file, text)
            .map_err(|error| format!("cannot write {}: {error}", file.display()))?;
        self.session = Some(name.to_owned());
        Ok(())
    }

    pub(super) fn load_session(&mut self, name: &str) -> Result<(), String> {
        let text =
            std::fs::read_to_string(file(name)?).map_err(|error| access_error(name, &error))?;
        let mut loaded = History { session: Some(name.to_owned()), ..History::default() };
        for line in text.lines() {
            let (key, value) = line.split_once(' ').unwrap_or((line, ""));
            match key {
                "source" => loaded.set_source(value)?,
                "from" => loaded.from = value.parse().ok(),
                "to" => loaded.to = value.parse().ok(),
                "node" => loaded.nodes.push(value.to_owned()),
                "exclude" => loaded.excludes.push(value.to_owned()),
                "detail" => loaded.detail = true,
                _ => {}
            }
        }
        *self = loaded;
        Ok(())
    }

    /// Writes the selected history to `NAME.tar.bz2`.
    fn pack(&self, name: &str) -> Result<(), String> {
        let target = format!("{name}.tar.bz2");
        match &self.source {
            Source::Report(_, folder) => {
                archive::pack(folder, name, Path::new(&target))
                    .map_err(|error| format!("cannot write {target}: {error}"))?;
            }
            Source::Live => {
                let time = |at: i64| format!("@{at}");
                let from = time(self.from.unwrap_or(status::clock::now() - super::DEFAULT_PERIOD));
                let mut words = vec!["crm_report", "-f", &from, "--dest", name];
                let to = self.to.map(time);
                to.iter().for_each(|to| words.extend(["-t", to]));
                if builtin::run_applet(&words) != 0 {
                    return Err("cannot create the report; see the errors above".into());
                }
            }
        }
        console::info(&format!("history.session: saved to {target}"));
        Ok(())
    }
}

fn access_error(name: &str, error: &std::io::Error) -> String {
    match error.kind() {
        std::io::ErrorKind::NotFound => format!("there is no session {name}; see `session list`"),
        _ => format!("cannot access the file of session {name}: {error}"),
    }
}
