//! Converts the servers, databases and virtual machines of an rgmanager service to resources.

use super::branch::{Branch, Reader};
use crate::ledger::Risk;
use crate::model::{Primitive, pair};
use crate::rules;

/// A resource of a service.
pub(super) struct Member {
    pub agent: Primitive,
    pub preferred_id: String,
    /// The prefix for an ID that is taken.
    pub kind: &'static str,
    /// What the user must add, because the agent needs it and the file does not have it.
    pub lacks: Option<String>,
}

impl Member {
    pub(super) fn new(agent: Primitive, preferred_id: &str, kind: &'static str) -> Member {
        Member { agent, preferred_id: preferred_id.to_owned(), kind, lacks: None }
    }
}

/// An element that maps directly to an agent: the element, the agent, the attributes that keep
/// their names, and the renamed ones (old name, new name).
struct Mapping(&'static str, &'static str, &'static [&'static str], Renamed);
type Renamed = &'static [(&'static str, &'static str)];

const ORACLE: &[&str] = &["user", "home"];
const TOMCAT: &[&str] = &["tomcat_user", "catalina_base"];

#[rustfmt::skip]
const MAPPINGS: &[Mapping] = &[
    Mapping("apache", "apache", &["httpd"], &[("httpd_options", "options")]),
    Mapping("mysql", "mysql", &[], &[("config_file", "config")]),
    Mapping("postgres-8", "pgsql", &[], &[("config_file", "config"), ("postmaster_user", "pgdba")]),
    Mapping("tomcat-5", "tomcat", TOMCAT, &[("catalina_options", "catalina_opts")]),
    Mapping("tomcat-6", "tomcat", TOMCAT, &[("catalina_options", "catalina_opts")]),
    Mapping("named", "named", &["named_options"], &[("config_file", "named_config")]),
    Mapping("openldap", "slapd", &[],
        &[("config_file", "config"), ("url_list", "services"), ("slapd_options", "parameters")]),
    Mapping("oracledb", "oracle", ORACLE, &[("name", "sid")]),
    Mapping("orainstance", "oracle", ORACLE, &[("name", "sid")]),
    Mapping("oradg", "oracle", ORACLE, &[("name", "sid")]),
    Mapping("oralistener", "oralsnr", &["user", "home", "tns_admin"], &[("name", "listener")]),
    Mapping("db2", "db2", &["instance", "dblist", "admin", "dbpartitionnum"], &[]),
    Mapping("ASEHAagent", "sybaseASE",
        &["sybase_home", "sybase_ase", "sybase_ocs", "server_name", "interfaces_file", "sybase_user"],
        &[]),
    Mapping("SAPInstance", "SAPInstance",
        &["InstanceName", "DIR_EXECUTABLE", "DIR_PROFILE", "START_PROFILE", "START_WAITTIME",
          "AUTOMATIC_RECOVER", "MONITOR_SERVICES", "PRE_START_USEREXIT", "POST_START_USEREXIT",
          "PRE_STOP_USEREXIT", "POST_STOP_USEREXIT"],
        &[]),
    Mapping("SAPDatabase", "SAPDatabase",
        &["SID", "DIR_EXECUTABLE", "DBTYPE", "NETSERVICENAME", "DBJ2EE_ONLY", "JAVA_HOME",
          "STRICT_MONITORING", "AUTOMATIC_RECOVER", "DIR_BOOTSTRAP", "DIR_SECSTORE", "DB_JARS",
          "PRE_START_USEREXIT", "POST_START_USEREXIT", "PRE_STOP_USEREXIT", "POST_STOP_USEREXIT"],
        &[]),
];

