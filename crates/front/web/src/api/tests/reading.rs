//! Tests the API routes that only read: state, lists, errors, events and the API reference.

use events::{ActionResult, At, Draft, EventData};
use futures_util::StreamExt;
use serde_json::json;

use super::fixture::{Cluster, nina, token};
use crate::api::description::operations;
use crate::auth::Role;
use crate::model::Time;
use crate::snapshot::{Readings, Snapshot, Source};
use crate::state::LiveEvent;

/// Appends an action on n2 to the journal of events, `at_s` seconds after a fixed time. Its exit
/// reason contains a secret.
fn action(cluster: &Cluster, at_s: i64, resource: &str, task: &str, result: ActionResult) {
    let data = EventData::Action {
        resource: resource.into(),
        task: task.into(),
        interval_s: if task == "monitor" { 2.0 } else { 0.0 },
        result,
        code: if result == ActionResult::Ok { 0 } else { 7 },
        says: Some("the password hunter2-db is wrong".into()),
        took_s: None,
        transition: None,
    };
    let draft = Draft { at: At((1_800_000_000 + at_s) * 1000), ..Draft::new(data) };
    cluster.state.backend().journal.append(draft, "n2").unwrap();
}

#[tokio::test]
async fn nodes_and_resources_are_described() {
    let cluster = Cluster::new();
    let status = cluster.get("/status").await.json;
    assert_eq!((&status["cluster"], &status["dc"]), (&json!("shop"), &json!("n1")));
    assert_eq!((&status["live"], &status["at_rest"]), (&json!(true), &json!(true)));
    assert_eq!(
        (&status["nodes"]["online"], &status["resources"]["running"]),
        (&json!(3), &json!(5))
    );
    let node = cluster.get("/nodes/n1").await.json;
    assert_eq!(node["ran"], json!(["ip", "httpd", "cache"]));
    assert_eq!(node["attributes"], json!({"bmc-password": "******", "site": "east"}));
    let clone = cluster.get("/resources/caches").await.json;
    assert_eq!((&clone["agent"], &clone["state"]), (&json!("ocf:test:Dummy"), &json!("running")));
    assert_eq!(clone["instances"].as_array().unwrap().len(), 3);
    assert_eq!(cluster.get("/resources/ip").await.json["group"], "web");
    assert_eq!(cluster.get("/resources/httpd").await.json["may_run"], json!(["n1", "n2", "n3"]));
    cluster.fail_db();
    let db = cluster.get("/resources/db").await.json;
    assert_eq!(db["parameters"], json!({"password": "******", "user": "shop"}));
    assert_eq!(db["may_run"], json!(["n1", "n3"]));
    let failure = &db["failures"][0];
    assert_eq!(failure["says"], "login with ****** failed <b>");
    assert_eq!((&failure["node"], &failure["final"]), (&json!("n2"), &json!(true)));
    assert_eq!(cluster.get("/resources/db/operations?failed=true").await.each("task"), ["start"]);
    assert_eq!(cluster.get("/problems?kind=resource_failed").await.each("subject"), ["db"]);
}

#[tokio::test]
async fn lists_are_filtered_and_paged() {
    let cluster = Cluster::new();
    for (query, expected) in [
        ("kind=group,clone", &["caches", "web"][..]),
        ("node=n2&kind=primitive", &["cache", "db"]),
        ("find=h*&find=*b", &["db", "hidden", "httpd", "web"]),
        ("state=failed", &[]),
    ] {
        let reply = cluster.get(&format!("/resources?{query}")).await;
        let mut found = reply.each("id");
        found.sort_unstable();
        assert_eq!(found, expected, "{query}");
    }
    let (mut next, mut seen) = (json!("/resources?kind=primitive&limit=2"), Vec::new());
    while let Some(path) = next.as_str() {
        let page = cluster.get(path).await;
        seen.push(page.each("id").join(" "));
        next = page.json["next"].clone();
    }
    assert_eq!(seen.len(), 3);
    assert_eq!(seen.join(" "), cluster.get("/resources?kind=primitive").await.each("id").join(" "));
}

