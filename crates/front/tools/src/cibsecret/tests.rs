//! Tests of `cibsecret` against a fake cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;

use super::store::{Store, digest};
use super::system::System;
use base::CrmExit;

/// A cluster of `n1` (local), `n2` and `n3`, with the resource `r`.
struct FakeSystem {
    programs: BTreeSet<&'static str>,
    nodes: &'static str,
    /// The nodes that do not respond to `ping`.
    down: BTreeSet<&'static str>,
    is_running: bool,
    parameters: BTreeMap<String, String>,
    /// The exit status of external programs.
    code: i32,
    printed: Vec<String>,
    /// The external commands that were run, with `|` between their words.
    ran: Vec<String>,
}

impl FakeSystem {
    fn new() -> FakeSystem {
        FakeSystem {
            programs: ["ssh", "scp", "ping"].into(),
            nodes: "n1\nn2\nn3\n",
            down: BTreeSet::new(),
            is_running: true,
            parameters: BTreeMap::new(),
            code: 0,
            printed: Vec::new(),
            ran: Vec::new(),
        }
    }
}

impl System for FakeSystem {
    fn has(&self, program: &str) -> bool {
        self.programs.contains(program)
    }

    fn is_controller_running(&self) -> bool {
        self.is_running
    }

    fn local_name(&mut self) -> Result<String, String> {
        Ok("n1".to_owned())
    }

    fn nodes(&mut self) -> Option<Vec<String>> {
        let names = self.nodes.split_whitespace().map(str::to_owned).collect::<Vec<_>>();
        (!names.is_empty()).then_some(names)
    }

    fn value(&mut self, resource: &str, parameter: &str) -> Result<Option<String>, String> {
        match resource {
            "r" => Ok(self.parameters.get(parameter).cloned()),
            _ => Err(format!("Resource '{resource}' not found")),
        }
    }

    fn change(
        &mut self,
        resource: &str,
        parameter: &str,
        value: Option<&str>,
    ) -> Result<(), CrmExit> {
        assert_eq!(resource, "r");
        match value {
            Some(value) => drop(self.parameters.insert(parameter.to_owned(), value.to_owned())),
            None => drop(self.parameters.remove(parameter)),
        }
        Ok(())
    }

    fn capture_output(&mut self, words: &[&str]) -> String {
        assert_eq!(words[..2], ["fping", "-a"]);
        let hosts: Vec<&str> =
            words[2..].iter().copied().filter(|host| !self.down.contains(host)).collect();
        hosts.join("\n")
    }

    fn reachable(&mut self, hosts: &[String]) -> Vec<String> {
        hosts.iter().filter(|host| !self.down.contains(host.as_str())).cloned().collect()
    }

    fn command(&mut self, words: &[&str]) -> i32 {
        self.ran.push(words.join("|"));
        self.code
    }

    fn print(&mut self, text: &str) {
        self.printed.push(text.to_owned());
    }

    fn print_info(&mut self, text: &str) {
        self.print(text);
    }

    fn print_error(&mut self, _: &str) {}

    fn set_quiet(&mut self) {}

    fn set_verbose(&mut self) {}
}

struct Scratch(PathBuf);

impl Scratch {
    fn new(name: &str) -> Scratch {
        let dir = tempfile::TempDir::with_prefix(format!("cibsecret-{name}-")).unwrap().keep();
        Scratch(dir)
    }

    fn run(&self, system: &mut FakeSystem, words: &[&str]) -> i32 {
        system.printed.clear();
        system.ran.clear();
        let end = super::run(system, &Store::at(&self.0.join("secrets")), words);
        end.map_or_else(CrmExit::code, |()| 0)
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        drop(fs::remove_dir_all(&self.0));
    }
}

