//! `cibsecret`: keeps sensitive resource parameters out of the CIB.
//!
//! The CIB holds the placeholder `lrm://`. Every node stores the value and its MD5 digest in files
//! that only root can read ([`store`]), and the executor substitutes the value when it runs the
//! agent. The files are copied to other nodes with pssh, pdsh or ssh ([`peers`]).
//! Source: `spec/cli-pacemaker.md` §7.6, `spec/pacemaker-cluster.md` §16.6. Texts and exit statuses
//! are those observed with Pacemaker 2.1.5.

mod peers;
mod store;
mod system;

#[cfg(test)]
mod tests;

use admin::source::CibLocation;
use base::CrmExit;
use base::options::{Table, flag, version_text};

use self::store::Store;
use self::system::{RealSystem, System};
use crate::output::print_best_effort;

/// The value of a secret parameter in the CIB.
const PLACEHOLDER: &str = "lrm://";

/// Each command and its number of arguments.
const COMMANDS: [(&str, usize); 7] = [
    ("set", 3),
    ("get", 2),
    ("check", 2),
    ("stash", 2),
    ("unstash", 2),
    ("delete", 2),
    ("sync", 0),
];

pub(crate) const TABLE: Table = Table {
    tool: "cibsecret",
    summary: "manage sensitive information in Pacemaker CIB",
    usage: "[options] command [parameters]",
    groups: &[],
    options: &[flag("no-cib", 'C', "", "Neither read nor write the CIB, only the local files")],
    formats: &[],
    notes: "Commands:\n\
            set RESOURCE PARAMETER VALUE   store VALUE as a secret parameter\n\
            get RESOURCE PARAMETER         show a secret as it is stored on this node\n\
            check RESOURCE PARAMETER       verify a secret against its stored MD5 digest\n\
            stash RESOURCE PARAMETER       move a value from the CIB into a secret (not with -C)\n\
            unstash RESOURCE PARAMETER     put a secret back into the CIB (not with -C)\n\
            delete RESOURCE PARAMETER      remove a parameter and its secret\n\
            sync                           copy all secrets of this node to all other nodes\n\
            \n\
            Secrets are plain files in /var/lib/pacemaker/lrm/secrets that only root can read.\n\
            They are copied to other nodes by pssh, pdsh or ssh, whichever is found first; nodes that\n\
            do not answer fping (or ping) are skipped and need \"cibsecret sync\" later. A change\n\
            to a secret does not change the CIB: the agent gets it on its next run. Run this on a\n\
            cluster node, not on a Pacemaker Remote node.",
};

/// The command names, for shell completion.
pub(crate) fn commands() -> Vec<&'static str> {
    COMMANDS.iter().map(|(name, _)| *name).collect()
}

fn help() -> String {
    let mut text = format!(
        "cibsecret - {}\n\nUsage:\n    cibsecret [<options>] <command> [<parameters>]\n\nOptions:\n    \
         --help         Show this text\n    --version      Show the version\n    \
         -C, --no-cib   Neither read nor write the CIB, only the local files\n    \
         -Q, --quiet    Print only results and errors\n    \
         -V, --verbose  Show the commands that are run on other nodes\n\n",
        TABLE.summary
    );
    text.push_str(TABLE.notes);
    text.push_str(
        "\n\nExamples:\n    cibsecret set ipmi_node1 passwd SecreT_PASS\n    \
         cibsecret check ipmi_node1 passwd\n    cibsecret stash ipmi_node2 passwd\n    \
         cibsecret sync\n",
    );
    text
}

/// An error carries only the exit status; its message has already been printed.
type CommandResult = Result<(), CrmExit>;

pub fn main(location: &CibLocation, args: &[String]) -> i32 {
    let words: Vec<&str> = args.iter().skip(1).map(String::as_str).collect();
    let mut real = RealSystem::new(location.clone());
    match run(&mut real, &Store::default(), &words) {
        Ok(()) => CrmExit::Ok.code(),
        Err(exit) => exit.code(),
    }
}

fn usage(exit: CrmExit) -> CommandResult {
    print_best_effort(&help());
    if exit == CrmExit::Ok { Ok(()) } else { Err(exit) }
}

