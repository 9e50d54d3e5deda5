//! The parts of a service, as an administrator types them and as its group has them.

use agents::builtin::{self, HEALTH_CHECK, Params, Statuses, address_in};
use agents::systemd::{START_TIMEOUT, STOP_TIMEOUT, agent_name, unit_name};
use base::secrets::{has_mask, is_mask_of};
use cib::document::primitives;
use serde::{Deserialize, Serialize};
use xml::Element;

use crate::Op;
use crate::error::{Error, Result};
use crate::pairs::{self, META, PARAMS};

/// These limits keep the question to the nodes small.
const ITEMS_MAX: usize = 32;
const BYTES_MAX: usize = 1024;
const TIMEOUT_MAX_S: u32 = 86_400;
/// The cluster needs these on every node.
const OWN_UNITS: [&str; 9] = [
    "corosync",
    "pacemaker",
    "pacemaker_remote",
    "quorate-member",
    "sbd",
    "dbus",
    "networking",
    "NetworkManager",
    "systemd-networkd",
];

/// [`Op::Service`] describes the fields.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Parts {
    pub units: Vec<String>,
    pub addresses: Vec<String>,
    pub mount: Option<String>,
    pub check: Option<String>,
    pub ready_command: Option<String>,
    pub files: Vec<String>,
    #[serde(default)]
    pub start_timeout: Option<String>,
    #[serde(default)]
    pub stop_timeout: Option<String>,
    #[serde(default)]
    pub accept_status: Option<String>,
}

/// The kinds of members, in the order of their start.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kind {
    Mount,
    Address,
    Unit,
    Check,
}

impl Kind {
    pub fn of(primitive: &Element) -> Option<Kind> {
        match (primitive.get("class")?, primitive.get("type")?) {
            ("systemd" | "service", _) => Some(Kind::Unit),
            ("ocf", "Filesystem") => Some(Kind::Mount),
            ("ocf", "IPaddr" | "IPaddr2") => Some(Kind::Address),
            ("ocf", HEALTH_CHECK) => Some(Kind::Check),
            _ => None,
        }
    }

    /// The part that the primitive provides, as it is typed.
    pub fn text(self, primitive: &Element) -> Option<String> {
        let get = |name| pairs::get(primitive, PARAMS, name);
        Some(match self {
            Kind::Mount => format!("{}:{}:{}", get("device")?, get("directory")?, get("fstype")?),
            Kind::Address => match (get("ip")?, get("cidr_netmask")) {
                (ip, Some(mask)) if !ip.contains('/') => format!("{ip}/{mask}"),
                (ip, _) => ip.into(),
            },
            Kind::Unit => agent_name(&unit_name(primitive.get("type")?))?,
            Kind::Check => get("url").or(get("command"))?.into(),
        })
    }

    /// Whether two parts would control the same thing.
    pub fn overlaps(self, a: &str, b: &str) -> bool {
        match self {
            Kind::Mount => Mount::parse(a).zip(Mount::parse(b)).is_some_and(|(a, b)| {
                a.folder == b.folder || a.device == b.device && !a.device.contains(":/")
            }),
            Kind::Address => address_in(a) == address_in(b),
            Kind::Unit => a == b,
            Kind::Check => false,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Mount<'a> {
    pub device: &'a str,
    pub folder: &'a str,
    pub kind: &'a str,
}

impl Mount<'_> {
    /// Reads from the right, because a device may contain colons.
    pub fn parse(text: &str) -> Option<Mount<'_>> {
        let (rest, kind) = text.rsplit_once(':')?;
        let (device, folder) = rest.rsplit_once(':')?;
        let folder = folder.trim_end_matches('/');
        (!device.is_empty() && folder.starts_with('/') && !kind.is_empty() && !kind.contains('/'))
            .then_some(Mount { device, folder, kind })
    }

    /// Whether the device is a disk or an image of one, and not a share or memory.
    pub fn is_on_disk(&self) -> bool {
        let is_share = self.device.starts_with("//") || self.device.contains(":/");
        !is_share && (self.device.starts_with(['/', '-']) || self.device.contains('='))
    }
}

