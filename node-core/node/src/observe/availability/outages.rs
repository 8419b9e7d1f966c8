//! Outages of an agent, in words: the cause, what Covey did, and what became of the data.

use std::{cmp::Reverse, collections::BTreeMap, time::Duration};

use covey_node_logic::node::{OutageCause, ServiceState};
use covey_types::{NodeId, Wall};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{
    history::{Interval, Note, NoteKind},
    report::Lifetime,
};

/// Greatest distance of an event from the outage that it explains; covers the delay of a sample.
const NOTE_TOLERANCE: Duration = Duration::from_secs(5);
/// Shortest wait that is the cause of an outage. Every move includes a shorter one.
const MIN_WAIT_MS: u64 = 5_000;

/// Unbroken time in which an agent should have served, and did not.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct Outage {
    pub from: Wall,
    /// End, or the latest time at which the outage was observed.
    pub to: Wall,
    pub is_ongoing: bool,
    /// `true` if unknown time adjoins the outage, so that it may have been longer.
    pub is_partial: bool,
    /// Cause, as a sentence without a full stop.
    pub cause: String,
    /// What Covey did, or how else the outage ended, as a sentence without a full stop.
    pub action: String,
    /// `None` if Covey keeps no data of the agent, or has not seen it run again.
    pub data: Option<OutageData>,
}

/// Effect of an outage on the data that Covey keeps.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case", tag = "kind")]
pub enum OutageData {
    /// The agent continued with its latest files.
    Complete,
    /// The agent continued from a snapshot: any changes after that time are missing.
    Missing { after: Wall },
    /// Like `Missing`, but the former host has returned, and has set the changes aside.
    KeptAside { after: Wall },
    /// The changes of a failed update were undone.
    Undone,
    /// The agent started without the state of its memory.
    StateLost,
}

/// Splits intervals into runs: the adjacent intervals of one outage, or any other single interval.
pub(super) fn runs(intervals: &[Interval]) -> impl Iterator<Item = &[Interval]> {
    intervals.chunk_by(|a, b| a.to == b.from && cause_of(a).is_some() && cause_of(b).is_some())
}

pub(super) fn cause_of(interval: &Interval) -> Option<&OutageCause> {
    if let ServiceState::Down(cause) = &interval.observation.state { Some(cause) } else { None }
}

/// Returns the outages of an agent, oldest first.
pub(super) fn list(
    lifetime: &Lifetime,
    has_data: bool,
    names: &BTreeMap<NodeId, String>,
) -> Vec<Outage> {
    let narrator = Narrator { lifetime, has_data, names };
    let mut outages: Vec<_> =
        runs(&lifetime.track.intervals).filter_map(|run| narrator.outage(run)).collect();

    // A later verdict replaces an earlier one: a loss that of a rollback, and a restore both.
    let mut notes: Vec<_> = lifetime.track.notes.iter().copied().collect();
    notes.sort_by_key(|note| match note.kind {
        NoteKind::RolledBack => 0,
        NoteKind::StateLost => 1,
        NoteKind::Restored { .. } | NoteKind::KeptAside { .. } | NoteKind::Removed => 2,
    });
    for note in notes {
        narrator.explain(&mut outages, note);
    }

    outages.sort_by_key(|outage| outage.from);
    outages
}

struct Narrator<'a> {
    lifetime: &'a Lifetime,
    has_data: bool,
    names: &'a BTreeMap<NodeId, String>,
}

