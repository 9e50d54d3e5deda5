//! Tests the API routes that change the cluster: plans, commits, conflicts, undo and permissions.

use serde_json::{Value, json};

use super::fixture::{Cluster, nina, token};
use crate::auth::Role;

fn option(name: &str, value: &str) -> Value {
    json!([{"op": "set", "name": name, "value": value}])
}

fn configure(text: &str) -> Value {
    json!([{"op": "configure", "text": text}])
}

#[tokio::test]
async fn an_invalid_value_or_a_fatal_timeout_needs_force() {
    let cluster = Cluster::new();
    for (value, reason) in [("soon", "invalid value 'soon'"), ("10s", "would stop Pacemaker on n1")]
    {
        let ops = option("stonith-watchdog-timeout", value);
        let refused = cluster.plan(ops.clone()).await;
        assert_eq!((refused.status, &refused.json["needs_force"]), (422, &json!(true)));
        assert!(refused.text.contains(reason), "{}", refused.text);
        let body = json!({"do": ops, "force": true}).to_string();
        let (caller, headers) = (token(Role::Administer), [("content-type", "application/json")]);
        let forced = cluster.send(&caller, "POST /plans", &headers, &body).await;
        assert!(forced.json["warnings"].to_string().contains(reason), "{}", forced.text);
        assert!(matches!(cluster.commit(&forced).await.status, 200 | 202));
    }
}

#[tokio::test]
async fn an_invalid_address_is_refused() {
    let ops = configure("primitive typo ocf:quorate:IPaddr params ip=10.0.0.1000");
    let refused = Cluster::new().plan(ops).await;
    assert!(refused.status == 422 && refused.text.contains("`ip` must be"), "{}", refused.text);
}

#[tokio::test]
async fn each_operation_predicts_its_steps_and_names_its_command() {
    let cluster = Cluster::new();
    let before = cluster.cib();
    for (op, step, command) in [
        (json!({"op": "stop", "resource": "web"}), "stop httpd on n1", "quorate service stop web"),
        (json!({"op": "stop", "resource": "db"}), "stop db on n2", "crm resource stop db"),
        (
            json!({"op": "restart", "resource": "ip"}),
            "restart httpd on n1",
            "crm_resource --restart -r ip",
        ),
        (
            json!({"op": "move", "resource": "db", "to": "n3"}),
            "start db on n3",
            "crm resource move db n3",
        ),
        (
            json!({"op": "ban", "resource": "caches", "node": "n3"}),
            "stop cache on n3",
            "crm resource ban caches n3",
        ),
        (
            json!({"op": "standby", "node": "n2", "reason": "RAM"}),
            "stop db on n2",
            "crm node standby n2",
        ),
        (json!({"op": "fence", "node": "n2", "sure": "n2"}), "fence n2", "crm node fence n2"),
        (
            json!({"op": "set", "resource": "db", "name": "user", "value": "it's"}),
            "start db on n2",
            r"crm resource param db set user 'it'\''s'",
        ),
        (
            json!({"op": "set", "resource": "db", "name": "password", "value": "T000/hook-path"}),
            "start db on n2",
            "crm resource param db set password '******'",
        ),
    ] {
        let plan = cluster.plan(json!([op])).await;
        assert!(
            plan.json["steps"].as_array().is_some_and(|all| all.contains(&json!(step))),
            "{op}: {}",
            plan.text
        );
        assert_eq!(plan.json["commands"], json!([command]));
    }
    assert_eq!(cluster.cib(), before);
    cluster.fail_db();
    let plan = cluster.plan(json!([{"op": "cleanup", "resource": "db"}])).await.json;
    assert_eq!(plan["steps"][0], "clear the failures of db on n2");
    assert_eq!(plan["in_the_end"][0]["to"], json!([{"node": "n2", "role": "started"}]));
    assert_eq!(plan["undoable"], false);
    let nowhere = ["n1", "n3"].map(|node| json!({"op": "ban", "resource": "db", "node": node}));
    assert_eq!(cluster.plan(json!(nowhere)).await.json["not_running"][0]["resource"], "db");
}

#[tokio::test]
async fn opposite_operations_restore_the_state() {
    let cluster = Cluster::new();
    for (there, back, path, member) in [
        ("stop", "start", "/resources/db", "state"),
        ("unmanage", "manage", "/resources/db", "managed"),
        ("ban", "clear", "/resources/db", "may_run"),
        ("standby", "online", "/nodes/n2", "standby"),
        ("maintenance", "ready", "/nodes/n2", "maintenance"),
    ] {
        let op = |op| match path {
            "/nodes/n2" => json!([{"op": op, "node": "n2"}]),
            _ => json!([{"op": op, "resource": "db"}]),
        };
        let before = cluster.get(path).await.json[member].clone();
        cluster.change(op(there)).await;
        assert_ne!(cluster.get(path).await.json[member], before, "{there}");
        cluster.change(op(back)).await;
        assert_eq!(cluster.get(path).await.json[member], before, "{back}");
    }
}

