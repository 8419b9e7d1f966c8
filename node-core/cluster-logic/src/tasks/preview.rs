//! Previews how a strategy would distribute a burst of tasks.
//!
//! A *burst* is a number of tasks that are submitted at once. The preview runs a strategy on a
//! temporary pool with the current loads, so that a user can compare strategies before choosing
//! one. It changes nothing in the cluster state.

use std::collections::BTreeMap;

use covey_types::ids::{Name, NodeId};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{
    AgentWorker, LoadLimits, Pool, RandomSource, StrategyKind, Stuck, TaskCandidate, Tasks,
    dispatch::worker,
};

/// How a burst would be distributed, given the current loads and assuming that no task ends.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[ts(optional_fields)]
pub struct PreviewView {
    pub strategy: StrategyKind,
    /// Share of each capable agent, including agents that get no task.
    pub shares: Vec<ShareView>,
    /// Number of tasks without an agent.
    pub unassigned: u32,
    /// Reason why the unassigned tasks got no agent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stuck: Option<Stuck>,
    /// Tasks of the busiest agent relative to the mean, in percent; 100 is even.
    pub spread_percent: u32,
}

/// Share of an agent in a burst.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ShareView {
    pub agent: Name,
    pub node: NodeId,
    /// Number of tasks that the agent had before the burst.
    pub in_flight: u32,
    /// Number of tasks that the agent gets from the burst.
    pub tasks: u32,
}

impl Tasks {
    /// Maximum size of a burst.
    pub const MAX_BURST: u32 = 10_000;

    /// Simulates the distribution of `burst` tasks of a queue at `clock`. Random choices use a
    /// fixed seed, so strategies are comparable.
    #[must_use]
    pub fn preview(
        &self,
        clock: u64,
        candidates: &[TaskCandidate],
        strategy: StrategyKind,
        limits: LoadLimits,
        burst: u32,
    ) -> PreviewView {
        let mut pool = Pool::new(strategy, limits);
        for candidate in candidates {
            // No task ends in the simulation, so each agent would soon reach its own concurrency
            // limit (`room`). We lift that limit, and apply only the configured ones.
            let worker = AgentWorker { room: None, ..worker(self, clock, candidate) };
            pool.set(&candidate.agent, worker);
        }

        let seed = u64::from(burst);
        let mut random = RandomSource::new(seed);
        let mut counts: BTreeMap<Name, u32> = BTreeMap::new();
        let mut assigned_count = 0;
        let mut stuck = None;
        while assigned_count < burst {
            match pool.choose(&mut random) {
                Ok(agent) => *counts.entry(agent).or_default() += 1,
                Err(error) => {
                    stuck = Some(error.into());
                    break;
                }
            }
            assigned_count += 1;
        }

        let shares: Vec<ShareView> = candidates
            .iter()
            .map(|candidate| ShareView {
                agent: candidate.agent.clone(),
                node: candidate.node,
                in_flight: self.record(&candidate.agent).in_flight,
                tasks: counts.get(&candidate.agent).copied().unwrap_or(0),
            })
            .collect();

        // The spread is the largest share divided by the mean share. Without any assigned task, the
        // distribution counts as even.
        let max_count = u64::from(counts.values().copied().max().unwrap_or(0));
        let spread = max_count * 100 * shares.len() as u64;
        let spread_percent = spread.checked_div(u64::from(assigned_count)).unwrap_or(100);

        PreviewView {
            strategy,
            shares,
            unassigned: burst - assigned_count,
            stuck,
            spread_percent: u32::try_from(spread_percent).unwrap_or(u32::MAX),
        }
    }
}
