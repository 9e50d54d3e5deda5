//! General topics for `crm help TOPIC`, such as syntax shared by several commands.

/// Name, title and text.
type Topic = (&'static str, &'static str, &'static str);

const TOPICS: &[Topic] = &[
    (
        "CommandLine",
        "Command lines, files and the prompt",
        "`crm LEVEL COMMAND ARGUMENTS` does one thing, `crm` alone opens a prompt, `crm -f FILE` and\n\
         `crm < FILE` do what the lines of a file say. `crm LEVEL` opens the prompt in that level.\n\
         `crm --plan COMMAND` shows what a command would change, and changes nothing.",
    ),
    (
        "Completion",
        "The tab key",
        "At the prompt the tab key completes commands, resources, nodes, agents and, behind `params`,\n\
         `op` and `meta`, what the agent knows. Two tabs show everything that is possible.",
    ),
    (
        "Lifetime",
        "How long a constraint or an attribute lives",
        "`resource move`, `resource ban` and `node standby` take a lifetime. For moves and bans it is\n\
         a duration of ISO 8601: PT15M for fifteen minutes, PT2H, P1D. For `node standby` it is\n\
         `reboot` (until the node's cluster is started again) or `forever`.",
    ),
    (
        "Resourcesets",
        "Sets in constraints of order and place",
        "In `order` and `colocation`, ( a b ) are members without an order among each other, [ a b ]\n\
         is a set of which one member suffices (require-all=false). Behind a name stands an action\n\
         or a role: `db:promote`, `db:Master`. It goes for the member that it stands behind.",
    ),
    (
        "RuleExpressions",
        "When a location or a set of options holds",
        "ATTRIBUTE OPERATOR VALUE, joined by `and` or `or`. Operators: eq, ne, lt, gt, lte, gte;\n\
         `defined ATTRIBUTE`, `not_defined ATTRIBUTE`; `date lt|gt DATE`, `date in start=DATE end=DATE`,\n\
         `date spec hours=9-16 weekdays=1-5`. Example:\n\n    \
         location l web rule -inf: not_defined pingd or pingd lte 0",
    ),
    (
        "Security",
        "Who may do what",
        "Root and members of the group haclient may administrate. With `property enable-acl=true`,\n\
         `role`, `acl_target` and `acl_group` in `configure` say what everybody else of that group may\n\
         read and write.",
    ),
];

/// The output of `help topics`.
pub fn list() -> String {
    let rows = TOPICS.iter().map(|(name, title, _)| format!("\t{name:<24} {title}\n"));
    format!(
        "Topics (`help TOPIC`):\n\n{}\n\
         `help` alone lists the commands, `help LEVEL COMMAND` tells about one.\n",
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
