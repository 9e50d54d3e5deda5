//! Masks secrets in reports, which are often sent to third parties.
//!
//! The value of every variable whose name matches `passw.*` or a `-p` pattern, and of every secret
//! parameter, becomes `******`, in
//! any notation: `name="passwd" value="x"`, `passwd=x` or `passwd: x`. Values masked in the
//! configuration are also masked wherever else they occur, such as in an agent's log lines. Masking
//! too much is harmless, so patterns are unanchored and ignore case.

use std::borrow::Cow;
use std::collections::BTreeSet;

use regex_lite::Regex;
use status::secrets::Secrets;

pub use base::secrets::HIDDEN as MASK;

/// The minimum length of a remembered secret, in bytes. Shorter values are not searched for in
/// other texts, where they would match ordinary words.
const REMEMBERED_MIN: usize = 6;
/// The same for a parameter that a pattern with the suffix `:raw` names.
const RAW_MIN: usize = 3;

/// A pattern for the names of secret variables.
struct Name {
    pattern: Regex,
    /// The lowercase literal prefix of a simple pattern such as `passw.*`. In large logs, searching
    /// for it is much faster than running the regular expression.
    word: Option<String>,
    /// With the suffix `:raw`, the pattern anchored at the start of a name.
    raw: Option<Regex>,
}

impl Name {
    fn new(text: &str) -> Result<Name, String> {
        let bare = text.strip_suffix(":raw");
        let text = bare.unwrap_or(text);
        let pattern = build(&format!("(?i){text}"))?;
        let word = text.strip_suffix(".*").unwrap_or(text);
        let is_plain =
            !word.is_empty() && word.bytes().all(|c| c.is_ascii_alphanumeric() || c == b'_');
        let raw = bare.map(|it| build(&format!("(?i)^(?:{it})"))).transpose()?;
        Ok(Name { pattern, raw, word: is_plain.then(|| word.to_ascii_lowercase()) })
    }

    /// A fast check that may give false positives.
    fn may_be_in(&self, text: &str) -> bool {
        self.word
            .as_ref()
            .is_none_or(|word| contains_ignoring_case(text.as_bytes(), word.as_bytes()))
    }
}

fn build(text: &str) -> Result<Regex, String> {
    Regex::new(text).map_err(|error| {
        format!("the mask pattern \"{text}\" (-p) is not a valid regular expression: {error}")
    })
}

/// `word` must be in lower case and not empty.
fn contains_ignoring_case(text: &[u8], word: &[u8]) -> bool {
    let starts = memchr::memchr2_iter(word[0], word[0].to_ascii_uppercase(), text);
    starts.into_iter().any(|at| {
        text.get(at..at + word.len()).is_some_and(|found| found.eq_ignore_ascii_case(word))
    })
}

pub struct Masker {
    names: Vec<Name>,
    /// Matches `NAME=VALUE` or `NAME: VALUE`, and captures the name, separator and value.
    pairs: Regex,
    /// Matches an XML start tag at the beginning of a text.
    tag: Regex,
    /// Match command lines like `crm_resource -p NAME -v VALUE` and `cibsecret set`, respectively.
    /// Both capture the name and the value.
    commands: [Regex; 2],
    /// Secret values to mask wherever they occur.
    known: BTreeSet<String>,
    /// Those of the first CIB that was learned.
    secrets: Option<Secrets>,
}

