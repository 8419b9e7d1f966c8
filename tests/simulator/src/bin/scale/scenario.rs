//! One cluster, from its start to its measurements.

use std::time::Duration;

use covey_node_logic::{Command, CommandOutcome};
use covey_simulator::{Setup, World, traffic::Traffic};
use covey_types::Name;

use crate::{HEAP, figures::Figures};

/// Cluster under measurement. Its last machine stays off until the join is measured.
pub(crate) struct Scenario {
    world: World,
    figures: Figures,
    /// Number of changes made so far.
    change_count: usize,
}

/// Timeout of each step.
const STEP_TIMEOUT: Duration = Duration::from_secs(60);
/// Length of the idle measurement: every node runs anti-entropy once a second.
const IDLE_DURATION: Duration = Duration::from_secs(1);
/// Interval at which the nodes are checked for the arrival of a change.
const POLL_INTERVAL: Duration = Duration::from_micros(500);
/// Length of the churn measurement. At one percent a minute, one of a hundred nodes leaves in this
/// time, or two of a thousand.
const CHURN_DURATION: Duration = Duration::from_secs(8);
/// Downtime of a node under churn.
const DOWNTIME: Duration = Duration::from_secs(2);
/// Number of nodes that hold the names.
const HOLDERS: usize = 10;
/// Names per command.
const BATCH_SIZE: usize = 1_000;
/// Number of latency samples to aim for. Each change yields one sample per node, so a larger
/// cluster needs fewer changes.
const TARGET_SAMPLES: usize = 2_000;

impl Scenario {
    /// Starts all machines but the last, and registers the names.
    ///
    /// # Errors
    ///
    /// The condition that was not met within a minute.
    pub(crate) fn new(nodes: usize, names: usize) -> Result<Self, String> {
        let setup = Setup { measured: true, decoding: Some(nodes), ..Setup::new(1, nodes + 1) };
        let mut world = World::preformed(setup);
        world.rest();
        (0..nodes).for_each(|index| world.boot(index));
        let figures = Figures { nodes, names, ..Figures::default() };
        let mut scenario = Self { world, figures, change_count: 0 };
        scenario.wait_until("all are up", |world| {
            world.live().all(|(_, process)| process.node.present() == nodes) && is_converged(world)
        })?;
        let holders = nodes.min(HOLDERS);
        for holder in 0..holders {
            let names_per_holder = names / holders;
            let names: Vec<Name> = (0..names_per_holder)
                .filter_map(|n| Name::new(&format!("name-{holder}-{n}")).ok())
                .collect();
            for batch in names.chunks(BATCH_SIZE) {
                scenario.claim(holder, batch)?;
            }
        }
        scenario.wait_until("all hold the names", is_converged)?;
        Ok(scenario)
    }

    /// Takes all measurements.
    ///
    /// # Errors
    ///
    /// The condition that was not met within a minute.
    pub(crate) fn measure(mut self) -> Result<Figures, String> {
        self.measure_idle();
        self.measure_changes()?;
        self.measure_join()?;
        self.measure_churn()?;
        Ok(self.figures)
    }

    fn measure_idle(&mut self) {
        // Waits until gossipsub has stopped announcing the new names, which takes three heartbeats.
        self.world.run_for(IDLE_DURATION * 4);
        let before = self.world.total_traffic();
        self.world.run_for(IDLE_DURATION);
        let traffic = self.world.total_traffic() - before;
        let rate = |bytes: u64| bytes / IDLE_DURATION.as_secs() / to_u64(self.figures.nodes);
        self.figures.idle_detect_bytes = rate(traffic.detect.bytes);
        self.figures.idle_repair_bytes = rate(traffic.repair.bytes + traffic.gossip.bytes);
    }

    fn measure_changes(&mut self) -> Result<(), String> {
        let rounds = (TARGET_SAMPLES / self.figures.nodes).clamp(3, 50);
        let mut latencies_ms = Vec::new();
        let mut traffic = Traffic::default();
        for _ in 0..rounds {
            let before = self.world.total_traffic();
            latencies_ms.extend(self.time_change()?);
            // The meter has already counted the announcements that gossipsub sends with its next
            // heartbeats.
            traffic += self.world.total_traffic() - before;
        }
        latencies_ms.sort_by(f64::total_cmp);
        self.figures.change_p50_ms =
            latencies_ms.get(latencies_ms.len() / 2).copied().unwrap_or_default();
        self.figures.change_max_ms = latencies_ms.last().copied().unwrap_or_default();
        self.figures.change_messages = traffic.gossip.messages / to_u64(rounds);
        self.figures.change_bytes = traffic.gossip.bytes / to_u64(rounds);
        Ok(())
    }

