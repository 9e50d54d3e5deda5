//! Tests what the page shows and offers for a service.

use status::last_test::{self, LastTest, TestResult};

use super::*;
use crate::model::Time;

/// The group `site` with `files` and `server`, of which the first `running` run on n2.
fn site(running: usize) -> Cluster {
    let mut cluster = Cluster::of(&["n1", "n2", "n3"]);
    cluster.resources += "<group id='site'>";
    cluster.add("files", "");
    cluster.add("server", &parameter("server", "password", SECRET));
    cluster.resources += "</group>";
    ["files", "server"][..running].iter().for_each(|id| cluster.run(id, 1));
    cluster
}

fn between<'a>(html: &'a str, start: &str, end: &str) -> &'a str {
    html.split_once(start).unwrap().1.split_once(end).unwrap().0
}

fn row<'a>(html: &'a str, id: &str) -> &'a str {
    between(between(html, "id=\"board\"", "</table>"), &format!(">{id}</a>"), "</tr>")
}

#[tokio::test]
async fn the_row_of_a_group_has_its_state_and_the_readiness_of_each_node() {
    let report = |node: &str, verdict: CheckResult| {
        let notes = [("files", CheckResult::Passed), ("server", verdict)];
        let resources = notes.map(|(id, it)| (id.into(), vec![it.note("no user")])).into();
        let at = Time::now().s();
        (
            node.into(),
            Report { at, found: Host { resources, ..Host::default() }, ..Report::default() },
        )
    };
    let hosts = [report("n1", CheckResult::Passed), report("n3", CheckResult::Fails)].into();
    let readiness = Arc::new(Readiness { hosts, ..Readiness::default() });
    let overview = async |cluster: Cluster| {
        Site::new(Readings { readiness: readiness.clone(), ..cluster.readings() }).get("/").await
    };
    assert_shows(row(&overview(site(2)).await, "site"), &["n1 ready", "n2 runs", "n3 not ready"]);

    let mut broken = site(1);
    (0..3).for_each(|node| broken.fail("server", node, "No disk"));
    assert_shows(row(&overview(broken).await, "site"), &["runs in part"]);

    assert_shows(
        row(&overview(disabled()).await, "site"),
        &["disabled on all nodes", "not ready: n3"],
    );
}

/// The names in the board's rows, without the fence device.
fn rows(html: &str) -> Vec<&str> {
    let links = between(html, "id=\"board\"", "</table>").split("<a class=\"row\"").skip(1);
    links.map(|it| between(it, ">", "<")).filter(|it| *it != "power").collect()
}

#[tokio::test]
async fn a_service_has_one_row_until_its_parts_are_asked_for_or_fail() {
    let mut cluster = site(2);
    cluster.resources += "<group id='mail'>";
    cluster.add("smtp", &parameter("smtp", "ip", "192.0.2.9"));
    cluster.resources += "</group>";
    cluster.run("smtp", 0);
    let page = Site::new(cluster.readings());
    let html = page.get("/").await;
    assert_eq!(rows(&html), ["site", "mail"]);
    assert_shows(row(&html, "site"), &["show 2 parts", "no check", "n2 runs"]);
    assert!(row(&html, "mail").contains("192.0.2.9"));
    assert!(html.find("Add a service…").unwrap() < html.find("<table").unwrap());
    assert!(row(&html, "site").contains("href=\"/?parts=site#parts-of-site\""));

    let html = page.get("/?parts=site").await;
    assert_eq!(rows(&html), ["site", "files", "server", "mail"]);
    assert!(row(&html, "site").contains("href=\"/#parts-of-site\">hide 2 parts"));
    assert!(row(&html, "mail").contains("href=\"/?parts=mail&amp;parts=site#parts-of-mail\""));
    assert_eq!(rows(&page.get("/?parts=mail&parts=site").await).len(), 5);
    assert!(!page.get(&url::of("/", "parts", AWKWARD)).await.contains("<i>"));

    // The page's own stream keeps the parts.
    let stream = between(&html, "data-live=\"", "\"").replace("&amp;", "&");
    let mut body = page.send(Request::get(stream).body(Body::empty()).unwrap()).await.into_body();
    let mut update = String::new();
    while !update.contains("id=\"summary\"") {
        update += str::from_utf8(body.frame().await.unwrap().unwrap().data_ref().unwrap()).unwrap();
    }
    assert_eq!(rows(&update), ["site", "files", "server", "mail"]);

    cluster.fail("server", 0, "No disk");
    assert_eq!(rows(&Site::new(cluster.readings()).get("/").await), ["site", "server", "mail"]);
}

