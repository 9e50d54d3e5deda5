//! Tests the HTTP API on a running cluster: plans, events, fencing, lost daemons and random
//! requests.

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};

use fs_err as fs;
use serde_json::{Value, json};

use super::http::{Request, Response};
use super::{LOG, Web, output, url};
use crate::acceptance::wait::{DEADLINE, wait_for};
use crate::acceptance::{Runner, fencing};
use lab::name;

const SECRET: &str = "hunter2-secret";

/// Node 1's API, with the token of the role `administer`.
struct Api<'a>(&'a Web);

impl Api<'_> {
    fn get(&self, path: &str) -> Request {
        self.0.get(1, &format!("/api/v1{path}")).token(&self.0.administer)
    }

    fn post(&self, path: &str) -> Request {
        self.0.post(1, &format!("/api/v1{path}")).token(&self.0.administer)
    }

    /// Waits until `GET path` returns status 200 and these texts.
    fn shows(&self, runner: &mut Runner, name: &str, path: &str, texts: &[&str]) {
        self.get(path).until(|it| it.is(200, texts)).check(runner, name, 200, texts);
    }

    /// Waits until the cluster is idle, then plans and commits the operations.
    fn change(&self, ops: &Value) -> Response {
        self.get("/status").until(|it| it.is(200, &["\"at_rest\":true"]));
        change(|path| self.post(path), ops)
    }
}

/// Plans the operations and commits the plan. Returns the last response.
fn change(post: impl Fn(&str) -> Request, ops: &Value) -> Response {
    let mut response = post("/plans").json(&json!({ "do": ops }).to_string()).send();
    let mut plan = response.json();
    // The cluster may have started an unrelated action since the plan was made. The commit is then
    // rejected with a new plan, so commit that one.
    for _ in 0..5 {
        let Some(id) = plan["id"].as_str() else { break };
        response = post(&format!("/plans/{id}/commit")).header("Prefer: wait=100").send();
        plan = response.json()["plan"].take();
    }
    response
}

/// An event stream that curl writes to a file.
struct Stream(Child, PathBuf);

impl Stream {
    fn open(request: Request, file: PathBuf) -> io::Result<Stream> {
        let request = request.header("Accept: text/event-stream").option("--max-time", "900");
        Ok(Stream(request.command().stdout(File::create(&file)?).spawn()?, file))
    }

    fn check(&self, runner: &mut Runner, name: &str, texts: &[&str]) {
        let read = || fs::read_to_string(&self.1).unwrap_or_default();
        let has_all = wait_for(|| texts.iter().all(|text| read().contains(text))).is_some();
        runner.verdict(
            name,
            has_all
                .then_some(())
                .ok_or_else(|| format!("expected {texts:?} in the stream, got:\n{}", read())),
        );
    }
}

impl Drop for Stream {
    fn drop(&mut self) {
        // curl may have ended already.
        drop((self.0.kill(), self.0.wait()));
    }
}

pub(crate) fn run(runner: &mut Runner) -> io::Result<()> {
    let web = super::start_with(runner, fencing::agents_everywhere)?;
    let api = Api(&web);
    let ready = ["\"live\":true", "\"online\":3", "\"votes\":3", "\"at_rest\":true"];
    api.shows(runner, "the status has three nodes and their votes", "/status", &ready);
    api.shows(runner, "a node has its link", &format!("/nodes/{}", name(2)), &["\"up\":true"]);
    let cursor = api.get("/status").send().json()["cursor"].as_str().unwrap_or_default().to_owned();
    let stream = Stream::open(api.get("/events"), runner.lab.shared().join("events"))?;
    stream.check(runner, "a stream opens", &["subscribed"]);
    changes(runner, &api);
    same_as_the_shell(runner, &api)?;
    failure(runner, &api)?;
    access_control(runner, &web)?;
    lost_daemons(runner, &api)?;
    let kinds = ["event: change", "event: action", "event: problem\n", "event: problem_over"];
    stream.check(runner, "the stream has changes, actions and problems", &kinds);
    let resumed = api.get("/events").header(&format!("Last-Event-ID: {cursor}"));
    Stream::open(resumed, runner.lab.shared().join("resumed"))?.check(
        runner,
        "a stream resumes",
        &kinds,
    );
    api.shows(runner, "the fencing is an incident", "/incidents", &[&name(3)]);
    random_requests(runner, &web)
}

