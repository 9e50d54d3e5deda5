//! Checks the SELinux label of the executable, which decides the domain of the daemons.

use crate::facts::Facts;
use crate::finding::{Kind, Problem};

const CHECK: Kind = Kind::Selinux;
const TYPE: &str = "cluster_exec_t";

pub(super) fn check(facts: &Facts) -> Vec<Problem> {
    let Some(label) = &facts.selinux else { return Vec::new() };
    let (program, found) = (&label.program, label.context.split(':').nth(2).unwrap_or("none"));
    if found == TYPE {
        return vec![Problem::good(CHECK, format!("{program} has the type {TYPE}"))];
    }
    let what = format!(
        "{program} has the SELinux type {found} instead of {TYPE}. An enforced policy of RHEL then \
         keeps sbd, booth and dlm_controld from connecting to the daemons"
    );
    let advice = format!(
        "run `semanage fcontext -a -t {TYPE} {program} && restorecon {program}`, then restart the \
         cluster services on this node"
    );
    vec![Problem::warning(CHECK, what, advice)]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::facts::SelinuxLabel;
    use crate::finding::Severity;

    #[test]
    fn the_executable_needs_the_type_of_the_cluster() {
        let levels = |context: &str| {
            let label =
                SelinuxLabel { program: "/usr/bin/quorate".into(), context: context.into() };
            let found = check(&Facts { selinux: Some(label), ..Facts::default() });
            found.iter().map(|finding| finding.severity).collect::<Vec<_>>()
        };
        assert_eq!(levels("system_u:object_r:cluster_exec_t:s0"), [Severity::Good]);
        assert_eq!(levels("system_u:object_r:bin_t:s0"), [Severity::Warning]);
        assert_eq!(levels(""), [Severity::Warning]);
        assert_eq!(check(&Facts::default()), []);
    }
}
