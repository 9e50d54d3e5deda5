//! Tests the views of the web page by sending requests to its router, with CIBs built in the tests.

mod services;
mod site;

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::http::{Request, StatusCode};
use events::{ActionResult, At, Clock, Draft, EventData, NodeState, Record, Step};
use http_body_util::BodyExt;
use status::problems::Votes;
use status::readiness::{CheckResult, Host, Readiness, Report};

use super::action::Fields;
use super::address::Address;
use super::views::Views;
use super::{edit, url};
use crate::auth::Role;
use crate::model::Op;
use crate::snapshot::{Readings, Snapshot, Source};
use site::{AWKWARD, Cluster, Site, assert_shows, escaped, field, parameter, user};

const SECRET: &str = "correct-horse";

fn shop() -> Cluster {
    let mut cluster = Cluster::of(&["n1", "n2", "n3"]);
    cluster
        .add("web", &(parameter("web", "file", "/etc/a") + &parameter("web", "password", SECRET)));
    cluster.run("web", 1);
    cluster
}

#[tokio::test]
async fn a_healthy_cluster_has_no_colour() {
    let html = Site::new(shop().readings()).get("/").await;
    assert_shows(&html, &["Everything runs.", "n2 runs", "Fencing", "1 of 1 device running"]);
    for sign in ["is-bad", "is-warn", "headline bad", "m-failed", "<title>✕"] {
        assert!(!html.contains(sign), "{sign}");
    }
}

#[tokio::test]
async fn a_node_that_is_not_ready_is_shown_with_its_reason() {
    let notes = vec![CheckResult::Fails.note("no user <shop>")];
    let found = Host { resources: [("web".into(), notes)].into(), ..Host::default() };
    let hosts = [("n3".into(), Report { found, ..Report::default() })].into();
    let readiness = Arc::new(Readiness { hosts, ..Readiness::default() });
    let site = Site::new(Readings { readiness, ..shop().readings() });
    assert_shows(&site.get("/").await, &["n3 not ready", "n3 cannot run web: no user"]);
    let html = site.get("/resource?id=web").await;
    assert_shows(&html, &["n3not ready: no user", "n1unknown: the node has published no checks"]);
    assert!(!html.contains("<shop>"));
}

#[test]
fn a_started_instance_of_a_promotable_clone_is_unpromoted() {
    let mut cluster = Cluster::of(&["n1", "n2"]);
    cluster.resources += "<clone id='dbs'><meta_attributes id='m'>\
        <nvpair id='p' name='promotable' value='true'/></meta_attributes>";
    cluster.add("db", "");
    cluster.resources += "</clone>";
    cluster.run("db", 0);
    let snapshot = Snapshot::new(cluster.readings());
    let db = snapshot.model.resources.iter().find(|it| it.id == "db").unwrap();
    assert_eq!(db.instances[0].role, crate::model::ResourceRole::Unpromoted);
}

#[tokio::test]
async fn text_from_the_cluster_stays_text_and_secrets_stay_hidden() {
    let mut cluster = Cluster::of(&["n1", AWKWARD]);
    cluster
        .add("web", &(parameter("web", "file", AWKWARD) + &parameter("web", "password", SECRET)));
    (0..2).for_each(|node| cluster.fail("web", node, &format!("{AWKWARD} {SECRET}")));
    let site = Site::new(cluster.readings());
    let (node, find) = (url::node(AWKWARD), url::find(AWKWARD));
    for target in ["/", "/resource?id=web", &node, &find, "/edit?resource=web", "/edit"] {
        let html = site.get(target).await;
        assert!(html.contains("&lt;i&gt;"), "{target}");
        for forbidden in ["<i>", "\"b\"", SECRET, "style=", "<script>"] {
            assert!(!html.contains(forbidden), "{target} contains {forbidden}");
        }
    }
    let html = site.get("/").await;
    assert!(html.contains(&format!("href=\"{node}\"")) && html.contains("<title>✕"));
    assert_shows(&html, &["You need to act.", AWKWARD, "Clean up and retry"]);
}

#[tokio::test]
async fn a_resource_has_its_reasons_and_dependencies() {
    let mut cluster = shop();
    cluster.add("db", "");
    cluster.run("db", 1);
    cluster.constraints = "<rsc_order id='o' first='db' then='web'/>\
        <rsc_location id='cli-ban-web' rsc='web' node='n3' score='-INFINITY'/>"
        .into();
    let site = Site::new(cluster.readings());
    let parts = ["web runs on n2.", "-INFINITY", "ordered afterdb", "1.6 s", "Unpin…"];
    assert_shows(&site.get("/resource?id=web").await, &parts);
    assert_shows(&site.get("/resource?id=db").await, &["ordered beforeweb"]);
    assert_shows(&site.get("/node?name=n2").await, &["would recover", "fence n2", "start web on"]);
}

