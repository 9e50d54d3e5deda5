//! Fetches the CIB schemas that the cluster has and this host lacks. A distribution's tools need
//! them if they are older than the cluster.
//!
//! The download uses a proxy session like any tool: it connects to the CIB manager, registers,
//! sends one request and disconnects.
//!
//! Source: `spec/versions.md` §3.5, §9. Pacemaker 3.0.3 was observed to send the same requests.

use cib::schema;
use pacemaker_client::frame::flags::CLIENT_RESPONSE;
use pacemaker_client::remote::proxy::ToCluster;
use xml::Element;

/// The call option for a synchronous request.
const SYNC: &str = "4096";

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct File {
    /// The file name, without a directory.
    pub name: String,
    pub text: String,
}

/// What to do after a reply.
#[derive(Debug, PartialEq)]
pub enum Step {
    Send(ToCluster),
    /// The download is complete.
    End(Vec<File>),
}

/// A connection to the cluster's CIB manager.
#[derive(Debug)]
pub struct SchemaFetch {
    session: String,
    last_id: i32,
}

impl SchemaFetch {
    /// Starts a download and returns the first messages to send. `session` must be unique.
    pub fn begin(session: String) -> (SchemaFetch, [ToCluster; 2]) {
        let new = ToCluster::New { session: session.clone(), service: "cib_ro".to_owned() };
        let mut fetch = SchemaFetch { session, last_id: 0 };
        let register = fetch.request("register", None);
        (fetch, [new, register])
    }

    pub fn has_session(&self, session: &str) -> bool {
        self.session == session
    }

    /// The message that ends the connection.
    pub fn close(self) -> ToCluster {
        ToCluster::Destroy { session: self.session }
    }

    pub fn handle_reply(&mut self, answer: &Element) -> Step {
        if answer.get("cib_op") == Some("register") && answer.get("cib_clientid").is_some() {
            let newest = Element::new("schema").with("version", schema::name_of(schema::NEWEST));
            return Step::Send(self.request("cib_schemas", Some(newest)));
        }
        let files = answer.descendants().filter(|element| element.name() == "file");
        Step::End(files.filter_map(file).collect())
    }

    fn request(&mut self, op: &str, data: Option<Element>) -> ToCluster {
        self.last_id += 1;
        let mut message = Element::new("cib_command")
            .with("t", "cib")
            .with("cib_op", op)
            .with("cib_clientname", "pacemaker-remoted")
            .with("cib_callid", (self.last_id + 1).to_string())
            .with("cib_callopt", SYNC);
        if let Some(data) = data {
            message.push(Element::new("cib_calldata").with_child(data));
        }
        ToCluster::Request {
            session: self.session.clone(),
            client: "pacemaker-remoted".to_owned(),
            user: "root".to_owned(),
            id: self.last_id,
            flags: CLIENT_RESPONSE,
            message,
        }
    }
}

/// Parses one file of a reply; `None` if its name could escape the directory.
fn file(element: &Element) -> Option<File> {
    let name = element.get("path")?;
    let is_plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '.' | '_');
    let is_safe = name.chars().all(is_plain) && !name.starts_with('.');
    (is_safe && name.ends_with(".rng"))
        .then(|| File { name: name.to_owned(), text: element.text().to_string() })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn handle_reply(fetch: &mut SchemaFetch, text: &str) -> Step {
        fetch.handle_reply(&xml::parse(text).unwrap())
    }

    /// Uses the replies of Pacemaker 3.0.3, with an invented future schema.
    #[test]
    fn newer_schemas_are_asked_for_and_stored() {
        let (mut fetch, [new, register]) = SchemaFetch::begin("s".to_owned());
        assert_eq!(new, ToCluster::New { session: "s".into(), service: "cib_ro".into() });
        let ToCluster::Request { id: 1, message, .. } = register else { panic!("{register:?}") };
        assert_eq!(message.get("cib_op"), Some("register"));
        let step =
            handle_reply(&mut fetch, "<dispatch_common cib_op='register' cib_clientid='6674'/>");
        let Step::Send(ToCluster::Request { id: 2, message, .. }) = step else {
            panic!("{step:?}")
        };
        let newest = message.at(&["cib_calldata", "schema"]).unwrap();
        assert_eq!(newest.get("version"), Some("pacemaker-4.0"));
        let reply = |schemas: &str| {
            format!(
                "<cib-reply cib_op='cib_schemas' cib_rc='0'><cib_calldata>{schemas}</cib_calldata></cib-reply>"
            )
        };
        assert_eq!(handle_reply(&mut fetch, &reply("<schemas/>")), Step::End(Vec::new()));
        let files = reply(
            "<schemas><schema version='pacemaker-4.1'><file path='pacemaker-4.1.rng'><![CDATA[<grammar/>]]></file>\
             <file path='../x.rng'>bad</file><file path='.rng'>bad</file><file path='x.sh'>bad</file></schema></schemas>",
        );
        let good = File { name: "pacemaker-4.1.rng".into(), text: "<grammar/>".into() };
        assert_eq!(handle_reply(&mut fetch, &files), Step::End(vec![good]));
        assert_eq!(fetch.close(), ToCluster::Destroy { session: "s".into() });
    }
}
