//! Describes a change of the configuration, one line per object, without its secrets.

use cib::patch;
use status::jobs;
use status::secrets::Secrets;
use xml::Element;

/// [`summarize`] truncates longer values to this many characters.
const SHOWN_MAX: usize = 200;
/// The line of a new object has at most this many words.
const WORDS_MAX: usize = 60;

/// Like [`describe`], but for a terminal: line breaks are escaped and long values truncated.
pub fn summarize(before: &Element, after: &Element, secrets: &Secrets) -> Vec<String> {
    let lines = describe(&truncated(before), &truncated(after), secrets);
    lines.iter().map(|line| base::text::escape_line(line).into_owned()).collect()
}

/// How much the line of a new object says.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Detail {
    /// Its kind and id. The lists of past changes have this.
    Name,
    /// Also its agent, parameters and members. Plans have this.
    Whole,
}

/// Like [`lines`], without the indentation and without the status section.
pub fn describe_change(
    before: &Element,
    after: &Element,
    secrets: &Secrets,
    detail: Detail,
) -> Vec<String> {
    let [before, after] = [before, after].map(status::secrets::without_status);
    lines(&before, &after, secrets, detail)
        .iter()
        .map(|line| line.trim_start().to_owned())
        .collect()
}

/// [`lines`] for a past change.
pub fn describe(before: &Element, after: &Element, secrets: &Secrets) -> Vec<String> {
    lines(before, after, secrets, Detail::Name)
}

/// A copy of the CIB with long values truncated. A digest is appended, so values that differ only
/// in the removed part remain distinct.
fn truncated(cib: &Element) -> Element {
    let mut truncated = cib.clone();
    let is_long = |value: &str| value.len() > SHOWN_MAX && value.chars().count() > SHOWN_MAX;
    if cib.descendants().any(|one| one.get("value").is_some_and(is_long)) {
        truncated.for_each_mut(&mut |one| {
            let Some(value) = one.get("value").filter(|value| is_long(value)) else { return };
            let start: String = value.chars().take(SHOWN_MAX).collect();
            let digest = cib::digest::md5_hex(value);
            let length = value.chars().count();
            one.set("value", format!("{start}… ({length} characters, MD5 {})", &digest[..8]));
        });
    }
    truncated
}

/// The lines begin with `+` for a new object, `-` for a deleted one, and else with two spaces.
pub fn lines(before: &Element, after: &Element, secrets: &Secrets, detail: Detail) -> Vec<String> {
    let shorten = if detail == Detail::Whole { jobs::without } else { jobs::summarized };
    let (before, after) = (&shorten(before), &shorten(after));
    let Some(patch) = cib::diff::diff(before, after) else { return Vec::new() };
    let line = |change: patch::Change<'_>| {
        let owner = owner(&change).map(|id| {
            let nodes = [after, before].map(|cib| cib.at(&["configuration", "nodes"]));
            let nodes = nodes.into_iter().flatten().filter(|_| change.path.contains("/nodes/"));
            nodes.filter_map(|all| all.child_with_id("node", id)?.get("uname")).next().unwrap_or(id)
        });
        let id = ids(change.path).last();
        let former = || before.descendants().find(|it| id.is_some() && it.id() == id);
        // The part of the path whose elements have no id.
        let tail = change.path.rsplit("']").next().unwrap_or_default();
        let comment = || owner.map_or("comment".into(), |it| format!("{it}: comment"));
        let name = |element| name(element, owner, secrets);
        Some(match change.operation {
            "create" if change.element.is_none() => format!("+ {}", comment()),
            "delete" if tail.ends_with("/comment") => format!("- {}", comment()),
            "delete" if !tail.is_empty() => {
                let parent = if id.is_some() { former()? } else { before };
                let names = tail.split('/').skip(if id.is_some() { 1 } else { 2 });
                let gone = parent.at(&Vec::from_iter(names)).filter(|it| !it.is_leaf())?;
                match detail {
                    Detail::Whole => format!("- {}{}", name(gone), content(gone, secrets)),
                    // The section of the alerts goes with the last job.
                    Detail::Name if id.is_none() && jobs::has_any(before) => return None,
                    Detail::Name => format!("- {}", name(gone)),
                }
            }
            "create" if detail == Detail::Name => format!("+ {}", name(change.element?)),
            "create" => format!("+ {}{}", name(change.element?), content(change.element?, secrets)),
            "delete" => format!("- {}", name(former()?)),
            "move" => format!("  {} was reordered", id?),
            _ => {
                let now = change.element?;
                if now.name() == "cib" {
                    let (was, is) = (before.get("validate-with"), now.get("validate-with"));
                    return (was != is).then(|| format!("  schema {}", is.unwrap_or("none")));
                }
                let was = former();
                let differs = |name: &&str| was.and_then(|was| was.get(name)) != now.get(name);
                if now.name() == "nvpair" && differs(&"value") {
                    let was = was.map(|was| shown(was, "value", secrets)).unwrap_or_default();
                    format!("  {} (was {was})", name(now))
                } else {
                    let changed = now.attrs().map(|(name, _)| name).filter(differs);
                    let changed = changed.map(|it| format!("{it}={}", shown(now, it, secrets)));
                    format!("  {}: {}", name(now), Vec::from_iter(changed).join(" "))
                }
            }
        })
    };
    patch::changes(&patch).filter_map(line).collect()
}

