//! The keys of `corosync.conf`: their types, their allowed values, and which ones are obsolete.
//!
//! Source: `spec/corosync-conf-and-tools.md` §3 and §5.

use crate::cmap::Value;

/// Types of numeric keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    U8,
    U16,
    U32,
    U64,
    I32,
}

impl Kind {
    /// Smallest and largest number.
    pub fn range(self) -> (i128, i128) {
        match self {
            Kind::U8 => (0, u8::MAX.into()),
            Kind::U16 => (0, u16::MAX.into()),
            Kind::U32 => (0, u32::MAX.into()),
            Kind::U64 => (0, u64::MAX.into()),
            Kind::I32 => (i32::MIN.into(), i32::MAX.into()),
        }
    }

    /// Reads a decimal number of this type.
    pub fn read(self, text: &str) -> Option<Value> {
        let number: i128 = text.parse().ok()?;
        Some(match self {
            Kind::U8 => Value::U8(number.try_into().ok()?),
            Kind::U16 => Value::U16(number.try_into().ok()?),
            Kind::U32 => Value::U32(number.try_into().ok()?),
            Kind::U64 => Value::U64(number.try_into().ok()?),
            Kind::I32 => Value::I32(number.try_into().ok()?),
        })
    }
}

/// The numeric keys, as type, section and keys.
#[rustfmt::skip]
const NUMBERS: &[(Kind, &str, &[&str])] = &[
    (
        Kind::U32,
        "totem",
        &[
            "version",
            "nodeid",
            "threads",
            "token",
            "token_coefficient",
            "token_warning",
            "token_retransmits_before_loss_const",
            "token_retransmit",
            "hold",
            "join",
            "send_join",
            "consensus",
            "merge",
            "downcheck",
            "fail_recv_const",
            "seqno_unchanged_const",
            "heartbeat_failures_allowed",
            "max_network_delay",
            "window_size",
            "max_messages",
            "miss_count_const",
            "netmtu",
            "knet_pmtud_interval",
            "knet_mtu",
            "knet_compression_threshold",
            "rrp_token_expired_timeout",
            "rrp_problem_count_timeout",
            "rrp_problem_count_threshold",
            "rrp_problem_count_mcast_threshold",
            "rrp_autorecovery_check_timeout",
        ],
    ),
    (Kind::I32, "totem", &["knet_compression_level"]),
    (Kind::U64, "totem", &["config_version"]),
    (Kind::U8, "totem.interface", &["linknumber", "ttl", "knet_link_priority"]),
    (Kind::U16, "totem.interface", &["mcastport"]),
    (Kind::U32, "totem.interface", &["knet_ping_interval", "knet_ping_timeout", "knet_ping_precision", "knet_pong_count"]),
    (Kind::U32, "nodelist.node", &["nodeid", "quorum_votes"]),
    (Kind::U32, "quorum", &["expected_votes", "votes", "last_man_standing_window", "leaving_timeout"]),
    (Kind::U8, "quorum", &["two_node", "wait_for_all", "last_man_standing", "auto_tie_breaker", "allow_downscale", "expected_votes_tracking"]),
    (Kind::U32, "quorum.device", &["timeout", "sync_timeout", "votes"]),
    (Kind::U8, "quorum.device", &["master_wins"]),
    (Kind::U32, "resources", &["watchdog_timeout"]),
    (Kind::U64, "resources.system.memory_used", &["poll_period"]),
    (Kind::U64, "resources.system.load_15min", &["poll_period"]),
];

/// The numeric type of a key, if it has one.
pub fn number_kind(section: &str, key: &str) -> Option<Kind> {
    NUMBERS
        .iter()
        .find(|(_, of, keys)| *of == section && keys.contains(&key))
        .map(|(kind, _, _)| *kind)
}

/// The keys with a fixed set of values, as section, key, allowed values and error message.
#[rustfmt::skip]
const CHOICES: &[(&str, &str, &[&str], &str)] = &[
    ("totem", "ip_version", &["ipv4", "ipv6", "ipv6-4", "ipv4-6"], "Invalid ip_version type"),
    ("totem", "crypto_model", &["nss", "openssl"], "Invalid crypto model. Should be nss or openssl"),
    ("totem", "crypto_cipher", &["none", "aes256", "aes192", "aes128"], "Invalid cipher type. Should be none, aes256, aes192 or aes128"),
    ("totem", "crypto_hash", &["none", "md5", "sha1", "sha256", "sha384", "sha512"], "Invalid hash type. Should be none, md5, sha1, sha256, sha384 or sha512"),
    (
        "totem",
        "knet_compression_model",
        &["none", "zlib", "lz4", "lz4hc", "lzo2", "lzma", "bzip2", "zstd"],
        "Invalid compression model. Should be zlib, lz4, lz4hc, lzo2, lzma, bzip2 or zstd",
    ),
    (
        "totem",
        "secauth",
        &["on", "off"],
        "Invalid secauth value. Should be on or off. Upstream Corosync treats any other word as \
         off. Set `secauth: off` to match nodes that already run with this file, or set \
         `secauth: on` on all nodes together",
    ),
    ("system", "qb_ipc_type", &["native", "shm", "socket"], "Invalid system.qb_ipc_type"),
    ("system", "sched_rr", &["yes", "no"], "Invalid system.sched_rr value"),
    ("system", "move_to_root_cgroup", &["yes", "no", "auto"], "Invalid system.move_to_root_cgroup"),
    ("system", "allow_knet_handle_fallback", &["yes", "no"], "Invalid system.allow_knet_handle_fallback"),
];

