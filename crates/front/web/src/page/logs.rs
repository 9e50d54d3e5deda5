//! The lines that a service's units have logged. Reading them starts a program on each node, so
//! the event stream does not update them.

use admin::history::unit_logs::UnitLogs;
use axum::extract::{Query, State};
use axum::http::StatusCode;
use axum::response::Response;
use maud::html;

use super::action::Fields;
use super::layout::{Tab, View};
use super::respond::{self, Port};
use super::url;
use super::views::Views;
use super::widgets::{Context, Weight, link_button, resource_link, sentence};
use crate::auth::Caller;
use crate::error::Result;
use crate::model::Time;
use crate::services::logs;

pub async fn get(
    State(views): State<Views>,
    caller: Caller,
    port: Port,
    Query(fields): Query<Fields>,
) -> Response {
    let load = async || -> Result<View> {
        let id = fields.require("id")?;
        let logs = logs::read(&views.state, &caller, id).await?;
        let model = &views.state.visible(&caller).await?.model;
        Ok(view(
            Context { model, role: caller.role, now: Time::now(), is_denied: false },
            id,
            &logs,
        ))
    };
    match load().await {
        Ok(view) => respond::fixed(StatusCode::OK, &view, &caller, port),
        Err(error) => respond::failure(&views.state, &caller, port, &error).await,
    }
}

pub(super) fn view(context: Context<'_>, id: &str, logs: &UnitLogs) -> View {
    let title = format!("Logs of {id}");
    View::new(context, Tab::Now, &title, |_| {
        html! {
            div.head {
                p.path { a href="/" { "Now" } " / " (resource_link(id)) " / logs" }
                h1 { (sentence(&title)) }
                p.soft {
                    "The last " (logs::LINES) " lines of all nodes as of " (context.clock(Some(context.now)))
                    ", newest first. " code { "quorate service logs " (id) } " can show more."
                }
                @for it in &logs.incomplete { p.warning { "Lines of " (it.node) " are missing: " (it.why) "." } }
                div.buttons { (link_button(&url::logs(id), "Read again", Weight::Normal)) }
            }
            div.columns.one {
                section.sheet aria-label="Lines" {
                    @if logs.lines.is_empty() && logs.has_answer { p { "No lines were found." } }
                    ol.events {
                        @for (node, line) in logs.lines.iter().rev() {
                            li {
                                span.t { (context.clock(Some(Time::from_ms(line.at_us / 1000)))) }
                                span.where { (node) }
                                samp.what { (line.program) ": " (line.text) }
                            }
                        }
                    }
                }
            }
        }
    })
}
