//! Gives an outcome to every statement that no conversion has used.
//!
//! Nothing here can list a statement as carried over: only the code that translates a statement
//! does that, with [`Statement::carry`].

use super::grammar::Statement;
use super::{Host, record_subtree};
use crate::ledger::{Ledger, Risk};

/// How the import treats a keyword that it does not convert, with the text for the report.
#[derive(Clone, Copy)]
enum Treatment {
    NotNeeded(&'static str),
    NoEffect(&'static str),
    Dropped(Risk, &'static str),
    /// Dropped, although it decides where or whether an address is set.
    Decides(&'static str),
    ByHand(&'static str),
}

use Treatment::{ByHand, Decides, Dropped, NoEffect, NotNeeded};

/// The keywords of keepalived's manual page. A `*` stands for any beginning or ending. The first
/// row that matches counts.
#[rustfmt::skip]
const KEYWORDS: &[(&str, Treatment)] = &[
    ("net_namespace", Decides(
        "the cluster sets addresses and runs checks in the machine's own network namespace. For \
         the addresses, IPaddr2 has the parameter network_namespace")),
    ("vrf", Decides(
        "the cluster knows no VRF. Make sure that the card of each address belongs to it, and that \
         the nodes reach each other's ring addresses outside it")),
    ("use_vmac use_vmac_addr use_ipvlan vmac_addr", Decides(
        "the addresses are on the node's own card now, with its MAC address, and gratuitous ARP \
         announces a move. If devices ignore that, add an ocf:heartbeat:iface-macvlan resource \
         with the old MAC address before the addresses")),
    ("preempt_delay vrrp_startup_delay", Decides(
        "the addresses return as soon as the node is back and its checks pass. If that is too \
         early: `crm configure rsc_defaults resource-stickiness=INFINITY`, and move them with `crm \
         resource move`")),
    ("track_bfd bfd_instance", Decides(
        "the cluster has no BFD. The ring detects failed nodes; test a router with a clone of \
         ocf:pacemaker:ping")),
    ("track_group track_src_ip unicast_fault_no_peer", Decides(
        "the cluster does not watch for this fault. Add an ocf:quorate:Check for it")),
    ("interface_up_down_delays", Decides(
        "a change of a link counts at once. To delay it, set `fall` and `rise` of the link's check")),
    ("static_ipaddress static_routes static_rules", ByHand(
        "this belongs to the machine, not to the cluster: put it into the node's network \
         configuration")),
    ("virtual_rules", ByHand(
        "no agent sets routing rules: add an ocf:quorate:Script resource that runs `ip rule add …` \
         and `ip rule del …`")),
    ("startup_script shutdown_script", ByHand("run the script from a systemd unit of your own")),
    ("lvs_sync_daemon*", ByHand(
        "the kernel's sync daemon keeps connections during a failover: start it at boot on all \
         nodes, `ipvsadm --start-daemon master` and `… backup`")),
    ("promote_secondaries", ByHand(
        "set the sysctl net.ipv4.conf.all.promote_secondaries=1, so that removing one address \
         does not remove others of its network")),
    ("no_accept vrrp_strict strict_mode", Dropped(Risk::Low,
        "the node accepts packets for the virtual addresses; to prevent that, add a firewall rule")),
    ("enable_script_security", Dropped(Risk::Service,
        "the cluster also runs scripts that other users than root can change. Check their owners")),
    ("*fifo*", Dropped(Risk::Service,
        "the cluster writes to no FIFO. Use notify scripts and repeat the import, or an alert \
         (`crm configure alert`)")),
    ("notify_master_rx_lower_pri", Dropped(Risk::Service,
        "no script runs on the master when a cut network heals")),
    ("enable_snmp* snmp* enable_traps *dbus* *notify_priority_changes notify_deleted", Dropped(Risk::Low,
        "cluster events are reported by `crm_mon` and by alerts (`crm configure alert`)")),
    ("lvs_* *_ipvs* checker_* *checker_emails smtp_alert_checker rs_init_notifies SSL \
      local_address_group virtual_server* real_server_group", Dropped(Risk::Low,
        "it belongs to the load balancer, which the cluster does not replace")),
    ("vrrp_script vrrp_track_process vrrp_track_file track_file", NoEffect(
        "no instance tracks it with any effect")),
    ("track_script track_process track_interface virtual_ipaddress* virtual_routes group \
      global_defs", NotNeeded("each of its lines has its own entry in this report")),
    ("weight", NoEffect("each entry that tracks it has its own weight")),
    ("delay", NoEffect("fork_delay and terminate_delay replace it")),
    ("vrrp_sync_group", NoEffect("none of its instances is defined")),
    ("sync_group_tracking_weight global_tracking", NoEffect("no weight depends on it")),
    ("notification_email* smtp_* no_email_faults", NoEffect("no mail about fail-overs was sent")),
    ("state preempt", NotNeeded("the priorities decide")),
    ("authentication", NotNeeded("the ring has a key of its own")),
    ("interface default_interface", NotNeeded("each address names its card")),
    ("virtual_router_id version vrrp_version unicast_peer *check_unicast_src unicast_ttl mcast_dst_ip vrrp_mcast_group* \
      old_unicast_checksum native_ipv6 *skip_check_adv_addr *prio_send_advert *prio_no_advert \
      vmac_* *down_timer_adverts", NotNeeded("packets go from node to node over the ring")),
    ("*garp* *gna_interval", Dropped(Risk::Low,
        "the agent announces an address when it starts it, and every 10 s")),
    ("accept no_virtual_ipaddress debug instance use_pid_dir child_wait_time namespace_with_ipsets \
      linkbeat_* router_id script_user *process_name* *_directory config_save_dir *_script_timeout \
      nftables* vrrp_iptables vrrp_ipsets disable_local_igmp *auto_priority* vrrp_priority \
      vrrp_rt_priority bfd_* *_no_swap *_cpu_affinity *_rlimit_rt* dynamic_interfaces *_bufs* \
      kernel_rx_buf_size umask log_unknown_vrids random_seed reload_* include_check \
      data_use_instance thread_timer_expired", NotNeeded("it only affected keepalived itself")),
];

const UNKNOWN: Treatment = Decides(
    "the import does not know this keyword in this place. Find out whether your keepalived used it \
     (`keepalived --config-test`)",
);

fn verdict(keyword: &str) -> Option<Treatment> {
    let fits = |pattern: &str| {
        let core = pattern.trim_matches('*');
        match (pattern.starts_with('*'), pattern.ends_with('*')) {
            (true, true) => keyword.contains(core),
            (true, false) => keyword.ends_with(core),
            (false, true) => keyword.starts_with(core),
            (false, false) => keyword == core,
        }
    };
    KEYWORDS.iter().find(|(patterns, _)| patterns.split_whitespace().any(fits)).map(|row| row.1)
}

pub(super) fn record(ledger: &mut Ledger, host: &Host) {
    block(ledger, &host.top);
}

fn block(ledger: &mut Ledger, statements: &[Statement]) {
    let used: std::collections::BTreeSet<&str> = statements
        .iter()
        .filter(|one| ledger.has_outcome(one.directive))
        .map(Statement::name)
        .collect();
    for one in statements {
        if ledger.has_outcome(one.directive) || one.name() == "global_defs" {
            block(ledger, &one.block);
        }
        let verdict = match verdict(one.name()) {
            Some(verdict) => verdict,
            None if used.contains(one.name()) => NoEffect("another line with this keyword counts"),
            None => UNKNOWN,
        };
        if let Decides(why) = verdict {
            ledger.dropped_placement(one.directive, why);
        }
        record_subtree(ledger, one, |ledger, one| match verdict {
            NotNeeded(why) => ledger.not_needed(one.directive, why),
            NoEffect(why) => ledger.no_effect(one.directive, why),
            Dropped(risk, why) => ledger.dropped(one.directive, risk, why),
            Decides(why) => ledger.dropped(one.directive, Risk::Service, why),
            ByHand(what) => ledger.by_hand(one.directive, Risk::Service, what),
        });
    }
}
