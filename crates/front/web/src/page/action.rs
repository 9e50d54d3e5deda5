//! The actions that buttons request, such as stopping a resource. An action is submitted as form
//! fields, and converted to the operations of a plan.

use crate::auth::Role;
use crate::error::{Error, Result};
use crate::model::{ChangeNumber, Model, Op, Resource, ResourceRole};

/// The fields of a submitted form, in their order.
#[derive(Clone, Debug, Default, serde::Deserialize)]
#[serde(transparent)]
pub struct Fields(pub Vec<(String, String)>);

impl Fields {
    /// An empty field counts as missing.
    pub fn get(&self, name: &str) -> Option<&str> {
        let (_, value) = self.0.iter().find(|(key, _)| key == name)?;
        Some(value.as_str()).filter(|value| !value.is_empty())
    }

    /// The values of a field that may be repeated.
    pub fn all<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        self.0.iter().filter(move |(key, _)| key == name).map(|(_, value)| value.as_str())
    }

    pub fn require(&self, name: &str) -> Result<&str> {
        self.get(name).ok_or_else(|| Error::invalid(name, format!("The request lacks `{name}`.")))
    }

    /// Parses a field, if it is present.
    pub fn parse<T: std::str::FromStr>(&self, name: &str) -> Result<Option<T>> {
        let invalid = |_| Error::invalid(name, format!("The value of `{name}` is invalid."));
        self.get(name).map(|text| text.parse().map_err(invalid)).transpose()
    }
}

macro_rules! verbs {
    ($($verb:ident = $word:literal,)*) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Verb { $($verb,)* }

        impl Verb {
            fn word(self) -> &'static str {
                match self { $(Verb::$verb => $word,)* }
            }

            fn parse(word: &str) -> Option<Verb> {
                match word { $($word => Some(Verb::$verb),)* _ => None }
            }
        }
    };
}

verbs! {
    Start = "start",
    Stop = "stop",
    Restart = "restart",
    Manage = "manage",
    Unmanage = "unmanage",
    Move = "move",
    MovePromoted = "move_promoted",
    Relocate = "relocate",
    Clear = "clear",
    Cleanup = "cleanup",
    Retry = "retry",
    Standby = "standby",
    Online = "online",
    Drain = "drain",
    Undrain = "undrain",
    Maintenance = "maintenance",
    Ready = "ready",
    Fence = "fence",
    ConfirmOff = "confirm_off",
    Test = "test",
    Cancel = "cancel",
    Delete = "delete",
    Undo = "undo",
}

/// What a button requests.
#[derive(Clone, Debug, PartialEq)]
pub struct Action {
    pub verb: Verb,
    /// The resource, the node, the job or the number of the change.
    pub subject: String,
    /// The destination of a move, or the resource to clean up after an undo.
    pub extra: Option<String>,
}

impl Action {
    pub fn new(verb: Verb, subject: &str) -> Action {
        Action { verb, subject: subject.to_owned(), extra: None }
    }

    /// The action that clears a resource's failures, and the label of its button. That of a part is
    /// the one of its service, because a cleanup covers the whole group.
    pub fn retry(model: &Model, resource: &Resource) -> (Action, &'static str) {
        let group = resource.group.as_ref().and_then(|id| model.resource(id));
        match Some(group.unwrap_or(resource)).filter(|it| it.has_parts()) {
            Some(service) => (Action::new(Verb::Retry, &service.id), "Retry"),
            None => (Action::new(Verb::Cleanup, &resource.id), "Clean up and retry"),
        }
    }

    pub fn cancel_test() -> Action {
        Action::new(Verb::Cancel, cib::jobs::Kind::Test.name())
    }

    pub fn undo(change: ChangeNumber, cleanup: Option<&str>) -> Action {
        Action { verb: Verb::Undo, subject: change.to_string(), extra: cleanup.map(str::to_owned) }
    }

    /// `None` if the form names no action.
    pub fn parse(fields: &Fields) -> Result<Option<Action>> {
        let Some(word) = fields.get("verb") else { return Ok(None) };
        let verb = Verb::parse(word)
            .ok_or_else(|| Error::invalid("verb", format!("Unknown action `{word:.100}`.")))?;
        let subject = fields.require("subject")?.to_owned();
        Ok(Some(Action { verb, subject, extra: fields.get("extra").map(str::to_owned) }))
    }

    pub fn fields(&self) -> impl Iterator<Item = (&'static str, &str)> {
        let extra = self.extra.as_deref().map(|extra| ("extra", extra));
        [("verb", self.verb.word()), ("subject", &self.subject)].into_iter().chain(extra)
    }

