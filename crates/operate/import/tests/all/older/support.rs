//! Imports files, and asks questions about the result.

use crm_language::embedded::{self, Format, Scope};
use import::ledger::List;
use import::{Agents, ImportError, Imported, Input};
use xml::Element;

pub fn try_import(files: &[(&str, &str)], agents: Agents) -> Result<Imported, ImportError> {
    let input = |(path, text): &(&str, &str)| Input {
        path: (*path).into(),
        node: None,
        text: (*text).into(),
        reading: 1,
    };
    import::import_with(files.iter().map(input).collect(), &|_, _| Ok(Vec::new()), agents)
}

pub struct Made(pub Imported);

pub fn made(files: &[(&str, &str)]) -> Made {
    Made(try_import(files, Agents::Ignored).unwrap_or_else(|error| panic!("{error}")))
}

/// Imports a `cluster.conf` with the nodes a, b and c, and with these children of `<rm>`.
pub fn rgmanager(services: &str) -> Made {
    made(&[("cluster.conf", &cluster_conf(services))])
}

pub fn cluster_conf(services: &str) -> String {
    let nodes = ["a", "b", "c"].map(|name| format!("<clusternode name='{name}'/>")).concat();
    format!("<cluster name='x'><clusternodes>{nodes}</clusternodes><rm>{services}</rm></cluster>")
}

impl Made {
    pub fn cib(&self) -> Element {
        let loaded =
            embedded::load(cib::empty(1), &self.0.definitions, Format::Text, Scope::Update);
        loaded.unwrap_or_else(|errors| panic!("{errors:?}\n{}", self.0.definitions)).0
    }

    fn flat(&self) -> String {
        self.0.definitions.replace("\\\n", " ").split_whitespace().collect::<Vec<_>>().join(" ")
    }

    /// Asserts that `cluster.crm` has each of these texts.
    #[track_caller]
    pub fn has(&self, texts: &[&str]) -> &Made {
        for text in texts {
            assert!(self.flat().contains(text), "no `{text}` in\n{}", self.0.definitions);
        }
        self
    }

    #[track_caller]
    pub fn lacks(&self, text: &str) -> &Made {
        assert!(!self.flat().contains(text), "`{text}` in\n{}", self.0.definitions);
        self
    }

    /// Asserts that there are directives with this text, and that all are in `list`.
    #[track_caller]
    pub fn lists(&self, directive: &str, list: List) -> &Made {
        let entries = self.0.ledger.entries().iter().filter(|one| one.place().contains(directive));
        let lists: Vec<_> = entries.map(|one| one.outcome.as_ref().map(|of| of.list)).collect();
        let is_right = !lists.is_empty() && lists.iter().all(|of| *of == Some(list));
        assert!(is_right, "{directive} is in {lists:?}:\n{}", self.0.report);
        self
    }

    pub fn is_at_top(&self, text: &str) -> bool {
        self.0.ledger.headlines().iter().any(|line| line.what.contains(text))
    }

    #[track_caller]
    pub fn at_top(&self, text: &str) -> &Made {
        assert!(self.is_at_top(text), "no `{text}` at the top of\n{}", self.0.report);
        self
    }
}
