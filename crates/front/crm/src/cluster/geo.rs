//! `crm cluster geo_init`, `geo_join` and `geo_init_arbitrator`: set up geo clusters, in which
//! booth grants each ticket to one site.

use std::io::IsTerminal as _;
use std::net::IpAddr;

use admin::source::CibLocation;
use cib::settings::{self, Values};
use setup::booth::local::{self, Files};
use setup::booth::{self, CONF, KEY, Members, Site};
use xml::Element;

use super::options::Args;
use super::ssh;
use crate::captured::Output;
use crate::configure;
use crate::console;
use crate::live;
use crate::nodes::{self, Nodes};
use crate::options::Options;
use crate::outcome::Outcome;
use crate::shell::Shell;
use crm_language::session::Scope;
use crm_language::text;

/// The agent that runs booth in a cluster.
const AGENT: &str = "ocf:pacemaker:booth-site";
/// The id of booth's resource group, as in crmsh.
const GROUP: &str = "g-booth";
/// A shell script that prints `booth.conf` and the key, each preceded by a NUL. This separates them
/// from any output of login scripts; only the key can itself contain NULs.
const SEND_SCRIPT: &str = "if ! [ -e /etc/booth/booth.conf ]; then \
    echo '/etc/booth/booth.conf is missing there; crm cluster geo_init creates it' >&2; \
    exit 1; fi; printf '\\0'; cat /etc/booth/booth.conf && printf '\\0' && \
    if [ -e /etc/booth/authkey ]; then cat /etc/booth/authkey; fi";

/// `geo_init`. The outer `Err` is a usage error.
pub(super) fn init(location: &CibLocation, args: &Args) -> Result<Result<(), String>, String> {
    reject_positional(args)?;
    let sites = sites(args)?;
    let arbitrator = args.arbitrator.as_deref().map(booth::address).transpose();
    let arbitrator = arbitrator.map_err(|why| format!("-a: {why}"))?;
    if let Some(site) = sites.iter().find(|site| Some(site.address) == arbitrator) {
        return Err(format!(
            "{} is the address of {}; the arbitrator (-a) must be a separate host",
            site.address, site.name
        ));
    }
    let tickets = booth::tickets(args.tickets.as_deref().unwrap_or(""));
    let tickets = tickets.map_err(|why| format!("-t: {why}"))?;
    Ok(init_site(location, args, &sites, arbitrator, &tickets))
}

fn init_site(
    location: &CibLocation,
    args: &Args,
    sites: &[Site],
    arbitrator: Option<IpAddr>,
    tickets: &[String],
) -> Result<(), String> {
    let (mut shell, _) = check_prerequisites(location, sites)?;
    confirm_overwrite(args, shell.edited())?;
    if let Some(weakness) = booth::majority_warning(sites, arbitrator) {
        console::warning(&weakness);
    }
    console::info("Create authentication key for booth");
    let conf = booth::conf(sites, arbitrator, tickets).into_bytes();
    let files = Files { conf, key: Some(local::new_key()?) };
    console::info("Configure booth");
    local::with_files(&files, || configure(&mut shell, sites).map_err(setup::Error::Refused))?;
    sync_files(location, &files);
    let own = setup::create::own_address();
    let all = args.clusters.as_deref().unwrap_or_default();
    console::info(&format!(
        "Done; on the other clusters, now run `crm cluster geo_join -c {own} -s \"{all}\"`{}",
        match arbitrator {
            Some(ip) => format!(", and on {ip} `crm cluster geo_init_arbitrator -c {own}`"),
            None => String::new(),
        }
    ));
    print_start_hint();
    Ok(())
}

fn print_start_hint() {
    console::info(&format!("To start booth in this cluster, run `crm resource start {GROUP}`"));
}

/// `geo_join`. The outer `Err` is a usage error.
pub(super) fn join(location: &CibLocation, args: &Args) -> Result<Result<(), String>, String> {
    reject_positional(args)?;
    let host = host(args)?;
    let sites = sites(args)?;
    Ok(join_site(location, args, host, &sites))
}

fn join_site(
    location: &CibLocation,
    args: &Args,
    host: &str,
    sites: &[Site],
) -> Result<(), String> {
    let (mut shell, own) = check_prerequisites(location, sites)?;
    confirm_overwrite(args, shell.edited())?;
    let (files, members) = fetch(host)?;
    members.check_site(own).map_err(|why| format!("{host}: {why}"))?;
    local::with_files(&files, || configure(&mut shell, sites).map_err(setup::Error::Refused))?;
    sync_files(location, &files);
    console::info("Done");
    print_start_hint();
    Ok(())
}

