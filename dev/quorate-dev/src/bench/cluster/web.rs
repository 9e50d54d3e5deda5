//! `quorate bench web`: the response time and memory of `quorate web`, and its cost to the daemons.

use std::io::{self, BufRead, BufReader};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{self, Receiver};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use super::daemons::Daemons;
use super::{Cluster, IDLE_PERIOD, TIMEOUT};
use crate::bench::median;
use lab::{Lab, address, wait_until};

const OPEN_PAGES: usize = 100;
const ROUNDS: usize = 10;
const DAY_MS: i64 = 86_400_000;
/// Probes are disabled above this number (resources × nodes). Every host records every probe, and
/// one machine cannot handle more.
const PROBES_MAX: usize = 5000;

/// A resource agent that uses only shell builtins. The monitors of 1,000 real agents would occupy
/// two cores.
const AGENT: &str = r#"#!/bin/sh
state=/run/bench-${OCF_RESOURCE_INSTANCE%%:*}
case $1 in
    start) echo running >"$state" ;;
    stop) : >"$state" ;;
    monitor) [ -s "$state" ] || exit 7 ;;
    meta-data) echo '<resource-agent name="bench"><parameters/><actions/></resource-agent>' ;;
esac
"#;

/// Sends requests to the server on host 1.
struct Client {
    ca: String,
    token: String,
}

impl Client {
    fn curl(&self, path: &str) -> Command {
        let mut curl = Command::new("curl");
        curl.args(["-q", "-sfN", "--compressed", "--noproxy", "*", "--cacert", &self.ca]);
        curl.args(["-H", &format!("Authorization: Bearer {}", self.token)]);
        curl.arg(format!("https://{}:7630{path}", address(1))).stdin(Stdio::null());
        curl
    }

    /// The time of a request in milliseconds, including the TLS handshake.
    fn time(&self, path: &str) -> io::Result<f64> {
        let output = self.curl(path).args(["-o", "/dev/null", "-w", "%{time_total}"]).output()?;
        let seconds = String::from_utf8_lossy(&output.stdout).parse::<f64>().ok();
        let seconds = seconds.filter(|_| output.status.success());
        let failed = || io::Error::other(format!("GET {path} failed (curl: {})", output.status));
        Ok(seconds.ok_or_else(failed)? * 1000.0)
    }

    fn stream(&self, path: &str, output: Stdio) -> io::Result<Stream> {
        self.curl(path).args(["-H", "Accept: text/event-stream"]).stdout(output).spawn().map(Stream)
    }

    /// A stream's lines, each with its time of arrival.
    fn lines(&self, path: &str) -> io::Result<(Stream, Receiver<(i64, String)>)> {
        let mut stream = self.stream(path, Stdio::piped())?;
        let output = stream
            .0
            .stdout
            .take()
            .ok_or_else(|| io::Error::other("no pipe from curl; please report this bug"))?;
        let (sender, lines) = mpsc::channel();
        let mut read = BufReader::new(output).lines().map_while(Result::ok);
        std::thread::spawn(move || read.try_for_each(|line| sender.send((now_ms(), line))));
        Ok((stream, lines))
    }
}

/// A `curl` process that reads server-sent events. It is killed on drop.
struct Stream(Child);

impl Drop for Stream {
    fn drop(&mut self) {
        // curl may have ended already.
        drop((self.0.kill(), self.0.wait()));
    }
}

/// Milliseconds since midnight, UTC.
fn now_ms() -> i64 {
    let since_1970 = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since_1970.as_millis()).unwrap_or(0) % DAY_MS
}

/// The time stamp (`at`) of a JSON event, in milliseconds since midnight.
fn recorded_ms(line: &str) -> Option<i64> {
    let time = line.split_once("\"at\":\"")?.1.get(11..23)?;
    let parts: Vec<i64> = time.split([':', '.']).filter_map(|part| part.parse().ok()).collect();
    let [hours, minutes, seconds, ms] = parts[..] else { return None };
    Some(((hours * 60 + minutes) * 60 + seconds) * 1000 + ms)
}

/// Waits for the first line from which `parse` gets a value. Returns its time of arrival too.
fn first<T>(
    lines: &Receiver<(i64, String)>,
    parse: impl Fn(&str) -> Option<T>,
) -> io::Result<(i64, T)> {
    let deadline = Instant::now() + Duration::from_secs(120);
    let next = || lines.recv_timeout(deadline.saturating_duration_since(Instant::now())).ok();
    let found = std::iter::from_fn(next).find_map(|(at, line)| Some((at, parse(&line)?)));
    found.ok_or_else(|| io::Error::other("quorate web sent no event for a change within 120 s"))
}

/// Replaces the agents of the generated resources on a powered-off host.
pub(super) fn add_agents(lab: &Lab, n: usize) -> io::Result<()> {
    ["Dummy", "Stateful"].iter().try_for_each(|name| {
        lab.add_to_usr(n, &format!("lib/ocf/resource.d/pacemaker/{name}"), AGENT)
    })
}

