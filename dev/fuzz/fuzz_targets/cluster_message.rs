//! Fuzzes the decoder of CPG messages between Pacemaker daemons.
#![no_main]

use base::NodeId;
use libfuzzer_sys::fuzz_target;
use pacemaker::cluster::message::decode;

fuzz_target!(|data: &[u8]| {
    let _ = decode(data, NodeId(1), NodeId(2), "n2");
});
