//! Selects the node attributes that hold a resource's fail counts: one for each failed operation.
//! Source: `spec/crmsh-more.md` §3.4.

use xml::Element;

/// The fail counts of a resource on a node, or only those of an operation.
#[derive(Clone, Copy, Debug)]
pub struct Counts<'a> {
    pub resource: &'a str,
    pub node: &'a str,
    pub operation: Option<&'a str>,
    /// In milliseconds.
    pub interval: Option<u32>,
}

/// `monitor 10s` for `monitor_10000`.
fn describe(key: &str) -> String {
    match key.rsplit_once('_').and_then(|(name, ms)| Some((name, ms.parse::<u32>().ok()?))) {
        Some((name, ms)) if ms % 1000 == 0 => format!("{name} {}s", ms / 1000),
        Some((name, ms)) => format!("{name} {ms}ms"),
        None => key.to_owned(),
    }
}

impl Counts<'_> {
    fn selects(&self, key: &str) -> bool {
        let (name, ms) = key.rsplit_once('_').unwrap_or((key, ""));
        self.operation.is_none_or(|it| it == name)
            && self.interval.is_none_or(|it| ms.parse() == Ok(it))
    }

    /// The attributes to write, so that these counts add up to a value.
    ///
    /// # Errors
    /// The operation has not failed, or the value is not 0 and several counts are selected.
    pub fn attributes(&self, cib: &Element, is_zero: bool) -> Result<Vec<String>, String> {
        let Counts { resource, node, .. } = self;
        let general = format!("fail-count-{resource}");
        let states = cib.child("status").into_iter().flat_map(Element::children);
        let sets = states
            .filter(|state| state.get("uname").is_some_and(|it| it.eq_ignore_ascii_case(node)))
            .flat_map(|state| state.children_named("transient_attributes"));
        let names =
            Vec::from_iter(sets.flat_map(Element::descendants).filter_map(|it| it.get("name")));
        let keys = names.iter().filter_map(|name| name.strip_prefix(&general)?.strip_prefix('#'));
        let keys = Vec::from_iter(keys);
        let chosen = Vec::from_iter(keys.iter().filter(|key| self.selects(key)));
        let list = || Vec::from_iter(keys.iter().map(|key| describe(key))).join(", ");
        match (&chosen[..], self.operation) {
            // The scheduler adds the attribute without an operation to the others.
            ([], None) => return Ok(vec![general]),
            ([], Some(_)) if keys.is_empty() && is_zero => return Ok(Vec::new()),
            ([], Some(operation)) => {
                let failed = if keys.is_empty() { "none".into() } else { list() };
                return Err(format!(
                    "{resource} has no such fail count for {operation} on {node}; name an \
                     operation that has failed ({failed}), or omit the operation"
                ));
            }
            _ => {}
        }
        let mut found = Vec::from_iter(chosen.iter().map(|key| format!("{general}#{key}")));
        if self.operation.is_none() && names.contains(&general.as_str()) {
            found.push(general);
        }
        if found.len() > 1 && !is_zero {
            return Err(format!(
                "{resource} has several fail counts on {node}; add the operation and interval of \
                 one ({})",
                list()
            ));
        }
        Ok(found)
    }
}
