//! The C libraries of the application services, compatible with those of OpenAIS.
//!
//! The script `link` builds seven shared libraries from this crate's static library. Their headers
//! are in `share/usr/include/openais`. Each service has one module, and `session` has what they
//! share.
//!
//! # Safety
//!
//! Every exported function relies on its caller for the following, which `SAFETY` comments call
//! "the contract":
//!
//! - Each pointer is NULL, or valid for what the header declares, with the accompanying size.
//! - Memory passed to a function that frees it was returned by the library, and is not used again.
//!
//! A pointer to one value arrives as an `Option` of a reference, so most functions need no `unsafe`
//! block. C enums arrive as integers, because a program can pass any value.
//!
//! Source: `spec/ais.md`.

#![allow(unsafe_code, non_snake_case)]

mod amf;
mod boundary;
mod ckpt;
mod clm;
mod evt;
mod lck;
mod msg;
mod session;
mod table;
mod tmr;
mod tracking;
