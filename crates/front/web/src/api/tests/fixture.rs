//! The fixture of the API tests: a simulated cluster in a CIB file, and the router that serves it.

use std::path::PathBuf;
use std::sync::Arc;

use admin::source::CibLocation;
use axum::Router;
use axum::body::{Body, to_bytes};
use axum::http::{HeaderMap, Request};
use axum::response::Response;
use scheduler::whatif::{SettleOptions, settle};
use serde_json::{Value, json};
use tower::ServiceExt;
use xml::Element;

use crate::auth::{Account, Auth, Caller, CallerKind, Role};
use crate::snapshot::Snapshot;
use crate::state::{AppState, Backend};

/// The secrets in [`CONFIGURATION`]. No response may contain them.
pub const SECRETS: [&str; 3] = ["hunter2-db", "node-key-77", "T000/hook-path"];

const CONFIGURATION: &str = "\
node 1: n1 attributes bmc-password=node-key-77 site=east
node 2: n2
node 3: n3
primitive ip ocf:test:Dummy params address=10.0.0.1
primitive httpd ocf:test:Dummy
group web ip httpd
primitive db ocf:test:Dummy params password=hunter2-db user=shop
primitive hidden ocf:test:Dummy
primitive cache ocf:test:Dummy
clone caches cache
location web-home web 100: n1
location db-home db 100: n2
location hidden-home hidden 100: n3
property stonith-enabled=false cluster-name=shop enable-acl=true
property quorate-tokens: token-ci=\"role=read expires=2100-01-01T00:00:00Z id=1 by=root\"
role reads read xpath:/cib
role limited deny xpath:\"//*[@id='hidden' or @id='hidden-home']\" deny xpath://acls
role runs-db write xpath:\"//primitive[@id='db']/meta_attributes\"
acl_target nina reads limited runs-db
alert hook \"/bin/true\" to \"https://chat.example/T000/hook-path\"
";

/// A cluster of three nodes in which all resources run.
pub struct Cluster {
    pub state: AppState,
    folder: PathBuf,
    router: Router,
}

pub struct Reply {
    pub status: u16,
    pub headers: HeaderMap,
    pub text: String,
    pub json: Value,
}

pub fn token(role: Role) -> Caller {
    Caller { kind: CallerKind::Token, name: role.name().into(), role, account: None }
}

/// A user whose ACLs hide the resource `hidden` and allow starting and stopping only `db`.
pub fn nina() -> Caller {
    let account = Some(Account { name: "nina".into(), groups: Vec::new() });
    Caller { kind: CallerKind::User, name: "nina".into(), role: Role::Operate, account }
}

fn settled(cib: Element) -> Element {
    let input = crate::model::build::input(&cib, status::clock::now());
    Arc::unwrap_or_clone(settle(&Arc::new(cib), SettleOptions { input, ..Default::default() }).cib)
}

impl Cluster {
    pub fn new() -> Cluster {
        use crm_language::embedded::{Format, Scope, load};
        let folder = tempfile::tempdir().unwrap().keep();
        let empty = admin::source::empty_cib(Some("pacemaker-3.9")).unwrap();
        let empty = empty.with("have-quorum", "1").with("dc-uuid", "1");
        let (mut cib, _) = load(empty, CONFIGURATION, Format::Text, Scope::All).unwrap();
        for n in 1..=3 {
            let state = format!(
                "<node_state id='{n}' uname='n{n}' in_ccm='true' crmd='online' join='member' \
                 expected='member'/>"
            );
            cib.child_or_new("status").push(xml::parse(&state).unwrap());
        }
        let cib = settled(cib);
        let file = folder.join("test.xml");
        std::fs::write(&file, cib.to_pretty()).unwrap();
        let backend = Backend {
            cib: CibLocation {
                file: Some(file.to_string_lossy().into()),
                ..CibLocation::default()
            },
            store: folder.clone(),
            journal: events::Journal::at(&folder.join("events")),
        };
        let state = AppState::new(backend, Snapshot::of_cib(cib, "n1"));
        Cluster { router: crate::api::router(&state), state, folder }
    }

    pub fn cib(&self) -> Element {
        xml::parse(&std::fs::read_to_string(self.folder.join("test.xml")).unwrap()).unwrap()
    }

    pub fn store(&self, cib: Element) {
        std::fs::write(self.folder.join("test.xml"), cib.to_pretty()).unwrap();
        self.state.publish(Snapshot::of_cib(cib, "n1"));
    }

