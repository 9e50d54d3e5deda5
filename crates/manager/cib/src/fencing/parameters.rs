//! The `pcmk_*` parameters of a fence device.
//!
//! Source: `spec/cib.md` §15.5, `spec/pacemaker-cluster.md` §15.5.

use std::collections::BTreeMap;
use std::time::Duration;

use base::value::{parse_interval, scan_int};

use super::hosts::{host_entries, map_entries, misread_name, targets};

/// The actions that have the parameters `pcmk_ACTION_action`, `_timeout` and `_retries`.
const ACTIONS: [&str; 6] = ["reboot", "off", "on", "list", "monitor", "status"];
const DEFAULT_TRIES: u32 = 2;
/// What the CIB holds in place of a value that `cibsecret` keeps in a file.
const SECRET: &str = "lrm://";
const UNITS: &str = "us usec ms msec s sec secs second seconds m min mins minute minutes h hr hrs \
                     hour hours";
const A_TIME: &str = "a whole number with an optional unit (5, 5s, 1500ms, 2min) or an ISO 8601 \
                      duration (PT5S), of at most 49 days";

/// How to determine whether a device can fence a target (`pcmk_host_check`).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum HostCheck {
    /// By `pcmk_host_list` and `pcmk_host_map`.
    Static,
    /// By the agent's `list`.
    Dynamic,
    /// By the agent's `status` of the target.
    Status,
    /// The device can fence any node.
    Always,
    /// An invalid value. As in upstream, the device fences no node.
    Unknown,
}

/// A device's delays before it fences a target.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Delays {
    /// The fixed delay.
    pub base: Duration,
    /// The limit on the fixed plus the random delay. It is never below `base`.
    pub max: Duration,
}

/// A parameter whose value does not parse.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("invalid value '{value}' for {name}: {why}")]
pub struct InvalidParameter {
    pub name: String,
    pub value: String,
    /// What was expected.
    pub why: String,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
struct Action {
    command: Option<String>,
    timeout: Option<Duration>,
    tries: Option<u32>,
}

/// What the fencer itself reads from a device's parameters. Node names match in any letter case.
///
/// Parsing never fails, because a stored device must still fence as well as it can. An invalid
/// value is listed in [`Parameters::errors`]; its valid start applies, or else the default.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Parameters {
    host_list: Option<Vec<String>>,
    host_map: Option<Vec<(String, String)>>,
    host_check: Option<HostCheck>,
    delay_base: Duration,
    delay_base_by_node: Vec<(String, Duration)>,
    delay_max: Duration,
    action_limit: Option<i64>,
    actions: BTreeMap<&'static str, Action>,
    errors: Vec<InvalidParameter>,
}

impl Parameters {
    /// Reads names and values. Parameters of the agent are skipped, and an empty value is unset.
    pub fn parse<N: AsRef<str>, V: AsRef<str>>(pairs: impl IntoIterator<Item = (N, V)>) -> Self {
        let mut parameters = Parameters::default();
        for (name, value) in pairs {
            let (name, value) = (name.as_ref(), value.as_ref());
            if let Some(key) = name.strip_prefix("pcmk_").filter(|_| !value.is_empty())
                && let Err(why) = parameters.set(key, value)
                && value != SECRET
            {
                let (name, value) = (name.to_owned(), value.to_owned());
                parameters.errors.push(InvalidParameter { name, value, why });
            }
        }
        parameters
    }

