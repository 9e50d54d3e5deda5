//! Tests of one remote connection with a simulated network and clock.

use super::*;

struct Fixture {
    connection: Connection,
    now: Time,
    call: i32,
}

fn fixture() -> Fixture {
    Fixture { connection: Connection::new("rem1"), now: Time::from_millis(50_000), call: 0 }
}

impl Fixture {
    fn now(&self) -> Now {
        Now { mono: self.now, unix_seconds: self.now.as_millis().cast_signed() / 1000 }
    }

    /// Requests an operation with a 60 s timeout. `monitor/10` recurs every 10 s.
    fn request(&mut self, task: &str) -> Vec<String> {
        self.request_with(task, 60, &[])
    }

    fn request_with(&mut self, task: &str, timeout: u32, params: &[(&str, &str)]) -> Vec<String> {
        let (task, interval) = task.split_once('/').unwrap_or((task, "0"));
        self.call += 1;
        let op = OpRecord {
            rsc: "rem1".into(),
            task: task.into(),
            interval_ms: interval.parse::<u32>().unwrap() * 1000,
            timeout_ms: timeout * 1000,
            call_id: self.call,
            params: params.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect(),
            ..OpRecord::default()
        };
        self.connection.handle_request(self.now(), op);
        self.outputs()
    }

    /// Drains the outputs as short strings. A result is `TASK #CALL STATUS/RC`, preceded by `again`
    /// if the operation recurs. Status 0 is done, 2 timed out, 3 not supported and 4 error. A
    /// `poke` is a liveness check.
    fn outputs(&mut self) -> Vec<String> {
        let mut outputs = Vec::new();
        while let Some(output) = self.connection.poll_output() {
            outputs.push(match output {
                Output::Log(..) => continue,
                Output::Open(ConnectAttempt { link, host, port, timeout }) => {
                    let port = port.map(|port| format!(":{port}")).unwrap_or_default();
                    format!("open {link} {host}{port} {}s", timeout.as_secs())
                }
                Output::Close => "close".into(),
                Output::Poke => "poke".into(),
                Output::NodeEvent(event) => format!("{event:?}"),
                Output::Shutdown { granted } => format!("shutdown {granted}"),
                Output::Result(op) => {
                    let every = if op.interval_ms > 0 { "again " } else { "" };
                    format!("{every}{} #{} {}/{}", op.task, op.call_id, op.status, op.rc)
                }
            });
        }
        outputs
    }

    /// Advances time by `ms`, or until there are outputs, and returns them.
    fn wait(&mut self, ms: u64) -> Vec<String> {
        let end = self.now + Duration::from_millis(ms);
        while let Some(next) = self.connection.next_deadline().filter(|at| *at <= end) {
            self.now = self.now.max(next);
            self.connection.handle_timeout(self.now());
            if !self.connection.outputs.is_empty() {
                break;
            }
        }
        let outputs = self.outputs();
        if outputs.is_empty() {
            self.now = end;
        }
        outputs
    }

    fn handle_connect_result(&mut self, link: u64, result: Result<(), Failure>) -> Vec<String> {
        self.connection.handle_connect_result(self.now(), link, result.map(|()| Report::default()));
        self.outputs()
    }

    fn handle_poke_reply(&mut self) -> Vec<String> {
        self.connection.handle_poke_reply(self.now());
        self.outputs()
    }

    fn handle_disconnect(&mut self) -> Vec<String> {
        self.connection.handle_disconnect(self.now());
        self.outputs()
    }

    /// A started connection with a 10 s monitor.
    fn up() -> Fixture {
        let mut fixture = fixture();
        assert_eq!(fixture.request("start"), ["open 1 rem1 10s"]);
        assert_eq!(fixture.handle_connect_result(1, Ok(())), ["Up", "start #1 0/0"]);
        assert_eq!(fixture.request("monitor/10"), ["poke"]);
        assert_eq!(fixture.handle_poke_reply(), ["again monitor #2 0/0"]);
        fixture
    }
}

