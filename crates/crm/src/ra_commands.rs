//! The `ra` level: lists, describes and validates resource agents.

use agents::class::Class;

use crate::by_hand::{self, Primitive};
use crate::commands::RaCmd as Cmd;
use crate::ra::{self, Installed};
use crate::say;
use crate::verdict::Verdict;

pub(crate) fn run(installed: &Installed, cmd: Cmd, name: &str, args: &[String]) -> Verdict {
    let first = args.first().map(String::as_str);
    match (cmd, first) {
        (Cmd::Classes, _) => say::out(&ra::classes(installed)),
        (Cmd::List, Some(word)) => {
            let class = Class::parse(word).filter(|class| {
                installed.places().classes().contains(class) || *class == Class::Systemd
            });
            let Some(class) = class else {
                say::error(&format!("ra.list: class {word} does not exist"));
                return Verdict::Failed;
            };
            let provider = args.get(1).map(String::as_str);
            if let Some(provider) = provider
                && class == Class::Ocf
                && !installed.places().providers().iter().any(|known| known == provider)
            {
                say::error(&format!("ra.list: there is no provider {provider} for class {class}"));
                return Verdict::Failed;
            }
            let found = installed.places().agents(class, provider);
            say::out(&ra::columns(&found, crate::terminal_width()));
        }
        (Cmd::Providers, Some(kind)) => {
            let providers = match args.get(1).and_then(|word| Class::parse(word)) {
                Some(class) if class != Class::Ocf => Vec::new(),
                _ => installed.places().providers_of(kind),
            };
            say::out(&format!("{}\n", providers.join(" ")));
        }
        (Cmd::Info, Some(agent)) => {
            if let Some(page) = ra::daemon(agent) {
                say::out(&page);
                return Verdict::Done;
            }
            let Some(name) = installed.name(agent) else {
                say::error(&format!("ra.info: {agent}: no such resource agent"));
                return Verdict::Failed;
            };
            let Some(metadata) = installed.metadata(&name) else { return Verdict::Failed };
            say::out(&ra::info(&metadata, &name));
        }
        (Cmd::Validate, Some(agent)) => {
            let Some(name) = installed.name(agent) else {
                say::error(&format!("ra.validate: {agent}: no such resource agent"));
                return Verdict::Failed;
            };
            let pairs = args[1..].iter().map(|word| word.split_once('='));
            let Some(parameters) = pairs.collect::<Option<Vec<_>>>() else {
                say::error("ra.validate: parameters are NAME=VALUE");
                return Verdict::Failed;
            };
            let parameters =
                parameters.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned()));
            let primitive =
                Primitive { id: "test".into(), agent: name, parameters: parameters.collect() };
            return Verdict::of(by_hand::run(&primitive, "validate-all", installed.places()) == 0);
        }
        (Cmd::Info | Cmd::List | Cmd::Providers | Cmd::Validate, _) => {
            return crate::usage("ra", name);
        }
    }
    Verdict::Done
}
