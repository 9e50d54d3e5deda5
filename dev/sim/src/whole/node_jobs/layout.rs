//! The votes and timeouts of a `corosync.conf`.

use corosync_conf::timeouts::Timeouts;

use crate::files::conf_of;
use crate::whole::mix::Votes;

pub(super) struct Layout {
    pub conf: Vec<u8>,
    pub nodes: usize,
    pub votes: Votes,
    pub timeouts: Timeouts,
}

impl Layout {
    pub fn of(text: &[u8]) -> Layout {
        let conf = conf_of(text);
        let votes = match conf.last("quorum.device.net.algorithm").as_deref() {
            Some("lms") => Votes::Lms,
            Some(_) => Votes::Ffsplit,
            None if conf.last("quorum.two_node").is_some_and(|it| it == "1") => Votes::TwoNode,
            None => Votes::Majority,
        };
        let (nodes, timeouts) = (conf.nodes().len(), Timeouts::of_conf(&conf));
        Layout { conf: text.to_vec(), nodes, votes, timeouts }
    }
}
