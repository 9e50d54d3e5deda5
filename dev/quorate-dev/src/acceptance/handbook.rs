//! Runs the commands of the handbook, a tutorial for a web server on a floating address, verbatim.
//! Then checks that the address fails over when its host dies, and does not move back.

use std::io;
use std::time::{Duration, Instant};

use super::wait::wait_for;
use super::{KNET_CONF, Runner};
use lab::client::{self, Client};
use lab::{floating_address, name};

/// The time to detect a lost node: token timeout plus consensus in the handbook's configuration.
const DETECTION_TIME: Duration = Duration::from_millis(3000 + 3600);

/// Runs the scenario on two encrypted knet links instead of multicast.
pub(super) fn run_on_knet(runner: &mut Runner) -> io::Result<()> {
    for n in 1..=3 {
        runner.lab.reset(n, KNET_CONF)?;
    }
    runner.uses_knet = true;
    run(runner)
}

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    form_cluster(runner)?;
    configure(runner);
    check_web_site(runner);
    move_resource(runner);
    let served_by = runner.host_of(1, "WebSite").unwrap_or(1);
    power_cut(runner, "the active node", served_by)?;
    let dc = runner.dc(1).unwrap_or(1);
    power_cut(runner, "the DC", dc)
}

/// Powers the hosts on and checks the unconfigured cluster.
fn form_cluster(runner: &mut Runner) -> io::Result<()> {
    runner.start_all()?;
    for n in 1..=3 {
        let line = format!(
            "mkdir -p /var/www/html && printf '<html>\\n<body>My Test Site - {}</body>\\n</html>\\n' > /var/www/html/index.html",
            name(n)
        );
        runner.lab.sh(n, &line)?;
    }
    runner
        .step("the daemons have their names and users", 1, "ps -eo user:12,args")
        .has(&[
            "root*pacemakerd",
            "hacluster*/usr/lib/pacemaker/pacemaker-based",
            "root*/usr/lib/pacemaker/pacemaker-fenced",
            "root*/usr/lib/pacemaker/pacemaker-execd",
            "hacluster*/usr/lib/pacemaker/pacemaker-attrd",
            "hacluster*/usr/lib/pacemaker/pacemaker-schedulerd",
            "hacluster*/usr/lib/pacemaker/pacemaker-controld",
        ])
        .check();
    runner
        .step("crm_mon -1, before anything is configured", 1, "crm_mon -1")
        .has(&[
            "Current DC: pacemaker0*partition with quorum",
            "3 nodes configured",
            "0 resource instances configured",
        ])
        .check();
    runner
        .step("crm_verify -L -V reports three errors about fencing", 1, "crm_verify -L -V")
        .fails()
        .has(&[
            "error: Resource start-up disabled since no STONITH resources have been defined",
            "error: Either configure some or disable STONITH with the stonith-enabled option",
            "error: NOTE: Clusters with shared data need STONITH to ensure data integrity",
            "config not valid",
        ])
        .check();
    Ok(())
}

