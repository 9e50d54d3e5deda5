//! The series of `ha_cluster_exporter` for SBD and DRBD, on hosts that have them.
//!
//! Their tools can hang on a failed disk. Threads therefore run them in the background, and a
//! scrape takes the last result.

use std::fs::File;
use std::ops::ControlFlow::{Break, Continue};
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use base::paths;
use pacemaker_client::sbd;
use programs::{Program, wait};
use serde_json::Value;

use super::exposition::{Collector, Exposition};
use super::lock;

const INTERVAL: Duration = Duration::from_secs(15);
/// An older result means that the tool hangs.
const AGE_MAX: Duration = Duration::from_secs(60);
/// Long, because a tool that hangs on a disk cannot be killed, and each attempt would add one.
const TOOL_TIMEOUT: Duration = Duration::from_secs(3600);
const DRBDSETUP: [&str; 2] = ["/usr/sbin/drbdsetup", "/sbin/drbdsetup"];

struct Reading {
    at: Instant,
    took: Duration,
    /// `None` if the source could not be read.
    text: Option<String>,
}

/// The name of each collector, with the latest result of its thread.
#[derive(Default)]
pub struct Poller(Vec<(&'static str, Arc<Mutex<Option<Reading>>>)>);

impl Poller {
    pub fn start() -> Poller {
        let mut poller = Poller::default();
        if Path::new(sbd::PROGRAM).exists() && !sbd_devices().is_empty() {
            poller.poll("sbd", read_sbd);
        }
        if let Some(program) = DRBDSETUP.into_iter().find(|path| Path::new(path).exists()) {
            poller.poll("drbd", move |out| {
                let status = output(program, &["status", "--json", "--statistics"])?;
                let files = std::fs::read_dir(paths::RUN.path().join("drbd/splitbrain"));
                let files = files.into_iter().flatten().flatten();
                let files: Vec<String> =
                    files.filter_map(|file| file.file_name().into_string().ok()).collect();
                write_drbd(out, &status, &files)
            });
        }
        poller
    }

    fn poll(
        &mut self,
        name: &'static str,
        read: impl Fn(&mut Exposition) -> Option<()> + Send + 'static,
    ) {
        let last = Arc::default();
        let shared = Arc::downgrade(&last);
        self.0.push((name, last));
        std::thread::spawn(move || {
            wait::until(Duration::MAX, INTERVAL, || {
                let Some(last) = shared.upgrade() else { return Break(()) };
                let (at, mut out) = (Instant::now(), Exposition::default());
                let text = read(&mut out).map(|()| out.finish());
                *lock(&last) = Some(Reading { at, took: at.elapsed(), text });
                Continue(())
            })
        });
    }

    pub fn write(&self, out: &mut Exposition, now: Instant) -> Vec<Collector> {
        let write = |(name, last): &(&'static str, Arc<Mutex<Option<Reading>>>)| {
            let last = lock(last);
            let last = last.as_ref().filter(|it| now.saturating_duration_since(it.at) < AGE_MAX);
            let text = last.and_then(|reading| reading.text.as_deref());
            out.append(text.unwrap_or(""));
            let took = last.map_or(Duration::ZERO, |reading| reading.took);
            Collector { name, succeeded: text.is_some(), took }
        };
        self.0.iter().map(write).collect()
    }
}

fn output(program: &str, args: &[&str]) -> Option<String> {
    Program::new(program).args(args).text(TOOL_TIMEOUT).ok()
}

fn sbd_devices() -> Vec<String> {
    let mut files = [&paths::SBD_SYSCONFIG, &paths::SBD_DEFAULT].into_iter();
    parse_sbd_devices(
        &files.find_map(|file| std::fs::read_to_string(file).ok()).unwrap_or_default(),
    )
}

fn parse_sbd_devices(settings: &str) -> Vec<String> {
    let mut lines = settings.lines().rev();
    let list = lines.find_map(|line| line.trim().strip_prefix("SBD_DEVICE=")).unwrap_or("");
    let devices = list.trim_matches(['"', '\'']).split(';').map(str::trim);
    devices.filter(|device| !device.is_empty()).map(str::to_owned).collect()
}

fn read_sbd(out: &mut Exposition) -> Option<()> {
    let devices = sbd_devices();
    // Without access to any disk, this process cannot determine whether the disks work.
    devices.iter().find(|device| File::open(device).is_ok())?;
    let dump = |device: &String| (device.clone(), output(sbd::PROGRAM, &["-d", device, "dump"]));
    write_sbd(out, &devices.iter().map(dump).collect::<Vec<_>>());
    Some(())
}

/// `dumps` has each device with the output of `sbd dump`, if that succeeded.
fn write_sbd(out: &mut Exposition, dumps: &[(String, Option<String>)]) {
    let mut family = out.gauge("ha_cluster_sbd_devices", "An SBD device with its state; always 1.");
    for (device, dump) in dumps {
        let status = if dump.is_some() { "healthy" } else { "unhealthy" };
        family.add(&[("device", device), ("status", status)], 1);
    }
    let mut family =
        out.gauge("ha_cluster_sbd_timeouts", "A timeout of an SBD device, in seconds.");
    for (device, dump) in dumps {
        for kind in ["watchdog", "msgwait"] {
            if let Some(seconds) = dump.as_ref().and_then(|dump| sbd::timeout_in(dump, kind)) {
                family.add(&[("device", device), ("type", kind)], seconds);
            }
        }
    }
}

/// The suffix of a series' name, its JSON field in the output of `drbdsetup`, and its help text.
type Column = (&'static str, &'static str, &'static str);

const VOLUME_COLUMNS: [Column; 7] = [
    ("written", "written", "KiB written to a volume."),
    ("read", "read", "KiB read from a volume."),
    ("al_writes", "al-writes", "Updates of the activity log of a volume."),
    ("bm_writes", "bm-writes", "Updates of the bitmap of a volume."),
    ("upper_pending", "upper-pending", "Requests that DRBD has not answered yet."),
    ("lower_pending", "lower-pending", "Open requests to the local disk."),
    ("quorum", "quorum", "Whether a volume has quorum."),
];
const PEER_COLUMNS: [Column; 5] = [
    ("connections_sync", "percent-in-sync", "The percentage of a volume in sync with a peer."),
    ("connections_received", "received", "KiB received from a peer."),
    ("connections_sent", "sent", "KiB sent to a peer."),
    ("connections_pending", "pending", "Requests that a peer has not answered yet."),
    ("connections_unacked", "unacked", "Requests from a peer that this node has not answered yet."),
];

/// `split_brains` has the names of the files that DRBD's hook creates.
fn write_drbd(out: &mut Exposition, status: &str, split_brains: &[String]) -> Option<()> {
    fn items<'a>(parent: &'a Value, name: &str) -> &'a [Value] {
        parent[name].as_array().map_or(&[], Vec::as_slice)
    }
    let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let word = |value: &Value| text(value).to_lowercase();
    let resources: Vec<Value> = serde_json::from_str(status).ok()?;
    let (mut volumes, mut peers) = (Vec::new(), Vec::new());
    for resource in &resources {
        let of = |device: &Value| {
            vec![("resource", text(&resource["name"])), ("volume", text(&device["volume"]))]
        };
        for device in items(resource, "devices") {
            let state =
                [("role", word(&resource["role"])), ("disk_state", word(&device["disk-state"]))];
            volumes.push((of(device), state, device));
        }
        for peer in items(resource, "connections") {
            for device in items(peer, "peer_devices") {
                let labels = [of(device), vec![("peer_node_id", text(&peer["peer-node-id"]))]];
                let disk = word(&device["peer-disk-state"]);
                let state = [("peer_role", word(&peer["peer-role"])), ("peer_disk_state", disk)];
                peers.push((labels.concat(), state, device));
            }
        }
    }
    let help = "A DRBD volume with its state; always 1.";
    write_table(out, ("resources", help), &VOLUME_COLUMNS, &volumes);
    let help = "A peer's copy of a DRBD volume with its state; always 1.";
    write_table(out, ("connections", help), &PEER_COLUMNS, &peers);
    let mut family =
        out.gauge("ha_cluster_drbd_split_brain", "A volume has a split brain; always 1.");
    let names = split_brains.iter().filter_map(|it| it.strip_prefix("drbd-split-brain-detected-"));
    for (resource, volume) in names.filter_map(|name| name.rsplit_once('-')) {
        family.add(&[("resource", resource), ("volume", volume)], 1);
    }
    Some(())
}

type Label = (&'static str, String);

/// Writes one state series and one series per column for each row. A row has the labels that
/// identify it, the labels of its state, and the JSON object with its statistics.
fn write_table(
    out: &mut Exposition,
    (suffix, help): (&str, &str),
    columns: &[Column],
    rows: &[(Vec<Label>, [Label; 2], &Value)],
) {
    fn borrowed<'a>(labels: impl Iterator<Item = &'a Label>) -> Vec<(&'a str, &'a str)> {
        labels.map(|(name, value)| (*name, value.as_str())).collect()
    }
    let name = format!("ha_cluster_drbd_{suffix}");
    let mut family = out.gauge(&name, help);
    for (labels, state, _) in rows {
        family.add(&borrowed(labels.iter().chain(state)), 1);
    }
    for (suffix, member, help) in columns {
        let name = format!("ha_cluster_drbd_{suffix}");
        let mut family = out.gauge(&name, help);
        for (labels, _, figures) in rows {
            let value = &figures[member];
            if let Some(value) = value.as_f64().or(value.as_bool().map(f64::from)) {
                family.add(&borrowed(labels.iter()), value);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn series(out: Exposition) -> Vec<String> {
        out.finish().lines().filter(|line| !line.starts_with('#')).map(str::to_owned).collect()
    }

    #[test]
    fn sbd_devices_and_timeouts() {
        let settings = "#SBD_DEVICE=/dev/old\r\nSBD_DEVICE=\"/dev/a; /dev/b;\"\r\n";
        assert_eq!(parse_sbd_devices(settings), ["/dev/a", "/dev/b"]);
        let dump = "Timeout (watchdog) : 5\nTimeout (loop)     : 1\nTimeout (msgwait)  : 10\n";
        let mut out = Exposition::default();
        write_sbd(&mut out, &[("/dev/a".into(), Some(dump.into())), ("/dev/b".into(), None)]);
        assert_eq!(
            series(out),
            [
                r#"ha_cluster_sbd_devices{device="/dev/a",status="healthy"} 1"#,
                r#"ha_cluster_sbd_devices{device="/dev/b",status="unhealthy"} 1"#,
                r#"ha_cluster_sbd_timeouts{device="/dev/a",type="watchdog"} 5"#,
                r#"ha_cluster_sbd_timeouts{device="/dev/a",type="msgwait"} 10"#,
            ]
        );
    }

    #[test]
    fn drbd_volumes_and_peers() {
        let status = r#"[{"name": "r-0", "role": "Primary",
            "devices": [{"volume": 0, "disk-state": "UpToDate", "quorum": true, "written": 12}],
            "connections": [{"peer-node-id": 1, "peer-role": "Secondary", "peer_devices":
                [{"volume": 0, "peer-disk-state": "Inconsistent", "percent-in-sync": 99.5}]}]}]"#;
        let mut out = Exposition::default();
        assert_eq!(write_drbd(&mut out, "usage: drbdsetup", &[]), None);
        write_drbd(&mut out, status, &["drbd-split-brain-detected-r-0-0".into()]).unwrap();
        let series = series(out).join("\n").replace(r#"{resource="r-0",volume="0""#, "{");
        assert_eq!(
            series.replace("ha_cluster_drbd_", "").lines().collect::<Vec<_>>(),
            [
                r#"resources{,role="primary",disk_state="uptodate"} 1"#,
                "written{} 12",
                "quorum{} 1",
                r#"connections{,peer_node_id="1",peer_role="secondary",peer_disk_state="inconsistent"} 1"#,
                r#"connections_sync{,peer_node_id="1"} 99.5"#,
                "split_brain{} 1",
            ]
        );
    }

    #[test]
    fn the_result_of_a_tool_that_hangs_is_dropped() {
        let at = Instant::now();
        let reading = Reading { at, took: Duration::ZERO, text: Some("x 1\n".into()) };
        let poller = Poller(vec![("sbd", Arc::new(Mutex::new(Some(reading))))]);
        for (now, expected) in [(at, "x 1\n"), (at + AGE_MAX, "")] {
            let mut out = Exposition::default();
            assert_eq!(poller.write(&mut out, now)[0].succeeded, !expected.is_empty());
            assert_eq!(out.finish(), expected);
        }
    }
}
