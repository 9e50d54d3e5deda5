//! Generates the manual pages that depend on several crates, from the commands' own option and help
//! tables.

use ais_tools::command::{Command, spelling};
use base::options::Opt;
use crm::examples;
use crm::levels::{self, Level};
use pacemaker::daemon;
use pacemaker::pacemakerd::shell as pacemakerd;
use pacemaker::remoted::options as remoted;
use tools::docs::Manual;

use crate::completions;
use crate::own::OWN;

/// The generated files to install, as pairs of a path below `/usr/share` and the content.
pub fn installed() -> Vec<(String, String)> {
    let pages = [
        ("quorate", quorate()),
        ("quorate-web", subcommand(&web::command::HELP)),
        ("quorate-token", subcommand(&web::command::token::HELP)),
        ("quorate-lock", service_command(ais_tools::LOCK)),
        ("quorate-kv", service_command(ais_tools::KV)),
        ("quorate-events", service_command(ais_tools::EVENTS)),
        ("quorate-ais", services()),
        ("crm", crm()),
        ("pacemakerd", pacemakerd_page()),
        ("pacemaker-remoted", remote()),
        ("pacemaker_remoted", ".so man8/pacemaker-remoted.8\n".to_owned()),
    ];
    let pages = pages.map(|(name, text)| (format!("man/man8/{name}.8"), text));
    [tools::installed(), pages.to_vec(), completions::installed()].concat()
}

fn quorate() -> String {
    let usage = ["quorate COMMAND [ARGUMENTS]", "quorate COMMAND --help"];
    let mut page = Manual::new(
        "quorate",
        "the executable behind all commands and daemons of a cluster",
        &usage,
    )
    .section("Description")
    .text(
        "corosync, pacemakerd, crm, crm_mon and the cluster's other commands are links to this \
         executable. It also provides the commands below.",
    );
    for (title, commands) in OWN {
        page = page.section(title);
        page = commands.iter().fold(page, |page, (name, about)| page.item(name, about));
    }
    page.finish("corosync(8), pacemakerd(8), crm(8), corosync.conf(5), pacemaker-options(7)")
}

/// The page of `quorate web` or `quorate token`.
fn subcommand(help: &web::command::Help) -> String {
    let page = Manual::new(&format!("quorate-{}", help.name), help.about, help.usage);
    let page = help.description.split("\n\n").fold(page.section("Description"), Manual::text);
    let options = help.options();
    let page =
        options.fold(page.section("Options"), |page, (option, what)| page.item(&option, what));
    page.section("Notes").text(help.notes).finish("quorate(8), crm(8)")
}

fn with_options(page: Manual, options: &[Opt]) -> Manual {
    options.iter().fold(page.section("Options"), |page, it| page.item(&spelling(it), it.help))
}

/// The page of a command that uses `quorate-ais`: `quorate lock`, `kv` or `events`.
fn service_command(command: &Command) -> String {
    let page = Manual::new(&format!("quorate-{}", command.name), command.about, command.usage);
    let page = command.description.split("\n\n").fold(page.section("Description"), Manual::text);
    let page = with_options(page, command.options).section("Exit status");
    let statuses = command.statuses().into_iter();
    let page = statuses.fold(page, |page, (status, what)| page.item(&status.to_string(), what));
    page.finish("quorate-ais(8), quorate(8)")
}

/// The page of the daemon `quorate-ais`.
fn services() -> String {
    let page = Manual::new("quorate-ais", ais_daemon::ABOUT, &["quorate-ais [OPTIONS]"])
        .section("Description")
        .text(
            "Serves `quorate lock`, `quorate kv`, `quorate events` and the libraries libSaAmf, \
             libSaCkpt, libSaClm, libSaEvt, libSaLck and libSaMsg. Enable it on every node. Its \
             state is in memory, and is lost when it stops on all nodes.",
        );
    let page = with_options(page, ais_daemon::OPTIONS).section("Limits");
    let limits = ais_daemon::limits().into_iter();
    limits
        .fold(page, |page, (what, limit)| page.item(what, &limit.to_string()))
        .section("Files")
        .item(
            "/run/quorate-ais/socket",
            "the socket for root and the groups quorate-ais and haclient",
        )
        .item(
            "/etc/default/quorate-ais, /etc/sysconfig/quorate-ais",
            "the variable OPTIONS sets the options with which systemd starts the daemon",
        )
        .item("/usr/include/openais", "the headers of the libraries")
        .finish("quorate-lock(8), quorate-kv(8), quorate-events(8), corosync(8)")
}

