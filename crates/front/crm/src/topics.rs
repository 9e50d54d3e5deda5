//! General topics for `crm help TOPIC`, such as syntax shared by several commands.

/// Name, title and text.
type Topic = (&'static str, &'static str, &'static str);

const TOPICS: &[Topic] = &[
    (
        "CommandLine",
        "Command lines, files and the prompt",
        "`crm LEVEL COMMAND ARGUMENTS` runs one command, `crm` alone opens a prompt, `crm -f FILE` and\n\
         `crm < FILE` run the commands in a file. `crm LEVEL` opens the prompt in that level.\n\
         `crm --plan COMMAND` shows what a command would change, and changes nothing.",
    ),
    (
        "Completion",
        "The tab key",
        "At the prompt the tab key completes commands, resources, nodes, agents and, after `params`,\n\
         `op` and `meta`, parameters, operations and attributes. Press it twice to list all candidates.",
    ),
    (
        "Lifetime",
        "How long a constraint or an attribute lasts",
        "`resource move`, `resource ban` and `node standby` take a lifetime. For moves and bans it is\n\
         an ISO 8601 duration: PT15M for fifteen minutes, PT2H, P1D. For `node standby` it is\n\
         `reboot` (until the node's cluster services restart) or `forever`.",
    ),
    (
        "Resourcesets",
        "Resource sets in order and colocation constraints",
        "In `order` and `colocation`, ( a b ) is an unordered set (sequential=false), and [ a b ]\n\
         is a set of which one member suffices (require-all=false). A member may have an action\n\
         or role suffix, such as `db:promote` or `db:Master`, which applies only to that member.",
    ),
    (
        "RuleExpressions",
        "Conditions for location constraints and attribute sets",
        "ATTRIBUTE OPERATOR VALUE, joined by `and` or `or`. Operators: eq, ne, lt, gt, lte, gte;\n\
         `defined ATTRIBUTE`, `not_defined ATTRIBUTE`; `date lt|gt DATE`, `date in start=DATE end=DATE`,\n\
         `date spec hours=9-16 weekdays=1-5`. Example:\n\n    \
         location l web rule -inf: not_defined pingd or pingd lte 0",
    ),
    (
        "Security",
        "Access control",
        "Root and members of the group haclient have full access. With `property enable-acl=true`,\n\
         `role`, `acl_target` and `acl_group` in `configure` define what the members of haclient may\n\
         read and write.",
    ),
];

/// The output of `help topics`.
pub fn list() -> String {
    let rows = TOPICS.iter().map(|(name, title, _)| format!("\t{name:<24} {title}\n"));
    format!(
        "Topics (`help TOPIC`):\n\n{}\n\
         `help` alone lists the commands, `help LEVEL COMMAND` describes one.\n",
        rows.collect::<String>()
    )
}

/// Looks up a topic, ignoring case.
pub fn text(name: &str) -> Option<String> {
    if name.eq_ignore_ascii_case("topics") {
        return Some(list());
    }
    let found = TOPICS.iter().find(|topic| topic.0.eq_ignore_ascii_case(name));
    found.map(|(_, title, text)| format!("{title}\n\n{text}\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn topic_lookup_ignores_case() {
        let list = text("Topics").unwrap();
        for (name, ..) in TOPICS {
            assert!(list.contains(name) && text(&name.to_lowercase()).is_some(), "{name}");
        }
        assert!(text("nonsense").is_none());
    }
}
