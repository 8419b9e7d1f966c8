//! Model of the data: every acknowledged write, and the reasons for which it may be missing.

mod sides;
#[cfg(test)]
mod tests;

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

pub(crate) use self::sides::Absence;
use crate::{Computer, Rule, SnapshotKind, Violation, Write, WriteId};

/// Writes of a history, and the events that bear on them.
#[derive(Debug, Default)]
pub(crate) struct Model {
    /// Writes that must still exist.
    owed: BTreeMap<WriteId, Copies>,
    writes: BTreeMap<WriteId, Write>,
    /// Versions whose update must have left a way back.
    pub(crate) updates: BTreeSet<u32>,
    pub(crate) round: Round,
}

/// Events since the last check.
#[derive(Debug, Default)]
pub(crate) struct Round {
    pub(crate) absences: Vec<Absence>,
    pub(crate) causes: BTreeSet<Cause>,
    /// Writes of a person to the original folder of a stack that ran elsewhere.
    pub(crate) edits: BTreeSet<WriteId>,
    /// Writes that were called safe when a disk was lost.
    promised: BTreeSet<WriteId>,
}

/// Reason, other than an absent computer, for which the agent may continue without some writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Cause {
    /// An update may have been undone.
    Trial,
    /// A person has chosen the data with which the agent continues.
    Choice,
    /// A person has removed the agent.
    Removal,
    /// A disk was lost, or went back in time.
    LostDisk,
}

/// Disks that must have a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Copies {
    /// The disk of this computer.
    On(Computer),
    /// Any one disk.
    One,
    /// Any two disks.
    Two,
}

/// Data of the agent after a recovery.
#[derive(Debug, Default)]
pub(crate) struct Observation {
    /// Writes in the folders of the running instances, the oldest first.
    pub(crate) data: Vec<WriteId>,
    /// Writes in the original folder of a stack.
    pub(crate) original: Vec<WriteId>,
    pub(crate) snapshots: Vec<(SnapshotKind, Vec<WriteId>)>,
}

impl Observation {
    fn snapshots_of(&self, kind: SnapshotKind) -> impl Iterator<Item = &Vec<WriteId>> {
        self.snapshots
            .iter()
            .filter(move |(each, _)| *each == kind)
            .map(|(_, writes)| writes)
    }
}

impl Model {
    pub(crate) fn acknowledge(&mut self, write: Write) {
        self.owed.insert(write.id, Copies::On(write.computer));
        self.writes.insert(write.id, write);
    }

    /// Records the statement that two computers have those of `writes` that were made up to `until`.
    pub(crate) fn call_safe(&mut self, writes: &[WriteId], until: Duration) {
        // The cluster cannot know that an absent computer has lost its disk.
        if self.round.causes.contains(&Cause::LostDisk) {
            return;
        }
        for write in writes.iter().filter_map(|id| self.writes.get(id)) {
            if let Some(copies) = self.owed.get_mut(&write.id).filter(|_| write.at <= until) {
                *copies = Copies::Two;
            }
        }
    }

    /// Gives up the writes that may have been on this disk alone.
    pub(crate) fn lose_disk(&mut self, computer: Computer) {
        self.round.causes.insert(Cause::LostDisk);
        self.updates.clear();
        self.owed
            .retain(|_, copies| ![Copies::One, Copies::On(computer)].contains(copies));
        for (id, copies) in self.owed.iter_mut().filter(|(_, copies)| **copies == Copies::Two) {
            *copies = Copies::One;
            self.round.promised.insert(*id);
        }
    }

    /// Records that a computer leaves in good order: one of the others must have each of its writes.
    pub(crate) fn retire(&mut self, computer: Computer) {
        // The original folder of a stack leaves with its computer.
        if computer == 0 && !self.round.edits.is_empty() {
            self.give_up(&Vec::from_iter(self.round.edits.clone()));
        }

        for copies in self.owed.values_mut() {
            if [Copies::Two, Copies::On(computer)].contains(copies) {
                *copies = Copies::One;
            }
        }
    }

    /// Gives up all writes but those of a snapshot that a person restores.
    pub(crate) fn restore(&mut self, snapshot: &[WriteId]) {
        self.round.causes.insert(Cause::Choice);
        self.owed.retain(|id, _| snapshot.contains(id));
    }

