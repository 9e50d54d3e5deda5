//! Reviews a change before it is written: invalid values, likely mistakes, and its effect on
//! fencing.

use std::sync::Arc;

use scheduler::rules::depends_on_time_zone;
use status::coverage::{Coverage, Effect, Fenceability, Known, NodeCoverage, Risk, coverage};
use status::problems::rules::{self, Checker};
use status::problems::{Kind, Level, Problem, Severity, Votes, texts};
use status::{View, clock};
use xml::Element;

use crate::agent_values::{self, Agent};
use crate::source::{Call, Source};

/// The findings for a change, worst first.
///
/// * A refusal is an error: the change is written only if it is forced.
/// * A danger is a warning with the level `act`. Upstream's tools write it; see [`Consent`].
/// * Other warnings may be steps towards a complete configuration.
/// * The rest says what would fence the other nodes for which that changes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Review(pub Vec<Problem>);

/// A change that is not written without force.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}", .0.join("\n"))]
pub struct Refusal(pub Vec<String>);

/// Whether a change is written despite a [`Refusal`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Force {
    No,
    Yes,
}

impl From<bool> for Force {
    fn from(is_forced: bool) -> Force {
        if is_forced { Force::Yes } else { Force::No }
    }
}

/// Decides whether a change is written despite its review.
#[derive(Clone, Copy)]
pub enum Consent {
    /// Refusals and dangers both need force.
    Force(Force),
    /// For upstream's tools, whose scripts must keep working. The function gets the dangers,
    /// reports them, and returns whether to go on.
    Ask(fn(&[String]) -> bool),
}

impl Consent {
    /// For a tool that never asks: prints the dangers and goes on.
    pub const WARN: Consent = Consent::Ask(|dangers| {
        warn(dangers);
        true
    });

    pub fn or_forced(self, is_forced: bool) -> Consent {
        if is_forced { Force::Yes.into() } else { self }
    }
}

impl From<Force> for Consent {
    fn from(force: Force) -> Consent {
        Consent::Force(force)
    }
}

fn warn(dangers: &[String]) {
    dangers.iter().for_each(|text| crate::log::print_error(&format!("warning: {text}")));
}

/// Prints the dangers of a request that is about to be sent unchecked. To keep other requests
/// fast, it reviews only those that delete, replace, or name a fence device.
pub fn warn_about(source: &mut Source, call: &Call<'_>) {
    let query = Call {
        op: "cib_query",
        section: Some("/cib/configuration/resources//primitive[@class='stonith']"),
        options: crate::source::call::XPATH | crate::source::call::SCOPE_LOCAL,
        ..Call::default()
    };
    let Some(devices) = source.call(&query).ok().and_then(|answer| answer.output) else { return };
    let text = call.data.map(Element::to_pretty).unwrap_or_default() + call.section.unwrap_or("");
    let mut ids = devices.descendants().chain([&devices]).filter_map(Element::id);
    let removes = matches!(call.op, "cib_delete" | "cib_replace" | "cib_erase");
    if (removes || ids.any(|id| text.contains(id)))
        && let Ok(before) = source.document()
    {
        let mut copy = Source::in_memory(before.clone().into());
        if copy.call(call).is_ok()
            && let Ok(after) = copy.document()
        {
            warn(&Review::of(&before, &after, None).dangers());
        }
    }
}

impl Review {
    /// Compares two CIBs. `after` is judged with the status of `before`. What was wrong before is
    /// not reported, so it does not stand in the way of other changes.
    pub fn of(before: &Element, after: &Element, votes: Option<Votes>) -> Review {
        let invalid = cib::invalid::entered(before, after);
        let mut review = Review::default();
        let refusal = |text| Problem::error(Kind::ConfigurationError, text, "");
        review.0.extend(invalid.iter().map(ToString::to_string).map(refusal));
        for (agent, error) in agent_values::entered(before, after) {
            review.0.push(match agent {
                Agent::Ours(_) => refusal(error),
                Agent::OtherAddress => Problem { severity: Severity::Warning, ..refusal(error) },
            });
        }
        review.0.extend(local_dates(before, after));
        review.0.extend(crate::option_names::ignored_by_a_node(before, after));
        let mut changed = before.clone();
        if let Some(configuration) = after.child("configuration") {
            changed.child_or_new("configuration").clone_from(configuration);
        }
        let (now, known) = (clock::now(), Known { votes, sbd: None });
        let [before, after] = [before.clone(), changed].map(|cib| View::new(cib, now, None));
        review.compare(&coverage(&before, &known), &coverage(&after, &known));
        review.0.extend(fenced_after_maintenance(&before, &after));
        review.0.extend(rules::added(&before, &after, Checker::Commit));
        review.0.sort_by_key(|it| (it.level, std::cmp::Reverse(it.severity.max(Severity::Note))));
        review
    }

