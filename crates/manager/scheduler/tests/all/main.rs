//! Integration tests, combined into one executable to reduce build time.

mod bundles;
mod clock_steps;
mod colocations;
mod common;
mod corrupted;
mod defaults;
mod expired;
mod groups;
mod guests;
mod linear;
mod migrations;
mod missing_agent;
mod pacemaker_parity;
mod pending;
mod probe_fast_path;
mod properties;
mod readme;
mod recheck;
mod releases;
mod remote_fencing;
mod second_copy;
mod settle;
mod simulate;
mod status_text;
mod trace;
mod values;
