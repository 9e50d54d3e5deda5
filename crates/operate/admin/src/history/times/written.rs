//! Parses a date and a time of day whose parts may come in any order, as crmsh accepts them.

use jiff::Timestamp;
use jiff::civil::{Date, Time};
use jiff::tz::{Offset, TimeZone};

use super::{latest_stamp, parse_time_of_day, stamp};

const MONTHS: &str =
    "january february march april may june july august september october november december";
const WEEKDAYS: &str = "monday tuesday wednesday thursday friday saturday sunday";

#[derive(Default)]
struct Parts {
    time: Option<Time>,
    offset: Option<Offset>,
    /// A word that can only be the abbreviation of a time zone.
    zone_name: Option<String>,
    /// A month that was given by its name.
    month: Option<i8>,
    has_weekday: bool,
    /// The numbers of the date.
    numbers: Vec<String>,
}

/// Stores a part that may occur only once.
fn once<T>(slot: &mut Option<T>, value: T) -> Option<()> {
    slot.replace(value).is_none().then_some(())
}

/// The position, from 1, of the name that begins with at least three given letters.
fn position(names: &str, word: &str) -> Option<i8> {
    let at = names.split(' ').position(|name| word.len() >= 3 && name.starts_with(word))?;
    i8::try_from(at + 1).ok()
}

/// `HHMM` or `HHMMSS`.
fn compact_time(digits: &str) -> Option<Time> {
    let second =
        if digits.len() == 4 { "0" } else { digits.get(4..).filter(|it| it.len() == 2)? };
    parse_time_of_day(&format!("{}:{}:{second}", digits.get(..2)?, digits.get(2..4)?))
}

/// `15h`, `15h22m` or `15h22m10s`.
fn time_with_units(word: &str) -> Option<Time> {
    let (hour, rest) = word.split_once('h')?;
    let (minute, rest) = rest.split_once('m').unwrap_or(("0", rest));
    let second = if rest.is_empty() { "0" } else { rest.strip_suffix('s')? };
    parse_time_of_day(&format!("{hour}:{minute}:{second}"))
}

/// `+0200` or `-05:00`.
fn offset(word: &str) -> Option<Offset> {
    let time = compact_time(&word.strip_prefix(['+', '-'])?.replace(':', ""))?;
    let seconds = i32::from(time.hour()) * 3600 + i32::from(time.minute()) * 60;
    Offset::from_seconds(if word.starts_with('-') { -seconds } else { seconds }).ok()
}

impl Parts {
    fn add_word(&mut self, word: &str) -> Option<()> {
        if let Some(offset) = offset(word) {
            return once(&mut self.offset, offset);
        }
        if let Some(time) = parse_time_of_day(word).or_else(|| time_with_units(word)) {
            return once(&mut self.time, time);
        }
        let is_date = |date: &str| date.ends_with(|c: char| c.is_ascii_digit());
        if let Some((date, time)) =
            word.split_once('t').filter(|it| is_date(it.0) && !it.1.starts_with('h'))
        {
            self.add_date(date)?;
            return once(&mut self.time, parse_time_of_day(time).or_else(|| compact_time(time))?);
        }
        self.add_date(word)
    }

    fn add_date(&mut self, word: &str) -> Option<()> {
        let same_kind = |a: &u8, b: &u8| a.is_ascii_digit() == b.is_ascii_digit();
        let runs =
            word.split(['-', '/', '.', ',']).flat_map(|it| it.as_bytes().chunk_by(same_kind));
        for run in runs {
            let run = str::from_utf8(run).ok()?;
            if run.starts_with(|c: char| c.is_ascii_digit()) {
                self.add_number(run)?;
            } else if let Some(month) = position(MONTHS, run) {
                once(&mut self.month, month)?;
            } else if position(WEEKDAYS, run).is_some() {
                self.has_weekday = true;
            } else if matches!(run, "utc" | "gmt") {
                once(&mut self.offset, Offset::UTC)?;
            } else if !matches!(run, "st" | "nd" | "rd" | "th") {
                once(&mut self.zone_name, run.to_owned())?;
            }
        }
        Some(())
    }

    fn add_number(&mut self, digits: &str) -> Option<()> {
        if self.numbers.len() == 3 {
            return once(&mut self.time, compact_time(digits)?);
        }
        if digits.len() < 8 {
            self.numbers.push(digits.to_owned());
            return Some(());
        }
        self.numbers.extend([&digits[..4], &digits[4..6], &digits[6..8]].map(str::to_owned));
        if digits.len() == 8 { Some(()) } else { self.add_number(&digits[8..]) }
    }

    /// The year if it was given, the month and the day.
    fn date(&self, today: Date) -> Option<(Option<i16>, i8, i8)> {
        let small = |digits: &String| digits.parse::<i8>().ok();
        let year = |digits: &String| {
            digits.parse::<i16>().ok().map(|year| if year < 100 { 2000 + year } else { year })
        };
        // The month comes first unless it cannot be one.
        let month_and_day = |a, b| if a > 12 { (b, a) } else { (a, b) };
        Some(match (self.month, &self.numbers[..]) {
            (None, []) if self.time.is_some() && !self.has_weekday => {
                (Some(today.year()), today.month(), today.day())
            }
            (None, [day]) if self.has_weekday => (Some(today.year()), today.month(), small(day)?),
            (None, [y, month, day]) if y.len() == 4 => (year(y), small(month)?, small(day)?),
            (None, [a, b, y]) => {
                let (month, day) = month_and_day(small(a)?, small(b)?);
                (Some(year(y)?), month, day)
            }
            (Some(month), [day]) => (None, month, small(day)?),
            (Some(month), [y, day]) if y.len() == 4 => (year(y), month, small(day)?),
            (Some(month), [day, y]) => (Some(year(y)?), month, small(day)?),
            _ => return None,
        })
    }
}

pub(super) fn parse(text: &str, now: i64, zone: &TimeZone) -> Option<Timestamp> {
    let text = text.to_ascii_lowercase().replace(" am", "am").replace(" pm", "pm");
    let mut parts = Parts::default();
    text.split_whitespace().try_for_each(|word| parts.add_word(word))?;
    let zone = &parts.offset.map_or_else(|| zone.clone(), TimeZone::fixed);
    let today = Timestamp::from_second(now).ok()?.to_zoned(zone.clone()).date();
    let time = parts.time.unwrap_or(Time::midnight());
    let found = match parts.date(today)? {
        (Some(year), month, day) => {
            stamp(Date::new(year, month, day).ok()?.to_datetime(time), zone)?
        }
        (None, month, day) => latest_stamp(month, day, time, now, zone)?,
    };
    // Abbreviations are ambiguous, so only the local one is accepted.
    let is_local =
        |name: &String| name.eq_ignore_ascii_case(zone.to_offset_info(found).abbreviation());
    parts.zone_name.iter().all(is_local).then_some(found)
}
