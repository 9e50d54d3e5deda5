//! Imports clusters that ran Pacemaker as a Corosync 1 plug-in, and the CIB of those that ran it on
//! Heartbeat.

mod cib;
mod conf;
mod language;
mod outcome;

use crate::draft::Draft;
use crate::input::{ImportError, Input, Kind};
use crate::ledger::Risk;
pub use cib::Configuration;

/// Reads the resources, if a CIB or a text of the crm shell is among the files.
pub fn configuration(
    draft: &mut Draft,
    inputs: &[(Kind, Input)],
) -> Result<Option<Configuration>, ImportError> {
    let mut found = None;
    for (kind, input) in inputs {
        let read = match kind {
            Kind::Cib => cib::read(draft, input)?,
            Kind::Crm => language::read(draft, input)?,
            _ => continue,
        };
        if found.replace(read).is_some() {
            let why = "both this file and an earlier one hold the resource configuration (a CIB, \
                       or text for the crm shell): import only one of the two";
            return Err(ImportError::whole(&input.path, why));
        }
    }
    Ok(found)
}

/// Imports a `corosync.conf` of any version, with files of `service.d`.
pub fn import(
    draft: &mut Draft,
    inputs: &[&Input],
    configuration: Option<&Configuration>,
) -> Result<(), ImportError> {
    conf::import(draft, inputs, configuration)?;
    if configuration.is_none() {
        draft.ledger.headline(
            Risk::Service,
            "the resources are in the cluster's CIB: repeat the import with \
             /var/lib/heartbeat/crm/cib.xml or /var/lib/pacemaker/cib/cib.xml as an additional \
             file, or load it into the new cluster (`crm configure load`)",
        );
    }
    Ok(())
}

/// Converts the old CIB to crm shell text, and stores the text in the draft.
///
/// # Errors
/// The CIB is not valid under any schema version.
pub fn resources(draft: &mut Draft, configuration: &Configuration) -> Result<(), ImportError> {
    draft.cluster.resources.text = Some(cib::text(draft, configuration)?);
    Ok(())
}
