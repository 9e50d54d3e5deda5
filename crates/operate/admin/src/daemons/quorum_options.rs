//! Reads the options of votequorum that the forecast needs.

use corosync_client::cmap::Cmap;
use corosync_client::votequorum::{FLAG_AUTO_TIE_BREAKER, FLAG_WAIT_FOR_ALL, Info};
use status::readings::QuorumOptions;

/// `members` has the id and the votes of each member.
pub(super) fn read(cmap: &mut Cmap, own: &Info, members: &[(u32, u32)]) -> QuorumOptions {
    let tie_breaker = (own.flags & FLAG_AUTO_TIE_BREAKER != 0).then(|| {
        let named = cmap.get_str("quorum.auto_tie_breaker_node").ok().flatten();
        tie_breaker(named.as_deref(), &Vec::from_iter(members.iter().map(|it| it.0)))
    });
    QuorumOptions {
        tie_breaker: tie_breaker.flatten(),
        waits_for_all: own.flags & FLAG_WAIT_FOR_ALL != 0,
    }
}

fn tie_breaker(option: Option<&str>, members: &[u32]) -> Option<u32> {
    match option.unwrap_or("lowest") {
        "lowest" => members.iter().copied().min(),
        "highest" => members.iter().copied().max(),
        list => {
            let mut ids = list.split_ascii_whitespace().map_while(|it| it.parse().ok());
            ids.find(|id| members.contains(id))
        }
    }
}

#[test]
fn the_first_listed_member_breaks_a_tie() {
    let found =
        [None, Some("highest"), Some("7 3 2"), Some("x")].map(|it| tie_breaker(it, &[2, 3, 4]));
    assert_eq!(found, [Some(2), Some(4), Some(3), None]);
}
