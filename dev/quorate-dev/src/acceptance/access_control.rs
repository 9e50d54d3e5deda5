//! Access control: each kind of user must get the same result from the tools as with Debian's
//! daemons. Also tests file permissions, signal handling and log escaping.

use std::io;

use super::Runner;
use super::wait::DEADLINE;

/// Creates the test users. The arguments of `add` are name, user ID and primary group ID.
const ACCOUNTS: &str = "add() { mkdir -p /tmp/$1; chown $2:$3 /tmp/$1; \
                        echo $1:x:$2:$3::/tmp/$1:/bin/sh >>/etc/passwd; }; \
                        add member 1501 $(getent group haclient | cut -d: -f3); \
                        add helper 1502 1500; add stranger 1503 1500; \
                        getent group quorate-ais || echo quorate-ais:x:1504: >>/etc/group; \
                        id -un 1501 1502 1503";

/// Shell functions that run a command as each user. `cluster` is `hacluster`. `member` has
/// `haclient` as its primary group, `helper` as a supplementary group, and `stranger` not at all.
const USER_WRAPPERS: &str = "root() { \"$@\"; }; \
    as() { u=$1; g=$2; shift 2; setpriv --reuid $u --regid $g \"$@\"; }; \
    cluster() { as hacluster haclient --clear-groups \"$@\"; }; \
    member() { as 1501 haclient --clear-groups env HOME=/tmp/member \"$@\"; }; \
    helper() { as 1502 1500 --groups $(getent group haclient | cut -d: -f3) \"$@\"; }; \
    stranger() { as 1503 1500 --clear-groups \"$@\"; }; ";

/// A command and its exit status for root, `hacluster`, a primary member of `haclient`, a
/// supplementary member, and a non-member. 4 is "insufficient privileges", 102 is "not connected".
const EXPECTED_STATUSES: &[(&str, [u8; 5])] = &[
    ("corosync-cmapctl -g totem.version", [0, 0, 0, 1, 1]),
    ("corosync-cfgtool -s", [0, 0, 0, 1, 1]),
    ("corosync-quorumtool -l", [0, 0, 0, 1, 1]),
    ("corosync-cpgtool", [0, 0, 0, 1, 1]),
    ("crm_mon -1", [0, 0, 0, 0, 4]),
    ("cibadmin -Q", [0, 0, 0, 0, 102]),
    ("crm_attribute -n marker -v open", [0, 0, 0, 0, 102]),
    ("attrd_updater -n marker -U 1", [0, 0, 0, 0, 4]),
    ("crm_node -l", [0, 0, 0, 0, 4]),
    ("crmadmin -D", [0, 0, 0, 0, 4]),
    ("crmadmin -P", [0, 0, 0, 0, 4]),
    ("quorate lock marker true", [0, 0, 0, 0, 4]),
    ("quorate kv put marker 1", [0, 0, 0, 0, 4]),
    ("stonith_admin -L", [0, 0, 0, 0, 102]),
    ("stonith_admin -C no-such-node", [0, 0, 0, 0, 102]),
    ("stonith_admin -D no-such-device", [0, 0, 4, 4, 102]),
];

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    runner.start_all()?;
    runner.step("test users are created", 1, ACCOUNTS).check();
    runner.lab.start(1, &["quorate-ais", "--foreground"], "/var/log/ais.out")?;
    runner.step("quorate-ais has quorum", 1, "quorate kv list --fresh").eventually().check();
    runner.step("quorate-ais accepts requests", 1, "quorate kv put marker 0").check();
    for (command, wanted) in EXPECTED_STATUSES {
        let line = format!(
            "{USER_WRAPPERS} s=; for p in root cluster member helper stranger; do \
             $p timeout {DEADLINE} {command} >/dev/null 2>&1; s=\"$s $?\"; done; echo \"statuses:$s.\""
        );
        let wanted: Vec<String> = wanted.iter().map(u8::to_string).collect();
        let wanted = format!("statuses: {}.", wanted.join(" "));
        runner
            .step(&format!("`{command}` is allowed only for authorized users"), 1, &line)
            .has(&[&wanted])
            .check();
    }
    let line = format!(
        "{USER_WRAPPERS} app() {{ as 1503 quorate-ais --clear-groups timeout {DEADLINE} \"$@\"; }}; \
         app quorate lock marker quorate kv put marker 2; a=$?; app crm_mon -1; b=$?; \
         app quorate events; echo \"statuses: $a $b $?.\""
    );
    runner
        .step("the group quorate-ais may use only locks and stores", 1, &line)
        .has(&["statuses: 0 4 4."])
        .check();
    refusals(runner);
    roles(runner);
    files(runner);
    signals(runner);
    log_escaping(runner);
    Ok(())
}

