//! The stylesheets with which Pacemaker's libraries upgrade a CIB in memory. sbd uses these
//! libraries, and resets its node if the upgrade fails. Quorate itself uses [`cib::upgrade`].
//!
//! The result has the same meaning as that of [`cib::upgrade`], but other ids.
//!
//! Source: `spec/cib.md` §11.4, §12.

const EXPAND: &str = include_str!("expand.xsl");
const DANGLING: &str = include_str!("dangling.xsl");
const TWO: &str = include_str!("two.xsl");
const THREE: &str = include_str!("three.xsl");

/// Each file's name and content. The steps have the names of the distributions' files, because an
/// sbd that started before Quorate was installed has already listed those.
pub(super) const FILES: [(&str, &str); 15] = [
    ("upgrade-copy.xsl", include_str!("copy.xsl")),
    // Pacemaker 2. With an `upgrade-3.10.xsl`, 2.1.5 would upgrade every CIB to 4.0.
    ("upgrade-1.3.xsl", TWO),
    ("upgrade-2.10-enter.xsl", EXPAND),
    ("upgrade-2.10.xsl", THREE),
    ("upgrade-2.10-leave.xsl", DANGLING),
    // Pacemaker 3.
    ("upgrade-1.3-0.xsl", TWO),
    ("upgrade-2.10-0.xsl", EXPAND),
    ("upgrade-2.10-1.xsl", THREE),
    ("upgrade-2.10-2.xsl", DANGLING),
    ("upgrade-3.10-0.xsl", EXPAND),
    ("upgrade-3.10-1.xsl", include_str!("four-values.xsl")),
    ("upgrade-3.10-2.xsl", include_str!("four-successors.xsl")),
    ("upgrade-3.10-3.xsl", include_str!("four-lifetimes.xsl")),
    ("upgrade-3.10-4.xsl", include_str!("four-unsupported.xsl")),
    ("upgrade-3.10-99.xsl", DANGLING),
];
