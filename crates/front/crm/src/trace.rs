//! `resource trace` and `untrace`: make an agent log every command that it runs.
//! Source: `spec/crmsh-more.md` §3.3.

use base::interval::parse_ms;
use base::paths::AGENT_TRACES;
use xml::Element;

use crm_language::session::Session;

/// The operation parameters that enable tracing and set its directory.
const TRACE_PARAMETERS: [&str; 2] = ["trace_ra", "trace_dir"];

/// The optional arguments after the resource. A word that starts with `/` is the trace directory,
/// one that starts with a digit is the interval, and any other is the operation.
#[derive(Debug, Default, PartialEq, Eq)]
struct Selection<'a> {
    operation: Option<&'a str>,
    interval: Option<&'a str>,
    folder: Option<&'a str>,
}

fn parse_selection<'a>(words: &[&'a str]) -> Option<Selection<'a>> {
    let mut selection = Selection::default();
    for word in words {
        let slot = match word.chars().next()? {
            '/' => &mut selection.folder,
            first if first.is_ascii_digit() => &mut selection.interval,
            _ => &mut selection.operation,
        };
        if slot.replace(word).is_some() {
            return None;
        }
    }
    Some(selection)
}

/// The selected operation and interval. `probe` means a monitor with interval 0.
fn selected<'a>(selection: &Selection<'a>) -> (Option<&'a str>, Option<&'a str>) {
    match selection.operation {
        Some("probe") => (Some("monitor"), Some("0")),
        operation => (operation, selection.interval),
    }
}

fn is_selected(op: &Element, operation: Option<&str>, interval: Option<&str>) -> bool {
    let ms = |text: &str| parse_ms(text).ok();
    operation.is_none_or(|name| op.get("name") == Some(name))
        && interval.is_none_or(|wanted| ms(op.get("interval").unwrap_or("0")) == ms(wanted))
}

fn primitive<'a>(session: &'a Session, id: &str) -> Result<&'a Element, String> {
    let element = session.resource(id).ok_or_else(|| format!("resource {id} does not exist"))?;
    match element.name() {
        "primitive" => Ok(element),
        _ => Err(format!("element {id} is not a primitive resource")),
    }
}

/// Enables tracing. Returns the messages to print, or `None` for invalid arguments.
pub(crate) fn trace(
    session: &mut Session,
    id: &str,
    words: &[&str],
) -> Result<Option<Vec<String>>, String> {
    let Some(selection) = parse_selection(words) else { return Ok(None) };
    let (operation, interval) = selected(&selection);
    let element = primitive(session, id)?;
    let kind = element.get("type").map(str::to_owned).or_else(|| {
        let template = session.object(element.get("template")?)?;
        template.get("type").map(str::to_owned)
    });
    let ops: Vec<&Element> =
        element.children_named("operations").flat_map(Element::children).collect();
    let is_present = |name: &str| ops.iter().any(|op| op.get("name") == Some(name));
    // Tracing is a parameter of an `op` element, so operations that have no element get one.
    let missing: Vec<&str> = match operation {
        None if session.promotable(id).is_some() => vec!["start", "stop", "promote", "demote"],
        None => vec!["start", "stop"],
        Some("monitor") if interval.is_none() && !is_present("monitor") => {
            return Err(format!("No monitor operation configured for {id}"));
        }
        Some(name) => {
            let found = ops.iter().any(|op| is_selected(op, operation, interval));
            let is_one_shot = interval.is_none_or(|interval| parse_ms(interval) == Ok(0));
            if !found && !is_one_shot {
                let interval = interval.unwrap_or("0");
                return Err(format!("Operation {name} with interval {interval} not found in {id}"));
            }
            if found { Vec::new() } else { vec![name] }
        }
    };
    let missing: Vec<&str> =
        missing.into_iter().filter(|name| operation.is_some() || !is_present(name)).collect();
    session.change_resource(id, |element| {
        let operations = element.child_or_new("operations");
        for name in &missing {
            operations.push(
                Element::new("op")
                    .with("name", name)
                    .with("interval", "0")
                    .with("id", format!("{id}-{name}-0")),
            );
        }
        for op in operations.children_mut().filter(|op| is_selected(op, operation, interval)) {
            let set = op.child_or_new("instance_attributes");
            set.retain_children(|pair| {
                !pair.get("name").is_some_and(|n| TRACE_PARAMETERS.contains(&n))
            });
            let pair = |name: &str, value: &str| {
                Element::new("nvpair").with("name", name).with("value", value)
            };
            set.push(pair("trace_ra", "1"));
            selection.folder.iter().for_each(|folder| set.push(pair("trace_dir", folder)));
        }
    });
    let what = operation.map_or_else(|| id.to_owned(), |name| format!("{id}:{name}"));
    let folder = selection.folder.unwrap_or(&AGENT_TRACES);
    let mut messages =
        vec![format!("Trace for {what} is written to {folder}/{}", kind.unwrap_or_default())];
    match operation {
        None => messages.push(format!("Trace set, restart {id} to trace non-monitor operations")),
        Some("monitor") => {}
        Some(name) => {
            messages.push(format!("Trace set, restart {id} to trace the {name} operation"))
        }
    }
    Ok(Some(messages))
}

