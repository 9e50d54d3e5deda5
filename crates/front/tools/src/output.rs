//! Writes a tool's output in the format selected with `--output-as`.
//!
//! Text is written immediately to stdout or the `--output-to` file, and errors to stderr. For XML,
//! elements and errors are collected and written as one `<pacemaker-result>` document at the end.
//! JSON is converted from the same document.
//!
//! Source: `spec/cli-pacemaker.md` §2.2.

mod json;
mod write_errors;

pub use write_errors::exit_on_write_errors;

use std::fmt::Display;
use std::fs::File;
use std::io::{self, ErrorKind, Write};
use std::sync::OnceLock;

pub use admin::log::print_error;
use base::CrmExit;
use base::text::escape_lines;
use status::document;
pub use status::document::API_VERSION;
use xml::Element;

use base::options::{Outcome, Parsed, Table};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Format {
    Text,
    /// One `<pacemaker-result>` document.
    Xml,
    Html,
    /// A full-screen display that is redrawn in place.
    Console,
    None,
}

/// A tool's output destination and format.
pub struct Out {
    pub format: Format,
    pub quiet: bool,
    tool: &'static str,
    /// The command line, for the document's `request` attribute.
    request: String,
    /// The `--output-to` file; `None` means stdout.
    file: Option<File>,
    /// The first failure to write the output, other than a closed pipe.
    write_error: Option<io::Error>,
    /// The errors for the document's status.
    messages: Vec<String>,
    elements: Vec<Element>,
    html: Option<String>,
    /// The text to write instead of the `<pacemaker-result>` document.
    replacement_document: Option<String>,
    /// Convert the document to JSON at the end. Tools see the format as XML.
    as_json: bool,
}

/// An error that ends a tool.
#[derive(Debug)]
pub struct Fail {
    pub exit: CrmExit,
    /// Printed as `TOOL: MESSAGE`. Empty if the error has already been reported.
    pub message: String,
    /// The command line could not be parsed. The message goes to stderr in every format, and no
    /// document is written.
    pub unparsed: bool,
}

impl Fail {
    pub fn new(exit: CrmExit, message: impl Into<String>) -> Fail {
        Fail { exit, message: message.into(), unparsed: false }
    }

    /// A usage error (exit status 64).
    pub fn usage(message: impl Into<String>) -> Fail {
        Fail::new(CrmExit::Usage, message)
    }

    /// A command line that could not be parsed (exit status 64).
    pub fn unparsed(message: impl Into<String>) -> Fail {
        Fail { unparsed: true, ..Fail::usage(message) }
    }

    /// An error that has already been reported.
    pub fn silent(exit: CrmExit) -> Fail {
        Fail::new(exit, "")
    }
}

impl From<CrmExit> for Fail {
    fn from(exit: CrmExit) -> Fail {
        Fail::silent(exit)
    }
}

/// Runs a tool: parses `args` with `table`, calls `work`, finishes the output and returns the exit
/// status.
pub fn run(
    table: &'static Table,
    args: &[String],
    work: impl FnOnce(&Parsed, &mut Out) -> Result<CrmExit, Fail>,
) -> i32 {
    let parsed = match table.parse(args) {
        Outcome::Run(parsed) => parsed,
        Outcome::Print(text) => {
            print_best_effort(&text);
            return CrmExit::Ok.code();
        }
        Outcome::Invalid(message) => {
            print_error(&message);
            return CrmExit::Usage.code();
        }
    };
    perform(table, args, &parsed, work)
}

fn perform(
    table: &Table,
    args: &[String],
    parsed: &Parsed,
    work: impl FnOnce(&Parsed, &mut Out) -> Result<CrmExit, Fail>,
) -> i32 {
    admin::log::start(parsed.count("verbose"));
    let mut out = match Out::open(table, args, parsed) {
        Ok(out) => out,
        Err(fail) => {
            print_error(&format!("{}: {}", table.tool, fail.message));
            return fail.exit.code();
        }
    };
    let result = work(parsed, &mut out);
    out.finish(result)
}

