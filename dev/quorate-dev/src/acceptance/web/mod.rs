//! Sets up three nodes with `quorate web`, users and tokens, for the scenarios of the web page and
//! the API. Requests come from the lab's client, which is outside the cluster.

pub(super) mod access;
pub(super) mod api;
pub(super) mod http;
pub(super) mod incidents;
pub(super) mod page;

use std::io;
use std::path::PathBuf;

use super::{MODERN_CONF, Runner, knet};
use http::{Request, Response};
use lab::{address, name};

/// The password of all users.
pub(super) const PASSWORD: &str = "right-or-nothing";
/// The server's log on each host.
pub(super) const LOG: &str = "/var/log/quorate-web.out";

/// Creates the users, with the password `$1`. All but `eve` are in `haclient`. The passwords are
/// checked by `pam_unix`.
const ACCOUNTS: &str = "hash=$(openssl passwd -6 \"$1\") && rm -f /etc/shadow && id=7000 && \
    for user in alice olga rita nina eve; do id=$((id + 1)); \
    echo $user:x:$id:$id::/:/bin/sh >>/etc/passwd; \
    (umask 077; echo \"$user:$hash:20000:0:99999:7:::\" >>/etc/shadow); done && \
    sed -i '/^haclient:/s/:[^:]*$/:alice,olga,rita,nina/' /etc/group && \
    printf 'auth required pam_unix.so nodelay nullok\\naccount required pam_unix.so\\n' \
    >/etc/pam.d/quorate-web";

/// See [`enable_acls`].
const ACLS: &str = r#"<acls>
<acl_role id="all"><acl_permission id="all-1" kind="write" xpath="/cib"/></acl_role>
<acl_role id="reads"><acl_permission id="reads-1" kind="read" xpath="/cib"/></acl_role>
<acl_role id="starts">
<acl_permission id="starts-1" kind="write" xpath="//meta_attributes"/>
<acl_permission id="starts-2" kind="write" xpath="//rsc_location"/></acl_role>
<acl_role id="limited">
<acl_permission id="limited-1" kind="deny" xpath="//*[starts-with(@id,&quot;hidden&quot;)]"/>
<acl_permission id="limited-2" kind="deny" xpath="//acls"/></acl_role>
<acl_target id="alice"><role id="all"/></acl_target>
<acl_target id="olga"><role id="reads"/><role id="starts"/></acl_target>
<acl_target id="rita"><role id="reads"/></acl_target>
<acl_target id="nina"><role id="reads"/><role id="limited"/></acl_target>
</acls>"#;

/// A cluster that runs `quorate web` on all nodes.
pub(super) struct Web {
    /// The certificate of the cluster's CA. Hosts see it as `/run/lab/web-ca.pem`.
    pub ca: PathBuf,
    /// API tokens, each named after its role.
    pub read: String,
    pub operate: String,
    pub administer: String,
}

/// Starts the cluster, without fencing and resources. Without ACLs, the users `alice`, `olga`,
/// `rita` and `nina` are all administrators; `eve` may not log in.
pub(super) fn start(runner: &mut Runner) -> io::Result<Web> {
    start_with(runner, |_| Ok(()))
}

/// Like [`start`]. Calls `prepare` while the hosts are still off.
fn start_with(runner: &mut Runner, prepare: fn(&Runner) -> io::Result<()>) -> io::Result<Web> {
    (1..=3).try_for_each(|n| runner.lab.reset(n, MODERN_CONF))?;
    prepare(runner)?;
    for n in 1..=3 {
        runner.lab.power_on(n)?;
        fs_err::write(runner.lab.host(n).disk().join("etc/corosync/authkey"), knet::KEY)?;
        output(
            runner,
            n,
            &format!("chmod 400 /etc/corosync/authkey; set -- {PASSWORD}; {ACCOUNTS}"),
        )?;
        runner.lab.start_cluster(n)?;
    }
    runner.start_all()?;
    output(runner, 1, "crm_attribute -n stonith-enabled -v false")?;
    output(runner, 1, "quorate web ca >/run/lab/web-ca.pem")?;
    let token = |role| output(runner, 1, &format!("quorate token add {role} --role {role}"));
    let web = Web {
        ca: runner.lab.shared().join("web-ca.pem"),
        read: token("read")?,
        operate: token("operate")?,
        administer: token("administer")?,
    };
    for n in 1..=3 {
        web.start_server(runner, n)?;
    }
    Ok(web)
}

/// Turns access control on. `alice` administers. `olga` operates: she may start, stop and move
/// resources, but not fence. `rita` reads. `nina` reads all but resources named `hidden…`.
pub(super) fn enable_acls(runner: &mut Runner) {
    let line = format!(
        "cibadmin -M -o configuration -X '<configuration>{ACLS}</configuration>' && \
         crm_attribute -n enable-acl -v true"
    );
    runner.step("access control is turned on", 1, &line).check();
}

/// The URL of a path on the TLS port of host `n`.
pub(super) fn url(n: usize, path: &str) -> String {
    format!("https://{}:7630{path}", address(n))
}

/// Runs a shell line that must succeed, and returns its output.
pub(super) fn output(runner: &Runner, n: usize, line: &str) -> io::Result<String> {
    let output = runner.lab.sh(n, line)?;
    if output.is_ok() {
        Ok(output.text.trim().to_owned())
    } else {
        Err(io::Error::other(format!("a command failed:\n{}# {line}\n{}", name(n), output.text)))
    }
}

impl Web {
    /// Starts the server of a host that is on, and waits until it accepts the tokens.
    pub fn start_server(&self, runner: &Runner, n: usize) -> io::Result<()> {
        runner.lab.start(n, &["quorate", "web"], LOG)?;
        let request = self.get(n, "/api/v1/me").token(&self.read);
        if !matches!(request.until(|response| !matches!(response.status, 0 | 401)).status, 0 | 401)
        {
            return Ok(());
        }
        let log = output(runner, n, &format!("cat {LOG}"))?;
        Err(io::Error::other(format!("quorate web does not respond on {}:\n{log}", name(n))))
    }

    pub fn request(&self, n: usize, method: &str, path: &str) -> Request {
        Request::new(method, &url(n, path)).option("--cacert", &self.ca.to_string_lossy())
    }

    pub fn get(&self, n: usize, path: &str) -> Request {
        self.request(n, "GET", path)
    }

    pub fn post(&self, n: usize, path: &str) -> Request {
        self.request(n, "POST", path)
    }

    /// Submits the login form.
    pub fn try_login(&self, n: usize, user: &str, password: &str) -> Response {
        self.post(n, "/login").field("user", user).field("password", password).send()
    }

    /// Logs in, and returns the cookie for [`Request::session`].
    pub fn login(&self, n: usize, user: &str) -> io::Result<String> {
        let response = self.try_login(n, user, PASSWORD);
        response
            .cookie()
            .ok_or_else(|| io::Error::other(format!("{user} cannot log in: {response}")))
    }
}
