//! Creates, changes and removes the nozzle device, a tap device whose frames travel over the knet
//! links. The administrator's scripts run between the steps.
//!
//! Scripts run asynchronously so that they do not delay the token. Upstream waits for them, and so
//! does this module on kernels without pidfd. The next step starts when a script exits. Errors here
//! never stop the engine.
//!
//! Source: `spec/knet.md` §9, and traces of Debian's corosync for the order of the scripts.

use std::collections::VecDeque;
use std::fs::File;
use std::io::{self, Read, Seek};
use std::path::PathBuf;
use std::process::{Command, Stdio};

use qb::mainloop::{ChildExit, ChildWatch, Interest, Loop, Token};

use super::process;
use super::tap::Tap;
use crate::config::nozzle::NozzleConfig;
use crate::transport::Knet;
use base::text::strerror;

/// Event loop token: the device has frames to read.
pub(super) const DEVICE: Token = Token(2);
/// Event loop token: a script has exited.
pub(super) const SCRIPT: Token = Token(3);

/// Maximum number of frames read per loop iteration.
const FRAMES_MAX: usize = 64;
/// Maximum bytes of a script's output to log.
const OUTPUT_MAX: u64 = 4096;

/// A script hook: its name in the log, and its directory.
type Hook = (&'static str, &'static str);
const PRE_UP: Hook = ("pre-up", "pre-up.d");
const UP: Hook = ("up", "up.d");
const PRE_DOWN: Hook = ("pre-down", "down.d");
const POST_DOWN: Hook = ("post-down", "post-down.d");

#[derive(Debug)]
enum Step {
    Open(NozzleConfig),
    Run(Hook),
    Switch { on: bool },
    Close,
}

#[derive(Debug)]
struct Script {
    hook: Hook,
    watch: ChildWatch,
    /// The script's stdout and stderr.
    output: File,
}

/// The device and the pending configuration steps.
#[derive(Debug)]
pub(super) struct Nozzle {
    /// The directory with one subdirectory per hook.
    scripts: PathBuf,
    wanted: Option<NozzleConfig>,
    steps: VecDeque<Step>,
    script: Option<Script>,
    tap: Option<Tap>,
    buffer: Vec<u8>,
}

impl Nozzle {
    pub(super) fn new(scripts: PathBuf) -> Nozzle {
        let (steps, buffer) = (VecDeque::new(), Vec::new());
        Nozzle { scripts, wanted: None, steps, script: None, tap: None, buffer }
    }

    /// Creates, changes or removes the device to match the configuration.
    pub(super) fn configure(&mut self, lp: &Loop, wanted: Result<Option<NozzleConfig>, String>) {
        let wanted = match wanted {
            Ok(wanted) => wanted,
            Err(text) => {
                base::error!(sub: "TOTEM", "{text}");
                return;
            }
        };
        let is_there = self.tap.is_some() || !self.steps.is_empty();
        if wanted == self.wanted && (is_there || wanted.is_none()) {
            if wanted.is_some() {
                base::debug!(sub: "TOTEM", "Nozzle device info not changed");
            }
            return;
        }
        if is_there {
            let off = Step::Switch { on: false };
            self.steps.extend([Step::Run(PRE_DOWN), off, Step::Run(POST_DOWN), Step::Close]);
        }
        if let Some(new) = &wanted {
            let (open, on) = (Step::Open(new.clone()), Step::Switch { on: true });
            self.steps.extend([open, Step::Run(PRE_UP), on, Step::Run(UP)]);
        }
        self.wanted = wanted;
        self.run_steps(lp);
    }

    /// Runs steps until one has to wait for a script.
    fn run_steps(&mut self, lp: &Loop) {
        while self.script.is_none()
            && let Some(step) = self.steps.pop_front()
        {
            match (step, &self.tap) {
                (Step::Open(config), _) => match self.open(lp, &config) {
                    Ok(tap) => self.tap = Some(tap),
                    Err((what, error)) => {
                        let (name, error) = (&config.name, strerror(&error));
                        base::error!(sub: "TOTEM", "Unable to {what} nozzle device {name}: {error}");
                    }
                },
                // The device could not be created, so skip the step.
                (_, None) => {}
                (Step::Run(hook), Some(tap)) => {
                    let path = self.scripts.join(hook.1).join(tap.name());
                    if path.exists() {
                        self.script = start(lp, hook, &path).unwrap_or_else(|error| {
                            let (hook, error) = (hook.0, strerror(&error));
                            base::info!(sub: "TOTEM", "exec nozzle {hook} script failed: {error}");
                            None
                        });
                    }
                }
                (Step::Switch { on }, Some(tap)) => {
                    if let Err(error) = tap.set_up(on) {
                        let (way, error) = (if on { "UP" } else { "DOWN" }, strerror(&error));
                        base::error!(sub: "TOTEM", "Unable to set nozzle interface {way}: {error}");
                    }
                }
                (Step::Close, Some(_)) => {
                    self.tap = None;
                    base::info!(sub: "TOTEM", "Removed nozzle device");
                }
            }
        }
    }