    fn set(&mut self, key: &str, value: &str) -> Result<(), String> {
        match key {
            "host_list" => {
                self.host_list = Some(targets(value));
                misread_name(value).map_or(Ok(()), |word| {
                    Err(format!(
                        "'{word}' cannot be a node name in this list; expected names separated by \
                         spaces or commas. Use pcmk_host_map for other names and for ports"
                    ))
                })
            }
            "host_map" => {
                self.host_map = Some(host_entries(value));
                check_map(value, "NODE:PORT;NODE:PORT, without spaces in a name")
            }
            "host_check" => {
                let check = match value.to_ascii_lowercase().as_str() {
                    "static-list" => HostCheck::Static,
                    "dynamic-list" => HostCheck::Dynamic,
                    "status" => HostCheck::Status,
                    "none" => HostCheck::Always,
                    _ => HostCheck::Unknown,
                };
                self.host_check = Some(check);
                expect(check != HostCheck::Unknown, "dynamic-list, static-list, status or none")
            }
            "delay_base" if value.contains(':') => {
                let entries: Vec<_> = map_entries(value).into_iter().flatten().collect();
                self.delay_base_by_node =
                    entries.iter().map(|(node, delay)| (node.clone(), time(delay))).collect();
                check_map(value, "NODE:TIME;NODE:TIME")?;
                entries.iter().try_for_each(|(node, delay)| {
                    check_time(delay).map_err(|why| format!("'{delay}' for {node}: {why}"))
                })
            }
            "delay_base" => {
                self.delay_base = time(value);
                check_time(value).map_err(|why| format!("{why}, or NODE:TIME;NODE:TIME"))
            }
            "delay_max" => {
                self.delay_max = time(value);
                check_time(value)
            }
            "action_limit" => {
                self.action_limit = scan_int(value);
                let is_valid = value.trim().parse::<i32>().is_ok_and(|limit| limit >= -1);
                expect(is_valid, "a number of actions, or -1 for no limit")
            }
            _ => self.set_of_action(key, value),
        }
    }

    fn set_of_action(&mut self, key: &str, value: &str) -> Result<(), String> {
        let Some((action, property)) = key.split_once('_') else { return Ok(()) };
        let Some(action) = ACTIONS.into_iter().find(|known| *known == action) else {
            return Ok(());
        };
        let action = self.actions.entry(action).or_default();
        match property {
            "action" => action.command = Some(value.to_owned()),
            "timeout" => {
                action.timeout = Some(time(value)).filter(|timeout| !timeout.is_zero());
                return check_time(value);
            }
            "retries" => {
                action.tries = scan_int(value).and_then(|tries| u32::try_from(tries).ok());
                return expect(value.trim().parse::<u32>().is_ok(), "a number of attempts");
            }
            _ => {}
        }
        Ok(())
    }

    /// The values that do not parse.
    pub fn errors(&self) -> &[InvalidParameter] {
        &self.errors
    }

    /// The nodes in `pcmk_host_list` and `pcmk_host_map`; `None` if neither is set.
    pub fn hosts(&self) -> Option<impl Iterator<Item = &str>> {
        let mapped = self.host_map.iter().flatten().map(|(node, _)| node);
        let all = self.host_list.iter().flatten().chain(mapped).map(String::as_str);
        (self.host_list.is_some() || self.host_map.is_some()).then_some(all)
    }

    /// Whether `pcmk_host_list` or `pcmk_host_map` names the target.
    pub fn lists(&self, target: &str) -> bool {
        self.hosts().is_some_and(|mut hosts| hosts.any(|host| host.eq_ignore_ascii_case(target)))
    }

    /// The device's name for a target, from `pcmk_host_map`.
    pub fn alias(&self, target: &str) -> Option<&str> {
        value_for(self.host_map.as_ref()?, target).map(String::as_str)
    }

    /// The value of `pcmk_host_check`, if it is set.
    pub fn explicit_host_check(&self) -> Option<HostCheck> {
        self.host_check
    }

    /// The check in effect, or `None` if it depends on the actions that the agent has.
    pub fn configured_host_check(&self) -> Option<HostCheck> {
        self.host_check.or_else(|| self.hosts().map(|_| HostCheck::Static))
    }

    /// The check in effect for an agent that has, or lacks, the actions `list` and `status`.
    pub fn host_check(&self, has_list: bool, has_status: bool) -> HostCheck {
        self.configured_host_check().unwrap_or(match (has_list, has_status) {
            (true, _) => HostCheck::Dynamic,
            (false, true) => HostCheck::Status,
            (false, false) => HostCheck::Always,
        })
    }

