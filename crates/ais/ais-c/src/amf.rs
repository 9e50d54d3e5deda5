//! `libSaAmf`: availability management.

mod callbacks;
mod functions;
