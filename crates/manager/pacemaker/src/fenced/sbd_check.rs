//! Decides whether this node's sbd would reset it. No I/O.

use std::sync::Arc;
use std::time::Duration;

use cib::fencing::sbd_flaw::Flaw;
use pacemaker_client::sbd::running::{Device, Start};
use xml::Element;

/// What is known about the running sbd. `None` and `Err` mean that a check could not be made.
pub(super) struct Facts {
    pub start: Option<Start>,
    pub device: std::io::Result<Option<Device>>,
    pub reads_cib: Option<bool>,
}

impl Facts {
    /// `wait` is how long the other nodes wait for this node's watchdog, if they rely on it.
    pub(super) fn flaw(&self, node: &str, wait: Option<Duration>) -> Option<Flaw> {
        if let Some(start) = self.start.as_ref().filter(|it| !it.node.eq_ignore_ascii_case(node)) {
            return Some(Flaw::WrongName(start.node.clone()));
        }
        let timeout_s = match self.device {
            Ok(None) => return Some(Flaw::NoDevice),
            Ok(Some(device)) => device.timeout_s,
            Err(_) => None,
        };
        if let (Some(seconds), Some(wait)) = (timeout_s, wait)
            && wait.as_secs() < u64::from(seconds)
        {
            return Some(Flaw::TooSlow(seconds));
        }
        let has_timeout = self.device.is_ok() && (timeout_s.is_some() || wait.is_none());
        match (self.start.as_ref().map(|it| it.watches_pacemaker), self.reads_cib) {
            (Some(false), _) => wait.map(|_| Flaw::IgnoresPacemaker),
            (_, Some(false)) => Some(Flaw::UnreadableCib),
            (Some(true), Some(true)) if has_timeout => None,
            _ => Some(Flaw::Unchecked),
        }
    }
}

/// Whether anything but fence devices is active on `node`.
pub fn has_active_resources(cib: &Arc<Element>, node: &str) -> bool {
    let state = scheduler::status(cib, scheduler::Input::default());
    let mut running = state.node_by_name(node).into_iter().flat_map(|it| &state.nodes[it].running);
    running.any(|rsc| state.agent(*rsc).0 != "stonith")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_flaw_is_found() {
        let start =
            |node: &str, watches_pacemaker| Some(Start { node: node.into(), watches_pacemaker });
        let device = |timeout_s| Ok(Some(Device { timeout_s, stays_armed: false }));
        let good =
            || Facts { start: start("A", true), device: device(Some(5)), reads_cib: Some(true) };
        for (facts, alone, with_disk) in [
            (good(), "", ""),
            (Facts { start: start("a.b", true), ..good() }, "name:a.b", "name:a.b"),
            (Facts { start: start("a", false), ..good() }, "pacemaker", ""),
            (Facts { device: Ok(None), ..good() }, "device", "device"),
            (Facts { device: device(Some(11)), ..good() }, "timeout:11", ""),
            (Facts { device: device(None), ..good() }, "unchecked", ""),
            (Facts { start: None, reads_cib: Some(false), ..good() }, "cib", "cib"),
            (Facts { start: None, ..good() }, "unchecked", "unchecked"),
            (Facts { reads_cib: None, ..good() }, "unchecked", "unchecked"),
        ] {
            let code = |wait| facts.flaw("a", wait).map(|it| it.code()).unwrap_or_default();
            assert_eq!([code(Some(Duration::from_secs(10))), code(None)], [alone, with_disk]);
        }
    }

    #[test]
    fn resources_stay_active_after_the_controller_has_left() {
        for (class, action, is_active) in
            [("lsb", "start", true), ("lsb", "stop", false), ("stonith", "start", false)]
        {
            let text = format!(
                "<cib><configuration><crm_config><cluster_property_set id='o'><nvpair id='m' \
                 name='maintenance-mode' value='true'/></cluster_property_set></crm_config><nodes>\
                 <node id='1' uname='a'/></nodes><resources><primitive id='r' class='{class}' \
                 type='x'/></resources></configuration><status><node_state id='1' uname='a' \
                 in_ccm='true' crmd='offline' join='down' expected='down'><lrm id='1'>\
                 <lrm_resources><lrm_resource id='r' class='{class}' type='x'><lrm_rsc_op id='l' \
                 operation='{action}' transition-key='1:1:0:x' call-id='1' rc-code='0' \
                 op-status='0' interval='0'/></lrm_resource></lrm_resources></lrm></node_state>\
                 </status></cib>"
            );
            let cib = Arc::new(xml::parse(&text).unwrap());
            assert_eq!(has_active_resources(&cib, "a"), is_active, "{class} {action}");
        }
    }
}
