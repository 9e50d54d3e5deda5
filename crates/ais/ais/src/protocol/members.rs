//! Replies and notices of the membership service.

use base::NodeId;

use crate::ids::Stamp;

wire! {
    /// What a node reports about itself.
    #[derive(Default)]
    pub struct Identity {
        pub name: String,
        /// The address of its first link, as text.
        pub address: String,
        pub booted: Stamp,
    }
}

wire! {
    pub struct Member {
        pub node: NodeId,
        pub identity: Identity,
        /// The number of the view in which it joined.
        pub since: u64,
    }
}

wire! {
    /// The nodes of this partition on which the daemon runs.
    #[derive(Default)]
    pub struct View {
        /// Rises with each membership.
        pub number: u64,
        pub is_quorate: bool,
        pub members: Vec<Member>,
    }
}

wire! {
    /// The numbers are those of `SaClmClusterChangesT`.
    #[derive(Copy)]
    pub enum Change {
        None = 1,
        Joined = 2,
        Left = 3,
        Reconfigured = 4,
    }
}

wire! {
    pub struct MemberChange {
        pub member: Member,
        pub change: Change,
    }
}
