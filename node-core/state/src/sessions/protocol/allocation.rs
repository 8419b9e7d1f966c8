//! Resource allocation: max–min fair shares in whole units, by progressive filling (Bertsekas and
//! Gallager, *Data Networks*, 1992, section 6.5.2).

use std::collections::BTreeMap;

use covey_types::ids::Name;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::{ParticipantTable, Protocol, Question, RunResult, RunStep, RunTally, TallyRow, read};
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
    const OPTIONS: &'static [ProtocolOption] = &[
        ProtocolOption {
            name: "resources",
            kind: ProtocolOptionKind::Amounts { min: 1, max: 10, greatest: u64::MAX },
            default: "",
            doc: "Available units of each resource, like cpu=8, memory=64.",
        },
        ProtocolOption {
            name: "weights",
            kind: ProtocolOptionKind::Amounts { min: 1, max: 50, greatest: 1_000 },
            default: "",
            doc: "Weight of each participant, like planner=2; default 1.",
        },
    ];

    fn begin(options: &SessionOptions, table: &ParticipantTable<'_>) -> Result<Self, SessionError> {
        let resources = options.amounts("resources");
        let refused =
            |option: &str, problem| SessionError::Option { option: option.to_owned(), problem };
        if resources.is_empty() {
            return Err(refused("resources", InvalidOption::Missing));
        }
        let given: BTreeMap<_, _> = options.amounts("weights").into_iter().collect();
        let known = |name: &&String| table.agents.iter().any(|agent| agent.as_str() == **name);
        if given.keys().any(|name| !known(&name)) {
            return Err(refused("weights", InvalidOption::Unknown));
        }
        let weight = |agent: &Name| given.get(agent.as_str()).copied().unwrap_or(1);
        Ok(Self {
            resources,
            agents: table.agents.to_vec(),
            weights: table.agents.iter().map(weight).collect(),
            demands: vec![None; table.agents.len()],
            shares: Vec::new(),
        })
    }

    fn question(&self) -> Question {
        let resources: serde_json::Map<_, _> =
            self.resources.iter().map(|(name, there)| (name.clone(), (*there).into())).collect();
        Question {
            phase: "demands",
            method: "session.demand",
            whom: (0..self.demands.len()).collect(),
            body: json!({ "resources": resources }),
        }
    }

    fn accept_answer(&mut self, place: usize, answer: &str) -> Result<(), InvalidOption> {
        let AllocationAnswer { mut demands } = read(answer)?;
        let wanted = |(name, _): &(String, u64)| demands.remove(name).unwrap_or(0);
        let wanted = self.resources.iter().map(wanted).collect();
        if let Some(choices) = (!demands.is_empty())
            .then(|| self.resources.iter().map(|(name, _)| name.clone()).collect())
        {
            return Err(InvalidOption::InvalidChoice { choices });
        }
        if let Some(slot) = self.demands.get_mut(place) {
            *slot = Some(wanted);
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
            .map(|(resource, (_, there))| fill(*there, &self.demands_for(resource), &self.weights))
            .collect();
        let of = |place| by_resource.iter().map(|shares| at(shares, place)).collect();
        self.shares = (0..self.agents.len()).map(of).collect();
        RunStep::End(self.finish())
    }

    fn tally(&self) -> RunTally {
        let row = |(resource, (name, there)): (usize, &(String, u64))| {
            let given = self.shares.iter().map(|shares| at(shares, resource));
            TallyRow { label: name.clone(), amount: given.sum(), max: *there }
        };
        RunTally {
            unit: "units given".to_owned(),
            rows: self.resources.iter().enumerate().map(row).collect(),
            threshold: None,
        }
    }

    fn participant_note(&self, place: usize) -> String {
        let Some(Some(demands)) = self.demands.get(place) else { return String::new() };
        let given = self.shares.get(place);
        let one = |(resource, (name, _)): (usize, &(String, u64))| {
            let wanted = at(demands, resource);
            match given {
                Some(given) => format!("{name} {} of {wanted}", at(given, resource)),
                None => format!("wants {wanted} {name}"),
            }
        };
        self.resources.iter().enumerate().map(one).collect::<Vec<_>>().join(", ")
    }

    fn matches_result(&self, _place: usize) -> Option<bool> {
        None
    }
}

