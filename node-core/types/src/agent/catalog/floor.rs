//! The *floor* of a history: the snapshots that a lack of space never deletes.
//!
//! The newest data is not always the most valuable. Ransomware, a bad conversion or a slip of the
//! hand replaces files, and the snapshots of the result must not displace those of the originals.
//!
//! | snapshot | in the floor |
//! | --- | --- |
//! | yesterday's: the newest that is a day older than the latest | always |
//! | the *baseline*, since which files have been lost one after the other | while that goes on |
//! | the one before a *mass change*, in which half of the files were lost | for five weeks |
//!
//! A file is *lost* if its contents are gone: it was deleted, or replaced as a whole.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::Catalog;
use crate::{
    agent::{Change, DataSnapshot},
    time::Wall,
};

const DAY: Duration = Duration::from_hours(24);
/// Time without notable losses that ends an [`Attrition`].
const QUIET_TIME: Duration = Duration::from_hours(1);
/// Longest attrition. Slower losses are ordinary, like those of a camera that keeps a day of video.
const MAX_DURATION: Duration = Duration::from_hours(6);
/// Losses are notable from this fraction of the files on: one in fifty.
const NOTABLE_DIVISOR: u64 = 50;
/// Least number of lost files in a mass change. A program may well rewrite all of a few files.
const MIN_LOST_FILES: u64 = 10;
/// Time in which the files that a mass change has written don't count towards another one. A
/// program that keeps rewriting most of its files is thus reported once a week at most.
const CHURN_TIME: Duration = Duration::from_hours(7 * 24);

/// Files of a snapshot whose contents a later state of the folder lacks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LostFiles {
    pub count: u64,
    /// Size of these files, in bytes.
    pub size: u64,
}

/// Series of losses that is still going on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attrition {
    /// Change of the last snapshot before the first loss.
    baseline: Change,
    began: Wall,
    /// Number of the baseline's files that are lost.
    lost: u64,
    /// Time at which the losses last grew notably, and their number then.
    notable: (Wall, u64),
}

/// Label of the last snapshot before half of its files were lost, by number or by size.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct MassChange {
    /// `true` once a person has restored a whole snapshot since.
    pub is_restored: bool,
    /// Time at which the change was noticed.
    pub at: Wall,
    /// Number of files that were lost by then.
    pub lost: u64,
}

impl MassChange {
    /// Time for which the snapshot stays: as long as the oldest ones of an ordinary history.
    pub const RETENTION: Duration = Duration::from_hours(5 * 7 * 24);
}

impl Attrition {
    fn is_over(&self, now: Wall) -> bool {
        now.since(self.notable.0) >= QUIET_TIME || now.since(self.began) >= MAX_DURATION
    }
}

impl Catalog {
    /// Compares the folder with its history, before it is recorded or after that has failed. Labels
    /// the snapshot before a mass change.
    ///
    /// `measure(snapshot, since)` returns the files of a snapshot that the folder has lost, except
    /// for those that were modified after `since`.
    pub fn assess_losses(
        &mut self,
        now: Wall,
        measure: impl Fn(&DataSnapshot, Option<Wall>) -> LostFiles,
    ) {
        let Some(parent) = self.folder_snapshot() else {
            self.attrition = None;
            return;
        };

        let reported = self.before_mass_changes().find_map(|snapshot| {
            let label = snapshot.mass_change.filter(|label| !label.is_restored)?;
            (now.since(label.at) < CHURN_TIME).then_some((snapshot.taken, label.at))
        });
        let since = reported.map(|(taken, _)| taken);

        // A folder that has gained more files than it has lost is the better one to go back to.
        let ongoing = parent.attrition.filter(|it| !it.is_over(now)).and_then(|attrition| {
            let baseline = self.baseline_of(&attrition)?;
            (parent.files.count <= baseline.files.count + attrition.lost)
                .then_some((attrition, baseline))
        });

        let step = measure(parent, since);
        if step.count == 0 {
            self.attrition = ongoing.map(|(attrition, _)| attrition);
            return;
        }

        let first = Attrition { baseline: parent.change, began: now, lost: 0, notable: (now, 0) };
        let (mut attrition, baseline) = ongoing.unwrap_or((first, parent));
        let lost = if ongoing.is_some() {
            measure(baseline, since)
        } else {
            step
        };
        attrition.lost = lost.count;
        if lost.count.saturating_sub(attrition.notable.1) * NOTABLE_DIVISOR > baseline.files.count {
            attrition.notable = (now, lost.count);
        }

        let is_half = lost.count * 2 >= baseline.files.count || lost.size * 2 > baseline.files.size;
        let is_reported = reported.is_some_and(|(_, at)| now.since(at) < MAX_DURATION);
        if is_half && lost.count >= MIN_LOST_FILES && !is_reported {
            let label = MassChange { is_restored: false, at: now, lost: lost.count };
            self.label_mass_change(attrition.baseline, Some(label));
        }
        self.attrition = Some(attrition);
    }

