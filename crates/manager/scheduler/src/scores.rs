//! The scores and capacities that `crm_simulate -s` and `-U` show, in the order in which placement
//! computes them.
//! Source: `spec/scheduler.md` §4, `spec/cli-pacemaker.md` §9.

use std::fmt;

use ecow::EcoString;

use crate::score;

/// One line of output. `function` is the name of the Pacemaker function with which it starts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ScoreLine {
    /// A resource's score on a node.
    Allocation { function: &'static str, rsc: EcoString, node: EcoString, score: i32 },
    /// An instance's promotion score and assigned node.
    Promotion { rsc: EcoString, node: Option<EcoString>, score: i32 },
    /// The capacity that a resource consumes on a node.
    Utilization {
        function: &'static str,
        rsc: EcoString,
        node: EcoString,
        values: Vec<(EcoString, i64)>,
    },
    /// A node's capacity before (`Original`) or after (`Remaining`) placement.
    Capacity { comment: &'static str, node: EcoString, values: Vec<(EcoString, i64)> },
    /// An informational message.
    Info(String),
}

impl fmt::Display for ScoreLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ScoreLine::Allocation { function, rsc, node, score } => {
                let score = score::text(*score);
                write!(f, "{function}: {rsc} allocation score on {node}: {score}")
            }
            ScoreLine::Promotion { rsc, node: Some(node), score } => {
                write!(f, "{rsc} promotion score on {node}: {}", score::text(*score))
            }
            ScoreLine::Promotion { rsc, node: None, score } => {
                write!(f, "{rsc} promotion score (inactive): {}", score::text(*score))
            }
            ScoreLine::Utilization { function, rsc, node, values } => {
                write!(f, "{function}: {rsc} utilization on {node}:")?;
                write_values(f, values)
            }
            ScoreLine::Capacity { comment, node, values } => {
                write!(f, "{comment}: {node} capacity:")?;
                write_values(f, values)
            }
            ScoreLine::Info(text) => f.write_str(text),
        }
    }
}

fn write_values(f: &mut fmt::Formatter<'_>, values: &[(EcoString, i64)]) -> fmt::Result {
    values.iter().try_for_each(|(name, value)| write!(f, " {name}={value}"))
}
