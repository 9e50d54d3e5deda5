//! Saves the stores of `quorate-ais`, which keeps them only in memory, before all nodes stop.

use std::io::{BufRead, BufReader};
use std::path::PathBuf;
use std::time::Duration;

use programs::Program;

use crate::units;

const UNIT: &str = "quorate-ais.service";
const TIMEOUT: Duration = Duration::from_secs(120);
/// A dump without keys has only its first and its last line.
const FRAME_LINES: usize = 2;

/// What the stop does to that data, if this node has any.
pub(crate) fn effect() -> Option<String> {
    let folder = base::paths::COROSYNC_STATE.path().display();
    units::is_active(UNIT).then(|| {
        format!(
            "quorate-ais keeps its data only in memory. The stop saves its stores in {folder}, but \
             no events, queues or checkpoints of C programs."
        )
    })
}

pub(super) struct Dump(PathBuf);

impl Dump {
    /// Each stop has its own file: the dump of an earlier one may not have been restored yet.
    pub fn new() -> Dump {
        let name = jiff::Timestamp::now().strftime("quorate-stores-%Y%m%dT%H%M%SZ.dump");
        Dump(base::paths::COROSYNC_STATE.path().join(name.to_string()))
    }

    /// Returns how to restore the keys, if this call has created the file.
    pub fn save(&self) -> Result<Option<String>, String> {
        let is_new = !self.0.exists();
        if units::is_active(UNIT) {
            self.write().map_err(|why| format!("cannot save the stores of quorate-ais: {why}"))?;
        }
        Ok((is_new && self.0.exists()).then(|| {
            format!(
                "The stores of quorate-ais are saved. After the next start, run: quorate kv restore <{}",
                self.0.display()
            )
        }))
    }

    /// Adds what the services have written during their stop.
    pub fn update(&self, print: &dyn Fn(&str)) {
        match self.save() {
            Ok(advice) => advice.iter().for_each(|it| print(it)),
            Err(why) => print(&format!("{why}. What was written during the stop is lost.")),
        }
    }

    fn write(&self) -> Result<(), Box<dyn std::error::Error>> {
        // Only its owner can read such a file.
        let file = tempfile::NamedTempFile::new_in(base::paths::COROSYNC_STATE.path())?;
        let dump = Program::new(base::program::path()).args(["kv", "dump"]);
        dump.stdout(file.reopen()?).text(TIMEOUT)?;
        let has_keys = BufReader::new(file.reopen()?).split(b'\n').nth(FRAME_LINES).is_some();
        if has_keys || self.0.exists() {
            file.as_file().sync_all()?;
            file.persist(&self.0)?;
        }
        Ok(())
    }
}
