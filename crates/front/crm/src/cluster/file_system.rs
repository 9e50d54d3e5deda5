//! The stages `gfs2` and `ocfs2` of `crm cluster init`: a file system that all nodes mount.
//!
//! The disk is written only after the lock managers run on all nodes.

use std::os::unix::fs::FileTypeExt as _;
use std::path::Path;

use admin::cluster::Cluster;
use admin::source::CibLocation;
use corosync_client::cmap::Cmap;
use programs::Program;
use status::coverage::{Known, coverage};

use crate::captured::{self, Output};
use crate::options::Options;
use crate::outcome::Outcome;
use crate::shell::Shell;
use crate::{conf_file, console};

const DEFAULT_FOLDER: &str = "/srv/clusterfs";
/// Each node that mounts needs a journal. Spare ones let nodes join later.
const JOURNALS_MIN: usize = 4;
/// If these fail on a node, the locks that it holds block the others. The timeouts cover the advice
/// of all four agents: a slow unmount must not get the node fenced.
const OPERATIONS: &str =
    "op monitor interval=30s timeout=90s on-fail=fence op start timeout=90s op stop timeout=100s";

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Kind {
    Gfs2,
    Ocfs2,
}

impl Kind {
    pub(super) fn name(self) -> &'static str {
        match self {
            Kind::Gfs2 => "gfs2",
            Kind::Ocfs2 => "ocfs2",
        }
    }

    fn package(self) -> &'static str {
        match self {
            Kind::Gfs2 => "gfs2-utils",
            Kind::Ocfs2 => "ocfs2-tools",
        }
    }

    /// The kernel module and `mkfs.ocfs2` refuse longer names of a cluster.
    fn cluster_name_max(self) -> usize {
        match self {
            Kind::Gfs2 => 32,
            Kind::Ocfs2 => 16,
        }
    }

    fn check_cluster_name(self, name: &str) -> Result<(), String> {
        let (kind, max) = (self.name(), self.cluster_name_max());
        let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_".contains(c);
        let need = if name.is_empty() || name.len() > max {
            format!("at most {max} characters")
        } else if self == Kind::Gfs2 && !name.chars().all(is_plain) {
            "only letters, digits, - and _".into()
        } else {
            return Ok(());
        };
        Err(format!(
            "{kind} needs a cluster name of {need}; run `crm cluster rename NAME`, and restart the \
             cluster"
        ))
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Wanted {
    pub(super) kind: Kind,
    disks: Vec<String>,
    uses_lvm: bool,
    folder: String,
}

impl Wanted {
    pub(super) fn new(
        gfs2: Vec<String>,
        ocfs2: Vec<String>,
        uses_lvm: bool,
        folder: Option<String>,
    ) -> Result<Option<Wanted>, String> {
        let (kind, disks) = match (gfs2.is_empty(), ocfs2.is_empty()) {
            (true, true) if !uses_lvm && folder.is_none() => return Ok(None),
            (true, true) => return Err("-C and -m require -g DISK or -o DISK".into()),
            (false, false) => return Err("-g and -o are mutually exclusive".into()),
            (false, true) => (Kind::Gfs2, gfs2),
            (true, false) => (Kind::Ocfs2, ocfs2),
        };
        if disks.len() > 1 && !uses_lvm {
            return Err("several disks require -C, which joins them with LVM".into());
        }
        let folder = folder.unwrap_or_else(|| DEFAULT_FOLDER.into());
        // The agents are shell scripts that split their parameters.
        let is_plain = |c: char| c.is_alphanumeric() || "/._-:+@".contains(c);
        let is_valid = |path: &&String| path.starts_with('/') && path.chars().all(is_plain);
        if let Some(path) = disks.iter().chain([&folder]).find(|path| !is_valid(path)) {
            return Err(format!(
                "expected an absolute path of letters, digits and /._-:+@, found `{path}`"
            ));
        }
        Ok(Some(Wanted { kind, disks, uses_lvm, folder }))
    }

    /// Checks what needs no cluster. `taken` are disks that will be used for something else.
    pub(super) fn check_host(&self, taken: &[String]) -> Result<(), String> {
        let mut used = Vec::from_iter(taken.iter().filter_map(|it| std::fs::canonicalize(it).ok()));
        for disk in &self.disks {
            let real = std::fs::canonicalize(disk).ok();
            let real =
                real.filter(|it| it.metadata().is_ok_and(|it| it.file_type().is_block_device()));
            let real = real.ok_or_else(|| {
                format!("{disk} is not a block device; `ls /dev/disk/by-id` lists the disks")
            })?;
            if used.contains(&real) {
                return Err(format!("{disk} is given twice; each use needs a disk of its own"));
            }
            if !setup::fence::host::is_blank(&real) {
                return Err(format!(
                    "{disk} holds data, or cannot be read, and is not formatted. If no host needs \
                     the data, clear it with `dd if=/dev/zero of={disk} bs=1M count=1`"
                ));
            }
            used.push(real);
        }
        if std::fs::read_dir(&self.folder).is_ok_and(|mut entries| entries.next().is_some()) {
            return Err(format!("{} is not empty; choose another folder with -m", self.folder));
        }
        let mkfs = format!("mkfs.{}", self.kind.name());
        let needed = [(&mkfs[..], self.kind.package()), ("dlm_controld", "dlm-controld")];
        let lvm = self.uses_lvm.then_some(("lvmlockd", "lvm2-lockd"));
        for (program, package) in needed.into_iter().chain(lvm) {
            if !["/usr/sbin", "/sbin"].iter().any(|it| Path::new(it).join(program).exists()) {
                return Err(format!("{program} is missing; install {package} on all nodes"));
            }
        }
        doctor::dlm_can_fence()
    }

    pub(super) fn create(&self, location: &CibLocation) -> Result<(), String> {
        let kind = self.kind.name();
        // The lock manager compares the file system's name of the cluster with the engine's.
        let name = Cmap::connect().and_then(|mut cmap| cmap.get_str("totem.cluster_name"));
        let name = name.map_err(|_| format!("Cluster is inactive - can't run {kind} stage"))?;
        let name = name.unwrap_or_default();
        self.kind.check_cluster_name(&name)?;
        self.check_host(&[])?;
        let cluster = open(location)?;
        check_fencing(&cluster)?;
        let is_free = |id: &String| cluster.configured(&format!("{id}-clone")).is_none();
        let numbered = (2..).map(|number| format!("{kind}-{number}"));
        let id = [kind.to_owned()].into_iter().chain(numbered).find(is_free).unwrap_or_default();

        let mut locking = lock_manager(location, "dlm", "ocf:pacemaker:controld", None)?;
        let mut device = self.disks.concat();
        let (mut lines, mut members) = (Vec::new(), String::new());
        if self.uses_lvm {
            locking = lock_manager(location, "lvmlockd", "ocf:heartbeat:lvmlockd", Some(&locking))?;
            let disks = self.disks.join(" ");
            run(&format!("vgcreate --shared {id}-vg {disks}"))?;
            run(&format!("lvcreate --activate sy --extents 100%FREE --name {id}-lv {id}-vg"))?;
            device = format!("/dev/{id}-vg/{id}-lv");
            members = format!("{id}-lvmactivate");
            lines.push(format!(
                "primitive {members} ocf:heartbeat:LVM-activate params vgname={id}-vg \
                 vg_access_mode=lvmlockd activation_mode=shared {OPERATIONS}"
            ));
        }
        let listed = corosync_conf::text::Conf::parse(&conf_file::read()?);
        let count = listed.map_or(0, |conf| conf.nodes().len()).max(JOURNALS_MIN);
        run(&match self.kind {
            Kind::Gfs2 => format!("mkfs.gfs2 -O -q -j {count} -p lock_dlm -t {name}:{id} {device}"),
            Kind::Ocfs2 => format!(
                "mkfs.ocfs2 -q -N {count} --cluster-stack=pcmk --cluster-name={name} {device}"
            ),
        })?;
        let folder = &self.folder;
        lines.extend([
            "property no-quorum-policy=freeze".to_owned(),
            format!(
                "primitive {id}-clusterfs ocf:heartbeat:Filesystem params device={device} \
                 directory={folder} fstype={kind} {OPERATIONS}"
            ),
            format!("group {id}-group {members} {id}-clusterfs"),
            format!("clone {id}-clone {id}-group meta interleave=true"),
        ]);
        lines.extend(after(&id, &locking));
        configure(location, &lines)?;
        check_started(location, &format!("{id}-clusterfs"))?;
        console::info(&format!(
            "{folder} is mounted on all nodes; order services that use it after {id}-clone"
        ));
        Ok(())
    }
}

fn open(location: &CibLocation) -> Result<Cluster, String> {
    Cluster::open(location, "crm").map_err(|error| error.to_string())
}

fn check_fencing(cluster: &Cluster) -> Result<(), String> {
    let coverage = coverage(&cluster.view, &Known::default());
    let is_covered = |node: &&status::coverage::NodeCoverage| {
        coverage.is_enabled && node.verdict() != status::coverage::Fenceability::No
    };
    coverage.nodes.iter().find(|node| !is_covered(node)).map_or(Ok(()), |node| {
        Err(format!(
            "a cluster file system needs fencing, and nothing would fence {}; run `quorate cluster \
             add-fence`",
            node.node
        ))
    })
}

/// The constraints that make the clone of `id` depend on the clone `first`.
fn after(id: &str, first: &str) -> [String; 2] {
    [
        format!("colocation {id}-with-{first} inf: {id}-clone {first}"),
        format!("order {id}-after-{first} Mandatory: {first} {id}-clone"),
    ]
}

/// Returns the clone that runs this agent, and adds one if there is none.
fn lock_manager(
    location: &CibLocation,
    id: &str,
    agent: &str,
    first: Option<&str>,
) -> Result<String, String> {
    let cluster = open(location)?;
    let resources = cluster.view.cib.at(&["configuration", "resources"]);
    let existing =
        resources.into_iter().flat_map(|it| it.children_named("clone")).find_map(|clone| {
            let member =
                clone.descendants().find(|it| it.get("type") == agent.rsplit(':').next())?;
            Some((clone.id()?.to_owned(), member.id()?))
        });
    if let Some((clone, member)) = existing {
        return check_started(location, member).map(|()| clone);
    }
    let mut lines = vec![
        format!("primitive {id} {agent} {OPERATIONS}"),
        format!("clone {id}-clone {id} meta interleave=true"),
        format!("location {id}-on-cluster-nodes {id}-clone rule -inf: #kind ne cluster"),
    ];
    lines.extend(first.into_iter().flat_map(|first| after(id, first)));
    console::info(&format!("Starting {id} on all nodes"));
    configure(location, &lines)?;
    check_started(location, id).map(|()| format!("{id}-clone"))
}

/// Commits all lines at once, and waits until the cluster is idle.
fn configure(location: &CibLocation, lines: &[String]) -> Result<(), String> {
    let mut shell = Shell::new(location, Options { wait: true, ..Options::default() }, false);
    let mut all =
        ["configure"].into_iter().chain(lines.iter().map(String::as_str)).chain(["commit"]);
    if all.all(|line| shell.line(line) == Outcome::Done) {
        return Ok(());
    }
    Err(format!("fix the error above, then enter this in `crm configure`:\n{}", lines.join("\n")))
}

/// Checks that a member of a clone runs on all cluster nodes that can run resources.
fn check_started(location: &CibLocation, id: &str) -> Result<(), String> {
    let cluster = open(location)?;
    let sched = &cluster.view.sched;
    let mut missing = Vec::new();
    for node in sched.nodes.ids().filter(|node| !sched.is_remote_kind(*node)) {
        let node = &sched.nodes[node];
        let is_it = |rsc: &scheduler::ids::RscIx| {
            let rsc = &sched.rscs[*rsc];
            rsc.xml.id() == Some(id) && !rsc.failed
        };
        if node.online && !node.standby && !node.running.iter().any(is_it) {
            missing.push(node.name.to_string());
        }
    }
    if missing.is_empty() {
        return Ok(());
    }
    Err(format!(
        "{id} does not run on {}; `quorate status` says why. Each node needs the same packages and \
         disks. After the repair, run `crm resource cleanup {id}`",
        missing.join(", ")
    ))
}

/// No word of the line contains a space.
fn run(line: &str) -> Result<(), String> {
    console::info(&format!("Running {line}"));
    let mut words = line.split(' ');
    let program = words.next().unwrap_or_default();
    let output = Output::of(Program::new(program).args(words).output(captured::LONG_TIMEOUT));
    let failure =
        || format!("`{line}` failed with status {}: {}", output.status, output.stderr.trim());
    output.is_ok().then_some(()).ok_or_else(failure)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cluster_name_is_checked_before_mkfs() {
        assert_eq!(Kind::Gfs2.check_cluster_name("prod_a-1"), Ok(()));
        assert!(Kind::Gfs2.check_cluster_name("prod.a").unwrap_err().contains("only letters"));
        assert!(
            Kind::Ocfs2.check_cluster_name(&"a".repeat(17)).unwrap_err().contains("at most 16")
        );
    }
}
