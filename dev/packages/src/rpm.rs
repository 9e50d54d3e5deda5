//! Writes RPM packages.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;

use flate2::read::GzDecoder;
use rpm::{BuildConfig, CompressionType, Dependency, FileOptions, PackageBuilder, Scriptlet};

use crate::release::{self, EPOCH, Release};
use crate::scripts;
use crate::table::{PACKAGES, PROGRAM, Package, RPMS, Rpm};
use crate::tree::{Content, File, required_glibc};

const AGENTS: &str = "/usr/lib/ocf/resource.d/pacemaker/";

/// Writes the packages to `folder` and returns their file names.
pub fn write_all(tree: &[File], release: &Release, folder: &Path) -> io::Result<Vec<String>> {
    let mut names = Vec::new();
    for rpm in RPMS {
        let file = format!("{}-{}.{}.rpm", rpm.name, release.name(), release.architecture.rpm);
        build(rpm, tree, release)
            .and_then(|package| package.write_file(folder.join(&file)))
            .map_err(|error| io::Error::other(format!("{}: {error}", rpm.name)))?;
        names.push(file);
    }
    Ok(names)
}

fn build(rpm: &Rpm, tree: &[File], release: &Release) -> Result<rpm::Package, rpm::Error> {
    let parts: Vec<&Package> = PACKAGES.iter().filter(|part| part.rpm == rpm.name).collect();
    let (license, architecture) = (env!("CARGO_PKG_LICENSE"), release.architecture.rpm);
    let mut builder =
        PackageBuilder::new(rpm.name, Release::VERSION, license, architecture, rpm.summary);
    let compression =
        if release::COMPRESSES { CompressionType::Gzip } else { CompressionType::None };
    builder
        .using_config(BuildConfig::v4().source_date(release.time).compression(compression))
        .epoch(EPOCH)
        .release(&release.revision)
        .description(release::DESCRIPTION)
        .packager(release::MAINTAINER)
        .group("System Environment/Daemons")
        .build_host("reproducible")
        .add_changelog_entry(
            format!("{} - {}", release::MAINTAINER, release.full_name()),
            "- See CHANGELOG.md in the package quorate.",
            release.time,
        );
    for needed in rpm.requires {
        builder.requires(match RPMS.iter().any(|ours| ours.name == *needed) {
            true => Dependency::eq(*needed, release.full_name()),
            false => Dependency::any(*needed),
        });
    }
    for provided in rpm.provides {
        builder.provides(Dependency::any(*provided));
    }
    if rpm.name == PROGRAM {
        builder
            .requires(Dependency::script_post("/usr/sbin/useradd"))
            .requires(Dependency::script_post("/usr/sbin/groupadd"))
            .recommends(Dependency::any(crate::table::TESTS));
    } else {
        let mut first = Dependency::eq(PROGRAM, release.full_name());
        first.flags |= rpm::DependencyFlags::SCRIPT_PRE;
        builder.requires(first);
    }
    if rpm.name == "pacemaker" {
        // `dlm_stonith` loads a library of this package at run time.
        builder.recommends(Dependency::any("(pacemaker-libs if dlm)"));
    }
    add_files(&mut builder, rpm, &parts, tree)?;
    add_scripts(&mut builder, rpm, &parts);
    with_archive_size(builder.build()?)
}

/// `rpm2cpio` fails without this size, and the library does not write it.
fn with_archive_size(mut package: rpm::Package) -> Result<rpm::Package, rpm::Error> {
    use rpm::IndexSignatureTag::{HEADER_SIGNATURES, RPMSIGTAG_PAYLOADSIZE};
    let size = match release::COMPRESSES {
        true => io::copy(&mut GzDecoder::new(&package.payload[..]), &mut io::sink())?,
        false => package.payload.len() as u64,
    };
    let size = rpm::IndexData::Int32(vec![size.try_into().map_err(io::Error::other)?]);
    let mut entries = package.metadata.signature.get_all_entries()?;
    entries.retain(|(tag, _)| *tag != HEADER_SIGNATURES as u32);
    entries.push((RPMSIGTAG_PAYLOADSIZE as u32, size));
    let entries = entries.into_iter().map(|(tag, data)| rpm::HeaderEntry::new(tag, data));
    package.metadata.signature = rpm::Header::from_entries(entries, HEADER_SIGNATURES);
    Ok(package)
}

