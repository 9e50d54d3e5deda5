//! The parameters of a resource, from an operation's environment or from a configuration.

use std::collections::BTreeMap;
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;
use std::str::FromStr;
use std::{env, fs, io};

/// Why a resource cannot start with its parameters.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{why}")]
pub struct Invalid {
    /// The parameter to correct.
    pub name: &'static str,
    pub why: String,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Params(BTreeMap<String, String>);

/// The first value of a name counts.
impl<S: Into<String>> FromIterator<(S, S)> for Params {
    fn from_iter<I: IntoIterator<Item = (S, S)>>(pairs: I) -> Params {
        let mut all = BTreeMap::new();
        for (name, value) in pairs {
            all.entry(name.into()).or_insert_with(|| value.into());
        }
        Params(all)
    }
}

impl Params {
    pub(super) fn of_operation() -> Params {
        let pairs = env::vars_os().filter_map(|(name, value)| {
            Some((
                name.to_str()?.strip_prefix("OCF_RESKEY_")?.to_owned(),
                value.into_string().ok()?,
            ))
        });
        pairs.collect()
    }

    /// A parameter that is set and not empty.
    pub fn get(&self, name: &str) -> Option<String> {
        self.0.get(name).filter(|value| !value.is_empty()).cloned()
    }

    /// A parameter without the blanks around it.
    pub(super) fn word(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(|value| value.trim()).filter(|value| !value.is_empty())
    }

    pub(super) fn invalid(&self, name: &'static str, expected: &str) -> Invalid {
        let why = match self.word(name) {
            Some(text) => format!("the parameter `{name}` must be {expected}, not `{text}`"),
            None => format!("the parameter `{name}` is missing"),
        };
        Invalid { name, why }
    }

    /// Parses an optional parameter. `expected` describes the values that `parse` accepts.
    pub(super) fn parse<T>(
        &self,
        name: &'static str,
        expected: &str,
        parse: impl Fn(&str) -> Option<T>,
    ) -> Result<Option<T>, Invalid> {
        self.word(name)
            .map(|text| parse(text).ok_or_else(|| self.invalid(name, expected)))
            .transpose()
    }

    /// A number above 0; 1 when it is not set.
    pub(super) fn number(&self, name: &'static str) -> Result<u32, Invalid> {
        let parse = |text: &str| text.parse().ok().filter(|number| *number > 0);
        Ok(self.parse(name, "a whole number above 0", parse)?.unwrap_or(1))
    }

    pub(super) fn integer<N: FromStr>(&self, name: &'static str) -> Result<Option<N>, Invalid> {
        self.parse(name, "a whole number in its range", |text| text.parse().ok())
    }

    /// False when it is not set.
    pub(super) fn flag(&self, name: &'static str) -> Result<bool, Invalid> {
        Ok(self.parse(name, "true or false", base::value::parse_bool)?.unwrap_or(false))
    }

    /// Stores the parameters of a start. The controller passes them to the stop as well, but not
    /// after its own restart. The file is private, because commands may contain passwords.
    pub(super) fn save(&self, file: &Path) -> io::Result<()> {
        let pairs: Vec<String> =
            self.0.iter().map(|(name, value)| format!("{name}={value}")).collect();
        let mut options = fs::OpenOptions::new();
        options.write(true).create(true).truncate(true).mode(0o600);
        options.open(file)?.write_all(pairs.join("\0").as_bytes())
    }

    pub(super) fn load(file: &Path) -> Option<Params> {
        let text = fs::read_to_string(file).ok()?;
        Some(text.split('\0').filter_map(|pair| pair.split_once('=')).collect())
    }
}
