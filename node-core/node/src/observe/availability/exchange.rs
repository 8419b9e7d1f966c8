//! Keeps the members' availability histories in sync (anti-entropy).
//!
//! A node sends a member the hash of each day in its history. The member responds, page by page,
//! with the *tracks* (the records of one agent on one day) of the days that differ. Each response
//! also carries the member's clock, so that a node with a wrong clock can correct its records.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use covey_os::clock;
use covey_types::{ClusterId, Name, NodeId, Wall, certificate::Role, wire};
use futures::future::join_all;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::{
    Availability, State,
    history::{DAY_MS, Digest, KEPT_DAYS, Track, UptimeHistory, day_of},
};
use crate::{
    base::{Base, ticks::Ticks},
    rpc::{NodeRpc, PeerQuery},
};

/// Interval between routine exchanges. It can be long, because every node observes all agents
/// itself and an exchange only refines its records.
const INTERVAL: Duration = Duration::from_mins(5);
/// How long we wait after a member comes online before we pull. This lets it load its history, and
/// lets one exchange cover several members that start together.
const ARRIVAL_DELAY: Duration = Duration::from_secs(2);
/// Maximum number of members in one exchange, which covers a typical home. In a larger cluster, the
/// members take turns.
const MAX_MEMBERS: usize = 8;
/// Size in bytes at which a page ends; well below the maximum size of a network message.
const PAGE_LEN: usize = 128 << 10;
/// Maximum number of pages from one member in one exchange; enough for a month of 10,000 agents.
const MAX_PAGES: usize = 256;
/// Smallest clock difference that we correct. A smaller difference may just be the time that the
/// response spent in transit.
const MIN_CLOCK_OFFSET_MS: u64 = 2_000;

/// Position of a track in a history.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct TrackKey {
    pub(super) day: u64,
    pub(super) name: Name,
}

/// Asks a member for the tracks of the days in which its history differs.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct HistoryQuery {
    pub(super) cluster: ClusterId,
    /// Hash of each day that the sender has, by the number of the day.
    pub(super) digests: BTreeMap<u64, Digest>,
    /// Last track of the previous page.
    pub(super) after: Option<TrackKey>,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct HistoryPage {
    pub(super) tracks: BTreeMap<TrackKey, Track>,
    pub(super) has_more: bool,
    /// Uncorrected clock of the member.
    clock: Wall,
}

impl PeerQuery for HistoryQuery {
    const NAME: &'static str = "availability";
    const ROLE: Role = Role::Observer;
    const TIMEOUT: Duration = Duration::from_millis(MIN_CLOCK_OFFSET_MS);
    type Response = HistoryPage;
}

/// Answers the queries of members.
pub(super) fn register(rpc: &NodeRpc, state: Arc<Mutex<State>>) {
    rpc.register(move |_, query: HistoryQuery| {
        let state = Arc::clone(&state);
        async move {
            let mut state = state.lock();
            if state.cluster != Some(query.cluster) {
                return None;
            }

            Some(page(&mut state.history, &query))
        }
    });
}

/// Pulls from the members until the node stops.
pub(super) async fn run(base: Base, availability: Availability) {
    let mut ticks = Ticks::new(INTERVAL, &base.inputs);
    loop {
        let arrival = async {
            availability.exchange_due.notified().await;
            tokio::time::sleep(ARRIVAL_DELAY).await;
        };
        let is_running = tokio::select! {
            is_running = ticks.next() => is_running,
            () = arrival => true,
        };
        if !is_running {
            return;
        }

        let offsets = availability.pull_from_members().await;
        availability.correct_clock(offsets);
    }
}

/// Returns the next tracks of the days whose hashes differ from the hashes in `query`.
pub(super) fn page(history: &mut UptimeHistory, query: &HistoryQuery) -> HistoryPage {
    let mut page = HistoryPage { tracks: BTreeMap::new(), has_more: false, clock: clock::wall() };
    let mut len = 0;

    let digests = history.digests();
    for (number, day) in &history.days {
        if digests.get(number) == query.digests.get(number) {
            continue;
        }

        for (name, track) in &day.tracks {
            let key = TrackKey { day: *number, name: name.clone() };
            let was_sent = query.after.as_ref().is_some_and(|last_sent| key <= *last_sent);
            if was_sent {
                continue;
            }
            if len >= PAGE_LEN {
                page.has_more = true;
                return page;
            }

            len += name.as_str().len() + wire::to_bytes(track).map_or(0, |bytes| bytes.len());
            page.tracks.insert(key, track.clone());
        }
    }

    page
}