/// The error message if `value` is not among the key's allowed values.
pub fn invalid_choice_error(section: &str, key: &str, value: &str) -> Option<&'static str> {
    CHOICES
        .iter()
        .find(|(of, name, words, _)| *of == section && *name == key && !words.contains(&value))
        .map(|(_, _, _, text)| *text)
}

/// Keys that take `yes` or `no`. As in Corosync, any other value selects the default.
const SWITCHES: &[(&str, &str)] = &[
    ("totem", "clear_node_high_bit"),
    ("totem", "block_unlisted_ips"),
    ("totem", "cancel_token_hold_on_retransmit"),
    ("totem", "exclude_sick_nodes"),
    ("totem", "report_engine_death"),
    ("totem.interface", "broadcast"),
];

/// Whether a yes/no key has some other value.
pub fn is_ignored_switch(section: &str, key: &str, value: &str) -> bool {
    SWITCHES.contains(&(section, key)) && !matches!(value, "yes" | "no")
}

/// The supported string keys, by section. `*` matches any key, also in subsections.
const STRINGS: &[(&str, &[&str])] = &[
    (
        "totem",
        &[
            "cluster_name",
            "transport",
            "clear_node_high_bit",
            "ip_version",
            "crypto_model",
            "crypto_cipher",
            "crypto_hash",
            "secauth",
            "keyfile",
            "key",
            // Written and used only by pcs.
            "cluster_uuid",
            "ip_dscp",
            "link_mode",
            "block_unlisted_ips",
            "cancel_token_hold_on_retransmit",
            "exclude_sick_nodes",
            "report_engine_death",
            "knet_compression_model",
        ],
    ),
    ("totem.interface", &["bindnetaddr", "mcastaddr", "broadcast", "knet_transport", "ringnumber"]),
    ("totem.interface.member", &["memberaddr"]),
    ("nodelist.node", &["*"]),
    ("quorum", &["provider", "auto_tie_breaker_node"]),
    ("quorum.device", &["*"]),
    (
        "logging",
        &[
            "timestamp",
            "fileline",
            "function_name",
            "blackbox",
            "to_stderr",
            "to_syslog",
            "to_logfile",
            "to_file",
            "logfile",
            "logfile_priority",
            "syslog_facility",
            "syslog_priority",
            "syslog_level",
            "debug",
        ],
    ),
    ("logging.logger_subsys", &["*"]),
    ("logging.logging_daemon", &["*"]),
    ("uidgid", &["uid", "gid"]),
    (
        "system",
        &[
            "qb_ipc_type",
            "sched_rr",
            "priority",
            "move_to_root_cgroup",
            "allow_knet_handle_fallback",
            "state_dir",
        ],
    ),
    ("resources", &["*"]),
    ("nozzle", &["*"]),
    // Stored as strings: upstream parses them when the load test starts.
    ("pload", &["count", "size"]),
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyStatus {
    /// Used by the engine, or by a program that reads it from cmap.
    Known,
    /// Used by older Corosync versions; accepted and ignored.
    Legacy,
    /// Probably misspelt; accepted and ignored.
    Unknown,
}

/// Obsolete keys and sections.
const LEGACY: &[(&str, &[&str])] = &[
    (
        "totem",
        &[
            "threads",
            "vsftype",
            "rrp_mode",
            "rrp_token_expired_timeout",
            "rrp_problem_count_timeout",
            "rrp_problem_count_threshold",
            "rrp_problem_count_mcast_threshold",
            "rrp_autorecovery_check_timeout",
            "crypto_type",
            "crypto_compat",
            "crypto_accept",
        ],
    ),
    ("service", &["*"]),
    ("aisexec", &["*"]),
    ("amf", &["*"]),
    ("event", &["*"]),
    ("", &["compatibility"]),
];

/// Whether `table` contains the key, by name or through `*`.
fn table_contains(table: &[(&str, &[&str])], section: &str, key: &str) -> bool {
    table.iter().any(|(of, keys)| {
        let whole = keys.contains(&"*");
        let inside = section.strip_prefix(of).is_some_and(|rest| rest.starts_with('.'));
        (*of == section && (whole || keys.contains(&key))) || (whole && inside && !of.is_empty())
    })
}

pub fn key_status(section: &str, key: &str) -> KeyStatus {
    if table_contains(LEGACY, section, key) {
        KeyStatus::Legacy
    } else if number_kind(section, key).is_some() || table_contains(STRINGS, section, key) {
        KeyStatus::Known
    } else {
        KeyStatus::Unknown
    }
}

/// The node keys that the engine uses. Other programs may add their own.
const NODE: &[&str] = &["name", "nodeid", "quorum_votes", "ring0_addr", "ring1_addr"];

/// Suggests a known key for one that is probably misspelt.
pub fn suggestion(section: &str, key: &str) -> Option<&'static str> {
    let numbers = NUMBERS.iter().filter(|(_, of, _)| *of == section).flat_map(|(.., keys)| *keys);
    let texts = STRINGS.iter().filter(|(of, _)| *of == section).flat_map(|(_, keys)| *keys);
    let of_nodes = if section == "nodelist.node" { NODE } else { &[] };
    let known = || numbers.clone().chain(texts.clone()).chain(of_nodes).copied();
    let is_address = key.strip_prefix("ring").is_some_and(|rest| rest.ends_with("_addr"));
    if known().any(|name| name == key) || (section == "nodelist.node" && is_address) {
        return None;
    }
    let current = known().filter(|name| *name != "*" && !table_contains(LEGACY, section, name));
    base::spelling::nearest(key, current)
}

