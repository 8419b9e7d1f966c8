//! The choice of snapshots to keep. It depends on their labels alone, never on the current time.

use std::collections::{BTreeMap, BTreeSet};

use rustic_core::jiff::tz::TimeZone;

use crate::{Labels, Snapshot};

const DAY_MS: u64 = 24 * 60 * 60 * 1000;
/// Gap between the times of snapshots that suggests a wrong clock on one side of it.
const ERA_GAP_MS: u64 = 300 * DAY_MS;

/// Numbers of days, weeks and months of which the last snapshot is kept. Only periods that have a
/// snapshot count, so nothing expires while no backup succeeds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Retention {
    pub daily: u32,
    pub weekly: u32,
    pub monthly: u32,
}

impl Default for Retention {
    fn default() -> Self {
        Self { daily: 7, weekly: 4, monthly: 12 }
    }
}

/// A unit of the calendar, in UTC.
#[derive(Clone, Copy)]
enum Period {
    Day,
    Week,
    Month,
}

impl Period {
    fn number(self, labels: &Labels) -> u64 {
        let day = labels.time_ms / DAY_MS;
        match self {
            Self::Day => day,
            // The Unix epoch is three days after a Monday.
            Self::Week => (day + 3) / 7,
            Self::Month => {
                let date = labels.time().to_zoned(TimeZone::UTC);
                u64::from(date.year().unsigned_abs()) * 12 + u64::from(date.month().unsigned_abs())
            }
        }
    }
}

impl Retention {
    /// Returns the ids of the expired snapshots of `writer`. `snapshots` has the oldest run first.
    pub(crate) fn expired(&self, snapshots: &[Snapshot], writer: &str) -> BTreeSet<String> {
        let own: Vec<_> = snapshots
            .iter()
            .filter(|snapshot| snapshot.labels.writer == writer)
            .collect();

        // Each series is thinned as a whole, then its complete snapshots alone, and then those that
        // are of one instant, which may all be partial.
        let mut all = BTreeMap::<_, Vec<&Snapshot>>::new();
        let mut complete = all.clone();
        let mut instant = all.clone();
        for snapshot in own.iter().rev() {
            all.entry(snapshot.labels.series()).or_default().push(snapshot);
            if snapshot.labels.complete {
                complete.entry(snapshot.labels.series()).or_default().push(snapshot);
            }
            if !snapshot.labels.live {
                instant.entry(snapshot.labels.series()).or_default().push(snapshot);
            }
        }
        let histories: Vec<_> = [all, complete, instant]
            .into_iter()
            .flat_map(BTreeMap::into_values)
            .collect();
        let mut kept: Vec<_> = histories.iter().flat_map(|history| self.thin(history)).collect();

        // A restore of a run needs each agent's snapshot of that run, or else its last before it.
        let mut runs = kept.clone();
        runs.retain(|snapshot| snapshot.labels.agent.is_none());
        for run in runs {
            kept.extend(own.iter().filter(|snapshot| snapshot.labels.run == run.labels.run));
            for history in &histories {
                kept.extend(
                    history
                        .iter()
                        .find(|snapshot| snapshot.labels.sequence <= run.labels.sequence),
                );
            }
        }

        let mut expired: BTreeSet<_> = own.iter().map(|snapshot| snapshot.id.clone()).collect();
        for snapshot in kept {
            expired.remove(&snapshot.id);
        }
        expired
    }

    /// Returns the snapshots to keep of a history that has the newest run first.
    fn thin<'a>(&self, history: &[&'a Snapshot]) -> Vec<&'a Snapshot> {
        // A backup just after a mishap must not displace the good backup of the same morning.
        let mut kept: Vec<_> = history.iter().copied().take(self.daily.max(1) as usize).collect();

        // Eras are thinned separately, so that a wrong clock displaces nothing. An era expires
        // when a later era has filled all periods.
        let quotas =
            [(Period::Day, self.daily), (Period::Week, self.weekly), (Period::Month, self.monthly)];
        for era in eras(history) {
            let mut is_filled = true;
            for (period, quota) in quotas {
                let mut seen = BTreeSet::new();
                let last_of_each = era
                    .iter()
                    .filter(|snapshot| seen.insert(period.number(&snapshot.labels)));
                kept.extend(last_of_each.take(quota as usize));
                is_filled &= seen.len() >= quota as usize;
            }
            if is_filled {
                break;
            }
        }
        kept
    }
}

/// Splits a history into groups of similar times, and keeps its order.
fn eras<'a>(history: &[&'a Snapshot]) -> Vec<Vec<&'a Snapshot>> {
    let mut eras: Vec<Vec<&Snapshot>> = Vec::new();
    for snapshot in history {
        let time = snapshot.labels.time_ms;
        let near = eras.iter_mut().find(|era| {
            era.iter()
                .any(|other| other.labels.time_ms.abs_diff(time) < ERA_GAP_MS)
        });
        match near {
            Some(era) => era.push(snapshot),
            None => eras.push(vec![snapshot]),
        }
    }
    eras
}
