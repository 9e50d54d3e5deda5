//! The configuration map (cmap): typed values under dotted keys, for configuration, statistics and
//! run-time state. The map records its changes; the engine drains them and notifies trackers and
//! services.
//!
//! Source: `spec/corosync-services.md` §7.2, `spec/corosync-conf-and-tools.md` §8.2.

mod value;

use std::collections::BTreeMap;
use std::ops::Bound;

pub use value::Value;

/// Why a change was rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MapError {
    /// The key is too short, too long or contains invalid characters.
    Name,
    /// The value is too long or has the wrong type.
    Value,
    /// There is no such key.
    Absent,
}

pub const KEY_MIN: usize = 3;
pub const KEY_MAX: usize = 255;
pub const VALUE_MAX: usize = 16_384;

/// Prefixes that clients cannot change.
const READ_ONLY_PREFIXES: &[&str] = &[
    "internal_configuration.",
    "runtime.services.",
    "runtime.config.",
    "runtime.totem.",
    "uidgid.config.",
    "system.",
    "nodelist.",
];

/// Keys that clients cannot change.
const READ_ONLY_KEYS: &[&str] = &[
    "totem.crypto_cipher",
    "totem.crypto_hash",
    "totem.crypto_model",
    "totem.keyfile",
    "totem.key",
    "totem.secauth",
    "totem.ip_dscp",
    "totem.ip_version",
    "totem.rrp_mode",
    "totem.transport",
    "totem.cluster_name",
    "totem.netmtu",
    "totem.threads",
    "totem.version",
    "totem.nodeid",
    "totem.clear_node_high_bit",
    "config.reload_in_progress",
    "config.totemconfig_reload_in_progress",
];

/// Whether only root may set this key to `value`, or delete it (`None`). The engine acts on these
/// keys as root: it opens the log files, and reboots or powers off the host when a resource that it
/// monitors (`resources.`) fails. `uidgid.` keys grant access to other users. Corosync 3.1.7 has no
/// such restriction.
///
/// Unprivileged programs that use libsam must write below `resources.process.`. They set `recovery`
/// to `quit` or `restart`, so only `reboot` and `shutdown` are reserved for root there. If a
/// watchdog device is configured, `quit` still resets the host, as it does with Corosync.
pub fn requires_root(key: &str, value: Option<&Value>) -> bool {
    if key.starts_with("resources.process.") {
        let recovery = value.and_then(Value::as_text).filter(|_| key.ends_with(".recovery"));
        return recovery.is_some_and(|word| word == "reboot" || word == "shutdown");
    }
    let is_log_file = key.starts_with("logging.") && key.ends_with(".logfile");
    is_log_file || key.starts_with("resources.") || key.starts_with("uidgid.")
}

/// One change of the map, as trackers see it.
#[derive(Clone, Debug, PartialEq)]
pub struct Change {
    pub key: String,
    /// The former value; `None` when the key is new.
    pub old: Option<Value>,
    /// The new value; `None` when the key was deleted.
    pub new: Option<Value>,
}

#[derive(Clone, Default, Debug)]
pub struct Map {
    entries: BTreeMap<String, Value>,
    extra_read_only: Vec<&'static str>,
    changes: Vec<Change>,
}

/// Whether all characters of a key are allowed and its length fits.
pub fn is_valid_key(key: &[u8]) -> bool {
    (KEY_MIN..=KEY_MAX).contains(&key.len())
        && key
            .iter()
            .all(|c| c.is_ascii_alphanumeric() || matches!(c, b'.' | b'_' | b'-' | b'/' | b':'))
}

impl Map {
    pub fn new() -> Map {
        Map::default()
    }

    pub fn get(&self, key: &str) -> Option<&Value> {
        self.entries.get(key)
    }

    pub fn get_text(&self, key: &str) -> Option<String> {
        self.get(key)?.as_text().map(std::borrow::Cow::into_owned)
    }

    pub fn get_u32(&self, key: &str) -> Option<u32> {
        match self.get(key)? {
            Value::U32(v) => Some(*v),
            _ => None,
        }
    }

    pub fn get_u8(&self, key: &str) -> Option<u8> {
        match self.get(key)? {
            Value::U8(v) => Some(*v),
            _ => None,
        }
    }

    pub fn get_u64(&self, key: &str) -> Option<u64> {
        match self.get(key)? {
            Value::U64(v) => Some(*v),
            _ => None,
        }
    }

    /// Sets a key. Setting the same value again records no change.
    ///
    /// # Errors
    /// A new key is invalid, or the value is longer than [`VALUE_MAX`].
    pub fn set(&mut self, key: &str, value: Value) -> Result<(), MapError> {
        let old = self.entries.get(key);
        if old == Some(&value) {
            return Ok(());
        }
        if old.is_none() && !is_valid_key(key.as_bytes()) {
            return Err(MapError::Name);
        }
        let len = match &value {
            // The terminating NUL does not count towards the limit.
            Value::Str(text) => text.len(),
            Value::Bin(bytes) => bytes.len(),
            _ => 0,
        };
        if len > VALUE_MAX {
            return Err(MapError::Value);
        }
        let old = self.entries.insert(key.to_owned(), value.clone());
        self.changes.push(Change { key: key.to_owned(), old, new: Some(value) });
        Ok(())
    }

