//! Tests the `/metrics` and `/health` routes and the Prometheus alert rules.

use std::time::Duration;

use axum::body::Body;
use axum::http::Request;
use programs::Program;
use status::problems::{Link, Votes};
use status::{FenceEvent, FenceState};
use tower::ServiceExt;

use super::*;
use crate::snapshot::{Engine, Member, Readings, Source};

/// n1 runs `ip` of the group `site` and the promoted `db`. `web` runs on n1 unless it has failed.
/// `web_failures` is its fail count.
fn readings(web_failures: Option<&str>) -> Readings {
    let agent = "class='ocf' provider='pacemaker' type='Dummy'";
    let history = |id: &str, task: &str| {
        format!(
            "<lrm_resource id='{id}' {agent}><lrm_rsc_op id='{id}_last_0' operation='{task}' \
             operation_key='{id}_{task}_0' transition-key='1:1:0:x' call-id='1' rc-code='0' \
             op-status='0' interval='0' exec-time='1500'/></lrm_resource>"
        )
    };
    let state = |node: u8, attributes: &str, histories: &str| {
        format!(
            "<node_state id='{node}' uname='n{node}' in_ccm='true' crmd='online' join='member' \
             expected='member'><transient_attributes id='{node}'><instance_attributes id='s{node}'>\
             {attributes}</instance_attributes></transient_attributes><lrm id='{node}'>\
             <lrm_resources>{histories}</lrm_resources></lrm></node_state>"
        )
    };
    let attributes = format!(
        "<nvpair id='f' name='fail-count-web#monitor_10000' value='{}'/>\
         <nvpair id='n' name='note' value='a&quot;b\\c&#10;d'/>\
         <nvpair id='p' name='db-password' value='hunter2'/>\
         <nvpair id='m' name='master-db' value='10'/>",
        web_failures.unwrap_or("0")
    );
    let web = history("web", if web_failures.is_some() { "stop" } else { "start" });
    let cib = format!(
        "<cib validate-with='pacemaker-3.9' crm_feature_set='3.16.1' have-quorum='1' dc-uuid='1' \
         cib-last-written='Sat Nov 21 00:46:14 2026'><configuration><crm_config>\
         <cluster_property_set id='o'><nvpair id='o1' name='stonith-enabled' value='false'/>\
         </cluster_property_set></crm_config>\
         <nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes><resources>\
         <group id='site'><primitive id='ip' {agent}><operations><op id='ip-start' name='start' \
         interval='0' timeout='2min'/></operations></primitive><primitive id='web' {agent}/></group>\
         <clone id='db-clone'><meta_attributes id='c'><nvpair id='c1' name='promotable' \
         value='true'/><nvpair id='c2' name='clone-max' value='4'/></meta_attributes>\
         <primitive id='db' {agent}/></clone></resources><constraints><rsc_location id='ban' \
         rsc='site' node='n2' role='Started' score='-INFINITY'/></constraints><op_defaults>\
         <meta_attributes id='d'><nvpair id='d1' name='timeout' value='45s'/></meta_attributes>\
         </op_defaults></configuration><status>{}{}</status></cib>",
        state(1, &attributes, &[history("ip", "start"), web, history("db", "promote")].concat()),
        state(2, "", &history("db", "start")),
    );
    let mut readings = Readings::of_cib(xml::parse(&cib).unwrap(), "n1");
    let link = |peer: &str, number, up| Link { peer: peer.into(), number, up };
    readings.observed.links = vec![link("n2", 0, true), link("n2", 1, false), link("n3", 0, false)];
    readings.observed.votes =
        Some(Votes { quorate: true, total: 3, expected: 3, highest_expected: 3, needed: 2 });
    readings.daemons = vec![("corosync", true)];
    readings.engine = Some(Engine {
        node_id: 1,
        ring_id: Some("1.a".into()),
        members: (1..=2).map(|id| Member { id, name: format!("n{id}"), votes: 1 }).collect(),
        own_addresses: [(0, "10.0.0.1".to_owned()), (1, "10.1.0.1".to_owned())].into(),
        token_timeout_ms: Some(3000),
        ..Engine::default()
    });
    readings
}

/// The readings of a node on which the cluster has stopped.
fn down() -> Readings {
    let daemons = vec![("corosync", false)];
    Readings { source: Source::LastKnown, engine: None, daemons, ..readings(None) }
}