impl Allocation {
    fn demands_for(&self, resource: usize) -> Vec<u64> {
        let of = |demands: &Option<Vec<u64>>| {
            demands.as_ref().map_or(0, |demands| at(demands, resource))
        };
        self.demands.iter().map(of).collect()
    }

    fn finish(&self) -> RunResult {
        let named = |shares: &[u64]| -> serde_json::Map<_, _> {
            let resources = self.resources.iter().zip(shares);
            resources.map(|((name, _), share)| (name.clone(), (*share).into())).collect()
        };
        let shares: serde_json::Map<_, _> = self
            .agents
            .iter()
            .zip(&self.shares)
            .map(|(agent, shares)| (agent.to_string(), named(shares).into()))
            .collect();
        let given = self.tally().rows;
        let given: Vec<_> = given
            .iter()
            .map(|row| format!("{} {} of {}", row.label, row.amount, row.max))
            .collect();
        let settled = self.demands.iter().any(Option::is_some);
        let summary =
            if settled { format!("given: {}", given.join(", ")) } else { "no requests".to_owned() };
        RunResult { settled, summary, result: json!({ "shares": shares }) }
    }
}

fn at(list: &[u64], index: usize) -> u64 {
    list.get(index).copied().unwrap_or(0)
}

/// Divides `there` units. Participants that want no more than their weighted share receive their
/// full demand; this step repeats while such participants exist. The remaining participants receive
/// their weighted share, rounded down, and the units left over go to those with the least for their
/// weight, in order of index.
fn fill(there: u64, wanted: &[u64], weights: &[u64]) -> Vec<u64> {
    let mut given = vec![0_u64; wanted.len()];
    let mut left = there;
    let mut active: Vec<usize> = (0..wanted.len()).filter(|&place| at(wanted, place) > 0).collect();
    loop {
        let weight: u128 = active.iter().map(|&place| u128::from(at(weights, place))).sum();
        let part = |place: usize| u128::from(left) * u128::from(at(weights, place));
        let (content, hungry): (Vec<usize>, Vec<usize>) = active
            .iter()
            .partition(|&&place| u128::from(at(wanted, place)) * weight <= part(place));
        if content.is_empty() {
            for &place in &active {
                let share = part(place).checked_div(weight).unwrap_or(0);
                give(&mut given, place, u64::try_from(share).unwrap_or(u64::MAX));
            }
            break;
        }
        for &place in &content {
            give(&mut given, place, at(wanted, place));
            left -= at(wanted, place);
        }
        active = hungry;
    }
    left -= active.iter().map(|&place| at(&given, place)).sum::<u64>();
    distribute_remainder(left, &mut given, &active, weights);
    given
}

/// Distributes the units left over by rounding: fewer than participants that want more.
fn distribute_remainder(left: u64, given: &mut [u64], active: &[usize], weights: &[u64]) {
    let mut order = active.to_vec();
    // Units per weight in ascending order: a/v < b/w if a·w < b·v.
    order.sort_by(|&one, &other| {
        let for_weight = |place: usize, weight: usize| {
            u128::from(at(given, place)) * u128::from(at(weights, weight))
        };
        for_weight(one, other).cmp(&for_weight(other, one)).then(one.cmp(&other))
    });
    for place in order.into_iter().take(usize::try_from(left).unwrap_or(usize::MAX)) {
        give(given, place, 1);
    }
}

fn give(given: &mut [u64], place: usize, units: u64) {
    if let Some(slot) = given.get_mut(place) {
        *slot += units;
    }
}
