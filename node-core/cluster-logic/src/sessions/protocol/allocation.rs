//! Resource allocation: max–min fair shares in whole units, by progressive filling (Bertsekas and
//! Gallager, *Data Networks*, 1992, section 6.5.2).

use std::collections::BTreeMap;

use covey_types::ids::Name;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::{
    ParticipantTable, Protocol, Question, RunResult, RunStep, RunTally, TallyRow, parse_answer,
};
use crate::sessions::{
    InvalidOption, ProtocolOption, ProtocolOptionKind, SessionError, SessionOptions,
};

/// Run of a resource allocation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::sessions) struct Allocation {
    resources: Vec<(String, u64)>,
    agents: Vec<Name>,
    weights: Vec<u64>,
    /// Demand of each participant for each resource; `None` without a response.
    demands: Vec<Option<Vec<u64>>>,
    /// Share of each participant of each resource, set at the end.
    shares: Vec<Vec<u64>>,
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
        let option_error =
            |option: &str, problem| SessionError::Option { option: option.to_owned(), problem };
        if resources.is_empty() {
            return Err(option_error("resources", InvalidOption::Missing));
        }
        let weights_by_name: BTreeMap<_, _> = options.amounts("weights").into_iter().collect();
        let is_participant =
            |name: &&String| table.agents.iter().any(|agent| agent.as_str() == **name);
        if weights_by_name.keys().any(|name| !is_participant(&name)) {
            return Err(option_error("weights", InvalidOption::Unknown));
        }
        let weight = |agent: &Name| weights_by_name.get(agent.as_str()).copied().unwrap_or(1);
        Ok(Self {
            resources,
            agents: table.agents.to_vec(),
            weights: table.agents.iter().map(weight).collect(),
            demands: vec![None; table.agents.len()],
            shares: Vec::new(),
        })
    }

    fn question(&self) -> Question {
        let resources: serde_json::Map<_, _> = self
            .resources
            .iter()
            .map(|(name, capacity)| (name.clone(), (*capacity).into()))
            .collect();
        Question {
            phase: "demands",
            method: "session.demand",
            recipients: (0..self.demands.len()).collect(),
            body: json!({ "resources": resources }),
        }
    }

    fn accept_answer(&mut self, index: usize, answer: &str) -> Result<(), InvalidOption> {
        let AllocationAnswer { mut demands } = parse_answer(answer)?;
        let take_demand = |(name, _): &(String, u64)| demands.remove(name).unwrap_or(0);
        let amounts = self.resources.iter().map(take_demand).collect();
        // The remaining demands name resources that do not exist.
        if let Some(choices) = (!demands.is_empty())
            .then(|| self.resources.iter().map(|(name, _)| name.clone()).collect())
        {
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
        let by_resource: Vec<Vec<u64>> = self
            .resources
            .iter()
            .enumerate()
            .map(|(resource, (_, capacity))| {
                divide_fairly(*capacity, &self.demands_for(resource), &self.weights)
            })
            .collect();
        let shares_of = |index| by_resource.iter().map(|shares| value_at(shares, index)).collect();
        self.shares = (0..self.agents.len()).map(shares_of).collect();
        RunStep::End(self.finish())
    }

    fn tally(&self) -> RunTally {
        let row = |(resource, (name, capacity)): (usize, &(String, u64))| {
            let granted_shares = self.shares.iter().map(|shares| value_at(shares, resource));
            TallyRow { label: name.clone(), amount: granted_shares.sum(), max: *capacity }
        };
        RunTally {
            unit: "units given".to_owned(),
            rows: self.resources.iter().enumerate().map(row).collect(),
            threshold: None,
        }
    }

    fn participant_note(&self, index: usize) -> String {
        let Some(Some(demands)) = self.demands.get(index) else { return String::new() };
        let shares = self.shares.get(index);
        let describe = |(resource, (name, _)): (usize, &(String, u64))| {
            let demand = value_at(demands, resource);
            match shares {
                Some(shares) => format!("{name} {} of {demand}", value_at(shares, resource)),
                None => format!("wants {demand} {name}"),
            }
        };
        self.resources.iter().enumerate().map(describe).collect::<Vec<_>>().join(", ")
    }

    fn matches_result(&self, _place: usize) -> Option<bool> {
        None
    }
}

