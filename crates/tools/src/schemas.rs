//! `quorate schemas DIR`: writes the grammar of the configuration and of the tools' XML output as
//! RELAX NG files, for the programs of others that look for them in `/usr/share/pacemaker`.
//! `quorate install` writes the same.
//!
//! Source: `spec/cib.md` §11.1.

use std::fs;
use std::path::Path;

use base::CrmExit;
use base::options::{self, Opt, UsageError, value};
use cib::schema::{Version, relaxng};

const USAGE: &str = "Usage: quorate schemas DIRECTORY [--newest VERSION]

Writes pacemaker-X.Y.rng for every version of the configuration grammar, pacemaker.rng,
versions.rng, and in the directory api what the tools answer in XML.

  --newest VERSION  end with this version, such as 3.9, which is then pacemaker.rng.
                    Without it there are files for all versions, and pacemaker.rng is 3.9.";

const OPTIONS: &[Opt] = &[value("newest", ' ', "VERSION", "", "")];

pub fn main(args: &[String]) -> i32 {
    let parsed = match options::parse(OPTIONS, args.get(1..).unwrap_or_default()) {
        Ok(parsed) => parsed,
        // Help is not a row of `OPTIONS`, so that whatever follows it is ignored.
        Err(UsageError::Unknown(option)) if option == "--help" || option == "-h" => {
            println!("{USAGE}");
            return CrmExit::Ok.code();
        }
        Err(error) => return usage(&error.to_string()),
    };
    let mut newest = None;
    for version in parsed.values("newest") {
        newest = cib::schema::version_of(&format!("pacemaker-{version}"));
        if newest.is_none() {
            return usage("--newest requires a schema version, such as 3.9 or 4.0");
        }
    }
    let directory = match parsed.rest.as_slice() {
        [] => return usage("no directory given"),
        [directory] if directory != "-" => directory,
        [extra] | [_, extra, ..] => return usage(&format!("unexpected argument `{extra}`")),
    };
    match write(Path::new(directory), newest) {
        Ok(()) => CrmExit::Ok.code(),
        Err(error) => {
            eprintln!("quorate schemas: {directory}: {error}");
            CrmExit::Cantcreat.code()
        }
    }
}

fn usage(problem: &str) -> i32 {
    eprintln!("quorate schemas: {problem}\n\n{USAGE}");
    CrmExit::Usage.code()
}

/// The files, by their path below the directory.
fn files(newest: Option<Version>) -> impl Iterator<Item = (String, String)> {
    let grammar = newest.map_or_else(relaxng::files_for_all, relaxng::files).into_iter();
    let answers = crate::api::files().into_iter();
    grammar
        .map(|file| (file.name, file.text))
        .chain(answers.map(|file| (format!("api/{}", file.name), file.text)))
}

/// What is installed, by its path below `/usr/share`.
pub fn installed() -> Vec<(String, String)> {
    files(None).map(|(name, text)| (format!("pacemaker/{name}"), text)).collect()
}

fn write(directory: &Path, newest: Option<Version>) -> std::io::Result<()> {
    fs::create_dir_all(directory.join("api"))?;
    for (name, text) in files(newest) {
        fs::write(directory.join(name), text)?;
    }
    Ok(())
}
