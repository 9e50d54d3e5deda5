//! Upgrades a `corosync.conf` from Corosync 1.

use std::net::Ipv4Addr;

use corosync_conf::keys::{KeyStatus, key_status};

use super::Configuration;
use crate::draft::Draft;
use crate::input::{ImportError, Input, placeholder};
use crate::ledger::{Directive, Ledger, List, Risk};
use crate::model::{Node, Settings, pair};
use crate::rules::{self, TOKEN_DEFAULT};

/// Sections of real files nest three deep.
const DEPTH_MAX: usize = 16;

#[derive(Clone, Debug)]
struct Key {
    directive: Directive,
    line: usize,
    name: String,
    value: String,
}

/// A section with its keys and subsections.
#[derive(Clone, Debug, Default)]
struct Section {
    name: String,
    keys: Vec<Key>,
    sections: Vec<Section>,
}

impl Section {
    fn get(&self, name: &str) -> Option<&Key> {
        self.keys.iter().rev().find(|key| key.name == name)
    }

    fn value(&self, name: &str) -> &str {
        self.get(name).map_or("", |key| key.value.as_str())
    }

    fn all<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a Section> {
        self.sections.iter().filter(move |section| section.name == name)
    }

    /// All keys, each with the names of the sections around it.
    fn paths(&self) -> Vec<(String, &Key)> {
        let own = self.keys.iter().map(|key| (String::new(), key));
        let all = own.chain(self.sections.iter().flat_map(Section::paths));
        all.map(|(path, key)| (format!("{}.{path}", self.name), key)).collect()
    }

    fn each(&self, visit: &mut impl FnMut(&Key)) {
        self.keys.iter().for_each(&mut *visit);
        self.sections.iter().for_each(|section| section.each(visit));
    }
}

fn read(draft: &mut Draft, input: &Input) -> Result<Section, ImportError> {
    let file = input.file();
    // The sections that are not closed yet, each with its first line. The first is the whole file.
    let mut open: Vec<(usize, Section)> = vec![(0, Section::default())];
    for (n, line) in input.text.lines().enumerate() {
        let line = line.trim();
        if line.is_empty() || line.starts_with('#') {
            continue;
        }
        let (text, comment) = match line.find(" #").or_else(|| line.find("\t#")) {
            Some(at) => (line[..at].trim_end(), true),
            None => (line, false),
        };
        let number = n + 1;
        if let Some((name, rest)) = text.split_once('{') {
            if !rest.trim().is_empty() {
                return Err(ImportError::at(
                    &file,
                    number,
                    "text after `{`: move the section's keys to the next line",
                ));
            }
            if open.len() > DEPTH_MAX {
                let why = format!("more than {DEPTH_MAX} sections are open; close them with `}}`");
                return Err(ImportError::at(&file, number, why));
            }
            let name = name.trim().trim_end_matches(':').to_owned();
            open.push((number, Section { name, ..Section::default() }));
        } else if text == "}" {
            let closed = open.pop().filter(|_| !open.is_empty());
            let (Some((_, section)), Some((_, outer))) = (closed, open.last_mut()) else {
                return Err(ImportError::at(&file, number, "`}` without a `{` before it"));
            };
            outer.sections.push(section);
        } else {
            let Some((_, section)) = open.last_mut() else { continue };
            let directive = draft.ledger.read(&file, number, &section.name, text);
            let Some((name, value)) = text.split_once(':') else {
                let why = "expected `key: value`; Corosync 1 did not start with such a line";
                draft.ledger.no_effect(directive, why);
                continue;
            };
            let (name, value) = (name.trim().to_owned(), value.trim().to_owned());
            if let Some(why) = placeholder(&value) {
                return Err(ImportError::at(&file, number, format!("{name}: {why}")));
            }
            if comment {
                draft.ledger.note(
                    List::Different,
                    Risk::Low,
                    format!(
                        "{}:{number} {name}: the text after `#` is treated as a comment; Corosync \
                         1 treated it as part of the value",
                        file.name
                    ),
                );
            }
            section.keys.push(Key { directive, line: number, name, value });
        }
    }
    match open.pop() {
        Some((_, section)) if open.is_empty() => Ok(section),
        Some((line, section)) => Err(ImportError::at(
            &file,
            line,
            format!("the section `{}` is never closed with `}}`", section.name),
        )),
        None => Ok(Section::default()),
    }
}