#[tokio::test]
async fn unknown_readiness_differs_from_may_run_in_shape_and_word() {
    let html = Site::new(site(2).readings()).get("/").await;
    assert!(row(&html, "site").contains("#i-may") && !row(&html, "site").contains("unknown"));
    let hosts = [("n2".into(), Report::default())].into();
    let readiness = Arc::new(Readiness { hosts, ..Readiness::default() });
    let html = Site::new(Readings { readiness, ..site(2).readings() }).get("/").await;
    assert_shows(row(&html, "site"), &["n1 readiness unknown"]);
    assert!(row(&html, "site").contains("#i-unchecked") && !row(&html, "site").contains("#i-may"));
}

fn disabled() -> Cluster {
    let meta = parameter("site", "target-role", "Stopped").replace("instance_", "meta_");
    Cluster { resources: site(0).resources.replace("</group>", &(meta + "</group>")), ..site(0) }
}

#[tokio::test]
async fn a_failed_unit_has_its_last_lines_and_its_fail_count() {
    let mut cluster = site(1);
    let reason = format!("failed: exit-code; log: one | {AWKWARD} | {SECRET}");
    (0..3).for_each(|node| cluster.fail("server", node, &reason));
    cluster.attributes[0].1 = cluster.attributes[0].1.replace("INFINITY", "10");
    let site = Site::new(cluster.readings());
    for target in ["/", "/resource?id=site"] {
        let html = site.get(target).await;
        let lines = format!("<samp>one </samp><samp>{} </samp>", escaped(AWKWARD));
        assert!(html.contains(&lines) && !html.contains(SECRET), "{html}");
    }
    assert_shows(&site.get("/").await, &["server (12)"]);
}

#[tokio::test]
async fn the_state_of_a_resource_decides_its_one_main_action() {
    let (mut failed, mut restricted) = (site(2), site(2));
    failed.fail("server", 0, "No disk");
    restricted.options = "<nvpair id='acl' name='enable-acl' value='true'/>".into();
    restricted.acls = "<acl_role id='all'><acl_permission id='p' kind='write' xpath='/cib'/>\
        </acl_role><acl_target id='ann'><role id='all'/></acl_target>"
        .into();
    for (cluster, id, expected) in [
        (site(2), "site", "Move…"),
        (site(2), "power", "Change…"),
        (failed, "site", "Retry…"),
        (disabled(), "site", "Start…"),
        (restricted, "site", "Pin…"),
    ] {
        let html = Site::new(cluster.readings()).get(&url::resource(id)).await;
        let main = between(&html, "id=\"actions\"", "<details");
        assert_shows(main, &[expected]);
        assert_eq!(main.matches("…</").count() - main.matches("Working…").count(), 1, "{main}");
    }
}

#[tokio::test]
async fn each_verb_of_a_service_has_the_name_of_its_command() {
    let mut failed = site(2);
    failed.fail("server", 0, "No disk");
    for (cluster, verb, label) in [
        (disabled(), "start", "Start"),
        (site(2), "stop", "Stop"),
        (site(2), "restart", "Restart"),
        (site(2), "relocate", "Move"),
        (failed.clone(), "retry", "Retry"),
    ] {
        let page = Site::new(cluster.readings());
        let html = page.get("/resource?id=site").await;
        assert_shows(
            between(&html, &format!("value=\"{verb}\""), "</form>"),
            &[&format!("{label}…")],
        );
        let (status, html) = page.post("/plan", &[("verb", verb), ("subject", "site")]).await;
        assert_eq!(status, StatusCode::OK, "{html}");
        let command = format!("quorate service {} site", label.to_lowercase());
        assert_shows(&html, &[&format!("{label} site"), &command]);
    }
    let part = Site::new(failed.readings()).get("/resource?id=server").await;
    assert_eq!(field(between(&part, "value=\"retry\"", "</form>"), "subject"), "site");
}

