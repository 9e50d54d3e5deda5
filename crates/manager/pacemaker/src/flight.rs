//! Controls a daemon's flight recorder (blackbox) by signals. SIGUSR1 enables it and SIGUSR2
//! disables it. SIGTRAP dumps it to a file, and also enables it so that the next dump has more
//! data.
//!
//! A dedicated thread handles the signals. The daemon's event loop is not involved, so a hung
//! daemon can still be dumped.
//!
//! Source: `spec/remote-and-fencing.md` §11. The log messages were observed from Debian's daemons.

use std::io;

use base::paths::BLACKBOX;
use qb::log::Logger;
use qb::mainloop::{Interest, Loop, Signals, Token, without_signals};

/// Starts handling the signals, and starts recording if `is_enabled`.
pub(crate) fn start(daemon: &str, logger: &Logger, is_enabled: bool) {
    let stem = BLACKBOX.path().join(format!("{daemon}-{}", std::process::id()));
    logger.set_dump_stem(stem.clone());
    let recorder = Recorder { stem: stem.display().to_string(), logger: logger.clone() };
    if is_enabled {
        recorder.turn_on();
    }
    if let Err(error) = recorder.listen() {
        base::warning!(
            "Cannot set up signal handling for the flight recorder (blackbox): {error}. SIGUSR1, \
             SIGUSR2 and SIGTRAP will not control it until this daemon restarts"
        );
    }
}

struct Recorder {
    /// The path prefix of the dump files, for log messages.
    stem: String,
    logger: Logger,
}

impl Recorder {
    /// Starts the signal thread. The signals are blocked in the calling thread and in threads
    /// started later, because normal delivery to any thread would kill the process.
    fn listen(self) -> io::Result<()> {
        let signals = Signals::new(&[libc::SIGUSR1, libc::SIGUSR2, libc::SIGTRAP])?;
        let lp = Loop::new()?;
        lp.add(&signals, Token(0), Interest::READ)?;
        let thread = std::thread::Builder::new().name("flight".into()).stack_size(256 << 10);
        without_signals(|| {
            thread.spawn(move || {
                let mut events = Vec::new();
                while lp.wait(None, &mut events).is_ok() {
                    while let Some((signal, _)) = signals.read() {
                        self.on_signal(signal);
                    }
                }
            })
        })?;
        Ok(())
    }

    fn on_signal(&self, signal: i32) {
        match signal {
            libc::SIGUSR1 => self.turn_on(),
            libc::SIGUSR2 if self.logger.recorder().is_some() => {
                self.logger.set_recording(false);
                base::notice!("Stopped the blackbox recorder");
            }
            libc::SIGTRAP => {
                self.turn_on();
                match self.logger.dump() {
                    Ok(path) => base::notice!(
                        "Blackbox dump requested, please see {} for contents",
                        path.display()
                    ),
                    Err(error) => base::error!(
                        "Cannot write the blackbox dump {}: {error}. Check that the disk has free \
                         space and that hacluster owns the directory",
                        self.stem
                    ),
                }
            }
            _ => {}
        }
    }

    fn turn_on(&self) {
        if self.logger.recorder().is_none() {
            self.logger.set_recording(true);
            base::notice!("Initiated blackbox recorder: {}", self.stem);
        }
    }
}
