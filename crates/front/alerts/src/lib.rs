//! Reports the cluster's incidents and problems (those of `crm status problems`) to webhooks and by mail.
//!
//! `quorate alert add` writes an entry into the CIB's `alerts` section ([`config`]). On a cluster
//! event, the executor runs the entry's alert program (Pacemaker's "alert agent"), which only wakes
//! a background [`sender`]. The sender reads the incidents and the problem list, and [`status::alerts`] decides what is
//! new or resolved. The resulting [`message`] goes to a [`webhook`] or by [`mail`].

mod command;
mod config;
mod formats;
mod mail;
mod message;
#[cfg(test)]
mod mocks;
mod saved;
mod sender;
mod settings;
mod undelivered;
mod wake;
mod webhook;

use base::Applet;

/// The commands this crate contributes to the `quorate` executable.
pub fn applets() -> Vec<Applet> {
    vec![
        Applet { name: "alert", dir: "", run: command::run },
        Applet { name: config::WEBHOOK_PROGRAM, dir: "bin", run: wake::run },
        Applet { name: config::MAIL_PROGRAM, dir: "bin", run: wake::run },
    ]
}

pub fn commands() -> Vec<cli::Command> {
    vec![command::command()]
}
