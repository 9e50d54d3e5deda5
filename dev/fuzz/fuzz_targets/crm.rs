//! Fuzzes the crm language: splitting lines, parsing definitions, and building the configuration.
#![no_main]

use crm_language::grammar::{AgentResolver, parse};
use crm_language::session::Session;
use crm_language::show::render;
use libfuzzer_sys::fuzz_target;

/// Resolves every agent name to `ocf:heartbeat:NAME`.
struct Heartbeat;

impl AgentResolver for Heartbeat {
    fn resolve_agent(&self, agent: &str) -> Option<(String, Option<String>, String)> {
        Some(("ocf".to_owned(), Some("heartbeat".to_owned()), agent.to_owned()))
    }
}

fuzz_target!(|text: &str| {
    let Ok(cib) = xml::parse(
        "<cib><configuration><crm_config/><nodes><node id='1' uname='n1'/></nodes><resources/>\
         <constraints/></configuration><status/></cib>",
    ) else {
        return;
    };
    let mut session = Session::new(cib);
    for line in text.lines() {
        let Ok(words) = crm_language::words::split(line) else { continue };
        if let Ok(definition) = parse(&words, &Heartbeat) {
            let _ = session.define(definition);
        }
    }
    let _ = render(&session, &[], &Heartbeat);
});
