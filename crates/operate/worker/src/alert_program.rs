//! The alert program `quorate-alert-jobs`, which finishes jobs on a node without the worker.
//!
//! That is a node whose package was updated, but whose pacemakerd is still of release 0.4.0 or
//! earlier. Its controller runs this program while the CIB has a job.

use std::time::Duration;

use base::{CrmExit, paths};
use programs::background::{self, Trigger};

use crate::jobs::{JobRunner, Responsibility};

pub(crate) fn main(args: &[String]) -> i32 {
    let program = args.first().map_or("", String::as_str);
    let is_background = args.get(1..) == Some(&[background::OPTION.to_owned()]);
    // The executor sets this variable.
    if !is_background && (args.len() > 1 || std::env::var_os("CRM_alert_version").is_none()) {
        println!("The cluster runs this program to finish planned work, such as `quorate apply`.");
        let is_help = args.get(1).is_some_and(|arg| arg == "--help");
        return if is_help { CrmExit::Ok } else { CrmExit::Usage }.code();
    }
    let result = Trigger::at(&paths::CRM_RUN.path().join("jobs")).and_then(|trigger| {
        if !is_background {
            return trigger.start(program);
        }
        trigger.serve(|| {
            trigger.clear();
            let mut runner = JobRunner::new(Responsibility::Steps, || {});
            // A controller that starts runs this program again.
            programs::wait::until_true(Duration::MAX, Duration::from_secs(5), || {
                runner.finish_by_polling().is_ok() || !paths::EVENTS_SOCKET.path().exists()
            });
        })
    });
    let Err(error) = result else { return CrmExit::Ok.code() };
    eprintln!(
        "{program}: cannot start the process that finishes planned work: {error}; check that {} \
         exists and that the user hacluster can write to it",
        paths::CRM_RUN
    );
    CrmExit::Error.code()
}
