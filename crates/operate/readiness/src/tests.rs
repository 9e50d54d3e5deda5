use std::fs;
use std::os::unix::fs::symlink;

use agents::unit::Definition;
use plans::service::files::FileSet;
use scheduler::Input;
use status::readiness::CheckResult::{self, Fails, Passed, Unchecked};

use crate::digests::{Digests, label};
use crate::unit_extras::Extras;
use crate::{Checker, Purpose, Resource, resources, units};

fn on_b(primitives: &str, constraints: &str) -> Vec<Resource> {
    let text = format!(
        "<cib><configuration><nodes><node id='1' uname='a'/><node id='2' uname='b'/></nodes>\
         <resources>{primitives}</resources><constraints>{constraints}</constraints>\
         </configuration></cib>"
    );
    resources(&xml::parse(&text).unwrap(), "b", Input::default())
}

fn pair(set: &str, name: &str, value: &str) -> String {
    format!(
        "<{set}_attributes id='s'><nvpair id='p' name='{name}' value='{value}'/></{set}_attributes>"
    )
}

/// A resource whose agent is always installed.
fn app(id: &str, operation: &str) -> String {
    format!(
        "<primitive id='{id}' class='lsb' type='/bin/sh'><operations>\
         <op id='o' name='readiness' interval='0'>{operation}</op></operations></primitive>"
    )
}

fn worst(all: &[Resource], id: &str) -> CheckResult {
    let at = all.iter().position(|it| it.id() == id).unwrap();
    Checker::new(all, Purpose::Round).check(at)[0].verdict
}

#[test]
fn a_meta_attribute_cannot_set_the_command() {
    let (instance, meta) = (pair("instance", "command", "false"), pair("meta", "command", "false"));
    assert_eq!(worst(&on_b(&app("x", &instance), ""), "x"), Fails);
    let everywhere = app("x", &meta).replace("<operations>", &format!("{meta}<operations>"));
    assert_eq!(on_b(&everywhere, "")[0].options.command, None);
}

#[test]
fn secrets_in_the_output_of_a_command_are_masked() {
    let command = pair("instance", "command", "echo pg://u:HUSH1@db password=HUSH2 >&amp;2; false");
    let text = Checker::new(&on_b(&app("x", &command), ""), Purpose::Round).check(0).remove(0).text;
    assert!(text.contains("pg://u:") && !text.contains("HUSH"), "{text}");
}

#[test]
fn what_follows_storage_is_unknown_until_that_is_mounted_here() {
    let folder = pair("instance", "directory", "/no/srv");
    let fs = format!(
        "<primitive id='fs' class='ocf' provider='heartbeat' type='Filesystem'>{folder}</primitive>"
    );
    let x = app("x", &pair("instance", "command", "false"));
    for (primitives, constraints, verdict) in [
        (format!("<group id='g'>{fs}{}{x}</group>", app("y", "")), "", Unchecked),
        (
            format!("<clone id='c'>{fs}</clone>{x}"),
            "<rsc_order id='r' first='c' then='x'/>",
            Unchecked,
        ),
        (format!("{fs}{x}"), "<rsc_order id='r' first='x' then='fs'/>", Fails),
    ] {
        let mut all = on_b(&primitives, constraints);
        assert_eq!(worst(&all, "x"), verdict, "{constraints}");
        all.iter_mut().for_each(|it| it.is_active = it.id() == "fs");
        assert_eq!(worst(&all, "x"), Fails);
    }
}

#[test]
fn a_ban_extends_to_what_must_run_on_the_same_node() {
    let [w, x, y, z] = ["w", "x", "y", "z"].map(|id| app(id, ""));
    let all = on_b(
        &format!("<group id='g'>{w}{x}</group>{y}{z}"),
        "<rsc_location id='l' rsc='w' node='b' score='-INFINITY'/>\
         <rsc_colocation id='c' rsc='y' with-rsc='g' score='INFINITY'/>\
         <rsc_colocation id='d' rsc='z' with-rsc='g' score='5'/>",
    );
    assert_eq!(
        Vec::from_iter(all.iter().filter(|it| it.config.is_allowed).map(Resource::id)),
        ["z"]
    );
}

