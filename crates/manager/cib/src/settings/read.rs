//! Reading the cluster's options.
//!
//! Values are read through a [`Key`], and only the option table creates keys. All code therefore
//! uses the same type, default and aliases for an option. Tests use [`Reader::check`] to verify
//! that a component reads exactly the options that the table lists for it.
//!
//! Source: `spec/cib.md` §4.5, §15.1.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::marker::PhantomData;
use std::time::Duration;

use base::Score;
use base::value::{parse_bool, parse_interval, parse_ms, scan_int};
use xml::Element;

use super::{CLUSTER, Kind, Setting};

/// A type that an option's value can be parsed into.
pub trait Value: Sized {
    /// The type that tools show.
    const KIND: Kind;

    /// Parses a value. `None` if it is invalid, in which case the default applies.
    fn read(text: &str) -> Option<Self>;
}

impl Value for String {
    const KIND: Kind = Kind::String;

    fn read(text: &str) -> Option<String> {
        Some(text.to_owned())
    }
}

impl Value for bool {
    const KIND: Kind = Kind::Boolean;

    fn read(text: &str) -> Option<bool> {
        parse_bool(text)
    }
}

impl Value for Duration {
    const KIND: Kind = Kind::Duration;

    fn read(text: &str) -> Option<Duration> {
        let is_valid = Kind::Duration.accepts(text);
        is_valid.then(|| Duration::from_millis(parse_interval(Some(text)).into()))
    }
}

impl Value for Score {
    const KIND: Kind = Kind::Score;

    fn read(text: &str) -> Option<Score> {
        Score::parse(text)
    }
}

macro_rules! values {
    ($($(#[$doc:meta])* $name:ident($type:ty) $kind:ident: $read:expr;)+) => {$(
        $(#[$doc])*
        #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
        pub struct $name(pub $type);

        impl Value for $name {
            const KIND: Kind = Kind::$kind;

            fn read(text: &str) -> Option<$name> {
                let read: fn(&str) -> Option<$type> = $read;
                read(text).map($name)
            }
        }
    )+};
}

/// Parses an integer or ±INFINITY (±1,000,000).
fn integer(text: &str) -> Option<i64> {
    scan_int(text).or_else(|| Score::parse(text).map(|score| score.value().into()))
}

values! {
    /// A software version, such as the value of `dc-version`.
    Version(String) Version: |text| Some(text.to_owned());
    /// An integer or ±INFINITY (±1,000,000).
    Integer(i64) Integer: |text| integer(text).filter(|_| Kind::Integer.accepts(text));
    /// A non-negative integer.
    Natural(u64) NonnegativeInteger: |text| u64::try_from(scan_int(text)?).ok();
    /// A value in percent.
    Percentage(u64) Percentage: |text| u64::try_from(scan_int(text)?).ok();
    /// Milliseconds; what a negative number means depends on the option.
    Timeout(i64) Timeout: |text| match parse_ms(text) {
        None => Duration::read(text).map(|_| parse_interval(Some(text)).into()),
        ms => ms,
    };
}

/// An option of the cluster and the type of its value.
#[derive(Debug)]
pub struct Key<T>(&'static Setting, PhantomData<fn() -> T>);

impl<T> Key<T> {
    pub(super) const fn new(setting: &'static Setting) -> Key<T> {
        Key(setting, PhantomData)
    }

    /// Its row in the table.
    pub const fn setting(&self) -> &'static Setting {
        self.0
    }

    pub const fn name(&self) -> &'static str {
        self.0.name
    }
}

/// A component that reads cluster options.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Reader {
    /// Access control, wherever the document is changed.
    AccessControl,
    CibManager,
    Controller,
    Fencer,
    /// The scheduler, including the tools that use it to show the cluster's state.
    Scheduler,
    /// `quorate doctor`.
    Doctor,
}

impl Reader {
    /// The options that the table lists for this component.
    pub fn settings(self) -> impl Iterator<Item = &'static Setting> {
        CLUSTER.iter().filter(move |setting| {
            setting.replaced_with.is_none() && setting.readers.contains(&self)
        })
    }

    /// Compares the options that `read` accesses with the table. Returns the differences.
    pub fn check(self, read: impl FnOnce(&Values<'_>)) -> Vec<String> {
        let values = Values::default();
        read(&values);
        let accessed = values.accessed.into_inner();
        let listed: BTreeSet<&str> = self.settings().map(|setting| setting.name).collect();
        let unread =
            listed.difference(&accessed).map(|name| format!("{self:?} does not read {name}"));
        let unlisted = accessed
            .difference(&listed)
            .map(|name| format!("{self:?} reads {name}, but is not listed as its reader"));
        unread.chain(unlisted).collect()
    }
}

