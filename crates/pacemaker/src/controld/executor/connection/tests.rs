//! One connection, with the network and the time in the test's hand.

use super::*;

struct Bench {
    connection: Connection,
    now: Time,
    call: i32,
}

fn bench() -> Bench {
    Bench { connection: Connection::new("rem1"), now: Time::from_millis(50_000), call: 0 }
}

impl Bench {
    fn now(&self) -> Now {
        Now { mono: self.now, epoch: self.now.as_millis().cast_signed() / 1000 }
    }

    /// Asks for an operation (`monitor/10` repeats each 10 s) that may take a minute.
    fn ask(&mut self, task: &str) -> Vec<String> {
        self.ask_with(task, 60, &[])
    }

    fn ask_with(&mut self, task: &str, timeout: u32, params: &[(&str, &str)]) -> Vec<String> {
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
        self.connection.request(self.now(), op);
        self.said()
    }

    /// What the connection wants done, in short.
    fn said(&mut self) -> Vec<String> {
        let mut said = Vec::new();
        while let Some(want) = self.connection.poll_output() {
            said.push(match want {
                Output::Log(..) => continue,
                Output::Open(Attempt { link, host, port, patience }) => {
                    let port = port.map(|port| format!(":{port}")).unwrap_or_default();
                    format!("open {link} {host}{port} {}s", patience.as_secs())
                }
                Output::Close => "close".into(),
                Output::Poke => "poke".into(),
                Output::Tell(news) => format!("{news:?}"),
                Output::Shutdown { granted } => format!("shutdown {granted}"),
                Output::Result(op) => {
                    let every = if op.interval_ms > 0 { "again " } else { "" };
                    format!("{every}{} #{} {}/{}", op.task, op.call_id, op.status, op.rc)
                }
            });
        }
        said
    }

    fn wait(&mut self, ms: u64) -> Vec<String> {
        let end = self.now + Duration::from_millis(ms);
        while let Some(next) = self.connection.next_deadline().filter(|at| *at <= end) {
            self.now = self.now.max(next);
            self.connection.handle_timeout(self.now());
            if !self.connection.outputs.is_empty() {
                break;
            }
        }
        let said = self.said();
        if said.is_empty() {
            self.now = end;
        }
        said
    }

    fn opened(&mut self, link: u64, result: Result<(), Failure>) -> Vec<String> {
        self.connection.opened(self.now(), link, result.map(|()| Report::default()));
        self.said()
    }

    fn heard(&mut self) -> Vec<String> {
        self.connection.heard(self.now());
        self.said()
    }

    fn lost(&mut self) -> Vec<String> {
        self.connection.lost(self.now());
        self.said()
    }

    /// Started, and watched each 10 s.
    fn up() -> Bench {
        let mut bench = bench();
        assert_eq!(bench.ask("start"), ["open 1 rem1 10s"]);
        assert_eq!(bench.opened(1, Ok(())), ["Up", "start #1 0/0"]);
        assert_eq!(bench.ask("monitor/10"), ["poke"]);
        assert_eq!(bench.heard(), ["again monitor #2 0/0"]);
        bench
    }
}

#[test]
fn a_loss_that_was_forgotten_is_told_again() {
    let missed = |bench: &mut Bench| {
        bench.connection.missed(bench.now());
        bench.said()
    };
    let mut bench = Bench::up();
    assert_eq!(missed(&mut bench), [""; 0], "the link is there");
    bench.lost();
    assert_eq!(missed(&mut bench), [""; 0], "the DC is just being told");
    bench.wait(30_000);
    // As a failure of the monitor: once that expires, the monitor runs anew.
    assert_eq!(missed(&mut bench), ["again monitor #2 4/1"]);
    assert_eq!(missed(&mut bench), [""; 0], "once");
    let mut unwatched = self::bench();
    unwatched.ask("start");
    unwatched.opened(1, Ok(()));
    unwatched.lost();
    unwatched.wait(30_000);
    assert_eq!(missed(&mut unwatched), ["monitor #0 4/1"]);
    bench.ask("stop");
    bench.wait(30_000);
    assert_eq!(missed(&mut bench), [""; 0], "nothing is wrong with a connection that was stopped");
}

fn unreachable() -> Result<(), Failure> {
    Err(Failure::Unreachable("connection refused".into()))
}

