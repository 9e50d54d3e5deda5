//! `configure` commands that modify existing objects (`set`, `filter`, `schema`, `erase`,
//! `default-timeouts`).
//!
//! Source: `spec/crmsh-more.md` §2.3, §2.4.

use cib::schema;
use programs::Program;
use xml::{Element, NodePath};

use crm_language::InstalledAgents;
use crm_language::checks;
use crm_language::session::Session;

use crate::captured::{self, Output};

/// The paths to all matching elements, including `root` itself.
fn find_paths(root: &Element, is_wanted: &dyn Fn(&Element) -> bool) -> Vec<NodePath> {
    fn walk(
        element: &Element,
        node_path: &mut NodePath,
        is_wanted: &dyn Fn(&Element) -> bool,
        found: &mut Vec<NodePath>,
    ) {
        if is_wanted(element) {
            found.push(node_path.clone());
        }
        for (at, node) in element.nodes().iter().enumerate() {
            if let xml::Node::Element(child) = node {
                node_path.push(at);
                walk(child, node_path, is_wanted, found);
                node_path.pop();
            }
        }
    }
    let mut found = Vec::new();
    walk(root, &mut NodePath::root(), is_wanted, &mut found);
    found
}

/// `set ID.NAME VALUE` or `set ID.OPERATION[.INTERVAL].NAME VALUE`. Only an operation can get an
/// attribute that it lacks.
pub(crate) fn set(session: &mut Session, path: &str, value: &str) -> Result<(), String> {
    let parts: Vec<&str> = path.split('.').collect();
    let (id, operation, interval, name) = match parts[..] {
        [id, name] => (id, None, None, name),
        [id, operation, name] => (id, Some(operation), None, name),
        [id, operation, interval, name] => (id, Some(operation), Some(interval), name),
        _ => {
            return Err(format!(
                "Invalid path: \"{path}\"; Valid path: \"id.[op_type.][interval.]name\""
            ));
        }
    };
    let object = session.object(id).ok_or_else(|| format!("Object {id} not found"))?;
    let object = find_paths(session.cib(), &|element| std::ptr::eq(element, object));
    let object = object.first().cloned().unwrap_or_default();
    let inside = session.cib().element_at(&object).cloned().unwrap_or_default();
    let target = match operation {
        None => {
            let of_name =
                |pair: &Element| pair.name() == "nvpair" && pair.get("name") == Some(name);
            match &find_paths(&inside, &of_name)[..] {
                [] => return Err(format!("Attribute not found: {path}")),
                [one] => one.clone(),
                many => {
                    return Err(format!("Expected 1 attribute named {name}, found {}", many.len()));
                }
            }
        }
        Some(operation) => {
            let of_kind = |op: &Element| op.name() == "op" && op.get("name") == Some(operation);
            let mut found = find_paths(&inside, &of_kind);
            if found.is_empty() {
                return Err(format!("Operation \"{operation}\" not found for resource {id}"));
            }
            if let Some(interval) = interval {
                let ms = base::interval::parse_ms;
                found.retain(|node_path| {
                    let own = inside.element_at(node_path).and_then(|op| op.get("interval"));
                    own.is_some_and(|own| own == interval || ms(own) == ms(interval))
                });
            }
            match &found[..] {
                [one] => one.clone(),
                [] => {
                    return Err(format!(
                        "Operation \"{operation}\" interval \"{}\" not found for resource {id}",
                        interval.unwrap_or("")
                    ));
                }
                _ => return Err(format!("Should specify interval of {operation}")),
            }
        }
    };
    let attribute = if operation.is_some() { name } else { "value" };
    let element = session.cib_mut().element_at_mut(&object);
    let element = element.and_then(|object| object.element_at_mut(&target));
    let is_new = operation.is_some() && crm_language::grammar::OP_ATTRIBUTES.contains(&name);
    match element.filter(|element| is_new || element.has(attribute)) {
        Some(element) => {
            element.set(attribute, value);
            Ok(())
        }
        None => Err(format!("Attribute not found: {path}")),
    }
}

