//! Cluster membership: node state and quorum ([`status`]), the join protocol ([`join`]), feature
//! set negotiation ([`feature_set`]), and remote nodes ([`remote`]).

pub(super) mod feature_set;
pub(super) mod join;
mod remote;
pub(super) mod status;
pub(super) mod timestamps;
