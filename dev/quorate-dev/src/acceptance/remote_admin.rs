//! Tests administration from outside the cluster, through `remote-tls-port` (4001) and
//! `remote-clear-port` (4000). One of the two servers also requires certificates.
//!
//! One host acts as the remote client. Passwords are checked by a PAM service inside the lab, so
//! the machine's accounts are not touched.

use std::io;

use super::Runner;
use crate::acceptance::wait::DEADLINE;
use lab::{address, name};

const PASSWORD: &str = "right-or-nothing";
const ANN_PASSWORD: &str = "what-ann-knows";
/// The host that clients connect to.
const SERVER: usize = 1;
/// The host that has a certificate and requires one from clients.
const X509_SERVER: usize = 2;
/// The host that runs the client tools.
const CLIENT: usize = 3;

/// Builds a command line for the remote client.
fn on_client(port: u16, user: &str, password: &str, line: &str) -> String {
    let encrypted = if port == 4000 { "false" } else { "true" };
    let server = address(SERVER);
    format!(
        "export CIB_server={server} CIB_port={port} CIB_encrypted={encrypted} CIB_user={user} \
         CIB_passwd={password}; {line}"
    )
}

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    for n in [SERVER, X509_SERVER] {
        runner.power_on(n)?;
        accounts(runner, n);
    }
    certificates(runner);
    for n in [SERVER, X509_SERVER] {
        runner.lab.start_cluster(n)?;
    }
    runner.start_all()?;
    runner.step("fencing is disabled", 1, "crm configure property stonith-enabled=false").check();
    for (what, port) in [("TLS", 4001), ("clear text", 4000)] {
        access(runner, what, port);
    }
    certificate_logins(runner);
    acls(runner);
    unauthenticated_clients(runner);
    Ok(())
}

/// `ann` may administer the cluster, `bob` may not. PAM checks passwords against a list.
fn accounts(runner: &mut Runner, n: usize) {
    let list = format!("hacluster:{PASSWORD}\\nann:{ANN_PASSWORD}\\nbob:{ANN_PASSWORD}\\n");
    let checker = "#!/bin/sh\\npassword=$(tr -d \"\\\\000\")\\n\
                 exec grep -qx \"$PAM_USER:$password\" /etc/lab-passwords\\n";
    let service = "auth required pam_exec.so expose_authtok quiet /etc/lab-judge\\n\
                   account required pam_permit.so\\n";
    let line = format!(
        "printf '{list}' >/etc/lab-passwords && printf '{checker}' >/etc/lab-judge && \
         chmod 755 /etc/lab-judge && printf '{service}' >/etc/pam.d/login && \
         printf 'ann:x:7001:7001::/:/bin/sh\\nbob:x:7002:7002::/:/bin/sh\\n' >>/etc/passwd && \
         sed -i '/^haclient:/s/:\\([^:]*\\)$/:ann,\\1/' /etc/group && grep ^haclient: /etc/group"
    );
    runner
        .step(&format!("test users are created on {}", name(n)), n, &line)
        .has(&["haclient:*ann*"])
        .check();
}

/// Creates a CA, two certificates signed by it, and a self-signed certificate.
fn certificates(runner: &mut Runner) {
    let key = "openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes";
    let line = format!(
        "mkdir -p /run/lab/tls && cd /run/lab/tls && exec 2>openssl.log && \
         {key} -x509 -days 2 -subj /CN=authority -keyout ca.key -out ca.pem && \
         {key} -x509 -days 2 -subj /CN=other -keyout other.key -out other.pem && \
         for who in node tool; do \
         {key} -subj /CN=$who -keyout $who.key -out $who.csr && \
         openssl x509 -req -in $who.csr -CA ca.pem -CAkey ca.key -CAcreateserial -days 2 \
         -out $who.pem || exit 1; done; chmod 644 *.key; \
         for what in ca_file=ca.pem cert_file=node.pem key_file=node.key; do \
         echo PCMK_${{what%=*}}=/run/lab/tls/${{what#*=}}; done | tee /etc/default/pacemaker"
    );
    runner
        .step("certificates are created", X509_SERVER, &line)
        .has(&["PCMK_key_file=*node.key"])
        .check();
}

/// Both client and server must present a certificate signed by the CA. The test reads the option
/// `x`, which [`access`] has left at 4000.
fn certificate_logins(runner: &mut Runner) {
    let call = |ca: &str, who: &str| {
        let files = format!(
            "cd /run/lab/tls; export CIB_ca_file=$PWD/{ca}.pem CIB_cert_file=$PWD/{who}.pem \
             CIB_key_file=$PWD/{who}.key CIB_server={}; crm_attribute -n x -G",
            address(X509_SERVER)
        );
        on_client(4001, "hacluster", PASSWORD, &files)
    };
    runner
        .step("certificates signed by the same authority are accepted", CLIENT, &call("ca", "tool"))
        .has(&["*value=4000"])
        .eventually()
        .check();
    for (what, ca, who) in [
        ("  an untrusted client certificate is rejected", "ca", "other"),
        ("  an untrusted server certificate is rejected", "other", "tool"),
    ] {
        runner
            .step(what, CLIENT, &call(ca, who))
            .fails()
            .lacks(&["*value=4000"])
            .eventually()
            .check();
    }
    let line = format!("CIB_server={} crm_attribute -n x -G", address(X509_SERVER));
    let line = on_client(4001, "hacluster", PASSWORD, &line);
    runner
        .step("  a client without a certificate is rejected", CLIENT, &line)
        .fails()
        .lacks(&["*value=4000"])
        .eventually()
        .check();
}

