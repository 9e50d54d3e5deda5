//! Opens and closes the connections to Corosync and the other daemons.

use super::*;

impl Shell {
    pub(super) fn connect(&mut self, service: Service) -> bool {
        let result = match service {
            Service::Cib => self.connect_cib(),
            Service::Executor => self.connect_executor(),
            Service::Fencer => self.connect_fencer(),
            Service::Scheduler => self.connect_scheduler(),
            Service::Attributes => self.connect_attributes(),
        };
        match result {
            Ok(()) => true,
            Err(error) => {
                base::info!("{} cannot be reached yet: {error}", service.daemon());
                false
            }
        }
    }

    pub(super) fn connect_cib(&mut self) -> Result<(), ClientError> {
        let mut cib = Live::connect("cib_shm", "crmd")?;
        // The node's whole history must reach the CIB, however long it is.
        cib.lift_request_limit();
        cib.keep_copy()?;
        if let Err(error) = cib.notify("cib_refresh_notify", true) {
            base::debug!("Could not subscribe to CIB refresh notifications: {error}");
        }
        self.watch(cib.fd(), CIB);
        self.cib = Some(cib);
        Ok(())
    }

    pub(super) fn connect_executor(&mut self) -> Result<(), ClientError> {
        let mut client = Client::connect("lrmd")?;
        let hello = Element::new("lrmd_command")
            .with("t", "lrmd")
            .with("lrmd_op", "register")
            .with("lrmd_clientname", "crmd")
            .with("lrmd_protocol_version", pacemaker_client::execd::PROTOCOL);
        let reply = client.call(&hello, CALL_TIMEOUT)?;
        let Some(token) = reply.get("lrmd_clientid") else {
            return Err(ClientError::Protocol(
                "the executor did not confirm the registration".into(),
            ));
        };
        self.executor_client_id = token.to_owned();
        self.watch(client.fd(), EXECUTOR);
        self.executor = Some(client);
        Ok(())
    }

    pub(super) fn connect_fencer(&mut self) -> Result<(), ClientError> {
        let mut fencer = Fenced::connect("pacemaker-controld")?;
        fencer.subscribe("st_notify_fence")?;
        fencer.subscribe("st_notify_history_synced")?;
        self.watch(fencer.fd(), FENCER);
        self.fencer = Some(fencer);
        Ok(())
    }

    pub(super) fn connect_attributes(&mut self) -> Result<(), ClientError> {
        self.attrd = Some(Client::connect("attrd")?);
        Ok(())
    }

    pub(super) fn connect_scheduler(&mut self) -> Result<(), ClientError> {
        let mut client = Client::connect_with("pengine", SCHEDULER_BUFFER)?;
        client.lift_request_limit();
        self.watch(client.fd(), SCHEDULER);
        self.scheduler = Some(client);
        Ok(())
    }

    pub(super) fn disconnect(&mut self, service: Service) {
        match service {
            Service::Cib => {
                if let Some(cib) = self.cib.take() {
                    self.unwatch(cib.fd());
                }
                self.cib_calls.clear();
            }
            Service::Executor => {
                if let Some(client) = self.executor.take() {
                    self.unwatch(client.fd());
                }
            }
            Service::Fencer => {
                if let Some(fencer) = self.fencer.take() {
                    self.unwatch(fencer.fd());
                }
                self.fencer_calls.clear();
            }
            Service::Scheduler => {
                if let Some(client) = self.scheduler.take() {
                    self.unwatch(client.fd());
                }
            }
            Service::Attributes => self.attrd = None,
        }
    }

    pub(super) fn on_connection_lost(&mut self, service: Service) {
        self.disconnect(service);
        self.input(Input::Disconnected(service));
        self.drain();
    }

    pub(super) fn join(&mut self) {
        let followed = Quorum::connect().and_then(|mut quorum| {
            if !quorum.has_provider() && quorum::engine_lacks_provider()? {
                return Ok(None);
            }
            self.wire.join()?;
            quorum.track_start(TRACK_CHANGES | TRACK_CURRENT)?;
            Ok(Some(quorum))
        });
        match followed {
            Ok(None) => {
                base::crit!("{}", daemon::NO_QUORUM_PROVIDER);
                self.exit = Some(CrmExit::Fatal.code());
            }
            Ok(Some(quorum)) => {
                self.watch(self.wire.fd(), CLUSTER);
                self.watch(quorum.fd(), QUORUM);
                self.quorum = Some(quorum);
            }
            Err(error) => {
                base::crit!(
                    "Cannot join Corosync's process group or use its quorum service: {error}; \
                     exiting. Check that Corosync runs"
                );
                self.exit = Some(CrmExit::Error.code());
            }
        }
    }

    pub(super) fn track_suspect(&mut self) {
        match sick::track() {
            Ok(cmap) => self.cmap = self.watch(cmap.fd(), SUSPECT).then_some(cmap),
            Err(error) => base::warning!(
                "Cannot track sick nodes in Corosync: {error}. None is excluded while this node is \
                 the DC; restart Pacemaker here"
            ),
        }
        self.on_suspect();
    }

    pub(super) fn on_suspect(&mut self) {
        let Some(found) = self.cmap.as_mut().map(sick::suspect) else { return };
        // The engine has stopped, which the group's connection reports.
        if let Some(cmap) = self.cmap.take_if(|_| found.is_err()) {
            self.unwatch(cmap.fd());
        }
        self.input(Input::Suspect(found.unwrap_or_default()));
        self.drain();
    }

    pub(super) fn open_ipc(&mut self) {
        match Endpoint::bind(qb::access::IpcService::Controller) {
            Ok(endpoint) => {
                self.watch(endpoint.fd(), IPC);
                self.endpoint = Some(endpoint);
            }
            Err(error) => {
                base::crit!("Cannot accept clients: {error}; exiting");
                self.exit = Some(CrmExit::Fatal.code());
            }
        }
    }
}
