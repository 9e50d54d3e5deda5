//! The single definition of each option's name, type, default and description.
//!
//! The daemons' `metadata`, `crm_attribute --list-options`, `crm_resource --list-options`, the
//! shell's completion, validation and the documentation all read these tables. Start at
//! [`CLUSTER`]; [`Setting`] is a row. [`Values`] reads the configured values.
//!
//! Source: `spec/cib.md` §15.

mod choices;
mod cluster;
mod fencing;
mod primitive;
mod read;
mod render;

pub use choices::{FencingAction, FencingReaction, HealthStrategy, NoQuorum, Placement};
pub use cluster::*;
pub use fencing::FENCING;
pub use primitive::{CLONE, GROUP, OPERATION, PRIMITIVE};
pub use read::{
    Integer, Key, Natural, Percentage, Reader, Timeout, Value, Values, Version, sorted_sets,
};
pub use render::{daemon_metadata, list_text, list_xml};

/// The type of an option's value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    String,
    /// A software version, such as the value of `dc-version`.
    Version,
    Boolean,
    Integer,
    NonnegativeInteger,
    Port,
    /// An integer or ±INFINITY.
    Score,
    /// A number followed by `%`.
    Percentage,
    Duration,
    /// A duration that some options allow to be negative.
    Timeout,
    /// One of these.
    Select(&'static [&'static str]),
}

impl Kind {
    /// The name the tools show.
    pub fn name(self) -> &'static str {
        match self {
            Kind::String => "string",
            Kind::Version => "version",
            Kind::Boolean => "boolean",
            Kind::Integer => "integer",
            Kind::NonnegativeInteger => "nonnegative_integer",
            Kind::Port => "port",
            Kind::Score => "score",
            Kind::Percentage => "percentage",
            Kind::Duration => "duration",
            Kind::Timeout => "timeout",
            Kind::Select(_) => "select",
        }
    }

    /// The type name in daemon metadata. OCF has fewer types.
    pub fn ocf_name(self) -> &'static str {
        match self {
            Kind::String | Kind::Version => "string",
            Kind::Boolean => "boolean",
            Kind::Integer | Kind::NonnegativeInteger | Kind::Port | Kind::Score => "integer",
            Kind::Percentage => "percentage",
            Kind::Duration | Kind::Timeout => "time",
            Kind::Select(_) => "select",
        }
    }

    /// The allowed values; empty if the type has no fixed list.
    pub fn values(self) -> &'static [&'static str] {
        match self {
            Kind::Select(values) => values,
            Kind::Boolean => &["true", "false"],
            Kind::String
            | Kind::Version
            | Kind::Integer
            | Kind::NonnegativeInteger
            | Kind::Port
            | Kind::Score
            | Kind::Percentage
            | Kind::Duration
            | Kind::Timeout => &[],
        }
    }

    pub fn accepts(&self, value: &str) -> bool {
        let number = |text: &str| {
            let digits = text.trim_start().trim_start_matches(['-', '+']);
            digits.starts_with(|c: char| c.is_ascii_digit())
        };
        let score =
            |text: &str| matches!(text, "INFINITY" | "+INFINITY" | "-INFINITY") || number(text);
        match self {
            Kind::String | Kind::Version => true,
            Kind::Boolean => matches!(
                value.to_ascii_lowercase().as_str(),
                "true" | "on" | "yes" | "y" | "1" | "false" | "off" | "no" | "n" | "0"
            ),
            // Node health colours are valid scores.
            Kind::Score => {
                score(value)
                    || ["red", "yellow", "green"].iter().any(|c| value.eq_ignore_ascii_case(c))
            }
            Kind::Integer => score(value),
            Kind::NonnegativeInteger | Kind::Port => {
                number(value) && !value.trim_start().starts_with('-')
            }
            Kind::Percentage => number(value) && !value.trim_start().starts_with('-'),
            Kind::Duration => is_duration(value),
            Kind::Timeout => base::value::parse_ms(value).is_some() || is_duration(value),
            Kind::Select(values) => {
                values.iter().any(|choice| choice.eq_ignore_ascii_case(value))
                    // A deprecated alias of `off`.
                    || values.contains(&"off") && value.eq_ignore_ascii_case("poweroff")
            }
        }
    }
}

/// The daemon whose metadata lists a cluster option.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Daemon {
    /// The CIB manager.
    Based,
    Controld,
    Schedulerd,
}