pub(super) fn readiness_of(primitive: &Element) -> Option<&Element> {
    primitive.child("operations")?.children().find(|it| it.get("name") == Some("readiness"))
}

/// The paths in the setting `files` of the operation `readiness`.
pub fn files_in(text: &str) -> Vec<String> {
    let words = crm_language::words::split(text).unwrap_or_else(|_| vec![text.into()]);
    words.iter().flat_map(|it| it.split(',')).filter(|it| !it.is_empty()).map(Into::into).collect()
}

/// Also for `localhost:80`, so that the error names the missing scheme.
pub(super) fn is_url(check: &str) -> bool {
    check.split(' ').next().is_some_and(|it| {
        it.contains(':')
            && !it.starts_with('/')
            && it.find('=').is_none_or(|at| it[..at].contains(':'))
    })
}

fn is_page(check: &str) -> bool {
    let scheme = check.split_once("://").map(|it| it.0.to_ascii_lowercase());
    matches!(scheme.as_deref(), Some("http" | "https"))
}

fn seconds(time: &str) -> Option<u32> {
    let ms = u32::try_from(base::interval::parse_span(time)?.as_millis()).ok()?;
    Some(ms.div_ceil(1000)).filter(|it| (1..=TIMEOUT_MAX_S).contains(it))
}

pub fn group_of<'a>(cib: &'a Element, name: &str) -> Option<&'a Element> {
    cib.at(&["configuration", "resources"])?.child_with_id("group", name)
}

impl Parts {
    /// Replaces a check or command that is sent back with masked secrets by the `stored` one.
    ///
    /// # Errors
    /// A text has a mask, but differs from the stored one elsewhere.
    pub(super) fn unmasked(self, stored: Parts) -> Result<Parts> {
        let unmask = |field: &str, given: Option<String>, real: Option<String>| match given {
            Some(shown) if has_mask(&shown) => {
                real.filter(|it| is_mask_of(&shown, it)).map(Some).ok_or_else(|| {
                    Error::invalid(field, format!("`{shown}` contains a masked secret."))
                        .with_help("Enter its real value.")
                })
            }
            given => Ok(given),
        };
        Ok(Parts {
            check: unmask("/check", self.check, stored.check)?,
            ready_command: unmask("/ready_command", self.ready_command, stored.ready_command)?,
            ..self
        })
    }

    /// The parts of any group. Other members, and a second file system or check, are left out.
    pub fn of(cib: &Element, name: &str) -> Option<Parts> {
        group_of(cib, name).map(Parts::within)
    }

    /// The same for any resource.
    pub fn within(resource: &Element) -> Parts {
        let all = |kind: Kind| {
            let members = primitives(resource).filter(move |it| Kind::of(it) == Some(kind));
            members.filter_map(move |it| kind.text(it))
        };
        let setting = |name| pairs::get(primitives(resource).find_map(readiness_of)?, PARAMS, name);
        let timeout = |name| {
            let all = primitives(resource).filter_map(|it| it.child("operations"));
            all.flat_map(Element::children)
                .find_map(|it| pairs::get(it, META, name))
                .map(Into::into)
        };
        let check = primitives(resource).find(|it| Kind::of(it) == Some(Kind::Check));
        Parts {
            units: all(Kind::Unit).collect(),
            addresses: all(Kind::Address).collect(),
            mount: all(Kind::Mount).next(),
            check: all(Kind::Check).next(),
            ready_command: setting("command").map(Into::into),
            files: setting("files").map(files_in).unwrap_or_default(),
            start_timeout: timeout(START_TIMEOUT),
            stop_timeout: timeout(STOP_TIMEOUT),
            accept_status: check
                .and_then(|it| pairs::get(it, PARAMS, "accept_status"))
                .map(Into::into),
        }
    }

    /// The start timeout in seconds, if one is set.
    pub fn start_s(&self) -> Option<u32> {
        seconds(self.start_timeout.as_deref()?)
    }

    /// The stop timeout in seconds, if one is set.
    pub fn stop_s(&self) -> Option<u32> {
        seconds(self.stop_timeout.as_deref()?)
    }

