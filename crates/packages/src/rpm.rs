//! Writes RPM packages.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use rpm::{BuildConfig, Dependency, FileOptions, PackageBuilder, Scriptlet};

use crate::scripts;
use crate::table::{PACKAGES, PROGRAM, Package};
use crate::tree::{Content, File, required_glibc};

/// Makes our versions sort above the distribution's.
const EPOCH: u32 = 1;
const IS_64_BIT: bool = cfg!(target_pointer_width = "64");

/// Writes the packages to `folder` and returns their file names. `packages` has the Debian packages
/// with their files; those with the same RPM name are merged into one RPM package. `files` is the
/// whole installed tree. It includes the settings in `/etc`, which the lists in `packages` omit.
pub fn write_all(
    packages: &[(&'static Package, Vec<File>)],
    files: &[File],
    version: &str,
    folder: &Path,
) -> io::Result<Vec<String>> {
    let mut by_name: BTreeMap<&str, Vec<&(&Package, Vec<File>)>> = BTreeMap::new();
    for part in packages {
        if let Some(name) = part.0.rpm {
            by_name.entry(name).or_default().push(part);
        }
    }
    let mut names = Vec::new();
    for (name, parts) in by_name {
        let file = format!("{name}-{version}.{}.rpm", std::env::consts::ARCH);
        build(name, &parts, files, version)
            .and_then(|package| package.write_file(folder.join(&file)))
            .map_err(|error| io::Error::other(format!("{name}: {error}")))?;
        names.push(file);
    }
    Ok(names)
}

fn build(
    name: &str,
    parts: &[&(&'static Package, Vec<File>)],
    tree: &[File],
    version: &str,
) -> Result<rpm::Package, rpm::Error> {
    let (version, release) = version.split_once('-').unwrap_or((version, "1"));
    let full = format!("{EPOCH}:{version}-{release}");
    let main = parts.iter().find(|part| part.0.rpm == Some(part.0.name)).or(parts.first());
    let summary = main.map_or("", |part| part.0.summary);
    let arch = std::env::consts::ARCH;
    let mut builder = PackageBuilder::new(name, version, "MIT OR Apache-2.0", arch, summary);
    builder
        .using_config(BuildConfig::v4().source_date(0_u32))
        .epoch(EPOCH)
        .release(release)
        .description("Part of Quorate, the high-availability cluster stack in Rust.");
    builder.pre_trans_script(pretrans(name == PROGRAM));
    if name == PROGRAM {
        builder
            // Lua is built into rpm, but the `rpm` crate adds a dependency on `<lua>`. This
            // package provides that name to satisfy it.
            .provides(Dependency::any("<lua>"))
            .post_install_script("/usr/bin/quorate install --no-files\n")
            .pre_uninstall_script(format!(
                "[ $1 -eq 0 ] || exit 0\n{}\n",
                scripts::DISABLE_OPTIONAL
            ))
            .post_trans_script(POSTTRANS);
    } else {
        builder.requires(Dependency::eq(PROGRAM, full.as_str()));
    }
    for (package, files) in parts {
        for needed in package.depends.iter().filter_map(|needed| rpm_name(needed)) {
            if needed != name {
                builder.requires(Dependency::any(needed));
            }
        }
        for provided in package.rpm_provides {
            builder.provides(Dependency::any(*provided));
        }
        for file in tree.iter().filter(|file| package.has_settings(&file.path)) {
            // Our package must own the settings files. Otherwise rpm removes them together with
            // the distribution's package that it replaces.
            if let Content::Regular { bytes, .. } = &file.content {
                let path = file.path.replace("/etc/default/", "/etc/sysconfig/");
                let options = FileOptions::new(path).permissions(0o644).config().noreplace();
                builder.with_file_contents(bytes.clone(), options)?;
            }
        }
        for conflict in package.conflicts {
            builder.conflicts(Dependency::any(*conflict));
        }
        // Omit the sysusers file. With it, rpm 4.20 would create the account with an arbitrary id,
        // before `quorate install` can use the id that the distribution reserves.
        for file in files.iter().filter(|file| !file.path.contains("/sysusers.d/")) {
            let path = packaged_path(&file.path);
            match &file.content {
                Content::Link(target) => {
                    let target = moved_link_target(&path, &file.path, target);
                    builder.with_symlink(FileOptions::symlink(path, target))?;
                }
                Content::Regular { bytes, is_executable } => {
                    if let Some((major, minor)) = required_glibc(bytes) {
                        builder
                            .requires(Dependency::greater_eq("glibc", format!("{major}.{minor}")));
                    }
                    for capability in library_capabilities(&file.path, bytes) {
                        builder.provides(Dependency::any(capability));
                    }
                    let mode = if *is_executable { 0o755 } else { 0o644 };
                    let options = FileOptions::new(path).permissions(mode);
                    builder.with_file_contents(bytes.clone(), options)?;
                }
            }
        }
    }
    let units: Vec<String> = parts
        .iter()
        .filter_map(|part| Some(format!("{}.service", part.0.service.as_ref()?.name)))
        .collect();
    if !units.is_empty() {
        // The distribution's presets decide what starts at boot; usually nothing does.
        let units = units.join(" ");
        builder
            .post_install_script(format!(
                "/usr/bin/quorate install --no-files\n\
                 if [ -d /run/systemd/system ]; then systemctl daemon-reload || :; fi\n\
                 if [ $1 -eq 1 ]; then systemctl --no-reload preset {units} || :; fi\n"
            ))
            .pre_uninstall_script(format!(
                "if [ $1 -eq 0 ] && [ -d /run/systemd/system ]; then\n    \
                 systemctl --no-reload disable --now {units} || :\nfi\n"
            ))
            .post_uninstall_script(
                "if [ -d /run/systemd/system ]; then systemctl daemon-reload || :; fi\n",
            );
    }
    builder.build()
}

/// The `%pretrans` script: checks that Quorate supports the cluster's feature set before rpm
/// changes anything. rpm skips a package whose script fails but still installs the others, so every
/// package has the check. Only the package `quorate` prints the reason (`is_verbose`).
/// The script is wrapped in Lua because a system that is being bootstrapped has no shell yet.
fn pretrans(is_verbose: bool) -> Scriptlet {
    let quiet = if is_verbose { "" } else { "exec >/dev/null 2>&1\n" };
    let script = format!("{quiet}{}: >{TRANSACTION_MARKER}\n", scripts::can_join());
    let lua = format!(
        "if posix.access(\"/bin/sh\", \"x\") then\n    \
         local done = os.execute([==[\n{script}]==])\n    \
         if done ~= true and done ~= 0 then error(\"nothing was replaced\") end\nend\n"
    );
    Scriptlet::new(lua).prog(vec!["<lua>"])
}

/// A file whose timestamp records the start of the rpm transaction, for [`POSTTRANS`].
const TRANSACTION_MARKER: &str = "/run/quorate-swap";

/// Runs after rpm has removed the packages that ours replace. Restores modified settings, which rpm
/// renamed to `*.rpmsave`, and recreates the folders and default settings that it deleted.
const POSTTRANS: &str = "\
if [ -e /run/quorate-swap ]; then
    find /etc/crm /etc/corosync /etc/pacemaker -name '*.rpmsave' -cnewer /run/quorate-swap 2>/dev/null |
        while read -r saved; do
            [ -e \"${saved%.rpmsave}\" ] || mv \"$saved\" \"${saved%.rpmsave}\"
        done
    rm -f /run/quorate-swap
fi
/usr/bin/quorate install --no-files
";

/// Maps the Debian name of one of our packages to its RPM name. Of alternatives, uses the first.
fn rpm_name(needed: &str) -> Option<&'static str> {
    let first = needed.split(" | ").next();
    PACKAGES.iter().find(|package| Some(package.name) == first)?.rpm
}

/// RPM distributions keep the daemons under `libexec`, and 64-bit libraries under `lib64`.
fn packaged_path(path: &str) -> String {
    let is_library = path.starts_with("/usr/lib/") && path.contains("/libSa");
    if is_library && IS_64_BIT {
        return path.replace("/usr/lib/", "/usr/lib64/");
    }
    path.replace("/usr/lib/pacemaker/", "/usr/libexec/pacemaker/")
}

/// The capabilities that this library's package must provide: those that rpm records as
/// requirements of a program that is linked with it. Empty for other files.
fn library_capabilities(path: &str, bytes: &[u8]) -> Vec<String> {
    let Some(soname) = path.strip_prefix("/usr/lib/").and_then(|it| it.strip_suffix(".0.0")) else {
        return Vec::new();
    };
    // The library's ELF symbol version.
    let version = bytes.split(|byte| *byte == 0).find(|text| text.starts_with(b"OPENAIS_"));
    let version = String::from_utf8_lossy(version.unwrap_or_default());
    match IS_64_BIT {
        true => vec![format!("{soname}()(64bit)"), format!("{soname}({version})(64bit)")],
        false => vec![soname.to_owned(), format!("{soname}({version})")],
    }
}

/// The target for a link that packaging has moved from `before` to `path`. It is unchanged, because
/// a relative link stays valid in a folder of the same depth.
fn moved_link_target(path: &str, before: &str, target: &str) -> String {
    debug_assert_eq!(path.matches('/').count(), before.matches('/').count());
    target.to_owned()
}