fn crm() -> String {
    let usage = ["crm [OPTIONS] [LEVEL] [COMMAND [ARGUMENTS]]", "crm -f FILE"];
    let page = Manual::new(
        "crm",
        "manage a cluster from the command line, a script or an interactive prompt",
        &usage,
    );
    let commands = |page: Manual, level: &Level| {
        level.commands.iter().fold(page, |page, command| {
            let example = examples::of(level.name, command.name);
            let example = example.map(|line| format!(" Example: crm {line}")).unwrap_or_default();
            let usage = format!("{} {}", command.name, command.usage);
            page.item(&usage, &format!("{}.{example}", command.help))
        })
    };
    let page = crm::OPTIONS
        .iter()
        .fold(page.section("Options"), |page, (option, what)| page.item(option, what));
    let page = commands(page.section("Commands"), &levels::ROOT);
    let below = levels::ROOT.levels.iter().filter_map(|name| levels::level(name));
    let page = below.fold(page, |page, level| {
        commands(page.section(&format!("Level {}", level.name)).text(level.help), level)
    });
    page.section("Exit status")
        .item("0", "success")
        .item("1", "at least one command failed")
        .item("2", "the command line is invalid, or the file given with -f cannot be read")
        .section("Environment")
        .item("CIB_file, CIB_shadow", "a file, or a shadow CIB, to work on instead of the cluster")
        .item("VISUAL, EDITOR", "the editor, unless `options editor` names one")
        .section("Files")
        .item("~/.config/crm/crm.conf, /etc/crm/crm.conf", "preferences set with `options`")
        .item("~/.cache/crm/history", "command history, and saved sessions of the `history` level")
        .item("~/.config/crm/crmconf/", "configurations created with `configure template`")
        .item(
            "~/.config/crm/scripts/NAME/main.yml, /usr/share/crmsh/scripts/",
            "cluster scripts, in addition to the built-in ones",
        )
        .finish("crm_mon(8), crm_resource(8), crm_report(8), quorate(8), pacemaker-options(7)")
}

fn pacemakerd_page() -> String {
    let page = Manual::new("pacemakerd", pacemakerd::ABOUT, &["pacemakerd [OPTIONS]"]);
    let page = pacemakerd::OPTIONS.iter().fold(page, |page, (title, options)| {
        let page = page.section(title);
        options.iter().fold(page, |page, (option, what)| page.item(option, what))
    });
    page.section("Files")
        .item("/etc/default/pacemaker, /etc/sysconfig/pacemaker", "settings of all daemons")
        .item("/var/log/pacemaker/pacemaker.log", "the detail log")
        .item("/var/lib/pacemaker/cib/cib.xml", "the cluster's configuration")
        .finish("corosync(8), crm_mon(8), pacemaker-options(7)")
}

fn remote() -> String {
    let usage = ["pacemaker-remoted [OPTIONS]"];
    let page = Manual::new("pacemaker-remoted", remoted::ABOUT, &usage)
        .section("Description")
        .text(
            "Runs on a host that is not a member of the cluster, and lets the cluster run \
             resources there. Controllers that have the Pacemaker Remote key connect to it; as long as \
             one is connected, the cluster's commands work on this host, too.",
        )
        .section("Options");
    let options = daemon::OPTIONS.iter().chain(&remoted::OWN);
    let page = options.fold(page, |page, (option, what)| page.item(option, what));
    let page = remoted::VARIABLES
        .iter()
        .fold(page.section("Environment"), |page, (name, what)| page.item(name, what));
    page.section("Signals")
        .item("TERM, INT", "asks the cluster to stop this host's resources, then exits")
        .section("Files")
        .item("/etc/pacemaker/authkey", "the Pacemaker Remote key, the same on all hosts")
        .item("/etc/default/pacemaker, /etc/sysconfig/pacemaker", "settings of all daemons")
        .item("/var/log/pacemaker/pacemaker.log", "the detail log")
        .finish("pacemakerd(8), crm_mon(8), pacemaker-options(7)")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pages_list_commands_and_options() {
        let pages = installed();
        let page = |name: &str| {
            let path = format!("man/man8/{name}.8");
            pages.iter().find(|(found, _)| *found == path).map(|(_, text)| text).unwrap()
        };
        assert!(page("quorate").contains("survive") && page("crm").contains("LEVEL CONFIGURE"));
        assert!(
            page("crm").contains("crm history incident") && page("crm").contains("\\-\\-force")
        );
        assert!(page("pacemakerd").contains("\\-\\-shutdown"));
        let remote = page("pacemaker-remoted");
        assert!(remote.contains("\\-\\-port") && remote.contains("PCMK_remote_port"));
    }
}