    /// Gives up the writes of a side that a person discards.
    pub(crate) fn give_up(&mut self, side: &[WriteId]) {
        self.round.causes.insert(Cause::Choice);
        self.owed.retain(|id, _| !side.contains(id));
    }

    /// Checks the data after a recovery. The person then gives up all that the agent lacks.
    pub(crate) fn check(&mut self, seen: &Observation) -> Result<(), Violation> {
        let data: BTreeSet<WriteId> = seen.data.iter().copied().collect();
        self.check_writes(seen, &data)?;
        self.check_edits(seen)?;
        for conflict in seen.snapshots_of(SnapshotKind::Conflict) {
            if conflict.iter().any(|id| self.round.edits.contains(id)) {
                continue;
            }

            let is_lost = |id: &&WriteId| self.owed.contains_key(id) && !data.contains(id);
            let lost = self.resolve(conflict.iter().filter(is_lost).copied());
            let kept = self.resolve(seen.data.iter().filter(|id| !conflict.contains(id)).copied());
            sides::check(&self.round, &lost, &kept)?;
        }
        self.check_ways_back(seen)?;

        self.owed.retain(|id, _| data.contains(id));
        self.round = Round::default();
        Ok(())
    }

    fn check_writes(&self, seen: &Observation, data: &BTreeSet<WriteId>) -> Result<(), Violation> {
        let mut listed = data.clone();
        listed.extend(seen.original.iter().filter(|id| self.round.edits.contains(id)));
        listed.extend(seen.snapshots_of(SnapshotKind::Conflict).flatten());
        if self.round.causes.contains(&Cause::Removal) {
            listed.extend(seen.snapshots_of(SnapshotKind::Removed).flatten());
        }

        let missing = self.resolve(self.owed.keys().filter(|id| !listed.contains(id)).copied());
        let Some(first) = missing.first() else { return Ok(()) };
        let was_safe = self.round.promised.contains(&first.id);
        let rule = if was_safe {
            Rule::SafeDataSurvives
        } else {
            Rule::WriteIsKept
        };
        let place = match seen.snapshots.iter().find(|(_, writes)| writes.contains(&first.id)) {
            Some((kind, _)) => format!("only in a snapshot of the kind {kind:?}"),
            None => "nowhere".to_owned(),
        };
        Err(Violation::new(rule, format!("writes are {place}: {}", describe(&missing))))
    }

    fn check_edits(&self, seen: &Observation) -> Result<(), Violation> {
        let Round { absences, causes, edits, .. } = &self.round;
        let violation = |text| Err(Violation::new(Rule::EditAwaitsDecision, text));
        if causes.iter().any(|cause| *cause != Cause::Trial) {
            return Ok(());
        }

        if edits.iter().any(|id| !seen.original.contains(id)) {
            return violation("an edit is overwritten");
        }
        // A computer that knows of no successor runs the stack on its folder.
        if absences.is_empty() && edits.iter().any(|id| seen.data.contains(id)) {
            return violation("an edit prevails");
        }
        Ok(())
    }

    fn check_ways_back(&self, seen: &Observation) -> Result<(), Violation> {
        for version in &self.updates {
            let is_new = |id| self.writes.get(id).is_some_and(|write| write.version == *version);
            let Some(first_new) = seen.data.iter().position(is_new) else {
                continue;
            };
            let (before, _) = seen.data.split_at(first_new);
            if !before.is_empty() && !seen.snapshots.iter().any(|(_, writes)| writes == before) {
                let evidence = format!("no snapshot has the data before an update: to {version}");
                return Err(Violation::new(Rule::WayBackIsKept, evidence));
            }
        }
        Ok(())
    }

    fn resolve(&self, ids: impl Iterator<Item = WriteId>) -> Vec<Write> {
        ids.filter_map(|id| self.writes.get(&id).copied()).collect()
    }
}

/// Words writes as ranges by computer and version.
pub(crate) fn describe(writes: &[Write]) -> String {
    let mut ranges: BTreeMap<(Computer, u32), (WriteId, WriteId)> = BTreeMap::new();
    for write in writes {
        ranges
            .entry((write.computer, write.version))
            .or_insert((write.id, write.id))
            .1 = write.id;
    }
    let parts = ranges.iter().map(|((computer, version), (first, last))| {
        format!("{first} to {last} by version {version} on computer {computer}")
    });
    parts.collect::<Vec<_>>().join(", ")
}
