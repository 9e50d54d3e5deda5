//! The `quorate install` and `quorate uninstall` commands: options and output.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use base::CrmExit;
use cli::{Command, Parsed, flag, value};

use crate::contents::{Content, Entry, Product, contents, with_one_copy};
use crate::files::{self, below, with_path};
use crate::machine::Machine;
use crate::prefix::Prefix;
use crate::settings::{self, Selection};
use crate::{extras, program, stand_ins};

/// The descriptions of `install` and `uninstall`.
pub fn commands() -> [Command; 2] {
    let place = [
        value("root", ' ', "DIR", "work below DIR; if DIR has no etc/passwd, only on the files"),
        value(
            "prefix",
            ' ',
            "PREFIX",
            "the installation's folder: /usr (default), /usr/local, /opt/quorate, ...",
        ),
    ];
    let more = [
        value(
            "enable",
            ' ',
            "SERVICE",
            "start at boot: corosync pacemaker corosync-notifyd quorate-web quorate-ais",
        )
        .num_args(1..)
        .allow_hyphen_values(false),
        flag("now", ' ', "with --enable: also start them now"),
        flag(
            "no-files",
            ' ',
            "for packages: only create the missing user, group, folders, keys and settings",
        ),
        value(
            "settings",
            ' ',
            "FILE,...",
            "for packages: create only these settings if they are missing",
        ),
        flag("check", ' ', "only check that this release can take over this node"),
        flag("force", 'f', "also overwrite files of the distribution's packages"),
        // For the lab, whose trees are in memory.
        flag("one-copy", ' ', "").hide(true),
    ];
    let install = cli::command("install", "install Quorate on this host").before_help(
        "\
Installs this executable with its commands, units, agents, schemas, manual pages and completions,
and creates the user, the group and the folders that a cluster needs. Only the first installation
creates settings in /etc, and it keeps existing ones. It is safe to run again; a newer executable
updates the installation. The C libraries are installed if `make` has built them into the folder
`libraries` next to this executable, and `quorate-dev` if it is next to it.",
    );
    let uninstall = cli::command("uninstall", "remove Quorate from this host").before_help(
        "Removes the files that `quorate install` wrote. Settings in /etc, the cluster configuration, logs\n\
         and the user hacluster are kept.",
    );
    let hidden = more.clone().map(|option| option.hide(true));
    [install.args(&place).args(more), uninstall.args(place).args(hidden)]
}

/// SLES has this agent of the provider `heartbeat` under `pacemaker`, too. Our RPM packages link to it.
pub const RPM_AGENT: &str = "NodeUtilization";

const NEED_COROSYNC_CONF: [&str; 3] = ["corosync", "corosync-notifyd", "pacemaker"];

#[derive(Debug, Default, PartialEq, Eq)]
struct Args {
    root: PathBuf,
    prefix: Option<Prefix>,
    enable: Vec<String>,
    now: bool,
    no_files: bool,
    check: bool,
    force: bool,
    one_copy: bool,
    settings: Option<Vec<PathBuf>>,
}

fn read_args(parsed: &Parsed) -> Result<Args, String> {
    let args = Args {
        root: parsed.values("root").filter(|root| !root.is_empty()).last().unwrap_or("/").into(),
        prefix: parsed.values("prefix").map(Prefix::parse).collect::<Result<Vec<_>, _>>()?.pop(),
        enable: parsed.values("enable").map(str::to_owned).collect(),
        now: parsed.has("now"),
        no_files: parsed.has("no-files"),
        check: parsed.has("check"),
        force: parsed.has("force"),
        one_copy: parsed.has("one-copy"),
        settings: parsed.value("settings").map(|list| {
            list.split(',').filter(|path| !path.is_empty()).map(PathBuf::from).collect()
        }),
    };
    if args.check && args.root != Path::new("/") {
        return Err("--check examines the running host, and cannot be combined with --root".into());
    }
    if args.now && args.enable.is_empty() {
        return Err("--now requires --enable SERVICE".into());
    }
    Ok(args)
}