/// Each operation and the shell command that its plan names must give the same configuration.
fn same_as_the_shell(runner: &mut Runner, api: &Api<'_>) -> io::Result<()> {
    let (resource, node) = ("web", name(3));
    let of_resource = |op| json!({"op": op, "resource": resource});
    let of_node = |op| json!({"op": op, "node": node});
    let ops = [
        of_resource("stop"),
        of_resource("start"),
        of_resource("unmanage"),
        of_resource("manage"),
        json!({"op": "move", "resource": resource, "to": node}),
        json!({"op": "ban", "resource": resource, "node": name(1)}),
        of_resource("clear"),
        of_node("standby"),
        of_node("online"),
        of_node("maintenance"),
        of_node("ready"),
        json!({"op": "set", "resource": resource, "section": "meta", "name": "priority", "value": "2"}),
        json!({"op": "set", "resource": resource, "section": "meta", "name": "priority", "value": null}),
        json!({"op": "set", "node": node, "name": "rack", "value": "7"}),
        json!({"op": "set", "name": "cluster-delay", "value": "70s"}),
    ];
    // The order of attributes has no meaning.
    let configuration = "crm_resource --wait && cibadmin -Q -o configuration | python3 -c \
        'import sys, xml.etree.ElementTree as xml; print(xml.canonicalize(sys.stdin.read()))'";
    for op in ops {
        output(runner, 1, &format!("{configuration} >/run/before.xml"))?;
        let plan = api.post("/plans").json(&json!({"do": [op]}).to_string()).send().json();
        let commands = plan["commands"].as_array().into_iter().flatten().filter_map(Value::as_str);
        let commands = Vec::from_iter(commands).join(" && ");
        api.change(&json!([op]));
        let line = format!(
            "{configuration} >/run/api.xml && ! cmp -s /run/before.xml /run/api.xml && \
             cibadmin -R -o configuration -x /run/before.xml && crm_resource --wait && \
             {commands} && {configuration} | diff /run/api.xml -"
        );
        runner.step(&format!("{op} equals `{commands}`"), 1, &line).check();
    }
    Ok(())
}

fn changes(runner: &mut Runner, api: &Api<'_>) {
    let text = format!(
        "primitive web ocf:pacemaker:Dummy params passwd={SECRET} op monitor interval=1h\n\
         primitive hidden ocf:pacemaker:Dummy\n\
         location home web 100: {}\n\
         primitive power stonith:fence_lab_switch params pcmk_host_list={}\n\
         location power-home power 100: {}\n",
        name(2),
        name(3),
        name(1),
    );
    let done = ["\"at_rest\":true", "\"errors\":[]", "\"not_running\":[]"];
    let runs_on = |n| format!("\"instances\":[{{\"node\":\"{}\"", name(n));
    api.change(&json!([{"op": "configure", "text": text}])).check(
        runner,
        "resources are configured",
        200,
        &done,
    );
    let shown = [&runs_on(2), "\"passwd\":\"******\""];
    api.get("/resources/web").send().check(
        runner,
        "the resource runs after the commit",
        200,
        &shown,
    );
    let moved = api.change(&json!([{"op": "move", "resource": "web", "to": name(1)}]));
    api.get("/resources/web").send().check(runner, "a resource is moved", 200, &[&runs_on(1)]);
    let number = moved.json()["number"].take();
    let line = format!("{number}  *web/token:administer by hacluster on {}", name(1));
    runner
        .step("quorate changes names the token", 1, "quorate changes")
        .has(&[&line])
        .eventually()
        .check();
    let undone = api.change(&json!([{"op": "undo", "change": number}]));
    undone.check(runner, "the move is undone", 200, &[&format!("\"undoes\":{number}")]);
    api.get("/resources/web").send().check(runner, "the resource is back", 200, &[&runs_on(2)]);
    let deleted = api.change(&json!([{"op": "delete", "objects": ["hidden"]}]));
    deleted.check(runner, "a running resource is stopped and deleted", 200, &done);
    api.get("/resources/hidden").send().check(runner, "  it is gone", 404, &[]);
    let undone = api.change(&json!([{"op": "undo", "change": deleted.json()["number"]}]));
    undone.check(runner, "  that is undone", 200, &done);
    api.shows(runner, "  it runs again", "/resources/hidden", &["\"state\":\"running\""]);
    api.change(&json!([{"op": "restart", "resource": "web"}])).check(
        runner,
        "a resource is restarted",
        200,
        &done,
    );
    let standby = format!("crm node standby {} reboot", name(3));
    runner.step("a node is put in standby until its reboot", 1, &standby).check();
    let path = format!("/nodes/{}", name(3));
    api.shows(runner, "the API shows the standby", &path, &["\"standby\":true"]);
    api.change(&json!([{"op": "online", "node": name(3)}])).check(
        runner,
        "the node is set online",
        200,
        &done,
    );
    api.shows(runner, "the API shows that the standby has ended", &path, &["\"standby\":false"]);
    api.shows(
        runner,
        "the API returns an agent's metadata",
        "/agents/ocf:pacemaker:Dummy",
        &["\"name\":\"state\""],
    );
    let token = r#"{"name":"short","role":"read","lifetime_s":600}"#;
    api.post("/tokens").json(token).send().check(runner, "a token is created", 201, &["quorate_"]);
    let remove = api.0.request(1, "DELETE", "/api/v1/tokens/short").token(&api.0.administer);
    remove.send().check(runner, "the token is removed", 204, &[]);
}

