//! The routes that show the caller's identity and manage API tokens.

use std::time::Duration;

use axum::Json;
use axum::body::Bytes;
use axum::extract::Path;
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::conventions::{JSON, has_type};
use super::paging::{List, Paging, page};
use super::query::{self, Query};
use crate::auth::{Auth, Caller, NewToken, Role, TokenInfo};
use crate::error::Result;
use crate::model::Time;
use crate::services::changes::author;

#[derive(Serialize, ToSchema)]
pub(super) struct Me {
    /// The user, or `token:NAME`.
    name: String,
    role: Role,
    /// The role, and the roles that it includes.
    may: Vec<Role>,
    /// The user whose ACLs apply.
    user: Option<String>,
}

/// The caller's name and role.
#[utoipa::path(get, path = "/me", responses((status = 200, description = "The caller", body = Me)))]
pub(super) async fn me(caller: Caller) -> Json<Me> {
    let roles = [Role::Read, Role::Operate, Role::Administer].into_iter();
    Json(Me {
        name: author(&caller),
        role: caller.role,
        may: roles.filter(|role| caller.may(*role)).collect(),
        user: caller.acting_user().map(str::to_owned),
    })
}

#[derive(Serialize, ToSchema)]
pub(super) struct Token {
    name: String,
    role: Role,
    expires_at: Time,
    /// The user or token that created it.
    by: String,
    /// The secret. Only the response that creates the token has it.
    token: Option<String>,
}

fn shown(info: TokenInfo, token: Option<String>) -> Token {
    let expires_at = Time::from_ms(info.expires_at.as_millisecond());
    Token { name: info.name, role: info.role, expires_at, by: info.by, token }
}

/// The tokens, without their secrets. Needs the role administer.
#[utoipa::path(get, path = "/tokens", params(Paging),
    responses((status = 200, description = "A page of tokens", body = List<Token>)))]
pub(super) async fn tokens(caller: Caller, auth: Auth, query: Query) -> Result<Response> {
    let all = auth.list_tokens(&caller)?.into_iter().map(|info| shown(info, None));
    page(&query, all, |token| token.name.clone())
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(examples(json!({"name": "ci", "role": "operate", "lifetime_s": 86400})))]
struct TokenRequest {
    name: String,
    role: Role,
    /// At most 366 days.
    #[schema(minimum = 1)]
    lifetime_s: u64,
}

/// Creates a token. Needs the role administer.
#[utoipa::path(post, path = "/tokens", request_body = TokenRequest,
    responses((status = 201, description = "The token with its secret", body = Token)))]
pub(super) async fn add_token(
    caller: Caller,
    auth: Auth,
    headers: HeaderMap,
    body: Bytes,
) -> Result<(StatusCode, Json<Token>)> {
    caller.require(Role::Administer)?;
    let TokenRequest { name, role, lifetime_s } = query::body(has_type(&headers, JSON), &body)?;
    let new = NewToken { name, role, lifetime: Duration::from_secs(lifetime_s) };
    let issued = auth.add_token(&caller, new).await?;
    Ok((StatusCode::CREATED, Json(shown(issued.info, Some(issued.token)))))
}

/// Removes a token. Needs the role administer.
#[utoipa::path(delete, path = "/tokens/{name}", params(("name" = String, Path, example = "ci")),
    responses((status = 204, description = "Removed")))]
pub(super) async fn remove_token(
    caller: Caller,
    auth: Auth,
    Path(name): Path<String>,
) -> Result<StatusCode> {
    auth.remove_token(&caller, &name).await?;
    Ok(StatusCode::NO_CONTENT)
}
