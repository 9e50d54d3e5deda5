//! Reads an agent's descriptions from its file.
//!
//! A search must not run the agents for their metadata: a node has hundreds, and each takes up to a
//! second.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use agents::{AgentDirs, AgentName, Class, Metadata};

const SCRIPT_BYTES_MAX: u64 = 256 * 1024;

/// The short and the long description.
pub fn of(agent: &AgentName, dirs: &AgentDirs) -> Option<[String; 2]> {
    let of_file = |path: &Path| script(path).map(|text| of_script(&text));
    match (agent.class, agent.provider.as_deref()) {
        (Class::Ocf, Some("quorate")) => {
            let mut all = agents::builtin::METADATA.iter().flat_map(|it| Metadata::parse(it));
            all.find(|it| it.name == agent.kind).map(|it| [it.shortdesc, it.longdesc])
        }
        (Class::Ocf, Some(provider)) => of_file(&dirs.ocf_agent(provider, &agent.kind)),
        (Class::Stonith, _) => of_file(&dirs.fence_agent(&agent.kind)?),
        (Class::Systemd, _) => {
            let unit = std::fs::read_to_string(dirs.unit_file(&agent.kind)?).ok()?;
            Some([agents::systemd::description_of(&unit)?.to_owned(), String::new()])
        }
        // This reads the script's header.
        (Class::Lsb, _) => {
            agents::run::metadata(agent, dirs).ok().map(|it| [it.shortdesc, it.longdesc])
        }
        _ => None,
    }
}

fn script(path: &Path) -> Option<String> {
    let mut bytes = Vec::new();
    File::open(path).ok()?.take(SCRIPT_BYTES_MAX).read_to_end(&mut bytes).ok()?;
    bytes.starts_with(b"#!").then(|| String::from_utf8_lossy(&bytes).into_owned())
}

/// A resource agent contains its metadata as XML. A fence agent assigns to `docs["shortdesc"]`.
fn of_script(script: &str) -> [String; 2] {
    let xml = between(script, "<resource-agent", "<parameter");
    ["shortdesc", "longdesc"].map(|name| {
        let text = match xml {
            Some(xml) => {
                xml.split_once(&format!("<{name}")).and_then(|it| between(it.1, ">", "</"))
            }
            None => script.split_once(&format!("docs[\"{name}\"] =")).and_then(|(_, rest)| {
                rest.trim_start().strip_prefix('"')?.trim_start_matches('"').split('"').next()
            }),
        };
        // Only a run of the script would replace its variables.
        let words = text.unwrap_or_default().split_whitespace();
        Vec::from_iter(words.filter(|it| !it.starts_with(['$', '\\']))).join(" ")
    })
}

fn between<'a>(text: &'a str, start: &str, end: &str) -> Option<&'a str> {
    Some(text.split_once(start)?.1.split_once(end)?.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn descriptions_are_those_of_the_agent_and_not_of_a_parameter() {
        let parameters = "<parameters><parameter><shortdesc>Port</shortdesc>";
        let own = "<longdesc lang='en'>\nRuns\n it</longdesc><shortdesc>A $X server</shortdesc>";
        assert_eq!(
            of_script(&format!("<resource-agent>{own}{parameters}")),
            ["A server", "Runs it"]
        );
        assert_eq!(of_script(&format!("<resource-agent>{parameters}")), ["", ""]);
        let fence = "\"shortdesc\": \"Port\"\ndocs[\"shortdesc\"] = \"For \\\nIPMI\"\n\
                     docs[\"longdesc\"] = \"\"\"Long\"\"\"";
        assert_eq!(of_script(fence), ["For IPMI", "Long"]);
    }
}