pub(super) fn import(
    draft: &mut Draft,
    inputs: &[&Input],
    configuration: Option<&Configuration>,
) -> Result<(), ImportError> {
    let mut files = Vec::new();
    for input in inputs {
        files.push((*input, read(draft, input)?));
    }
    let with_totem = files.iter().position(|(_, file)| file.all("totem").next().is_some());
    let Some(main) = with_totem else {
        draft.cluster.lacks_nodes = true;
        draft
            .ledger
            .to_do(Risk::Service, "corosync.conf is missing: repeat the import and include it");
        for (_, file) in &files {
            file.each(&mut |key| record_obsolete(&mut draft.ledger, key));
        }
        return Ok(());
    };
    let (_, file) = &files[main];
    let none = Section::default();
    let totem = file.all("totem").next().unwrap_or(&none);
    nodes(draft, &files, main, totem, configuration);
    convert_totem(draft, inputs[main], totem)?;
    logging(draft, file);
    quorum(draft, file, configuration);
    let own = file.paths();
    for (_, other) in &files {
        let is_copy = !std::ptr::eq(other, file) && other.all("totem").next().is_some();
        // /etc/corosync/uidgid.d has these sections in files of their own.
        for section in other.all("uidgid").filter(|_| !is_copy) {
            let ids =
                || section.keys.iter().filter(|key| matches!(key.name.as_str(), "uid" | "gid"));
            let keys = ids().map(|key| pair(&key.name, &key.value)).collect();
            draft.cluster.sections.push(("uidgid".to_owned(), keys));
            ids().for_each(|key| draft.ledger.carried(key.directive, "the section uidgid"));
        }
        for (path, key) in other.paths() {
            let same = own.iter().find(|(of, known)| {
                (of, &known.name, &known.value) == (&path, &key.name, &key.value)
            });
            match same {
                _ if !is_copy => record_obsolete(&mut draft.ledger, key),
                Some((_, same)) => draft.ledger.same_as(key.directive, same.directive),
                None => {
                    let why = format!("all nodes get the settings of {}", files[main].0.path);
                    draft.ledger.dropped(key.directive, Risk::Low, why);
                }
            }
        }
    }
    Ok(())
}

/// Reports a key of an obsolete section as not needed.
fn record_obsolete(ledger: &mut Ledger, key: &Key) {
    let why = match key.name.as_str() {
        "ver" => "systemd starts Pacemaker now, however it was started before",
        "compatibility" => "it was for compatibility with OpenAIS, before Corosync 1.0",
        _ => "each service of Corosync 1 either no longer exists or now starts automatically",
    };
    ledger.not_needed(key.directive, why);
}

/// The node ID that Corosync 1 derived from an address.
fn id_of(address: &str) -> Option<u32> {
    let address: Ipv4Addr = address.parse().ok()?;
    Some(u32::from_le_bytes(address.octets()))
}

