//! Handles ping and shutdown requests from IPC clients.

use super::*;

impl Shell {
    pub(super) fn on_ipc(&mut self) {
        while let Some(event) = self.service.next() {
            match event {
                service::Event::Connected(_) => {}
                service::Event::Disconnected(client) => {
                    if self.sbd_client == Some(client) {
                        // sbd has seen that shutdown is complete.
                        self.sbd.on_shutdown_seen();
                    }
                }
                service::Event::Request(client, request) => self.on_request(client, &request),
            }
        }
    }

    pub(super) fn on_request(&mut self, client: u64, request: &Request) {
        let Some(message) = &request.xml else {
            return self.service.acknowledge(client, request, "pcmk_ipc_dispatch", 76);
        };
        let task = message.get("crm_task").unwrap_or_default();
        // `CrmExit` codes: 112 (indeterminate) because the reply follows as an event, and 2
        // (invalid parameter).
        let status = match task {
            "ping" | "quit" => 112,
            "rm_node_cache" => 0,
            _ => 2,
        };
        self.service.acknowledge(client, request, "pcmk_ipc_dispatch", status);
        match task {
            "ping" => self.on_ping(client, message),
            "quit" => {
                let is_allowed = self
                    .service
                    .client(client)
                    .is_some_and(|client| IpcService::Pacemakerd.allows(client.privileged, task));
                // 4 is `CrmExit::InsufficientPriv`.
                let status = if is_allowed { "0" } else { "4" };
                let data = Element::new("shutdown").with("op-status", status);
                let reply = envelope::reply("pcmk_handle_shutdown_request", message, Some(data));
                self.service.event(client, &reply);
                if is_allowed {
                    base::notice!("Shutting down in response to IPC request");
                    self.input(Input::Stop);
                }
            }
            _ => {}
        }
    }

    pub(super) fn on_ping(&mut self, client: u64, message: &Element) {
        let state = self.core.state();
        let data = Element::new("ping_response")
            .with("crm_subsystem", message.get("crm_sys_to").unwrap_or("pacemakerd"))
            .with("pacemakerd_state", state.as_str())
            .with("crm-timestamp", self.last_good_epoch.to_string())
            .with("result", "ok");
        let reply = envelope::reply("pcmk_handle_ping_request", message, Some(data));
        self.service.event(client, &reply);
        if message.get("crm_sys_from").is_some_and(|from| from.contains("sbd")) {
            if state == State::ShutdownComplete {
                self.sbd_client = Some(client);
                // sbd now restarts its watcher, whose only ping must reach the next pacemakerd.
                self.service.set_reject_errno(Some(libc::ECONNREFUSED));
            }
            self.sbd.on_ping(qb::mainloop::now());
            self.input(Input::SbdPing);
        }
    }
}