/// Pipes `text` through a shell command.
pub(crate) fn filtered(program: &str, text: &str) -> Result<String, String> {
    let output = Output::of(Program::shell(program).input(text).output(captured::LONG_TIMEOUT));
    if output.is_ok() {
        return Ok(output.stdout);
    }
    Err(format!("`{program}` exited with status {}: {}", output.status, output.stderr.trim_end()))
}

/// `schema NAME`: switches to that schema if the document validates against it.
pub(crate) fn set_schema(session: &mut Session, name: &str) -> Result<(), String> {
    if session.cib().get("validate-with") == Some(name) {
        return Err(format!("already using schema {name}"));
    }
    let version =
        schema::version_of(name).ok_or_else(|| format!("schema {name} does not exist"))?;
    if let Err(problems) = schema::validate_as(session.cib(), version) {
        let first = problems.first().map_or_else(String::new, ToString::to_string);
        return Err(format!(
            "the schema was not changed, because the configuration does not validate against \
             {name}: {first}"
        ));
    }
    session.cib_mut().set("validate-with", name);
    Ok(())
}

/// `erase`: deletes everything except the nodes. With `only_nodes`, deletes just the nodes.
pub(crate) fn erase(session: &mut Session, only_nodes: bool) {
    if let Some(configuration) = session.cib_mut().child_mut("configuration") {
        // The schema requires these sections, so they are emptied instead of removed.
        const KEPT: [&str; 4] = ["crm_config", "nodes", "resources", "constraints"];
        if !only_nodes {
            configuration.retain_children(|section| KEPT.contains(&section.name()));
        }
        for section in configuration.children_mut() {
            if (section.name() == "nodes") == only_nodes {
                section.clear_children();
            }
        }
    }
}

