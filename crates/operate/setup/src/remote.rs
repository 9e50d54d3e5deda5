//! Sets up Pacemaker Remote nodes, which run resources without being ring members.

use std::net::IpAddr;
use std::time::Duration;

use admin::change;
use admin::source::{CibLocation, OpenMode};
use cib::presence::MembershipAttr;
use member::Error;
use member::files::FileTransaction;
use pacemaker_client::remote::gnutls;
use xml::Element;

use crate::fence;
use crate::machine::{self, TOOL};
use crate::units;

pub(crate) const UNIT: &str = "pacemaker_remote.service";
const PORT: u16 = base::REMOTE_PORT;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(60);

/// Adds the connection resource for a remote node and waits until the node is online. Removes the
/// resource again on timeout.
pub(crate) fn connect(name: &str, address: IpAddr) -> Result<(), Error> {
    check().map_err(|error| {
        Error::Refused(format!("the cluster nodes need GnuTLS to connect to {name}: {error}"))
    })?;
    let mut source = CibLocation::local().open(TOOL, OpenMode::ReadWrite).map_err(|rc| {
        Error::Refused(format!(
            "cannot connect to the cluster: {rc}; check `systemctl status pacemaker` on the node \
             that printed the join code"
        ))
    })?;
    let mut read = || {
        source.document().map_err(|rc| {
            format!(
                "cannot read the CIB: {rc}; check `systemctl status pacemaker` on the node that \
                 printed the join code"
            )
        })
    };
    let before = read().map_err(Error::refused)?;
    let after = with_connection(&before, name, address)?;
    fence::commit(&mut source, &before, &after)?;
    let is_connected = || source.document().is_ok_and(|cib| is_online(&cib, name));
    if programs::wait::until_true(CONNECT_TIMEOUT, Duration::from_millis(500), is_connected) {
        return Ok(());
    }
    let reason = format!(
        "the cluster could not connect to {name} at {address} within {} s. Check that TCP port \
         {PORT} is open there.",
        CONNECT_TIMEOUT.as_secs()
    );
    Err(match change::commit(&mut source, &after, &before) {
        Ok(_) => Error::Refused(format!("{reason} The connection resource was removed")),
        Err(error) => Error::PartlyDone(format!(
            "{reason} Cannot remove the resource {name}: {error}. Remove it with `crm resource stop \
             {name} && crm configure delete {name}`"
        )),
    })
}

/// The CIB with the connection resource for a remote node.
///
/// # Errors
/// The name is in use, or the cluster would not start the resource.
pub(crate) fn with_connection(
    cib: &Element,
    name: &str,
    address: IpAddr,
) -> Result<Element, Error> {
    conflict(cib, name).map_or(Ok(()), Err).map_err(Error::refused)?;
    let state = status::View::new(cib.clone(), status::clock::now(), None).sched;
    if state.options.fencing && !state.have_fencing {
        return Err(Error::Refused(format!(
            "the cluster has no fence device, so it starts no resource and cannot connect to {name}. \
             Run `quorate cluster add-fence` on a cluster node first"
        )));
    }
    let mut after = cib.clone();
    if let Some(resources) = after.at_mut(&["configuration", "resources"]) {
        resources.push(connection(name, address));
    }
    Ok(after)
}

/// Returns an error message if the name is already used in the configuration.
pub(crate) fn conflict(cib: &Element, name: &str) -> Option<String> {
    let configuration = cib.at(&["configuration"])?;
    let is_taken = |element: &Element| {
        element.id() == Some(name)
            || (element.name() == "node" && element.get("uname") == Some(name))
    };
    let taken = configuration.descendants().find(|element| is_taken(element))?;
    Some(format!(
        "the configuration already has a {} `{name}`. Rename this host, or run `crm configure \
         delete {name}`",
        taken.name()
    ))
}

/// Builds the connection resource. Its id is the remote node's name.
fn connection(name: &str, address: IpAddr) -> Element {
    let pair = |key: &str, value: String| {
        Element::new("nvpair")
            .with("id", format!("{name}-instance_attributes-{key}"))
            .with("name", key)
            .with("value", value)
    };
    let attributes = Element::new("instance_attributes")
        .with("id", format!("{name}-instance_attributes"))
        .with_child(pair("server", address.to_string()))
        .with_child(pair("reconnect_interval", "60".into()));
    let monitor = Element::new("op")
        .with("id", format!("{name}-monitor-30s"))
        .with("name", "monitor")
        .with("interval", "30s");
    Element::new("primitive")
        .with("id", name)
        .with("class", "ocf")
        .with("provider", "pacemaker")
        .with("type", "remote")
        .with_child(attributes)
        .with_child(Element::new("operations").with_child(monitor))
}

fn is_online(cib: &Element, name: &str) -> bool {
    let states = cib.at(&["status"]).into_iter().flat_map(Element::children);
    states
        .filter(|state| state.get("uname") == Some(name))
        .any(|state| MembershipAttr::Ring.is_member(state))
}

/// Checks that GnuTLS is installed. pacemaker-remoted and the controller load it at run time.
pub(crate) fn check() -> Result<(), Error> {
    gnutls::available().map_err(Error::refused)
}

/// Installs the Pacemaker Remote key and starts the remote daemon. Commit the result once the
/// cluster has connected; dropping it restores the old key.
pub(crate) fn become_remote(key: &[u8]) -> Result<FileTransaction, Error> {
    let change = machine::stage_remote_key(key)?.apply()?;
    let started = units::systemctl(&["enable", "--quiet", UNIT])
        .and_then(|()| units::systemctl(&["restart", UNIT]));
    match started {
        Ok(()) => Ok(change),
        Err(reason) => {
            stop()?;
            Err(reason)
        }
    }
}

/// Stops and disables the remote daemon. The cluster stops the node's resources first.
pub(crate) fn stop() -> Result<(), Error> {
    units::systemctl(&["disable", "--quiet", "--now", UNIT])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cib(resources: &str) -> Element {
        let text = format!(
            "<cib validate-with='pacemaker-3.9' crm_feature_set='3.16.1' epoch='1' num_updates='0' \
             admin_epoch='0'><configuration><crm_config/><nodes><node id='1' uname='m1'/></nodes>\
             <resources>{resources}</resources><constraints/></configuration><status>\
             <node_state id='far' uname='far' remote_node='true' in_ccm='true'/>\
             <node_state id='off' uname='off' remote_node='true' in_ccm='false'/></status></cib>"
        );
        xml::parse(&text).unwrap()
    }

    #[test]
    fn a_name_that_is_taken_is_refused() {
        let cib = cib("<primitive id='web' class='ocf' provider='pacemaker' type='Dummy'/>");
        assert!(conflict(&cib, "web").unwrap().contains("a primitive `web`"));
        assert!(conflict(&cib, "m1").unwrap().contains("a node `m1`"));
        assert_eq!(conflict(&cib, "far"), None);
    }

    #[test]
    fn the_connection_is_valid() {
        let connection = connection("far", [10, 0, 0, 4].into());
        let mut cib = cib("");
        cib.at_mut(&["configuration", "resources"]).unwrap().push(connection);
        assert!(cib::schema::is_valid_as(&cib, cib::schema::DEFAULT));
    }

    #[test]
    fn online_state_is_read_from_the_status_section() {
        let cib = cib("");
        assert_eq!(["far", "off", "none"].map(|name| is_online(&cib, name)), [true, false, false]);
    }
}
