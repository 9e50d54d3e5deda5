//! The node attributes through which the nodes publish their readiness, and are asked to check it.
//!
//! They are private. So they are not in the CIB, no rule can read them, and they start no
//! transition.

use std::fmt;

use crate::ClientError;
use crate::attrd::Attrd;

/// The applet that performs one round of checks. Its arguments are a [`Part`] and [`Requests`].
pub const PROGRAM: &str = "check-readiness";
/// The names of all these attributes begin with it.
pub const PREFIX: &str = "#readiness";
/// Its value is [`Requests`].
pub const REQUESTS: &str = "#readiness-requests";
/// Its value describes a service that the nodes are to check before it is committed.
pub const SURVEY: &str = "#readiness-survey";

/// The checks run in two processes, so that a slow fence device delays no other result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part {
    /// The resources, and the next boot.
    Host,
    /// The fence devices.
    Fencing,
}

impl Part {
    /// Both parts.
    pub const ALL: [Part; 2] = [Part::Host, Part::Fencing];

    /// The attribute that has the part's report.
    pub fn attribute(self) -> &'static str {
        match self {
            Part::Host => "#readiness-host",
            Part::Fencing => "#readiness-fencing",
        }
    }
}

/// Counters that a command raises to get new results. A report repeats the one that it answers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Requests {
    /// For [`Part::Host`].
    pub host: u64,
    /// For [`Part::Fencing`].
    pub fencing: u64,
    /// Raised together with `fencing`, to include the devices that have just failed.
    pub logins: u64,
}

impl Requests {
    /// `None` if the text is invalid.
    pub fn parse(text: &str) -> Option<Requests> {
        let mut numbers = text.split(',').map(|it| it.parse().ok());
        let mut next = || numbers.next().flatten();
        Some(Requests { host: next()?, fencing: next()?, logins: next()? })
    }

    /// The highest counters of all nodes.
    ///
    /// # Errors
    /// The attribute manager disconnected or did not answer.
    pub fn read(attrd: &mut Attrd) -> Result<Requests, ClientError> {
        let values = attrd.query(REQUESTS, None)?.into_iter().flatten();
        let all = values.filter_map(|(_, value)| Requests::parse(&value?));
        Ok(all.fold(Requests::default(), Requests::merge))
    }

    /// The higher value of each counter.
    #[must_use]
    pub fn merge(self, other: Requests) -> Requests {
        Requests {
            host: self.host.max(other.host),
            fencing: self.fencing.max(other.fencing),
            logins: self.logins.max(other.logins),
        }
    }

    /// The highest of the counters.
    pub fn highest(self) -> u64 {
        self.host.max(self.fencing).max(self.logins)
    }

    /// The counter that starts a round of this part.
    pub fn of(self, part: Part) -> u64 {
        match part {
            Part::Host => self.host,
            Part::Fencing => self.fencing,
        }
    }
}

impl fmt::Display for Requests {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{},{},{}", self.host, self.fencing, self.logins)
    }
}
