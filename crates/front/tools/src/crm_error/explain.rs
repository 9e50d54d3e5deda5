//! `crm_error --explain`: what an exit code means in practice, and what to do next.

use base::CrmExit;

pub(super) fn explain(exit: CrmExit) -> &'static str {
    match exit {
        CrmExit::Ok => "Success. No action is needed.",
        CrmExit::Error => {
            "An unspecified error occurred. See the message on stderr or, for an agent, its exit \
             reason and log (crm_mon -1, pacemaker.log)."
        }
        CrmExit::InvalidParam => {
            "A parameter has an invalid value. For an agent, check the resource's instance \
             attributes, for example with crm_resource --validate -r RESOURCE."
        }
        CrmExit::UnimplementFeature => {
            "The agent or tool does not support this action. Compare the configured operations \
             with the agent's actions (crm_resource --show-metadata)."
        }
        CrmExit::InsufficientPriv | CrmExit::Noperm => {
            "Permission was denied: the user is not root or hacluster, or an ACL forbids the \
             action. Check the user's access with cibadmin -Q -U USER --show-access."
        }
        CrmExit::NotInstalled => {
            "The agent or a program that it needs is not on that node. Install it there and clean up the resource \
             (crm_resource --cleanup -r RESOURCE -N NODE)."
        }
        CrmExit::NotConfigured => {
            "The resource's configuration is invalid on every node, often because a required \
             parameter is missing. Fix it; the cluster then retries automatically."
        }
        CrmExit::NotRunning => {
            "The service is cleanly stopped. This is normal for probes on nodes where it should \
             not run. Otherwise, find out what stopped it."
        }
        CrmExit::Promoted => {
            "The instance is running in the promoted role. This is normal after a promotion."
        }
        CrmExit::FailedPromoted => {
            "The promoted instance has failed. The cluster will demote or restart it. See its log \
             for the cause."
        }
        CrmExit::Usage => "The command line is invalid. TOOL --help-all lists the options.",
        CrmExit::Dataerr => {
            "The input is invalid, usually malformed XML. The error message gives the line and \
             column."
        }
        CrmExit::Noinput => {
            "The input file is missing or unreadable. Check its name and permissions."
        }
        CrmExit::Nouser => "There is no such user on this host. Check the name, also in CIB_user.",
        CrmExit::Nohost => {
            "The cluster has no node with this name or id. crm_node -l lists the nodes."
        }
        CrmExit::Unavailable => {
            "A required service is not responding. Check that corosync and pacemakerd are running \
             on this node."
        }
        CrmExit::Software => {
            "An internal error occurred. Please report it, with the command line and the input."
        }
        CrmExit::Oserr => {
            "A system call failed, for example for lack of memory, processes or file descriptors. \
             See the system log."
        }
        CrmExit::Osfile => "A system file is missing or unreadable. The error message names it.",
        CrmExit::Cantcreat => {
            "An output file cannot be created. Check the directory's permissions and free space."
        }
        CrmExit::Ioerr => "Reading or writing failed. Check the disk and free space.",
        CrmExit::Tempfail => {
            "A temporary condition, such as a lock that is in use, prevented the operation. The \
             command's error message names the condition. Wait until that ends, then retry."
        }
        CrmExit::Protocol => {
            "A protocol error occurred, usually because of a version mismatch. Compare pacemakerd \
             --features on both ends."
        }
        CrmExit::Config => {
            "The configuration is invalid, or the change would make it invalid. crm_verify -LV \
             lists the errors."
        }
        CrmExit::Fatal => {
            "A daemon had a fatal error and will not be restarted. Fix the cause shown in its \
             last log lines, then start the cluster on this node."
        }
        CrmExit::Panic => "The node had to be reset immediately. See the log for the cause.",
        CrmExit::Disconnect => {
            "Cannot connect to the cluster. Check that it is running on this node (crm_mon -1), \
             or set CIB_file to work on a file."
        }
        CrmExit::Old => {
            "The update is based on an outdated configuration. Query the CIB again and redo the \
             change, or increase epoch or admin_epoch."
        }
        CrmExit::Digest => {
            "The content does not match its digest: a file was edited by hand, or a patch does \
             not apply. Use the tools to change the configuration, or create a new patch."
        }
        CrmExit::Nosuch => {
            "The requested object does not exist. Check its name with crm_resource -l, crm_node \
             -l or cibadmin -Q."
        }
        CrmExit::Quorum => {
            "The operation requires quorum. Bring more nodes online; corosync-quorumtool shows \
             the votes."
        }
        CrmExit::Unsafe => {
            "The operation is dangerous and was not performed. Read the error message, then \
             repeat with --force if you are sure."
        }
        CrmExit::Exists => "The object already exists. Modify it instead, or choose another id.",
        CrmExit::Multiple => {
            "Several objects match. Select one of the listed ids with -i or --set-name."
        }
        CrmExit::Expired => {
            "The rule or constraint has expired. Change its end date, or remove it (crm_resource \
             --clear --expired)."
        }
        CrmExit::NotYetInEffect => "The rule is not in effect yet. Wait, or change its start date.",
        CrmExit::Indeterminate => {
            "The result cannot be determined because information is missing, such as a date in a \
             rule. See the error message."
        }
        CrmExit::Unsatisfied => {
            "From crm_rule: the rule's date expression does not match the date. From other tools: \
             the object or service is busy, so repeat the command later."
        }
        CrmExit::NoDc => {
            "No DC has been elected yet. Try again; if this persists, check the election messages \
             in pacemaker.log."
        }
        CrmExit::Timeout => {
            "The operation timed out. Run it by hand to see how long it takes, then increase the \
             timeout of the operation or command."
        }
        CrmExit::Degraded | CrmExit::DegradedPromoted => {
            "The service is running, but its agent expects it to fail soon. Check the agent's log \
             now."
        }
        CrmExit::NoStatus => {
            "No result is available: the operation is still running or has never run."
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_code_is_explained() {
        assert!(CrmExit::ALL.iter().all(|exit| explain(*exit).ends_with(['.', ')'])));
    }
}
