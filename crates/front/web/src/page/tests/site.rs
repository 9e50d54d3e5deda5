//! The fixture of the web page's tests: builds a CIB and serves the page for it, without a cluster.

use std::path::PathBuf;

use admin::source::CibLocation;
use axum::body::Body;
use axum::http::{Request, StatusCode};
use axum::response::Response;
use axum::{Extension, Router};
use events::Journal;
use http_body_util::BodyExt;
use tower::ServiceExt;

use crate::auth::{Account, Caller, CallerKind, Role};
use crate::page::{router, url};
use crate::snapshot::{Readings, Snapshot};
use crate::state::{AppState, Backend};

/// Text that would be markup if a view did not escape it.
pub const AWKWARD: &str = "<i>'a' & \"b\"</i>";

pub fn escaped(text: &str) -> String {
    maud::html! { (text) }.into_string()
}

/// Builds a CIB. All nodes except `lost` are online, and the first is the DC.
#[derive(Clone, Default)]
pub struct Cluster {
    pub nodes: Vec<String>,
    /// The index of a node that is lost.
    pub lost: Option<usize>,
    pub options: String,
    pub resources: String,
    pub constraints: String,
    pub acls: String,
    /// `lrm_resource` elements, each with the index of its node.
    pub history: Vec<(usize, String)>,
    /// Transient attributes as `nvpair` elements, each with the index of its node.
    pub attributes: Vec<(usize, String)>,
}

impl Cluster {
    /// A cluster with a fence device.
    pub fn of(nodes: &[&str]) -> Cluster {
        let nodes = nodes.iter().map(|name| (*name).to_owned()).collect();
        let mut cluster = Cluster { nodes, ..Cluster::default() };
        cluster.resources = "<primitive id='power' class='stonith' type='fence_test'/>".into();
        cluster.record(0, "power", "class='stonith' type='fence_test'", 0, "");
        cluster
    }

    pub fn record(&mut self, node: usize, id: &str, agent: &str, code: u8, reason: &str) {
        let reason = escaped(reason);
        let entry = format!(
            "<lrm_resource id='{id}' {agent}><lrm_rsc_op id='{id}_last_0' operation='start' \
             operation_key='{id}_start_0' interval='0' call-id='2' rc-code='{code}' op-status='0' \
             transition-key='{KEY}' transition-magic='0:{code};{KEY}' last-rc-change='1790000000' \
             exec-time='1600' exit-reason=\"{reason}\"/></lrm_resource>"
        );
        self.history.push((node, entry));
    }

    /// Adds a primitive. `inner` is its XML content.
    pub fn add(&mut self, id: &str, inner: &str) {
        self.resources += &format!("<primitive id='{id}' {AGENT}>{inner}</primitive>");
    }

    pub fn run(&mut self, id: &str, node: usize) {
        self.record(node, id, AGENT, 0, "");
    }

    /// Records a failed start, and the stop that followed it.
    pub fn fail(&mut self, id: &str, node: usize, reason: &str) {
        self.record(node, id, AGENT, 1, reason);
        let stop = format!(
            "<lrm_rsc_op id='{id}_last_0' operation='stop' interval='0' call-id='3' rc-code='0' \
             operation_key='{id}_stop_0' transition-key='{KEY}' transition-magic='0:0;{KEY}' \
             op-status='0' last-rc-change='1790000001'/></lrm_resource>"
        );
        let (_, entry) = self.history.last_mut().unwrap();
        *entry = entry.replace("_last_0", "_last_failure_0").replace("</lrm_resource>", &stop);
        let count =
            format!("<nvpair id='f-{id}-{node}' name='fail-count-{id}#start_0' value='INFINITY'/>");
        self.attributes.push((node, count));
    }