    /// `pcmk_delay_base` and `pcmk_delay_max` for a target.
    pub fn delays(&self, target: Option<&str>) -> Delays {
        let own = target.and_then(|target| value_for(&self.delay_base_by_node, target));
        let base = own.copied().unwrap_or(self.delay_base);
        Delays { base, max: self.delay_max.max(base) }
    }

    /// `pcmk_ACTION_action`: what the agent is asked to do instead of `action`.
    pub fn command(&self, action: &str) -> Option<&str> {
        self.actions.get(action)?.command.as_deref()
    }

    /// `pcmk_ACTION_timeout` in whole seconds, rounded up. 0 counts as not set.
    pub fn timeout_s(&self, action: &str) -> Option<u32> {
        u32::try_from(self.actions.get(action)?.timeout?.as_millis().div_ceil(1000)).ok()
    }

    /// `pcmk_ACTION_retries`: the total number of attempts, at least 1.
    pub fn tries(&self, action: &str) -> u32 {
        self.actions.get(action).and_then(|action| action.tries).unwrap_or(DEFAULT_TRIES).max(1)
    }

    /// How many actions may run at once; `None` means unlimited.
    pub fn action_limit(&self) -> Option<usize> {
        let limit = self.action_limit.unwrap_or(1);
        (limit != -1).then(|| usize::try_from(limit).unwrap_or(1).max(1))
    }
}

/// The last entry for a node wins.
fn value_for<'a, T>(entries: &'a [(String, T)], node: &str) -> Option<&'a T> {
    entries.iter().rev().find(|(name, _)| name.eq_ignore_ascii_case(node)).map(|(_, value)| value)
}

fn expect(is_valid: bool, expected: &str) -> Result<(), String> {
    if is_valid { Ok(()) } else { Err(format!("expected {expected}")) }
}

fn check_map(text: &str, form: &str) -> Result<(), String> {
    let mut seen = BTreeMap::new();
    for entry in map_entries(text) {
        let (node, value) =
            entry.map_err(|entry| format!("the entry '{entry}' is incomplete; expected {form}"))?;
        if seen.insert(node.to_ascii_lowercase(), value.clone()).is_some_and(|old| old != value) {
            return Err(format!("{node} has two entries; expected one for each node"));
        }
    }
    Ok(())
}

/// A time as upstream reads it, which ignores fractions and the end of a unit.
fn time(text: &str) -> Duration {
    Duration::from_millis(parse_interval(Some(text.trim())).into())
}