fn add_files(
    builder: &mut PackageBuilder,
    rpm: &Rpm,
    parts: &[&Package],
    tree: &[File],
) -> Result<(), rpm::Error> {
    let mut paths = Vec::new();
    for file in tree {
        let is_settings = parts.iter().any(|part| part.settings.contains(&file.path.as_str()));
        // Omit the sysusers file. With it, rpm 4.20 would create the account with an arbitrary id,
        // before `quorate install` can use the id that the distribution reserves.
        if !(is_settings || rpm.has(&file.path)) || file.path.contains("/sysusers.d/") {
            continue;
        }
        let path = packaged_path(&file.path);
        paths.push(path.clone());
        let (bytes, is_executable) = match &file.content {
            Content::Regular { bytes, is_executable } => (bytes, *is_executable),
            Content::Link(target) => {
                builder.with_symlink(FileOptions::symlink(path, target))?;
                continue;
            }
        };
        if let Some((major, minor)) = required_glibc(bytes) {
            builder.requires(Dependency::greater_eq("glibc", format!("{major}.{minor}")));
        }
        let capabilities = library_capabilities(file, bytes);
        // rpm regards only executable libraries as libraries.
        let mode = if is_executable || !capabilities.is_empty() { 0o755 } else { 0o644 };
        for capability in capabilities {
            builder.provides(Dependency::any(capability));
        }
        let options = FileOptions::new(&path).permissions(mode);
        let options = match is_settings {
            // Without an owner, rpm removes the file with the distribution's package that ours
            // replaces. With `missingok`, an update does not restore a deleted file.
            true => options.config().noreplace().missingok(),
            false if path.starts_with("/usr/share/man/") => options.doc(),
            false if path.starts_with("/usr/share/doc/") => options.doc(),
            false => options,
        };
        let bytes = match path.starts_with("/usr/lib64/pkgconfig/") {
            true => String::from_utf8_lossy(bytes).replace("}/lib\n", "}/lib64\n").into_bytes(),
            false => bytes.clone(),
        };
        builder.with_file_contents(bytes, options)?;
    }
    if rpm.name == PROGRAM {
        let license =
            |name| FileOptions::new(format!("/usr/share/licenses/quorate/{name}")).license();
        for (text, options) in [
            (release::LICENSE_MIT, license("LICENSE-MIT")),
            (release::LICENSE_APACHE, license("LICENSE-APACHE")),
        ] {
            builder.with_file_contents(text, options.permissions(0o644))?;
        }
        paths.push("/usr/share/licenses/quorate/".into());
    }
    if rpm.has(AGENTS) {
        let name = install::RPM_AGENT;
        builder.with_symlink(FileOptions::symlink(
            format!("{AGENTS}{name}"),
            format!("../heartbeat/{name}"),
        ))?;
    }
    for folder in own_folders(&paths) {
        builder.with_dir_entry(FileOptions::dir(folder).permissions(0o755))?;
    }
    Ok(())
}

/// The folders above these files that a system without cluster packages does not have.
fn own_folders(paths: &[String]) -> BTreeSet<&str> {
    const OURS: [&str; 10] = [
        "augeas",
        "corosync",
        "corosync-qdevice.service.d",
        "crm",
        "needrestart",
        "ocf",
        "openais",
        "pacemaker",
        "quorate",
        "snmp",
    ];
    let all = paths.iter().flat_map(|path| path.match_indices('/').map(|(end, _)| &path[..end]));
    all.filter(|folder| folder.split('/').any(|name| OURS.contains(&name))).collect()
}

fn add_scripts(builder: &mut PackageBuilder, rpm: &Rpm, parts: &[&Package]) {
    let shell = |text: String| Scriptlet::new(text).prog(vec!["/bin/sh"]);
    // rpm skips a package whose script fails but still installs the others, so every package checks
    // that Quorate can join the cluster. Only one prints the result.
    let check = scripts::can_join();
    if rpm.name == PROGRAM {
        let (prepare, disable) = (scripts::prepare(&[]), scripts::UNINSTALL);
        builder
            .pre_install_script(shell(format!("{check}: >{TRANSACTION_MARKER} || :\n")))
            .post_install_script(shell(format!("{UNLABEL}/sbin/ldconfig\n{prepare}")))
            .pre_uninstall_script(shell(format!("[ $1 -eq 0 ] || exit 0\n{disable}\n")))
            .post_uninstall_script(shell("/sbin/ldconfig || :\n".into()))
            // Restores our stand-ins for the files of that package.
            .trigger_postun("corosync-qdevice", None, shell(prepare.clone()))
            .post_trans_script(shell(format!("{RESTORE_SETTINGS}{prepare}")));
        return;
    }
    let mut check = format!("(\n{check}) >/dev/null 2>&1 || exit 1\n");
    if rpm.name != crate::table::TESTS {
        check += &format!("if [ $1 -gt 1 ]; then {} || exit 1; fi\n", scripts::CAN_TAKE_OVER);
    }
    builder.pre_install_script(shell(check));
    let services = parts.iter().filter_map(|part| part.service.as_ref());
    let units: Vec<String> = services.map(|service| format!("{}.service", service.name)).collect();
    if !units.is_empty() {
        // The distribution's presets decide what starts at boot; usually nothing does.
        let units = units.join(" ");
        let reload = "if [ -d /run/systemd/system ]; then systemctl daemon-reload || :; fi\n";
        builder
            .post_install_script(shell(format!(
                "{reload}if [ $1 -eq 1 ]; then systemctl --no-reload preset {units} || :; fi\n"
            )))
            .pre_uninstall_script(shell(format!(
                "if [ $1 -eq 0 ] && [ -d /run/systemd/system ]; then\n    \
                 systemctl --no-reload disable --now {units} || :\nfi\n"
            )))
            .post_uninstall_script(shell(reload.into()));
    }
}

