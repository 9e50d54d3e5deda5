//! Quorate's own commands, as listed by `quorate --help` and the manual page. Internal commands are
//! omitted.

/// A heading, and its commands with their descriptions.
type Group = (&'static str, &'static [(&'static str, &'static str)]);

pub const OWN: &[Group] = &[
    (
        "To begin with",
        &[
            ("demo", "three hosts in namespaces, a web page, a power cut: watch it fail over"),
            ("install", "puts Quorate onto this machine"),
            ("uninstall", "takes it away again"),
            ("cluster", "makes a cluster of machines, lets one join or leave"),
            ("import", "turns an older cluster's files into a new configuration"),
            ("doctor", "what is wrong with this node, and with the network between nodes"),
        ],
    ),
    (
        "Questions that only Quorate answers",
        &[
            ("explain", "why a resource, an action or a node is as it is"),
            ("whatif", "what the cluster would do if something happened"),
            ("survive", "which failures of nodes the cluster survives"),
            ("changes", "what was changed in the configuration, when and by whom"),
            ("undo", "take such a change back"),
        ],
    ),
    (
        "To work on Quorate",
        &[
            ("lab", "hosts in namespaces that stay"),
            ("acceptance", "the scenarios that must hold"),
            ("sim", "rings and clusters under random faults, replayable by seed"),
            ("bench", "measurements"),
            ("docs", "writes manual pages and completions"),
            ("schemas", "writes the grammar of the configuration"),
        ],
    ),
];