#[test]
fn command_lines_and_their_exit_codes() {
    let scratch = Scratch::new("words");
    for (words, want) in [
        (&[][..], 64),
        (&["--help"], 0),
        (&["--version", "set"], 0),
        (&["-C", "--help"], 0),
        (&["-h"], 64),
        (&["--nosuch"], 64),
        (&["nosuch", "r", "p"], 64),
        (&["set"], 1),
        (&["set", "r", "p"], 1),
        (&["set", "-C", "r", "p", "v"], 1),
        (&["set", "--help"], 1),
        (&["get", "r"], 1),
        (&["sync", "x"], 1),
        (&["-C", "stash", "r", "p"], 64),
        (&["-C", "unstash", "r", "p"], 64),
        (&["get", "other", "p"], 105),
        (&["get", "r", "p"], 78),
        (&["-C", "get", "r", "p"], 72),
        (&["stash", "r", "p"], 105),
        (&["unstash", "r", "p"], 105),
        (&["sync"], 105),
        (&["set", "r", "../p", "v"], 2),
        (&["-C", "set", "..", "p", "v"], 2),
        (&["-C", "delete", "r", "a b"], 2),
        (&["-C", "set", "r", "", "v"], 2),
    ] {
        let mut system = FakeSystem::new();
        assert_eq!(scratch.run(&mut system, words), want, "{words:?}");
        assert_eq!(system.ran, [""; 0], "{words:?}");
    }
    assert_eq!(fs::read_dir(&scratch.0).unwrap().count(), 0, "nothing was written");
    let mut system = FakeSystem::new();
    system.programs.remove("ssh");
    assert_eq!(scratch.run(&mut system, &["sync"]), 5);
    let mut system = FakeSystem::new();
    system.is_running = false;
    assert_eq!(scratch.run(&mut system, &["-C", "get", "r", "p"]), 69);
    assert_eq!(system.printed, ["ERROR: pacemaker not running? cibsecret needs pacemaker"]);
}

#[test]
fn life_cycle_of_a_secret() {
    let scratch = Scratch::new("life");
    let mut system = FakeSystem::new();
    let dir = scratch.0.join("secrets/r");
    let (file, sign) = (dir.join("p"), dir.join("p.sign"));
    let d = dir.display().to_string();

    assert_eq!(scratch.run(&mut system, &["set", "r", "p", "-n a  b\\n"]), 0);
    assert_eq!(fs::read_to_string(&file).unwrap(), "-n a  b\\n\n");
    assert_eq!(digest("v1"), "6654c734ccab8f440ff0825eb443dc7f");
    assert_eq!(fs::read_to_string(&sign).unwrap(), format!("{}\n", digest("-n a  b\\n")));
    let mode = |path: &PathBuf| fs::metadata(path).unwrap().permissions().mode() & 0o777;
    assert_eq!((mode(&dir), mode(&file), mode(&sign)), (0o700, 0o600, 0o600));
    assert_eq!(system.parameters["p"], "lrm://");
    assert_eq!(system.printed, [format!("INFO: syncing {d}/p to  n2 n3  ...")]);
    assert_eq!(
        system.ran,
        [
            format!("ssh|-o|StrictHostKeyChecking=no|n2|--|mkdir|-p|{d}"),
            format!("ssh|-o|StrictHostKeyChecking=no|n3|--|mkdir|-p|{d}"),
            format!("scp|-pqr|-o|StrictHostKeyChecking=no|{d}/p|{d}/p.sign|n2:{d}"),
            format!("scp|-pqr|-o|StrictHostKeyChecking=no|{d}/p|{d}/p.sign|n3:{d}"),
        ]
    );

    assert_eq!(scratch.run(&mut system, &["get", "r", "p"]), 0);
    assert_eq!(system.printed, ["-n a  b\\n"]);
    assert_eq!(scratch.run(&mut system, &["check", "r", "p"]), 0);
    assert_eq!(system.printed, [""; 0]);
    assert_eq!(scratch.run(&mut system, &["stash", "r", "p"]), 108);

    fs::write(&file, "tampered\n").unwrap();
    assert_eq!(scratch.run(&mut system, &["check", "r", "p"]), 104);
    assert_eq!(system.printed, ["ERROR: MD5 hash mismatch for resource r parameter p"]);
    assert_eq!(scratch.run(&mut system, &["-C", "get", "r", "p"]), 104);
    fs::remove_file(&file).unwrap();
    assert_eq!(scratch.run(&mut system, &["get", "r", "p"]), 104);

    assert_eq!(scratch.run(&mut system, &["set", "r", "p", "new"]), 0);
    assert_eq!(scratch.run(&mut system, &["unstash", "r", "p"]), 0);
    assert_eq!(system.parameters["p"], "new");
    assert!(!file.exists() && !sign.exists());
    assert!(
        system
            .ran
            .contains(&format!("ssh|-o|StrictHostKeyChecking=no|n3|--|rm|-f|{d}/p|{d}/p.sign"))
    );

    // A different value in the CIB must not be overwritten silently.
    assert_eq!(scratch.run(&mut system, &["set", "r", "p", "newer"]), 78);
    assert_eq!(
        system.printed,
        ["ERROR: CIB value <new> different for r parameter p; please delete it first"]
    );
    assert_eq!(scratch.run(&mut system, &["stash", "r", "p"]), 0);
    assert_eq!(system.parameters["p"], "lrm://");
    assert_eq!(scratch.run(&mut system, &["delete", "r", "p"]), 0);
    assert_eq!(system.printed, [format!("INFO: deleting {d}/p from  n2 n3  ...")]);
    assert!(!file.exists() && !system.parameters.contains_key("p"));
}

