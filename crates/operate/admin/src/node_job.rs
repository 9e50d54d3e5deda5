//! Reads what the node service publishes about its job.

use std::os::unix::fs::MetadataExt;

use status::jobs::JobSummary;
use status::model::Time;

/// An unreadable file counts as a stuck job.
pub fn current() -> Option<JobSummary> {
    let path = base::paths::NODE_JOB_SUMMARY.path();
    let read = || -> std::io::Result<Option<JobSummary>> {
        let file: serde_json::Value = serde_json::from_slice(&std::fs::read(path)?)?;
        Ok(serde_json::from_value(file.get("current").cloned().unwrap_or_default())?)
    };
    read().unwrap_or_else(|error| {
        (error.kind() != std::io::ErrorKind::NotFound).then(|| JobSummary {
            id: "unknown".into(),
            title: "change all nodes".into(),
            owner: "an unknown user".into(),
            since: Time::from_s(path.metadata().map_or(0, |it| it.mtime())),
            step: format!("cannot read {}: {error}", path.display()),
            delay: Some("restart quorate-member to rewrite it".into()),
            stuck: true,
        })
    })
}
