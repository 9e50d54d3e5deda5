//! Integration tests, combined into one executable to reduce build time.

mod absence;
mod beside_debian;
mod bundles;
mod common;
mod defaults;
mod expired;
mod groups;
mod guests;
mod hostile;
mod missing_agent;
mod present;
mod properties;
mod readme;
mod recheck;
mod releases;
mod remote_fencing;
mod simulate;
mod survive;
mod trace;
mod values;