    /// The refusals, dangers and warnings.
    pub fn concerns(&self) -> impl Iterator<Item = &Problem> {
        self.0.iter().filter(|it| it.severity >= Severity::Warning)
    }

    /// The refusals and dangers.
    pub fn obstacles(&self) -> Vec<String> {
        texts(self.0.iter().filter(|it| it.needs_action()))
    }

    fn dangers(&self) -> Vec<String> {
        texts(self.0.iter().filter(|it| it.needs_action() && it.severity == Severity::Warning))
    }

    pub fn warnings(&self) -> Vec<String> {
        texts(self.concerns().filter(|it| !it.needs_action()))
    }

    pub fn fencing(&self) -> Vec<String> {
        texts(self.0.iter().filter(|it| it.kind == Kind::Fencing))
    }

    fn compare(&mut self, before: &Coverage, after: &Coverage) {
        for risk in after.risks.iter().filter(|it| !before.risks.iter().any(|old| same(old, it))) {
            self.0.push(rules::of_risk(risk, Checker::Commit));
        }
        for node in after.nodes.iter().filter(|_| after.is_enabled) {
            let old = before.node(&node.node);
            let was = old.filter(|_| before.is_enabled).map(NodeCoverage::verdict);
            if old.is_some_and(|old| loses_last_means(old, node, after)) {
                let text = format!("after this change, {node}");
                self.0.push(Problem { level: Level::Act, text, ..rules::of_node(node) });
            } else if node.verdict().is_possible() {
                if was.is_none() || old != Some(node) {
                    self.0.push(rules::of_node(node));
                }
            } else if was.is_none_or(Fenceability::is_possible) {
                self.0.push(rules::of_node(node));
            }
        }
    }

    /// Returns the findings that are still to be reported, if the change may be written.
    pub fn permit(mut self, consent: impl Into<Consent>) -> Result<Review, Refusal> {
        let consent = consent.into();
        if matches!(consent, Consent::Force(Force::No)) {
            // Such callers have a forecast, which refuses every fencing.
            self.0.retain(|it| it.kind != Kind::UnintendedStop);
        }
        let obstacles = self.obstacles();
        match consent {
            Consent::Force(Force::Yes) => Ok(self),
            _ if obstacles.is_empty() => Ok(self),
            Consent::Ask(ask) if obstacles == self.dangers() && ask(&obstacles) => {
                self.0.retain(|it| !it.needs_action());
                Ok(self)
            }
            _ => Err(Refusal(obstacles)),
        }
    }
}

/// The danger of managing a resource again that was left active on a node without Pacemaker.
fn fenced_after_maintenance(before: &View, after: &View) -> Vec<Problem> {
    let (old, new) = (&before.sched, &after.sched);
    let was_spared = |name: &str| {
        let node = old.node_by_name(name).map(|at| &old.nodes[at]);
        node.is_some_and(|it| !it.online && !it.unclean && !it.running.is_empty())
    };
    let is_on = old.options.fencing && new.options.fencing;
    let fenced = new.nodes.iter().filter(|it| is_on && it.unclean && was_spared(&it.name));
    let danger = |name: &str| {
        let text = format!(
            "after this change, the cluster fences {name}, because resources were left active \
             there. Start the cluster on {name} first"
        );
        Problem { level: Level::Act, ..Problem::warning(Kind::UnintendedStop, text, "") }
    };
    fenced.map(|it| danger(&it.name)).collect()
}

/// Warns about each new date expression that the DC reads in its own time zone.
fn local_dates(before: &Element, after: &Element) -> Vec<Problem> {
    fn all(cib: &Element) -> Vec<&Element> {
        let all = cib.child("configuration").into_iter().flat_map(Element::descendants);
        all.filter(|it| it.name() == "date_expression" && depends_on_time_zone(it)).collect()
    }
    let known = all(before);
    let new = all(after).into_iter().filter(|it| known.iter().all(|old| old.id() != it.id()));
    let warning = |expression: &Element| {
        let remedy = match expression.child("date_spec") {
            Some(_) => "",
            None => ", or end the time with an offset, such as Z or +01:00",
        };
        let text = format!(
            "The date expression {} uses the time zone of the DC, so another DC can stop or move \
             resources. Give all nodes the same time zone{remedy}.",
            expression.id().unwrap_or_default()
        );
        Problem::warning(Kind::ConfigurationWarning, text, "")
    };
    new.map(warning).collect()
}