/// Disables tracing. Returns the messages to print, or `None` for invalid arguments.
pub(crate) fn untrace(
    session: &mut Session,
    id: &str,
    words: &[&str],
) -> Result<Option<Vec<String>>, String> {
    let Some(selection) = parse_selection(words).filter(|selection| selection.folder.is_none())
    else {
        return Ok(None);
    };
    let (operation, interval) = selected(&selection);
    primitive(session, id)?;
    session.change_resource(id, |element| {
        for operations in element.children_mut().filter(|child| child.name() == "operations") {
            for op in operations.children_mut().filter(|op| is_selected(op, operation, interval)) {
                for set in op.children_mut() {
                    set.retain_children(|pair| {
                        !pair.get("name").is_some_and(|name| TRACE_PARAMETERS.contains(&name))
                    });
                }
                op.retain_children(|set| !set.is_leaf() || set.has("id-ref"));
            }
            // An operation without any settings was only added for tracing.
            let is_bare = |op: &Element| {
                op.is_leaf()
                    && parse_ms(op.get("interval").unwrap_or("0")) == Ok(0)
                    && op.attrs().all(|(name, _)| ["id", "name", "interval"].contains(&name))
            };
            operations.retain_children(|op| !(is_selected(op, operation, interval) && is_bare(op)));
        }
        element.retain_children(|child| child.name() != "operations" || !child.is_leaf());
    });
    let of = operation.map_or_else(String::new, |name| format!(" for operation {name}"));
    Ok(Some(vec![format!("Stop tracing {id}{of}")]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tracing_leaves_nothing_behind() {
        let cib = xml::parse(
            "<cib><configuration><resources><primitive id='a' class='ocf' provider='p' type='D'>\
             <operations><op id='a-m' name='monitor' interval='10s'/></operations></primitive>\
             <group id='g'><primitive id='b' class='ocf' provider='p' type='D'/></group></resources>\
             </configuration></cib>",
        )
        .unwrap();
        let mut session = Session::new(cib.clone());
        let messages = trace(&mut session, "a", &[]).unwrap().unwrap();
        assert_eq!(messages[0], format!("Trace for a is written to {AGENT_TRACES}/D"));
        let text = session.cib().to_text();
        assert_eq!(text.matches("name=\"trace_ra\" value=\"1\"").count(), 3, "{text}");
        trace(&mut session, "b", &["start", "/tmp/x"]).unwrap().unwrap();
        assert!(session.cib().to_text().contains("name=\"trace_dir\" value=\"/tmp/x\""));
        untrace(&mut session, "a", &["monitor", "10"]).unwrap().unwrap();
        assert_eq!(session.cib().to_text().matches("trace_ra").count(), 3 * 2);
        untrace(&mut session, "a", &[]).unwrap().unwrap();
        untrace(&mut session, "b", &["start"]).unwrap().unwrap();
        // Every resource is probed, even one without a monitor.
        trace(&mut session, "b", &["monitor", "0"]).unwrap().unwrap();
        assert!(session.cib().find_id("b-monitor-0").unwrap().to_text().contains("trace_ra"));
        untrace(&mut session, "b", &["monitor", "0"]).unwrap().unwrap();
        assert_eq!(session.cib(), &cib);
        for (id, words, why) in [
            ("x", &[][..], "resource x does not exist"),
            ("g", &[], "element g is not a primitive resource"),
            ("b", &["monitor"], "No monitor operation configured for b"),
            ("a", &["monitor", "33"], "Operation monitor with interval 33 not found in a"),
        ] {
            assert_eq!(trace(&mut session, id, words).unwrap_err(), why);
        }
        assert_eq!(trace(&mut session, "a", &["start", "stop"]), Ok(None));
    }
}
