//! Hybrid logical clocks: stamps that follow causality.
//!
//! Kulkarni, Demirbas, Madappa, Avva, Leone: *Logical Physical Clocks* (2014), section 3.
//!
//! No node can tell which of two wall clocks is right, so ordering and dating use separate clocks.
//! [`Clock`] orders writes and instances: it follows the most advanced clock in the cluster, and
//! never goes back. [`EventClock`] dates events: it stays near the local wall clock, and goes back
//! when that clock does.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::{
    ids::NodeId,
    time::{Instant, Now, Wall},
};

/// Time and writer of a value; the greater of two stamps is the later write.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Stamp {
    /// Wall time in milliseconds, or the greatest observed wall time.
    pub wall: Wall,
    /// Orders stamps of the same millisecond.
    pub counter: u32,
    /// Writer; breaks ties.
    pub node: NodeId,
}

impl Stamp {
    /// Returns the lowest stamp of `node`, for a write that must lose to every regular write.
    #[must_use]
    pub fn oldest(node: NodeId) -> Self {
        Self { wall: Wall(0), counter: 0, node }
    }

    /// Returns a stamp of `node` that loses to every regular write. Between two such stamps, the
    /// order is reversed: the stamp from the earlier second wins.
    #[must_use]
    pub fn yielding(node: NodeId, now: Wall) -> Self {
        let seconds = u32::try_from(now.0 / 1_000).unwrap_or(u32::MAX);
        Self { counter: u32::MAX - seconds, ..Self::oldest(node) }
    }

    /// Returns the stamp of `node` that directly follows this one.
    #[must_use]
    pub fn successor(self, node: NodeId) -> Self {
        Self { node, ..self }.advance(self.wall)
    }

    /// Returns a stamp of `node` after all stamps of the millisecond `wall`.
    fn last_of(wall: Wall, node: NodeId) -> Self {
        Self { wall, counter: u32::MAX, node }
    }

    /// Advances to the next stamp, at `wall` or later, and returns that stamp.
    fn advance(&mut self, wall: Wall) -> Self {
        if wall > self.wall {
            self.wall = wall;
            self.counter = 0;
        } else if let Some(counter) = self.counter.checked_add(1) {
            self.counter = counter;
        } else {
            // The counter is exhausted, so the stamp moves on to the next millisecond.
            self.wall = Wall(self.wall.0.saturating_add(1));
            self.counter = 0;
        }

        *self
    }

    /// Adopts the time of `other` if that is later. Returns `true` if the time changed.
    fn catch_up(&mut self, other: Self) -> bool {
        let is_later = (other.wall, other.counter) > (self.wall, self.counter);
        if is_later {
            self.wall = other.wall;
            self.counter = other.counter;
        }
        is_later
    }
}

/// Issues stamps greater than every stamp issued or observed before.
///
/// A wall clock that was far ahead leaves the stamps of all nodes ahead of real time. The stamps
/// then advance with the monotonic clock, so that the later of two concurrent writes still wins.
/// They advance at a reduced rate, so that real time catches up.
#[derive(Clone, Debug)]
pub struct Clock {
    last: Stamp,
    anchor: Anchor,
}

/// Latest time that moved a [`Clock`] forward, from an observed stamp or from the wall clock.
#[derive(Clone, Copy, Debug)]
struct Anchor {
    wall: Wall,
    /// Monotonic instant at which the clock moved to `wall`.
    at: Instant,
}

impl Clock {
    /// How far a stamp may be ahead of the wall clock (its *lead*) while the two count as agreeing.
    pub const MAX_AHEAD: Duration = Wall::TOLERANCE;
    /// Lead beyond which a stamp is rejected. No system clock can be 300 years ahead, and agents'
    /// epochs, which are derived from stamps, could not hold much more.
    const MAX_PLAUSIBLE_LEAD: Duration = Duration::from_hours(300 * 365 * 24);
    /// Lead beyond which a stamp is still accepted, but no longer advances this clock.
    ///
    /// If we followed every accepted stamp, one member could push all clocks right up to the point
    /// of rejection, and the nodes would then reject each other's stamps.
    pub const MAX_FOLLOWED_LEAD: Duration = Duration::from_hours(200 * 365 * 24);
    /// Factor by which the clock runs slower than real time while it is ahead of the wall clock.
    const SLOWDOWN_FACTOR: u32 = 16;