    /// Sets a key and value that are known to be valid.
    pub fn put(&mut self, key: &str, value: Value) {
        let done = self.set(key, value);
        debug_assert!(done.is_ok(), "the program's own key `{key}` is illegal");
    }

    pub fn delete(&mut self, key: &str) -> Result<(), MapError> {
        let old = self.entries.remove(key).ok_or(MapError::Absent)?;
        self.changes.push(Change { key: key.to_owned(), old: Some(old), new: None });
        Ok(())
    }

    /// Adds `step` to an integer.
    ///
    /// # Errors
    /// The key does not exist or is not an integer.
    pub fn adjust(&mut self, key: &str, step: i32) -> Result<(), MapError> {
        let new = self.get(key).ok_or(MapError::Absent)?.adjusted(step);
        self.set(key, new.ok_or(MapError::Value)?)
    }

    /// Whether clients may not change this key.
    pub fn is_read_only(&self, key: &str) -> bool {
        READ_ONLY_KEYS.contains(&key)
            || self.extra_read_only.contains(&key)
            || READ_ONLY_PREFIXES.iter().any(|prefix| key.starts_with(prefix))
    }

    pub fn make_read_only(&mut self, key: &'static str) {
        if !self.extra_read_only.contains(&key) {
            self.extra_read_only.push(key);
        }
    }

    /// Entries whose key starts with a prefix, ascending.
    pub fn iter<'a>(&'a self, prefix: &'a str) -> impl Iterator<Item = (&'a str, &'a Value)> {
        self.entries
            .range::<str, _>((Bound::Included(prefix), Bound::Unbounded))
            .take_while(move |(key, _)| key.starts_with(prefix))
            .map(|(key, value)| (key.as_str(), value))
    }

    /// The first entry with this prefix after `last`. Clients iterate by key, so the map may change
    /// between calls.
    pub fn next_after(&self, prefix: &str, last: Option<&str>) -> Option<(&str, &Value)> {
        let start = match last {
            Some(last) => Bound::Excluded(last),
            None => Bound::Included(prefix),
        };
        self.entries
            .range::<str, _>((start, Bound::Unbounded))
            .next()
            .filter(|(key, _)| key.starts_with(prefix))
            .map(|(key, value)| (key.as_str(), value))
    }

    /// Takes the changes since the last call.
    pub fn take_changes(&mut self) -> Vec<Change> {
        std::mem::take(&mut self.changes)
    }

    pub fn has_changes(&self) -> bool {
        !self.changes.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_values_make_no_change() {
        let mut map = Map::new();
        map.put("totem.token", Value::U32(1));
        map.put("totem.token", Value::U32(1));
        assert_eq!(map.take_changes().len(), 1);
        map.put("totem.token", Value::text("1"));
        assert_eq!(map.take_changes()[0].old, Some(Value::U32(1)));
        assert!(map.delete("totem.token").is_ok());
        assert_eq!(map.take_changes()[0].new, None);
        assert_eq!(map.delete("totem.token"), Err(MapError::Absent));
    }

    #[test]
    fn keys_have_limits() {
        let mut map = Map::new();
        for (key, fine) in [("ab", false), ("abc", true), ("a b", false), ("a/b:c-d_e.f", true)] {
            assert_eq!(map.set(key, Value::U8(1)).is_ok(), fine, "{key}");
        }
        assert_eq!(map.set(&"k".repeat(256), Value::U8(1)), Err(MapError::Name));
        let long = Value::Bin(vec![0; VALUE_MAX + 1]);
        assert_eq!(map.set("abc", long), Err(MapError::Value));
    }

    #[test]
    fn iteration_is_bytewise_and_survives_deletion() {
        let mut map = Map::new();
        for key in ["node.10.a", "node.2.a", "nodes", "node.1.a"] {
            map.put(key, Value::U8(0));
        }
        let keys: Vec<&str> = map.iter("node.").map(|(key, _)| key).collect();
        assert_eq!(keys, ["node.1.a", "node.10.a", "node.2.a"]);
        assert!(map.delete("node.1.a").is_ok());
        assert_eq!(map.next_after("node.", Some("node.1.a")).map(|e| e.0), Some("node.10.a"));
        assert_eq!(map.next_after("node.", Some("node.2.a")), None);
    }

    #[test]
    fn read_only_rules_cover_keys_and_prefixes() {
        let mut map = Map::new();
        assert!(map.is_read_only("nodelist.node.0.nodeid"));
        assert!(map.is_read_only("totem.version"));
        assert!(!map.is_read_only("totem.token"));
        assert!(!map.is_read_only("quorum.wait_for_all"));
        map.make_read_only("quorum.wait_for_all");
        assert!(map.is_read_only("quorum.wait_for_all"));
    }
}
