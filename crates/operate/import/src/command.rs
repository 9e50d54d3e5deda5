//! The command line and file I/O of `quorate import`.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use base::CrmExit;
use base::text::{escape_for_terminal, escape_lines};
use cli::{Command, Parsed, operands, value};

use crate::input::{ImportError, Input, decode};
use crate::loads::DEFINITIONS;
use crate::trial::{self, CheckResult};
use crate::{Agents, Imported, import_with};

pub(crate) fn command() -> Command {
    cli::command("import", "convert the configuration of an older cluster stack")
        .before_help(
            "\
Writes corosync.conf, cluster.crm for the crm shell, and report.txt, which says what became of each
directive. Read the report first. `quorate cluster create --from DIR` then makes this machine the
first node. The import does not contact or change any cluster. It detects these formats:

  Heartbeat            ha.cf, haresources, authkeys
  cman and rgmanager   cluster.conf
  keepalived           keepalived.conf, one per node
  Corosync 1           corosync.conf, service.d/*, and Pacemaker's cib.xml or text for crm
  any of them          hosts, for the nodes' addresses",
        )
        .args([
            operands("FILE", "a file of the old cluster; NODE=FILE names the node that it comes from"),
            value("output", 'o', "DIR", "write into this folder; - prints everything (default: the cluster's name)"),
            value("check", ' ', "DIR", "on a node, before the change-over: check what the result in DIR needs"),
            cli::json().help("with --check: print JSON").requires("check"),
        ])
        .after_help(
            "Exit status: 0 done, 1 invalid input or write error, 64 usage error. With --check: 0 nothing that\n\
             could be checked would fail, 1 something would fail, 66 DIR cannot be read.",
        )
}

/// Default output directory for a cluster without a name.
const UNNAMED: &str = "cluster";

#[derive(Debug, Default, PartialEq)]
struct Options {
    output: Option<String>,
    check: Option<String>,
    files: Vec<String>,
}

fn read_options(parsed: &Parsed) -> Result<Options, String> {
    let output = parsed.value("output").map(str::to_owned);
    let check = parsed.value("check").map(str::to_owned);
    let options = Options { output, check, files: parsed.rest.clone() };
    if options.output.as_ref().is_some_and(String::is_empty) {
        return Err("`--output` needs a folder".to_owned());
    }
    if options.check.is_some() && (options.output.is_some() || !options.files.is_empty()) {
        return Err("`--check` takes only the folder that an import wrote".to_owned());
    }
    if options.files.is_empty() && options.check.is_none() {
        return Err("no input files; --help lists the supported ones".to_owned());
    }
    Ok(options)
}

pub(crate) fn run(args: &[String]) -> i32 {
    cli::run(command(), args, work)
}

fn work(parsed: &Parsed) -> i32 {
    let options = match read_options(parsed) {
        Ok(options) => options,
        Err(why) => {
            eprintln!("quorate import: {}", escape_for_terminal(&why));
            return CrmExit::Usage.code();
        }
    };
    let done = |result: Result<(), String>| {
        result.map(|()| CrmExit::Ok).map_err(|why| (CrmExit::Error, why))
    };
    let result = match &options.check {
        Some(folder) => check(Path::new(folder), parsed.has("json")),
        None => done(perform(&options)),
    };
    let exit = result.unwrap_or_else(|(exit, why)| {
        eprintln!("quorate import: {}", escape_lines(&why));
        exit
    });
    exit.code()
}

/// Checks the result of an import on this node.
fn check(folder: &Path, as_json: bool) -> Result<CrmExit, (CrmExit, String)> {
    let read = |name: &str| {
        let path = folder.join(name);
        read(&path, &path.display().to_string()).map_err(|error| {
            (
                CrmExit::Noinput,
                format!("{error}; name a folder that `quorate import` wrote, as root"),
            )
        })
    };
    let definitions = read(DEFINITIONS)?;
    let conf = folder.join("corosync.conf").exists().then(|| read("corosync.conf")).transpose()?;
    let found = trial::run(conf.as_deref(), &definitions);
    let found = Vec::from_iter(found.into_iter().map(|it| (it.verdict, it.text)));
    let mut text = String::new();
    for (verdict, what) in &found {
        text += &format!("{:<12} {}\n", trial::word(*verdict), escape_for_terminal(what));
    }
    let count =
        |wanted: CheckResult| found.iter().filter(|(verdict, _)| *verdict == wanted).count();
    let (failed, unchecked) = (count(CheckResult::Fails), count(CheckResult::Unchecked));
    text += &format!("On this node, {failed} would fail, and {unchecked} could not be checked.\n");
    if as_json {
        let row = |(verdict, what): &(CheckResult, String)| serde_json::json!({ "verdict": trial::word(*verdict), "text": what });
        text = format!("{}\n", serde_json::Value::from_iter(found.iter().map(row)));
    }
    print(&text).map_err(|why| (CrmExit::Error, why))?;
    Ok(if failed == 0 { CrmExit::Ok } else { CrmExit::Error })
}

fn perform(options: &Options) -> Result<(), String> {
    let inputs = inputs(&options.files).map_err(|error| error.to_string())?;
    let imported =
        import_with(inputs, &include, Agents::Installed).map_err(|error| error.to_string())?;
    if options.output.as_deref() == Some("-") {
        let files = results(&imported).into_iter();
        let all = files.map(|(name, text, _)| format!("#### {name}\n{}\n", escape_lines(text)));
        return print(&all.collect::<String>());
    }
    let folder = match &options.output {
        Some(folder) => PathBuf::from(folder),
        None => new_folder(&imported)?,
    };
    write(&folder, &imported)?;
    let names: Vec<&str> = results(&imported).iter().map(|(name, ..)| *name).collect();
    let mut text = format!("{}: {}\n", folder.display(), names.join(", "));
    for headline in imported.ledger.headlines() {
        text += &format!("! {}\n", escape_for_terminal(&headline.what));
    }
    print(&format!("{text}Read {} first.\n", folder.join(REPORT).display()))
}

fn print(text: &str) -> Result<(), String> {
    let mut out = io::stdout().lock();
    let written = out.write_all(text.as_bytes()).and_then(|()| out.flush());
    written.map_err(|error| format!("cannot write to standard output: {error}"))
}

const REPORT: &str = "report.txt";

/// The output files: name, content and mode.
fn results(imported: &Imported) -> Vec<(&str, &str, u32)> {
    let conf = imported.corosync_conf.as_deref().map(|text| ("corosync.conf", text, 0o644));
    let more = imported.files.iter().map(|(name, text)| (name.as_str(), text.as_str(), 0o600));
    // The definitions contain the passwords of fence devices, and the report quotes the input.
    let own =
        [(DEFINITIONS, imported.definitions.as_str(), 0o600), (REPORT, &imported.report, 0o600)];
    conf.into_iter().chain(own).chain(more).collect()
}

/// The default output directory, named after the cluster. It must not exist yet.
fn new_folder(imported: &Imported) -> Result<PathBuf, String> {
    let name = imported.name.as_deref().unwrap_or(UNNAMED);
    let is_fit = |c: char| c.is_alphanumeric() || matches!(c, '-' | '_' | '.');
    let name: String = name.chars().map(|c| if is_fit(c) { c } else { '-' }).collect();
    let name = if name.trim_matches('.').is_empty() { UNNAMED.to_owned() } else { name };
    if Path::new(&name).exists() {
        return Err(format!("{name} already exists: choose another folder with --output"));
    }
    Ok(PathBuf::from(name))
}

/// Writes the files, or none if that would overwrite a file with different content.
fn write(folder: &Path, imported: &Imported) -> Result<(), String> {
    let results = results(imported);
    for (name, text, _) in &results {
        let path = folder.join(name);
        if fs::read(&path).is_ok_and(|old| old != text.as_bytes()) {
            return Err(format!(
                "{} already exists with different content: move it away, or choose another folder \
                 with --output. Nothing was written",
                path.display()
            ));
        }
    }
    fs::create_dir_all(folder).map_err(|error| {
        format!("cannot create {}: {error}; choose another folder with --output", folder.display())
    })?;
    for (name, text, mode) in results {
        let path = folder.join(name);
        let mut options = OpenOptions::new();
        let file = options.write(true).create(true).truncate(true).mode(mode).open(&path);
        let written = file.and_then(|mut file| file.write_all(text.as_bytes()));
        written.map_err(|error| {
            format!("cannot write {}: {error}; choose another folder with --output", path.display())
        })?;
    }
    Ok(())
}

/// Reads the files named by the `[NODE=]FILE` arguments.
fn inputs(files: &[String]) -> Result<Vec<Input>, ImportError> {
    let mut found: Vec<Input> = Vec::new();
    for arg in files {
        // The file name itself may contain `=`.
        let (node, path) = match arg.split_once('=') {
            Some((node, path)) if !Path::new(arg).exists() && !node.contains('/') => {
                (Some(node), path)
            }
            _ => (None, arg.as_str()),
        };
        if node == Some("") {
            return Err(ImportError::whole(
                arg,
                "the node name before `=` is missing; expected NODE=FILE or FILE",
            ));
        }
        let text = read(Path::new(path), path)?;
        let reading = 1 + found.iter().filter(|known| known.path == path).count();
        found.push(Input { path: path.to_owned(), node: node.map(str::to_owned), text, reading });
    }
    Ok(found)
}

/// Reads and decodes a file. `name` is its path as shown in errors.
fn read(file: &Path, name: &str) -> Result<String, ImportError> {
    let refuse = |error: io::Error| {
        let why = if file.is_dir() {
            "it is a folder: name the files in it".to_owned()
        } else {
            error.to_string()
        };
        ImportError::whole(name, why)
    };
    let bytes = File::open(file).and_then(xml::read_bytes).map_err(refuse)?;
    decode(name, bytes)
}

/// Reads the files that match an `include` pattern in the `keepalived.conf` at the path `from`.
fn include(from: &str, pattern: &str) -> Result<Vec<Input>, ImportError> {
    let folder = Path::new(from).parent().unwrap_or(Path::new(""));
    let mut paths =
        vec![if pattern.starts_with('/') { PathBuf::from("/") } else { folder.to_owned() }];
    for part in pattern.split('/').filter(|part| !part.is_empty() && *part != ".") {
        let has_wildcard = part.contains(['*', '?']);
        paths = paths
            .into_iter()
            .flat_map(|path| {
                if !has_wildcard {
                    return vec![path.join(part)];
                }
                let place = if path.as_os_str().is_empty() { Path::new(".") } else { &path };
                let entries = fs::read_dir(place).into_iter().flatten().filter_map(Result::ok);
                let names = entries.filter_map(|entry| entry.file_name().into_string().ok());
                let mut names: Vec<String> = names.filter(|name| matches(part, name)).collect();
                names.sort();
                names.into_iter().map(|name| path.join(name)).collect()
            })
            .collect();
    }
    let files = paths.into_iter().filter(|path| path.is_file());
    files
        .map(|path| {
            let name = path.display().to_string();
            let text = read(&path, &name)?;
            Ok(Input { path: name, node: None, text, reading: 1 })
        })
        .collect()
}

/// Whether a name matches a pattern with `*` and `?`.
fn matches(pattern: &str, name: &str) -> bool {
    if name.starts_with('.') && !pattern.starts_with('.') {
        return false;
    }
    let (pattern, name): (Vec<char>, Vec<char>) =
        (pattern.chars().collect(), name.chars().collect());
    let (mut at, mut in_name) = (0, 0);
    // For backtracking: the position of the last `*`, and where its match in the name ends.
    let mut star: Option<(usize, usize)> = None;
    while in_name < name.len() {
        match pattern.get(at) {
            Some('*') => {
                star = Some((at, in_name));
                at += 1;
            }
            Some(c) if *c == '?' || *c == name[in_name] => {
                at += 1;
                in_name += 1;
            }
            _ => {
                let Some((place, taken)) = star else { return false };
                star = Some((place, taken + 1));
                at = place + 1;
                in_name = taken + 1;
            }
        }
    }
    pattern[at..].iter().all(|c| *c == '*')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn command_lines() {
        let parse = |line: &str| {
            read_options(
                &cli::parse(command(), &Vec::from_iter(line.split(' ')))
                    .map_err(|error| error.to_string())?,
            )
        };
        let options = parse("--output=x a n=b -- -c").unwrap();
        assert_eq!((options.output.as_deref(), options.files.len()), (Some("x"), 3));
        assert_eq!(parse("-o - a").unwrap().output.as_deref(), Some("-"));
        for bad in ["--what a", "a --output", "--output= a", "-o x", "--check x a"] {
            assert!(parse(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn files_that_may_contain_passwords_are_private() {
        let input = |path: &str, text: &str| Input {
            path: path.into(),
            node: None,
            text: text.into(),
            reading: 1,
        };
        let ha_cf = "node a b\nbcast eth0\nstonith_host * apcmaster 10.0.0.9 apc S3CRET\n";
        let inputs = vec![input("ha.cf", ha_cf), input("haresources", "a httpd\n")];
        let imported = crate::import(inputs, &|_, _| Ok(Vec::new())).unwrap();
        let mut files = results(&imported);
        files.retain(|(_, text, _)| text.contains("S3CRET"));
        assert!(!files.is_empty() && files.iter().all(|(.., mode)| *mode == 0o600), "{files:?}");
    }

    #[test]
    fn patterns() {
        for (pattern, name, fits) in [
            ("*.conf", "a.conf", true),
            ("*.conf", ".a.conf", false),
            ("a*b*", "axxbyy", true),
            ("a?c", "abc", true),
            ("a?c", "ac", false),
            ("*", "", true),
            ("*b", "abab", true),
        ] {
            assert_eq!(matches(pattern, name), fits, "{pattern} {name}");
        }
    }
}
