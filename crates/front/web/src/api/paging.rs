//! Splits lists into pages.

use axum::Json;
use axum::response::{IntoResponse, Response};
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Serialize;
use utoipa::{IntoParams, ToSchema};

use super::description::BASE;
use super::query::Query;
use crate::error::{Error, Result};

const LIMIT_DEFAULT: usize = 100;
const LIMIT_MAX: usize = 1000;

/// One page of a list.
#[derive(Serialize, ToSchema)]
pub(super) struct List<T> {
    items: Vec<T>,
    /// The address of the next page; null on the last one.
    next: Option<String>,
}

#[derive(IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct Paging {
    /// The number of items per page. The default is 100.
    #[param(value_type = Option<usize>, minimum = 1, maximum = 1000)]
    pub limit: usize,
    /// Where the page begins. Take it from `next`.
    pub after: Option<String>,
}

impl Paging {
    pub fn of(query: &Query) -> Result<Paging> {
        let limit = query.one("limit")?.unwrap_or(LIMIT_DEFAULT);
        if !(1..=LIMIT_MAX).contains(&limit) {
            return Err(Error::invalid("limit", format!("`limit` must be from 1 to {LIMIT_MAX}.")));
        }
        Ok(Paging { limit, after: query.one("after")? })
    }

    /// Responds with the first `limit` of `items`. `cursor` receives the page's last item, and
    /// returns the value of `after` for the next page.
    pub fn first<T: Serialize>(
        &self,
        query: &Query,
        items: impl IntoIterator<Item = T>,
        cursor: impl FnOnce(&T) -> String,
    ) -> Response {
        let mut rest = items.into_iter();
        let items: Vec<T> = rest.by_ref().take(self.limit).collect();
        let next = rest.next().and(items.last()).map(|last| {
            let (after, kept) = (cursor(last), query.pairs.iter().filter(|(it, _)| it != "after"));
            let kept: String =
                kept.map(|(name, value)| format!("{name}={}&", encode(value))).collect();
            format!("{BASE}{}?{kept}after={}", query.path, encode(&after))
        });
        Json(List { items, next }).into_response()
    }
}

/// Responds with a page of a list whose items have unique keys. The cursor `after` is
/// `POSITION:KEY` of the previous page's last item, in Base64.
pub(super) fn page<T: Serialize>(
    query: &Query,
    items: impl IntoIterator<Item = T>,
    key: impl Fn(&T) -> String,
) -> Result<Response> {
    let paging = Paging::of(query)?;
    let items: Vec<T> = items.into_iter().collect();
    let start = match &paging.after {
        None => 0,
        Some(after) => {
            let text =
                BASE64_URL_SAFE_NO_PAD.decode(after).ok().and_then(|it| String::from_utf8(it).ok());
            let parts = text.as_deref().and_then(|text| text.split_once(':'));
            let Some((Ok(position), last)) = parts.map(|(at, key)| (at.parse::<usize>(), key))
            else {
                return Err(Error::invalid(
                    "after",
                    "Invalid `after`. Use the previous page's `next`.",
                ));
            };
            // If that item was removed meanwhile, the next item has moved up to its position.
            items.iter().position(|it| key(it) == last).map_or(position, |found| found + 1)
        }
    };
    let position = start.saturating_add(paging.limit - 1);
    let cursor = |last: &T| BASE64_URL_SAFE_NO_PAD.encode(format!("{position}:{}", key(last)));
    Ok(paging.first(query, items.into_iter().skip(start), cursor))
}

fn encode(text: &str) -> String {
    const ENCODED: &AsciiSet = &NON_ALPHANUMERIC
        .remove(b'-')
        .remove(b'_')
        .remove(b'.')
        .remove(b',')
        .remove(b':')
        .remove(b'*');
    utf8_percent_encode(text, ENCODED).to_string()
}