    /// By how many seconds the timeouts can prolong a stop and a start of the service.
    pub fn extra_time_s(&self) -> u32 {
        let count = u32::try_from(self.units.len()).unwrap_or(u32::MAX).saturating_add(1);
        (self.start_s().unwrap_or(0) + self.stop_s().unwrap_or(0)).saturating_mul(count)
    }

    /// Drops the settings that no part uses.
    #[must_use]
    pub fn without_unused(self) -> Parts {
        let has_unit = self.units.iter().any(|it| !it.trim().is_empty());
        let check = self.check.as_deref().map(str::trim).unwrap_or_default();
        Parts {
            start_timeout: self.start_timeout.filter(|_| has_unit || !check.is_empty()),
            stop_timeout: self.stop_timeout.filter(|_| has_unit),
            accept_status: self.accept_status.filter(|_| is_page(check)),
            ..self
        }
    }

    fn require_use_of_settings(&self) -> Result<()> {
        let used = self.clone().without_unused();
        let (field, detail) = if used.start_timeout != self.start_timeout {
            ("/start_timeout", "A start timeout needs a unit or a check.")
        } else if used.stop_timeout != self.stop_timeout {
            ("/stop_timeout", "A stop timeout needs a unit.")
        } else if used.accept_status != self.accept_status {
            ("/accept_status", "Accepted statuses need a check with http:// or https://.")
        } else {
            return Ok(());
        };
        Err(Error::invalid(field, detail))
    }

    pub fn operation(self, name: &str) -> Op {
        let Parts {
            units,
            addresses,
            mount,
            check,
            ready_command,
            files,
            start_timeout,
            stop_timeout,
            accept_status,
        } = self;
        Op::Service {
            name: name.into(),
            units,
            addresses,
            mount,
            check,
            ready_command,
            files,
            start_timeout,
            stop_timeout,
            accept_status,
        }
    }

