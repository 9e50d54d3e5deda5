//! `crm_shadow`: sandbox copies of the CIB. Source: `spec/cli-pacemaker.md` §7.3.

use std::path::Path;

use admin::shadow::{self, ShadowError};
use admin::source::{self, CibLocation, OpenMode, Source};
use base::CrmExit;
use base::options::{Parsed, Table, flag, optional_value, value};
use programs::Program;
use xml::Element;

use crate::output::{self, Fail, Out, text_element};
use crate::patch_text;

#[rustfmt::skip]
pub(crate) const TABLE: Table = Table {
    tool: "crm_shadow",
    summary: "perform Pacemaker configuration changes in a sandbox",
    usage: "<query>|<command> [OPTION…]",
    groups: &[
        ("queries", "Queries:"),
        ("commands", "Commands:"),
        ("additional", "Additional Options:"),
    ],
    options: &[
        flag("which", 'w', "queries", "Indicate the active shadow copy"),
        flag("display", 'p', "queries", "Display the contents of the active shadow copy"),
        flag("diff", 'd', "queries", "Display the changes in the active shadow copy"),
        flag("file", 'F', "queries", "Display the location of the active shadow copy file"),
        value("create", 'c', "NAME", "commands", "Create a shadow copy of the active cluster configuration"),
        optional_value("create-empty", 'e', "NAME", "commands", "Create a shadow copy with an empty configuration"),
        value("commit", 'C', "NAME", "commands", "Upload the contents of a shadow copy to the cluster"),
        value("delete", 'D', "NAME", "commands", "Delete a shadow copy"),
        flag("edit", 'E', "commands", "Edit the contents of the active shadow copy with your $EDITOR"),
        value("reset", 'r', "NAME", "commands", "Recreate a shadow copy from the active cluster configuration"),
        value("switch", 's', "NAME", "commands", "(Advanced) Switch to a shadow copy"),
        flag("force", 'f', "additional", "(Advanced) Force the action to be performed"),
        flag("batch", 'b', "additional", "(Advanced) Don't spawn a new shell"),
        flag("all", 'a', "additional", "(Advanced) Upload the entire CIB, including status, with --commit"),
        value("validate-with", 'v', "SCHEMA", "additional", "(Advanced) Create an older configuration version"),
    ],
    formats: &["text", "xml"],
    notes: "",
};

pub fn main(location: &CibLocation, args: &[String]) -> i32 {
    output::run(&TABLE, args, |parsed, out| work(location, parsed, out))
}

const COMMANDS: &[&str] = &[
    "which",
    "display",
    "diff",
    "file",
    "create",
    "create-empty",
    "commit",
    "delete",
    "edit",
    "reset",
    "switch",
];

fn work(location: &CibLocation, parsed: &Parsed, out: &mut Out) -> Result<CrmExit, Fail> {
    let Some(command) = parsed.items.iter().rev().find(|item| COMMANDS.contains(&item.name)) else {
        return Err(Fail::usage("A query or command is required; --help-all lists them"));
    };
    let name = match (&command.value, location.shadow.as_deref()) {
        (Some(name), _) => name.clone(),
        (None, Some(name)) => name.to_owned(),
        (None, None) => {
            return Err(Fail::new(CrmExit::Nosuch, "No active shadow configuration defined"));
        }
    };
    let file = location.shadow_file(&name);
    match command.name {
        "which" => {
            out.line(&name);
            out.xml(|| Element::new("shadow").with("instance", name.as_str()));
            Ok(CrmExit::Ok)
        }
        "file" => {
            let path = file.to_string_lossy().into_owned();
            out.line(&path);
            out.xml(|| {
                Element::new("shadow").with("instance", name.as_str()).with("file", path.as_str())
            });
            Ok(CrmExit::Ok)
        }
        "display" => {
            let document = read(location, &name)?;
            out.element(&document);
            out.xml(|| {
                let content = text_element("content", &document.to_pretty());
                Element::new("shadow").with("instance", name.as_str()).with_child(content)
            });
            Ok(CrmExit::Ok)
        }
        "diff" => diff(location, &name, out),
        "edit" => edit(&file),
        "switch" => {
            read(location, &name)?;
            enter(parsed, out, &name, "To switch to the named shadow instance");
            Ok(CrmExit::Ok)
        }
        "create" => create(location, parsed, out, &name, &file),
        "create-empty" => create_empty(location, parsed, out, &name, &file),
        "reset" => reset(location, parsed, out, &name, &file),
        "commit" => commit(location, parsed, &name),
        _ => delete(location, parsed, out, &name),
    }
}

