//! Answers a request for the lines that units have logged on this node.
//!
//! This daemon may not read systemd's journal, so the executor does that.

use std::ops::ControlFlow::{Break, Continue};
use std::time::Duration;

use agents::unit::excerpt::{ACTION, TIMEOUT};
use cib::ResultCode;
use pacemaker_client::ClientError;
use pacemaker_client::cib::unit_log::{Answer, Question};
use pacemaker_client::execd::{Event, Execd, NOTIFY_ORIGINATOR_ONLY, Operation};
use xml::Element;

/// No resource of the CIB can have this id.
const RESOURCE: &str = "#log";

/// Blocks until the executor has read the lines.
pub(super) fn answer(request: &Element) -> Result<Element, ResultCode> {
    let question = Question::read(request).ok_or(ResultCode::EINVAL)?;
    let failed = |error| Answer::Failed(format!("its executor cannot be asked: {error}"));
    Ok(ask_executor(&question).unwrap_or_else(failed).to_xml())
}

fn ask_executor(question: &Question) -> Result<Answer, ClientError> {
    let mut executor = Execd::connect("pacemaker-based")?;
    executor.register(RESOURCE, "systemd", None, "quorate-log", 0)?;
    let params = [("units", question.units.join(" ")), ("lines", question.lines.to_string())];
    let call = executor.exec(&Operation {
        resource: RESOURCE,
        action: ACTION,
        timeout_ms: TIMEOUT.as_millis().try_into().unwrap_or(u32::MAX),
        params: params.map(|(name, value)| (name.to_owned(), value)).into(),
        options: NOTIFY_ORIGINATOR_ONLY,
        ..Operation::default()
    })?;
    let next_result = || loop {
        match executor.try_event() {
            Ok(Some(Event::Executed(it))) if it.call_id == call => return Break(Ok(it)),
            Ok(Some(_)) => {}
            Ok(None) => return Continue(()),
            Err(error) => return Break(Err(error)),
        }
    };
    let limit = TIMEOUT + Duration::from_secs(1);
    let result = programs::wait::until(limit, Duration::from_millis(20), next_result);
    // A resource that stays registered does no harm, and the next request uses it.
    _ = executor.unregister(RESOURCE);
    let result = result.map_err(|()| ClientError::Rc(ResultCode::ETIMEDOUT))??;
    Ok(match (result.rc, result.exit_reason) {
        (0, _) => Answer::Lines(result.output.unwrap_or_default()),
        (_, Some(why)) if !why.is_empty() => Answer::Failed(why),
        (rc, _) => Answer::Failed(format!("its executor has failed with status {rc}")),
    })
}
