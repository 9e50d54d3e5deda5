//! The API's reference pages: `/api/` lists the routes, and `/api/errors` the error types.

use axum::response::Html;
use maud::{DOCTYPE, Markup, html};
use serde_json::Value;

use super::description::{self, BASE};
use crate::error::ErrorKind;

fn page(title: &str, content: &Markup) -> Html<String> {
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { (title) " · Quorate" }
                link rel="stylesheet" href="/assets/quorate.css";
            }
            body { main { h1 { (title) } (content) } }
        }
    };
    Html(page.into_string())
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

pub(super) fn routes(description: &Value) -> Html<String> {
    let content = html! {
        p {
            "The examples need " code { "quorate web ca > ca.pem" } " and a token from "
            code { "quorate token add" } ". See also the "
            a href={ (BASE) "/openapi.json" } { "OpenAPI description" } " and the "
            a href="/api/errors" { "errors" } "."
        }
        @for (path, method, operation) in description::operations(description) {
            section {
                h2 { (method.to_uppercase()) " " (path) }
                p { (text(&operation["summary"])) " " (text(&operation["description"])) }
                @if description::parameters(operation).next().is_some() {
                    dl {
                        @for parameter in description::parameters(operation) {
                            dt { code { (text(&parameter["name"])) } }
                            dd { (text(&parameter["description"])) }
                        }
                    }
                }
                p { code { (curl(description, path, method, operation)) } }
            }
        }
    };
    page("HTTP API", &content)
}

/// An example `curl` command for an operation.
fn curl(description: &Value, path: &str, method: &str, operation: &Value) -> String {
    let mut path = path.to_owned();
    for parameter in operation["parameters"].as_array().into_iter().flatten() {
        let name = text(&parameter["name"]);
        let example = parameter["example"].as_str().map_or(name.to_uppercase(), str::to_owned);
        path = path.replace(&format!("{{{name}}}"), &example);
    }
    let schema = text(&operation["requestBody"]["content"]["application/json"]["schema"]["$ref"]);
    let example =
        schema.strip_prefix('#').and_then(|it| description.pointer(it)?["examples"].get(0));
    let options = match (example, method) {
        (Some(body), _) => format!(" --json '{body}'"),
        (None, "get") => String::new(),
        (None, _) => format!(" -X {}", method.to_uppercase()),
    };
    format!(
        "curl --cacert ca.pem -H \"Authorization: Bearer $TOKEN\"{options} https://node1:7630{BASE}{path}"
    )
}

pub(super) fn errors() -> Html<String> {
    let kinds = ErrorKind::ALL;
    // Some kinds share a word, and therefore a section.
    let is_first =
        |kind: &&ErrorKind| kinds.iter().find(|it| it.word() == kind.word()) == Some(kind);
    let content = html! {
        p { "Each error is an " code { "application/problem+json" } " document (RFC 9457)." }
        @for first in kinds.iter().filter(is_first) {
            section id=(first.word()) {
                h2 { (first.word()) }
                @for kind in kinds.iter().filter(|it| it.word() == first.word()) {
                    p { (kind.status().as_u16()) ": " (kind.title()) ". " (kind.help()) }
                }
            }
        }
    };
    page("Errors of the HTTP API", &content)
}