impl Allocation {
    fn demands_for(&self, resource: usize) -> Vec<u64> {
        let demand_of = |demands: &Option<Vec<u64>>| {
            demands.as_ref().map_or(0, |demands| value_at(demands, resource))
        };
        self.demands.iter().map(demand_of).collect()
    }

    fn finish(&self) -> RunResult {
        let by_resource_name = |shares: &[u64]| -> serde_json::Map<_, _> {
            let resources = self.resources.iter().zip(shares);
            resources.map(|((name, _), share)| (name.clone(), (*share).into())).collect()
        };
        let shares: serde_json::Map<_, _> = self
            .agents
            .iter()
            .zip(&self.shares)
            .map(|(agent, shares)| (agent.to_string(), by_resource_name(shares).into()))
            .collect();
        let totals = self.tally().rows;
        let totals: Vec<_> = totals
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

fn value_at(list: &[u64], index: usize) -> u64 {
    list.get(index).copied().unwrap_or(0)
}

/// Divides `capacity` units by weighted max–min fairness.
///
/// Participants that demand no more than their weighted share receive their full demand; this step
/// repeats while such participants exist. The remaining participants receive their weighted share,
/// rounded down. The units left over go to those with the fewest units per weight, and among equals
/// to the lowest index.
fn divide_fairly(capacity: u64, demands: &[u64], weights: &[u64]) -> Vec<u64> {
    let mut shares = vec![0_u64; demands.len()];
    let mut remaining = capacity;
    let mut active: Vec<usize> =
        (0..demands.len()).filter(|&index| value_at(demands, index) > 0).collect();
    loop {
        let total_weight: u128 =
            active.iter().map(|&index| u128::from(value_at(weights, index))).sum();
        // The weighted share times `total_weight`, so that the comparison needs no division.
        let scaled_share =
            |index: usize| u128::from(remaining) * u128::from(value_at(weights, index));
        let (satisfied, unsatisfied): (Vec<usize>, Vec<usize>) =
            active.iter().partition(|&&index| {
                u128::from(value_at(demands, index)) * total_weight <= scaled_share(index)
            });
        if satisfied.is_empty() {
            for &index in &active {
                let share = scaled_share(index).checked_div(total_weight).unwrap_or(0);
                add_units(&mut shares, index, u64::try_from(share).unwrap_or(u64::MAX));
            }
            break;
        }
        for &index in &satisfied {
            add_units(&mut shares, index, value_at(demands, index));
            remaining -= value_at(demands, index);
        }
        active = unsatisfied;
    }
    remaining -= active.iter().map(|&index| value_at(&shares, index)).sum::<u64>();
    distribute_remainder(remaining, &mut shares, &active, weights);
    shares
}

/// Distributes the units left over by rounding, one per participant. There are fewer such units
/// than `active` participants.
fn distribute_remainder(remainder: u64, shares: &mut [u64], active: &[usize], weights: &[u64]) {
    let mut order = active.to_vec();
    // Units per weight in ascending order: a/v < b/w if a·w < b·v.
    order.sort_by(|&a, &b| {
        let cross_product = |index: usize, weight_index: usize| {
            u128::from(value_at(shares, index)) * u128::from(value_at(weights, weight_index))
        };
        cross_product(a, b).cmp(&cross_product(b, a)).then(a.cmp(&b))
    });
    for index in order.into_iter().take(usize::try_from(remainder).unwrap_or(usize::MAX)) {
        add_units(shares, index, 1);
    }
}

fn add_units(shares: &mut [u64], index: usize, units: u64) {
    if let Some(slot) = shares.get_mut(index) {
        *slot += units;
    }
}