/// Converts one element of `service`. Returns `None` if its kind is not known.
pub(super) fn convert(from: &mut Reader<'_, '_>, service: &Branch<'_>) -> Option<Vec<Member>> {
    let (name, kind) = (from.branch.name(), from.branch.kind());
    match kind {
        "vm" => return Some(vec![Member::new(virtual_domain(from), name, "vm")]),
        "samba" | "smb" => return Some(vec![Member::new(samba(from), name, "samba")]),
        _ => {}
    }
    let Mapping(_, agent, same, renamed) = MAPPINGS.iter().find(|known| known.0 == kind)?;
    let mut agent = Primitive::new(agent);
    for (old, new) in renamed.iter().copied().chain(same.iter().map(|name| (*name, *name))) {
        agent = agent.param(new, from.take(old));
    }
    let mut lacks = None;
    let mut more = Vec::new();
    match kind {
        "apache" => agent = apache(from, agent),
        "mysql" => {
            let bind = Some(from.take("listen_address")).filter(|address| !address.is_empty());
            let bind = bind.map(|address| format!("--bind-address={address}")).unwrap_or_default();
            let options = format!("{} {bind}", from.take("mysqld_options"));
            agent = agent.param("additional_parameters", options.trim());
        }
        "postgres-8" => agent = postgres(from, agent),
        "tomcat-5" | "tomcat-6" => {
            lacks = Some(
                "add `java_home=` and `catalina_home=`, the folders of Java and Tomcat".into(),
            );
        }
        "named" if from.get("named_options").split_whitespace().any(|word| word == "-t") => {
            agent = agent.param("named_rootdir", from.take("named_working_dir"));
        }
        "ASEHAagent" => {
            let what = "its user and password become parameters; see the top of this report";
            from.record("login_file", |ledger, id| ledger.by_hand(id, Risk::Service, what));
            lacks = Some("add `db_user=` and `db_passwd=`, with the values in login_file".into());
        }
        "oracledb" | "orainstance" | "oradg" => more.extend(oracle_listener(from, service)),
        "oralistener" => match database_of(name, service) {
            Some(sid) => agent.params.insert(0, pair("sid", sid)),
            None => lacks = Some("add `sid=`, the database that this listener serves".into()),
        },
        _ => {}
    }
    let prefix = if kind == "oracledb" { "oracle" } else { "script" };
    more.insert(0, Member { lacks, ..Member::new(agent.monitor("30s"), name, prefix) });
    Some(more)
}

fn samba(from: &mut Reader<'_, '_>) -> Primitive {
    from.ledger.to_do(
        Risk::Service,
        format!(
            "{}: rgmanager generated smb.conf from a template. Write an smb.conf with the service's \
             address in `interfaces`, the same on all nodes. On Debian the service is called smbd",
            from.branch.name()
        ),
    );
    rules::check_script(from.ledger, "smb");
    rules::service("smb")
}

fn apache(from: &mut Reader<'_, '_>, agent: Primitive) -> Primitive {
    from.ledger.to_do(
        Risk::Service,
        format!(
            "{}: rgmanager added `Listen` with the service's addresses to a copy of Apache's \
             configuration. Add these `Listen` lines to the configuration on all nodes",
            from.branch.name()
        ),
    );
    if from.get("server_root").is_empty() && from.get("config_file").is_empty() {
        return agent;
    }
    let file = from.take_or("config_file", "conf/httpd.conf");
    if file.starts_with('/') {
        from.not_needed("server_root", "the agent reads ServerRoot from the configuration");
        return agent.param("configfile", file);
    }
    let root = from.take_or("server_root", "/etc/httpd").trim_end_matches('/');
    agent.param("configfile", format!("{root}/{file}"))
}

fn postgres(from: &mut Reader<'_, '_>, mut agent: Primitive) -> Primitive {
    let mut rest = Vec::new();
    let mut words = from.take("postmaster_options").split_whitespace();
    while let Some(word) = words.next() {
        match word.strip_prefix("-D") {
            Some("") => agent = agent.param("pgdata", words.next().unwrap_or("")),
            Some(folder) => agent = agent.param("pgdata", folder),
            None => rest.push(word),
        }
    }
    agent.param("start_opt", rest.join(" "))
}

/// The listeners that an Oracle instance names.
fn listeners<'a>(instance: &Branch<'a>) -> impl Iterator<Item = &'a str> + use<'a> {
    instance.get("listeners").unwrap_or("").split([' ', ',']).filter(|name| !name.is_empty())
}

/// The Oracle instance of `service` that a listener belongs to.
fn database_of<'a>(listener: &str, service: &Branch<'a>) -> Option<&'a str> {
    let mut all = service.subtree();
    all.retain(|one| matches!(one.kind(), "orainstance" | "oradg"));
    let named = all.iter().find(|one| listeners(one).any(|name| name == listener));
    named.or(all.first()).map(|one| one.name())
}

/// The listener that an Oracle database started, unless `service` has an element for it.
fn oracle_listener(from: &mut Reader<'_, '_>, service: &Branch<'_>) -> Option<Member> {
    let name = from.branch.name();
    from.not_needed("lockfile", "the agent looks for the database's processes");
    if from.branch.kind() == "oradg" {
        let what = "the new agent starts the database, but does not know Data Guard's roles";
        from.different("name", Risk::Service, what);
    }
    if from.get("type").ends_with("-em") {
        let what = "rgmanager also started Enterprise Manager, but the new agent does not. Start \
                    Enterprise Manager with a script of your own";
        from.record("type", |ledger, id| ledger.by_hand(id, Risk::Service, what));
    }
    let listener = if from.branch.kind() == "oracledb" {
        from.take("listener_name")
    } else {
        from.take("listeners");
        let all = service.subtree();
        let has_element =
            |name: &str| all.iter().any(|one| one.kind() == "oralistener" && one.name() == name);
        let missing: Vec<&str> = listeners(from.branch).filter(|name| !has_element(name)).collect();
        // The agent allows one listener for each database.
        if !missing.is_empty() && listeners(from.branch).count() > 1 {
            let why = format!(
                "the agent starts one listener for each database. Start {} with ocf:quorate:Script",
                missing.join(" and ")
            );
            from.dropped("listeners", Risk::Service, &why);
            return None;
        }
        missing.first().copied()?
    };
    let agent = Primitive::new("oralsnr")
        .param("sid", name)
        .param("user", from.get("user"))
        .param("home", from.get("home"))
        .param("listener", listener)
        .param("tns_admin", from.take("tns_admin"))
        .monitor("30s");
    Some(Member::new(agent, &format!("{name}-listener"), "oracle"))
}

