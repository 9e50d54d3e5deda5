//! Supports cluster-glue's stonith plugins, such as `external/ipmi`, `meatware` and `null`. They
//! are scripts or shared libraries run by the `stonith` command. `fence_legacy` wraps that command
//! as a fence agent.
//!
//! Source: `spec/agents.md` §5.1, §5.4; stonith(8) and the command's own help.

use std::path::PathBuf;
use std::time::Duration;

use crate::call::Command;
use crate::exit_status::Ended;
use crate::fence::{FenceCall, metadata_command};
use crate::find::{AgentDirs, is_executable};

/// How long the `stonith` command may take to list its plugins.
const LISTING_TIMEOUT: Duration = Duration::from_secs(20);

/// The program that implements a fence agent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FenceProgram {
    /// The agent itself.
    Agent(PathBuf),
    /// A plugin, through `fence_legacy`.
    Plugin {
        /// The path of `fence_legacy`.
        legacy: PathBuf,
        /// The plugin's name.
        kind: String,
    },
}

impl FenceProgram {
    /// The process for an action.
    pub fn command(&self, call: &FenceCall) -> Command {
        match self {
            FenceProgram::Agent(program) => call.command(program),
            FenceProgram::Plugin { legacy, kind } => {
                // Plugins get the target's node name, as an argument of the `stonith` command.
                let mut call = call.clone();
                call.params.insert("plugin".into(), kind.clone());
                call.params.insert("pcmk_host_argument".into(), "none".into());
                call.command(legacy)
            }
        }
    }

    /// The command that prints the metadata from which the agent's capabilities are read. All
    /// plugins have the capabilities of `fence_legacy`.
    pub fn metadata_command(&self) -> Command {
        match self {
            FenceProgram::Agent(program) | FenceProgram::Plugin { legacy: program, .. } => {
                metadata_command(program)
            }
        }
    }
}

impl AgentDirs {
    /// Finds the program for a fence agent; `None` if it is not installed.
    pub fn fence_program(&self, kind: &str) -> Option<FenceProgram> {
        if let Some(agent) = self.fence_agent(kind) {
            return Some(FenceProgram::Agent(agent));
        }
        self.stonith_command().filter(|_| self.has_plugin(kind))?;
        let legacy = self.fence_agent("fence_legacy")?;
        Some(FenceProgram::Plugin { legacy, kind: kind.to_owned() })
    }

    /// The path of cluster-glue's `stonith` command, if installed.
    fn stonith_command(&self) -> Option<PathBuf> {
        self.fence.iter().map(|dir| dir.join("stonith")).find(|path| is_executable(path))
    }

    fn has_plugin(&self, kind: &str) -> bool {
        let parts: Vec<&str> = kind.split('/').collect();
        let plain = |part: &&str| !part.is_empty() && !part.starts_with('.');
        if parts.len() > 2 || !parts.iter().all(plain) {
            return false;
        }
        // Every plugin has a shared library. Some, like `external`, run scripts from a directory of
        // the same name.
        self.plugins.iter().any(|folder| {
            let library = folder.join("stonith2").join(format!("{}.so", parts[0]));
            let is_script = |name: &&str| is_executable(&folder.join("external").join(name));
            library.is_file() && (parts[0] != "external" || parts.get(1).is_some_and(is_script))
        })
    }

    /// The names of the plugins, as the `stonith` command lists them.
    pub fn plugins(&self) -> Vec<String> {
        let Some(stonith) = self.stonith_command() else { return Vec::new() };
        let ran = crate::run::command(&Command::new(stonith, &["-s", "-L"]), LISTING_TIMEOUT);
        if ran.ended != Ended::Exited(0) {
            return Vec::new();
        }
        ran.stdout
            .lines()
            .map(str::trim)
            .filter(|line| !line.is_empty())
            .map(str::to_owned)
            .collect()
    }

    /// The process that prints a plugin's metadata; [`metadata`] reads its output.
    pub(crate) fn plugin_metadata(&self, kind: &str) -> Option<Command> {
        let stonith = self.stonith_command()?;
        Some(Command::new(stonith, &["-s", "-t", kind, "-m"]))
    }
}

/// Converts a plugin's metadata to Pacemaker's format; `None` if the text is invalid.
pub(crate) fn metadata(kind: &str, text: &str) -> Option<String> {
    let (_, rest) = text.split_once("<longdesc lang=\"en\">\n")?;
    let (long, rest) = rest.split_once("\n</longdesc>")?;
    let (_, rest) = rest.split_once("<shortdesc lang=\"en\">")?;
    let (short, rest) = rest.split_once("</shortdesc>\n")?;
    let (parameters, _) = rest.rsplit_once("\n<actions>")?;
    Some(format!(
        r#"<?xml version="1.0"?>
<!DOCTYPE resource-agent SYSTEM "ra-api-1.dtd">
<resource-agent name="{kind}">
  <version>1.0</version>
  <longdesc lang="en">
{long}
  </longdesc>
  <shortdesc lang="en">{short}</shortdesc>
{parameters}
  <actions>
    <action name="start"   timeout="20" />
    <action name="stop"    timeout="15" />
    <action name="status"  timeout="20" />
    <action name="monitor" timeout="20" interval="3600"/>
    <action name="meta-data"  timeout="15" />
  </actions>
  <special tag="heartbeat">
    <version>2.0</version>
  </special>
</resource-agent>
"#
    ))
}

