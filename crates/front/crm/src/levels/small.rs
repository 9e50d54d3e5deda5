//! The command tables of the `assist`, `options`, `script`, `site` and `template` levels.

use super::Completion::{Nothing, Resource, Words};
use super::{Level, command};
use crate::commands::{Action, AssistCmd, OptionsCmd, ScriptCmd, SiteCmd, TemplateCmd};

#[rustfmt::skip]
pub const ASSIST: Level = Level {
    name: "assist",
    help: "Configuration assistant\n\nGenerates definitions for common patterns.",
    commands: &[
        command("template", Action::Assist(AssistCmd::Template), "RSC [RSC...]", "Create a template for primitives with the same agent", &[Resource]),
        command(
            "weak-bond",
            Action::Assist(AssistCmd::WeakBond),
            "RSC RSC [RSC...]",
            "Colocate resources without making them depend on each other",
            &[Resource],
        ),
    ],
    levels: &[],
};

const BOOL: &[&str] = &["yes", "no"];

#[rustfmt::skip]
pub const OPTIONS: Level = Level {
    name: "options",
    help: "User preferences\n\nPreferences are saved immediately in ~/.config/crm/crm.conf, which crmsh also reads.\nThose marked (crmsh) are only stored; they have no effect on this shell.",
    commands: &[
        command("add-quotes", Action::Options(OptionsCmd::Shortcut("core.add_quotes")), "BOOL", "Quote values in output (crmsh)", &[Words(BOOL)]),
        command(
            "check-frequency",
            Action::Options(OptionsCmd::Shortcut("core.check_frequency")),
            "{always|on-verify|never}",
            "When to run semantic checks; never skips them at a commit",
            &[Words(&["always", "on-verify", "never"])],
        ),
        command(
            "check-mode",
            Action::Options(OptionsCmd::Shortcut("core.check_mode")),
            "{strict|relaxed}",
            "Whether semantic errors prevent a commit",
            &[Words(&["strict", "relaxed"])],
        ),
        command("colorscheme", Action::Options(OptionsCmd::Shortcut("color.scheme")), "SCHEME", "Colours (crmsh)", &[Nothing]),
        command("editor", Action::Options(OptionsCmd::Shortcut("core.editor")), "PROGRAM", "Editor for configure edit", &[Nothing]),
        command(
            "manage-children",
            Action::Options(OptionsCmd::Shortcut("core.manage_children")),
            "{ask|never|always}",
            "Whether a group's settings override its members'",
            &[Words(&["ask", "never", "always"])],
        ),
        command(
            "output",
            Action::Options(OptionsCmd::Shortcut("color.style")),
            "{plain|color|color-always|uppercase}",
            "Output style (crmsh)",
            &[Words(&["plain", "color", "color-always", "uppercase"])],
        ),
        command("pager", Action::Options(OptionsCmd::Shortcut("core.pager")), "PROGRAM", "Pager for long output (crmsh)", &[Nothing]),
        command("reset", Action::Options(OptionsCmd::Reset), "", "Reset all preferences to their defaults", &[]),
        command("save", Action::Options(OptionsCmd::Save), "", "Save the values of `crm -o`; others are saved when they are set", &[]),
        command("set", Action::Options(OptionsCmd::Set), "SECTION.NAME VALUE", "Set a preference by its name in the file", &[Nothing]),
        command("show", Action::Options(OptionsCmd::Show), "[all|NAME]", "Show preferences (default: only those that are set)", &[Words(&["all"])]),
        command(
            "skill-level",
            Action::Options(OptionsCmd::Shortcut("core.skill_level")),
            "{operator|administrator|expert}",
            "Which commands are available (crmsh)",
            &[Words(&["operator", "administrator", "expert"])],
        ),
        command("sort-elements", Action::Options(OptionsCmd::Shortcut("core.sort_elements")), "BOOL", "Sort objects in output (crmsh)", &[Words(BOOL)]),
        command("user", Action::Options(OptionsCmd::Shortcut("core.user")), "NAME", "User to run commands as (crmsh)", &[Nothing]),
        command("wait", Action::Options(OptionsCmd::Shortcut("core.wait")), "BOOL", "After a change, wait until the cluster is idle", &[Words(BOOL)]),
    ],
    levels: &[],
};

#[rustfmt::skip]
pub const SCRIPT: Level = Level {
    name: "script",
    help: "Cluster scripts\n\nWizards that set up a service on all nodes and configure its resources.",
    commands: &[
        command("json", Action::Script(ScriptCmd::Json), "REQUEST", "List, show, verify or run scripts through a JSON interface", &[Nothing]),
        command("list", Action::Script(ScriptCmd::List), "[all] [names]", "List scripts", &[Words(&["all", "names"])]),
        command("run", Action::Script(ScriptCmd::Run), "SCRIPT [NAME=VALUE...]", "Run a script", &[Nothing]),
        command("show", Action::Script(ScriptCmd::Show), "SCRIPT [all]", "Show a script's description and parameters", &[Nothing, Words(&["all"])]),
        command("verify", Action::Script(ScriptCmd::Verify), "SCRIPT [NAME=VALUE...]", "Show what a script would do", &[Nothing]),
    ],
    levels: &[],
};

pub const SITE: Level = Level {
    name: "site",
    help: "Site support\n\nIn a geo cluster, tickets determine which site may run resources.",
    commands: &[command(
        "ticket",
        Action::Site(SiteCmd::Ticket),
        "{grant|revoke|standby|activate|show|time|delete} TICKET",
        "Manage the tickets of this site",
        &[Words(&["grant", "revoke", "standby", "activate", "show", "time", "delete"]), Nothing],
    )],
    levels: &[],
};

#[rustfmt::skip]
pub const TEMPLATE: Level = Level {
    name: "template",
    help: "Configuration templates\n\nCreate a form from templates, fill in its values, and apply it to generate a configuration.",
    commands: &[
        command(
            "apply",
            Action::Template(TemplateCmd::Apply),
            "[update|replace] [NAME]",
            "Load the configuration generated from a form",
            &[Words(&["update", "replace"]), Nothing],
        ),
        command("delete", Action::Template(TemplateCmd::Delete), "NAME", "Delete a form", &[Nothing]),
        command("edit", Action::Template(TemplateCmd::Edit), "[NAME]", "Edit a form", &[Nothing]),
        command("list", Action::Template(TemplateCmd::List), "[configs|templates]", "List templates and forms", &[Words(&["configs", "templates"])]),
        command("load", Action::Template(TemplateCmd::Load), "NAME", "Select an existing form", &[Nothing]),
        command("new", Action::Template(TemplateCmd::New), "NAME TEMPLATE [TEMPLATE...] [params NAME=VALUE...]", "Create a form from templates", &[Nothing]),
        command("show", Action::Template(TemplateCmd::Show), "[NAME]", "Show the configuration generated from a form", &[Nothing]),
    ],
    levels: &[],
};
