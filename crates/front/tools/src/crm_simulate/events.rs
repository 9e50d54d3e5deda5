//! Event options shared by `crm_simulate` and `quorate whatif`.

use base::options::{Opt, value};

pub(crate) const NODE_DOWN: Opt =
    value("node-down", 'd', "NODE", "", "Simulate taking a node offline");

pub(crate) const NODE_FAIL: Opt = value("node-fail", 'f', "NODE", "", "Simulate a node failing");

pub(crate) const OP_FAIL: Opt = value(
    "op-fail",
    'F',
    "OPSPEC",
    "",
    "If the specified task occurs during the simulation, have it fail with return code ${rc}",
);

pub(crate) const TICKET_GRANT: Opt =
    value("ticket-grant", 'g', "TICKET", "", "Simulate granting a ticket");