#[tokio::test]
async fn invalid_operations_name_their_place() {
    let cluster = Cluster::new();
    for (op, status, at) in [
        (json!({"op": "stop", "resource": "htpd"}), 400, "/do/0/resource"),
        (json!({"op": "stop", "resource": "db", "node": "n1"}), 400, "/do/0"),
        (json!(["stop", "db"]), 400, "/do/0"),
        (json!({"op": "move", "resource": "db", "to": "n9"}), 400, "/do/0/to"),
        (
            json!({"op": "ban", "resource": "db", "until": "2001-01-01T00:00:00Z"}),
            400,
            "/do/0/until",
        ),
        (json!({"op": "fence", "node": "n2", "sure": "n3"}), 400, "/do/0/sure"),
        (json!({"op": "confirm_off", "node": "n2", "sure": "n2"}), 422, "/do/0"),
        (json!({"op": "set", "name": "cluster-delay"}), 400, "/do/0"),
        (json!({"op": "set", "name": "a'b", "value": "1"}), 400, "/do/0/name"),
        (json!({"op": "set", "name": "a", "value": "\u{0}"}), 400, "/do/0/value"),
        (
            json!({"op": "set", "resource": "ip", "name": "passwd", "value": "******"}),
            400,
            "/do/0/value",
        ),
        (json!({"op": "configure"}), 400, "/do/0"),
        (json!({"op": "configure", "xml": "<cib"}), 422, "/do/0/xml"),
        (
            json!({"op": "configure", "xml": "<configuration><nodes><x/></nodes></configuration>"}),
            422,
            "/do",
        ),
        (json!({"op": "undo", "change": 77}), 400, "/do/0/change"),
    ] {
        let reply = cluster.plan(json!([op])).await;
        assert_eq!(
            (reply.status, &reply.json["errors"][0]["at"]),
            (status, &json!(at)),
            "{op}: {}",
            reply.text
        );
    }
    cluster.plan(json!([])).await.assert_error(400, "invalid");
    cluster.plan(option("a", &"x".repeat(1 << 20))).await.assert_error(413, "size");
    cluster.send(&token(Role::Operate), "POST /plans", &[], "{}").await.assert_error(415, "format");
}

#[tokio::test]
async fn a_commit_happens_once_and_only_for_its_author() {
    let cluster = Cluster::new();
    let plan = cluster.plan(option("cluster-delay", "70s")).await;
    cluster.commit_as(&token(Role::Operate), &plan).await.assert_error(409, "plan-ended");
    let (first, second) = tokio::join!(cluster.commit(&plan), cluster.commit(&plan));
    assert_eq!(first.json["number"].to_string(), cluster.cib().get("epoch").unwrap());
    assert_eq!(
        (&first.json["number"], &first.json["by"]),
        (&second.json["number"], &json!("token:administer"))
    );
    let line = format!("POST /plans/{}/commit", plan.json["id"].as_str().unwrap());
    let waited = cluster.send(&token(Role::Administer), &line, &[("prefer", "wait=60")], "").await;
    assert_eq!((waited.status, &waited.json["at_rest"]), (200, &json!(true)));
    cluster.change(option("cluster-delay", "80s")).await;
    assert_eq!(cluster.commit(&plan).await.json, waited.json);
    assert!(cluster.cib().to_text().contains("80s"));
}

#[tokio::test]
async fn concurrent_changes_merge_conflict_or_outdate_a_plan() {
    let cluster = Cluster::new();
    cluster.change(option("cluster-delay", "60s")).await;
    let password =
        |value| json!([{"op": "set", "resource": "db", "name": "password", "value": value}]);
    let (delay, limit) = (
        cluster.plan(option("cluster-delay", "70s")).await,
        cluster.plan(option("batch-limit", "9")).await,
    );
    let (secret, moved) = (
        cluster.plan(password("node-key-77")).await,
        cluster.plan(json!([{"op": "move", "resource": "db", "to": "n3"}])).await,
    );
    cluster.change(option("cluster-delay", "80s")).await;
    cluster.change(password("T000/hook-path")).await;
    let conflict = cluster.commit(&delay).await;
    let found = &conflict.assert_error(409, "conflict").json["conflicts"][0];
    assert_eq!([&found["yours"], &found["theirs"], &found["was"]], ["70s", "80s", "60s"]);
    cluster.commit(&secret).await.assert_error(409, "conflict");
    cluster.change(json!([{"op": "standby", "node": "n3"}])).await;
    let outdated = cluster.commit(&moved).await;
    assert_eq!(outdated.assert_error(409, "plan-outdated").json["plan"]["steps"], json!([]));
    assert!(!cluster.cib().to_text().contains("cli-prefer"));
    assert!(cluster.commit(&limit).await.json["number"].is_i64());
    let all = cluster.cib().to_text();
    assert!(all.contains("80s") && all.contains("batch-limit"));
}