    /// Creates a clock for `node` that has observed every stamp up to and including the millisecond
    /// `last`.
    #[must_use]
    pub fn new(node: NodeId, last: Wall) -> Self {
        Self { last: Stamp::last_of(last, node), anchor: Anchor { wall: last, at: Instant(0) } }
    }

    /// Returns the latest stamp issued or observed, with this node as the writer.
    #[must_use]
    pub fn last(&self) -> Stamp {
        self.last
    }

    /// Returns the next stamp.
    pub fn stamp(&mut self, now: Now) -> Stamp {
        if now.wall > self.last.wall {
            self.anchor = Anchor { wall: now.wall, at: now.at };
        }
        self.last.advance(self.time(now))
    }

    /// Observes `stamp`, so that later stamps of this clock are greater, up to
    /// [`Self::MAX_FOLLOWED_LEAD`]. Returns `false` if the stamp is so far ahead that no real clock
    /// can have issued it, and it should be rejected.
    #[must_use]
    pub fn observe(&mut self, now: Now, stamp: Stamp) -> bool {
        let lead = stamp.wall.since(now.wall);
        if lead > Self::MAX_FOLLOWED_LEAD {
            return lead <= Self::MAX_PLAUSIBLE_LEAD;
        }

        let own_time = self.time(now);
        let has_advanced = self.last.catch_up(stamp);
        if has_advanced && stamp.wall > own_time {
            self.anchor = Anchor { wall: stamp.wall, at: now.at };
        }

        true
    }

    /// Returns the time for the next stamp: the wall clock, or the slowly advancing anchor while
    /// that is far ahead of the wall clock.
    fn time(&self, now: Now) -> Wall {
        let elapsed = now.at.since(self.anchor.at);
        let time = self.anchor.wall + elapsed / Self::SLOWDOWN_FACTOR;
        if time.since(now.wall) > Self::MAX_AHEAD {
            time
        } else {
            now.wall
        }
    }
}

/// Clock that dates events by the wall clock. An event is dated after its causes, provided that the
/// clocks of the nodes roughly agree.
///
/// While the wall clock is not set, the dates continue from the latest known date.
#[derive(Clone, Debug)]
pub struct EventClock {
    last: Stamp,
}

impl EventClock {
    /// Creates a clock for `node` whose latest event has the date `last`.
    #[must_use]
    pub fn new(node: NodeId, last: Wall) -> Self {
        Self { last: Stamp::last_of(last, node) }
    }

    /// Returns the next stamp.
    pub fn stamp(&mut self, now: Wall) -> Stamp {
        // If the wall clock was set back, forget the last date, so that the dates follow the clock.
        if now.is_far_behind(self.last.wall) {
            self.last.wall = Wall(0);
        }
        self.last.advance(now)
    }

