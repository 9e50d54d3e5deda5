//! Checks that our engine can take the place of the distribution's.

use std::path::Path;
use std::time::Duration;

use base::paths::{COROSYNC_CONF, COROSYNC_PID, COROSYNC_PROGRAM};
use corosync_conf::machine::{Machine, read_config};
use corosync_conf::text::Conf;
use programs::Program;

const TIMEOUT: Duration = Duration::from_secs(60);
/// The major version of Corosync whose packets we have.
const COMPATIBLE: u32 = 3;

/// The installed engine of upstream, on a host with a `corosync.conf`.
struct Installed {
    /// Empty if the engine prints none.
    version: String,
    is_running: bool,
    /// Only Corosync 3 has this transport.
    names_knet: bool,
    /// Why our engine would not start.
    rejection: Option<String>,
}

pub(crate) fn check() -> Result<(), String> {
    let ask = |option| Program::new(COROSYNC_PROGRAM.path()).arg(option).text(TIMEOUT).ok();
    let version_text = ask("-v").unwrap_or_default();
    if !COROSYNC_PROGRAM.path().exists() || version_text.contains("Quorate") {
        return Ok(());
    }
    let version = version_text.split('\'').nth(1);
    let installed = examine(version.unwrap_or_default());
    if version.is_none() {
        eprintln!(
            "warning: `corosync -v` prints no version. Quorate joins only rings of Corosync 3. \
             Check the version on another node before you start this one"
        );
    }
    if installed.is_none() && is_running() {
        eprintln!(
            "warning: corosync runs without a readable {COROSYNC_CONF}, so its files are not checked. \
             After the installation, test them with `corosync -t -c FILE`"
        );
    }
    installed.map_or(Ok(()), |it| judge(&it, || ask("-t").is_some()))
}

fn is_running() -> bool {
    let pid = std::fs::read_to_string(COROSYNC_PID.path()).unwrap_or_default();
    let name = std::fs::read_to_string(Path::new("/proc").join(pid.trim()).join("comm"));
    name.is_ok_and(|it| it.trim() == "corosync")
}

fn examine(version: &str) -> Option<Installed> {
    let conf = std::fs::read(COROSYNC_CONF.path()).ok()?;
    let transport = Conf::parse(&conf).ok().and_then(|it| it.last("totem.transport"));
    let accepted =
        read_config(COROSYNC_CONF.path()).and_then(|it| corosync_conf::check(it, &Machine));
    Some(Installed {
        version: version.into(),
        is_running: is_running(),
        names_knet: transport.as_deref() == Some("knet"),
        rejection: accepted.err(),
    })
}

/// `accepts_files` asks the installed engine.
fn judge(installed: &Installed, accepts_files: impl FnOnce() -> bool) -> Result<(), String> {
    let Installed { version, is_running, names_knet, rejection } = installed;
    let major = version.split('.').next().and_then(|it| it.parse().ok()).unwrap_or(COMPATIBLE);
    let cannot_join = format!("Quorate cannot join a ring of Corosync {version}");
    if major > COMPATIBLE {
        return Err(format!("{cannot_join}. Install a newer version of Quorate"));
    }
    // The other nodes may still run while this one is stopped. A converted file shows the intent.
    if major < COMPATIBLE && (*is_running || !names_knet) {
        return Err(format!(
            "{cannot_join}. Stop the cluster on all nodes, set `transport: knet` in {COROSYNC_CONF} on \
             all, and install Quorate on all before you start one (docs/replace-debian.md)"
        ));
    }
    match rejection {
        // A file that neither engine accepts, as on a retired node, gets no worse.
        Some(why) if major < COMPATIBLE || *is_running || accepts_files() => Err(format!(
            "Quorate's engine would not start with this node's files: {}. Correct {COROSYNC_CONF} first",
            why.trim_end_matches('.')
        )),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_engine_is_replaced_only_if_the_node_can_return() {
        // The version, and whether it runs, the file names knet, ours accepts it, and theirs does.
        for (version, [is_running, names_knet, ours, theirs], expected) in [
            ("3.1.7", [true, false, true, true], ""),
            ("3.1.7", [true, false, false, false], "would not start"),
            ("3.1.7", [false, false, false, true], "would not start"),
            ("3.1.7", [false, false, false, false], ""),
            ("2.4.6", [true, true, true, false], "Stop the cluster on all nodes"),
            ("2.4.6", [false, false, true, true], "Stop the cluster on all nodes"),
            ("2.4.6", [false, true, false, false], "would not start"),
            ("2.4.6", [false, true, true, false], ""),
            ("", [true, false, false, false], "would not start"),
            ("4.0.0", [false, true, true, true], "a newer version"),
        ] {
            let rejection = (!ours).then(|| "invalid".to_owned());
            let installed =
                Installed { version: version.into(), is_running, names_knet, rejection };
            let reason = judge(&installed, || theirs).err().unwrap_or_default();
            assert!(reason.contains(expected), "{version}: {reason}");
            assert_eq!(reason.is_empty(), expected.is_empty(), "{version}: {reason}");
        }
    }
}
