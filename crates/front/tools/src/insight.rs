//! Code shared by `quorate explain`, `quorate whatif` and `quorate survive`. These commands have no
//! upstream counterpart; see `docs/explain.md`.
//!
//! They read a CIB from the cluster, a file or a saved scheduler input, and never change it. The
//! analysis is in [`scheduler::explain`], [`scheduler::whatif`] and [`scheduler::survive`].

pub mod explain;
pub mod survive;
pub mod whatif;

use std::sync::Arc;

use admin::source::{self, CibLocation, OpenMode};
use base::CrmExit;
use cli::{Arg, Parsed, value};
use scheduler::Input;
use status::clock;
use xml::Element;

use crate::output::Fail;

/// The options that all three commands have.
fn common_options() -> [Arg; 2] {
    let file = "read a CIB or a saved scheduler input (also .bz2; - for stdin), not the cluster";
    [value("xml-file", 'x', "FILE", file), cli::json().short('j')]
}

/// The CIB to analyze.
pub(crate) struct State {
    pub cib: Arc<Element>,
    /// The effective time, in seconds since 1970.
    now: i64,
    /// The CIB comes from a running cluster. In a file, secrets may have been masked.
    live: bool,
}

impl State {
    fn read(location: &CibLocation, tool: &'static str, parsed: &Parsed) -> Result<State, Fail> {
        let named = parsed.value("xml-file").map(str::to_owned);
        let compressed_file = || location.file.clone().filter(|path| path.ends_with(".bz2"));
        match named.or_else(compressed_file) {
            Some(path) => State::from_file(&path),
            None => {
                let unreadable = |rc: cib::ResultCode| {
                    Fail::new(
                        rc.exit(),
                        format!(
                            "Could not read the cluster's CIB: {rc}. Run this as root on a node \
                             where the cluster is running, or give a saved CIB with --xml-file"
                        ),
                    )
                };
                let mut source = location.open(tool, OpenMode::ReadOnly).map_err(unreadable)?;
                let live = source.is_live();
                let cib = source.document().map_err(unreadable)?;
                Ok(State::new(cib, live))
            }
        }
    }

    fn from_file(path: &str) -> Result<State, Fail> {
        let cib = read_document(path)?;
        if cib.name() != "cib" {
            let message = format!(
                "{path}: the root element is <{}>, not <cib>; give a complete CIB, as printed by \
                 `cibadmin --query`",
                cib.name()
            );
            return Err(Fail::new(CrmExit::Dataerr, message));
        }
        Ok(State::new(cib, false))
    }

    pub fn new(mut cib: Element, live: bool) -> State {
        cib.child_or_new("status");
        if cib.descendants().any(|it| it.get("exit-reason").is_some_and(|text| !text.is_empty())) {
            cib = admin::secrets::of(&[&cib]).mask_for_scheduler(&cib);
        }
        if live && source::hides_root(&cib) {
            eprintln!(
                "Your ACL role hides the quorum state, so quorum is assumed. To see it, the role \
                 needs `read` permission for the attributes of `/cib`."
            );
            cib.set("have-quorum", "1");
        }
        let saved = cib.get("execution-date").and_then(scheduler::text::scan_int);
        State { now: saved.unwrap_or_else(clock::now), cib: Arc::new(cib), live }
    }

    /// What the engine reports, if the CIB is that of this node's cluster.
    pub fn observed(&self, location: &CibLocation) -> status::problems::Observed {
        let is_local = self.live && location.is_local();
        is_local.then(admin::daemons::observe_engine).unwrap_or_default()
    }

    /// What the forecast needs besides the CIB.
    pub fn facts(&self, location: &CibLocation) -> forecast::Facts {
        let voters = (self.live && location.is_local()).then(admin::problems::voters).flatten();
        forecast::Facts { voters, readiness: self.readiness(location).into() }
    }

    /// The nodes' reports on the resources that the user may read.
    pub fn readiness(&self, location: &CibLocation) -> status::readiness::Readiness {
        let all = if self.live { admin::readiness::read(location) } else { Default::default() };
        all.valid_for(&self.cib, &self.cib)
    }

    pub fn input(&self) -> Input {
        Input {
            now: self.now,
            local_offset: clock::local_offset(self.now),
            sanitized: !self.live,
            ..Input::default()
        }
        .in_cluster(&self.cib)
    }
}

/// Reads XML from a file, which may be compressed, or from stdin if `path` is `-`.
fn read_document(path: &str) -> Result<Element, Fail> {
    let text = if path == "-" { source::read_stdin() } else { source::read_file(path) };
    let text =
        text.map_err(|error| Fail::new(CrmExit::Noinput, format!("cannot read {path}: {error}")))?;
    xml::parse(&text)
        .map_err(|error| Fail::new(CrmExit::Dataerr, format!("invalid XML in {path}: {error}")))
}

/// Finds a node by name or id.
fn node_named(sched: &scheduler::Cluster, word: &str) -> Result<scheduler::ids::NodeIx, Fail> {
    sched.find_node(Some(word), Some(word)).ok_or_else(|| {
        Fail::new(
            CrmExit::Nosuch,
            format!("there is no node `{word}`; `crm_mon -1` lists the cluster's nodes"),
        )
    })
}