impl Masker {
    /// Masks variables that match `passw.*` or one of `patterns`. Fails if a pattern is invalid.
    pub fn new<'a>(patterns: impl IntoIterator<Item = &'a str>) -> Result<Masker, String> {
        let names = std::iter::once("passw.*").chain(patterns);
        let names = names.map(Name::new).collect::<Result<Vec<Name>, String>>()?;
        Ok(Masker {
            names,
            pairs: build(r#"([A-Za-z0-9_.\-]+)["']?(\s*[=:]\s*)("[^"]*"|'[^']*'|[^\s"'<>]+)"#)?,
            // Values cannot contain `<`, so a stray quote does not consume the rest of a log.
            tag: build(r#"^<[A-Za-z](?:[^<>"']|"[^"<]*"|'[^'<]*')*>"#)?,
            commands: [
                build(
                    r"(?:^|\s)(?:-[pn]|--set-parameter|--parameter|--name|--attr-name)[ =](\S+)\s(?:.*\s)?(?:-v|--parameter-value|--update|--attr-value|--value)[ =](\S+)",
                )?,
                build(r"cibsecret(?:\s+-\S+)*\s+set\s+\S+\s+(\S+)\s+(\S.*)")?,
            ],
            known: BTreeSet::new(),
            secrets: None,
        })
    }

    /// Adds a value to mask wherever it occurs.
    pub fn remember(&mut self, value: &str) {
        if value.len() >= REMEMBERED_MIN {
            self.known.insert(value.to_owned());
        }
    }

    /// Masks a secret that is passed as a command line argument.
    fn mask_command<'a>(&self, segment: &'a str) -> Cow<'a, str> {
        let [parameter, set] = &self.commands;
        let found = match set.captures(segment) {
            Some(found) => found.get(2),
            None => parameter
                .captures(segment)
                .filter(|found| self.is_secret_parameter(&found[1]))
                .and_then(|found| found.get(2)),
        };
        match found {
            // Keep the line ending.
            Some(value) => {
                let end = value.start() + value.as_str().trim_end().len();
                let (head, tail) = (&segment[..value.start()], &segment[end..]);
                Cow::Owned(format!("{head}{MASK}{tail}"))
            }
            None => Cow::Borrowed(segment),
        }
    }

    fn is_secret(&self, name: &str) -> bool {
        self.names.iter().any(|known| known.pattern.is_match(name))
    }

    /// The wider rule, for names of parameters. In other text it would match `token: 3000` and
    /// `transition-key`.
    fn is_secret_parameter(&self, name: &str) -> bool {
        self.is_secret(name)
            || base::secrets::is_secret(name)
            || self.secrets.as_ref().is_some_and(|secrets| secrets.is_secret(name))
    }

    /// A fast check that may give false positives.
    fn may_hold_secret(&self, segment: &str) -> bool {
        self.names.iter().any(|name| name.may_be_in(segment))
            || ["cibsecret", "<nvpair", "crm_resource"].iter().any(|word| segment.contains(word))
    }

    fn learn_raw(&mut self, cib: &xml::Element) {
        let is_raw = |name| self.names.iter().flat_map(|it| &it.raw).any(|it| it.is_match(name));
        let all = cib.child("configuration").into_iter().flat_map(xml::Element::descendants);
        let values =
            all.filter(|it| it.get("name").is_some_and(is_raw)).filter_map(|it| it.get("value"));
        self.known
            .extend(values.filter(|it| it.len() >= RAW_MIN && *it != "lrm://").map(str::to_owned));
    }

    /// Records the secrets in a text, so that they are also masked elsewhere.
    pub fn learn(&mut self, text: &str) {
        if self.secrets.is_none() && text.trim_start().starts_with("<cib ") {
            let cib = xml::parse(text).ok();
            cib.iter().for_each(|cib| self.learn_raw(cib));
            self.secrets = cib.map(|cib| admin::secrets::of(&[&cib]));
            let values = self.secrets.iter().flat_map(Secrets::values).cloned();
            self.known.extend(values.filter(|it| it.len() >= REMEMBERED_MIN && it != "lrm://"));
        }
        let mut found = BTreeSet::new();
        drop(self.mask_segments(text, &mut |value| {
            let value = unquoted(value);
            if value.len() >= REMEMBERED_MIN && !value.starts_with("lrm://") && value != MASK {
                found.insert(value.to_owned());
                // Logs contain the unescaped value. `&amp;` must be replaced last.
                let plain = [("&lt;", "<"), ("&gt;", ">"), ("&quot;", "\""), ("&apos;", "'")];
                let plain = plain.iter().fold(value.to_owned(), |text, (a, b)| text.replace(a, b));
                found.insert(plain.replace("&amp;", "&"));
            }
        }));
        self.known.extend(found);
    }

    pub fn mask(&self, text: &str) -> String {
        let mut text = Cow::Borrowed(text);
        for (real, masked) in self.secrets.iter().flat_map(Secrets::containing) {
            let in_xml = text.replace(&xml_escaped(real), &xml_escaped(masked));
            text = in_xml.replace(real, masked).into();
        }
        let mut text = self.mask_segments(&text, &mut |_| ());
        // Replace longer values first, since one may contain another.
        let mut known: Vec<&String> = self.known.iter().collect();
        known.sort_by_key(|value| std::cmp::Reverse(value.len()));
        for value in known {
            if text.contains(value.as_str()) {
                text = text.replace(value.as_str(), MASK);
            }
        }
        text
    }

    /// Masks name-value pairs, one segment at a time, and passes each masked value to `found`. A
    /// segment is an XML start tag (which may span lines), or text up to the next `<` or line end.
    fn mask_segments(&self, text: &str, found: &mut dyn FnMut(&str)) -> String {
        let mut out = String::with_capacity(text.len());
        let mut rest = text;
        while !rest.is_empty() {
            let tag = if rest.starts_with('<') { self.tag.find(rest) } else { None };
            let end = match tag {
                Some(tag) => tag.end(),
                // Both characters are ASCII, so `at + 1` is a character boundary.
                None => match rest.char_indices().skip(1).find(|(_, c)| matches!(c, '<' | '\n')) {
                    Some((at, '\n')) => at + 1,
                    Some((at, _)) => at,
                    None => rest.len(),
                },
            };
            let (segment, after) = rest.split_at(end);
            if self.may_hold_secret(segment) {
                out.push_str(&self.mask_pairs(&self.mask_command(segment), found));
            } else {
                out.push_str(segment);
            }
            rest = after;
        }
        out
    }

    /// Masks the values of secret keys. If `name` or `id` names a secret, also masks `value`.
    fn mask_pairs(&self, segment: &str, found: &mut dyn FnMut(&str)) -> String {
        let named = self.pairs.captures_iter(segment).any(|pair| match &pair[1] {
            "name" => self.is_secret_parameter(unquoted(&pair[3])),
            key => key == "id" && self.is_secret(unquoted(&pair[3])),
        });
        let mut out = String::with_capacity(segment.len());
        let mut done = 0;
        for pair in self.pairs.captures_iter(segment) {
            let (Some(key), Some(value)) = (pair.get(1), pair.get(3)) else { continue };
            let is_its_value = named && key.as_str() == "value";
            if !self.is_secret(key.as_str()) && !is_its_value {
                continue;
            }
            found(value.as_str());
            let quote = value.as_str().chars().next().filter(|c| matches!(c, '"' | '\''));
            out.push_str(&segment[done..value.start()]);
            out.extend(quote);
            out.push_str(MASK);
            out.extend(quote);
            done = value.end();
        }
        out.push_str(&segment[done..]);
        out
    }
}

