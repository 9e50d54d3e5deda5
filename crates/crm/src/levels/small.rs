//! The command tables of the `assist`, `options`, `script`, `site` and `template` levels.

use super::Completion::{Nothing, Resource, Words};
use super::{Level, command};
use crate::commands::{Action, AssistCmd, OptionsCmd, ScriptCmd, SiteCmd, TemplateCmd};

pub const ASSIST: Level = Level {
    name: "assist",
    help: "Configuration assistant\n\nDefinitions that are tedious to type.",
    commands: &[
        command(
            "template",
            Action::Assist(AssistCmd::Template),
            "RSC [RSC...]",
            "Give primitives of one agent a template",
            &[Resource],
        ),
        command(
            "weak-bond",
            Action::Assist(AssistCmd::WeakBond),
            "RSC RSC [RSC...]",
            "Keep resources together of which none needs the others",
            &[Resource],
        ),
    ],
    levels: &[],
};

const BOOL: &[&str] = &["yes", "no"];

pub const OPTIONS: Level = Level {
    name: "options",
    help: "User preferences\n\nEach is saved at once, in ~/.config/crm/crm.conf, which crmsh reads, too.",
    commands: &[
        command(
            "add-quotes",
            Action::Options(OptionsCmd::Shortcut("core.add_quotes")),
            "BOOL",
            "Quote values in what is shown (crmsh)",
            &[Words(BOOL)],
        ),
        command(
            "check-frequency",
            Action::Options(OptionsCmd::Shortcut("core.check_frequency")),
            "{always|on-verify|never}",
            "When to check (crmsh)",
            &[Words(&["always", "on-verify", "never"])],
        ),
        command(
            "check-mode",
            Action::Options(OptionsCmd::Shortcut("core.check_mode")),
            "{strict|relaxed}",
            "How strictly to check (crmsh)",
            &[Words(&["strict", "relaxed"])],
        ),
        command(
            "colorscheme",
            Action::Options(OptionsCmd::Shortcut("color.scheme")),
            "SCHEME",
            "Colours (crmsh)",
            &[Nothing],
        ),
        command(
            "editor",
            Action::Options(OptionsCmd::Shortcut("core.editor")),
            "PROGRAM",
            "The editor of configure edit",
            &[Nothing],
        ),
        command(
            "manage-children",
            Action::Options(OptionsCmd::Shortcut("core.manage_children")),
            "{ask|never|always}",
            "Whether members follow their group (crmsh)",
            &[Words(&["ask", "never", "always"])],
        ),
        command(
            "output",
            Action::Options(OptionsCmd::Shortcut("color.style")),
            "{plain|color|color-always|uppercase}",
            "How output looks (crmsh)",
            &[Words(&["plain", "color", "color-always", "uppercase"])],
        ),
        command(
            "pager",
            Action::Options(OptionsCmd::Shortcut("core.pager")),
            "PROGRAM",
            "The program that shows long pages (crmsh)",
            &[Nothing],
        ),
        command("reset", Action::Options(OptionsCmd::Reset), "", "Forget all preferences", &[]),
        command(
            "save",
            Action::Options(OptionsCmd::Save),
            "",
            "Accepted: each is saved when it is set",
            &[],
        ),
        command(
            "set",
            Action::Options(OptionsCmd::Set),
            "SECTION.NAME VALUE",
            "Set a preference by its name in the file",
            &[Nothing],
        ),
        command(
            "show",
            Action::Options(OptionsCmd::Show),
            "[all|NAME]",
            "Show preferences that are set, or all, or one",
            &[Words(&["all"])],
        ),
        command(
            "skill-level",
            Action::Options(OptionsCmd::Shortcut("core.skill_level")),
            "{operator|administrator|expert}",
            "Which commands there are (crmsh)",
            &[Words(&["operator", "administrator", "expert"])],
        ),
        command(
            "sort-elements",
            Action::Options(OptionsCmd::Shortcut("core.sort_elements")),
            "BOOL",
            "Sort what is shown (crmsh)",
            &[Words(BOOL)],
        ),
        command(
            "user",
            Action::Options(OptionsCmd::Shortcut("core.user")),
            "NAME",
            "Whom to be (crmsh)",
            &[Nothing],
        ),
        command(
            "wait",
            Action::Options(OptionsCmd::Shortcut("core.wait")),
            "BOOL",
            "After a change wait until the cluster has settled",
            &[Words(BOOL)],
        ),
    ],
    levels: &[],
};

pub const SCRIPT: Level = Level {
    name: "script",
    help: "Cluster scripts\n\nWizards that set up a service on all nodes and configure its resources.",
    commands: &[
        command(
            "json",
            Action::Script(ScriptCmd::Json),
            "REQUEST",
            "The same for programs: JSON in, JSON out",
            &[Nothing],
        ),
        command(
            "list",
            Action::Script(ScriptCmd::List),
            "[all|names]",
            "List scripts",
            &[Words(&["all", "names"])],
        ),
        command(
            "run",
            Action::Script(ScriptCmd::Run),
            "SCRIPT [NAME=VALUE...]",
            "Run a script",
            &[Nothing],
        ),
        command(
            "show",
            Action::Script(ScriptCmd::Show),
            "SCRIPT [all]",
            "Tell what a script does and takes",
            &[Nothing, Words(&["all"])],
        ),
        command(
            "verify",
            Action::Script(ScriptCmd::Verify),
            "SCRIPT [NAME=VALUE...]",
            "Show what a script would do",
            &[Nothing],
        ),
    ],
    levels: &[],
};

pub const SITE: Level = Level {
    name: "site",
    help: "Site support\n\nTickets say at which of several places resources may run.",
    commands: &[command(
        "ticket",
        Action::Site(SiteCmd::Ticket),
        "{grant|revoke|standby|activate|show|time|delete} TICKET",
        "Manage the tickets of this site",
        &[Words(&["grant", "revoke", "standby", "activate", "show", "time", "delete"]), Nothing],
    )],
    levels: &[],
};

pub const TEMPLATE: Level = Level {
    name: "template",
    help: "Configuration templates\n\nForms with a few values to fill in, from which a configuration is made.",
    commands: &[
        command(
            "apply",
            Action::Template(TemplateCmd::Apply),
            "[update|replace] [NAME]",
            "Add what a form makes to the configuration",
            &[Words(&["update", "replace"]), Nothing],
        ),
        command(
            "delete",
            Action::Template(TemplateCmd::Delete),
            "NAME",
            "Delete a form",
            &[Nothing],
        ),
        command(
            "edit",
            Action::Template(TemplateCmd::Edit),
            "[NAME]",
            "Fill a form in, in the editor",
            &[Nothing],
        ),
        command(
            "list",
            Action::Template(TemplateCmd::List),
            "[configs|templates]",
            "List templates, and forms made of them",
            &[Words(&["configs", "templates"])],
        ),
        command(
            "load",
            Action::Template(TemplateCmd::Load),
            "NAME",
            "Go on with a form",
            &[Nothing],
        ),
        command(
            "new",
            Action::Template(TemplateCmd::New),
            "NAME TEMPLATE [TEMPLATE...] [params NAME=VALUE...]",
            "Make a form of templates",
            &[Nothing],
        ),
        command(
            "show",
            Action::Template(TemplateCmd::Show),
            "[NAME]",
            "Show what a form makes",
            &[Nothing],
        ),
    ],
    levels: &[],
};
