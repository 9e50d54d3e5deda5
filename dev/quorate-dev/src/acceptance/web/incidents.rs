//! A client uses a service through four faults. The terminal, the page, the API, the metrics and
//! one alert must give the downtime that the client saw. None of them may show a secret.

use std::io;
use std::net::{SocketAddr, TcpStream};
use std::process::{Child, Command};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use serde_json::Value;

use super::http::Request;
use super::{Web, output};
use crate::acceptance::wait::{checks_time_limits, wait_for};
use crate::acceptance::{Runner, fencing};
use lab::{address, client_address, name};

/// Five are secret by their names, and `pin` by the agent's metadata.
const SECRETS: &str = "password=Hush-1 secret_word=Hush-2 api_key=Hush-3 token=Hush-4 \
                       community=Hush-5 pin=Hush-6";

/// Connects to the service on every host, 20 times per second.
struct Client(Arc<Mutex<Vec<Instant>>>);

impl Client {
    fn start() -> Client {
        let successes = Arc::new(Mutex::new(Vec::new()));
        for n in 1..=3 {
            let (successes, pause) = (Arc::downgrade(&successes), Duration::from_millis(50));
            let service = SocketAddr::from((address(n), 8099));
            std::thread::spawn(move || {
                while let Some(successes) = successes.upgrade() {
                    if TcpStream::connect_timeout(&service, pause).is_ok()
                        && let Ok(mut successes) = successes.lock()
                    {
                        successes.push(Instant::now());
                    }
                    std::thread::sleep(pause);
                }
            });
        }
        Client(successes)
    }

    fn await_success(&self) -> io::Result<()> {
        let now = Instant::now();
        wait_for(|| self.0.lock().is_ok_and(|all| all.last().is_some_and(|last| *last > now)))
            .map(drop)
            .ok_or_else(|| io::Error::other("the client did not reach the service"))
    }

    /// The longest time between two successes since the last call, in seconds.
    fn downtime(&self) -> io::Result<f64> {
        self.await_success()?;
        let all = self.0.lock().map(|mut all| std::mem::take(&mut *all)).unwrap_or_default();
        // The next downtime needs a success before it.
        self.await_success()?;
        Ok(all.windows(2).map(|pair| (pair[1] - pair[0]).as_secs_f64()).fold(0.0, f64::max))
    }
}

/// The webhook. It runs outside the cluster, so that it survives the faults.
struct Receiver(Child);

impl Drop for Receiver {
    fn drop(&mut self) {
        _ = self.0.kill();
        _ = self.0.wait();
    }
}

struct Test<'a> {
    runner: &'a mut Runner,
    web: Web,
    client: Client,
    /// The number of incidents so far.
    count: usize,
}

pub(crate) fn run(runner: &mut Runner) -> io::Result<()> {
    let web = super::start_with(runner, |runner| {
        let agent = include_str!("../../../agents/Shop");
        (1..=3).try_for_each(|n| runner.lab.add_to_usr(n, "lib/ocf/resource.d/lab/Shop", agent))?;
        fencing::agents_everywhere(runner)
    })?;
    let mut receiver = Command::new("python3");
    receiver.args(["-c", include_str!("../../../agents/receivers.py")]);
    receiver.arg(client_address().to_string()).arg(runner.lab.shared());
    let _receiver = Receiver(receiver.stderr(std::process::Stdio::null()).spawn()?);
    let line = format!(
        "printf '%s\\n' 'primitive power stonith:fence_lab_switch params {}' \
         'property stonith-enabled=true' 'primitive shop ocf:lab:Shop params {SECRETS} \
         op monitor interval=5s meta resource-stickiness=1000' \
         'location first shop 100: pacemaker03' 'location second shop 50: pacemaker02' commit \
         | crm configure && crm_resource --wait && quorate alert add webhook http://{}:8080/",
        fencing::NODES,
        client_address()
    );
    runner.step("a service, a fence device and the default alert are added", 1, &line).check();
    runner
        .step("the status is good", 2, "quorate status")
        .has(&["shop*pacemaker03"])
        .eventually()
        .check();
    let mut test = Test { runner, web, client: Client::start(), count: 0 };
    test.power_cut()?;
    test.failed_monitor()?;
    test.failed_start()?;
    test.secrets()?;
    test.reset_of_all()
}

