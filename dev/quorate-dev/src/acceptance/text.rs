//! Tests that control characters are escaped, and that invalid files and full disks give clear
//! errors.

use std::io;

use super::Runner;
use super::wait::DEADLINE;

/// An agent whose start fails with colour codes in the exit reason, as happens when an agent passes
/// on a program's output.
const AGENT: &str = r#"#!/bin/sh
case "$1" in
meta-data)
	cat <<'END'
<?xml version="1.0"?>
<resource-agent name="coloured"><version>1.1</version>
<longdesc lang="en">x</longdesc><shortdesc lang="en">x</shortdesc><parameters/>
<actions><action name="start" timeout="20s"/><action name="stop" timeout="20s"/>
<action name="monitor" timeout="20s"/></actions></resource-agent>
END
	;;
start)
	printf 'ocf-exit-reason:cannot start: \033[31mport in use\033[0m\007 caf\351\n' >&2
	exit 1
	;;
stop) exit 0 ;;
*) exit 7 ;;
esac
"#;

/// An agent that prints 60 MB instead of metadata.
const VERBOSE_AGENT: &str = "#!/bin/sh\nhead -c 60000000 /dev/zero | tr '\\0' x\n";

/// Exits with 0 if the input contains a control character.
const HAS_CONTROLS: &str = "LC_ALL=C grep -q '[[:cntrl:]]'";

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    for n in 1..=3 {
        for (name, script) in [("coloured", AGENT), ("talker", VERBOSE_AGENT)] {
            runner.lab.add_to_usr(n, &format!("lib/ocf/resource.d/lab/{name}"), script)?;
        }
    }
    old_document(runner)?;
    runner.start_all()?;
    runner.step("fencing is disabled", 1, "crm configure property stonith-enabled=false").check();
    values(runner);
    agents(runner);
    error_causes(runner);
    Ok(())
}

/// Starts from a CIB with a raw control character, as older versions wrote it.
fn old_document(runner: &mut Runner) -> io::Result<()> {
    runner.power_on(1)?;
    runner
        .step(
            "an old CIB contains a raw control character",
            1,
            "mkdir -p /var/lib/pacemaker/cib && cd /var/lib/pacemaker/cib && \
         cibadmin --empty > /tmp/old.xml && CIB_file=/tmp/old.xml crm_attribute -n old -v @red && \
         sed 's/@red/\\x1b[31mred/; s/ epoch=\"[0-9]*\"/ epoch=\"90\"/' /tmp/old.xml > cib.xml && \
         chown -R hacluster:haclient . ; grep -c \"$(printf '\\033')\" cib.xml",
        )
        .has(&["1"])
        .check();
    runner.lab.start_cluster(1)?;
    runner
        .step("the old CIB is read, and the character is escaped", 1, "crm_attribute -n old -G -q")
        .has(&["\\033[31mred"])
        .eventually()
        .check();
    runner
        .step(
            "the file is repaired, and this is logged once",
            1,
            &format!(
                "sed 's/\\t/ /g' /var/lib/pacemaker/cib/cib.xml | {HAS_CONTROLS} && exit 1; \
             echo said $(grep -c 'octal escapes' /var/log/pacemaker/pacemaker.log)"
            ),
        )
        .has(&["said 1"])
        .check();
    Ok(())
}

