//! Resource allocation: max–min fair shares in whole units, by progressive filling (Bertsekas and
//! Gallager, *Data Networks*, 1992, section 6.5.2).
//!
//! In a single round, each agent states how much it wants of each resource. Each resource is then
//! divided on its own: modest demands are met in full, and the other agents share the rest in
//! proportion to their weights. For example, with 10 units, equal weights and demands of 2, 6 and
//! 9, the agents get 2, 4 and 4. No more than the capacity is ever handed out (invariant K6 in
//! `sessions`).

use std::collections::BTreeMap;

use covey_types::ids::Name;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use super::{
    ParticipantTable, Protocol, Question, RunResult, RunStep, RunTally, TallyRow, parse_answer,
};
use crate::sessions::{
    InvalidOption, ProtocolOption, ProtocolOptionKind, SessionError, SessionOptions,
};

/// One amount for each resource, in the order of `Allocation::resources`.
type ResourceAmounts = Vec<u64>;

/// Run of a resource allocation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::sessions) struct Allocation {
    /// Name and capacity of each resource.
    resources: Vec<(String, u64)>,
    agents: Vec<Name>,
    /// Weight of each participant, in the order of `agents`.
    weights: Vec<u64>,
    /// Amounts that each participant has asked for; `None` without a response.
    demands: Vec<Option<ResourceAmounts>>,
    /// Amounts granted to each participant; empty until the run ends.
    shares: Vec<ResourceAmounts>,
}

/// Response of a participant.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct AllocationAnswer {
    demands: BTreeMap<String, u64>,
}

impl Protocol for Allocation {
    const NAME: &'static str = "allocation";
    const VERSION: u32 = 1;
    const DOC: &'static str = "Participants request amounts of limited resources, which \
        are divided by weighted max-min fairness.";
    const PARTICIPANT_RANGE: (usize, usize) = (1, 50);
    const QUORUM: u8 = 0;
    const NOTIFIES: bool = true;
    const AGENTS_ONLY: bool = true;
    const OPTIONS: &'static [ProtocolOption] = &[
        ProtocolOption {
            name: "resources",
            kind: ProtocolOptionKind::Amounts { min: 1, max: 10, max_amount: u64::MAX },
            default: "",
            doc: "Available units of each resource, like cpu=8, memory=64.",
        },
        ProtocolOption {
            name: "weights",
            kind: ProtocolOptionKind::Amounts { min: 1, max: 50, max_amount: 1_000 },
            default: "",
            doc: "Weight of each participant, like planner=2; default 1.",
        },
    ];

    fn begin(options: &SessionOptions, table: &ParticipantTable<'_>) -> Result<Self, SessionError> {
        let resources = options.amounts("resources");
        if resources.is_empty() {
            return Err(SessionError::invalid_option("resources", InvalidOption::Missing));
        }

        let weights_by_name: BTreeMap<_, _> = options.amounts("weights").into_iter().collect();
        for name in weights_by_name.keys() {
            let is_participant = table.agents.iter().any(|agent| agent.as_str() == name.as_str());
            if !is_participant {
                return Err(SessionError::invalid_option("weights", InvalidOption::Unknown));
            }
        }
        let weights = table
            .agents
            .iter()
            .map(|agent| weights_by_name.get(agent.as_str()).copied().unwrap_or(1))
            .collect();

        Ok(Self {
            resources,
            agents: table.agents.to_vec(),
            weights,
            demands: vec![None; table.agents.len()],
            shares: Vec::new(),
        })
    }

    fn question(&self) -> Question {
        let mut resources = Map::new();
        for (name, capacity) in &self.resources {
            resources.insert(name.clone(), Value::from(*capacity));
        }

        Question {
            phase: "demands",
            method: "session.demand",
            recipients: (0..self.demands.len()).collect(),
            body: json!({ "resources": resources }),
        }
    }

    fn accept_answer(&mut self, index: usize, answer: &str) -> Result<(), InvalidOption> {
        let AllocationAnswer { mut demands } = parse_answer(answer)?;
        let mut amounts = Vec::new();
        for (name, _) in &self.resources {
            amounts.push(demands.remove(name).unwrap_or(0));
        }

        // The remaining demands name resources that do not exist.
        if !demands.is_empty() {
            let choices = self.resources.iter().map(|(name, _)| name.clone()).collect();
            return Err(InvalidOption::InvalidChoice { choices });
        }

        if let Some(slot) = self.demands.get_mut(index) {
            *slot = Some(amounts);
        }
        Ok(())
    }

    fn next(&mut self, awaited: &[usize]) -> RunStep {
        if !awaited.is_empty() {
            return RunStep::Wait;
        }

        self.shares = vec![Vec::new(); self.agents.len()];
        for (resource, (_, capacity)) in self.resources.iter().enumerate() {
            let division = divide_fairly(*capacity, &self.demands_for(resource), &self.weights);
            for (index, shares) in self.shares.iter_mut().enumerate() {
                shares.push(value_at(&division, index));
            }
        }

        RunStep::End(self.finish())
    }

    fn tally(&self) -> RunTally {
        let mut rows = Vec::new();
        for (resource, (name, capacity)) in self.resources.iter().enumerate() {
            let granted = self.shares.iter().map(|shares| value_at(shares, resource)).sum();
            rows.push(TallyRow { label: name.clone(), amount: granted, max: *capacity });
        }

        RunTally { unit: "units given".to_owned(), rows, threshold: None }
    }

    fn participant_note(&self, index: usize) -> String {
        let Some(Some(demands)) = self.demands.get(index) else {
            return String::new();
        };

        let mut notes = Vec::new();
        for (resource, (name, _)) in self.resources.iter().enumerate() {
            let demand = value_at(demands, resource);
            notes.push(match self.shares.get(index) {
                Some(shares) => format!("{name} {} of {demand}", value_at(shares, resource)),
                None => format!("wants {demand} {name}"),
            });
        }
        notes.join(", ")
    }

    fn matches_result(&self, _index: usize) -> Option<bool> {
        None
    }
}

