//! Tests startup on a misconfigured host: commands must name the problem and exit on a signal.

use std::io;

use super::{MODERN_CONF, Runner};

/// A Python program that occupies the Totem port of host 1.
const LISTEN: &str = "import socket, time; s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM); \
                      s.bind(('192.168.100.10', 5405)); time.sleep(3600)";

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    runner.lab.reset(1, MODERN_CONF)?;
    runner.lab.power_on(1)?;
    pacemakerd_without_corosync(runner);
    let conf = "/etc/corosync/corosync.conf";
    let line = format!(
        "sed '0,/ring0_addr/s//ring0_adr/' {conf} >/tmp/misspelt; corosync -t -c /tmp/misspelt"
    );
    runner
        .step("a misspelt key is reported with its line and a suggestion", 1, &line)
        .has(&["/tmp/misspelt:10: key `nodelist.node.ring0_adr` is not known: \
             did you mean `ring0_addr`?"])
        .fails()
        .check();
    let line =
        format!("printf '\\357\\273\\277' | cat - {conf} >/tmp/marked; corosync -t -c /tmp/marked");
    runner.step("a file with a byte-order mark is read", 1, &line).check();
    let line = format!("sed 's/$/\\r/' {conf} >/tmp/dos; corosync -t -c /tmp/dos");
    runner.step("a file with CRLF line ends is read", 1, &line).check();
    let line = format!("iconv -t UTF-16 {conf} >/tmp/wide; corosync -t -c /tmp/wide");
    runner
        .step("the error for a UTF-16 file names the encoding", 1, &line)
        .has(&["saved as UTF-16"])
        .fails()
        .check();

    let line = format!(
        "sed 's,to_syslog: no,to_logfile: yes\\n logfile: /var/log/no/such.log,' {conf} >/tmp/log; \
         quorate doctor -c /tmp/log"
    );
    runner
        .step("the doctor reports the missing log directory", 1, &line)
        .has(&["the folder for its log, /var/log/no, is missing"])
        .fails()
        .check();
    runner.lab.start(1, &["python3", "-c", LISTEN], "/var/log/listen.out")?;
    runner
        .step("the doctor reports the port that is in use", 1, "quorate doctor")
        .has(&["another program uses UDP port 5405 on 192.168.100.10"])
        .fails()
        .within(10)
        .check();
    Ok(())
}

fn pacemakerd_without_corosync(runner: &mut Runner) {
    for signal in ["INT", "TERM"] {
        // `timeout` exits with 124 if this signal ended the daemon, and with 137 if SIGKILL did.
        let line = format!("timeout -s {signal} -k 5 2 pacemakerd; test $? = 124");
        let name = format!("pacemakerd without corosync ends on SIG{signal}");
        runner.step(&name, 1, &line).check();
    }
    runner
        .step(
            "  it logged that it was waiting for corosync",
            1,
            "cat /var/log/pacemaker/pacemaker.log",
        )
        .has(&["notice: Waiting for Corosync, for 15 seconds at most"])
        .check();
}
