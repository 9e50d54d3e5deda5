//! Generates `docs/api-reference.md` from the OpenAPI description.

use serde_json::Value;

use super::fixture::Cluster;
use crate::api::description::{BASE, operations, parameters};
use crate::error::ErrorKind;

/// The prefix of the schemas of `List<T>`.
const PAGE_OF: &str = "List_";

/// A text of the description, on one line.
fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().split_whitespace().collect::<Vec<_>>().join(" ")
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn type_of(schema: &Value) -> String {
    let join = |parts: Vec<String>| parts.join(" or ");
    if let Some(name) = schema["$ref"].as_str().and_then(|it| it.rsplit('/').next()) {
        let item = name.strip_prefix(PAGE_OF);
        let (list, name) = item.map_or(("", name), |item| ("[list](api.md#rules) of ", item));
        return format!("{list}[{name}](#{})", name.to_lowercase());
    }
    if let Some(values) = schema["enum"].as_array() {
        return join(values.iter().map(|it| format!("`{}`", text(it))).collect());
    }
    if let Some(choices) = schema["oneOf"].as_array() {
        return join(choices.iter().map(type_of).collect());
    }
    let one = |name: &Value| match (name.as_str(), &schema["additionalProperties"]) {
        (Some("array"), _) => format!("list of {}", type_of(&schema["items"])),
        (Some("object"), values) if values.is_object() => format!("map to {}", type_of(values)),
        (Some("string"), _) if schema["format"] == "date-time" => "time".to_owned(),
        (name, _) => name.unwrap_or("any").to_owned(),
    };
    match &schema["type"] {
        Value::Array(names) => join(names.iter().map(one).collect()),
        name => one(name),
    }
}

/// utoipa puts the comment of an optional reference on the reference.
fn meaning(schema: &Value) -> String {
    let all = [schema].into_iter().chain(list(&schema["oneOf"]));
    all.map(|it| text(&it["description"])).find(|it| !it.is_empty()).unwrap_or_default()
}

fn table(first: &str, rows: &str) -> String {
    match rows {
        "" => String::new(),
        _ => format!("\n| {first} | type | meaning |\n|---|---|---|\n{rows}"),
    }
}

fn fields(schema: &Value) -> String {
    let row = |(name, field): (&String, &Value)| {
        let is_required = list(&schema["required"]).iter().any(|it| it == name);
        let optional = if is_required { "" } else { " (optional)" };
        format!("| `{name}`{optional} | {} | {} |\n", type_of(field), meaning(field))
    };
    schema["properties"].as_object().into_iter().flatten().map(row).collect()
}

fn route(path: &str, method: &str, operation: &Value) -> String {
    let about = format!("{} {}", text(&operation["summary"]), text(&operation["description"]));
    let mut page = format!("\n### {} {path}\n\n{}\n", method.to_uppercase(), about.trim());
    let body = |of: &Value| match &of["content"]["application/json"]["schema"] {
        schema if schema["$ref"].is_string() => format!(" ({})", type_of(schema)),
        _ => String::new(),
    };
    page += "\n";
    if operation["requestBody"].is_object() {
        page += &format!("- Request: JSON{}\n", body(&operation["requestBody"]));
    }
    let responses = operation["responses"].as_object().into_iter().flatten();
    for (status, response) in responses.filter(|(status, _)| status.starts_with('2')) {
        page += &format!("- {status}: {}{}\n", text(&response["description"]), body(response));
    }
    let row = |it: &Value| {
        format!("| `{}` | {} | {} |\n", text(&it["name"]), type_of(&it["schema"]), meaning(it))
    };
    page + &table("parameter", &parameters(operation).map(row).collect::<String>())
}

fn object(name: &str, schema: &Value) -> String {
    let parts = [schema].into_iter().chain(list(&schema["allOf"]));
    let rows: String = parts.map(fields).collect();
    let included = list(&schema["allOf"]).iter().filter(|it| it["$ref"].is_string());
    let mut paragraphs = vec![text(&schema["description"])];
    paragraphs.extend(included.map(|it| format!("Has the fields of {}.", type_of(it))));
    if rows.is_empty() {
        paragraphs.push(format!("Value: {}.", type_of(schema)));
    }
    let paragraphs = paragraphs.iter().filter(|it| !it.is_empty()).map(|it| format!("\n{it}\n"));
    format!("\n### {name}\n{}{}", paragraphs.collect::<String>(), table("field", &rows))
}

fn page(description: &Value) -> String {
    let mut page = format!(
        "# Routes and objects of the API\n\nThis page is generated from `{BASE}/openapi.json`. All \
         routes are below `{BASE}`. [The HTTP API](api.md) has their common rules.\n\n## Routes\n"
    );
    page.extend(operations(description).map(|(path, method, it)| route(path, method, it)));
    page += "\n## Errors\n\n| status | type | meaning | what to do |\n|---|---|---|---|\n";
    for kind in ErrorKind::ALL {
        let (status, word) = (kind.status().as_u16(), kind.word());
        page += &format!("| {status} | `{word}` | {} | {} |\n", kind.title(), kind.help());
    }
    page += "\n## Objects\n";
    let mut schemas = Vec::from_iter(description["components"]["schemas"].as_object().unwrap());
    schemas.retain(|(name, _)| !name.starts_with(PAGE_OF));
    schemas.sort_by_key(|(name, _)| *name);
    page.extend(schemas.into_iter().map(|(name, schema)| object(name, schema)));
    page.replace("******", "`******`")
}

/// `QUORATE_RECORD=1` writes the file.
#[tokio::test]
async fn the_manual_has_every_route_and_object() {
    let page = page(&Cluster::new().get("/openapi.json").await.json);
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../docs/api-reference.md");
    if std::env::var_os("QUORATE_RECORD").is_some() {
        std::fs::write(file, &page).unwrap();
    }
    assert!(std::fs::read_to_string(file).unwrap() == page, "docs/api-reference.md is outdated");
}