/// Runs `work`, and maps its error to an exit status.
fn run(parsed: &Parsed, name: &str, work: impl FnOnce(&Args) -> io::Result<()>) -> i32 {
    let args = match read_args(parsed) {
        Ok(args) => args,
        Err(problem) => {
            eprintln!("quorate {name}: {problem}; see --help");
            return CrmExit::Usage.code();
        }
    };
    match work(&args) {
        Ok(()) => CrmExit::Ok.code(),
        Err(error) => {
            eprintln!("quorate {name}: {error}");
            match error.kind() {
                io::ErrorKind::PermissionDenied => CrmExit::InsufficientPriv.code(),
                _ => CrmExit::Cantcreat.code(),
            }
        }
    }
}

/// `quorate install`.
pub fn install(argv: &[String], product: &Product) -> i32 {
    let [command, _] = commands();
    cli::run(command, argv, |parsed| run(parsed, "install", |args| do_install(args, product)))
}

/// `quorate uninstall`.
pub fn uninstall(argv: &[String], product: &Product) -> i32 {
    let [_, command] = commands();
    cli::run(command, argv, |parsed| run(parsed, "uninstall", |args| do_uninstall(args, product)))
}

fn do_install(args: &Args, product: &Product) -> io::Result<()> {
    fs::create_dir_all(&args.root).map_err(with_path(&args.root))?;
    let root = args.root.canonicalize().map_err(with_path(&args.root))?;
    let prefix = args.prefix.clone().unwrap_or_default();
    let mut entries = contents(&prefix, product);
    if args.check {
        return check(&entries, product);
    }
    if args.one_copy {
        entries = with_one_copy(&prefix, entries);
    }
    if !args.no_files {
        entries.extend(extras::entries(&root, &prefix)?);
    }
    let machine = Machine::at(&root);
    let services = services(&entries);
    if let Some(unknown) = args.enable.iter().find(|name| !services.contains(&unit_of(name))) {
        return Err(io::Error::other(format!(
            "cannot enable unknown service `{unknown}`; available: {}",
            services.join(", ")
        )));
    }
    if let Some(machine) = &machine {
        require_root(machine)?;
        if let Some(inaccessible) = machine.inaccessible_folder(&prefix.program()) {
            return Err(io::Error::other(format!(
                "invalid prefix {prefix}: the daemons run as user `hacluster`, which has no \
                 access to {}. Run `chmod o+x` on that folder, or choose another --prefix",
                inaccessible.display(),
                prefix = prefix.as_str(),
            )));
        }
    }
    // Replace nothing if the node would be unable to rejoin its cluster with this release.
    if !args.no_files && machine.as_ref().is_some_and(Machine::is_this_host) {
        (product.can_join)().map_err(refusal)?.iter().for_each(|text| println!("{text}"));
    }
    let enable: Vec<&str> = args.enable.iter().map(|name| unit_of(name)).collect();
    let selection = Selection::new(&root, &prefix, &entries, args.settings.as_deref(), &enable)?;
    if !args.no_files {
        put_files(args, (&root, &prefix), &entries, machine.as_ref())?;
    }
    let Some(machine) = machine else {
        if !args.no_files {
            selection.create(&root, &entries)?;
        }
        println!(
            "{} is not a system root (it has no /etc/passwd): users, folders and services must be \
             set up on the target host.",
            root.display()
        );
        return Ok(());
    };
    let mut created = machine.make_account()?;
    if prefix.is_default() {
        created.extend(paths(&stand_ins::create(&root)?));
    }
    // The folders come last, because they show a later run that this one was complete.
    created.extend(paths(&selection.create(&root, &entries)?));
    created.extend(machine.make_folders(&entries)?);
    print_list("made", &created);
    if let Some(reason) = selection.no_cluster_because {
        println!("corosync.conf was not created: {reason}.");
    }
    if machine.has_systemd() && !args.no_files {
        machine.systemctl(&["daemon-reload"])?;
    }
    if !args.enable.is_empty() {
        let mut words = vec!["enable"];
        // Services can be started only on the running system, not under `--root DIR`.
        let starts = args.now && machine.is_this_host();
        if starts {
            words.push("--now");
        }
        words.extend(args.enable.iter().map(String::as_str));
        machine.systemctl(&words)?;
        // systemd skips these units without an error if the file is missing.
        let is_skipped = enable.iter().any(|unit| NEED_COROSYNC_CONF.contains(unit))
            && !settings::has_corosync_conf(&root);
        let has_started = starts && !is_skipped;
        print_list(if has_started { "enabled and started" } else { "enabled" }, &args.enable);
        if is_skipped {
            println!(
                "The cluster does not start without corosync.conf. `quorate cluster create` or \
                 `quorate cluster join` creates the file."
            );
        }
    }
    Ok(())
}