#[test]
fn of_the_paths_in_a_command_only_the_inputs_are_needed() {
    let folder = tempfile::tempdir().unwrap();
    let link = folder.path().join("a.conf");
    symlink("/no/srv/a.conf", &link).unwrap();
    let mounts = [("/no/srv".into(), "fs".into())];
    let around = crate::files::Surroundings { mounts: &mounts, maker: None };
    for (argument, verdict) in [
        ("--config=/etc/no-such", Fails),
        ("/no/tls/a.pem", Fails),
        ("/no/data", Unchecked),
        ("/opt/no/cache.db", Unchecked),
        ("app.py", Fails),
        ("/no/srv/a.conf", Unchecked),
        ("--pid=/run/no.conf", Passed),
        ("x >/etc/no-such", Passed),
        ("http://host/a.conf", Passed),
    ] {
        let unit = Definition {
            starts: vec![vec!["x".into(), argument.into()]],
            working_folder: Some("/no".into()),
            ..Definition::default()
        };
        let notes = units::needs("x", &unit, None, around, &Default::default());
        assert_eq!(notes.first().map_or(Passed, |it| it.verdict), verdict, "{argument}");
    }
    assert_eq!(around.file(link.to_str().unwrap()).verdict, Unchecked);
}

#[test]
fn a_digest_depends_on_the_content_the_path_and_the_key() {
    let folder = tempfile::tempdir().unwrap();
    let path = |name| folder.path().join(name).display().to_string();
    let of = |key: &str, name| {
        Digests::new(key.as_bytes(), Vec::new()).of(&path(name), &FileSet::default())
    };
    ["a", "b"].into_iter().for_each(|name| fs::write(path(name), "secret").unwrap());
    symlink(folder.path(), path("loop")).unwrap();
    let before = of("k", "").unwrap();
    assert_eq!(of("k", "").unwrap(), before);
    assert_ne!(of("k", "a"), of("k", "b"));
    assert_ne!(of("k", "a"), of("l", "a"));
    fs::write(path("b"), "other").unwrap();
    assert_ne!(of("k", "").unwrap(), before);
    assert_eq!([of("", "a"), of("k", "c")].map(|it| it.unwrap_err().verdict), [Unchecked, Fails]);
}

#[test]
fn a_digest_skips_own_and_temporary_files() {
    let folder = tempfile::tempdir().unwrap();
    let top = folder.path().to_str().unwrap();
    let set = FileSet::new(&[top.into(), format!("!{top}/own"), "!/other".into()]);
    let of = |set| Digests::new(b"k", Vec::new()).of(top, set).unwrap();
    let (plain, write) = (FileSet::default(), |name| fs::write(folder.path().join(name), "x"));
    let before = of(&plain);
    write(".quorate-push.old.a").unwrap();
    assert_eq!(of(&plain), before);
    write("own").unwrap();
    assert_eq!(of(&set), before);
    assert_ne!(of(&plain), before);
    write("owner").unwrap();
    assert_ne!(of(&set), before);
    assert_eq!(label(top, &set), format!("{top} without {top}/own"));
    assert_eq!(label("/etc/app", &set), "/etc/app");
}

#[test]
fn a_digest_is_that_of_release_0_4() {
    // HMAC-SHA256 of the path and the empty content, each after its length.
    let digest = Digests::new(b"k", Vec::new()).of("/dev/null", &FileSet::default());
    assert_eq!(digest.unwrap().sum, "fae9128c20eafc27");
}

#[test]
fn only_the_paths_below_the_mounts_of_a_unit_are_skipped() {
    let unit = Definition {
        has_own_mounts: true,
        programs: vec!["/no/proxy".into(), "/no/box/tool".into()],
        ..Definition::default()
    };
    let verdicts = |extras: Option<&Extras>| {
        let notes = units::needs("x", &unit, extras, Default::default(), &Default::default());
        Vec::from_iter(notes.iter().map(|it| it.verdict))
    };
    let mut extras = Extras { bind_targets: vec!["/no/box".into()], ..Extras::default() };
    assert_eq!(verdicts(Some(&extras)), [Fails, Unchecked]);
    extras.has_own_root = true;
    assert_eq!([verdicts(Some(&extras)), verdicts(None)], [[Unchecked]; 2]);
}

#[test]
fn the_paths_in_a_configuration_are_found_outside_of_comments() {
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, "path =\t/srv/a # /no\n; /no\n<Directory \"/srv/b\">\nurl http://h/no;\ncert = </srv/c\ninclude /srv/d/*.conf\n")
        .unwrap();
    let digest =
        Digests::new(b"k", Vec::new()).of(file.path().to_str().unwrap(), &FileSet::default());
    assert_eq!(Vec::from_iter(digest.unwrap().named), ["/srv/a", "/srv/b", "/srv/c", "/srv/d"]);
}