    pub fn readings(&self) -> Readings {
        let (mut nodes, mut status) = (String::new(), String::new());
        for (index, name) in self.nodes.iter().enumerate() {
            let own = |all: &[(usize, String)]| -> String {
                all.iter().filter(|(node, _)| *node == index).map(|(_, it)| it.as_str()).collect()
            };
            let names = format!("id='{}' uname=\"{}\"", index + 1, escaped(name));
            let state = match self.lost == Some(index) {
                true => "in_ccm='false' crmd='offline' join='down'",
                false => "in_ccm='true' crmd='online' join='member'",
            };
            nodes += &format!("<node {names}/>");
            status += &format!(
                "<node_state {names} {state} expected='member'><transient_attributes id='{index}'>\
                 <instance_attributes id='s{index}'>{}</instance_attributes></transient_attributes>\
                 <lrm id='{index}'><lrm_resources>{}</lrm_resources></lrm></node_state>",
                own(&self.attributes),
                own(&self.history)
            );
        }
        let Cluster { options, resources, constraints, acls, .. } = self;
        let cib = format!(
            "<cib admin_epoch='0' epoch='7' num_updates='1' validate-with='pacemaker-3.9' \
             crm_feature_set='3.16.2' have-quorum='1' dc-uuid='1'><configuration><crm_config>\
             <cluster_property_set id='options'><nvpair id='name' name='cluster-name' value='shop'/>\
             {options}</cluster_property_set></crm_config><nodes>{nodes}</nodes>\
             <resources>{resources}</resources><constraints>{constraints}</constraints>\
             <rsc_defaults><meta_attributes id='defaults'><nvpair id='sticky' \
             name='resource-stickiness' value='100'/></meta_attributes></rsc_defaults>\
             <acls>{acls}</acls></configuration><status>{status}</status></cib>"
        );
        Readings::of_cib(xml::parse(&cib).unwrap(), &self.nodes[0])
    }
}

/// The transition key of an action that is expected to succeed.
const KEY: &str = "1:1:0:00000000-0000-0000-0000-000000000000";
const AGENT: &str = "class='ocf' provider='test' type='Site'";

pub fn parameter(id: &str, name: &str, value: &str) -> String {
    format!(
        "<instance_attributes id='{id}-{name}-set'><nvpair id='{id}-{name}' name='{name}' \
         value=\"{}\"/></instance_attributes>",
        escaped(value)
    )
}

pub fn user(name: &str, role: Role) -> Caller {
    let account = Account { name: name.into(), groups: vec!["haclient".into()] };
    Caller { kind: CallerKind::User, name: name.into(), role, account: Some(account) }
}

pub struct Site {
    pub state: AppState,
    pub caller: Caller,
    router: Router,
    folder: PathBuf,
}

impl Site {
    pub fn new(readings: Readings) -> Site {
        let folder = tempfile::TempDir::with_prefix("page-").unwrap().keep();
        let file = folder.join("cib.xml");
        let text = readings.cib.as_ref().map(|cib| cib.to_string()).unwrap_or_default();
        std::fs::write(&file, text).unwrap();
        let cib = CibLocation { file: file.to_str().map(str::to_owned), ..CibLocation::local() };
        let journal = Journal::at(&folder.join("events"));
        let backend = Backend { cib, store: folder.join("store"), journal };
        let state = AppState::new(backend, Snapshot::new(readings));
        Site { router: router(state.clone()), state, caller: user("ann", Role::Administer), folder }
    }

    pub async fn send(&self, request: Request<Body>) -> Response {
        self.router.clone().layer(Extension(self.caller.clone())).oneshot(request).await.unwrap()
    }

    async fn text(&self, request: Request<Body>) -> (StatusCode, String) {
        let response = self.send(request).await;
        let status = response.status();
        let body = response.into_body().collect().await.unwrap().to_bytes();
        (status, String::from_utf8(body.to_vec()).unwrap())
    }

    pub async fn try_get(&self, target: &str) -> (StatusCode, String) {
        self.text(Request::get(target).header("host", "n1:7630").body(Body::empty()).unwrap()).await
    }

    pub async fn get(&self, target: &str) -> String {
        let (status, html) = self.try_get(target).await;
        assert_eq!(status, StatusCode::OK, "{target}: {html}");
        html
    }

    pub async fn post(&self, target: &str, fields: &[(&str, &str)]) -> (StatusCode, String) {
        let fields: Vec<_> = fields.iter().map(|(name, value)| (*name, Some(*value))).collect();
        let body = url::with("", &fields).split_off(1);
        let request =
            Request::post(target).header("content-type", "application/x-www-form-urlencoded");
        self.text(request.body(Body::from(body)).unwrap()).await
    }
}

impl Drop for Site {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.folder);
    }
}

/// Checks that the text of a page, without its tags, contains each of `parts`.
#[track_caller]
pub fn assert_shows(html: &str, parts: &[&str]) {
    let text: String = html.split('<').map(|it| it.split_once('>').map_or("", |it| it.1)).collect();
    for part in parts {
        assert!(text.contains(&escaped(part)), "`{part}` is not in: {text}");
    }
}

/// The value of a hidden field.
pub fn field<'a>(html: &'a str, name: &str) -> &'a str {
    let (_, rest) = html.split_once(&format!("name=\"{name}\" value=\"")).unwrap();
    rest.split('"').next().unwrap()
}
