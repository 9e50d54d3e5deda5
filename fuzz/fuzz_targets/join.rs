//! Whoever knocks where machines join a cluster: questions in any order and of any shape.
#![no_main]

use std::net::{IpAddr, Ipv4Addr};

use base::Time;
use libfuzzer_sys::fuzz_target;
use setup::code::{JoinCode, Secret};
use setup::door::{Deed, Door, Input, Obstacle, Plan};
use setup::layout::{self, Here, Transport};
use setup::message::{Address, Files, Joiner, QUESTION_MAX, Question, Role, receive};

const HERE: IpAddr = IpAddr::V4(Ipv4Addr::new(10, 0, 0, 1));
const MASK: IpAddr = IpAddr::V4(Ipv4Addr::new(255, 255, 255, 0));

fn plan(joiner: &Joiner, _: Role, from: IpAddr) -> Result<Plan, Obstacle> {
    let old = layout::first("web", "m1", &[HERE], Transport::Knet).expect("names that fit");
    let here = Here { addresses: &[Address { ip: HERE, netmask: MASK }], resolve: &|_| None };
    let conf =
        layout::with(old.as_bytes(), &here, joiner, from)
            .map_err(|error| Obstacle::Refused(error.to_string()))?;
    let files = Files { conf, ring_key: vec![1], remote_key: None, sbd: None };
    Ok(Plan { old: old.into_bytes(), files })
}

// The first byte says how many of the callers' secrets are right: strangers have none.
fuzz_target!(|data: &[u8]| {
    let Some((first, mut bytes)) = data.split_first() else { return };
    let code = std::str::from_utf8(bytes).ok().and_then(|text| text.parse::<JoinCode>().ok());
    assert!(code.is_none_or(|code| code.to_string().parse::<JoinCode>().is_ok()));
    let is_invited = first & 1 == 1;
    let mut door = Door::default();
    let secret = Secret::new([7; 8]);
    door.handle_input(Time::ZERO, Input::NewCode(secret));
    for turn in 0.. {
        let Ok(mut question) = receive::<Question>(&mut bytes, QUESTION_MAX) else { return };
        if let Question::Join(joiner) | Question::JoinRemote(joiner) = &mut question {
            joiner.secret = if is_invited { secret } else { Secret::new([8; 8]) };
        }
        let now = Time::from_millis(turn * u64::from(*first) * 100);
        door.handle_input(now, Input::Request { caller: turn % 3, from: HERE, question, plan: &plan });
        while let Some(deed) = door.poll_output() {
            let lets_in = matches!(deed, Deed::Add { .. } | Deed::Connect(..) | Deed::Welcome(_));
            assert!(is_invited || !lets_in);
            match deed {
                Deed::Add { new, .. } => {
                    assert!(
                        corosync_conf::text::Conf::parse(&new)
                            .is_ok_and(|conf| conf.nodes().len() == 2)
                    );
                    door.handle_input(now, Input::NodeAdded(Ok(())));
                }
                Deed::Connect(..) => door.handle_input(now, Input::RemoteConnected(Ok(()))),
                _ => {}
            }
        }
    }
});
