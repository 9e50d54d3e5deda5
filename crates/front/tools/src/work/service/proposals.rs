//! Offers the files and the ready command that `quorate service add` finds on this node.

use std::io::IsTerminal as _;

use base::text::shell_word;
use cli::{Arg, Parsed, flag};
use plans::service::Parts;
use readiness::Proposals;

use crate::work::{Console, confirm};

const ACCEPT: &str = "accept-proposals";

pub(super) fn option() -> Arg {
    flag(ACCEPT, ' ', "take the files and the ready command that the unit and its package suggest")
}

/// `parts`, with the proposals if the administrator takes them. `old` has those of an existing
/// service of that name.
pub(super) fn offer(
    parsed: &Parsed,
    console: &Console,
    parts: Parts,
    old: Option<&Parts>,
) -> Parts {
    let is_accepted = parsed.has(ACCEPT);
    if !is_accepted && (old.is_some() || parsed.has("json")) {
        return parts;
    }
    // A repeated command must change nothing, although the proposals may be others by now.
    if let Some(old) = old {
        let has_paths = parts.files.iter().any(|it| it.starts_with('/'));
        let files = if has_paths { parts.files } else { old.files.clone() };
        return Parts {
            files,
            ready_command: parts.ready_command.or(old.ready_command.clone()),
            ..parts
        };
    }
    let Proposals { mut files, mut ready_command } = readiness::proposals(&parts);
    // An empty value declines a proposal.
    let is_declined = |name| parsed.values(name).any(|it| it.trim().is_empty());
    files.retain(|_| !is_declined("files"));
    ready_command.take_if(|_| is_declined("ready-command"));
    let lines = ready_command.iter().map(|it| format!("--ready-command {}", shell_word(it)));
    let lines =
        Vec::from_iter(lines.chain(files.iter().map(|it| format!("--files {}", shell_word(it)))));
    if lines.is_empty() {
        return parts;
    }
    console.section("Proposed checks for each node", lines);
    let may_ask = !parsed.has("yes") && !parsed.has("plan") && std::io::stdin().is_terminal();
    let is_taken = is_accepted || may_ask && confirm("Take these proposals?").is_ok();
    if !is_taken {
        console.line(&format!("They are not taken. --{ACCEPT} takes them, and so does `quorate service set` with these options."));
        return parts;
    }
    files.extend(parts.files);
    Parts { files, ready_command: parts.ready_command.or(ready_command), ..parts }
}
