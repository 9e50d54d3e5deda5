//! Simulates whole nodes: links, ring, the engine's services, the witness and its client,
//! `pacemakerd` with its daemons, and `quorate-ais`. These are the shipped cores. Only the outside is
//! a model.
//!
//! A seed draws a `mix` of layout and features, and `faults` that overlap. The `cluster` runs them,
//! and the `judge` compares what the cores do with the `facts`. A `driver` adds jobs or slow
//! agents. A host is identified by its index, usually called `at`; host 0 is named `n1`.

mod alerts;
mod availability;
mod behaviours;
mod changes;
mod cib_jobs;
mod cleanup;
mod cluster;
mod commands;
mod coverage;
mod delays;
mod driver;
mod entitlement;
mod extra;
mod facts;
mod faults;
mod fencing;
mod findings;
#[cfg(test)]
mod forecasts;
mod goals;
mod groups;
mod host_events;
mod judge;
mod locks;
mod machine;
mod mix;
mod node_jobs;
mod nodes;
mod obstacles;
mod pacemakerd;
mod past;
mod receipts;
mod records;
mod report;
mod run;
mod sbd;
mod setting;
mod slow_agents;
mod status_rules;
mod tcp;
mod voter;
mod watch;
mod witness;

pub use coverage::Coverage;
pub use extra::Extra;
pub use run::{WholeConfig, run_whole};
