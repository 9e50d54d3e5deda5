//! `quorate lock`: runs a command while holding a cluster-wide lock.
//!
//! Two processes do this. The `front` is the one that the user has started: it forwards signals and
//! exits when the command does. Its child, the `supervisor`, holds the lock, runs the command, and
//! remains until the command's last descendant has ended. If one of the two is killed, the other
//! still keeps the command from running without the lock.

mod acquire;
mod descendants;
mod front;
mod list;
pub(crate) mod supervisor;
mod system;

use std::time::Duration;

use ais::protocol::locks::Mode;
use ais_client::Wait;
use base::CrmExit;
use cli::{Parsed, flag, operand, operands, value};

use crate::arguments;
use crate::command::{Command, number, span};
use crate::failure::Failure;

pub(crate) const COMMAND: Command = Command {
    name: "lock",
    describe,
    own_statuses: &[
        (CrmExit::Oserr, "the command cannot be supervised, or its supervisor was killed"),
        (CrmExit::Tempfail, "the lock is not free (--no-wait)"),
        (CrmExit::Expired, "the lock was lost, and the command was stopped"),
        (CrmExit::Timeout, "the lock was not granted in time"),
    ],
};

fn describe() -> cli::Command {
    cli::command("lock", "run a command while holding a cluster-wide lock")
        .override_usage(
            "\
quorate lock [OPTIONS] NAME COMMAND [ARGUMENT...]
       quorate lock [OPTIONS] NAME -c TEXT
       quorate lock --list [--json] [PREFIX]",
        )
        .before_help(
            "\
Waits for the lock NAME, runs the command, and exits with the command's status. As with flock(1),
the lock is held until the command and all its descendants have ended. Signals are forwarded to the
command. QUORATE_LOCK_TOKEN in its environment is a number that rises with each grant.

If this node loses quorum or quorate-ais ends, the command and its descendants get SIGTERM, and
SIGKILL 0.5 s later. If this node is cut off, other nodes get the lock only after it is fenced. That
needs stonith-enabled=true, and pacemaker running on this node and on one of those nodes.

--once-per divides the time since 1970 (UTC) into periods. If any node has started a command under
this lock with --once-per in the current period, the command is skipped with status 0.

--list prints for each lock its name, state, mode, node, process and token. SIGTERM to the listed
process of a `quorate lock` reaches the command and all its descendants.",
        )
        .args([
            flag("shared", 's', "take a shared lock, which excludes only exclusive ones"),
            flag("exclusive", 'x', "take an exclusive lock (default; also -e)").short_alias('e'),
            flag("no-wait", 'n', "fail if the lock is not free (also --nonblock, --nb)").aliases([
                "nonblock",
                "nonblocking",
                "nb",
            ]),
            value(
                "timeout",
                'w',
                "TIME",
                "fail if the lock is not granted in this time (also --wait)",
            )
            .alias("wait"),
            value(
                "conflict-exit-code",
                'E',
                "N",
                "exit with N instead of 75 or 124, and if skipped",
            ),
            value("command", 'c', "TEXT", "run TEXT with $SHELL -c"),
            flag(
                "close",
                'o',
                "release the lock when the command ends, even if descendants remain",
            ),
            flag("standby", ' ', "also wait for quorum, and for quorate-ais to start"),
            value(
                "once-per",
                ' ',
                "TIME",
                "run at most once per period in the cluster, such as 1d",
            ),
            flag("list", 'l', "list the locks with their holders and waiters"),
            flag("verbose", ' ', "report the grant or the skip on standard error"),
            flag("json", ' ', "print the name, mode and token as JSON before the command runs"),
            // flock(1) has it. It has no effect: signals reach the command anyway.
            flag("no-fork", 'F', "").hide(true),
            operand("NAME", "the lock's name"),
            operands("COMMAND", "the program and its arguments").trailing_var_arg(true),
        ])
}

/// What to lock and to run. The texts are [`arguments::words`].
#[derive(Clone, Debug, PartialEq, Eq)]
struct Job {
    name: String,
    program: String,
    arguments: Vec<String>,
    mode: Mode,
    wait: Wait,
    conflict_status: Option<u8>,
    is_standby: bool,
    period: Option<Duration>,
}

