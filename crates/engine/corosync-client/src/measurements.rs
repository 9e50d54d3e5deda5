//! The measurements from which a token timeout is chosen, and their keys in the map `stats`.

use std::collections::BTreeMap;

/// Keys with this prefix are listed only if a client asks for the prefix. A listing of the whole
/// map thus has the same keys as in earlier releases.
pub const PREFIX: &str = "stats.quorate.";

/// What one engine has measured; see `totem::Delays` and cmap_keys(7).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Measurements {
    /// The token timeout in use, including `token_coefficient`.
    pub timeout_ms: u64,
    /// The consensus timeout in use.
    pub consensus_ms: u64,
    /// How long the token has rotated in a ring of two or more members.
    pub observed_ms: u64,
    /// The longest wait for the token in the last week.
    pub silence_max_ms: u64,
    /// The longest time in the last week for which the engine was due to run but did not.
    pub pause_max_ms: u64,
    /// How often the token was lost although no member had failed.
    pub false_losses: u64,
    /// The mean time that the token took to return.
    pub round_trip_mean_us: u64,
    /// The number of rotations in that mean.
    pub round_trips: u64,
    /// The mean round trip of the slowest knet link; 0 with other transports.
    pub link_round_trip_us: u64,
    /// Whether the engine has named a link that loses or delays packets.
    pub has_bad_link: bool,
    /// Whether the engine has a real-time priority.
    pub is_real_time: bool,
    /// Whether the engine's memory cannot be swapped out.
    pub is_memory_locked: bool,
}

impl Measurements {
    /// The keys of the map `stats`, with their values.
    pub fn to_keys(&self) -> BTreeMap<String, u64> {
        let keys = [
            ("token.timeout_ms", self.timeout_ms),
            ("token.consensus_ms", self.consensus_ms),
            ("token.observed_ms", self.observed_ms),
            ("token.silence_max_ms", self.silence_max_ms),
            ("token.false_losses", self.false_losses),
            ("token.round_trip_mean_us", self.round_trip_mean_us),
            ("token.round_trips", self.round_trips),
            ("link.round_trip_mean_us", self.link_round_trip_us),
            ("link.bad", self.has_bad_link.into()),
            ("process.pause_max_ms", self.pause_max_ms),
            ("process.real_time", self.is_real_time.into()),
            ("process.memory_locked", self.is_memory_locked.into()),
        ];
        keys.into_iter().map(|(key, value)| (format!("{PREFIX}{key}"), value)).collect()
    }

    /// Returns `None` if a key is missing, as with Corosync's engine and earlier releases.
    pub fn from_keys(keys: &BTreeMap<String, u64>) -> Option<Measurements> {
        let get = |key: &str| keys.get(&format!("{PREFIX}{key}")).copied();
        Some(Measurements {
            timeout_ms: get("token.timeout_ms")?,
            consensus_ms: get("token.consensus_ms")?,
            observed_ms: get("token.observed_ms")?,
            silence_max_ms: get("token.silence_max_ms")?,
            false_losses: get("token.false_losses")?,
            round_trip_mean_us: get("token.round_trip_mean_us")?,
            round_trips: get("token.round_trips")?,
            link_round_trip_us: get("link.round_trip_mean_us")?,
            has_bad_link: get("link.bad").is_some_and(|it| it != 0),
            pause_max_ms: get("process.pause_max_ms")?,
            is_real_time: get("process.real_time")? != 0,
            is_memory_locked: get("process.memory_locked")? != 0,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_field_has_its_own_key() {
        let measurements = Measurements {
            timeout_ms: 2,
            consensus_ms: 3,
            observed_ms: 4,
            silence_max_ms: 5,
            pause_max_ms: 6,
            false_losses: 7,
            round_trip_mean_us: 8,
            round_trips: 9,
            link_round_trip_us: 10,
            has_bad_link: true,
            is_real_time: true,
            is_memory_locked: false,
        };
        assert_eq!(Measurements::from_keys(&measurements.to_keys()), Some(measurements));
        assert_eq!(Measurements::from_keys(&BTreeMap::new()), None);
    }
}