/// The definition of one option.
#[derive(Clone, Copy, Debug)]
pub struct Setting {
    pub name: &'static str,
    pub kind: Kind,
    pub default: Option<&'static str>,
    /// The one-line description.
    pub short: &'static str,
    /// The long description, or [`SAME`].
    long: &'static str,
    /// For experts only.
    pub advanced: bool,
    /// Set by the cluster itself.
    pub generated: bool,
    pub deprecated: bool,
    /// If this row is a former name, the option's current name.
    pub replaced_with: Option<&'static str>,
    /// Former names that are still accepted.
    pub aliases: &'static [&'static str],
    /// The daemon whose metadata lists the option.
    pub daemon: Option<Daemon>,
    /// The components that read it, for cluster options.
    pub readers: &'static [Reader],
}

/// Marks a long description as identical to the short one.
const SAME: &str = "";

const fn setting(
    name: &'static str,
    kind: Kind,
    default: Option<&'static str>,
    short: &'static str,
    long: &'static str,
) -> Setting {
    Setting {
        name,
        kind,
        default,
        short,
        long,
        advanced: false,
        generated: false,
        deprecated: false,
        replaced_with: None,
        aliases: &[],
        daemon: None,
        readers: &[],
    }
}

/// The row that lists `name` as a deprecated former name of another option.
const fn former(name: &'static str, short: &'static str, current: &'static Setting) -> Setting {
    Setting {
        name,
        short,
        long: SAME,
        deprecated: true,
        replaced_with: Some(current.name),
        aliases: &[],
        ..*current
    }
}

impl Setting {
    const fn advanced(self) -> Setting {
        Setting { advanced: true, ..self }
    }

    const fn generated(self) -> Setting {
        Setting { generated: true, ..self }
    }

    const fn deprecated(self) -> Setting {
        Setting { deprecated: true, ..self }
    }

    /// The long description.
    pub fn long(&self) -> &'static str {
        if self.long == SAME { self.short } else { self.long }
    }

    pub fn accepts(&self, value: &str) -> bool {
        self.kind.accepts(value)
    }

    /// Whether the long description differs from the short one.
    pub fn has_long(&self) -> bool {
        self.long != SAME && self.long != self.short
    }
}

/// `10`, `10s`, `1min`, …, or an ISO 8601 duration.
fn is_duration(text: &str) -> bool {
    if text.starts_with('P') {
        return base::dates::Duration::parse(text).is_some();
    }
    // Unlike numbers, durations cannot have a sign.
    text.trim_start().starts_with(|c: char| c.is_ascii_digit() || c == '.')
        && base::value::parse_ms(text).is_some()
}

pub fn find(table: &'static [Setting], name: &str) -> Option<&'static Setting> {
    table.iter().find(|setting| setting.name == name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_validated_by_kind() {
        for (name, good, bad) in [
            ("no-quorum-policy", &["stop", "Freeze"][..], &["foo", ""][..]),
            ("fencing-enabled", &["true", "No", "1"], &["maybe"]),
            ("cluster-delay", &["60s", "1min", "PT1H", "5"], &["-1", "+5", "soon", "5x"]),
            ("batch-limit", &["0", "-1", "INFINITY"], &["x"]),
            ("node-health-red", &["-INFINITY", "red"], &["blue"]),
        ] {
            let setting = find(CLUSTER, name).unwrap();
            assert!(good.iter().all(|value| setting.accepts(value)), "{name}");
            assert!(bad.iter().all(|value| !setting.accepts(value)), "{name}");
        }
        assert!(CLUSTER.iter().all(|setting| setting.default.is_none_or(|d| setting.accepts(d))));
    }

    #[test]
    fn names_are_unique_and_choices_hold_their_default() {
        for table in [CLUSTER, FENCING, PRIMITIVE, GROUP, CLONE, OPERATION] {
            for (index, setting) in table.iter().enumerate() {
                assert!(table[..index].iter().all(|other| other.name != setting.name));
                if let (Kind::Select(values), Some(default)) = (setting.kind, setting.default) {
                    assert!(values.contains(&default), "{}", setting.name);
                }
                if let Some(now) = setting.replaced_with {
                    assert!(find(table, now).is_some_and(|now| now.default == setting.default));
                }
            }
        }
    }
}