#[tokio::test]
async fn a_test_has_a_plan_shows_its_progress_and_can_be_cancelled() {
    let mut page = Site::new(site(2).readings());
    assert_shows(&page.get("/resource?id=site").await, &["Test…"]);
    let (_, html) = page.post("/plan", &[("verb", "test"), ("subject", "site")]).await;
    assert_shows(&html, &["move site to n1", "return site to n2", "quorate service test site"]);
    let (id, mut snapshots) = (field(&html, "plan"), page.state.subscribe());
    crate::plans::commit(&page.state, &page.caller, id, Duration::ZERO, None).await.unwrap();
    snapshots.changed().await.unwrap();
    let result = page.get(&url::of("/result", "plan", id)).await;
    assert_shows(&result, &["The test of site is running.", "Cancel the test…"]);
    assert!(!result.contains("Undo"));
    for target in ["/", "/resource?id=site"] {
        let html = page.get(target).await;
        assert_eq!(field(between(&html, "value=\"cancel\"", "</form>"), "subject"), "test");
    }
    let (_, html) = page.post("/plan", &[("verb", "cancel"), ("subject", "test")]).await;
    assert_shows(&html, &["Cancel the test", "site returns to n2."]);
    page.caller = user("bob", Role::Read);
    assert_shows(&page.get("/").await, &["Cancel the test… (needs the role operate)"]);
}

#[tokio::test]
async fn the_form_passes_its_timeouts_and_statuses_on() {
    let page = Site::new(Cluster::of(&["n1", "n2"]).readings());
    let form = page.get("/edit?form=service").await;
    assert_shows(&form, &["!PATH excludes"]);
    let limits = [("start_timeout", "90s"), ("stop_timeout", "2min"), ("accept_status", "401")];
    limits.iter().for_each(|(name, _)| assert_eq!(field(&form, name), ""));
    let usual = [("form", "service"), ("id", "web"), ("units", "shop"), ("check", "http://:80/")];
    let address = [("addresses", "192.0.2.9/24"), ("force", "1")];
    let (_, html) = page.post("/plan", &[&usual[..], &address, &limits].concat()).await;
    let proposal = crate::plans::proposal(&page.state, &page.caller, field(&html, "plan")).unwrap();
    let [Op::Service { start_timeout, stop_timeout, accept_status, .. }] = &proposal.ops[..] else {
        panic!("{:?}", proposal.ops);
    };
    assert_eq!(
        [start_timeout, stop_timeout, accept_status].map(Option::as_deref),
        limits.map(|it| Some(it.1))
    );
}

#[tokio::test]
async fn a_service_with_files_names_the_push_while_a_node_is_not_ready() {
    let files = parameter("ready", "files", "/etc/site");
    let operation = format!(
        "<operations><op id='ready' name='readiness' interval='0'>{files}</op></operations>"
    );
    for (operation, verdict, is_named) in [
        (&*operation, CheckResult::Fails, true),
        (&*operation, CheckResult::Passed, false),
        ("", CheckResult::Fails, false),
    ] {
        let mut cluster = site(2);
        cluster.resources = cluster
            .resources
            .replace("</primitive></group>", &format!("{operation}</primitive></group>"));
        let resources = [("server".into(), vec![verdict.note("/etc/site differs")])].into();
        let report = Report {
            at: Time::now().s(),
            found: Host { resources, ..Host::default() },
            ..Report::default()
        };
        let readiness =
            Arc::new(Readiness { hosts: [("n3".into(), report)].into(), ..Readiness::default() });
        let html =
            Site::new(Readings { readiness, ..cluster.readings() }).get("/resource?id=site").await;
        let sheet = between(&html, "id=\"readiness\"", "</section>");
        assert_eq!(sheet.contains("quorate service push site"), is_named, "{sheet}");
    }
}

