//! The settings of a unit that only a few checks need.
//!
//! Source: org.freedesktop.systemd1(5).

use std::path::{Path, PathBuf};
use std::time::Duration;

use agents::unit::Definition;
use dbus::{Bus, Value};

/// The administrator's units and drop-ins.
const LOCAL_UNITS: &str = "/etc/systemd/system";

#[derive(Default)]
pub(crate) struct Extras {
    /// `RootDirectory` or `RootImage` is set.
    pub has_own_root: bool,
    /// The paths at which the unit sees something else than this node does.
    pub bind_targets: Vec<String>,
    /// What it mounts there, without the optional sources.
    pub bind_sources: Vec<String>,
    /// Also the optional ones.
    pub environment_files: Vec<String>,
    pub reloads: Vec<Vec<String>>,
}

fn elements(value: &Value) -> &[Value] {
    match value {
        Value::Array(all) | Value::Struct(all) => all,
        Value::Variant(inner) => elements(inner),
        _ => &[],
    }
}

impl Extras {
    /// `None` if systemd does not answer.
    pub fn read(unit: &str) -> Option<Extras> {
        let mut bus = Bus::system().ok()?;
        bus.set_timeout(Duration::from_secs(10)).ok()?;
        let escaped = String::from_iter(unit.bytes().map(|it| format!("_{it:02x}")));
        let object = format!("/org/freedesktop/systemd1/unit/{escaped}");
        let (interface, all) = ("org.freedesktop.DBus.Properties", [Value::Str(String::new())]);
        let answer =
            bus.call("org.freedesktop.systemd1", &object, Some(interface), "GetAll", &all).ok()?;
        let get = |name| {
            let mut pairs = answer.iter().flat_map(elements).map(elements);
            pairs.find(|it| it.first().and_then(Value::text) == Some(name))?.get(1)
        };
        let rows = |name| get(name).into_iter().flat_map(elements).map(elements);
        let text = |row: &[Value], at: usize| Some(row.get(at)?.text()?.to_owned());
        let binds = || rows("BindPaths").chain(rows("BindReadOnlyPaths"));
        let needed = binds().filter(|row| matches!(row.get(2), Some(Value::U32(0))));
        let command = |row: &[Value]| {
            let words = row.first().into_iter().chain(elements(row.get(1)?).iter().skip(1));
            Some(words.filter_map(Value::text).map(str::to_owned).collect())
        };
        let is_set = |name| get(name).and_then(Value::text).is_some_and(|it| !it.is_empty());
        Some(Extras {
            has_own_root: is_set("RootDirectory") || is_set("RootImage"),
            bind_targets: binds().filter_map(|row| text(row, 1)).collect(),
            bind_sources: needed.filter_map(|row| text(row, 0)).collect(),
            environment_files: rows("EnvironmentFiles").filter_map(|row| text(row, 0)).collect(),
            reloads: rows("ExecReload").filter_map(command).collect(),
        })
    }
}

/// The unit's file if the administrator has written it, and the folders of such drop-ins.
pub(crate) fn local_paths(unit: &Definition) -> Vec<PathBuf> {
    let template =
        |name: &String| Some(format!("{}@.{}", name.split_once('@')?.0, name.rsplit_once('.')?.1));
    let names = unit.names.iter().cloned().chain(unit.names.iter().filter_map(template));
    let folders = names.map(|name| Path::new(LOCAL_UNITS).join(format!("{name}.d")));
    let file = Some(PathBuf::from(&unit.file)).filter(|it| it.starts_with(LOCAL_UNITS));
    file.into_iter().chain(folders.filter(|it| !drop_ins(it).is_empty())).collect()
}

fn drop_ins(folder: &Path) -> Vec<PathBuf> {
    let all = folder.read_dir().into_iter().flatten().flatten().map(|it| it.path());
    all.filter(|it| it.extension().is_some_and(|end| end == "conf")).collect()
}

/// The same, with the drop-ins in place of their folders.
pub(crate) fn local_files(unit: &Definition) -> Vec<PathBuf> {
    let files = |path: PathBuf| if path.is_dir() { drop_ins(&path) } else { vec![path] };
    local_paths(unit).into_iter().flat_map(files).collect()
}