/// Adds the nodes from the first source that has any: `nodelist`, the `member` sections of `totem`,
/// or the CIB. `main` is the index of the first file with a `totem` section.
fn nodes(
    draft: &mut Draft,
    files: &[(&Input, Section)],
    main: usize,
    totem: &Section,
    configuration: Option<&Configuration>,
) {
    let known: Vec<(String, String)> =
        configuration.map_or(Vec::new(), |found| found.nodes.clone());
    let Draft { cluster, ledger, hosts } = draft;
    let (_, file) = &files[main];
    // Files from version 2 on have a node list.
    for node in file.all("nodelist").flat_map(|list| list.all("node")) {
        let addresses = (0..8)
            .filter_map(|link| node.get(&format!("ring{link}_addr")))
            .map(|key| key.value.clone());
        let id = node.value("nodeid").parse().unwrap_or(cluster.nodes.len() as u32 + 1);
        let votes = node.value("quorum_votes").parse().ok().filter(|votes| *votes != 1);
        cluster.names.reserve(node.value("name"));
        let name = node.value("name").to_owned();
        cluster.nodes.push(Node { name, id, addresses: addresses.collect(), votes });
        node.each(&mut |key| {
            let is_number = matches!(key.name.as_str(), "nodeid" | "quorum_votes");
            let is_address = (0..8).any(|link| key.name == format!("ring{link}_addr"));
            if key.name == "name" || is_address || is_number && key.value.parse::<u32>().is_ok() {
                ledger.carried(key.directive, "the node list");
            } else {
                let why = "the import takes only a node's name, addresses, numeric id and votes";
                ledger.dropped(key.directive, Risk::Low, why);
            }
        });
    }
    let members: Vec<Vec<&Key>> = totem
        .all("interface")
        .map(|interface| {
            interface.all("member").filter_map(|member| member.get("memberaddr")).collect()
        })
        .collect();
    let first = members.first().cloned().unwrap_or_default();
    if cluster.nodes.is_empty() && !first.is_empty() {
        let given: Vec<&String> =
            files.iter().filter_map(|(input, _)| input.node.as_ref()).collect();
        let is_ordered = given.len() == first.len();
        let mut unnamed = Vec::new();
        for (at, member) in first.iter().enumerate() {
            let by_id = id_of(&member.value).and_then(|id| {
                // `clear_node_high_bit` may have cleared the top bit.
                let ids = [id, id & 0x7fff_ffff].map(|id| id.to_string());
                known.iter().find(|(known, _)| ids.contains(known)).map(|(_, name)| name.clone())
            });
            let by_host = || {
                let names = known.iter().map(|(_, name)| name);
                names
                    .into_iter()
                    .find(|name| hosts.address(name).as_ref() == Some(&member.value))
                    .cloned()
            };
            let name = by_id
                .or_else(by_host)
                .or_else(|| given.get(at).filter(|_| is_ordered).map(|name| (*name).clone()));
            let addresses = members
                .iter()
                .filter_map(|ring| ring.get(at))
                .map(|key| key.value.clone())
                .collect();
            let id = u32::try_from(at).unwrap_or(0) + 1;
            let name = name.unwrap_or_else(|| {
                unnamed.push(member.value.clone());
                String::new()
            });
            cluster.names.reserve(&name);
            cluster.nodes.push(Node { name, id, addresses, votes: None });
        }
        if !unnamed.is_empty() {
            ledger.to_do(
                Risk::Service,
                format!(
                    "the names of {} are not in the files: without `name:` in the node list each \
                     node uses the name that `uname -n` prints. Constraints need the same names. \
                     To fill them in, repeat the import with the CIB, or with `NODE=corosync.conf` \
                     for each node",
                    unnamed.join(", ")
                ),
            );
        }
        for (at, key) in members.iter().flat_map(|ring| ring.iter().enumerate()) {
            if at < first.len() {
                ledger.carried(key.directive, "the address of a node");
            } else {
                ledger.dropped(key.directive, Risk::Service, "the first ring has fewer members");
            }
        }
    }
    if cluster.nodes.is_empty() {
        for (_, name) in &known {
            let address = hosts.address_or_name(name);
            cluster.add_node(name, &address);
        }
        let networks: Vec<&str> =
            totem.all("interface").map(|interface| interface.value("bindnetaddr")).collect();
        if cluster.nodes.is_empty() {
            cluster.lacks_nodes = true;
            ledger.to_do(
                Risk::Service,
                "no corosync.conf was written: the old one uses multicast and does not list the \
                 nodes. Repeat the import with the CIB as an additional file",
            );
        } else if cluster.nodes.iter().any(|node| node.addresses.first() == Some(&node.name)) {
            ledger.to_do(
                Risk::Low,
                format!(
                    "in corosync.conf, replace each node's name in ring0_addr with its address \
                     (old networks: {})",
                    networks.join(" and ")
                ),
            );
        }
    }
}

