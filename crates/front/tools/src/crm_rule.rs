//! `crm_rule`: checks whether date-based rules are in effect. Source: `spec/cli-pacemaker.md` §8.7.

use admin::source::{self, CibLocation, OpenMode};
use base::CrmExit;
use base::dates::{DateTime, Duration};
use base::options::{Arg, Parsed, Table, flag, hidden_alias, value};
use cib::ResultCode;
use xml::Element;

use crate::output::{self, Fail, Out};
use crate::xml_input;

#[rustfmt::skip]
pub(crate) const TABLE: Table = Table {
    tool: "crm_rule",
    summary: "evaluate rules from the Pacemaker configuration",
    usage: "[OPTION…]",
    groups: &[("modes", "Modes (mutually exclusive):"), ("data", "Data:"), ("additional", "Additional Options:")],
    options: &[
        flag("check", 'c', "modes", "Check whether a rule is in effect"),
        value("date", 'd', "DATETIME", "additional", "Whether the rule is in effect on this date and/or time"),
        value("rule", 'r', "RULE", "additional", "The ID of the rule to check (may be specified multiple times)"),
        value("xml-text", 'X', "XML", "data", "Use this XML instead of the cluster's (- for stdin)"),
        hidden_alias("xml_text", ' ', "xml-text", Arg::Required("")),
    ],
    formats: &["text", "xml"],
    notes: "Only rules with a single date expression can be checked.",
};

pub fn main(location: &CibLocation, args: &[String]) -> i32 {
    output::run(&TABLE, args, |parsed, out| work(location, parsed, out))
}

