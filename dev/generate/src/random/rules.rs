//! Generates nested rules about node attributes and dates.

use xml::Element;

use super::Generator;

/// What a rule may test.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Subject {
    Time,
    NodeAndTime,
}

pub(super) fn rule(g: &mut Generator<'_, '_>, subject: Subject, depth: usize) -> Element {
    let mut all = g.element("rule").with("boolean-op", g.word("and or"));
    for _ in 0..g.between(1, 3) {
        all.push(if depth > 0 && g.percent(20) {
            rule(g, subject, depth - 1)
        } else if subject == Subject::Time || g.uses("rule-date", 40) {
            date_expression(g)
        } else {
            expression(g)
        });
    }
    all
}

fn expression(g: &mut Generator<'_, '_>) -> Element {
    let node = g.node();
    let (attribute, value, kind) = match g.dice.roll(11) {
        0 | 1 => ("rack", g.word("r1 r2 r3"), None),
        2 => ("cpu", g.word("5 6 7"), g.dice.pick(&[None, Some("integer"), Some("number")])),
        3 => ("version", g.word("1.2 2.0"), Some("version")),
        4 => ("#kind", g.word("cluster remote container"), None),
        5 => ("#uname", node.as_str(), None),
        6 => ("#is_dc", g.word("true false"), None),
        7 => ("pingd", g.word("0 100"), None),
        8 => ("load", g.word("1.9 3"), g.dice.pick(&[None, Some("number"), Some("string")])),
        9 => ("undef", "1", None),
        _ => ("#id", "2", None),
    };
    let operation = g.word("eq eq ne ne lt lte gt gte defined not_defined");
    let mut test =
        g.element("expression").with("attribute", attribute).with("operation", operation);
    if !operation.ends_with("defined") {
        test.set("value", value);
        kind.into_iter().for_each(|kind| test.set("type", kind));
    }
    test
}

fn date_expression(g: &mut Generator<'_, '_>) -> Element {
    const DATES: &str = "2026-04-04 2026-145 20260525T202625Z 2026-05-31T23:45:05+02:00 2026-07-14";
    let operation = g.word("lt gt in_range in_range date_spec");
    let mut test = g.element("date_expression").with("operation", operation);
    match operation {
        "lt" => test.set("end", g.word(DATES)),
        "gt" => test.set("start", g.word(DATES)),
        "in_range" if g.percent(30) => test.set("end", g.word(DATES)),
        "in_range" => {
            test.set("start", g.word(DATES));
            if g.percent(40) {
                test.push(g.element("duration").with("days", g.word("2 52")));
            } else {
                test.set("end", g.word("2026-06-08 2026-193"));
            }
        }
        _ => {
            let hours = g.element("date_spec").with("hours", g.word("22 0-22 6-"));
            let (name, ranges) = g.dice.pick(&[
                ("weekdays", "5-5 1-6"),
                ("monthdays", "1-28 29-"),
                ("years", "2025-2028 2027-"),
                ("minutes", "59-59 0-30"),
            ]);
            test.push(hours.with(name, g.word(ranges)));
        }
    }
    test
}
