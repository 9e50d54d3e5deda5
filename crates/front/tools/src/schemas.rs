//! `quorate schemas DIR`: writes the RELAX NG schemas of the CIB and of the tools' XML output,
//! which third-party programs expect in `/usr/share/pacemaker`. `quorate install` writes them too.
//!
//! Source: `spec/cib.md` §11.1.

use std::fs;
use std::path::Path;

use base::CrmExit;
use base::options::{self, Opt, UsageError, value};
use cib::schema::{Version, relaxng};

const USAGE: &str = "Usage: quorate schemas DIRECTORY [--newest VERSION]

Writes pacemaker-X.Y.rng for every version of the CIB schema, pacemaker.rng,
versions.rng, and the schemas of the tools' XML output in the subdirectory api.

  --newest VERSION  Stop at this version, such as 3.9, and use it for pacemaker.rng.
                    By default, all versions are written and pacemaker.rng is 3.9.";

const OPTIONS: &[Opt] = &[value("newest", ' ', "VERSION", "", "")];

pub fn main(args: &[String]) -> i32 {
    let parsed = match options::parse(OPTIONS, args.get(1..).unwrap_or_default()) {
        Ok(parsed) => parsed,
        // `--help` is not in `OPTIONS`, so parsing stops there and later arguments are ignored.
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
            eprintln!(
                "quorate schemas: cannot write to {directory}: {error}; give a writable directory \
                 with free space"
            );
            CrmExit::Cantcreat.code()
        }
    }
}

fn usage(problem: &str) -> i32 {
    eprintln!("quorate schemas: {problem}\n\n{USAGE}");
    CrmExit::Usage.code()
}

/// The relative path and content of each file.
fn files(newest: Option<Version>) -> impl Iterator<Item = (String, String)> {
    let grammar = newest.map_or_else(relaxng::files_for_all, relaxng::files).into_iter();
    let api_schemas = crate::api::files().into_iter();
    grammar
        .map(|file| (file.name, file.text))
        .chain(api_schemas.map(|file| (format!("api/{}", file.name), file.text)))
}

/// The files to install, with paths relative to `/usr/share`.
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
