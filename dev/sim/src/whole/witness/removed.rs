//! A node that was removed while it was off, and has booted with its old files. It runs the shipped
//! client alone in its ring, on a perfect path to the witness.

use base::Time;
use witness::client::{self, Client, Settings};
use witness::server::{self, Id, Server};
use witness::wire::{Heuristics, Ring};

/// No connection of another node has it.
pub(super) const CONNECTION: Id = Id::MAX;

pub(super) struct RemovedNode {
    pub client: Client,
}

impl RemovedNode {
    /// It was the last node, after the `hosts` that remain.
    pub fn boot(now: Time, settings: &Settings, hosts: usize) -> RemovedNode {
        let node = hosts as u32 + 1;
        let mut client = Client::new(Settings { node, ..settings.clone() });
        client.handle_input(now, client::Input::Configuration((1..=node).collect(), None));
        // Its ring is later than any other, and its tests pass.
        let ring = Ring { node, seq: u32::MAX.into() };
        client.handle_input(now, client::Input::Membership(ring, vec![node]));
        RemovedNode { client }
    }

    pub fn disconnect(&mut self, now: Time) {
        self.client.handle_input(now, client::Input::Closed("closed".into()));
    }

    pub fn perform(&mut self, now: Time, witness: &mut Server) {
        while let Some(output) = self.client.poll_output() {
            match output {
                client::Output::Connect => {
                    witness.handle_input(now, server::Input::Connected(CONNECTION));
                    self.client.handle_input(now, client::Input::Connected);
                }
                client::Output::Send(it) => {
                    witness.handle_input(now, server::Input::Message(CONNECTION, Ok(it)))
                }
                client::Output::Close => {
                    witness.handle_input(now, server::Input::Closed(CONNECTION))
                }
                client::Output::Test(ring, _) => {
                    self.client.handle_input(now, client::Input::Tested(ring, Heuristics::Pass))
                }
                client::Output::Poll(_, vote) => assert!(!vote, "a removed node has the vote"),
                _ => {}
            }
        }
    }
}
