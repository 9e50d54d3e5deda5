//! Checks a configuration against its schema and with the scheduler.

use std::sync::Arc;

use cib::schema::Problem;
use scheduler::model::{Message, MessageKind, Severity};
use scheduler::{Input, PlanOptions};
use status::{Wording, clock, messages};
use xml::Element;

/// The [`Message::source`] of a value that does not parse.
pub const INVALID_VALUE: &str = "check_values";

#[derive(Clone, Debug)]
pub struct Findings {
    /// Schema violations. If there are any, the scheduler is not run.
    pub problems: Vec<Problem>,
    pub messages: Vec<Message>,
}

impl Findings {
    pub fn errors(&self) -> usize {
        self.problems.len() + self.count(Severity::ConfigError)
    }

    pub fn warnings(&self) -> usize {
        self.count(Severity::ConfigWarning)
    }

    pub fn is_clean(&self) -> bool {
        self.errors() + self.warnings() == 0
    }

    fn count(&self, severity: Severity) -> usize {
        self.messages.iter().filter(|message| message.severity == severity).count()
    }
}

/// Checks a whole CIB. `wording` selects the Pacemaker version whose wording the messages use.
///
/// `feature_set` matters only with [`Wording::Newest`]. The message about missing fence devices
/// then names `stonith-enabled` or `fencing-enabled`, whichever that feature set has. `None`
/// selects the newer name, `fencing-enabled`.
pub fn verify(
    mut cib: Element,
    wording: Wording,
    feature_set: Option<cib::FeatureSet>,
) -> Findings {
    cib.child_or_new("status");
    if let Err(problems) = cib::schema::validate(&cib) {
        return Findings { problems, messages: Vec::new() };
    }
    let now = clock::now();
    let input = Input { now, local_offset: clock::local_offset(now), ..Input::default() };
    // Pacemaker 2 ignores invalid parts of a rule expression; in Pacemaker 3, the expression is
    // false. With Pacemaker 2's wording, the CIB's feature set selects the behaviour, as it does on
    // the DC. Otherwise the scheduler uses the newest behaviour.
    let input = if wording == Wording::Pacemaker2 { input.in_cluster(&cib) } else { input };
    let options = PlanOptions { input, compat_2_1: true, ..PlanOptions::default() };
    let error = |source, text| Message {
        kind: MessageKind::Other,
        severity: Severity::ConfigError,
        source,
        text,
    };
    let acls = cib::acl::invalid_permissions(&cib).into_iter();
    let mut errors: Vec<Message> = acls.map(|it| error("acl", it.to_string())).collect();
    errors.extend(cib::invalid::stored(&cib).iter().map(|it| error(INVALID_VALUE, it.to_string())));
    let mut found = scheduler::schedule(&Arc::new(cib), options).messages;
    found.extend(errors);
    let messages = match wording {
        Wording::Pacemaker2 => found,
        Wording::Newest => messages::in_newest_wording(&found, feature_set),
    };
    Findings { problems: Vec::new(), messages }
}