/// The configured cluster options.
#[derive(Clone, Debug, Default)]
pub struct Values<'a> {
    /// The value of each configured option, by name.
    set: BTreeMap<&'a str, &'a str>,
    /// The options accessed so far, for [`Reader::check`].
    accessed: RefCell<BTreeSet<&'static str>>,
}

impl<'a> Values<'a> {
    /// Extracts the options from a CIB, its `configuration` or `crm_config`, or a query result.
    /// `passes` evaluates the rule of an option set.
    pub fn of(found: &'a Element, mut passes: impl FnMut(&Element) -> bool) -> Values<'a> {
        let mut values = Values::default();
        let Some(section) = section(found) else { return values };
        for set in sorted_sets(section, "cluster_property_set", Some("cib-bootstrap-options")) {
            if set.child("rule").is_some_and(|rule| !passes(rule)) {
                continue;
            }
            for pair in set.children_named("nvpair") {
                let (Some(name), Some(value)) = (pair.get("name"), pair.get("value")) else {
                    continue;
                };
                if value.eq_ignore_ascii_case("#default") {
                    values.set.remove(name);
                } else {
                    values.set.entry(name).or_insert(value);
                }
            }
        }
        values
    }

    /// Ignores sets with rules. For decisions that must be the same on all nodes at any time.
    pub fn without_rules(found: &'a Element) -> Values<'a> {
        Values::of(found, |_| false)
    }

    /// All configured options, including unknown ones.
    pub fn iter(&self) -> impl Iterator<Item = (&'a str, &'a str)> {
        self.set.iter().map(|(name, value)| (*name, *value))
    }

    /// The name or alias under which an option is set, and its value.
    fn configured(&self, setting: &'static Setting) -> Option<(&'static str, &'a str)> {
        let mut names = std::iter::once(&setting.name).chain(setting.aliases);
        names.find_map(|name| Some((*name, *self.set.get(name)?)))
    }

    /// The option's value, or its default (if any) when it is unset or invalid.
    pub fn find<T: Value>(&self, key: &Key<T>) -> Option<T> {
        self.text(key).and_then(T::read)
    }

    /// The value of an option that has a default.
    pub fn get<T: Value + Default>(&self, key: &Key<T>) -> T {
        self.find(key).unwrap_or_default()
    }

    /// Like [`Self::find`], but returns the unparsed text.
    pub fn text<T: Value>(&self, key: &Key<T>) -> Option<&'a str> {
        self.accessed.borrow_mut().insert(key.name());
        let set = self.configured(key.setting()).map(|(_, text)| text);
        set.filter(|text| T::read(text).is_some()).or(key.setting().default)
    }

    /// A warning for each option of `reader` that has an invalid value.
    pub fn warnings(&self, reader: Reader) -> impl Iterator<Item = String> {
        reader.settings().filter_map(|setting| {
            let (name, value) = self.configured(setting)?;
            (!setting.accepts(value)).then(|| {
                format!(
                    "Using default value for cluster option '{name}' because '{value}' is invalid"
                )
            })
        })
    }
}

/// The `crm_config` element: `found` itself, its child, or the child of its `configuration`.
fn section(found: &Element) -> Option<&Element> {
    let name = "crm_config";
    let inner = found.child("configuration").unwrap_or(found);
    let mut sections = inner.children_named(name);
    match (sections.next(), sections.next()) {
        (None, _) => Some(found).filter(|found| found.name() == name),
        (section, None) => section,
        // No valid document has two.
        (Some(_), Some(_)) => None,
    }
}

/// The nvpair sets named `name` under `parent`, highest precedence first: the set whose id is
/// `always_first`, then by score. With equal scores, the later set wins.
pub fn sorted_sets<'a>(
    parent: &'a Element,
    name: &str,
    always_first: Option<&str>,
) -> Vec<&'a Element> {
    let mut sets: Vec<&Element> =
        parent.children().rev().filter(|set| set.name() == name).collect();
    let score = |set: &Element| set.get("score").and_then(Score::parse).map_or(0, Score::value);
    sets.sort_by_key(|set| {
        let first = always_first.is_some() && set.id() == always_first;
        (!first, -i64::from(score(set)))
    });
    sets
}

#[cfg(test)]
mod tests {
    use super::super::*;
    use super::*;

    fn config(pairs: &str) -> Element {
        let set = format!("<cluster_property_set id='o'>{pairs}</cluster_property_set>");
        xml::parse(&format!("<crm_config>{set}</crm_config>")).unwrap()
    }

