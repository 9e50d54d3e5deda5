//! `quorate demo`: serves a web page on a floating address from three hosts, kills the web server,
//! cuts the power of its host, and reports each downtime.

use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use crate::client::{self, Client};
use crate::lab::{DEADLINE, Lab, floating_address, wait_until};
use crate::{fence, timeline};

pub(crate) const DEFAULT_TOKEN: Duration = Duration::from_secs(1);
const MONITOR_SECONDS: u32 = 5;
const PORT: u16 = 80;
/// For hosts without namespaces ([`crate::plain`]), where port 80 may be in use or require root.
const PLAIN_PORT: u16 = 8080;

/// The `corosync.conf` for `n` hosts: unicast UDP, a token timeout of one second, and log time
/// stamps with milliseconds.
pub fn engine_conf(n: usize) -> String {
    engine_conf_with_token(n, DEFAULT_TOKEN)
}

/// Like [`engine_conf`], with a custom token timeout. Many hosts on one machine need a longer one.
pub fn engine_conf_with_token(n: usize, token: Duration) -> String {
    let token = token.as_millis();
    let nodes: String = (1..=n)
        .map(|i| {
            format!(
                "    node {{\n        ring0_addr: {}\n        name: {}\n        nodeid: {i}\n    }}\n",
                crate::lab::address(i),
                crate::lab::name(i)
            )
        })
        .collect();
    format!(
        "totem {{\n    version: 2\n    cluster_name: demo\n    transport: udpu\n    token: {token}\n    \
         # With more than two nodes each adds 650 ms to the token timeout by default.\n    \
         token_coefficient: 0\n}}\n\
         nodelist {{\n{nodes}}}\n\
         quorum {{\n    provider: corosync_votequorum\n}}\n\
         logging {{\n    to_stderr: yes\n    to_syslog: no\n    timestamp: hires\n}}\n"
    )
}

fn failed(what: &str) -> io::Error {
    io::Error::other(what.to_owned())
}