impl Allocation {
    /// Returns the demand of each participant for one resource; zero without a response.
    fn demands_for(&self, resource: usize) -> Vec<u64> {
        self.demands
            .iter()
            .map(|response| match response {
                Some(demands) => value_at(demands, resource),
                None => 0,
            })
            .collect()
    }

    fn finish(&self) -> RunResult {
        let mut shares = Map::new();
        for (agent, amounts) in self.agents.iter().zip(&self.shares) {
            let mut by_resource = Map::new();
            for ((name, _), amount) in self.resources.iter().zip(amounts) {
                by_resource.insert(name.clone(), Value::from(*amount));
            }
            shares.insert(agent.to_string(), Value::Object(by_resource));
        }

        let totals: Vec<String> = self
            .tally()
            .rows
            .iter()
            .map(|row| format!("{} {} of {}", row.label, row.amount, row.max))
            .collect();
        let settled = self.demands.iter().any(Option::is_some);
        let summary = if settled {
            format!("given: {}", totals.join(", "))
        } else {
            "no requests".to_owned()
        };

        RunResult { settled, summary, result: json!({ "shares": shares }) }
    }
}

/// Returns the number at `index`, or zero if the list is too short.
fn value_at(list: &[u64], index: usize) -> u64 {
    list.get(index).copied().unwrap_or(0)
}

/// Divides `capacity` units by weighted max–min fairness.
///
/// Participants that demand no more than their weighted share receive their full demand; this step
/// repeats while such participants exist. The remaining participants receive their weighted share,
/// rounded down. The units left over go to the participants with the fewest units per weight, and
/// among equals to the lowest index.
fn divide_fairly(capacity: u64, demands: &[u64], weights: &[u64]) -> Vec<u64> {
    let mut shares = vec![0_u64; demands.len()];
    let mut remaining = capacity;
    // The participants whose demand has not been met yet.
    let mut active: Vec<usize> = (0..demands.len())
        .filter(|&index| value_at(demands, index) > 0)
        .collect();

    loop {
        let total = total_weight(&active, weights);
        let (satisfied, unsatisfied): (Vec<usize>, Vec<usize>) =
            active.iter().partition(|&&index| {
                // This is `demand <= remaining * weight / total`, without a division.
                let demand = u128::from(value_at(demands, index));
                demand * total <= product(remaining, value_at(weights, index))
            });
        if satisfied.is_empty() {
            break;
        }

        // These participants need no more than their fair share. Whatever they don't use stays in
        // `remaining`, so the others get a larger share in the next pass.
        for index in satisfied {
            let demand = value_at(demands, index);
            add_units(&mut shares, index, demand);
            remaining -= demand;
        }
        active = unsatisfied;
    }

    // Each participant that is still active wants more than its share of the rest.
    let total = total_weight(&active, weights);
    for &index in &active {
        let share = product(remaining, value_at(weights, index))
            .checked_div(total)
            .unwrap_or(0);
        add_units(&mut shares, index, u64::try_from(share).unwrap_or(u64::MAX));
    }

    remaining -= active.iter().map(|&index| value_at(&shares, index)).sum::<u64>();
    distribute_remainder(remaining, &mut shares, &active, weights);
    shares
}

/// Distributes the units left over by rounding, one per participant. There are fewer such units
/// than `active` participants.
fn distribute_remainder(remainder: u64, shares: &mut [u64], active: &[usize], weights: &[u64]) {
    let mut order = active.to_vec();
    // Sort by units per weight, lowest first. To avoid rounding, we compare the two fractions by
    // cross-multiplying.
    order.sort_by(|&a, &b| {
        let scaled_a = product(value_at(shares, a), value_at(weights, b));
        let scaled_b = product(value_at(shares, b), value_at(weights, a));
        scaled_a.cmp(&scaled_b).then(a.cmp(&b))
    });

    for index in order
        .into_iter()
        .take(usize::try_from(remainder).unwrap_or(usize::MAX))
    {
        add_units(shares, index, 1);
    }
}

fn total_weight(participants: &[usize], weights: &[u64]) -> u128 {
    participants
        .iter()
        .map(|&index| u128::from(value_at(weights, index)))
        .sum()
}

/// Multiplies without the risk of an overflow.
fn product(a: u64, b: u64) -> u128 {
    u128::from(a) * u128::from(b)
}

fn add_units(shares: &mut [u64], index: usize, units: u64) {
    if let Some(slot) = shares.get_mut(index) {
        *slot += units;
    }
}
