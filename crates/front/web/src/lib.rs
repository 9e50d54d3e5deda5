//! `quorate web`: the web interface (called "the page"), the HTTP API and the metrics.
//!
//! [`command`] starts the [`server`], which authenticates each request with [`auth`] and passes it
//! to the routers that `routes` mounts.

pub mod api;
pub mod auth;
pub mod command;
pub mod error;
mod health;
pub mod metrics;
pub mod model;
mod page;
pub mod plans;
mod routes;
pub mod server;
pub mod services;
pub mod snapshot;
pub mod state;
mod tls;
pub mod watcher;

use base::Applet;

/// The commands of this crate.
pub fn applets() -> Vec<Applet> {
    vec![
        Applet { name: "web", dir: "", run: command::main },
        Applet { name: "token", dir: "", run: command::token::main },
    ]
}

/// The descriptions of the commands that only Quorate has.
pub fn commands() -> Vec<cli::Command> {
    vec![command::command(), command::token::command()]
}
