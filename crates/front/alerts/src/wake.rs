//! The alert programs `quorate-alert-webhook` and `quorate-alert-mail`. They start a background
//! sender and exit at once, because the executor kills a program after its timeout and waits for it
//! at shutdown.

use base::{CrmExit, paths};
use programs::background::{self, Trigger};

use crate::config::Name;
use crate::sender;
use crate::settings::key;

pub fn run(args: &[String]) -> i32 {
    let program = args.first().map_or("", String::as_str);
    // The executor passes the alert's settings as environment variables.
    let name = std::env::var(key::NAME).ok().and_then(|name| Name::parse(&name).ok());
    let is_sender = args.get(1..) == Some(&[background::OPTION.to_owned()]);
    let Some(name) = name.filter(|_| is_sender || args.len() == 1) else {
        println!("The cluster runs this program for the alerts that `quorate alert add` creates.");
        let is_help = args.get(1).is_some_and(|arg| arg == "--help");
        return if is_help { CrmExit::Ok } else { CrmExit::Usage }.code();
    };
    let result =
        Trigger::at(&paths::CRM_RUN.path().join(format!("alert-{name}"))).and_then(|trigger| {
            if is_sender {
                return trigger.serve(|| sender::run(&name, &trigger));
            }
            trigger.start(program)
        });
    match result {
        Ok(()) => CrmExit::Ok.code(),
        Err(error) => {
            let why = format!(
                "cannot start the process that sends alert {name}: {error}; check that {} exists \
                 and that the user hacluster can write to it",
                paths::CRM_RUN
            );
            eprintln!("{program}: {why}");
            sender::record(&name, &Err(why), &[]);
            CrmExit::Error.code()
        }
    }
}
