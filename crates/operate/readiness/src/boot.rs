//! Says what starts a unit at boot, and how to end that.

use agents::boot::{self, Cause, Start};
use agents::units::Units;
use base::text::shell_word;
use status::readiness::CheckResult::{Fails, Risk, Unchecked};
use status::readiness::Note;

const RELOAD: &str = "and run `systemctl daemon-reload`";

/// The command that disables the unit, unless it would fail to, or would remove a name of the unit.
fn disable_command(units: &Units, name: &str) -> Option<String> {
    let unit = units.get(name).ok()?;
    let starts = boot::starts(units, name, &[]).ok()?;
    // Without the option `--runtime`, it leaves the links in /run.
    let is_removed = |it: &Start| match &it.cause {
        Cause::Link(link) => it.unit == unit.id && link.starts_with(base::paths::UNITS.path()),
        cause => *cause == Cause::InitScript,
    };
    let is_safe = unit.is_init_script || !boot::is_known_by_link(&unit);
    (is_safe && starts.iter().all(is_removed))
        .then(|| format!("run `systemctl disable {}`", shell_word(name)))
}

fn text(units: &Units, name: &str, Start { unit, by, cause }: &Start) -> String {
    let is_trigger = units.get(name).is_ok_and(|it| it.id != *unit);
    let remedy = match cause {
        Cause::Link(link) => disable_command(units, unit)
            .unwrap_or_else(|| format!("remove the link {}, {RELOAD}", link.display())),
        Cause::InitScript => format!("run `systemctl disable {}`", shell_word(unit)),
        Cause::ForeignLink { mask } => format!("link {} to /dev/null, {RELOAD}", mask.display()),
        Cause::Socket => {
            let disable = disable_command(units, by).unwrap_or_else(|| format!("disable {by}"));
            format!("add that socket to the service, or {disable}")
        }
        Cause::Dependency => {
            match disable_command(units, by).filter(|_| !by.ends_with(".target")) {
                Some(command) => format!("remove that dependency, or {command}"),
                None => format!("remove that dependency, {RELOAD}"),
            }
        }
    };
    let what = match cause {
        Cause::Link(_) | Cause::InitScript if !is_trigger => format!("{name} is enabled at boot"),
        Cause::Dependency if is_trigger => format!("{by} starts {name} at boot through {unit}"),
        _ if is_trigger => format!("{unit} starts {name} after a boot"),
        _ => format!("{by} starts {name} at boot"),
    };
    format!("{what}, so it can run twice; {remedy}")
}

/// The notes for a unit that only the cluster may start.
pub(crate) fn risks(units: &Units, name: &str) -> Vec<Note> {
    match boot::starts(units, name, &[]) {
        Ok(all) => all.iter().map(|it| Risk.note(text(units, name, it))).collect(),
        Err(why) => vec![Unchecked.note(format!("whether {name} starts at boot: {why}"))],
    }
}

/// Whether the job of a new service must disable this unit, and the notes that replace its
/// [`risks`]. The job also disables the units in `new`.
pub(crate) fn takeover(units: &Units, name: &str, new: &[String]) -> (bool, Vec<Note>) {
    let all = match boot::starts(units, name, new) {
        Ok(all) => all,
        Err(why) => {
            let note = Fails.note(format!("cannot check whether {name} starts at boot: {why}"));
            return (false, vec![note]);
        }
    };
    let note = |it: &Start| match it.is_removable() {
        true => units.get(name).is_ok_and(|own| own.id != it.unit).then(|| {
            Risk.note(format!("{} starts {name}; the cluster disables and stops that", it.unit))
        }),
        false => Some(Fails.note(text(units, name, it))),
    };
    let has_aliases = units.get(name).is_ok_and(|it| !boot::enabling_aliases(&it).is_empty());
    (has_aliases || all.iter().any(Start::is_removable), all.iter().filter_map(note).collect())
}
