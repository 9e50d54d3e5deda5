//! pacemaker-schedulerd: the DC's controller sends it the CIB and receives a transition graph.
//!
//! [`Core`] computes the reply and decides whether to save the input. The shell owns the IPC
//! endpoint, the worker thread, the clock and the files. Source: `spec/pacemaker-ipc.md` §7.4.

mod compress;
mod queue;
pub mod shell;
mod store;
mod worker;

use std::borrow::Cow;
use std::sync::Arc;

use cib::schema::{self, Version};
use cib::settings::Values;
use health::Drain;
use scheduler::decision::Decision;
use scheduler::drain::{self, Outcome};
use scheduler::held::{Busy, Held};
use scheduler::model::{Message, Severity};
use scheduler::options::Options;
use scheduler::{Input, PlanOptions};
use xml::Element;

use crate::cluster::envelope;

/// In a request, the id of a sick node to drain. In the reply, the [`health::Answer`] about it.
pub(crate) const DRAIN_NODE: &str = "quorate-drain-node";
pub(crate) const DRAIN_ANSWER: &str = "quorate-drain";
/// In a request, an element for each [`Busy`] action.
const BUSY: &str = "quorate-busy";
/// Set in a reply whose graph has only the actions that are independent of the busy ones.
pub(crate) const PARTIAL: &str = "quorate-partial";

pub(crate) fn add_busy(request: &mut Element, Busy { resource, node, stops }: Busy<'_>) {
    let busy = Element::new(BUSY).with("resource", resource).with("node", node);
    request.push(if stops { busy.with("stops", "1") } else { busy });
}

fn read_busy(xml: &Element) -> Busy<'_> {
    let text = |name| xml.get(name).unwrap_or("");
    Busy { resource: text("resource"), node: text("node"), stops: xml.has("stops") }
}

/// A series of numbered files in which scheduler inputs are saved.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Series {
    Error,
    Warn,
    /// No errors or warnings.
    Input,
}

impl Series {
    /// The file name prefix.
    pub fn name(self) -> &'static str {
        match self {
            Series::Error => "pe-error",
            Series::Warn => "pe-warn",
            Series::Input => "pe-input",
        }
    }

    /// The maximum number of files in the series; negative for no limit.
    fn limit(self, options: &Options) -> i64 {
        match self {
            Series::Error => options.error_inputs_max,
            Series::Warn => options.warning_inputs_max,
            Series::Input => options.inputs_max,
        }
    }
}

/// Whether and where to save a scheduler input.
#[derive(Clone, Debug)]
pub enum SaveDecision {
    /// It is identical to the last saved input.
    Unchanged,
    Save {
        series: Series,
        /// The maximum number of files in the series; negative for no limit.
        wrap: i64,
    },
    /// The limit of its series is 0, so it is not saved.
    Skip,
}

/// The result of a scheduler run.
pub struct Answer {
    /// The reply, still without the name of the saved input.
    pub reply: Element,
    pub saving: SaveDecision,
    pub transition: u32,
    pub summary: Vec<String>,
    /// The summary as data, for the journal.
    pub decision: Decision,
    pub messages: Vec<Message>,
    pub drained: Option<Drained>,
}

/// The result of a request to drain a sick node.
pub struct Drained {
    pub node: u32,
    pub outcome: Outcome,
    /// The input from which the transition was planned.
    pub cib: Arc<Element>,
}

impl Drained {
    fn answer(&self) -> Option<health::Answer> {
        let drain = match self.outcome {
            Outcome::Empty => Drain::Empty,
            Outcome::Moving => Drain::Moving,
            Outcome::Needed(_) => Drain::Needed,
            Outcome::Unknown => return None,
        };
        Some(health::Answer { node: self.node, drain })
    }
}

/// State kept between requests.
#[derive(Debug, Default)]
pub struct Core {
    next_transition: u32,
    last_digest: Option<String>,
}

impl Core {
    /// Only tests call this, to reach the wrap.
    pub fn set_next_transition(&mut self, number: u32) {
        self.next_transition = number;
    }