fn run(system: &mut dyn System, store: &Store, words: &[&str]) -> CommandResult {
    let mut with_cib = true;
    let mut words = words;
    // Options must precede the command. Later words are data, even if they start with `-`.
    while let [option, rest @ ..] = words
        && option.starts_with('-')
    {
        match *option {
            "--help" => return usage(CrmExit::Ok),
            "--version" => {
                print_best_effort(&version_text());
                return Ok(());
            }
            "-C" | "--no-cib" => with_cib = false,
            "-Q" | "--quiet" => system.set_quiet(),
            "-V" | "--verbose" => system.set_verbose(),
            _ => return usage(CrmExit::Usage),
        }
        words = rest;
    }
    let Some((name, parameters)) = words.split_first() else { return usage(CrmExit::Usage) };
    let Some((name, argument_count)) = COMMANDS.iter().find(|(known, _)| known == name) else {
        return usage(CrmExit::Usage);
    };
    // A wrong argument count has a different exit status than an unknown command.
    if *argument_count != parameters.len() {
        return usage(CrmExit::Error);
    }
    if peers::RemoteShell::choose(system).is_none() {
        system.error("please install pssh, pdsh, or ssh to run cibsecret");
        return Err(CrmExit::NotInstalled);
    }
    if !system.is_controller_running() {
        system.error("pacemaker not running? cibsecret needs pacemaker");
        return Err(CrmExit::Unavailable);
    }
    let mut job = Job { system, store, with_cib, name };
    match (*name, parameters) {
        ("sync", _) => job.sync(),
        ("set", [resource, parameter, value]) => job.set(resource, parameter, value),
        (_, [resource, parameter]) => match *name {
            "get" => job.get(resource, parameter).map(|value| job.system.print(&value)),
            "check" => job.get(resource, parameter).map(drop),
            "stash" => job.stash(resource, parameter),
            "unstash" => job.unstash(resource, parameter),
            _ => job.delete(resource, parameter),
        },
        _ => usage(CrmExit::Error),
    }
}

/// The context of the running command.
struct Job<'a> {
    system: &'a mut dyn System,
    store: &'a Store,
    /// False with `--no-cib`.
    with_cib: bool,
    /// The command's name, such as `stash`.
    name: &'a str,
}