/// Opens the port and tests logins on it. Sets the option `x` to the port's number.
fn access(runner: &mut Runner, what: &str, port: u16) {
    let attribute = if port == 4000 { "remote-clear-port" } else { "remote-tls-port" };
    let line = on_client(port, "hacluster", PASSWORD, "cibadmin -Q -o nodes");
    runner
        .step(&format!("{what}: the port is still closed"), CLIENT, &line)
        .fails()
        .has(&["*Transport endpoint is not connected"])
        .eventually()
        .check();
    let open = format!("cibadmin -M -X '<cib {attribute}=\"{port}\"/>'");
    runner.step(&format!("{what}: the port is configured"), 2, &open).check();
    runner.step("  the port is open", CLIENT, &line).has(&[&name(2)]).eventually().check();
    let line = on_client(
        port,
        "hacluster",
        PASSWORD,
        &format!("crm_attribute -n x -v {port} && crm_attribute -n x -G && crm_mon -1"),
    );
    runner
        .step("  a client changes an option and reads the status", CLIENT, &line)
        .has(&[&format!("*value={port}"), "*Online: [ pacemaker01 pacemaker02 pacemaker03 ]"])
        .check();
    runner
        .step("  the change reaches the other nodes", 2, "crm_attribute -n x -G")
        .has(&[&format!("*value={port}")])
        .eventually()
        .check();
    let line = on_client(
        port,
        "hacluster",
        PASSWORD,
        "cibadmin -Q >/tmp/all.xml && cibadmin -R -x /tmp/all.xml && cibadmin -B && \
         cibadmin -C -o resources -X '<primitive id=\"x\"/>'",
    );
    runner
        .step("  a valid document is accepted and an invalid one rejected", CLIENT, &line)
        .fails()
        .has(&["*Update does not conform to the configured schema"])
        .check();
    for (who, user, password) in [
        ("a wrong password", "hacluster", "wrong"),
        ("an unknown user", "no-such-user", PASSWORD),
        ("a user outside haclient", "bob", ANN_PASSWORD),
    ] {
        let line = on_client(port, user, password, "cibadmin -Q");
        runner
            .step(&format!("  {who} is refused"), CLIENT, &line)
            .fails()
            .has(&["*Protocol error"])
            .lacks(&["*<cib *"])
            .eventually()
            .check();
    }
    let line = format!("! grep -rE '{PASSWORD}|{ANN_PASSWORD}' /var/log /var/lib/pacemaker");
    runner.step("  no password is in a log", SERVER, &line).check();
}

/// ACLs apply to remote clients.
fn acls(runner: &mut Runner) {
    let line = "crm configure property enable-acl=true && cibadmin -C -o configuration -X \
                '<acls><acl_role id=\"look\"><acl_permission id=\"look-all\" kind=\"read\" xpath=\"/cib\"/>\
                </acl_role><acl_target id=\"ann\"><role id=\"look\"/></acl_target></acls>'";
    runner.step("the user ann is given read access", 1, line).check();
    let line = on_client(4001, "ann", ANN_PASSWORD, "crm_attribute -n x -G");
    runner
        .step("  ann can read an option", CLIENT, &line)
        .has(&["*value=4000"])
        .eventually()
        .check();
    for words in ["-n x -v anns", "-n x -D"] {
        let line = on_client(4001, "ann", ANN_PASSWORD, &format!("crm_attribute {words}"));
        runner
            .step(&format!("  ann may not run crm_attribute {words}"), CLIENT, &line)
            .fails()
            .has(&["*Permission denied*"])
            .check();
    }
    runner.step("  nothing changed", 1, "crm_attribute -n x -G").has(&["*value=4000"]).check();
}

/// Unauthenticated connections time out and do not block valid clients.
fn unauthenticated_clients(runner: &mut Runner) {
    let server = address(SERVER);
    let hold = format!(
        "for n in $(seq 40); do bash -c 'exec 3<>/dev/tcp/{server}/4001; timeout {DEADLINE} cat <&3; \
         [ $? != 124 ] || echo one stayed' & done; wait"
    );
    runner
        .step("40 idle unauthenticated connections are closed", CLIENT, &hold)
        .lacks(&["stayed"])
        .check();
    let noise = format!(
        "for port in 4000 4001; do for n in 1 2 3 4 5 6 7 8; do \
         timeout {DEADLINE} bash -c 'head -c 50000 /dev/urandom >/dev/tcp/{server}/'$port; done; done; true"
    );
    runner.step("random bytes are sent to both ports", CLIENT, &noise).check();
    let line = on_client(4001, "hacluster", PASSWORD, "crm_attribute -n x -G");
    // The last of those connections may still count towards the server's connection limit.
    runner
        .step("  a valid client can still log in", CLIENT, &line)
        .has(&["*value=4000"])
        .eventually()
        .check();
    let line = "cibadmin -M -X '<cib remote-clear-port=\"4002\"/>'";
    runner.step("remote-clear-port is changed", 1, line).check();
    let line = on_client(4000, "hacluster", PASSWORD, "cibadmin -Q");
    runner
        .step("  the old port is closed", CLIENT, &line)
        .fails()
        .has(&["*Transport endpoint is not connected"])
        .eventually()
        .check();
    let line = on_client(4002, "hacluster", PASSWORD, "CIB_encrypted=false crm_attribute -n x -G");
    runner.step("  the new port is open", CLIENT, &line).has(&["*value=4000"]).eventually().check();
}