    /// Registers a name on a node and returns the latency to all other nodes, in milliseconds.
    fn time_change(&mut self) -> Result<Vec<f64>, String> {
        self.change_count += 1;
        let name = Name::new(&format!("change-{}", self.change_count))
            .map_err(|error| error.to_string())?;
        let live: Vec<usize> = self.world.live().map(|(index, _)| index).collect();
        let position = self.change_count * 7_919 % live.len();
        let writer = live.get(position).copied().unwrap_or_default();
        let names = vec![(name.clone(), Default::default())];
        self.world.command(writer, Command::Register { names });
        let started_at = self.world.now();
        let mut pending_nodes: Vec<usize> =
            live.into_iter().filter(|index| *index != writer).collect();
        let mut latencies_ms = Vec::new();
        while !pending_nodes.is_empty() {
            if self.world.now() - started_at > STEP_TIMEOUT {
                return Err(format!("{} nodes have not learned of {name}", pending_nodes.len()));
            }
            self.world.run_for(POLL_INTERVAL);
            let elapsed_ms = (self.world.now() - started_at).as_secs_f64() * 1_000.0;
            let world = &self.world;
            pending_nodes.retain(|index| {
                let node = world.node(*index);
                let has_arrived = node.is_none_or(|node| node.registry().owner(&name).is_some());
                latencies_ms.extend(has_arrived.then_some(elapsed_ms));
                !has_arrived
            });
        }
        Ok(latencies_ms)
    }

    fn measure_join(&mut self) -> Result<(), String> {
        let newcomer = self.figures.nodes;
        let started_at = self.world.now();
        let before = self.world.total_traffic();
        self.world.boot(newcomer);
        let has_converged = |world: &World| {
            let fingerprint = |index| world.node(index).map(covey_node_logic::Node::fingerprint);
            fingerprint(newcomer) == fingerprint(0)
        };
        let names = self.figures.names;
        self.wait_until("the newcomer holds what the others hold", |world| {
            let node = world.node(newcomer);
            node.is_some_and(|node| node.registry().owners().count() >= names)
                && has_converged(world)
        })?;
        let traffic = self.world.total_traffic() - before;
        self.figures.join_ms = (self.world.now() - started_at).as_secs_f64() * 1_000.0;
        self.figures.join_bytes = traffic.repair.bytes + traffic.gossip.bytes;
        self.world.kill_with(newcomer, |process| {
            let heap = HEAP.current_usage();
            drop(process);
            self.figures.node_kib = to_u64(heap.saturating_sub(HEAP.current_usage())) / 1_024;
        });
        Ok(())
    }

    /// Restarts one percent of the nodes a minute while a change is made every second.
    fn measure_churn(&mut self) -> Result<(), String> {
        let nodes = self.figures.nodes;
        let pause = Duration::from_mins(1) * 100 / u32::try_from(nodes).unwrap_or(1);
        let mut next_kill_at = self.world.now();
        let mut down_node: Option<(usize, Duration)> = None;
        let end = self.world.now() + CHURN_DURATION;
        let mut worst = Traffic::default();
        let mut turn = 0;
        while self.world.now() < end {
            if let Some((index, since)) = down_node
                && self.world.now() >= since + DOWNTIME
            {
                self.world.boot(index);
                down_node = None;
            } else if down_node.is_none() && self.world.now() >= next_kill_at {
                turn += 1;
                let index = HOLDERS.min(nodes / 2) + turn % (nodes / 2);
                self.world.kill(index);
                down_node = Some((index, self.world.now()));
                next_kill_at = self.world.now() + pause;
            }
            let started_at = self.world.now();
            let before = self.world.total_traffic();
            let latencies_ms = self.time_change()?;
            let slowest = latencies_ms.into_iter().fold(0.0, f64::max);
            self.figures.churn_change_max_ms = self.figures.churn_change_max_ms.max(slowest);
            let rest_of_second =
                (started_at + Duration::from_secs(1)).saturating_sub(self.world.now());
            self.world.run_for(rest_of_second);
            let traffic = self.world.total_traffic() - before;
            if traffic.repair.bytes + traffic.gossip.bytes > worst.repair.bytes + worst.gossip.bytes
            {
                worst = traffic;
            }
        }
        self.figures.churn_bytes = (worst.repair.bytes + worst.gossip.bytes) / to_u64(nodes);
        Ok(())
    }

    fn claim(&mut self, holder: usize, names: &[Name]) -> Result<(), String> {
        let names = names.iter().map(|name| (name.clone(), Default::default())).collect();
        match self.world.ask(holder, Command::Register { names }) {
            Some(Ok(CommandOutcome::Names(outcomes))) if outcomes.iter().all(Result::is_ok) => {
                Ok(())
            }
            other => Err(format!("names are not claimed: {:.200}", format!("{other:?}"))),
        }
    }

    fn wait_until(
        &mut self,
        description: &str,
        done: impl FnMut(&World) -> bool,
    ) -> Result<(), String> {
        let is_met = self.world.run_until(STEP_TIMEOUT, done);
        is_met
            .then_some(())
            .ok_or_else(|| format!("not within {STEP_TIMEOUT:?}: {description}"))
    }
}

/// Returns `true` if all nodes hold the same state.
fn is_converged(world: &World) -> bool {
    let mut fingerprints = world.live().map(|(_, process)| process.node.fingerprint());
    let first = fingerprints.next();
    fingerprints.all(|fingerprint| Some(fingerprint) == first)
}

fn to_u64(number: usize) -> u64 {
    u64::try_from(number).unwrap_or(u64::MAX)
}
