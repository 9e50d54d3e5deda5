//! Who belongs to the cluster: nodes that appear and leave ([`status`]), how they join ([`join`]), which
//! feature set they agree on ([`feature_set`]), and remote nodes, which do none of that ([`remote`]).

pub(super) mod feature_set;
pub(super) mod join;
mod remote;
pub(super) mod status;
pub(super) mod timestamps;