/// Converts the `totem` section.
fn convert_totem(draft: &mut Draft, input: &Input, totem: &Section) -> Result<(), ImportError> {
    let Draft { cluster, ledger, .. } = draft;
    let is_old = totem.value("crypto_cipher").is_empty();
    cluster.is_encrypted = if is_old {
        totem.value("secauth") != "off"
    } else {
        totem.value("crypto_cipher") != "none" || !matches!(totem.value("crypto_hash"), "" | "none")
    };
    if totem.get("token").is_none() {
        cluster.totem.push(pair("token", TOKEN_DEFAULT));
        ledger.note(
            List::Carried,
            Risk::Low,
            "no token is set, so token: 3000. With Corosync 1's default of 1 s, a short pause gets \
             a node fenced",
        );
    }
    if is_old && cluster.is_encrypted {
        ledger.to_do(
            Risk::Service,
            "keep the old key, which remains valid: /etc/corosync/authkey (128 bytes) must be the \
             same on all nodes",
        );
    }
    let number = |key: &Key| -> Result<u64, ImportError> {
        let wrong = format!("{} needs a number, not `{}`", key.name, key.value);
        key.value.parse().map_err(|_| ImportError::at(&input.file(), key.line, wrong))
    };
    let token = totem.get("token").map(number).transpose()?.unwrap_or(TOKEN_DEFAULT);
    for key in &totem.keys {
        let id = key.directive;
        match key.name.as_str() {
            "version" => ledger.not_needed(id, "the version is always 2"),
            "cluster_name" => {
                cluster.name = Some(key.value.clone());
                ledger.carried(id, "cluster_name");
            }
            "secauth" | "crypto_cipher" | "crypto_hash" => {
                if !is_old && key.name == "secauth" {
                    ledger.no_effect(id, "crypto_cipher overrides it");
                } else if cluster.is_encrypted {
                    ledger.different(id, Risk::Low, "packets are encrypted with aes256 and sha256");
                } else if matches!(key.value.as_str(), "off" | "none") {
                    ledger.carried(
                        id,
                        "no encryption, as before. Safer: aes256 and sha256, with a key",
                    );
                } else {
                    ledger.no_effect(id, "`secauth: off` overrides it");
                }
            }
            "transport" => ledger.different(
                id,
                Risk::Low,
                "transport: knet, which sends to the addresses of the node list",
            ),
            "rrp_mode" | "link_mode" if matches!(key.value.as_str(), "active" | "passive") => {
                cluster.totem.push(pair("link_mode", &key.value));
                ledger.carried(id, "link_mode");
            }
            "nodeid" | "clear_node_high_bit" => {
                ledger.not_needed(id, "the node list has the node ids: 1, 2, …")
            }
            "consensus" if number(key)?.saturating_mul(5) < token.saturating_mul(6) => {
                ledger.different(
                    id,
                    Risk::Low,
                    "the value is below the minimum of 1.2 × token, so the default (1.2 × token) \
                     is used",
                );
            }
            name if key_status("totem", name) == KeyStatus::Known => {
                cluster.totem.push(pair(name, &key.value));
                ledger.carried(id, format!("{name}: {}", key.value));
            }
            name if key_status("totem", name) == KeyStatus::Legacy || name.starts_with("rrp_") => {
                ledger.not_needed(id, "only Corosync 1 has this key");
            }
            _ => ledger.no_effect(id, "no version of Corosync has such a key; it may be misspelt"),
        }
    }
    for (at, interface) in totem.all("interface").enumerate() {
        let number =
            ["ringnumber", "linknumber"].iter().find_map(|name| interface.value(name).parse().ok());
        let link: u8 = number.unwrap_or_else(|| u8::try_from(at).unwrap_or(0));
        let mut keys: Settings = Vec::new();
        for key in &interface.keys {
            match key.name.as_str() {
                // 5405 is Corosync's default port.
                "mcastport" if key.value != "5405" => {
                    keys.push(pair("mcastport", &key.value));
                    ledger.carried(key.directive, format!("mcastport of link {link}"));
                }
                "mcastport" => ledger.carried(key.directive, "the default"),
                "ringnumber" | "linknumber" => {
                    ledger.carried(key.directive, format!("link {link}"))
                }
                "bindnetaddr" => ledger.not_needed(
                    key.directive,
                    "the node list has each node's address on this network",
                ),
                name if name.starts_with("knet_")
                    && key_status("totem.interface", name) == KeyStatus::Known =>
                {
                    keys.push(pair(name, &key.value));
                    ledger.carried(key.directive, "the same key");
                }
                _ => {
                    ledger.not_needed(key.directive, "packets go to the addresses of the node list")
                }
            }
        }
        if !keys.is_empty() {
            cluster.links.push((link, keys));
        }
        let second = usize::from(link);
        if second > 0
            && cluster.nodes.iter().any(|node| node.addresses.len() <= second)
            && !cluster.lacks_nodes
        {
            ledger.to_do(
                Risk::Service,
                format!(
                    "a second ring was in the network {}: add each node's address there to the \
                     node list, as ring{link}_addr",
                    interface.value("bindnetaddr")
                ),
            );
        }
    }
    Ok(())
}

