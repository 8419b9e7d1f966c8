//! Load of the containers that Covey does not run, by Compose project.
//!
//! A task measures the containers, and the collection of metrics picks up the latest readings. The
//! containers of agents are not among them, so nothing counts twice.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::{Duration, Instant},
};

use covey_node_logic::metrics::{Metric, MetricSource, Sample};
use covey_runner::{ForeignContainer, ForeignMeter};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::gather::to_f32;
use crate::base::{Base, ticks::Ticks};

/// Interval between two readings. This gives two for each stored record of ten seconds.
const INTERVAL: Duration = Duration::from_secs(5);
/// Age from which a reading is no longer current, because the engine hangs.
const MAX_AGE: Duration = Duration::from_secs(30);
/// Maximum number of groups of a computer that are listed and recorded.
const MAX_GROUPS: usize = 500;
/// Maximum length of a name in characters.
const MAX_NAME_LEN: usize = 64;

/// Compose project or single container that Covey does not run.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, TS)]
pub struct ContainerGroup {
    pub name: String,
    /// `true` for a Compose project.
    pub is_stack: bool,
    /// Number of containers, stopped ones included.
    pub containers: u32,
    /// Number of containers that run.
    pub running: u32,
    /// Percent of all CPUs; `None` if stopped or not measured.
    pub cpu_percent: Option<f32>,
    /// Memory in bytes; `None` if stopped or not measured.
    pub memory_bytes: Option<f32>,
}

/// Containers of one computer.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ContainerList {
    /// Groups that run, by falling memory, followed by the stopped ones.
    pub groups: Vec<ContainerGroup>,
    /// Number of further groups.
    pub omitted: u32,
}

/// Latest reading of the containers; cheap to clone.
#[derive(Clone, Debug)]
pub(super) struct ContainerLoads {
    /// Logical CPUs of the machine.
    cpus: f32,
    reading: Arc<Mutex<Option<(Instant, ContainerList)>>>,
}

impl ContainerLoads {
    pub(super) fn new(cpus: u16) -> Self {
        Self { cpus: cpus.max(1).into(), reading: Arc::default() }
    }

    /// Returns the current containers; none without an engine.
    pub(super) fn list(&self) -> ContainerList {
        match &*self.reading.lock() {
            Some((taken_at, list)) if taken_at.elapsed() < MAX_AGE => list.clone(),
            _ => ContainerList::default(),
        }
    }

    /// Returns a sample for each group that runs, with the metrics and units of an agent.
    pub(super) fn samples(&self) -> Vec<Sample> {
        let mut samples = Vec::new();
        for group in self.list().groups.into_iter().filter(|group| group.running > 0) {
            let cpu = group
                .cpu_percent
                .map(|percent| (Metric::AgentCpu, percent * self.cpus));
            let memory = group.memory_bytes.map(|bytes| (Metric::AgentMemory, bytes));
            let source = if group.is_stack {
                MetricSource::Stack(group.name)
            } else {
                MetricSource::Container(group.name)
            };
            let values = cpu.into_iter().chain(memory).collect();
            samples.push(Sample { source, values, latency: None });
        }

        samples
    }

    /// Measures the containers until the node stops.
    pub(super) async fn watch(self, base: Base) {
        let mut ticks = Ticks::new(INTERVAL, &base.inputs);
        let mut meter = ForeignMeter::new(base.id);
        while ticks.next().await {
            self.record(meter.measure().await);
        }
    }

    /// Replaces the reading by the sums of `containers`.
    fn record(&self, containers: Vec<ForeignContainer>) {
        let mut by_name = BTreeMap::<(String, bool), ContainerGroup>::new();
        for ForeignContainer { name, project, is_running, cpu_percent, memory_kib } in containers {
            let is_stack = project.is_some();
            let name = plain_name(&project.unwrap_or(name));
            let group = by_name
                .entry((name.clone(), is_stack))
                .or_insert_with(|| ContainerGroup { name, is_stack, ..ContainerGroup::default() });

            group.containers += 1;
            group.running += u32::from(is_running);
            if let Some(percent) = cpu_percent {
                *group.cpu_percent.get_or_insert(0.0) += percent / self.cpus;
            }
            if let Some(kib) = memory_kib {
                *group.memory_bytes.get_or_insert(0.0) += to_f32(kib.saturating_mul(1_024));
            }
        }

        let mut groups: Vec<_> = by_name.into_values().collect();
        groups.sort_by(|left, right| {
            let memory = |group: &ContainerGroup| group.memory_bytes.unwrap_or(0.0);
            let by_state = (right.running > 0).cmp(&(left.running > 0));
            by_state.then(memory(right).total_cmp(&memory(left)))
        });

        let list = ContainerList { groups, omitted: 0 }.checked();
        *self.reading.lock() = Some((Instant::now(), list));
    }
}