/// A rejected user gets an error message with advice.
fn refusals(runner: &mut Runner) {
    for command in ["crm_mon -1", "cibadmin -Q", "crmadmin -D", "stonith_admin -B pacemaker02"] {
        runner
            .step(
                &format!("`{command}` explains the denied access"),
                1,
                &as_user("stranger", command),
            )
            .fails()
            .has(&["Permission denied", "members of group haclient"])
            .lacks(&["not connected"])
            .check();
    }
    runner
        .step(
            "the engine's tools explain the denied access",
            1,
            &as_user("stranger", "corosync-cmapctl"),
        )
        .fails()
        .has(&["CS_ERR_ACCESS", "uidgid"])
        .check();
    runner
        .step("no node was fenced", 1, "crm_mon -1")
        .has(&["Online: [ pacemaker01 pacemaker02 pacemaker03 ]"])
        .check();
    runner
        .step(
            "a haclient member's shadow CIBs are in the home folder",
            1,
            &as_user(
                "member",
                "crm_shadow -b -c marker; stat -c '%a %U %n' /tmp/member/.cib /tmp/member/.cib/*",
            ),
        )
        .has(&["700 member /tmp/member/.cib", "640 member /tmp/member/.cib/shadow.marker"])
        .check();
}

/// Wraps a command line so that it runs as the given user.
fn as_user(who: &str, command: &str) -> String {
    format!("{USER_WRAPPERS} {who} {command}")
}

/// An ACL role that may read everything and write only one option.
const ROLE: &str = "<configuration><acls><acl_role id=\"operator\">\
    <acl_permission id=\"operator-reads\" kind=\"read\" xpath=\"/cib\"/>\
    <acl_permission id=\"operator-writes\" kind=\"write\" xpath=\"//nvpair[@id=&apos;marker&apos;]\"/>\
    </acl_role><acl_target id=\"helper\"><role id=\"operator\"/></acl_target></acls></configuration>";

/// ACLs limit what a member of `haclient` may read and change.
fn roles(runner: &mut Runner) {
    let line = format!(
        "cibadmin -M -c -X '{ROLE}' && crm_attribute -n marker -i marker -v open && \
         crm_attribute -n enable-acl -v true"
    );
    runner.step("an ACL role is assigned to the user helper", 1, &line).check();
    let commands = [
        ("cibadmin -Q", 0),
        ("crm_attribute -n marker -i marker -v shut", 0),
        ("crm_attribute -n maintenance-mode -v true", 4),
        ("cibadmin -E --force", 4),
        ("cibadmin -B", 4),
        ("crmadmin -D", 0),
        ("stonith_admin -D no-such-device", 4),
    ];
    for (command, status) in commands {
        let line = as_user("helper", &format!("{command} >/dev/null 2>&1; echo status $?."));
        runner
            .step(&format!("`{command}` exits with {status} under that role"), 1, &line)
            .has(&[&format!("status {status}.")])
            .check();
    }
    let set = as_user("helper", "attrd_updater -n marker-of-helper -U 1");
    let line = format!("{set} && attrd_updater -n marker-of-root -U 1");
    runner.step("two users set attributes", 1, &line).check();
    let line = "cibadmin -Q -o status | grep -o 'name=\"marker-of-[a-z]*'";
    runner
        .step("  the one that the role does not allow stays out of the CIB", 1, line)
        .has(&["marker-of-root"])
        .lacks(&["marker-of-helper"])
        .eventually()
        .check();
    let forge = as_user("helper", "attrd_updater -p -N pacemaker02 -n '#readiness-host' -U forged");
    let line = format!(
        "{forge}; attrd_updater -n marker-of-root -U 2 --wait=cluster && attrd_updater -QA -n '#readiness-host'; echo done"
    );
    runner
        .step("only root and hacluster write a node's readiness", 1, &line)
        .has(&["Permission denied"])
        .lacks(&["value=\"forged"])
        .check();
    let line = r#"cibadmin --modify --xml-text '<acl_permission id="operator-reads" xpath="//configuration | //status"/>'"#;
    runner.step("the role may not read the root element", 1, line).check();
    runner
        .step(
            "  quorate explain reports that the role hides quorum",
            1,
            &as_user("helper", "quorate explain pacemaker01"),
        )
        .has(&["role hides the quorum state"])
        .lacks(&["has no quorum"])
        .check();
    runner
        .step(
            "  crm names the missing permission",
            1,
            &as_user("helper", "crm configure property batch-limit=3"),
        )
        .fails()
        .has(&["/cib"])
        .lacks(&["validate-with` is missing"])
        .check();
    runner.step("access control is off again", 1, "crm_attribute -n enable-acl -D").check();
}