fn fail(error: ShadowError) -> Fail {
    let exit = match &error {
        ShadowError::ReadFailed(_, rc)
        | ShadowError::CreateDirFailed(_, rc)
        | ShadowError::WriteFailed(_, rc)
        | ShadowError::RemoveFailed(_, rc)
        | ShadowError::NoCluster(rc)
        | ShadowError::Refused(_, rc) => rc.exit(),
        ShadowError::InvalidXml(..) | ShadowError::Empty(_) => CrmExit::Config,
    };
    Fail::new(exit, error.to_string())
}

fn read(location: &CibLocation, name: &str) -> Result<Element, Fail> {
    shadow::read(location, name).map_err(fail)
}

/// Opens the cluster's CIB or `CIB_file`, ignoring any active shadow CIB.
fn real(location: &CibLocation) -> Result<Source, Fail> {
    location
        .open_real("crm_shadow", OpenMode::ReadOnly)
        .map_err(|rc| Fail::new(rc.exit(), format!("Could not connect to CIB: {rc}")))
}

fn real_document(location: &CibLocation) -> Result<Element, Fail> {
    real(location)?
        .document()
        .map_err(|rc| Fail::new(rc.exit(), format!("Could not connect to the CIB manager: {rc}")))
}

fn diff(location: &CibLocation, name: &str, out: &mut Out) -> Result<CrmExit, Fail> {
    let old = real_document(location)?;
    let new = read(location, name)?;
    let patch = cib::diff::diff(&old, &new);
    out.xml(|| {
        let mut shadow = Element::new("shadow").with("instance", name);
        if let Some(patch) = &patch {
            let mut holder = Element::new("xml-patchset");
            holder.push_text(patch.to_pretty());
            shadow.push(holder);
        }
        shadow
    });
    match patch {
        None => Ok(CrmExit::Ok),
        Some(patch) => {
            out.text(&patch_text::render(&patch));
            Ok(CrmExit::Error)
        }
    }
}

fn edit(file: &Path) -> Result<CrmExit, Fail> {
    let Some(editor) = std::env::var("EDITOR").ok().filter(|editor| !editor.is_empty()) else {
        return Err(Fail::new(CrmExit::NotConfigured, "No value for EDITOR defined"));
    };
    let status = Program::new(&editor).arg(file).interactive();
    let status = status.map_err(|error| {
        Fail::new(CrmExit::Oserr, format!("Could not invoke EDITOR {editor}: {}", error.cause))
    })?;
    Ok(if status.success() { CrmExit::Ok } else { CrmExit::Error })
}

fn refuse_overwrite(parsed: &Parsed, name: &str, file: &Path) -> Result<(), Fail> {
    if file.exists() && !parsed.has("force") {
        return Err(Fail::new(
            CrmExit::Cantcreat,
            format!(
                "A shadow instance '{name}' already exists.\nTo prevent accidental destruction of the shadow file, \
                 the --force flag is required in order to proceed."
            ),
        ));
    }
    Ok(())
}

const CREATED: &str = "A new shadow instance was created. To begin using it";

fn create(
    location: &CibLocation,
    parsed: &Parsed,
    out: &mut Out,
    name: &str,
    file: &Path,
) -> Result<CrmExit, Fail> {
    refuse_overwrite(parsed, name, file)?;
    let document = real_document(location)?;
    shadow::save(location, name, &document).map_err(fail)?;
    enter(parsed, out, name, CREATED);
    Ok(CrmExit::Ok)
}

fn create_empty(
    location: &CibLocation,
    parsed: &Parsed,
    out: &mut Out,
    name: &str,
    file: &Path,
) -> Result<CrmExit, Fail> {
    refuse_overwrite(parsed, name, file)?;
    let schema = parsed.value("validate-with");
    let Some(document) = source::empty_cib(schema) else {
        return Err(Fail::usage(format!(
            "Invalid schema '{}': expected a name such as pacemaker-3.9, or none",
            schema.unwrap_or("")
        )));
    };
    shadow::save(location, name, &document).map_err(fail)?;
    out.line(&format!(
        "Created new {} configuration",
        document.get("validate-with").unwrap_or("pacemaker")
    ));
    enter(parsed, out, name, CREATED);
    Ok(CrmExit::Ok)
}