#[tokio::test]
async fn a_change_is_listed_and_undone_unless_a_later_one_conflicts() {
    let cluster = Cluster::new();
    let user = |value| json!([{"op": "set", "resource": "db", "name": "user", "value": value}]);
    let first = cluster.change(user("a")).await.json["number"].clone();
    let second = cluster.change(user("b")).await.json["number"].clone();
    let listed = cluster.get("/changes?object=db&by=token:ci&limit=1").await.json;
    assert_eq!(listed["items"][0]["changes"], json!(["db: user=b (was a)"]));
    assert_eq!(
        cluster.get(listed["next"].as_str().unwrap()).await.json["items"][0]["number"],
        first
    );
    cluster.plan(json!([{"op": "undo", "change": first}])).await.assert_error(409, "in-the-way");
    let undo = cluster.change(json!([{"op": "undo", "change": second}])).await.json;
    assert_eq!(cluster.get(&format!("/changes/{}", undo["number"])).await.json["undoes"], second);
    assert_eq!(cluster.get("/resources/db").await.json["parameters"]["user"], "a");
}

#[tokio::test]
async fn the_shown_configuration_replaces_itself_without_a_change() {
    let cluster = Cluster::new();
    for (format, member) in [("text/plain", "text"), ("application/xml", "xml")] {
        let shown =
            cluster.send(&token(Role::Read), "GET /configuration", &[("accept", format)], "").await;
        let saved = format!("\u{feff}{}", shown.text.replace('\n', "\r\n"));
        let plan = cluster.plan(json!([{"op": "configure", member: saved, "replace": true}])).await;
        assert_eq!(
            (&plan.json["changes"], &plan.json["steps"]),
            (&json!([]), &json!([])),
            "{}",
            plan.text
        );
        assert_eq!(cluster.commit(&plan).await.json["number"], Value::Null);
    }
}

#[tokio::test]
async fn replacing_keeps_tokens_and_the_options_of_the_controller() {
    let cluster = Cluster::new();
    let text = "property stonith-enabled=false";
    cluster.change(json!([{"op": "configure", "text": text, "replace": true}])).await;
    let shown = cluster.get("/configuration").await.text;
    assert!(shown.contains("token-ci") && shown.contains("cluster-name=shop"), "{shown}");
    assert!(!shown.contains("primitive"), "{shown}");
}

#[tokio::test]
async fn configuration_text_is_never_a_command() {
    let cluster = Cluster::new();
    let mark = cluster.state.backend().store.join("mark");
    let program = cluster.state.backend().store.join("program");
    std::fs::write(&program, format!("#!/bin/sh\ntouch {}\n", mark.display())).unwrap();
    std::fs::set_permissions(&program, std::os::unix::fs::PermissionsExt::from_mode(0o755))
        .unwrap();
    let (mark_path, program) = (mark.display(), program.display());
    for text in [
        format!("!touch {mark_path}"),
        format!("save {mark_path}"),
        format!("filter \"touch {mark_path}\""),
        format!("load update {program}"),
        "up\nresource stop db".to_owned(),
        format!("primitive x ocf:heartbeat:{program}"),
        format!("primitive x ocf:../../../../..:.{program}"),
        format!("primitive x lsb:{program}"),
        format!("xml <primitive id='x' class='ocf' provider='p' type='{program}'/>"),
    ] {
        cluster.plan(configure(&text)).await.assert_error(422, "refused");
        assert!(!mark.exists(), "{text}");
    }
}

#[tokio::test]
async fn roles_and_acls_limit_operations() {
    let cluster = Cluster::new();
    let refused = cluster.plan_as(&token(Role::Operate), option("batch-limit", "1")).await;
    assert_eq!(refused.assert_error(403, "role").json["needs"], "administer");
    for op in [
        json!({"op": "stop", "resource": "web"}),
        json!({"op": "restart", "resource": "web"}),
        json!({"op": "cleanup", "resource": "web"}),
        json!({"op": "cleanup"}),
        json!({"op": "standby", "node": "n1"}),
        json!({"op": "fence", "node": "n1", "sure": "n1"}),
    ] {
        cluster.plan_as(&nina(), json!([op])).await.assert_error(403, "role");
    }
    let unseen = cluster.plan_as(&nina(), json!([{"op": "stop", "resource": "hidden"}])).await;
    unseen.assert_error(400, "invalid");
    let plan = cluster.plan_as(&nina(), json!([{"op": "stop", "resource": "db"}])).await;
    let commit = cluster.commit_as(&nina(), &plan).await;
    assert_eq!(
        (&commit.json["by"], &commit.json["objects"]),
        (&json!("nina"), &json!(["db"])),
        "{}",
        commit.text
    );
    let all = cluster.cib().to_text();
    assert!(all.contains("hidden-home") && all.contains("hunter2-db") && all.contains("Stopped"));
}

#[tokio::test]
async fn a_caller_s_oldest_plans_are_dropped() {
    let (cluster, operator) = (Cluster::new(), token(Role::Operate));
    let ops = json!([{"op": "clear", "resource": "db"}]);
    let (others, first) =
        (cluster.plan_as(&operator, ops.clone()).await, cluster.plan(ops.clone()).await);
    for _ in 0..32 {
        assert_eq!(cluster.plan(ops.clone()).await.status, 201);
    }
    cluster.commit(&first).await.assert_error(409, "plan-ended");
    assert_eq!(cluster.commit_as(&operator, &others).await.json["by"], "token:operate");
}
