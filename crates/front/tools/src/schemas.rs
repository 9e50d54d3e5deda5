//! `quorate schemas DIR`: writes the RELAX NG schemas of the CIB and of the tools' XML output,
//! which third-party programs expect in `/usr/share/pacemaker`. `quorate install` writes them too.
//!
//! Source: `spec/cib.md` §11.1.

mod stylesheets;

use std::fs;
use std::path::Path;

use base::CrmExit;
use cib::schema::{Version, relaxng};

pub fn command() -> cli::Command {
    cli::command("schemas", "write the CIB schemas")
        .before_help(
            "Writes pacemaker-X.Y.rng for every version of the CIB schema, pacemaker.rng, versions.rng,
\
             and the schemas of the tools' XML output in the subdirectory api.",
        )
        .arg(cli::operand("DIRECTORY", "where to write them").required(true))
        .arg(cli::value("newest", ' ', "VERSION", "stop at this version, and use it for pacemaker.rng instead of 3.9"))
}

pub fn main(args: &[String]) -> i32 {
    cli::run(command(), args, perform)
}

fn perform(parsed: &cli::Parsed) -> i32 {
    let mut newest = None;
    for version in parsed.values("newest") {
        newest = cib::schema::version_of(&format!("pacemaker-{version}"));
        if newest.is_none() {
            return usage("--newest requires a schema version, such as 3.9 or 4.0");
        }
    }
    let directory = &parsed.rest.concat();
    if directory == "-" {
        return usage("cannot write to standard output; name a directory");
    }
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
    eprintln!("quorate schemas: {problem}");
    CrmExit::Usage.code()
}

/// The relative path and content of each file.
fn files(newest: Option<Version>) -> impl Iterator<Item = (String, String)> {
    let grammar = newest.map_or_else(relaxng::files_for_all, relaxng::files).into_iter();
    let api_schemas = crate::api::files().into_iter();
    grammar
        .map(|file| (file.name, file.text))
        .chain(stylesheets::FILES.map(|(name, text)| (name.to_owned(), text.to_owned())))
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