impl Narrator<'_> {
    /// Describes a run; `None` unless it is an outage.
    fn outage(&self, run: &[Interval]) -> Option<Outage> {
        let (from, to) = (run.first()?.from, run.last()?.to);
        let mut cause = cause_of(run.iter().min_by_key(|interval| Reverse(weight(interval)))?)?;
        let before = self.state_at(Wall(from.0.saturating_sub(1)));
        let after = self.state_at(to);

        let has_moved = matches!(
            (before, after),
            (Some(ServiceState::Up(old)), Some(ServiceState::Up(new))) if old != new
        );
        if has_moved && *cause == OutageCause::Starting {
            cause = &OutageCause::Move;
        }

        let is_ongoing = to == self.lifetime.until;
        let action = match after {
            Some(ServiceState::Up(host)) => self.recovery(cause, *host, has_moved),
            Some(_) => "It was stopped".to_owned(),
            None if is_ongoing => "It is still down".to_owned(),
            None => "No computer saw the end".to_owned(),
        };

        let is_first = self.lifetime.track.intervals.first() == run.first();
        let has_resumed = matches!(after, Some(ServiceState::Up(_)));
        Some(Outage {
            from,
            to,
            is_ongoing,
            is_partial: before.is_none() && !is_first || after.is_none() && !is_ongoing,
            cause: self.cause(cause),
            action,
            data: (self.has_data && has_resumed).then_some(OutageData::Complete),
        })
    }

    /// Adds a note to the nearest outage. A loss of data is listed even if nobody saw an outage.
    fn explain(&self, outages: &mut Vec<Outage>, note: Note) {
        let distance = |outage: &Outage| outage.from.since(note.at).max(note.at.since(outage.to));
        let nearest = outages.iter_mut().min_by_key(|outage| distance(outage));
        let nearest = nearest.filter(|outage| distance(outage) <= NOTE_TOLERANCE);

        match (note.kind, nearest) {
            (NoteKind::RolledBack, Some(outage)) => {
                "The update failed, and Covey went back to the previous version"
                    .clone_into(&mut outage.action);
                outage.data = self.has_data.then_some(OutageData::Undone);
            }
            (NoteKind::StateLost, Some(outage))
                if !self.has_data || self.has_lost_files(outage) =>
            {
                outage.data = Some(OutageData::StateLost);
            }
            (NoteKind::Restored { node, taken }, Some(outage)) => {
                outage.data = Some(self.loss(note, node, taken));
            }
            (NoteKind::Restored { node, taken }, None) => outages.push(Outage {
                from: note.at,
                to: note.at,
                is_ongoing: false,
                is_partial: true,
                cause: self.cause(&OutageCause::Offline(node)),
                action: "Covey started it from a snapshot".to_owned(),
                data: Some(self.loss(note, node, taken)),
            }),
            _ => {}
        }
    }

    /// Returns `true` if an accepted loss took effect: the agent runs again, and not on the host
    /// that was missing, which would have brought the files back.
    fn has_lost_files(&self, outage: &Outage) -> bool {
        let Some(ServiceState::Up(host)) = self.state_at(outage.to) else { return false };
        let absences =
            [OutageCause::Offline(*host), OutageCause::Asleep(*host), OutageCause::ShutDown(*host)];

        let intervals = self.lifetime.track.intervals.iter();
        let run = intervals.filter(|interval| (outage.from..outage.to).contains(&interval.from));
        !run.filter_map(cause_of).any(|cause| absences.contains(cause))
    }

    /// Returns what became of the changes that `host` had made after its snapshot.
    fn loss(&self, restore: Note, host: NodeId, after: Wall) -> OutageData {
        // A conflict after the next loss of the same host belongs to that loss.
        let is_next_loss = |note: &Note| matches!(note.kind, NoteKind::Restored { node, taken } if node == host && taken > restore.at);
        let later_notes = self.lifetime.track.notes.range(restore..);
        let is_kept = later_notes
            .take_while(|note| !is_next_loss(note))
            .any(|note| note.kind == NoteKind::KeptAside { node: host });

        if is_kept { OutageData::KeptAside { after } } else { OutageData::Missing { after } }
    }

    fn cause(&self, cause: &OutageCause) -> String {
        match cause {
            OutageCause::Starting => "Restart".to_owned(),
            OutageCause::Waiting(reason) => format!("Could not start: {reason}"),
            OutageCause::Move => "Move to another computer".to_owned(),
            OutageCause::Update => "Update".to_owned(),
            OutageCause::Offline(node) => format!("{} went offline", self.name(*node)),
            OutageCause::Asleep(node) => format!("{} went to sleep", self.name(*node)),
            OutageCause::ShutDown(node) => format!("Covey was shut down on {}", self.name(*node)),
            OutageCause::Exit(text) | OutageCause::Fault(text) => {
                let mut letters = text.chars();
                let initial = letters.next().map(|letter| letter.to_ascii_uppercase());
                initial.into_iter().chain(letters).collect()
            }
        }
    }

    fn recovery(&self, cause: &OutageCause, host: NodeId, has_moved: bool) -> String {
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

    fn state_at(&self, time: Wall) -> Option<&ServiceState> {
        let intervals = &self.lifetime.track.intervals;
        let interval = intervals.get(intervals.partition_point(|interval| interval.to <= time))?;
        (interval.from <= time).then_some(&interval.observation.state)
    }

    fn name(&self, node: NodeId) -> &str {
        self.names.get(&node).map_or("a former computer", String::as_str)
    }
}

/// Returns how well an interval explains its outage. The first of the greatest weight is the cause.
fn weight(interval: &Interval) -> u8 {
    match cause_of(interval) {
        Some(OutageCause::Waiting(_)) if interval.length_ms() < MIN_WAIT_MS => 0,
        Some(OutageCause::Starting) | None => 1,
        Some(OutageCause::Waiting(_)) => 2,
        Some(OutageCause::Move | OutageCause::Update) => 3,
        Some(_) => 4,
    }
}
