//! Tests what each role may read and change, on every route of `quorate web`. The users and their
//! roles are described at [`enable_acls`].

use std::io;

use serde_json::json;

use super::super::http::{Request, Response};
use super::super::{Web, enable_acls, output};
use crate::acceptance::Runner;

/// The node that gets the requests.
const NODE: usize = 2;
/// A part of every secret.
const SECRET: &str = "canary";
/// A part of the name of the resource that `nina` may not see.
const HIDDEN: &str = "vault";

const SETUP: &str = "printf '%s\\n' \
    'primitive db ocf:pacemaker:Dummy params passwd=canary-old fake=\"PGPASSWORD=canary-6 psql\"' \
    'primitive hidden-vault ocf:pacemaker:Dummy params passwd=canary-2' \
    | crm configure load update - && \
    cibadmin -M -o configuration -X '<configuration><alerts><alert id=\"hook\" path=\"/bin/true\">\
    <recipient id=\"hook-to\" value=\"https://chat.invalid/canary-3\"/></alert></alerts></configuration>' && \
    crm_attribute -N pacemaker01 -n site-secret -v canary-4 && \
    attrd_updater -n db-password -U canary-5 && \
    crm_resource -r db -p fake -v 'https://:443/?token=canary-7' && \
    crm_resource -r db -p passwd -v canary-new && crm_resource --wait && \
    crm_resource --fail -r hidden-vault -N $(crm_resource -QWr hidden-vault) && \
    crm_resource --wait";

/// The web page's routes. [`unlisted_links`] reports links to any others.
const PAGES: [&str; 10] = [
    "/",
    "/resource?id=db",
    "/node?name=pacemaker01",
    "/find?q=*",
    "/changes",
    "/change?number={number}",
    "/result?plan={plan}",
    "/timeline",
    "/events",
    "/edit?resource=db",
];
const STREAMS: [&str; 2] = ["/live?view=/", "/api/v1/events?since=2020-01-01T00:00:00Z"];
const FORMS: [&str; 2] = ["/plan", "/commit"];

/// A method, a path, and the format to ask for.
type Route = (String, String, String);