/// Like [`run`], for a command that only Quorate has. `tool` is its name in messages.
pub fn run_own(
    tool: &'static str,
    command: cli::Command,
    args: &[String],
    work: impl FnOnce(&Parsed, &mut Out) -> Result<CrmExit, Fail>,
) -> i32 {
    let table =
        Table { tool, summary: "", usage: "", groups: &[], options: &[], formats: &[], notes: "" };
    cli::run(command, args, |parsed| perform(&table, args, parsed, work))
}

/// Adds the options that released versions of a command shared with Pacemaker's tools.
pub fn with_old_options(command: cli::Command) -> cli::Command {
    let old = [cli::flag("verbose", 'V', ""), cli::flag("quiet", 'Q', "")];
    old.into_iter().fold(command, |command, option| {
        let is_own = command.get_arguments().any(|it| it.get_id() == option.get_id());
        if is_own { command } else { command.arg(option.hide(true)) }
    })
}

/// Writes to stdout, with terminal control characters escaped.
pub fn print_escaped(text: &str) {
    print_best_effort(&escape_lines(text));
}

/// The first failure of [`print_best_effort`], other than a closed pipe.
static LOST_OUTPUT: OnceLock<io::Error> = OnceLock::new();

/// Writes to stdout without escaping. Use it only for trusted text or machine-readable output. A
/// write error does not interrupt the command; [`final_status`] reports it.
pub fn print_best_effort(text: &str) {
    if let Err(error) = print(text)
        && error.kind() != ErrorKind::BrokenPipe
    {
        LOST_OUTPUT.get_or_init(|| error);
    }
}

/// Flushes stdout at the end of the process. Returns `status`, or a failure if the command
/// succeeded but its output was lost.
pub fn final_status(command: &str, status: i32) -> i32 {
    if status == 0 {
        print_best_effort("");
    }
    LOST_OUTPUT.get().map_or(status, |error| report_lost_output(command, error, status))
}

/// Reports a write error, and returns the exit status to use instead of `status`.
pub fn report_lost_output(command: &str, error: &dyn Display, status: i32) -> i32 {
    // Not `eprintln!`, which panics if stderr is on the same full disk.
    let _ = writeln!(
        io::stderr(),
        "{command}: could not write output: {error}; the output is incomplete"
    );
    if status == 0 { CrmExit::Ioerr.code() } else { status }
}

pub(crate) fn print(text: &str) -> io::Result<()> {
    let mut stdout = io::stdout().lock();
    stdout.write_all(text.as_bytes()).and_then(|()| stdout.flush())
}

impl Out {
    fn open(table: &Table, args: &[String], parsed: &Parsed) -> Result<Out, Fail> {
        let wanted = parsed.value("output-as").or(table.formats.first().copied()).unwrap_or("text");
        // Every tool that supports XML also supports JSON.
        let as_json = wanted == "json" && table.formats.contains(&"xml");
        let wanted = if as_json { "xml" } else { wanted };
        let format = match wanted {
            word if !table.formats.is_empty() && !table.formats.contains(&word) => None,
            "text" => Some(Format::Text),
            "xml" => Some(Format::Xml),
            "html" => Some(Format::Html),
            "console" => Some(Format::Console),
            "none" => Some(Format::None),
            _ => None,
        };
        let Some(format) = format else {
            let message = format!(
                "Invalid value for \"--output-as\": \"{wanted}\". Allowed values: {}",
                table.output_formats().join(", ")
            );
            return Err(Fail::usage(message));
        };
        let file = match parsed.value("output-to") {
            None | Some("-") => None,
            Some(path) => Some(File::create(path).map_err(|error| {
                Fail::new(
                    CrmExit::Cantcreat,
                    format!("Error creating output format {wanted}: {path}: {error}"),
                )
            })?),
        };
        let mut request = vec![table.tool.to_owned()];
        if let Some(first) = args.first() {
            request[0] = first.clone();
        }
        // Quote only the arguments that contain whitespace.
        request.extend(args.iter().skip(1).map(|word| match word.contains(char::is_whitespace) {
            true => format!("'{}'", word.replace('\'', "'\\''")),
            false => word.clone(),
        }));
        Ok(Out {
            format,
            quiet: parsed.has("quiet"),
            tool: table.tool,
            request: request.join(" "),
            file,
            write_error: None,
            messages: Vec::new(),
            elements: Vec::new(),
            html: None,
            replacement_document: None,
            as_json,
        })
    }

