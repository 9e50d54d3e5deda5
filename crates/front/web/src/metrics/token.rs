//! Samples how long the ring's token has been absent. Corosync keeps no maximum of its own.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use corosync_client::cmap::{Cmap, Map};
use programs::wait;

use super::exposition::Exposition;
use super::lock;

const KEY: &str = "stats.srp.time_since_token_last_received";
const INTERVAL: Duration = Duration::from_millis(250);
/// The maximum covers this period, not the time since the last scrape, so that several Prometheus
/// servers get the same value.
const WINDOW: Duration = Duration::from_secs(60);
/// Sampling stops if no scrape arrives for this long.
const IDLE_AFTER: Duration = Duration::from_secs(600);

#[derive(Default)]
struct Samples {
    last_scrape: Option<Instant>,
    /// When each sample was taken, and the milliseconds since the token was received. Oldest first.
    silences: VecDeque<(Instant, u32)>,
}

impl Samples {
    fn expire(&mut self, now: Instant) {
        self.silences.retain(|(at, _)| now.saturating_duration_since(*at) < WINDOW);
    }
}

#[derive(Default)]
pub struct Sampler(Arc<Mutex<Samples>>);

impl Sampler {
    pub fn start() -> Sampler {
        let sampler = Sampler::default();
        let samples = Arc::downgrade(&sampler.0);
        std::thread::spawn(move || {
            let mut cmap = None;
            let mut record = || {
                let samples = samples.upgrade()?;
                let is_scraped =
                    lock(&samples).last_scrape.is_some_and(|at| at.elapsed() < IDLE_AFTER);
                let Some(ms) = is_scraped.then(|| sample(&mut cmap)).flatten() else {
                    cmap = None;
                    return None;
                };
                let (mut samples, now) = (lock(&samples), Instant::now());
                samples.expire(now);
                samples.silences.push_back((now, ms));
                Some(())
            };
            // Without scrapes or an engine, try less often.
            wait::until_true(Duration::MAX, INTERVAL * 8, || {
                wait::until_true(Duration::MAX, INTERVAL, || record().is_none());
                samples.strong_count() == 0
            })
        });
        sampler
    }

    pub fn write(&self, out: &mut Exposition, now: Instant) {
        let mut samples = lock(&self.0);
        samples.last_scrape = Some(now);
        samples.expire(now);
        if let Some(ms) = samples.silences.iter().map(|(_, ms)| *ms).max() {
            let help =
                "The longest time without the token in the last minute, sampled every 250 ms.";
            out.gauge("quorate_token_silence_seconds_max", help).add(&[], f64::from(ms) / 1000.0);
        }
    }
}

fn sample(cmap: &mut Option<Cmap>) -> Option<u32> {
    let cmap = match cmap {
        Some(cmap) => cmap,
        None => cmap.insert(Cmap::connect_to(Map::Stats).ok()?),
    };
    u32::try_from(cmap.get(KEY).ok()?.as_i128()?).ok()
}
