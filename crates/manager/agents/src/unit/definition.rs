//! Reads what a unit needs for its start, as systemd has parsed it.
//!
//! Source: org.freedesktop.systemd1(5).

use std::path::PathBuf;
use std::time::Duration;

use dbus::{Bus, CallError, Value};

use super::service::{Properties, elements, number};
use super::{MANAGER, OBJECT, PROPERTIES, SYSTEMD};

/// It omits what the unit marks as optional.
#[derive(Clone, Debug, Default)]
pub struct Definition {
    /// Its real name.
    pub id: String,
    /// That name, and its aliases.
    pub names: Vec<String>,
    /// The path of its unit file.
    pub file: String,
    /// A generator has made it from an init script.
    pub is_init_script: bool,
    /// `LoadState`, unless that is `loaded`.
    pub load_error: Option<String>,
    /// The unit may start at boot without this; see [`crate::boot`].
    pub is_enabled: bool,
    pub is_active: bool,
    /// The units that start it with themselves.
    pub starters: Vec<String>,
    /// The socket, timer, path and automount units that start it.
    pub triggers: Vec<String>,
    /// The units that it starts with itself.
    pub dependencies: Vec<String>,
    /// The units whose stop also stops it.
    pub stops_with: Vec<String>,
    pub working_folder: Option<String>,
    pub is_oneshot: bool,
    pub remains_after_exit: bool,
    /// Its paths refer to another root folder, or to its own mounts.
    pub has_own_mounts: bool,
    pub user: Option<String>,
    pub groups: Vec<String>,
    /// The commands of `ExecStartPre`. Each is a program with its arguments.
    pub preparations: Vec<Vec<String>>,
    pub starts: Vec<Vec<String>>,
    /// The programs of all commands of a start and a stop.
    pub programs: Vec<String>,
    pub environment: Vec<String>,
    /// The files and folders without which systemd does not start it.
    pub paths: Vec<String>,
    /// The files of `StandardOutput` and `StandardError`.
    pub outputs: Vec<String>,
    /// The folders that systemd creates for it.
    pub created: Vec<String>,
    /// The units that it requires or triggers.
    pub required: Vec<String>,
    /// For a mount: the device and the folder.
    pub mount: Option<(String, String)>,
    /// `None` if the unit has systemd's default. [`Duration::MAX`] is infinity.
    pub start_timeout: Option<Duration>,
    pub stop_timeout: Option<Duration>,
    /// The unit sets a start timeout, which may equal the default.
    pub names_start_timeout: bool,
    /// systemd's defaults for a start and a stop.
    pub default_timeouts: [Duration; 2],
    /// Its parts, and the units that it triggers.
    pub stopped_with_it: Vec<String>,
    /// The loaded units that name it in `PartOf`.
    pub parts: Vec<String>,
}

pub struct Definitions {
    bus: Bus,
    /// systemd's default timeouts for a start and a stop, in microseconds.
    defaults: [u64; 2],
}

impl Definitions {
    pub fn connect() -> Result<Definitions, CallError> {
        let mut bus = Bus::system()?;
        bus.set_timeout(Duration::from_secs(10))?;
        let mut default = |name| {
            let which = [MANAGER, name].map(|it: &str| Value::Str(it.into()));
            let answer = bus.call(SYSTEMD, OBJECT, Some(PROPERTIES), "Get", &which);
            answer.map(|it| it.first().and_then(number).unwrap_or(0))
        };
        let defaults = [default("DefaultTimeoutStartUSec")?, default("DefaultTimeoutStopUSec")?];
        Ok(Definitions { bus, defaults })
    }

    /// The folders in which systemd looks for units, by precedence.
    pub(crate) fn search_path(&mut self) -> Result<Vec<PathBuf>, CallError> {
        let which = [MANAGER, "UnitPath"].map(|it| Value::Str(it.into()));
        let answer = self.bus.call(SYSTEMD, OBJECT, Some(PROPERTIES), "Get", &which)?;
        Ok(answer.iter().flat_map(elements).filter_map(Value::text).map(PathBuf::from).collect())
    }

    /// The names of the loaded mount units. They include all that a boot starts.
    pub(crate) fn mounts(&mut self) -> Result<Vec<String>, CallError> {
        let answer = self.bus.call(SYSTEMD, OBJECT, Some(MANAGER), "ListUnits", &[])?;
        let names = answer.iter().flat_map(elements).filter_map(|it| elements(it).first()?.text());
        Ok(names.filter(|it| it.ends_with(".mount")).map(str::to_owned).collect())
    }

    /// systemd loads an inactive unit again for each call, so this makes only one.
    pub fn read(&mut self, unit: &str) -> Result<Definition, CallError> {
        let escaped: String = unit.bytes().map(|it| format!("_{it:02x}")).collect();
        let (path, all) = (format!("{OBJECT}/unit/{escaped}"), [Value::Str(String::new())]);
        let answer = self.bus.call(SYSTEMD, &path, Some(PROPERTIES), "GetAll", &all)?;
        let all = Properties(answer);
        let files = std::iter::once(all.text("FragmentPath")).chain(all.texts("DropInPaths"));
        let text =
            Vec::from_iter(files.filter_map(|it| std::fs::read_to_string(it).ok())).join("\n");
        let names_start_timeout =
            setting(&text, "TimeoutStartSec").or(setting(&text, "TimeoutSec")).is_some();
        Ok(Definition {
            outputs: outputs(&all, &text),
            names_start_timeout,
            ..parse(&all, self.defaults)
        })
    }
}

fn setting<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    Some(text.lines().filter_map(|it| it.split_once('=')).rfind(|it| it.0.trim() == name)?.1)
}

