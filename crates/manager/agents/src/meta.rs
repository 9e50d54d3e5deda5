//! Parses the XML metadata by which an agent describes itself.
//!
//! Source: `spec/agents.md` §2.6, §5.5.

use xml::Element;

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Metadata {
    pub name: String,
    /// The agent's own version.
    pub version: Option<String>,
    /// The OCF version it follows (`<version>`); absent means 1.0.
    pub api_version: Option<String>,
    pub longdesc: String,
    pub shortdesc: String,
    pub parameters: Vec<Parameter>,
    pub actions: Vec<Action>,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Parameter {
    pub name: String,
    pub required: bool,
    /// OCF 1.0: the value must differ between resources, and changing it requires a restart.
    pub unique: bool,
    /// OCF 1.1: the combined values of this group's parameters must differ between resources.
    pub unique_group: Option<String>,
    /// May be changed while the resource runs.
    pub reloadable: bool,
    /// The value is sensitive.
    pub private: bool,
    pub deprecated: bool,
    /// The older parameter it replaces.
    pub obsoletes: Option<String>,
    pub longdesc: String,
    pub shortdesc: String,
    /// `string`, `boolean`, `integer`, `select`, ….
    pub content_type: String,
    /// The value used when the parameter is not set.
    pub default: Option<String>,
    /// The choices of a `select`.
    pub options: Vec<String>,
}

/// An action of an agent. Its times are unparsed recommendations.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Action {
    pub name: String,
    /// Suggested timeout.
    pub timeout: Option<String>,
    /// Suggested interval.
    pub interval: Option<String>,
    /// Suggested delay before the first run.
    pub start_delay: Option<String>,
    /// Depth of a monitor.
    pub depth: Option<String>,
    /// Role a monitor is for.
    pub role: Option<String>,
    /// Fence agents: must run on the target itself.
    pub on_target: bool,
    /// Fence agents: runs automatically when a node joins (unfencing).
    pub automatic: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum MetadataError {
    #[error("not well-formed XML: {0}")]
    Xml(#[from] xml::ParseError),
    /// The root element is not `<resource-agent>`.
    #[error("expected <resource-agent>, found <{0}>")]
    Root(String),
}

impl Metadata {
    /// Parses the output of an agent's metadata action.
    pub fn parse(text: &str) -> Result<Metadata, MetadataError> {
        let root = xml::parse(&without_doctype(text))?;
        Metadata::from_element(&root)
    }

    /// Reads a parsed document.
    pub fn from_element(root: &Element) -> Result<Metadata, MetadataError> {
        if root.name() != "resource-agent" {
            return Err(MetadataError::Root(root.name().to_owned()));
        }
        let text_of = |name: &str| description(root, name);
        let mut shortdesc = text_of("shortdesc");
        if shortdesc.is_empty() {
            // Fence agents put it into an attribute.
            shortdesc = root.get("shortdesc").unwrap_or_default().to_owned();
        }
        let list = |outer: &str, inner: &'static str| -> Vec<Element> {
            root.child(outer)
                .map(|list| list.children_named(inner).cloned().collect())
                .unwrap_or_default()
        };
        Ok(Metadata {
            name: root.get("name").unwrap_or_default().to_owned(),
            version: root.get("version").map(str::to_owned),
            api_version: root
                .child("version")
                .map(|version| version.text().trim().to_owned())
                .filter(|version| !version.is_empty()),
            longdesc: text_of("longdesc"),
            shortdesc,
            parameters: list("parameters", "parameter").iter().map(parameter).collect(),
            actions: list("actions", "action").iter().map(action).collect(),
        })
    }

    pub fn parameter(&self, name: &str) -> Option<&Parameter> {
        self.parameters.iter().find(|parameter| parameter.name == name)
    }

    /// All names of a parameter: this one, older ones that it replaced, newer ones that replaced it.
    pub fn names_of<'a>(&'a self, name: &'a str) -> Vec<&'a str> {
        let mut names = vec![name];
        let mut at = 0;
        while let Some(known) = names.get(at).copied() {
            for parameter in &self.parameters {
                let Some(old) = parameter.obsoletes.as_deref() else { continue };
                let other = match known {
                    _ if known == old => parameter.name.as_str(),
                    _ if known == parameter.name => old,
                    _ => continue,
                };
                if !names.contains(&other) {
                    names.push(other);
                }
            }
            at += 1;
        }
        names
    }

    /// The first action of that name.
    pub fn action(&self, name: &str) -> Option<&Action> {
        self.actions.iter().find(|action| action.name == name)
    }

    /// Whether the agent follows OCF 1.1 or later, where `reload-agent` and `reloadable` replace
    /// `reload` and `unique`.
    pub fn is_ocf_1_1(&self) -> bool {
        let version = self.api_version.as_deref().unwrap_or("1.0");
        let mut parts = version.split('.').map(|part| part.trim().parse::<u32>().unwrap_or(0));
        (parts.next().unwrap_or(0), parts.next().unwrap_or(0)) >= (1, 1)
    }
}

/// Removes the DOCTYPE declaration, which older agents print and our XML parser rejects.
pub fn without_doctype(text: &str) -> String {
    let Some(start) = text.find("<!DOCTYPE") else { return text.trim_start().to_owned() };
    // An internal subset is in brackets and may contain `>`.
    let rest = &text[start..];
    let end = match (rest.find('['), rest.find('>')) {
        (Some(bracket), Some(gt)) if bracket < gt => {
            rest.find("]").and_then(|close| rest[close..].find('>').map(|gt| close + gt + 1))
        }
        (_, gt) => gt.map(|gt| gt + 1),
    };
    match end {
        Some(end) => format!("{}{}", text[..start].trim_start(), &rest[end..]),
        None => text.to_owned(),
    }
}

/// The text of a description element: the English one, or else the first.
fn description(parent: &Element, name: &str) -> String {
    let english = parent
        .children_named(name)
        .find(|child| child.get("lang").is_some_and(|lang| lang.starts_with("en")));
    english
        .or_else(|| parent.child(name))
        .map(|child| child.text().trim().to_owned())
        .unwrap_or_default()
}

fn is_true(value: Option<&str>) -> bool {
    value.is_some_and(|value| {
        matches!(value.to_ascii_lowercase().as_str(), "1" | "true" | "yes" | "y" | "on")
    })
}

fn parameter(element: &Element) -> Parameter {
    let content = element.child("content");
    Parameter {
        name: element.get("name").unwrap_or_default().to_owned(),
        required: is_true(element.get("required")),
        unique: is_true(element.get("unique")),
        unique_group: element.get("unique-group").map(str::to_owned),
        reloadable: is_true(element.get("reloadable")),
        private: is_true(element.get("private")),
        deprecated: is_true(element.get("deprecated")) || element.child("deprecated").is_some(),
        obsoletes: element.get("obsoletes").map(str::to_owned),
        longdesc: description(element, "longdesc"),
        shortdesc: description(element, "shortdesc"),
        content_type: content
            .and_then(|content| content.get("type"))
            .unwrap_or("string")
            .to_owned(),
        default: content.and_then(|content| content.get("default")).map(str::to_owned),
        options: content
            .map(|content| {
                content
                    .children_named("option")
                    .filter_map(|option| option.get("value").map(str::to_owned))
                    .collect()
            })
            .unwrap_or_default(),
    }
}

fn action(element: &Element) -> Action {
    let attr = |name: &str| element.get(name).map(str::to_owned);
    Action {
        name: attr("name").unwrap_or_default(),
        timeout: attr("timeout"),
        interval: attr("interval"),
        start_delay: attr("start-delay"),
        depth: attr("depth"),
        role: attr("role"),
        on_target: is_true(element.get("on_target")),
        automatic: is_true(element.get("automatic")) || is_true(element.get("required")),
    }
}

#[cfg(test)]
mod tests {
    use rand::rngs::StdRng;
    use rand::{RngExt, SeedableRng};

    use super::*;

    const DUMMY: &str = r#"<?xml version="1.0"?>
<!DOCTYPE resource-agent SYSTEM "ra-api-1.dtd">
<resource-agent name="D" version="2.1">
<version>1.1</version>
<longdesc lang="de">lang</longdesc><longdesc lang="en">
long text
</longdesc>
<shortdesc lang="en">short</shortdesc>
<parameters>
<parameter name="state" unique-group="state"><content type="string" default="/x"/></parameter>
<parameter name="kind" required="1" reloadable="1"><content type="select"><option value="a"/><option value="b"/></content></parameter>
</parameters>
<actions><action name="start" timeout="20s"/><action name="monitor" timeout="20s" interval="10s" depth="0"/></actions>
</resource-agent>"#;

    #[test]
    fn an_agents_description_is_read() {
        let meta = Metadata::parse(DUMMY).unwrap();
        assert_eq!((meta.name.as_str(), meta.longdesc.as_str()), ("D", "long text"));
        assert!(meta.is_ocf_1_1());
        let kind = meta.parameter("kind").unwrap();
        assert!(kind.required && kind.reloadable && !kind.unique);
        assert_eq!(kind.options, ["a", "b"]);
        assert_eq!(meta.parameter("state").unwrap().default.as_deref(), Some("/x"));
        assert_eq!(meta.action("monitor").unwrap().interval.as_deref(), Some("10s"));
    }

    #[test]
    fn a_parameter_has_its_old_and_new_names() {
        let meta = Metadata::parse(
            "<resource-agent><parameters><parameter name='ip' obsoletes='ipaddr'/>\
             <parameter name='ipaddr' deprecated='1' obsoletes='host'/><parameter name='host'/>\
             <parameter name='port'/></parameters></resource-agent>",
        )
        .unwrap();
        assert_eq!(meta.names_of("ip"), ["ip", "ipaddr", "host"]);
        assert_eq!(meta.names_of("host"), ["host", "ipaddr", "ip"]);
        assert_eq!(meta.names_of("port"), ["port"]);
    }

    #[test]
    fn ocf_1_1_is_detected_from_the_version() {
        for (version, want) in
            [("1.0", false), ("1.1", true), ("1.10", true), ("2", true), ("x", false)]
        {
            let meta = Metadata { api_version: Some(version.into()), ..Metadata::default() };
            assert_eq!(meta.is_ocf_1_1(), want, "{version}");
        }
        assert!(!Metadata::default().is_ocf_1_1());
    }

    #[test]
    fn invalid_metadata_is_rejected() {
        for text in
            ["", "<x/>", "<!DOCTYPE", "<!DOCTYPE x [ <!ENTITY a 'b'> ]", "\u{0}<resource-agent>"]
        {
            assert!(Metadata::parse(text).is_err(), "{text:?}");
        }
        assert!(Metadata::parse("<!DOCTYPE x [ <!ENTITY a 'b'> ]><resource-agent/>").is_ok());
    }

    #[test]
    fn random_bytes_never_panic() {
        let mut rng = StdRng::seed_from_u64(1);
        for length in 0..2000 {
            let text: String = (0..length % 97)
                .map(|_| {
                    b"<>/!DOCTYPE[]resource-agent='\"& \n\0abc"[rng.random_range(0..36)] as char
                })
                .collect();
            let _ = Metadata::parse(&text);
            let _ = crate::lsb::metadata("x", &text);
            let _ = crate::fence::patched_metadata(&text);
            let _ = crate::exit_status::exit_reason(&text);
        }
    }
}
