//! Short digests of the settings that must match for a node to join its ring. The engine publishes
//! those that it runs with, so that they can be compared with its files.

use md5::{Digest, Md5};

use crate::totem::TotemConfig;

/// The keys in the engine's statistics begin with it.
pub const PREFIX: &str = "stats.quorate.fingerprint.";

pub struct Fingerprint {
    pub name: &'static str,
    /// For a message: "the key".
    pub subject: &'static str,
    /// 32 bits reveal nothing usable about a key of at least 1024.
    pub value: u32,
}

pub fn of(config: &TotemConfig) -> [Fingerprint; 5] {
    let one = |name, subject, bytes: &[u8]| {
        let value = Md5::digest(bytes).iter().take(4).fold(0, |sum, it| sum << 8 | u32::from(*it));
        Fingerprint { name, subject, value }
    };
    let crypto = config.knet.as_ref().and_then(|it| it.crypto.as_ref());
    let algorithms = crypto.map(|it| (it.cipher.as_str(), it.hash.as_str()));
    let mut nodes =
        Vec::from_iter(config.nodes.iter().map(|it| (it.id.0, config.addresses_of(it.id))));
    nodes.sort();
    let ports = match &config.knet {
        Some(knet) => {
            format!("{:?}", Vec::from_iter(knet.links.iter().map(|it| (it.port, it.carrier))))
        }
        None => format!("{:?} {} {:?}", config.transport, config.port, config.mcast),
    };
    [
        one("cipher", "the cipher or hash", format!("{algorithms:?}").as_bytes()),
        one("key", "the key", crypto.map_or(&[], |it| &it.key)),
        one("node", "the node id", &config.node_id.0.to_be_bytes()),
        one("nodes", "a node's address or id", format!("{nodes:?}").as_bytes()),
        one("ports", "the transport or a port", ports.as_bytes()),
    ]
}