fn refusal(reason: String) -> io::Error {
    io::Error::other(format!("{reason}. Nothing was replaced"))
}

/// `install --check`. Unlike `install`, a package also removes the files of the one that it replaces.
fn check(entries: &[Entry], product: &Product) -> io::Result<()> {
    let Some(machine) = Machine::at(Path::new("/")) else { return Ok(()) };
    require_root(&machine)?;
    let confirmation = (product.can_join)().map_err(refusal)?;
    let is_lost = |name: &String| {
        let path = Path::new("/usr/lib/ocf/resource.d/pacemaker").join(name);
        let is_shipped =
            entries.iter().any(|it| it.path == path) || name == RPM_AGENT && machine.uses_rpm();
        !is_shipped
            && machine.owners(&[path]).iter().any(|package| package.starts_with("pacemaker"))
    };
    if let Some(name) = (product.agents_in_use)().into_iter().find(is_lost) {
        return Err(refusal(format!(
            "the cluster uses the agent ocf:pacemaker:{name}, which Quorate's packages would remove. \
             Copy it to another provider's folder on all nodes, and change the resources first"
        )));
    }
    let unchecked = "The check found no obstacle, but cannot confirm that Quorate can join: this node has \
                     no readable CIB with a supported feature set.";
    println!("{}", confirmation.as_deref().unwrap_or(unchecked));
    Ok(())
}

fn put_files(
    args: &Args,
    (root, prefix): (&Path, &Prefix),
    entries: &[Entry],
    machine: Option<&Machine>,
) -> io::Result<()> {
    let mut replaced = Vec::new();
    if let Some(machine) = machine {
        reject_if_packaged(machine, root, prefix, "update it with the package manager")?;
        replaced = files::conflicting_files(root, prefix, entries)?;
    }
    let owners = machine.map(|machine| machine.owners(&replaced)).unwrap_or_default();
    let owners = Vec::from_iter(owners.into_iter().filter(|_| prefix.is_default())).join(", ");
    if !owners.is_empty() && !args.force {
        return Err(io::Error::other(format!(
            "the packages {owners} have files that this would overwrite, and their next update or \
             removal would break the installation. Nothing was replaced. Install Quorate's own \
             packages instead (`make deb`, `make rpm`), or run `quorate install --force`"
        )));
    }
    let running = machine.map(|m| m.running(&["corosync", "pacemaker"])).unwrap_or_default();
    let done = files::put(root, prefix, entries, &program::source()?)?;
    machine.iter().for_each(|it| it.relabel(&done.changed));
    println!(
        "Quorate {} is in {}: {} files written, {} were as they should be.",
        env!("CARGO_PKG_VERSION"),
        below(root, Path::new(prefix.as_str())).display(),
        done.changed.len(),
        done.unchanged
    );
    print_list("kept your settings", &paths(&settings::existing(root, entries)));
    print_list("kept files installed by other software or changed by you", &paths(&done.foreign));
    if !owners.is_empty() {
        println!(
            "Files of the packages {owners} were replaced. Updating or removing those packages will \
             break this installation. To avoid that, install Quorate's own packages (`make deb`, \
             `make rpm`)."
        );
    }
    if !running.is_empty() && done.changed.contains(&prefix.program()) {
        println!(
            "Still running the previous version: {}. To switch, run on one node at a time: \
             systemctl restart {}\nFirst drain the node, as docs/update.md describes.",
            running.join(" and "),
            running.join(" ")
        );
    }
    Ok(())
}

