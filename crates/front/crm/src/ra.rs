//! Formats the metadata of resource agents.

use agents::class::{AgentName, Class};
use agents::meta::{Metadata, Parameter};
use cib::settings::{CLUSTER, Daemon, FENCING, Setting};

use crate::console;
use crm_language::InstalledAgents;

/// Reads an agent's metadata, or prints why it cannot.
pub(crate) fn metadata(agents: &InstalledAgents, name: &AgentName) -> Option<Metadata> {
    agents.metadata(name).map_err(|why| console::problems(&why)).ok()
}

/// `ra classes`: one class per line, OCF with its providers.
pub fn classes(installed: &InstalledAgents) -> String {
    let mut classes = installed.places().classes();
    classes.sort_by_key(|class| class.as_str());
    let mut text = String::new();
    for class in classes {
        text.push_str(class.as_str());
        if class == Class::Ocf {
            text.push_str(" / ");
            text.push_str(&installed.places().providers().join(" "));
        }
        text.push('\n');
    }
    text
}

/// Lays out words row by row, in as many columns as fit.
pub fn columns(words: &[String], width: usize) -> String {
    let longest = words.iter().map(|word| word.chars().count()).max().unwrap_or(0);
    let count = (width / (longest + 2)).max(1);
    let cell = width / count;
    let mut text = String::new();
    for row in words.chunks(count) {
        let line: String = row.iter().map(|word| format!("{word:<cell$}")).collect();
        text.push_str(line.trim_end());
        text.push('\n');
    }
    text
}

/// Whether `ra info` lists the advised timeout and interval of this action.
fn is_advised(action: &str) -> bool {
    !matches!(action, "meta-data" | "metadata" | "validate-all" | "usage" | "help" | "methods")
}

/// The description of one cluster option.
pub fn setting(setting: &Setting) -> String {
    let (shortdesc, parameters) = ("Cluster option".into(), vec![parameter_of(setting)]);
    info_page(&Metadata { shortdesc, parameters, ..Metadata::default() }, setting.name, &[])
}

/// `ra info` for a daemon: the cluster options that it reads. Pacemaker 1 daemon names are
/// accepted. Returns `None` if `name` is not a daemon.
pub fn daemon(name: &str) -> Option<String> {
    let (what, options): (&str, Vec<&Setting>) = match name {
        "pacemaker-fenced" | "stonithd" | "stonith-ng" => {
            ("Parameters that every fence device takes", FENCING.iter().collect())
        }
        "cluster" => ("Cluster options", CLUSTER.iter().collect()),
        _ => {
            let (what, daemon) = match name {
                "pacemaker-schedulerd" | "pengine" => ("scheduler", Daemon::Schedulerd),
                "pacemaker-controld" | "crmd" => ("controller", Daemon::Controld),
                "pacemaker-based" | "cib" => ("CIB manager", Daemon::Based),
                _ => return None,
            };
            let own = CLUSTER.iter().filter(|setting| setting.daemon == Some(daemon));
            (what, own.collect())
        }
    };
    let parameters = options.into_iter().map(parameter_of).collect();
    let shortdesc = match name {
        "pacemaker-fenced" | "stonithd" | "stonith-ng" | "cluster" => what.to_owned(),
        _ => format!("Cluster options that the {what} reads"),
    };
    Some(info_page(&Metadata { shortdesc, parameters, ..Metadata::default() }, name, &[]))
}

fn parameter_of(setting: &Setting) -> Parameter {
    Parameter {
        name: setting.name.to_owned(),
        shortdesc: setting.short.to_owned(),
        longdesc: setting.long().to_owned(),
        content_type: setting.kind.ocf_name().to_owned(),
        default: setting.default.map(str::to_owned),
        ..Parameter::default()
    }
}

/// `ra info`: formats an agent's metadata.
pub fn info(metadata: &Metadata, name: &AgentName) -> String {
    let common: &[Setting] = if name.class == Class::Stonith { FENCING } else { &[] };
    info_page(metadata, &name.to_string(), common)
}

