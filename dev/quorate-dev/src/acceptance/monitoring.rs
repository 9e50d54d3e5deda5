//! Tests the problem list, metrics, health checks and alerts, with Debian's Prometheus,
//! Alertmanager and tinyproxy.

use std::io;
use std::path::Path;

use super::{MODERN_CONF, Runner};
use lab::address;

const RULES: &str = "usr/share/quorate/quorate.rules.yml";
const DASHBOARD: &str = include_str!("../../../../share/usr/share/quorate/dashboard.json");

/// The queries that the dashboards of `ha_cluster_exporter` run on one node's series, each with the
/// output of `promtool` for the healthy cluster. In a query, `@` stands for the selector of that
/// node. In the output, `@` follows the value and precedes the timestamp.
#[rustfmt::skip]
const EXPORTER_QUERIES: &[(&str, &str)] = &[
    (r#"count(ha_cluster_pacemaker_nodes{@,status="online"} == 1) / count(count by (node) (ha_cluster_pacemaker_nodes{@}))"#, "=> 1 @"),
    (r#"count(ha_cluster_pacemaker_resources{@,status="active"} == 1) / count(count by (resource, node) (ha_cluster_pacemaker_resources{@}))"#, "=> 1 @"),
    (r#"count(ha_cluster_pacemaker_resources{@,status="active"})"#, "=> 4 @"),
    ("sum by (resource, node) (ha_cluster_pacemaker_fail_count{@})", r#"node="pacemaker02", resource="web"} => 0 @"#),
    ("sum by (resource, node) (ha_cluster_pacemaker_migration_threshold{@})", r#"node="pacemaker02", resource="web"} => 3 @"#),
    (r#"count(ha_cluster_pacemaker_nodes{@,status="dc"} == 1)"#, "=> 1 @"),
    (r#"ha_cluster_pacemaker_location_constraints{@,node="pacemaker01"}"#, "=> -Inf @"),
    (r#"ha_cluster_pacemaker_node_attributes{@,name="master-db"}"#, "=> 1 @"),
    ("abs(time() * 1000 - ha_cluster_pacemaker_config_last_change{@} * 1000) < bool 3600000", "=> 1 @"),
    (r#"ha_cluster_corosync_quorum_votes{@,type="total_votes"}"#, "=> 3 @"),
    (r#"ha_cluster_corosync_quorum_votes{@,type="quorum"}"#, "=> 2 @"),
    ("sum(ha_cluster_corosync_member_votes{@})", "=> 3 @"),
    ("ha_cluster_corosync_quorate{@}", "=> 1 @"),
    ("ha_cluster_corosync_rings{@}", "=> 1 @"),
    ("ha_cluster_corosync_ring_errors{@}", "=> 0 @"),
];

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    let programs = ["prometheus", "prometheus-alertmanager", "tinyproxy"];
    if let Some(name) = programs.iter().find(|it| !Path::new("/usr/bin").join(it).exists()) {
        runner.score.skipped.push(format!("monitoring needs Debian's program {name}"));
        return Ok(());
    }
    start(runner)?;
    healthy(runner);
    add_alerts(runner);
    failed_start(runner);
    lost_node(runner)?;
    dashboard(runner);
    recovery(runner);
    unready_node(runner);
    stopped_cluster(runner);
    Ok(())
}

/// Repeats a command until its output has all patterns.
fn wait(runner: &mut Runner, name: &str, host: usize, line: &str, patterns: &[&str]) -> String {
    runner.step(name, host, line).has(patterns).eventually().check()
}

/// Repeats a Prometheus query until its result has the pattern.
fn query(runner: &mut Runner, name: &str, expression: &str, pattern: &str) {
    let line = format!("promtool query instant http://{}:9090 '{expression}'", address(1));
    wait(runner, name, 1, &line, &[pattern]);
}

fn alertmanager_query() -> String {
    format!("amtool alert query --alertmanager.url=http://{}:9093", address(1))
}

fn scrape(host: usize) -> String {
    format!("curl -sS http://{}:9664/metrics", address(host))
}

/// A command line that prints the HTTP status of `path` on hosts 1 to 3; 000 means no response.
fn health(path: &str) -> String {
    let each = |n| {
        format!("curl -s -o /dev/null -w '%{{http_code}} ' 'http://{}:9664{path}'; ", address(n))
    };
    (1..=3).map(each).collect::<String>() + "echo"
}

fn start(runner: &mut Runner) -> io::Result<()> {
    (1..=3).try_for_each(|n| runner.lab.reset(n, MODERN_CONF))?;
    runner.start_all()?;
    let targets: Vec<String> = (1..=3).map(|n| format!("'{}:9664'", address(n))).collect();
    let configuration = format!(
        "global: {{scrape_interval: 2s, evaluation_interval: 2s}}\n\
         rule_files: [/run/lab/rules.yml]\n\
         scrape_configs: [{{job_name: shop, static_configs: [{{targets: [{}]}}]}}]\n",
        targets.join(", ")
    );
    runner.lab.share("prometheus.yml", &configuration)?;
    runner.lab.share("rules.yml", &fs_err::read_to_string(runner.tree.join(RULES))?)?;
    runner.lab.share("receivers.py", include_str!("../../agents/receivers.py"))?;
    let prometheus = [
        "prometheus",
        "--config.file=/run/lab/prometheus.yml",
        "--storage.tsdb.path=/var/lib/prometheus-test",
        &format!("--web.listen-address={}:9090", address(1)),
    ];
    runner.lab.start(1, &prometheus, "/var/log/prometheus.out")?;
    runner.lab.share("alertmanager.yml", "route: {receiver: none}\nreceivers: [{name: none}]\n")?;
    let alertmanager = [
        "prometheus-alertmanager",
        "--config.file=/run/lab/alertmanager.yml",
        "--storage.path=/var/lib/alertmanager-test",
        "--cluster.listen-address=",
        &format!("--web.listen-address={}:9093", address(1)),
    ];
    runner.lab.start(1, &alertmanager, "/var/log/alertmanager.out")?;
    let proxy = format!("Listen {}\nPort 8888\nBasicAuth ops open-sesame\n", address(1));
    runner.lab.share("tinyproxy.conf", &proxy)?;
    runner.lab.start(
        1,
        &["tinyproxy", "-d", "-c", "/run/lab/tinyproxy.conf"],
        "/var/log/proxy.out",
    )?;
    let receivers = ["/run/lab/receivers.py", &address(1).to_string(), "/run/lab"];
    runner.lab.start(1, &receivers, "/var/log/receivers.out")?;
    for n in 1..=3 {
        // Plain hosts share their ports, so each server listens only on its host's address.
        let server = ["quorate", "web", "--listen", "none", "--metrics", &address(n).to_string()];
        runner.lab.start(n, &server, "/var/log/web.out")?;
    }
    let line = "printf '%s\\n' 'property stonith-enabled=false' \
        'primitive web ocf:pacemaker:Dummy \
         meta migration-threshold=3 op monitor interval=2s timeout=60s' \
        'location not-1 web -inf: pacemaker01' 'location not-3 web -inf: pacemaker03' \
        'primitive db ocf:pacemaker:Stateful' 'clone db-clone db meta promotable=true' \
        'location primary db-clone role=Promoted 1000: pacemaker01' commit \
        | crm --force configure && crm_resource --wait";
    runner.step("a web server and a database are started", 1, line).check();
    Ok(())
}

fn healthy(runner: &mut Runner) {
    wait(runner, "all nodes are healthy", 1, &health("/health"), &["200 200 200"]);
    wait(runner, "one node runs web", 1, &health("/health/web"), &["503 200 503"]);
    wait(
        runner,
        "one node runs the promoted database",
        1,
        &health("/health/db?role=promoted"),
        &["200 503 503"],
    );
    query(runner, "Prometheus scrapes all nodes", "sum(up)", "=> 3 @");
    let selector = format!("instance=\"{}:9664\"", address(2));
    for (expression, result) in EXPORTER_QUERIES {
        let name = format!("  {}", expression.replace("@,", "").replace("{@}", ""));
        query(runner, &name, &expression.replace('@', &selector), result);
    }
    let line = format!("{} | promtool check metrics 2>&1 | sed 's/^/lint: /' | cat -n", scrape(1));
    runner
        .step("promtool rejects only a metric name kept from ha_cluster_exporter", 1, &line)
        .has(&["1\tlint: ha_cluster_pacemaker_fail_count *_count"])
        .lacks(&["2\tlint"])
        .check();
    let survived = r#"min(quorate_node_loss_survived{node="pacemaker02"})"#;
    query(runner, "web would not survive the loss of its node", survived, "=> 0 @");
}

fn add_alerts(runner: &mut Runner) {
    let host = address(1);
    let line = format!(
        "quorate alert add webhook http://{host}:8080/s3cret && \
         quorate alert add mail ops@example.com --via {host}:2525 --tls none --level act,watch"
    );
    runner.step("two alerts are added", 1, &line).has(&["Signing key, for the receiver: "]).check();
    // The receivers open this port last.
    runner.await_port("the webhook", 1, 8080);
    runner
        .step("both alerts deliver a test message", 1, "quorate alert test")
        .has(&["mail: delivered"])
        .check();
    let line = format!("quorate alert add webhook http://{host}:8080/busy");
    runner.step("a third alert gets an unused name", 1, &line).has(&["alert webhook-2"]).check();
    let line = format!(
        "quorate alert add webhook http://{host}:9093/api/v2/alerts --name pager \
         --proxy http://ops:open-sesame@{host}:8888"
    );
    runner.step("an alert for Alertmanager is added, with a proxy", 1, &line).check();
    runner
        .step(
            "no listing shows the secret part of the URL",
            1,
            "quorate alert list; crm configure show",
        )
        .has(&["webhook *act *http://*:8080/", "alert webhook *quorate-alert-webhook"])
        .lacks(&["s3cret", "open-sesame"])
        .check();
}

fn failed_start(runner: &mut Runner) {
    let line = "crm resource param web set fail_start_on pacemaker02";
    runner.step("a change makes web fail to start", 2, line).check();
    let (text, says) =
        ("web cannot start on any node.", "web is configured to fail on pacemaker02");
    runner
        .step("crm status lists the problem", 3, "crm status problems")
        .has(&[&format!("act   {text}"), says, "crm resource cleanup web"])
        .fails()
        .eventually()
        .check();
    runner
        .step("  plain crm status omits the problem in a pipe", 3, "crm status")
        .lacks(&[text])
        .check();
    let warning = format!("act      cluster: {text}");
    runner
        .step("quorate doctor lists the problem", 3, "quorate doctor")
        .has(&[&warning])
        .any_status()
        .check();
    wait(
        runner,
        "the health check of web fails on all nodes",
        1,
        &health("/health/web"),
        &["503 503 503"],
    );
    let pending = r#"ALERTS{alertname="ServiceDown", subject="web"}"#;
    query(runner, "the Prometheus rule ServiceDown matches", pending, "=> 1 @");
    let posted = format!("/s3cret t=*,v1=* {{*\"problem\":\"resource_stopped:web\"*{says}");
    wait(runner, "the webhook receives the problem", 1, "cat /run/lab/posts", &[&posted]);
    wait(
        runner,
        "a busy webhook receives the problem on a retry",
        1,
        "cat /run/lab/posts",
        &["/busy *any node"],
    );
    let firing = format!("resource_stopped *modern: {text}");
    wait(runner, "Alertmanager has the problem", 1, &alertmanager_query(), &[&firing]);
    wait(runner, "  it came through the proxy", 1, "cat /var/log/proxy.out", &[":9093"]);
    let subject = format!("Subject: modern: {text}");
    wait(runner, "the problem is mailed", 1, "cat /run/lab/mails", &[&subject, says]);
    let results = ["\"alert\":\"webhook-2\"*503", "\"alert\":\"webhook-2\"*any node"];
    wait(
        runner,
        "the journal of events has the delivery results",
        2,
        "cat /var/lib/pacemaker/events/*",
        &results,
    );
}

fn lost_node(runner: &mut Runner) -> io::Result<()> {
    runner.lab.power_off(3)?;
    let patterns = ["pacemaker03 was lost at ", "No vote is left to spare"];
    wait(runner, "the loss of a node is mailed", 1, "cat /run/lab/mails", &patterns);
    runner.step("its fencing is confirmed", 1, "stonith_admin --confirm pacemaker03").check();
    let fenced = r#"max(quorate_fencing_total{target="pacemaker03", result="ok"})"#;
    query(runner, "  the metrics count the fencing", fenced, "=> 1 @");
    Ok(())
}

/// Checks that every query of the dashboard returns data. The earlier failures provide it.
fn dashboard(runner: &mut Runner) {
    let lines = DASHBOARD.lines().filter_map(|line| line.trim().strip_prefix("\"expr\": \""));
    for quoted in lines {
        let expression = quoted.trim_end_matches(',').trim_end_matches('"').replace("\\\"", "\"");
        let name = format!("dashboard: {}", expression.chars().take(80).collect::<String>());
        query(runner, &name, &expression.replace("$job", "shop"), "=> ");
    }
}

fn recovery(runner: &mut Runner) {
    let line = "crm resource param web delete fail_start_on && crm resource cleanup web";
    runner.step("web is repaired", 1, line).check();
    let over = "/s3cret *\"kind\":\"problem_over\"*Resolved after *web cannot start on any node.";
    wait(runner, "the webhook receives the end of the problem", 1, "cat /run/lab/posts", &[over]);
    let step = runner.step("Alertmanager resolves the problem", 1, &alertmanager_query());
    step.has(&["Alertname"]).lacks(&["resource_stopped"]).eventually().check();
    let line = "echo $(grep -c '^/s3cret.*is configured to fail' /run/lab/posts) in all";
    runner.step("  the webhook received the failure only once", 1, line).has(&["1 in all"]).check();
    let line = "quorate alert remove webhook-2 && quorate alert list";
    runner.step("an alert is removed", 1, line).has(&["mail "]).lacks(&["webhook-2"]).check();
}

fn unready_node(runner: &mut Runner) {
    let line = "crm --force configure primitive shop ocf:pacemaker:Dummy op readiness validate=true \
        command='crm_node -n | grep 01' && crm configure location home shop 1000: pacemaker01";
    runner.step("a standby lacks what a service needs", 1, line).check();
    let series = [
        r#"quorate_resource_ready{node="pacemaker01",resource="shop"} 1"#,
        r#"quorate_resource_ready{node="pacemaker02",resource="shop"} 0"#,
        r#"quorate_problem{kind="not_ready",level="act",subject="shop"} 1"#,
    ];
    wait(runner, "  the metrics show it", 1, &scrape(1), &series);
    let posted = "/s3cret *pacemaker02 cannot run shop: its readiness command";
    wait(runner, "  the webhook receives it", 1, "cat /run/lab/posts", &[posted]);
}

fn stopped_cluster(runner: &mut Runner) {
    runner.step("Pacemaker is stopped on a node", 2, "pacemakerd --shutdown").check();
    let down = [
        r#"ha_cluster_scrape_success{collector="pacemaker"} 0"#,
        r#"ha_cluster_scrape_success{collector="corosync"} 1"#,
        r#"quorate_daemon_up{daemon="pacemaker-based"} 0"#,
        r#"quorate_problem{kind="cluster_down",level="act",subject="pacemaker02"} 1"#,
    ];
    wait(runner, "that node's metrics report the stop", 2, &scrape(2), &down);
    wait(runner, "that node's health check fails", 1, &health("/health"), &["200 503 000"]);
    let patterns = ["The cluster does not run on pacemaker02."];
    runner
        .step("crm status reports the stop", 2, "crm status problems")
        .has(&patterns)
        .fails()
        .check();
}
