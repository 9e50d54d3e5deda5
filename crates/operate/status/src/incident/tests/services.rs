//! One incident for each service, and outages without a failure.

use events::{Filter, Journal, Record};

use super::*;

fn summaries(lines: &str) -> Vec<String> {
    incidents(lines).into_iter().map(|it| it.summary).collect()
}

/// The services that each incident reports as down.
fn names(lines: &str) -> Vec<String> {
    let each =
        |it: &Incident| Vec::from_iter(it.by_service.iter().map(|it| &*it.resource)).join(" ");
    incidents(lines).iter().map(each).collect()
}

#[test]
fn six_services_that_fail_together_are_six_incidents() {
    let all = ["a", "b", "c", "d", "e", "f"];
    // Each decision repeats the steps that are not done, and the first service is the slowest.
    let (mut lines, mut steps) = (Vec::new(), String::new());
    for (n, it) in all.iter().enumerate() {
        steps += &format!(" recover:{it}-app:n1 restart:{it}-check:n1 {it}-app=n1 {it}-check=n1");
        lines.push(format!("100.{n} n1 failed monitor {it}-app n1; 100.{n} n1 decide {steps}"));
    }
    lines.extend(all.map(|it| format!("101 n1 stop {it}-check n1; 101 n1 stop {it}-app n1")));
    for (it, at) in all.iter().rev().zip(102..) {
        lines.push(format!("{at} n1 start {it}-app n1; {at}.5 n1 start {it}-check n1"));
    }
    let lines = lines.join(";");
    assert_eq!(names(&lines), all);
    let found = incidents(&lines);
    assert_eq!(
        found[0].summary,
        "a failed on n1: monitor of a-app: not running. a runs on n1; it was down for 7.5 s to 17.5 s."
    );
    assert_eq!(found[5].by_service[0].length().unwrap(), "2.0 s to 12.0 s");
    for (incident, name) in found.iter().zip(all) {
        assert!(incident.finished && incident.service.as_deref() == Some(name));
        assert_eq!(incident.headline, format!("{name} failed on n1."));
        assert_eq!(incident.decisions.len(), 2, "{:?}", incident.decisions);
        assert_eq!(Vec::from_iter(incident.away_s.keys().map(|it| &it[..1])), [name; 2]);
    }
}

#[test]
fn a_resource_that_restarts_because_of_another_is_in_that_incident() {
    let lines = "100 n1 failed monitor db n1; 100 n1 failed monitor dns n1; \
        100 n1 decide recover:db:n1 restart:app:n1:required~db~start recover:dns:n1 db=n1 app=n1 \
        dns=n1; 101 n1 stop app n1; 102 n1 start dns n1; 103 n1 start db n1; 104 n1 start app n1";
    assert_eq!(names(lines), ["app db", "dns"]);
}

#[test]
fn two_parts_of_a_service_fail_in_one_incident_whose_advice_names_the_service() {
    let lines = "100 n1 failed monitor web-check n1; 100 n1 failed monitor web-app n1; \
        100 n1 decide recover:web-app:n1 recover:web-check:n1 web-app=n1 web-check=n1";
    let [one] = &incidents(lines)[..] else { panic!() };
    let report = one.report(None, 0).join("\n");
    assert!(report.contains("decided  recover web on n1\n"), "{report}");
    assert!(report.ends_with("quorate service logs web\n           quorate service retry web"));
    assert!(!report.contains("crm"), "{report}");
}

#[test]
fn the_loss_of_a_node_is_one_incident_with_its_services() {
    let lines = "105 n2 token 5; 111 n2 lost n1; 111 n2 decide fence::n1 move:a-ip:n1>n2 \
        move:a-app:n1>n2 move:b-app:n1>n2 a-ip=n1 a-app=n1 b-app=n1; 112 n2 fenced n1; \
        113 n2 start a-ip n2; 114 n2 failed start b-app n2; 114 n2 decide start:a-app:n2 \
        recover:b-app:n2; 115 n2 start a-app n2; 115 n2 start b-app n2";
    let [one] = &incidents(lines)[..] else { panic!() };
    assert!(
        one.summary.ends_with("a and b run on n2; they were down for 15.0 s."),
        "{}",
        one.summary
    );
    assert_eq!(one.service, None);
}