fn configure(runner: &mut Runner) {
    runner
        .step("property stonith-enabled=false", 1, "crm configure property stonith-enabled=false")
        .check();
    runner.step("crm_verify finds no errors", 1, "crm_verify -L -V").lacks(&["error"]).check();
    runner
        .step("ra classes", 1, "crm ra classes")
        .has(&["lsb", "ocf / *heartbeat*pacemaker", "service", "stonith"])
        .check();
    runner
        .step("ra list ocf heartbeat", 1, "crm ra list ocf heartbeat")
        .has(&["IPaddr2", "apache", "Filesystem"])
        .check();
    runner
        .step("ra list ocf pacemaker", 1, "crm ra list ocf pacemaker")
        .has(&["Dummy", "Stateful", "ping"])
        .check();
    runner.step("ra info", 1, "crm ra info ocf:heartbeat:IPaddr2")
        .has(&[
            "Manages virtual IPv4 and IPv6 addresses (Linux specific version) (ocf:heartbeat:IPaddr2)",
            "Parameters (*: required, []: default):",
            "ip* (string): IPv4 or IPv6 address",
            "cidr_netmask (string): CIDR netmask",
            "Operations' defaults (advisory minimum):",
            "start         timeout=20s",
        ])
        .check();
    runner.step(
        "ClusterIP is configured",
        1,
        "crm configure primitive ClusterIP ocf:heartbeat:IPaddr2 params ip=192.168.100.100 cidr_netmask=24 op monitor interval=30s",
    )
    .check();
    runner
        .step("ClusterIP starts", 1, "crm_mon -1")
        .has(&["ClusterIP*(ocf:*heartbeat:IPaddr2):*Started pacemaker0"])
        .eventually()
        .check();
    let at = runner.host_of(1, "ClusterIP").unwrap_or(1);
    runner
        .step("the active node has the address as a secondary address", at, "ip addr")
        .has(&["inet 192.168.100.100/24"])
        .check();
    runner
        .step(
            "rsc_defaults are configured",
            1,
            "crm configure rsc_defaults resource-stickiness=100",
        )
        .check();
    runner.step(
        "WebSite is configured",
        1,
        "crm configure primitive WebSite ocf:heartbeat:apache params configfile=/etc/apache2/apache2.conf statusurl=\"http://127.0.0.1/server-status\" op monitor interval=1min",
    )
    .check();
    runner.step("op_defaults are configured", 1, "crm configure op_defaults timeout=240s").check();
    runner
        .step(
            "a colocation constraint is configured",
            1,
            "crm configure colocation website-with-ip INFINITY: WebSite ClusterIP",
        )
        .check();
    runner
        .step(
            "an order constraint is configured",
            1,
            "crm configure order apache-after-ip mandatory: ClusterIP WebSite",
        )
        .check();
    let (first, third) = (runner.node_id(1), runner.node_id(3));
    runner
        .step("configure show", 1, "crm configure show")
        .has(&[
            &format!("node {first}: pacemaker01"),
            "primitive ClusterIP IPaddr2 \\",
            "params ip=192.168.100.100 cidr_netmask=24 \\",
            "op monitor interval=30s",
            "primitive WebSite apache \\",
            "colocation website-with-ip inf: WebSite ClusterIP",
            "order apache-after-ip Mandatory: ClusterIP WebSite",
            "property cib-bootstrap-options: \\",
            "stonith-enabled=false",
            "resource-stickiness=100",
            "timeout=240s",
        ])
        .check();
    runner.step("configure show xml", 1, "crm configure show xml")
        .has(&[
            "<?xml version=\"1.0\" ?>",
            &format!("<node id=\"{third}\" uname=\"pacemaker03\"/>"),
            "<nvpair name=\"statusurl\" value=\"http://127.0.0.1/server-status\" id=\"WebSite-instance_attributes-statusurl\"/>",
            "<op name=\"monitor\" interval=\"1min\" id=\"WebSite-monitor-1min\"/>",
            "<rsc_colocation id=\"website-with-ip\" score=\"INFINITY\" rsc=\"WebSite\" with-rsc=\"ClusterIP\"/>",
            "<rsc_order id=\"apache-after-ip\" kind=\"Mandatory\" first=\"ClusterIP\" then=\"WebSite\"/>",
            "<nvpair name=\"timeout\" value=\"240s\" id=\"op-options-timeout\"/>",
        ])
        .check();
}

fn check_web_site(runner: &mut Runner) {
    // WebSite may have started elsewhere before its colocation was committed.
    runner.step("the cluster applies the constraints", 1, "crm_resource --wait").check();
    runner
        .step("ClusterIP and WebSite run", 1, "crm_mon -1")
        .has(&[
            "ClusterIP*Started pacemaker0",
            "WebSite*(ocf:*heartbeat:apache):*Started pacemaker0",
        ])
        .eventually()
        .check();
    let (ip, web) = (runner.host_of(1, "ClusterIP"), runner.host_of(1, "WebSite"));
    let together = if ip.is_some() && ip == web {
        Ok(())
    } else {
        Err(format!("ClusterIP runs on {}, WebSite on {}", node_name(ip), node_name(web)))
    };
    runner.verdict("address and web server run on the same node", together);
    let expected = format!("My Test Site - {}", web.map_or_else(String::new, name));
    expect_page(runner, "a client outside the cluster gets the page", &expected);
}

fn node_name(host: Option<usize>) -> String {
    host.map_or_else(|| "no node".to_owned(), name)
}