    pub fn role(&self) -> Role {
        if matches!(self.verb, Verb::Undo | Verb::Delete) {
            Role::Administer
        } else {
            Role::Operate
        }
    }

    /// The warning for an action that can destroy data. To commit such an action, the user must
    /// type the node's name.
    pub fn danger(&self) -> Option<String> {
        let node = &self.subject;
        match self.verb {
            Verb::Fence => Some(plans::fencing_warning(node)),
            Verb::ConfirmOff => Some(plans::confirm_off_warning(node)),
            _ => None,
        }
    }

    pub fn title(&self) -> String {
        let subject = &self.subject;
        match (self.verb, &self.extra) {
            (Verb::Start, _) => format!("Start {subject}"),
            (Verb::Stop, _) => format!("Stop {subject}"),
            (Verb::Restart, _) => format!("Restart {subject}"),
            (Verb::Manage, _) => format!("Manage {subject}"),
            (Verb::Unmanage, _) => format!("Stop managing {subject}"),
            (Verb::Move, Some(node)) => format!("Pin {subject} to {node}"),
            (Verb::MovePromoted, Some(node)) => {
                format!("Pin the promoted role of {subject} to {node}")
            }
            (Verb::Move, None) => format!("Ban {subject} from its node"),
            (Verb::MovePromoted, None) => {
                format!("Ban the promoted role of {subject} from its node")
            }
            (Verb::Relocate, Some(node)) => format!("Move {subject} to {node}"),
            (Verb::Relocate, None) => format!("Move {subject} to another node"),
            (Verb::Clear, _) => format!("Clear the moves and bans of {subject}"),
            (Verb::Cleanup, _) => format!("Clean up the failures of {subject}"),
            (Verb::Retry, _) => format!("Retry {subject}"),
            (Verb::Standby, _) => format!("Put {subject} in standby"),
            (Verb::Online, _) => format!("End the standby of {subject}"),
            (Verb::Drain, _) => format!("Drain {subject}"),
            (Verb::Undrain, _) => format!("Bring {subject} back"),
            (Verb::Maintenance, _) => format!("Put {subject} in maintenance mode"),
            (Verb::Ready, _) => format!("End the maintenance of {subject}"),
            (Verb::Fence, _) => format!("Fence {subject}"),
            (Verb::ConfirmOff, _) => format!("Confirm that {subject} is off"),
            (Verb::Test, _) => format!("Test the failover of {subject}"),
            (Verb::Cancel, _) => format!("Cancel the {subject}"),
            (Verb::Delete, _) => format!("Delete {subject}"),
            (Verb::Undo, _) => format!("Undo change {subject}"),
        }
    }

    pub fn operations(&self) -> Result<Vec<Op>> {
        let (resource, node) = (self.subject.clone(), self.subject.clone());
        let extra = self.extra.clone();
        Ok(vec![match self.verb {
            Verb::Start => Op::Start { resource },
            Verb::Stop => Op::Stop { resource },
            Verb::Restart => Op::Restart { resource },
            Verb::Manage => Op::Manage { resource },
            Verb::Unmanage => Op::Unmanage { resource },
            Verb::Move => Op::Move { resource, to: extra, role: None, until: None },
            Verb::MovePromoted => {
                Op::Move { resource, to: extra, role: Some(ResourceRole::Promoted), until: None }
            }
            Verb::Relocate => Op::Relocate { resource, to: extra },
            Verb::Clear => Op::Clear { resource, node: None },
            Verb::Cleanup | Verb::Retry => Op::Cleanup { resource: Some(resource), node: None },
            Verb::Standby => Op::Standby { node, reason: None },
            Verb::Online => Op::Online { node },
            Verb::Drain => Op::Drain { node },
            Verb::Undrain => Op::Undrain { node },
            Verb::Maintenance => Op::Maintenance { node, reason: None },
            Verb::Ready => Op::Ready { node },
            // `sure` is filled in here, because the page asks the user to type the node's name
            // later, at the commit.
            Verb::Fence => Op::Fence { sure: node.clone(), node, action: None },
            Verb::ConfirmOff => Op::ConfirmOff { sure: node.clone(), node },
            Verb::Test => Op::Test { resource },
            Verb::Cancel => Op::Cancel { job: resource },
            Verb::Delete => Op::Delete { objects: vec![resource] },
            Verb::Undo => {
                let invalid = |_| {
                    Error::invalid(
                        "subject",
                        "Invalid change number. The page Changes lists the numbers.",
                    )
                };
                let undo = Op::Undo { change: self.subject.parse().map_err(invalid)? };
                let cleanup = extra.map(|id| Op::Cleanup { resource: Some(id), node: None });
                return Ok([undo].into_iter().chain(cleanup).collect());
            }
        }])
    }
}