fn same(one: &Risk, other: &Risk) -> bool {
    match (one, other) {
        (Risk::DaemonsStop { node, .. }, Risk::DaemonsStop { node: other, .. }) => node == other,
        (Risk::WrongHost { .. } | Risk::NoUnfencing { .. }, _) => one == other,
        _ => std::mem::discriminant(one) == std::mem::discriminant(other),
    }
}

fn loses_last_means(old: &NodeCoverage, new: &NodeCoverage, after: &Coverage) -> bool {
    // A device without a host list may never have fenced this node. Giving it a list, or banning it
    // from its own target, is a usual step. So it is lost only if no node can use it any more.
    let is_narrowed = || {
        old.possible().flat_map(|attempt| &attempt.means).any(|means| {
            matches!(means.effect, Ok(Effect::Device { lists_node: false, .. }))
                && after.usable_devices.contains(&means.id)
        })
    };
    let (was, is) = (old.verdict(), new.verdict());
    !is.is_possible() && is < was && !(was == Fenceability::Unknown && is_narrowed())
}

/// Tries requests on a copy of a CIB, to review them before they are sent.
pub struct Rehearsal {
    before: Arc<Element>,
    consent: Consent,
    /// The copy, for the requests to work on.
    pub copy: Source,
}

impl Rehearsal {
    pub fn new(before: Arc<Element>, consent: Consent) -> Rehearsal {
        Rehearsal { copy: Source::in_memory(before.clone()), before, consent }
    }

    /// Reviews what was done to the copy since the last review.
    pub fn permit(&mut self) -> Result<(), Refusal> {
        let Ok(after) = self.copy.document() else { return Ok(()) };
        Review::of(&self.before, &after, None).permit(self.consent)?;
        self.before = after.into();
        Ok(())
    }

