//! Decides which requests a client may send.

use std::os::unix::net::UnixStream;

use ais::protocol::Request;
use qb::access::{CallerRole, ClusterIds};
use rustix::net::UCred;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Rights {
    /// Root, `hacluster` and the daemon's own user.
    All,
    /// A member of `haclient`.
    Member,
    /// Any other user who can reach the socket: a member of [`GROUP`](ais_client::transport::GROUP).
    Application,
}

impl Rights {
    pub fn of(socket: &UnixStream, peer: UCred, cluster: ClusterIds) -> Rights {
        let groups = qb::ipc::peer::groups(socket);
        let role = CallerRole::of(cluster, peer.uid.as_raw(), peer.gid.as_raw(), &groups);
        if role.is_privileged() || peer.uid == rustix::process::geteuid() {
            Rights::All
        } else if role.may_connect() {
            Rights::Member
        } else {
            Rights::Application
        }
    }

    pub fn allow(self, request: &Request) -> bool {
        // An AMF component's error report can move resources and fence its node.
        let is_amf = matches!(request, Request::Component { .. } | Request::Respond(_));
        match self {
            Rights::All => true,
            Rights::Member => !request.is_privileged(),
            Rights::Application => !request.is_privileged() && !is_amf,
        }
    }
}

#[cfg(test)]
mod tests {
    use ais::protocol::components::{ComponentRequest, Recovery};

    use super::*;

    #[test]
    fn an_application_cannot_make_the_cluster_recover_a_component() {
        let request = ComponentRequest::ReportError(Recovery::NodeFailfast);
        let report = Request::Component { name: "c".into(), request };
        assert!(Rights::Member.allow(&report) && !Rights::Application.allow(&report));
        assert!(Rights::Application.allow(&Request::View));
    }
}
