//! Programs that scenarios and benchmarks run on the lab's hosts: load generators, and stand-ins
//! for systemd and ssh.

pub(crate) mod bare_ring;
pub(crate) mod cpg_load;
pub(crate) mod ipc_storm;
pub(crate) mod ssh;
pub(crate) mod systemd;
pub(crate) mod talk;
