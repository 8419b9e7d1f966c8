//! Outages of an agent, in words: the cause, what Covey did, and what became of the data.
//!
//! An outage is a *run* of adjacent intervals in which the agent was down. The most telling of
//! these intervals gives the cause, and the state after the run shows how it ended. *Notes*, which
//! are copies of events such as a restore, then add the effect on the data. Reports use this
//! module.

use std::{cmp::Reverse, collections::BTreeMap, time::Duration};

use covey_node_logic::node::{OutageCause, ServiceState};
use covey_types::{NodeId, Wall, agent::DataLoss};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{
    history::{Interval, Note, NoteKind},
    report::Lifetime,
};
use crate::observe::event_text::capitalized;

/// How far an event may lie outside an outage and still explain it. Outages are found by sampling,
/// so their bounds are not exact.
const NOTE_TOLERANCE: Duration = Duration::from_secs(5);
/// Shortest wait that counts as the cause of an outage, because every move includes a short wait.
const MIN_WAIT_MS: u64 = 5_000;

/// Unbroken time in which an agent should have served, and did not.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct Outage {
    pub from: Wall,
    /// End, or the latest time at which the outage was observed.
    pub to: Wall,
    pub is_ongoing: bool,
    /// `true` if the time just before or after was not observed, so the outage may have been
    /// longer.
    pub is_partial: bool,
    /// Cause, as a sentence without a full stop.
    pub cause: String,
    /// What Covey did, or how else the outage ended, as a sentence without a full stop.
    pub action: String,
    /// `None` if Covey keeps no data of the agent, or has not seen it run again.
    pub data: Option<OutageData>,
}

/// Effect of an outage on the data that Covey keeps.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case", tag = "kind")]
pub enum OutageData {
    /// The agent continued with the latest files of its data folder.
    Complete,
    /// The agent continued from a copy on another computer.
    Failover {
        loss: DataLoss,
        /// The loss, as a sentence without a full stop.
        text: String,
        /// Time after which changes may be missing; `None` if none of the lost host's are.
        after: Option<Wall>,
    },
    /// The changes of a failed update were undone.
    Undone,
    /// The agent started without its in-memory state.
    StateLost,
}

/// Splits intervals into runs: the adjacent intervals of one outage, or any other single interval.
pub(super) fn runs(intervals: &[Interval]) -> impl Iterator<Item = &[Interval]> {
    intervals.chunk_by(|a, b| a.to == b.from && cause_of(a).is_some() && cause_of(b).is_some())
}

/// Returns why the agent was down in `interval`; `None` if it was not down.
pub(super) fn cause_of(interval: &Interval) -> Option<&OutageCause> {
    match &interval.observation.state {
        ServiceState::Down(cause) => Some(cause),
        ServiceState::Up(_) | ServiceState::Stopped => None,
    }
}

/// Returns the outages of an agent, oldest first.
pub(super) fn list(
    lifetime: &Lifetime,
    has_data: bool,
    names: &BTreeMap<NodeId, String>,
) -> Vec<Outage> {
    let narrator = Narrator { lifetime, has_data, names };
    let mut outages: Vec<_> = runs(&lifetime.track.intervals)
        .filter_map(|run| narrator.describe_outage(run))
        .collect();

    // Several notes may concern the same outage, and each overwrites its `data`. So apply the most
    // important last: first rollbacks, then losses, then restores.
    let mut notes: Vec<_> = lifetime.track.notes.iter().copied().collect();
    notes.sort_by_key(|note| match note.kind {
        NoteKind::RolledBack => 0,
        NoteKind::StateLost => 1,
        NoteKind::Restored { .. } | NoteKind::Compared { .. } | NoteKind::Removed => 2,
    });
    for note in notes {
        narrator.apply_note(&mut outages, note);
    }

    outages.sort_by_key(|outage| outage.from);
    outages
}

/// Puts the outages of one agent into words.
struct Narrator<'a> {
    lifetime: &'a Lifetime,
    /// Whether Covey keeps data of the agent.
    has_data: bool,
    /// Names of the nodes.
    names: &'a BTreeMap<NodeId, String>,
}

