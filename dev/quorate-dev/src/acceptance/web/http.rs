//! Sends HTTP requests with curl.

use std::fmt;
use std::io::{self, BufRead, BufReader, Read};
use std::process::{Command, Output, Stdio};
use std::time::Duration;

use crate::acceptance::Runner;
use crate::acceptance::wait::{DEADLINE, wait_for};

/// A request, as the arguments of curl.
#[derive(Clone)]
pub struct Request(Vec<String>);

pub struct Response {
    /// 0 if there is no response. The body then has curl's error.
    pub status: u16,
    /// The status line and the headers.
    pub head: String,
    pub body: String,
}

impl Request {
    pub fn new(method: &str, url: &str) -> Request {
        let fixed = [
            "-q",
            "-sSi",
            "--globoff",
            "--noproxy",
            "*",
            "--max-time",
            &DEADLINE.to_string(),
            "-H",
            "Expect:",
        ];
        Request(fixed.map(String::from).into()).option("--request", method).flag(url)
    }

    /// Adds one argument of curl.
    pub fn flag(mut self, flag: &str) -> Request {
        self.0.push(flag.to_owned());
        self
    }

    /// Adds an option of curl with its value.
    pub fn option(self, option: &str, value: &str) -> Request {
        self.flag(option).flag(value)
    }

    /// Adds a header, given as `Name: value`.
    pub fn header(self, line: &str) -> Request {
        self.option("--header", line)
    }

    pub fn token(self, token: &str) -> Request {
        self.header(&format!("Authorization: Bearer {token}"))
    }

    /// Sends a cookie as a browser does from the cluster's own page.
    pub fn session(self, cookie: &str) -> Request {
        self.header(&format!("Cookie: {cookie}")).header("Sec-Fetch-Site: same-origin")
    }

    pub fn json(self, body: &str) -> Request {
        self.header("Content-Type: application/json").option("--data-raw", body)
    }

    /// Adds a field of a form.
    pub fn field(self, name: &str, value: &str) -> Request {
        self.option("--data-urlencode", &format!("{name}={value}"))
    }

    /// The curl command. Callers that read an event stream spawn it themselves.
    pub fn command(&self) -> Command {
        let mut command = Command::new("curl");
        command.args(&self.0).arg("--no-buffer").stdin(Stdio::null());
        command
    }

    pub fn send(&self) -> Response {
        Self::response(self.command().output())
    }

    /// Waits until a stream begins, and returns what it sends in the next seconds.
    pub fn sample(&self) -> Response {
        let read = || {
            let mut curl = self.command().stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
            let mut pipe = BufReader::new(curl.stdout.take().ok_or(io::ErrorKind::BrokenPipe)?);
            pipe.fill_buf()?;
            let mut stdout = Vec::new();
            std::thread::scope(|scope| {
                let reader = scope.spawn(|| pipe.read_to_end(&mut stdout));
                lab::wait_until(Duration::from_secs(3), || reader.is_finished());
                curl.kill()
            })?;
            Ok(Output { stdout, ..curl.wait_with_output()? })
        };
        Self::response(read())
    }

    fn response(curl: io::Result<Output>) -> Response {
        let (text, error) = match curl {
            Ok(output) => [output.stdout, output.stderr]
                .map(|bytes| String::from_utf8_lossy(&bytes).into_owned())
                .into(),
            Err(error) => (String::new(), format!("cannot run curl: {error}")),
        };
        let (head, body) = text.split_once("\r\n\r\n").unwrap_or(("", &error));
        let status = head.split_whitespace().nth(1).and_then(|code| code.parse().ok());
        Response { status: status.unwrap_or(0), head: head.to_owned(), body: body.to_owned() }
    }

    /// Repeats the request until `is_done`. Returns the last response.
    pub fn until(&self, is_done: impl Fn(&Response) -> bool) -> Response {
        let mut response = self.send();
        if !is_done(&response) {
            wait_for(|| {
                response = self.send();
                is_done(&response)
            });
        }
        response
    }
}

impl Response {
    pub fn header(&self, name: &str) -> Option<&str> {
        let mut headers = self.head.lines().filter_map(|line| line.split_once(':'));
        headers.find(|(found, _)| found.eq_ignore_ascii_case(name)).map(|(_, value)| value.trim())
    }

    /// The `name=value` of the cookie that it sets.
    pub fn cookie(&self) -> Option<String> {
        self.header("set-cookie")?.split(';').next().map(str::to_owned)
    }

    /// The body; `null` if it is not JSON.
    pub fn json(&self) -> serde_json::Value {
        serde_json::from_str(&self.body).unwrap_or_default()
    }

    /// Whether it has this status, and each text in its headers or body.
    pub fn is(&self, status: u16, texts: &[&str]) -> bool {
        let has = |text: &&str| self.head.contains(text) || self.body.contains(text);
        self.status == status && texts.iter().all(has)
    }

    /// Records the result of [`is`](Self::is) as a test step.
    pub(crate) fn check(&self, runner: &mut Runner, name: &str, status: u16, texts: &[&str]) {
        let failure = || format!("expected status {status} with {texts:?}, got:\n{self}");
        runner.verdict(name, self.is(status, texts).then_some(()).ok_or_else(failure));
    }
}

impl fmt::Display for Response {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}\n{:.1500}", self.head, self.body)
    }
}
