//! Rate at which the usage of process groups is sampled.
//!
//! Memory limits need frequent samples, but each sample costs CPU time. While all groups are idle,
//! most samples are therefore replaced by a *check*, which only looks whether the set of groups has
//! changed.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use covey_os::timer;
use tokio::time::{Instant, sleep};

use super::{GroupUsage, SAMPLE_INTERVAL};

/// Interval of the checks for new groups while idle. A check reads nothing from the system.
const IDLE_CHECK_INTERVAL: Duration = Duration::from_millis(200);
/// Time after an idle sample from which a check takes the next one. That makes one sample a second,
/// the resolution of the metrics.
const IDLE_SAMPLE_AFTER: Duration = Duration::from_millis(850);
/// A group counts as idle if it uses at most this much CPU time between two samples. That is one
/// clock tick in user mode plus one in the kernel.
const MAX_IDLE_CPU: Duration = Duration::from_millis(20);
/// An idle group's memory may also grow by at most this much. It is one MiB, the unit of limits.
const MAX_IDLE_GROWTH_KIB: u64 = 1_024;

/// Schedule of the samples.
#[derive(Debug, Default)]
pub(crate) struct SamplePace {
    last_sample: BTreeMap<i32, GroupUsage>,
    /// Time of the last sample; `None` unless that sample found all groups idle.
    idle_at: Option<Instant>,
}

impl SamplePace {
    /// Waits until a sample may be due.
    pub(crate) async fn wait(&self) {
        if self.idle_at.is_some() {
            timer::pause_lazily(IDLE_CHECK_INTERVAL).await;
        } else {
            sleep(SAMPLE_INTERVAL).await;
        }
    }

    /// Returns `true` if `groups` need a sample.
    pub(crate) fn is_due(&mut self, groups: &BTreeSet<i32>) -> bool {
        if groups.is_empty() {
            // There is nothing to sample. An empty sample switches to the idle schedule.
            self.record(&BTreeMap::new());
            return false;
        }
        let Some(idle_at) = self.idle_at else {
            return true;
        };

        let has_same_groups = self.last_sample.keys().eq(groups);
        if has_same_groups && idle_at.elapsed() < IDLE_SAMPLE_AFTER {
            return false;
        }

        self.idle_at = None;
        true
    }

    /// Records a sample.
    pub(crate) fn record(&mut self, sample: &BTreeMap<i32, GroupUsage>) {
        let are_all_idle = sample.iter().all(|(group, usage)| self.is_idle(*group, usage));
        self.idle_at = are_all_idle.then(Instant::now);
        self.last_sample.clone_from(sample);
    }

    /// Returns `true` if a group has hardly run or grown since the last sample.
    fn is_idle(&self, group: i32, usage: &GroupUsage) -> bool {
        let Some(last) = self.last_sample.get(&group) else {
            return false;
        };

        let max_kib = last.kib + MAX_IDLE_GROWTH_KIB;
        let max_cpu = last.cpu.map(|cpu| cpu + MAX_IDLE_CPU);
        usage.kib <= max_kib && usage.cpu <= max_cpu
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn idle_group_is_sampled_at_every_fifth_check() {
        let mut pace = pace_after(100, 10);

        let mut checks = Vec::new();
        for _ in 0..5 {
            pace.wait().await;
            checks.push(pace.is_due(&BTreeSet::from([7])));
        }

        assert_eq!(checks, [false, false, false, false, true]);
    }

    #[test]
    fn growing_working_or_new_group_is_sampled_at_once() {
        assert!(pace_after(2_000, 0).is_due(&BTreeSet::from([7])));
        assert!(pace_after(0, 50).is_due(&BTreeSet::from([7])));
        assert!(pace_after(0, 0).is_due(&BTreeSet::from([7, 8])));
    }

    /// Returns the schedule after two samples of the group 7, which differ by the arguments.
    fn pace_after(growth_kib: u64, cpu_ms: u64) -> SamplePace {
        let mut pace = SamplePace::default();
        for (kib, ms) in [(0, 0), (growth_kib, cpu_ms)] {
            let usage = GroupUsage { kib, cpu: Some(Duration::from_millis(ms)) };
            pace.record(&BTreeMap::from([(7, usage)]));
        }
        pace
    }
}
