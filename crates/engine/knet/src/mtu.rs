//! Converts between IP packet sizes and payload sizes.
//!
//! Source: `spec/knet.md` §5.1.

use crate::link::Carrier;
use crate::wire::PING_SIZE;
use std::net::IpAddr;

/// Bytes that encryption adds.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Envelope {
    /// A cipher adds a salt and pads the packet to whole blocks.
    pub cipher: bool,
    /// Size of the HMAC in bytes.
    pub hash: usize,
}

/// Size of a cipher block and of the salt.
const BLOCK: usize = 16;

impl Envelope {
    /// The data MTU: the most message bytes that fit into `payload` bytes of UDP or SCTP payload,
    /// after encryption and the largest knet header (`PING_SIZE`).
    pub fn max_data(self, payload: usize) -> usize {
        let inner = if self.cipher {
            let room = payload.saturating_sub(BLOCK + self.hash);
            (room - room % BLOCK).saturating_sub(1)
        } else {
            payload.saturating_sub(self.hash)
        };
        inner.saturating_sub(PING_SIZE)
    }

    /// The datagram size for `clear` bytes of plaintext.
    pub fn out_len(self, clear: usize) -> usize {
        if self.cipher {
            (clear / BLOCK + 1) * BLOCK + BLOCK + self.hash
        } else {
            clear + self.hash
        }
    }

    /// The data MTU that any path supports. It assumes IPv4's minimum packet size (576) with the
    /// largest headers: IPv6 (40) and SCTP (28).
    pub fn minimum(self) -> usize {
        self.max_data(576 - (40 + 28))
    }

    /// A link's data MTU before discovery.
    pub fn initial(self, remote: IpAddr, carrier: Carrier) -> usize {
        let smallest = if remote.is_ipv4() { 576 } else { 1280 };
        self.max_data(smallest - overhead(remote, carrier))
    }
}

/// Size of the IP and transport headers.
pub fn overhead(remote: IpAddr, carrier: Carrier) -> usize {
    let ip = if remote.is_ipv4() { 20 } else { 40 };
    ip + match carrier {
        Carrier::Udp => 8,
        // The common header and that of a data chunk.
        Carrier::Sctp => 12 + 16,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_match_captured_packets() {
        let v4: IpAddr = "10.0.0.1".parse().unwrap();
        for (cipher, hash, minimum, initial, at_1500) in [
            (false, 0, 482, 522, 1446),
            (false, 64, 418, 458, 1382),
            (true, 20, 437, 485, 1397),
            (true, 32, 421, 469, 1397),
        ] {
            let envelope = Envelope { cipher, hash };
            assert_eq!(envelope.minimum(), minimum, "{envelope:?}");
            assert_eq!(envelope.initial(v4, Carrier::Udp), initial, "{envelope:?}");
            assert_eq!(envelope.max_data(1472), at_1500, "{envelope:?}");
        }
        let v6: IpAddr = "fd00::1".parse().unwrap();
        assert_eq!(Envelope::default().initial(v6, Carrier::Udp), 1206);
        assert_eq!(Envelope::default().max_data(1500 - overhead(v6, Carrier::Udp)), 1426);
        assert_eq!(Envelope { cipher: true, hash: 32 }.out_len(26), 80);
        assert_eq!(Envelope { cipher: true, hash: 64 }.max_data(3), 0);
    }
}