/// The cmap keys of the supported `totem` and `quorum` settings. Link settings are listed for link
/// 0 only.
pub fn names() -> impl Iterator<Item = String> {
    let numbers = NUMBERS.iter().map(|(_, section, keys)| (*section, *keys));
    let all = numbers.chain(STRINGS.iter().copied());
    all.filter(|(section, _)| section.starts_with("totem") || section.starts_with("quorum"))
        .flat_map(|(section, keys)| keys.iter().map(move |key| (section, *key)))
        .filter(|(_, key)| *key != "*")
        .map(|(section, key)| match section {
            "totem.interface" => format!("totem.interface.0.{key}"),
            _ => format!("{section}.{key}"),
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_likely_typos_get_a_suggestion() {
        for (section, key, wanted) in [
            ("nodelist.node", "ring0_adr", Some("ring0_addr")),
            ("nodelist.node", "node_id", Some("nodeid")),
            ("nodelist.node", "ring7_addr", None),
            ("nodelist.node", "rack", None),
            ("totem", "tokn", Some("token")),
            ("totem", "token", None),
            ("logging", "to_sylog", Some("to_syslog")),
        ] {
            assert_eq!(suggestion(section, key), wanted, "{section}.{key}");
        }
    }

    #[test]
    fn keys_of_all_versions_are_classified() {
        for (section, key, wanted) in [
            ("totem", "token", KeyStatus::Known),
            ("totem", "vsftype", KeyStatus::Legacy),
            ("totem", "thread", KeyStatus::Unknown),
            ("service", "ver", KeyStatus::Legacy),
            ("amf", "mode", KeyStatus::Legacy),
            ("logging.logger_subsys", "tags", KeyStatus::Known),
            ("quorum.device.net", "host", KeyStatus::Known),
            ("nodelist.node", "ring7_addr", KeyStatus::Known),
            ("totem.interface", "mcastport", KeyStatus::Known),
            ("", "compatibility", KeyStatus::Legacy),
        ] {
            assert_eq!(key_status(section, key), wanted, "{section}.{key}");
        }
    }

    #[test]
    fn the_manual_has_every_key() {
        const PAGES: &str = concat!(
            include_str!("../../../../share/usr/share/man/man5/corosync.conf.5"),
            include_str!("../../../../share/usr/share/man/man5/votequorum.5")
        );
        let numbers = NUMBERS.iter().map(|(_, section, keys)| (section, keys));
        let texts = STRINGS.iter().map(|(section, keys)| (section, keys));
        for (section, keys) in numbers.chain(texts) {
            for key in keys.iter().filter(|key| **key != "*") {
                let is_documented =
                    PAGES.contains(key) || key_status(section, key) == KeyStatus::Legacy;
                assert!(is_documented, "no manual page documents {section}.{key}");
            }
        }
    }

    #[test]
    fn numbers_are_range_checked() {
        assert_eq!(Kind::U8.read("255"), Some(Value::U8(255)));
        assert_eq!(Kind::U8.read("256"), None);
        assert_eq!(Kind::U32.read("-1"), None);
        assert_eq!(Kind::I32.read("-1"), Some(Value::I32(-1)));
        assert_eq!(Kind::U32.read("2 "), None);
        assert_eq!(invalid_choice_error("totem", "crypto_hash", "sha257").map(str::len), Some(70));
        assert_eq!(invalid_choice_error("totem", "crypto_hash", "none"), None);
        for (word, is_refused) in [("on", false), ("off", false), ("ON", true), ("true", true)] {
            assert_eq!(
                invalid_choice_error("totem", "secauth", word).is_some(),
                is_refused,
                "{word}"
            );
        }
        assert!(is_ignored_switch("totem", "block_unlisted_ips", "NO"));
        assert!(!is_ignored_switch("totem", "block_unlisted_ips", "no"));
    }
}
