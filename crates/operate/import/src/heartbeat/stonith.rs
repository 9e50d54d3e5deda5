//! Converts Heartbeat's fence devices, which take positional arguments.

use super::Line;
use crate::draft::Draft;
use crate::ledger::Risk;
use crate::model::{Condition, Primitive, Score, pair};

/// A device type, its argument names, and the equivalent fence agent.
struct Device(&'static str, &'static [&'static str], Option<&'static str>);

#[rustfmt::skip]
const DEVICES: &[Device] = &[
    Device("apcmaster", &["ipaddr", "login", "password"], Some("fence_apc")),
    Device("baytech", &["ipaddr", "login", "password"], None),
    Device("drac3", &["host", "login", "password"], Some("fence_drac")),
    Device("apcmastersnmp", &["ipaddr", "port", "community"], Some("fence_apc_snmp")),
    Device("wti_mpc", &["ipaddr", "port", "community", "mib-version"], None),
    Device("wti_nps", &["ipaddr", "password"], Some("fence_wti")),
    Device("cyclades", &["ipaddr", "login", "serialport"], None),
    Device("apcsmart", &["ttydev", "hostlist"], None),
    Device("nw_rpc100s", &["ttydev", "hostlist"], None),
    Device("rps10", &["serial_to_targets"], None),
    Device("rcd_serial", &["hostlist", "ttydev", "dtr_rts", "msduration"], Some("fence_rcd_serial")),
    Device("ipmilan", &["hostname", "ipaddr", "port", "auth", "priv", "login", "password", "reset_method"], Some("fence_ipmilan")),
    Device("ibmhmc", &["ipaddr"], Some("fence_lpar")),
    Device("bladehpi", &["entity_root"], Some("fence_hpblade")),
    Device("external/ipmi", &["hostname", "ipaddr", "userid", "passwd", "interface"], Some("fence_ipmilan")),
    Device("external/ibmrsa", &["hostname", "ipaddr", "userid", "passwd", "type"], Some("fence_rsa")),
    Device("external/riloe", &["hostlist", "ilo_hostname", "ilo_user", "ilo_password"], Some("fence_ilo")),
    Device("external/drac5", &["hostname", "ipaddr", "userid"], Some("fence_drac5")),
    Device("external/rackpdu", &["hostlist", "pduip", "community"], Some("fence_apc_snmp")),
    Device("external/libvirt", &["hostlist", "hypervisor_uri", "reboot_method"], Some("fence_virsh")),
    Device("external/vcenter", &["VI_SERVER"], Some("fence_vmware_soap")),
    Device("meatware", &["hostlist"], None),
    Device("ssh", &["hostlist"], None),
    Device("external/ssh", &["hostlist"], None),
    Device("null", &["hostlist"], None),
];

/// Devices whose last argument is the rest of the line.
const TAKE_THE_REST: &[&str] =
    &["rps10", "apcsmart", "nw_rpc100s", "meatware", "ssh", "external/ssh", "null"];

/// Converts `stonith_host FROM TYPE ARG…`. `FROM` is the node that can reach the device, or `*` for
/// all.
pub(super) fn host(draft: &mut Draft, line: &Line) {
    let (from, kind) = (line.arg(0).to_owned(), line.arg(1).to_owned());
    let args: Vec<&str> = line.args.iter().skip(2).map(String::as_str).collect();
    let known = DEVICES.iter().find(|Device(name, ..)| *name == kind);
    let mut agent = Primitive::new(&format!("stonith:{kind}"));
    let names = known.map_or(&[][..], |Device(_, names, _)| names);
    let takes_rest = TAKE_THE_REST.contains(&kind.as_str());
    let mut left = args.as_slice();
    for (at, name) in names.iter().enumerate() {
        let is_last = at + 1 == names.len();
        let count = if is_last && takes_rest { left.len() } else { left.len().min(1) };
        agent = agent.param(name, left[..count].join(" "));
        left = &left[count..];
    }
    if !names.contains(&"hostlist") {
        agent.params.push(pair("pcmk_host_check", "dynamic-list"));
    }
    let Draft { cluster, ledger, .. } = draft;
    let short = kind.rsplit('/').next().unwrap_or(&kind);
    let id = cluster.add(agent, &format!("fence-{short}"), "fence");
    if from != "*" && !from.is_empty() {
        let test = Condition::Is("#uname".into(), "ne", from.clone());
        cluster.add_location_rule(&format!("{id}-at-{from}"), &id, Score::Never, test);
    }
    if !left.is_empty() {
        let what = format!(
            "the import does not know the names of the device's last {} arguments. `stonith -t \
             {kind} -n` lists them: add each as NAME=VALUE",
            left.len()
        );
        ledger.incomplete(&id, &what);
        ledger.by_hand(line.directive, Risk::Data, format!("{id}: {what}"));
    }
    if matches!(short, "ssh" | "null") {
        let text = format!(
            "{id}: this device protects nothing: it cannot power off a node that hangs, and data \
             can be lost. Replace it: `quorate cluster add-fence`"
        );
        ledger.different(line.directive, Risk::Data, text);
        return;
    }
    let advice = known.and_then(|Device(.., fence)| *fence).map_or(String::new(), |fence| {
        format!(
            " The agent {fence} does the same, and is maintained: `quorate cluster add-fence \
                 {fence}`"
        )
    });
    ledger.carried(
        line.directive,
        format!("{id} (install cluster-glue, which has the plug-in for this device).{advice}"),
    );
}

/// Reports `stonith TYPE FILE` as manual work, because the arguments are in another file.
pub(super) fn from_file(draft: &mut Draft, line: &Line) {
    let (kind, file) = (line.arg(0), line.arg(1));
    draft.ledger.by_hand(
        line.directive,
        Risk::Data,
        format!(
            "the device's arguments are in {file}: replace this line of ha.cf with `stonith_host * \
             {kind} ARGUMENTS`, using those arguments, then repeat the import. Until then no \
             device fences a node"
        ),
    );
}
