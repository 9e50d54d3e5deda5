//! Tests mixed-version clusters and rolling upgrades, with Pacemaker 2.1.5 to 3.0.3 and with our
//! earlier releases.
//!
//! `tests/releases/systems` installs the other releases in `target/systems` (override with `QUORATE_SYSTEMS`):
//! `bookworm`, `trixie`, `sid`, and our own releases, named by commit. Missing releases count as
//! skipped. `QUORATE_VERSIONS_ONLY` selects parts by a substring of their name (`sid`, `trixie:
//! join`).
//!
//! Source: `spec/versions.md` §14.2.

mod document;
mod member;
mod parts;
mod programs;
mod remote;
mod rolling;
mod root;
mod sbd;
mod systems;

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use fs_err as fs;

use self::systems::{Found, Kind, System};
use super::Runner;
use crate::acceptance::wait::{DEADLINE, wait_for};
use lab::name;

const CONF: &str = include_str!("../../../conf/versions.conf");

/// Stops a node cleanly.
const STOP: &str = "kill $(pidof pacemakerd); while pidof pacemakerd >/dev/null; do sleep 0.1; done; \
                    kill $(pidof corosync); while pidof corosync >/dev/null; do sleep 0.1; done";

/// The environment variable that selects parts by substrings of their names, separated by commas.
pub(super) const SELECTION: &str = "QUORATE_VERSIONS_ONLY";

/// The names of the parts to run, such as `trixie: join`.
pub(super) fn selected_parts() -> Vec<String> {
    let selection = std::env::var(SELECTION).unwrap_or_default();
    systems::RELEASES
        .iter()
        .flat_map(|release| release.parts.iter().map(|part| format!("{}: {part}", release.folder)))
        .filter(|name| selection.split(',').any(|word| name.contains(word)))
        .collect()
}

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    let ours = runner.lab.tree(1).to_owned();
    let folder = std::env::var_os("QUORATE_SYSTEMS")
        .map_or_else(|| ours.parent().unwrap_or(Path::new("/")).join("systems"), PathBuf::from);
    let selected = selected_parts();
    let bare = runner.lab.shared().join("bare");
    fs::create_dir_all(bare.join("usr"))?;
    runner.lab.share("switch", include_str!("../../../agents/switch"))?;
    let newest = match systems::locate(&folder, systems::NEWEST) {
        Found::System(system) => Some(system),
        Found::Missing(_) => None,
    };
    for release in systems::RELEASES {
        for (title, part) in parts::ALL {
            let name = format!("{}: {title}", release.folder);
            if !selected.contains(&name) {
                continue;
            }
            let system = match systems::locate(&folder, release.folder) {
                Found::System(system) => system,
                Found::Missing(why) => {
                    runner.score.skipped.push(format!("{name}: {why}"));
                    continue;
                }
            };
            println!("   {name} ({}, feature set {})", release.about, system.feature_set);
            runner.log_folder = format!("versions-{}-{title}", release.folder);
            // Discard the fencing requests of the previous part.
            let _ = fs::remove_file(runner.lab.shared().join("fence.log"));
            let _ = fs::remove_dir_all(runner.lab.shared().join("orders"));
            let mut cluster = Cluster {
                runner: &mut *runner,
                ours: &ours,
                bare: &bare,
                system: &system,
                newest: newest.as_ref(),
                fenced: 0,
            };
            if let Err(error) = part(&mut cluster) {
                cluster.runner.verdict(&name, Err(format!("the part was aborted: {error}")));
            }
        }
    }
    for n in 1..=3 {
        runner.lab.power_off(n)?;
        runner.lab.set_tree(n, &ours, true);
    }
    Ok(())
}

/// What a host runs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Role {
    /// The release to test against, called "the other release" in the steps.
    Theirs,
    /// Our current version, installed over the other release's root file system.
    Ours,
    /// The newest of all releases.
    Newest,
    /// Our daemons with the other release's commands.
    OurDaemons,
}

