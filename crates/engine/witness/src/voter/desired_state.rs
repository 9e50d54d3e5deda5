//! What `corosync.conf` and the credentials require of the witness's client.

use std::collections::BTreeMap;

use crate::conf::Device;
use corosync_conf::text::Conf;

/// All that the client needs to get the vote of one witness.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct VoteSettings<K> {
    pub device: Device,
    pub credentials: K,
    /// The configured nodes by id.
    pub nodes: BTreeMap<u32, String>,
    pub config_version: Option<u64>,
}

impl<K> VoteSettings<K> {
    fn witness(&self) -> (&str, u16, &K) {
        (&self.device.host, self.device.port, &self.credentials)
    }
}

/// Whether the client votes or ends, according to this node's files.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum DesiredState<K> {
    /// Pass the vote of this witness to the engine.
    Vote(Box<VoteSettings<K>>),
    /// The files have no witness. End as soon as the engine has no quorum device either.
    Finish,
    /// The device is `corosync-qdevice`'s. End when no node is missing, or the engine has no device.
    Leave,
}

impl<K> DesiredState<K> {
    /// For a node that has our client's credentials. `conf` is the text of `corosync.conf`, and
    /// `watchdog_s` the time that sbd needs to reset a node, or 0 without sbd.
    pub fn read(conf: &[u8], credentials: K, watchdog_s: u32) -> Result<DesiredState<K>, String> {
        let nodes = corosync_conf::file::nodes(conf)?.into_iter().map(|(id, name)| (id.0, name));
        let conf = Conf::parse(conf).map_err(|error| error.to_string())?;
        let config_version = conf.last("totem.config_version").and_then(|it| it.parse().ok());
        let wanted =
            |device| VoteSettings { device, credentials, nodes: nodes.collect(), config_version };
        let device = Device::read(&conf, watchdog_s)?;
        Ok(device.map_or(DesiredState::Finish, |it| DesiredState::Vote(Box::new(wanted(it)))))
    }

    /// For any other node. A job may remove the credentials while the engine still counts on the vote.
    pub fn without_credentials(has_mixed_votes: bool) -> DesiredState<K> {
        if has_mixed_votes { DesiredState::Finish } else { DesiredState::Leave }
    }

    pub fn wanted(&self) -> Option<&VoteSettings<K>> {
        match self {
            DesiredState::Vote(wanted) => Some(wanted),
            DesiredState::Finish | DesiredState::Leave => None,
        }
    }
}

/// The last state that the client was allowed to follow, or why the files were invalid.
pub struct AcceptedState<K> {
    known: Option<Result<DesiredState<K>, String>>,
}

impl<K> Default for AcceptedState<K> {
    fn default() -> AcceptedState<K> {
        AcceptedState { known: None }
    }
}

impl<K: Clone + PartialEq> AcceptedState<K> {
    /// Returns whether `read` is new, and the client may follow it. `is_final` is false while other
    /// nodes may lack the change of the files.
    pub fn accepts(&mut self, read: &Result<DesiredState<K>, String>, is_final: bool) -> bool {
        // A new witness takes a connection as proof that this node has left the old one.
        if let (Some(old), Ok(DesiredState::Vote(new))) = (self.wanted(), read)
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

    fn wanted(&self) -> Option<&VoteSettings<K>> {
        self.known.as_ref()?.as_ref().ok()?.wanted()
    }

    /// Whether the engine has the vote of the witness that the files name. `voting` is from
    /// [`Session::voting`](super::Session::voting).
    pub fn has_vote(&self, voting: Option<&VoteSettings<K>>) -> bool {
        voting.is_some() && voting == self.wanted()
    }

    /// Whether the files name a witness whose vote the engine does not have.
    pub fn lacks_vote(&self, voting: Option<&VoteSettings<K>>) -> bool {
        self.wanted().is_some() && !self.has_vote(voting)
    }
}
