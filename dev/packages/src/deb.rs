//! Writes Debian packages, and the index that makes their folder an apt repository. A package is an
//! `ar` archive with a format version, a control tarball and a data tarball.
//!
//! Source: deb(5), deb-control(5).

use std::collections::BTreeSet;
use std::fs;
use std::io::{self, Write};
use std::path::Path;

use md5::{Digest, Md5};

use crate::release::{self, Release};
use crate::table::{PACKAGES, PROGRAM, Package};
use crate::tree::{Content, File, gzipped, required_glibc};
use crate::{apt_hook, scripts};

/// Writes the packages and their index to `folder`. Returns the packages' file names.
pub fn write_all(tree: &[File], release: &Release, folder: &Path) -> io::Result<Vec<String>> {
    let mut index = String::new();
    let mut names = Vec::new();
    for package in PACKAGES {
        let mut files = documents(package, release)?;
        files.extend(tree.iter().filter(|file| package.has(&file.path)).cloned());
        if package.name == PROGRAM {
            files.extend(apt_hook::files());
        }
        for path in package.conffiles() {
            let missing = || io::Error::other(format!("the tree lacks {path}; run `make packed`"));
            files.push(tree.iter().find(|file| file.path == path).ok_or_else(missing)?.clone());
        }
        let control_file = control(package, &files, release);
        let bytes = archive(package, &files, &control_file, release.time, release::COMPRESSES)?;
        let name =
            format!("{}_{}_{}.deb", package.name, release.name(), architecture(package, release));
        fs::write(folder.join(&name), &bytes)?;
        let sum = ring::digest::digest(&ring::digest::SHA256, &bytes);
        index += &format!(
            "{control_file}Filename: ./{name}\nSize: {}\nSHA256: {}\n\n",
            bytes.len(),
            hex::encode(sum.as_ref())
        );
        names.push(name);
    }
    fs::write(folder.join("Release"), release_file(&index))?;
    fs::write(folder.join("Packages"), index)?;
    Ok(names)
}

/// Generates the `Release` file. Without it, apt requests many index variants that do not exist.
/// The date is fixed because apt rejects an index older than the previous one, which would prevent
/// downgrades.
fn release_file(index: &str) -> String {
    let sum = ring::digest::digest(&ring::digest::SHA256, index.as_bytes());
    format!(
        "Origin: Quorate\nLabel: Quorate\nDate: Sat, 01 Jan 2000 00:00:00 UTC\nSHA256:\n {} {} Packages\n",
        hex::encode(sum.as_ref()),
        index.len()
    )
}

/// A package is `all` only if Debian's package of that name is.
fn architecture(package: &Package, release: &Release) -> &'static str {
    match package.name {
        "pacemaker-common" | "pacemaker-resource-agents" | "crmsh" => "all",
        _ => release.architecture.debian,
    }
}

/// The files in `/usr/share/doc` that Debian's policy requires.
fn documents(package: &Package, release: &Release) -> io::Result<Vec<File>> {
    let path = |name| format!("/usr/share/doc/{}/{name}", package.name);
    let copyright = format!(
        "Quorate is licensed under the Apache License 2.0, which is in\n\
         /usr/share/common-licenses/Apache-2.0, or at your option under this one:\n\n{}",
        release::LICENSE_MIT
    );
    let changelog = format!(
        "{} ({}) unstable; urgency=medium\n\n  * See /usr/share/doc/quorate/changelog.gz.\n\n \
         -- {}  {}\n",
        package.name,
        release.full_name(),
        release::MAINTAINER,
        release.date()?
    );
    let mut files = vec![
        File::text(path("copyright"), copyright),
        gzipped(&path("changelog.Debian"), changelog.as_bytes())?,
    ];
    if package.name == PROGRAM {
        files.push(gzipped(&path("changelog"), release::CHANGELOG.as_bytes())?);
    }
    Ok(files)
}

/// The lines of deb-shlibs(5), from which programs that use the C libraries get their dependency.
fn shlibs(files: &[File]) -> String {
    let libraries = files.iter().filter_map(|file| file.soname()?.split_once(".so."));
    libraries.map(|(name, major)| format!("{name} {major} {PROGRAM}\n")).collect()
}

