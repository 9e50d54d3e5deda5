//! Packages for distributions with RPM.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use rpm::{BuildConfig, Dependency, FileOptions, PackageBuilder, Scriptlet};

use crate::scripts;
use crate::table::{PACKAGES, PROGRAM, Package};
use crate::tree::{Content, File, required_glibc};

const EPOCH: u32 = 1;
/// Writes all packages of a tree into a folder. Gives their file names. `files` is the whole tree,
/// settings included.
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
            // The interpreter is part of rpm; the library that writes the packages requires it by name.
            .provides(Dependency::any("<lua>"))
            .post_install_script("/usr/bin/quorate install --no-files\n")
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
            // Without an owner here, rpm would take them away with the package that is replaced.
            if let Content::Regular { bytes, .. } = &file.content {
                let path = file.path.replace("/etc/default/", "/etc/sysconfig/");
                let options = FileOptions::new(path).permissions(0o644).config().noreplace();
                builder.with_file_contents(bytes.clone(), options)?;
            }
        }
        for conflict in package.conflicts {
            builder.conflicts(Dependency::any(*conflict));
        }
        for file in files {
            let path = packaged_path(&file.path);
            match &file.content {
                Content::Link(target) => {
                    let target = target_from(&path, &file.path, target);
                    builder.with_symlink(FileOptions::symlink(path, target))?;
                }
                Content::Regular { bytes, is_executable } => {
                    if let Some((major, minor)) = required_glibc(bytes) {
                        builder
                            .requires(Dependency::greater_eq("glibc", format!("{major}.{minor}")));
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
        // The distribution's presets say what starts with the machine; usually nothing does.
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

/// Before rpm changes anything. rpm leaves out the packages whose script fails, so each has it, and one of
/// them tells why. rpm runs Lua itself, so that systems can be made from nothing, where there is no
/// shell yet.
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

/// Marks when a change of packages began.
const TRANSACTION_MARKER: &str = "/run/quorate-swap";

/// After rpm removed the packages that ours replace. Settings that these owned and an administrator
/// had changed were renamed; folders and unchanged settings are gone.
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

/// What Debian's name of one of our packages is here; alternatives are left to the administrator.
fn rpm_name(needed: &str) -> Option<&'static str> {
    let first = needed.split(" | ").next();
    PACKAGES.iter().find(|package| Some(package.name) == first)?.rpm
}

/// The daemons are below `libexec` here.
fn packaged_path(path: &str) -> String {
    path.replace("/usr/lib/pacemaker/", "/usr/libexec/pacemaker/")
}

/// A link that moved leads to the same file when both folders are as deep.
fn target_from(path: &str, before: &str, target: &str) -> String {
    debug_assert_eq!(path.matches('/').count(), before.matches('/').count());
    target.to_owned()
}
