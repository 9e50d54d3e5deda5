//! Tests of the routes on a CIB file, without a cluster.

mod changing;
mod failover;
mod fixture;
mod manual;
mod reading;
