//! Evaluates the `when` conditions of actions, such as `mode == "fast" and not dry`.

/// Evaluates a condition, resolving names with `find`. Fails on a syntax error.
pub fn evaluate(condition: &str, find: &dyn Fn(&str) -> Option<String>) -> Result<bool, String> {
    let words = words(condition);
    let mut parser = Parser { words: &words, find };
    let result = parser.or_expression();
    match result {
        Some(result) if parser.words.is_empty() => Ok(result),
        _ => Err(format!(
            "invalid `when` condition `{condition}` in main.yml: expected names and values \
             combined with ==, !=, and, or, not and parentheses"
        )),
    }
}

fn words(text: &str) -> Vec<String> {
    let mut words = Vec::new();
    let mut rest = text.trim_start();
    while let Some(first) = rest.chars().next() {
        let len = match first {
            '"' | '\'' => rest[1..].find(first).map_or(rest.len(), |at| at + 2),
            '(' | ')' => 1,
            '=' | '!' => rest.find(|c| !matches!(c, '=' | '!')).unwrap_or(rest.len()),
            _ => rest
                .find(|c: char| c.is_whitespace() || matches!(c, '(' | ')' | '=' | '!'))
                .unwrap_or(rest.len()),
        };
        words.push(rest[..len].to_owned());
        rest = rest[len..].trim_start();
    }
    words
}

struct Parser<'a> {
    words: &'a [String],
    find: &'a dyn Fn(&str) -> Option<String>,
}

impl Parser<'_> {
    fn consume(&mut self, wanted: &str) -> bool {
        let is_next = self.words.first().is_some_and(|word| word == wanted);
        self.words = &self.words[usize::from(is_next)..];
        is_next
    }

    fn or_expression(&mut self) -> Option<bool> {
        let mut result = self.and_expression()?;
        while self.consume("or") {
            result |= self.and_expression()?;
        }
        Some(result)
    }

    fn and_expression(&mut self) -> Option<bool> {
        let mut result = self.operand()?;
        while self.consume("and") {
            result &= self.operand()?;
        }
        Some(result)
    }

    fn operand(&mut self) -> Option<bool> {
        if self.consume("not") {
            return self.operand().map(|result| !result);
        }
        if self.consume("(") {
            return self.or_expression().filter(|_| self.consume(")"));
        }
        let value = self.value()?;
        if self.consume("==") {
            return Some(value == self.value()?);
        }
        if self.consume("!=") {
            return Some(value != self.value()?);
        }
        Some(!value.is_empty() && scheduler::text::parse_bool(&value) != Some(false))
    }

    /// An unset name evaluates to the empty string.
    fn value(&mut self) -> Option<String> {
        let (first, rest) = self.words.split_first()?;
        self.words = rest;
        let is_operator = matches!(first.as_str(), "and" | "or" | ")" | "==" | "!=" | "=" | "!");
        let quoted = first.strip_prefix(['"', '\'']).map(|text| text.trim_end_matches(['"', '\'']));
        let is_literal = first.bytes().all(|byte| byte.is_ascii_digit())
            || scheduler::text::parse_bool(first).is_some();
        match quoted {
            _ if is_operator => None,
            Some(text) => Some(text.to_owned()),
            None if is_literal => Some(first.clone()),
            None => Some((self.find)(first).unwrap_or_default()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn conditions_are_evaluated() {
        let find = |name: &str| match name {
            "mode" => Some("fast".to_owned()),
            "on" => Some("yes".to_owned()),
            "off" => Some("false".to_owned()),
            _ => None,
        };
        for result in [
            "on",
            "not off",
            "mode == \"fast\"",
            "mode=='fast' and on",
            "none or (on and mode != 'slow')",
            "not vip:id",
        ] {
            assert_eq!(evaluate(result, &find), Ok(true), "{result}");
        }
        for not in ["off", "none", "mode == slow", "on and off", "not (on or off)"] {
            assert_eq!(evaluate(not, &find), Ok(false), "{not}");
        }
        for wrong in ["", "on and", "(on", "on off", "== 1"] {
            assert!(evaluate(wrong, &find).is_err(), "{wrong}");
        }
    }
}
