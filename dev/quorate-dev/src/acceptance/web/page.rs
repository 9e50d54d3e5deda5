//! Tests the web page in headless Chromium. `crates/front/web/browser/journey.js` drives the browser,
//! reports its steps, and asks this scenario to read parameters and cut the power.
//!
//! The screenshots are saved in `acceptance-logs/web-page`, next to the installed tree
//! (`target/tree`).

use std::io::{self, BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use super::{PASSWORD, output, url};
use crate::acceptance::wait::DEADLINE;
use crate::acceptance::{Runner, fencing};
use lab::name;

const SCRIPTS: [(&str, &str); 2] = [
    ("journey.js", include_str!("../../../../../crates/front/web/browser/journey.js")),
    ("layout.js", include_str!("../../../../../crates/front/web/browser/layout.js")),
];
const AGENT: &str = include_str!("../../../agents/Site");
const SECRET: &str = "never-on-the-page";

/// The fence device always fails, so a lost node stays unclean until the test confirms on the page
/// that it is off.
const CONFIGURATION: &str = r#"
rsc_defaults resource-stickiness=100
op_defaults timeout=120s
primitive power stonith:fence_lab_switch params tag=power fail=1 pcmk_host_list="pacemaker01 pacemaker02 pacemaker03"
primitive web-files ocf:pacemaker:Dummy
primitive web-server ocf:lab:Site params configfile=/etc/hosts password=SECRET op monitor interval=10s
group web web-files web-server
primitive database ocf:pacemaker:Stateful op monitor interval=10s role=Promoted op monitor interval=11s
clone db database meta promotable=true
primitive db-proxy-with-a-very-long-name ocf:pacemaker:Dummy
colocation proxy-with-db inf: db-proxy-with-a-very-long-name db:Promoted
location db-on-2 db role=Promoted 1000: pacemaker02
property stonith-enabled=true
"#;

/// The programs and npm packages that the test needs.
struct Tools {
    node: PathBuf,
    chromium: PathBuf,
    modules: PathBuf,
}

impl Tools {
    /// The error names what is missing.
    fn find(target: &Path) -> Result<Tools, &'static str> {
        let on_path = |program: &str| {
            let path = std::env::var_os("PATH")?;
            std::env::split_paths(&path).map(|dir| dir.join(program)).find(|file| file.is_file())
        };
        let modules = target.join("browser/node_modules");
        if !["playwright-core", "axe-core"].iter().all(|module| modules.join(module).is_dir()) {
            return Err("playwright-core and axe-core in target/browser (`make test-clusters` \
                 installs them)");
        }
        let (node, chromium) = (on_path("node"), on_path("chromium"));
        Ok(Tools {
            node: node.ok_or("Node.js (`node` in PATH)")?,
            chromium: chromium.ok_or("Chromium (`chromium` in PATH)")?,
            modules,
        })
    }
}

pub(in crate::acceptance) fn run(runner: &mut Runner) -> io::Result<()> {
    let target = runner.tree.parent().unwrap_or(&runner.tree).to_owned();
    let tools = match Tools::find(&target) {
        Ok(tools) => tools,
        Err(missing) => {
            runner.score.skipped.push(format!("web-page needs {missing}"));
            return Ok(());
        }
    };
    super::start_with(runner, |runner| {
        fencing::agents_everywhere(runner)?;
        (1..=3).try_for_each(|n| runner.lab.add_to_usr(n, "lib/ocf/resource.d/lab/Site", AGENT))
    })?;
    runner.lab.share("shop.crm", &CONFIGURATION.replace("SECRET", SECRET))?;
    output(runner, 1, "crm configure load update /run/lab/shop.crm")?;
    runner
        .step("the resources run", 1, "crm_mon -1")
        .has(&["web-server*Started", "Promoted: [ pacemaker02 ]", "db-proxy*Started"])
        .eventually()
        .check();
    browse(runner, &tools, &target.join("acceptance-logs/web-page"))
}

/// Runs `journey.js`. Each line of its output is the result of a step or a request for [`perform`],
/// with fields separated by tabs.
fn browse(runner: &mut Runner, tools: &Tools, screenshots: &Path) -> io::Result<()> {
    let folder = runner.lab.shared().join("browser");
    fs_err::create_dir_all(&folder)?;
    fs_err::create_dir_all(screenshots)?;
    for (file, text) in SCRIPTS {
        fs_err::write(folder.join(file), text)?;
    }
    let mut browser = Command::new(&tools.node)
        .arg(folder.join("journey.js"))
        .arg(url(1, "/"))
        .args([&tools.chromium, screenshots])
        .args(["alice", PASSWORD, SECRET])
        .args((1..=3).map(name))
        .envs([("NODE_PATH", &tools.modules), ("HOME", &folder), ("TMPDIR", &folder)])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()?;
    let pipes = browser.stdin.take().zip(browser.stdout.take());
    let (mut replies, lines) = pipes.ok_or_else(|| {
        io::Error::other("cannot open the pipes to Node.js; please report this bug")
    })?;
    for line in BufReader::new(lines).lines() {
        match line?.split('\t').collect::<Vec<_>>()[..] {
            ["ok", step] => runner.verdict(step, Ok(())),
            ["fail", step, ref reason @ ..] => runner.verdict(step, Err(reason.join("\n"))),
            ref request => match perform(runner, request) {
                Ok(result) => writeln!(replies, "done {}", result.replace('\n', " "))?,
                Err(error) => writeln!(replies, "{}", error.to_string().replace('\n', " "))?,
            },
        }
    }
    let status = browser.wait()?;
    let result =
        if status.success() { Ok(()) } else { Err(format!("journey.js ended with {status}")) };
    runner.verdict("the browser test ran to its end", result);
    Ok(())
}

/// Performs a request of `journey.js`, and returns the text of the reply.
fn perform(runner: &mut Runner, request: &[&str]) -> io::Result<String> {
    let host = |number: &str| number.parse::<usize>().map_err(io::Error::other);
    match request {
        ["parameter", name] => output(runner, 1, &format!("crm_resource -r web-server -g {name}")),
        ["configuration"] => output(runner, 1, "crm configure show"),
        ["resource", verb] => output(runner, 1, &format!("crm resource {verb} web-server")),
        ["site"] => {
            let page = format!(
                "curl -s --noproxy '*' -m {DEADLINE} -o /dev/null -w '%{{http_code}}' http://192.168.100.100/"
            );
            output(runner, 3, &format!("echo $({page}) $(findmnt -no FSTYPE /run/site)"))
        }
        // A read-only login link, as for a screen on a wall.
        ["wall-link"] => output(runner, 1, "quorate token add wall --role read --link 2>/dev/null"),
        ["power-off", n] => runner.lab.power_off(host(n)?).map(|()| String::new()),
        // Each host has its own PID namespace, so `pgrep` finds only this host's engine.
        ["end-cluster", n] => output(runner, host(n)?, "kill -9 $(pgrep -o -x corosync)"),
        _ => Err(io::Error::other(format!("unknown request from journey.js: {request:?}"))),
    }
}