#[tokio::test]
async fn the_worst_problem_gets_the_block_when_there_are_several() {
    let mut cluster = shop();
    for id in ["mail", "print"] {
        cluster.add(id, "");
        (0..3).for_each(|node| cluster.fail(id, node, "No disk"));
    }
    let html = Site::new(cluster.readings()).get("/").await;
    assert!(html.contains("class=\"headline bad\""));
    assert_shows(&html, &["1 other resource is unavailable.", "print cannot start on any node."]);
}

#[tokio::test]
async fn a_lost_node_is_confirmed_only_with_its_name() {
    let mut cluster = shop();
    cluster.lost = Some(1);
    let site = Site::new(cluster.readings());
    assert_shows(&site.get("/").await, &["n2 is lost", "was here", "Confirm that n2 is off"]);
    let action = [("verb", "confirm_off"), ("subject", "n2")];
    let (_, html) = site.post("/plan", &action).await;
    assert_shows(&html, &["Type n2 to continue", "It cannot be undone."]);
    let commit = [action[0], action[1], ("plan", field(&html, "plan")), ("sure", "n3")];
    let (status, html) = site.post("/commit", &commit).await;
    assert_eq!(status, StatusCode::BAD_REQUEST);
    assert_shows(&html, &["The name does not match."]);
}

#[tokio::test]
async fn old_facts_are_marked_as_old() {
    let site = Site::new(Readings { source: Source::LastKnown, ..shop().readings() });
    let html = site.get("/").await;
    assert_shows(&html, &["does not run on n1", "last known state", "n2 ran", "not known"]);
    assert!(html.contains("https://n2:7630/") && !html.contains(">runs<"));
    assert_shows(
        &site.get("/resource?id=web").await,
        &["last ran on n2", "needs a running cluster"],
    );

    let mut readings = shop().readings();
    readings.observed.votes =
        Some(Votes { quorate: false, total: 1, expected: 3, highest_expected: 3, needed: 2 });
    site.state.publish(Snapshot::new(readings));
    assert_shows(&site.get("/").await, &["without quorum", "1 of 3 votes, 2 needed"]);
    assert_shows(&site.get("/node?name=n1").await, &["needs quorum"]);
}

#[tokio::test]
async fn empty_states_and_errors_say_what_to_do() {
    let site = Site::new(Cluster::of(&["n1"]).readings());
    assert_shows(&site.get("/").await, &["No service yet", "Add a service…Add a resource…"]);
    assert_shows(&site.get("/changes").await, &["No change is recorded."]);
    assert_shows(&site.get("/timeline").await, &["No event is recorded."]);
    assert_shows(&site.get("/find?q=powr").await, &["Nothing matches", "Similar namespower"]);
    let (status, html) = site.try_get("/resource?id=powr").await;
    assert_eq!(status, StatusCode::NOT_FOUND);
    assert_shows(&html, &["Similar names: power."]);
    for target in ["/node", "/change?number=x", "/find?skip=-1", "/events?before=%FF"] {
        assert_eq!(site.try_get(target).await.0, StatusCode::BAD_REQUEST, "{target}");
    }
    assert_shows(&site.try_get("/timline").await.1, &["Similar names: /timeline"]);
    site.get(&format!("/find?skip={}", usize::MAX)).await;

    let site = Site::new(Readings { node: "n1".into(), ..Readings::default() });
    assert_shows(&site.get("/").await, &["The cluster does not run", "are not known"]);
}

#[tokio::test]
async fn a_reader_gets_disabled_buttons_with_the_reason() {
    let mut site = Site::new(shop().readings());
    assert!(site.get("/resource?id=web").await.contains("action=\"/plan\""));
    site.caller = user("bob", Role::Read);
    let html = site.get("/resource?id=web").await;
    assert_shows(&html, &["Stop… (needs the role operate)", "Change… (needs the role administer)"]);
    assert!(!html.contains("action=\"/plan\""));
    assert_eq!(site.try_get("/edit").await.0, StatusCode::FORBIDDEN);
}