    /// Creates the device. The error includes the failed operation, worded for the log line.
    fn open(&self, lp: &Loop, new: &NozzleConfig) -> Result<Tap, (&'static str, io::Error)> {
        let mac: Vec<String> = new.mac.iter().map(|byte| format!("{byte:02x}")).collect();
        base::info!(sub: "TOTEM", "Local nozzle MAC address is {}", mac.join(":"));
        base::info!(sub: "TOTEM", "nozzle script dir is {}", self.scripts.display());
        base::info!(sub: "TOTEM", "Local nozzle IP address is {} / {}", new.ip, new.prefix);
        let tap = Tap::open(&new.name).map_err(|error| ("init", error))?;
        tap.set_mac(new.mac).map_err(|error| ("set the MAC address of", error))?;
        tap.set_ip(new.ip, new.prefix).map_err(|error| ("set the IP address of", error))?;
        lp.add(&tap, DEVICE, Interest::READ).map_err(|error| ("watch", error))?;
        base::info!(sub: "TOTEM", "Opened '{}'", new.name);
        Ok(tap)
    }

    /// Continues with the next step if the script has exited.
    pub(super) fn reap(&mut self, lp: &Loop) {
        let Some(script) = &mut self.script else { return };
        let end = match script.watch.try_reap() {
            Ok(None) => return,
            Ok(Some(end)) => Some(end),
            Err(error) => {
                base::error!(
                    sub: "TOTEM",
                    "Can't get the exit status of the nozzle {} script: {}; treating the script \
                     as failed",
                    script.hook.0, strerror(&error)
                );
                None
            }
        };
        if end != Some(ChildExit::Code(0)) {
            base::info!(sub: "TOTEM", "nozzle {} script failed", script.hook.0);
            let mut output = Vec::new();
            let read = script.output.rewind();
            // The failure is logged even if the output cannot be read.
            let _ = read.and_then(|()| (&script.output).take(OUTPUT_MAX).read_to_end(&mut output));
            for line in String::from_utf8_lossy(&output).lines() {
                base::info!(sub: "TOTEM", "{line}");
            }
        }
        self.script = None;
        self.run_steps(lp);
    }

    /// Forwards frames from the device to the links.
    pub(super) fn send(&mut self, knet: &mut Knet) {
        let Some(tap) = &self.tap else { return };
        self.buffer.resize(knet::wire::MESSAGE_MAX, 0);
        for _ in 0..FRAMES_MAX {
            match tap.read(&mut self.buffer) {
                Ok(Some(frame)) => knet.send_frame(frame),
                Ok(None) => return,
                Err(error) => {
                    // The device was deleted externally; the next reload recreates it.
                    let (name, error) = (tap.name(), strerror(&error));
                    base::error!(
                        sub: "TOTEM",
                        "The nozzle device {name} is gone: {error}. Run `corosync-cfgtool -R` to \
                         recreate it"
                    );
                    self.tap = None;
                    return;
                }
            }
        }
    }

    /// Forwards frames from the links to the device.
    pub(super) fn receive(&self, knet: &Knet) {
        if let Some(tap) = &self.tap {
            knet.frames().for_each(|frame| tap.write(frame));
        }
    }
}

/// Starts a script, without arguments, as upstream does.
fn start(lp: &Loop, hook: Hook, path: &std::path::Path) -> io::Result<Option<Script>> {
    let output = File::from(rustix::fs::memfd_create(c"nozzle", rustix::fs::MemfdFlags::CLOEXEC)?);
    let mut command = Command::new("/bin/sh");
    // Use the shell so that scripts without a `#!` line work. It drops the engine's protection from
    // the out-of-memory killer.
    command.arg("-c").arg("echo 0 2>/dev/null >/proc/self/oom_score_adj; \"$0\"").arg(path);
    command.stdin(Stdio::null()).stdout(output.try_clone()?).stderr(output.try_clone()?);
    let mut child = command.spawn()?;
    process::reset_scheduling(child.id());
    let registered = ChildWatch::new(child.id()).and_then(|watch| {
        lp.add(&watch, SCRIPT, Interest::READ)?;
        Ok(watch)
    });
    match registered {
        Ok(watch) => Ok(Some(Script { hook, watch, output })),
        Err(_) => {
            // An old kernel without pidfd: wait synchronously.
            match child.wait()? {
                status if status.success() => Ok(None),
                status => Err(io::Error::other(status.to_string())),
            }
        }
    }
}
