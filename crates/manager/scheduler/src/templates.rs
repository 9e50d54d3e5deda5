//! Resource templates and the resources that use them.
//! Source: `spec/scheduler-unpack.md` §6.

use std::collections::BTreeMap;
use std::sync::Arc;

use ecow::EcoString;
use hashbrown::HashMap;
use xml::Element;

#[derive(Clone, Default)]
pub(crate) struct Templates {
    definitions: HashMap<EcoString, Arc<Element>>,
    /// The ids of each template's resources, in the order of unpacking.
    users: BTreeMap<EcoString, Vec<EcoString>>,
}

impl Templates {
    /// Reads the templates of the `resources` section. A resource may precede its template.
    pub(crate) fn read(&mut self, resources: &Element) {
        for xml in resources.children_named("template") {
            if let Some(id) = xml.id() {
                self.definitions.insert(id.into(), Arc::new(xml.clone()));
                self.users.entry(id.into()).or_default();
            }
        }
    }

    pub(crate) fn definition(&self, id: &str) -> Option<Arc<Element>> {
        self.definitions.get(id).cloned()
    }

    /// Records a resource as a user of the template that its definition names, if any.
    pub(crate) fn add_user(&mut self, resource: &Element) {
        let Some(template) = resource.get("template") else { return };
        let id: EcoString = resource.id().unwrap_or("").into();
        let users = self.users.entry(template.into()).or_default();
        if !users.contains(&id) {
            users.push(id);
        }
    }

    /// `None` if there is no such template.
    pub(crate) fn users(&self, id: &str) -> Option<&[EcoString]> {
        self.users.get(id).map(Vec::as_slice)
    }
}