impl Availability {
    /// Fetches and merges the members' histories. Observers are skipped, because they host no
    /// agents and record nothing. Returns by how many milliseconds each member's clock is ahead of
    /// ours.
    pub(super) async fn pull_from_members(&self) -> Vec<i64> {
        let mut members = self.rpc.peers();
        members.retain(|member| self.rpc.role_of(*member) > Some(Role::Observer));

        // We ask at most `MAX_MEMBERS`. Rotate the list by one in each interval, so that all get a
        // turn.
        let turn = usize::try_from(clock::wall().0 / 1_000 / INTERVAL.as_secs()).unwrap_or(0);
        let first = turn.checked_rem(members.len()).unwrap_or(0);
        members.rotate_left(first);
        members.truncate(MAX_MEMBERS);

        let pulls: Vec<_> = members.into_iter().map(|member| self.pull(member)).collect();
        join_all(pulls).await.into_iter().flatten().collect()
    }

    /// Merges the history of `member`, and returns by how many milliseconds its clock is ahead.
    /// Returns `None` if the exchange is incomplete, or the clock of the member is not set.
    async fn pull(&self, member: NodeId) -> Option<i64> {
        let mut query = {
            let mut state = self.state.lock();
            HistoryQuery { cluster: state.cluster?, digests: state.history.digests(), after: None }
        };

        for _ in 0..MAX_PAGES {
            let page = self.rpc.query(member, &query).await?;
            let offset_ms = page
                .clock
                .0
                .cast_signed()
                .saturating_sub(clock::wall().0.cast_signed());
            self.merge(query.cluster, &page);

            if !page.has_more {
                return if page.clock.is_set() { Some(offset_ms) } else { None };
            }

            query.after = page.tracks.into_keys().next_back();
        }

        None
    }

    /// Merges a page that a member of `cluster` has sent into our history.
    fn merge(&self, cluster: ClusterId, page: &HistoryPage) {
        // This node may have joined another cluster since it sent the query.
        let mut state = self.state.lock();
        if state.cluster != Some(cluster) {
            return;
        }

        // A member whose clock is ahead has recorded uptime in our future, which could hide outages
        // that have yet to happen. So cut its records off at the current time. If it is our clock
        // that is wrong, a later pull gets the rest.
        let end = state.now() + Duration::from_millis(MIN_CLOCK_OFFSET_MS);
        let today = day_of(state.now());
        let kept_days = today.saturating_sub(KEPT_DAYS)..=today;

        for (key, track) in &page.tracks {
            if kept_days.contains(&key.day) {
                state.history.merge(key.day, &key.name, &track.until(end));
            }
        }
    }

    /// Adjusts the time under which we record to the median of the members' clocks; the system
    /// clock is not touched. Otherwise, uptime recorded at the wrong time could hide an outage.
    fn correct_clock(&self, offsets_ms: Vec<i64>) {
        let Some(offset_ms) = common_offset(offsets_ms) else {
            return;
        };

        let mut state = self.state.lock();
        if state.clock_offset_ms.abs_diff(offset_ms) > MIN_CLOCK_OFFSET_MS {
            tracing::debug!(offset_ms, "availability follows the clocks of the members");
            state.clock_offset_ms = offset_ms;
            // The recording time has jumped, and no interval may span that jump.
            self.recorder.lock().interrupt();
        }
    }
}

/// Returns how far the median of all clocks, including ours, is ahead of our clock. Returns `None`
/// if there is no member to compare with.
///
/// With an even number of clocks we take the later of the middle two, because a computer without a
/// clock battery boots in the past. If the only member differs by more than a day, it is ignored.
pub(super) fn common_offset(mut offsets_ms: Vec<i64>) -> Option<i64> {
    match offsets_ms.as_slice() {
        [] => return None,
        [only] if only.unsigned_abs() > DAY_MS => return None,
        // Add our own clock, whose offset is zero.
        _ => offsets_ms.push(0),
    }

    offsets_ms.sort_unstable();
    offsets_ms.get(offsets_ms.len() / 2).copied()
}
