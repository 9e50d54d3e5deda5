//! Stores the actions of a run, and finds them by resource, key, task and node.
//!
//! A task is an operation name such as `start`; a key is `RESOURCE_TASK_INTERVAL`.

use std::ops::{Index, IndexMut};

use ecow::EcoString;
use hashbrown::{HashMap, HashSet};

use crate::action::{Action, End, KeyedActions, Relation, task_hash};
use crate::ids::{ActIx, Arena, NodeIx, RscIx};
use crate::score::INFINITY;
use crate::text::op_key;
use crate::text::parse_op_key;

#[derive(Clone, Default)]
struct OfResource {
    id: EcoString,
    /// Oldest first.
    all: Vec<ActIx>,
    by_key: Vec<KeyedActions>,
    /// Caches the operation key of each task with interval 0.
    task_keys: Vec<(EcoString, EcoString)>,
}

/// All actions, including optional and blocked ones that are not in the graph.
#[derive(Clone, Default)]
pub struct Actions {
    all: Arena<ActIx, Action>,
    rscs: Arena<RscIx, OfResource>,
    /// Actions without a resource, by key.
    singletons: HashMap<EcoString, ActIx>,
    /// The flags of all relations so far between each pair of `first` and `then` actions.
    related: HashMap<(ActIx, ActIx), u32>,
}

impl Index<ActIx> for Actions {
    type Output = Action;

    fn index(&self, ix: ActIx) -> &Action {
        &self.all[ix]
    }
}

impl IndexMut<ActIx> for Actions {
    fn index_mut(&mut self, ix: ActIx) -> &mut Action {
        &mut self.all[ix]
    }
}

impl Actions {
    pub(crate) fn task_of(&self, end: &End) -> Option<EcoString> {
        match (end.action, &end.key) {
            (Some(action), _) => Some(self[action].task.clone()),
            (None, Some(key)) => parse_op_key(key).map(|(_, task, _)| task.into()),
            (None, None) => None,
        }
    }

    pub fn len(&self) -> usize {
        self.all.len()
    }

    pub fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    /// All ids, oldest first.
    pub fn ids(&self) -> impl DoubleEndedIterator<Item = ActIx> + ExactSizeIterator + use<> {
        self.all.ids()
    }

