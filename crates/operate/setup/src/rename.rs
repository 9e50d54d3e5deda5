//! `quorate cluster rename`.

use cib::settings::CLUSTER_NAME;
use member::job::{Job, recipes};
use member::{Cluster, Error};
use xml::Element;

use crate::plan::Plan;
use crate::{fence, jobs, layout};

/// Writes the new cluster name to `corosync.conf` on all nodes. It takes effect at the next start.
pub fn rename(name: &str) -> Result<(), Error> {
    jobs::run(job(name)?)
}

fn job(name: &str) -> Result<impl Fn(&mut Cluster) -> Result<Job, Error>, Error> {
    let renamed = move |conf: &[u8]| layout::renamed(conf, name).map_err(Error::refused);
    renamed(&corosync_conf::file::read().map_err(Error::refused)?)?;
    let title = format!("rename the cluster to {name}");
    Ok(move |cluster: &mut Cluster| {
        Ok(recipes::change(&title, cluster.start(), renamed(&cluster.conf)?))
    })
}

pub(crate) fn plan(name: &str) -> Result<Plan, Error> {
    let in_cib =
        || match fence::source().and_then(|mut it| set_name(&mut fence::read(&mut it)?, name)) {
            Ok(()) => format!("The option cluster-name becomes {name}."),
            Err(why) => kept(&why, name),
        };
    Ok(Plan::of_job(job(name)?)?.and((!base::paths::is_engine_only()).then(in_cib)))
}

/// The DC sets `cluster-name` only while the CIB has none. Returns a warning if the old one stays.
pub(crate) fn rename_in_cib(name: &str) -> Option<String> {
    if base::paths::is_engine_only() {
        return None;
    }
    fence::edit_cib(|cib| set_name(cib, name)).err().map(|why| kept(&why, name))
}

fn kept(why: &Error, name: &str) -> String {
    format!(
        "the option cluster-name keeps its value: {why}. To change it, run `crm configure property \
         cluster-name={name}`"
    )
}

fn set_name(cib: &mut Element, name: &str) -> Result<(), Error> {
    if cib
        .descendants()
        .any(|it| matches!(it.get("attribute"), Some("#cluster-name" | "#site-name")))
    {
        return Err(Error::refused("rules depend on it, so a change could stop services"));
    }
    member::sbd::options::set_option(cib, [CLUSTER_NAME.name(); 2], Some(name));
    Ok(())
}

#[cfg(test)]
mod tests {
    use cib::settings::Values;

    use super::*;

    #[test]
    fn the_option_follows_unless_a_rule_depends_on_it() {
        let mut cib = cib::empty(1);
        for name in ["old", "new"] {
            assert_eq!(set_name(&mut cib, name), Ok(()));
            assert_eq!(Values::without_rules(&cib).find(&CLUSTER_NAME).as_deref(), Some(name));
        }
        let rule = Element::new("expression").with("attribute", "#cluster-name");
        cib.child_or_new("configuration").child_or_new("constraints").push(rule);
        assert!(set_name(&mut cib, "other").is_err());
    }
}
