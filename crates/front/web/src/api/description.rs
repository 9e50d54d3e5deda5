//! Adds the parts that all routes share to the OpenAPI description: authentication and errors.

use serde_json::{Value, json};
use utoipa::OpenApi;

use crate::error::{self, Document};

pub(super) const BASE: &str = "/api/v1";

#[derive(OpenApi)]
#[openapi(components(schemas(Document)))]
struct Common;

pub(super) fn complete(routes: &utoipa::openapi::OpenApi) -> Value {
    let mut all = Common::openapi();
    all.merge(routes.clone());
    let mut description = json!(all);
    description["info"] = json!({
        "title": "Quorate",
        "version": "1",
        "description": "Read and change the cluster. Any node responds for the whole cluster.",
    });
    name_operations(&mut description["components"]["schemas"]);
    description["servers"] = json!([{ "url": BASE }]);
    description["security"] = json!([{ "token": [] }]);
    description["components"]["securitySchemes"] =
        json!({ "token": { "type": "http", "scheme": "bearer" } });
    let error = json!({
        "description": "An error. /api/errors lists the types.",
        "content": { error::CONTENT_TYPE: { "schema": { "$ref": "#/components/schemas/Error" } } },
    });
    let paths = description["paths"].as_object_mut().into_iter().flat_map(|all| all.values_mut());
    for (method, operation) in paths.filter_map(Value::as_object_mut).flatten() {
        // utoipa uses the handler's module as a tag.
        operation.as_object_mut().map(|members| members.remove("tags"));
        operation["responses"]["4XX"] = error.clone();
        operation["responses"]["5XX"] = error.clone();
        if method == "get" {
            operation["responses"]["304"] =
                json!({ "description": "Not modified: the ETag matches If-None-Match." });
        }
    }
    description
}

/// Gives each variant of `Op` a schema of its own, so that generated clients can name it.
fn name_operations(schemas: &mut Value) {
    let (mut references, mut mapping) = (Vec::new(), json!({}));
    let Value::Array(variants) = schemas["Op"]["oneOf"].take() else { return };
    for variant in variants {
        let word = variant["properties"]["op"]["enum"][0].as_str().unwrap_or_default().to_owned();
        let capitalized = |part: &str| {
            part.chars()
                .take(1)
                .flat_map(char::to_uppercase)
                .chain(part.chars().skip(1))
                .collect::<String>()
        };
        let name = format!("Op{}", word.split('_').map(capitalized).collect::<String>());
        mapping[&word] = json!(format!("#/components/schemas/{name}"));
        references.push(json!({ "$ref": mapping[&word] }));
        schemas[name] = variant;
    }
    schemas["Op"]["oneOf"] = json!(references);
    schemas["Op"]["discriminator"] = json!({ "propertyName": "op", "mapping": mapping });
}

/// The path, method and description of each operation.
pub(super) fn operations(description: &Value) -> impl Iterator<Item = (&str, &str, &Value)> {
    description["paths"].as_object().into_iter().flatten().flat_map(|(path, methods)| {
        let methods = methods.as_object().into_iter().flatten();
        methods.map(move |(method, operation)| (path.as_str(), method.as_str(), operation))
    })
}

/// The query parameters of an operation.
pub(super) fn parameters(operation: &Value) -> impl Iterator<Item = &Value> {
    operation["parameters"].as_array().into_iter().flatten().filter(|it| it["in"] == "query")
}