#[tokio::test]
async fn logs_need_the_role_operate_and_no_acls() {
    let mut cluster = site(2);
    let unit = "<primitive id='unit' class='systemd' type='shop'/></group>";
    cluster.resources = cluster.resources.replace("</group>", unit);
    let mut restricted = cluster.clone();
    restricted.options = "<nvpair id='acl' name='enable-acl' value='true'/>".into();
    restricted.acls = "<acl_role id='all'><acl_permission id='p' kind='write' xpath='/cib'/>\
        </acl_role><acl_target id='ann'><role id='all'/></acl_target>"
        .into();
    // The tests' CIB is a file, so a request that is allowed finds no node to ask.
    for (cluster, role, expected) in [
        (&cluster, Role::Operate, StatusCode::SERVICE_UNAVAILABLE),
        (&cluster, Role::Read, StatusCode::FORBIDDEN),
        (&restricted, Role::Administer, StatusCode::FORBIDDEN),
        (&site(2), Role::Operate, StatusCode::NOT_FOUND),
    ] {
        let mut page = Site::new(cluster.readings());
        page.caller = user("ann", role);
        assert_eq!(page.try_get("/logs?id=site").await.0, expected);
        let is_offered = page.get("/resource?id=site").await.contains("/logs?id=site");
        assert_eq!(is_offered, expected == StatusCode::SERVICE_UNAVAILABLE);
    }
}

/// Plans a form with force, because the tests' agent is not installed, and commits it.
async fn commit(site: &Site, fields: &[(&str, &str)]) {
    let (status, html) = site.post("/plan", &[fields, &[("force", "1")]].concat()).await;
    assert_eq!(status, StatusCode::OK, "{fields:?}: {}", between(&html, "<main", "</main"));
    let mut snapshots = site.state.subscribe();
    let plan = field(&html, "plan");
    crate::plans::commit(&site.state, &site.caller, plan, Duration::ZERO, None).await.unwrap();
    snapshots.changed().await.unwrap();
}

#[tokio::test]
async fn a_resource_joins_changes_and_leaves_a_group() {
    let site = Site::new(site(2).readings());
    assert!(
        site.get("/edit?resource=server").await.contains("/edit?form=group&amp;resource=server")
    );
    for (group, first, expected) in [
        ("", "", "site: files"),
        ("site", "", "site: files server"),
        ("site", "1", "site: server files"),
        ("new", "", "new: server, site: files"),
        ("site", "", "site: files server"),
    ] {
        let form = [("form", "group"), ("resource", "server"), ("group", group), ("first", first)];
        commit(&site, &form).await;
        let snapshot = site.state.snapshot();
        let groups = snapshot.model.resources.iter().filter(|it| !it.members.is_empty());
        let mut groups =
            Vec::from_iter(groups.map(|it| format!("{}: {}", it.id, it.members.join(" "))));
        groups.sort();
        assert_eq!(groups.join(", "), expected);
        assert!(snapshot.readings.cib.as_ref().unwrap().to_text().contains(SECRET));
    }
    for (resource, group) in [("server", "files"), ("server", AWKWARD), ("site", "other")] {
        let form = [("form", "group"), ("resource", resource), ("group", group)];
        assert_eq!(site.post("/plan", &form).await.0, StatusCode::BAD_REQUEST, "{form:?}");
    }
}