/// Runs the demo, and returns its running hosts. Must run inside a sandbox.
pub fn run(tree: &Path, token: Duration) -> io::Result<Lab> {
    let conf = engine_conf_with_token(3, token);
    let mut lab = Lab::new(3, tree, &conf)?;
    if lab.is_plain() {
        println!("Three hosts, each a folder and ordinary processes of this machine:");
    } else {
        println!("Three hosts, a switch and a client, in namespaces of this machine:");
    }
    for n in 1..=3 {
        fence::install(&lab, n)?;
        lab.power_on(n)?;
        println!("  {}  {}", lab.host(n).name(), lab.host(n).address());
    }
    let begun = Instant::now();
    for n in 1..=3 {
        lab.start_cluster(n)?;
    }
    let idle = wait_until(DEADLINE, || {
        (1..=3).all(|n| {
            lab.sh(n, "crm_mon -1").is_ok_and(|output| {
                output.text.contains("Online: [ pacemaker01 pacemaker02 pacemaker03 ]")
            })
        })
    });
    if idle.is_none() {
        println!(
            "{}",
            lab.sh(
                1,
                "crm_mon -1; tail -n 20 /var/log/corosync.out /var/log/pacemaker/pacemaker.log"
            )?
            .text
        );
        return Err(failed("the cluster did not form; see the status and logs above"));
    }
    println!(
        "The cluster is up {:.1} s after the daemons were started.\n",
        begun.elapsed().as_secs_f64()
    );

    let service = floating_address();
    // Plain hosts share the machine's ports.
    let (port, listen) = if lab.is_plain() {
        (PLAIN_PORT, format!(" params ip={service} port={PLAIN_PORT}"))
    } else {
        (PORT, String::new())
    };
    for line in [
        &format!(
            "crm configure primitive Power stonith:{} params pcmk_host_list=pacemaker01,pacemaker02,pacemaker03",
            fence::AGENT
        ),
        "crm configure property stonith-enabled=true",
        "crm configure rsc_defaults resource-stickiness=100",
        &format!(
            "crm configure primitive ClusterIP ocf:quorate:IPaddr params ip={service} cidr_netmask=24 op monitor interval={MONITOR_SECONDS}s"
        ),
        &format!(
            "crm configure primitive WebSite ocf:quorate:Web{listen} op monitor interval={MONITOR_SECONDS}s"
        ),
        "crm configure group WebService ClusterIP WebSite",
    ] {
        println!("pacemaker01# {line}");
        let output = lab.sh(1, line)?;
        print!("{}", output.text);
        if !output.is_ok() {
            return Err(failed(&format!("`{line}` failed with exit status {}", output.status)));
        }
    }
    let is_served = || client::get(service, port).is_ok();
    wait_for_page(&lab, is_served)?;
    let served_by = active_host(&lab)?;
    println!("pacemaker01# crm_mon -1");
    println!("{}", lab.sh(1, "crm_mon -1")?.text);

    println!("The web server's process on {} is killed now.", lab.host(served_by).name());
    let killed = Instant::now();
    let kill = lab.sh(served_by, "kill -KILL $(cat /run/quorate-Web-WebSite.pid)")?;
    if !kill.is_ok() {
        return Err(failed(&format!("cannot kill the web server: {}", kill.text)));
    }
    // The killed process cannot answer, so this needs no failed request, which a fast restart lacks.
    wait_for_page(&lab, is_served)?;
    println!(
        "The page is back after {:.2} s (monitor interval {MONITOR_SECONDS} s).\n",
        killed.elapsed().as_secs_f64()
    );

    let begun = Instant::now();
    let client = Client::start(service, port);
    let served_by = active_host(&lab)?;
    wait_for_page(&lab, || client.first_good_after(begun).is_some())?;
    let survivor = if served_by == 1 { 2 } else { 1 };
    println!("The page comes from {}. Its power is cut now.\n", lab.host(served_by).name());
    let moment = timeline::now();
    let cut = Instant::now();
    lab.power_off(served_by)?;
    let (mut fenced, mut served) = (Vec::new(), Ok(()));
    let recovered = wait_until(DEADLINE + 3 * token, || {
        served = fence::serve(&mut lab).map(|hosts| fenced.extend(hosts));
        served.is_err() || has_recovered(&client, cut)
    });
    served?;
    if recovered.is_none() {
        println!("{}", lab.sh(survivor, "crm_mon -1 -rf")?.text);
        return Err(failed(
            "the web server did not respond after the power cut; see the status above",
        ));
    }
    if !fenced.iter().any(|it| it.host == served_by) {
        return Err(failed("the web server moved without fencing; please report this bug"));
    }
    let outage = client.outage_after(cut).unwrap_or_default();
    let answer = client.samples().into_iter().rev().find(|sample| sample.page.is_some());
    let answered = answer.as_ref().map_or(cut, |sample| sample.at);

    println!("  time after the cut");
    println!("  {:>7.3} s  {:<12} the power is cut", 0.0, lab.host(served_by).name());
    let first = first_good(&client, cut).unwrap_or(answered);
    // Show the log events up to 50 ms after the recovery.
    let limit = (first - cut).as_secs_f64() + 0.05;
    for event in timeline::since(&lab, moment) {
        if event.after <= limit && event.host != lab.host(served_by).name() {
            println!("  {:>7.3} s  {:<12} {}", event.after, event.host, event.what);
        }
    }
    let page = answer.and_then(|sample| sample.page).unwrap_or_default();
    println!(
        "  {:>7.3} s  {:<12} first good request: {}",
        (first - cut).as_secs_f64(),
        "client",
        page.trim().replace('\n', " ")
    );
    println!(
        "\nThe service was away for {:.2} s (token timeout {:.2} s, consensus {:.2} s).\n",
        outage.as_secs_f64(),
        token.as_secs_f64(),
        token.as_secs_f64() * 1.2
    );

    println!("{}'s power is restored.", lab.host(served_by).name());
    lab.power_on(served_by)?;
    lab.start_cluster(served_by)?;
    let back = wait_until(DEADLINE, || {
        lab.sh(survivor, "crm_mon -1").is_ok_and(|output| {
            output.text.contains("Online: [ pacemaker01 pacemaker02 pacemaker03 ]")
        })
    });
    let Some(back) = back else {
        println!("{}", lab.sh(survivor, "crm_mon -1")?.text);
        return Err(failed(&format!(
            "{} did not rejoin the cluster; see the status above",
            lab.host(served_by).name()
        )));
    };
    println!(
        "It is a member again after {:.1} s; nothing moved back (resource-stickiness):\n",
        back.as_secs_f64()
    );
    println!("pacemaker0{survivor}# crm_mon -1");
    println!("{}", lab.sh(survivor, "crm_mon -1")?.text);
    Ok(lab)
}

fn wait_for_page(lab: &Lab, is_served: impl FnMut() -> bool) -> io::Result<()> {
    if wait_until(DEADLINE, is_served).is_none() {
        println!("{}", lab.sh(1, "crm_mon -1 -rf")?.text);
        return Err(failed("the web server did not respond; see the status above"));
    }
    Ok(())
}

/// Waits until the cluster is idle, and returns the host of the web server.
fn active_host(lab: &Lab) -> io::Result<usize> {
    let idle = lab.sh(1, &format!("crm_resource --wait --timeout {}s", DEADLINE.as_secs()))?;
    if !idle.is_ok() {
        return Err(failed(&format!("the cluster did not become idle: {}", idle.text)));
    }
    let place = lab.sh(1, "crm_resource -W -r WebSite")?.text;
    (1..=3)
        .find(|n| place.contains(&format!("is running on: {}", lab.host(*n).name())))
        .ok_or_else(|| failed("the page is served, but `crm_resource -W` finds WebSite on no host"))
}

/// Whether a request failed after the cut and a later one succeeded.
fn has_recovered(client: &Client, cut: Instant) -> bool {
    first_good(client, cut).is_some()
}

/// The first successful request after the outage.
fn first_good(client: &Client, cut: Instant) -> Option<Instant> {
    let samples = client.samples();
    let failed = samples.iter().find(|sample| sample.at > cut && sample.page.is_none())?;
    samples.iter().find(|sample| sample.at > failed.at && sample.page.is_some()).map(|s| s.at)
}
