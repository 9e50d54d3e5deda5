//! `quorate drain` and `quorate undrain`: the two halves of `quorate maintain`, for work by hand.

use admin::source::CibLocation;
use cli::{Command, flag, operand};
use status::jobs::turn::Holder;

use super::turn::{self, Work};

pub fn drain_command() -> Command {
    cli::command("drain", "wait for a node's turn, and move its services away")
        .before_help("The node keeps the turn, also over reboots, until `quorate undrain`.")
        .arg(operand("NODE", "the node (default: this one)"))
        .args(turn::waiting_options())
        .arg(super::plan_option())
}

pub fn undrain_command() -> Command {
    cli::command("undrain", "bring a node back, and end its turn when its replicas are healthy")
        .args([operand("NODE", "the node (default: this one)"), turn::timeout_option()])
        .arg(flag(
            "force",
            ' ',
            "also if a command or a job works on the node, or a service would stop",
        ))
        .arg(super::plan_option())
}

pub fn drain(location: &CibLocation, args: &[String]) -> i32 {
    super::run(drain_command(), args, |parsed| {
        let node = parsed.rest.first().map(String::as_str);
        let mut work = Work::new(location, parsed, node, Holder::Hand)?;
        if parsed.has("plan") {
            return work.show_drain().map(|()| 0);
        }
        let drained = work.drain();
        work.conclude(drained).map(|()| 0)
    })
}

pub fn undrain(location: &CibLocation, args: &[String]) -> i32 {
    super::run(undrain_command(), args, |parsed| {
        let node = parsed.rest.first().map(String::as_str);
        let mut work = Work::new(location, parsed, node, Holder::Hand)?;
        if parsed.has("plan") {
            return work.show_undrain().map(|()| 0);
        }
        let returned = work.undrain();
        work.conclude(returned).map(|()| 0)
    })
}
