//! A stand-in for ssh between hosts of a lab, for the commands that reach other nodes with it.
//!
//! `quorate-dev lab-sshd` executes commands, and refuses to start outside a lab host. `quorate-dev lab-ssh`
//! and `quorate-dev lab-scp` accept the arguments of ssh and scp. The client sends a command line and
//! its input. The server replies with blocks: a type byte (1 stdout, 2 stderr, 0 exit status), a
//! four-byte length, and the data.
//!
//! Hosts with namespaces have a private network and need no authentication. Plain hosts (those
//! without namespaces) listen on the machine's loopback addresses, which every local user can
//! reach. There the client first sends a key, from a file that only the lab's user can read.

use std::fs::File;
use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use std::process::{Command, ExitStatus, Stdio};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;

use base::paths;

const PORT: u16 = 22;
/// For plain hosts, where port 22 may be in use or require root.
const PLAIN_PORT: u16 = 2222;
/// The file with the key, in the root folder of a plain host.
const KEY_FILE: &str = "lab-sshd.key";
const KEY_LEN: u64 = 32;
const LINE_MAX: u32 = 1 << 20;
/// Maximum size of an output block.
const BLOCK: usize = 1 << 16;

/// Exit status of ssh and scp when the connection fails.
const UNREACHABLE: i32 = 255;

/// The options of ssh and scp that have an argument.
const WITH_ARGUMENT: &str = "oplicFbEJDLRSWPm";

/// Returns the exit status, or prints the error and returns [`UNREACHABLE`].
fn exit_status(what: &str, result: io::Result<i32>) -> i32 {
    result.unwrap_or_else(|error| {
        eprintln!("{what}: {error}");
        UNREACHABLE
    })
}

/// `quorate-dev lab-sshd`: serves until it is killed.
pub(crate) fn server(_: &[String]) -> i32 {
    exit_status("lab-sshd", serve())
}

fn serve() -> io::Result<i32> {
    let first = fs_err::read("/proc/1/cmdline")?;
    // `addresses_of` returns addresses only on a plain host.
    let (key, listener) = if let Some(own) = paths::addresses_of(&paths::host_name()).first() {
        (create_key(&paths::root().join(KEY_FILE))?, TcpListener::bind((*own, PLAIN_PORT))?)
    } else if first.starts_with(b"quorate\0lab-init\0") {
        (Vec::new(), TcpListener::bind(("0.0.0.0", PORT))?)
    } else {
        return Err(io::Error::other(
            "this command runs only on a lab host; see `quorate lab --help`",
        ));
    };
    loop {
        let (stream, from) = listener.accept()?;
        let key = key.clone();
        thread::spawn(move || {
            if let Err(error) = session(&stream, &key) {
                eprintln!("lab-sshd: {from}: {error}");
            }
        });
    }
}

fn create_key(path: &Path) -> io::Result<Vec<u8>> {
    let mut key = Vec::new();
    File::open("/dev/urandom")?.take(KEY_LEN).read_to_end(&mut key)?;
    let mut options = File::options();
    options.write(true).create(true).truncate(true).mode(0o600).open(path)?.write_all(&key)?;
    Ok(key)
}

/// Runs one client's command. `key` is empty on a host with namespaces.
fn session(stream: &TcpStream, key: &[u8]) -> io::Result<()> {
    let mut from = stream;
    let mut offered = vec![0; key.len()];
    from.read_exact(&mut offered)?;
    // Compares all bytes, so that the time does not reveal how many match.
    if offered.iter().zip(key).fold(0, |difference, (a, b)| difference | (a ^ b)) != 0 {
        return Err(io::Error::other("rejected a client that sent a wrong key"));
    }
    let mut length = [0; 4];
    from.read_exact(&mut length)?;
    let length = u32::from_be_bytes(length);
    if length > LINE_MAX {
        return Err(io::Error::other("rejected a command line of more than 1 MiB"));
    }
    let mut line = vec![0; length as usize];
    from.read_exact(&mut line)?;
    let line = String::from_utf8(line).map_err(io::Error::other)?;
    let mut child = Command::new("/bin/sh")
        .args(["-c", &line])
        .current_dir(paths::root())
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()?;
    if let Some(mut stdin) = child.stdin.take() {
        let mut input = stream.try_clone()?;
        // The thread ends with the connection. The command may ignore its input. `dyn` keeps
        // `copy` from using splice, which locks the pipe while it waits, so that the command
        // cannot exit.
        thread::spawn(move || drop(io::copy(&mut input as &mut dyn Read, &mut stdin)));
    }
    let to = Arc::new(Mutex::new(stream.try_clone()?));
    let out = child.stdout.take().map(|pipe| relay(pipe, 1, Arc::clone(&to)));
    let err = child.stderr.take().map(|pipe| relay(pipe, 2, Arc::clone(&to)));
    for thread in [out, err].into_iter().flatten() {
        thread
            .join()
            .map_err(|_| io::Error::other("an output thread panicked; please report this bug"))??;
    }
    let status = code(child.wait()?);
    send(&to, 0, &status.to_be_bytes())?;
    stream.shutdown(Shutdown::Both)
}

