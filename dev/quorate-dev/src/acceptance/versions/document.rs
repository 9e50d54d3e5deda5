//! Compares the CIB across nodes that run different releases.

use std::collections::BTreeMap;

use xml::Element;

use lab::{Lab, name};

/// Resources that reveal whether all releases compute the same digests: an apostrophe can be
/// escaped in two ways. High stickiness keeps the resources from moving.
pub(super) const CONFIGURATION: &str = r#"<configuration>
<crm_config><cluster_property_set id="cib-bootstrap-options">
  <nvpair id="fence" name="stonith-enabled" value="true"/>
</cluster_property_set></crm_config>
<resources>
  <primitive id="power" class="stonith" type="fence_lab_switch">
    <instance_attributes id="power-i">
      <nvpair id="power-t" name="tag" value="power"/>
      <nvpair id="power-l" name="pcmk_host_list" value="pacemaker01 pacemaker02 pacemaker03"/>
    </instance_attributes>
  </primitive>
  <primitive id="quote" class="ocf" provider="pacemaker" type="Dummy">
    <instance_attributes id="quote-i"><nvpair id="quote-f" name="fake" value="it's"/></instance_attributes>
    <operations><op id="quote-m" name="monitor" interval="10s" timeout="20s"/></operations>
  </primitive>
  <clone id="all">
    <primitive id="member" class="ocf" provider="pacemaker" type="Dummy">
      <instance_attributes id="member-i"><nvpair id="member-f" name="fake" value="that's"/></instance_attributes>
      <operations><op id="member-m" name="monitor" interval="10s" timeout="20s"/></operations>
    </primitive>
  </clone>
</resources>
<rsc_defaults><meta_attributes id="defaults">
  <nvpair id="stay" name="resource-stickiness" value="1000"/>
</meta_attributes></rsc_defaults>
</configuration>
"#;

/// Attributes that may differ between nodes: the last writer and the originating function.
const NODE_LOCAL_ATTRIBUTES: [&str; 6] = [
    "update-origin",
    "update-client",
    "update-user",
    "cib-last-written",
    "crm-debug-origin",
    "no-quorum-panic",
];

/// A CIB as one line per element, with sorted attributes; or the reason why it could not be read.
pub(super) type Lines = Result<Vec<String>, String>;

/// A host's local copy of the CIB, in a form that can be compared.
pub(super) fn comparable(lab: &Lab, n: usize) -> Lines {
    let document = read(lab, n, "cibadmin --query --local")?;
    let mut lines = Vec::new();
    write(&document, 0, &mut lines);
    Ok(lines)
}

fn read(lab: &Lab, n: usize, line: &str) -> Result<Element, String> {
    let output = lab.sh(n, line).map_err(|error| error.to_string())?;
    xml::parse(&output.text).map_err(|error| {
        format!("{}: `{line}` printed invalid XML: {error}: {}", name(n), output.text)
    })
}

fn write(element: &Element, depth: usize, lines: &mut Vec<String>) {
    let attributes: BTreeMap<&str, &str> =
        element.attrs().filter(|(name, _)| !NODE_LOCAL_ATTRIBUTES.contains(name)).collect();
    lines.push(format!("{}{} {attributes:?}", " ".repeat(depth), element.name()));
    element.children().for_each(|child| write(child, depth + 1, lines));
}

/// The lines that only `one` (-) or only `two` (+) has.
pub(super) fn difference(one: &Lines, two: &Lines) -> String {
    let (one, two) = match (one, two) {
        (Ok(one), Ok(two)) => (one, two),
        (Err(why), _) | (_, Err(why)) => return why.clone(),
    };
    let lacks = |mark: char, lines: &[String], other: &[String]| {
        let more = lines.iter().filter(|line| !other.contains(line)).take(12);
        more.map(|line| format!("{mark} {line}\n")).collect::<String>()
    };
    let text = lacks('-', one, two) + &lacks('+', two, one);
    if text.is_empty() {
        "the CIBs have the same elements in a different order".to_owned()
    } else {
        text
    }
}

/// Lists the successful starts and monitors on `hosts`, from the CIB of host `asked`. A restart or
/// a new monitor changes the call ID.
pub(super) fn operations(lab: &Lab, asked: usize, hosts: &[usize]) -> Vec<String> {
    let Ok(status) = read(lab, asked, "cibadmin --query --scope status") else { return Vec::new() };
    let mut found = Vec::new();
    for state in status.children_named("node_state") {
        let node = state.get("uname").unwrap_or_default();
        if !hosts.iter().any(|n| name(*n) == node) {
            continue;
        }
        for resource in state.descendants().filter(|element| element.name() == "lrm_resource") {
            // The entry of a cancelled monitor remains after a stop, until the next join.
            if resource.children().any(|operation| operation.get("operation") == Some("stop")) {
                continue;
            }
            for operation in resource.children_named("lrm_rsc_op") {
                let get = |name: &str| operation.get(name).unwrap_or_default().to_owned();
                if get("rc-code") == "0"
                    && ["start", "monitor"].contains(&get("operation").as_str())
                {
                    found.push(format!(
                        "{node} {} {} {} call {}",
                        resource.id().unwrap_or_default(),
                        get("operation"),
                        get("interval"),
                        get("call-id")
                    ));
                }
            }
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn comparison_ignores_the_last_writer() {
        let lines = |text: &str| {
            let mut lines = Vec::new();
            write(&xml::parse(text).unwrap(), 0, &mut lines);
            Ok(lines)
        };
        let one = lines(r#"<cib epoch="1" update-origin="a"><status x="1"/></cib>"#);
        assert_eq!(one, lines(r#"<cib update-origin="b" epoch="1"><status x="1"/></cib>"#));
        let other = lines(r#"<cib epoch="1"><status x="2"/></cib>"#);
        let text = difference(&one, &other);
        assert!(text.contains("-  status {\"x\": \"1\"}") && text.contains("+  status"), "{text}");
        assert!(xml::parse(CONFIGURATION).is_ok());
    }
}