/// `geo_init_arbitrator`. The outer `Err` is a usage error.
pub(super) fn init_arbitrator(args: &Args) -> Result<Result<(), String>, String> {
    reject_positional(args)?;
    let host = host(args)?;
    Ok(local::check_installed()
        .and_then(|()| confirm_overwrite(args, None).map_err(setup::Error::Refused))
        .and_then(|()| {
            let (files, members) = fetch(host).map_err(setup::Error::Refused)?;
            let checked = members.check_arbitrator(&local::addresses());
            checked.map_err(|why| setup::Error::Refused(format!("{host}: {why}")))?;
            console::info("Enabling and starting the booth arbitrator service");
            local::with_files(&files, local::start_arbitrator)
        })
        .map_err(String::from))
}

fn reject_positional(args: &Args) -> Result<(), String> {
    match args.words.first() {
        Some(word) => {
            Err(format!("unrecognized arguments: {word} (lists are quoted: -s \"A=IP B=IP\")"))
        }
        None => Ok(()),
    }
}

fn sites(args: &Args) -> Result<Vec<Site>, String> {
    let text = args
        .clusters
        .as_deref()
        .ok_or("-s \"NAME=IP NAME=IP\" is missing; list the name and address of every site")?;
    booth::sites(text).map_err(|why| format!("-s: {why}"))
}

fn host(args: &Args) -> Result<&str, String> {
    let host = args.host.as_deref();
    let host =
        host.ok_or("-c IP is missing; specify a node of the cluster on which `geo_init` was run")?;
    nodes::validate_names(&[host.to_owned()])?;
    Ok(host)
}

/// Checks that booth is installed, and that the cluster is running and is one of `sites`.
/// Returns a crm shell with the configuration loaded, and this cluster's site.
fn check_prerequisites<'a>(
    location: &CibLocation,
    sites: &'a [Site],
) -> Result<(Shell, &'a Site), String> {
    local::check_installed()?;
    let mut shell = Shell::new(location, Options::default(), false);
    if !shell.agents.has(AGENT) {
        return Err(format!("there is no agent {AGENT}: install the package booth-pacemaker"));
    }
    let cib = live::read(location)?;
    let name = cluster_name(&cib);
    let own = own_site(sites, name.as_deref())?;
    if shell.session().is_none() {
        return Err("cannot read the CIB; see the error above".into());
    }
    Ok((shell, own))
}

/// The name that `#cluster-name` evaluates to in rules.
fn cluster_name(cib: &Element) -> Option<String> {
    Values::of(cib, |_| true).find(&settings::CLUSTER_NAME)
}

fn own_site<'a>(sites: &'a [Site], name: Option<&str>) -> Result<&'a Site, String> {
    sites.iter().find(|site| Some(site.name.as_str()) == name).ok_or_else(|| {
        let names: Vec<&str> = sites.iter().map(|site| site.name.as_str()).collect();
        format!(
            "Local cluster name is {}, expected {} (`crm cluster rename NAME` changes it)",
            name.unwrap_or("not set"),
            names.join("|")
        )
    })
}

/// Asks for confirmation before existing files or resources are replaced.
fn confirm_overwrite(args: &Args, cib: Option<&Element>) -> Result<(), String> {
    let mut existing = local::existing_files();
    let resources = cib.and_then(|cib| cib.at(&["configuration", "resources"]));
    if resources.is_some_and(|all| all.find_id(GROUP).is_some()) {
        existing.push(GROUP);
    }
    if existing.is_empty() || args.yes {
        return Ok(());
    }
    let existing = existing.join(", ");
    if console::confirm(&format!("This will overwrite {existing} - continue"), false) {
        return Ok(());
    }
    Err(format!("{existing}: already present; nothing was changed. Use -y to overwrite"))
}

/// Fetches booth's configuration and key from `host`. Also returns the members that the
/// configuration lists.
fn fetch(host: &str) -> Result<(Files, Members), String> {
    let asks =
        if std::io::stdin().is_terminal() { " - This may prompt for a password" } else { "" };
    console::info(&format!("Retrieving configuration from {host}{asks}"));
    let bytes = match ssh::raw(host, SEND_SCRIPT) {
        Ok(output) if output.status.success() => output.stdout,
        result => {
            let why = nodes::describe_failure(&Output::of(result));
            return Err(format!("cannot fetch /etc/booth from {host}: {why}"));
        }
    };
    parse_files(&bytes).map_err(|why| format!("{host}: {why}"))
}

/// Parses the output of [`SEND_SCRIPT`].
fn parse_files(bytes: &[u8]) -> Result<(Files, Members), String> {
    let mut parts = bytes.splitn(3, |byte| *byte == 0).skip(1);
    let (Some(conf), Some(key)) = (parts.next(), parts.next()) else {
        return Err(
            "the file transfer was incomplete, although ssh succeeded; check that no login \
             script or forced command on that host prevents ssh from running commands"
                .into(),
        );
    };
    let members = Members::parse(conf)?;
    members.check_key(!key.is_empty())?;
    let key = Some(key.to_vec()).filter(|key| !key.is_empty());
    Ok((Files { conf: conf.to_vec(), key }, members))
}