fn virtual_domain(from: &mut Reader<'_, '_>) -> Primitive {
    let name = from.branch.name();
    let config = match from.take("xmlfile") {
        "" => {
            let path = from.take_or("path", "/etc/libvirt/qemu");
            if path.contains(':') {
                from.different("path", Risk::Service, "only the first folder is used");
            }
            let first = path.split(':').next().unwrap_or(path).trim_end_matches('/');
            if first.ends_with(".xml") { first.to_owned() } else { format!("{first}/{name}.xml") }
        }
        file => {
            from.no_effect("path", "xmlfile names the file");
            file.to_owned()
        }
    };
    let hypervisor = match (from.take("hypervisor_uri"), from.get("hypervisor")) {
        ("", "" | "auto") => "",
        ("", "xen") => "xen:///",
        ("", "qemu") => "qemu:///system",
        (uri, _) => uri,
    };
    if from.get("hypervisor_uri").is_empty() && !hypervisor.is_empty() {
        from.take("hypervisor");
    } else {
        from.not_needed("hypervisor", "libvirt finds the hypervisor from its URI");
    }
    if from.branch.is_on("no_kill") {
        let why = "the agent switches the guest off if it has not shut down before the stop times \
                   out. Give it enough time with `op stop timeout=` in cluster.crm";
        from.dropped("no_kill", Risk::Data, why);
    }
    from.take("no_kill");
    let mut agent = Primitive::new("VirtualDomain")
        .param("config", config)
        .param("hypervisor", hypervisor)
        .param("monitor_scripts", from.take("status_program"))
        .param("snapshot", from.get("snapshot"))
        .monitor("30s");
    let what = "the parameter snapshot. The agent does not read the states that rgmanager saved: \
                shut the guest down before the change-over";
    from.different("snapshot", Risk::Data, what);
    if from.take("migrate") == "pause" {
        let what = "the guest is stopped and started again when it moves, not paused and migrated";
        from.different("migrate", Risk::Service, what);
        return agent;
    }
    agent.meta.push(pair("allow-migrate", "true"));
    migration(from, agent)
}

/// Adds the parameters of live migration.
fn migration(from: &mut Reader<'_, '_>, mut agent: Primitive) -> Primitive {
    // rgmanager's placeholder for the target is `%s`.
    let uri = from.take("migration_uri").replace("%s", "%n");
    let is_for_data = uri.starts_with("tcp:") || uri.starts_with("rdma:");
    agent = agent.param(if is_for_data { "migrateuri" } else { "remoteuri" }, &uri);
    // rgmanager reached the other node's QEMU through ssh; libvirt's default is TLS.
    let is_xen = agent.get("hypervisor").is_some_and(|uri| uri.starts_with("xen"));
    if agent.get("remoteuri").is_none() && !is_xen {
        agent = agent.param("migration_transport", "ssh");
    }
    let tunnel = if from.take_flag("tunnelled") { "--p2p --tunnelled" } else { "" };
    agent =
        agent.param("migrate_options", format!("{tunnel} {}", from.take("migrate_options")).trim());
    let suffixes: Vec<Option<&str>> = (from.get("migration_mapping").split(','))
        .map(|pair| pair.trim().split_once(':').and_then(|(node, to)| to.strip_prefix(node)))
        .collect();
    match suffixes.as_slice() {
        [Some(suffix), rest @ ..]
            if uri.is_empty() && rest.iter().all(|one| *one == Some(suffix)) =>
        {
            from.take("migration_mapping");
            agent.param("migration_network_suffix", suffix)
        }
        _ => {
            let what = "the agent can only add a suffix to a node's name (migration_network_suffix, \
                        or `%n-SUFFIX` in a URI): define host names with such a suffix";
            from.record("migration_mapping", |ledger, id| ledger.by_hand(id, Risk::Low, what));
            agent
        }
    }
}
