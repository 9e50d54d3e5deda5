//! The commands that only Quorate has, as listed by `quorate --help` and the manual page. Internal
//! commands are omitted.

use ais_tools::{EVENTS, KV, LOCK};

/// A heading, and its commands with their descriptions.
type Group = (&'static str, &'static [(&'static str, &'static str)]);

pub const OWN: &[Group] = &[
    (
        "Getting started",
        &[
            ("demo", "watch a web server fail over between three simulated hosts"),
            ("install", "install Quorate on this host"),
            ("uninstall", "remove Quorate from this host"),
            ("cluster", "create a cluster, and add or remove nodes"),
            ("import", "convert the configuration of an older cluster stack"),
            ("doctor", "check this node and the cluster network for problems"),
        ],
    ),
    (
        "Analysis and change history",
        &[
            ("explain", "explain the cluster's decisions about a resource, action or node"),
            ("whatif", "predict how the cluster would react to an event"),
            ("survive", "check which node failures the cluster can survive"),
            ("timeline", "list the events of all nodes in causal order"),
            ("changes", "list configuration changes with their time and author"),
            ("undo", "revert a configuration change"),
            ("alert", "send problems to a webhook or by mail"),
        ],
    ),
    (
        "Web page, API and monitoring",
        &[("web", web::command::HELP.about), ("token", web::command::token::HELP.about)],
    ),
    (
        "Locks, shared data and events",
        &[(LOCK.name, LOCK.about), (KV.name, KV.about), (EVENTS.name, EVENTS.about)],
    ),
    (
        "Development",
        &[
            ("lab", "run persistent test hosts in namespaces"),
            ("acceptance", "run the acceptance tests"),
            ("sim", "simulate rings and clusters with random faults, reproducible by seed"),
            ("bench", "run benchmarks"),
            ("docs", "generate manual pages and completions"),
            ("schemas", "generate the CIB schemas"),
        ],
    ),
];