fn reset(
    location: &CibLocation,
    parsed: &Parsed,
    out: &mut Out,
    name: &str,
    file: &Path,
) -> Result<CrmExit, Fail> {
    // --force is required only if the copy is made from `CIB_file`: a copy of a live cluster is
    // easy to recreate.
    let is_live = location.file.is_none();
    let refusal = refuse_without_force(
        location,
        parsed,
        name,
        "The reset command overwrites the active shadow configuration.",
        "To prevent accidental destruction of the shadow file, the --force flag is required in order to proceed.",
    );
    if !is_live {
        refusal?;
    }
    if !file.exists() && !parsed.has("force") {
        read(location, name)?;
    }
    let document = real_document(location)?;
    shadow::save(location, name, &document).map_err(fail)?;
    enter(parsed, out, name, CREATED);
    Ok(CrmExit::Ok)
}

/// Fails unless `--force` was given. The message starts with `what` and ends with `why`.
fn refuse_without_force(
    location: &CibLocation,
    parsed: &Parsed,
    name: &str,
    what: &str,
    why: &str,
) -> Result<(), Fail> {
    if parsed.has("force") {
        return Ok(());
    }
    let mut message = what.to_owned();
    if let Some(active) = location.shadow.as_deref()
        && active != name
    {
        message.push_str(&format!(
            "\nAdditionally, the supplied shadow instance ({name}) is not the same as the active one ({active})."
        ));
    }
    Err(Fail::usage(format!("{message}\n{why}")))
}

fn commit(location: &CibLocation, parsed: &Parsed, name: &str) -> Result<CrmExit, Fail> {
    refuse_without_force(
        location,
        parsed,
        name,
        "The commit command overwrites the active cluster configuration.",
        "To prevent accidental destruction of the cluster, the --force flag is required in order to proceed.",
    )?;
    shadow::commit(location, "crm_shadow", name, parsed.has("all")).map_err(fail)?;
    Ok(CrmExit::Ok)
}

fn delete(
    location: &CibLocation,
    parsed: &Parsed,
    out: &mut Out,
    name: &str,
) -> Result<CrmExit, Fail> {
    refuse_without_force(
        location,
        parsed,
        name,
        "The delete command removes the specified shadow file.",
        "To prevent accidental destruction of the shadow file, the --force flag is required in order to proceed.",
    )?;
    shadow::remove(location, name).map_err(fail)?;
    leave(location, out, name);
    Ok(CrmExit::Ok)
}

fn instruct(out: &mut Out, text: &str) {
    out.line(text);
    out.xml(|| text_element("instruction", text));
}

/// Starts a shell with `CIB_shadow` set, or prints how to set it.
fn enter(parsed: &Parsed, out: &mut Out, name: &str, intro: &str) {
    if parsed.has("batch") {
        instruct(
            out,
            &format!("{intro}, enter the following into your shell:\n\texport CIB_shadow={name}"),
        );
        return;
    }
    let Some(shell) = std::env::var("SHELL").ok().filter(|shell| !shell.is_empty()) else {
        instruct(
            out,
            &format!("{intro}, enter the following into your shell:\n\texport CIB_shadow={name}"),
        );
        return;
    };
    out.line("Setting up shadow instance");
    let prompt = format!("shadow[{name}] # ");
    let options: &[&str] = if shell.ends_with("bash") { &["--norc", "--noprofile"] } else { &[] };
    let status =
        Program::new(&shell).args(options).env("PS1", prompt).env("CIB_shadow", name).interactive();
    if let Err(error) = status {
        out.err(&format!("crm_shadow: Failed to launch shell '{shell}': {}", error.cause));
    }
}

/// Prints a reminder to unset `CIB_shadow` if it names this shadow CIB.
fn leave(location: &CibLocation, out: &mut Out, name: &str) {
    if location.shadow.as_deref() == Some(name) {
        instruct(
            out,
            "Remember to unset the CIB_shadow variable by entering the following into your shell:\n\tunset CIB_shadow",
        );
    }
}
