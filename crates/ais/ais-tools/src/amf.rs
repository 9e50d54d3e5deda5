//! `quorate amf-control`, through which `ocf:quorate:amf` controls its component.

use std::sync::mpsc;

use ais::protocol::components::{ComponentRequest, Control, Definition, HaState, Healthcheck};
use ais::protocol::{Reply, Request};
use ais::{Bytes, Error};
use ais_client::connection::{Connection, nanos};
use base::CrmExit;
use cli::{Parsed, flag, operands, value};

use crate::command::{Command, span};
use crate::failure::Failure;

pub(crate) const COMMAND: Command = Command {
    name: "amf-control",
    describe,
    own_statuses: &[
        (CrmExit::Nosuch, "the component is not defined or not registered"),
        (CrmExit::Timeout, "the component did not respond in time"),
    ],
};

fn describe() -> cli::Command {
    cli::command("amf-control", "control a component of the availability service (AMF)")
        .override_usage(
            "\
quorate amf-control COMPONENT define --csi NAME [OPTIONS]
       quorate amf-control COMPONENT await|active|standby|quiesced|quiescing|unassign|terminate
       quorate amf-control COMPONENT instantiate|cleanup|status|forget",
        )
        .before_help(
            "\
An internal command of the resource agent ocf:quorate:amf. `status` prints the component's state,
followed by the recommended recovery and the reason if it has failed.",
        )
        .args([
            value("csi", ' ', "NAME", "the name of the component service instance"),
            value("attributes", ' ', "LIST", "its attributes, as NAME=VALUE separated by spaces"),
            value(
                "healthchecks",
                ' ',
                "LIST",
                "health checks, as KEY:PERIOD:DURATION, separated by spaces",
            ),
            flag("multi-active", ' ', "several instances are active at once"),
            value("timeout", ' ', "TIME", "how long to wait for the component"),
            operands("WORD", "the component and the command"),
        ])
}

pub(crate) fn main(args: &[String]) -> i32 {
    COMMAND.run(&args[1..], |parsed| run(parsed).map(|()| 0))
}

/// Parses `KEY:PERIOD:DURATION`. The key may contain colons.
fn healthcheck(word: &str) -> Option<Healthcheck> {
    let mut parts = word.rsplitn(3, ':');
    let mut next_span = || base::interval::parse(parts.next()?).ok().map(|span| nanos(Some(span)));
    let (duration, period) = (next_span()?, next_span()?);
    Some(Healthcheck { key: parts.next()?.into(), period, duration })
}

fn definition(parsed: &Parsed) -> Result<Definition, Failure> {
    fn list<T>(
        parsed: &Parsed,
        option: &str,
        form: &str,
        read: fn(&str) -> Option<T>,
    ) -> Result<Vec<T>, Failure> {
        let invalid =
            |word| Failure::usage(format!("invalid {option}: expected {form}, found `{word}`"));
        let words = parsed.value(option).unwrap_or_default().split_whitespace();
        words.map(|word| read(word).ok_or_else(|| invalid(word))).collect()
    }
    let attribute =
        |word: &str| word.split_once('=').map(|(name, value)| (name.into(), value.into()));
    Ok(Definition {
        csi: parsed.value("csi").ok_or_else(|| Failure::usage("define requires --csi"))?.into(),
        attributes: list(parsed, "attributes", "NAME=VALUE", attribute)?,
        healthchecks: list(parsed, "healthchecks", "KEY:PERIOD:DURATION", healthcheck)?,
        is_multi_active: parsed.has("multi-active"),
    })
}

fn run(parsed: &Parsed) -> Result<(), Failure> {
    let [name, action] = &parsed.rest[..] else {
        return Err(Failure::usage("expected a component and an action"));
    };
    let control = match action.as_str() {
        "define" => Control::Define(definition(parsed)?),
        "await" => Control::AwaitRegistration,
        "active" => Control::Assign(HaState::Active),
        "standby" => Control::Assign(HaState::Standby),
        "quiesced" => Control::Assign(HaState::Quiesced),
        "quiescing" => Control::Assign(HaState::Quiescing),
        "unassign" => Control::Unassign,
        "terminate" => Control::Terminate,
        "instantiate" => Control::InstantiateProxied,
        "cleanup" => Control::CleanUpProxied,
        "status" => Control::Status,
        "forget" => Control::Forget,
        other => return Err(Failure::usage(format!("unknown action `{other}`"))),
    };
    let timeout = span(parsed, "timeout")?.unwrap_or(std::time::Duration::MAX);
    let request = Request::Component {
        name: Bytes::from(name.as_str()),
        request: ComponentRequest::Control(control),
    };
    let (sender, outcome) = mpsc::channel();
    // The call has no timeout, so it runs in a thread. If the component does not respond, that
    // thread ends with the process.
    std::thread::spawn(move || {
        sender.send(Connection::open().and_then(|it| it.call(&request))).is_ok()
    });
    match outcome.recv_timeout(timeout) {
        Err(_) => Err(Failure::new(
            CrmExit::Timeout,
            format!(
                "{name} did not respond to `{action}` in time. Check the component's log, or \
                 raise the timeout"
            ),
        )),
        Ok(Err(Error::NotExist)) => Err(Failure::new(
            CrmExit::Nosuch,
            format!(
                "{name} is not registered. Check that it runs on this node and calls \
                 saAmfComponentRegister"
            ),
        )),
        Ok(Err(error)) => Err(error.into()),
        Ok(Ok(Reply::Component(status))) => {
            let state = match status.state {
                _ if !status.is_registered => "Unregistered".to_owned(),
                None => "Unassigned".to_owned(),
                Some(state) => format!("{state:?}"),
            };
            let failure = status.failure.map(|it| format!(" {:?} {}", it.recovery, it.reason));
            println!("{state}{}", failure.unwrap_or_default());
            Ok(())
        }
        Ok(Ok(_)) => Ok(()),
    }
}
