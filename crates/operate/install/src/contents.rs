//! The list of all files in an installation.

use std::borrow::Cow;
use std::path::{Path, PathBuf};

use base::Applet;
use base::program::{COMMANDS, DAEMONS, MAIN, MANUAL};

use crate::prefix::Prefix;

/// What the executable offers. The caller knows that; this crate only installs it.
#[derive(Clone, Copy, Debug)]
pub struct Product {
    /// The commands, each of which is installed as a copy of the executable or a link to one.
    pub applets: fn() -> Vec<Applet>,
    /// Generated files (schemas, manual pages, completions), as paths under `/usr/share` with their
    /// text.
    pub share: fn() -> Vec<(String, String)>,
    /// The manual's files. They keep their paths in the repository, so that links work, and so do
    /// the paths (`docs/fencing.md`) in messages.
    pub manual: &'static [(&'static str, &'static [u8])],
    /// Checks that this release can join the host's cluster. May return a confirmation to print.
    pub can_join: fn() -> Result<Option<String>, String>,
    /// The agents of the provider `pacemaker` that the host's cluster uses.
    pub agents_in_use: fn() -> Vec<String>,
}

/// One file of an installation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// The absolute path on the target system.
    pub path: PathBuf,
    pub content: Content,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Content {
    /// A copy of the executable.
    Program,
    /// A symbolic link to the executable or a library. It is relative, so the tree can be moved.
    Link(PathBuf),
    /// A file that is replaced on update and removed on uninstall.
    File { text: Cow<'static, [u8]>, is_executable: bool },
    /// A file that administrators may edit. Only a first installation creates it, and it is never
    /// removed.
    Settings(Cow<'static, [u8]>),
}

/// The files of the repository's `share/` folder, embedded at build time: the path relative to `/`,
/// the content, and whether the file is executable.
const SHARE: &[(&str, &[u8], bool)] = include!(concat!(env!("OUT_DIR"), "/share.rs"));

/// Folders whose files contain absolute paths of programs, which must be adapted to the prefix.
const PREFIX_DEPENDENT: [&str; 2] = ["usr/lib/systemd/", "etc/logrotate.d/"];

/// Lists all files in installation order: the executable comes before the links to it.
pub fn contents(prefix: &Prefix, product: &Product) -> Vec<Entry> {
    let copies = [MAIN, COMMANDS].into_iter().chain(DAEMONS).map(|file| prefix.path(file));
    let mut all = Vec::from_iter(copies.map(|path| Entry { path, content: Content::Program }));
    for applet in (product.applets)().iter().filter(|applet| !applet.dir.is_empty()) {
        let path = prefix.path(&format!("{}/{}", applet.dir, applet.name));
        let file = prefix.path(file_of(applet));
        if path != file {
            all.push(link(path, &file));
        }
    }
    for (path, text) in (product.share)() {
        let content = Content::File { text: Cow::Owned(text.into_bytes()), is_executable: false };
        all.push(Entry { path: prefix.path(&format!("share/{path}")), content });
    }
    for &(path, text) in product.manual {
        let content = Content::File { text: Cow::Borrowed(text), is_executable: false };
        all.push(Entry { path: prefix.path(&format!("{MANUAL}/{path}")), content });
    }
    for &(path, text, is_executable) in SHARE {
        let text = if PREFIX_DEPENDENT.iter().any(|folder| path.starts_with(folder)) {
            with_prefix(prefix, text)
        } else {
            Cow::Borrowed(text)
        };
        all.push(match path.strip_prefix("usr/") {
            Some(file) => {
                Entry { path: prefix.path(file), content: Content::File { text, is_executable } }
            }
            None => Entry { path: Path::new("/").join(path), content: Content::Settings(text) },
        });
    }
    all
}

/// The copy of the executable that runs an applet.
fn file_of(applet: &Applet) -> &'static str {
    let [corosync, pacemakerd, remoted] = DAEMONS;
    match (applet.dir, applet.name) {
        (_, "corosync") => corosync,
        ("lib/pacemaker", _) | (_, "pacemakerd") => pacemakerd,
        (_, "pacemaker-remoted" | "pacemaker_remoted") => remoted,
        ("bin" | "sbin", name) if !name.starts_with("quorate") => COMMANDS,
        _ => MAIN,
    }
}

fn link(path: PathBuf, file: &Path) -> Entry {
    let content = Content::Link(relative(path.parent().unwrap_or(Path::new("/")), file));
    Entry { path, content }
}

/// Replaces the copies of the executable with links.
pub(crate) fn with_one_copy(prefix: &Prefix, entries: Vec<Entry>) -> Vec<Entry> {
    let program = prefix.program();
    let replace = |entry: Entry| match entry.content {
        Content::Program if entry.path != program => link(entry.path, &program),
        _ => entry,
    };
    entries.into_iter().map(replace).collect()
}

/// Rewrites program paths for a non-default prefix. Also sets `PATH` in units, because agents run
/// the cluster's commands by name.
fn with_prefix(prefix: &Prefix, text: &'static [u8]) -> Cow<'static, [u8]> {
    let Some(text) = std::str::from_utf8(text).ok().filter(|_| !prefix.is_default()) else {
        return Cow::Borrowed(text);
    };
    let folder = prefix.as_str();
    let text = text.replace("/usr/sbin/", &format!("{folder}/sbin/"));
    let text = text.replace("=/usr/bin/quorate", &format!("={folder}/bin/quorate")).replace(
        "\n[Service]\n",
        &format!(
            "\n[Service]\nEnvironment=PATH={folder}/sbin:{folder}/bin:\
             /usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin\n"
        ),
    );
    Cow::Owned(text.into_bytes())
}

/// The path of `file` relative to `folder`.
fn relative(folder: &Path, file: &Path) -> PathBuf {
    let common = folder.components().zip(file.components()).take_while(|(a, b)| a == b).count();
    let up = folder.components().skip(common).map(|_| "..");
    up.map(PathBuf::from)
        .chain(file.components().skip(common).map(|part| PathBuf::from(part.as_os_str())))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sample_entries(prefix: &str) -> Vec<Entry> {
        let product = Product {
            applets: || {
                [
                    ("corosync", "sbin"),
                    ("crm_mon", "sbin"),
                    ("quorate-ais", "sbin"),
                    ("pacemaker-based", "lib/pacemaker"),
                    ("IPaddr", "lib/ocf/resource.d/quorate"),
                    ("demo", ""),
                ]
                .map(|(name, dir)| Applet { name, dir, run: |_| 0 })
                .to_vec()
            },
            share: || vec![("man/man8/crm_mon.8".into(), ".TH".into())],
            manual: &[("docs/fencing.md", b"# Fencing")],
            can_join: || Ok(None),
            agents_in_use: Vec::new,
        };
        contents(&Prefix::parse(prefix).unwrap(), &product)
    }

    fn at<'a>(all: &'a [Entry], path: &str) -> &'a Content {
        let found = all.iter().find(|entry| entry.path == Path::new(path));
        &found.unwrap_or_else(|| panic!("no {path}")).content
    }

    #[test]
    fn links_lead_to_the_program_from_every_folder() {
        let all = sample_entries("/usr");
        assert_eq!(at(&all, "/usr/sbin/quorate-ais"), &Content::Link("../bin/quorate".into()));
        let agent = "/usr/lib/ocf/resource.d/quorate/IPaddr";
        assert_eq!(at(&all, agent), &Content::Link("../../../../bin/quorate".into()));
        let all = sample_entries("/opt/quorate");
        assert_eq!(
            at(&all, "/opt/quorate/sbin/quorate-ais"),
            &Content::Link("../bin/quorate".into())
        );
        let away = "../../../../../opt/quorate/bin/quorate";
        assert_eq!(at(&all, agent), &Content::Link(away.into()));
        assert!(!all.iter().any(|entry| entry.path.ends_with("demo")));
    }

    #[test]
    fn no_daemon_shares_its_file_with_a_command() {
        let all = sample_entries("/usr");
        let link = |target: &str| Content::Link(target.into());
        assert_eq!(at(&all, "/usr/sbin/corosync"), &Content::Program);
        assert_eq!(at(&all, "/usr/lib/pacemaker/pacemaker-based"), &link("../../sbin/pacemakerd"));
        assert_eq!(at(&all, "/usr/sbin/crm_mon"), &link("../libexec/quorate/quorate"));
        let all = with_one_copy(&Prefix::default(), all);
        assert_eq!(at(&all, "/usr/sbin/corosync"), &link("../bin/quorate"));
        assert_eq!(at(&all, "/usr/bin/quorate"), &Content::Program);
    }

    #[test]
    fn units_start_the_programs_of_their_prefix() {
        for (prefix, unit) in [
            ("/usr", "/usr/lib/systemd/system/corosync.service"),
            ("/usr/local", "/etc/systemd/system/corosync.service"),
        ] {
            let all = sample_entries(prefix);
            let Content::File { text, .. } = at(&all, unit) else { panic!("{unit}") };
            let text = std::str::from_utf8(text).unwrap();
            assert!(text.contains(&format!("\nExecStart={prefix}/sbin/corosync ")), "{text}");
            assert_eq!(text.contains("Environment=PATH=/usr/local/sbin"), prefix != "/usr");
            let member = unit.replace("corosync", "quorate-member");
            let Content::File { text, .. } = at(&all, &member) else { panic!("{member}") };
            let text = std::str::from_utf8(text).unwrap();
            assert!(text.contains(&format!("\nExecStart={prefix}/bin/quorate ")), "{text}");
        }
    }

    #[test]
    fn the_manual_is_below_the_prefix() {
        let all = sample_entries("/opt/quorate");
        let page = at(&all, "/opt/quorate/share/doc/quorate/docs/fencing.md");
        assert!(matches!(page, Content::File { is_executable: false, .. }));
    }

    #[test]
    fn configuration_files_are_marked_as_settings() {
        let all = sample_entries("/usr");
        assert!(matches!(at(&all, "/etc/default/pacemaker"), Content::Settings(_)));
        let agent = at(&all, "/usr/lib/ocf/resource.d/pacemaker/Dummy");
        assert!(matches!(agent, Content::File { is_executable: true, .. }));
        let sample = at(&all, "/usr/share/pacemaker/alerts/alert_file.sh.sample");
        assert!(matches!(sample, Content::File { is_executable: false, .. }));
        let mut paths: Vec<_> = all.iter().map(|entry| &entry.path).collect();
        paths.sort();
        paths.dedup();
        assert_eq!(paths.len(), all.len());
    }
}
