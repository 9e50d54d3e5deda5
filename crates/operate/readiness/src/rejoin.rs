//! Checks whether this node would join the cluster after a reboot.

use agents::units::Units;
use base::paths::COROSYNC_CONF;
use corosync_client::cmap::{self, Cmap};
use corosync_conf::cmap::Map;
use corosync_conf::device_client::DeviceClient;
use corosync_conf::machine::{Machine, read_config};
use corosync_conf::{fingerprint, totem};
use status::readiness::CheckResult::{Fails, Hint, Risk, Unchecked};
use status::readiness::Note;

pub(crate) fn check(units: &Units, is_remote: bool) -> Vec<Note> {
    let mut found = enabled_units(units, is_remote);
    found.extend(doctor::free_space());
    if is_remote {
        return found;
    }
    // A job changes the files first, and then the engine.
    let (had_job, differences) = (admin::node_job::current().is_some(), files());
    match differences {
        _ if had_job || admin::node_job::current().is_some() => {
            found.push(Unchecked.note("the files that a job is changing"));
        }
        Ok(notes) => found.extend(notes),
        Err(why) => found.push(Fails.note(format!("corosync would not start: {why}"))),
    }
    found
}

fn enabled_units(units: &Units, is_remote: bool) -> Vec<Note> {
    let client = DeviceClient::current();
    // Pacemaker's unit starts corosync. Some administrators start it by hand on purpose.
    let needed = [
        ("pacemaker", !is_remote, Hint),
        ("pacemaker_remote", is_remote, Hint),
        ("sbd", pacemaker_client::sbd::pid().is_some(), Fails),
        ("corosync-qdevice", client == Some(DeviceClient::Qdevice), Hint),
    ];
    let mut found = Vec::new();
    for (name, _, verdict) in needed.into_iter().filter(|it| it.1) {
        let unit = format!("{name}.service");
        // An enabled sbd starts with the cluster, also if that is started by hand.
        if units.get(&unit).is_ok_and(|it| !it.is_enabled)
            && agents::boot::starts(units, &unit, &[]).unwrap_or_default().is_empty()
        {
            found.push(
                verdict
                    .note(format!("{name} is not enabled at boot; run `systemctl enable {name}`")),
            );
        }
    }
    // Debian's package enables the unit, and corosync then requires it.
    let is_unused = |it: &agents::unit::Definition| it.is_enabled && !it.is_active;
    if !is_remote
        && pacemaker_client::sbd::pid().is_none()
        && units.get("sbd.service").is_ok_and(|it| is_unused(&it))
    {
        found.push(Risk.note(
            "sbd is enabled but does not run, and corosync does not start if sbd fails; set it up, \
             or run `systemctl disable sbd`",
        ));
    }
    // corosync's unit starts quorate-member, whether that is enabled or not.
    for (unit, is_needed, verdict) in [
        ("corosync.service", !is_remote, Fails),
        ("quorate-member.service", client == Some(DeviceClient::Ours), Risk),
    ] {
        if is_needed && units.get(unit).is_ok_and(|it| it.load_error.is_some()) {
            found.push(verdict.note(format!("{unit} is masked or invalid")));
        }
    }
    found
}

/// Compares the engine's files with the running engine.
fn files() -> Result<Vec<Note>, String> {
    let statistics =
        Cmap::connect_to(cmap::Map::Stats).and_then(|mut it| it.entries(fingerprint::PREFIX));
    let unchecked = Unchecked.note("the files of corosync, which does not report its settings");
    let Ok(running @ [_, ..]) = statistics.as_deref() else { return Ok(vec![unchecked]) };
    let file = read_config(COROSYNC_CONF.path())?;
    let Ok(differences) = doctor::differences_from_engine(&file) else {
        return Ok(vec![unchecked]);
    };
    let mut map = Map::new();
    for (key, value) in file.keys {
        map.put(&key, value);
    }
    // The key, and the addresses behind names, can change although `corosync.conf` does not.
    let stored = totem::read(&mut map, &Machine, &mut Vec::new())?;
    let differs = |it: &fingerprint::Fingerprint| {
        let is_same_setting = |key: &str| key.strip_prefix(fingerprint::PREFIX) == Some(it.name);
        running
            .iter()
            .any(|(key, value)| is_same_setting(key) && value.as_i128() != Some(it.value.into()))
    };
    let derived = fingerprint::of(&stored).into_iter().filter(differs);
    let derived = derived.map(|it| (Fails, it.subject.to_owned()));
    let settings = differences
        .iter()
        .map(|it| (if it.affects_membership() { Fails } else { Risk }, it.to_string()));
    let notes = derived.chain(settings).map(|(verdict, subject)| {
        verdict.note(format!("{subject} on disk differs from that of the running corosync"))
    });
    Ok(notes.collect())
}