#[tokio::test]
async fn invalid_requests_get_problem_documents() {
    let cluster = Cluster::new();
    for path in [
        "/status?x=1",
        "/nodes?state=asleep",
        "/nodes?limit=0",
        "/nodes?limit=1001",
        "/nodes?limit=1&limit=2",
        "/nodes?after=%21",
        "/nodes/%ff",
        "/resources?node=n9",
        "/events?since=yesterday",
        "/events?after=1",
        "/whatif?node_fail=n9",
        "/survive?failures=3",
        "/explain/db?at=../../../etc/passwd",
    ] {
        cluster.get(path).await.assert_error(400, "invalid");
    }
    for path in ["/nothing", "/changes/x", "/changes/7", "/plans/x", "/agents/lsb:%2Fetc%2Fpasswd"]
    {
        cluster.get(path).await.assert_error(404, "unknown");
    }
    let typo = cluster.get("/resources?stat=failed").await;
    assert_eq!(typo.assert_error(400, "invalid").json["errors"][0]["near"][0], "state");
    assert_eq!(cluster.get("/resources/htpd").await.json["near"], json!(["httpd"]));
    let reader = token(Role::Read);
    let wrong_method = cluster.send(&reader, "PUT /status", &[], "").await;
    assert_eq!(wrong_method.assert_error(405, "method").headers["allow"], "GET,HEAD");
    let html = [("accept", "text/html")];
    cluster.send(&reader, "GET /status", &html, "").await.assert_error(406, "format");
}

#[tokio::test]
async fn an_etag_lasts_until_the_content_changes() {
    let (cluster, reader) = (Cluster::new(), token(Role::Read));
    let first = cluster.get("/resources/db").await;
    let known = [("if-none-match", first.headers["etag"].to_str().unwrap())];
    let again = cluster.send(&reader, "GET /resources/db", &known, "").await;
    assert_eq!((again.status, again.text.as_str()), (304, ""));
    let head = cluster.send(&reader, "HEAD /resources/db", &[], "").await;
    assert_eq!(head.headers["etag"], first.headers["etag"]);
    cluster.fail_db();
    assert_eq!(cluster.send(&reader, "GET /resources/db", &known, "").await.status, 200);
}

/// `Cluster::send` checks each response for secrets.
#[tokio::test]
async fn no_route_reveals_a_secret_or_a_hidden_resource_or_lets_a_reader_write() {
    let cluster = Cluster::new();
    let set = |id, value| json!({"op": "set", "resource": id, "name": "password", "value": value});
    let change =
        cluster.change(json!([set("hidden", "hunter2-db"), set("ip", "node-key-77")])).await;
    cluster.fail_db();
    action(&cluster, 0, "db", "start", ActionResult::Failed);
    action(&cluster, 1, "hidden", "start", ActionResult::Failed);
    let incident = cluster.get("/incidents").await.each("id")[1].to_owned();
    let (before, description) = (cluster.cib(), cluster.get("/openapi.json").await.json);
    let mut tried = 0;
    for (path, method, operation) in operations(&description) {
        let id = if path.starts_with("/incidents") { incident.as_str() } else { "db" };
        let path = (path.replace("{id}", id).replace("{name}", "n1").replace("{what}", "db"))
            .replace("{number}", &change.json["number"].to_string())
            .replace("{agent}", "ocf:test:Dummy");
        let line = format!("{} {path}", method.to_uppercase());
        if method != "get" || path == "/tokens" {
            let json = [("content-type", "application/json")];
            cluster.send(&token(Role::Read), &line, &json, "{}").await.assert_error(403, "role");
            continue;
        }
        let formats = operation["responses"]["200"]["content"].as_object().unwrap().keys();
        for format in formats.filter(|format| *format != "text/event-stream") {
            let expected =
                if path.starts_with("/plans") || path.starts_with("/agents") { 404 } else { 200 };
            for caller in [token(Role::Read), token(Role::Administer), nina()] {
                let reply = cluster.send(&caller, &line, &[("accept", format)], "").await;
                assert_eq!(reply.status, expected, "{line}: {}", reply.text);
                assert!(
                    caller.account.is_none() || !reply.text.contains("hidden"),
                    "{line}: {}",
                    reply.text
                );
            }
            tried += 1;
        }
    }
    assert!(tried >= 20, "{tried}");
    assert_eq!(cluster.cib(), before);
    assert!(cluster.get("/configuration").await.text.contains("https://chat.example/…"));
}