#[tokio::test]
async fn only_callers_who_see_the_same_share_a_rendering() {
    let mut cluster = shop();
    let site = Site::new(cluster.readings());
    let views = Views::new(site.state.clone());
    let view = async |name: &str| {
        let caller = user(name, Role::Read);
        views.get(&caller, &Address::Now([].into()), 7630, Duration::MAX).await.result.unwrap()
    };
    assert!(Arc::ptr_eq(&view("ann").await, &view("bob").await));

    cluster.options = "<nvpair id='acl' name='enable-acl' value='true'/>".into();
    cluster.acls = "<acl_role id='all'><acl_permission id='p1' kind='read' xpath='/cib'/></acl_role>\
        <acl_role id='no-web'><acl_permission id='p2' kind='deny' xpath=\"//*[@id='web']\"/></acl_role>\
        <acl_target id='ann'><role id='all'/></acl_target>\
        <acl_target id='bob'><role id='all'/><role id='no-web'/></acl_target>"
        .into();
    site.state.publish(Snapshot::new(cluster.readings()));
    for (name, expected) in [("ann", true), ("bob", false)] {
        let fragments = &view(name).await.view.fragments;
        assert_eq!(fragments.iter().any(|it| it.html.contains(">web<")), expected, "{name}");
    }
}

#[tokio::test]
async fn the_stream_sends_only_the_fragments_that_changed() {
    let mut cluster = shop();
    let site = Site::new(cluster.readings());
    let request = Request::get("/live?view=%2F").body(Body::empty()).unwrap();
    let mut body = site.send(request).await.into_body();
    let mut until = async |end: &str| {
        let mut text = String::new();
        while !text.contains(end) {
            let frame = body.frame().await.unwrap().unwrap();
            text += str::from_utf8(frame.data_ref().unwrap()).unwrap();
        }
        text
    };
    assert!(until("id=\"summary\"").await.contains("id=\"latest\""));
    cluster.add("mail", "");
    (0..3).for_each(|node| cluster.fail("mail", node, "one\rtwo"));
    site.state.publish(Snapshot::new(cluster.readings()));
    let update = until("id=\"summary\"").await;
    assert!(update.contains("id=\"board\"") && update.contains(">mail<"), "{update}");
    assert!(!update.contains("id=\"latest\"") && !update.contains('\r'), "{update}");
}

#[tokio::test]
async fn stopping_the_last_fence_device_needs_force() {
    let site = Site::new(shop().readings());
    let mut fields = vec![("verb", "stop"), ("subject", "power")];
    let (status, html) = site.post("/plan", &fields).await;
    assert_eq!(status, StatusCode::UNPROCESSABLE_ENTITY);
    assert_shows(&html, &["power is stopped", "Preview it anyway"]);
    fields.push(("force", "1"));
    let (status, html) = site.post("/plan", &fields).await;
    assert_eq!(status, StatusCode::OK);
    assert_shows(&html, &["power is stopped", "Commit"]);
}

#[tokio::test]
async fn forms_edit_operations_meta_attributes_options_and_constraints() {
    let site = Site::new(shop().readings());
    let planned = async |fields: &[(&str, &str)], expected: &[&str]| {
        let (status, html) = site.post("/plan", fields).await;
        assert_eq!(status, StatusCode::OK, "{html}");
        assert_shows(&html, expected);
        assert!(!html.contains(SECRET) && !html.contains("password"), "{html}");
    };
    let form = site.get("/edit?form=settings&resource=web").await;
    let settings = [("form", "settings"), ("resource", "web"), ("seen", field(&form, "seen"))];
    planned(&[&settings[..], &[("value.priority", "7")]].concat(), &["priority=7"]).await;
    assert_shows(&form, &["New operation", "migration-threshold"]);
    let (status, html) = site.post("/plan", &[settings[0], settings[1], ("seen", "0")]).await;
    assert!(status == StatusCode::CONFLICT && html.contains("Another administrator"));

    assert_shows(&site.get("/edit?form=options").await, &["no-quorum-policy"]);
    planned(&[("form", "options"), ("value.batch-limit", "9")], &["batch-limit=9"]).await;

    let order = [("form", "constraint"), ("type", "order"), ("first", "power"), ("then", "web")];
    planned(&[&order[..], &[("id", "o")]].concat(), &["rsc_order o first=power then=web"]).await;
    for (id, expected) in [("web", "is in use"), (AWKWARD, "Invalid name")] {
        let (status, html) = site.post("/plan", &[&order[..], &[("id", id)]].concat()).await;
        assert!(status.is_client_error() && html.contains(expected), "{html}");
    }
    let (status, html) = site.post("/plan", &[("verb", "delete"), ("subject", "power")]).await;
    assert!(status.is_client_error() && html.contains("Preview it anyway"), "{html}");
}