    /// Observes `stamp`, so that later stamps are greater, unless it is far ahead of `now`.
    pub fn observe(&mut self, now: Wall, stamp: Stamp) {
        if !now.is_far_behind(stamp.wall) {
            self.last.catch_up(stamp);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NODE: NodeId = NodeId([1; 32]);
    const OTHER: NodeId = NodeId([2; 32]);
    const TODAY: u64 = 1_750_000_000_000;
    const HOUR: u64 = 3_600_000;

    /// Time `ms` after the start, by a clock that is `offset` ahead.
    fn at(ms: u64, offset: u64) -> Now {
        Now { at: Instant(ms * 1_000), wall: Wall(TODAY + ms + offset) }
    }

    #[test]
    fn yielding_stamp_loses_to_earlier_and_to_regular_ones() {
        let earlier = Stamp::yielding(NODE, Wall(TODAY));

        assert!(Stamp::yielding(NODE, Wall(TODAY + HOUR)) < earlier);
        assert!(Stamp::yielding(OTHER, Wall(TODAY + HOUR)) < earlier);
        assert!(earlier < Stamp { wall: Wall(1), counter: 0, node: NODE });
    }

    #[test]
    fn stamps_grow_when_the_wall_clock_goes_back() {
        let mut clock = Clock::new(NODE, Wall(0));
        let first = clock.stamp(at(0, HOUR));

        assert!(clock.stamp(at(1, 0)) > first);
    }

    #[test]
    fn clock_resumes_after_every_stamp_of_its_stored_millisecond() {
        let mut old_clock = Clock::new(NODE, Wall(0));
        let last = (0..3).map(|_| old_clock.stamp(at(0, 1_000))).max();

        let mut restarted_clock = Clock::new(NODE, Wall(TODAY + 1_000));

        assert!(Some(restarted_clock.stamp(at(0, 0))) > last);
    }

    #[test]
    fn later_of_two_concurrent_writes_wins_after_a_wrong_clock() {
        let mut clock = Clock::new(NODE, Wall(0));
        let mut other_clock = Clock::new(OTHER, Wall(0));
        let future_stamp = clock.stamp(at(0, HOUR));
        assert!(other_clock.observe(at(1, 0), future_stamp));

        let earlier = (0..9).map(|_| other_clock.stamp(at(5_000, 0))).max();
        let later = clock.stamp(at(6_000, 0));

        assert!(Some(future_stamp) < earlier && earlier < Some(later));
    }

    #[test]
    fn time_catches_up_with_the_stamps() {
        let mut clock = Clock::new(NODE, Wall(0));
        clock.stamp(at(0, HOUR));

        let now = at(HOUR + HOUR / 10, 0);

        assert_eq!(clock.stamp(now).wall, now.wall);
    }

    #[test]
    fn impossible_stamp_is_refused_and_leaves_the_clock_alone() {
        let mut clock = Clock::new(NODE, Wall(0));

        assert!(!clock.observe(at(0, 0), Stamp::last_of(Wall(u64::MAX), OTHER)));

        assert_eq!(clock.stamp(at(0, 0)).wall, Wall(TODAY));
    }

    #[test]
    fn stamp_near_the_limit_is_accepted_and_leaves_the_clock_alone() {
        let mut clock = Clock::new(NODE, Wall(0));
        let stamp = Stamp::last_of(Wall(TODAY + 300 * 365 * 24 * HOUR), OTHER);

        assert!(clock.observe(at(0, 0), stamp));

        assert_eq!(clock.stamp(at(0, 0)).wall, Wall(TODAY));
        assert!(stamp.successor(NODE) > stamp);
    }

    #[test]
    fn event_clock_follows_near_stamps_and_ignores_far_future_ones() {
        let mut clock = EventClock::new(NODE, Wall(TODAY + HOUR));
        assert_eq!(clock.stamp(Wall(TODAY)).wall, Wall(TODAY));

        let near_stamp = Stamp { wall: Wall(TODAY + 5_000), counter: 7, node: OTHER };
        clock.observe(Wall(TODAY), near_stamp);
        clock.observe(Wall(TODAY), Stamp::last_of(Wall(TODAY + HOUR), OTHER));

        assert_eq!(clock.stamp(Wall(TODAY)), Stamp { counter: 8, node: NODE, ..near_stamp });
    }

    #[test]
    fn events_of_a_clock_in_1970_continue_from_the_last_date() {
        let mut clock = EventClock::new(NODE, Wall(TODAY));

        assert_eq!(clock.stamp(Wall(9_000)).wall, Wall(TODAY + 1));
    }
}