#[tokio::test]
async fn a_move_warns_of_an_address_that_stays_behind() {
    let mut cluster = shop();
    let agent = "class='ocf' provider='test' type='IPaddr2'";
    cluster.resources += &format!("<primitive id='ip' {agent}/>");
    cluster.record(1, "ip", agent, 0, "");
    for (constraint, warns) in
        [("", true), ("<rsc_colocation id='c' rsc='ip' with-rsc='web' score='INFINITY'/>", false)]
    {
        cluster.constraints = constraint.into();
        let action = [("verb", "relocate"), ("subject", "web")];
        let (status, html) = Site::new(cluster.readings()).post("/plan", &action).await;
        assert_eq!(status, StatusCode::OK, "{html}");
        assert_eq!(html.contains("The address ip stays on n2, without web."), warns, "{html}");
    }
}

#[tokio::test]
async fn one_form_adds_a_service_and_changes_it() {
    let site = Site::new(Cluster::of(&["n1", "n2"]).readings());
    let command = format!("test {AWKWARD} x");
    let parts = [
        ("form", "service"),
        ("units", "shop report.timer"),
        ("addresses", "192.0.2.9/24 2001:db8::9/64"),
        ("check", "http://:80/health"),
        ("mount", "/dev/shop:/srv/shop:ext4"),
        ("ready_command", &command),
        ("files", "/etc/a b, /etc/c"),
    ];
    let new = [&[("id", "web")], &parts[..]].concat();
    let (status, html) = site.post("/plan", &[&[("addresses", AWKWARD)], &new[..]].concat()).await;
    assert!(status.is_client_error() && !html.contains("<i>"), "{html}");
    assert_eq!(field(&html, "addresses"), escaped(AWKWARD));
    commit(&site, &new).await;
    assert_shows(&site.post("/plan", &new).await.1, &["The name web is in use."]);

    let target = "/edit?form=service&resource=web";
    assert!(site.get("/resource?id=web").await.contains(&escaped(target)));
    let form = site.get(target).await;
    parts.iter().for_each(|(name, value)| assert_eq!(field(&form, name), escaped(value)));
    let same = [&[("resource", "web"), ("seen", field(&form, "seen"))], &parts[..]].concat();
    assert_shows(&site.post("/plan", &same).await.1, &["Change web"]);
    commit(&site, &[&[("check", "tcp://:81")], &same[..]].concat()).await;
    let (status, html) = site.post("/plan", &same).await;
    assert_eq!((status, field(&html, "check")), (StatusCode::CONFLICT, "tcp://:81"));
    assert_eq!(site.try_get("/edit?form=service&resource=power").await.0, StatusCode::BAD_REQUEST);
}

#[tokio::test]
async fn a_service_answers_only_by_its_check_and_shows_its_last_test() {
    let mut cluster = site(2);
    let html = Site::new(cluster.readings()).get("/resource?id=site").await;
    assert_shows(&html, &["site runs on n2.", "not tested yet"]);

    let at = Time::from_s(Time::now().s() - 3 * 86_400);
    let test = LastTest { at, result: TestResult::Passed }.value();
    let meta = parameter("site", last_test::ATTRIBUTE, &test).replace("instance_", "meta_");
    let agent = "class='ocf' provider='quorate' type='HealthCheck'";
    let end = format!("<primitive id='check' {agent}/>{meta}</group>");
    cluster.resources = cluster.resources.replace("</group>", &end);
    cluster.record(1, "check", agent, 0, "");
    let (_, entry) = cluster.history.last_mut().unwrap();
    *entry = entry.replace("start", "monitor").replace("interval='0'", "interval='5000'");
    let site = Site::new(cluster.readings());
    assert_shows(row(&site.get("/").await, "site"), &["tested 3 days ago", "n2 answers"]);
    assert_shows(&site.get("/resource?id=site").await, &["site answers on n2.", "tested 3 days"]);
    assert!(!row(&site.get("/").await, "site").contains("no check"));
    let mut silent = cluster.clone();
    silent.history.pop();
    assert_shows(row(&Site::new(silent.readings()).get("/").await, "site"), &["no answer"]);
    site.state.publish(Snapshot::new(Readings { source: Source::LastKnown, ..cluster.readings() }));
    assert_shows(row(&site.get("/").await, "site"), &["n2 ran"]);
}
