//! Imports Heartbeat's `ha.cf`, `authkeys` and `haresources`.

mod authkeys;
mod ha_cf;
mod haresources;
mod ipfail;
mod scripts;
pub use scripts::{SCRIPTS, Script, netmask, script};
mod stonith;

use crate::draft::Draft;
use crate::input::{ImportError, Input, Kind, placeholder};
use crate::ledger::{Directive, File, Risk};
use crate::rules;

/// A directive, split into words, without comments.
#[derive(Clone, Debug)]
struct Line {
    directive: Directive,
    number: usize,
    name: String,
    args: Vec<String>,
}

impl Line {
    fn arg(&self, at: usize) -> &str {
        self.args.get(at).map_or("", String::as_str)
    }
}

/// Imports a Heartbeat cluster. `has_cib` is true if the input also includes a CIB.
pub fn import(
    draft: &mut Draft,
    inputs: &[(Kind, Input)],
    has_cib: bool,
) -> Result<(), ImportError> {
    let of = |wanted: Kind| -> Vec<&Input> {
        inputs.iter().filter(|(kind, _)| *kind == wanted).map(|(_, input)| input).collect()
    };
    let config = ha_cf::import(draft, &of(Kind::HaCf), has_cib)?;
    authkeys::import(draft, &of(Kind::Authkeys))?;
    let tables = of(Kind::Haresources);
    if config.uses_cib {
        haresources::unused(draft, &tables);
        if !has_cib {
            draft.ledger.headline(
                Risk::Service,
                "the resources are in the cluster's CIB, not in haresources: repeat the import \
                 with /var/lib/heartbeat/crm/cib.xml as an additional file",
            );
        }
    } else {
        haresources::import(draft, &tables, &config)?;
    }
    ipfail::import(draft, &config);
    Ok(())
}

/// Splits a file into directives, without comments, and registers them in the ledger.
fn lines(input: &Input, draft: &mut Draft) -> Result<Vec<Line>, ImportError> {
    let mut found = Vec::new();
    for (n, line) in input.text.lines().enumerate() {
        let text = line.split('#').next().unwrap_or("").trim();
        let mut words = text.split([' ', '\t', '\u{a0}']).filter(|word| !word.is_empty());
        let Some(name) = words.next() else { continue };
        let args: Vec<String> = words.map(str::to_owned).collect();
        refuse_templates(&input.file(), n + 1, &args)?;
        let directive = draft.ledger.read(&input.file(), n + 1, "", text);
        found.push(Line { directive, number: n + 1, name: name.to_owned(), args });
    }
    Ok(found)
}

fn refuse_templates(file: &File<'_>, line: usize, words: &[String]) -> Result<(), ImportError> {
    match words.iter().find_map(|word| placeholder(word)) {
        Some(why) => Err(ImportError::at(file, line, why)),
        None => Ok(()),
    }
}

/// The `ha.cf` settings that later steps need.
#[derive(Default, Debug)]
struct HaCfSettings {
    /// Resources are in a CIB.
    uses_cib: bool,
    /// Services fail back when their preferred node returns.
    fails_back: bool,
    /// The directive that starts ipfail, the program that moved resources when ping nodes were
    /// lost.
    ipfail: Option<Directive>,
    /// Each `ping` directive with its ping nodes: addresses that are pinged to test connectivity.
    pings: Vec<(Directive, Vec<String>)>,
    /// Ping groups, with name and members.
    ping_groups: Vec<(Directive, String, Vec<String>)>,
    /// Milliseconds until a ping node counts as dead.
    deadping: Option<(Directive, u64)>,
}

/// Parses a directive's duration argument into milliseconds.
fn time(file: &File<'_>, line: &Line) -> Result<u64, ImportError> {
    rules::milliseconds(&line.args.concat()).ok_or_else(|| {
        let what = line.args.join(" ");
        let why =
            format!("{} needs a time such as `10` (seconds) or `1500ms`, not `{what}`", line.name);
        ImportError::at(file, line.number, why)
    })
}

/// Parses a directive's boolean argument.
fn boolean(file: &File<'_>, line: &Line) -> Result<bool, ImportError> {
    rules::boolean(line.arg(0)).ok_or_else(|| {
        let why = format!("{} needs `on` or `off`, not `{}`", line.name, line.arg(0));
        ImportError::at(file, line.number, why)
    })
}
