//! Client of the attribute manager: set, delete and read transient node attributes.
//!
//! Source: `spec/pacemaker-ipc.md` §5.

use std::os::fd::BorrowedFd;
use std::time::Duration;

use xml::Element;

use crate::client::{Client, ClientError, DEFAULT_TIMEOUT};
use crate::envelope;

/// How long an update that waits for other nodes may take.
const SYNC_TIMEOUT: Duration = Duration::from_secs(30);

/// In a query, asks for an event when the attribute changes. In the reply, confirms that. Only
/// Quorate's attribute manager after release 0.4.0 supports it; others ignore it.
pub const WATCH: &str = "quorate_watch";

/// Which attributes an update is for.
#[derive(Debug, Clone, Copy)]
pub enum Which<'a> {
    /// The one of that name.
    Name(&'a str),
    /// All whose names match a POSIX extended regular expression.
    Regex(&'a str),
}

/// The value and options of an update.
#[derive(Debug, Clone, Copy, Default)]
pub struct Update<'a> {
    /// The new value; `None` deletes. `value++` and `value+=N` increment.
    pub value: Option<&'a str>,
    /// The delay before the CIB is written, such as `5s`.
    pub dampening: Option<&'a str>,
    /// Node; `None` is the local one.
    pub node: Option<&'a str>,
    /// Id of the set to write to.
    pub set: Option<&'a str>,
    /// Not written to the CIB at all.
    pub is_private: bool,
    /// The node is a Pacemaker Remote node.
    pub is_remote: bool,
    /// The attribute is a utilization attribute.
    pub is_utilization: bool,
    /// Delay the reply until the update has reached this sync point: `local` or `cluster`.
    pub sync_point: Option<&'a str>,
    /// The user whose permissions apply in the CIB.
    pub user: Option<&'a str>,
}

/// A connection to the local attribute manager.
#[derive(Debug)]
pub struct Attrd {
    client: Client,
    program: String,
}

impl Attrd {
    /// Connects.
    ///
    /// # Errors
    /// The attribute manager is not running.
    pub fn connect(program: &str) -> Result<Attrd, ClientError> {
        Ok(Attrd { client: Client::connect("attrd")?, program: program.to_owned() })
    }

    /// Like [`connect`](Self::connect), but retries while the attribute manager is starting.
    ///
    /// # Errors
    /// The attribute manager is not running.
    pub fn connect_patiently(program: &str, timeout: Duration) -> Result<Attrd, ClientError> {
        let client = Client::connect_patiently("attrd", 0, timeout)?;
        Ok(Attrd { client, program: program.to_owned() })
    }

    fn op(&self) -> Element {
        Element::new("create_attrd_op").with("t", "attrd").with("src", self.program.as_str())
    }

    fn call(&mut self, request: &Element) -> Result<Element, ClientError> {
        self.client.call(request, DEFAULT_TIMEOUT)
    }

    fn send_update(
        &mut self,
        task: &str,
        which: Which<'_>,
        update: &Update<'_>,
    ) -> Result<(), ClientError> {
        let mut op = self.op();
        match which {
            Which::Name(name) => op.set("attr_name", name),
            Which::Regex(pattern) => op.set("attr_regex", pattern),
        }
        op.set("task", task);
        let optional = [
            ("attr_value", update.value),
            ("attr_dampening", update.dampening),
            ("attr_host", update.node),
            ("attr_set", update.set),
            ("attr_user", update.user),
            ("attr_sync_point", update.sync_point),
        ];
        for (name, value) in optional {
            if let Some(value) = value {
                op.set(name, value);
            }
        }
        if update.is_utilization {
            op.set("attr_set_type", "utilization");
        }
        op.set("attr_is_remote", if update.is_remote { "1" } else { "0" });
        op.set("attr_is_private", if update.is_private { "1" } else { "0" });
        // A sync point may have to wait for other nodes.
        let timeout = if update.sync_point.is_some() { SYNC_TIMEOUT } else { DEFAULT_TIMEOUT };
        let answer = self.client.call(&op, timeout)?;
        match envelope::ack_status(&answer) {
            // 112 is `CRM_EX_INDETERMINATE`: the request was accepted.
            Some(0 | 112) | None => Ok(()),
            // 4 is `CRM_EX_INSUFFICIENT_PRIV`.
            Some(4) => Err(ClientError::Rc(cib::ResultCode::EACCES)),
            Some(status) => Err(ClientError::Protocol(format!(
                "the attribute manager rejected the request with status {status}; see \
                 pacemaker-attrd's messages in the log"
            ))),
        }
    }

    /// Sets or deletes an attribute. Without a sync point, the reply only confirms that the request
    /// was received.
    ///
    /// # Errors
    /// The attribute manager disconnected or did not answer.
    pub fn update(&mut self, which: Which<'_>, update: &Update<'_>) -> Result<(), ClientError> {
        self.send_update("update", which, update)
    }