fn logging(draft: &mut Draft, file: &Section) {
    let Draft { cluster, ledger, .. } = draft;
    for logging in file.all("logging") {
        for key in &logging.keys {
            if key_status("logging", &key.name) == KeyStatus::Known {
                cluster.logging.push(pair(&key.name, &key.value));
                ledger.carried(key.directive, "the same key");
            } else {
                ledger
                    .no_effect(key.directive, "current versions of Corosync do not have this key");
            }
        }
        for subsystem in logging.all("logger_subsys") {
            let name = subsystem.value("subsys");
            if name == "AMF" || name.is_empty() {
                subsystem.each(&mut |key| {
                    ledger.not_needed(key.directive, "the subsystem no longer exists")
                });
                continue;
            }
            let is_kept = |key: &&Key| {
                key.name == "subsys"
                    || key.name != "tags" && key_status("logging", &key.name) == KeyStatus::Known
            };
            let keys = subsystem
                .keys
                .iter()
                .filter(is_kept)
                .map(|key| pair(&key.name, &key.value))
                .collect();
            cluster.subsystems.push(keys);
            subsystem.each(&mut |key| {
                if is_kept(&key) {
                    ledger.carried(key.directive, "the same key");
                } else {
                    ledger.not_needed(
                        key.directive,
                        "current versions of Corosync do not use this key",
                    );
                }
            });
        }
    }
    if cluster.logging.is_empty() {
        cluster.logging.push(pair("to_syslog", "yes"));
    }
}

fn quorum(draft: &mut Draft, file: &Section, configuration: Option<&Configuration>) {
    let Draft { cluster, ledger, .. } = draft;
    for quorum in file.all("quorum") {
        for key in &quorum.keys {
            match key.name.as_str() {
                "provider" if key.value == "corosync_votequorum" => {
                    ledger.carried(key.directive, "the same key");
                }
                "provider" => ledger.different(
                    key.directive,
                    Risk::Low,
                    "corosync_votequorum counts the votes",
                ),
                name if key_status("quorum", name) == KeyStatus::Known => {
                    cluster.quorum.push(pair(name, &key.value));
                    ledger.carried(key.directive, "the same key");
                }
                _ => ledger.no_effect(key.directive, "no version of Corosync has such a key"),
            }
        }
        for device in quorum.all("device") {
            device.each(&mut |key| {
                let what = "add the quorum device again when the cluster runs \
                            (`corosync-qdevice-net-certutil`, section `device` in `quorum`)";
                ledger.by_hand(key.directive, Risk::Service, what);
            });
        }
    }
    let ignores_quorum = |found: &Configuration| {
        found.document.descendants().any(|pair| {
            matches!(pair.get("name"), Some("no-quorum-policy" | "no_quorum_policy"))
                && pair.get("value") == Some("ignore")
        })
    };
    let is_set = cluster.quorum.iter().any(|(name, _)| name == "two_node");
    if cluster.nodes.len() == 2
        && !is_set
        && configuration.is_some_and(|found| !ignores_quorum(found))
    {
        ledger.headline(
            Risk::Service,
            "one of the two nodes alone had no quorum, and ran no services. Now it runs them \
             (two_node: 1)",
        );
    }
    rules::quorum(cluster, ledger);
}