/// A file whose timestamp records the start of the rpm transaction, for [`RESTORE_SETTINGS`].
const TRANSACTION_MARKER: &str = "/run/quorate-swap";

/// Runs after rpm has removed the packages that ours replace. Restores modified settings, which rpm
/// renamed to `*.rpmsave`.
const RESTORE_SETTINGS: &str = "\
if [ -e /run/quorate-swap ]; then
    find /etc/crm /etc/corosync /etc/pacemaker -name '*.rpmsave' -cnewer /run/quorate-swap 2>/dev/null |
        while read -r saved; do
            [ -e \"${saved%.rpmsave}\" ] || mv \"$saved\" \"${saved%.rpmsave}\"
        done
    rm -f /run/quorate-swap
fi
";

/// Removes the SELinux rule of releases up to 0.3.0, which breaks our own services. The policy has
/// rules for the daemons' paths.
const UNLABEL: &str = "\
if [ $1 -gt 1 ] && semanage fcontext -d /usr/bin/quorate 2>/dev/null; then
    restorecon /usr/bin/quorate || :
fi
";

/// RPM distributions keep the daemons under `libexec`, and libraries under `lib64`. The depth of
/// each folder stays the same, so relative links stay valid.
fn packaged_path(path: &str) -> String {
    if path.starts_with("/usr/lib/") && path.contains("/libSa") {
        return path.replace("/usr/lib/", "/usr/lib64/");
    }
    path.replace("/usr/lib/pacemaker/", "/usr/libexec/pacemaker/")
        .replace("/etc/default/", "/etc/sysconfig/")
}

/// The capabilities that this library's package must provide: those that rpm records as
/// requirements of a program that is linked with it. Empty for other files.
fn library_capabilities(file: &File, bytes: &[u8]) -> Vec<String> {
    let Some(soname) = file.soname() else { return Vec::new() };
    // The library's ELF symbol version.
    let version = bytes.split(|byte| *byte == 0).find(|text| text.starts_with(b"OPENAIS_"));
    let version = String::from_utf8_lossy(version.unwrap_or_default());
    vec![format!("{soname}()(64bit)"), format!("{soname}({version})(64bit)")]
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn no_package_needs_anything_before_the_transaction() {
        for rpm in RPMS {
            let package = build(rpm, &[], &release::sample()).unwrap();
            for needed in package.metadata.get_requires().unwrap() {
                assert!(!needed.flags.contains(rpm::DependencyFlags::PRETRANS), "{needed:?}");
            }
        }
    }

    #[test]
    fn a_package_owns_only_the_folders_of_the_cluster() {
        let paths = ["/usr/bin/quorate".into(), "/usr/lib/ocf/lib/x".into()];
        assert_eq!(own_folders(&paths), ["/usr/lib/ocf", "/usr/lib/ocf/lib"].into());
    }

    /// Shell functions stand in for SELinux's commands.
    #[test]
    fn an_update_removes_the_label_of_earlier_releases() {
        let run = |functions: &str, count: &str| {
            let script = format!("restorecon() {{ echo $1; }}; PATH=/no\n{functions}\n{UNLABEL}");
            let ran =
                Command::new("sh").args(["-e", "-c", &script, "post", count]).output().unwrap();
            assert!(ran.status.success() && ran.stderr.is_empty(), "{ran:?}");
            String::from_utf8(ran.stdout).unwrap()
        };
        assert_eq!(run("", "2"), "");
        assert_eq!(run("semanage() { echo $2; }", "1"), "");
        assert_eq!(run("semanage() { echo $2; }", "2"), "-d\n/usr/bin/quorate\n");
    }
}