fn shown(element: &Element, attribute: &str, secrets: &Secrets) -> String {
    let masked = secrets.masked_value(element).filter(|_| attribute == "value");
    masked.unwrap_or_else(|| element.get(attribute).unwrap_or_default().to_owned())
}

fn pair(pair: &Element, secrets: &Secrets) -> String {
    format!("{}={}", pair.get("name").unwrap_or_default(), shown(pair, "value", secrets))
}

fn is_set(element: &Element) -> bool {
    element.name().ends_with("_attributes") || element.name().ends_with("_property_set")
}

/// How an element is named. Name/value pairs, and sets of them, are named by their content.
fn name(element: &Element, owner: Option<&str>, secrets: &Secrets) -> String {
    let own = element.get("uname").or(element.id()).unwrap_or_default();
    let of = owner.filter(|owner| *owner != own).map(|it| format!("{it}: ")).unwrap_or_default();
    let pairs = std::iter::once(element).chain(element.children().filter(|_| is_set(element)));
    let pairs = pairs.filter(|it| it.name() == "nvpair").map(|it| pair(it, secrets));
    match Vec::from_iter(pairs).join(" ") {
        pairs if pairs.is_empty() => format!("{of}{} {own}", element.name()).trim_end().to_owned(),
        pairs => of + &pairs,
    }
}

/// What a new object says in addition to its [`name`]. Each word has a space before it.
fn content(element: &Element, secrets: &Secrets) -> String {
    let mut words = Vec::new();
    if is_set(element) {
        let rules = element.children().filter(|it| it.name() != "nvpair");
        rules.for_each(|rule| add_element(rule, secrets, &mut words));
    } else if element.name() != "nvpair" {
        add_content(element, secrets, &mut words);
    }
    let rest = words.split_off(words.len().min(WORDS_MAX)).len();
    words.extend((rest > 0).then(|| format!("… ({rest} more words)")));
    words.iter().map(|word| format!(" {word}")).collect()
}

fn add_content(element: &Element, secrets: &Secrets, words: &mut Vec<String>) {
    const AGENT: [&str; 3] = ["class", "provider", "type"];
    let has_agent = element.has("class");
    if has_agent {
        words.push(Vec::from_iter(AGENT.iter().filter_map(|part| element.get(part))).join(":"));
    }
    for (name, _) in element.attrs() {
        if !(matches!(name, "id" | "uname") || has_agent && AGENT.contains(&name)) {
            words.push(format!("{name}={}", shown(element, name, secrets)));
        }
    }
    element.children().for_each(|child| add_element(child, secrets, words));
}

