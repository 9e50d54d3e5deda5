//! The `sbd` level, as the manual page of crmsh 5 describes it. [`setup::sbd`] does the work.

use admin::review::Force;
use admin::source::CibLocation;
use cib::settings::Values;
use setup::sbd::{self, Disks, Question, Report, Request, State};
use xml::Element;

use crate::commands::SbdCmd;
use crate::console;
use crate::outcome::Outcome;

const PARTS: [&str; 3] = ["disk_metadata", "sysconfig", "property"];

pub(crate) fn run(location: &CibLocation, cmd: SbdCmd, name: &str, args: &[String]) -> Outcome {
    let words = Vec::from_iter(args.iter().map(String::as_str));
    let change =
        |request: Request| sbd::change(&request, Force::Yes, &console::info).map_err(String::from);
    let disks = |words: &[&str]| {
        let all = words.iter().flat_map(|it| it.split(';')).filter(|it| !it.is_empty());
        all.map(str::to_owned).collect()
    };
    let result = match (cmd, &words[..]) {
        _ if !location.is_local() => {
            Err("sbd is managed only on the live cluster, not on a file or shadow CIB".into())
        }
        (SbdCmd::Status, []) => status(location),
        (SbdCmd::Configure, ["show"]) => PARTS.iter().try_for_each(|part| show(location, part)),
        (SbdCmd::Configure, ["show", part]) if PARTS.contains(part) => show(location, part),
        (SbdCmd::Configure, [first, ..]) if *first != "show" => request(&words).and_then(change),
        (SbdCmd::Device, ["add", rest @ ..]) if !rest.is_empty() => {
            change(Request { disks: Disks::Add(disks(rest)), ..Request::default() })
        }
        (SbdCmd::Device, ["remove", rest @ ..]) if !rest.is_empty() => {
            change(Request { disks: Disks::Remove(disks(rest)), ..Request::default() })
        }
        (SbdCmd::Purge, ["crashdump"]) => {
            change(Request { crashdump_s: Some(0), ..Request::default() })
        }
        (SbdCmd::Purge, []) => sbd::purge(&console::info).map_err(String::from),
        (SbdCmd::Status | SbdCmd::Configure | SbdCmd::Device | SbdCmd::Purge, _) => {
            return crate::usage("sbd", name);
        }
    };
    Outcome::of(result.map_err(|why| console::error(&format!("sbd.{name}: {why}"))).is_ok())
}

fn request(words: &[&str]) -> Result<Request, String> {
    let mut request = Request::default();
    for word in words {
        let (name, value) = word.split_once('=').unwrap_or((word, ""));
        let timeout = match name {
            "watchdog-device" => {
                request.watchdog = Some(value.to_owned());
                continue;
            }
            "watchdog-timeout" => &mut request.timeout_s,
            "msgwait-timeout" => &mut request.msgwait_s,
            "allocate-timeout" => &mut request.allocate_s,
            "loop-timeout" => &mut request.loop_s,
            "crashdump-watchdog-timeout" => &mut request.crashdump_s,
            _ => return Err(format!("unknown setting `{name}`; see `crm sbd help configure`")),
        };
        let seconds = value.parse();
        *timeout = Some(seconds.map_err(|_| format!("{name}: expected seconds, found `{value}`"))?);
    }
    Ok(request)
}

fn show(location: &CibLocation, part: &str) -> Result<(), String> {
    let text = match part {
        "disk_metadata" => sbd::dump_headers()?,
        "sysconfig" => {
            let path = sbd::settings_path();
            let text =
                std::fs::read(&path).map_err(|error| format!("cannot read {path}: {error}"))?;
            let text = String::from_utf8_lossy(&text);
            let lines =
                text.lines().map(str::trim).filter(|it| !it.is_empty() && !it.starts_with('#'));
            lines.map(|line| format!("{line}\n")).collect()
        }
        _ => properties(&crate::live::read(location)?),
    };
    console::out_escaped(&text);
    Ok(())
}

fn properties(cib: &Element) -> String {
    let values = Values::without_rules(cib);
    let is_sbds =
        |name: &str| name == "have-watchdog" || sbd::OPTIONS.as_flattened().contains(&name);
    let set = values.iter().filter(|(name, _)| is_sbds(name));
    set.map(|(name, value)| format!("{name}={value}\n")).collect()
}

fn status(location: &CibLocation) -> Result<(), String> {
    let mut disks = Vec::from_iter(
        sbd::reports(&Question::default())?.into_iter().flat_map(|(_, it)| it.settings.disks),
    );
    disks.sort();
    disks.dedup();
    let mut reports = sbd::reports(&Question { disks: disks.clone(), ..Question::default() })?;
    reports.sort_by(|a, b| a.0.cmp(&b.0));
    let mut text: String = reports.iter().map(|(node, it)| node_status(node, it, &disks)).collect();
    let cib = crate::live::read(location)?;
    for id in sbd::devices(&cib).filter_map(Element::id) {
        text.push_str(&format!("fence device: {id}\n"));
    }
    console::out_escaped(&(text + &properties(&cib)));
    Ok(())
}

fn node_status(node: &str, report: &Report, disks: &[String]) -> String {
    let state = match report.state {
        _ if report.is_restarting => "is restarting",
        State::NotInstalled => "is not installed",
        State::Stopped => "is not running",
        State::Outdated => "runs, but its settings have changed since or it is not enabled",
        State::Running => "runs",
    };
    let mut text = format!("{node}: sbd {state}\n");
    if !report.runs() {
        return text;
    }
    let settings = &report.settings;
    let driver = settings.watchdog.driver.as_ref().map(|it| format!(" ({it})")).unwrap_or_default();
    let alone = format!(", timeout {} s, without a disk", settings.timeout_s);
    let alone = if settings.disks.is_empty() { &alone[..] } else { "" };
    text.push_str(&format!("  watchdog {}{driver}{alone}\n", settings.watchdog.device));
    for (disk, found) in disks.iter().zip(&report.disks).filter(|it| settings.disks.contains(it.0))
    {
        text.push_str(&match found {
            Ok(Some(header)) => format!(
                "  disk {disk}: watchdog timeout {} s, msgwait {} s, slots: {}\n",
                header.timeouts.watchdog_s,
                header.timeouts.msgwait_s,
                header.nodes.join(" ")
            ),
            Ok(None) => format!("  disk {disk}: no header\n"),
            Err(why) => format!("  {why}\n"),
        });
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn settings_are_parsed() {
        let wanted =
            Request { timeout_s: Some(30), watchdog: Some("/dev/w".into()), ..Request::default() };
        assert_eq!(request(&["watchdog-timeout=30", "watchdog-device=/dev/w"]), Ok(wanted));
        for word in ["watchdog-timeout", "loop-timeout=-1", "timeout=3"] {
            assert!(request(&[word]).is_err(), "{word}");
        }
    }
}
