//! Every command that changes a running cluster, as a case for a site.
//!
//! The names come from the definitions of the operations and of the command line, so a new one fails
//! the test until it has a case.

use plans::Op;
use serde_json::json;
use xml::Element;

use super::configurations::Configuration;
use crate::whole::node_jobs;

/// The node that commands name. The services start there.
pub(super) const TARGET: &str = "n1";
/// What `quorate service` adds, and its unit.
pub(super) const SERVICE: &str = "new";
pub(super) const UNIT: &str = "unit";

/// A test generates it from the commands' definitions.
const REFERENCE: &str = include_str!("../../../../../docs/commands.md");
/// The commands without `--plan`. They change no resource, node or vote of a running cluster. A name
/// includes its subcommands.
const WITHOUT_PLAN: &str = "demo, install, uninstall, cluster create, cluster code, service list, \
    service logs, witness, import, status, incident, timeline, alert list, alert test, explain, whatif, survive, \
    changes, export, web, token list, lock, kv, events";

#[derive(Clone, Debug)]
#[expect(clippy::large_enum_variant, reason = "a run holds one command at a time")]
pub(super) enum Command {
    /// An operation of the page and the API, which the terminal's commands also use.
    Plan(Op),
    /// Of the latest change.
    Undo,
    /// A change of the configuration for which no resource may stop or start.
    Edit(fn(&mut Element)),
    Maintain {
        reboots: bool,
    },
    CancelDrain,
    ReloadService,
    PushService,
    TestService(&'static str),
    CancelTest(&'static str),
    OnAllNodes(node_jobs::Command),
    SetWitness(bool),
    AddDevice,
    AddWatchdog,
    ForceQuorum,
    StopCluster,
    /// After a stop, on one node after the other.
    StartCluster,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Case {
    pub name: String,
    /// Whether the site has one more host than the configuration.
    pub has_spare_host: bool,
    /// These run while the cluster is still healthy.
    pub preparation: Vec<Command>,
    pub commands: Vec<Command>,
    /// Whether a healthy cluster of this configuration has a reason to refuse.
    pub may_refuse: bool,
}

impl Case {
    fn of(name: &str, commands: impl IntoIterator<Item = Command>) -> Case {
        Case { name: name.into(), commands: commands.into_iter().collect(), ..Case::default() }
    }

    fn after(self, preparation: impl IntoIterator<Item = Command>) -> Case {
        Case { preparation: preparation.into_iter().collect(), ..self }
    }

    fn refused_if(self, may_refuse: bool) -> Case {
        Case { may_refuse, ..self }
    }
}

/// The names of all operations, from the message about an unknown one.
fn operations() -> Vec<String> {
    let error = serde_json::from_value::<Op>(json!({ "op": "" })).unwrap_err().to_string();
    let (_, names) = error.split_once("expected one of").unwrap();
    names.split('`').skip(1).step_by(2).map(str::to_owned).collect()
}

/// The last command is the operation, and the others prepare for it.
fn operation(name: &str, configuration: &Configuration) -> Vec<Command> {
    let (resource, primitive) = configuration.subject;
    let last = format!("n{}", configuration.mix.nodes);
    let ban = format!("location away {resource} -inf: {TARGET}");
    let (earlier, mut fields) = match name {
        "stop" | "restart" | "unmanage" | "relocate" => (None, json!({ "resource": resource })),
        "start" => (Some("stop"), json!({ "resource": resource })),
        "manage" => (Some("unmanage"), json!({ "resource": resource })),
        "move" => (None, json!({ "resource": resource, "to": "n2" })),
        "ban" => (None, json!({ "resource": resource, "node": TARGET })),
        "clear" => (Some("ban"), json!({ "resource": resource })),
        "cleanup" => (None, json!({})),
        "standby" | "drain" | "maintenance" => (None, json!({ "node": TARGET })),
        "online" => (Some("standby"), json!({ "node": TARGET })),
        "undrain" => (Some("drain"), json!({ "node": TARGET })),
        "ready" => (Some("maintenance"), json!({ "node": TARGET })),
        "fence" => (None, json!({ "node": TARGET, "sure": TARGET, "action": "off" })),
        "confirm_off" => (None, json!({ "node": last, "sure": last })),
        "set" if primitive.contains("podman") => {
            (None, json!({ "name": "batch-limit", "value": "9" }))
        }
        "set" => (None, json!({ "resource": primitive, "name": "fake", "value": "new" })),
        "configure" | "apply" => (None, json!({ "text": ban })),
        "delete" => (None, json!({ "objects": [resource] })),
        "service" => return vec![service(UNIT)],
        "test" => return vec![Command::TestService(resource)],
        "cancel" => return vec![Command::CancelTest(resource)],
        "undo" => return [operation("ban", configuration), vec![Command::Undo]].concat(),
        _ => panic!("the operation {name} needs a case here"),
    };
    fields["op"] = name.into();
    let mut all = earlier.map(|it| operation(it, configuration)).unwrap_or_default();
    all.push(Command::Plan(serde_json::from_value(fields).unwrap()));
    all
}

/// The names of the commands that have `--plan`.
fn terminal_commands() -> Vec<String> {
    let mut all = Vec::new();
    for help in REFERENCE.split("Usage: quorate ").skip(1).filter_map(|it| it.split("```").next()) {
        let is_word = |it: &&str| it.starts_with(|c: char| c.is_ascii_lowercase());
        let words = help.lines().next().unwrap().split(' ').take_while(is_word);
        let name = Vec::from_iter(words).join(" ");
        let is_listed = |it: &str| format!("{name} ").starts_with(&format!("{it} "));
        if help.lines().any(|it| it.split_whitespace().next() == Some("--plan")) {
            all.push(name);
        } else if !help.contains("\nCommands:") && !WITHOUT_PLAN.split(", ").any(is_listed) {
            panic!("`quorate {name}` needs --plan, or belongs in WITHOUT_PLAN");
        }
    }
    all
}

fn service(unit: &str) -> Command {
    let parts = plans::service::Parts { units: vec![unit.into()], ..Default::default() };
    Command::Plan(parts.operation(SERVICE))
}

fn add_alert(cib: &mut Element) {
    let alert = Element::new("alert").with("id", "hook").with("path", "/hook");
    cib.child_or_new("configuration").child_or_new("alerts").push(alert);
}

fn remove_alert(cib: &mut Element) {
    cib.child_or_new("configuration").retain_children(|it| it.name() != "alerts");
}

fn add_token(cib: &mut Element) {
    let set = generate::parts::pairs("cluster_property_set", plans::TOKEN_SET, &[("ci", "read")]);
    cib.child_or_new("configuration").child_or_new("crm_config").push(set);
}

fn remove_token(cib: &mut Element) {
    let options = cib.child_or_new("configuration").child_or_new("crm_config");
    options.retain_children(|it| it.id() != Some(plans::TOKEN_SET));
}

/// The cases of a command. Those of an operation are not repeated.
fn terminal(name: &str, configuration: &Configuration) -> Vec<Case> {
    use Command::*;
    use node_jobs::Command::{Join, Key, Leave, Link, Rename, ReplaceWitness, Token};
    let (mix, resource) = (configuration.mix, configuration.subject.0);
    let case = |command| Case::of(name, [command]);
    let job = |command| case(OnAllNodes(command));
    let to_last = Op::Relocate { resource: resource.into(), to: Some(format!("n{}", mix.nodes)) };
    let disable_fencing = json!({ "op": "set", "name": "stonith-enabled", "value": "false" });
    let keeps_last_node = configuration.text.contains("resource-discovery=exclusive");
    vec![match name {
        "apply" | "drain" | "undrain" | "undo" | "move" | "service add" | "service start"
        | "service stop" | "service restart" | "service move" | "service retry"
        | "service test" => return Vec::new(),
        "maintain" => {
            let reboot = Case::of("maintain --reboot", [Maintain { reboots: true }]);
            return vec![case(Maintain { reboots: false }), reboot];
        }
        "jobs cancel" => Case::of(name, [Plan(Op::Drain { node: TARGET.into() }), CancelDrain]),
        "service set" => case(service("other")).after([service(UNIT)]),
        "service remove" => {
            case(Plan(Op::Delete { objects: vec![SERVICE.into()] })).after([service(UNIT)])
        }
        "service reload" => case(ReloadService).after([service(UNIT)]),
        "service push" => case(PushService).after([service(UNIT)]),
        "doctor" => return vec![job(Token), Case::of("a new link", [OnAllNodes(Link)])],
        "alert add webhook" | "alert add mail" => case(Edit(add_alert)),
        "alert remove" => case(Edit(remove_alert)).after([Edit(add_alert)]),
        "token add" => case(Edit(add_token)),
        "token remove" => case(Edit(remove_token)).after([Edit(add_token)]),
        "cluster join" => Case { has_spare_host: true, ..job(Join).after([OnAllNodes(Leave)]) },
        // Both submit the same job. This node has a service to hand over.
        "cluster leave" => job(Leave).after([Plan(to_last)]).refused_if(keeps_last_node),
        "cluster remove" => job(Leave).refused_if(keeps_last_node),
        "cluster start" => Case::of(name, [StopCluster, StartCluster]),
        "cluster stop" => case(StopCluster),
        "cluster rename" => job(Rename),
        "cluster rotate-key" => job(Key),
        "cluster add-fence" => {
            let unfenced = Plan(serde_json::from_value(disable_fencing).unwrap());
            let has_two_votes = mix.nodes == 2 && !mix.has_witness();
            let watchdog = Case::of("cluster add-fence watchdog", [AddWatchdog]);
            return vec![case(AddDevice).after([unfenced]), watchdog.refused_if(has_two_votes)];
        }
        // Two nodes with a watchdog must keep their witness.
        "cluster add-witness" => {
            case(SetWitness(true)).after([SetWitness(false)]).refused_if(mix.has_sbd())
        }
        "cluster remove-witness" => {
            case(SetWitness(false)).after([SetWitness(true)]).refused_if(mix.has_sbd())
        }
        "cluster replace-witness" => job(ReplaceWitness).after([SetWitness(true)]),
        "cluster force-quorum" => case(ForceQuorum).after([SetWitness(true)]),
        _ => panic!("`quorate {name}` needs a case here"),
    }]
}

pub(super) fn all(configuration: &Configuration) -> Vec<Case> {
    // A live node cannot be confirmed to be off.
    let of_operation = |name: &String| {
        let case = Case::of(&format!("the operation {name}"), operation(name, configuration));
        case.refused_if(name == "confirm_off")
    };
    let (operations, commands) = (operations(), terminal_commands());
    assert!(operations.len() >= 24 && commands.len() >= 29, "{operations:?} {commands:?}");
    let of_commands = commands.iter().flat_map(|it| terminal(it, configuration));
    operations.iter().map(of_operation).chain(of_commands).collect()
}