fn do_uninstall(args: &Args, product: &Product) -> io::Result<()> {
    let root = args.root.canonicalize().map_err(with_path(&args.root))?;
    if args.no_files {
        return stand_ins::remove(&root);
    }
    let prefix = match &args.prefix {
        Some(prefix) => prefix.clone(),
        None => own_prefix(&root)?,
    };
    let machine = Machine::at(&root);
    let manifest = files::read_manifest(&root, &prefix)?;
    if manifest.is_empty() {
        println!("`quorate install` has put nothing into {}.", prefix.as_str());
        return Ok(());
    }
    let mut owners = Vec::new();
    if let Some(machine) = &machine {
        require_root(machine)?;
        reject_if_packaged(machine, &root, &prefix, "remove it with the package manager")?;
        let units = contents(&prefix, product);
        let units = services(&units);
        let running = machine.running(&units);
        if !running.is_empty() {
            // Stopping the cluster affects resources, so leave that to the administrator.
            let reversed: Vec<&str> = running.iter().rev().copied().collect();
            return Err(io::Error::other(format!(
                "cannot uninstall while services are running ({}); stop them first: systemctl \
                 stop {}",
                running.join(" and "),
                reversed.join(" ")
            )));
        }
        if machine.has_systemd() || !machine.is_this_host() {
            for unit in units {
                // It may never have been enabled.
                let _ = machine.systemctl(&["disable", "--quiet", unit]);
            }
        }
        let files: Vec<PathBuf> = manifest.into_keys().collect();
        owners.extend(machine.owners(&files));
    }
    if prefix.is_default() {
        stand_ins::remove(&root)?;
    }
    let done = files::remove(&root, &prefix)?;
    println!("{} files were removed from {}.", done.changed.len(), prefix.as_str());
    print_list("kept, because they were changed", &paths(&done.foreign));
    if let Some(machine) = machine {
        if machine.has_systemd() {
            machine.systemctl(&["daemon-reload"])?;
        }
        println!(
            "kept: settings in /etc/corosync, /etc/pacemaker, /etc/default and /etc/logrotate.d, \
             the cluster's configuration and state in /var/lib/pacemaker and /var/lib/corosync, \
             logs, the user hacluster"
        );
    }
    if !owners.is_empty() {
        println!(
            "The installation had replaced files of the packages {names}. To restore them: \
             {reinstall} {names}",
            reinstall = reinstall_command(&root),
            names = owners.join(" ")
        );
    }
    Ok(())
}

/// The command that reinstalls packages on the system at `root`.
fn reinstall_command(root: &Path) -> &'static str {
    let has = |program: &str| root.join("usr/bin").join(program).exists();
    if has("apt-get") {
        "apt-get install --reinstall"
    } else if has("zypper") {
        "zypper install --force"
    } else {
        "dnf reinstall"
    }
}

/// The prefix that this executable is installed in, or the default.
fn own_prefix(root: &Path) -> io::Result<Prefix> {
    let exe = program::path()?;
    let folder = exe.parent().and_then(Path::parent).and_then(Path::to_str).unwrap_or("");
    let Ok(prefix) = Prefix::parse(folder) else { return Ok(Prefix::default()) };
    let is_installed = !files::read_manifest(root, &prefix)?.is_empty();
    Ok(if is_installed { prefix } else { Prefix::default() })
}