fn expect_page(runner: &mut Runner, step: &str, expected: &str) {
    let mut last = String::new();
    let answered = wait_for(|| {
        last = client::get(floating_address(), 80).unwrap_or_else(|error| error.to_string());
        last.contains(expected)
    });
    runner.verdict(
        step,
        answered.map(|_| ()).ok_or_else(|| format!("expected `{expected}`, found: {last}")),
    );
}

fn move_resource(runner: &mut Runner) {
    let target = if runner.host_of(1, "WebSite") == Some(2) { 3 } else { 2 };
    let host = name(target);
    runner.step("resource move", 1, &format!("crm resource move WebSite {host}")).check();
    runner
        .step("ClusterIP and WebSite have moved", 1, "crm_mon -1")
        .has(&[&format!("ClusterIP*Started {host}"), &format!("WebSite*Started {host}")])
        .eventually()
        .check();
    expect_page(runner, "the page comes from the target node", &format!("My Test Site - {host}"));
    runner
        .step("resource unmigrate", 1, "crm resource unmigrate WebSite && crm configure show")
        .lacks(&["cli-prefer"])
        .check();
    runner
        .step("WebSite stays on the target node", 1, "crm_resource --wait; crm_mon -1")
        .has(&[&format!("WebSite*Started {host}")])
        .check();
}

/// Cuts a host's power, measures the downtime of the page, and powers the host on again.
fn power_cut(runner: &mut Runner, what: &str, victim: usize) -> io::Result<()> {
    let other = if victim == 1 { 2 } else { 1 };
    let victim_name = name(victim);
    let served = runner.host_of(other, "WebSite") == Some(victim);
    let poller = Client::start(floating_address(), 80);
    wait_for(|| poller.samples().iter().any(|s| s.page.is_some()));
    let cut = Instant::now();
    runner.lab.power_off(victim)?;
    if served {
        let back = wait_for(|| poller.outage_after(cut).is_some_and(|outage| !outage.is_zero()));
        let outage = poller.outage_after(cut).unwrap_or_default();
        println!(
            "     (the page was unavailable for {:.2} s; detection takes {:.1} s)",
            outage.as_secs_f64(),
            DETECTION_TIME.as_secs_f64()
        );
        let step = format!("power off {what}: the service answers");
        runner.verdict(&step, back.map(drop).ok_or_else(|| "the page did not come back".into()));
        runner.time_limit(&step, outage, DETECTION_TIME + Duration::from_secs(2));
    }
    runner
        .step(&format!("power off {what}: the other nodes keep quorum"), other, "crm_mon -1")
        .has(&[
            &format!("OFFLINE: [ {victim_name} ]"),
            "WebSite*Started pacemaker0",
            "partition with quorum",
        ])
        .lacks(&[&format!("Started {victim_name}"), &format!("Current DC: {victim_name}")])
        .eventually()
        .check();
    drop(poller);
    let place = runner.host_of(other, "WebSite");
    runner.power_on(victim)?;
    runner.lab.start_cluster(victim)?;
    runner
        .step(&format!("power on: {victim_name} rejoins"), other, "crm_mon -1")
        .has(&["Online: [ pacemaker01 pacemaker02 pacemaker03 ]"])
        .eventually()
        .check();
    runner.step("the cluster settles", other, "crm_resource --wait").check();
    let now = runner.host_of(other, "WebSite");
    let stayed = if now.is_some() && now == place {
        Ok(())
    } else {
        Err(format!("WebSite ran on {}, and now runs on {}", node_name(place), node_name(now)))
    };
    runner.verdict("nothing moves back", stayed);
    same_cib(runner);
    Ok(())
}

/// Checks that all hosts have the same CIB.
pub(super) fn same_cib(runner: &mut Runner) {
    let digests = |runner: &Runner| -> Vec<String> {
        (1..=3)
            .map(|n| {
                let output = runner.lab.sh(
                    n,
                    "cibadmin -Q -l | cibadmin -6 -p -V 2>/dev/null; cibadmin -Q -l | md5sum",
                );
                output.map_or_else(|error| error.to_string(), |output| output.text)
            })
            .collect()
    };
    let mut found = Vec::new();
    let equal = wait_for(|| {
        found = digests(runner);
        found.windows(2).all(|two| two[0] == two[1])
    });
    runner.verdict(
        "the CIB is equal on all nodes",
        equal.map(|_| ()).ok_or_else(|| found.join("\n")),
    );
}