fn control(package: &Package, files: &[File], release: &Release) -> String {
    let version = release.full_name();
    let bytes: usize = files.iter().map(|file| file_bytes(file).map_or(0, <[u8]>::len)).sum();
    let mut depends: Vec<String> = package.depends.iter().map(|name| (*name).into()).collect();
    let mut lines = vec![
        format!("Package: {}", package.name),
        format!("Version: {version}"),
        format!("Architecture: {}", architecture(package, release)),
        format!("Maintainer: {}", release::MAINTAINER),
        format!("Installed-Size: {}", bytes.div_ceil(1024)),
        "Section: admin".to_owned(),
        "Priority: optional".to_owned(),
    ];
    if let Some((major, minor)) =
        files.iter().filter_map(file_bytes).filter_map(required_glibc).max()
    {
        depends.extend([format!("libc6 (>= {major}.{minor})"), "libgcc-s1".to_owned()]);
    }
    if package.name != PROGRAM {
        // The executable must be installed before the links to it are unpacked.
        lines.push(format!("Pre-Depends: {PROGRAM}"));
        depends.insert(0, format!("{PROGRAM} (= {version})"));
    }
    let suggests: Vec<String> = package.suggests.iter().map(|name| (*name).into()).collect();
    let recommends: Vec<String> = package.recommends.iter().map(|name| (*name).into()).collect();
    let conflicts: Vec<String> = package.conflicts.iter().map(|name| (*name).into()).collect();
    for (field, names) in [
        ("Depends", depends),
        ("Recommends", recommends),
        ("Suggests", suggests),
        ("Conflicts", conflicts),
    ] {
        if !names.is_empty() {
            lines.push(format!("{field}: {}", names.join(", ")));
        }
    }
    lines.push(format!("Description: {}", package.summary));
    lines.extend(release::DESCRIPTION.lines().map(|line| format!(" {line}")));
    lines.join("\n") + "\n"
}

fn file_bytes(file: &File) -> Option<&[u8]> {
    match &file.content {
        Content::Regular { bytes, .. } => Some(bytes),
        Content::Link(_) => None,
    }
}

fn archive(
    package: &Package,
    files: &[File],
    control_file: &str,
    time: u32,
    is_compressed: bool,
) -> io::Result<Vec<u8>> {
    let mut control = Tar::new(time);
    control.folder("")?;
    control.file("control", control_file.as_bytes(), false)?;
    let (settings, others): (Vec<&File>, Vec<&File>) =
        files.iter().partition(|file| package.conffiles().contains(&file.path.as_str()));
    if !settings.is_empty() {
        control.file("conffiles", (package.conffiles().join("\n") + "\n").as_bytes(), false)?;
    }
    let text = |file| String::from_utf8_lossy(file_bytes(file).unwrap_or_default()).into_owned();
    let defaults: Vec<_> = settings.into_iter().map(|file| (&file.path[..], text(file))).collect();
    let sums: String = others
        .iter()
        .filter_map(|file| {
            let sum = hex::encode(Md5::digest(file_bytes(file)?));
            Some(format!("{sum}  {}\n", packaged_path(&file.path).trim_start_matches('/')))
        })
        .collect();
    control.file("md5sums", sums.as_bytes(), false)?;
    let shlibs = shlibs(files);
    if !shlibs.is_empty() {
        control.file("shlibs", shlibs.as_bytes(), false)?;
        // After the removal of corosync-qdevice, `postinst` restores our stand-ins for its files.
        let triggers =
            "activate-noawait ldconfig\ninterest-noawait /usr/sbin/corosync-qdevice-tool\n";
        control.file("triggers", triggers.as_bytes(), false)?;
    }
    for (name, script) in [
        ("preinst", scripts::before_install(package, &defaults)),
        ("postinst", scripts::after_install(package)),
        ("prerm", scripts::before_removal(package)),
        ("postrm", scripts::after_removal(package)),
    ] {
        if let Some(script) = script {
            control.file(name, script.as_bytes(), true)?;
        }
    }
    let mut data = Tar::new(time);
    data.folder("")?;
    let mut folders = BTreeSet::new();
    for file in files {
        let path = packaged_path(&file.path);
        let name = path.trim_start_matches('/');
        for (end, _) in name.match_indices('/') {
            if folders.insert(name[..end].to_owned()) {
                data.folder(&name[..end])?;
            }
        }
        match &file.content {
            Content::Link(target) => data.link(name, target)?,
            Content::Regular { bytes, is_executable } => data.file(name, bytes, *is_executable)?,
        }
    }
    let mut out = b"!<arch>\n".to_vec();
    let data = match is_compressed {
        true => ("data.tar.xz", data.packed()?),
        false => ("data.tar", data.builder.into_inner()?),
    };
    for (name, bytes) in
        [("debian-binary", b"2.0\n".to_vec()), ("control.tar.xz", control.packed()?), data]
    {
        // The header of an `ar` member: name, time, uid, gid, mode (octal digits) and size.
        writeln!(out, "{name:<16}{time:<12}{:<6}{:<6}{:<8}{:<10}`", 0, 0, 100_644, bytes.len())?;
        out.extend(&bytes);
        // Members begin at even offsets.
        if out.len() % 2 == 1 {
            out.push(b'\n');
        }
    }
    Ok(out)
}