impl Narrator<'_> {
    /// Describes a run; `None` unless it is an outage.
    fn describe_outage(&self, run: &[Interval]) -> Option<Outage> {
        // Take the interval that best explains the outage, and the earliest on a tie. `max_by_key`
        // would take the latest.
        let most_telling = run.iter().min_by_key(|interval| Reverse(weight(interval)))?;
        let mut cause = cause_of(most_telling)?;

        let from = run.first()?.from;
        let to = run.last()?.to;
        let before = self.state_at(Wall(from.0.saturating_sub(1)));
        let after = self.state_at(to);

        // What looks like a plain restart was a move if the agent came back on another host.
        let has_moved = matches!(
            (before, after),
            (Some(ServiceState::Up(old)), Some(ServiceState::Up(new))) if old != new
        );
        if has_moved && *cause == OutageCause::Starting {
            cause = &OutageCause::Move;
        }

        let is_ongoing = to == self.lifetime.until;
        let action = match after {
            Some(ServiceState::Up(host)) => self.describe_recovery(cause, *host, has_moved),
            Some(_) => "It was stopped".to_owned(),
            None if is_ongoing => "It is still down".to_owned(),
            None => "No computer saw when the outage ended".to_owned(),
        };

        let is_first = self.lifetime.track.intervals.first() == run.first();
        let is_start_unknown = before.is_none() && !is_first;
        let is_end_unknown = after.is_none() && !is_ongoing;
        let has_resumed = matches!(after, Some(ServiceState::Up(_)));

        Some(Outage {
            from,
            to,
            is_ongoing,
            is_partial: is_start_unknown || is_end_unknown,
            cause: self.describe_cause(cause),
            action,
            data: if self.has_data && has_resumed {
                Some(OutageData::Complete)
            } else {
                None
            },
        })
    }

    /// Adds a note to the nearest outage. A loss of data is listed even if nobody saw an outage.
    fn apply_note(&self, outages: &mut Vec<Outage>, note: Note) {
        let nearest = outages
            .iter_mut()
            .filter(|outage| distance(outage, note.at) <= NOTE_TOLERANCE)
            .min_by_key(|outage| distance(outage, note.at));

        match (note.kind, nearest) {
            (NoteKind::RolledBack, Some(outage)) => {
                let result = if outage.is_ongoing {
                    "the previous version does not run yet"
                } else {
                    "Covey went back to the previous version"
                };
                outage.action = format!("The update failed, and {result}");
                outage.data = if self.has_data { Some(OutageData::Undone) } else { None };
            }
            (NoteKind::StateLost, Some(outage))
                if !self.has_data || self.has_lost_files(outage) =>
            {
                outage.data = Some(OutageData::StateLost);
            }
            // A loss earlier in the same outage stays visible.
            (NoteKind::Restored { loss: DataLoss::Replicated, .. }, Some(outage))
                if outage.data != Some(OutageData::Complete) => {}
            (NoteKind::Restored { .. }, Some(outage)) => outage.data = self.data_after(note),
            (NoteKind::Restored { node, loss, .. }, None) if loss != DataLoss::Replicated => {
                outages.push(Outage {
                    from: note.at,
                    to: note.at,
                    is_ongoing: false,
                    is_partial: true,
                    cause: self.describe_cause(&OutageCause::Offline(node)),
                    action: "Covey started it from a snapshot".to_owned(),
                    data: self.data_after(note),
                });
            }
            _ => {}
        }
    }

    /// Returns `true` if the agent really lost its files after a user had accepted that loss. It
    /// has not if it is still down, or if the missing host returned with the files and runs it
    /// again.
    fn has_lost_files(&self, outage: &Outage) -> bool {
        let Some(ServiceState::Up(host)) = self.state_at(outage.to) else {
            return false;
        };
        let absences =
            [OutageCause::Offline(*host), OutageCause::Asleep(*host), OutageCause::ShutDown(*host)];

        let intervals = &self.lifetime.track.intervals;
        let was_host_missing = intervals
            .iter()
            .filter(|interval| (outage.from..outage.to).contains(&interval.from))
            .filter_map(cause_of)
            .any(|cause| absences.contains(cause));
        !was_host_missing
    }

    /// Returns the loss of a restore: its estimate, until a later note has the lost host's verdict.
    fn data_after(&self, restore: Note) -> Option<OutageData> {
        let NoteKind::Restored { node: host, current_at, mut loss } = restore.kind else {
            return None;
        };

        for note in self.lifetime.track.notes.range(restore..).skip(1) {
            match note.kind {
                NoteKind::Compared { node, loss: verdict } if node == host => {
                    loss = verdict;
                    break;
                }
                // The same host was lost a second time, so later notes are about that second loss.
                NoteKind::Restored { node, current_at: later, .. }
                    if node == host && later > restore.at =>
                {
                    break;
                }
                _ => {}
            }
        }

        let lacks_changes = matches!(
            loss,
            DataLoss::Unknown
                | DataLoss::AtMost { .. }
                | DataLoss::LastSeconds
                | DataLoss::Conflict
        );
        let text = format!("It {}", loss.predicate(self.name(host)));
        Some(OutageData::Failover { loss, text, after: lacks_changes.then_some(current_at) })
    }

    fn describe_cause(&self, cause: &OutageCause) -> String {
        match cause {
            OutageCause::Starting => "Restart".to_owned(),
            OutageCause::Waiting(reason) => format!("Could not start: {reason}"),
            OutageCause::Move => "Move to another computer".to_owned(),
            OutageCause::Update => "Update".to_owned(),
            OutageCause::Offline(node) => format!("{} went offline", self.name(*node)),
            OutageCause::Asleep(node) => format!("{} went to sleep", self.name(*node)),
            OutageCause::ShutDown(node) => format!("Covey was shut down on {}", self.name(*node)),
            OutageCause::Exit(text) | OutageCause::Fault(text) => capitalized(text),
        }
    }

    /// Describes how an outage ended, after which the agent ran on `host`.
    fn describe_recovery(&self, cause: &OutageCause, host: NodeId, has_moved: bool) -> String {
        let name = self.name(host);
        match cause {
            OutageCause::Offline(node)
            | OutageCause::Asleep(node)
            | OutageCause::ShutDown(node) => {
                if *node == host {
                    format!("It continued when {name} was back")
                } else {
                    format!("Covey moved it to {name}")
                }
            }
            _ if has_moved => format!("Covey moved it to {name}"),
            OutageCause::Fault(_) => format!("It recovered on {name}"),
            OutageCause::Update => format!("Covey started the new version on {name}"),
            OutageCause::Move => format!("It continued on {name}"),
            OutageCause::Waiting(_) => format!("Covey started it on {name}"),
            OutageCause::Starting | OutageCause::Exit(_) => format!("Covey restarted it on {name}"),
        }
    }

    /// Returns the state of the agent at `time`; `None` if no computer observed it.
    fn state_at(&self, time: Wall) -> Option<&ServiceState> {
        let intervals = &self.lifetime.track.intervals;
        let index = intervals.partition_point(|interval| interval.to <= time);
        match intervals.get(index) {
            Some(interval) if interval.from <= time => Some(&interval.observation.state),
            _ => None,
        }
    }

    fn name(&self, node: NodeId) -> &str {
        self.names.get(&node).map_or("a former computer", String::as_str)
    }
}

/// Returns how far `time` lies before or after an outage; zero during the outage.
fn distance(outage: &Outage, time: Wall) -> Duration {
    outage.from.since(time).max(time.since(outage.to))
}

/// Returns how well an interval explains its outage; a greater weight is a better explanation.
fn weight(interval: &Interval) -> u8 {
    match cause_of(interval) {
        Some(OutageCause::Waiting(_)) if interval.length_ms() < MIN_WAIT_MS => 0,
        Some(OutageCause::Starting) | None => 1,
        Some(OutageCause::Waiting(_)) => 2,
        Some(OutageCause::Move | OutageCause::Update) => 3,
        Some(_) => 4,
    }
}
