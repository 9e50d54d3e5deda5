//! Full copies, and the changes that overtake them.
//!
//! Who is asked for a copy sends the document as it was when the request came. Changes that the group
//! delivers between the request and the copy are not in it; those who get it have noted them, and make
//! them again upon it. Without that, nobody could take a copy while the document changes all the time,
//! and no node could join.

use std::sync::Arc;
use std::time::Duration;

use base::{Now, Time};
use cib::{CibVersion, Op, diff, digest};
use xml::{Element, Node};

use super::core::Based;
use super::messages;

/// A copy that takes longer does not come.
const PATIENCE: Duration = Duration::from_secs(60);
/// So many changes are noted for a copy. Beyond them it is taken or refused as it is.
const CHANGES_MAX: usize = 10_000;
/// Copies that are awaited at once.
const AWAITED_MAX: usize = 8;

/// Who asked, and with which call.
#[derive(Debug, PartialEq, Eq)]
struct Question {
    node: String,
    client: String,
    call: String,
}

impl Question {
    fn new(node: &str, message: &Element) -> Question {
        let text = |name: &str| message.get(name).unwrap_or("").to_owned();
        let node = node.to_ascii_lowercase();
        Question { node, client: text("cib_clientid"), call: text("cib_callid") }
    }
}

/// A copy that somebody asked for and that has not come yet.
#[derive(Debug)]
struct Awaited {
    question: Question,
    until: Time,
    /// The document when the question came.
    document: Arc<Element>,
    /// What the group delivered since.
    changes: Vec<(Op, Element)>,
}

/// The copies that are awaited.
#[derive(Debug, Default)]
pub(super) struct Copies(Vec<Awaited>);

impl Copies {
    /// A change was delivered.
    pub(super) fn note(&mut self, now: Time, op: Op, message: &Element) {
        self.0.retain(|copy| copy.until > now && copy.changes.len() < CHANGES_MAX);
        for copy in &mut self.0 {
            copy.changes.push((op, message.clone()));
        }
    }
}

/// Whether a copy is what its sender had. One that is not is refused like any other replacement.
fn is_intact(message: &Element, copy: &Element) -> bool {
    message.get("digest").is_none_or(|wanted| digest::is_v2(copy, wanted))
}

impl Based {
    /// A request for a copy was delivered, which a node made.
    pub(super) fn await_copy(&mut self, now: Time, node: &str, request: &Element) {
        let copies = &mut self.copies.0;
        copies.retain(|copy| copy.until > now);
        if copies.len() >= AWAITED_MAX {
            copies.remove(0);
        }
        copies.push(Awaited {
            question: Question::new(node, request),
            until: now + PATIENCE,
            document: Arc::clone(&self.cib),
            changes: Vec::new(),
        });
    }

    /// A copy came; `answer` says whether one of our clients asked for it.
    pub(super) fn take_copy(&mut self, now: Now, mut message: Element, answer: bool) {
        let node = message.get("cib_isreplyto").unwrap_or("");
        let question = Question::new(node, &message);
        let awaited = self.copies.0.iter().position(|copy| copy.question == question);
        let awaited = awaited.map(|at| self.copies.0.remove(at));
        let copy = messages::field(&message, "cib_calldata").cloned();
        if let (Some(awaited), Some(copy)) = (awaited, copy)
            && !awaited.changes.is_empty()
            && CibVersion::of(&copy) >= CibVersion::of(&awaited.document)
            && is_intact(&message, &copy)
        {
            // Who had all of it already makes nothing again.
            let document = if diff::same(&copy, &awaited.document) {
                Arc::clone(&self.cib)
            } else {
                awaited.changes.iter().fold(copy, |document, (op, change)| {
                    let input = messages::field(change, "cib_calldata");
                    let outcome = self.outcome(now, *op, change, input, &document, false);
                    outcome.document.unwrap_or(document)
                })
            };
            // The digest was that of the copy as it was sent.
            message.unset("digest");
            if let Some(data) = message.child_mut("cib_calldata") {
                *data.nodes_mut() = vec![Node::Element(document)];
            }
        }
        self.copies.note(now.mono, Op::Replace, &message);
        self.execute(now, Op::Replace, &message, answer);
    }
}
