//! Finds a command that tests a unit's configuration.

use std::path::Path;
use std::time::Duration;

use base::text::shell_word;
use pacemaker_client::account;
use status::readiness::CheckResult::Passed;

use super::{Unit, base_name};
use crate::validation;

const TIMEOUT: Duration = Duration::from_secs(20);

/// The name of a program or unit, and its test. In `{-c:-f:/etc/a}`, `-c` is the option by which
/// the unit names its configuration, `-f` is that of the test, and the path is a default.
const KNOWN: &[(&str, &str)] = &[
    ("apache2", "apache2ctl configtest"),
    ("bird", "bird -p {-c:-c:}"),
    ("chronyd", "chronyd -p {-f:-f:}"),
    ("chrony", "chronyd -p {-f:-f:}"),
    ("dhcpd", "dhcpd -t {-cf:-cf:}"),
    ("dnsdist", "dnsdist --check-config {-C:-C:}"),
    ("dnsmasq", "dnsmasq --test {-C:-C:}"),
    ("dovecot", "doveconf -n {-c:-c:}"),
    ("exim4", "exim4 -bV"),
    ("haproxy", "haproxy -c {-f:-f:/etc/haproxy/haproxy.cfg}"),
    ("httpd", "httpd -t {-f:-f:}"),
    ("isc-dhcp-server", "dhcpd -t"),
    ("kea-dhcp4", "kea-dhcp4 {-c:-t:/etc/kea/kea-dhcp4.conf}"),
    ("kea-dhcp6", "kea-dhcp6 {-c:-t:/etc/kea/kea-dhcp6.conf}"),
    ("knotd", "knotc {-c:-c:} conf-check"),
    ("lighttpd", "lighttpd -tt {-f:-f:/etc/lighttpd/lighttpd.conf}"),
    ("monit", "monit -t {-c:-c:}"),
    ("named", "named-checkconf -z {-c::}"),
    ("nginx", "nginx -t {-c:-c:}"),
    ("ngircd", "ngircd --configtest {-f:-f:}"),
    ("nmbd", "testparm -s {-s::}"),
    ("nsd", "nsd-checkconf {-c::/etc/nsd/nsd.conf}"),
    ("pdns_server", "pdns_server --config=check"),
    ("postfix", "postconf -n"),
    ("privoxy", "privoxy --config-test /etc/privoxy/config"),
    ("proftpd", "proftpd -t {-c:-c:}"),
    ("prometheus", "promtool check config {--config.file::/etc/prometheus/prometheus.yml}"),
    ("rsyslogd", "rsyslogd -N1 {-f:-f:}"),
    ("slapd", "slaptest -u {-F:-F:} {-f:-f:}"),
    ("smbd", "testparm -s {-s::}"),
    ("squid", "squid -k parse {-f:-f:}"),
    ("syslog-ng", "syslog-ng --syntax-only {-f:-f:}"),
    ("unbound", "unbound-checkconf {-c::}"),
];

/// With one of these arguments, a daemon tests its configuration and exits.
const TEST_OPTIONS: [&str; 8] = [
    "-t",
    "--test",
    "--check-config",
    "--config-test",
    "--configtest",
    "--test-config",
    "--verify-config",
    "configtest",
];
/// An argument of these can mean anything.
const GENERAL_PROGRAMS: [&str; 8] =
    ["bash", "docker", "env", "java", "perl", "podman", "python3", "sh"];

/// The first test that passes on this node.
pub(super) fn of(unit: &Unit) -> Option<String> {
    candidates(unit)
        .into_iter()
        .find(|line| validation::of_command(line, TIMEOUT).verdict == Passed)
}

