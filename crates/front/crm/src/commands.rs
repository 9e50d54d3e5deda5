//! Identifies the shell's commands, with one enum per level.
//!
//! The [command table](crate::levels) maps names to these values. Handlers match them without a
//! catch-all arm, so the compiler reports a command that has no implementation.

use crm_language::grammar::Keyword;

/// Selects the handler for a row of the command table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    Assist(AssistCmd),
    Cib(CibCmd),
    Cibstatus(CibstatusCmd),
    Cluster(ClusterCmd),
    Common(CommonCmd),
    Configure(ConfigureCmd),
    Corosync(CorosyncCmd),
    History(HistoryCmd),
    Link(LinkCmd),
    Maintenance(MaintenanceCmd),
    Node(NodeCmd),
    Options(OptionsCmd),
    Ra(RaCmd),
    Resource(ResourceCmd),
    Root(RootCmd),
    Sbd(SbdCmd),
    Script(ScriptCmd),
    Services(ServicesCmd),
    Site(SiteCmd),
    Template(TemplateCmd),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AssistCmd {
    Template,
    WeakBond,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CibCmd {
    Commit,
    Delete,
    Diff,
    Import,
    List,
    New,
    Reset,
    Use,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CibstatusCmd {
    Load,
    Node,
    Op,
    Origin,
    Quorum,
    Run,
    Save,
    Show,
    Simulate,
    Ticket,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ClusterCmd {
    Copy,
    CrashTest,
    Diff,
    GeoInit,
    GeoInitArbitrator,
    GeoJoin,
    Health,
    Init,
    Join,
    Remove,
    Rename,
    Run,
    Status,
    WaitForStartup,
}

/// Commands that every level has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CommonCmd {
    Cd,
    Help,
    Ls,
    Quit,
    Up,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ConfigureCmd {
    Commit,
    DefaultTimeouts,
    Define(Keyword),
    Delete,
    Edit,
    Erase,
    Filter,
    GetProperty,
    Graph,
    Load,
    Modgroup,
    Ptest,
    Refresh,
    Rename,
    Rsctest,
    Save,
    Schema,
    Set,
    Show,
    Upgrade,
    ValidateAll,
    Verify,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CorosyncCmd {
    AddNode,
    DelNode,
    Diff,
    Edit,
    Get,
    Log,
    Pull,
    Push,
    Reload,
    Set,
    Show,
    Status,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LinkCmd {
    Add,
    Remove,
    Show,
    Update,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum HistoryCmd {
    Detail,
    Events,
    Exclude,
    Incident,
    Limit,
    Log,
    Node,
    Page(HistoryPage),
    Refresh,
    Resource,
    Session,
    Setnodes,
    Source,
}

/// The `history` commands that show transitions and scheduler inputs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum HistoryPage {
    Diff,
    Graph,
    Info,
    Latest,
    Peinputs,
    Show,
    Transition,
    Transitions,
    Wdiff,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MaintenanceCmd {
    Action,
    Off,
    On,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NodeCmd {
    Attribute,
    Clearstate,
    Delete,
    Fence,
    Maintenance,
    Online,
    Ready,
    Server,
    Show,
    Standby,
    StatusAttr,
    Utilization,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OptionsCmd {
    Reset,
    Save,
    Set,
    /// Sets the preference with this name.
    Shortcut(&'static str),
    Show,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RaCmd {
    Classes,
    Info,
    List,
    Providers,
    Validate,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ResourceCmd {
    Ban,
    Cleanup,
    Clear,
    Constraints,
    Demote,
    Failcount,
    Locate,
    Maintenance,
    Manage,
    Meta,
    Move,
    Operations,
    Param,
    Promote,
    Refresh,
    Restart,
    Scores,
    Secret,
    Start,
    Status,
    Stop,
    Trace,
    Unmanage,
    Untrace,
    Utilization,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RootCmd {
    Report,
    Status,
    Verify,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SbdCmd {
    Configure,
    Device,
    Purge,
    Status,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ScriptCmd {
    Json,
    List,
    Run,
    Show,
    Verify,
}

/// The `cluster` commands that control systemd units.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ServicesCmd {
    Disable,
    Enable,
    Restart,
    Start,
    Stop,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SiteCmd {
    Ticket,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TemplateCmd {
    Apply,
    Delete,
    Edit,
    List,
    Load,
    New,
    Show,
}
