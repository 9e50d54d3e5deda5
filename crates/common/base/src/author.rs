//! Who has changed the CIB, according to the client name of the request.

/// Separates tool and resource in the client name when a resource agent runs a tool.
pub const AGENT_SEPARATOR: char = '@';
/// The client name of a job's steps. It has the separator, so that earlier releases do not take a
/// step for an administrator's change either.
pub const JOB_CLIENT: &str = "quorate@job";

/// The kinds of authors.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Author {
    /// Also any script that does not run inside an agent.
    Administrator,
    /// A resource agent.
    Agent,
    /// A step of planned work, such as a revert.
    Job,
    /// The cluster itself.
    Controller,
}

impl Author {
    /// The author of a request with this client name.
    pub fn of(client: &str) -> Author {
        match client.split_once(AGENT_SEPARATOR) {
            _ if client == "crmd" => Author::Controller,
            _ if client == JOB_CLIENT => Author::Job,
            // The name of a token, as in `web/token:NAME`, may contain the separator.
            Some((tool, _)) if !tool.contains('/') => Author::Agent,
            _ => Author::Administrator,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_tool_with_a_resource_is_an_agent() {
        for (client, author) in [
            ("crm", Author::Administrator),
            ("", Author::Administrator),
            ("web/token:ci@example.org", Author::Administrator),
            ("crm_attribute@db:0", Author::Agent),
            ("cibadmin@job", Author::Agent),
            ("quorate@job", Author::Job),
            ("crmd", Author::Controller),
        ] {
            assert_eq!(Author::of(client), author, "{client}");
        }
    }
}
