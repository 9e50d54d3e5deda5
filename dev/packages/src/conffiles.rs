//! Makes the settings conffiles of the Debian packages, without letting dpkg write them.
//!
//! Automation asks `dpkg --verify` whether `corosync.conf` is still the sample, and if so, erases
//! the cluster. So dpkg must know the defaults. But it would ask about each edited file whose
//! default differs from that of the previous package, and give a retired node a one-node cluster.
//!
//! So the files are diverted from `preinst` until `postinst`. dpkg finds the new default at the
//! diverted path, and only records its sum. The real file is untouched, even after an interruption.

use crate::table::Package;

/// A diversion applies to all packages but its owner, so no package has this name.
const OWNER: &str = "quorate-defaults";

fn folder(package: &Package) -> String {
    format!("/var/lib/{OWNER}-{}", package.name)
}

/// The part of `preinst`. `defaults` has each file's path and text. An administrator's own
/// diversion stays.
pub fn divert(package: &Package, defaults: &[(&str, String)]) -> String {
    if defaults.is_empty() {
        return String::new();
    }
    let folder = folder(package);
    let mut script = format!(
        r#"# Until postinst, dpkg sees the defaults instead of the settings: it neither asks nor overwrites.
divert() {{
    mkdir -p "{folder}${{1%/*}}"
    cat >"{folder}$1"
    if [ -z "$(dpkg-divert --listpackage "$1")" ]; then
        dpkg-divert --quiet --package {OWNER} --no-rename --divert "{folder}$1" --add "$1"
    fi
}}
"#
    );
    for (path, text) in defaults {
        script += &format!("divert {path} <<'DEFAULT'\n{text}DEFAULT\n");
    }
    script
}

/// The part of `postinst` and `postrm` that undoes [`divert`].
pub fn restore(package: &Package) -> String {
    let (paths, folder) = (package.conffiles().join(" "), folder(package));
    if paths.is_empty() {
        return String::new();
    }
    format!(
        r#"for file in {paths}; do
    if [ "$(dpkg-divert --listpackage "$file")" = {OWNER} ]; then
        dpkg-divert --quiet --package {OWNER} --no-rename --remove "$file"
    fi
done
rm -rf {folder}
"#
    )
}
