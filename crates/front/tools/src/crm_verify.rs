//! `crm_verify`: checks a configuration for errors.
//! Source: `spec/cli-pacemaker.md` §7.5.

use admin::source::{self, CibLocation, OpenMode};
use admin::verify::{has_errors, is_clean, verify_as, violates_schema};
use base::CrmExit;
use base::options::{Arg, Parsed, Table, flag, hidden_alias, value};
use status::Wording;
use status::problems::{Kind, Problem, Severity};
use xml::Element;

use crate::output::{self, Fail, Out};

#[rustfmt::skip]
pub(crate) const TABLE: Table = Table {
    tool: "crm_verify",
    summary: "Check a Pacemaker configuration for errors\n\nChecks the well-formedness of a complete Pacemaker XML configuration,\nits conformance to the configured schema, and the presence of common\nmisconfigurations. Problems reported as errors must be fixed before the\ncluster will work properly. It is left to the administrator to decide\nwhether to fix problems reported as warnings.",
    usage: "[OPTION…]",
    groups: &[("data", "Data sources:"), ("additional", "Additional options:")],
    options: &[
        flag("live-check", 'L', "data", "Check the configuration used by the running cluster"),
        value("xml-file", 'x', "FILE", "data", "Check the configuration in the named file"),
        flag("xml-pipe", 'p', "data", "Check the configuration piped in via stdin"),
        value("xml-text", 'X', "XML", "data", "Check the configuration in the supplied string"),
        value("save-xml", 'S', "FILE", "additional", "Save verified XML to named file (most useful with -L)"),
        hidden_alias("quiet-", 'q', "quiet", Arg::None),
    ],
    formats: &["text", "xml"],
    notes: "Examples:\n  crm_verify --live-check\n  crm_verify --xml-file FILE --verbose",
};

pub fn main(location: &CibLocation, args: &[String]) -> i32 {
    output::run(&TABLE, args, |parsed, out| work(location, parsed, out))
}

/// Returns the CIB and the name of its file, if any.
fn read_input(location: &CibLocation, parsed: &Parsed) -> Result<(Element, Option<String>), Fail> {
    let parse = |text: &str, from: &str| {
        crate::xml_input::parse(text)
            .map_err(|error| Fail::new(CrmExit::Dataerr, format!("Couldn't parse {from}: {error}")))
    };
    if parsed.has("live-check") {
        let cib = location
            .open_real("crm_verify", OpenMode::ReadOnly)
            .and_then(|mut source| source.document())
            .map_err(|rc| Fail::new(rc.exit_without_input(), format!("CIB query failed: {rc}")))?;
        return Ok((cib, None));
    }
    if let Some(path) = parsed.value("xml-file") {
        let text = source::read_file(path).map_err(|error| {
            Fail::new(CrmExit::Error, format!("Couldn't parse input file: {path}: {error}"))
        })?;
        return Ok((parse(&text, path)?, Some(path.to_owned())));
    }
    if let Some(text) = parsed.value("xml-text") {
        return Ok((parse(text, "input string")?, None));
    }
    if parsed.has("xml-pipe") {
        let text = source::read_stdin().map_err(|error| {
            Fail::new(CrmExit::Noinput, format!("Couldn't read stdin: {error}"))
        })?;
        return Ok((parse(&text, "stdin")?, None));
    }
    Err(Fail::usage("No configuration source specified.\nUse -L, -x, -X or -p (see --help)."))
}

fn work(location: &CibLocation, parsed: &Parsed, out: &mut Out) -> Result<CrmExit, Fail> {
    let verbose = parsed.count("verbose");
    let (cib, file) = read_input(location, parsed)?;
    if cib.name() != "cib" {
        return Err(Fail::new(
            CrmExit::Dataerr,
            "This tool can only check complete configurations (i.e. those starting with <cib>).",
        ));
    }
    if let Some(path) = parsed.value("save-xml") {
        std::fs::write(path, cib.to_pretty()).map_err(|error| {
            Fail::new(CrmExit::Cantcreat, format!("Could not write {path}: {error}"))
        })?;
    }
    // The feature set selects `stonith-enabled` or `fencing-enabled` in messages. XML output omits
    // it, to keep the exact text of the newest Pacemaker.
    let set = cib::FeatureSet::of(&cib).filter(|_| !out.is_xml());
    let words = if parsed.has("live-check") { Wording::Pacemaker2 } else { Wording::of(&cib) };
    let found = verify_as(cib, file.as_deref(), words, set);
    let mut report = Report { out, verbose, words, found: &found };
    report.messages();
    report.verdict()
}

/// Prints findings in the wording of a Pacemaker version (see [`Wording`]).
struct Report<'a> {
    out: &'a mut Out,
    verbose: usize,
    words: Wording,
    found: &'a [Problem],
}

impl Report<'_> {
    /// Prints or logs the errors and warnings.
    fn messages(&mut self) {
        for it in self.found {
            match (self.words, it.needs_action(), it.severity) {
                _ if it.kind == Kind::SchemaViolation => self.out.err(&it.text),
                (Wording::Newest, true, Severity::Error) => {
                    self.detail(&format!("error: {}", it.text))
                }
                (Wording::Newest, true, _) => self.detail(&format!("warning: {}", it.text)),
                _ => admin::log::problem(it),
            }
        }
        if self.words == Wording::Pacemaker2 && violates_schema(self.found) {
            self.out.err("CIB did not pass schema validation");
        }
    }

    /// Prints a message only with `-V` or XML output.
    fn detail(&mut self, text: &str) {
        if self.verbose > 0 || self.out.is_xml() {
            self.out.err(text);
        }
    }

    /// Prints the summary line, if any, and returns the exit status.
    fn verdict(mut self) -> Result<CrmExit, Fail> {
        if is_clean(self.found) {
            return Ok(CrmExit::Ok);
        }
        if self.words == Wording::Pacemaker2 {
            if self.out.quiet {
                return Ok(CrmExit::Config);
            }
            self.out.err(match has_errors(self.found) {
                false => "crm_verify: Warnings found during check: config may not be valid",
                true => "crm_verify: Errors found during check: config not valid",
            });
            if self.verbose == 0 {
                self.out.err("-V may provide more details");
            }
            return Ok(CrmExit::Config);
        }
        self.detail("error: CIB did not pass schema validation");
        if !self.out.quiet {
            self.out.err(match self.verbose == 0 && !self.out.is_xml() {
                true => "Configuration invalid (-V may provide more detail)",
                false => "Configuration invalid",
            });
        }
        Ok(CrmExit::Config)
    }
}
