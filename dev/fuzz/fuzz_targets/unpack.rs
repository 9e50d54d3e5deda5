//! Fuzzes knet's decompression with every compression model, and checks that every message survives
//! a round trip.
#![no_main]

use knet::compress::decompress;
use knet::{Compression, Model};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|data: &[u8]| {
    let Some((first, data)) = data.split_first() else { return };
    if let Some(message) = decompress(first & 15, data) {
        assert!(message.len() <= 65_536 + 1024);
    }
    let model = Model::from_wire(first & 7).unwrap_or_default();
    let how = Compression { model, threshold: 1, level: i32::from(first >> 4) };
    // Repeat the input, so that it can be compressed.
    let message = [data, data].concat();
    if let Some(packed) = how.compress(&message) {
        assert!(decompress(first & 7, &packed).is_some_and(|again| again == message));
    }
});
