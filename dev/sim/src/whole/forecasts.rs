//! Compares the forecast, and the plans of commands, with what whole nodes then do.
//!
//! The configurations have more kinds of resources than the judge knows, so a `site` runs without it.

mod cluster_commands;
mod commands;
mod configurations;
mod cross;
mod losses;
mod run;
mod service_commands;
mod site;
