//! Messages for the user. This crate prints nothing: it returns them.

/// A message about a side effect of an edit.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Note {
    Info(String),
    Warning(String),
}

impl Note {
    pub fn into_text(self) -> String {
        match self {
            Note::Info(text) | Note::Warning(text) => text,
        }
    }
}
