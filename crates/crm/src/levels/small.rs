//! The command tables of the `assist`, `options`, `script`, `site` and `template` levels.

use super::Completes::{Nothing, Resource, Words};
use super::{Level, command};

pub const ASSIST: Level = Level {
    name: "assist",
    help: "Configuration assistant\n\nDefinitions that are tedious to type.",
    commands: &[
        command("template", "RSC [RSC...]", "Give primitives of one agent a template", &[Resource]),
        command(
            "weak-bond",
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
        command("add-quotes", "BOOL", "Quote values in what is shown (crmsh)", &[Words(BOOL)]),
        command(
            "check-frequency",
            "{always|on-verify|never}",
            "When to check (crmsh)",
            &[Words(&["always", "on-verify", "never"])],
        ),
        command(
            "check-mode",
            "{strict|relaxed}",
            "How strictly to check (crmsh)",
            &[Words(&["strict", "relaxed"])],
        ),
        command("colorscheme", "SCHEME", "Colours (crmsh)", &[Nothing]),
        command("editor", "PROGRAM", "The editor of configure edit", &[Nothing]),
        command(
            "manage-children",
            "{ask|never|always}",
            "Whether members follow their group (crmsh)",
            &[Words(&["ask", "never", "always"])],
        ),
        command(
            "output",
            "{plain|color|color-always|uppercase}",
            "How output looks (crmsh)",
            &[Words(&["plain", "color", "color-always", "uppercase"])],
        ),
        command("pager", "PROGRAM", "The program that shows long pages (crmsh)", &[Nothing]),
        command("reset", "", "Forget all preferences", &[]),
        command("save", "", "Accepted: each is saved when it is set", &[]),
        command(
            "set",
            "SECTION.NAME VALUE",
            "Set a preference by its name in the file",
            &[Nothing],
        ),
        command(
            "show",
            "[all|NAME]",
            "Show preferences that are set, or all, or one",
            &[Words(&["all"])],
        ),
        command(
            "skill-level",
            "{operator|administrator|expert}",
            "Which commands there are (crmsh)",
            &[Words(&["operator", "administrator", "expert"])],
        ),
        command("sort-elements", "BOOL", "Sort what is shown (crmsh)", &[Words(BOOL)]),
        command("user", "NAME", "Whom to be (crmsh)", &[Nothing]),
        command(
            "wait",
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
        command("json", "REQUEST", "The same for programs: JSON in, JSON out", &[Nothing]),
        command("list", "[all|names]", "List scripts", &[Words(&["all", "names"])]),
        command("run", "SCRIPT [NAME=VALUE...]", "Run a script", &[Nothing]),
        command(
            "show",
            "SCRIPT [all]",
            "Tell what a script does and takes",
            &[Nothing, Words(&["all"])],
        ),
        command("verify", "SCRIPT [NAME=VALUE...]", "Show what a script would do", &[Nothing]),
    ],
    levels: &[],
};

pub const SITE: Level = Level {
    name: "site",
    help: "Site support\n\nTickets say at which of several places resources may run.",
    commands: &[command(
        "ticket",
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
            "[update|replace] [NAME]",
            "Add what a form makes to the configuration",
            &[Words(&["update", "replace"]), Nothing],
        ),
        command("delete", "NAME", "Delete a form", &[Nothing]),
        command("edit", "[NAME]", "Fill a form in, in the editor", &[Nothing]),
        command(
            "list",
            "[configs|templates]",
            "List templates, and forms made of them",
            &[Words(&["configs", "templates"])],
        ),
        command("load", "NAME", "Go on with a form", &[Nothing]),
        command(
            "new",
            "NAME TEMPLATE [TEMPLATE...] [params NAME=VALUE...]",
            "Make a form of templates",
            &[Nothing],
        ),
        command("show", "[NAME]", "Show what a form makes", &[Nothing]),
    ],
    levels: &[],
};
