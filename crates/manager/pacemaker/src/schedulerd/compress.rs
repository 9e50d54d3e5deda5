//! Compresses each scheduler input with the work done for the previous one.
//!
//! bzip2 takes ten times as long as planning, but most of an input is unchanged. The blocks of a
//! bzip2 stream are independent. So the text is cut at places that depend only on its content, and
//! only new pieces are compressed. The result is one ordinary stream: Pacemaker reads no second one.

use std::collections::HashMap;
use std::io::{self, Read};

use bzip2::Compression;
use bzip2::read::BzEncoder;

/// The start of a stream whose blocks hold up to 100 kB.
const HEADER: &[u8] = b"BZh1";
/// The 48 bits after the last block. The stream's checksum and up to 7 zero bits follow.
const END: u128 = 0x1772_4538_5090;
/// A piece fits into one block even if bzip2's first step makes it a quarter longer.
const PIECE_MAX: usize = 79_000;
/// On average, a piece ends after this many resources.
const RESOURCES: u32 = 24;

#[derive(Debug)]
struct Block {
    /// Padded to whole bytes.
    bits: Vec<u8>,
    length: usize,
    checksum: u32,
}

impl Block {
    fn of(piece: &str) -> io::Result<Block> {
        let mut stream = Vec::new();
        BzEncoder::new(piece.as_bytes(), Compression::fast()).read_to_end(&mut stream)?;
        let found = || {
            // It follows the block's 6 bytes of magic. With one block, it is the stream's, too.
            let checksum = u32::from_be_bytes(*stream.get(HEADER.len() + 6..)?.first_chunk()?);
            let tail = u128::from_be_bytes(*stream.last_chunk()?);
            let is_end = |padding: &usize| {
                (tail >> padding) << 48 == (END << 32 | u128::from(checksum)) << 48
            };
            let length = (stream.len() - HEADER.len()) * 8 - 80 - (0..8).find(is_end)?;
            Some(Block { bits: stream[HEADER.len()..].to_vec(), length, checksum })
        };
        found().ok_or_else(|| io::Error::other("bzip2 did not make one block of a short text"))
    }
}

#[derive(Default)]
struct BitWriter {
    bytes: Vec<u8>,
    /// How many bits of the last byte are unused.
    free: usize,
}

impl BitWriter {
    /// Appends the first `length` bits.
    fn write(&mut self, bits: &[u8], length: usize) {
        for (at, byte) in bits.iter().enumerate().take(length.div_ceil(8)) {
            let used = (length - at * 8).min(8);
            let byte = byte >> (8 - used) << (8 - used);
            let [fills, rest] = (u16::from(byte) << self.free).to_be_bytes();
            if let Some(last) = self.bytes.last_mut() {
                *last |= fills;
            }
            if used > self.free {
                self.bytes.push(rest);
                self.free += 8;
            }
            self.free -= used;
        }
    }
}

/// The next piece of a document with one tag in each line.
fn first_piece(text: &str) -> &str {
    let mut end = 0;
    for line in text.split_inclusive('\n') {
        let tag = line.trim_start();
        let id = ["<lrm_resource ", "<primitive "].iter().find_map(|start| tag.strip_prefix(start));
        let hash = |id: &str| {
            id.bytes().fold(0_u32, |sum, byte| {
                (sum.rotate_left(5) ^ u32::from(byte)).wrapping_mul(0x9e37_79b1)
            })
        };
        let is_cut = id.is_some_and(|id| hash(id) < u32::MAX / RESOURCES)
            || ["<configuration", "<node_state ", "<lrm "]
                .iter()
                .any(|start| tag.starts_with(start));
        if end > 0 && (is_cut || end + line.len() > PIECE_MAX) {
            break;
        }
        end += line.len();
    }
    &text[..text.floor_char_boundary(end.min(PIECE_MAX))]
}

/// The blocks of the previous text, by the MD5 of their piece.
#[derive(Debug, Default)]
pub(super) struct Compressor {
    blocks: HashMap<String, Block>,
}

impl Compressor {
    pub(super) fn compress(&mut self, mut text: &str) -> io::Result<Vec<u8>> {
        let mut previous = std::mem::take(&mut self.blocks);
        let mut out = BitWriter { bytes: HEADER.to_vec(), free: 0 };
        let mut checksum = 0_u32;
        while !text.is_empty() {
            // One block is smaller than several.
            let piece = if out.bytes == HEADER && text.len() <= PIECE_MAX {
                text
            } else {
                first_piece(text)
            };
            text = &text[piece.len()..];
            let key = cib::digest::md5_hex(piece);
            let block = previous.remove(&key).map_or_else(|| Block::of(piece), Ok)?;
            out.write(&block.bits, block.length);
            checksum = checksum.rotate_left(1) ^ block.checksum;
            self.blocks.insert(key, block);
        }
        out.write(&((END << 32 | u128::from(checksum)) << 48).to_be_bytes(), 80);
        Ok(out.bytes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn round_trip(compressor: &mut Compressor, text: &str) {
        let packed = compressor.compress(text).unwrap();
        let mut unpacked = String::new();
        // This decoder stops after the first stream, and verifies all checksums.
        bzip2::read::BzDecoder::new(packed.as_slice()).read_to_string(&mut unpacked).unwrap();
        assert!(unpacked == text);
    }

    #[test]
    fn any_text_comes_back() {
        let mut compressor = Compressor::default();
        for text in [String::new(), "a".into(), "aaaab".repeat(50_000), "€".repeat(90_000)] {
            round_trip(&mut compressor, &text);
        }
    }

    #[test]
    fn a_change_is_compressed_alone() {
        let document = |changed: usize| -> String {
            let calls = |n: usize| "<lrm_rsc_op/>\n".repeat(if n == changed { 9 } else { 2 });
            (0..3000).map(|n| format!("  <lrm_resource id=\"r{n}\">\n{}", calls(n))).collect()
        };
        let mut compressor = Compressor::default();
        round_trip(&mut compressor, &document(7));
        let before: Vec<String> = compressor.blocks.keys().cloned().collect();
        round_trip(&mut compressor, &document(2000));
        assert!(before.len() > 50, "{}", before.len());
        assert_eq!(compressor.blocks.keys().filter(|key| !before.contains(key)).count(), 2);
    }
}
