//! Key bindings of the interactive display. Source: `spec/cli-pacemaker.md` §6.10.

use status::{Sections, Show};

/// The toggle keys, in the order of the help page.
const KEYS: &str = "cfnortALDRbjm";

/// What the caller must do after a key press.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum KeyAction {
    Quit,
    Redraw,
}

/// The sections that a key toggles.
fn section(key: char) -> Option<Sections> {
    Some(match key {
        'c' => Sections::TICKETS,
        'f' => Sections::FAILCOUNTS,
        'o' => Sections::OPERATIONS,
        'A' => Sections::ATTRIBUTES,
        'L' => Sections::BANS,
        'D' => Sections::SUMMARY,
        _ => return None,
    })
}

/// Handles a key press. `help` is whether the help page is open.
pub(super) fn press(key: char, show: &mut Show, help: &mut bool) -> KeyAction {
    match key {
        'q' | '\x03' => return KeyAction::Quit,
        '?' => *help = !*help,
        // Toggle keys keep the help page open; any other key closes it.
        key if *help && !KEYS.contains(key) => *help = false,
        key => toggle(key, show),
    }
    KeyAction::Redraw
}

fn toggle(key: char, show: &mut Show) {
    match key {
        'n' => show.by_node = !show.by_node,
        'r' => show.inactive = !show.inactive,
        'b' => show.brief = !show.brief,
        'R' => show.detail = !show.detail,
        'j' => show.pending = !show.pending,
        't' => {
            show.timing = !show.timing;
            // Timing details need the operations section, which stays on when they are turned off.
            if show.timing {
                show.sections = show.sections.with(Sections::OPERATIONS);
            }
        }
        'm' => {
            show.fence_level = (show.fence_level + 1) % 4;
            show.sections = match show.fence_level {
                0 => show.sections.without(Sections::FENCING),
                1 => show
                    .sections
                    .without(Sections::FENCING)
                    .with(Sections::FENCE_FAILED)
                    .with(Sections::FENCE_PENDING),
                _ => show.sections.with(Sections::FENCING),
            };
        }
        key => {
            if let Some(sections) = section(key) {
                show.sections = show.sections.toggled(sections);
            }
        }
    }
}

/// The help page: each key with its option's help text, and a star if it is on.
pub(super) fn help(show: &Show) -> String {
    let mut page = String::from("Display option change mode\n");
    let on = |key: char| match key {
        'n' => show.by_node,
        'r' => show.inactive,
        'b' => show.brief,
        'R' => show.detail,
        't' => show.timing,
        'j' => show.pending,
        // This is the only option that hides a section.
        'D' => !show.sections.has(Sections::SUMMARY),
        key => section(key).is_some_and(|sections| show.sections.has(sections)),
    };
    for key in KEYS.chars() {
        let option = super::TABLE.options.iter().find(|option| option.short == Some(key));
        let what = option.map_or("", |option| option.help);
        let mark = match key {
            'm' => char::from(b'0' + show.fence_level.min(9)),
            key if on(key) => '*',
            _ => ' ',
        };
        page.push_str(&format!("{mark} {key}: \t{what}\n"));
    }
    page.push_str("  q: \tQuit\n\nToggle fields via field letter, type any other key to return\n");
    page
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_switch_on_and_off() {
        let (mut show, mut help) = (Show::default(), false);
        for key in ['c', 'f', 'o', 'A', 'L', 'D', 'n', 'r', 'b', 'R', 'j', 't', 'x'] {
            let before =
                (show.sections, show.by_node, show.inactive, show.brief, show.detail, show.timing);
            assert_eq!(press(key, &mut show, &mut help), KeyAction::Redraw);
            assert_eq!(press(key, &mut show, &mut help), KeyAction::Redraw);
            if key != 't' {
                assert_eq!(
                    before,
                    (
                        show.sections,
                        show.by_node,
                        show.inactive,
                        show.brief,
                        show.detail,
                        show.timing
                    ),
                    "{key}"
                );
            }
        }
        assert_eq!(press('q', &mut show, &mut help), KeyAction::Quit);
    }

    #[test]
    fn the_help_page_opens_and_closes() {
        let (mut show, mut on) = (Show::default(), false);
        press('?', &mut show, &mut on);
        assert!(on);
        for (key, want) in [
            ('n', "* n: \tGroup resources by node\n"),
            ('n', "  n: \tGroup resources by node\n"),
            ('D', "* D: \tHide all headers\n"),
            ('D', "  D: \tHide all headers\n"),
            ('j', "  j: \t"),
            ('m', "2 m: \t"),
            ('t', "* o: \t"),
            ('t', "* o: \t"),
        ] {
            press(key, &mut show, &mut on);
            assert!(on && help(&show).contains(want), "{key}: {}", help(&show));
        }
        press('x', &mut show, &mut on);
        assert!(!on);
        for key in KEYS.chars() {
            let option = super::super::TABLE.options.iter().find(|o| o.short == Some(key));
            assert!(option.is_some_and(|option| !option.help.is_empty()), "{key}");
        }
    }
}
