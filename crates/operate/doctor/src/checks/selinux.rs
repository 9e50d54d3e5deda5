//! Checks the SELinux label of the executable, which decides the domain of the daemons.

use crate::facts::Facts;
use crate::finding::Finding;

const CHECK: &str = "selinux";
const TYPE: &str = "cluster_exec_t";

pub(super) fn check(facts: &Facts) -> Vec<Finding> {
    let Some(label) = &facts.selinux else { return Vec::new() };
    let (program, found) = (&label.program, label.context.split(':').nth(2).unwrap_or("none"));
    if found == TYPE {
        return vec![Finding::good(CHECK, format!("{program} has the type {TYPE}"))];
    }
    let what = format!(
        "{program} has the SELinux type {found} instead of {TYPE}. An enforced policy of RHEL then \
         keeps sbd, booth and dlm_controld from connecting to the daemons"
    );
    let advice = format!(
        "run `semanage fcontext -a -t {TYPE} {program} && restorecon {program}`, then restart the \
         cluster services on this node"
    );
    vec![Finding::warning(CHECK, what, advice)]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::facts::SelinuxLabel;
    use crate::finding::Level;

    #[test]
    fn the_executable_needs_the_type_of_the_cluster() {
        let levels = |context: &str| {
            let label =
                SelinuxLabel { program: "/usr/bin/quorate".into(), context: context.into() };
            let found = check(&Facts { selinux: Some(label), ..Facts::default() });
            found.iter().map(|finding| finding.level).collect::<Vec<_>>()
        };
        assert_eq!(levels("system_u:object_r:cluster_exec_t:s0"), [Level::Good]);
        assert_eq!(levels("system_u:object_r:bin_t:s0"), [Level::Warning]);
        assert_eq!(levels(""), [Level::Warning]);
        assert_eq!(check(&Facts::default()), []);
    }
}
