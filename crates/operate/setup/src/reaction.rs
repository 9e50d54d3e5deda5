//! What the resources do after a command that is not a job: the forecast, the refusal, and the
//! comparison with the journal.

use std::time::Duration;

use admin::review::Force;
use admin::source::CibLocation;
use forecast::harm::Harm;
use member::Error;
use plans::comparison::{Comparison, Reader};
use plans::jobs::Watch;
use plans::{ClusterSnapshot, Prediction, refusal};

use crate::message::Report;
use crate::plan::summary_lines;

/// Short, because the administrator may have to confirm a fencing that keeps failing.
const FOLLOW_LIMIT: Duration = Duration::from_secs(30);

/// `None` on a node that runs only Corosync, because it has no resources.
fn unknown() -> Option<&'static str> {
    let text = "What the resources will do is unknown, because no DC is known.";
    (!base::paths::is_engine_only()).then_some(text)
}

#[derive(Default)]
pub(crate) struct Reaction {
    harms: Vec<Harm>,
    /// `None` if it is unknown what the resources will do.
    expected: Option<Box<Prediction>>,
}

impl Reaction {
    pub fn predict(predict: impl FnOnce(&ClusterSnapshot) -> Option<Prediction>) -> Reaction {
        let watch = Watch::open(&CibLocation::local());
        watch.map(|it| Reaction::of(&it.snapshot, predict)).unwrap_or_default()
    }

    /// Without a DC, the status may be incomplete. A harm that it shows still counts.
    fn of(
        snapshot: &ClusterSnapshot,
        predict: impl FnOnce(&ClusterSnapshot) -> Option<Prediction>,
    ) -> Reaction {
        let Some(predicted) = predict(snapshot) else { return Reaction::default() };
        let (harms, has_dc) = (predicted.harms.clone(), snapshot.model.status.dc.is_some());
        Reaction { harms, expected: has_dc.then(|| Box::new(predicted)) }
    }

    /// # Errors
    /// The forecast has a harm, and the command is not forced.
    pub fn permitted(self, force: Force) -> Result<Reaction, Error> {
        refusal::require_none(&self.harms, force).map_err(|error| {
            Error::NotYet(format!("{} To continue anyway, repeat with --force", error.detail))
        })?;
        Ok(self)
    }

    /// For `--plan`.
    pub fn lines(&self) -> Vec<String> {
        let Some(it) = &self.expected else { return Vec::from_iter(unknown().map(Into::into)) };
        summary_lines("The cluster will:", &it.summary)
    }

    /// What a command prints even without `--plan`.
    pub fn fencing_notes(&self) -> Vec<String> {
        let fenced = self.expected.iter().flat_map(|it| &it.summary.fenced);
        fenced.map(|node| format!("The cluster will fence {node}.")).collect()
    }

    /// The resources that are still active at the end.
    pub fn active(&self) -> Vec<&str> {
        let all = self.expected.iter().flat_map(|it| &it.forecast.placement.0);
        all.filter(|(_, places)| !places.is_empty()).map(|(id, _)| id.as_str()).collect()
    }

    /// Call it just before the change.
    pub fn begin(&self) -> Follower {
        let announced = self.expected.as_ref().map(|it| it.summary.announced());
        Follower(announced.map(|it| Reader::begin(&CibLocation::local(), it)))
    }

    /// Makes the change, waits for the planned actions, and passes each difference to `note`.
    ///
    /// # Errors
    /// The change or one of its actions has failed.
    pub fn follow(
        &self,
        note: &dyn Fn(&str),
        change: impl FnOnce() -> Result<(), Error>,
    ) -> Result<(), Error> {
        let follower = self.begin();
        change()?;
        let Report { notes, failures } = follower.finish();
        notes.iter().for_each(|it| note(it));
        with_failures(Ok(()), &failures)
    }

    /// For a change that stops Pacemaker here. The journal then lacks the later events of other
    /// nodes, so only failures are reported.
    pub fn until_stop(&self, change: impl FnOnce() -> Result<(), Error>) -> Result<(), Error> {
        let Follower(reader) = self.begin();
        let result = change();
        with_failures(result, &reader.map(|it| it.compare().failures).unwrap_or_default())
    }
}

/// Compares what the cluster does with a [`Reaction`]. It has no reader if the reaction is unknown.
pub(crate) struct Follower(Option<Reader>);