/// systemd publishes only how it opens these files, so their paths come from the unit's text.
fn outputs(all: &Properties, text: &str) -> Vec<String> {
    let is_file = |name: &&str| matches!(all.text(name), "file" | "append" | "truncate");
    let path = |name: &str| {
        // A specifier such as `%i` is usually in the name of the file.
        let start = setting(text, name)?.split_once(':')?.1.split('%').next()?;
        Some(start.trim().to_owned())
    };
    ["StandardOutput", "StandardError"].into_iter().filter(is_file).filter_map(path).collect()
}

fn parse(all: &Properties, defaults: [u64; 2]) -> Definition {
    let rows = |name: &str| all.get(name).into_iter().flat_map(elements).map(elements);
    let is_unset = |flag: &Value| number(flag) == Some(0);
    let text = |name| Some(all.text(name).to_owned()).filter(|it| !it.is_empty());
    let texts = |names: &[&str]| -> Vec<String> {
        names.iter().flat_map(|name| all.texts(name)).map(str::to_owned).collect()
    };
    let commands = |name| -> Vec<Vec<String>> {
        let command = |row: &[Value]| match row {
            [program, words, may_fail, ..] if is_unset(may_fail) => {
                let words = std::iter::once(program).chain(elements(words).iter().skip(1));
                Some(words.filter_map(Value::text).map(str::to_owned).collect())
            }
            _ => None,
        };
        rows(name).filter_map(command).collect()
    };
    let files = rows("EnvironmentFiles").filter(|row| row.get(1).is_some_and(is_unset));
    let credentials = rows("LoadCredential").chain(rows("LoadCredentialEncrypted"));
    let conditions = rows("Conditions").chain(rows("Asserts")).filter_map(|row| match row {
        [kind, is_one_of, is_negated, path, ..] if is_unset(is_one_of) && is_unset(is_negated) => {
            let kinds = ["PathExists", "PathIsDirectory", "NotEmpty", "FileIsExecutable"];
            let kind = kind.text()?;
            kinds.iter().any(|it| kind.ends_with(it)).then_some(path)
        }
        _ => None,
    });
    let named = files.filter_map(<[_]>::first).chain(credentials.filter_map(|row| row.get(1)));
    let mut paths = texts(&["ReadWritePaths", "ReadOnlyPaths"]);
    paths.extend(named.chain(conditions).filter_map(Value::text).map(str::to_owned));
    paths.extend(text("WorkingDirectory"));
    // An optional path has a prefix.
    paths.retain(|it| it.starts_with('/') && !it.contains('*'));
    let folders = [
        ("StateDirectory", "/var/lib"),
        ("CacheDirectory", "/var/cache"),
        ("LogsDirectory", "/var/log"),
        ("RuntimeDirectory", "/run"),
        ("ConfigurationDirectory", "/etc"),
    ];
    let below = |(name, top)| all.texts(name).map(move |it| format!("{top}/{it}"));
    let timeout = |name, default| match all.number(name) {
        time if time == default || time == 0 => None,
        u64::MAX => Some(Duration::MAX),
        time => Some(Duration::from_micros(time)),
    };
    let has_fixed_user = all.number("DynamicUser") == 0;
    let mut groups = texts(&["SupplementaryGroups"]);
    groups.extend(text("Group").filter(|_| has_fixed_user));
    let steps = ["ExecCondition", "ExecStartPre", "ExecStart", "ExecStartPost", "ExecStop"];
    Definition {
        id: all.text("Id").into(),
        names: texts(&["Names"]),
        file: all.text("FragmentPath").into(),
        is_init_script: all.text("SourcePath").contains("/init.d/"),
        load_error: text("LoadState").filter(|it| it != "loaded"),
        is_enabled: all.text("UnitFileState") == "enabled",
        is_active: all.text("ActiveState") == "active",
        starters: texts(&["WantedBy", "RequiredBy", "BoundBy", "UpheldBy", "OnSuccessOf"]),
        triggers: texts(&["TriggeredBy"]),
        stops_with: texts(&["Requires", "Requisite", "BindsTo", "PartOf", "StopPropagatedFrom"]),
        dependencies: texts(&["Wants", "Requires", "BindsTo", "Upholds"]),
        working_folder: text("WorkingDirectory").filter(|it| it.starts_with('/')),
        is_oneshot: all.text("Type") == "oneshot",
        remains_after_exit: all.number("RemainAfterExit") != 0,
        stopped_with_it: texts(&["ConsistsOf", "BoundBy", "Triggers"]),
        parts: texts(&["ConsistsOf"]),
        default_timeouts: defaults.map(Duration::from_micros),
        has_own_mounts: text("RootDirectory").or(text("RootImage")).is_some()
            || rows("BindPaths").chain(rows("BindReadOnlyPaths")).next().is_some(),
        user: text("User").filter(|_| has_fixed_user),
        groups,
        preparations: commands("ExecStartPre"),
        starts: commands("ExecStart"),
        programs: steps
            .into_iter()
            .flat_map(commands)
            .filter_map(|it| it.into_iter().next())
            .collect(),
        environment: texts(&["Environment"]),
        paths,
        outputs: Vec::new(),
        names_start_timeout: false,
        created: folders.into_iter().flat_map(below).collect(),
        required: texts(&["Requires", "Requisite", "BindsTo", "Triggers"]),
        mount: text("What").zip(text("Where")),
        start_timeout: timeout("TimeoutStartUSec", defaults[0]),
        stop_timeout: timeout("TimeoutStopUSec", defaults[1]),
    }
}
