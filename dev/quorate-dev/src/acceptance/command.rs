//! The command line of `quorate acceptance`.

use lab::control::{PLAIN_HOSTS, asks_for_help, report_error, run_lab, without_plain};
use lab::sandbox;

/// The scenarios and options, for the shell's completion.
pub(crate) fn candidates() -> Vec<String> {
    let scenarios = super::scenarios().map(|(name, _)| name);
    scenarios.chain(["--plain", "--jobs", "--except"]).map(str::to_owned).collect()
}

/// `quorate acceptance [--jobs N] [--except] [SCENARIO…]`.
pub(crate) fn main(args: &[String]) -> i32 {
    if asks_for_help(args) {
        println!("Usage: quorate acceptance [--plain] [--jobs N] [--except] [SCENARIO...]\n");
        println!(
            "Runs scenarios on three hosts of this machine: all of them, or those named, up to N at a\n\
             time (default 1; always 1 on plain hosts). --except runs those that are not named."
        );
        println!(
            "Plain hosts skip the scenarios marked *, which need namespaces, and parts of those \
             marked +.\n"
        );
        for (name, about) in super::scenarios() {
            let mark = match super::needs(name) {
                Some(_) => '*',
                None if super::is_partial(name) => '+',
                None => ' ',
            };
            println!(" {mark}{name:<14} {about}");
        }
        print!("{PLAIN_HOSTS}");
        return 0;
    }
    let (is_plain, words) = without_plain(&args[1..]);
    let mut names: Vec<String> =
        words.iter().map(|word| super::current_name(word).to_owned()).collect();
    let mut jobs = 1;
    if let Some(at) = names.iter().position(|word| word == "--jobs") {
        let number = names.get(at + 1).and_then(|word| word.parse().ok());
        let Some(number) = number.filter(|number| (1..=64).contains(number)) else {
            eprintln!("quorate acceptance: --jobs needs a number from 1 to 64");
            return base::CrmExit::Usage.code();
        };
        jobs = number;
        names.drain(at..at + 2);
    }
    if let Some(at) = names.iter().position(|word| word == "--except") {
        names.remove(at);
        let all = || super::scenarios().map(|(name, _)| name.to_owned());
        // Unknown names stay, so that the run reports them.
        let unknown = names.iter().filter(|name| all().all(|known| known != **name)).cloned();
        names = unknown.chain(all().filter(|name| !names.contains(name))).collect();
    }
    // Plain hosts share the machine's addresses, so their scenarios run one at a time.
    if jobs == 1 || is_plain || !matches!(sandbox::unavailable_reason(), Ok(None)) {
        return run_lab("acceptance", &names, false, is_plain);
    }
    if names.is_empty() {
        names.extend(super::scenarios().map(|(name, _)| name.to_owned()));
    }
    match super::jobs::run(names, jobs) {
        Ok(passed) => i32::from(!passed),
        Err(error) => report_error("acceptance", &error),
    }
}