/// Three hosts and the release to test against.
struct Cluster<'a> {
    runner: &'a mut Runner,
    /// The tree (an overlay for `/usr`) with our current version.
    ours: &'a Path,
    /// An empty tree, for hosts that run a distribution's own programs.
    bare: &'a Path,
    /// The release to test against.
    system: &'a System,
    newest: Option<&'a System>,
    /// How many hosts were fenced on purpose.
    fenced: usize,
}

impl Cluster<'_> {
    /// Powers a host off and selects the software for its next start. `fresh` also wipes its disk.
    fn install(&mut self, n: usize, role: Role, fresh: bool) -> io::Result<()> {
        let lab = &mut self.runner.lab;
        lab.power_off(n)?;
        if fresh {
            lab.reset(n, CONF)?;
        }
        let newest = self.newest.unwrap_or(self.system);
        // `hide` hides the upstream commands that the tree does not replace.
        let (root, tree, hide) = match (role, self.system.kind) {
            (Role::Newest, _) => (newest.path.as_path(), self.bare, false),
            (Role::Theirs, Kind::Distribution) => (self.system.path.as_path(), self.bare, false),
            (Role::Theirs, Kind::Earlier) => (Path::new("/"), self.system.path.as_path(), true),
            (Role::Ours, Kind::Distribution) => (self.system.path.as_path(), self.ours, true),
            (Role::Ours | Role::OurDaemons, Kind::Earlier) => (Path::new("/"), self.ours, true),
            (Role::OurDaemons, Kind::Distribution) => {
                let daemons = programs::daemons(lab, self.ours)?;
                root::install(lab, n, &self.system.path, &daemons, false)?;
                return self.agent(n);
            }
        };
        root::install(lab, n, root, tree, hide)?;
        self.agent(n)
    }

    fn agent(&self, n: usize) -> io::Result<()> {
        let text = include_str!("../../../agents/fence_lab_switch");
        self.runner.lab.add_to_usr(n, "sbin/fence_lab_switch", text)
    }

    fn start(&mut self, n: usize) -> io::Result<()> {
        self.runner.lab.power_on(n)?;
        self.runner.lab.start_cluster(n)
    }

    /// Stops a host's daemons cleanly and powers it off.
    fn stop(&mut self, n: usize) -> io::Result<()> {
        let line = format!("timeout {DEADLINE} sh -c '{STOP}'");
        self.runner.step(&format!("{} stops cleanly", name(n)), n, &line).check();
        self.runner.lab.power_off(n)
    }

    /// Checks that each of these hosts sees exactly these hosts online. A failure aborts the part.
    fn online(&mut self, what: &str, hosts: &[usize]) -> io::Result<()> {
        let failed = self.runner.score.failed.len();
        let mut names: Vec<String> = hosts.iter().map(|n| name(*n)).collect();
        names.sort();
        let line = format!("Online: [ {} ]", names.join(" "));
        // Nodes that have never joined count as unclean.
        let lacks: &[&str] = if hosts.len() == 3 { &["UNCLEAN", "pending"] } else { &["pending"] };
        for n in hosts {
            let what =
                if *n == hosts[0] { what.to_owned() } else { format!("  as {} sees it", name(*n)) };
            self.runner
                .step(&what, *n, "crm_mon -1")
                .has(&[&line])
                .lacks(lacks)
                .eventually()
                .check();
            if self.runner.score.failed.len() > failed {
                return Err(io::Error::other("the nodes did not form one cluster"));
            }
        }
        self.wait_until_idle(hosts[hosts.len() - 1]);
        Ok(())
    }

    /// Runs `crm_resource --wait` on the DC. That command runs the scheduler itself, and in
    /// Pacemaker 3 it mistakes the digests of an older DC for changed parameters.
    fn wait_until_idle(&mut self, host: usize) {
        let dc = self.runner.dc(host).unwrap_or(host);
        self.runner
            .step(
                "  the cluster becomes idle",
                dc,
                &format!("crm_resource --wait --timeout={DEADLINE}"),
            )
            .check();
    }

    /// Configures resources and a fence device that logs every request.
    fn configure(&mut self, n: usize) -> io::Result<()> {
        fs::write(self.runner.lab.shared().join("configuration.xml"), document::CONFIGURATION)?;
        let line = "cibadmin --modify --scope configuration --xml-file /run/lab/configuration.xml";
        self.runner.step("resources are configured", n, line).check();
        self.runner
            .step("  the resources run", n, "crm_mon -1")
            .has(&["power*Started", "quote*Started", "* Started: [ pacemaker01 pacemaker02*"])
            .eventually()
            .check();
        Ok(())
    }

    /// Checks that no unexpected fencing was requested.
    fn nothing_fenced(&mut self) {
        let log =
            fs::read_to_string(self.runner.lab.shared().join("fence.log")).unwrap_or_default();
        let orders: Vec<&str> = log.lines().filter(|line| !line.contains(": on ")).collect();
        let is_good = orders.len() == self.fenced;
        let result = if is_good { Ok(()) } else { Err(orders.join("\n")) };
        self.runner.verdict("no other node was fenced", result);
        // Report each unexpected request only once.
        self.fenced = orders.len();
    }

    /// Checks that these hosts have the same CIB.
    fn same_document(&mut self, hosts: &[usize]) {
        let mut difference = String::new();
        let same = wait_for(|| {
            let documents: Vec<_> =
                hosts.iter().map(|n| document::comparable(&self.runner.lab, *n)).collect();
            let other = documents.windows(2).position(|two| two[0] != two[1] || two[0].is_err());
            if let Some(at) = other {
                difference = document::difference(&documents[at], &documents[at + 1]);
                std::thread::sleep(Duration::from_millis(500));
            }
            other.is_none()
        });
        let result = same.map(|_| ()).ok_or(difference);
        self.runner.verdict("the CIB is the same on all nodes", result);
    }

    /// Checks that no resource or monitor on these hosts was stopped or restarted. `before` is an
    /// earlier result of [`document::operations`].
    fn untouched(&mut self, what: &str, asked: usize, hosts: &[usize], before: &[String]) {
        let after = document::operations(&self.runner.lab, asked, hosts);
        let lost: Vec<&String> = before.iter().filter(|line| !after.contains(line)).collect();
        let result = if lost.is_empty() {
            Ok(())
        } else {
            Err(format!("these operations were stopped or run again: {lost:#?}\nnow: {after:#?}"))
        };
        self.runner.verdict(what, result);
    }

    /// Checks that host `asked` reports host `n` as the DC.
    fn dc_is(&mut self, asked: usize, n: usize) {
        self.runner
            .step(&format!("the DC is {}", name(n)), asked, "crmadmin -D")
            .has(&[&name(n)])
            .eventually()
            .check();
    }
}

/// Runs `line` on `host`, waits until the fence agent is called for `target`, and powers `target`
/// off. The agent creates a file in `orders`, and reports success once it is removed.
fn fence_by(
    cluster: &mut Cluster<'_>,
    target: usize,
    host: usize,
    line: &str,
) -> Result<(), String> {
    let to_text = |error: io::Error| error.to_string();
    let power_request = cluster.runner.lab.shared().join("orders").join(name(target));
    cluster
        .runner
        .lab
        .start(host, &["/bin/sh", "-c", line], "/var/log/fence.out")
        .map_err(to_text)?;
    wait_for(|| power_request.exists())
        .ok_or("no fence agent was called for the target in time")?;
    cluster.runner.lab.power_off(target).map_err(to_text)?;
    fs::remove_file(&power_request).map_err(to_text)?;
    cluster.fenced += 1;
    Ok(())
}