/// Accepts a time only if [`time`] uses all of it.
pub(crate) fn check_time(text: &str) -> Result<(), String> {
    let text = text.trim();
    let is_whole = if text.starts_with('P') {
        text.bytes().all(|byte| byte.is_ascii_alphanumeric())
            && text.bytes().any(|byte| byte.is_ascii_digit())
            && base::dates::Duration::parse(text).is_some()
    } else {
        let unit = text.trim_start_matches(|c: char| c.is_ascii_digit());
        let is_unit = |known: &str| known.eq_ignore_ascii_case(unit.trim_start());
        unit.len() < text.len() && (unit.is_empty() || UNITS.split(' ').any(is_unit))
    };
    expect(is_whole && time(text).as_millis() < u32::MAX.into(), A_TIME)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::settings::{FENCING, Kind};

    fn one(name: &str, value: &str) -> Parameters {
        Parameters::parse([(name, value)])
    }

    #[test]
    fn every_value_that_does_not_parse_is_an_error() {
        let times = ["5", "5s", " 5 sec ", "1500ms", "2MIN", "5 seconds", "PT4S", "PT1M30S", "0"];
        let no_times = [
            "soon", "-1", "+5", "0.5s", "5x", "5sheep", "5s 6s", "P", "PT", "PT4", "PT-4S",
            "PT4S x", "pt4s", "9999h", " ",
        ];
        for (name, valid, invalid) in [
            ("pcmk_delay_max", &times[..], &no_times[..]),
            ("pcmk_delay_base", &times, &no_times),
            ("pcmk_off_timeout", &times, &no_times),
            ("pcmk_delay_max", &["lrm://", ""], &["a:5"]),
            (
                "pcmk_delay_base",
                &["a:5s;b:0", "a:PT4S b:1;"],
                &["a:soon", "a:5s,b:3s", "a=5", "5 a:3", "a:", "a:1;A:2"],
            ),
            ("pcmk_host_list", &["a b,c;d.example\r\n"], &["a:1", "a 'b'", "a off", "invalid-1"]),
            ("pcmk_host_map", &["a:1; b=2,3", "a:x\\ y"], &["a:shop two", "a", "a:1;a:2", ":1"]),
            ("pcmk_host_check", &["none", "Static-List"], &["static"]),
            ("pcmk_action_limit", &["-1", "0", "3"], &["-2", "many", "3x"]),
            ("pcmk_on_retries", &["0", "4"], &["-1", "twice", "2s"]),
        ] {
            for value in valid {
                assert_eq!(one(name, value).errors(), [], "{name}={value}");
            }
            for value in invalid {
                assert_eq!(one(name, value).errors().len(), 1, "{name}={value}");
            }
        }
    }

    #[test]
    fn every_listed_parameter_with_a_type_is_checked() {
        for setting in FENCING {
            assert_eq!(one(setting.name, setting.default.unwrap_or("")).errors(), []);
            let is_checked = !one(setting.name, "?").errors().is_empty();
            assert!(is_checked || setting.kind == Kind::String, "{}", setting.name);
        }
    }

    #[test]
    fn delays_apply_to_all_targets_or_to_one() {
        for (base, max, target, want) in [
            ("5s", "10", "a", (5, 10)),
            ("PT4S", "", "a", (4, 4)),
            ("a:3;b:PT1M", "", "B", (60, 60)),
            ("a:3", "PT9S", "c", (0, 9)),
            ("1.5s", "-1", "c", (1, 1)),
        ] {
            let parameters =
                Parameters::parse([("pcmk_delay_base", base), ("pcmk_delay_max", max)]);
            let delays = parameters.delays(Some(target));
            assert_eq!((delays.base.as_secs(), delays.max.as_secs()), want, "{base} {max}");
        }
    }

    #[test]
    fn hosts_come_from_the_list_and_the_map() {
        let both = Parameters::parse([("pcmk_host_list", "a"), ("pcmk_host_map", "b:2,3")]);
        assert!(both.lists("A") && both.lists("b") && !both.lists("c"));
        assert_eq!((both.alias("B"), both.alias("a")), (Some("2,3"), None));
        assert_eq!(both.host_check(true, true), HostCheck::Static);
        let neither = one("pcmk_host_list", "");
        assert_eq!(neither.configured_host_check(), None);
        assert_eq!(neither.host_check(true, true), HostCheck::Dynamic);
        assert_eq!(neither.host_check(false, true), HostCheck::Status);
        assert_eq!(neither.host_check(false, false), HostCheck::Always);
        assert_eq!(one("pcmk_host_check", "x").host_check(true, true), HostCheck::Unknown);
    }

    #[test]
    fn timeouts_and_limits_have_defaults() {
        for (value, want) in [("90", Some(90)), ("PT2M", Some(120)), ("1ms", Some(1)), ("0", None)]
        {
            assert_eq!(one("pcmk_off_timeout", value).timeout_s("off"), want, "{value}");
        }
        let four = one("pcmk_off_retries", "4");
        assert_eq!((four.tries("off"), four.tries("on"), four.timeout_s("off")), (4, 2, None));
        for (value, want) in [("3", Some(3)), ("0", Some(1)), ("-1", None), ("x", Some(1))] {
            assert_eq!(one("pcmk_action_limit", value).action_limit(), want, "{value}");
        }
        assert_eq!(one("pcmk_reboot_action", "off").command("reboot"), Some("off"));
    }
}
