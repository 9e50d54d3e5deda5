//! `libSaMsg`: message queues.

mod groups;
mod handles;
mod messages;
mod queues;