fn require_root(machine: &Machine) -> io::Result<()> {
    if !machine.is_this_host() || rustix::process::geteuid().is_root() {
        return Ok(());
    }
    Err(io::Error::new(
        io::ErrorKind::PermissionDenied,
        "permission denied: run this command as root, or try it on an empty folder with --root \
         DIR",
    ))
}

/// Fails if a package owns the executable; only the package manager should change it then.
fn reject_if_packaged(
    machine: &Machine,
    root: &Path,
    prefix: &Prefix,
    advice: &str,
) -> io::Result<()> {
    let program = prefix.program();
    if !below(root, &program).exists() {
        return Ok(());
    }
    let owners = machine.owners(std::slice::from_ref(&program));
    match owners.first() {
        None => Ok(()),
        Some(package) => Err(io::Error::other(format!(
            "{} belongs to the package {package}: {advice}",
            program.display()
        ))),
    }
}

/// The names of the systemd services among the entries.
fn services(entries: &[Entry]) -> Vec<&str> {
    let units = entries.iter().filter(|entry| matches!(entry.content, Content::File { .. }));
    units.filter_map(|entry| entry.path.file_name()?.to_str()?.strip_suffix(".service")).collect()
}

fn unit_of(name: &str) -> &str {
    name.strip_suffix(".service").unwrap_or(name)
}

fn paths(paths: &[PathBuf]) -> Vec<String> {
    paths.iter().map(|path| path.display().to_string()).collect()
}

fn print_list(label: &str, items: &[String]) {
    if !items.is_empty() {
        println!("{label}: {}", items.join(", "));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reinstall_advice_names_the_package_manager_of_the_system() {
        for program in ["apt-get", "zypper", "dnf"] {
            let temporary = tempfile::tempdir().unwrap();
            let root = temporary.path().join("root");
            fs::create_dir_all(root.join("usr/bin")).unwrap();
            fs::write(root.join("usr/bin").join(program), "").unwrap();
            let command = reinstall_command(&root);
            fs::remove_dir_all(&root).unwrap();
            assert!(command.starts_with(program), "{command}");
        }
    }

    fn parse_line(line: &str) -> Result<Args, String> {
        let [command, _] = commands();
        read_args(
            &cli::parse(command, &Vec::from_iter(line.split(' ')))
                .map_err(|error| error.to_string())?,
        )
    }

    #[test]
    fn options_are_read() {
        let args =
            parse_line("--root=/mnt --prefix /opt/q --enable corosync pacemaker --now").unwrap();
        assert_eq!(args.root, Path::new("/mnt"));
        assert_eq!(args.prefix, Some(Prefix::parse("/opt/q").unwrap()));
        assert_eq!((args.enable, args.now), (vec!["corosync".into(), "pacemaker".into()], true));
        assert_eq!(args.settings, None);
        assert_eq!(parse_line("--settings=").unwrap().settings, Some(Vec::new()));
        let two = parse_line("--settings=/a,/b").unwrap().settings;
        assert_eq!(two, Some(vec!["/a".into(), "/b".into()]));
        // `make install` passes an empty DESTDIR.
        assert_eq!(parse_line("--root= --no-files").unwrap().root, Path::new("/"));
    }

    #[test]
    fn invalid_options_are_rejected_with_a_reason() {
        for (line, reason) in [
            ("--prefix", "a value is required"),
            ("--prefix usr", "absolute"),
            ("--now", "--enable SERVICE"),
            ("--now=1", "unexpected value"),
            ("corosync", "unexpected argument 'corosync'"),
            ("--enable corosync --now pacemaker", "unexpected argument 'pacemaker'"),
        ] {
            let error = parse_line(line).unwrap_err();
            assert!(error.contains(reason), "{line}: {error}");
        }
    }
}