#[test]
fn a_failure_is_not_filed_under_a_fencing_that_has_ended() {
    for end in ["", "103 n1 settled web=n1;"] {
        let lines = format!(
            "100 n1 fence n3; 102 n1 fenced n3; {end} 150 n1 failed monitor web n1; \
             150 n1 decide recover:web:n1 web=n1; 151 n1 stop web n1; 152 n1 start web n1"
        );
        assert_eq!(names(&lines), ["", "web"], "{end}");
    }
}

#[test]
fn an_incident_does_not_deny_an_outage_that_overlaps_it() {
    let lines = "100 n1 failed monitor web n1; 101 n1 fence n3; 102 n1 decide recover:web:n1 \
        web=n1; 102 n1 stop web n1; 104 n1 start web n1; 105 n1 fenced n3";
    let last = summaries(lines).pop().unwrap();
    assert!(last.ends_with("Another incident has the downtime of web at that time."), "{last}");
}

#[test]
fn a_node_that_boots_before_its_loss_is_detected_was_down_with_its_service() {
    let lines = "0 n1 start web n1; 100 n2 fence n1; 108 n2 online n1; 108 n1 boot 100.4 false; \
        109 n2 decide start:web:n1 web=; 110 n2 start web n1";
    assert_eq!(
        summaries(lines),
        ["n1 went down during its fencing, and booted before that was confirmed. web runs on n1; \
          it was down for 9.6 s."]
    );
}

const TICKET: &str = "stop:geo-ip:n1:ticket~t~is~lost stop:geo-app:n1 geo-ip=n1!ticket geo-app=n1";
const STOPS: &str = "101 n1 stop geo-app n1; 102 n1 stop geo-ip n1; 102 n1 settled geo-ip geo-app";

#[test]
fn a_stop_without_an_order_is_an_incident_with_its_cause() {
    let lines = format!("100 n1 decide {TICKET}; {STOPS}");
    let [one] = &incidents(&lines)[..] else { panic!() };
    assert_eq!(one.headline, "geo was stopped on n1.");
    assert!(one.summary.ends_with("geo has not run since. The reason: ticket t is lost."));
    assert_eq!(one.causes[0].kind, CauseKind::Ticket);
    let back = "200 n1 decide start:geo-ip:n1 start:geo-app:n1; 201 n1 start geo-ip n1; \
        203 n1 start geo-app n1";
    let all = incidents(&format!("{lines}; {back}"));
    assert_eq!((all.len(), all[0].by_service[0].down_s), (1, Some(102.0)));
}

#[test]
fn an_order_a_failback_and_a_clone_that_still_runs_are_no_incident() {
    let moved = "100 n1 decide move:web:n1>n2 web=n1!unknown";
    for lines in [
        format!("99 n1 change crm; 100 n1 ordered {TICKET}; {STOPS}"),
        format!("99 n1 change crm; 99 n1 ordered {TICKET}; 100 n1 decide {TICKET}; {STOPS}"),
        "100 n1 decide stop:all:n1:why all=n1,n2!ticket".to_owned(),
        format!("20 n1 online n2; {moved}"),
        format!("99 n1 cleanup web; {moved}"),
    ] {
        assert_eq!(summaries(&lines), [""; 0], "{lines}");
    }
    let unknown = summaries(&format!("{moved}; 101 n1 stop web n1; 102 n1 start web n2"));
    assert!(unknown[0].contains("1.0 s. Why web was moved away from n1 is unknown"), "{unknown:?}");
}

fn missed(lines: &str) -> Vec<String> {
    let causes = incidents(lines).into_iter().flat_map(|it| it.causes);
    let missed = causes.filter(|it| it.kind == CauseKind::FencingMissed);
    missed.map(|it| it.text.split('.').next().unwrap().into()).collect()
}

