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
#[derive(Clone, Copy)]
pub(crate) enum Activity {
    Active,
    Inactive,
    Failed,
}

/// Reports the states of `names`, which it extends from `added`. Returns when systemd has
/// reconnected to the bus, because signals and the subscription may be lost then.
pub(crate) fn follow(
    names: &mut BTreeSet<String>,
    added: &Receiver<String>,
    report: &dyn Fn(&str, Activity) -> io::Result<()>,
) -> Result<(), CallError> {
    let report = |name: &str, state: &str| match state {
        "active" => report(name, Activity::Active),
        "inactive" => report(name, Activity::Inactive),
        "failed" => report(name, Activity::Failed),
        _ => Ok(()),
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
        report(name, systemd.property(&path, "ActiveState")?.text().unwrap_or_default())?;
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
            names.iter().try_for_each(|name| report(name, changed.text("ActiveState")))?;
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
