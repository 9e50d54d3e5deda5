//! The handlers for the three steps of a change: edit, plan, commit.

use std::sync::Arc;
use std::time::Duration;

use admin::review::Force;
use axum::Form;
use axum::extract::{Query, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Redirect, Response};
use xml::Element;

use super::action::{Action, Fields};
use super::build::{self, Input, add, constraints, group, search, service, settings};
use super::edit::{self, Rejected, Subject};
use super::respond::{self, Port};
use super::views::Views;
use super::widgets::Context;
use super::{plan, url};
use crate::auth::{Caller, Role};
use crate::error::{Error, ErrorKind, Result};
use crate::model::{Agent, Model, Plan, ResourceKind, Time};
use crate::plans;
use crate::services::agents;
use crate::services::configuration::{self, Format};
use crate::state::AppState;

/// How long a commit waits for the cluster before it redirects to the result page, which does not
/// update without JavaScript. Most commits are complete in this time.
const COMMIT_WAIT: Duration = Duration::from_secs(2);

struct Request {
    state: AppState,
    caller: Caller,
    port: Port,
    fields: Fields,
}

pub async fn edit(
    State(views): State<Views>,
    caller: Caller,
    port: Port,
    Query(fields): Query<Fields>,
) -> Response {
    let request = Request { state: views.state, caller, port, fields };
    request.finish(request.form(None).await).await
}

pub async fn plan(
    State(views): State<Views>,
    caller: Caller,
    port: Port,
    Form(fields): Form<Fields>,
) -> Response {
    let request = Request { state: views.state, caller, port, fields };
    request.finish(request.plan().await).await
}

pub async fn commit(
    State(views): State<Views>,
    caller: Caller,
    port: Port,
    Form(fields): Form<Fields>,
) -> Response {
    let request = Request { state: views.state, caller, port, fields };
    request.finish(request.commit().await).await
}

impl Request {
    async fn finish(&self, result: Result<Response>) -> Response {
        match result {
            Ok(response) => response,
            Err(error) => respond::failure(&self.state, &self.caller, self.port, &error).await,
        }
    }

    /// The edited objects, as `crm configure show` prints them.
    async fn text(&self) -> Result<String> {
        let objects = self.fields.get("resource").map(str::to_owned).into_iter().collect();
        configuration::show(&self.state, &self.caller, objects, Format::Text).await
    }

    async fn form(&self, error: Option<&Error>) -> Result<Response> {
        self.caller.require(Role::Administer)?;
        if let Some(form) = build::Form::of(&self.fields)? {
            return self.build_form(form, error).await;
        }
        let model = self.state.visible(&self.caller).await?.model;
        let id = self.fields.get("resource");
        let text = self.text().await?;
        // A clone or bundle of one primitive has the agent of that primitive.
        let outer = id.and_then(|id| model.resource(id)).filter(|it| it.agent.is_some());
        let mut inner = std::iter::successors(outer, |it| model.resource(it.members.first()?));
        let mut primitive = None;
        if let Some(found) = inner.find(|it| it.kind == ResourceKind::Primitive) {
            let agent = found.agent.as_deref().unwrap_or_default();
            primitive = Some((found, configuration::agent(&self.state, agent).await));
        }
        let context =
            Context { model: &model, role: self.caller.role, now: Time::now(), is_denied: false };
        let rejected = error.map(|error| Rejected { fields: &self.fields, error });
        let view = edit::view(context, &Subject { id, primitive, text: &text }, rejected.as_ref());
        Ok(respond::fixed(status(error), &view, &self.caller, self.port))
    }

    /// The model and the masked configuration, as the caller may see them.
    async fn masked(&self) -> Result<(Arc<Model>, Element)> {
        self.caller.require(Role::Administer)?;
        let visible = self.state.visible(&self.caller).await?;
        let configuration = configuration::cib_of(&visible)?
            .child("configuration")
            .map(|it| visible.secrets.mask(it));
        Ok((visible.model, configuration.unwrap_or_default()))
    }

