//! `libSaCkpt`: checkpoints.

mod checkpoints;
mod handles;
mod sections;