#[test]
fn a_node_that_goes_down_in_place_of_another_shows_that_the_fencing_missed() {
    // n1 is frozen, and n2 switches itself off.
    let start = "0 n1 online n1; 0 n2 online n2; 105 n2 token 5; 111 n2 lost n1; 111 n2 fence n1";
    let own = "130 n1 paused 30; 131 n1 token 5; 136 n1 lost n2; 200 n2 boot 111.5 false";
    let certain = "The fencing of n1 missed its target: n1 kept running, and n2 went down instead";
    assert_eq!(missed(&format!("{start}; {own}")), [certain]);
    let third = "113 n2 switched n1; 113 n2 fenced n1; 117 n2 token 5; 123 n2 lost n3";
    assert!(missed(&format!("{start}; {third}"))[0].contains("may have missed its target"));
    for other in [
        // The device has hit its target, and n3 has failed as well.
        format!("{third}; 200 n1 boot 112 false"),
        "113 n2 switched n1; 113 n2 fenced n1; 205 n2 token 5; 211 n2 lost n3".to_owned(),
        // n1 has won a fence race.
        "111 n1 lost n2; 111 n1 fence n2; 112 n1 switched n2; 112 n1 fenced n2; \
         120 n1 start web n1; 200 n2 boot 111.5 false"
            .to_owned(),
    ] {
        assert_eq!(missed(&format!("{start}; {other}")), [""; 0], "{other}");
    }
}

#[test]
fn a_second_copy_on_a_fenced_node_that_never_booted_shows_that_the_fencing_missed() {
    for (before, boot, expected) in [
        ("", "", Some("n1")),
        ("", "150 n1 boot 112 false;", None),
        ("100 n1 killed corosync;", "", None),
    ] {
        let lines = format!(
            "0 n1 start web n1; {before} 111 n2 lost n1; 111 n2 fence n1; 113 n2 fenced n1; \
             114 n2 start web n2; 150 n1 online n1; {boot} 152 n2 twice web"
        );
        assert_eq!(ran_twice(&events(&lines))[0].not_fenced.as_deref(), expected, "{lines}");
        assert_eq!(missed(&lines).len(), expected.iter().count(), "{lines}");
    }
}

/// The events that a journal has after `lines`, and after enough changes to replace all its files.
fn after_turnover(lines: &str) -> Vec<Event> {
    let folder = tempfile::tempdir().unwrap();
    let journal = Journal::at(&folder.path().join("events"));
    let changes = String::from_iter((9000..9400).map(|at| format!("; {at} n1 change cibadmin@db")));
    let encode = |mut event: Event| {
        if event.at.0 >= START_MS + 9_000_000 {
            event.text = "x".repeat(30_000);
        }
        Record { event, key: None }.encode().unwrap()
    };
    let records = Vec::from_iter(events(&format!("{lines}{changes}")).into_iter().map(encode));
    journal.writer().unwrap().append(&records).unwrap();
    journal.read(&Filter::default()).unwrap()
}

#[test]
fn what_is_open_outlasts_the_journal_and_nothing_else_does() {
    let attempt = |at: u32| {
        format!(
            "{at} n1 failed start shop-app n1; {at} n1 decide recover:shop-app:n1 shop-app=n1; \
             {at} n1 stop shop-app n1; {at} n1 settled shop-app"
        )
    };
    let lines = format!(
        "0 n1 start a n3; 0 n1 start b n1; 10 n1 twice data; 11 n1 twice old; 12 n1 settled a=n3 b=n1; \
         20 n1 cleanup old; 100 n1 failed monitor b n1; 100 n1 decide recover:b:n1 b=n1; \
         101 n1 start b n1; 101 n1 settled a=n3; 505 n1 token 5; 511 n1 lost n3; \
         511 n1 decide fence::n3 move:a:n3>n1 a=n3; 512 n1 fenced n3; 513 n1 start a n1; \
         513 n1 settled a=n1; {}",
        Vec::from_iter((1000..2000).step_by(27).map(attempt)).join(";")
    );
    let (before, kept) = (incidents(&lines), after_turnover(&lines));
    let after = all(&kept);
    let key = |it: &Incident| (it.id.clone(), it.since, it.summary.clone());
    assert_eq!(Vec::from_iter(after.iter().map(key)), [0, 2, 3].map(|at| key(&before[at])));
    assert_eq!(outages(&after)[0].since, outages(&before)[0].since);
    assert_eq!(lost_nodes(&after).len(), 1);
    assert_eq!(Vec::from_iter(ran_twice(&kept).into_iter().map(|it| it.resource)), ["data"]);
    let end = "3000 n1 start shop-app n1; 3001 n1 online n3; 3002 n1 cleanup data";
    assert_eq!(all(&after_turnover(&format!("{lines}; {end}"))), []);
}
