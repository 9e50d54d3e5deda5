//! Measures for how long a service does not answer one node.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use agents::builtin::Endpoint;
use member::{Answer, Cluster, Question};
pub(super) use plans::service_test::check_of;

const INTERVAL: Duration = Duration::from_millis(50);
/// The bounds for one request. A lost one must end soon, and a slow application must not count as down.
const LIMIT_MIN: Duration = Duration::from_millis(300);
const LIMIT_MAX: Duration = Duration::from_secs(4);
/// How long the service may stay unreachable after its start. With the next step's first request,
/// this fits into [`plans::jobs::failover_test::REST_MAX_S`].
const GRACE: Duration = Duration::from_secs(5);

pub(super) type Check = BTreeMap<String, String>;

pub(super) enum Measured {
    Downtime(Duration),
    /// The service has started, but does not answer the observer.
    Unreachable(String),
    Unknown(String),
}

struct Observer {
    check: Check,
    /// `None` for this node.
    remote: Option<(Cluster, member::nodes::Node)>,
}

impl Observer {
    /// The outer error is the observer's own.
    fn ask(&mut self, limit: Duration) -> Result<Result<(), String>, String> {
        let Some((cluster, node)) = &mut self.remote else {
            return Ok(Endpoint::ask_once(&self.check, limit));
        };
        let question =
            Question::Reach { observer: node.clone(), params: self.check.clone(), limit };
        match cluster
            .ask(std::slice::from_ref(node), &question, limit + Duration::from_secs(2))?
            .pop()
        {
            Some((_, Answer::Reach(result))) => Ok(result),
            _ => Err(format!("{} has not replied", node.name)),
        }
    }

    fn measure(mut self, limit: Duration, arrived: &OnceLock<Instant>) -> Measured {
        use std::ops::ControlFlow::{Break, Continue};
        let (mut total, mut down_since) = (Duration::ZERO, None::<Instant>);
        let end = programs::wait::until(Duration::MAX, INTERVAL, || {
            let (asked, waited) = (Instant::now(), arrived.get().map(Instant::elapsed));
            match self.ask(if waited.is_some() { LIMIT_MAX } else { limit }) {
                Err(why) => return Break(Measured::Unknown(why)),
                Ok(Err(why)) if arrived.get().is_some_and(|it| it.elapsed() > GRACE) => {
                    return Break(Measured::Unreachable(why));
                }
                Ok(Err(_)) => down_since = down_since.or(Some(asked)),
                Ok(Ok(())) => total += down_since.take().map(|it| it.elapsed()).unwrap_or_default(),
            }
            if waited.is_some() && down_since.is_none() {
                Break(Measured::Downtime(total))
            } else {
                Continue(())
            }
        });
        end.unwrap_or_else(|()| Measured::Unknown("the measurement has timed out".into()))
    }
}

pub(super) struct Measurement {
    arrived: Arc<OnceLock<Instant>>,
    thread: JoinHandle<Measured>,
}

impl Measurement {
    /// Asks from `node`, or else from here.
    ///
    /// # Errors
    /// The service does not answer there even before the move.
    pub fn begin(check: Check, node: Option<&str>) -> Result<Measurement, String> {
        let connect = |name: &str| {
            let cluster = Cluster::connect()?;
            let node = cluster.nodes.iter().find(|it| it.name == name).cloned();
            Ok::<_, String>((cluster, node.ok_or(format!("corosync.conf does not name {name}"))?))
        };
        let mut observer = Observer { check, remote: node.map(connect).transpose()? };
        let asked = Instant::now();
        observer
            .ask(LIMIT_MAX)?
            .map_err(|why| format!("the check failed even before the move ({why})"))?;
        let limit = (asked.elapsed() * 3).clamp(LIMIT_MIN, LIMIT_MAX);
        let arrived = Arc::new(OnceLock::new());
        let shared = arrived.clone();
        let thread = std::thread::Builder::new().spawn(move || observer.measure(limit, &shared));
        Ok(Measurement { arrived, thread: thread.map_err(|it| it.to_string())? })
    }

    pub fn end(self) -> Measured {
        self.arrived.get_or_init(Instant::now);
        self.thread
            .join()
            .unwrap_or_else(|_| Measured::Unknown("the measurement has crashed".into()))
    }
}
