//! Finds the resources whose agents report them as degraded, such as a health check that cannot ask
//! its application. That is not a failure: it has no fail count, and ends with the next good result.

use cib::history::Entry;

use super::naming::Parts;
use super::services::Service;
use super::table::row;
use super::{Kind, Level, Problem, Subject};
use crate::View;

/// Adds a problem for each such service, unless one for its failures has the same id.
pub(super) fn add(found: &mut Vec<Problem>, view: &View, services: &[Service], parts: &Parts<'_>) {
    for (node, resource, entry) in latest_results(view) {
        let is_it = |service: &&Service| service.id == scheduler::text::base_id(resource);
        let Some(service) = services.iter().find(is_it) else { continue };
        if !service.active(&view.sched).any(|it| view.sched.nodes[it].name == node) {
            continue;
        }
        let name = parts.name(&service.id);
        let reporter = name.part(name.id).unwrap_or_else(|| "its agent".into());
        let text = format!("{name} runs on {node}, but {reporter} reports a problem.");
        let problem =
            row(Level::Watch, Kind::ResourceFailed, Subject::Resource(service.id.clone()), text)
                .now("The cluster restarts nothing for this.")
                .help("Fix the cause. The problem then ends with the next monitor.");
        if found.iter().all(|it| it.id != problem.id) {
            let reason = entry.reason().map(str::to_owned);
            found.push(Problem { reason, since: entry.changed(), ..problem });
        }
    }
}

/// Node, resource and entry of each degraded result that nothing has superseded. The scheduler's
/// list of failures would drop it after `failure-timeout`.
fn latest_results(view: &View) -> impl Iterator<Item = (&str, &str, Entry<'_>)> {
    let states = view.cib.child("status").into_iter().flat_map(|it| it.children());
    states.flat_map(|state| {
        let histories =
            state.at(&["lrm", "lrm_resources"]).into_iter().flat_map(|it| it.children());
        histories.filter_map(move |history| {
            let entries = || history.children().map(Entry);
            // All results of a recurring monitor have the same call id.
            let age = |it: &Entry<'_>| (it.call(), it.changed());
            let degraded = entries().filter(|it| is_degraded(*it)).max_by_key(age)?;
            let is_other_monitor = |it: Entry<'_>| {
                it.interval_ms() > 0 && ![0, it.interval_ms()].contains(&degraded.interval_ms())
            };
            let is_latest = entries()
                .all(|it| it.is_pending() || is_other_monitor(it) || age(&it) <= age(&degraded));
            is_latest.then_some((state.get("uname")?, history.id()?, degraded))
        })
    })
}

fn is_degraded(entry: Entry<'_>) -> bool {
    entry.code().is_some_and(|code| code != code.without_degradation())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::problems::{Observed, problems};

    /// The reasons of the problems of `check`. Each entry is id, interval, call id, code and time.
    fn reasons(now: i64, entries: &[(&str, u32, u32, u32, u32)]) -> Vec<String> {
        let entry = |(id, interval, call, code, at): &(&str, u32, u32, u32, u32)| {
            let task = if *interval == 0 { "start" } else { "monitor" };
            format!(
                "<lrm_rsc_op id='check_{id}' operation='{task}' transition-key='1:1:0:x' \
                 operation_key='check_{task}_{interval}' interval='{interval}' call-id='{call}' \
                 rc-code='{code}' op-status='0' exit-reason='no TLS' last-rc-change='{at}'/>"
            )
        };
        let agent = "id='check' class='ocf' provider='quorate' type='HealthCheck'";
        let cib = format!(
            "<cib validate-with='pacemaker-3.9' have-quorum='1' dc-uuid='1'><configuration>\
             <crm_config/><nodes><node id='1' uname='n1'/></nodes><resources><primitive {agent}>\
             <meta_attributes id='m'><nvpair id='t' name='failure-timeout' value='60s'/>\
             </meta_attributes></primitive></resources><constraints/></configuration><status>\
             <node_state id='1' uname='n1' in_ccm='true' crmd='online' join='member' \
             expected='member'><lrm id='1'><lrm_resources><lrm_resource {agent}>{}</lrm_resource>\
             </lrm_resources></lrm></node_state></status></cib>",
            String::from_iter(entries.iter().map(entry))
        );
        let view = View::new(xml::parse(&cib).unwrap(), now, None);
        assert!(view.failures_and_causes().is_empty());
        let all = problems(Some(&view), &Observed::default()).into_iter();
        all.filter(|it| it.id == "resource_failed:check").filter_map(|it| it.reason).collect()
    }

    #[test]
    fn a_degraded_result_is_a_problem_until_a_later_result() {
        let (start, degraded) = (("last_0", 0, 1, 0, 10), ("last_failure_0", 5000, 2, 190, 20));
        let passed = |at| ("monitor_5000", 5000, 2, 0, at);
        for now in [40, 4000] {
            let other = ("monitor_9000", 9000, 3, 0, 30);
            assert_eq!(
                reasons(now, &[start, ("monitor_5000", 5000, 2, 190, 20), other]),
                ["no TLS"]
            );
            // Pacemaker records it as the last failure.
            assert_eq!(reasons(now, &[start, degraded]), ["no TLS"]);
            assert_eq!(reasons(now, &[start, passed(11), degraded]), ["no TLS"]);
            assert_eq!(reasons(now, &[start, passed(30), degraded]), [""; 0]);
            assert_eq!(reasons(now, &[("last_0", 0, 4, 0, 30), degraded]), [""; 0]);
        }
    }
}