    /// All actions, oldest first.
    pub fn iter(&self) -> std::slice::Iter<'_, Action> {
        self.all.iter()
    }

    /// The actions of a resource, oldest first.
    pub fn of(&self, rsc: RscIx) -> &[ActIx] {
        &self.rscs[rsc].all
    }

    pub(crate) fn add_resource(&mut self, id: EcoString) {
        self.rscs.push(OfResource { id, ..OfResource::default() });
    }

    pub(crate) fn reserve(&mut self, more: usize) {
        self.all.reserve(more);
    }

    pub(crate) fn add(&mut self, action: Action) -> ActIx {
        let (rsc, key, hash) = (action.rsc, action.key.clone(), Some(task_hash(&action.task)));
        let ix = self.all.push(action);
        let Some(rsc) = rsc else {
            self.singletons.insert(key, ix);
            return ix;
        };
        self.rscs[rsc].all.push(ix);
        let same = self.with_key_mut(rsc, &key);
        if same.actions.is_empty() {
            same.task_hash = hash;
        } else if same.task_hash != hash {
            same.task_hash = None;
        }
        same.actions.push(ix);
        ix
    }

    /// The action with this key that belongs to no resource.
    pub(crate) fn singleton(&self, key: &str) -> Option<ActIx> {
        self.singletons.get(key).copied()
    }

    /// The actions of a resource, grouped by key.
    pub(crate) fn by_key(&self, rsc: RscIx) -> &[KeyedActions] {
        &self.rscs[rsc].by_key
    }

    /// The actions with this key, compared case-insensitively.
    pub(crate) fn with_key(&self, rsc: RscIx, key: &str) -> Option<&KeyedActions> {
        self.by_key(rsc).iter().find(|same| same.has(key))
    }

    /// Like [`with_key`](Self::with_key), but creates the entry if it is missing.
    pub(crate) fn with_key_mut(&mut self, rsc: RscIx, key: &str) -> &mut KeyedActions {
        let by_key = &mut self.rscs[rsc].by_key;
        let at = by_key.iter().position(|same| same.has(key)).unwrap_or_else(|| {
            let (key, actions) = (key.into(), Vec::new());
            by_key.push(KeyedActions { key, task_hash: None, actions, template: None });
            by_key.len() - 1
        });
        &mut by_key[at]
    }

    /// The key of a task with interval 0.
    pub(crate) fn task_key(&mut self, rsc: RscIx, task: &str) -> EcoString {
        let own = &mut self.rscs[rsc];
        if let Some((_, key)) = own.task_keys.iter().find(|(known, _)| known == task) {
            return key.clone();
        }
        let key = op_key(&own.id, task, 0);
        own.task_keys.push((task.into(), key.clone()));
        key
    }

    /// Sets the expected exit status of a probe. It is the same on most nodes, so the probes share
    /// their meta attributes.
    pub(crate) fn expect_result(&mut self, rsc: RscIx, probe: ActIx, target: &'static str) {
        let action = &mut self.all[probe];
        let same = self.rscs[rsc].by_key.iter_mut().find(|same| same.has(&action.key));
        let template = same.and_then(|same| same.template.as_mut());
        let template = template.filter(|template| template.meta.shares_with(&action.meta));
        if let Some((known, meta)) = template.as_ref().and_then(|known| known.expecting.as_ref())
            && *known == target
        {
            action.meta = meta.clone();
            return;
        }
        action.meta.insert("op_target_rc".into(), target.into());
        if let Some(template) = template {
            template.expecting = Some((target, action.meta.clone()));
        }
    }

    /// Adds a relation. Returns false if the actions are already related by any of these flags.
    pub(crate) fn relate(&mut self, first: ActIx, then: ActIx, flags: u32) -> bool {
        if flags == 0 || first == then {
            return false;
        }
        let known = self.related.entry((first, then)).or_insert(0);
        if *known & flags != 0 {
            return false;
        }
        *known |= flags;
        let side = |action| Relation { action, flags, graphed: false };
        self.all[first].after.push(side(then));
        self.all[then].before.push(side(first));
        true
    }

    /// Whether a chain of relations leads from `first` to `last`, through actions that will run.
    pub(crate) fn runs_before(&self, first: ActIx, last: ActIx) -> bool {
        let (mut pending, mut visited) = (vec![first], HashSet::new());
        while let Some(ix) = pending.pop() {
            if !self[ix].will_run() || !visited.insert(ix) {
                continue;
            }
            if ix == last {
                return true;
            }
            pending.extend(self[ix].after.iter().map(|relation| relation.action));
        }
        false
    }

    /// Frees the index that only [`relate`](Self::relate) needs.
    pub(crate) fn finish(&mut self) {
        self.related = HashMap::new();
    }

    /// A resource's actions with this key, oldest first. Actions without a node match any node.
    pub(crate) fn find(&self, rsc: RscIx, key: &str, node: Option<NodeIx>) -> Vec<ActIx> {
        let Some(same) = self.with_key(rsc, key) else { return Vec::new() };
        let fits = |ix: &ActIx| {
            let own = self[*ix].node;
            node.is_none() || own.is_none() || own == node
        };
        same.actions.iter().copied().filter(fits).collect()
    }

    /// Like [`find`](Self::find), but assigns `node` to matches that have none.
    pub(crate) fn claim(&mut self, rsc: RscIx, key: &str, node: Option<NodeIx>) -> Vec<ActIx> {
        let found = self.find(rsc, key, node);
        for ix in &found {
            if self[*ix].node.is_none() {
                self[*ix].node = node;
            }
        }
        found
    }

    /// The newest action of a resource that matches the key, task and node, where given.
    pub(crate) fn newest(
        &self,
        rsc: RscIx,
        key: Option<&str>,
        task: Option<&str>,
        node: Option<NodeIx>,
    ) -> Option<ActIx> {
        let fits = |same: &KeyedActions| {
            same.actions.iter().rev().copied().find(|a| {
                let action = &self[*a];
                (node.is_none() || action.node == node)
                    && task.is_none_or(|task| action.task.eq_ignore_ascii_case(task))
            })
        };
        if let Some(key) = key {
            return fits(self.with_key(rsc, key)?);
        }
        // Searching per key skips the probes, which are most of the actions. The newest action has
        // the highest id.
        let hash = task.map(task_hash);
        let may_have = |same: &&KeyedActions| {
            hash.is_none() || same.task_hash.is_none() || same.task_hash == hash
        };
        self.by_key(rsc).iter().filter(may_have).filter_map(fits).max()
    }

    /// An existing reason is kept unless `overwrite` is set.
    pub(crate) fn set_reason(&mut self, ix: ActIx, reason: impl Into<EcoString>, overwrite: bool) {
        let action = &mut self[ix];
        if overwrite || action.reason.is_none() {
            action.reason = Some(reason.into());
        }
    }

    pub(crate) fn set_top_priority(&mut self, ix: ActIx) {
        self[ix].priority = INFINITY;
    }
}