/// The result of evaluating a rule, or the reason why it cannot be evaluated.
enum RuleResult {
    Is(ResultCode),
    Unknown(ResultCode, &'static str),
}

fn work(location: &CibLocation, parsed: &Parsed, out: &mut Out) -> Result<CrmExit, Fail> {
    if !parsed.has("check") {
        return Err(Fail::usage("No mode operation given"));
    }
    if !parsed.has("rule") {
        return Err(Fail::usage("--check requires use of --rule="));
    }
    let now = status::clock::now();
    let zone = status::clock::local_offset(now);
    let at = match parsed.value("date") {
        None => DateTime { epoch: now, offset: zone },
        Some(text) => DateTime::read(text, now, zone).map_err(|error| {
            base::error!("{error}");
            Fail::new(
                CrmExit::Dataerr,
                format!("Invalid --date '{text}': expected ISO 8601, like 2024-02-29 12:00:00Z"),
            )
        })?,
    };
    let document = match parsed.value("xml-text") {
        None => location
            .open("crm_rule", OpenMode::ReadOnly)
            .and_then(|mut source| source.document())
            .map_err(|rc| {
                Fail::new(rc.exit_without_input(), format!("Could not connect to CIB: {rc}"))
            })?,
        Some("-") => {
            let text = source::read_stdin().map_err(|error| {
                Fail::new(CrmExit::Dataerr, format!("Couldn't read input from STDIN: {error}"))
            })?;
            xml_input::parse(&text)
                .map_err(|_| Fail::new(CrmExit::Dataerr, "Couldn't parse input from STDIN"))?
        }
        Some(text) => xml_input::parse(text).map_err(|_| {
            Fail::new(CrmExit::Dataerr, format!("Couldn't parse input string: {text}"))
        })?,
    };
    let mut overall_exit = CrmExit::Ok;
    for id in parsed.values("rule") {
        let verdict = check(&document, id, at, now, zone);
        let rc = match verdict {
            RuleResult::Is(rc) => {
                out.line(&match rc {
                    ResultCode::AFTER_RANGE => format!("Rule {id} is expired"),
                    ResultCode::BEFORE_RANGE => format!("Rule {id} has not yet taken effect"),
                    ResultCode::OP_UNSATISFIED => format!("Rule {id} does not satisfy conditions"),
                    ResultCode::WITHIN_RANGE => format!("Rule {id} is still in effect"),
                    _ => format!("Rule {id} satisfies conditions"),
                });
                rc
            }
            RuleResult::Unknown(rc, why) => {
                out.err(&format!("Could not determine whether rule {id} is in effect: {why}"));
                rc
            }
        };
        let exit = if rc == ResultCode::WITHIN_RANGE { CrmExit::Ok } else { rc.exit() };
        out.xml(|| {
            Element::new("rule-check").with("rule-id", id).with("rc", exit.code().to_string())
        });
        // The last non-zero status wins.
        if exit != CrmExit::Ok {
            overall_exit = exit;
        }
    }
    Ok(overall_exit)
}

/// Evaluates a rule at the time `at`. `now` and `zone` (seconds east of UTC) complete dates that
/// are given only in part.
fn check(document: &Element, id: &str, at: DateTime, now: i64, zone: i32) -> RuleResult {
    let mut rules = document
        .descendants()
        .filter(|element| element.name() == "rule" && element.id() == Some(id));
    let Some(rule) = rules.next() else {
        return RuleResult::Unknown(ResultCode::ENXIO, "Rule not found");
    };
    if rules.next().is_some() {
        return RuleResult::Unknown(ResultCode::ENXIO, "More than one rule with given ID found");
    }
    let mut dates = rule.descendants().filter(|element| element.name() == "date_expression");
    let Some(expression) = dates.next() else {
        return RuleResult::Unknown(ResultCode::EOPNOTSUPP, "Rule does not have a date expression");
    };
    if dates.next().is_some() {
        return RuleResult::Unknown(
            ResultCode::EOPNOTSUPP,
            "Rule has more than one date expression",
        );
    }
    let date = |name: &str| expression.get(name).and_then(|text| DateTime::parse(text, now, zone));
    let (start, end) = (date("start"), date("end"));
    match expression.get("operation").unwrap_or("in_range") {
        "date_spec" => match expression.child("date_spec") {
            Some(spec) if spec.has("years") => years(spec, at),
            _ => RuleResult::Unknown(
                ResultCode::EOPNOTSUPP,
                "Rule must either not use date_spec, or use date_spec with years=",
            ),
        },
        "gt" => match start {
            Some(start) if at.epoch > start.epoch => RuleResult::Is(ResultCode::WITHIN_RANGE),
            Some(_) => RuleResult::Is(ResultCode::BEFORE_RANGE),
            None => RuleResult::Unknown(
                ResultCode::UNPACK_ERROR,
                "Rule has a missing or invalid start date (expected ISO 8601)",
            ),
        },
        "lt" => match end {
            Some(end) if at.epoch < end.epoch => RuleResult::Is(ResultCode::WITHIN_RANGE),
            Some(_) => RuleResult::Is(ResultCode::AFTER_RANGE),
            None => RuleResult::Unknown(
                ResultCode::UNPACK_ERROR,
                "Rule has a missing or invalid end date (expected ISO 8601)",
            ),
        },
        _ => {
            let end = end.or_else(|| end_after_duration(expression, start?));
            if start.is_some_and(|start| at.epoch < start.epoch) {
                RuleResult::Is(ResultCode::BEFORE_RANGE)
            } else if end.is_some_and(|end| at.epoch > end.epoch) {
                RuleResult::Is(ResultCode::AFTER_RANGE)
            } else {
                RuleResult::Is(ResultCode::WITHIN_RANGE)
            }
        }
    }
}

/// The end of a range that is specified by a `duration` child.
fn end_after_duration(expression: &Element, start: DateTime) -> Option<DateTime> {
    let span = expression.child("duration")?;
    let number = |name: &str| span.get(name).and_then(|text| text.parse().ok()).unwrap_or(0);
    let span = Duration {
        years: number("years"),
        months: number("months"),
        weeks: number("weeks"),
        days: number("days"),
        hours: number("hours"),
        minutes: number("minutes"),
        seconds: number("seconds"),
    };
    Some(span.after(start))
}

/// Compares a date with the years of a `date_spec`. Within those years, the other fields must match
/// too.
fn years(spec: &Element, at: DateTime) -> RuleResult {
    let fields = at.fields();
    let range = |text: &str| -> Option<(i64, i64)> {
        match text.split_once('-') {
            Some((low, "")) => Some((low.parse().ok()?, i64::MAX)),
            Some((low, high)) => Some((low.parse().ok()?, high.parse().ok()?)),
            None => text.parse().ok().map(|year| (year, year)),
        }
    };
    let ranges: Vec<(i64, i64)> =
        spec.get("years").unwrap_or("").split(',').filter_map(range).collect();
    let Some(last) = ranges.iter().map(|(_, high)| *high).max() else {
        return RuleResult::Unknown(
            ResultCode::UNPACK_ERROR,
            "Rule has invalid years (expected a year or a range, like 2024-2026)",
        );
    };
    if fields.year > last {
        return RuleResult::Is(ResultCode::AFTER_RANGE);
    }
    if !ranges.iter().any(|(low, high)| (*low..=*high).contains(&fields.year)) {
        return RuleResult::Is(ResultCode::BEFORE_RANGE);
    }
    for (name, value) in [
        ("months", fields.month),
        ("monthdays", fields.day),
        ("hours", fields.hour),
        ("minutes", fields.minute),
        ("seconds", fields.second),
        ("weekdays", fields.weekday),
        ("yeardays", fields.yearday),
        ("weekyears", fields.weekyear),
        ("weeks", fields.week),
    ] {
        let Some(text) = spec.get(name) else { continue };
        if !text.split(',').filter_map(range).any(|(low, high)| (low..=high).contains(&value)) {
            return RuleResult::Is(ResultCode::OP_UNSATISFIED);
        }
    }
    RuleResult::Is(ResultCode::OK)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rules_are_before_within_or_after_their_time() {
        let document = xml::parse(
            "<cib><rule id='lt'><date_expression operation='lt' end='2019-01-01 00:00:00Z'/></rule>\
             <rule id='gt'><date_expression operation='gt' start='2019-01-01 00:00:00Z'/></rule>\
             <rule id='in'><date_expression operation='in_range' start='2019-01-01 00:00:00Z'>\
             <duration hours='1'/></date_expression></rule>\
             <rule id='spec'><date_expression operation='date_spec'><date_spec years='2018-2019' months='1'/>\
             </date_expression></rule><rule id='none'/></cib>",
        )
        .unwrap();
        let exit = |id: &str, date: &str| {
            let at = DateTime::parse(date, 0, 0).unwrap();
            match check(&document, id, at, 0, 0) {
                RuleResult::Is(rc) | RuleResult::Unknown(rc, _) => rc.standard(),
            }
        };
        // -1023, -1024 and -1025 are before, within and after the range; -1021 is unsatisfied; 95
        // is EOPNOTSUPP and 6 is ENXIO.
        for (id, date, rc) in [
            ("lt", "2018-06-01 00:00:00Z", -1024),
            ("lt", "2020-06-01 00:00:00Z", -1025),
            ("gt", "2018-06-01 00:00:00Z", -1023),
            ("in", "2019-01-01 00:30:00Z", -1024),
            ("in", "2019-01-01 01:30:00Z", -1025),
            ("spec", "2019-01-05 00:00:00Z", 0),
            ("spec", "2019-02-05 00:00:00Z", -1021),
            ("spec", "2017-02-05 00:00:00Z", -1023),
            ("none", "2017-02-05 00:00:00Z", 95),
            ("nope", "2017-02-05 00:00:00Z", 6),
        ] {
            assert_eq!(exit(id, date), rc, "{id} {date}");
        }
    }
}
