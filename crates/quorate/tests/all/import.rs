//! `quorate import` and its `--check`, with the real shell and the agents of this machine.

use std::fs;
use std::os::unix::fs::{MetadataExt, PermissionsExt as _, symlink};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

const QUORATE: &str = env!("CARGO_BIN_EXE_quorate");
const AGENTS: &str = "/usr/lib/ocf/resource.d";

/// A working folder with Quorate's own agents.
struct Folder(PathBuf);

impl Folder {
    fn new(name: &str) -> Folder {
        let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join("import").join(name);
        let _ = fs::remove_dir_all(&path);
        fs::create_dir_all(path.join("agents/quorate")).unwrap();
        let folder = Folder(path);
        let (_, applets) = folder.run("quorate", &["--list-applets"]);
        for (_, name) in applets.lines().filter_map(|line| line.split_once("resource.d/quorate\t"))
        {
            symlink(QUORATE, folder.0.join("agents/quorate").join(name)).unwrap();
        }
        folder
    }

    fn command(&self, applet: &str, args: &[&str]) -> Command {
        let mut command = Command::new(QUORATE);
        command.arg0(applet).args(args).current_dir(&self.0);
        command.env("OCF_RA_PATH", format!("{}/agents:{AGENTS}", self.0.display()));
        command.env("CIB_file", self.0.join("cib.xml"));
        command
    }

    /// The exit status, and all output.
    fn run(&self, applet: &str, args: &[&str]) -> (i32, String) {
        let output = self.command(applet, args).output().unwrap();
        let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        (output.status.code().unwrap(), text)
    }

    fn write(&self, name: &str, text: &str) {
        let path = self.0.join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, text).unwrap();
        fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
    }

    /// Imports files into the folder `new`.
    fn import(&self, files: &[&str]) -> String {
        let (status, text) = self.run("quorate", &[&["import", "--output", "new"], files].concat());
        assert_eq!(status, 0, "{text}");
        text
    }

    /// Runs `--check`, and asserts its status and that each line of `lines`, in which `…` matches
    /// any text, is in its output.
    #[track_caller]
    fn check(&self, status: i32, lines: &[&str]) {
        let (got, text) = self.run("quorate", &["import", "--check", "new"]);
        for wanted in lines {
            let has = |line: &str| wanted.split('…').all(|part| line.contains(part));
            assert!(text.lines().any(has), "no `{wanted}` in\n{text}");
        }
        let failures =
            |text: &str| text.lines().filter(|line| line.starts_with("would fail")).count();
        assert_eq!((got, failures(&text)), (status, failures(&lines.join("\n"))), "{text}");
    }
}

fn has_agents() -> bool {
    [&format!("{AGENTS}/heartbeat/Filesystem"), "/usr/sbin/fence_ipmilan"]
        .iter()
        .all(|agent| needs::check(Path::new(agent).exists(), agent))
}

fn host() -> String {
    fs::read_to_string("/proc/sys/kernel/hostname").unwrap().trim().to_owned()
}

fn sorted(folder: &Path) -> Vec<PathBuf> {
    let mut paths: Vec<_> =
        fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()).collect();
    paths.sort();
    paths
}

