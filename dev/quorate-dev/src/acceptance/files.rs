//! Tests how the tools write to `CIB_file`, directly and when called by pcs.

use std::io;
use std::path::Path;

use super::Runner;

/// Holds a document open, changes it with a tool and reads it back, as other programs do.
const HELD_OPEN: &str = "cd /tmp; cibadmin --empty > f.xml; chmod 640 f.xml; chown hacluster f.xml; \
    ln -sf f.xml link; exec 3<f.xml; before=$(stat -c '%i %a %U' f.xml); \
    CIB_file=/tmp/link crm_attribute -n foo -v bar; \
    [ \"$before\" = \"$(stat -c '%i %a %U' f.xml)\" ] && echo same file; \
    [ -L link ] && echo still a link; echo seen $(grep -c '\"foo\"' <&3)";

/// Two tools change one file concurrently, ten times each.
const CONCURRENT_WRITERS: &str = "cd /tmp; cibadmin --empty > t.xml; export CIB_file=/tmp/t.xml; \
    for who in a b; do { for n in 1 2 3 4 5 6 7 8 9 10; do crm_attribute -n $who$n -v 1; done; } & done; \
    wait; echo pairs $(grep -c nvpair t.xml)";

/// Kills a tool at varying times. The file must always hold a complete document.
const KILLED: &str = "cd /tmp; cibadmin --empty > k.xml; export CIB_file=/tmp/k.xml; whole=0; \
    for n in 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20; do \
    crm_attribute -n \"n$n\" -v \"$(head -c 50000 /dev/zero | tr '\\0' x)\" & \
    sleep 0.0$((n % 4))$((n % 7)); kill -9 $! 2>/dev/null; wait $! 2>/dev/null; \
    cibadmin -Q > /dev/null && whole=$((whole + 1)); done; \
    cibadmin -Q > all.xml && xmllint --noout k.xml && echo whole $whole; \
    crm_attribute -n last -v 1; echo copies $(ls -A /tmp | grep -c 'k.xml.new')";

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    // Keep pcs visible if it is installed; all other upstream commands stay hidden.
    let with_pcs = Path::new("/usr/sbin/pcs").exists();
    if with_pcs {
        let tree = runner.lab.tree(1).to_owned();
        runner.lab.set_tree(1, &tree, false);
    }
    runner.power_on(1)?;
    runner
        .step("a changed CIB_file keeps its inode, mode and owner", 1, HELD_OPEN)
        .has(&["same file", "still a link", "seen 1"])
        .check();
    runner
        .step("concurrent tools lose no change", 1, CONCURRENT_WRITERS)
        .has(&["pairs 20"])
        .check();
    runner
        .step("a killed tool leaves a complete document", 1, KILLED)
        .any_status()
        .has(&["whole 20", "copies 0"])
        .check();
    encodings(runner);
    if with_pcs {
        pcs(runner);
    } else {
        println!("SKIPPED: pcs is not installed, so it is NOT tested with our tools");
    }
    Ok(())
}

fn encodings(runner: &mut Runner) {
    let text = "<?xml version=\"1.0\" encoding=\"NAME\"?>\\n<cib description=\"caf\u{e9}\"><configuration>\
                <crm_config/><nodes/><resources/><constraints/></configuration></cib>";
    for encoding in ["ISO-8859-1", "windows-1252", "UTF-16", "UTF-16LE", "UTF-8"] {
        let text = text.replace("NAME", encoding);
        runner
            .step(
                &format!("a document in {encoding} is read"),
                1,
                &format!(
                    "printf '{text}' | iconv -f UTF-8 -t {encoding} > /tmp/e.xml; \
                 CIB_file=/tmp/e.xml cibadmin -Q"
                ),
            )
            .has(&["*description=\"caf\u{e9}\"*"])
            .check();
    }
    runner.step(
        "a document in an undeclared encoding is rejected",
        1,
        "printf '<cib>\\n<a b=\"caf\\351\"/></cib>' > /tmp/e.xml; CIB_file=/tmp/e.xml cibadmin -Q",
    )
    .fails()
    .has(&["*line 2, column 10*UTF-8*encoding=*"])
    .check();
}

/// The commands with which pcs changes a file through our tools.
fn pcs(runner: &mut Runner) {
    runner
        .step(
            "an empty CIB file is created for pcs",
            1,
            "cibadmin --empty | sed 's#<nodes/>#<nodes><node id=\"1\" uname=\"pacemaker01\"/>\
         <node id=\"2\" uname=\"pacemaker02\"/></nodes>#' > /tmp/p.xml",
        )
        .check();
    for (line, found) in [
        ("resource create one ocf:heartbeat:Dummy", "<primitive*id=\"one\"*"),
        ("resource create two ocf:heartbeat:Dummy clone", "<clone id=\"two-clone\"*"),
        ("resource ban one pacemaker02", "<rsc_location*id=\"cli-ban-one-on-pacemaker02\"*"),
        ("property set maintenance-mode=true", "*name=\"maintenance-mode\" value=\"true\"*"),
    ] {
        runner
            .step(
                &format!("pcs -f FILE {line}"),
                1,
                &format!("pcs -f /tmp/p.xml {line} && cat /tmp/p.xml"),
            )
            .has(&[&format!("*{}", found.trim_start_matches('*'))])
            .check();
    }
}
