//! The integration tests. They are one executable, because each one takes time to link.
#![allow(clippy::unwrap_used, reason = "a test that cannot be set up fails")]

mod agent_contract;
mod agents;
mod alerts;
mod api_schemas;
mod cli_cases;
mod completions;
mod crm;
mod crm_report;
mod distributions;
mod forecast;
mod help;
mod import;
mod insight;
mod monitoring;
mod pages;
mod rules;
mod snapshots;
mod tools;