impl Job {
    fn new(parsed: &Parsed) -> Result<Job, Failure> {
        let (name, program, arguments) = match (&parsed.rest[..], parsed.value("command")) {
            ([name], Some(text)) => {
                let shell = std::env::var("SHELL").ok().filter(|shell| !shell.is_empty());
                (name, shell.unwrap_or("/bin/sh".into()), vec!["-c".into(), text.into()])
            }
            (_, Some(_)) => {
                return Err(Failure::usage("-c requires the name of a lock and one argument"));
            }
            ([name, program, arguments @ ..], None) => (name, program.clone(), arguments.to_vec()),
            _ => return Err(Failure::usage("expected the name of a lock and a command")),
        };
        // As with flock(1), the last mode counts, and --no-wait overrides --timeout.
        let mode = parsed.items.iter().rfind(|item| matches!(item.name, "shared" | "exclusive"));
        let is_shared = mode.is_some_and(|item| item.name == "shared");
        let timeout = span(parsed, "timeout")?.map_or(Wait::Indefinitely, Wait::For);
        let period = span(parsed, "once-per")?;
        if period.is_some_and(|period| period < Duration::from_secs(1)) {
            return Err(Failure::usage("invalid --once-per: expected at least 1s"));
        } else if period.is_some() && (is_shared || name.is_empty()) {
            return Err(Failure::usage("--once-per requires an exclusive lock with a name"));
        } else if parsed.has("standby") && parsed.has("no-wait") {
            return Err(Failure::usage("--standby cannot be combined with --no-wait"));
        }
        Ok(Job {
            name: name.clone(),
            program,
            arguments,
            mode: if is_shared { Mode::Shared } else { Mode::Exclusive },
            wait: if parsed.has("no-wait") { Wait::Never } else { timeout },
            conflict_status: number(parsed, "conflict-exit-code", "a number from 0 to 255")?,
            is_standby: parsed.has("standby"),
            period,
        })
    }

    fn cannot_supervise(&self, error: &std::io::Error) -> Failure {
        let why = base::os_error::with_remedy(error);
        Failure::new(CrmExit::Oserr, format!("cannot supervise {}: {why}", self.program))
    }
}

fn mode_name(mode: Mode) -> &'static str {
    match mode {
        Mode::Shared => "shared",
        Mode::Exclusive => "exclusive",
    }
}

pub(crate) fn main(args: &[String]) -> i32 {
    let words = arguments::words(args);
    COMMAND.run(&words, |parsed| match parsed.has("list") {
        true => list::run(parsed).map(|()| 0),
        false => front::run(&Job::new(parsed)?, &words),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse_line(line: &str) -> Parsed {
        cli::parse(describe(), &Vec::from_iter(line.split(' '))).unwrap()
    }

    #[test]
    fn options_after_the_commands_name_belong_to_the_command() {
        for line in ["-w 3 a ls -l --json", "a -w 3 ls -l --json", "-w 3 a -- ls -l --json"] {
            let parsed = parse_line(line);
            assert_eq!(parsed.rest, ["a", "ls", "-l", "--json"], "{line}");
            assert_eq!((parsed.value("timeout"), parsed.has("json")), (Some("3"), false), "{line}");
        }
    }

    #[test]
    fn the_spellings_of_flock_are_accepted() {
        let job = |line| Job::new(&parse_line(line));
        for (line, same) in [
            ("-xn a true", "--no-wait a true"),
            ("-s -e --nb -w 3 a true", "--no-wait a true"),
            ("-x -s --nonblock a true", "--shared --no-wait a true"),
            ("--wait 0.5 -F a true", "--timeout 500ms a true"),
        ] {
            assert_eq!(job(line).unwrap(), job(same).unwrap(), "{line}");
        }
        assert_eq!(job("a -c true").unwrap().arguments, ["-c", "true"]);
        for line in
            ["a -c true b", "-E 256 a true", "-s --once-per 1h a true", "--once-per 0 a true"]
        {
            assert_eq!(job(line).unwrap_err().status, 64, "{line}");
        }
    }
}
