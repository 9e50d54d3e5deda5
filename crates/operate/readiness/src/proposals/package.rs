//! Asks dpkg or rpm for the files that a unit's package has in `/etc`.

use std::path::PathBuf;
use std::time::Duration;

use programs::Program;

use super::Unit;

const TIMEOUT: Duration = Duration::from_secs(20);

fn lines(program: &str, args: &[&str]) -> Vec<String> {
    // Both fail if one of several paths has no package, and still print the others.
    let output = Program::new(program).args(args).env("LC_ALL", "C").output(TIMEOUT);
    let text = output.map(|it| String::from_utf8_lossy(&it.stdout).into_owned());
    text.unwrap_or_default().lines().map(Into::into).collect()
}

/// Empty for an administrator's own unit: the package of its program may be that of a shell.
pub(super) fn files(unit: &Unit) -> Vec<PathBuf> {
    let file = match unit.definition.is_init_script {
        true => format!("/etc/init.d/{}", unit.name()),
        false => unit.definition.file.clone(),
    };
    let mut all = of_dpkg(&file);
    if all.is_empty() {
        all = lines("rpm", &["--query", "--configfiles", "--file", &file]);
    }
    all.into_iter().map(PathBuf::from).filter(|it| it.starts_with("/etc")).collect()
}

/// Debian often has the configuration in another package of the same source.
fn of_dpkg(file: &str) -> Vec<String> {
    // dpkg knows a file under only one of its two names. Its patterns escape with a backslash.
    let short = file.strip_prefix("/usr").unwrap_or(file).replace('\\', "\\\\");
    let owners = lines("dpkg-query", &["--search", &short, &format!("/usr{short}")]);
    let Some(owner) =
        owners.iter().find_map(|it| it.split(':').next().filter(|it| !it.contains(' ')))
    else {
        return Vec::new();
    };
    let format = "--showformat=${Package} ${source:Package} ${binary:Package}\n";
    let all = lines("dpkg-query", &["--show", format]);
    let all = Vec::from_iter(all.iter().map(|it| Vec::from_iter(it.split(' '))));
    let source = all.iter().find(|it| it.first() == Some(&owner)).and_then(|it| it.get(1));
    let is_shared =
        |name: &str| ["-base", "-common", "-config", "-data"].iter().any(|end| name.ends_with(end));
    let family = all.iter().filter_map(|it| match it[..] {
        [name, own, full] if Some(&own) == source && (name == owner || is_shared(name)) => {
            Some(full)
        }
        _ => None,
    });
    lines("dpkg-query", &Vec::from_iter(["--listfiles"].into_iter().chain(family)))
}
