//! Converts the scripts named in `haresources` to resources. The mapping of arguments to parameters
//! was determined by running the scripts.

use std::net::IpAddr;

use crate::model::Primitive;
use crate::{rules, storage};

pub(super) enum Converted {
    /// A resource, its preferred ID, and a prefix such as `ip` or `fs`. The ID gets the prefix if
    /// it is already taken or starts with a digit.
    Resource(Primitive, String, &'static str),
    /// The name of a DRBD device. The resources of the same `haresources` line run where it is
    /// promoted.
    Drbd(String),
    /// The new cluster has no equivalent. The text explains this to the administrator.
    Nothing(&'static str),
    /// A resource that the administrator must review or complete: the fields of `Resource`, and a
    /// note that says what to do.
    NeedsReview(Primitive, String, &'static str, String),
}

/// Heartbeat looked for a script here first, then among the init scripts.
pub const SCRIPTS: &str = "/etc/ha.d/resource.d";

/// Scripts that map directly to an agent. Each entry has the script, the agent, the agent's
/// parameters in the order of the script's arguments, and the monitor interval.
const DIRECT_MAPPINGS: &[(&str, &str, &[&str], Option<&str>)] = &[
    ("MailTo", "MailTo", &["email", "subject"], None),
    ("apache", "apache", &["configfile"], Some("30s")),
    ("IPsrcaddr", "IPsrcaddr", &["ipaddress"], Some("30s")),
    ("portblock", "portblock", &["protocol", "portno", "action"], Some("30s")),
    ("Xinetd", "Xinetd", &["service"], Some("30s")),
    ("db2", "db2", &["instance"], Some("30s")),
    ("ids", "ids", &["informixdir", "informixserver", "onconfig"], Some("30s")),
    ("ServeRAID", "ServeRAID", &["serveraid", "mergegroup"], Some("30s")),
    ("ICP", "ICP", &["driveid", "device"], Some("30s")),
    ("LinuxSCSI", "LinuxSCSI", &["scsi"], Some("30s")),
    ("AudibleAlarm", "AudibleAlarm", &["nodelist"], Some("30s")),
    ("WinPopup", "WinPopup", &["hostfile"], Some("30s")),
    ("Delay", "Delay", &["startdelay", "stopdelay"], None),
];

/// Common custom scripts, and agents that may replace them.
const CUSTOM_SCRIPTS: &[(&str, &str)] = &[
    ("IProute", "ocf:heartbeat:Route"),
    ("arp_check", "ocf:heartbeat:IPaddr2, which announces its address itself"),
    ("drbd_primary", "ocf:linbit:drbd"),
];

/// Converts one `haresources` entry. Fails on an invalid address.
///
/// `has_ldirectord` is true if any line of the file has an `ldirectord` entry.
pub(super) fn convert(word: &str, has_ldirectord: bool) -> Result<Converted, String> {
    if word.split(['/', ':']).next().is_some_and(|first| first.parse::<IpAddr>().is_ok()) {
        return address(word, false);
    }
    let (name, rest) = word.split_once("::").unwrap_or((word, ""));
    // IPv6 addresses contain the separator `::`.
    if name == "IPv6addr" {
        return address(rest, false);
    }
    let args: Vec<&str> = if word.contains("::") { rest.split("::").collect() } else { Vec::new() };
    let arg = |at: usize| args.get(at).copied().unwrap_or("");
    let resource = |agent: Primitive, preferred_id: &str, kind| {
        Ok(Converted::Resource(agent, preferred_id.to_owned(), kind))
    };
    if let Some((_, agent, names, interval)) =
        DIRECT_MAPPINGS.iter().find(|(known, ..)| *known == name)
    {
        let params = names.iter().enumerate();
        let is_last = |at: usize| at + 1 == names.len();
        let mut primitive = params.fold(Primitive::new(agent), |primitive, (at, name)| {
            // The last parameter takes all remaining arguments, since a value such as a mail
            // subject may contain `::`. Single colons, as in `LinuxSCSI::0:1:2`, separate nothing.
            let value = if is_last(at) {
                args.get(at..).unwrap_or_default().join("::")
            } else {
                arg(at).into()
            };
            primitive.param(name, value)
        });
        if let Some(interval) = interval {
            primitive = primitive.monitor(interval);
        }
        let preferred_id = if name == "MailTo" { "mail".to_owned() } else { name.to_lowercase() };
        return resource(primitive, &preferred_id, "script");
    }
    match name {
        "IPaddr" | "IPaddr2" => address(rest, name == "IPaddr2" && has_ldirectord),
        "Filesystem" => {
            let primitive = storage::filesystem(arg(0), arg(1), arg(2), arg(3)).monitor("20s");
            let last = arg(1).trim_end_matches('/').rsplit('/').next().unwrap_or("");
            let last = if last.is_empty() { "root" } else { last };
            resource(primitive, &format!("fs-{last}"), "fs")
        }
        "drbddisk" | "drbdupper" if !arg(0).is_empty() => Ok(Converted::Drbd(arg(0).to_owned())),
        "drbddisk" | "drbdupper" => Ok(Converted::Nothing(
            "without a name it promoted all DRBD resources, and the import does not know them. Write \
             `drbddisk::NAME` for each in haresources, then repeat the import",
        )),
        "ldirectord" => {
            // The agent would look in its working directory.
            let file = match arg(0) {
                "" => "/etc/ha.d/ldirectord.cf".to_owned(),
                file if file.starts_with('/') => file.to_owned(),
                file => format!("/etc/ha.d/{file}"),
            };
            resource(Primitive::new(name).param("configfile", file).monitor("30s"), name, "script")
        }
        "LVM" => {
            let primitive = Primitive::new("LVM-activate")
                .param("vgname", arg(0))
                .param("vg_access_mode", "system_id")
                .monitor("30s");
            let why = format!(
                "volume group {}: put `system_id_source = \"uname\"` into /etc/lvm/lvm.conf on all \
                 nodes, then `vgchange --systemid $(uname -n) {}` where it is active",
                arg(0),
                arg(0)
            );
            Ok(Converted::NeedsReview(primitive, format!("lvm-{}", arg(0)), "lvm", why))
        }
        "Raid1" => {
            let primitive = Primitive::new("mdraid")
                .param("mdadm_conf", arg(0))
                .param("md_dev", arg(1))
                .monitor("30s");
            let why = format!(
                "{} may be a raidtab, but the agent reads an mdadm.conf. `mdadm --detail --scan` \
                 prints the lines for an mdadm.conf",
                arg(0)
            );
            Ok(Converted::NeedsReview(primitive, "raid".to_owned(), "raid", why))
        }
        "SendArp" => {
            let (ip, nic) = rest.split_once('/').unwrap_or((rest, ""));
            let primitive = Primitive::new("SendArp").param("ip", ip).param("nic", nic);
            resource(primitive, &format!("arp-{ip}"), "arp")
        }
        "WAS" => {
            let is_port = arg(0).parse::<u16>().is_ok();
            let primitive =
                Primitive::new("WAS").param(if is_port { "port" } else { "config" }, arg(0));
            resource(primitive.monitor("30s"), "was", "script")
        }
        "LVSSyncDaemonSwap" => Ok(Converted::Nothing(
            "there is no agent for this. Start both sync daemons at boot on all nodes: `ipvsadm \
             --start-daemon master` and `ipvsadm --start-daemon backup`",
        )),
        "OCF" => {
            let (kind, settings) = (arg(0), arg(1));
            let why = format!(
                "the parameters are in /etc/ha.d/conf/OCF/{kind}/{settings}: add them to its \
                 line in cluster.crm, after `params`"
            );
            let primitive = Primitive::new(&format!("ocf:heartbeat:{kind}")).monitor("30s");
            let preferred_id =
                if settings.is_empty() { kind.to_lowercase() } else { settings.to_owned() };
            Ok(Converted::NeedsReview(primitive, preferred_id, "script", why))
        }
        _ if args.is_empty() && name.starts_with('/') => {
            let (agent, _) = rules::script(name);
            resource(agent, name.rsplit('/').next().unwrap_or(name), "script")
        }
        _ if args.is_empty() => {
            let agent = CUSTOM_SCRIPTS.iter().find(|(known, _)| *known == name);
            let agent =
                agent.map(|(_, agent)| format!(". Perhaps an agent does the same: {agent}"));
            let why = format!(
                "this is now the init script or systemd unit {name}. Heartbeat first looked in \
                 {SCRIPTS}: if the script is there, change its agent in cluster.crm to \
                 `lsb:{SCRIPTS}/{name}`{}",
                agent.unwrap_or_default()
            );
            Ok(Converted::NeedsReview(rules::service(name), name.to_owned(), "service", why))
        }
        _ => {
            let folder = if name.starts_with('/') { String::new() } else { format!("{SCRIPTS}/") };
            let path = format!("{folder}{name} {}", args.join(" "));
            let primitive = Primitive::new("ocf:quorate:Script")
                .param("start", format!("{path} start"))
                .param("stop", format!("{path} stop"))
                .param("status", format!("{path} status"))
                // Heartbeat scripts report their status in their output, not by exit status.
                .param("says", "text")
                .monitor("30s");
            let agent = CUSTOM_SCRIPTS.iter().find(|(known, _)| *known == name).map_or(
                "If an agent does the same (`crm ra list ocf`), use it".to_owned(),
                |(_, agent)| format!("Perhaps an agent does the same: {agent}"),
            );
            let why = format!(
                "{name} is a script of your own, called with its arguments as before. It must be \
                 on all nodes; if it is in /etc/init.d, correct the path. {agent}"
            );
            Ok(Converted::NeedsReview(primitive, name.to_owned(), "script", why))
        }
    }
}

/// Converts `IP/MASK/INTERFACE:LABEL/BROADCAST`; all parts but `IP` are optional. `is_balanced`
/// marks an address that LVS load-balances, and sets `lvs_support`.
fn address(text: &str, is_balanced: bool) -> Result<Converted, String> {
    let mut parts = text.split('/').filter(|part| !part.is_empty());
    let ip = parts.next().unwrap_or("");
    if ip.parse::<IpAddr>().is_err() {
        return Err(format!("`{ip}` is not an IP address"));
    }
    let mut primitive = Primitive::new("IPaddr2").param("ip", ip);
    let (mut nic, mut label, mut broadcast) = ("", "", "");
    for (at, part) in parts.enumerate() {
        if at == 0
            && let Some(mask) = netmask(part)
        {
            primitive = primitive.param("cidr_netmask", mask);
        } else if part.parse::<IpAddr>().is_ok() {
            broadcast = part;
        } else {
            (nic, label) = part.split_once(':').unwrap_or((part, ""));
        }
    }
    primitive = primitive.param("nic", nic).param("broadcast", broadcast).param("iflabel", label);
    if is_balanced {
        primitive = primitive.param("lvs_support", "true");
    }
    Ok(Converted::Resource(primitive.monitor("10s"), format!("ip-{ip}"), "ip"))
}

/// The result of converting a Heartbeat script named in a CIB.
pub enum Script {
    /// The equivalent agent, with an optional note for the administrator.
    Agent(Primitive, Option<String>),
    /// There is no equivalent agent.
    None,
}

/// Converts a resource of class `heartbeat`, given its script and arguments.
pub fn script(words: &[String]) -> Script {
    match convert(&words.join("::"), false) {
        Ok(Converted::Resource(agent, ..)) => Script::Agent(agent, None),
        Ok(Converted::NeedsReview(agent, _, _, note)) => Script::Agent(agent, Some(note)),
        Ok(Converted::Drbd(_) | Converted::Nothing(_)) | Err(_) => Script::None,
    }
}

/// Parses `24` or `255.255.255.0` as a prefix length.
pub fn netmask(text: &str) -> Option<u32> {
    if let Ok(length) = text.parse::<u32>() {
        return (length <= 128).then_some(length);
    }
    let mask = u32::from(text.parse::<std::net::Ipv4Addr>().ok()?);
    (mask.leading_ones() + mask.trailing_zeros() == 32 || mask == 0).then(|| mask.leading_ones())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn params(word: &str) -> String {
        let (Converted::Resource(one, ..) | Converted::NeedsReview(one, ..)) =
            convert(word, false).unwrap()
        else {
            panic!("{word}");
        };
        let params = one.params.iter().map(|(name, value)| format!(" {name}={value}"));
        one.agent + &params.collect::<String>()
    }

    #[test]
    fn arguments_become_parameters() {
        for (word, want) in [
            ("10.0.0.1", "IPaddr2 ip=10.0.0.1"),
            ("IPaddr::10.0.0.1/24/eth0", "IPaddr2 ip=10.0.0.1 cidr_netmask=24 nic=eth0"),
            (
                "10.0.0.1/255.255.255.0/eth0:1/10.0.0.255",
                "IPaddr2 ip=10.0.0.1 cidr_netmask=24 nic=eth0 broadcast=10.0.0.255 iflabel=1",
            ),
            (
                "IPaddr2::10.0.0.1/24/10.0.0.255",
                "IPaddr2 ip=10.0.0.1 cidr_netmask=24 broadcast=10.0.0.255",
            ),
            ("IPaddr::10.0.0.1//eth0", "IPaddr2 ip=10.0.0.1 nic=eth0"),
            ("IPv6addr::fe80::1/64", "IPaddr2 ip=fe80::1 cidr_netmask=64"),
            ("LinuxSCSI::0:1:2", "LinuxSCSI scsi=0:1:2"),
            ("WAS::80", "WAS port=80"),
            ("SendArp::10.0.0.1/eth0", "SendArp ip=10.0.0.1 nic=eth0"),
            ("httpd", "service:httpd"),
            ("/opt/run", "lsb:/opt/run"),
            ("ldirectord::lvs.cf", "ldirectord configfile=/etc/ha.d/lvs.cf"),
            ("ldirectord::/etc/lvs.cf", "ldirectord configfile=/etc/lvs.cf"),
            ("ldirectord", "ldirectord configfile=/etc/ha.d/ldirectord.cf"),
            (
                "Filesystem::UUID=1-a::/srv",
                "Filesystem device=/dev/disk/by-uuid/1-a directory=/srv fstype=",
            ),
        ] {
            assert_eq!(params(word), want, "{word}");
        }
        assert!(
            params("AFSMount::/vicepa")
                .contains("start=/etc/ha.d/resource.d/AFSMount /vicepa start")
        );
        assert!(convert("IPaddr::10.0.0", false).is_err());
    }
}
