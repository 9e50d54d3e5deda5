//! Predicts a restart as the two changes that it is: the resource stops, and may then run again.
//!
//! It has no stickiness by then, so it may start on another node.

use std::sync::Arc;

use forecast::{Forecast, Forecaster};
use scheduler::whatif::ExecutedAction;

use super::prepend;
use crate::comparison::step;

/// Continues `earlier` with the restart. Adds the restart's stops to `stops`.
pub(super) fn after(
    earlier: Forecast,
    resource: &str,
    forecaster: &Forecaster<'_>,
    stops: &mut Vec<ExecutedAction>,
) -> Forecast {
    // The earlier operations have stopped it.
    let Ok(marked) = admin::restart::while_stopped(&earlier.end.cib, resource) else {
        return earlier;
    };
    let stopped = forecaster.after_change(&Arc::new(marked)).end;
    stops.extend(stopped.executed.iter().filter(|it| it.task == "stop").cloned());
    let mut cib = xml::Element::clone(&earlier.end.cib);
    if let Some(status) = stopped.cib.child("status") {
        cib.child_or_new("status").clone_from(status);
    }
    let mut forecast = forecaster.after_change(&Arc::new(cib));
    prepend(&mut forecast.end, stopped);
    prepend(&mut forecast.end, earlier.end);
    forecast
}

/// Shows each of these stops and the following start on the same node as one step.
pub(super) fn join_steps(steps: &mut Vec<String>, stops: &[ExecutedAction]) {
    for stop in stops {
        let with = |task: &str| step(&ExecutedAction { task: task.into(), ..stop.clone() });
        let last = |task| steps.iter().rposition(|it| Some(it) == with(task).as_ref());
        if let (Some(down), Some(up), Some(restart)) =
            (last("stop"), last("start"), with("restart"))
            && down < up
        {
            steps[up] = restart;
            steps.remove(down);
        }
    }
}

#[cfg(test)]
mod tests {
    use admin::review::Force;

    use crate::fixture::{load, running, settled};
    use crate::{Local, Op, propose};

    fn steps(cib: &xml::Element) -> crate::error::Result<Vec<String>> {
        let host =
            Local(admin::source::CibLocation { file: Some(String::new()), ..Default::default() });
        let ops = vec![Op::Restart { resource: "web".into() }];
        Ok(propose(&host, cib, ops, Force::No, &|| false)?.plan.steps)
    }

    #[test]
    fn a_resource_that_only_stickiness_holds_starts_elsewhere() {
        let cib = running("primitive web ocf:t:A meta resource-stickiness=100");
        assert_eq!(steps(&cib).unwrap(), ["restart web on n1"]);
        let cib = settled(&load(&cib, "location better web 50: n2"), &[]);
        assert_eq!(steps(&cib).unwrap(), ["stop web on n1", "start web on n2"]);
    }

    #[test]
    fn a_restart_is_refused_if_the_resource_would_stay_down() {
        let cib = running("primitive web ocf:t:A meta resource-stickiness=100");
        let cib = settled(&load(&cib, "location poor web rule -50: defined #uname"), &[]);
        let refusal = steps(&cib).unwrap_err();
        assert!(refusal.detail.contains("web would stop"), "{refusal}");
    }
}
