//! Runs the user's editor.

use programs::Program;

use crate::preferences;
use corosync_conf::scratch::temp_file;

/// Opens `text` in the editor as a temporary file and returns the edited contents.
pub(crate) fn change(text: &str) -> Result<String, String> {
    let named = ["VISUAL", "EDITOR"].iter().map(|name| std::env::var(name).ok());
    let editor = [preferences::value("core.editor")]
        .into_iter()
        .chain(named)
        .find_map(|editor| editor.filter(|value| !value.trim().is_empty()))
        .unwrap_or_else(|| "vi".into());
    let dir = std::env::temp_dir();
    let file = temp_file(&dir, "crm-edit", text.as_bytes()).map_err(|error| {
        format!(
            "cannot create a temporary file in {}: {error}; set TMPDIR to a writable directory",
            dir.display()
        )
    })?;
    let mut words = editor.split_whitespace();
    let program = words.next().unwrap_or("vi");
    let status = Program::new(program).args(words).arg(file.path()).interactive();
    let edited = std::fs::read_to_string(file.path());
    match status.map_err(|error| error.cause) {
        Err(error) => Err(format!(
            "cannot run the editor `{editor}`: {error}; select another with `crm options editor \
             PROGRAM`"
        )),
        Ok(status) if !status.success() => {
            Err(format!("the editor `{editor}` failed ({status}); the edits were discarded"))
        }
        Ok(_) => edited.map_err(|error| {
            format!("cannot read the edited file: {error}; the edits were discarded")
        }),
    }
}