impl ContainerList {
    /// Omits the groups beyond the limit, and those that only a lying member would send: with a
    /// name that is not plain, or with the name of an earlier group.
    pub(crate) fn checked(mut self) -> Self {
        let count = self.groups.len();

        let mut seen = BTreeSet::new();
        self.groups.retain(|group| {
            is_plain_name(&group.name) && seen.insert((group.is_stack, group.name.clone()))
        });
        self.groups.truncate(MAX_GROUPS);

        let removed = u32::try_from(count - self.groups.len()).unwrap_or(u32::MAX);
        self.omitted = self.omitted.saturating_add(removed);
        self
    }
}

/// Returns `true` if a node may have given this name to a group.
pub(crate) fn is_plain_name(name: &str) -> bool {
    !name.is_empty() && plain_name(name) == name
}

/// Shortens a name, and replaces the characters that Docker allows in no name. The name of a
/// project comes from a label, which can hold any text.
fn plain_name(name: &str) -> String {
    name.chars()
        .map(|c| {
            if c.is_ascii_alphanumeric() || "_.-".contains(c) {
                c
            } else {
                '_'
            }
        })
        .take(MAX_NAME_LEN)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn project_is_one_group_and_a_stopped_container_has_no_sample() {
        let loads = ContainerLoads::new(4);
        let stopped = ForeignContainer { name: "old".to_owned(), ..ForeignContainer::default() };

        loads.record(vec![stopped, running(Some("wiki")), running(None), running(Some("wiki"))]);

        let groups = loads.list().groups;
        let rows: Vec<_> = groups
            .iter()
            .map(|group| (group.name.as_str(), group.running, group.cpu_percent))
            .collect();
        assert_eq!(rows, [("wiki", 2, Some(10.0)), ("web", 1, Some(5.0)), ("old", 0, None)]);

        let [wiki, web] = &loads.samples()[..] else { panic!() };
        assert_eq!(wiki.source, MetricSource::Stack("wiki".to_owned()));
        assert_eq!(wiki.values, [(Metric::AgentCpu, 40.0), (Metric::AgentMemory, 2_048.0)]);
        assert_eq!(web.source, MetricSource::Container("web".to_owned()));
    }

    #[test]
    fn groups_beyond_the_limit_are_counted() {
        let loads = ContainerLoads::new(1);
        let projects = (0..MAX_GROUPS + 3).map(|number| running(Some(&format!("app{number}"))));

        loads.record(projects.collect());

        let list = loads.list();
        assert_eq!((list.groups.len(), list.omitted), (MAX_GROUPS, 3));
    }

    #[test]
    fn odd_label_is_made_plain_and_odd_names_of_a_member_are_omitted() {
        let loads = ContainerLoads::new(1);
        loads.record(vec![running(Some("a\u{1b}[2J\u{202e}"))]);
        assert_eq!(loads.list().groups[0].name, "a__2J_");

        let groups = ["wiki", "wiki", "", "<b>", "a\nb", &"x".repeat(65)]
            .map(|name| ContainerGroup { name: name.to_owned(), ..ContainerGroup::default() });
        let list = ContainerList { groups: groups.into(), omitted: 0 }.checked();

        assert_eq!((list.groups.len(), list.omitted), (1, 5));
    }

    fn running(project: Option<&str>) -> ForeignContainer {
        ForeignContainer {
            name: "web".to_owned(),
            project: project.map(str::to_owned),
            is_running: true,
            cpu_percent: Some(20.0),
            memory_kib: Some(1),
        }
    }
}