#[test]
fn a_start_connects_to_where_the_parameters_say() {
    for (params, want) in [
        (&[][..], "open 1 rem1 10s"),
        (&[("server", "10.0.0.7")], "open 1 10.0.0.7 10s"),
        (&[("server", "10.0.0.7"), ("addr", "far"), ("port", "99")], "open 1 far:99 10s"),
        (&[("addr", ""), ("port", "x")], "open 1 rem1 10s"),
    ] {
        assert_eq!(bench().ask_with("start", 60, params), [want], "{params:?}");
    }
    assert_eq!(bench().ask_with("start", 4, &[]), ["open 1 rem1 4s"]);
}

#[test]
fn a_start_tries_again_while_there_is_time() {
    let mut bench = bench();
    bench.ask_with("start", 6, &[]);
    assert_eq!(bench.opened(1, unreachable()), [""; 0]);
    assert_eq!(bench.wait(999), [""; 0]);
    assert_eq!(bench.wait(1), ["open 2 rem1 5s"]);
    assert_eq!(bench.opened(1, Ok(())), [""; 0], "that was the first attempt");
    bench.wait(2500);
    assert_eq!(bench.opened(2, unreachable()), ["start #1 2/1"], "2.5 s are left");
    assert_eq!(bench.ask("monitor"), ["monitor #2 0/7"]);
}

#[test]
fn what_time_does_not_mend_ends_a_start() {
    for (failure, want) in [
        (Failure::Refused("wrong key".into()), "start #1 4/2"),
        (Failure::UnknownHost("no such host".into()), "start #1 4/1"),
    ] {
        let mut bench = bench();
        bench.ask("start");
        assert_eq!(bench.opened(1, Err(failure)), [want]);
    }
}

#[test]
fn operations_wait_for_those_before_them() {
    let mut bench = bench();
    bench.ask("start");
    assert_eq!(bench.ask("monitor"), [""; 0]);
    assert_eq!(bench.ask("reload"), [""; 0]);
    assert_eq!(bench.opened(1, Ok(())), ["Up", "start #1 0/0", "poke"]);
    assert_eq!(bench.heard(), ["monitor #2 0/0", "reload #3 0/0"]);
    assert_eq!(bench.ask("promote"), ["promote #4 3/3"]);
}

#[test]
fn a_monitor_tells_its_first_success_and_then_only_failures() {
    let mut bench = Bench::up();
    for _ in 0..3 {
        assert_eq!(bench.wait(9_999), [""; 0]);
        assert_eq!(bench.wait(1), ["poke"]);
        assert_eq!(bench.heard(), [""; 0]);
    }
    // The scheduler asks for it once more: it goes on, and tells once more.
    assert_eq!(bench.ask("monitor/10"), ["poke"]);
    assert_eq!(bench.heard(), ["again monitor #3 0/0"]);
    bench.wait(10_000);
    let want = ["close", "Broken", "again monitor #3 2/1"];
    assert_eq!(bench.wait(60_000), want, "no sign of life");
    assert_eq!(bench.ask("stop"), ["Down", "stop #4 0/0"]);
    assert_eq!(bench.ask("monitor"), ["monitor #5 0/7"]);
}

#[test]
fn a_cancelled_monitor_is_heard_no_more() {
    let mut bench = Bench::up();
    bench.wait(10_000);
    bench.connection.cancel(bench.now(), "rem1_monitor_10000");
    assert_eq!(bench.heard(), [""; 0]);
    assert_eq!(bench.wait(100_000), [""; 0]);
    assert_eq!(bench.ask("monitor"), ["poke"]);
}

#[test]
fn a_result_that_changes_has_a_second_of_its_own() {
    let mut bench = Bench::up();
    bench.connection.lost(bench.now());
    let changed =
        std::iter::from_fn(|| bench.connection.poll_output()).find_map(|want| match want {
            Output::Result(op) => Some(op.rc_change),
            _ => None,
        });
    assert_eq!(changed, Some(51));
}

#[test]
fn a_broken_connection_fails_what_watches_it() {
    let mut bench = Bench::up();
    let want = ["close", "Broken", "again monitor #2 4/1"];
    assert_eq!(bench.lost(), want);
    assert_eq!(bench.lost(), [""; 0]);
    assert_eq!(bench.ask("stop"), ["Down", "stop #3 0/0"]);
    // While the monitor waits for an answer.
    let mut bench = Bench::up();
    bench.ask("monitor/20");
    assert_eq!(bench.lost(), ["close", "Broken", "again monitor #3 4/1", "again monitor #2 4/1"]);
    // Nobody watches it: the cluster has to hear of it nevertheless.
    let mut bench = self::bench();
    bench.ask("start");
    bench.opened(1, Ok(()));
    assert_eq!(bench.lost(), ["close", "Broken", "monitor #0 4/1"]);
}

