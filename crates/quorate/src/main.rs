//! The single executable that contains all commands and daemons, called applets. `argv[0]` (or, for
//! `quorate NAME …`, the first argument) selects the applet.

mod completions;
mod dev;
mod help;
mod own;
mod pages;

use std::ffi::OsString;
use std::os::unix::ffi::OsStringExt;
use std::path::Path;
use std::process::exit;

use base::{Applet, CrmExit};

const PRODUCT: install::Product = install::Product {
    applets,
    share: pages::installed,
    manual: pages::MANUAL,
    can_join: doctor::can_join,
    agents_in_use: doctor::agents_in_use,
};

fn applets() -> Vec<Applet> {
    [
        corosync::applets(),
        corosync_tools::applets(),
        pacemaker::applets(),
        tools::applets(),
        crm::applets(),
        vec![
            Applet { name: "install", dir: "", run: |args| install::install(args, &PRODUCT) },
            Applet { name: "uninstall", dir: "", run: |args| install::uninstall(args, &PRODUCT) },
        ],
        lab::applets(),
        dev::applets(),
        setup::applets(),
        import::applets(),
        readiness::applets(),
        web::applets(),
        alerts::applets(),
        worker::applets(),
        ais_daemon::applets(),
        ais_tools::applets(),
    ]
    .concat()
}

/// Converts an argument to text, with octal escapes for invalid UTF-8.
fn text(arg: OsString) -> String {
    String::from_utf8(arg.into_vec())
        .unwrap_or_else(|bad| base::text::from_bytes(bad.as_bytes()).into_owned())
}

fn main() {
    tools::output::exit_on_write_errors();
    let mut args: Vec<String> = std::env::args_os().map(text).collect();
    if args.is_empty() {
        args.push("quorate".into());
    }
    if let Err(why) = base::paths::check() {
        eprintln!("quorate: {why}");
        exit(CrmExit::Usage.code());
    }
    let applets = applets();
    let name_of = |arg: &str| {
        Path::new(arg).file_name().and_then(|name| name.to_str()).unwrap_or("").to_owned()
    };
    base::program::name_process(&name_of(&args[0]));
    if name_of(&args[0]) == "quorate" {
        match args.get(1).map(String::as_str) {
            Some("help" | "--help" | "-h") if args.get(2).is_some_and(|it| it == "--all") => {
                help::print(&help::all(&applets))
            }
            // `quorate help COMMAND…` means `quorate COMMAND… --help`.
            Some("help") if args.len() > 2 => {
                args.drain(..2);
                args.push("--help".into());
            }
            None | Some("--help" | "-h" | "help") => help::print(&help::first_screen()),
            Some("--help-all") => help::print(&help::all(&applets)),
            Some("--version" | "-V") => {
                println!("Quorate {}", env!("CARGO_PKG_VERSION"));
                exit(0);
            }
            // One applet per line: its directory and its name.
            Some("--list-applets") => {
                for applet in applets.iter().filter(|applet| !applet.dir.is_empty()) {
                    println!("{}\t{}", applet.dir, applet.name);
                }
                exit(0);
            }
            Some(completions::OPTION) => {
                print!("{}", completions::candidates(&args[2..]));
                exit(0);
            }
            // `quorate --plan COMMAND` means `quorate COMMAND --plan`.
            Some(tools::plan::OPTION) if args.len() > 2 => {
                args.remove(0);
                args.swap(0, 1);
            }
            Some(_) => {
                args.remove(0);
            }
        }
    }
    let name = name_of(&args[0]);
    match applets.iter().find(|applet| applet.name == name) {
        Some(applet) => {
            let is_dry_run = args.get(1).is_some_and(|arg| arg == tools::plan::OPTION)
                && !own::parses_plan(applet.name);
            let status = if is_dry_run {
                args.remove(1);
                tools::plan::run(applet.name, &args, crm::run)
            } else {
                (applet.run)(&args)
            };
            base::log::flush();
            // If a daemon denied access, explain how to get it. Planned work does that itself,
            // because it can do without corosync.
            if let (true, Some(advice)) =
                (status != 0 && !own::explains_access(applet.name), qb::access::advice())
            {
                eprintln!("{advice}");
            }
            exit(tools::output::final_status(applet.name, status));
        }
        None => {
            let near = base::spelling::nearest(&name, applets.iter().map(|applet| applet.name));
            let near = near.map(|near| format!(". Did you mean `{near}`?")).unwrap_or_default();
            eprintln!(
                "quorate: no command `{name}`; `quorate --help` lists the commands that most users need, and `quorate --help-all` the others{near}"
            );
            exit(CrmExit::Usage.code());
        }
    }
}