#[test]
fn an_expired_connection_failure_is_reported_again() {
    let report_loss_again = |fixture: &mut Fixture| {
        fixture.connection.report_loss_again(fixture.now());
        fixture.outputs()
    };
    let mut fixture = Fixture::up();
    assert_eq!(report_loss_again(&mut fixture), [""; 0], "the link is there");
    fixture.handle_disconnect();
    assert_eq!(report_loss_again(&mut fixture), [""; 0], "the loss was just reported");
    fixture.wait(30_000);
    // Reported as a monitor failure, so the monitor is restarted when that expires.
    assert_eq!(report_loss_again(&mut fixture), ["again monitor #2 4/1"]);
    assert_eq!(report_loss_again(&mut fixture), [""; 0], "once");
    let mut unwatched = self::fixture();
    unwatched.request("start");
    unwatched.handle_connect_result(1, Ok(()));
    unwatched.handle_disconnect();
    unwatched.wait(30_000);
    assert_eq!(report_loss_again(&mut unwatched), ["monitor #0 4/1"]);
    fixture.request("stop");
    fixture.wait(30_000);
    assert_eq!(
        report_loss_again(&mut fixture),
        [""; 0],
        "nothing is wrong with a connection that was stopped"
    );
}

fn unreachable() -> Result<(), Failure> {
    Err(Failure::Unreachable("connection refused".into()))
}

#[test]
fn a_start_connects_to_where_the_parameters_say() {
    for (params, expected) in [
        (&[][..], "open 1 rem1 10s"),
        (&[("server", "10.0.0.7")], "open 1 10.0.0.7 10s"),
        (&[("server", "10.0.0.7"), ("addr", "far"), ("port", "99")], "open 1 far:99 10s"),
        (&[("addr", ""), ("port", "x")], "open 1 rem1 10s"),
    ] {
        assert_eq!(fixture().request_with("start", 60, params), [expected], "{params:?}");
    }
    assert_eq!(fixture().request_with("start", 4, &[]), ["open 1 rem1 4s"]);
}

#[test]
fn a_start_tries_again_while_there_is_time() {
    let mut fixture = fixture();
    fixture.request_with("start", 6, &[]);
    assert_eq!(fixture.handle_connect_result(1, unreachable()), [""; 0]);
    assert_eq!(fixture.wait(999), [""; 0]);
    assert_eq!(fixture.wait(1), ["open 2 rem1 5s"]);
    assert_eq!(fixture.handle_connect_result(1, Ok(())), [""; 0], "that was the first attempt");
    fixture.wait(2500);
    assert_eq!(fixture.handle_connect_result(2, unreachable()), ["start #1 2/1"], "2.5 s are left");
    assert_eq!(fixture.request("monitor"), ["monitor #2 0/7"]);
}

#[test]
fn a_permanent_error_fails_a_start() {
    for (failure, expected) in [
        (Failure::Refused("wrong key".into()), "start #1 4/2"),
        (Failure::UnknownHost("no such host".into()), "start #1 4/1"),
    ] {
        let mut fixture = fixture();
        fixture.request("start");
        assert_eq!(fixture.handle_connect_result(1, Err(failure)), [expected]);
    }
}

#[test]
fn a_stop_ends_the_attempts_of_a_start() {
    let mut fixture = fixture();
    fixture.request("start");
    assert_eq!(fixture.request("stop"), ["close", "start #1 1/1", "stop #2 0/0"]);
    assert_eq!(fixture.handle_connect_result(1, Ok(())), [""; 0]);
    assert_eq!(fixture.wait(100_000), [""; 0]);
}

