//! Messages for the user. This crate prints nothing: it returns them.

/// A message about a check, or about a side effect of an edit.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Note {
    Info(String),
    Warning(String),
    Error(String),
    /// An error that an agent's metadata reveals.
    Agent(AgentError),
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum AgentError {
    #[error("{agent}: got no meta-data, does this RA exist?")]
    NoMetadata { agent: String },
    #[error("{id}: required parameter {name} not defined")]
    MissingParameter { id: String, name: String },
    #[error("{id}: parameter {name} does not exist")]
    UnknownParameter { id: String, name: String },
}

impl Note {
    pub fn into_text(self) -> String {
        match self {
            Note::Info(text) | Note::Warning(text) | Note::Error(text) => text,
            Note::Agent(error) => error.to_string(),
        }
    }
}