/// Checks the owners and modes of the daemons' files.
fn files(runner: &mut Runner) {
    let dc = runner.dc(1).unwrap_or(1);
    runner
        .step(
            "haclient can read scheduler inputs and write the log",
            dc,
            "cd /var/lib/pacemaker; stat -c '%a %U:%G %n' pengine/* cib/cib.xml cib/cib.last \
         /var/log/pacemaker /var/log/pacemaker/pacemaker.log",
        )
        .has(&[
            "640 hacluster:haclient pengine/pe-*.bz2",
            "640 hacluster:haclient pengine/pe-*.last",
            "600 hacluster:haclient cib/cib.xml",
            "640 hacluster:haclient cib/cib.last",
            "770 hacluster:haclient /var/log/pacemaker",
            "660 hacluster:haclient /var/log/pacemaker/pacemaker.log",
        ])
        .check();
    runner
        .step(
            "other users cannot open a connection's files",
            1,
            "find /dev/shm -name 'qb-*' -perm /007",
        )
        .lacks(&["qb-"])
        .check();
}

fn signals(runner: &mut Runner) {
    let daemons = "$(pgrep -f '^(pacemakerd|/usr/lib/pacemaker/)' | sort)";
    let before = runner.step("the daemons are listed", 1, &format!("echo {daemons}")).check();
    let before = before.trim();
    // Two pending signals of one kind would merge, so each round waits for its files.
    for (signals, number) in [("TRAP", 1), ("USR1 HUP PIPE USR2 TRAP", 2)] {
        let line = format!("for s in {signals}; do kill -$s {before} || exit; done");
        runner.step(&format!("they get the signals {signals}"), 1, &line).check();
        // A daemon that logs an error writes further files.
        let files =
            format!("cd /var/lib/pacemaker/blackbox; ls; echo files: $(ls *.{number} | wc -l)");
        let step = runner.step("  each writes a flight recorder file", 1, &files);
        step.has(&["pacemaker-controld-", "pacemakerd-", "files: 7"]).eventually().check();
    }
    runner.step("  they survive", 1, &format!("echo {daemons}")).has(&[before]).check();
}

/// Newlines and terminal control characters are escaped in the log.
fn log_escaping(runner: &mut Runner) {
    let line = r#"attrd_updater -n colour -U "$(printf '\033[31mred\nforged line')""#;
    runner.step("an attribute gets control characters", 1, line).check();
    runner
        .step(
            "control characters are escaped in the log",
            1,
            "cd /var/log/pacemaker; echo raw: $(grep -c \"$(printf '\\033')\" pacemaker.log).; \
         echo forged: $(grep -c '^forged' pacemaker.log).; grep colour pacemaker.log",
        )
        .any_status()
        .has(&["raw: 0.", "forged: 0.", "colour*\\033[31mred"])
        .lacks(&["\u{1b}"])
        .eventually()
        .check();
}
