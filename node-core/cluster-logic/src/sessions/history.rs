//! Track records of agents in earlier sessions, which determine their weight in votes.
//!
//! When a session ends, each participant's record notes whether it answered in time, and whether it
//! agreed with the result. Users may add ratings afterwards. A weighted vote uses these records to
//! give reliable agents more say. All shares are whole thousandths, so that every node computes
//! exactly the same weights.

use std::collections::{BTreeMap, VecDeque};

use covey_types::ids::Name;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Rating of a participant by a person or a program, in percent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct SessionFeedback {
    /// Correctness of the response, 0 to 100.
    pub accuracy: u8,
    /// Efficiency of the response, 0 to 100.
    pub efficiency: u8,
}

/// Records of all agents that took part in sessions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ParticipantHistory {
    records: BTreeMap<Name, ParticipantRecord>,
}

/// Record of one agent.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ParticipantRecord {
    /// Number of sessions that asked the agent.
    pub asked: u64,
    /// Number of these sessions in which the agent answered in time.
    pub answered: u64,
    /// Number of sessions whose result confirmed or contradicted the agent.
    pub judged: u64,
    /// Number of these sessions in which the agent agreed with the result.
    pub agreed: u64,
    /// Latest ratings in any domain, oldest first.
    pub feedback: VecDeque<SessionFeedback>,
    /// Latest ratings of correctness in each *domain*, the subject area that a session's plan
    /// names.
    pub domains: BTreeMap<Name, VecDeque<u8>>,
    /// Id of the last session that changed the record.
    pub last: u64,
}

/// Record of one agent, for display.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ParticipantRecordView {
    pub agent: Name,
    /// Number of sessions that asked the agent.
    pub asked: u64,
    /// Number of these sessions in which the agent answered in time.
    pub answered: u64,
    /// Number of sessions whose result confirmed or contradicted the agent.
    pub judged: u64,
    /// Number of these sessions in which the agent agreed with the result.
    pub agreed: u64,
    /// Latest ratings, oldest first.
    pub feedback: Vec<SessionFeedback>,
    /// Id of the last session that changed the record.
    pub last: u64,
}

impl SessionFeedback {
    /// Returns `true` if both values are percentages.
    #[must_use]
    pub fn is_valid(self) -> bool {
        self.accuracy <= 100 && self.efficiency <= 100
    }
}

impl ParticipantHistory {
    /// Maximum number of agents; the agent whose last session is oldest is evicted first.
    pub const MAX_AGENTS: usize = 1_000;

    /// Returns the record of an agent, or an empty record.
    #[must_use]
    pub fn record_of(&self, agent: &Name) -> ParticipantRecord {
        self.records.get(agent).cloned().unwrap_or_default()
    }

    /// Returns all records.
    pub fn iter(&self) -> impl Iterator<Item = (&Name, &ParticipantRecord)> {
        self.records.iter()
    }

    /// Returns all records for display, by name.
    #[must_use]
    pub fn views(&self) -> Vec<ParticipantRecordView> {
        self.iter()
            .map(|(agent, record)| ParticipantRecordView {
                agent: agent.clone(),
                asked: record.asked,
                answered: record.answered,
                judged: record.judged,
                agreed: record.agreed,
                feedback: record.feedback.iter().copied().collect(),
                last: record.last,
            })
            .collect()
    }

    /// Returns the record of an agent for an update by `session`, and creates it if needed.
    pub(super) fn record_mut(&mut self, agent: &Name, session: u64) -> &mut ParticipantRecord {
        if self.records.len() >= Self::MAX_AGENTS && !self.records.contains_key(agent) {
            self.evict_oldest();
        }

        let record = self.records.entry(agent.clone()).or_default();
        record.last = session;
        record
    }

    /// Forgets the agent whose last session is the oldest.
    fn evict_oldest(&mut self) {
        if let Some((agent, _)) = self.records.iter().min_by_key(|(_, record)| record.last) {
            let agent = agent.clone();
            self.records.remove(&agent);
        }
    }
}

impl ParticipantRecord {
    /// Number of recent ratings from which the performance is computed.
    pub const MAX_RATINGS: usize = 5;
    /// Number of recent ratings that are kept for each domain.
    pub const MAX_RATINGS_PER_DOMAIN: usize = 10;
    /// Maximum number of domains for one agent.
    pub const MAX_DOMAINS: usize = 16;
    /// Score of an agent about which nothing is known yet: one half, in thousandths.
    const DEFAULT_THOUSANDTHS: u64 = 500;

    /// Adds a rating. If the domain is new and there is no room for it, the rating still counts
    /// towards the agent's overall performance.
    pub(super) fn assess(&mut self, domain: &Name, feedback: SessionFeedback) {
        push_bounded(&mut self.feedback, feedback, Self::MAX_RATINGS);

        if self.domains.len() < Self::MAX_DOMAINS || self.domains.contains_key(domain) {
            let ratings = self.domains.entry(domain.clone()).or_default();
            push_bounded(ratings, feedback.accuracy, Self::MAX_RATINGS_PER_DOMAIN);
        }
    }

    /// Returns the share of sessions in which the agent agreed with the result, in thousandths.
    #[must_use]
    pub fn accuracy(&self) -> u64 {
        thousandths_of(self.agreed, self.judged)
    }

    /// Returns the share of sessions in which the agent answered in time, in thousandths.
    #[must_use]
    pub fn consistency(&self) -> u64 {
        thousandths_of(self.answered, self.asked)
    }

    /// Returns the mean rating of correctness in a domain, in thousandths.
    #[must_use]
    pub fn in_domain(&self, domain: &Name) -> u64 {
        let Some(ratings) = self.domains.get(domain) else {
            return Self::DEFAULT_THOUSANDTHS;
        };

        let thousandths_per_percent = 10;
        mean(ratings.iter().copied().map(u64::from), thousandths_per_percent)
    }

    /// Returns the mean of the latest ratings of correctness and efficiency, in thousandths.
    #[must_use]
    pub fn performance(&self) -> u64 {
        let sums = self
            .feedback
            .iter()
            .map(|rating| u64::from(rating.accuracy) + u64::from(rating.efficiency));

        // Halving each sum gives a percentage, and ten times that gives thousandths: a factor of 5.
        mean(sums, 5)
    }
}

fn thousandths_of(part: u64, whole: u64) -> u64 {
    part.saturating_mul(1_000)
        .checked_div(whole)
        .unwrap_or(ParticipantRecord::DEFAULT_THOUSANDTHS)
}

/// Returns the mean of `values` times `scale`, or the default share if there are no values.
fn mean(values: impl Iterator<Item = u64>, scale: u64) -> u64 {
    let mut sum: u64 = 0;
    let mut count: u64 = 0;
    for value in values {
        sum += value;
        count += 1;
    }

    (sum * scale)
        .checked_div(count)
        .unwrap_or(ParticipantRecord::DEFAULT_THOUSANDTHS)
}

fn push_bounded<T>(queue: &mut VecDeque<T>, value: T, capacity: usize) {
    if queue.len() == capacity {
        queue.pop_front();
    }
    queue.push_back(value);
}
