//! Converts scheduler messages to the wording of newer Pacemaker releases.

use cib::FeatureSet;
use scheduler::model::{Message, MessageKind};

const NO_FENCING: &str = "Resource start-up disabled since no fencing resources have been defined. Either configure \
     some or disable fencing with the fencing-enabled option. NOTE: Clusters with shared data need fencing to ensure \
     data integrity.";

/// Whether Pacemaker with this feature set knows only the old names of the cluster options.
pub fn has_old_option_names(set: FeatureSet) -> bool {
    (FeatureSet::MIN..=FeatureSet::new(3, 20, 1)).contains(&set)
}

/// Merges the three messages about missing fence devices into one, as newer releases do. Its advice
/// names the option that exists in the feature set `set`: `stonith-enabled` up to 3.20.1 (Pacemaker
/// 3.0.1), otherwise `fencing-enabled`.
pub fn in_newest_wording(messages: &[Message], set: Option<FeatureSet>) -> Vec<Message> {
    let has_old_names = set.is_some_and(has_old_option_names);
    let option = if has_old_names { "stonith-enabled" } else { "fencing-enabled" };
    let mut new = Vec::with_capacity(messages.len());
    let mut is_emitted = false;
    for message in messages {
        let mut message = message.clone();
        if message.kind == MessageKind::NoFencing {
            if std::mem::replace(&mut is_emitted, true) {
                continue;
            }
            message.text = NO_FENCING.replace("fencing-enabled", option);
        }
        new.push(message);
    }
    new
}