#[test]
fn operations_wait_for_those_before_them() {
    let mut fixture = fixture();
    fixture.request("start");
    assert_eq!(fixture.request("monitor"), [""; 0]);
    assert_eq!(fixture.request("reload"), [""; 0]);
    assert_eq!(fixture.handle_connect_result(1, Ok(())), ["Up", "start #1 0/0", "poke"]);
    assert_eq!(fixture.handle_poke_reply(), ["monitor #2 0/0", "reload #3 0/0"]);
    assert_eq!(fixture.request("promote"), ["promote #4 3/3"]);
}

#[test]
fn a_monitor_reports_its_first_success_and_then_only_failures() {
    let mut fixture = Fixture::up();
    for _ in 0..3 {
        assert_eq!(fixture.wait(9_999), [""; 0]);
        assert_eq!(fixture.wait(1), ["poke"]);
        assert_eq!(fixture.handle_poke_reply(), [""; 0]);
    }
    // When the monitor is requested again, it reports success again.
    assert_eq!(fixture.request("monitor/10"), ["poke"]);
    assert_eq!(fixture.handle_poke_reply(), ["again monitor #3 0/0"]);
    fixture.wait(10_000);
    let expected = ["close", "Broken", "again monitor #3 2/1"];
    assert_eq!(fixture.wait(60_000), expected, "no sign of life");
    assert_eq!(fixture.request("stop"), ["Down", "stop #4 0/0"]);
    assert_eq!(fixture.request("monitor"), ["monitor #5 0/7"]);
}

#[test]
fn a_cancelled_monitor_reports_nothing() {
    let mut fixture = Fixture::up();
    fixture.wait(10_000);
    fixture.connection.cancel(fixture.now(), &"rem1_monitor_10000".into());
    assert_eq!(fixture.handle_poke_reply(), [""; 0]);
    assert_eq!(fixture.wait(100_000), [""; 0]);
    assert_eq!(fixture.request("monitor"), ["poke"]);
}

#[test]
fn a_changed_result_gets_a_later_timestamp() {
    let mut fixture = Fixture::up();
    fixture.connection.handle_disconnect(fixture.now());
    let changed =
        std::iter::from_fn(|| fixture.connection.poll_output()).find_map(|output| match output {
            Output::Result(op) => Some(op.rc_change),
            _ => None,
        });
    assert_eq!(changed, Some(51));
}

#[test]
fn a_broken_connection_fails_its_monitors() {
    let mut fixture = Fixture::up();
    let expected = ["close", "Broken", "again monitor #2 4/1"];
    assert_eq!(fixture.handle_disconnect(), expected);
    assert_eq!(fixture.handle_disconnect(), [""; 0]);
    assert_eq!(fixture.request("stop"), ["Down", "stop #3 0/0"]);
    // While the monitor waits for an answer.
    let mut fixture = Fixture::up();
    fixture.request("monitor/20");
    assert_eq!(
        fixture.handle_disconnect(),
        ["close", "Broken", "again monitor #3 4/1", "again monitor #2 4/1"]
    );
    // The loss is reported even without a monitor.
    let mut fixture = self::fixture();
    fixture.request("start");
    fixture.handle_connect_result(1, Ok(()));
    assert_eq!(fixture.handle_disconnect(), ["close", "Broken", "monitor #0 4/1"]);
}

#[test]
fn in_maintenance_a_broken_connection_counts_as_stopped() {
    let mut fixture = Fixture::up();
    fixture.connection.set_maintenance(true);
    assert_eq!(fixture.handle_disconnect(), ["close", "Broken", "Down", "stop #0 0/0"]);
    assert_eq!(fixture.request("monitor"), ["monitor #3 0/7"]);
}

#[test]
fn a_fenced_node_is_not_waited_for() {
    let mut fixture = Fixture::up();
    fixture.wait(10_000);
    fixture.connection.fenced(fixture.now(), None);
    assert_eq!(fixture.outputs(), ["close", "Broken", "again monitor #2 4/1"]);
}