    /// Performs a request on the copy and reviews the result. If the request fails there, the real
    /// one reports the error.
    pub fn try_call(&mut self, call: &Call<'_>) -> Result<(), Refusal> {
        drop(self.copy.call(call));
        self.permit()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pairs(id: &str, words: &str) -> String {
        let pairs = words.split_whitespace().filter_map(|word| word.split_once('='));
        pairs.map(|(n, v)| format!("<nvpair id='{id}-{n}' name='{n}' value='{v}'/>")).collect()
    }

    /// Three nodes without sbd. Each device is an id and its parameters.
    fn cib(options: &str, devices: &[(&str, &str)]) -> Element {
        let device = |(id, params): &(&str, &str)| {
            format!(
                "<primitive id='{id}' class='stonith' type='fence_x'><instance_attributes \
                 id='{id}-i'>{}</instance_attributes></primitive>",
                pairs(id, params)
            )
        };
        let text = format!(
            "<cib><configuration><crm_config><cluster_property_set id='o'>{}\
             </cluster_property_set></crm_config><nodes><node id='1' uname='a'/>\
             <node id='2' uname='b'/><node id='3' uname='c'/></nodes><resources>{}</resources>\
             </configuration></cib>",
            pairs("o", options),
            devices.iter().map(device).collect::<String>()
        );
        xml::parse(&text).unwrap()
    }

    const ALL: (&str, &str) = ("f", "pcmk_host_list=a,b,c");
    const ONLY_A: (&str, &str) = ("f", "pcmk_host_list=a");
    const OFF: &str = "stonith-enabled=false";

    fn counts(before: &Element, after: &Element) -> (usize, usize) {
        let review = Review::of(before, after, None);
        (review.obstacles().len(), review.warnings().len())
    }

    #[test]
    fn ending_a_maintenance_is_a_danger_if_a_stopped_node_still_runs_a_resource() {
        let key = "1:1:0:0c0de000-0000-4000-8000-000000000001";
        let state = |id: u8, name: &str, is_up: bool, history: &str| {
            let (crmd, join) = if is_up { ("online", "member") } else { ("offline", "down") };
            let text = format!(
                "<node_state id='{id}' uname='{name}' in_ccm='{is_up}' crmd='{crmd}' join='{join}' \
                 expected='{join}'><lrm id='{id}'><lrm_resources>{history}</lrm_resources></lrm></node_state>"
            );
            xml::parse(&text).unwrap()
        };
        let started = format!(
            "<lrm_resource id='db' class='ocf' provider='t' type='A'><lrm_rsc_op id='db_last_0' \
             operation_key='db_start_0' operation='start' transition-key='{key}' call-id='2' \
             rc-code='0' transition-magic='0:0;{key}' op-status='0' interval='0'/></lrm_resource>"
        );
        let of = |options: &str, is_up: bool| {
            let mut cib = cib(options, &[ALL]).with("have-quorum", "1");
            let db = xml::parse("<primitive id='db' class='ocf' provider='t' type='A'/>").unwrap();
            cib.at_mut(&["configuration", "resources"]).unwrap().push(db);
            let all =
                [state(1, "a", true, ""), state(2, "b", true, ""), state(3, "c", is_up, &started)];
            all.into_iter().for_each(|it| cib.child_or_new("status").push(it));
            cib
        };
        let dangers =
            |is_up| Review::of(&of("maintenance-mode=true", is_up), &of("", is_up), None).dangers();
        assert!(
            matches!(&dangers(false)[..], [it] if it.contains("fences c")),
            "{:?}",
            dangers(false)
        );
        assert_eq!(dangers(true), [""; 0]);
    }

    #[test]
    fn a_device_for_one_host_that_lists_several_nodes_is_a_danger() {
        let bmc = cib("", &[ALL, ("g", "ip=10.0.0.1 pcmk_host_list=a,b")]).to_pretty();
        let bmc = bmc.replace(
            r#"id="g" class="stonith" type="fence_x""#,
            r#"id="g" class="stonith" type="fence_ipmilan""#,
        );
        let review = Review::of(&cib("", &[ALL]), &xml::parse(&bmc).unwrap(), None);
        assert_eq!(review.dangers().len(), 1, "{review:?}");
    }

    #[test]
    fn removing_the_last_means_is_refused_while_fencing_is_enabled() {
        let whole = cib("", &[ALL]);
        let review = Review::of(&whole, &cib("", &[("f", "pcmk_host_list=a,b")]), None);
        let text = "after this change, nothing can fence c: no device lists the node";
        assert_eq!(review.clone().permit(Force::No), Err(Refusal(vec![text.into()])));
        assert!(review.permit(Force::Yes).is_ok());
        assert_eq!(counts(&cib("", &[("f", "")]), &cib("", &[])), (3, 0));
        assert_eq!(counts(&whole, &cib(OFF, &[])), (0, 0));
        assert_eq!(counts(&whole, &cib("", &[("g", ALL.1)])), (0, 0));
    }

    #[test]
    fn a_new_date_without_a_time_zone_gets_a_warning() {
        let with = |date: &str| {
            let rule =
                format!("<cib><configuration><rule id='r'>{date}</rule></configuration></cib>");
            xml::parse(&rule).unwrap()
        };
        for (date, count) in [
            ("operation='gt' start='2030-01-01 08:00:00'>", 1),
            ("operation='gt' start='2030-01-01 08:00:00 +01:00'>", 0),
            ("operation='lt' end='2030-01-01T08:00:00Z'>", 0),
            ("operation='date_spec'><date_spec id='s' hours='9-16'/>", 1),
        ] {
            let after = with(&format!("<date_expression id='d' {date}</date_expression>"));
            let warnings = Review::of(&with(""), &after, None).warnings();
            assert_eq!(
                warnings.iter().filter(|it| it.contains("time zone")).count(),
                count,
                "{date}"
            );
            assert_eq!(local_dates(&after, &after), []);
        }
    }

    #[test]
    fn a_cluster_can_be_built_step_by_step() {
        let first = Review::of(&cib("", &[]), &cib("", &[ONLY_A]), None);
        assert_eq!(first.fencing(), ["a would be fenced by f"]);
        assert_eq!((first.obstacles().len(), first.warnings().len()), (0, 0));
        assert_eq!(counts(&cib("", &[("f", "")]), &cib("", &[ONLY_A])), (0, 2));
        assert_eq!(counts(&cib(OFF, &[ONLY_A]), &cib("", &[ONLY_A])), (0, 2));
    }

    #[test]
    fn a_watchdog_timeout_without_sbd_is_refused_but_can_be_removed() {
        for value in ["10s", "-1"] {
            let fatal = cib(&format!("{OFF} stonith-watchdog-timeout={value}"), &[]);
            assert_eq!(counts(&cib(OFF, &[]), &fatal), (3, 0));
            assert_eq!(counts(&fatal, &cib(OFF, &[])), (0, 0));
        }
    }

    #[test]
    fn only_a_new_invalid_value_is_refused() {
        let invalid = ("f", "pcmk_host_list=a,b,c pcmk_delay_max=soon");
        assert_eq!(counts(&cib("", &[ALL]), &cib("", &[invalid])), (1, 0));
        assert_eq!(counts(&cib("", &[invalid]), &cib("batch-limit=3", &[invalid])), (0, 0));
    }
}
