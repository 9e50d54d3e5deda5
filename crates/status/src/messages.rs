//! Converts scheduler messages to the wording of newer Pacemaker releases.

use scheduler::model::{Message, MessageKind};

const NO_FENCING: &str = "Resource start-up disabled since no fencing resources have been defined. Either configure \
     some or disable fencing with the fencing-enabled option. NOTE: Clusters with shared data need fencing to ensure \
     data integrity.";

/// Newer releases merge the three messages about missing fence devices into one.
pub fn in_newest_wording(messages: &[Message]) -> Vec<Message> {
    let mut new = Vec::with_capacity(messages.len());
    let mut is_emitted = false;
    for message in messages {
        let mut message = message.clone();
        if message.kind == MessageKind::NoFencing {
            if std::mem::replace(&mut is_emitted, true) {
                continue;
            }
            NO_FENCING.clone_into(&mut message.text);
        }
        new.push(message);
    }
    new
}