    /// Answers a `pe_calc` request. `now` is Unix time; `local_offset` is in seconds east of UTC.
    pub fn calculate(
        &mut self,
        request: &Element,
        cib: &Element,
        now: i64,
        local_offset: i32,
    ) -> Answer {
        let cib = match in_usable_schema(cib) {
            Ok(cib) => cib,
            Err(why) => return self.refuse(request, why),
        };
        let mut cib = Arc::new(cib.into_owned());
        let input = Input { now, local_offset, ..Input::default() }.in_cluster(&cib);
        let drained = request.get(DRAIN_NODE).and_then(|id| {
            let (node, outcome) = (id.parse().ok()?, drain::drain(&mut cib, id, input));
            Some(Drained { node, outcome, cib: cib.clone() })
        });
        let cib = &cib;
        let digest = cib::digest::v2_unfiltered(cib);
        let same = self.last_digest.as_ref() == Some(&digest);
        self.last_digest = Some(digest);
        let transition = self.next_transition;
        // Controllers read the number as a signed one.
        self.next_transition = self.next_transition.wrapping_add(1) & 0x7fff_ffff;
        let mut plan = scheduler::schedule(
            cib,
            PlanOptions { input, transition_id: transition, compat_2_1: true },
        );
        let mut decision = Decision::of(&plan, cib);
        let busy: Vec<Busy<'_>> = request.children_named(BUSY).map(read_busy).collect();
        if !busy.is_empty() {
            let held = Held::find(&plan, &busy);
            decision.mark_held(&plan, &held, &busy);
            held.remove_from(&mut plan);
        }
        let has = |severity| plan.messages.iter().any(|m| m.severity == severity);
        let flag = |value: bool| if value { "1" } else { "0" };
        let (errors, warnings) = (has(Severity::Error), has(Severity::Warning));
        let series = if errors {
            Series::Error
        } else if warnings {
            Series::Warn
        } else {
            Series::Input
        };
        let wrap = series.limit(&plan.cluster().options);
        let mut reply = envelope::reply("process_pe_message", request, Some(plan.graph_element()));
        reply.set("graph-errors", flag(errors));
        reply.set("graph-warnings", flag(warnings));
        reply.set("config-errors", flag(has(Severity::ConfigError)));
        reply.set("config-warnings", flag(has(Severity::ConfigWarning)));
        if !busy.is_empty() {
            reply.set(PARTIAL, "1");
        }
        if let Some(answer) = drained.as_ref().and_then(Drained::answer) {
            reply.set(DRAIN_ANSWER, answer.format());
        }
        let saving = if wrap == 0 {
            SaveDecision::Skip
        } else if same && !decision.depends_on_time() {
            SaveDecision::Unchanged
        } else {
            SaveDecision::Save { series, wrap }
        };
        Answer {
            reply,
            saving,
            transition,
            summary: plan.summary.into_iter().map(|line| line.text).collect(),
            decision,
            messages: plan.messages,
            drained,
        }
    }

    /// Answers an unusable CIB with an empty graph. The input is saved every time, for diagnosis.
    fn refuse(&self, request: &Element, why: String) -> Answer {
        let graph =
            Element::new("transition_graph").with("transition_id", "0").with("cluster-delay", "0");
        let mut reply = envelope::reply("process_pe_message", request, Some(graph));
        for (name, value) in [
            ("graph-errors", "0"),
            ("graph-warnings", "0"),
            ("config-errors", "1"),
            ("config-warnings", "0"),
        ] {
            reply.set(name, value);
        }
        Answer {
            reply,
            saving: SaveDecision::Save {
                series: Series::Input,
                wrap: Series::Input.limit(&Options::read(&Values::default())),
            },
            transition: self.next_transition.saturating_sub(1),
            summary: Vec::new(),
            decision: Decision::default(),
            drained: None,
            messages: vec![Message {
                kind: scheduler::model::MessageKind::Other,
                severity: Severity::ConfigError,
                source: "cli_config_update",
                text: why,
            }],
        }
    }
}

/// The oldest schema that the scheduler accepts, `pacemaker-3.0`. Older documents are upgraded
/// first.
const OLDEST_SCHEMA: Version = 300;

