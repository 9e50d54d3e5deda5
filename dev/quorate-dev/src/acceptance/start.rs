//! Tests startup on a misconfigured host: commands must name the problem and exit on a signal.

use std::io;

use super::wait::DEADLINE;
use super::{MODERN_CONF, Runner};

/// A Python program that occupies the Totem port of host 1.
const LISTEN: &str = "import socket, time; s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM); \
                      s.bind(('192.168.100.10', 5405)); time.sleep(3600)";

/// A name server that never answers.
const SILENT_DNS: &str = "import socket, time; s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM); \
                          s.bind(('127.0.0.1', 53)); print('bound', flush=True); s.recv(1); \
                          print('asked', flush=True); time.sleep(3600)";
const CONF: &str = "/etc/corosync/corosync.conf";

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    runner.lab.reset(1, MODERN_CONF)?;
    runner.lab.power_on(1)?;
    pacemakerd_without_corosync(runner);
    let line = format!(
        "sed '0,/ring0_addr/s//ring0_adr/' {CONF} >/tmp/misspelt; corosync -t -c /tmp/misspelt"
    );
    runner
        .step("a misspelt key is reported with its line and a suggestion", 1, &line)
        .has(&["/tmp/misspelt:11: key `nodelist.node.ring0_adr` is not known: \
             did you mean `ring0_addr`?"])
        .fails()
        .check();
    let line =
        format!("printf '\\357\\273\\277' | cat - {CONF} >/tmp/marked; corosync -t -c /tmp/marked");
    runner.step("a file with a byte-order mark is read", 1, &line).check();
    let line = format!("sed 's/$/\\r/' {CONF} >/tmp/dos; corosync -t -c /tmp/dos");
    runner.step("a file with CRLF line ends is read", 1, &line).check();
    let line = format!("iconv -t UTF-16 {CONF} >/tmp/wide; corosync -t -c /tmp/wide");
    runner
        .step("the error for a UTF-16 file names the encoding", 1, &line)
        .has(&["saved as UTF-16"])
        .fails()
        .check();

    let line = format!(
        "sed 's,to_syslog: no,to_logfile: yes\\n logfile: /var/log/no/such.log,' {CONF} >/tmp/log; \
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
        .eventually()
        .check();
    without_quorum_provider(runner)?;
    with_file_of_corosync_1(runner)?;
    without_name_server(runner)
}

fn with_file_of_corosync_1(runner: &mut Runner) -> io::Result<()> {
    runner.lab.reset(1, include_str!("../../conf/deployment.conf"))?;
    runner.lab.power_on(1)?;
    runner.lab.start_cluster(1)?;
    runner
        .step("a file of Corosync 1 needs no quorum provider", 1, "crm_mon -1")
        .has(&["Online: [ pacemaker01 ]"])
        .eventually()
        .check();
    Ok(())
}

fn without_quorum_provider(runner: &mut Runner) -> io::Result<()> {
    runner.lab.reset(1, &MODERN_CONF.replace("provider:", "# provider:"))?;
    runner.lab.power_on(1)?;
    runner.lab.start_engine(1)?;
    let line = &format!(
        "timeout {DEADLINE} pacemakerd; test $? = 100 && cat /var/log/pacemaker/pacemaker.log"
    );
    runner
        .step("Pacemaker does not start without a quorum provider", 1, line)
        .has(&["provider: corosync_votequorum"])
        .lacks(&["pacemaker-controld", "pacemaker-fenced"])
        .check();
    for line in ["quorate status", "quorate doctor"] {
        let name = format!("  {line} names the line");
        runner.step(&name, 1, line).has(&["quorum.provider"]).any_status().check();
    }
    Ok(())
}

fn without_name_server(runner: &mut Runner) -> io::Result<()> {
    if !runner.can("start: names that do not resolve", "hosts with their own resolver") {
        return Ok(());
    }
    runner.lab.reset(1, &MODERN_CONF.replace("192.168.100.11", "two.test"))?;
    runner.lab.power_on(1)?;
    let line = "rm -f /etc/resolv.conf; \
                printf 'nameserver 127.0.0.1\noptions timeout:30 attempts:5\n' >/etc/resolv.conf; \
                corosync -t";
    runner
        .step("a name that does not resolve is reported", 1, line)
        .has(&["two.test"])
        .fails()
        .check();
    let as_unit = ["env", "NOTIFY_SOCKET=/run/no-systemd", "corosync", "-f"];
    runner.lab.start(1, &as_unit, "/var/log/corosync.out")?;
    runner
        .step("  the unit retries", 1, "cat /var/log/corosync.out")
        .has(&["'two.test'; retrying"])
        .eventually()
        .check();
    runner.lab.sh(1, "echo 192.168.100.11 two.test >>/etc/hosts")?;
    let answers = &format!("timeout {DEADLINE} corosync-cmapctl nodelist");
    runner.step("  it starts once the name resolves", 1, answers).eventually().check();

    let rename =
        |from, to| format!("sed -i s/{from}/{to}/ {CONF}; timeout {DEADLINE} corosync-cfgtool -R");
    runner.lab.sh(1, "sed -i 's/11 two.test/12 three.test/' /etc/hosts")?;
    let line = rename("192.168.100.12", "three.test");
    runner.step("a reload keeps a known address, and resolves a new name", 1, &line).check();
    let line = rename("three.test", "other.test");
    runner
        .step("  it rejects an unknown name", 1, &line)
        .has(&["CS_ERR_INVALID_PARAM"])
        .fails()
        .check();
    runner.lab.start(1, &["python3", "-c", SILENT_DNS], "/var/log/dns.out")?;
    let line = "cat /var/log/dns.out";
    runner.step("a silent name server runs", 1, line).has(&["bound"]).eventually().check();
    runner.lab.start(1, &["corosync-cfgtool", "-R"], "/var/log/reload.out")?;
    runner
        .step("a reload waits for a silent name server", 1, line)
        .has(&["asked"])
        .eventually()
        .check();
    runner.step("  the engine runs on", 1, answers).has(&["three.test"]).check();
    let line = rename("other.test", "three.test");
    runner.step("  a reload without the new name does not wait", 1, &line).check();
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
