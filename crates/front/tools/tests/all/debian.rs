//! Runs the `crm_simulate` of a Debian release that `tests/releases/systems` has installed.

use std::fs;
use std::path::{Path, PathBuf};

use programs::Program;

pub struct Debian {
    root: PathBuf,
    /// The dynamic loader (`ld-linux`) below `root`.
    loader: PathBuf,
}

impl Debian {
    /// Returns `None`, and reports the test as skipped, if the release is missing.
    pub fn find(suite: &str) -> Option<Debian> {
        let usual = || Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../target/systems");
        let root =
            std::env::var_os("QUORATE_SYSTEMS").map_or_else(usual, PathBuf::from).join(suite);
        let libraries = root.join(format!("usr/lib/{}-linux-gnu", std::env::consts::ARCH));
        let mut files = fs::read_dir(libraries).into_iter().flatten().flatten();
        let loader = files.find(|file| file.file_name().to_string_lossy().starts_with("ld-linux"));
        let found = loader.map(|loader| Debian { root, loader: loader.path() });
        let is_there = found.as_ref().is_some_and(|debian| debian.program().exists());
        let what = format!("Pacemaker of Debian {suite} (run tests/releases/systems {suite})");
        needs::check(is_there, what).then_some(found?)
    }

    pub fn program(&self) -> PathBuf {
        self.root.join("usr/sbin/crm_simulate")
    }

    /// With its own loader, the program runs without root and without a chroot.
    pub fn crm_simulate(&self, scratch: &Path) -> Program {
        Program::new(&self.loader)
            .arg("--library-path")
            .arg(self.loader.parent().unwrap())
            .arg(self.program())
            .env("PCMK_schema_directory", self.root.join("usr/share/pacemaker"))
            .env("CIB_shadow_dir", scratch)
    }
}
