//! Decides which program is the client of the quorum device on this node.
//!
//! pcs and Quorate each leave the other's credentials behind, so a node may have both kinds.
//!
//! Source: `spec/witness.md` §9.

use base::paths::{QDEVICE_CERTIFICATES, WITNESS_CREDENTIALS};

use crate::text::Conf;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DeviceClient {
    /// `quorate-member`.
    Ours,
    /// The distribution's `corosync-qdevice`.
    Qdevice,
}

impl DeviceClient {
    /// `None` if `conf`, the text of `corosync.conf`, has no quorum device.
    pub fn of(conf: &[u8]) -> Option<DeviceClient> {
        let has_ours = WITNESS_CREDENTIALS.path().metadata().is_ok_and(|it| it.len() > 0);
        let has = |name: &&str| QDEVICE_CERTIFICATES.path().join(name).exists();
        select(&Conf::parse(conf).ok()?, has_ours, ["cert9.db", "cert8.db"].iter().any(has))
    }

    /// The client for the installed `corosync.conf`.
    pub fn current() -> Option<DeviceClient> {
        DeviceClient::of(&crate::file::read().ok()?)
    }
}

fn select(conf: &Conf, has_ours: bool, has_theirs: bool) -> Option<DeviceClient> {
    let value = |key: &str| conf.last(&format!("quorum.device.{key}"));
    value("model")?;
    // `add-witness` has always written these three keys. pcs and crmsh write no timeouts by default.
    let is_our_section = matches!(value("net.tls").as_deref(), Some("required" | "off"))
        && value("timeout").is_some()
        && value("sync_timeout").is_some();
    let is_ours = has_ours && (is_our_section || !has_theirs);
    Some(if is_ours { DeviceClient::Ours } else { DeviceClient::Qdevice })
}

#[cfg(test)]
mod tests {
    use super::DeviceClient::{Ours, Qdevice};
    use super::*;

    #[test]
    fn the_section_decides_between_two_kinds_of_credentials() {
        let ours = "model: net\ntimeout: 3000\nsync_timeout: 6000\nnet {\ntls: required\n}\n";
        let pcs = "model: net\nnet {\nhost: w\n}\n";
        let pcs_with_tls = "model: net\nnet {\ntls: required\n}\n";
        for (section, has_ours, has_theirs, expected) in [
            ("", true, true, None),
            (ours, true, true, Some(Ours)),
            (ours, false, false, Some(Qdevice)),
            (pcs, true, true, Some(Qdevice)),
            (pcs_with_tls, true, true, Some(Qdevice)),
            // The administrator has edited our section.
            (pcs, true, false, Some(Ours)),
        ] {
            let text = format!("quorum {{\ndevice {{\n{section}}}\n}}\n");
            let conf = Conf::parse(text.as_bytes()).unwrap();
            assert_eq!(select(&conf, has_ours, has_theirs), expected, "{section} {has_ours}");
        }
    }
}
