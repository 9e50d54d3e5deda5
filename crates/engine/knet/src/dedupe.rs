//! Duplicate detection. Two circular bitmaps cover a peer's last 4096 sequence numbers: one for
//! delivered messages and one for messages whose reassembly has started.
//!
//! Source: `spec/knet.md` §4.2.

use base::Time;
use std::time::Duration;

const SLOTS: u16 = 4096;
const WORDS: usize = SLOTS as usize / 64;
/// A ping may arrive this long after a later packet.
const REORDER_TIME: Duration = Duration::from_secs(2);

/// Selects one of the two bitmaps.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Bitmap {
    /// Messages passed to the layer above knet.
    Delivered,
    /// Messages of which a fragment was received.
    Started,
}

/// The recently seen sequence numbers of one peer.
#[derive(Clone, Debug)]
pub struct Window {
    newest: u16,
    bitmaps: [[u64; WORDS]; 2],
    /// The number that the peer's next periodic ping should reach, and when it was set.
    announced: Option<(u16, Time)>,
}

impl Default for Window {
    fn default() -> Window {
        Window { newest: 0, bitmaps: [[0; WORDS]; 2], announced: None }
    }
}

impl Window {
    /// Resets the window to the peer's sequence number `seq` (0 if it has not sent yet).
    pub fn reset(&mut self, seq: u16) {
        *self = Window { newest: seq, ..Window::default() };
    }

    /// The newest number seen, 0 for none.
    pub fn newest(&self) -> u16 {
        self.newest
    }

    /// Whether `seq` is unmarked in a bitmap. Advances the window if `seq` is at most 4096
    /// ahead of it. Any other number outside the window resets the window and counts as new.
    pub fn is_new(&mut self, seq: u16, bitmap: Bitmap) -> bool {
        if self.newest == 0 {
            self.newest = seq;
        }
        let behind = if seq < self.newest {
            // Step 4 in `spec/knet.md` §4.2 subtracts 1 in this case only. We do the same, so that
            // we accept the same packets as kronosnet.
            self.newest.wrapping_sub(seq).wrapping_sub(1)
        } else {
            self.newest.wrapping_sub(seq)
        };
        if behind < SLOTS {
            return !self.get(seq, bitmap);
        }
        if behind <= u16::MAX - SLOTS {
            self.reset(seq);
        }
        let mut at = self.newest;
        while at != seq {
            at = at.wrapping_add(1);
            self.clear(at);
        }
        self.newest = seq;
        // After a wraparound, that number would seem to be ahead.
        self.announced
            .take_if(|(number, _)| seq.wrapping_sub(*number).cast_signed() > SLOTS as i16);
        true
    }

    /// Records the number in a periodic ping. Returns whether the peer uses old numbers again.
    ///
    /// A node that was paused may have missed the pings with the number 0, which announce a restart.
    /// It would then drop the peer's new messages as duplicates.
    pub fn shows_restart(&mut self, now: Time, seq: u16) -> bool {
        let is_ahead = |number: u16| (1..=SLOTS).contains(&number.wrapping_sub(seq));
        if let Some((highest, at)) = self.announced
            && is_ahead(highest)
        {
            return now.since(at) > REORDER_TIME;
        }
        // The peer may have ended before a ping had the number of its last message.
        let highest = if self.newest != 0 && is_ahead(self.newest) { self.newest } else { seq };
        self.announced = Some((highest, now));
        false
    }

    /// Remembers a number.
    pub fn mark(&mut self, seq: u16, bitmap: Bitmap) {
        let (word, bit) = place(seq);
        self.bitmaps[bitmap as usize][word] |= bit;
    }

    /// Whether `seq` is one of the `count` numbers that end at the newest, modulo 2^16.
    pub fn is_recent(&self, seq: u16, count: u16) -> bool {
        self.newest.wrapping_sub(seq) < count
    }

    fn get(&self, seq: u16, bitmap: Bitmap) -> bool {
        let (word, bit) = place(seq);
        self.bitmaps[bitmap as usize][word] & bit != 0
    }

    fn clear(&mut self, seq: u16) {
        let (word, bit) = place(seq);
        for bitmap in &mut self.bitmaps {
            bitmap[word] &= !bit;
        }
    }
}

/// The index of the bitmap word for `seq`, and the mask of its bit.
fn place(seq: u16) -> (usize, u64) {
    let slot = usize::from(seq % SLOTS);
    (slot / 64, 1 << (slot % 64))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn see(window: &mut Window, seq: u16) -> bool {
        let new = window.is_new(seq, Bitmap::Delivered);
        if new {
            window.mark(seq, Bitmap::Delivered);
        }
        new
    }

    #[test]
    fn each_number_is_new_once() {
        let mut window = Window::default();
        for seq in [1, 2, 5, 3, 4, 1000, 999] {
            assert!(see(&mut window, seq), "{seq}");
            assert!(!see(&mut window, seq), "{seq} again");
        }
        assert!(see(&mut window, 6), "skipped before");
        assert!(window.is_new(6, Bitmap::Started), "the bitmaps are independent");
    }

    #[test]
    fn pings_that_stay_behind_show_a_restart_but_a_late_ping_does_not() {
        let mut window = Window::default();
        let pings = [(0, 345), (5000, 345), (5100, 340), (6000, 17), (7100, 30)];
        let shown = pings.map(|(at, seq)| window.shows_restart(Time::from_millis(at), seq));
        assert_eq!(shown, [false, false, false, false, true]);
    }

    #[test]
    fn pings_that_stay_behind_the_messages_show_a_restart() {
        for (later, is_restart) in [(30, true), (300, false)] {
            let mut window = Window::default();
            assert!(!window.shows_restart(Time::ZERO, 5));
            assert!((6..=300).all(|seq| see(&mut window, seq)));
            assert!(!window.shows_restart(Time::from_millis(1000), 17), "it may be late");
            assert_eq!(window.shows_restart(Time::from_millis(3100), later), is_restart);
        }
    }

    #[test]
    fn a_wraparound_between_two_pings_is_not_a_restart() {
        let mut window = Window::default();
        assert!(!window.shows_restart(Time::ZERO, 345));
        assert!((346..=u16::MAX).chain(1..=17).all(|seq| see(&mut window, seq)));
        assert!(!window.shows_restart(Time::from_millis(5000), 17));
    }

    #[test]
    fn numbers_wrap_without_zero() {
        let mut window = Window::default();
        let mut seq: u16 = 60_000;
        for _ in 0..200_000u32 {
            seq = seq.checked_add(1).unwrap_or(1);
            assert!(see(&mut window, seq), "{seq}");
            assert!(!see(&mut window, seq), "{seq} again");
        }
    }

    #[test]
    fn a_jump_resets_the_window() {
        let mut window = Window::default();
        assert!(see(&mut window, 100));
        assert!(see(&mut window, 30_000));
        assert!(see(&mut window, 100), "far behind: the sender started again");
        assert!(!see(&mut window, 100));
        window.reset(0);
        assert!(see(&mut window, 100));
    }

    #[test]
    fn recent_means_the_last_few() {
        let mut window = Window::default();
        window.reset(10);
        assert!(window.is_recent(10, 33) && window.is_recent(65_535, 33));
        assert!(!window.is_recent(11, 33) && !window.is_recent(65_500, 33));
    }
}
