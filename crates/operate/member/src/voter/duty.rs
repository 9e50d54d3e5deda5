//! What the files ask of the witness's client.

use std::collections::BTreeMap;

use corosync_conf::text::Conf;
use witness::conf::Device;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Wanted<K> {
    pub device: Device,
    pub credentials: K,
    /// The configured nodes by id.
    pub nodes: BTreeMap<u32, String>,
    pub config_version: Option<u64>,
}

impl<K> Wanted<K> {
    fn witness(&self) -> (&str, u16, &K) {
        (&self.device.host, self.device.port, &self.credentials)
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Duty<K> {
    Vote(Box<Wanted<K>>),
    /// End as soon as the engine has no quorum device either.
    Finish,
    /// The device is `corosync-qdevice`'s. End when no node is missing, or the engine has no device.
    Leave,
}

impl<K> Duty<K> {
    /// For a node that has our client's credentials. `conf` is the text of `corosync.conf`, and
    /// `watchdog_s` the time that sbd needs to reset a node, or 0 without sbd.
    pub fn read(conf: &[u8], credentials: K, watchdog_s: u32) -> Result<Duty<K>, String> {
        let nodes = crate::nodes::from_conf(conf)?.into_iter().map(|it| (it.id.0, it.name));
        let conf = Conf::parse(conf).map_err(|error| error.to_string())?;
        let config_version = conf.last("totem.config_version").and_then(|it| it.parse().ok());
        let wanted =
            |device| Wanted { device, credentials, nodes: nodes.collect(), config_version };
        let device = Device::read(&conf, watchdog_s)?;
        Ok(device.map_or(Duty::Finish, |it| Duty::Vote(Box::new(wanted(it)))))
    }

    /// For any other node. A job may remove the credentials while the engine still counts on the vote.
    pub fn without_credentials(has_mixed_votes: bool) -> Duty<K> {
        if has_mixed_votes { Duty::Finish } else { Duty::Leave }
    }

    pub fn wanted(&self) -> Option<&Wanted<K>> {
        match self {
            Duty::Vote(wanted) => Some(wanted),
            Duty::Finish | Duty::Leave => None,
        }
    }
}

/// The duty that the client has received last, or why the files are invalid.
pub struct Orders<K> {
    known: Option<Result<Duty<K>, String>>,
}

impl<K> Default for Orders<K> {
    fn default() -> Orders<K> {
        Orders { known: None }
    }
}

impl<K: Clone + PartialEq> Orders<K> {
    /// Returns whether `read` is new, and the client may follow it. `is_final` is false while other
    /// nodes may lack the change of the files.
    pub fn accepts(&mut self, read: &Result<Duty<K>, String>, is_final: bool) -> bool {
        // A new witness takes a connection as proof that this node has left the old one.
        if let (Some(old), Ok(Duty::Vote(new))) = (self.wanted(), read)
            && !is_final
            && old.witness() != new.witness()
        {
            return false;
        }
        let is_new = self.known.as_ref() != Some(read);
        if is_new {
            self.known = Some(read.clone());
        }
        is_new
    }

    fn wanted(&self) -> Option<&Wanted<K>> {
        self.known.as_ref()?.as_ref().ok()?.wanted()
    }

    /// Whether the engine has the vote of the witness that the files name. `voting` is from
    /// [`Session::voting`](super::Session::voting).
    pub fn has_vote(&self, voting: Option<&Wanted<K>>) -> bool {
        voting.is_some() && voting == self.wanted()
    }

    /// Whether the files name a witness whose vote the engine does not have.
    pub fn lacks_vote(&self, voting: Option<&Wanted<K>>) -> bool {
        self.wanted().is_some() && !self.has_vote(voting)
    }
}