fn values(runner: &mut Runner) {
    for (what, set, get) in [
        (
            "an option",
            "crm_attribute -n colour -v \"$(printf '\\033[31mred')\"",
            "crm_attribute -n colour -G -q",
        ),
        (
            "an attribute of a node",
            "attrd_updater -n shade -U \"$(printf '\\033[31mred')\"",
            "attrd_updater -n shade -Q",
        ),
        (
            "a value in XML input",
            "printf '<tags><tag id=\"t\"><obj_ref id=\"\\033[31mred\"/></tag></tags>' | \
             cibadmin -C -o configuration -p; \
             printf '<cluster_property_set id=\"cib-bootstrap-options\"><nvpair id=\"raw\" name=\"raw\" \
             value=\"\\033[31mred\"/></cluster_property_set>' | cibadmin -M -c -o crm_config -p",
            "crm_attribute -n raw -G -q",
        ),
    ] {
        runner
            .step(&format!("{what} is set with a control character"), 1, set)
            .any_status()
            .check();
        runner
            .step(&format!("{what} shows the character as an octal escape"), 1, get)
            .has(&["*\\033[31mred*"])
            .eventually()
            .check();
    }
    runner
        .step(
            "a value with a newline and a tab is set",
            1,
            "crm_attribute -n two -v \"$(printf 'a\\nb\\tc')\"",
        )
        .check();
    runner
        .step("output for scripts has the stored value", 2, "crm_attribute -n two -G -q")
        .has(&["a", "b\tc"])
        .check();
    runner
        .step("output for people has the value on one line", 2, "crm_attribute -n two -G")
        .has(&["*value=a\\nb\\tc"])
        .check();
}

fn agents(runner: &mut Runner) {
    runner.step("a service fails with colour codes in its exit \
                 reason", 1, "cibadmin -C -o resources -X '<primitive id=\"tbad\" class=\"ocf\" provider=\"lab\" type=\"coloured\"/>'")
        .check();
    runner
        .step("its reason is shown escaped", 2, "crm_mon -1")
        .has(&["*cannot start: \\033[31mport in use\\033[0m\\007 caf\\351*"])
        .eventually()
        .check();
    runner.step(
        "the CIB has no raw control characters",
        2,
        &format!("cibadmin -Q > /tmp/all.xml; xmllint --noout /tmp/all.xml && ! {HAS_CONTROLS} /tmp/all.xml"),
    )
    .check();
    runner
        .step("the cluster keeps working", 1, &format!("crm_resource --wait --timeout={DEADLINE}"))
        .check();
    runner
        .step(
            "60 MB of agent metadata are rejected",
            1,
            "crm_resource --show-metadata ocf:lab:talker",
        )
        .fails()
        .has(&["*too long*"])
        .check();
}

fn full_disk(runner: &mut Runner) {
    runner.step(
        "a full disk is reported, and the file is unchanged",
        1,
        "mkdir -p /mnt/full && mount -t tmpfs -o size=16k none /mnt/full && \
         cibadmin --empty > /mnt/full/f.xml && cp /mnt/full/f.xml /tmp/before.xml && \
         { head -c 100000 /dev/zero > /mnt/full/rest; \
         CIB_file=/mnt/full/f.xml crm_attribute -n a -v \"$(head -c 9000 /dev/zero | tr '\\0' x)\"; \
         s=$?; cmp /mnt/full/f.xml /tmp/before.xml && echo untouched; umount /mnt/full; exit $s; }",
    )
    .fails()
    .has(&["*No space left on device*", "untouched"])
    .check();
}

/// Error messages include the underlying cause.
fn error_causes(runner: &mut Runner) {
    if runner.can("text: a full disk", "the right to mount file systems") {
        full_disk(runner);
    }
    runner.step(
        "malformed XML is reported with its position",
        1,
        "printf '<cib>\\n  <a>\\n</cib>' > /tmp/bad.xml; CIB_file=/tmp/bad.xml crm_attribute -n a -G",
    )
    .fails()
    .has(&["/tmp/bad.xml: not well-formed: line 3*</a>*"])
    .check();
    runner.step(
        "the error for an oversized request explains the limit",
        1,
        "{ printf '<primitive id=\"big\" class=\"ocf\" provider=\"heartbeat\" type=\"Dummy\" description=\"'; \
         head -c 600000 /dev/urandom | od -An -tx1 -v | tr -d ' \\n'; printf '\"/>'; } > /tmp/big.xml; \
         cibadmin -C -o resources -x /tmp/big.xml",
    )
    .fails()
    .has(&["*131072*PCMK_ipc_buffer=*"])
    .check();
    runner
        .step(
            "300 MB of zeros are rejected at once",
            1,
            &format!("truncate -s 300M /tmp/nothing.xml; CIB_file=/tmp/nothing.xml timeout {DEADLINE} crm_mon -1"),
        )
        .fails()
        .has(&["*not a text file*"])
        .check();
}
