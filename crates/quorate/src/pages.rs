//! Generates the manual pages that depend on several crates, from the commands' own option and help
//! tables.

use cli::{Arg, Command};
use crm::examples;
use crm::levels::{self, Level};
use pacemaker::daemon;
use pacemaker::pacemakerd::shell as pacemakerd;
use pacemaker::remoted::options as remoted;
use tools::docs::Manual;

use crate::{completions, own};

/// The README and the pages in `docs`, as pairs of a path in the repository and the content.
pub const MANUAL: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/manual.rs"));

/// The generated files to install, as pairs of a path below `/usr/share` and the content.
pub fn installed() -> Vec<(String, String)> {
    let pages = [
        ("quorate", quorate()),
        ("quorate-ais", services()),
        ("crm", crm()),
        ("pacemakerd", pacemakerd_page()),
        ("pacemaker-remoted", remote()),
        ("pacemaker_remoted", ".so man8/pacemaker-remoted.8\n".to_owned()),
    ];
    let pages = pages.map(|(name, text)| (format!("man/man8/{name}.8"), text));
    let own = own::all().map(|it| (format!("man/man8/quorate-{}.8", it.get_name()), own_page(&it)));
    [tools::installed(), pages.to_vec(), own.collect(), completions::installed()].concat()
}

fn quorate() -> String {
    let usage = ["quorate COMMAND [ARGUMENTS]", "quorate COMMAND --help", "quorate --help-all"];
    let mut page = Manual::new(
        "quorate",
        "the executable behind all commands and daemons of a cluster",
        &usage,
    )
    .section("Description")
    .text(
        "corosync, pacemakerd, crm, crm_mon and the cluster's other commands are links to this \
         executable. It also provides the commands below; each has a page quorate-COMMAND(8). \
         crm and pcs work too, with the differences in docs/compatibility.md.",
    );
    for (title, commands) in own::groups() {
        page = page.section(title);
        page = commands.iter().fold(page, |page, it| page.item(it.get_name(), &own::about(it)));
    }
    page.section("Files")
        .item(
            "/usr/share/doc/quorate",
            "the manual: docs/contents.md lists its pages. Messages name them as docs/PAGE.md",
        )
        .finish("corosync(8), pacemakerd(8), crm(8), corosync.conf(5), pacemaker-options(7)")
}

/// The page of one of our commands, with a section for each subcommand.
fn own_page(top: &Command) -> String {
    let usage = |it: &Command| {
        it.clone().render_usage().to_string().replace("Usage: ", "").replace("\n       ", "\n")
    };
    let usages: Vec<String> = own::tree(top).into_iter().map(usage).collect();
    let usages: Vec<&str> = usages.iter().map(String::as_str).collect();
    let mut page = Manual::new(&format!("quorate-{}", top.get_name()), &own::about(top), &usages);
    let paragraphs = |page: Manual, text: String| text.split("\n\n").fold(page, Manual::text);
    let spelling = |it: &Arg| {
        it.get_short().map(|short| format!("-{short}, ")).unwrap_or_default() + &it.to_string()
    };
    for (index, command) in own::tree(top).into_iter().enumerate() {
        let title =
            if index == 0 { "Description" } else { command.get_bin_name().unwrap_or_default() };
        page = page.section(title).text(&(own::about(command) + "."));
        page =
            command.get_before_help().map(ToString::to_string).into_iter().fold(page, paragraphs);
        for argument in
            command.get_arguments().filter(|it| !it.is_hide_set() && it.get_id() != "help")
        {
            page = page.item(
                &spelling(argument),
                &argument.get_help().map(ToString::to_string).unwrap_or_default(),
            );
        }
    }
    let notes = top.get_after_help().map(ToString::to_string).into_iter();
    notes
        .fold(page, |page, notes| paragraphs(page.section("Notes"), notes))
        .finish("quorate(8), crm(8)")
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
    let options = ais_daemon::OPTIONS.iter();
    let page = options
        .fold(page.section("Options"), |page, it| page.item(&format!("--{}", it.long), it.help))
        .section("Limits");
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

    /// `QUORATE_RECORD=1` writes the file.
    #[test]
    fn the_list_of_commands_has_every_help_text() {
        let mut text = "# Commands\n\n`quorate` is for what only Quorate does; `crm` and `pcs` work too, with some \
            [differences](compatibility.md). This page has the output of `--help` for each of its commands; `man quorate-COMMAND` has the same.\n".to_owned();
        let pages = installed();
        for (title, commands) in
            own::groups().into_iter().filter(|(title, _)| *title != "Development")
        {
            text += &format!("\n## {title}\n");
            for top in commands {
                let help = |it: &Command| it.clone().render_help().to_string();
                let helps =
                    own::tree(&top).into_iter().map(|it| format!("\n```text\n{}```\n", help(it)));
                text += &format!("\n### {}\n{}", top.get_name(), helps.collect::<String>());
            }
        }
        for top in own::all() {
            let path = format!("man/man8/quorate-{}.8", top.get_name());
            let (_, page) = pages.iter().find(|(found, _)| *found == path).unwrap();
            let offered = completions::candidates(&[top.get_name().to_owned()]);
            let arguments = own::tree(&top).into_iter().flat_map(Command::get_arguments);
            for long in arguments.filter(|it| !it.is_hide_set()).filter_map(Arg::get_long) {
                assert!(offered.contains(&format!("--{long}\n")), "{path}: {long}");
                assert!(
                    long == "help" || page.contains(&long.replace('-', "\\-")),
                    "{path}: {long}"
                );
            }
        }
        let text: String = text.lines().map(|line| line.trim_end().to_owned() + "\n").collect();
        let file = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/commands.md");
        if std::env::var_os("QUORATE_RECORD").is_some() {
            std::fs::write(file, &text).unwrap();
        }
        assert!(std::fs::read_to_string(file).unwrap() == text, "docs/commands.md is outdated");
    }
}
