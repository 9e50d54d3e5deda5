//! `quorate service list`.

use admin::source::CibLocation;
use base::text::shell_word;
use cli::Parsed;
use plans::service::Parts;
use serde_json::json;
use status::model::Resource;

use crate::output::{Fail, print_best_effort};
use crate::overview::{current_model, resource_row};
use crate::work::{Console, read_cib};

/// The parts as options of `add`.
pub(super) fn options(parts: &Parts) -> String {
    let each = parts.by_option().into_iter().flat_map(|(option, values)| {
        values.iter().map(move |it| format!("{option} {}", shell_word(it)))
    });
    Vec::from_iter(each).join(" ")
}

pub(super) fn run(location: &CibLocation, parsed: &Parsed) -> Result<i32, Fail> {
    let (cib, console) = (read_cib(location)?, Console::new(parsed));
    let (cib, model) = (admin::secrets::of(&[&cib]).mask(&cib), current_model(location)?);
    let parts = |it: &Resource| {
        let element = cib.at(&["configuration", "resources"]).and_then(|all| all.find_id(&it.id));
        element.map(Parts::within).unwrap_or_default()
    };
    let all =
        Vec::from_iter(model.resources.iter().filter(|it| it.parent.is_none() && !it.fence_device));
    if parsed.has("json") {
        let items = all.iter().map(|it| {
            let mut item = json!(it);
            item["parts"] = json!(parts(it));
            item
        });
        print_best_effort(&format!(
            "{}\n",
            json!({ "items": Vec::from_iter(items), "next": null })
        ));
    }
    if !model.status.live {
        console.line(&model.status.headline);
    }
    for service in &all {
        console.line(resource_row(service).join("  ").trim_end());
        let options = options(&parts(service));
        if !options.is_empty() {
            console.line(&format!("  {options}"));
        }
    }
    if all.is_empty() {
        console.line("No services. `quorate service add --help` shows how to add one.");
    }
    Ok(0)
}