/// Creates a mock cluster-glue with two plugins in `libraries`, and `script` as `stonith`.
#[cfg(test)]
fn install(root: &std::path::Path, libraries: &str, script: &str) {
    use std::os::unix::fs::PermissionsExt as _;
    let write = |path: &str, text: &str| {
        let path = root.join(path);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(&path, text).unwrap();
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o755)).unwrap();
    };
    write("usr/sbin/stonith", script);
    write("usr/sbin/fence_legacy", "#!/bin/sh\n");
    for (file, text) in
        [("stonith2/null.so", ""), ("stonith2/external.so", ""), ("external/ssh", "#!/bin/sh\n")]
    {
        write(&format!("{libraries}/stonith/plugins/{file}"), text);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::class::{AgentName, Class};
    use crate::meta::Metadata;

    /// What `stonith -t TYPE -m` prints.
    const PRINTED: &str = r#"<?xml version="1.0"?>
<!DOCTYPE resource-agent SYSTEM "ra-api-1.dtd">
<resource-agent name="null">
<version>1.0</version>
<longdesc lang="en">
A device
that does nothing
</longdesc>
<shortdesc lang="en">nothing</shortdesc>
<parameters><parameter name="hostlist" unique="0" required="1"><content type="string" />
<shortdesc lang="en">
Hosts</shortdesc>
<longdesc lang="en">
Its hosts</longdesc>
</parameter>
</parameters>
<actions>
<action name="start"   timeout="20" />
</actions>
</resource-agent>
"#;

    #[test]
    fn plugins_are_agents_where_cluster_glue_is_installed() {
        for libraries in ["usr/lib", "usr/lib64"] {
            plugins_are_agents(libraries);
        }
    }

    fn plugins_are_agents(libraries: &str) {
        let root = tempfile::TempDir::with_prefix("agents-plugin-").unwrap().keep();
        let agent_dirs = AgentDirs::under(&root);
        assert_eq!(agent_dirs.fence_program("null"), None);
        let script = format!(
            "#!/bin/sh\ncase \"$*\" in *-L) echo external/ssh; echo null;; *'-t null -m') cat <<'X'\n{PRINTED}X\n;; *) exit 1;; esac\n"
        );
        install(&root, libraries, &script);
        for (kind, exists) in [
            ("null", true),
            ("external/ssh", true),
            ("external/none", false),
            ("external", false),
            ("nothing", false),
            ("external/../ssh", false),
            ("external/..", false),
            ("", false),
        ] {
            let name = AgentName::new(Class::Stonith, None, kind);
            assert_eq!(agent_dirs.fence_program(kind).is_some(), exists, "{kind}");
            assert_eq!(agent_dirs.exists(&name), exists, "{kind}");
        }
        assert_eq!(
            agent_dirs.agents(Class::Stonith, None),
            ["external/ssh", "null", "fence_legacy"]
        );
        let name = AgentName::new(Class::Stonith, None, "null");
        let read = crate::run::metadata(&name, &agent_dirs).unwrap();
        assert!(read.parameter("hostlist").unwrap().required);
        assert_eq!(
            (read.longdesc.as_str(), read.shortdesc.as_str()),
            ("A device\nthat does nothing", "nothing")
        );
        assert!(read.action("monitor").is_some());
        std::fs::remove_dir_all(root).unwrap();
    }

    #[test]
    fn a_plugin_gets_its_parameters_and_its_target_by_name() {
        let legacy = PathBuf::from("/usr/sbin/fence_legacy");
        let plugin = FenceProgram::Plugin { legacy, kind: "external/ssh".into() };
        let call = FenceCall {
            action: "reboot".into(),
            target: Some("n1".into()),
            alias: Some("other".into()),
            params: [("hostlist".to_owned(), "n1 n2".to_owned())].into(),
            ..FenceCall::default()
        };
        let input = String::from_utf8(plugin.command(&call).stdin.unwrap()).unwrap();
        assert_eq!(input, "action=reboot\nnodename=n1\nhostlist=n1 n2\nplugin=external/ssh\n");
    }

    #[test]
    fn invalid_metadata_is_rejected() {
        assert!(Metadata::parse(&metadata("null", PRINTED).unwrap()).is_ok());
        for text in ["", "<longdesc lang=\"en\">\n", "Invalid device type"] {
            assert_eq!(metadata("x", text), None);
        }
    }
}
