//! Runs `crm_simulate` for `ptest`, `cibstatus` and `history`.

use admin::source::CibLocation;
use corosync_conf::scratch::temp_file;
use xml::Element;

use crate::builtin;

/// How far a simulation goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Depth {
    /// Show the planned actions.
    Plan,
    /// Also show the resulting status.
    Execution,
}

/// Runs the scheduler on a CIB and returns whether `crm_simulate` succeeded. `words` are the
/// command's options: `scores`, `utilization`, and `v`, `vv`, … for verbosity. `nograph` and
/// `actions` are accepted and ignored, since no graph is displayed.
pub(crate) fn document(
    location: &CibLocation,
    cib: &Element,
    depth: Depth,
    words: &[String],
) -> Result<bool, String> {
    let text = cib.to_pretty();
    let file =
        temp_file(&std::env::temp_dir(), "crm-simulate", text.as_bytes()).map_err(|error| {
            format!(
                "cannot write a temporary file for the scheduler in {}: {error}; set TMPDIR to a \
                 writable directory with free space",
                std::env::temp_dir().display()
            )
        })?;
    input(location, &file.path().to_string_lossy(), depth, words)
}

/// Like [`document`], for a CIB in a file.
pub(crate) fn input(
    location: &CibLocation,
    path: &str,
    depth: Depth,
    words: &[String],
) -> Result<bool, String> {
    let depth = if depth == Depth::Plan { "-R" } else { "-S" };
    let mut line = vec!["crm_simulate", "-x", path, depth];
    for word in words {
        match word.as_str() {
            "scores" => line.push("-s"),
            "utilization" => line.push("-U"),
            "nograph" | "actions" => {}
            word if !word.is_empty() && word.bytes().all(|byte| byte == b'v') => {
                line.extend(word.bytes().map(|_| "-V"));
            }
            word => {
                return Err(format!(
                    "expected nograph, v..., scores, actions or utilization, found `{word}`"
                ));
            }
        }
    }
    Ok(builtin::run_tool(location, &line) == 0)
}
