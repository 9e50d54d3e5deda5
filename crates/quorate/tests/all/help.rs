//! Every command listed by `quorate --help-all` must support `--help` without side effects, and
//! must fail if its output cannot be written.

use std::path::Path;
use std::process::{Command, Output};

fn quorate(words: &[&str]) -> Output {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("help");
    std::fs::create_dir_all(&folder).unwrap();
    let output = Command::new(env!("CARGO_BIN_EXE_quorate"))
        .args(words)
        .current_dir(&folder)
        .output()
        .unwrap();
    let left: Vec<_> = std::fs::read_dir(&folder).unwrap().collect();
    assert!(left.is_empty(), "{words:?} leaves {left:?}");
    output
}

fn text(words: &[&str]) -> String {
    String::from_utf8(quorate(words).stdout).unwrap()
}

/// In `quorate --help-all`, our own commands have one line each; the others are listed several per line.
fn own_commands(listed: &str) -> Vec<&str> {
    listed
        .lines()
        .filter_map(|line| line.strip_prefix("  "))
        .filter(|line| !line.starts_with(' ') && line.contains("  "))
        .filter_map(|line| line.split_whitespace().next())
        .collect()
}

#[test]
fn every_command_of_our_own_has_help() {
    let listed = text(&["--help-all"]);
    let names = own_commands(&listed);
    for name in ["demo", "install", "doctor", "explain", "docs"] {
        assert!(names.contains(&name), "{name} is not listed:\n{listed}");
    }
    assert!(!listed.contains("lab-init"), "internal commands must not be listed");
    for name in names {
        let output = quorate(&[name, "--help"]);
        let text = String::from_utf8_lossy(&output.stdout);
        assert!(output.status.success() && text.contains("Usage:"), "{name}: {output:?}");
        assert_eq!(quorate(&["help", name]).stdout, output.stdout, "{name}");
        let version = quorate(&[name, "--version"]).stdout;
        let is_dev = ["acceptance", "sim", "bench"].contains(&name);
        assert!(is_dev || version.starts_with(b"Quorate "), "{name}");
    }
}

/// Commands that print something without a cluster. `CIB` is also the `CIB_file`.
const PRINTING: &[&str] = &[
    "--help",
    "--version",
    "--list-applets",
    "IPaddr meta-data",
    "cibadmin -Q",
    "cibsecret --version",
    "corosync -v",
    "crm configure show",
    "crm status",
    "crm --plan configure property batch-limit=3",
    "crm_attribute -G -n stonith-enabled",
    "crm_diff -o CIB -N <cib/>",
    "crm_error -l",
    "crm_failcount -G -r d -N n1",
    "crm_mon",
    "crm_mon -1",
    "crm_mon -s",
    "crm_mon --output-as=xml",
    "crm_report --version",
    "crm_resource -L",
    "crm_simulate -x CIB -R",
    "crm_simulate -x CIB -Q -G -",
    "crm_standby -G -N n1",
    "crm_verify -x CIB --output-as=xml",
    "crmadmin -N",
    "explain d",
    "fence_watchdog -o metadata",
    "import -o - CONF",
    "iso8601 --now",
    "pacemaker-controld metadata",
    "pacemakerd --features",
    "sim --seeds 0..1 --nodes 1",
    "status",
    "survive",
    "whatif --node-down n1",
];

#[test]
fn no_command_succeeds_or_panics_on_a_full_disk() {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("full");
    std::fs::create_dir_all(&folder).unwrap();
    let (cib, conf) = (folder.join("cib.xml"), folder.join("keepalived.conf"));
    let content = "<cib validate-with='pacemaker-3.9' admin_epoch='0' epoch='1' num_updates='0' \
        have-quorum='1' dc-uuid='1'><configuration><crm_config><cluster_property_set id='o'><nvpair \
        id='s' name='stonith-enabled' value='false'/></cluster_property_set></crm_config><nodes>\
        <node id='1' uname='n1'/></nodes><resources><primitive id='d' class='lsb' type='d'/>\
        </resources><constraints/></configuration><status><node_state id='1' uname='n1' \
        in_ccm='true' crmd='online' join='member' expected='member'/></status></cib>";
    std::fs::write(&cib, content).unwrap();
    let instance = "vrrp_instance V {\n interface eth0\n virtual_router_id 1\n priority 100\n \
                    virtual_ipaddress {\n 192.0.2.1/24\n }\n}\n";
    std::fs::write(&conf, instance).unwrap();
    let (listed, applets) = (text(&["--help-all"]), text(&["--list-applets"]));
    let applets = applets.lines().map(|line| line.split_once('\t').unwrap().1);
    let helps = applets.chain(own_commands(&listed)).map(|name| {
        let option = if name.starts_with("corosync") { "-h" } else { "--help" };
        format!("{name} {option}")
    });
    let mut wrong = Vec::new();
    for line in helps.chain(PRINTING.iter().map(|line| (*line).to_owned())) {
        let mut command = Command::new(env!("CARGO_BIN_EXE_quorate"));
        command.env("CIB_file", &cib).current_dir(&folder);
        command.args(line.split(' ').map(|word| match word {
            "CIB" => cib.as_path(),
            "CONF" => conf.as_path(),
            _ => Path::new(word),
        }));
        let full = command.stdout(std::fs::File::create("/dev/full").unwrap()).output().unwrap();
        let errors = String::from_utf8_lossy(&full.stderr);
        let is_reported = !full.status.success() && errors.contains("No space left on device");
        // Some commands print their help on stderr.
        let mut prints_nothing = || {
            line.contains(" -h") | line.contains(" --help")
                && command.stdout(std::process::Stdio::piped()).output().unwrap().stdout.is_empty()
        };
        if errors.contains("panicked") || !is_reported && !prints_nothing() {
            wrong.push(format!("{line}: {}: {errors}", full.status));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn subcommands_and_options_are_completed() {
    for (typed, wanted, unwanted) in [
        ("", "cluster kv whatif", "--help"),
        ("cluster", "create join remove add-fence --link --from", "the"),
        ("cluster create", "--token", "join"),
        ("import", "--output", "keepalived"),
        ("timeline", "--since --json", "quorate"),
        ("token", "add list remove --role", "read"),
        ("alert add", "webhook mail --level", "list"),
        ("whatif", "--node-down --ticket-revoke", "yes"),
        ("kv --json", "watch --ttl", "default"),
        ("uninstall", "--prefix", "remove"),
        ("sim", "--seed --whole --help", "the"),
        ("acceptance", "handbook --jobs", "the"),
    ] {
        let words: Vec<&str> = ["--complete"].into_iter().chain(typed.split_whitespace()).collect();
        let offered = text(&words);
        let has = |word| offered.lines().any(|line| line == word);
        assert!(wanted.split(' ').all(has) && !has(unwanted), "{typed}: {offered}");
    }
    assert_eq!(text(&["--complete", "corosync"]), "--help\n");
}