impl Follower {
    /// Waits for the planned actions.
    pub fn finish(self) -> Report {
        let Some(reader) = self.0 else {
            return Report {
                notes: Vec::from_iter(unknown().map(Into::into)),
                failures: Vec::new(),
            };
        };
        let watch = Watch::open(&CibLocation::local());
        let has_finished =
            watch.and_then(|mut it| reader.follow(&mut it, FOLLOW_LIMIT, &mut |_| {}));
        let Comparison { failures, differences } = reader.compare();
        let notes = match has_finished {
            Ok(true) => {
                differences.iter().map(|it| format!("differs from the plan: {it}")).collect()
            }
            _ => vec!["The cluster has not finished; `quorate status --watch` follows it.".into()],
        };
        Report { notes, failures }
    }
}

/// Adds the failures of a plan's own actions to the result of its command.
pub(crate) fn with_failures(result: Result<(), Error>, failures: &[String]) -> Result<(), Error> {
    match (result, failures.join(" ")) {
        (result, failures) if failures.is_empty() => result,
        (Ok(()), failures) => Err(Error::PartlyDone(format!(
            "the change is made, but an action has failed. {failures} `quorate status` shows what to do"
        ))),
        (Err(error), failures) => Err(Error::PartlyDone(format!("{error}. {failures}"))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A stop has failed on n1 while fencing is off, and no DC is elected.
    fn cib(fencing: bool) -> xml::Element {
        let key = "1:1:0:0c0de000-0000-4000-8000-000000000001";
        let online = "in_ccm='true' crmd='online' join='member' expected='member'";
        let text = format!(
            "<cib validate-with='pacemaker-3.8' crm_feature_set='3.16.1' have-quorum='1' epoch='1' \
             admin_epoch='0' num_updates='1'><configuration><crm_config><cluster_property_set id='o'>\
             <nvpair id='f' name='stonith-enabled' value='{fencing}'/></cluster_property_set>\
             </crm_config><nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes><resources>\
             <primitive id='power' class='stonith' type='fence_plug'/>\
             <primitive id='db' class='ocf' provider='t' type='A'/></resources><constraints/>\
             </configuration><status><node_state id='1' uname='n1' {online}><lrm id='1'><lrm_resources>\
             <lrm_resource id='db' class='ocf' provider='t' type='A'><lrm_rsc_op id='db_last_0' \
             operation_key='db_stop_0' operation='stop' transition-key='{key}' call-id='2' rc-code='1' \
             transition-magic='0:1;{key}' op-status='0' interval='0'/></lrm_resource></lrm_resources>\
             </lrm></node_state><node_state id='2' uname='n2' {online}/></status></cib>"
        );
        xml::parse(&text).unwrap()
    }

    /// As with sbd, which begins to run only during its job.
    #[test]
    fn a_fencing_is_refused_even_if_the_device_cannot_do_it_yet() {
        let snapshot = ClusterSnapshot::new(cib(false), None, &Default::default());
        let mut after = cib(true);
        let list = "<instance_attributes id='i'><nvpair id='l' name='pcmk_host_list' value='n2'/>\
                    </instance_attributes>";
        let resources = after.at_mut(&["configuration", "resources"]).unwrap();
        resources.child_with_id_mut("primitive", "power").unwrap().push(xml::parse(list).unwrap());
        let predicted =
            plans::prediction::whole_cluster::addition(&snapshot, &after, &Default::default());
        assert_eq!(predicted.forecast.end.not_fenced.len(), 1);
        assert!(predicted.harms.contains(&Harm::Fencing("n1".into())), "{:?}", predicted.harms);
    }

    #[test]
    fn a_fencing_is_refused_during_an_election_too() {
        let snapshot = ClusterSnapshot::new(cib(false), None, &Default::default());
        assert_eq!(snapshot.model.status.dc, None);
        let enable = |snapshot: &ClusterSnapshot| {
            Some(plans::prediction::whole_cluster::addition(
                snapshot,
                &cib(true),
                &Default::default(),
            ))
        };
        let refusal =
            Reaction::of(&snapshot, enable).permitted(Force::No).err().expect("a refusal");
        assert!(refusal.to_string().contains("would fence n1"), "{refusal}");
        assert!(Reaction::of(&snapshot, enable).permitted(Force::Yes).unwrap().expected.is_none());
    }
}
