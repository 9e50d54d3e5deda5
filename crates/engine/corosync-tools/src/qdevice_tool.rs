//! `corosync-qdevice-tool`: asks this node's client of the quorum device, ours or upstream's.
//!
//! Source: `spec/witness.md` §9.

use std::io::{self, Read, Write};
use std::os::unix::net::UnixStream;
use std::time::Duration;

use base::paths::QDEVICE_SOCKET;
use base::text::strerror;

use super::getopt::{self, Opt};
use super::{print_error, print_out};

pub(super) const NAME: &str = "corosync-qdevice-tool";
const TIMEOUT: Duration = Duration::from_secs(30);
const REPLY_MAX: u64 = 1 << 20;

const USAGE_ERROR: i32 = 1;
const NO_REPLY: i32 = 2;
const NOT_RUNNING: i32 = 3;
const REJECTED: i32 = 4;

pub(super) fn run(args: &[String]) -> i32 {
    let known =
        ['H', 'h', 's', 'v', 'p'].map(|short| Opt { short, long: "", has_arg: short == 'p' });
    let parsed = getopt::parse(args.get(1..).unwrap_or_default(), &known);
    let last = |letters: &str| parsed.options.iter().rfind(|it| letters.contains(it.0));
    let is_invalid = parsed.print_error(NAME) || last("h").is_some();
    let request = match last("Hs").filter(|_| !is_invalid) {
        Some(('H', _)) => "shutdown \n",
        Some(_) if last("v").is_some() => "status verbose \n",
        Some(_) => "status \n",
        None => {
            print_out(&format!("usage: {NAME} [-Hhsv] [-p qdevice_ipc_socket_path]\n"));
            return USAGE_ERROR;
        }
    };
    let path = last("p").and_then(|it| it.1.as_deref()).unwrap_or(&QDEVICE_SOCKET);
    let (status, error) = match UnixStream::connect(path).map(|stream| ask(&stream, request)) {
        Ok(Ok(reply)) => match reply.split_once('\n') {
            Some(("OK", text)) => {
                print_out(text);
                return 0;
            }
            Some(("Error", text)) => (REJECTED, format!("Error: {}", text.trim_end())),
            _ => (NO_REPLY, format!("{NAME}: invalid reply from {path}")),
        },
        Ok(Err(error)) => (NO_REPLY, format!("{NAME}: no reply from {path}: {}", strerror(&error))),
        Err(error) => {
            let why = strerror(&error);
            (
                NOT_RUNNING,
                format!("{NAME}: Can't connect to QDevice socket (is QDevice running?): {why}"),
            )
        }
    };
    print_error(error);
    status
}

fn ask(mut stream: &UnixStream, request: &str) -> io::Result<String> {
    stream.set_read_timeout(Some(TIMEOUT))?;
    stream.write_all(request.as_bytes())?;
    let mut reply = String::new();
    stream.take(REPLY_MAX).read_to_string(&mut reply).map(|_| reply)
}
