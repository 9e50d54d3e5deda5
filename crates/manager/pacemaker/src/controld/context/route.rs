//! Finds the destination of a message.
//!
//! Source: `spec/pacemaker-cluster.md` §4.11, `spec/pacemaker-ipc.md` §7.2.

use cib::task::Task;

use super::*;

/// The part of this controller that a message is for.
pub(in crate::controld) enum Recipient {
    Controller,
    Engine,
    /// The executors. Holds a copy of the message with `src` set.
    Executors(Element),
}

impl Context<'_> {
    /// Forwards a message to peers or to a client, or returns the local part that has to handle it.
    #[must_use]
    pub(in crate::controld) fn route(
        &mut self,
        message: &Element,
        from_client: bool,
    ) -> Option<Recipient> {
        let task = message.get("crm_task").unwrap_or("");
        if task == "hello" {
            return None;
        }
        let Some(to) = message.get("crm_sys_to").filter(|to| !to.is_empty()) else {
            self.log(
                Priority::Warning,
                format!(
                    "Dropping {task:?} message: it has no destination (crm_sys_to). Report this as \
                     a bug in its sender"
                ),
            );
            return None;
        };
        if message.get("t") != Some("crmd") {
            let kind = message.get("t").unwrap_or("");
            let text = format!(
                "Dropping {task:?} message: its type is {kind:?}, not \"crmd\". Report this as a \
                 bug in its sender"
            );
            self.log(Priority::Warning, text);
            return None;
        }
        let host = message.get("crm_host_to").filter(|host| !host.is_empty());
        let is_local = match host {
            None => match to {
                "dc" | "tengine" => false,
                "crmd" => !from_client || matches!(task, "node-info" | "list-nodes"),
                _ => true,
            },
            Some(host) => self.is_own(host),
        };
        // A deletion that only affects the CIB is handled here, whichever node it names.
        let from_cib = to == "crmd"
            && Task::from(task) == Task::DeleteHistory
            && envelope::data(message).is_some_and(|data| data.get("mode") == Some("cib"));
        match to {
            "tengine" if self.flags.is_dc => return Some(Recipient::Engine),
            "dc" | "dcib" if self.flags.is_dc => return Some(Recipient::Controller),
            "dc" | "dcib" | "tengine" => {
                if from_client
                    && !matches!(message.get("crm_sys_from"), Some("pengine" | "tengine"))
                {
                    self.send_peer(host, message);
                }
            }
            _ if !is_local && !from_cib => self.send_peer(host, message),
            "crmd" | "cib" => return Some(Recipient::Controller),
            "lrmd" => return Some(Recipient::Executors(self.with_source(message))),
            client if self.connections.has_client(client) => {
                self.out.push(Output::Client(client.to_owned(), self.with_source(message)));
            }
            _ => self.log(Priority::Debug, format!("Dropped message to unknown {to:?}")),
        }
        None
    }

    fn with_source(&self, message: &Element) -> Element {
        let mut message = message.clone();
        if !message.has("src") {
            message.set("src", self.own_name());
        }
        message
    }
}
