//! Tests the operations that begin and cancel a failover test. No cluster acts on the CIB file, so
//! the test stays at its first step.

use plans::jobs::failover_test::{FailoverTest, Stage};
use serde_json::{Value, json};
use status::jobs::Job;

use super::fixture::{Cluster, nina, token};
use crate::auth::Role;

fn test(resource: &str) -> Value {
    json!([{"op": "test", "resource": resource}])
}

fn cancel(job: &str) -> Value {
    json!([{"op": "cancel", "job": job}])
}

#[tokio::test]
async fn an_operator_begins_and_cancels_a_test() {
    let (cluster, operator) = (Cluster::new(), token(Role::Operate));
    let before = cluster.cib();
    let plan = cluster.plan_as(&operator, test("httpd")).await;
    assert_eq!(
        plan.json["steps"],
        json!(["move web to n2", "move web to n3", "return web to n1"]),
        "{}",
        plan.text
    );
    assert!(plan.json["undoable"] == false && plan.text.contains("because it has no check"));
    assert_eq!(cluster.cib(), before);
    let commit = cluster.commit_as(&operator, &plan).await;
    assert_eq!(commit.json["test"]["resource"], "web", "{}", commit.text);
    assert!(commit.json["test"]["step"].is_string() && commit.json["test"]["result"].is_null());
    let stage = || FailoverTest::of(&cluster.cib()).unwrap().unwrap().stage;
    assert_eq!(stage(), Stage::Resting);
    assert!(
        cluster.plan(test("db")).await.assert_error(422, "refused").text.contains("planned work")
    );

    cluster.plan_as(&token(Role::Read), cancel("test")).await.assert_error(403, "role");
    assert_eq!(cluster.plan_as(&nina(), cancel("test")).await.status, 403);
    let plan = cluster.plan_as(&operator, cancel("test")).await;
    assert_eq!(plan.json["commands"], json!(["quorate jobs cancel test"]), "{}", plan.text);
    assert_eq!(stage(), Stage::Resting);
    assert!(cluster.commit_as(&operator, &plan).await.json["test"].is_null());
    assert_eq!(stage(), Stage::Returning { has_cleared: false });
}

#[tokio::test]
async fn a_test_that_cannot_run_is_refused_before_any_move() {
    let cluster = Cluster::new();
    cluster.plan_as(&token(Role::Read), test("web")).await.assert_error(403, "role");
    assert_eq!(cluster.plan_as(&nina(), test("db")).await.status, 403);
    let both = json!([{"op": "stop", "resource": "db"}, test("web")[0]]);
    for (ops, status, why) in [
        (test("wbe"), 400, "no resource"),
        (test("caches"), 422, "several nodes"),
        (both, 400, "only operation"),
        (cancel("test"), 422, "No failover test"),
        (cancel("turn"), 400, "Only the job"),
    ] {
        let reply = cluster.plan(ops).await;
        assert!(reply.status == status && reply.text.contains(why), "{}", reply.text);
    }
    cluster.fail_db();
    assert!(cluster.plan(test("db")).await.text.contains("Cannot test db on n2"));

    let outdated = cluster.plan(test("web")).await;
    cluster.change(json!([{"op": "standby", "node": "n2"}])).await;
    assert_eq!(cluster.commit(&outdated).await.json["needs_force"], true);
    assert_eq!(FailoverTest::of(&cluster.cib()), Ok(None));
    let body = json!({"do": test("web"), "force": true}).to_string();
    let headers = [("content-type", "application/json")];
    let forced = cluster.send(&token(Role::Administer), "POST /plans", &headers, &body).await;
    assert_eq!(
        forced.json["steps"],
        json!(["move web to n3", "return web to n1"]),
        "{}",
        forced.text
    );
    assert!(forced.text.contains("n2 is left out. It is in standby."));
}
