//! `quorate-worker`: the process on each node that finishes the jobs in the CIB, runs their
//! `systemctl` commands, and starts the checks of readiness.
//!
//! pacemakerd or pacemaker-remoted starts it, as root. `daemon` is its event loop, which sleeps until
//! `changes` reports a change of the CIB or a request for new checks. It then starts the `rounds` of
//! checks that are due, and wakes the thread of the [`jobs`].
//!
//! The worker has every permission, so what a job may do is limited by the roles of the user who has
//! written it. The CIB manager stores that limit in the job's record (`cib::acl::limit_jobs`), and each
//! decision applies it (`status::jobs::Job::confine` and `may_write`).

mod alert_program;
mod changes;
mod daemon;
pub mod jobs;
mod rounds;

use base::Applet;

/// The programs that this crate contributes to the `quorate` executable.
pub fn applets() -> Vec<Applet> {
    vec![
        Applet { name: cib::jobs::WORKER, dir: "", run: daemon::main },
        Applet { name: cib::jobs::ALERT_PROGRAM, dir: "bin", run: alert_program::main },
    ]
}
