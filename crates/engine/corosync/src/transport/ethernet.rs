//! Routes Ethernet frames of the nozzle device. Each MAC address ends in a node id, so no address
//! learning is needed.
//!
//! Source: `spec/knet.md` §9; frames of Debian's engine, captured.

use knet::To;

/// A frame's recipients; `None` if it is too short or its destination address is all zeros.
pub fn destination(frame: &[u8]) -> Option<To> {
    let [first, rest @ .., high, low] = frame.first_chunk::<6>()?;
    // An Ethernet header has 14 bytes: destination, source and type.
    if frame.len() < 14 || (*first == 0 && *rest == [0; 3] && *high == 0 && *low == 0) {
        return None;
    }
    let is_group = first & 1 == 1;
    Some(if is_group { To::All } else { To::Host(u16::from_be_bytes([*high, *low])) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_name_their_nodes() {
        let cases: [([u8; 6], Option<To>); 8] = [
            ([0x54, 0x54, 1, 0, 0, 2], Some(To::Host(2))),
            ([0x02, 0x11, 0x22, 0x33, 0x12, 0x34], Some(To::Host(0x1234))),
            ([0, 0, 0, 0, 0, 2], Some(To::Host(2))),
            ([0x54, 0x54, 1, 0, 0, 0], Some(To::Host(0))),
            ([0; 6], None),
            ([0xff; 6], Some(To::All)),
            ([1, 0, 0x5e, 0, 0, 7], Some(To::All)),
            ([3, 0, 0, 0, 0, 2], Some(To::All)),
        ];
        for (address, to) in cases {
            let mut frame = address.to_vec();
            frame.resize(14, 0);
            assert_eq!(destination(&frame), to, "{address:02x?}");
            assert_eq!(destination(&frame[..13]), None);
        }
        assert_eq!(destination(&[]), None);
    }
}
