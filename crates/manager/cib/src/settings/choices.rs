//! Enums for options with a fixed set of values.

use super::Kind;
use super::read::Value;

macro_rules! choices {
    ($(
        $(#[$doc:meta])*
        $name:ident {
            $($(#[$about:meta])* $choice:ident $word:literal $(or $other:literal)?,)+
        }
    )+) => {$(
        $(#[$doc])*
        #[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
        pub enum $name { $($(#[$about])* $choice,)+ }

        impl $name {
            /// The value as written in the configuration.
            pub const fn word(self) -> &'static str {
                match self { $($name::$choice => $word,)+ }
            }
        }

        impl Value for $name {
            const KIND: Kind = Kind::Select(&[$($word, $($other,)?)+]);

            fn read(text: &str) -> Option<$name> {
                let is = |word: &str| text.eq_ignore_ascii_case(word);
                $(if is($word) $(|| is($other))? { return Some($name::$choice); })+
                None
            }
        }
    )+};
}

choices! {
    /// What a partition without quorum does.
    NoQuorum {
        /// Stops everything.
        #[default]
        Stop "stop",
        /// Keeps running resources and starts no others.
        Freeze "freeze",
        /// Continues as if it had quorum.
        Ignore "ignore",
        /// Demotes promoted resources and stops the rest.
        Demote "demote",
        /// Fences its own nodes.
        Fence "fence" or "suicide",
    }

    /// How load is spread.
    Placement {
        /// By scores alone.
        #[default]
        Default "default",
        /// Nodes must have the capacity.
        Utilization "utilization",
        /// Like `Utilization`, using as few nodes as possible.
        Minimal "minimal",
        /// Like `Utilization`, spreading the load evenly.
        Balanced "balanced",
    }

    /// How node health attributes affect placement.
    HealthStrategy {
        /// They are ignored.
        #[default]
        None "none",
        /// Bans nodes with a red attribute.
        MigrateOnRed "migrate-on-red",
        /// Bans nodes with an attribute that is not green.
        OnlyGreen "only-green",
        /// Adds the configured colour scores to a base score.
        Progressive "progressive",
        /// Uses the configured colour scores.
        Custom "custom",
    }

    /// How a node reacts when notified of its own fencing.
    FencingReaction {
        /// Stops the cluster software.
        #[default]
        Stop "stop",
        /// Resets the host.
        Panic "panic",
    }
}

/// The action requested from fence devices.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum FencingAction {
    #[default]
    Reboot,
    Off,
}

impl FencingAction {
    pub const fn word(self) -> &'static str {
        match self {
            FencingAction::Reboot => "reboot",
            FencingAction::Off => "off",
        }
    }
}

impl Value for FencingAction {
    const KIND: Kind = Kind::Select(&["reboot", "off"]);

    fn read(text: &str) -> Option<FencingAction> {
        let is = |word: &str| text.eq_ignore_ascii_case(word);
        if is("reboot") {
            Some(FencingAction::Reboot)
        } else if is("off") || is("poweroff") {
            // `poweroff` is deprecated but still accepted.
            Some(FencingAction::Off)
        } else {
            None
        }
    }
}
