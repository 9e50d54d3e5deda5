//! Basic shared types: ids, scores, intervals, exit codes, monotonic time, the logging facade and
//! default paths. This crate contains no policy and depends on no other crate of the workspace.

#![warn(missing_docs)]

pub mod applet;
pub mod author;
pub mod dates;
pub mod distribution;
mod exec_status;
pub mod exit;
pub mod interval;
pub mod json;
pub mod limits;
pub mod listen;
pub mod log;
pub mod node_id;
pub mod options;
pub mod os_error;
pub mod paths;
pub mod processes;
pub mod program;
pub mod score;
pub mod secrets;
pub mod spelling;
pub mod systemd;
pub mod text;
pub mod time;
pub mod value;

pub use applet::Applet;
pub use exec_status::ExecStatus;
pub use exit::{CrmExit, agent_status_text};
pub use node_id::NodeId;
pub use score::Score;
pub use time::{Now, Time};

/// The default TCP port of Pacemaker Remote.
pub const REMOTE_PORT: u16 = 3121;
