//! The `ra` level: lists, describes and validates resource agents.

use agents::class::Class;

use crate::commands::RaCmd as Cmd;
use crate::console;
use crate::outcome::Outcome;
use crate::ra;
use crate::run_agent::{self, Primitive};
use crm_language::InstalledAgents;

pub(crate) fn run(installed: &InstalledAgents, cmd: Cmd, name: &str, args: &[String]) -> Outcome {
    let first = args.first().map(String::as_str);
    match (cmd, first) {
        (Cmd::Classes, _) => console::out(&ra::classes(installed)),
        (Cmd::List, Some(word)) => {
            let class = Class::parse(word).filter(|class| {
                installed.places().classes().contains(class) || *class == Class::Systemd
            });
            let Some(class) = class else {
                console::error(&format!("ra.list: class {word} does not exist"));
                return Outcome::Failed;
            };
            let provider = args.get(1).map(String::as_str);
            if let Some(provider) = provider
                && class == Class::Ocf
                && !installed.places().providers().iter().any(|known| known == provider)
            {
                console::error(&format!(
                    "ra.list: there is no provider {provider} for class {class}"
                ));
                console::info("`crm ra classes` lists the providers");
                return Outcome::Failed;
            }
            let found = installed.places().agents(class, provider);
            console::out(&ra::columns(&found, crate::terminal_width()));
        }
        (Cmd::Providers, Some(kind)) => {
            let providers = match args.get(1).and_then(|word| Class::parse(word)) {
                Some(class) if class != Class::Ocf => Vec::new(),
                _ => installed.places().providers_of(kind),
            };
            console::out(&format!("{}\n", providers.join(" ")));
        }
        (Cmd::Info, Some(agent)) => {
            if let Some(page) = ra::daemon(agent) {
                console::out(&page);
                return Outcome::Done;
            }
            // The older order is `TYPE CLASS [PROVIDER]`.
            let agent = &match args {
                [kind, rest @ ..]
                    if rest.first().is_some_and(|it| Class::parse(it).is_some())
                        && !kind.contains(':') =>
                {
                    format!("{}:{kind}", rest.join(":"))
                }
                _ => agent.to_owned(),
            };
            let Some(name) = installed.name(agent) else {
                console::error(&format!(
                    "ra.info: {agent}: no such resource agent; `crm ra list CLASS` lists the \
                     installed agents"
                ));
                return Outcome::Failed;
            };
            let Some(metadata) = ra::metadata(installed, &name) else {
                return Outcome::Failed;
            };
            console::out(&ra::info(&metadata, &name));
        }
        (Cmd::Validate, Some(agent)) => {
            let Some(name) = installed.name(agent) else {
                console::error(&format!(
                    "ra.validate: {agent}: no such resource agent; `crm ra list CLASS` lists the \
                     installed agents"
                ));
                return Outcome::Failed;
            };
            let pairs = args[1..].iter().map(|word| word.split_once('='));
            let Some(parameters) = pairs.collect::<Option<Vec<_>>>() else {
                console::error("ra.validate: expected parameters as NAME=VALUE");
                return Outcome::Failed;
            };
            let parameters =
                parameters.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned()));
            let primitive =
                Primitive { id: "test".into(), agent: name, parameters: parameters.collect() };
            return Outcome::of(
                run_agent::run(&primitive, "validate-all", installed.places()) == 0,
            );
        }
        (Cmd::Info | Cmd::List | Cmd::Providers | Cmd::Validate, _) => {
            return crate::usage("ra", name);
        }
    }
    Outcome::Done
}
