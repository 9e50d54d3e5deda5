//! Compares our `corosync -t` with Debian's 3.1.7 on valid and invalid values for every key, and on
//! malformed lines. Exit status and error message must match.

use crate::side::{Outcome, Reason, Sides, Verdict};

/// Keys by section. Nested sections are joined with a dot, as in `totem.interface`.
const KEYS: &[(&str, &str)] = &[
    (
        "totem",
        "version nodeid threads token token_coefficient token_warning \
         token_retransmits_before_loss_const token_retransmit hold join send_join consensus merge \
         downcheck fail_recv_const seqno_unchanged_const heartbeat_failures_allowed \
         max_network_delay window_size max_messages miss_count_const netmtu knet_pmtud_interval \
         knet_mtu knet_compression_threshold knet_compression_level transport clear_node_high_bit \
         ip_version crypto_model crypto_cipher crypto_hash secauth link_mode block_unlisted_ips \
         cancel_token_hold_on_retransmit knet_compression_model rrp_problem_count_timeout",
    ),
    (
        "totem.interface",
        "linknumber ttl knet_link_priority mcastport knet_ping_interval knet_ping_timeout \
         knet_ping_precision knet_pong_count broadcast knet_transport ringnumber",
    ),
    (
        "quorum",
        "expected_votes votes last_man_standing_window leaving_timeout two_node wait_for_all \
         last_man_standing auto_tie_breaker allow_downscale expected_votes_tracking",
    ),
    ("quorum.device", "timeout sync_timeout votes master_wins model"),
    (
        "logging",
        "timestamp fileline function_name blackbox to_stderr to_syslog to_logfile logfile_priority \
         syslog_facility syslog_priority debug",
    ),
    ("system", "qb_ipc_type sched_rr move_to_root_cgroup allow_knet_handle_fallback priority"),
    ("resources", "watchdog_timeout"),
    ("pload", "count size"),
    ("uidgid", "uid gid"),
];

const VALUES: &[&str] = &[
    "",
    "0",
    "1",
    "2",
    "20",
    "256",
    "65536",
    "4294967296",
    "-1",
    "x",
    "yes",
    "on",
    "none",
    "1 2",
    "info",
    "udp",
];

/// Mostly invalid lines, which are prepended to a valid file.
const LINES: &[&str] = &[
    "}",
    "abc",
    "abc {",
    "abc { def: 1",
    " {",
    "abc {\n}}",
    "abc {\n} x",
    "ab: 1",
    "a b c: 1",
    "abc:",
    "abc::1",
    "\tabc\t:\t1\t",
    "# {",
    "abc {\n def {\n }\n}",
    "compatibility: whitetank",
    "service {\n name: pacemaker\n ver: 0\n}",
    "logging {\n logger_subsys {\n debug: on\n }\n}",
    "logging {\n logging_daemon {\n debug: on\n }\n}",
    "totem {\n interface {\n member {\n foo: 1\n }\n }\n}",
    "nodelist {\n node {\n nodeid: x\n }\n}",
    "uidgid {\n foo: 1\n}",
];

/// A line that exceeds the length limit.
fn long_line() -> String {
    format!("abc: {}", "x".repeat(600))
}

/// A valid two-node configuration. It uses this host's name to avoid DNS lookups.
fn good_file() -> String {
    let host = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap();
    format!(
        "totem {{\n version: 2\n cluster_name: x\n}}\nnodelist {{\n node {{\n  ring0_addr: \
         127.0.0.1\n  nodeid: 1\n  name: {}\n }}\n node {{\n  ring0_addr: 127.0.0.2\n  nodeid: 2\n  \
         name: other\n }}\n}}\nquorum {{\n provider: corosync_votequorum\n}}\nlogging {{\n \
         to_syslog: no\n}}\n",
        host.trim()
    )
}

fn in_section(section: &str, line: &str) -> String {
    section.rsplit('.').fold(line.to_owned(), |inner, name| format!("{name} {{\n{inner}\n}}"))
}

/// Strips timestamps, source locations, debug output and our additional advice from a message.
fn normalize(text: &str) -> Vec<String> {
    let advice = ["has no effect", "is obsolete and ignored", "debug   ["];
    let lines = text.lines().filter(|line| !advice.iter().any(|words| line.contains(words)));
    lines
        .map(|line| {
            let line = match line.split_once("  [").or_else(|| line.split_once(" [")) {
                Some((_, message)) => message,
                None => line,
            };
            let line = line.find("Corosync Cluster Engine").map_or(line, |at| &line[at..]);
            let line = line.split(": expected ").next().unwrap_or(line);
            line.split(" at ").next().unwrap_or(line).to_owned()
        })
        .collect()
}

/// Intended differences: Debian's message, ours, and the documented reason.
const REASONS: &[(&str, &str, Reason)] = &[
    ("Invalid compression model", "exiting normally", "`knet_compression_model: none`"),
    ("exiting normally", "Invalid secauth value", "`secauth` other than on or off"),
];

fn classify(theirs: &Outcome, ours: &Outcome) -> Verdict {
    let (their_text, our_text) = (normalize(&theirs.err), normalize(&ours.err));
    if theirs.code == ours.code && their_text == our_text {
        return Verdict::Same;
    }
    let explained = REASONS
        .iter()
        .find(|(printed, done, _)| theirs.err.contains(printed) && ours.err.contains(done));
    match explained {
        Some((_, _, reason)) => Verdict::Explained(reason),
        None => Verdict::Wrong("corosync -t".into()),
    }
}

#[test]
#[ignore = "needs Debian's corosync 3.1.7"]
fn engines_reject_the_same_files() {
    let mut sides = Sides::new("engine");
    let good = good_file();
    let line: Vec<String> =
        ["corosync", "-t", "-c", "cib.work"].iter().map(|word| (*word).to_owned()).collect();
    // Debian's engine exits slowly, so test a different quarter of the values for each key.
    let step =
        if std::env::var_os("QUORATE_ROUNDS").is_some_and(|text| !text.is_empty()) { 1 } else { 4 };
    for (section, keys) in KEYS {
        for (nth, key) in keys.split_whitespace().enumerate() {
            for value in VALUES.iter().skip(nth % step).step_by(step) {
                let file = format!("{good}{}\n", in_section(section, &format!("{key}: {value}")));
                sides.compare(&file, &line, classify);
            }
        }
    }
    sides.compare(&format!("{}\n{good}", long_line()), &line, classify);
    for wrong in LINES {
        sides.compare(&format!("{wrong}\n{good}"), &line, classify);
    }
    sides.finish(300, 100);
}
