//! A service that fails on every node, while its failures expire and the nodes try in turn.

use std::io;

use lab::address;

use super::{MODERN_CONF, Runner};

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    (1..=3).try_for_each(|n| runner.lab.reset(n, MODERN_CONF))?;
    runner.start_all()?;
    let host = address(1).to_string();
    runner.lab.share("receivers.py", include_str!("../../agents/receivers.py"))?;
    runner.lab.start(1, &["/run/lab/receivers.py", &host, "/run/lab"], "/var/log/receivers.out")?;
    let server = ["quorate", "web", "--listen", "none", "--metrics", &host];
    runner.lab.start(1, &server, "/var/log/web.out")?;
    let line = format!(
        "printf '%s\\n' 'property stonith-enabled=false' \
         'primitive disk ocf:pacemaker:Dummy' \
         'primitive check ocf:quorate:Script op monitor interval=2s params \
          start=\"sleep 4; test ! -e /run/lab/down\" stop=true status=\"test ! -e /run/lab/down\"' \
         'group shop disk check meta failure-timeout=10s' commit | crm --force configure && \
         crm_resource --wait && quorate alert add webhook http://{host}:8080/"
    );
    runner.step("a service and the default alert are added", 1, &line).check();
    runner.await_port("the webhook", 1, 8080);
    runner.step("the service fails on every node", 1, "touch /run/lab/down").check();
    for (command, host) in [("quorate status", 2), ("crm status problems", 3)] {
        runner
            .step(&format!("`{command}` asks for action"), host, command)
            .has(&["act *shop stays down."])
            .lacks(&["Nothing to do"])
            .fails()
            .eventually()
            .check();
    }
    let line = format!("curl -sS http://{host}:9664/metrics | grep ^quorate_problem | grep check");
    runner.step("the metrics have that level", 1, &line).has(&["\"act\""]).eventually().check();
    runner
        .step("the alert sends the problem", 1, "cat /run/lab/posts")
        .has(&["resource_stopped:check"])
        .eventually()
        .check();
    runner.step("the cause is fixed", 1, "rm /run/lab/down").check();
    runner
        .step("the alert sends the end of the problem", 1, "cat /run/lab/posts")
        .has(&["Resolved*shop stays down"])
        .lacks(&["resource_stopped:disk"])
        .eventually()
        .check();
    Ok(())
}
