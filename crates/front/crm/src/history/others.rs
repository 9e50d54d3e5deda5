//! Fetches the history of other nodes through the cluster, and caches it for a minute.

use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use admin::history::peers;
use admin::history::records::{Clock, Node, Span};
use admin::source::CibLocation;
use xml::Element;

use crate::console;
use crate::live;
use crate::nodes;

/// How long fetched data stays valid.
const CACHE_TTL: Duration = Duration::from_secs(60);
/// A file next to the nodes' directories, with one warning per line.
const NOTES: &str = "notes.txt";

/// The cache directory.
pub(super) fn cache() -> Result<PathBuf, String> {
    let home = std::env::var_os("XDG_CACHE_HOME")
        .map(PathBuf::from)
        .or_else(|| std::env::var_os("HOME").map(|home| PathBuf::from(home).join(".cache")));
    home.map(|home| home.join("crm/history"))
        .ok_or_else(|| "cannot locate the history cache; set HOME or XDG_CACHE_HOME".into())
}

/// Creates a directory with mode 0700, because logs contain sensitive information.
pub(super) fn create_private_dir(folder: &Path) -> Result<(), String> {
    std::fs::DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(folder)
        .map_err(|error| format!("cannot create {}: {error}", folder.display()))
}

/// Clears the cache of fetched data.
pub(super) fn clear_cache() {
    if let Ok(cache) = cache() {
        // The directory may not exist.
        let _ = std::fs::remove_dir_all(cache.join("live"));
    }
}

/// The history of the other nodes.
#[derive(Debug, Default)]
pub(super) struct PeerHistory {
    /// Nodes that responded.
    pub(super) nodes: Vec<Node>,
    /// Nodes that did not respond.
    pub(super) unresponsive: Vec<String>,
}

/// The history of the other online nodes for `span`, limited to `wanted` unless that is empty.
/// Warns about unresponsive nodes, even on a cache hit.
pub(super) fn nodes(
    location: &CibLocation,
    here: &str,
    wanted: &[String],
    span: Span,
    clock: &Clock,
) -> PeerHistory {
    let others: Vec<String> = members(location)
        .into_iter()
        .filter(|name| name != here && (wanted.is_empty() || wanted.contains(name)))
        .collect();
    if others.is_empty() {
        return PeerHistory::default();
    }
    let folder = match fetch_cached(&others, span, clock) {
        Ok(folder) => folder,
        Err(why) => {
            console::warning(&format!("showing only this node's history: {why}"));
            return PeerHistory { nodes: Vec::new(), unresponsive: others };
        }
    };
    let notes = std::fs::read_to_string(folder.join(NOTES)).unwrap_or_default();
    notes.lines().for_each(console::warning);
    let (mut nodes, mut unresponsive) = (Vec::new(), Vec::new());
    for name in others {
        match Node::of_report(&folder.join(&name)) {
            Some(node) => nodes.push(node),
            None => unresponsive.push(name),
        }
    }
    PeerHistory { nodes, unresponsive }
}

/// The online cluster nodes. Empty when working on a CIB file or a shadow CIB.
fn members(location: &CibLocation) -> Vec<String> {
    let Some(cib) = live::read(location).ok().filter(|_| location.is_local()) else {
        return Vec::new();
    };
    let states = cib.child("status").into_iter().flat_map(|all| all.children_named("node_state"));
    let is_present = |state: &&Element| {
        state.get("crmd").is_some_and(|word| !matches!(word, "offline" | "0"))
            && state.get("remote_node").is_none()
    };
    // The names are used as directory names.
    let is_plain = |name: &&str| !name.starts_with('.') && !name.contains('/');
    let names = states.filter(is_present).filter_map(|state| state.get("uname"));
    names.filter(is_plain).map(str::to_owned).collect()
}

/// Identifies a period in the cache. Times that move with the clock are rounded, or a period that
/// ends now would never be found again.
fn cache_key(span: Span, now: i64) -> String {
    if span.to >= now {
        format!("{}-now", span.from / 3600)
    } else {
        format!("{}-{}", span.from, span.to)
    }
}

/// Fetches these nodes' history unless it is cached, and returns its directory.
fn fetch_cached(others: &[String], span: Span, clock: &Clock) -> Result<PathBuf, String> {
    let place = format!("{}-{}", others.join("-"), cache_key(span, clock.now));
    let folder = cache()?.join("live").join(place.replace('/', "_"));
    let is_fresh = std::fs::metadata(folder.join(NOTES))
        .and_then(|meta| meta.modified())
        .is_ok_and(|made| made.elapsed().is_ok_and(|age| age < CACHE_TTL));
    if is_fresh {
        return Ok(folder);
    }
    clear_cache();
    create_private_dir(&folder)?;
    let parts = nodes::on_each(others, |node| {
        let own = folder.join(node);
        let fetched = peers::fetch(node, &own, span, clock);
        if fetched.is_err() {
            // Partial data would be mistaken for complete data.
            let _ = std::fs::remove_dir_all(&own);
        }
        fetched
    });
    let mut notes = String::new();
    for (node, part) in parts {
        match part {
            Ok(left_out) => left_out.iter().for_each(|what| {
                notes.push_str(&format!(
                    "the history is too large to fetch; using only {what}. To see all of it, run \
                     `crm history` on {node}\n"
                ));
            }),
            Err(why) => notes.push_str(&format!("skipping {node}: {why}\n")),
        }
    }
    std::fs::write(folder.join(NOTES), notes)
        .map_err(|error| format!("cannot write to {}: {error}", folder.display()))?;
    Ok(folder)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn periods_with_different_ends_are_cached_separately() {
        let key = |from, to| cache_key(Span { from, to }, 100_000);
        assert_ne!(key(7200, 7800), key(7200, 20_000));
        assert_eq!(key(7200, 100_000), key(7210, 100_010));
    }
}
