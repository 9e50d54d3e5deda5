//! `quorate drain` and `quorate undrain`: the two halves of `quorate maintain`, for work by hand.

use admin::source::CibLocation;
use cli::{Command, flag, operand};
use status::turn::Holder;

use super::turn::{self, Work};

pub fn drain_command() -> Command {
    cli::command("drain", "wait for a node's turn, and move its services away")
        .before_help("The node keeps the turn, also over reboots, until `quorate undrain`.")
        .arg(operand("NODE", "the node (default: this one)"))
        .args(turn::waiting_options())
}

pub fn undrain_command() -> Command {
    cli::command("undrain", "bring a node back, and end its turn when its replicas are healthy")
        .args([operand("NODE", "the node (default: this one)"), turn::timeout_option()])
        .arg(flag("force", ' ', "end the standby although a command or a job works on the node"))
}

pub fn drain(location: &CibLocation, args: &[String]) -> i32 {
    super::run(drain_command(), args, |parsed| {
        let node = parsed.rest.first().map(String::as_str);
        Work::new(location, parsed, node, Holder::Hand)?.drain().map(|()| 0)
    })
}

pub fn undrain(location: &CibLocation, args: &[String]) -> i32 {
    super::run(undrain_command(), args, |parsed| {
        let node = parsed.rest.first().map(String::as_str);
        Work::new(location, parsed, node, Holder::Hand)?.undrain().map(|()| 0)
    })
}