fn code(status: ExitStatus) -> i32 {
    status.code().unwrap_or(UNREACHABLE)
}

fn relay(
    mut from: impl Read + Send + 'static,
    kind: u8,
    to: Arc<Mutex<TcpStream>>,
) -> thread::JoinHandle<io::Result<()>> {
    thread::spawn(move || {
        let mut block = vec![0; BLOCK];
        loop {
            match from.read(&mut block)? {
                0 => return Ok(()),
                n => send(&to, kind, &block[..n])?,
            }
        }
    })
}

fn send(to: &Mutex<TcpStream>, kind: u8, block: &[u8]) -> io::Result<()> {
    let length = u32::try_from(block.len()).map_err(io::Error::other)?;
    let mut message = vec![kind];
    message.extend(length.to_be_bytes());
    message.extend(block);
    to.lock().unwrap_or_else(PoisonError::into_inner).write_all(&message)
}

/// Returns the arguments that are not options.
fn operands(words: &[String]) -> Vec<&str> {
    let mut found = Vec::new();
    let mut words = words.iter().map(String::as_str);
    while let Some(word) = words.next() {
        match word.strip_prefix('-') {
            // Everything after the host belongs to the command.
            _ if !found.is_empty() => found.push(word),
            Some("-") => {}
            Some(option) => {
                let mut letters = option.chars();
                let last = letters.next_back();
                if option.len() == 1 && last.is_some_and(|c| WITH_ARGUMENT.contains(c)) {
                    words.next();
                }
            }
            None => found.push(word),
        }
    }
    if found.get(1) == Some(&"--") {
        found.remove(1);
    }
    found
}

/// `quorate-dev lab-ssh [options] HOST [--] COMMAND…`.
pub(crate) fn ssh(args: &[String]) -> i32 {
    let words = operands(args.get(1..).unwrap_or_default());
    let Some((host, command)) = words.split_first() else {
        eprintln!("usage: quorate-dev lab-ssh [options] HOST COMMAND...");
        return UNREACHABLE;
    };
    exit_status(
        &format!("ssh: connect to host {host}"),
        call(host, &command.join(" "), io::stdin()),
    )
}

/// Runs a command on a host with this input, and relays its output.
fn call(host: &str, line: &str, mut input: impl Read + Send + 'static) -> io::Result<i32> {
    let name = host.rsplit_once('@').map_or(host, |(_, name)| name);
    let mut stream = match paths::addresses_of(name).first() {
        Some(address) => {
            let mut stream = TcpStream::connect((*address, PLAIN_PORT))?;
            stream.write_all(&fs_err::read(paths::root().with_file_name(name).join(KEY_FILE))?)?;
            stream
        }
        None => TcpStream::connect((name, PORT))?,
    };
    let line = &in_folder_of(name, line);
    let length = u32::try_from(line.len()).map_err(io::Error::other)?;
    stream.write_all(&length.to_be_bytes())?;
    stream.write_all(line.as_bytes())?;
    let mut to = stream.try_clone()?;
    thread::spawn(move || {
        // This fails harmlessly if the command exits without reading.
        drop(io::copy(&mut input, &mut to));
        drop(to.shutdown(Shutdown::Write));
    });
    loop {
        let mut head = [0; 5];
        stream.read_exact(&mut head)?;
        let [kind, length @ ..] = head;
        let length = u32::from_be_bytes(length) as usize;
        if length > BLOCK {
            return Err(io::Error::other("invalid reply: an output block exceeds 64 KiB"));
        }
        let mut block = vec![0; length];
        stream.read_exact(&mut block)?;
        match (kind, <[u8; 4]>::try_from(block.as_slice())) {
            (0, Ok(status)) => return Ok(i32::from_be_bytes(status)),
            (1, _) => io::stdout().lock().write_all(&block)?,
            (2, _) => io::stderr().lock().write_all(&block)?,
            _ => return Err(io::Error::other(format!("invalid reply: unknown block type {kind}"))),
        }
        io::stdout().lock().flush()?;
    }
}