/// `default-timeouts ID…`: every operation gets the timeout that the agent advises.
pub(crate) fn default_timeouts(
    session: &mut Session,
    agents: &InstalledAgents,
    ids: &[String],
) -> Result<(), String> {
    for id in ids {
        let primitive = session.object(id).ok_or_else(|| format!("object {id} does not exist"))?;
        if primitive.name() != "primitive" {
            return Err(format!("element {id} is not a primitive"));
        }
        let agent = checks::agent_of(primitive).and_then(|agent| agents.name(&agent));
        let metadata =
            agent.and_then(|name| crate::ra::metadata(agents, &name)).ok_or_else(|| {
                format!(
                    "{id}: cannot read the advised timeouts: the agent's metadata is not available \
                 on this node; install the agent, or run the command on a node that has it"
                )
            })?;
        let advised = |name: &str| metadata.action(name).and_then(|found| found.timeout.clone());
        let mut changed = primitive.clone();
        let operations = changed.child_or_new("operations");
        for name in ["start", "stop"] {
            let is_present = operations.children().any(|op| op.get("name") == Some(name));
            if !is_present && advised(name).is_some() {
                let op = Element::new("op").with("name", name).with("interval", "0");
                operations.push(op.with("id", format!("{id}-{name}-0")));
            }
        }
        for op in operations.children_mut() {
            if let Some(timeout) = op.get("name").and_then(advised) {
                op.set("timeout", timeout);
            }
        }
        let node_path = find_paths(session.cib(), &|element| std::ptr::eq(element, primitive));
        if let Some(place) =
            node_path.first().and_then(|node_path| session.cib_mut().element_at_mut(node_path))
        {
            *place = changed;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn session() -> Session {
        let cib = xml::parse(
            "<cib validate-with='pacemaker-3.7' admin_epoch='0' epoch='1' num_updates='0'><configuration><crm_config><cluster_property_set id='o'>\
             <nvpair id='o1' name='stonith-enabled' value='true'/></cluster_property_set></crm_config>\
             <nodes><node id='1' uname='n1'/></nodes><resources><group id='g'>\
             <primitive id='a' class='ocf' provider='pacemaker' type='Dummy'><instance_attributes id='ai'>\
             <nvpair id='a1' name='fake' value='1'/></instance_attributes><operations>\
             <op id='m1' name='monitor' interval='10s' timeout='20s'/>\
             <op id='m2' name='monitor' interval='20000ms'/></operations></primitive></group>\
             <primitive id='b' class='ocf' provider='pacemaker' type='Dummy'/></resources>\
             <constraints><rsc_order id='ab' first='a' then='b'/><rsc_location id='l' rsc='b' node='n1' \
             score='1'/></constraints><tags><tag id='t'><obj_ref id='a'/><obj_ref id='b'/></tag></tags>\
             </configuration><status/></cib>",
        );
        Session::new(cib.unwrap())
    }

    #[test]
    fn a_value_is_set_by_its_path() {
        let mut session = session();
        for (path, value) in [
            ("a.fake", "2"),
            ("a.monitor.20s.interval", "30s"),
            ("a.monitor.10s.timeout", "40s"),
            ("a.monitor.10s.on-fail", "ignore"),
            ("o.stonith-enabled", "false"),
        ] {
            set(&mut session, path, value).unwrap();
        }
        let text = session.cib().to_text();
        for part in [
            "name=\"fake\" value=\"2\"",
            "id=\"m2\" name=\"monitor\" interval=\"30s\"",
            "interval=\"10s\" timeout=\"40s\" on-fail=\"ignore\"",
            "value=\"false\"",
        ] {
            assert!(text.contains(part), "{part}: {text}");
        }
        for (path, why) in [
            ("a", "Invalid path: \"a\"; Valid path: \"id.[op_type.][interval.]name\""),
            ("x.y", "Object x not found"),
            ("a.nosuch", "Attribute not found: a.nosuch"),
            ("a.monitor.timeout", "Should specify interval of monitor"),
            ("a.stop.timeout", "Operation \"stop\" not found for resource a"),
            (
                "a.monitor.33s.timeout",
                "Operation \"monitor\" interval \"33s\" not found for resource a",
            ),
            ("a.monitor.30s.timout", "Attribute not found: a.monitor.30s.timout"),
        ] {
            assert_eq!(set(&mut session, path, "1").unwrap_err(), why);
        }
    }

    #[test]
    fn selectors_find_objects() {
        let session = session();
        let select = |line: &str| {
            crm_language::select::objects(&session, &crm_language::words::split(line).unwrap())
        };
        let of = |line: &str| select(line).unwrap().unwrap();
        assert_eq!(of("tag:t"), ["a", "b"]);
        assert_eq!(of("related:a"), ["g", "a", "ab", "t"]);
        assert_eq!(of("related:b"), ["b", "ab", "l", "t"]);
        assert_eq!(of("a*"), ["a", "ab"]);
        assert_eq!(of("type:node or type:primitive"), ["n1", "a", "b"]);
        assert_eq!(of("type:primitive and related:a"), ["a"]);
        assert_eq!(of("type:node and 1"), ["n1"]);
        assert_eq!(of("type:property and o"), ["o"]);
        // The words are read from left to right.
        assert_eq!(of("a or type:group and g"), ["g"]);
        assert_eq!(of("type:primitive and a or l"), ["a", "l"]);
        assert_eq!(select("a and nosuch"), Err("object nosuch does not exist".to_owned()));
        for nothing in ["x*", "type:node and type:group", "and", "changed"] {
            assert_eq!(select(nothing), Ok(None), "{nothing}");
        }
    }

    #[test]
    fn schema_is_validated_and_erase_keeps_nodes() {
        let mut session = session();
        assert_eq!(set_schema(&mut session, "nosuch").unwrap_err(), "schema nosuch does not exist");
        assert!(
            set_schema(&mut session, "pacemaker-3.7").unwrap_err().starts_with("already using")
        );
        set_schema(&mut session, "pacemaker-3.9").unwrap();
        assert_eq!(session.cib().get("validate-with"), Some("pacemaker-3.9"));
        erase(&mut session, false);
        assert_eq!(session.object_ids(), ["n1"]);
        erase(&mut session, true);
        assert!(session.object_ids().is_empty());
    }

    #[test]
    fn a_program_filters_text() {
        assert_eq!(filtered("sed s/a/b/", "a a\n").unwrap(), "b a\n");
        assert!(
            filtered("cat; echo no >&2; exit 3", "a")
                .unwrap_err()
                .contains("exited with status 3: no")
        );
    }
}