/// The text as it is written in the value of an attribute.
fn xml_escaped(text: &str) -> String {
    let element = xml::Element::new("a").with("v", text).to_text();
    element.split('"').nth(1).unwrap_or_default().to_owned()
}

fn unquoted(value: &str) -> &str {
    value.trim_matches(['"', '\''])
}

#[cfg(test)]
mod tests {
    use rand::rngs::StdRng;
    use rand::{RngExt, SeedableRng};

    use super::*;

    #[test]
    fn a_secret_within_a_command_is_masked() {
        let cib = |command: &str| {
            format!(
                "<cib epoch=\"1\"><configuration><nvpair name=\"command\" value=\"{command}\"/>\
                 </configuration></cib>"
            )
        };
        let real = cib("curl &quot;localhost/?token=x&amp;a=1&quot;");
        let mut masker = Masker::new([]).unwrap();
        masker.learn(&real);
        assert_eq!(masker.mask(&real), real.replace("=x", "=******"));
        let logged = "running curl \"localhost/?token=x&a=1\"";
        assert_eq!(masker.mask(logged), logged.replace("=x", "=******"));
    }

    #[test]
    fn only_secrets_are_masked() {
        let masker = Masker::new(["token"]).unwrap();
        for (text, want) in [
            (
                r#"<nvpair id="a" name="passwd" value="x y"/>"#,
                r#"<nvpair id="a" name="passwd" value="******"/>"#,
            ),
            (r#"<nvpair value="x" name="passwd"/>"#, r#"<nvpair value="******" name="passwd"/>"#),
            (
                "<nvpair name='password'\n value='x>y'/>",
                "<nvpair name='password'\n value='******'/>",
            ),
            (
                r#"<a name="ip" value="1"/><b name="passwd" value="2"/>"#,
                r#"<a name="ip" value="1"/><b name="passwd" value="******"/>"#,
            ),
            ("login passwd=abc user=me\n", "login passwd=****** user=me\n"),
            ("Password: abc", "Password: ******"),
            (r#"{"passwd": "abc", "x": 1}"#, r#"{"passwd": "******", "x": 1}"#),
            ("API_TOKEN=1\nx=2\n", "API_TOKEN=******\nx=2\n"),
            (
                r#"graph <attributes passwd="s" ip="1"/>"#,
                r#"graph <attributes passwd="******" ip="1"/>"#,
            ),
            (
                "info: +  /cib/nvpair[@id='r-ia-passwd']:  @value=abc\n",
                "info: +  /cib/nvpair[@id='r-ia-passwd']:  @value=******\n",
            ),
            (
                "root 7 crm_resource -r r -p passwd -v abc\n",
                "root 7 crm_resource -r r -p passwd -v ******\n",
            ),
            ("crm_resource -r r -p ip -v 192.0.2.1\n", "crm_resource -r r -p ip -v 192.0.2.1\n"),
            ("7 cibsecret -C set r key a b\n", "7 cibsecret -C set r key ******\n"),
            ("1 < 2 and 3 > 2\n\nend", "1 < 2 and 3 > 2\n\nend"),
            ("é < ü\n", "é < ü\n"),
        ] {
            assert_eq!(masker.mask(text), want);
        }
        assert!(Masker::new(["("]).is_err());
        let masker = Masker::new(["^key$", "(to|se)cret"]).unwrap();
        assert_eq!(masker.mask("key=1 keys=2 Secret=3"), "key=****** keys=2 Secret=******");
    }

    #[test]
    fn configured_secrets_are_masked_in_logs() {
        let mut masker = Masker::new([]).unwrap();
        masker.learn(
            r#"<nvpair name="passwd" value="s3cret-x"/><nvpair name="passwd" value="abc"/>"#,
        );
        assert_eq!(masker.mask("fence_x -p s3cret-x abc"), "fence_x -p ****** abc");
        masker.learn(r#"<nvpair name="passwd" value="a&amp;b&lt;c"/>"#);
        assert_eq!(masker.mask("fence_x -p a&b<c"), "fence_x -p ******");
    }

    #[test]
    fn no_text_makes_it_panic_or_lose_lines() {
        let masker = Masker::new([]).unwrap();
        let pieces =
            ["<", ">", "\"", "'", "name=", "passwd", "=", "é", "\n", "value=", " ", "<a", "/>"];
        let mut rng = StdRng::seed_from_u64(1);
        for _ in 0..2_000 {
            let text: String = (0..12).map(|_| pieces[rng.random_range(0..pieces.len())]).collect();
            let masked = masker.mask(&text);
            assert_eq!(masker.mask(&masked).len(), masked.len(), "{text}");
        }
    }

    #[test]
    fn a_raw_pattern_masks_short_values_everywhere() {
        let mut masker = Masker::new(["pin.*:raw"]).unwrap();
        masker.learn(
            "<cib epoch='1'><configuration><nvpair name='pin' value='4711'/>\
             <nvpair name='mapping' value='sent'/></configuration></cib>",
        );
        assert_eq!(masker.mask("sent 4711, pin=1"), "sent ******, pin=******");
    }
}