/// Upgrades the CIB, if necessary, to a schema that the scheduler accepts.
/// Source: `spec/cib.md` §11.2.
fn in_usable_schema(cib: &Element) -> Result<Cow<'_, Element>, String> {
    let name = cib.get("validate-with").unwrap_or("none");
    let version = schema::version_of(name);
    if name.eq_ignore_ascii_case("none") || version.is_some_and(|version| version >= OLDEST_SCHEMA)
    {
        return Ok(Cow::Borrowed(cib));
    }
    let refused = |why: String| {
        let least = schema::name_of(OLDEST_SCHEMA);
        Err(format!(
            "Cannot upgrade configuration (claiming schema {name}) to at least {least} because it \
             {why}"
        ))
    };
    let from = if version.is_some() { name } else { "unknown" };
    match cib::upgrade::upgrade_to(cib, scheduler::upgrade::SCHEMA) {
        Err(_) => {
            let to = schema::name_of(schema::DEFAULT);
            refused(format!("does not validate with any schema from {from} to {to}"))
        }
        Ok(done) => {
            let reached = done.document.get("validate-with").unwrap_or("").to_owned();
            if schema::version_of(&reached).is_some_and(|reached| reached >= OLDEST_SCHEMA) {
                Ok(Cow::Owned(done.document))
            } else {
                refused(format!("would not upgrade past {reached}"))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request() -> Element {
        xml::parse(
            "<create_request_adv t='crmd' subt='request' reference='pe_calc-dc-1-1' \
             crm_task='pe_calc' crm_sys_to='pengine' crm_sys_from='dc'/>",
        )
        .unwrap()
    }

    fn cib(option: &str) -> Element {
        xml::parse(&format!(
            "<cib crm_feature_set='3.16.1' validate-with='pacemaker-3.9' have-quorum='1' \
             admin_epoch='0' epoch='1' num_updates='0' \
             dc-uuid='1'><configuration><crm_config><cluster_property_set id='o'>{option}\
             </cluster_property_set></crm_config><nodes><node id='1' uname='n1'/></nodes>\
             <resources><primitive id='a' class='ocf' provider='pacemaker' type='Dummy'/>\
             </resources><constraints/></configuration><status><node_state id='1' uname='n1' \
             in_ccm='true' crmd='online' join='member' expected='member'/></status></cib>"
        ))
        .unwrap()
    }

    #[test]
    fn a_request_is_answered_with_a_graph() {
        let mut core = Core::default();
        let off = "<nvpair id='s' name='stonith-enabled' value='false'/>";
        let answer = core.calculate(&request(), &cib(off), 1_700_000_000, 0);
        assert_eq!(answer.reply.get("reference"), Some("pe_calc-dc-1-1"));
        assert_eq!(answer.reply.get("config-errors"), Some("0"));
        let graph = answer.reply.at(&["crm_xml", "transition_graph"]).unwrap();
        assert_eq!(graph.get("transition_id"), Some("0"));
        assert_eq!(graph.get("stonith-timeout"), Some("60s"));
        let keys: Vec<_> = graph
            .descendants()
            .filter(|e| e.name() == "rsc_op" && !e.is_leaf())
            .filter_map(|e| e.get("operation_key"))
            .collect();
        assert_eq!(keys, ["a_start_0", "a_monitor_0"]);
        assert!(matches!(answer.saving, SaveDecision::Save { series: Series::Input, wrap: 4000 }));
        // The same input again is not saved again.
        let again = core.calculate(&request(), &cib(off), 1_700_000_001, 0);
        assert!(matches!(again.saving, SaveDecision::Unchanged));
        assert_eq!(again.transition, 1);
    }

    #[test]
    fn nothing_starts_without_a_fence_device() {
        let answer = Core::default().calculate(&request(), &cib(""), 1_700_000_000, 0);
        assert_eq!(answer.reply.get("config-errors"), Some("1"));
        let text = answer.reply.to_text();
        assert!(!text.contains("a_start_0"), "{text}");
        assert!(
            answer.messages.iter().any(|m| m.text
                == "Resource start-up disabled since no STONITH resources have been defined")
        );
    }

    #[test]
    fn a_failed_upgrade_gives_an_empty_graph() {
        let mut core = Core::default();
        for name in ["pacemaker-1.2", "pacemaker-9.9"] {
            let mut wrong = cib("");
            wrong.set("validate-with", name);
            wrong.at_mut(&["configuration", "constraints"]).unwrap().push(
                Element::new("rsc_order")
                    .with("id", "o")
                    .with("first", "a")
                    .with("then", "a")
                    .with("first-action", "break"),
            );
            for _ in 0..2 {
                let answer = core.calculate(&request(), &wrong, 1_700_000_000, 0);
                let graph = answer.reply.at(&["crm_xml", "transition_graph"]).unwrap();
                assert_eq!(
                    graph.to_text(),
                    "<transition_graph transition_id=\"0\" cluster-delay=\"0\"/>"
                );
                assert_eq!(answer.reply.get("config-errors"), Some("1"));
                assert!(matches!(answer.saving, SaveDecision::Save { series: Series::Input, .. }));
                assert!(answer.messages[0].text.starts_with("Cannot upgrade configuration"));
            }
        }
    }

    #[test]
    fn an_old_document_is_upgraded() {
        let mut old = cib("<nvpair id='s' name='stonith-enabled' value='false'/>");
        old.set("validate-with", "pacemaker-2.5");
        let answer = Core::default().calculate(&request(), &old, 1_700_000_000, 0);
        let text = answer.reply.to_text();
        assert!(text.contains("a_start_0"), "{text} {:?}", answer.messages);
    }

    #[test]
    fn a_series_with_limit_zero_is_not_saved() {
        let none = "<nvpair id='p' name='pe-input-series-max' value='0'/>\
                    <nvpair id='s' name='stonith-enabled' value='false'/>";
        let answer = Core::default().calculate(&request(), &cib(none), 1, 0);
        assert!(matches!(answer.saving, SaveDecision::Skip));
    }
}
