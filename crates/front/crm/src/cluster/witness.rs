//! crmsh's options for a quorum device, which add and remove a witness.

use base::options::Parsed;
use setup::witness::{self, Request};

use super::ssh::ssh;
use crate::{console, nodes};

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Wanted {
    request: Request,
    /// Where ssh gets the code; `None` without TLS.
    login: Option<String>,
}

impl Wanted {
    pub(super) fn read(parsed: &Parsed) -> Result<Option<Wanted>, String> {
        let value = |name| parsed.value(name).map(str::to_owned);
        let Some(login) = value("qnetd-hostname") else {
            let is_ours = |name: &str| name.starts_with("qdevice-") || name == "qnetd-port";
            return match parsed.items.iter().find(|item| is_ours(item.name)) {
                Some(item) => Err(format!("{} requires --qnetd-hostname", item.typed)),
                None => Ok(None),
            };
        };
        let has_tls = match parsed.value("qdevice-tls") {
            None | Some("on" | "required") => true,
            Some("off") => false,
            Some(other) => {
                return Err(format!("--qdevice-tls: expected on, off or required, found {other}"));
            }
        };
        let commands =
            parsed.values("qdevice-heuristics").flat_map(|it| it.split(';')).map(str::trim);
        let request = Request {
            host: login.rsplit('@').next().unwrap_or_default().to_owned(),
            code: None,
            port: value("qnetd-port"),
            algorithm: value("qdevice-algo"),
            tie_breaker: value("qdevice-tie-breaker"),
            heuristics: commands.filter(|it| !it.is_empty()).map(str::to_owned).collect(),
            heuristics_mode: value("qdevice-heuristics-mode"),
        };
        request.check()?;
        Ok(Some(Wanted { request, login: has_tls.then_some(login) }))
    }

    pub(super) fn add(&self) -> Result<(), String> {
        let code = self.login.as_deref().map(fetch_code).transpose()?;
        witness::add(&Request { code, ..self.request.clone() })
            .map(|done| console::info(&done))
            .map_err(String::from)
    }
}

fn fetch_code(login: &str) -> Result<String, String> {
    let sudo =
        if login.split_once('@').is_some_and(|(user, _)| user != "root") { "sudo " } else { "" };
    let output = ssh(login, &format!("{sudo}quorate witness setup --quiet"));
    output.is_ok().then(|| output.stdout.trim().to_owned()).ok_or_else(|| {
        format!(
            "cannot set up the witness on {login}: {}. Install Quorate there, and run `quorate \
             witness setup`; it prints the next command",
            nodes::describe_failure(&output)
        )
    })
}

pub(super) fn remove(yes: bool) -> Result<(), String> {
    if !yes && !console::confirm("Removing the witness from the cluster: Are you sure", false) {
        return Err("the removal was not confirmed; use -y to skip the confirmation".into());
    }
    witness::remove().map(|done| console::info(&done)).map_err(String::from)
}