/// Maps paths in this plain host's directory to the target host's.
fn in_folder_of(name: &str, line: &str) -> String {
    match (
        paths::is_relocated(),
        paths::root().to_str(),
        paths::root().with_file_name(name).to_str(),
    ) {
        (true, Some(ours), Some(theirs)) => line.replace(ours, theirs),
        _ => line.to_owned(),
    }
}

/// `quorate-dev lab-scp [options] FILE… HOST:DIRECTORY`: copies the files as a tar archive.
pub(crate) fn scp(args: &[String]) -> i32 {
    let words = operands(args.get(1..).unwrap_or_default());
    let parts = words.split_last().and_then(|(to, files)| Some((files, to.split_once(':')?)));
    let Some((files, (host, dir))) = parts.filter(|(files, _)| !files.is_empty()) else {
        eprintln!("usage: quorate-dev lab-scp [options] FILE... HOST:DIRECTORY");
        return UNREACHABLE;
    };
    exit_status(&format!("scp: {host}"), copy(files, host, dir))
}

fn copy(files: &[&str], host: &str, dir: &str) -> io::Result<i32> {
    let mut tar = Command::new("tar");
    tar.args(["-c", "-f", "-"]).stdout(Stdio::piped());
    for file in files {
        let path = std::path::absolute(file)?;
        let (Some(parent), Some(name)) = (path.parent(), path.file_name()) else {
            return Err(io::Error::other(format!("cannot copy {file}: the path has no file name")));
        };
        tar.arg("-C").arg(parent).arg(name);
    }
    let mut child = tar.spawn()?;
    let Some(archive) = child.stdout.take() else {
        return Err(io::Error::other("no pipe from tar; please report this bug"));
    };
    let remote_status = call(host, &format!("tar -x -p -f - -C '{dir}'"), archive)?;
    Ok(if remote_status == 0 { code(child.wait()?) } else { remote_status })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn command_lines() {
        for (line, want) in [
            ("-T -l root n2 -- a -b", vec!["n2", "a", "-b"]),
            ("-o X=y n2 mkdir -p /d", vec!["n2", "mkdir", "-p", "/d"]),
            ("-pqr -o X=y /a /b n2:/d", vec!["/a", "/b", "n2:/d"]),
            ("-T", vec![]),
            ("-l", vec![]),
            ("", vec![]),
        ] {
            let words: Vec<String> = line.split_whitespace().map(str::to_owned).collect();
            assert_eq!(operands(&words), want, "{line}");
        }
    }

    #[test]
    fn only_hosts_of_a_lab_serve() {
        assert!(serve().is_err());
    }

    #[test]
    fn session_round_trip() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let server = thread::spawn(move || session(&listener.accept().unwrap().0, &[]));
        let mut stream = TcpStream::connect(address).unwrap();
        let line = b"cat; echo oops >&2; exit 3";
        stream.write_all(&(line.len() as u32).to_be_bytes()).unwrap();
        stream.write_all(line).unwrap();
        stream.write_all(b"hello").unwrap();
        stream.shutdown(Shutdown::Write).unwrap();
        let mut all = Vec::new();
        stream.read_to_end(&mut all).unwrap();
        server.join().unwrap().unwrap();
        let has = |kind: u8, text: &[u8]| {
            let message = [&[kind, 0, 0, 0, text.len() as u8], text].concat();
            all.windows(message.len()).any(|part| part == message)
        };
        assert!(has(1, b"hello") && has(2, b"oops\n"), "{all:?}");
        assert!(all.ends_with(&[0, 0, 0, 0, 4, 0, 0, 0, 3]), "{all:?}");
    }

    #[test]
    fn commands_run_only_with_the_key() {
        for (offered, is_accepted) in [(b"right", true), (b"wrong", false)] {
            let listener = TcpListener::bind("127.0.0.1:0").unwrap();
            let mut client = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
            client.write_all(&[offered, &4_u32.to_be_bytes()[..], b"true"].concat()).unwrap();
            assert_eq!(session(&listener.accept().unwrap().0, b"right").is_ok(), is_accepted);
        }
    }
}