#[test]
fn in_maintenance_a_broken_connection_counts_as_stopped() {
    let mut bench = Bench::up();
    bench.connection.set_maintenance(true);
    assert_eq!(bench.lost(), ["close", "Broken", "Down", "stop #0 0/0"]);
    assert_eq!(bench.ask("monitor"), ["monitor #3 0/7"]);
}

#[test]
fn a_fenced_node_is_not_waited_for() {
    let mut bench = Bench::up();
    bench.wait(10_000);
    bench.connection.fenced(bench.now(), None);
    assert_eq!(bench.said(), ["close", "Broken", "again monitor #2 4/1"]);
}

/// The news comes late: the node is back, and was connected again.
#[test]
fn a_link_that_was_made_after_a_fencing_stays() {
    let mut bench = Bench::up();
    let opened = bench.now().mono;
    bench.wait(10_000);
    bench.connection.fenced(bench.now(), Some(Time::from_millis(opened.as_millis() - 1)));
    assert_eq!(bench.said(), [""; 0]);
    bench.connection.fenced(bench.now(), Some(opened + Duration::from_secs(1)));
    assert_eq!(bench.said(), ["close", "Broken", "again monitor #2 4/1"]);
}

#[test]
fn a_connection_moves_without_the_node_going_down() {
    let mut old = Bench::up();
    assert_eq!(old.ask("migrate_to"), ["migrate_to #3 0/0"]);
    assert_eq!(old.wait(10_000), ["poke"], "a break during the move is seen");
    assert_eq!(old.heard(), [""; 0]);
    let mut new = bench();
    new.ask("migrate_from");
    assert_eq!(new.opened(1, Ok(())), ["Adopted", "migrate_from #1 0/0"]);
    old.connection.rivalled(old.now());
    assert_eq!(old.said(), [""; 0]);
    assert!(old.connection.is_handed());
    assert_eq!(old.ask("stop"), ["close", "Handed", "stop #4 0/0"]);
}

#[test]
fn a_stop_waits_for_the_news_that_the_connection_has_moved() {
    let mut bench = Bench::up();
    bench.ask("migrate_to");
    assert_eq!(bench.ask("stop"), [""; 0]);
    bench.connection.rivalled(bench.now());
    assert_eq!(bench.said(), ["close", "Handed", "stop #4 0/0"]);
    // It does not come.
    let mut bench = Bench::up();
    bench.ask("migrate_to");
    bench.ask("stop");
    bench.connection.cancel(bench.now(), "rem1_monitor_10000");
    assert_eq!(bench.wait(29_999), [""; 0]);
    assert_eq!(bench.wait(1), ["close", "Down", "stop #4 0/0"]);
}

#[test]
fn who_is_rivalled_without_expecting_it_gives_way() {
    let mut bench = Bench::up();
    bench.connection.rivalled(bench.now());
    assert_eq!(bench.said(), ["close", "Broken", "again monitor #2 4/1"]);
}

#[test]
fn a_node_that_wants_to_shut_down_waits_unless_in_maintenance() {
    for maintenance in [false, true] {
        let mut bench = Bench::up();
        bench.connection.set_maintenance(maintenance);
        bench.connection.asked_to_shut_down();
        assert_eq!(bench.said(), [format!("shutdown {}", !maintenance)]);
    }
}

#[test]
fn an_operation_with_a_delay_holds_up_the_next() {
    let mut bench = Bench::up();
    let op = OpRecord {
        rsc: "rem1".into(),
        task: "monitor".into(),
        timeout_ms: 5000,
        start_delay_ms: 3000,
        call_id: 9,
        ..OpRecord::default()
    };
    bench.connection.request(bench.now(), op);
    assert_eq!(bench.ask("reload"), [""; 0]);
    assert_eq!(bench.wait(3000), ["poke"]);
    assert_eq!(bench.heard(), ["monitor #9 0/0", "reload #3 0/0"]);
}

#[test]
fn an_attempt_whose_answer_got_lost_ends_too() {
    let mut bench = bench();
    bench.ask_with("start", 5, &[]);
    let due = bench.connection.next_deadline().unwrap();
    bench.now = due;
    bench.connection.handle_timeout(bench.now());
    assert_eq!(bench.said(), ["close", "start #1 2/1"]);
    // Whoever is due has something to do: the loop would turn for nothing.
    assert_eq!(bench.connection.next_deadline(), None);
}
