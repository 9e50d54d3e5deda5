//! Parses query parameters and JSON bodies. Errors name the parameter or JSON field.

use std::fmt::Display;
use std::str::FromStr;

use axum::extract::FromRequestParts;
use axum::http::Uri;
use axum::http::request::Parts;
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::error::{Error, ErrorKind, Result};

/// The most values that the parameters of one request may have.
const VALUES_MAX: usize = 256;

/// An axum extractor for the query. It contains only parameters that the route's OpenAPI
/// description lists, because the middleware in `conventions` rejects others.
#[derive(Clone, Debug, Default)]
pub(super) struct Query {
    /// The path below the API's base.
    pub path: String,
    pub pairs: Vec<(String, String)>,
}

impl<S: Sync> FromRequestParts<S> for Query {
    type Rejection = Error;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Query> {
        let missing = || Error::new(ErrorKind::Internal, "The route has no description.");
        parts.extensions.remove().ok_or_else(missing)
    }
}

impl Query {
    pub fn parse(uri: &Uri, known: &[String]) -> Result<Query> {
        let axum::extract::Query::<Vec<(String, String)>>(pairs) =
            axum::extract::Query::try_from_uri(uri)
                .map_err(|it| Error::invalid("?", it.body_text()))?;
        if let Some((name, _)) = pairs.iter().find(|(name, _)| !known.contains(name)) {
            let help = match known {
                [] => "This route has no parameters.".to_owned(),
                _ => format!("The parameters of this route are {}.", known.join(", ")),
            };
            let error = Error::unknown("parameter", name, known.iter().map(String::as_str));
            return Err(error.at(name).with_help(help));
        }
        if pairs.iter().flat_map(|(_, value)| value.split(',')).count() > VALUES_MAX {
            return Err(Error::invalid(
                "?",
                format!("Too many query values: the limit is {VALUES_MAX}."),
            ));
        }
        Ok(Query { path: uri.path().to_owned(), pairs })
    }

    fn values<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        self.pairs.iter().filter(move |(it, _)| it == name).map(|(_, value)| value.as_str())
    }

    /// A parameter that may be given once.
    pub fn one<T: FromStr<Err: Display>>(&self, name: &str) -> Result<Option<T>> {
        let mut values = self.values(name);
        match (values.next(), values.next()) {
            (None, _) => Ok(None),
            (Some(text), None) => text
                .parse()
                .map(Some)
                .map_err(|why| Error::invalid(name, format!("Invalid value of `{name}`: {why}."))),
            _ => Err(Error::invalid(name, format!("`{name}` is given more than once."))),
        }
    }

    /// A parameter that may be repeated, or have values separated by commas.
    pub fn list(&self, name: &str) -> Vec<String> {
        self.values(name).flat_map(|value| value.split(',')).map(str::to_owned).collect()
    }

    /// Like [`list`](Self::list), for a parameter whose values name variants of an enum. `all`
    /// lists the variants, and `word` returns the name of one.
    pub fn words<T: Copy>(
        &self,
        name: &str,
        all: &[T],
        word: fn(T) -> &'static str,
    ) -> Result<Vec<T>> {
        let parse = |text: String| {
            all.iter().copied().find(|it| word(*it) == text).ok_or_else(|| {
                let words: Vec<&str> = all.iter().copied().map(word).collect();
                let help = format!("Use one of {}.", words.join(", "));
                Error::unknown(name, &text, words).at(name).with_help(help)
            })
        };
        self.list(name).into_iter().map(parse).collect()
    }
}

/// Whether a filter lets a value pass. An empty filter passes everything.
pub(super) fn passes<T: PartialEq>(filter: &[T], value: &T) -> bool {
    filter.is_empty() || filter.contains(value)
}

/// Deserializes a JSON object. `at` is its JSON pointer in the body, for errors.
pub(super) fn object<T: DeserializeOwned>(value: Value, at: &str) -> Result<T> {
    // serde would also accept an array with the members' values.
    if !value.is_object() {
        return Err(Error::invalid(at, "Expected a JSON object."));
    }
    serde_json::from_value(value)
        .map_err(|why| Error::invalid(at, format!("{:.500}", why.to_string())))
}

/// Parses a request's body, which must be a JSON object.
pub(super) fn body<T: DeserializeOwned>(is_json: bool, bytes: &[u8]) -> Result<T> {
    if !is_json {
        return Err(Error::new(ErrorKind::MediaType, "The body must be application/json."));
    }
    // Some editors begin a file with a byte-order mark.
    let parsed = serde_json::from_slice(bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes));
    object(
        parsed.map_err(|why| Error::invalid("", format!("The body is not valid JSON: {why}.")))?,
        "",
    )
}