    fn input<'a>(
        &'a self,
        (model, configuration): &'a (Arc<Model>, Element),
        error: Option<&'a Error>,
    ) -> Input<'a> {
        let context = Context { model, role: self.caller.role, now: Time::now(), is_denied: false };
        Input { context, configuration, fields: &self.fields, error }
    }

    async fn agent(&self) -> Result<Agent> {
        configuration::agent(&self.state, self.fields.require("agent")?).await
    }

    async fn build_form(&self, form: build::Form, error: Option<&Error>) -> Result<Response> {
        let masked = self.masked().await?;
        let input = &self.input(&masked, error);
        let view = match form {
            build::Form::Service => service::view(input)?,
            build::Form::Agents => search::view(input, &agents::installed().await?),
            build::Form::Add => add::view(input, &self.agent().await?),
            build::Form::Settings => settings::resource_view(input)?,
            build::Form::Group => group::view(input)?,
            build::Form::Options => settings::options_view(input),
            build::Form::Constraints => constraints::list(input),
            build::Form::Constraint => constraints::view(input)?,
        };
        Ok(respond::fixed(status(error), &view, &self.caller, self.port))
    }

    async fn build_plan(&self, form: build::Form, force: Force) -> Result<Plan> {
        let masked = self.masked().await?;
        let input = &self.input(&masked, None);
        let mut added = None;
        let operations = match form {
            build::Form::Service => service::operations(input)?,
            build::Form::Add => add::operations(input, added.insert(self.agent().await?))?,
            build::Form::Settings => settings::resource_operations(input)?,
            build::Form::Group => group::operations(input)?,
            build::Form::Options => settings::options_operations(input)?,
            build::Form::Constraint => constraints::operations(input)?,
            build::Form::Agents | build::Form::Constraints => {
                return Err(Error::invalid("form", "This form changes nothing."));
            }
        };
        let mut plan = plans::plan(&self.state, &self.caller, operations, force).await?;
        if let Some(agent) = added.as_ref().filter(|_| add::is_single(input)) {
            plan.warnings.extend(group::added_alone(input, agent));
        }
        if let Some(agent) = added.filter(|_| self.fields.get(add::VALIDATE).is_some()) {
            let id = self.fields.require("id")?.trim();
            plan.warnings.extend(agents::validate(&agent, id, add::parameters(input)).await?);
        }
        Ok(plan)
    }

    async fn plan(&self) -> Result<Response> {
        let action = Action::parse(&self.fields)?;
        match self.make_plan(action.as_ref()).await {
            Ok(plan) => self.show(&plan, action.as_ref(), None).await,
            Err(error) if action.is_none() => self.form(Some(&error)).await,
            Err(error) if error.more.needs_force => {
                let model = self.state.visible(&self.caller).await?.model;
                let context = Context {
                    model: &model,
                    role: self.caller.role,
                    now: Time::now(),
                    is_denied: false,
                };
                let view = plan::refused(context, &self.fields, &error);
                Ok(respond::fixed(status(Some(&error)), &view, &self.caller, self.port))
            }
            Err(error) => Err(error),
        }
    }

    async fn make_plan(&self, action: Option<&Action>) -> Result<Plan> {
        let force = Force::from(self.fields.get(plan::FORCE).is_some());
        if let (None, Some(form)) = (action, build::Form::of(&self.fields)?) {
            return self.build_plan(form, force).await;
        }
        let operations = match action {
            Some(action) => action.operations()?,
            None if edit::is_text(&self.fields) => {
                vec![edit::text_operation(&self.fields, &self.text().await?)?]
            }
            None => edit::parameter_operations(&self.fields)?,
        };
        plans::plan(&self.state, &self.caller, operations, force).await
    }

    async fn show(
        &self,
        plan: &Plan,
        action: Option<&Action>,
        error: Option<&Error>,
    ) -> Result<Response> {
        let model = self.state.visible(&self.caller).await?.model;
        let context =
            Context { model: &model, role: self.caller.role, now: Time::now(), is_denied: false };
        let proposal = plans::proposal(&self.state, &self.caller, &plan.id);
        let view = plan::view(context, plan, proposal.as_deref(), action, error, self.port.0);
        Ok(respond::fixed(status(error), &view, &self.caller, self.port))
    }

    async fn commit(&self) -> Result<Response> {
        let (state, caller) = (&self.state, &self.caller);
        let id = self.fields.require("plan")?;
        let action = Action::parse(&self.fields)?;
        let trial = self.fields.get(plan::REVERT).map(|_| Default::default());
        let typed = self.fields.get("sure").unwrap_or_default().trim();
        let error = match action.as_ref().filter(|it| it.danger().is_some() && it.subject != typed)
        {
            Some(Action { subject, .. }) => {
                Error::new(ErrorKind::Invalid, "The name does not match. Nothing was done.")
                    .with_help(format!("Type {subject} to continue."))
            }
            None => match plans::commit(state, caller, id, COMMIT_WAIT, trial).await {
                Ok(_) => return Ok(Redirect::to(&url::of("/result", "plan", id)).into_response()),
                Err(error) => error,
            },
        };
        let known = plans::get(state, caller, id).ok();
        let plan = match (error.more.plan.clone().or(known), &action) {
            (Some(plan), _) => plan,
            (None, Some(action)) => {
                plans::plan(state, caller, action.operations()?, Force::No).await?
            }
            (None, None) => return Err(error),
        };
        self.show(&plan, action.as_ref(), Some(&error)).await
    }
}

fn status(error: Option<&Error>) -> StatusCode {
    error.map_or(StatusCode::OK, |error| error.kind.status())
}
