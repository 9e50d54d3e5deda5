//! The cases that are hard to arrange with systemd. `tests/machines/boot` has the others.

use std::os::unix::fs::symlink;

use super::*;

const TARGET: &str = "multi-user.target";

fn unit(names: &[&str], starters: &[&str]) -> Definition {
    let texts = |all: &[&str]| all.iter().map(|it| (*it).to_owned()).collect();
    Definition {
        id: names[0].into(),
        names: texts(names),
        starters: texts(starters),
        ..Definition::default()
    }
}

/// The starts of the first unit. Each link is a path below a temporary folder, and its target.
fn starts_of(units: &[Definition], links: &[(&str, &str)]) -> Result<Vec<String>, String> {
    let root = tempfile::tempdir().unwrap();
    for (link, target) in links {
        let link = root.path().join(link);
        std::fs::create_dir_all(link.parent().unwrap()).unwrap();
        symlink(target, link).unwrap();
    }
    let path = ["early", "etc", "run", "lib"].map(|it| root.path().join(it));
    let targets = [unit(&[TARGET], &[]), unit(&["graphical.target", "default.target"], &[])];
    let get = |name: &str| {
        let found = units.iter().chain(&targets).find(|it| it.names.iter().any(|it| it == name));
        found.cloned().map(Rc::new).ok_or(format!("no answer about {name}"))
    };
    let links = &Links::read(&path, &path[1], &path[2]);
    let all = Boot { get: &get, links, disabled: &[] }.starts(&units[0].id)?;
    let top = format!("{}/", root.path().display());
    Ok(all.iter().map(|it| format!("{} {:?}", it.by, it.cause).replace(&top, "")).collect())
}

#[test]
fn a_link_counts_before_systemd_has_read_it_and_under_any_name() {
    let found = starts_of(
        &[unit(&["a.service", "alias.service"], &[])],
        &[("etc/default.target.wants/alias.service", "a"), ("etc/old.wants/a.service", "a")],
    );
    assert_eq!(
        found.unwrap(),
        [r#"graphical.target Link("etc/default.target.wants/alias.service")"#]
    );
}

#[test]
fn a_mask_hides_only_the_links_below_it() {
    let [early, etc, lib] =
        ["early", "etc", "lib"].map(|it| format!("{it}/{TARGET}.wants/a.service"));
    let a = [unit(&["a.service"], &[])];
    let causes =
        |links: &[(&str, &str)]| starts_of(&a, links).unwrap().join(" ").replace(TARGET, "");
    assert_eq!(causes(&[(&etc, "/dev/null"), (&lib, "a")]), "");
    assert_eq!(causes(&[(&early, "a"), (&etc, "/dev/null")]), " Dependency");
    assert_eq!(
        causes(&[(&etc, "a"), (&lib, "a")]),
        r#" Link("etc/.wants/a.service")  ForeignLink { mask: "etc/.wants/a.service" }"#
    );
}

#[test]
fn units_that_start_each_other_need_a_start_from_outside() {
    let a = |starters| unit(&["a.service"], starters);
    let b = |starters| unit(&["b.service"], starters);
    assert_eq!(starts_of(&[a(&["b.service"]), b(&["a.service"])], &[]), Ok(vec![]));
    let found = starts_of(&[a(&["b.service", TARGET]), b(&["a.service"])], &[]);
    assert_eq!(found.unwrap(), ["multi-user.target Dependency"]);
    let found = starts_of(&[a(&["b.service"]), b(&["x.device"]), unit(&["x.device"], &[])], &[]);
    assert_eq!(found.unwrap(), ["b.service Dependency"]);
}

#[test]
fn a_missing_answer_is_an_error() {
    let found = starts_of(&[unit(&["a.service"], &["b.service"])], &[]);
    assert_eq!(found, Err("no answer about b.service".into()));
}