fn add_element(element: &Element, secrets: &Secrets, words: &mut Vec<String>) {
    match (element.name(), element.id()) {
        ("nvpair", _) => return words.push(pair(element, secrets)),
        ("instance_attributes" | "operations", _) => {}
        ("meta_attributes", _) => words.push("meta".into()),
        ("resource_ref" | "obj_ref" | "role", Some(id)) => words.push(id.into()),
        (kind @ ("primitive" | "group" | "clone" | "node"), Some(id)) => {
            words.push(format!("{kind} {}", element.get("uname").unwrap_or(id)));
        }
        (kind, _) => words.push(kind.into()),
    }
    add_content(element, secrets, words);
}

/// The ids in a patch's XPath, outermost first.
fn ids(path: &str) -> impl Iterator<Item = &str> {
    path.split("[@id='").skip(1).filter_map(|rest| rest.split('\'').next())
}

/// The id of the object that contains a patch's target: the primitive, or else the outermost
/// resource, node, constraint or option set.
fn owner<'a>(change: &patch::Change<'a>) -> Option<&'a str> {
    // The path of a new element is that of its parent.
    let (path, end) = (change.path, if change.operation == "create" { "']" } else { "']/" });
    let primitive = path.split_once("/primitive[@id='").and_then(|(_, rest)| rest.split_once(end));
    primitive.map(|(id, _)| id).or_else(|| ids(path).next())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines(before: &str, after: &str) -> Vec<String> {
        let cib = |text| xml::parse(&format!("<cib><configuration>{text}</configuration></cib>"));
        super::lines(
            &cib(before).unwrap(),
            &cib(after).unwrap(),
            &Secrets::default(),
            Detail::Whole,
        )
    }

    #[test]
    fn parts_without_an_id_are_not_mistaken_for_their_owner() {
        let with = |text| format!("<resources><primitive id='f'>{text}</primitive></resources>");
        assert_eq!(lines(&with("<!--a-->"), &with("<!--b-->")), ["- f: comment", "+ f: comment"]);
        let monitored = with("<operations><op id='o' name='monitor'/></operations>");
        assert_eq!(lines(&monitored, &with("")), ["- f: operations op name=monitor"]);
        let defaults = "<rsc_defaults><meta_attributes id='m'><nvpair id='p' name='a' value='1'/>\
                        </meta_attributes></rsc_defaults>";
        assert_eq!(lines(defaults, ""), ["- rsc_defaults meta a=1"]);
    }

    #[test]
    fn a_parameter_of_a_group_member_is_described_under_the_member() {
        let with = |port: u16| {
            format!(
                "<resources><group id='web'><primitive id='server'><instance_attributes id='s'>\
                 <nvpair id='p' name='port' value='{port}'/></instance_attributes></primitive>\
                 </group></resources>"
            )
        };
        assert_eq!(lines(&with(80), &with(81)), ["  server: port=81 (was 80)"]);
    }

    #[test]
    fn the_first_meta_attribute_of_a_group_member_is_described_under_the_member() {
        let with = |text| {
            format!(
                "<resources><group id='g'><primitive id='a'>{text}</primitive></group></resources>"
            )
        };
        let meta = "<meta_attributes id='m'><nvpair id='p' name='x' value='1'/></meta_attributes>";
        assert_eq!(lines(&with(""), &with(meta)), ["+ a: x=1"]);
        assert_eq!(lines(&with(meta), &with("")), ["- a: x=1"]);
    }

    #[test]
    fn new_objects_are_shown_whole_and_nodes_by_name() {
        let after = "<nodes><node id='3' uname='n3'><instance_attributes id='a'><nvpair id='b' \
            name='standby' value='on'/></instance_attributes></node></nodes><resources><primitive \
            id='pdu' class='stonith' type='fence_apc'><instance_attributes id='c'><nvpair id='d' \
            name='community' value='hush'/></instance_attributes><operations><op id='e' \
            name='monitor' interval='9s'/></operations></primitive></resources><constraints>\
            <rsc_location id='l' rsc='pdu' node='n3' score='-INFINITY'/></constraints>";
        assert_eq!(
            lines("<nodes><node id='3' uname='n3'/></nodes><resources/><constraints/>", after),
            [
                "+ n3: standby=on",
                "+ primitive pdu stonith:fence_apc community=****** op name=monitor interval=9s",
                "+ rsc_location l rsc=pdu node=n3 score=-INFINITY",
            ]
        );
    }
}