    /// Returns the snapshots of the floor, without duplicates.
    #[must_use]
    pub fn floor(&self, now: Wall) -> Vec<&DataSnapshot> {
        // One file that keeps being replaced is the state of a program, or a nightly dump.
        let baselines = self
            .tips()
            .filter_map(|tip| tip.attrition)
            .filter(|attrition| attrition.lost > 1 && !attrition.is_over(now))
            .filter_map(|attrition| self.baseline_of(&attrition));

        let mut floor: Vec<&DataSnapshot> = Vec::new();
        for snapshot in self.before_mass_changes().chain(baselines).chain(self.yesterday()) {
            if floor.iter().all(|listed| listed.change != snapshot.change) {
                floor.push(snapshot);
            }
        }
        floor
    }

    /// Returns `true` if this node should fetch `snapshot`, which is in the floor of another member,
    /// or at least its label.
    #[must_use]
    pub fn lacks_floor(&self, snapshot: &DataSnapshot) -> bool {
        let Some(latest) = self.snapshots.last() else {
            return false;
        };
        if !latest.version.descends_from(&snapshot.version) {
            return false;
        }
        if let Some(own) = self.snapshot(&snapshot.version) {
            return own.mass_change < snapshot.mass_change;
        }

        // These are the reasons for which `prune` would keep it. Otherwise it is fetched for ever.
        self.is_before_mass_change(snapshot)
            || latest.attrition.is_some_and(|it| it.baseline == snapshot.change)
            || (self.yesterday().is_none() && latest.taken.since(snapshot.taken) >= DAY)
    }

    /// Returns the snapshots that thinning must spare, because they are or may become the floor.
    pub(super) fn floor_candidates(&self) -> impl Iterator<Item = &DataSnapshot> {
        let baseline = self.snapshots.last().and_then(|it| self.baseline_of(&it.attrition?));
        self.before_mass_changes().chain(baseline).chain(self.yesterday())
    }

    /// Adds a label to the snapshots of a change. Of two labels, the later one stays.
    pub(super) fn label_mass_change(&mut self, change: Change, label: Option<MassChange>) {
        for snapshot in self.snapshots.iter_mut().filter(|it| it.change == change) {
            snapshot.mass_change = snapshot.mass_change.max(label);
        }
    }

    /// Records that a person has answered all mass changes by a restore.
    pub(super) fn mark_mass_changes_restored(&mut self) {
        for label in self.snapshots.iter_mut().filter_map(|it| it.mass_change.as_mut()) {
            label.is_restored = true;
        }
    }

    /// Returns the snapshots from before recent mass changes, latest first.
    fn before_mass_changes(&self) -> impl Iterator<Item = &DataSnapshot> {
        self.snapshots
            .iter()
            .rev()
            .filter(|it| self.is_before_mass_change(it))
    }

    /// Ages count from the latest snapshot, so that neither rest nor a wrong clock ends the floor.
    fn is_before_mass_change(&self, snapshot: &DataSnapshot) -> bool {
        snapshot
            .mass_change
            .zip(self.snapshots.last())
            .is_some_and(|(label, latest)| {
                latest.version.set == snapshot.version.set
                    && latest.taken.since(label.at) <= MassChange::RETENTION
            })
    }

    /// Returns the snapshot that is to become yesterday's in a store that has room for few.
    pub(super) fn heir_of_yesterday(&self) -> Option<&DataSnapshot> {
        let set = self.snapshots.last()?.version.set;
        let yesterday = self.yesterday();
        self.snapshots.iter().find(|snapshot| {
            snapshot.version.set == set
                && yesterday.is_none_or(|it| snapshot.taken.since(it.taken) >= DAY / 2)
        })
    }

    fn yesterday(&self) -> Option<&DataSnapshot> {
        let latest = self.snapshots.last()?;
        self.snapshots.iter().rfind(|snapshot| {
            snapshot.version.set == latest.version.set && latest.taken.since(snapshot.taken) >= DAY
        })
    }

    fn baseline_of(&self, attrition: &Attrition) -> Option<&DataSnapshot> {
        self.snapshots.iter().rfind(|it| it.change == attrition.baseline)
    }
}
