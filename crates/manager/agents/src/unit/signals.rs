//! Follows the states of units through systemd's signals.
//!
//! Source: org.freedesktop.systemd1(5).

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::mpsc::Receiver;

use dbus::{Bus, CallError, Value};

use super::service::Properties;
use super::{BUS, SYSTEMD, Systemd, UNIT, is_unavailable};

/// The states in which a unit stays.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Activity {
    Active,
    Inactive,
    Failed,
}

/// Distinguishes a crash from `systemctl stop`, which leaves a unit `failed` if its process exits
/// with an error. Only the latter has a job while the unit deactivates.
#[derive(Default)]
struct Unit {
    is_stopped_on_request: bool,
}

impl Unit {
    fn activity(&mut self, state: &str, has_job: bool) -> Option<Activity> {
        match state {
            "deactivating" => self.is_stopped_on_request |= has_job,
            "activating" | "active" => self.is_stopped_on_request = false,
            _ => {}
        }
        match state {
            "active" => Some(Activity::Active),
            "failed" if !self.is_stopped_on_request => Some(Activity::Failed),
            "inactive" | "failed" => Some(Activity::Inactive),
            _ => None,
        }
    }
}

/// Reports the states of `names`, which it extends from `added`. Returns when systemd has
/// reconnected to the bus, because signals and the subscription may be lost then.
pub(crate) fn follow(
    names: &mut BTreeSet<String>,
    added: &Receiver<String>,
    report: &dyn Fn(&str, Activity) -> io::Result<()>,
) -> Result<(), CallError> {
    let mut units = BTreeMap::<String, Unit>::new();
    let mut report = |name: &str, state: &str, has_job| {
        let activity = units.entry(name.to_owned()).or_default().activity(state, has_job);
        activity.map_or(Ok(()), |it| report(name, it))
    };
    names.extend(added.try_iter());
    let mut systemd =
        Systemd { bus: Bus::system()?, connect: &mut Bus::system, peer: String::new() };
    // One rule for all units: the bus limits the number of rules.
    for (sender, member, first) in
        [(SYSTEMD, "PropertiesChanged", UNIT), (BUS, "NameOwnerChanged", SYSTEMD)]
    {
        let rule = format!("type='signal',sender='{sender}',member='{member}',arg0='{first}'");
        systemd.bus.call(BUS, "/org/freedesktop/DBus", None, "AddMatch", &[Value::Str(rule)])?;
    }
    systemd.manager("Subscribe", &[])?;
    let peer = systemd.bus.answered_by().to_owned();
    // An alias has the path of its unit.
    let mut by_path = BTreeMap::<String, BTreeSet<String>>::new();
    for name in names.iter() {
        let Some(path) = path_of(&mut systemd, name)? else { continue };
        report(name, systemd.property(&path, "ActiveState")?.text().unwrap_or_default(), false)?;
        by_path.entry(path).or_default().insert(name.clone());
    }
    loop {
        let signal = systemd.bus.signal()?;
        // A new name matters only once there is a signal, so it need not interrupt the wait.
        for name in added.try_iter() {
            names.insert(name.clone());
            if let Some(path) = path_of(&mut systemd, &name)? {
                by_path.entry(path).or_default().insert(name);
            }
        }
        // NameOwnerChanged(name, old owner, new owner)
        let new_owner = signal.body.get(2).and_then(Value::text).filter(|it| !it.is_empty());
        if signal.sender == BUS && new_owner.is_some() {
            return Ok(());
        }
        if let Some(names) = by_path.get(&signal.path).filter(|_| signal.sender == peer) {
            // PropertiesChanged(interface, values, names without a value)
            let changed = Properties(signal.body.into_iter().skip(1).take(1).collect());
            let has_job = matches!(changed.list("Job"), [Value::U32(1..), _]);
            names.iter().try_for_each(|name| report(name, changed.text("ActiveState"), has_job))?;
        }
    }
}

/// `None` for an invalid name.
fn path_of(systemd: &mut Systemd<'_>, name: &str) -> Result<Option<String>, CallError> {
    match systemd.load(name) {
        Err(error @ CallError::Refused(..)) if !is_unavailable(&error) => Ok(None),
        path => path.map(Some),
    }
}

#[cfg(test)]
mod tests {
    use super::Activity::{Active, Failed, Inactive};
    use super::*;

    /// A `+` marks the states in which the unit has a job.
    fn activities(states: &str) -> Vec<Activity> {
        let mut unit = Unit::default();
        let next = |it: &str| unit.activity(it.trim_end_matches('+'), it.ends_with('+'));
        states.split(' ').filter_map(next).collect()
    }

    #[test]
    fn a_requested_stop_is_not_a_crash_even_if_it_ends_with_an_error() {
        assert_eq!(activities("deactivating failed"), [Failed]);
        assert_eq!(activities("deactivating+ failed failed"), [Inactive, Inactive]);
        assert_eq!(activities("deactivating+ inactive activating+ failed"), [Inactive, Failed]);
        assert_eq!(activities("deactivating+ failed+ active failed"), [Inactive, Active, Failed]);
    }
}