/// The notification arrives after the node has rebooted and reconnected.
#[test]
fn a_link_that_was_made_after_a_fencing_stays() {
    let mut fixture = Fixture::up();
    let opened = fixture.now().mono;
    fixture.wait(10_000);
    fixture.connection.fenced(fixture.now(), Some(Time::from_millis(opened.as_millis() - 1)));
    assert_eq!(fixture.outputs(), [""; 0]);
    fixture.connection.fenced(fixture.now(), Some(opened + Duration::from_secs(1)));
    assert_eq!(fixture.outputs(), ["close", "Broken", "again monitor #2 4/1"]);
}

#[test]
fn a_connection_moves_without_the_node_going_down() {
    let mut old = Fixture::up();
    assert_eq!(old.request("migrate_to"), ["migrate_to #3 0/0"]);
    assert_eq!(old.wait(10_000), ["poke"], "a break during the move is seen");
    assert_eq!(old.handle_poke_reply(), [""; 0]);
    let mut new = fixture();
    new.request("migrate_from");
    assert_eq!(new.handle_connect_result(1, Ok(())), ["Adopted", "migrate_from #1 0/0"]);
    old.connection.taken_over(old.now());
    assert_eq!(old.outputs(), [""; 0]);
    assert!(old.connection.is_handed_over());
    assert_eq!(old.request("stop"), ["close", "HandedOver", "stop #4 0/0"]);
}

#[test]
fn a_stop_waits_for_the_takeover() {
    let mut fixture = Fixture::up();
    fixture.request("migrate_to");
    assert_eq!(fixture.request("stop"), [""; 0]);
    fixture.connection.taken_over(fixture.now());
    assert_eq!(fixture.outputs(), ["close", "HandedOver", "stop #4 0/0"]);
    // The takeover never happens.
    let mut fixture = Fixture::up();
    fixture.request("migrate_to");
    fixture.request("stop");
    fixture.connection.cancel(fixture.now(), &"rem1_monitor_10000".into());
    assert_eq!(fixture.wait(29_999), [""; 0]);
    assert_eq!(fixture.wait(1), ["close", "Down", "stop #4 0/0"]);
}

#[test]
fn an_unexpected_takeover_closes_the_connection() {
    let mut fixture = Fixture::up();
    fixture.connection.taken_over(fixture.now());
    assert_eq!(fixture.outputs(), ["close", "Broken", "again monitor #2 4/1"]);
}

#[test]
fn a_node_that_wants_to_shut_down_waits_unless_in_maintenance() {
    for maintenance in [false, true] {
        let mut fixture = Fixture::up();
        fixture.connection.set_maintenance(maintenance);
        fixture.connection.handle_shutdown_request();
        assert_eq!(fixture.outputs(), [format!("shutdown {}", !maintenance)]);
    }
}

#[test]
fn an_operation_with_a_delay_holds_up_the_next() {
    let mut fixture = Fixture::up();
    let op = OpRecord {
        rsc: "rem1".into(),
        task: "monitor".into(),
        timeout_ms: 5000,
        start_delay_ms: 3000,
        call_id: 9,
        ..OpRecord::default()
    };
    fixture.connection.handle_request(fixture.now(), op);
    assert_eq!(fixture.request("reload"), [""; 0]);
    assert_eq!(fixture.wait(3000), ["poke"]);
    assert_eq!(fixture.handle_poke_reply(), ["monitor #9 0/0", "reload #3 0/0"]);
}

#[test]
fn an_attempt_whose_answer_got_lost_ends_too() {
    let mut fixture = fixture();
    fixture.request_with("start", 5, &[]);
    let due = fixture.connection.next_deadline().unwrap();
    fixture.now = due;
    fixture.connection.handle_timeout(fixture.now());
    assert_eq!(fixture.outputs(), ["close", "start #1 2/1"]);
    // An expired deadline must be cleared, or the event loop would spin.
    assert_eq!(fixture.connection.next_deadline(), None);
}