/// The routes of the metrics port, with the channel that feeds them snapshots.
struct Port {
    snapshots: watch::Sender<Arc<Snapshot>>,
    router: Router,
}

impl Port {
    fn new(readings: Readings) -> Port {
        let (snapshots, receiver) = watch::channel(Arc::new(Snapshot::new(readings)));
        let router = routes(receiver, token::Sampler::default(), storage::Poller::default());
        Port { snapshots, router }
    }

    fn set(&self, readings: Readings) {
        self.snapshots.send_replace(Arc::new(Snapshot::new(readings)));
    }

    /// The status, a space and the body.
    async fn get(&self, path: &str) -> String {
        let request = Request::get(path).body(Body::empty()).unwrap();
        let response = self.router.clone().oneshot(request).await.unwrap();
        let status = response.status().as_u16();
        let body = axum::body::to_bytes(response.into_body(), usize::MAX).await.unwrap();
        format!("{status} {}", String::from_utf8_lossy(&body).trim_end())
    }
}

fn assert_series(text: &str, expected: &[&str]) {
    for series in expected {
        let count = text.lines().filter(|line| line.ends_with(series)).count();
        assert_eq!(count, 1, "{series} in\n{text}");
    }
}

#[tokio::test]
async fn the_series_of_the_exporter_and_ours() {
    let text = Port::new(readings(Some("INFINITY"))).get("/metrics").await;
    assert_series(
        &text,
        &[
            r#"ha_cluster_pacemaker_nodes{node="n1",status="dc",type="member"} 1"#,
            r#"ha_cluster_pacemaker_nodes{node="n2",status="dc",type="member"} 0"#,
            r#"{agent="ocf:pacemaker:Dummy",clone="",group="site",managed="true",node="n1",resource="ip",role="started",status="active"} 1"#,
            r#"clone="db-clone",group="",managed="true",node="n1",resource="db",role="promoted",status="active"} 1"#,
            r#"node="",resource="db",role="stopped",status="active"} 0"#,
            r#"ha_cluster_pacemaker_fail_count{node="n1",resource="web"} +Inf"#,
            r#"ha_cluster_pacemaker_migration_threshold{node="n2",resource="db"} 1000000"#,
            r#"_location_constraints{constraint="ban",node="n2",resource="site",role="started"} -Inf"#,
            r#"ha_cluster_pacemaker_node_attributes{name="note",node="n1",value="a\"b\\c\nd"} 1"#,
            "ha_cluster_pacemaker_stonith_enabled 0",
            r#"ha_cluster_corosync_quorum_votes{type="quorum"} 2"#,
            r#"ha_cluster_corosync_member_votes{local="true",node="n1",node_id="1"} 1"#,
            r#"ha_cluster_corosync_member_votes{local="false",node="Qdevice",node_id="0"} 1"#,
            r#"ha_cluster_corosync_rings{address="10.0.0.1",node_id="1",number="0",ring_id="1.a"} 1"#,
            "ha_cluster_corosync_ring_errors 1",
            r#"ha_cluster_scrape_success{collector="pacemaker"} 1"#,
            r#"quorate_problem{kind="resource_stopped",level="act",subject="web"} 1"#,
            r#"quorate_action_duration_seconds{node="n1",resource="ip",task="start"} 1.5"#,
            r#"quorate_action_timeout_seconds{node="n1",resource="ip",task="start"} 120"#,
            r#"quorate_action_timeout_seconds{node="n1",resource="db",task="promote"} 45"#,
            r#"quorate_link_up{link="1",peer="n2"} 0"#,
            "quorate_token_timeout_seconds 3",
        ],
    );
    assert!(text.contains("\nha_cluster_pacemaker_config_last_change 179"));
    assert!(!text.contains("hunter2"));
}

#[tokio::test]
async fn a_stopped_cluster_has_no_outdated_series() {
    let port = Port::new(readings(None));
    assert!(port.get("/metrics").await.contains("ha_cluster_pacemaker_nodes"));
    port.set(down());
    let text = port.get("/metrics").await;
    assert_series(
        &text,
        &[
            r#"ha_cluster_scrape_success{collector="pacemaker"} 0"#,
            r#"ha_cluster_scrape_success{collector="corosync"} 0"#,
            r#"quorate_daemon_up{daemon="corosync"} 0"#,
            r#"quorate_problem{kind="cluster_down",level="act",subject="n1"} 1"#,
        ],
    );
    assert!(text.starts_with("200 "));
    assert!(!text.contains("ha_cluster_pacemaker_") && !text.contains("ha_cluster_corosync_"));
}