fn failure(runner: &mut Runner, api: &Api<'_>) -> io::Result<()> {
    output(runner, 1, &format!("crm_resource --fail -r web -N {}", name(2)))?;
    api.shows(runner, "a failure is listed as a problem", "/problems", &["resource_failed:web"]);
    let cleanup = api.change(&json!([{"op": "cleanup", "resource": "web"}]));
    cleanup.check(runner, "the resource is cleaned up", 200, &["\"errors\":[]"]);
    api.shows(
        runner,
        "the cleanup has cleared the failure",
        "/resources/web",
        &["\"failures\":[]", "\"running\""],
    );
    Ok(())
}

/// Fuzzes the API with Schemathesis, whose path is in `QUORATE_SCHEMATHESIS`. It sends requests
/// only to the server of this test cluster.
fn random_requests(runner: &mut Runner, web: &Web) -> io::Result<()> {
    let program = std::env::var_os("QUORATE_SCHEMATHESIS").filter(|path| Path::new(path).exists());
    let Some(program) = program else {
        runner.score.skipped.push(
            "random requests need the path of the schemathesis program in QUORATE_SCHEMATHESIS"
                .into(),
        );
        return Ok(());
    };
    let checks = "not_a_server_error,status_code_conformance,content_type_conformance,\
                  response_schema_conformance";
    let seconds = std::env::var("QUORATE_SCHEMATHESIS_SECONDS").unwrap_or_else(|_| "35".into());
    let result = Command::new(program)
        .args(["run", &url(1, "/api/v1/openapi.json"), "--checks", checks, "--max-time", &seconds])
        .args(["--header", &format!("Authorization: Bearer {}", web.administer)])
        .arg("--tls-verify")
        .arg(&web.ca)
        .args(["--phases", "examples,coverage,fuzzing", "--max-examples", "20", "--seed", "1"])
        .args(["--suppress-health-check", "all", "--generation-database", "none", "--no-color"])
        .args(["--request-timeout", &DEADLINE.to_string(), "--max-redirects", "0"])
        // It would remove its own token, whose name it learns from the responses.
        .args(["--exclude-method", "DELETE"])
        .env("NO_PROXY", "*")
        .env("no_proxy", "*")
        .current_dir(runner.lab.shared())
        .output()?;
    let text = String::from_utf8_lossy(&result.stdout) + String::from_utf8_lossy(&result.stderr);
    let summary =
        text.lines().filter(|line| line.contains("generated") || line.contains("Tested:"));
    summary.for_each(|line| println!("     schemathesis: {}", line.trim()));
    let verdict = if result.status.success() { Ok(()) } else { Err(text.into_owned()) };
    runner.verdict("random requests get no 5xx, and responses match openapi.json", verdict);
    runner.step("the server did not panic", 1, &format!("cat {LOG}")).lacks(&["panicked"]).check();
    Ok(())
}