/// Creates booth's resources in a single commit.
fn configure(shell: &mut Shell, sites: &[Site]) -> Result<(), String> {
    console::info("Configure cluster resources for booth");
    let ip = shell.agents.virtual_ip_agent();
    let text = definitions(sites, ip);
    let Some((session, agents)) = shell.session_and_agents() else {
        return Err("cannot read the CIB; see the error above".into());
    };
    let definitions = text::definitions(&text, agents)?;
    let loaded = session.load(Scope::Update, definitions);
    live::print_notes(session);
    loaded.map_err(|error| error.to_string())?;
    // Identical resources may already exist.
    if session.is_changed() && configure::commit(shell, false) != Outcome::Done {
        return Err("cannot commit the booth resources (see the errors above); /etc/booth is \
                    unchanged"
            .into());
    }
    Ok(())
}

/// Booth's resources in `crm configure` syntax. Rules select the address by cluster name, so all
/// sites use the same definitions.
fn definitions(sites: &[Site], ip: &str) -> String {
    let addresses: String = sites
        .iter()
        .map(|site| format!(" params rule #cluster-name eq {} ip={}", site.name, site.address))
        .collect();
    format!(
        "primitive booth-ip {ip}{addresses}\n\
         primitive booth-site {AGENT} params config=booth meta resource-stickiness=INFINITY \
         op monitor interval=10s\n\
         group {GROUP} booth-ip booth-site meta target-role=Stopped\n"
    )
}

/// Copies the files to all other nodes, because booth may run on any of them.
fn sync_files(location: &CibLocation, files: &Files) {
    let cluster = Nodes::new(location);
    let others = match cluster.named_or_others(&[]) {
        Ok(others) if others.is_empty() => return,
        Ok(others) => others,
        Err(why) => return console::warning(&format!("/etc/booth was not synced: {why}")),
    };
    console::info("Sync booth configuration across cluster");
    let put = |node: &str| {
        let key = files.key.as_ref().map(|key| cluster.put_secret(node, &KEY, key));
        key.unwrap_or(Ok(())).and_then(|()| cluster.put(node, &CONF, &files.conf))
    };
    for (node, done) in nodes::on_each(&others, put) {
        if let Err(why) = done {
            console::warning(&format!(
                "/etc/booth was not synced to {node}: {why}; retry with `crm cluster copy \
                 /etc/booth {node}`"
            ));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crm_language::InstalledAgents;

    #[test]
    fn local_cluster_must_be_one_of_the_sites() {
        let cib = "<cib><configuration><crm_config><cluster_property_set id='a'>\
                   <nvpair id='b' name='cluster-name' value='rome'/></cluster_property_set>\
                   </crm_config></configuration></cib>";
        let sites = booth::sites("paris=10.1.0.9 rome=10.2.0.9").unwrap();
        let name = cluster_name(&xml::parse(cib).unwrap());
        assert_eq!(own_site(&sites, name.as_deref()), Ok(&sites[1]));
        let why = own_site(&sites, Some("web")).unwrap_err();
        assert!(why.starts_with("Local cluster name is web, expected paris|rome"), "{why}");
        assert!(own_site(&sites, None).unwrap_err().contains("is not set"));
    }

    #[test]
    fn incomplete_transfers_are_rejected() {
        let conf = &format!("site=\"10.1.0.9\"\nauthfile=\"{}\"\n", base::paths::BOOTH_KEY);
        let sent = [b"Welcome!\n\0", conf.as_bytes(), b"\0k\0e\ny"].concat();
        let (files, _) = parse_files(&sent).unwrap();
        assert_eq!(files, Files { conf: conf.as_str().into(), key: Some(b"k\0e\ny".to_vec()) });
        for (sent, why) in [
            (&b""[..], "incomplete"),
            (b"\0site=10.1.0.9\n", "incomplete"),
            (b"\0\0", "lists no site"),
            (format!("\0{conf}\0").as_bytes(), "does not exist"),
        ] {
            let error = parse_files(sent).unwrap_err();
            assert!(error.contains(why), "{error}");
        }
    }

    #[test]
    fn booth_definitions_parse() {
        let sites = booth::sites("paris=10.1.0.9 rome=fd00::9").unwrap();
        let text = definitions(&sites, "ocf:heartbeat:IPaddr2");
        assert_eq!(text::definitions(&text, &InstalledAgents::system()).unwrap().len(), 3);
    }
}
