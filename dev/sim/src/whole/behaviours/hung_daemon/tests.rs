use super::*;
use crate::whole::faults::Fault;
use crate::whole::mix::Mix;
use crate::whole::run::Run;

#[test]
fn each_blocked_daemon_is_restarted() {
    for daemon in Daemon::ALL {
        let mut run = Run::scripted(Mix::plain(1), ());
        run.inject(Fault::DaemonAils(0, daemon, Ailment::Blocked), seconds(62));
        run.run_for(seconds(39));
        assert_eq!(run.cluster.found.violation, None);
        assert!(run.cluster.hangs(0), "{daemon:?}");
        run.run_for(seconds(22));
        assert_eq!(run.cluster.found.violation, None);
        assert!(!run.cluster.hangs(0), "{daemon:?}");
        assert!(run.cluster.found.coverage.has_applied(MUST));
        assert_eq!(run.end(), None);
    }
}

#[test]
fn a_spinning_daemon_is_restarted_and_a_busy_one_is_not() {
    let mut run = Run::scripted(Mix::plain(1), ());
    run.inject(Fault::DaemonAils(0, Daemon::Attrd, Ailment::Spinning), seconds(270));
    run.inject(Fault::DaemonAils(0, Daemon::Based, Ailment::Busy), seconds(270));
    run.run_for(seconds(265));
    assert_eq!(run.cluster.found.violation, None);
    let ailments = [Daemon::Attrd, Daemon::Based].map(|it| run.cluster.hosts[0].ailment(it));
    assert_eq!(ailments, [None, Some(Ailment::Busy)]);
    assert_eq!(run.end(), None);
}

#[test]
fn a_blocked_controller_is_restarted_before_its_node_is_removed() {
    let mut run = Run::scripted(Mix::plain(2), ());
    let dc = run.cluster.all().find(|at| run.cluster.hosts[*at].is_dc()).unwrap();
    run.inject(Fault::DaemonAils(dc, Daemon::Controld, Ailment::Blocked), seconds(80));
    run.inject(Fault::Change, Duration::ZERO);
    run.wait_for(|it| !it.cluster.hangs(dc));
    assert!(run.cluster.engine(dc).is_some());
    assert_eq!(run.end(), None);
}
