//! A directive under "Carried over" must reach the result: another value gives another result.

use import::ledger::{Entry, List};
use import::{Agents, Imported};

use crate::older::support::try_import;

type Files<'a> = &'a [(&'a str, &'a str)];

pub const CMAN: Files<'_> = &[("cluster.conf", include_str!("cluster.conf"))];

pub const HEARTBEAT: Files<'_> = &[
    (
        "ha.cf",
        "node a b\nucast eth0 10.0.0.2\ndeadtime 5\ndeadtime 10\nwarntime 5\ninitdead 60\n\
         auto_failback on\nauto_failback off\nping 10.0.0.9\nping_group routers 10.0.0.7 10.0.0.8\n\
         deadping 9\nrespawn hacluster /usr/lib/heartbeat/ipfail\ncrm off\nautojoin none\ndebug 1\n\
         logfile /var/log/ha\nlogfacility local0\nstonith_host * meatware a b\n",
    ),
    ("authkeys", "auth 1\n1 crc\n2 sha1 x\n"),
    (
        "haresources",
        "a MailTo::root::Moved Delay::1::2 SendArp::10.0.0.5/eth0 10.0.0.6/24/eth0:1/10.0.0.255\n\
         b Filesystem::LABEL=x::/srv LVM::vg Raid1::/etc/md::/dev/md0 ldirectord::lvs.cf \\\n\
         apache::/etc/a.conf IPsrcaddr::10.0.0.6 portblock::tcp::80::block Xinetd::ftp db2::i \\\n\
         ids::/i::s::c ServeRAID::1::2 ICP::1::/dev/x LinuxSCSI::0:1:2 WinPopup::/h WAS::80\n",
    ),
    ("hosts", "10.0.0.1 a\n10.0.0.2 b\n"),
];

const COROSYNC: Files<'_> = &[
    (
        "corosync.conf",
        "compatibility: whitetank\ntotem {\nversion: 2\ncluster_name: c\nsecauth: off\ntoken: 3000\n\
         consensus: 4000\nrrp_mode: active\ntransport: udpu\ninterface {\nringnumber: 0\n\
         mcastport: 5500\nmember {\nmemberaddr: 10.0.0.1\n}\n}\n}\nlogging {\nto_syslog: yes\n\
         logger_subsys {\nsubsys: CPG\ndebug: on\ntags: enter\nodd: 1\n}\n}\nuidgid {\nuid: x\n\
         odd: 1\n}\nquorum {\nprovider: quorum_cman\nexpected_votes: 3\n}\n",
    ),
    (
        "old.crm",
        "node a\nprimitive d ocf:heartbeat:Dummy params fake=1\nms m d\nlocation l m 5: a\n\
         property stonith-enabled=false\nrsc_defaults resource-stickiness=4\n",
    ),
];

/// Directives that state what the new cluster does in any case. With another value, they must leave
/// the list.
const DEFAULTS: &[&str] = &[
    "autojoin",
    "expected_votes=",
    "force_unmount=",
    "hardrecovery=",
    "no_kill=",
    "no_unmount=",
    "self_fence=",
    "provider:",
    "post_fail_delay=",
];

/// Directives that only label something, or that have no value of their own.
const LABELS: &[&str] =
    &["method name=", "nfsexport name=", "ip name=", "drbd name=", "service name=", "ringnumber:"];

const VALUES: &[&str] = &["0", "1", "77", "off", "on", "any", "disable", "pause", "soft", "x.y"];

/// The file with another value in the directive.
fn changed(text: &str, entry: &Entry, value: &str) -> String {
    let line: usize = text.split_inclusive('\n').take(entry.line - 1).map(str::len).sum();
    let (before, rest) = text.split_at(line);
    let (from, to) =
        match entry.text.split_once("=\"").filter(|_| text.trim_start().starts_with('<')) {
            Some((name, _)) => {
                let element = rest.find(&format!("<{}", entry.head)).unwrap();
                let key = format!("{name}=\"");
                let mut keys = rest.match_indices(&key).map(|(at, _)| at);
                let at =
                    keys.find(|at| *at > element && rest[..*at].ends_with(char::is_whitespace));
                let from = at.unwrap() + key.len();
                (from, from + rest[from..].find('"').unwrap())
            }
            None => {
                let last = entry.text.rsplit([' ', '\t', '=']).next().unwrap();
                let end = rest.find(&entry.text).map_or_else(
                    || rest.find(last).unwrap() + last.len(),
                    |at| at + entry.text.len(),
                );
                (end - last.len(), end)
            }
        };
    format!("{before}{}{value}{}", &rest[..from], &rest[to..])
}

fn is_carried(entry: &Entry) -> bool {
    entry.outcome.as_ref().is_some_and(|outcome| outcome.list == List::Carried)
}

/// Returns how many directives are carried over, and those whose value does not matter.
fn unearned(files: Files<'_>) -> (usize, Vec<String>) {
    let result =
        |imported: &Imported| (imported.definitions.clone(), imported.corosync_conf.clone());
    let original = try_import(files, Agents::Ignored).unwrap();
    let carried =
        original.ledger.entries().iter().enumerate().filter(|(_, entry)| is_carried(entry));
    let carried: Vec<(usize, &Entry)> = carried.collect();
    let matters = |at: usize, entry: &Entry| {
        let is_default = DEFAULTS.iter().any(|name| entry.text.starts_with(name));
        VALUES.iter().any(|value| {
            let (_, text) = files.iter().find(|(name, _)| *name == entry.file).unwrap();
            let text = changed(text, entry, value);
            let other = files
                .iter()
                .map(|&(name, own)| (name, if name == entry.file { text.as_str() } else { own }));
            match try_import(&other.collect::<Vec<_>>(), Agents::Ignored) {
                Ok(other) => {
                    result(&other) != result(&original)
                        || is_default && !is_carried(&other.ledger.entries()[at])
                }
                Err(_) => true,
            }
        })
    };
    let unearned = carried.iter().filter(|(at, entry)| {
        !LABELS.iter().any(|label| entry.place().contains(label)) && !matters(*at, entry)
    });
    (carried.len(), unearned.map(|(_, entry)| entry.place()).collect())
}

#[test]
fn every_value_that_is_carried_over_reaches_the_result() {
    for (files, at_least) in [(CMAN, 200), (HEARTBEAT, 18), (COROSYNC, 15)] {
        let (count, unearned) = unearned(files);
        assert!(count >= at_least, "{count} directives of {}", files[0].0);
        assert!(unearned.is_empty(), "{unearned:#?}");
    }
}

#[test]
fn no_unknown_attribute_is_carried_over() {
    let text = CMAN[0].1.replace("\">", "\" odd=\"1\">").replace("\"/>", "\" odd=\"1\"/>");
    let imported = try_import(&[("c", &text)], Agents::Ignored).unwrap();
    let odd: Vec<&Entry> =
        imported.ledger.entries().iter().filter(|one| one.text.starts_with("odd")).collect();
    assert!(odd.len() > 50);
    for entry in odd {
        assert!(entry.outcome.is_some() && !is_carried(entry), "{}", entry.place());
    }
}
