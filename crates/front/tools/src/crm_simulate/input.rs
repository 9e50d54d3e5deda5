//! Reads the input of `crm_simulate` and saves its result.
//! Source: `spec/cli-pacemaker.md` §9, `spec/scheduler.md` §4.

use std::io::Write;
use std::path::PathBuf;

use admin::file_cib;
use admin::source::{self, CibLocation, OpenMode};
use base::CrmExit;
use base::dates::DateTime;
use base::options::Parsed;
use cib::schema::{self, Version};
use status::Wording;
use status::clock;
use xml::Element;

use crate::output::{Fail, print_error};

/// The input CIB and the destinations for the result.
pub(super) struct SimulationInput {
    /// The CIB, upgraded to the scheduler's schema.
    pub(super) cib: Element,
    /// The CIB for saving results. It keeps the input's schema, unless that is older than 3.0.
    pub(super) to_save: Element,
    /// Whether the CIB comes from a cluster or shadow CIB (`--live-check`). Otherwise it comes from
    /// a file or stdin, and the scheduler assumes that its passwords may have been masked.
    pub(super) live: bool,
    pub(super) destinations: Vec<Destination>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Destination {
    /// A file named by the user; `-` is stdout.
    File(String),
    /// The active shadow CIB.
    Shadow(PathBuf),
}

impl Destination {
    pub(super) fn save(&self, cib: &Element) -> Result<(), Fail> {
        match self {
            Destination::File(path) => write_file(path, &cib.to_pretty()),
            Destination::Shadow(path) => file_cib::save(path, cib).map_err(|rc| {
                Fail::new(
                    rc.exit(),
                    format!(
                        "Could not write the shadow CIB {}: {rc}; check the directory's \
                         permissions and free space",
                        path.display()
                    ),
                )
            }),
        }
    }
}

pub(super) fn read(location: &CibLocation, parsed: &Parsed) -> Result<SimulationInput, Fail> {
    let in_place = parsed.has("in-place");
    let mut destinations = Vec::new();
    let (mut cib, text) = if parsed.has("live-check") {
        let fail = |rc: cib::ResultCode| {
            Fail::new(rc.exit_without_input(), format!("Live CIB query failed: {rc}"))
        };
        let cib = location
            .open("crm_simulate", OpenMode::ReadOnly)
            .and_then(|mut source| source.document())
            .map_err(fail)?;
        // --in-place may write to a shadow CIB, but never to a live cluster.
        if let Some(path) = location.active_shadow_file().filter(|_| in_place) {
            destinations.push(Destination::Shadow(path));
        }
        (cib, Text::default())
    } else {
        if let Some(path) = parsed.value("xml-file").filter(|path| in_place && *path != "-") {
            destinations.push(Destination::File(path.to_owned()));
        }
        read_text(parsed)?
    };
    if let Some(path) = parsed.value("save-output") {
        destinations.push(Destination::File(path.to_owned()));
    }
    cib.child_or_new("status");
    let mut to_save = cib.clone();
    let cib = in_scheduler_schema(cib, &text)?;
    // Pacemaker 2.1.5 must be able to read the saved CIB, so it does not get the scheduler's
    // schema. Only a schema older than 3.0 (encoded as 300) is upgraded, at most to the newest one
    // that Pacemaker 2.1.5 supports.
    if schema::version_of(to_save.get("validate-with").unwrap_or("")).is_some_and(|v| v < 300)
        && let Ok(upgraded) = cib::upgrade::upgrade(&to_save, None)
    {
        to_save = upgraded;
    }
    Ok(SimulationInput { cib, to_save, live: parsed.has("live-check"), destinations })
}

/// Upgrades the CIB to the schema that the scheduler needs.
/// Source: `spec/scheduler.md` §4, `spec/cib.md` §11.
fn in_scheduler_schema(cib: Element, text: &Text) -> Result<Element, Fail> {
    let name = cib.get("validate-with").unwrap_or("").to_owned();
    if name.is_empty() && Wording::of(&cib) == Wording::Pacemaker2 {
        eprintln!(
            "Schema validation of configuration is disabled (enabling is encouraged and prevents \
             common misconfigurations)"
        );
        return Ok(cib);
    }
    if name.eq_ignore_ascii_case("none") {
        eprintln!(
            "Schema validation of configuration is disabled (support for validate-with set to \
             \"none\" is deprecated and will be removed in a future release)"
        );
        return Ok(cib);
    }
    // A CIB with an unknown schema cannot be validated.
    let Some(version) = schema::version_of(&name) else {
        return Err(Fail::silent(CrmExit::Config));
    };
    let minimum = schema::name_of(SCHEDULER_SCHEMA);
    if version >= SCHEDULER_SCHEMA {
        return match schema::validate_as(&cib, version) {
            Ok(()) => Ok(cib),
            Err(problems) => {
                print_problems(&problems, text);
                Err(Fail::silent(CrmExit::Config))
            }
        };
    }
    // A CIB that is already valid in the scheduler's schema needs no transformations.
    if schema::is_valid_as(&cib, SCHEDULER_SCHEMA) {
        let mut cib = cib;
        cib.set("validate-with", minimum);
        admin::log::schema_upgrade(&[], &cib);
        return Ok(cib);
    }
    let refuse = |why: String| {
        if let Err(problems) = schema::validate_as(&cib, version) {
            print_problems(&problems, text);
        }
        print_error(&format!(
            "Cannot upgrade configuration (claiming {name} schema) to at least {minimum} because \
             it {why}"
        ));
        Err(Fail::silent(CrmExit::Config))
    };
    match cib::upgrade::upgrade_to(&cib, SCHEDULER_SCHEMA) {
        Err(_) => refuse(format!("does not validate with any schema from {name} to the latest")),
        Ok(done) => {
            let reached = done.document.get("validate-with").unwrap_or("").to_owned();
            if schema::version_of(&reached).is_none_or(|reached| reached < SCHEDULER_SCHEMA) {
                return refuse(format!("would not upgrade past {reached}"));
            }
            admin::log::schema_upgrade(&done.steps, &done.document);
            Ok(done.document)
        }
    }
}

/// The schema that the scheduler needs.
const SCHEDULER_SCHEMA: Version = scheduler::upgrade::SCHEMA;

/// Prints validation errors as `FILE:LINE:COLUMN: MESSAGE`.
fn print_problems(problems: &[schema::Problem], text: &Text) {
    for problem in problems {
        let place = problem.line.and_then(|number| {
            let line = text.text.lines().nth(usize::try_from(number).ok()?.checked_sub(1)?)?;
            let column = line.find(&format!("<{}", problem.element)).map_or(1, |at| at + 1);
            Some(format!("{}:{number}:{column}: ", text.name))
        });
        let shown = schema::Problem { line: None, ..problem.clone() };
        print_error(&format!("{}{shown}", place.unwrap_or_default()));
    }
}

/// The input's name and text, for locating errors.
#[derive(Default)]
struct Text {
    name: String,
    text: String,
}

fn read_text(parsed: &Parsed) -> Result<(Element, Text), Fail> {
    let unreadable =
        |why: String| Fail::new(CrmExit::Dataerr, format!("Could not read input XML: {why}"));
    let (name, text) = match parsed.value("xml-file") {
        Some("-") | None => ("stdin", source::read_stdin()),
        Some(path) => (path, source::read_file(path)),
    };
    let text = text.map_err(|error| unreadable(error.to_string()))?;
    let cib = xml::parse(&text).map_err(|error| unreadable(error.to_string()))?;
    if cib.name() != "cib" {
        return Err(unreadable(format!("the root element is <{}>, not <cib>", cib.name())));
    }
    Ok((cib, Text { name: name.to_owned(), text }))
}

/// The time to simulate, in seconds since 1970, and a line that announces it unless it is the
/// current time. `wanted` is the value of `--set-datetime`.
pub(super) fn effective_time(
    cib: &Element,
    wanted: Option<&str>,
) -> Result<(i64, Option<String>), Fail> {
    let now = clock::now();
    if let Some(text) = wanted {
        let time = DateTime::parse(text, now, clock::local_offset(now)).ok_or_else(|| {
            Fail::usage(format!(
                "`{text}` is not a valid date: expected ISO 8601, like 2024-02-29 12:00:00Z"
            ))
        })?;
        return Ok((time.epoch, Some(format!("Setting effective cluster time: {text}"))));
    }
    if let Some(date) = cib.get("execution-date").and_then(scheduler::text::scan_int) {
        let text = DateTime::utc(date).to_utc_text();
        return Ok((date, Some(format!("Using the original execution date of: {text}"))));
    }
    Ok((now, None))
}

/// Writes to a file, or to stdout if `path` is `-`.
pub(super) fn write_file(path: &str, text: &str) -> Result<(), Fail> {
    let written = if path == "-" {
        std::io::stdout().lock().write_all(text.as_bytes())
    } else {
        std::fs::write(path, text)
    };
    written
        .map_err(|error| Fail::new(CrmExit::Cantcreat, format!("Could not write {path}: {error}")))
}
