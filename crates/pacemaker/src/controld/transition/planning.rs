//! Planning the next transition, one step at a time: the document is fetched, then the scheduler is
//! asked.
//!
//! Whatever changes meanwhile makes the answer outdated, but is no reason to ask a second time
//! before the first answer is there: the scheduler does one thing after the other, and would first
//! finish every plan that nobody wants any more.
//!
//! A document that is on its way holds every change that was heard of before it comes, since the
//! CIB manager answers and tells in one order.

use base::Time;

#[derive(Debug)]
struct Question {
    reference: String,
    deadline: Time,
    is_outdated: bool,
}

/// How far the next plan is.
#[derive(Debug, Default)]
pub struct Planning {
    /// The document is on its way.
    fetching: bool,
    /// What the scheduler works on.
    question: Option<Question>,
    /// A plan is wanted, and waits for one of these.
    awaited: Option<Awaited>,
}

/// What a plan waits for before the document is fetched.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Awaited {
    /// A controller that may come back in a moment.
    Controller,
    /// Our own updates of the CIB.
    Updates,
    /// The answer to an outdated question.
    Answer,
}

/// What to do with an answer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Answer {
    /// It is the plan.
    Plan,
    /// Something changed since; `again`: a plan is still wanted.
    Outdated {
        /// A plan is still wanted.
        again: bool,
    },
    /// Nobody asked for it.
    Unasked,
}

impl Planning {
    /// A plan is wanted, of the document as it is now. `obstacle` is what stands in the way, if
    /// anything does. Returns whether to fetch the document.
    pub fn want(&mut self, obstacle: Option<Awaited>) -> bool {
        self.outdate();
        self.awaited = obstacle.or(self.question.as_ref().map(|_| Awaited::Answer));
        let fetch = self.awaited.is_none() && !self.fetching;
        self.fetching |= fetch;
        fetch
    }

    /// Something that plans wait for is over. Returns whether a plan is wanted that waited for it.
    pub fn over(&mut self, awaited: Awaited) -> bool {
        let waited = self.awaited == Some(awaited);
        if waited {
            self.awaited = None;
        }
        waited
    }

    /// The document is here. Returns whether a plan of it is still wanted at once.
    pub fn fetched(&mut self) -> bool {
        self.fetching = false;
        self.awaited.is_none()
    }

    /// The CIB manager is gone, and with it the document that was on its way.
    pub fn not_fetched(&mut self) {
        self.fetching = false;
    }

    /// The scheduler was asked.
    pub fn asked(&mut self, reference: &str, deadline: Time) {
        let reference = reference.to_owned();
        self.question = Some(Question { reference, deadline, is_outdated: false });
    }

    /// What the scheduler works on is not true any more.
    pub fn outdate(&mut self) {
        if let Some(question) = &mut self.question {
            question.is_outdated = true;
        }
    }

    /// The scheduler has answered.
    pub fn answered(&mut self, reference: Option<&str>) -> Answer {
        match self.question.take_if(|question| Some(question.reference.as_str()) == reference) {
            None => Answer::Unasked,
            Some(question) if question.is_outdated => {
                Answer::Outdated { again: self.over(Awaited::Answer) }
            }
            Some(_) => Answer::Plan,
        }
    }

    /// The scheduler will not answer. Returns whether somebody waited for that.
    pub fn unanswered(&mut self) -> bool {
        let asked = self.question.take().is_some_and(|question| !question.is_outdated);
        self.over(Awaited::Answer) || asked
    }

    /// When an answer is overdue.
    pub fn next_deadline(&self) -> Option<Time> {
        self.question.as_ref().map(|question| question.deadline)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_scheduler_has_one_question_at_a_time() {
        let mut planning = Planning::default();
        assert!(planning.want(None));
        assert!(!planning.want(None), "the document is on its way");
        assert!(planning.fetched());
        planning.asked("a", Time::from_millis(5));
        for _ in 0..200 {
            planning.outdate();
            assert!(!planning.want(None));
        }
        assert_eq!(planning.answered(Some("b")), Answer::Unasked);
        assert_eq!(planning.answered(Some("a")), Answer::Outdated { again: true });
        assert!(planning.want(None) && planning.fetched());
        planning.asked("c", Time::from_millis(5));
        assert_eq!(planning.answered(Some("c")), Answer::Plan);
        assert_eq!(planning.next_deadline(), None);
    }

    #[test]
    fn an_obstacle_is_waited_for() {
        let mut planning = Planning::default();
        assert!(!planning.want(Some(Awaited::Updates)));
        assert!(!planning.over(Awaited::Controller));
        assert!(planning.over(Awaited::Updates) && !planning.over(Awaited::Updates));
        assert!(planning.want(None));
        assert!(!planning.want(Some(Awaited::Updates)));
        assert!(!planning.fetched(), "it lacks those updates");
    }

    #[test]
    fn a_scheduler_that_is_gone_answers_nobody() {
        let mut planning = Planning::default();
        assert!(!planning.unanswered());
        assert!(planning.want(None) && planning.fetched());
        planning.asked("a", Time::from_millis(5));
        planning.outdate();
        assert!(!planning.unanswered(), "nobody wants a plan any more");
        planning.asked("b", Time::from_millis(5));
        assert!(planning.unanswered());
    }
}