#[test]
fn without_the_cib_only_files_are_touched() {
    let scratch = Scratch::new("files");
    let mut system = FakeSystem::new();
    assert_eq!(scratch.run(&mut system, &["-C", "set", "other", "p", "v"]), 0);
    assert_eq!(scratch.run(&mut system, &["-C", "get", "other", "p"]), 0);
    assert_eq!(system.printed, ["v"]);
    assert_eq!(scratch.run(&mut system, &["-C", "delete", "other", "p"]), 0);
    assert_eq!(scratch.run(&mut system, &["-C", "check", "other", "p"]), 72);
    assert!(system.parameters.is_empty());

    system.parameters.insert("p".into(), "plain".into());
    assert_eq!(scratch.run(&mut system, &["-C", "set", "r", "p", "v"]), 0);
    assert_eq!(scratch.run(&mut system, &["unstash", "r", "p"]), 0);
    assert!(system.printed[0].starts_with("WARNING: resource r parameter p not set as secret"));
    assert_eq!(system.parameters["p"], "v");
}

#[test]
fn unreachable_nodes_are_reported() {
    let scratch = Scratch::new("down");
    for (down, want) in [
        (&["n3"][..], vec!["WARNING: node n3 is down", "it"]),
        (&["n3", "n2"], vec!["WARNING: nodes n2 n3 are down", "them"]),
    ] {
        let mut system = FakeSystem::new();
        system.down = down.iter().copied().collect();
        let code = scratch.run(&mut system, &["-C", "set", "r", "p", "v"]);
        assert_eq!(system.printed[0], want[0]);
        let later = format!("WARNING: you'll need to update {} using", want[1]);
        assert!(system.printed[1].starts_with(&later), "{:?}", system.printed);
        assert_eq!(code, i32::from(down.len() == 2));
    }
    // Without other nodes, the command fails and leaves the CIB unchanged.
    let mut system = FakeSystem::new();
    system.nodes = "n1\n";
    assert_eq!(scratch.run(&mut system, &["set", "r", "p", "v"]), 1);
    assert_eq!(system.printed, ["INFO: no other nodes live", "ERROR: set(): failed with rc: 1"]);
    assert!(system.parameters.is_empty());
    system.nodes = "";
    assert_eq!(scratch.run(&mut system, &["sync"]), 69);
    // The command stops at the first node that fails.
    let mut system = FakeSystem::new();
    system.code = 255;
    assert_eq!(scratch.run(&mut system, &["set", "r", "p", "v"]), 1);
    assert_eq!(system.ran.len(), 1);
    assert_eq!(system.printed[1], "ERROR: set(): failed with rc: 255");
    assert!(system.parameters.is_empty());
}

#[test]
fn parallel_remote_shells_are_used() {
    let scratch = Scratch::new("many");
    let root = scratch.0.join("secrets").display().to_string();
    let parent = scratch.0.display().to_string();
    let mut system = FakeSystem::new();
    assert_eq!(scratch.run(&mut system, &["set", "r", "p", "v"]), 0);
    system.programs.extend(["fping", "pdsh", "pdcp"]);
    assert_eq!(scratch.run(&mut system, &["sync"]), 0);
    assert_eq!(system.printed, [format!("INFO: syncing {root} to n2 n3  ...")]);
    assert_eq!(
        system.ran,
        [
            format!("pdsh|-w|,n2,n3,|--|rm|-rf|{root}"),
            format!("pdsh|-w|,n2,n3,|--|mkdir|-p|{parent}"),
            format!("pdcp|-pr|-w|,n2,n3,|--|{root}|{parent}"),
        ]
    );
    system.programs.extend(["pssh", "pscp"]);
    assert_eq!(scratch.run(&mut system, &["sync"]), 0);
    assert_eq!(
        system.ran[0],
        format!("pssh|-q|-i|-H|n2 n3|-x|-o StrictHostKeyChecking=no|--|rm|-rf|{root}")
    );
    assert_eq!(
        system.ran[2],
        format!("pscp|-q|-H|n2 n3|-x|-pr|-x|-o StrictHostKeyChecking=no|--|{root}|{parent}")
    );
}