pub fn run(runner: &mut Runner, web: &Web) -> io::Result<()> {
    enable_acls(runner);
    output(runner, 1, SETUP)?;
    let is_known = |response: &Response| response.body.contains("passwd");
    let changes = web.get(NODE, "/api/v1/changes?limit=1").token(&web.administer);
    let number = changes.until(is_known).json()["items"][0]["number"].to_string();
    let stop = json!({"do": [{"op": "stop", "resource": "db"}]}).to_string();
    let plan = web.post(NODE, "/api/v1/plans").token(&web.administer).json(&stop).send();
    plan.check(runner, "an administrator makes a plan", 201, &[]);
    let plan = plan.json()["id"].as_str().unwrap_or_default().to_owned();
    let routes = routes(web, number.trim_matches('"'), &plan)?;
    let [rita, nina] = [web.login(NODE, "rita")?, web.login(NODE, "nina")?];
    let before = output(runner, NODE, "cibadmin -Q -o configuration")?;
    // `authenticate` adds a token or a session cookie to the request.
    let send = |(method, path, format): &Route, authenticate: &dyn Fn(Request) -> Request| {
        let request = web.request(NODE, method, path).header(&format!("Accept: {format}"));
        let request = authenticate(match path.as_str() {
            "/plan" => request.field("verb", "stop").field("subject", "db"),
            "/commit" => request.field("plan", &plan),
            "/api/v1/plans" => request.json(&stop),
            "/api/v1/tokens" if method == "POST" => {
                request.json(r#"{"name":"x","role":"read","lifetime_s":60}"#)
            }
            _ => request,
        });
        if format == "text/event-stream" { request.sample() } else { request.send() }
    };
    let open = routes.iter().filter(|route| !matches!(send(route, &|it| it).status, 303 | 401));
    let open: Vec<String> = open.map(|route| format!("{route:?}")).collect();
    no_findings(runner, &format!("all {} routes need a login", routes.len()), &open);
    // Description, authentication, and the texts that no response may contain.
    let readers: [(&str, &dyn Fn(Request) -> Request, &[&str]); 3] = [
        ("a read token", &|it| it.token(&web.read), &[SECRET]),
        ("a user with a read role", &|it| it.session(&rita), &[SECRET]),
        ("a user with a hidden resource", &|it| it.session(&nina), &[SECRET, HIDDEN]),
    ];
    for (who, authenticate, secrets) in readers {
        let mut findings = Vec::new();
        let mut all = String::new();
        for route @ (method, path, _) in &routes {
            let response = send(route, authenticate);
            // Routes that a reader may not use.
            let is_for_others =
                ["/tokens", "/plans", "/edit", "/result"].iter().any(|it| path.contains(it));
            let is_expected = match response.status {
                403 => method != "GET" || is_for_others,
                404 | 409 => method == "GET" && (is_for_others || path.contains("/incidents/")),
                200 => method == "GET" && !is_for_others,
                _ => false,
            };
            let leaks = secrets.iter().any(|secret| response.body.contains(secret));
            if leaks || !is_expected {
                let lines = response.body.split_inclusive(['\n', '>', '}']);
                let found: String =
                    lines.filter(|it| secrets.iter().any(|s| it.contains(s))).collect();
                findings.push(format!("{route:?}: {} {found:.500}", response.status));
            }
            all += &response.body;
        }
        findings.extend(unlisted_links(&all));
        // Otherwise empty responses would pass.
        if !all.contains("******") || all.contains(HIDDEN) == secrets.contains(&HIDDEN) {
            findings.push(
                "the responses have no masked secret, or show the wrong set of resources".into(),
            );
        }
        no_findings(runner, &format!("{who} sees no secret and may change nothing"), &findings);
    }
    let is_same = output(runner, NODE, "cibadmin -Q -o configuration")? == before;
    runner.verdict(
        "the configuration is unchanged",
        is_same.then_some(()).ok_or("the readers' requests changed it".into()),
    );
    let line = format!(
        "curl -fsS --noproxy '*' http://127.0.0.1:9664/metrics | grep -e site- -e {SECRET}"
    );
    runner
        .step("metrics have no secret", NODE, &line)
        .has(&["site-secret"])
        .lacks(&[SECRET])
        .check();
    operators(runner, web)
}

fn no_findings(runner: &mut Runner, name: &str, findings: &[String]) {
    runner.verdict(name, findings.is_empty().then_some(()).ok_or_else(|| findings.join("\n")));
}

/// The operations of the OpenAPI description in each of their formats, and the web page's routes.
/// `number` and `plan` identify an existing change and plan, for use in the paths.
fn routes(web: &Web, number: &str, plan: &str) -> io::Result<Vec<Route>> {
    let description = web.get(NODE, "/api/v1/openapi.json").send().json();
    let entries = |value: &serde_json::Value| value.as_object().cloned().unwrap_or_default();
    let mut routes = Vec::new();
    for (path, operations) in entries(&description["paths"]) {
        let path = format!("/api/v1{}", path.trim_start_matches("/api/v1"));
        for (method, operation) in entries(&operations) {
            let mut formats: Vec<String> =
                entries(&operation["responses"]["200"]["content"]).keys().cloned().collect();
            formats.retain(|format| format != "text/event-stream");
            formats.extend(formats.is_empty().then(|| "*/*".into()));
            routes.extend(formats.into_iter().map(|it| (method.to_uppercase(), path.clone(), it)));
        }
    }
    routes.retain(|(_, path, _)| !path.ends_with("openapi.json"));
    if routes.len() < 20 {
        return Err(io::Error::other(format!("openapi.json has fewer than 20 routes: {routes:?}")));
    }
    let route =
        |method: &str, path: &str, format: &str| (method.into(), path.into(), format.into());
    routes.extend(PAGES.map(|path| route("GET", path, "text/html")));
    routes.extend(STREAMS.map(|path| route("GET", path, "text/event-stream")));
    routes.extend(FORMS.map(|path| route("POST", path, "text/html")));
    let values = [
        ("/plans/{id}", "/plans/{plan}"),
        ("/tokens/{name}", "/tokens/operate"),
        ("/whatif", "/whatif?node_fail=pacemaker01"),
        ("{id}", "db"),
        ("{what}", "db"),
        ("{name}", "pacemaker01"),
        ("{agent}", "ocf:pacemaker:Dummy"),
        ("{number}", number),
        ("{plan}", plan),
    ];
    for (_, path, _) in &mut routes {
        *path = values.iter().fold(path.clone(), |path, (name, value)| path.replace(name, value));
    }
    Ok(routes)
}

/// The targets of links and forms that the test does not cover.
fn unlisted_links(html: &str) -> Vec<String> {
    let path = |target: &str| target.split(['?', '#', '"']).next().unwrap_or_default().to_owned();
    let known = PAGES.iter().chain(&FORMS).chain(&["/logout", "/api/"]).map(|target| path(target));
    let known: Vec<String> = known.collect();
    let targets = ["href=\"", "action=\""].into_iter().flat_map(|start| html.split(start).skip(1));
    let mut paths: Vec<String> = targets.map(path).collect();
    paths.retain(|it| it.starts_with('/') && !it.starts_with("/assets/") && !known.contains(it));
    paths.sort();
    paths.dedup();
    paths
        .into_iter()
        .map(|path| format!("the link to {path} is not tested; add it to PAGES in {}", file!()))
        .collect()
}

fn operators(runner: &mut Runner, web: &Web) -> io::Result<()> {
    let [alice, olga] = [web.login(NODE, "alice")?, web.login(NODE, "olga")?];
    let plan = |op: &str| web.post(NODE, "/api/v1/plans").json(&format!(r#"{{"do":[{{{op}}}]}}"#));
    let fence = r#""op":"fence","node":"pacemaker03","sure":"pacemaker03""#;
    let set = r#""op":"set","name":"cluster-delay","value":"70s""#;
    for (name, request, status) in [
        (
            "an operator's ACLs allow a ban",
            plan(r#""op":"ban","resource":"db""#).session(&olga),
            201,
        ),
        (
            "an operator's ACLs deny standby",
            plan(r#""op":"standby","node":"pacemaker03""#).session(&olga),
            403,
        ),
        ("an operator's ACLs deny fencing", plan(fence).session(&olga), 403),
        ("an administrator's ACLs allow fencing", plan(fence).session(&alice), 201),
        ("an operate token may fence", plan(fence).token(&web.operate), 201),
        ("an operate token may not configure", plan(set).token(&web.operate), 403),
        (
            "an operate token may not list tokens",
            web.get(NODE, "/api/v1/tokens").token(&web.operate),
            403,
        ),
    ] {
        request.send().check(runner, name, status, &[]);
    }
    let new = web.post(NODE, "/api/v1/tokens").session(&alice);
    let new = new.json(r#"{"name":"hers","role":"administer","lifetime_s":3600}"#).send();
    new.check(runner, "a user creates a token", 201, &[r#""by":"alice""#]);
    let me = web.get(NODE, "/api/v1/me").token(new.json()["token"].as_str().unwrap_or_default());
    me.send().check(runner, "that token has the role administer", 200, &[r#""role":"administer""#]);
    let demote = "cibadmin -R -X '<acl_target id=\"alice\"><role id=\"reads\"/></acl_target>'";
    output(runner, 1, demote)?;
    let response = me.until(|response| !response.body.contains("administer"));
    response.check(
        runner,
        "the token is limited to reading when its user is",
        200,
        &[r#""role":"read""#],
    );
    Ok(())
}
