//! `quorate token`.

use base::paths;
use cli::{Command, Parsed, flag, operand, value};
use jiff::Timestamp;
use pacemaker_client::account;
use serde_json::json;

use super::{Failure, TLS_PORT};
use crate::auth::{AuthError, NewToken, Role, TokenKey, parse_lifetime, registry};
use crate::tls::authority::ClusterSecret;

pub fn command() -> Command {
    let name = || operand("NAME", "the token's name").required(true);
    let plan = || flag("plan", ' ', "show what would change, but change nothing");
    let add =
        cli::command("add", "create a token and print it once; only root can do this").args([
            name(),
            value("role", 'r', "ROLE", "read, operate or administer"),
            value(
                "for",
                'f',
                "TIME",
                "lifetime in s, min, h, d, w or y (default 90d, at most 366d)",
            ),
            flag("link", ' ', "print a link that logs a browser in; needs --role read"),
            plan(),
        ]);
    cli::command("token", "create, list and remove tokens for the HTTP API and for wall screens")
        .before_help(
            "A token is stored nowhere. Programs send it to `quorate web` on any node, in the header\n\
             `Authorization: Bearer TOKEN`.",
        )
        .subcommand_required(true)
        .subcommands([add, cli::command("list", "list the tokens").arg(cli::json()), cli::command("remove", "make a token invalid").args([name(), plan()])])
        .after_help("Exit status: 0 success, 1 failure, 64 invalid command line.")
}

const DEFAULT_LIFETIME: &str = "90d";

impl From<AuthError> for Failure {
    fn from(error: AuthError) -> Failure {
        match error {
            AuthError::Invalid(why) => Failure::Usage(why),
            error => Failure::Failed(format!("{error} {}", error.help())),
        }
    }
}

pub fn main(args: &[String]) -> i32 {
    super::run(command(), args, token)
}

fn token(parsed: &Parsed) -> Result<(), Failure> {
    let allow = |names: &[&str]| match parsed.items.iter().find(|i| !names.contains(&i.name)) {
        Some(item) => {
            Err(Failure::Usage(format!("{} does not apply to this subcommand", item.typed)))
        }
        None => Ok(()),
    };
    match parsed.rest.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["add", name] => allow(&["role", "for", "link", "plan"]).and_then(|()| add(name, parsed)),
        ["list"] => allow(&["json"]).and_then(|()| list(parsed.has("json"))),
        ["remove", name] => allow(&["plan"]).and_then(|()| remove(name, parsed)),
        _ => Err(Failure::Usage("expected `add NAME`, `list` or `remove NAME`".into())),
    }
}

fn add(name: &str, parsed: &Parsed) -> Result<(), Failure> {
    let missing = || "--role is missing: use read, operate or administer".to_owned();
    let role = parsed.value("role").ok_or_else(missing).and_then(str::parse);
    let role: Role = role.map_err(Failure::Usage)?;
    if parsed.has("link") && role != Role::Read {
        return Err(Failure::Usage("--link needs --role read".into()));
    }
    let lifetime = parse_lifetime(parsed.value("for").unwrap_or(DEFAULT_LIFETIME))?;
    let key = TokenKey::new(&ClusterSecret::read()?.token_key());
    let new = NewToken { name: name.into(), role, lifetime };
    if parsed.has("plan") {
        registry::check(&new, &registry::read_cib()?, Timestamp::now())?;
        println!("Would add the token {name}.");
        return Ok(());
    }
    let uid = rustix::process::geteuid().as_raw();
    let by = account::user_name(uid).unwrap_or_else(|| uid.to_string());
    let issued = registry::add(&key, &new, &by, None)?;
    if parsed.has("link") {
        println!("https://{}:{TLS_PORT}/login#token={}", paths::host_name(), issued.token);
    } else {
        println!("{}", issued.token);
    }
    Ok(())
}

fn remove(name: &str, parsed: &Parsed) -> Result<(), Failure> {
    if !parsed.has("plan") {
        return Ok(registry::remove(name, None)?);
    }
    if registry::list(&registry::read_cib()?).iter().all(|it| it.name != name) {
        return Err(AuthError::UnknownToken(name.to_owned()).into());
    }
    println!("Would remove the token {name}.");
    Ok(())
}

fn list(as_json: bool) -> Result<(), Failure> {
    let tokens = registry::list(&registry::read_cib()?);
    if as_json {
        let items = tokens.iter().map(|token| {
            let expires_at = format!("{:.3}", token.expires_at);
            json!({"name": token.name, "role": token.role, "expires_at": expires_at, "by": token.by})
        });
        println!("{}", json!({"items": items.collect::<Vec<_>>()}));
        return Ok(());
    }
    let width = tokens.iter().map(|token| token.name.len()).fold("NAME".len(), usize::max);
    println!("{:width$}  {:10}  {:20}  CREATED BY", "NAME", "ROLE", "EXPIRES");
    for token in &tokens {
        let is_valid = Timestamp::now() < token.expires_at;
        let expires = if is_valid { token.expires_at.to_string() } else { "expired".into() };
        let by = token.by.escape_debug();
        println!("{:width$}  {:10}  {expires:20}  {by}", token.name, token.role.name());
    }
    Ok(())
}
