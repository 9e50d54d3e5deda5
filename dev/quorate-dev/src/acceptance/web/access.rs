//! Tests the access control of `quorate web`: TLS, logins, sessions, tokens and roles.

mod logins;
mod roles;

use std::io::{self, Read, Write};
use std::net::TcpStream;

use super::http::Request;
use super::{LOG, Web, output};
use crate::acceptance::Runner;
use lab::{address, name};

pub(crate) fn run(runner: &mut Runner) -> io::Result<()> {
    let web = super::start(runner)?;
    // Send only the first byte of a TLS handshake. The last step checks that the server gives up.
    let mut stalled = TcpStream::connect((address(1), 7630))?;
    stalled.write_all(&[0x16])?;
    tls(runner, &web);
    privileges(runner);
    own_certificate(runner, &web)?;
    logins::sessions(runner, &web)?;
    roles::run(runner, &web)?;
    logins::tokens(runner, &web)?;
    logins::rate_limit(runner, &web);
    stalled.set_read_timeout(Some(lab::DEADLINE))?;
    let end = stalled.read_to_end(&mut Vec::new()).map(drop).map_err(|error| error.to_string());
    runner.verdict("a stalled connection is closed", end);
    Ok(())
}

fn tls(runner: &mut Runner, web: &Web) {
    for n in 1..=3 {
        let line = "quorate web ca | cmp - /run/lab/web-ca.pem";
        runner.step(&format!("{} has the same certificate authority", name(n)), n, line).check();
        let line = format!(
            "openssl s_client -brief -x509_strict -verify_return_error -verify_hostname {} \
             -CAfile /run/lab/web-ca.pem -connect {}:7630",
            name(n),
            address(n)
        );
        runner
            .step("that node's certificate is valid for its name", 1, &line)
            .has(&["Verification: OK"])
            .check();
    }
    let headers = ["default-src 'none'", "nosniff", "cache-control: no-store", "problem+json"];
    for (option, version) in [("--http1.1", "HTTP/1.1"), ("--http2", "HTTP/2")] {
        let response = web.get(2, "/api/v1/status").flag(option).send();
        let name = format!("{version}: a request without a token is rejected");
        response.check(runner, &name, 401, &[&headers[..], &[version]].concat());
    }
    let plain = Request::new("GET", &format!("http://{}:7630/timeline", address(1)));
    let target = super::url(1, "/timeline");
    plain.send().check(runner, "plain HTTP is redirected", 307, &[&target]);
    plain.token("x").send().check(
        runner,
        "plain HTTP with a token is rejected",
        400,
        &["unencrypted"],
    );
    let request = web.get(1, "/api/v1/openapi.json").flag("--compressed");
    request.send().check(runner, "responses are compressed", 200, &["encoding: gzip", "/plans"]);
    let long = format!("X-Long: {}", "x".repeat(40_000));
    let request = web.get(1, "/login").flag("--http1.1").header(&long);
    request.send().check(runner, "oversized headers are rejected", 431, &[]);
    let request = web.post(1, "/login").flag("--http1.1").field("user", &"x".repeat(9000));
    request.send().check(runner, "oversized bodies are rejected", 413, &["8 KiB"]);
}

fn privileges(runner: &mut Runner) {
    let line = "for pid in $(pgrep -xf 'quorate web'); do ps -o user:20=,supgrp= -p $pid; \
                grep CapEff /proc/$pid/status; done; stat -c '%U %a' /run/quorate-web/auth";
    let expected = ["hacluster*haclient", "CapEff:*0000000000000000", "hacluster 600"];
    runner.step("the server runs as hacluster", 1, line).has(&expected).lacks(&["root"]).check();
    let as_alice = "setpriv --reuid alice --regid haclient --clear-groups";
    runner
        .step("only root adds tokens", 1, &format!("{as_alice} quorate token add x --role read"))
        .fails()
        .has(&["cannot read the cluster key*as root"])
        .check();
    runner
        .step("a second server reports that the port is in use", 1, "quorate web")
        .fails()
        .has(&["cannot listen on port 7630*--listen"])
        .check();
}

/// An administrator's certificate replaces the one from the cluster's CA, without a restart.
fn own_certificate(runner: &mut Runner, web: &Web) -> io::Result<()> {
    let create = format!(
        "mkdir -p /etc/quorate/web && cd /etc/quorate/web && \
         openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=own \
         -addext subjectAltName=IP:{} -keyout key.pem -out cert.pem && cp cert.pem /run/lab/own.pem",
        address(3)
    );
    output(runner, 3, &create)?;
    let own = runner.lab.shared().join("own.pem");
    let usual = web.get(3, "/api/v1/status");
    let request = usual.clone().option("--cacert", &own.to_string_lossy());
    let response = request.until(|response| response.status != 0);
    response.check(runner, "a custom certificate is used without a restart", 401, &[]);
    output(runner, 3, "echo x >/etc/quorate/web/key.pem")?;
    runner
        .step("an invalid key is logged", 3, &format!("cat {LOG}"))
        .has(&["Cannot use*not an unencrypted private key"])
        .eventually()
        .check();
    request.send().check(runner, "the previous certificate stays in use", 401, &[]);
    output(runner, 3, "rm /etc/quorate/web/*.pem")?;
    let response = usual.until(|response| response.status != 0);
    response.check(
        runner,
        "the cluster's certificate is used again once the files are removed",
        401,
        &[],
    );
    Ok(())
}