#[tokio::test]
async fn a_stopped_cluster_shows_its_last_state_and_refuses_changes() {
    let cluster = Cluster::new();
    assert!(!cluster.get("/nodes").await.headers.contains_key("quorate-as-of"));
    let stop = json!([{"op": "stop", "resource": "db"}]);
    let plan = cluster.plan(stop.clone()).await;
    let (source, as_of) = (Source::LastKnown, Time::from_ms(1_800_000_000_250));
    cluster.state.publish(Snapshot::new(Readings {
        source,
        as_of,
        ..Readings::of_cib(cluster.cib(), "n1")
    }));
    let db = cluster.get("/resources/db").await;
    assert_eq!(db.json["instances"][0]["node"], "n2");
    assert_eq!(db.headers["quorate-as-of"], "2027-01-15T08:00:00.250Z");
    assert_eq!(cluster.get("/status").await.json["live"], false);
    assert_eq!(cluster.get("/problems").await.each("kind"), ["cluster_down"]);
    cluster.commit(&plan).await.assert_error(503, "cluster-down");
    cluster.store(cluster.cib().with("have-quorum", "0"));
    cluster.plan(stop).await.assert_error(503, "no-quorum");
}

#[tokio::test]
async fn a_stream_resumes_without_gaps_or_duplicates() {
    let cluster = Cluster::new();
    for (at, task) in [(0, "monitor"), (1, "stop"), (4, "start")] {
        let result = if at == 0 { ActionResult::Failed } else { ActionResult::Ok };
        action(&cluster, at, "db", task, result);
    }
    let listed = cluster.get("/events?resource=db&limit=2").await;
    assert_eq!(listed.each("task"), ["monitor", "stop"]);
    assert_eq!(cluster.get(listed.json["next"].as_str().unwrap()).await.each("task"), ["start"]);
    assert_eq!(cluster.get("/incidents").await.json["items"][0]["away_s"], json!({"db": 6.0}));
    let headers = [("accept", "text/event-stream"), ("last-event-id", listed.each("id")[0])];
    let response =
        cluster.respond(&token(Role::Read), "GET /events?resource=db", &headers, "").await;
    action(&cluster, 5, "ip", "start", ActionResult::Ok);
    action(&cluster, 6, "db", "promote", ActionResult::Ok);
    for record in cluster.state.backend().journal.tail(3).unwrap() {
        cluster.state.live_events().send(LiveEvent::Event(record.event.into())).unwrap();
    }
    cluster.state.live_events().send(LiveEvent::Reset).unwrap();
    let (mut chunks, mut text) = (response.into_body().into_data_stream(), String::new());
    while !text.contains("event: reset") {
        let chunk = tokio::time::timeout(needs::DEADLINE, chunks.next()).await;
        text.push_str(str::from_utf8(&chunk.unwrap().unwrap().unwrap()).unwrap());
    }
    let tasks: Vec<&str> =
        text.split("\"task\":\"").skip(1).filter_map(|it| it.split('"').next()).collect();
    assert_eq!(tasks, ["stop", "start", "promote"], "{text}");
    assert!(text.contains("event: action") && !text.contains("hunter2"), "{text}");
}

#[tokio::test]
async fn the_loss_of_a_node_has_its_own_incident() {
    let cluster = Cluster::new();
    action(&cluster, 0, "db", "monitor", ActionResult::Failed);
    for (at_s, node) in [(5, "n3"), (6, "n2")] {
        let lost = Draft::new(EventData::Node { state: events::NodeState::Lost });
        let draft = Draft { at: At((1_800_000_000 + at_s) * 1000), ..lost };
        cluster.state.backend().journal.append(draft, node).unwrap();
    }
    let incidents = cluster.get("/incidents").await;
    assert_eq!(incidents.each("headline")[0], "n3 is lost.");
    assert_eq!(incidents.json["items"][0]["nodes"], json!(["n2", "n3"]));
    assert_eq!(incidents.json["items"][1]["events"], 1);
}

#[tokio::test]
async fn the_reference_lists_routes_and_errors() {
    let cluster = Cluster::new();
    let page = cluster.get("/api/").await.text;
    assert!(page.contains("7630/api/v1/nodes/node1") && page.contains("--json '{"), "{page}");
    assert!(cluster.get("/api/errors").await.text.contains("id=\"plan-outdated\""));
    let description = cluster.get("/openapi.json").await;
    for name in description.text.split("\"#/components/schemas/").skip(1) {
        let name = name.split('"').next().unwrap();
        assert!(description.json["components"]["schemas"][name].is_object(), "{name}");
    }
}