    /// Each option of `quorate service add`, with its values.
    pub fn by_option(&self) -> [(&'static str, &[String]); 9] {
        [
            ("--unit", &self.units),
            ("--address", &self.addresses),
            ("--mount", self.mount.as_slice()),
            ("--check", self.check.as_slice()),
            ("--ready-command", self.ready_command.as_slice()),
            ("--files", &self.files),
            ("--start-timeout", self.start_timeout.as_slice()),
            ("--stop-timeout", self.stop_timeout.as_slice()),
            ("--accept-status", self.accept_status.as_slice()),
        ]
    }

    /// Empty for another operation.
    pub(crate) fn of_operation(op: &Op) -> Parts {
        match op.clone() {
            Op::Service {
                units,
                addresses,
                mount,
                check,
                ready_command,
                files,
                start_timeout,
                stop_timeout,
                accept_status,
                ..
            } => Parts {
                units,
                addresses,
                mount,
                check,
                ready_command,
                files,
                start_timeout,
                stop_timeout,
                accept_status,
            },
            _ => Parts::default(),
        }
    }

    pub(super) fn of_kind(&self, kind: Kind) -> &[String] {
        match kind {
            Kind::Mount => self.mount.as_slice(),
            Kind::Address => &self.addresses,
            Kind::Unit => &self.units,
            Kind::Check => self.check.as_slice(),
        }
    }

    /// Checks what was typed, and gives it one spelling. Empty and repeated values are dropped.
    pub fn parsed(self) -> Result<Parts> {
        let parts = Parts {
            units: each("units", self.units, unit)?,
            addresses: each("addresses", self.addresses, |it| validated("IPaddr", "ip", it))?,
            mount: each("mount", self.mount, mount)?.pop(),
            check: each("check", self.check, check)?.pop(),
            ready_command: each("ready_command", self.ready_command, |it| Ok(it.into()))?.pop(),
            files: each("files", self.files, file)?,
            start_timeout: each("start_timeout", self.start_timeout, timeout)?.pop(),
            stop_timeout: each("stop_timeout", self.stop_timeout, timeout)?.pop(),
            accept_status: each("accept_status", self.accept_status, statuses)?.pop(),
        };
        if parts.units.is_empty() && parts.addresses.is_empty() && parts.mount.is_none() {
            let detail = "A service needs a unit, an address or a file system.";
            return Err(Error::invalid("/units", detail));
        }
        parts.require_use_of_settings().map(|()| parts)
    }
}

type Parsed = std::result::Result<String, String>;

fn each(
    field: &str,
    values: impl IntoIterator<Item = String>,
    parse: fn(&str) -> Parsed,
) -> Result<Vec<String>> {
    let invalid = |why: String| Error::invalid(format!("/{field}"), why);
    let mut all = Vec::new();
    for (index, value) in values.into_iter().filter(|it| !it.trim().is_empty()).enumerate() {
        if index >= ITEMS_MAX || value.len() > BYTES_MAX || value.trim().contains(char::is_control)
        {
            return Err(invalid(format!(
                "`{field}` takes at most {ITEMS_MAX} values, each one line of up to {BYTES_MAX} bytes."
            )));
        }
        let value = parse(value.trim()).map_err(invalid)?;
        all.extend((!all.contains(&value)).then_some(value));
    }
    Ok(all)
}

fn unit(text: &str) -> Parsed {
    let is_valid = text.chars().all(|it| it.is_ascii_alphanumeric() || ":_.@\\-".contains(it))
        && !text.starts_with(['-', '.'])
        && !text.ends_with(".target");
    match agent_name(&unit_name(text)).filter(|_| is_valid) {
        Some(name) if OWN_UNITS.contains(&&*name) => Err(format!(
            "The cluster needs {name} on every node, so it cannot be part of a service."
        )),
        Some(_) if unit_name(text).rsplit_once('.').is_some_and(|it| it.0.ends_with('@')) => {
            let example = text.replacen('@', "@NAME", 1);
            Err(format!("`{text}` is a template. Name one of its instances, as in {example}."))
        }
        Some(name) => Ok(name),
        None => Err(format!(
            "`{text}` is not the name of one service, timer, socket, path or mount unit, such as \
             nginx or report.timer."
        )),
    }
}

fn validated(agent: &str, name: &str, text: &str) -> Parsed {
    let term = if agent == HEALTH_CHECK { "The check" } else { "The address" };
    match builtin::validate(agent, &Params::from_iter([(name, text)])) {
        Ok(()) => Ok(text.into()),
        Err(invalid) => {
            Err(invalid.why.replacen(&format!("the parameter `{name}`"), term, 1) + ".")
        }
    }
}

fn timeout(text: &str) -> Parsed {
    seconds(text).map(|it| format!("{it}s")).ok_or_else(|| {
        format!("`{text}` is not a valid timeout. Use a time from 1s to 24h, such as 90s or 5min.")
    })
}

fn statuses(text: &str) -> Parsed {
    Statuses::parse(text)
        .map(|it| it.to_string())
        .ok_or_else(|| format!("`{text}` is not a valid list of {}.", Statuses::EXPECTED))
}

fn check(text: &str) -> Parsed {
    let port = text.split('/').next().unwrap_or_default();
    if port.parse::<u16>().is_ok() {
        return Err(format!(
            "The check `{text}` is neither a URL nor a command. For a page, write http://:{text}. \
             For only the port, write tcp://:{port}."
        ));
    }
    validated(HEALTH_CHECK, if is_url(text) { "url" } else { "command" }, text)
}

fn mount(text: &str) -> Parsed {
    let Mount { device, folder, kind } = Mount::parse(text).ok_or(
        "A file system is DEVICE:FOLDER:TYPE, such as /dev/disk/by-label/shop:/var/lib/shop:ext4.",
    )?;
    // A node resolves both paths as root, and `..` would reveal whether a private folder exists.
    if [device, folder].iter().any(|path| path.split('/').any(|it| it == "..")) {
        return Err("The paths of a file system must not contain `..`.".into());
    }
    Ok(format!("{device}:{folder}:{kind}"))
}

fn file(text: &str) -> Parsed {
    let path = text.strip_prefix(super::files::EXCLUDED).unwrap_or(text);
    if path != text && path.contains('*') {
        return Err(format!("`{text}` is a pattern. Exclude each file, or their folder."));
    }
    match path.starts_with('/') && !text.contains([',', '"', '\'', '\\']) {
        true => Ok(text.into()),
        false => Err(format!("`{text}` is not one absolute path without commas and quotes.")),
    }
}