/// The first value that differs, with its path. CI shows only the beginning of a long line.
fn difference(path: &str, ours: &Value, api: &Value) -> Option<String> {
    let inner = match (ours, api) {
        _ if ours == api => return None,
        (Value::Object(all), Value::Object(_)) => {
            all.iter().find_map(|(key, it)| difference(&format!("{path}/{key}"), it, &api[key]))
        }
        (Value::Array(a), Value::Array(b)) => (0..a.len().max(b.len()))
            .find_map(|at| difference(&format!("{path}/{at}"), &ours[at], &api[at])),
        _ => None,
    };
    inner.or_else(|| Some(format!("{path}\ncommand: {ours}\nAPI: {api}")))
}

impl Test<'_> {
    fn power_cut(&mut self) -> io::Result<()> {
        self.client.await_success()?;
        self.runner.lab.power_off(3)?;
        wait_for(|| fencing::serve_power_requests(self.runner).is_ok_and(|it| it == [3]));
        self.compare(
            "a power cut",
            "pacemaker03 was lost at * and fenced. shop runs on pacemaker02",
        )?;
        let status = self.runner.step("  the loss is one problem", 2, "quorate status");
        let status = status.has(&["pacemaker03 was lost at * and fenced."]);
        status.lacks(&["watch One more failure"]).fails().check();
        self.same_as_the_api()?;
        self.runner.start_all()
    }

    /// The server polls the nodes' readiness, and simulates failures at the lowest priority. So it
    /// can lag behind the command.
    fn same_as_the_api(&mut self) -> io::Result<()> {
        for part in ["status", "nodes", "resources", "problems"] {
            let mut found = Ok(None);
            wait_for(|| {
                found = self.difference_in(part);
                !matches!(found, Ok(Some(_)))
            });
            let result = found?.map_or(Ok(()), Err);
            self.runner.verdict(&format!("  quorate status --json equals /{part}"), result);
        }
        Ok(())
    }

    fn difference_in(&self, part: &str) -> io::Result<Option<String>> {
        let line = format!("quorate status {} --json || true", part.replace("status", ""));
        let mut ours: Value = serde_json::from_str(&output(self.runner, 1, &line)?)?;
        let mut api: Value = serde_json::from_str(&self.get(&format!("/api/v1/{part}"))?)?;
        for answer in [&mut ours, &mut api].into_iter().filter_map(Value::as_object_mut) {
            // The time of the reading, and the position in the server's stream of events.
            answer.retain(|key, _| !["as_of", "cursor"].contains(&key.as_str()));
        }
        Ok(difference("", &ours, &api))
    }

    fn failed_monitor(&mut self) -> io::Result<()> {
        output(self.runner, 2, "crm_resource --wait; kill $(cat /run/shop-shop.pid)")?;
        self.compare("a failed monitor", "The monitor of shop failed on pacemaker02")
    }

    fn failed_start(&mut self) -> io::Result<()> {
        self.runner.lab.share("broken", &name(1))?;
        output(self.runner, 2, "crm_resource --move -r shop -N pacemaker01")?;
        self.compare("a failed start", "The start of shop failed on pacemaker01*refused")
    }

    fn reset_of_all(&mut self) -> io::Result<()> {
        output(self.runner, 1, "rm /run/lab/broken; crm_resource --wait")?;
        self.runner.lab.power_off_together(&[1, 2, 3])?;
        self.runner.start_all()?;
        self.web.start_server(self.runner, 1)?;
        self.compare("a reset of all nodes", "went down without a shutdown")
    }

    /// The alerts that report the incident `id`.
    fn alerts(&self, id: &str) -> Vec<String> {
        let posts = fs_err::read_to_string(self.runner.lab.shared().join("posts"));
        let posts = posts.unwrap_or_default();
        posts
            .lines()
            .filter(|it| it.contains(&format!("\"id\":\"{id}\"")))
            .map(Into::into)
            .collect()
    }

    fn get(&self, path: &str) -> io::Result<String> {
        let request = match path {
            "/metrics" => Request::new("GET", &format!("http://{}:9664/metrics", address(1))),
            _ if path.starts_with("/api/") => self.web.get(1, path).token(&self.web.administer),
            _ => self.web.get(1, path).session(&self.web.login(1, "alice")?),
        };
        Ok(request.send().body)
    }

    /// Waits for the next incident, whose summary must match `pattern`, and compares all outputs.
    fn compare(&mut self, fault: &str, pattern: &str) -> io::Result<()> {
        let step = self.runner.step(&format!("{fault} is an incident"), 1, "quorate incident");
        step.has(&[pattern, "down for", "ago, over after"]).eventually().check();
        let json = |runner: &Runner, line| -> io::Result<Value> {
            Ok(serde_json::from_str(&output(runner, 1, line)?)?)
        };
        let record = json(self.runner, "quorate incident --json 2>/dev/null")?;
        let text = |key: &str| record[key].as_str().unwrap_or("missing").to_owned();
        let (id, summary, service) = (text("id"), text("summary"), &record["services"][0]);
        let [least, most] = ["at_least_s", "down_s"].map(|it| service[it].as_f64().unwrap_or(-9.0));
        wait_for(|| !self.alerts(&id).is_empty());
        let seen = self.client.downtime()?;
        let verdict = |name: &str, holds: bool, found: &dyn std::fmt::Debug| {
            let result = holds.then_some(()).ok_or_else(|| format!("{found:?}\nrecord: {record}"));
            (format!("  {name}"), result)
        };
        let has_bounds = fault == "a failed monitor";
        // The client and the daemons notice a change at different moments.
        let slack = if checks_time_limits() { 1.0 } else { f64::INFINITY };
        let is_right = (0.0..=most).contains(&least)
            && seen > 0.0
            && (least - slack..=most + slack).contains(&seen)
            && (has_bounds || most - least < slack);
        let name = format!("the record has {least} to {most} s, and the client saw {seen:.1} s");
        let mut verdicts = vec![verdict(&name, is_right, &seen)];
        self.count += 1;
        let all = json(self.runner, "quorate incident --list --json 2>/dev/null")?;
        let count = all["items"].as_array().map(Vec::len);
        verdicts.push(verdict("it is the only new incident", count == Some(self.count), &all));
        let length = format!("{most:.1} s");
        let history = output(self.runner, 2, "crm history")?;
        verdicts.push(verdict(
            "crm history on another node agrees",
            history.contains(&length),
            &history,
        ));
        let series = "quorate_incident_downtime_seconds{";
        let is_metric = |line: &str| {
            line.starts_with(series)
                && line.rsplit(' ').next().and_then(|it| it.parse().ok()) == Some(most)
        };
        // The last sentence has the downtime.
        let end = summary.rsplit(". ").next().unwrap_or_default();
        for path in ["/api/v1/incidents", "/timeline", "/metrics"] {
            let mut body = String::new();
            let agrees = wait_for(|| {
                body = self.get(path).unwrap_or_default();
                body.contains(end) || body.lines().any(is_metric)
            });
            verdicts.push(verdict(&format!("{path} agrees"), agrees.is_some(), &body));
        }
        let alerts = self.alerts(&id);
        let is_sent = matches!(&alerts[..], [one] if one.contains(end));
        verdicts.push(verdict("one alert agrees", is_sent, &alerts));
        verdicts.into_iter().for_each(|(name, result)| self.runner.verdict(&name, result));
        Ok(())
    }

    /// The failed start has put the secrets into an exit reason.
    fn secrets(&mut self) -> io::Result<()> {
        let change = "resource param shop set";
        for (line, shows) in [
            ("quorate status; quorate status --json", "refused"),
            ("quorate incident; quorate incident --list --json", "refused"),
            ("quorate timeline; quorate timeline --json", "refused"),
            ("quorate explain shop; quorate explain shop --json", "pacemaker01"),
            ("quorate whatif --node-fail pacemaker02; quorate survive -V", "shop"),
            ("quorate doctor; quorate doctor --json", "shop"),
            ("quorate changes -n 50; quorate changes -n 50 --json", "shop"),
            ("crm status; crm history; crm_mon -1f; crm_mon --output-as=xml", "refused"),
            (&format!("crm --plan {change} pin Hush-7 | sed 1d"), "pin="),
            ("cat /run/lab/posts /var/lib/pacemaker/events/*", "refused"),
            // The executor does not read metadata.
            ("sed s/Hush-6//g /var/log/pacemaker/pacemaker.log", "refused"),
            (
                "crm_report -S -f \"$(date -d '-1 hour' '+%F %T')\" -d /tmp/r; find /tmp/r -type f -size +0 | xargs -n1 bzcat -f",
                "refused",
            ),
        ] {
            let step = self.runner.step(&format!("no secret in: {line}"), 1, line);
            step.has(&[shows]).lacks(&["Hush"]).any_status().check();
        }
        let api = "resources resources/shop problems events incidents changes".split(' ');
        let pages = ["/", "/resource?id=shop", "/timeline", "/metrics"].map(String::from);
        for path in api.map(|it| format!("/api/v1/{it}")).chain(pages) {
            let body = self.get(&path)?;
            let result =
                (body.contains("shop") && !body.contains("Hush")).then_some(()).ok_or(body);
            self.runner.verdict(&format!("no secret in {path}"), result);
        }
        Ok(())
    }
}
