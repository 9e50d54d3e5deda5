//! The commands of the application services: `quorate lock`, `quorate kv` and `quorate events`, and
//! the helper of the resource agent `ocf:quorate:amf`.

mod amf;
mod arguments;
mod command;
mod deadline;
mod events;
mod failure;
mod kv;
mod lock;
mod output;

use base::Applet;

/// The commands of this crate.
pub fn applets() -> Vec<Applet> {
    vec![
        Applet { name: lock::COMMAND.name, dir: "", run: lock::main },
        Applet { name: lock::supervisor::NAME, dir: "", run: lock::supervisor::main },
        Applet { name: kv::COMMAND.name, dir: "", run: kv::main },
        Applet { name: events::COMMAND.name, dir: "", run: events::main },
        Applet { name: amf::COMMAND.name, dir: "", run: amf::main },
    ]
}

/// The descriptions of the commands that only Quorate has.
pub fn commands() -> Vec<cli::Command> {
    vec![lock::COMMAND.described(), kv::COMMAND.described(), events::COMMAND.described()]
}