fn candidates(unit: &Unit) -> Vec<String> {
    let program = unit.start().first().map_or("", |it| base_name(it));
    // A wrapper of an instance selects the configuration in a way that is unknown here.
    let is_instance = unit.definition.id.contains('@');
    let known = KNOWN.iter().filter(|it| it.0 == program || it.0 == unit.name() && !is_instance);
    let known = known.map(|it| filled(it.1, unit.start()));
    let is_test = |command: &&Vec<String>| {
        let name = command.first().map_or("", |it| base_name(it));
        let has_option = || command.iter().any(|it| TEST_OPTIONS.contains(&&**it));
        name.ends_with("checkconf")
            || name == program && !GENERAL_PROGRAMS.contains(&name) && has_option()
    };
    let own = unit.definition.preparations.iter().chain(&unit.extras.reloads).filter(is_test);
    // Root must not run what the unit runs as another user, nor create that user's files.
    let user = unit.definition.user.as_deref().and_then(account::user).filter(|it| it.uid != 0);
    let prefix = user.map(|it| {
        let group = account::group_name(it.gid).unwrap_or(it.gid.to_string());
        format!(
            "setpriv --reuid={} --regid={} --init-groups ",
            shell_word(&it.name),
            shell_word(&group)
        )
    });
    let line = |words: Vec<String>| {
        let words = Vec::from_iter(words.iter().map(|it| shell_word(it)));
        prefix.clone().unwrap_or_default() + &words.join(" ")
    };
    let mut all = Vec::from_iter(known.chain(own.cloned()).map(line));
    // All who may read the configuration would see a secret.
    all.retain(|it| !it.contains(char::is_control) && base::secrets::mask_labelled(it).is_none());
    all
}

/// The words of a known test, for the configuration that the command `start` names.
fn filled(test: &str, start: &[String]) -> Vec<String> {
    let mut words = Vec::new();
    for word in test.split(' ') {
        match Vec::from_iter(word.trim_matches(['{', '}']).split(':'))[..] {
            [from, to, default] => {
                let apart = start.windows(2).filter(|it| it[0] == from).map(|it| &*it[1]);
                let joined = start.iter().filter_map(|it| it.strip_prefix(from)?.strip_prefix('='));
                let mut paths =
                    Vec::from_iter(apart.chain(joined).filter(|it| it.starts_with('/')));
                paths.extend(Some(default).filter(|it| paths.is_empty() && !it.is_empty()));
                let pairs = paths.into_iter().flat_map(|path| [to, path]);
                words.extend(pairs.filter(|it| !it.is_empty()).map(str::to_owned));
            }
            _ => words.push(word.into()),
        }
    }
    // The program may be installed twice.
    let is_packaged = |it: &str| {
        crate::files::is_below(Path::new(it), &["/usr/bin", "/usr/sbin", "/bin", "/sbin"])
    };
    if let Some((first, own)) = words.first_mut().zip(start.first())
        && base_name(own) == first
        && !is_packaged(own)
    {
        first.clone_from(own);
    }
    words
}

#[cfg(test)]
mod tests {
    use agents::unit::Definition;

    use super::*;

    fn of(id: &str, start: &str, preparations: &[&str]) -> Vec<String> {
        let words = |line: &str| Vec::from_iter(line.split(' ').map(str::to_owned));
        let definition = Definition {
            id: id.into(),
            starts: vec![words(start)],
            preparations: preparations.iter().map(|it| words(it)).collect(),
            environment: vec!["CONFIG=/etc/a b.cfg".into(), "MORE=-f /etc/c.cfg".into()],
            ..Definition::default()
        };
        candidates(&Unit::new(definition, Default::default()))
    }

    #[test]
    fn a_known_test_gets_the_configuration_of_the_unit() {
        assert_eq!(
            of("x.service", "/usr/sbin/haproxy -Ws $MORE $UNSET", &[]),
            ["haproxy -c -f /etc/c.cfg"]
        );
        assert_eq!(
            of("x.service", "/opt/nginx -c /opt/it's", &[]),
            [format!("/opt/nginx -t -c {}", shell_word("/opt/it's"))]
        );
        assert_eq!(
            of("apache2.service", "/usr/sbin/apachectl start", &[]),
            ["apache2ctl configtest"]
        );
        assert_eq!(of("apache2@b.service", "/usr/sbin/apachectl start", &[]), [""; 0]);
    }

    #[test]
    fn of_the_commands_of_a_unit_only_a_test_is_proposed() {
        let before = [
            "/bin/install -t /run/a x",
            "/bin/shop migrate",
            "/bin/shop --test",
            "/bin/shop --test --password=x",
        ];
        assert_eq!(of("shop.service", "/bin/shop", &before), ["/bin/shop --test"]);
        assert_eq!(of("shop.service", "/bin/docker run a", &["/bin/docker stop -t 5 a"]), [""; 0]);
    }
}
