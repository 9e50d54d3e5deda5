//! The request ids of each service, shared by the clients and the engine.
//!
//! Source: `spec/corosync-services.md`.

/// Requests of the cfg service: status, reload and shutdown.
pub mod cfg {
    #![allow(missing_docs, reason = "named as in the specification")]

    pub const RING_STATUS_GET: i32 = 0;
    pub const CRYPTO_SET: i32 = 1;
    pub const KILL_NODE: i32 = 2;
    pub const TRY_SHUTDOWN: i32 = 3;
    pub const REPLY_TO_SHUTDOWN: i32 = 4;
    pub const GET_NODE_ADDRS: i32 = 5;
    pub const LOCAL_GET: i32 = 6;
    pub const RELOAD_CONFIG: i32 = 7;
    pub const REOPEN_LOG_FILES: i32 = 8;
    pub const NODE_STATUS_GET: i32 = 9;
    pub const TRACK_START: i32 = 10;
    pub const TRACK_STOP: i32 = 11;
}

/// Requests of the cmap service.
pub mod cmap {
    #![allow(missing_docs, reason = "named as in the specification")]

    pub const SET: i32 = 0;
    pub const DELETE: i32 = 1;
    pub const GET: i32 = 2;
    pub const ADJUST_INT: i32 = 3;
    pub const ITER_INIT: i32 = 4;
    pub const ITER_NEXT: i32 = 5;
    pub const ITER_FINALIZE: i32 = 6;
    pub const TRACK_ADD: i32 = 7;
    pub const TRACK_DELETE: i32 = 8;
    pub const SET_CURRENT_MAP: i32 = 9;
}

/// Requests of the CPG service.
pub mod cpg {
    #![allow(missing_docs, reason = "named as in the specification")]

    pub const JOIN: i32 = 0;
    pub const LEAVE: i32 = 1;
    pub const MCAST: i32 = 2;
    pub const MEMBERSHIP: i32 = 3;
    pub const LOCAL_GET: i32 = 4;
    pub const ITERATION_INITIALIZE: i32 = 5;
    pub const ITERATION_NEXT: i32 = 6;
    pub const ITERATION_FINALIZE: i32 = 7;
    pub const FINALIZE: i32 = 8;
    pub const PARTIAL_MCAST: i32 = 12;
}

/// Requests of the quorum service.
pub mod quorum {
    #![allow(missing_docs, reason = "named as in the specification")]

    pub const GET_QUORATE: i32 = 0;
    pub const TRACK_START: i32 = 1;
    pub const TRACK_STOP: i32 = 2;
    pub const GET_TYPE: i32 = 3;
    pub const MODEL_GET_TYPE: i32 = 4;
}

/// Requests of the votequorum service.
pub mod votequorum {
    #![allow(missing_docs, reason = "named as in the specification")]

    pub const GET_INFO: i32 = 0;
    pub const SET_EXPECTED: i32 = 1;
    pub const SET_VOTES: i32 = 2;
    pub const TRACK_START: i32 = 3;
    pub const TRACK_STOP: i32 = 4;
    pub const QDEVICE_REGISTER: i32 = 5;
    pub const QDEVICE_UNREGISTER: i32 = 6;
    pub const QDEVICE_UPDATE: i32 = 7;
    pub const QDEVICE_POLL: i32 = 8;
    pub const QDEVICE_MASTER_WINS: i32 = 9;
}