    /// Records a failed start of `db` on n2, whose exit reason quotes the password.
    pub fn fail_db(&self) {
        let mut cib = self.cib();
        let states = cib.child_or_new("status");
        let state = states.child_with_id_mut("node_state", "2").unwrap();
        let all = state.at_mut(&["lrm", "lrm_resources"]).unwrap();
        let history = all.child_with_id_mut("lrm_resource", "db").unwrap();
        let mut failed = history.children().last().unwrap().clone();
        failed.set("id", "db_last_failure_0");
        failed.set("rc-code", "1");
        failed.set("exit-reason", "login with hunter2-db failed <b>");
        history.clear_children();
        history.push(failed);
        let attributes = "<transient_attributes id='2'><instance_attributes id='s2'><nvpair \
             id='s2-f' name='fail-count-db#start_0' value='INFINITY'/></instance_attributes>\
             </transient_attributes>";
        state.push(xml::parse(attributes).unwrap());
        self.store(settled(cib));
    }

    /// Sends a request. `line` is `METHOD PATH`; a path outside `/api` gets the prefix `/api/v1`.
    pub async fn respond(
        &self,
        caller: &Caller,
        line: &str,
        headers: &[(&str, &str)],
        body: &str,
    ) -> Response {
        let (method, path) = line.split_once(' ').unwrap();
        let path =
            if path.starts_with("/api") { path.to_owned() } else { format!("/api/v1{path}") };
        let request = Request::builder().method(method).uri(path).extension(caller.clone());
        let request = request.extension(Auth::default());
        let request = headers.iter().fold(request, |all, (name, value)| all.header(*name, *value));
        self.router
            .clone()
            .oneshot(request.body(Body::from(body.to_owned())).unwrap())
            .await
            .unwrap()
    }

    /// Like [`Self::respond`], but reads the body and asserts that it contains no secret.
    pub async fn send(
        &self,
        caller: &Caller,
        line: &str,
        headers: &[(&str, &str)],
        body: &str,
    ) -> Reply {
        let (parts, body) = self.respond(caller, line, headers, body).await.into_parts();
        let text = String::from_utf8(to_bytes(body, usize::MAX).await.unwrap().into()).unwrap();
        for secret in SECRETS {
            assert!(!text.contains(secret), "{line} reveals {secret}: {text}");
        }
        let json = serde_json::from_str(&text).unwrap_or_default();
        Reply { status: parts.status.as_u16(), headers: parts.headers, text, json }
    }

    pub async fn get(&self, path: &str) -> Reply {
        self.send(&token(Role::Read), &format!("GET {path}"), &[], "").await
    }

    pub async fn plan_as(&self, caller: &Caller, ops: Value) -> Reply {
        let body = json!({ "do": ops }).to_string();
        self.send(caller, "POST /plans", &[("content-type", "application/json")], &body).await
    }

    pub async fn plan(&self, ops: Value) -> Reply {
        self.plan_as(&token(Role::Administer), ops).await
    }

    pub async fn commit_as(&self, caller: &Caller, plan: &Reply) -> Reply {
        assert_eq!(plan.status, 201, "{}", plan.text);
        let line = format!("POST /plans/{}/commit", plan.json["id"].as_str().unwrap());
        self.send(caller, &line, &[], "").await
    }

    pub async fn commit(&self, plan: &Reply) -> Reply {
        self.commit_as(&token(Role::Administer), plan).await
    }

    /// Plans and commits, records the change as the CIB manager does, and lets the cluster settle.
    pub async fn change(&self, ops: Value) -> Reply {
        let before = self.cib();
        let commit = self.commit(&self.plan(ops).await).await;
        assert!(matches!(commit.status, 200 | 202), "{}", commit.text);
        // The commit's task publishes the file once more; it must not overwrite the settled state.
        let serial = self.state.snapshot().serial;
        let epoch =
            |it: &Snapshot| it.readings.cib.as_ref().unwrap().get("epoch").map(str::to_owned);
        let wanted = self.cib().get("epoch").map(str::to_owned);
        let mut snapshots = self.state.subscribe();
        drop(snapshots.wait_for(|it| it.serial >= serial && epoch(it) == wanted).await);
        let after =
            self.cib().with("update-client", "web/token:ci").with("update-user", "hacluster");
        let store = cib::store::Store::new(&self.folder, None);
        let mut journal = store.journal().unwrap_or_default();
        journal.record(&before, &after);
        store.write_journal(&journal).unwrap();
        self.store(settled(after));
        commit
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        drop(std::fs::remove_dir_all(&self.folder));
    }
}

impl Reply {
    /// The value of the JSON field `member` in each item of a list response.
    pub fn each(&self, member: &str) -> Vec<&str> {
        let items = self.json["items"].as_array().unwrap_or_else(|| panic!("{}", self.text));
        items.iter().map(|item| item[member].as_str().unwrap()).collect()
    }

    #[track_caller]
    pub fn assert_error(&self, status: u16, kind: &str) -> &Reply {
        let found = (self.status, self.json["type"].as_str().unwrap_or_default());
        assert_eq!(found, (status, format!("/api/errors#{kind}").as_str()), "{}", self.text);
        assert_eq!(self.headers["content-type"], "application/problem+json");
        self
    }
}