#[test]
fn counters_follow_the_snapshots() {
    let (mut counters, begun) = (Counters::default(), Instant::now());
    let at = |seconds| begun + Duration::from_secs(seconds);
    let fenced = |completed, state| FenceEvent {
        target: "n2".into(),
        completed,
        state,
        ..FenceEvent::default()
    };
    let history = [fenced(5, FenceState::Success), fenced(i64::MAX, FenceState::Failed)];
    for (seconds, mut readings) in [
        (0, readings(None)),
        (10, readings(Some("2"))),
        (12, readings(Some("2"))),
        (13, readings(None)),
        (20, readings(Some("INFINITY"))),
        (21, down()),
        (50, readings(Some("INFINITY"))),
    ] {
        readings.observed.fencing = history.to_vec();
        counters.observe(&Snapshot::new(readings), at(seconds));
    }
    let mut out = Exposition::default();
    counters.write(&mut out, at(55));
    assert_series(
        &out.finish(),
        &[
            r#"quorate_resource_away_seconds_total{resource="web"} 9"#,
            r#"quorate_resource_away_seconds_total{resource="ip"} 0"#,
            r#"quorate_resource_recoveries_total{node="n1",resource="web"} 3"#,
            r#"quorate_resource_recoveries_total{node="n2",resource="db"} 0"#,
            r#"quorate_fencing_total{result="failed",target="n2"} 1"#,
            r#"quorate_fencing_total{result="ok",target="n2"} 0"#,
        ],
    );
}

#[tokio::test]
async fn health_is_about_this_node() {
    let port = Port::new(readings(None));
    let check = async |expected: &[(&str, &str)]| {
        for (path, reply) in expected {
            assert!(port.get(path).await.starts_with(reply), "{path}: {}", port.get(path).await);
        }
    };
    check(&[
        ("/health", "200 online"),
        ("/health/site", "200 running"),
        ("/health/db?role=promoted", "200 promoted"),
        ("/health/db-clone?role=promoted", "200 promoted"),
        ("/health/db?role=unpromoted", "503 other-role"),
        ("/health/db?rol=promoted", "400 "),
        ("/health?role=promoted", "400 "),
        ("/health/nothing", "503 unknown"),
    ])
    .await;
    port.set(Readings { node: "n2".into(), ..readings(None) });
    check(&[("/health/web", "503 stopped"), ("/health/db?role=unpromoted", "200 ")]).await;
    port.set(readings(Some("1")));
    check(&[("/health/site", "503 stopped"), ("/health/ip", "200 ")]).await;
    let mut alone = readings(None);
    alone.observed.votes = Some(Votes::default());
    port.set(alone);
    check(&[("/health", "503 no-quorum"), ("/health/db?role=promoted", "503 no-quorum")]).await;
    port.set(down());
    check(&[("/health", "503 down"), ("/health/web", "503 down")]).await;
}

fn promtool(args: &[&str], input: &str) -> (bool, String) {
    let promtool = Program::new("promtool").args(args).current_dir(env!("CARGO_MANIFEST_DIR"));
    let output = promtool.input(input).output(needs::DEADLINE).unwrap();
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    (output.status.success(), text)
}

#[tokio::test]
async fn promtool_accepts_the_metrics() {
    if !needs::program("promtool") {
        return;
    }
    let reply = Port::new(readings(Some("INFINITY"))).get("/metrics").await;
    let (_, findings) = promtool(&["check", "metrics"], &format!("{}\n", &reply["200 ".len()..]));
    // Only histograms should end in `_count`, but dashboards use the exporter's name.
    let names: Vec<&str> = findings.lines().filter_map(|line| line.split(' ').next()).collect();
    assert_eq!(names, ["ha_cluster_pacemaker_fail_count"], "{findings}");
}

#[test]
fn each_alert_rule_fires() {
    if !needs::program("promtool") {
        return;
    }
    let (passed, text) = promtool(&["test", "rules", "src/metrics/rules.test.yml"], "");
    assert!(passed, "{text}");
    let rules = include_str!("../../../../../share/usr/share/quorate/quorate.rules.yml");
    for name in rules.lines().filter_map(|line| line.strip_prefix("  - alert: ")) {
        assert!(include_str!("rules.test.yml").contains(name), "{name} has no test");
    }
}
