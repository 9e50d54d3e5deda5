//! `quorate bench services`: the latency of locks and of the key-value store, compared with etcd.
//!
//! Both run on the same three hosts, with one client at a time that uses its local daemon. The
//! hosts' disks are in memory, so etcd does not wait for a real disk.

mod etcd;

use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use ais_client::{Locks, Store, Wait};

use crate::acceptance::MODERN_CONF;
use crate::bench::{median, number, show};
use etcd::Etcd;
use lab::{Lab, address, name, wait_until};

const SAMPLES: usize = 1000;
const WARM_UP: usize = 50;
const VALUE: [u8; 256] = [b'x'; 256];

/// The key and the title of each measurement.
const OPERATIONS: [(&str, &str); 3] =
    [("lock", "lock and unlock"), ("put", "put of 256 bytes"), ("get", "get, linearizable")];

pub(crate) fn run(tree: &Path, args: &[String]) -> io::Result<()> {
    let rounds = args.iter().find_map(|word| word.parse().ok()).unwrap_or(3);
    let etcd = args.iter().find(|word| word.parse::<usize>().is_err());
    let mut lab = Lab::new(3, tree, MODERN_CONF)?;
    if let Some(etcd) = etcd {
        fs_err::copy(etcd, lab.shared().join("etcd")).map_err(|error| {
            io::Error::other(format!("cannot read the etcd executable `{etcd}`: {error}"))
        })?;
    }
    for n in 1..=3 {
        lab.power_on(n)?;
        lab.start_engine(n)?;
        lab.start(n, &["quorate-ais", "-f"], "/var/log/ais.out")?;
        if etcd.is_some() {
            start_etcd(&lab, n)?;
        }
    }
    let sides: &[&str] = if etcd.is_some() { &["ours", "etcd"] } else { &["ours"] };
    let mut results = [Vec::new(), Vec::new()];
    // Measure on every host, because only one of them is etcd's leader.
    for n in (1..=3).cycle().take(3 * rounds) {
        for (side, results) in sides.iter().zip(&mut results) {
            results.push(measure_on(&lab, n, side)?);
        }
    }
    println!("Microseconds; the median of {} runs of {SAMPLES} operations.\n", 3 * rounds);
    println!("| | Quorate p50 | Quorate p99 | etcd p50 | etcd p99 |\n|---|---|---|---|---|");
    for (key, title) in OPERATIONS {
        let cells = results.iter().flat_map(|lines| {
            ["p50", "p99"].map(|rank| {
                let values = lines.iter().filter_map(|line| number(line, &format!("{key}_{rank}")));
                show(median(&values.collect::<Vec<_>>()))
            })
        });
        println!("| {title} | {} |", cells.collect::<Vec<_>>().join(" | "));
    }
    Ok(())
}

fn start_etcd(lab: &Lab, n: usize) -> io::Result<()> {
    let url = |n: usize| format!("http://{}:2380", address(n));
    let cluster: Vec<String> = (1..=3).map(|n| format!("{}={}", name(n), url(n))).collect();
    let line = format!(
        "exec /run/lab/etcd --name {} --data-dir /var/lib/etcd --listen-peer-urls {own} \
         --initial-advertise-peer-urls {own} --initial-cluster {} --listen-client-urls http://{client} \
         --advertise-client-urls http://{client}",
        name(n),
        cluster.join(","),
        own = url(n),
        client = etcd::ADDRESS,
    );
    lab.start(n, &["sh", "-c", &line], "/var/log/etcd.out")
}

/// Runs [`measure`] on host `n` and returns its output. Retries for up to 60 s, because the daemons
/// may still be starting.
fn measure_on(lab: &Lab, n: usize, side: &str) -> io::Result<String> {
    let mut last = String::new();
    let done = wait_until(Duration::from_secs(60), || {
        let output = lab.run(n, &["quorate-dev", "lab-services", side]);
        let is_ok = output.as_ref().is_ok_and(|output| output.is_ok());
        last = output.map_or_else(|error| error.to_string(), |output| output.text);
        is_ok
    });
    done.map(|_| last.clone()).ok_or_else(|| {
        io::Error::other(format!("cannot measure {side} on {} within 60 s: {last}", name(n)))
    })
}

/// `lab-services ours|etcd`: measures on this host and prints one line of JSON.
pub(crate) fn measure(args: &[String]) -> i32 {
    let members = if args.get(1).is_some_and(|side| side == "etcd") {
        measure_etcd()
    } else {
        measure_ours()
    };
    match members {
        Ok(members) => println!("{{{}}}", members.join(",")),
        Err(error) => {
            eprintln!("quorate-dev lab-services: {error}");
            return 1;
        }
    }
    0
}

fn measure_ours() -> io::Result<[String; 3]> {
    let (locks, store) = (Locks::connect(), Store::open("bench"));
    let (locks, store) = (locks.map_err(io::Error::other)?, store.map_err(io::Error::other)?);
    Ok([
        time("lock", || {
            locks.exclusive("bench", Wait::Indefinitely).map(drop).map_err(io::Error::other)
        })?,
        time("put", || store.put("key", VALUE).map_err(io::Error::other))?,
        time("get", || store.get("key").map(drop).map_err(io::Error::other))?,
    ])
}

fn measure_etcd() -> io::Result<[String; 3]> {
    let mut etcd = Etcd::connect()?;
    Ok([
        time("lock", || etcd.lock_and_unlock("bench"))?,
        time("put", || etcd.put("key", &VALUE))?,
        time("get", || etcd.get("key"))?,
    ])
}

/// Times `operation`. Returns the JSON members `KEY_p50` and `KEY_p99`, in microseconds.
fn time(key: &str, mut operation: impl FnMut() -> io::Result<()>) -> io::Result<String> {
    let mut sample = |_| {
        let start = Instant::now();
        operation().map(|()| start.elapsed().as_secs_f64() * 1e6)
    };
    (0..WARM_UP).try_for_each(|round| sample(round).map(drop))?;
    let mut micros = (0..SAMPLES).map(sample).collect::<io::Result<Vec<f64>>>()?;
    micros.sort_by(f64::total_cmp);
    Ok(format!(
        "\"{key}_p50\":{},\"{key}_p99\":{}",
        micros[SAMPLES / 2],
        micros[SAMPLES * 99 / 100]
    ))
}