    pub fn is_xml(&self) -> bool {
        self.format == Format::Xml
    }

    pub fn is_text(&self) -> bool {
        self.format == Format::Text
    }

    /// In text format, writes text with terminal control characters escaped.
    pub fn text(&mut self, text: &str) {
        if self.format == Format::Text {
            self.raw(&escape_lines(text));
        }
    }

    /// In text format, writes text that contains color codes. The caller must escape untrusted
    /// parts.
    pub fn colored_text(&mut self, text: &str) {
        if self.format == Format::Text {
            self.raw(text);
        }
    }

    /// Like [`text`](Self::text), plus a newline. The caller must escape line breaks inside values.
    pub fn line(&mut self, text: &str) {
        if self.format == Format::Text {
            self.raw(&format!("{}\n", escape_lines(text)));
        }
    }

    /// In text format, writes an unescaped value on its own line, for scripts to read.
    pub fn value(&mut self, value: &str) {
        if self.format == Format::Text {
            self.raw(&format!("{value}\n"));
        }
    }

    /// In text format, writes an element as XML. The XML writer escapes control characters.
    pub fn element(&mut self, element: &Element) {
        if self.format == Format::Text {
            self.raw(&element.to_pretty());
        }
    }

    /// Writes a line of text that `--quiet` suppresses.
    pub fn info(&mut self, text: &str) {
        if !self.quiet {
            self.line(text);
        }
    }

    /// Adds an element to the document, in XML format only.
    pub fn xml(&mut self, element: impl FnOnce() -> Element) {
        if self.format == Format::Xml {
            self.elements.push(element());
        }
    }

    /// Prints a message to stderr or, in XML format, adds it to the document's errors.
    pub fn err(&mut self, text: &str) {
        match self.format {
            Format::Xml => self.messages.push(text.to_owned()),
            Format::None => {}
            Format::Text | Format::Html | Format::Console => print_error(text),
        }
    }

    /// Sets the page that is written at the end in HTML format.
    pub fn set_html(&mut self, page: String) {
        self.html = Some(page);
    }

    /// In XML format, writes `document` instead of the `<pacemaker-result>` document.
    pub fn replace_document(&mut self, document: String) {
        self.replacement_document = Some(document);
    }

    fn raw(&mut self, text: &str) {
        let written = match &mut self.file {
            Some(file) => file.write_all(text.as_bytes()),
            None => print(text),
        };
        if let Err(error) = written
            && error.kind() != ErrorKind::BrokenPipe
        {
            self.write_error.get_or_insert(error);
        }
    }

    fn finish(mut self, result: Result<CrmExit, Fail>) -> i32 {
        let exit = match result {
            Ok(exit) => exit,
            Err(fail) if fail.unparsed => {
                print_error(&format!("{}: {}", self.tool, fail.message));
                return fail.exit.code();
            }
            Err(fail) => {
                if !fail.message.is_empty() {
                    let message = format!("{}: {}", self.tool, fail.message);
                    self.err(&message);
                }
                fail.exit
            }
        };
        match self.format {
            Format::Xml if self.as_json => {
                let text = json::text(&self.request, &self.elements, exit, &self.messages);
                self.raw(&text);
            }
            Format::Xml => {
                let document = self.replacement_document.take().unwrap_or_else(|| {
                    document::result(&self.request, &self.elements, exit, &self.messages)
                });
                self.raw(&document);
            }
            Format::Html => {
                if let Some(page) = self.html.take() {
                    self.raw(&page);
                }
            }
            Format::Text | Format::Console | Format::None => {}
        }
        let Some(error) = self.write_error else { return exit.code() };
        report_lost_output(self.tool, &error, exit.code())
    }
}

pub fn text_element(name: &str, text: &str) -> Element {
    let mut element = Element::new(name);
    element.push_text(text);
    element
}