pub(super) fn measure(cluster: &mut Cluster<'_>, resources: usize) -> io::Result<()> {
    if resources * cluster.size.nodes > PROBES_MAX {
        println!("Probes are disabled, so the CIB's status is smaller than in a real cluster.");
        cluster.run_checked(1, "crm_attribute -n enable-startup-probes -v false")?;
    }
    cluster.configure(resources)?;
    cluster.run_checked(1, "crm configure primitive probe ocf:pacemaker:Dummy")?;
    cluster.idle(1)?;
    let mut figures = vec![("daemons, 10 s without the server: processor, s", idle_cost(cluster)?)];
    let key = "umask 077; head -c 256 /dev/urandom >/etc/corosync/authkey";
    cluster.run_checked(1, &format!("({key}) && quorate web ca >/run/lab/web-ca.pem"))?;
    let client = Client {
        ca: cluster.lab.shared().join("web-ca.pem").to_string_lossy().into_owned(),
        token: cluster.run_checked(1, "quorate token add bench --role read")?.trim().to_owned(),
    };
    cluster.lab.start(1, &["quorate", "web"], "/var/log/quorate-web.out")?;
    wait_until(TIMEOUT, || client.time("/api/v1/me").is_ok()).ok_or_else(|| {
        io::Error::other(format!("quorate web did not respond within {} s", TIMEOUT.as_secs()))
    })?;
    figures.push(("first page, ms (goal: 200)", client.time("/")?));
    figures
        .push(("/api/v1/resources?limit=1000, ms", client.time("/api/v1/resources?limit=1000")?));
    figures.push(("daemons, 10 s with the server: processor, s", idle_cost(cluster)?));
    figures.push(("server: memory (PSS), MB (goal: 30)", memory(cluster, "Pss")?));
    let page = String::from_utf8_lossy(&client.curl("/").output()?.stdout).replace("&amp;", "&");
    let live = page.split("data-live=\"").nth(1).and_then(|rest| rest.split('"').next());
    let live = live.ok_or_else(|| {
        io::Error::other(
            "the first page of quorate web has no event stream (data-live); please report this bug",
        )
    })?;
    let mut pages: Vec<Stream> =
        (1..OPEN_PAGES).map(|_| client.stream(live, Stdio::null())).collect::<io::Result<_>>()?;
    let ((_page, fragments), (_api, events)) =
        (client.lines(live)?, client.lines("/api/v1/events?kind=change")?);
    figures.push(("daemons, 10 s with 100 open pages: processor, s", idle_cost(cluster)?));
    let (mut in_api, mut on_page) = (Vec::new(), Vec::new());
    for command in ["unmanage", "manage"].into_iter().cycle().take(ROUNDS) {
        fragments.try_iter().chain(events.try_iter()).for_each(drop);
        cluster.run_checked(1, &format!("crm resource {command} probe"))?;
        let (arrived, recorded) = first(&events, recorded_ms)?;
        let (shown, ()) = first(&fragments, |line| line.contains('<').then_some(()))?;
        // Milliseconds since the event was recorded, also correct across midnight.
        let after =
            |time: i64| ((time - recorded + DAY_MS / 2).rem_euclid(DAY_MS) - DAY_MS / 2) as f64;
        in_api.push(after(arrived));
        on_page.push(after(shown));
        cluster.idle(1)?;
    }
    if pages.iter_mut().any(|page| !matches!(page.0.try_wait(), Ok(None))) {
        return Err(io::Error::other("quorate web closed the event stream of an open page"));
    }
    figures.extend([
        ("from a change to its event in the API, ms (goal: 100)", median(&in_api).unwrap_or(0.0)),
        ("from a change to the page's update, ms (goal: 100)", median(&on_page).unwrap_or(0.0)),
        ("server, 100 pages, after the changes: memory (PSS), MB", memory(cluster, "Pss")?),
        ("of which heap and stacks, MB", memory(cluster, "Pss_Anon")?),
    ]);
    figures.into_iter().for_each(|(what, value)| cluster.table.note(what, cluster.side, value));
    Ok(())
}

/// The processor time of all hosts' daemons while nothing happens.
fn idle_cost(cluster: &Cluster<'_>) -> io::Result<f64> {
    cluster.idle(1)?;
    let before = Daemons::of(cluster.lab)?;
    std::thread::sleep(IDLE_PERIOD);
    Ok(Daemons::of(cluster.lab)?.since(&before, cluster.lab).seconds.iter().sum())
}

/// A field of the web server's `smaps_rollup`, in MiB.
fn memory(cluster: &Cluster<'_>, field: &str) -> io::Result<f64> {
    let line = format!(
        "awk '$1 == \"{field}:\" {{print $2}}' /proc/$(pgrep -xf 'quorate web')/smaps_rollup"
    );
    let kib: f64 = cluster.run_checked(1, &line)?.trim().parse().map_err(io::Error::other)?;
    Ok(kib / 1024.0)
}