    fn with<T>(name: &str, value: &str, read_values: impl FnOnce(&Values<'_>) -> T) -> T {
        let found = config(&format!("<nvpair id='n' name='{name}' value='{value}'/>"));
        read_values(&Values::without_rules(&found))
    }

    #[test]
    fn aliases_are_accepted() {
        for name in ["transition-delay", "crmd-transition-delay"] {
            let delay = with(name, "2s", |values| values.get(&TRANSITION_DELAY));
            assert_eq!(delay, Duration::from_secs(2), "{name}");
        }
        for setting in CLUSTER {
            for alias in setting.aliases {
                let name = with(alias, "x", |values| values.configured(setting).map(|set| set.0));
                assert_eq!(name, Some(*alias));
            }
        }
        let both = config(
            "<nvpair id='a' name='stonith-enabled' value='true'/>\
             <nvpair id='b' name='fencing-enabled' value='false'/>",
        );
        assert!(!Values::without_rules(&both).get(&FENCING_ENABLED), "today's name wins");
    }

    #[test]
    fn warnings_use_the_configured_name() {
        let warnings_of = |reader| {
            with("stonith-action", "burn", |values| values.warnings(reader).collect::<Vec<_>>())
        };
        assert_eq!(
            warnings_of(Reader::Scheduler),
            ["Using default value for cluster option 'stonith-action' because 'burn' is invalid"]
        );
        assert!(warnings_of(Reader::Controller).is_empty());
    }

    #[test]
    fn invalid_values_fall_back_to_the_default() {
        for (value, policy) in
            [("suicide", NoQuorum::Fence), ("Fence", NoQuorum::Fence), ("x", NoQuorum::Stop)]
        {
            assert_eq!(with("no-quorum-policy", value, |v| v.get(&NO_QUORUM_POLICY)), policy);
        }
        for (value, minutes) in [("PT1H", 60), ("5min", 5), ("soon", 15), ("0", 0)] {
            let found =
                with("cluster-recheck-interval", value, |v| v.get(&CLUSTER_RECHECK_INTERVAL));
            assert_eq!(found, Duration::from_secs(60 * minutes), "{value}");
        }
        for (value, ms) in [("-1", -1000), ("10", 10_000), ("soon", 0), ("PT1M", 60_000)] {
            let found =
                with("fencing-watchdog-timeout", value, |v| v.get(&FENCING_WATCHDOG_TIMEOUT));
            assert_eq!(found, Timeout(ms), "{value}");
        }
        assert_eq!(with("cluster-name", "a b", |v| v.find(&CLUSTER_NAME)).as_deref(), Some("a b"));
        assert_eq!(with("x", "y", |v| v.find(&CLUSTER_NAME)), None);
        assert_eq!(with("load-threshold", "70%", |v| v.get(&LOAD_THRESHOLD)), Percentage(70));
    }

    #[test]
    fn sets_apply_by_precedence_and_rule() {
        let set = |id: &str, more: &str, value: &str| {
            format!(
                "<cluster_property_set id='{id}' {more}<nvpair id='{id}-n' name='dc-deadtime' \
                 value='{value}'/></cluster_property_set>"
            )
        };
        let read = |sets: &[String], rules: bool| {
            let text = format!("<cib><configuration><crm_config>{}", sets.concat());
            let text = format!("{text}</crm_config></configuration></cib>");
            let cib = xml::parse(&text).unwrap();
            Values::of(&cib, |_| rules).get(&DC_DEADTIME).as_secs()
        };
        let (low, high) = (set("l", ">", "1"), set("h", "score='9'>", "2"));
        let first = set("cib-bootstrap-options", ">", "3");
        let ruled = set("r", "score='10'><rule id='x'/>", "4");
        assert_eq!(read(&[high.clone(), low.clone()], false), 2);
        assert_eq!(read(&[high.clone(), low, first], false), 3);
        assert_eq!(read(&[high.clone(), ruled.clone()], false), 2);
        assert_eq!(read(&[high, ruled], true), 4);
        assert_eq!(read(&[set("d", ">", "#default")], false), 20);
    }

    #[test]
    fn accepted_values_parse() {
        macro_rules! check {
            ($($key:ident)+) => {$(
                for text in ["true", "10", "-1", "INFINITY", "5min", "PT1H", "80%", "off", "x", "red"] {
                    let (key, setting) = (&$key, $key.setting());
                    let read = Values::default();
                    assert_eq!(read_as(key, text), setting.accepts(text), "{}={text}", setting.name);
                    assert_eq!(read.text(key), setting.default);
                    assert!(setting.default.is_none_or(|text| read_as(key, text)), "{}", setting.name);
                }
            )+};
        }
        fn read_as<T: Value>(_: &Key<T>, text: &str) -> bool {
            T::read(text).is_some()
        }
        check! {
            DC_VERSION CLUSTER_NAME DC_DEADTIME NO_QUORUM_POLICY SHUTDOWN_LOCK FENCING_ACTION
            FENCING_REACTION FENCING_WATCHDOG_TIMEOUT FENCING_MAX_ATTEMPTS LOAD_THRESHOLD BATCH_LIMIT
            CLUSTER_IPC_LIMIT NODE_HEALTH_STRATEGY NODE_HEALTH_RED PLACEMENT_STRATEGY
        }
    }
}
