//! Runs other commands of this executable within this process.

use admin::source::CibLocation;

/// Runs one of Pacemaker's tools on the given CIB and returns its exit status.
pub(crate) fn run_tool(location: &CibLocation, words: &[&str]) -> i32 {
    let Some(command) = words.first().and_then(|name| tools::cib_command(name)) else {
        return run_applet(words);
    };
    let words: Vec<String> = words.iter().map(|word| (*word).to_owned()).collect();
    command(location, &words)
}

/// Like [`run_tool`], for commands that do not take a CIB.
pub(crate) fn run_applet(words: &[&str]) -> i32 {
    let name = words.first().copied().unwrap_or("");
    let applets = [tools::applets(), corosync_tools::applets(), setup::applets()].concat();
    let Some(applet) = applets.iter().find(|applet| applet.name == name) else {
        crate::console::error(&format!("cannot run `{name}`; please report this bug"));
        return 1;
    };
    let words: Vec<String> = words.iter().map(|word| (*word).to_owned()).collect();
    (applet.run)(&words)
}