/// Moves units to `/lib`, where Debian 12's packages have them. dpkg ignores that `/lib` links to
/// `/usr/lib`: if our path differed, it would delete our file when it removes the old package's.
fn packaged_path(path: &str) -> String {
    match path.strip_prefix("/usr/lib/systemd/") {
        Some(rest) => format!("/lib/systemd/{rest}"),
        None => path.to_owned(),
    }
}

/// A tar archive of files that belong to root.
struct Tar {
    builder: tar::Builder<Vec<u8>>,
    time: u32,
}

impl Tar {
    fn new(time: u32) -> Tar {
        Tar { builder: tar::Builder::new(Vec::new()), time }
    }

    fn header(&self, kind: tar::EntryType, mode: u32, size: usize) -> tar::Header {
        let mut header = tar::Header::new_gnu();
        header.set_entry_type(kind);
        header.set_mode(mode);
        header.set_size(size as u64);
        header.set_mtime(self.time.into());
        header.set_uid(0);
        header.set_gid(0);
        header
    }

    fn folder(&mut self, name: &str) -> io::Result<()> {
        let mut header = self.header(tar::EntryType::Directory, 0o755, 0);
        self.builder.append_data(&mut header, format!("./{name}/").replace("//", "/"), io::empty())
    }

    fn file(&mut self, name: &str, bytes: &[u8], is_executable: bool) -> io::Result<()> {
        let mode = if is_executable { 0o755 } else { 0o644 };
        let mut header = self.header(tar::EntryType::Regular, mode, bytes.len());
        self.builder.append_data(&mut header, format!("./{name}"), bytes)
    }

    fn link(&mut self, name: &str, target: &str) -> io::Result<()> {
        let mut header = self.header(tar::EntryType::Symlink, 0o777, 0);
        self.builder.append_link(&mut header, format!("./{name}"), target)
    }

    fn packed(self) -> io::Result<Vec<u8>> {
        let options = lzma_rust2::XzOptions::with_preset(6);
        let mut encoder = lzma_rust2::XzWriter::new(Vec::new(), options)?;
        encoder.write_all(&self.builder.into_inner()?)?;
        encoder.finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::table::package_of;

    fn file(path: &str, text: &str) -> File {
        let content = Content::Regular { bytes: text.into(), is_executable: true };
        File { path: path.into(), content }
    }

    #[test]
    fn a_package_depends_on_quorate_and_has_an_epoch() {
        let package = package_of("/usr/sbin/corosync").unwrap();
        let text = control(package, &[file("/usr/sbin/corosync", "x")], &release::sample());
        for line in [
            "Package: corosync",
            concat!("Version: 1:", env!("CARGO_PKG_VERSION"), "-1"),
            "Pre-Depends: quorate",
            concat!("Depends: quorate (= 1:", env!("CARGO_PKG_VERSION"), "-1)"),
        ] {
            assert!(text.lines().any(|found| found == line), "{line}\n{text}");
        }
    }

    #[test]
    fn the_release_file_has_the_sum_of_the_index() {
        let text = release_file("abc");
        let sum = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
        assert!(text.ends_with(&format!("SHA256:\n {sum} 3 Packages\n")), "{text}");
    }

    #[test]
    fn an_archive_has_its_three_members() {
        let package = package_of("/usr/sbin/corosync").unwrap();
        let files = [file("/usr/lib/systemd/system/corosync.service", "[Unit]\n")];
        let bytes = archive(package, &files, "Package: corosync\n", 1, true).unwrap();
        let mut rest = bytes.strip_prefix(b"!<arch>\n").unwrap();
        let mut names = Vec::new();
        let mut paths = Vec::new();
        while !rest.is_empty() {
            let head = std::str::from_utf8(&rest[..60]).unwrap();
            let size: usize = head[48..58].trim().parse().unwrap();
            let body = &rest[60..60 + size];
            if head.starts_with("data") {
                let mut unpacked = tar::Archive::new(lzma_rust2::XzReader::new(body, true));
                for entry in unpacked.entries().unwrap() {
                    paths.push(entry.unwrap().path().unwrap().to_string_lossy().into_owned());
                }
            }
            names.push(head[..16].trim().to_owned());
            rest = &rest[60 + size + size % 2..];
        }
        assert_eq!(names, ["debian-binary", "control.tar.xz", "data.tar.xz"]);
        assert!(
            paths.iter().any(|path| path == "lib/systemd/system/corosync.service"),
            "{paths:?}"
        );
    }
}