/// The text of `ra info`. The settings in `common` are listed after the agent's own parameters.
fn info_page(metadata: &Metadata, name: &str, common: &[Setting]) -> String {
    let mut text = String::new();
    if metadata.shortdesc.is_empty() {
        text.push_str(&format!("{name}\n"));
    } else {
        text.push_str(&format!("{} ({name})\n", metadata.shortdesc.trim()));
    }
    let long = metadata.longdesc.trim();
    if !long.is_empty() {
        text.push_str(&format!("\n{long}\n"));
    }
    if !metadata.parameters.is_empty() || !common.is_empty() {
        text.push_str("\nParameters (*: required, []: default):\n");
        for parameter in &metadata.parameters {
            text.push('\n');
            text.push_str(&parameter_text(parameter));
        }
        // Parameters of all fence devices, which the fencer reads rather than the agent.
        for setting in common {
            text.push('\n');
            text.push_str(&parameter_text(&parameter_of(setting)));
        }
    }
    let advised: Vec<_> = metadata.actions.iter().filter(|a| is_advised(&a.name)).collect();
    if !advised.is_empty() {
        text.push_str("\nOperations' defaults (advisory minimum):\n\n");
        for action in advised {
            let mut line = format!("    {:<13}", action.name);
            let mut add = |key: &str, value: &Option<String>| {
                if let Some(value) = value.as_deref().filter(|value| !value.is_empty()) {
                    line.push_str(&format!(" {key}={value}"));
                }
            };
            add("depth", &action.depth);
            add("role", &action.role);
            add("timeout", &action.timeout);
            add("interval", &action.interval);
            add("start-delay", &action.start_delay);
            text.push_str(line.trim_end());
            text.push('\n');
        }
    }
    text
}

fn parameter_text(parameter: &Parameter) -> String {
    let mark = if parameter.required { "*" } else { "" };
    let mut kind = parameter.content_type.clone();
    if kind.is_empty() {
        kind.push_str("string");
    }
    let default = match parameter.default.as_deref() {
        Some(default) if !default.is_empty() => format!(", [{default}]"),
        _ => String::new(),
    };
    let short = match parameter.shortdesc.trim() {
        "" => String::new(),
        short => format!(": {short}"),
    };
    let mut text = format!("{}{mark} ({kind}{default}){short}\n", parameter.name);
    let long = parameter.longdesc.trim();
    if !long.is_empty() && long != parameter.shortdesc.trim() {
        for line in long.lines() {
            text.push_str(&format!("    {line}\n"));
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_share_the_width() {
        let words: Vec<String> =
            ["AoEtarget", "AudibleAlarm", "CTDB", "openstack-cinder-volume"].map(Into::into).into();
        assert_eq!(
            columns(&words, 80),
            "AoEtarget                 AudibleAlarm              CTDB\nopenstack-cinder-volume\n"
        );
        assert_eq!(columns(&[], 80), "");
    }

    #[test]
    fn fence_agent_info_lists_common_parameters() {
        let metadata = Metadata::parse("<resource-agent name='f'/>").unwrap();
        let text = info(&metadata, &AgentName::new(Class::Stonith, None, "f"));
        assert!(text.contains("\npcmk_host_map (string): "), "{text}");
        let text = info(&metadata, &AgentName::new(Class::Ocf, Some("t"), "f"));
        assert!(!text.contains("pcmk_"), "{text}");
    }

    #[test]
    fn info_has_the_layout_of_the_handbook() {
        let metadata = Metadata::parse(
            "<resource-agent name='X'><shortdesc lang='en'>Does X</shortdesc>\
             <longdesc lang='en'>Line one.\nLine two.</longdesc><parameters>\
             <parameter name='ip' required='1'><shortdesc>IP</shortdesc>\
             <longdesc>The address\nto manage</longdesc><content type='string' default=''/></parameter>\
             <parameter name='n'><shortdesc>N</shortdesc><content type='integer' default='5'/></parameter>\
             </parameters><actions><action name='start' timeout='20s'/>\
             <action name='monitor' depth='0' timeout='20s' interval='10s'/>\
             <action name='meta-data' timeout='5s'/></actions></resource-agent>",
        )
        .unwrap();
        let name = AgentName::new(Class::Ocf, Some("t"), "X");
        assert_eq!(
            info(&metadata, &name),
            "Does X (ocf:t:X)\n\nLine one.\nLine two.\n\nParameters (*: required, []: default):\n\n\
             ip* (string): IP\n    The address\n    to manage\n\nn (integer, [5]): N\n\n\
             Operations' defaults (advisory minimum):\n\n    start         timeout=20s\n    \
             monitor       depth=0 timeout=20s interval=10s\n"
        );
    }
}
