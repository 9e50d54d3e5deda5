//! The style sheet, the script and the icon. They are part of the executable.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::OnceLock;

use axum::extract::Path;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};

pub struct Asset {
    name: &'static str,
    media_type: &'static str,
    content: &'static str,
    url: OnceLock<String>,
}

macro_rules! asset {
    ($name:literal, $media_type:literal) => {
        Asset {
            name: $name,
            media_type: $media_type,
            content: include_str!(concat!("assets/", $name)),
            url: OnceLock::new(),
        }
    };
}

pub static STYLE: Asset = asset!("quorate.css", "text/css; charset=utf-8");
pub static SCRIPT: Asset = asset!("quorate.js", "text/javascript; charset=utf-8");
pub static ICON: Asset = asset!("favicon.svg", "image/svg+xml");

impl Asset {
    /// The address changes with the content, so browsers may cache it indefinitely.
    pub fn url(&self) -> &str {
        self.url.get_or_init(|| {
            let mut hasher = DefaultHasher::new();
            self.content.hash(&mut hasher);
            format!("/assets/{}?v={:x}", self.name, hasher.finish())
        })
    }
}

pub async fn get(Path(name): Path<String>) -> Response {
    let Some(asset) = [&STYLE, &SCRIPT, &ICON].into_iter().find(|asset| asset.name == name) else {
        return StatusCode::NOT_FOUND.into_response();
    };
    let caching = (header::CACHE_CONTROL, "public, max-age=31536000, immutable");
    ([(header::CONTENT_TYPE, asset.media_type), caching], asset.content).into_response()
}
