//! Three hosts with keepalived. nginx runs on all of them, and only its address moves.

use std::io;
use std::time::Duration;

use lab::Lab;

use super::hosts::{Hosts, NGINX, NGINX_CONF, PID_FILE};
use crate::gray::must;

pub(super) const PROGRAM: &str = "/usr/sbin/keepalived";
/// Of its checks and advertisements.
pub(super) const INTERVAL: Duration = Duration::from_secs(1);
pub(super) const SETTINGS: &str = "keepalived: advert_int 1, nopreempt, a check every second with \
    fall 1. It does not fence. It only moves an address to a host where nginx already runs, \
    so rows with a slow start do not apply (–).";

/// Kills both processes, so that neither can restart the other or release the address.
pub(super) const KILL: &str = "pids=$(cat /run/keepalived.pid /run/vrrp.pid) && \
    kill -STOP $pids && kill -KILL $pids";
pub(super) const MOVE: &str = "echo 1 >/run/drain";

/// `vrrp_track_process` would be faster, but the kernel sends no process events to a container.
const CHECK: &str = "/usr/bin/check-shop";

fn conf(hosts: Hosts, priority: usize) -> String {
    format!(
        "global_defs {{\n script_user root\n}}\n\
         vrrp_script shop {{\n script {CHECK}\n interval 1\n fall 1\n}}\n\
         track_file drain {{\n file /run/drain\n init_file 0\n weight 0\n}}\n\
         vrrp_instance shop {{\n state BACKUP\n nopreempt\n interface eth0\n virtual_router_id {}\n \
         priority {priority}\n advert_int 1\n virtual_ipaddress {{\n {}/24\n }}\n \
         track_script {{\n shop\n }}\n track_file {{\n drain\n }}\n}}\n",
        hosts.cluster + 1,
        hosts.address()
    )
}

pub(super) fn boot(lab: &mut Lab, hosts: Hosts) -> io::Result<()> {
    let check = format!("#!/bin/sh\nread -r pid <{PID_FILE} && kill -0 \"$pid\"\n");
    hosts.boot(lab, "", &[(CHECK, &check)])?;
    for (n, priority) in hosts.all().zip([200, 150, 100]) {
        must(lab, n, &format!("{NGINX} -c {NGINX_CONF} >/dev/null 2>&1"))?;
        let file = format!("keepalived-{n}.conf");
        fs_err::write(lab.shared().join(&file), conf(hosts, priority))?;
        let words = [PROGRAM, "--dont-fork", "--log-console", "-f", &format!("/run/lab/{file}")];
        lab.start(n, &words, "/var/log/keepalived.out")?;
    }
    Ok(())
}