fn access_control(runner: &mut Runner, web: &Web) -> io::Result<()> {
    super::enable_acls(runner);
    let (olga, nina) = (web.login(1, "olga")?, web.login(1, "nina")?);
    let me = web.get(1, "/api/v1/me").session(&olga);
    me.until(|it| it.json()["role"] == "operate").check(runner, "ACLs give a role", 200, &[]);
    let post = |path: &str| web.post(1, &format!("/api/v1{path}")).session(&olga);
    let stop = change(post, &json!([{"op": "stop", "resource": "web"}]));
    stop.check(runner, "an operator stops a resource", 200, &["\"by\":\"olga\""]);
    runner
        .step("quorate changes names the operator", 1, "quorate changes")
        .has(&["web by olga"])
        .eventually()
        .check();
    let fence = change(post, &json!([{"op": "fence", "node": name(3), "sure": name(3)}]));
    fence.check(runner, "an operator without write access to the node may not fence it", 403, &[]);
    for path in ["resources", "configuration", "changes", "events", "survive"] {
        let response = web.get(1, &format!("/api/v1/{path}")).session(&nina).send();
        let is_clean = !response.body.contains(SECRET) && !response.body.contains("hidden");
        let verdict = (response.is(200, &["web"]) && is_clean).then_some(());
        runner.verdict(
            &format!("{path}: no secret or hidden resource is shown"),
            verdict.ok_or(response.body),
        );
    }
    Ok(())
}

fn lost_daemons(runner: &mut Runner, api: &Api<'_>) -> io::Result<()> {
    let fence = json!([{"op": "fence", "node": name(3), "sure": name(3), "action": "off"}]);
    // The fence agent creates this file, and reports success once it is removed.
    let power_request = runner.lab.shared().join("orders").join(name(3));
    let fenced = std::thread::scope(|scope| {
        let request = scope.spawn(|| api.change(&fence));
        if wait_for(|| power_request.exists() || request.is_finished()).is_some()
            && power_request.exists()
        {
            runner.lab.power_off(3)?;
            fs::remove_file(&power_request)?;
        }
        request.join().map_err(|_| {
            io::Error::other("the thread of the fence request panicked; please report this bug")
        })
    })?;
    fenced.check(runner, "a node is fenced", 200, &["\"errors\":[]"]);
    let path = format!("/nodes/{}", name(3));
    // `done` is the state of the node's fencing operation.
    api.shows(runner, "the node is off", &path, &["\"state\":\"offline\"", "\"state\":\"done\""]);
    runner.lab.power_off(2)?;
    api.shows(
        runner,
        "quorum is lost",
        "/status",
        &["\"live\":false", "\"has\":false", "quorate-as-of"],
    );
    let start = json!({"do": [{"op": "start", "resource": "web"}]}).to_string();
    api.post("/plans").json(&start).send().check(runner, "plans are refused", 503, &["no-quorum"]);
    output(runner, 1, "pacemakerd --shutdown")?;
    api.shows(runner, "the cluster is down", "/problems", &["cluster_down"]);
    api.shows(runner, "the last known state is still served", "/resources/web", &["quorate-as-of"]);
    runner.step("Pacemaker has exited", 1, "! pgrep ^pacemaker").eventually().check();
    runner.step("the engine stops too", 1, "corosync-cfgtool -H").check();
    api.shows(runner, "the votes are unknown", "/status", &["\"votes\":null"]);
    runner.step("the engine has exited", 1, "! pgrep -x corosync").eventually().check();
    runner.lab.start_cluster(1)?;
    runner.start_all()?;
    api.shows(runner, "the server reconnects", "/status", &["\"live\":true"]);
    Ok(())
}
