//! Checks the SELinux types of the executable's copies, which decide the domains of their processes.

use crate::facts::{Facts, SelinuxLabel};
use crate::finding::{Kind, Problem};

const CHECK: Kind = Kind::Selinux;
const TYPE: &str = "cluster_exec_t";
/// Debian's policy has a type for each daemon.
const DAEMON_TYPES: [&str; 3] = [TYPE, "corosync_exec_t", "pacemaker_exec_t"];

pub(super) fn check(facts: &Facts) -> Vec<Problem> {
    facts.selinux.iter().map(check_label).collect()
}

fn check_label(label: &SelinuxLabel) -> Problem {
    let (program, found) = (&label.program, label.context.split(':').nth(2).unwrap_or("none"));
    let (what, fix) = match (label.is_daemon, DAEMON_TYPES.contains(&found)) {
        (true, false) => (
            format!(
                "{program} has the SELinux type {found} instead of {TYPE}. An enforced policy of RHEL \
                 then keeps sbd, booth and dlm_controld from connecting to the daemons"
            ),
            match program.starts_with("/usr/sbin/") {
                true => String::new(),
                false => format!("semanage fcontext -a -t {TYPE} {program} && "),
            },
        ),
        (false, true) => (
            format!(
                "{program} has the SELinux type {found}. An enforced policy of RHEL then keeps the \
                 witness, quorate-web and quorate-ais from working"
            ),
            format!("semanage fcontext -d {program}; "),
        ),
        _ => return Problem::good(CHECK, format!("{program} has the type {found}")),
    };
    let advice =
        format!("run `{fix}restorecon {program}`, then restart the cluster services on this node");
    Problem::warning(CHECK, what, advice)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::finding::Severity;

    #[test]
    fn only_the_daemons_have_the_type_of_the_cluster() {
        for (is_daemon, kind, expected) in [
            (true, "cluster_exec_t", Severity::Good),
            (true, "corosync_exec_t", Severity::Good),
            (true, "bin_t", Severity::Warning),
            (false, "bin_t", Severity::Good),
            (false, "cluster_exec_t", Severity::Warning),
        ] {
            let context = format!("system_u:object_r:{kind}:s0");
            let label = SelinuxLabel { program: "/usr/sbin/any".into(), is_daemon, context };
            assert_eq!(check_label(&label).severity, expected, "{is_daemon} {kind}");
        }
        assert_eq!(check(&Facts::default()), []);
    }
}