    /// Sets value and dampening together.
    ///
    /// # Errors
    /// Same as [`update`](Self::update).
    pub fn update_both(
        &mut self,
        which: Which<'_>,
        update: &Update<'_>,
    ) -> Result<(), ClientError> {
        self.send_update("update-both", which, update)
    }

    /// Changes only the dampening of a known attribute.
    ///
    /// # Errors
    /// Same as [`update`](Self::update).
    pub fn update_delay(
        &mut self,
        which: Which<'_>,
        update: &Update<'_>,
    ) -> Result<(), ClientError> {
        self.send_update("update-delay", which, update)
    }

    /// Returns an attribute's `(node, value)` pairs for one node (`localhost` is the local one) or
    /// for all nodes. `None` if the attribute does not exist.
    ///
    /// # Errors
    /// Same as [`update`](Self::update).
    pub fn query(
        &mut self,
        name: &str,
        node: Option<&str>,
    ) -> Result<Option<Vec<(String, Option<String>)>>, ClientError> {
        let mut op = self.op().with("attr_name", name).with("task", "query");
        if let Some(node) = node {
            op.set("attr_host", node);
        }
        let reply = self.call(&op)?;
        if reply.get("attr_name").is_none() {
            return Ok(None);
        }
        let values = reply.children_named("node").map(|node| {
            let value = node.get("attr_value").map(str::to_owned);
            (node.get("attr_host").unwrap_or("").to_owned(), value)
        });
        Ok(Some(values.collect()))
    }

    /// Asks for one event when the attribute changes on any node. This replaces an earlier request.
    /// Returns false if the attribute manager sends no events.
    ///
    /// # Errors
    /// Same as [`update`](Self::update).
    pub fn watch(&mut self, name: &str) -> Result<bool, ClientError> {
        let op = self.op().with("attr_name", name).with("task", "query").with(WATCH, "1");
        Ok(self.call(&op)?.has(WATCH))
    }

    /// Readable when an event is pending or the attribute manager has disconnected.
    pub fn fd(&self) -> BorrowedFd<'_> {
        self.client.fd()
    }

    /// Reads the pending events. They only say that a [watched](Self::watch) attribute has changed.
    ///
    /// # Errors
    /// The attribute manager disconnected.
    pub fn discard_events(&mut self) -> Result<(), ClientError> {
        while self.client.try_event()?.is_some() {}
        Ok(())
    }

    /// Clears failures, optionally only those of one resource, operation or node. `operation` is
    /// the name and, optionally, the interval. `is_remote` means that `node` is a remote node.
    ///
    /// # Errors
    /// Same as [`update`](Self::update).
    pub fn clear_failures(
        &mut self,
        node: Option<&str>,
        resource: Option<&str>,
        operation: Option<(&str, Option<&str>)>,
        user: Option<&str>,
        is_remote: bool,
    ) -> Result<(), ClientError> {
        let mut op = self.op().with("task", "clear-failure");
        if let Some(user) = user {
            op.set("attr_user", user);
        }
        if let Some(node) = node {
            op.set("attr_host", node);
        }
        if let Some(resource) = resource {
            op.set("attr_resource", resource);
        }
        if let Some((name, interval)) = operation {
            op.set("attr_clear_operation", name);
            if let Some(interval) = interval {
                op.set("attr_clear_interval", interval);
            }
        }
        op.set("attr_is_remote", if is_remote { "1" } else { "0" });
        self.call(&op).map(|_| ())
    }

    /// Writes all attributes to the CIB now.
    ///
    /// # Errors
    /// Same as [`update`](Self::update).
    pub fn refresh(&mut self) -> Result<(), ClientError> {
        let op = self.op().with("task", "refresh");
        self.call(&op).map(|_| ())
    }

    /// Removes all attributes of a node, cluster-wide.
    ///
    /// # Errors
    /// The attribute manager disconnected.
    pub fn remove_node(&mut self, name: Option<&str>, id: Option<u32>) -> Result<(), ClientError> {
        let mut op = self.op().with("task", "peer-remove");
        if let Some(id) = id {
            op.set("attr_host_id", id.to_string());
        }
        if let Some(name) = name {
            op.set("attr_host", name);
        }
        // Upstream's clients do not wait for an answer here, so servers may send none.
        self.client.send(&op, 0).map(|_| ())
    }

    /// Waits until all earlier requests have been processed, by sending a small query after them.
    ///
    /// # Errors
    /// No answer in time.
    pub fn settle(&mut self, timeout: Duration) -> Result<(), ClientError> {
        let op = self.op().with("attr_name", "#attrd-protocol").with("task", "query");
        self.client.call(&op, timeout).map(|_| ())
    }
}
