//! The parsers' cursor over the words of a line, and their error type.

/// A line that does not follow the grammar. Nothing was changed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("syntax in {keyword}: {message} near <{near}> parsing '{line}'")]
pub struct SyntaxError {
    /// The definition's first word.
    pub keyword: String,
    /// What was expected or wrong.
    pub message: String,
    /// The word at which the parser stopped.
    pub near: String,
    pub line: String,
}

/// Reads words one by one.
#[derive(Debug)]
pub struct Cursor<'a> {
    words: &'a [String],
    at: usize,
}

impl<'a> Cursor<'a> {
    /// Starts at the first word, the keyword.
    pub fn new(words: &'a [String]) -> Cursor<'a> {
        Cursor { words, at: 0 }
    }

    /// The keyword as typed.
    pub fn keyword(&self) -> &'a str {
        self.words.first().map_or("", String::as_str)
    }

    /// The next word, without consuming it.
    pub fn peek(&self) -> Option<&'a str> {
        self.words.get(self.at).map(String::as_str)
    }

    /// The word `n` positions after the next one.
    pub fn peek_at(&self, n: usize) -> Option<&'a str> {
        self.words.get(self.at + n).map(String::as_str)
    }

    /// Consumes the next word.
    pub fn take(&mut self) -> Option<&'a str> {
        let word = self.peek()?;
        self.at += 1;
        Some(word)
    }

    /// Consumes the next word if it is `keyword`, ignoring case.
    pub fn eat(&mut self, keyword: &str) -> bool {
        let is_match = self.peek().is_some_and(|word| word.eq_ignore_ascii_case(keyword));
        self.at += usize::from(is_match);
        is_match
    }

    /// Consumes the next word if it starts with one of `prefixes`, ignoring case. Returns the rest
    /// of it.
    pub fn eat_prefix(&mut self, prefixes: &[&str]) -> Option<&'a str> {
        let word = self.peek()?;
        let prefix = prefixes.iter().find(|prefix| {
            word.get(..prefix.len()).is_some_and(|head| head.eq_ignore_ascii_case(prefix))
        })?;
        self.at += 1;
        Some(&word[prefix.len()..])
    }

    /// Consumes the next word, or fails with "Expected `what`".
    pub fn expect(&mut self, what: &str) -> Result<&'a str, SyntaxError> {
        self.take().ok_or_else(|| self.fail(format!("Expected {what}")))
    }

    /// Consumes an object id. It starts with a letter, digit, `_`, `#`, `$` or `-`, and contains no
    /// `=`.
    pub fn expect_id(&mut self) -> Result<&'a str, SyntaxError> {
        let ok = self.peek().is_some_and(is_identifier);
        if !ok {
            return Err(self.fail("Expected identifier"));
        }
        self.expect("identifier")
    }

    /// Consumes the id of the object that is being defined, which may be written as `id=ID`.
    pub fn expect_new_id(&mut self) -> Result<&'a str, SyntaxError> {
        match self.peek().and_then(|word| word.strip_prefix("id=")).filter(|id| is_identifier(id)) {
            Some(id) => {
                self.at += 1;
                Ok(id)
            }
            None => self.expect_id(),
        }
    }

    /// Reads the value of an attribute that the schema accepts only as `true` or `false`.
    pub fn boolean(&self, value: &str) -> Result<bool, SyntaxError> {
        scheduler::text::parse_bool(value)
            .ok_or_else(|| self.fail(format!("Not a boolean: {value}")))
    }

    /// Skips the keyword. Fails unless at least `n` words follow it.
    pub fn require_args(&mut self, n: usize) -> Result<(), SyntaxError> {
        if self.words.len() <= n {
            return Err(self.fail_at(0, format!("Expected at least {n} arguments")));
        }
        self.at = self.at.max(1);
        Ok(())
    }

    /// Fails if words are left.
    pub fn finish(&mut self) -> Result<(), SyntaxError> {
        if self.at < self.words.len() {
            let rest = self.words[self.at..].join(" ");
            return Err(self.fail(format!("Unknown arguments: {rest}")));
        }
        Ok(())
    }

    /// An error that points at the next word, or at the last one if none is left.
    pub fn fail(&self, message: impl Into<String>) -> SyntaxError {
        self.fail_at(self.at.min(self.words.len().saturating_sub(1)), message)
    }

    fn fail_at(&self, at: usize, message: impl Into<String>) -> SyntaxError {
        SyntaxError {
            keyword: self.keyword().to_ascii_lowercase(),
            message: message.into(),
            near: self.words.get(at).cloned().unwrap_or_default(),
            line: self.words.join(" "),
        }
    }
}

/// Whether a word can name an object.
pub fn is_identifier(word: &str) -> bool {
    word.starts_with(|c: char| c.is_alphanumeric() || matches!(c, '_' | '#' | '$' | '-'))
        && !word.contains('=')
}