#[tokio::test]
async fn an_edit_plans_only_the_edited_fields_and_keeps_rejected_input() {
    let site = Site::new(shop().readings());
    let fields = [
        ("resource", "web"),
        ("primitive", "web"),
        ("value.file", "/etc/b"),
        ("shown.file", "/etc/a"),
        ("value.password", "******"),
        ("shown.password", "******"),
    ];
    let typed = Fields(fields.map(|(name, value)| (name.to_owned(), value.to_owned())).to_vec());
    let operations = edit::parameter_operations(&typed).unwrap();
    assert!(matches!(&operations[..], [Op::Set { name, .. }] if name == "file"), "{operations:?}");
    let (status, html) = site.post("/plan", &fields).await;
    assert!(status == StatusCode::OK && html.contains("/etc/b") && !html.contains(SECRET));
    // The plan is rejected if the primitive does not exist.
    let mut fields = fields;
    fields[1].1 = "deleted";
    let (status, html) = site.post("/plan", &fields).await;
    assert_eq!(status, StatusCode::BAD_REQUEST);
    assert!(html.contains("name=\"value.file\" value=\"/etc/b\"") && !html.contains(SECRET));

    let form = site.get("/edit?resource=web").await;
    let text = |digest| [("resource", "web"), ("digest", digest), ("text", AWKWARD)];
    for (digest, expected) in [(field(&form, "digest"), "refused"), ("0", "Another administrator")]
    {
        let (status, html) = site.post("/plan", &text(digest)).await;
        assert!(status.is_client_error());
        assert_shows(&html, &[expected]);
        assert!(html.contains(&format!("{}</textarea>", escaped(AWKWARD))));
    }
}

#[tokio::test]
async fn the_timeline_shows_the_downtime_and_the_gaps() {
    let site = Site::new(shop().readings());
    let (from, node) = (Some("n2".to_owned()), Some("n1".to_owned()));
    let reason = Some(AWKWARD.to_owned());
    let step = Step { action: "move".into(), resource: Some("web".into()), from, node, reason };
    let start = EventData::Action {
        resource: "web".into(),
        task: "start".into(),
        interval_s: 0.0,
        result: ActionResult::Ok,
        code: 0,
        says: None,
        took_s: None,
        transition: None,
    };
    let mut clock = Clock::new("n1");
    let lines = [
        (0, "n2", EventData::Node { state: NodeState::Lost }),
        (
            2,
            "n1",
            EventData::Decision {
                transition: 1,
                input: None,
                steps: vec![step],
                omitted: 0,
                ran: vec![events::Ran {
                    resource: "web".into(),
                    nodes: vec!["n2".into()],
                    provision: events::Provision::Started,
                    service: None,
                    cause: None,
                }],
            },
        ),
        (35, "n1", start),
    ]
    .map(|(second, node, data)| {
        let at = At(1_790_000_000_000 + second * 1000);
        let event = Draft { at, ..Draft::new(data) }.into_event(clock.issue(at.0), node);
        Record { event, key: None }.encode().unwrap()
    });
    site.state.backend().journal.writer().unwrap().append(&lines).unwrap();
    let html = site.get("/timeline").await;
    assert_shows(&html, &["web was down for at least 35.0 s.", "no event for 33 s", AWKWARD]);
    assert!(html.contains("aria-label=\"down for at least 35.0 s, then on n1\""));
    assert_eq!(site.get("/events?resource=web").await.matches("class=\"where\"").count(), 2);
}

#[tokio::test]
async fn a_thousand_resources_are_counted_and_paged() {
    let names: Vec<String> = (1..=16).map(|number| format!("n{number:02}")).collect();
    let mut cluster = Cluster::of(&names.iter().map(String::as_str).collect::<Vec<_>>());
    for number in 0..1000 {
        let id = format!("{}-{number:04}", if number < 950 { "vm" } else { "nfs" });
        cluster.add(&id, "");
        match number {
            417 => (0..16).for_each(|node| cluster.fail(&id, node, "The disk is missing")),
            _ => cluster.run(&id, number % 16),
        }
    }
    let site = Site::new(cluster.readings());
    let html = site.get("/").await;
    assert_shows(&html, &["vm-0417", "The disk is missing", "vm-* 949", "50 on 16 nodes"]);
    assert!(!html.contains("vm-0418") && html.len() < 30_000, "{} bytes", html.len());
    let html = site.get("/find?q=vm-*&skip=900").await;
    assert_shows(&html, &["901 to 950 of 950 resources", "vm-0949"]);
    assert!(!html.contains("Next resources"));
    assert!(site.get("/find?q=vm-*").await.contains("/find?q=vm-%2A&amp;skip=100"));
}
