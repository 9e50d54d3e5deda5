//! `corosync-keygen`: generates a random cluster key and writes it to a file.
//!
//! Source: `spec/corosync-conf-and-tools.md` §6.5.

use super::getopt::{self, Opt};
use super::{print_error, print_out};
use base::text::strerror;
use corosync_conf::key::{self, KeyError, KeyFile};
use std::fs::File;
use std::io;
use std::path::Path;

const USAGE: &str = "\
Usage: corosync-keygen [-k <keyfile>] [-s size] [-m <randomfile>] [-l] [-h]
     -k / --key-file=<filename> -  Write to the specified keyfile
            instead of the default /etc/corosync/authkey.
     -r / --random-file -  Random number source file. Default is 
            /dev/urandom. As an example /dev/random may be requested
            (that may require user input for entropy).
     -l / --less-secure - Not used, option is kept only
            for compatibility.
     -s / --size -  Length of key.
     -h / --help -  Print basic usage.

";

pub(super) fn run(args: &[String]) -> i32 {
    let program = args.first().map_or("corosync-keygen", String::as_str);
    let opt = |short, long, has_arg| Opt { short, long, has_arg };
    let known = [
        opt('k', "key-file", true),
        opt('r', "random-file", true),
        opt('l', "less-secure", false),
        opt('s', "size", true),
        opt('h', "help", false),
    ];
    let parsed = getopt::parse(args.get(1..).unwrap_or_default(), &known);
    let mut key_file = key::PATH.to_owned();
    let mut random_file = "/dev/urandom".to_owned();
    let mut size = key::SIZE;
    // As with `getopt`, the options before the first invalid one still take effect.
    let before_error = parsed.errors.first().map_or(usize::MAX, |(at, _)| *at);
    for (letter, value) in parsed.options.iter().take(before_error) {
        let value = value.clone().unwrap_or_default();
        match letter {
            'k' => key_file = value,
            'r' => random_file = value,
            's' => match value.parse() {
                Ok(wanted) if key::SIZES.contains(&wanted) => size = wanted,
                _ => {
                    print_error(format_args!(
                        "corosync-keygen: Unsupported key size (supported <{},{}>)\n",
                        key::SIZES.start(),
                        key::SIZES.end()
                    ));
                    return 1;
                }
            },
            'h' => {
                print_out(USAGE);
                return 0;
            }
            _ => {}
        }
    }
    if parsed.print_error(program) {
        print_out("Error parsing command line options.\n");
        return 1;
    }
    generate(&key_file, &random_file, size)
}

fn generate(key_file: &str, random_file: &str, size: usize) -> i32 {
    print_out(&format!(
        "Corosync Cluster Engine Authentication key generator.\n\
         Gathering {} bits for key from {random_file}.\n",
        size * 8
    ));
    let mut source = match File::open(random_file) {
        Ok(source) => source,
        Err(error) => {
            print_error(format_args!(
                "corosync-keygen: Failed to open random source: {}",
                strerror(&error)
            ));
            return 1;
        }
    };
    if random_file == "/dev/random" {
        print_out("Press keys on your keyboard to generate entropy.\n");
    }
    let gathered = key::gather(&mut source, size, &mut |left| {
        let bits = left * 8;
        print_out(&format!(
            "Press keys on your keyboard to generate entropy ({bits} bits still needed).\n"
        ));
    });
    match gathered {
        Ok(key) => write_key(key_file, &key),
        Err(error) => {
            print_error(match error.kind() {
                io::ErrorKind::UnexpectedEof => format!(
                    "corosync-keygen: Could not read from random source: end of file. \
                     {random_file} has fewer than {size} bytes; omit -r to use /dev/urandom"
                ),
                _ => format!("corosync-keygen: Could not read /dev/random: {}", strerror(&error)),
            });
            1
        }
    }
}

fn write_key(path: &str, key: &[u8]) -> i32 {
    let written = KeyFile::create(Path::new(path)).and_then(|file| {
        print_out(&format!("Writing corosync key to {path}.\n"));
        file.write(key)
    });
    let (code, what, error) = match written {
        Ok(()) => return 0,
        Err(KeyError::Create(error)) => (2, format!("Could not create {path}"), error),
        Err(KeyError::Mode(error)) => {
            (3, "Failed to set key file permissions to 0400".to_owned(), error)
        }
        Err(KeyError::Write(error)) => (4, format!("Could not write {path}"), error),
        Err(KeyError::Sync(error)) => (5, format!("Could not close {path}"), error),
    };
    print_error(format_args!("corosync-keygen: {what}: {}", strerror(&error)));
    code
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_key_is_random_of_its_size_and_private() {
        use std::os::unix::fs::PermissionsExt;
        let temporary = tempfile::tempdir().unwrap();
        let path = temporary.path().join("path");
        let args: Vec<String> =
            ["corosync-keygen", "-s", "128", "-k", path.to_str().unwrap()].map(String::from).into();
        assert_eq!(super::run(&args), 0);
        let key = std::fs::read(&path).unwrap();
        let mode = std::fs::metadata(&path).unwrap().permissions().mode() & 0o777;
        std::fs::remove_file(&path).unwrap();
        assert_eq!((key.len(), mode), (128, 0o400));
        assert!(key.iter().any(|byte| *byte != key[0]));
    }
}
