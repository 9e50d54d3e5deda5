//! Reports removed addresses, and links that go down or up.
//!
//! Source: rtnetlink(7).

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::IpAddr;

use libc::{RTM_DELADDR, RTM_DELLINK, RTM_NEWADDR, RTM_NEWLINK};

use super::report::{Report, Reporter};
use super::subject::{Change, Subject};
use crate::builtin::rtnetlink::{Rtnetlink, address, link};
use crate::netlink::Netlink;

const GROUPS: i32 = libc::RTMGRP_LINK | libc::RTMGRP_IPV4_IFADDR | libc::RTMGRP_IPV6_IFADDR;

/// Fails if the kernel has dropped messages. The next call reads the state again.
pub(super) fn follow(reporter: &Reporter) -> io::Result<()> {
    let socket = Netlink::subscribe(GROUPS.cast_unsigned())?;
    let links = Rtnetlink::open()?.interfaces()?;
    let mut up: BTreeSet<u32> =
        links.into_iter().filter(|it| it.is_up).map(|it| it.index).collect();
    let mut addresses = BTreeMap::<u32, BTreeSet<IpAddr>>::new();
    for it in Rtnetlink::open()?.addresses()? {
        addresses.entry(it.interface).or_default().insert(it.address);
    }
    let report = |subject, change| reporter.send(Report::Changed(subject, change));
    let mut buffer = vec![0; 32 * 1024];
    loop {
        // A removal has the same format as an addition.
        for (kind, body) in socket.receive(&mut buffer)? {
            match kind {
                RTM_NEWADDR | RTM_DELADDR => {
                    let Some(it) = address(RTM_NEWADDR, body) else { continue };
                    if kind == RTM_NEWADDR {
                        addresses.entry(it.interface).or_default().insert(it.address);
                    } else {
                        addresses.entry(it.interface).and_modify(|all| _ = all.remove(&it.address));
                        report(Subject::Address(it.address), Change::AddressRemoved)?;
                    }
                }
                // Messages with a family are about the link's membership in a bridge.
                RTM_NEWLINK | RTM_DELLINK if body.first() == Some(&0) => {
                    let Some(it) = link(RTM_NEWLINK, body) else { continue };
                    if kind == RTM_DELLINK {
                        addresses.remove(&it.index);
                    }
                    let is_up = it.is_up && kind == RTM_NEWLINK;
                    let is_news = if is_up { up.insert(it.index) } else { up.remove(&it.index) };
                    if is_news {
                        report(Subject::Link(it.name), Change::Link)?;
                        for address in addresses.get(&it.index).into_iter().flatten() {
                            report(Subject::Address(*address), Change::Link)?;
                        }
                    }
                }
                _ => {}
            }
        }
    }
}
