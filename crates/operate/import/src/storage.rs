//! File systems, as Heartbeat and rgmanager described them.

use std::fmt::Write as _;

use crate::model::{Primitive, pair};

/// A resource for a file system. An empty `fstype` lets `mount` detect the type.
pub fn filesystem(device: &str, directory: &str, fstype: &str, options: &str) -> Primitive {
    let mut agent = Primitive::new("Filesystem")
        .param("device", device_path(device))
        .param("directory", directory);
    // The agent's metadata require the parameter. The agent accepts an empty value, but takes
    // `auto` for the name of a kernel module.
    agent.params.push(pair("fstype", if fstype == "auto" { "" } else { fstype }));
    agent.param("options", options)
}

/// The path of a device that may be given as `LABEL=…` or `UUID=…`, which the agent does not accept.
fn device_path(device: &str) -> String {
    let Some((tag @ ("LABEL" | "UUID" | "PARTLABEL" | "PARTUUID"), value)) = device.split_once('=')
    else {
        return device.to_owned();
    };
    let mut path = format!("/dev/disk/by-{}/", tag.to_ascii_lowercase());
    // udev writes other characters as hexadecimal escapes.
    for c in value.trim_matches('"').chars() {
        if c.is_ascii_alphanumeric() || !c.is_ascii() || "#+-.:=@_".contains(c) {
            path.push(c);
        } else {
            let _ = write!(path, "\\x{:02x}", u32::from(c));
        }
    }
    path
}

/// The deepest `OCF_CHECK_LEVEL` that a file system can pass: 20 writes a file, 10 reads the block
/// device, and 0 looks for the mount.
pub fn check_level(agent: &Primitive) -> u32 {
    let mut modes = agent.get("options").unwrap_or("").split(',').map(str::trim);
    match modes.rfind(|option| matches!(*option, "ro" | "rw")) {
        Some("ro") if agent.get("device").is_some_and(|device| device.starts_with("/dev/")) => 10,
        Some("ro") => 0,
        _ => 20,
    }
}
