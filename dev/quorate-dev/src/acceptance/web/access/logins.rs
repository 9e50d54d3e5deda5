//! Tests the logins, sessions and API tokens of `quorate web`.

use std::io::{self, BufRead, BufReader};
use std::process::{Child, ChildStdout, Stdio};

use super::super::http::Request;
use super::super::{LOG, PASSWORD, Web, output};
use crate::acceptance::Runner;
use crate::acceptance::wait::wait_for;

const ME: &str = "/api/v1/me";

pub fn sessions(runner: &mut Runner, web: &Web) -> io::Result<()> {
    let page = web.get(1, "/timeline").send();
    page.check(runner, "a page redirects to the login", 303, &["location: /login?next=/timeline"]);
    let flags = ["__Host-quorate=", "Secure", "HttpOnly", "SameSite=Strict"];
    web.try_login(1, "alice", PASSWORD).check(runner, "a member of haclient logs in", 303, &flags);
    output(runner, 1, "sed -i 's/^nina:[^:]*:/nina::/' /etc/shadow")?;
    for (name, user, password) in [
        ("a wrong password is rejected", "alice", "wrong"),
        ("a user outside haclient is rejected", "eve", PASSWORD),
        ("an account without a password is rejected", "nina", "any"),
    ] {
        web.try_login(1, user, password).check(runner, name, 401, &["password is wrong"]);
    }
    let cookie = web.login(1, "alice")?;
    let me = web.get(1, ME).session(&cookie);
    me.send().check(
        runner,
        "without ACLs, a member of haclient is an administrator",
        200,
        &[r#""role":"administer""#],
    );
    let elsewhere = web.get(2, ME).session(&cookie);
    elsewhere.until(|it| it.status == 200).check(
        runner,
        "a session is valid on another node",
        200,
        &["alice"],
    );
    let forged = web.get(2, ME).session(&cookie.replacen("s~e", "s~f", 1));
    forged.send().check(runner, "a changed cookie is not", 401, &[]);
    cross_site(runner, web, &cookie);
    let stream = Stream::open(web.get(1, "/live?view=/").session(&cookie))?;
    web.post(1, "/logout").session(&cookie).send().check(
        runner,
        "a user logs out",
        303,
        &["Max-Age=0"],
    );
    me.send().check(runner, "the logout ends the session", 401, &["session has ended"]);
    stream.ends(runner, "the logout ends the session's event stream");
    elsewhere.until(|it| it.status == 401).check(
        runner,
        "the logout ends it on the other node",
        401,
        &[],
    );
    let me = web.get(1, ME).session(&web.login(1, "olga")?);
    output(runner, 1, "sed -i '/^haclient:/s/olga,//' /etc/group")?;
    let response = me.until(|response| response.status != 200);
    response.check(runner, "leaving haclient ends a session", 401, &[]);
    runner
        .step("logins are logged, passwords are not", 1, &format!("cat {LOG}"))
        .has(&["Accepted the login of alice from 192.168.100.1", "Rejected a login"])
        .lacks(&[PASSWORD, &web.read])
        .check();
    Ok(())
}

fn cross_site(runner: &mut Runner, web: &Web, cookie: &str) {
    let plan = web.post(1, "/api/v1/plans").json(r#"{"do":[{"op":"cleanup"}]}"#);
    let plan = plan.header(&format!("Cookie: {cookie}"));
    plan.send().check(runner, "a cookie alone changes nothing", 403, &["another site"]);
    let own_origin = format!("Origin: {}", super::super::url(1, ""));
    for (header, status) in [
        ("Sec-Fetch-Site: cross-site", 403),
        ("Sec-Fetch-Site: same-site", 403),
        ("Origin: https://other.invalid", 403),
        ("Sec-Fetch-Site: same-origin", 201),
        (&own_origin, 201),
    ] {
        let name = format!("a request with `{header}` gets status {status}");
        plan.clone().header(header).send().check(runner, &name, status, &[]);
    }
}

/// Leaves node 3 unable to accept logins for a minute.
pub fn rate_limit(runner: &mut Runner, web: &Web) {
    // Empty passwords count as failed logins, and are rejected at once even on a busy machine.
    let statuses = [(); 5].map(|()| web.try_login(3, "alice", "").status);
    let result = (statuses == [401; 5])
        .then_some(())
        .ok_or_else(|| format!("expected status 401 five times, got {statuses:?}"));
    runner.verdict("five logins fail", result);
    web.try_login(3, "alice", PASSWORD).check(
        runner,
        "the sixth login must wait",
        429,
        &["Try again in"],
    );
    web.get(3, ME).token(&web.read).send().check(runner, "tokens still work", 200, &[]);
}

pub fn tokens(runner: &mut Runner, web: &Web) -> io::Result<()> {
    let add = |runner: &Runner, words| output(runner, 1, &format!("quorate token add {words}"));
    let short = add(runner, "short --role read --for 1s")?;
    let response =
        web.get(2, ME).token(&short).until(|response| response.is(401, &["has expired"]));
    response.check(runner, "a token expires", 401, &["has expired"]);
    let token = add(runner, "ci --role operate")?;
    let me = |n| web.get(n, ME).token(&token);
    me(2).send().check(runner, "a new token works on another node", 200, &[r#""role":"operate""#]);
    runner
        .step(
            "the token is listed without its secret",
            2,
            "quorate token list; cibadmin -Q; crm configure verify",
        )
        .has(&["ci *operate *Z *root"])
        .lacks(&[&token, "short", "WARNING*token-", "ERROR"])
        .check();
    for (words, message) in [
        ("ci --role read", "exists already"),
        ("x --role read --for 2y", "366 days"),
        ("x --role operate --link", "--link needs --role read"),
        ("'a b' --role read", "Invalid token name"),
    ] {
        let line = format!("quorate token add {words}");
        runner.step(&format!("`{line}` is rejected"), 1, &line).fails().has(&[message]).check();
    }
    let exchange = |token| web.post(2, "/login/token").field("token", token).send();
    exchange(&token).check(
        runner,
        "an operate token cannot log in to the page",
        400,
        &["must have the role"],
    );
    let events = web.get(2, "/api/v1/events").header("Accept: text/event-stream");
    let stream = Stream::open(events.token(&token))?;
    output(runner, 3, "quorate token remove ci")?;
    stream.ends(runner, "removing a token ends its event stream");
    add(runner, "ci --role operate")?;
    for n in 1..=3 {
        let response = me(n).until(|response| response.status != 200);
        response.check(runner, "a removed token stays invalid when its name is reused", 401, &[]);
    }
    let link = add(runner, "wall --role read --link")?;
    let wall = link.strip_prefix("https://pacemaker01:7630/login#token=").unwrap_or_default();
    let cookie = exchange(wall).cookie().unwrap_or_default();
    web.get(2, "/").session(&cookie).send().check(runner, "a link opens the page", 200, &[]);
    // A node whose cluster daemons are down validates tokens against the CIB on its disk.
    runner
        .step("node 3 has stored the token list", 3, "cat /var/lib/pacemaker/cib/cib.xml")
        .has(&["token-wall"])
        .eventually()
        .check();
    runner.lab.power_off(3)?;
    runner.lab.power_on(3)?;
    web.start_server(runner, 3)?;
    // The command waits for the new ring. The token's first seconds must count from its end.
    let later = add(runner, "later --role read")?;
    let status = web.get(3, "/api/v1/status").token(&later).send();
    status.check(
        runner,
        "without its cluster, node 3 accepts a newer token",
        200,
        &[r#""live":false"#],
    );
    me(3).send().check(runner, "node 3 still rejects the removed token", 401, &[]);
    Ok(())
}

/// An event stream that the server has accepted.
struct Stream {
    curl: Child,
    /// Kept open, so that curl ends only when the server ends the stream.
    _output: BufReader<ChildStdout>,
}

impl Stream {
    fn open(request: Request) -> io::Result<Stream> {
        let mut curl = request.command().stdout(Stdio::piped()).spawn()?;
        let mut output = BufReader::new(curl.stdout.take().ok_or(io::ErrorKind::BrokenPipe)?);
        let mut status = String::new();
        output.read_line(&mut status)?;
        if status.split_whitespace().nth(1) != Some("200") || curl.try_wait()?.is_some() {
            return Err(io::Error::other(format!("the event stream does not open: {status}")));
        }
        Ok(Stream { curl, _output: output })
    }

    /// Checks that the server ends the stream.
    fn ends(mut self, runner: &mut Runner, name: &str) {
        wait_for(|| !matches!(self.curl.try_wait(), Ok(None)));
        // curl has exited already, unless the step fails.
        let _ = self.curl.kill();
        let result = match self.curl.wait() {
            Ok(status) if status.success() => Ok(()),
            Ok(status) => Err(format!("the server did not end the stream; curl: {status}")),
            Err(error) => Err(format!("cannot wait for curl: {error}")),
        };
        runner.verdict(name, result);
    }
}
