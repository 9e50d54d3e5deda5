//! Sends a change to the CIB manager, in the caller's name.

use admin::change::{self, CibStore, CommitError, PatchError};
use admin::source::Source;
use cib::{CibVersion, ResultCode};
use status::secrets::Secrets;
use xml::Element;

use crate::ClusterSnapshot;
use crate::error::{Error, ErrorKind, Result};
use crate::{ChangeNumber, Host, configure};

/// Asks the CIB manager whether the caller may make this change of the complete CIB `read`.
pub(crate) fn require_permission(
    host: &dyn Host,
    (read, wanted): (&Element, &Element),
) -> Result<()> {
    let mut store = Rehearsal { store: Store::open(host, read)?, is_denied: false };
    change::commit_with_jobs(&mut store, read, wanted).map_err(|error| match store.is_denied {
        true => Error::denied(),
        false => failure(host, read, (read, wanted), error),
    })
}

/// Merges the change from `read` to `wanted` into the complete CIB, which was last `real`.
pub(crate) fn store(
    host: &dyn Host,
    real: &Element,
    (read, wanted): (&Element, &Element),
) -> Result<Option<ChangeNumber>> {
    let mut store = Store::open(host, real)?;
    change::commit_with_jobs(&mut store, read, wanted)
        .map_err(|error| failure(host, real, (read, wanted), error))?;
    Ok(store.written.map(ChangeNumber))
}

fn failure(
    host: &dyn Host,
    real: &Element,
    (read, wanted): (&Element, &Element),
    error: CommitError,
) -> Error {
    match error {
        CommitError::Conflicts(all) if host.restricted(real).is_none() => {
            configure::conflict(ErrorKind::Conflict, &all, &host.secrets(&[read, wanted, real]))
        }
        CommitError::Conflicts(_) => Error::new(ErrorKind::Conflict, error.to_string()),
        CommitError::Refused(_) | CommitError::NeedsForce(_) => {
            Error::new(ErrorKind::Refused, error.to_string())
        }
        CommitError::TooManyRetries(_) | CommitError::OtherJob => {
            Error::new(ErrorKind::Busy, error.to_string())
        }
    }
}

/// Reads the complete CIB, and writes as the caller.
struct Store {
    reader: Source,
    writer: Source,
    /// A CIB that is already loaded, used instead of the first read.
    first: Option<Element>,
    read: CibVersion,
    written: Option<CibVersion>,
}

impl Store {
    fn open(host: &dyn Host, real: &Element) -> Result<Store> {
        let first = Some(real.clone());
        let (reader, writer) = (host.open_complete()?, host.open_as_caller()?);
        Ok(Store { reader, writer, first, read: CibVersion::default(), written: None })
    }
}

/// A store whose patches change nothing.
struct Rehearsal {
    store: Store,
    is_denied: bool,
}

impl CibStore for Rehearsal {
    fn read(&mut self) -> std::result::Result<Element, String> {
        self.store.read()
    }

    fn patch(&mut self, patch: &Element) -> std::result::Result<(), PatchError> {
        match change::rehearse(&mut self.store.writer, patch) {
            ResultCode::OK => Ok(()),
            ResultCode::OLD_DATA => Err(PatchError::Outdated),
            rc => {
                self.is_denied = rc == ResultCode::EACCES;
                Err(PatchError::Other(rc.to_string()))
            }
        }
    }
}

impl CibStore for Store {
    fn read(&mut self) -> std::result::Result<Element, String> {
        let cib = self.first.take().map_or_else(|| self.reader.read(), Ok)?;
        self.read = CibVersion::of(&cib);
        Ok(cib)
    }

    fn patch(&mut self, patch: &Element) -> std::result::Result<(), PatchError> {
        self.writer.patch(patch)?;
        // A patch applies only to the version that was read, so the result has the next epoch.
        self.written = Some(CibVersion { epoch: self.read.epoch + 1, num_updates: 0, ..self.read });
        Ok(())
    }
}

/// The state `cib` for an operation that stores a job, which ACLs do not provide for.
pub(crate) fn job_snapshot(
    host: &dyn Host,
    real: &Element,
    cib: Element,
    secrets: &Secrets,
) -> Result<ClusterSnapshot> {
    if host.restricted(real).is_some() {
        let detail = "This operation is not available under access-control roles.";
        return Err(
            Error::new(ErrorKind::Denied, detail).with_help("Run its command on a node instead.")
        );
    }
    Ok(ClusterSnapshot::at(&host.node(), host.now(), cib, host.voters(), secrets))
}