#[test]
fn the_shell_loads_the_result_of_every_case() {
    /// What neither resource-agents nor fence-agents has: the users' scripts, drbd-utils, fence-virt.
    const ELSEWHERE: &[&str] = &["service:", "lsb:", "ocf:linbit:drbd", "stonith:fence_xvm"];
    let (Some(first), Some(second)) = (needs::cases("import"), needs::cases("import-2")) else {
        return;
    };
    if !has_agents() {
        return;
    }
    let mut cases = [sorted(&first), sorted(&second)].concat();
    cases.retain(|case| case.is_dir() && !case.ends_with("ocfs2-cluster-conf"));
    assert!(cases.len() >= 40, "{} cases", cases.len());
    let mut wrong = Vec::new();
    for case in cases {
        let name = case.file_name().unwrap().to_str().unwrap();
        let folder = Folder::new(name);
        let files = sorted(&case);
        let said =
            folder.import(&files.iter().map(|file| file.to_str().unwrap()).collect::<Vec<_>>());
        folder.write("cib.xml", &folder.run("cibadmin", &["--empty"]).1);
        let (status, text) = folder.run("crm", &["configure", "load", "update", "new/cluster.crm"]);
        let is_elsewhere = |line: &&str| {
            line.contains("no such resource agent")
                && ELSEWHERE.iter().any(|agent| line.contains(agent))
        };
        let is_loaded = if text.lines().any(|line| is_elsewhere(&line)) {
            let mut errors =
                text.lines().filter(|line| line.contains("ERROR") || line.contains("uniqueness"));
            errors.all(|line| is_elsewhere(&line) || line.contains("nothing was committed"))
                && folder.run("crm", &["-F", "configure", "load", "update", "new/cluster.crm"]).0
                    == 0
                && folder.run("crm_verify", &["--xml-file", "cib.xml"]).0 == 0
        } else {
            status == 0
        };
        if !is_loaded || said.contains("does not load") {
            wrong.push(format!("{name}:\n{said}{text}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn a_full_disk_is_an_error() {
    let folder = Folder::new("full");
    folder.write("ha.cf", "node a b\n");
    for args in
        [&["-o", "-", "ha.cf"][..], &["-o", "new", "ha.cf"], &["--check", "new"], &["--help"]]
    {
        let mut command = folder.command("quorate", &[&["import"], args].concat());
        let output = command.stdout(fs::File::create("/dev/full").unwrap()).output().unwrap();
        assert_eq!(output.status.code(), Some(if args == ["--help"] { 74 } else { 1 }), "{args:?}");
        assert!(String::from_utf8_lossy(&output.stderr).contains("No space left"), "{output:?}");
    }
}

/// A result with these definitions, for this host and the node `other`. `HERE` stands for this
/// host, and `DIR` for the folder.
fn result(name: &str, definitions: &str) -> Folder {
    let folder = Folder::new(name);
    folder.write("ha.cf", &format!("node {} other\n", host()));
    folder.import(&["ha.cf"]);
    let definitions =
        definitions.replace("HERE", &host()).replace("DIR", folder.0.to_str().unwrap());
    folder.write("new/cluster.crm", &format!("{definitions}\nproperty stonith-enabled=false\n"));
    folder
}

#[test]
fn check_names_what_this_node_lacks() {
    if !has_agents() {
        return;
    }
    let folder = result(
        "lacks",
        "primitive ip ocf:heartbeat:IPaddr2 params ip=192.0.2.1 nic=nocard0\n\
         primitive fs ocf:heartbeat:Filesystem params device=/dev/sdzz9 directory=/no/srv fstype=xfs\n\
         primitive db ocf:heartbeat:pgsql params config=/no/srv/pg.conf\n\
         primitive unit service:no-such-service\n\
         primitive own ocf:none:Own\n\
         primitive script ocf:quorate:Script params start=\"true && /no/up\" stop=true\n\
         primitive user ocf:quorate:Script params start=true stop=true user=no-such-user\n\
         primitive cat ocf:heartbeat:tomcat params java_home=/usr\n\
         primitive pdu stonith:fence_apc params ip=192.0.2.9 username=u pcmk_host_list=other\n\
         primitive ipmi stonith:fence_ipmilan params ip=192.0.2.9 username=u password=p",
    );
    folder.check(
        1,
        &[
            "would fail…cluster.crm:1 ip: …no network card nocard0",
            "would fail…fs: /dev/sdzz9 is missing",
            "not checked…db: /no/srv/pg.conf…when fs is mounted",
            "would fail…unit: …no-such-service",
            "would fail…own: …ocf:none:Own is missing",
            "would fail…script: …/no/up is missing",
            "would fail…user: …no-such-user",
            "would fail…cluster.crm:8 does not load…catalina_home",
            "would fail…pdu: …password",
            "not checked…ipmi: whether the device answers",
        ],
    );
    folder.write("new/corosync.conf", "nodelist {\nnode {\nname: x.invalid\nring0_addr: x\n}\n}\n");
    folder.write("new/cluster.crm", "primitive\n");
    folder.check(1, &["would fail…not one of the imported nodes", "would fail…does not load"]);
    assert_eq!(folder.run("quorate", &["import", "--check", "nowhere"]).0, 66);
}

#[test]
fn check_follows_the_rules_for_this_node_and_starts_nothing() {
    let folder = result(
        "rules",
        "primitive own ocf:quorate:Check params 2: rule #uname eq HERE command=DIR/check params \
         1: command=/no/check\n\
         clone own-clone own\n\
         primitive theirs ocf:quorate:Check params command=false\n\
         clone theirs-clone theirs\n\
         location only-there theirs-clone rule -inf: #uname ne other\n\
         primitive one ocf:quorate:Script params start=\"touch DIR/started\" stop=true\n\
         primitive two ocf:quorate:Script params start=/no/two stop=true\n\
         primitive three ocf:quorate:Script params start=/no/three stop=true\n\
         group away two three\n\
         location not-here away -inf: HERE\n\
         location healthy one rule -inf: not_defined own or own eq 0",
    );
    folder.write("check", "#!/bin/sh\nexit 0\n");
    let before = sorted(&folder.0);
    folder.check(0, &["ok…own: …passes", "theirs: it never runs here", "ok…one: …touch exists"]);
    assert_eq!(sorted(&folder.0), before);
    folder.write("check", "#!/bin/sh\nexit 1\n");
    folder.check(1, &["would fail…own: …fails"]);
}

#[test]
fn a_result_that_does_not_load_creates_no_cluster() {
    let folder = result("create", "primitive s ocf:quorate:Script params start=true");
    let mut command = folder.command("quorate", &["cluster", "create", "--from", "new"]);
    // The command refuses other users than root.
    if folder.0.metadata().unwrap().uid() != 0 {
        let probe = Command::new("unshare").args(["--map-root-user", "true"]).output();
        if !needs::check(probe.is_ok_and(|it| it.status.success()), "user namespaces") {
            return;
        }
        let plain = std::mem::replace(&mut command, Command::new("unshare"));
        command.args(["--map-root-user", QUORATE]).args(plain.get_args()).current_dir(&folder.0);
        command.envs(plain.get_envs().filter_map(|(name, value)| Some((name, value?))));
    }
    let output = command.env("QUORATE_ROOT", &folder.0).output().unwrap();
    let text = String::from_utf8_lossy(&output.stderr);
    assert!(
        text.contains("required parameter stop") && text.contains("nothing was changed"),
        "{text}"
    );
    assert!(!output.status.success() && !folder.0.join("etc/corosync/corosync.conf").exists());
}
