//! `crm_diff`: creates and applies XML patches. Source: `spec/cli-pacemaker.md` §7.4.

use admin::source;
use base::CrmExit;
use base::options::{Parsed, Table, flag, value};
use cib::FeatureSet;
use xml::Element;

use crate::output::{self, Fail, Out, text_element};

#[rustfmt::skip]
pub(crate) const TABLE: Table = Table {
    tool: "crm_diff",
    summary: "compare two Pacemaker configurations (in XML format) to produce a custom diff-like output, or apply such an output as a patch",
    usage: "[OPTION…]",
    groups: &[
        ("xml", "Original XML:"),
        ("operation", "Operation:"),
        ("additional", "Additional Options:"),
    ],
    options: &[
        value("original", 'o', "FILE", "xml", "XML is contained in this file (- for stdin)"),
        value("original-string", 'O', "STRING", "xml", "XML is contained in this string"),
        value("new", 'n', "FILE", "operation", "Compare the original XML to the contents of this file"),
        value("new-string", 'N', "STRING", "operation", "Compare the original XML to this string"),
        value("patch", 'p', "FILE", "operation", "Patch the original XML with the contents of this file"),
        flag("cib", 'c', "additional", "Compare/patch the inputs as a CIB (includes versions details)"),
        flag("stdin", 's', "additional", "Read the inputs from stdin"),
        flag("no-version", 'u', "additional", "Generate the difference without versions details"),
    ],
    formats: &["text", "xml"],
    notes: "Exit status 0: no difference, or the patch was applied. 1: differences were found.",
};

pub fn main(args: &[String]) -> i32 {
    output::run(&TABLE, args, work)
}

/// Reads the XML given with the option named `file` or `string`, or else from stdin with `--stdin`.
fn load(parsed: &Parsed, file: &str, string: &str) -> Result<Option<Element>, Fail> {
    let (text, name) = match (parsed.value(file), parsed.value(string)) {
        (Some(path), _) => {
            let text = if path == "-" { source::read_stdin() } else { source::read_file(path) };
            let text = text.map_err(|error| {
                Fail::new(CrmExit::Dataerr, format!("Could not read {path}: {error}"))
            })?;
            (text, path.to_owned())
        }
        (None, Some(text)) => (text.to_owned(), "input string".to_owned()),
        (None, None) if parsed.has("stdin") => {
            let text = source::read_stdin();
            (
                text.map_err(|error| {
                    Fail::new(CrmExit::Noinput, format!("Could not read stdin: {error}"))
                })?,
                "stdin".to_owned(),
            )
        }
        (None, None) => return Ok(None),
    };
    crate::xml_input::parse(&text)
        .map(Some)
        .map_err(|error| Fail::new(CrmExit::Dataerr, format!("Could not parse {name}: {error}")))
}

fn missing_input(which: &str) -> Fail {
    let text = format!(
        "Could not parse the {which} XML fragment: none was given. Give the first with -o or -O, \
         and the second with -n, -N or -p"
    );
    Fail::new(CrmExit::Dataerr, text)
}

fn work(parsed: &Parsed, out: &mut Out) -> Result<CrmExit, Fail> {
    if parsed.has("cib") && parsed.has("no-version") {
        return Err(Fail::usage("-u/--no-version incompatible with -c/--cib"));
    }
    let Some(old) = load(parsed, "original", "original-string")? else {
        return Err(missing_input("first"));
    };
    if parsed.value("patch").is_some() {
        if parsed.has("no-version") {
            out.err("Warning: -u/--no-version ignored with -p/--patch");
        }
        let patch = load(parsed, "patch", "")?;
        let patch =
            patch.ok_or_else(|| Fail::usage("Could not parse the patch: none was given"))?;
        return apply(&old, &patch, out);
    }
    let Some(new) = load(parsed, "new", "new-string")? else {
        return Err(missing_input("second"));
    };
    let patch = if parsed.has("no-version") {
        without_versions(&old, &new)
    } else if parsed.has("cib") {
        cib::diff::diff_significant(&old, &new)
    } else {
        cib::diff::diff(&old, &new)
    };
    let Some(mut patch) = patch else { return Ok(CrmExit::Ok) };
    if parsed.has("cib")
        && let Some(digest) = cib::digest::common(&new, feature_set_of(&new))
    {
        patch.set("digest", digest);
    }
    out.element(&patch);
    out.xml(|| text_element("patchset", &patch.to_pretty()));
    Ok(CrmExit::Error)
}

/// The feature set, which selects the digest algorithm. Defaults to the oldest.
fn feature_set_of(document: &Element) -> FeatureSet {
    FeatureSet::of(document).unwrap_or(FeatureSet::new(0, 0, 0))
}

/// A patch that ignores differences in the CIB version and has no `<version>` element.
fn without_versions(old: &Element, new: &Element) -> Option<Element> {
    let mut new = new.clone();
    for name in ["admin_epoch", "epoch", "num_updates"] {
        match old.get(name) {
            Some(value) => new.set(name, value),
            None => drop(new.unset(name)),
        }
    }
    let mut patch = cib::diff::diff(old, &new)?;
    patch.retain_children(|child| child.name() != "version");
    Some(patch)
}

fn apply(old: &Element, patch: &Element, out: &mut Out) -> Result<CrmExit, Fail> {
    let failed = |text: String| Fail::new(CrmExit::Error, format!("Could not apply patch: {text}"));
    let new = cib::patch::apply(old, patch).map_err(|rc| failed(rc.description()))?;
    if let Some(digest) = patch.get("digest")
        && !cib::digest::is_for_feature_set(&new, feature_set_of(&new), digest)
    {
        return Err(failed("Application of update diff failed".to_owned()));
    }
    out.element(&new);
    out.xml(|| text_element("updated", &new.to_pretty()));
    Ok(CrmExit::Ok)
}