impl Job<'_> {
    /// Reports that the command failed partway through.
    fn failed(&mut self, code: i32) -> CrmExit {
        self.system.error(&format!("{}(): failed with rc: {code}", self.name));
        CrmExit::Error
    }

    /// The parameter's value in the CIB, or an empty string if it is not set.
    fn value(&mut self, resource: &str, parameter: &str) -> Result<String, CrmExit> {
        match self.system.value(resource, parameter) {
            Ok(value) => Ok(value.unwrap_or_default()),
            Err(why) => {
                self.system.error(&why);
                Err(CrmExit::Nosuch)
            }
        }
    }

    /// Sets the parameter in the CIB, or with `None` deletes it.
    fn change(&mut self, resource: &str, parameter: &str, value: Option<&str>) -> CommandResult {
        let done = self.system.change(resource, parameter, value);
        done.map_err(|exit| self.failed(exit.code()))
    }

    fn set(&mut self, resource: &str, parameter: &str, value: &str) -> CommandResult {
        if self.with_cib {
            let old = self.value(resource, parameter)?;
            if !old.is_empty() && old != PLACEHOLDER && old != value {
                self.system.error(&format!(
                    "CIB value <{old}> different for {resource} parameter {parameter}; please \
                     delete it first"
                ));
                return Err(CrmExit::Config);
            }
        }
        self.store_secret(resource, parameter, value)
    }

    /// Stores a secret on all nodes, and the placeholder in the CIB.
    fn store_secret(&mut self, resource: &str, parameter: &str, value: &str) -> CommandResult {
        let secret_file = self.secret_file(resource, parameter)?;
        if let Err(error) = secret_file.write(value) {
            self.system.print_error(&format!("{}: {error}", secret_file.path().display()));
            return Err(self.failed(1));
        }
        self.distribute(&secret_file)?;
        if self.with_cib {
            self.change(resource, parameter, Some(PLACEHOLDER))?;
        }
        Ok(())
    }

    fn secret_file(
        &mut self,
        resource: &str,
        parameter: &str,
    ) -> Result<store::SecretFile, CrmExit> {
        self.store.secret_file(resource, parameter).map_err(|name| {
            self.system.error(&format!(
                "\"{name}\" is not a valid resource or parameter name for a secret: expected \
                 a file name of letters, digits and \"_-.:@%+=,\" that does not start with \"-\""
            ));
            CrmExit::InvalidParam
        })
    }

    /// Copies a secret's files to the other nodes, or deletes them there.
    fn distribute(&mut self, secret_file: &store::SecretFile) -> CommandResult {
        let verb_and_preposition =
            if self.name == "delete" { ("deleting", "from") } else { ("syncing", "to") };
        let peers = self.peers(verb_and_preposition, &secret_file.path().display().to_string())?;
        let (dir, path, sign) = secret_file.names();
        let mut code = peers.run(self.system, &["mkdir", "-p", &dir]);
        if code == 0 {
            code = if secret_file.path().exists() {
                peers.copy(self.system, &[&path, &sign], &dir)
            } else {
                peers.run(self.system, &["rm", "-f", &path, &sign])
            };
        }
        if code == 0 { Ok(()) } else { Err(self.failed(code)) }
    }

    /// Finds the other reachable nodes and announces the operation on `path`, as in "syncing PATH
    /// to NODES". Fails if there are none.
    fn peers(
        &mut self,
        verb_and_preposition: (&str, &str),
        path: &str,
    ) -> Result<peers::Peers, CrmExit> {
        let peers = peers::Peers::find(self.system)?;
        if peers.is_empty() {
            self.system.info("no other nodes live");
            return Err(self.failed(1));
        }
        let (verb, direction) = verb_and_preposition;
        self.system.info(&format!("{verb} {path} {direction} {}  ...", peers.listed()));
        Ok(peers)
    }

    fn sync(&mut self) -> CommandResult {
        let root = self.store.root().display().to_string();
        // Syncing from a node without secrets would delete them on all other nodes.
        if !self.store.root().is_dir() {
            self.system.error(&format!(
                "{root} does not exist on this node, nothing to sync; run \"cibsecret sync\" on a \
                 node that has the secrets"
            ));
            return Err(CrmExit::Nosuch);
        }
        let parent = self.store.root().parent().map(|dir| dir.display().to_string());
        let parent = parent.unwrap_or_else(|| "/".into());
        let peers = self.peers(("syncing", "to"), &root)?;
        let mut code = peers.run(self.system, &["rm", "-rf", &root]);
        if code == 0 {
            code = peers.run(self.system, &["mkdir", "-p", &parent]);
        }
        if code == 0 {
            code = peers.copy(self.system, &[&root], &parent);
        }
        if code == 0 { Ok(()) } else { Err(self.failed(code)) }
    }

    /// Reads a secret and verifies its digest.
    fn get(&mut self, resource: &str, parameter: &str) -> Result<String, CrmExit> {
        let of = format!("resource {resource} parameter {parameter}");
        if self.with_cib && self.value(resource, parameter)? != PLACEHOLDER {
            self.system.error(&format!("{of} not set as secret, nothing to check"));
            return Err(CrmExit::Config);
        }
        let secret_file = self.secret_file(resource, parameter)?;
        let Some(sign) = secret_file.sign() else {
            self.system.error(&format!("no MD5 hash for {of}"));
            return Err(CrmExit::Osfile);
        };
        match secret_file.value() {
            Some(value) if store::digest(&value) == sign => Ok(value),
            _ => {
                self.system.error(&format!("MD5 hash mismatch for {of}"));
                Err(CrmExit::Digest)
            }
        }
    }

    /// Fails if `--no-cib` was given.
    fn needs_cib(&mut self) -> CommandResult {
        if self.with_cib {
            return Ok(());
        }
        self.system.error(&format!("no access to Pacemaker, {} not supported", self.name));
        Err(CrmExit::Usage)
    }

    fn stash(&mut self, resource: &str, parameter: &str) -> CommandResult {
        self.needs_cib()?;
        let value = self.value(resource, parameter)?;
        let (exit, text) = match value.as_str() {
            "" => (
                CrmExit::Nosuch,
                format!("nothing to stash for resource {resource} parameter {parameter}"),
            ),
            PLACEHOLDER => (
                CrmExit::Exists,
                format!(
                    "resource {resource} parameter {parameter} already set as secret, nothing to \
                     stash"
                ),
            ),
            _ => return self.store_secret(resource, parameter, &value),
        };
        self.system.error(&text);
        Err(exit)
    }

    fn unstash(&mut self, resource: &str, parameter: &str) -> CommandResult {
        self.needs_cib()?;
        let secret_file = self.secret_file(resource, parameter)?;
        let Some(value) = secret_file.value().filter(|value| !value.is_empty()) else {
            self.system.error(&format!(
                "nothing to unstash for resource {resource} parameter {parameter}"
            ));
            return Err(CrmExit::Nosuch);
        };
        if self.value(resource, parameter)? != PLACEHOLDER {
            self.system.warn(&format!(
                "resource {resource} parameter {parameter} not set as secret, but we have local \
                 value so proceeding anyway"
            ));
        }
        self.remove(&secret_file);
        self.distribute(&secret_file)?;
        self.change(resource, parameter, Some(&value))
    }

    fn remove(&mut self, secret_file: &store::SecretFile) {
        // Continue after an error, so that the secret is still deleted on the other nodes.
        if let Err(error) = secret_file.remove() {
            self.system.print_error(&format!("{}: {error}", secret_file.path().display()));
        }
    }

    fn delete(&mut self, resource: &str, parameter: &str) -> CommandResult {
        if self.with_cib {
            self.value(resource, parameter)?;
        }
        let secret_file = self.secret_file(resource, parameter)?;
        self.remove(&secret_file);
        self.distribute(&secret_file)?;
        if self.with_cib {
            self.change(resource, parameter, None)?;
        }
        Ok(())
    }
}
