//! Discrete-event simulation of a cluster: one queue, one clock, one seed.
//!
//! The world is the shell of every node: it delivers inputs and performs effects, and the seed
//! determines durations and failures. All observations of a node follow from the seed, so the
//! [`Trace`] of a run is reproducible.

mod agents;
mod bootstrap;
mod data;
mod disks;
mod fabric;
pub mod fault;
mod gossip;
mod group;
mod injection;
mod lobby;
mod meter;
mod names;
mod router;
mod shell;
pub mod workload;

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    time::Duration,
};

use covey_node_logic::{
    Command, CommandError, CommandOutcome, Effect, Node,
    event_store::Retention,
    node::{AgentView, NodeView},
    outbox::Route,
    pairing::PairingSettings,
};
use covey_types::{Epoch, Name, NodeId, Ticket};

pub(crate) use self::injection::Recovery;
pub use self::{
    data::{DiskFailure, Write},
    disks::DiskImage,
    router::Gateway,
    shell::Start,
};
use crate::{
    disk::Disk,
    fault::Faults,
    machine::Machine,
    network::{LinkQuality, Network},
    oracle::Oracle,
    planted::Planted,
    process::Process,
    rng::{SimRng, micros},
    trace::Trace,
    workload::Workload,
    world::{fabric::Dial, shell::SimEvent},
};

/// Options of a world.
#[derive(Clone, Debug)]
pub struct Setup {
    /// Seed of all randomness.
    pub seed: u64,
    /// Number of machines.
    pub machines: usize,
    /// Pairing settings of all nodes.
    pub pairing: PairingSettings,
    /// Fault rates of the network.
    pub link_quality: LinkQuality,
    /// Prints the trace to standard error.
    pub verbose: bool,
    /// Planted bug that the invariants must detect.
    pub planted: Option<Planted>,
    /// Counts bytes, and delays messages by their transmission over gigabit links. A measured world
    /// keeps no trace and runs no discovery, so the disks of its nodes must already list all
    /// members.
    pub measured: bool,
    /// Machine that decodes its inputs from bytes instead of sharing memory with the senders, so
    /// that its memory use can be measured.
    pub decoding: Option<usize>,
    /// Event retention of every node.
    pub retention: Retention,
    /// Weight and maximum number of agents of a machine, where configured.
    pub shares: BTreeMap<usize, (u8, u32)>,
    /// Operating system of each machine that does not run Linux.
    pub systems: BTreeMap<usize, &'static str>,
}

impl Setup {
    /// Returns the options of a world without faults.
    #[must_use]
    pub fn new(seed: u64, machines: usize) -> Self {
        Self {
            seed,
            machines,
            pairing: PairingSettings::default(),
            link_quality: LinkQuality::CALM,
            verbose: false,
            planted: None,
            measured: false,
            decoding: None,
            retention: Retention::default(),
            shares: BTreeMap::new(),
            systems: BTreeMap::new(),
        }
    }
}

/// Simulated cluster.
pub struct World {
    /// Trace of all inputs and effects.
    pub trace: Trace,
    /// Links and connections.
    pub network: Network,
    /// Requested starts of agents, in order.
    pub starts: Vec<Start>,
    /// Effects with their machines, in order; recorded once a test has set this to `Some`.
    pub recorded_effects: Option<Vec<(usize, Effect)>>,
    /// Schedule of faults.
    pub faults: Option<Faults>,
    /// Client workload.
    pub workload: Option<Workload>,
    /// Promises to clients.
    pub oracle: Oracle,
    /// Maximum duration of an agent's calls, for agents that deviate from the default of 50 ms.
    pub slow_calls: BTreeMap<Name, Duration>,
    /// Duration of an agent's start, for agents that deviate from the default of up to 30 ms.
    pub slow_starts: BTreeMap<Name, Duration>,
    /// Machines that cannot run the program of an agent.
    pub lacking: BTreeSet<(usize, Name)>,
    /// Machines on which the program of an agent starts, and crashes after two seconds.
    pub crashing: BTreeSet<(usize, Name)>,
    /// Duration of the transfer of a data folder's snapshot; `None` for the default of up to 300
    /// ms.
    pub slow_copies: Option<Duration>,
    /// Machines to which the transfer of a snapshot takes this long, whatever `slow_copies` is.
    pub slow_links: BTreeMap<usize, Duration>,
    /// Interval between snapshots of an agent's state or data folder.
    pub snapshot_interval: Duration,
    /// Machines without room for snapshots of data folders.
    pub full_disks: BTreeSet<usize>,
    /// Agents that write to their data folder when they start.
    pub writing_at_start: BTreeSet<Name>,
    /// Probability, per thousand, that an agent fails to restore its state.
    pub bad_states: u32,
    /// Number of messages sent on streams.
    pub sent: u64,
    setup: Setup,
    /// World time, in microseconds.
    now: u64,
    /// Counter that orders events with equal times, and numbers the cuts.
    order: u64,
    /// Scheduled events by time and order.
    queue: BTreeMap<(u64, u64), SimEvent>,
    machines: Vec<Machine>,
    ids: BTreeMap<NodeId, usize>,
    rng: SimRng,
    last_ticket: u64,
    replies: BTreeMap<Ticket, Result<CommandOutcome, CommandError>>,
    /// Links that each cut interrupts, by id of the cut.
    cuts: BTreeMap<u64, Vec<(usize, usize)>>,
    data: data::DataDisks,
    uplinks: router::Uplinks,
    /// Machines with a fault that only a restart of the process ends.
    restarts: BTreeSet<usize>,
    /// Pending lobby requests: machine, boot count and ticket of the requester.
    pending_lobby_requests: BTreeSet<(usize, u64, Ticket)>,
    /// Lobby request that a node is handling: its ticket at the receiver, followed by machine, boot
    /// count and ticket of the requester.
    current_lobby_request: Option<(Ticket, usize, u64, Ticket)>,
    /// Set while discovery works.
    is_discovery_enabled: bool,
    /// Set once the workload has stopped and the load of machines is constant.
    is_resting: bool,
    /// Model of the Raft group.
    group: group::Group,
    /// Traffic of each machine, in a measured world.
    meters: Vec<meter::Meter>,
}

impl World {
    /// Wall time at the start of the world, in milliseconds.
    pub const EPOCH_MS: u64 = 1_750_000_000_000;
    /// Interval at which [`Self::run_until`] evaluates its condition.
    const POLL_INTERVAL: Duration = Duration::from_millis(10);
    /// Interval at which discovery reports every reachable node again, in microseconds.
    const DISCOVERY_INTERVAL: u64 = 10_000_000;

    /// Returns a world with all machines off.
    #[must_use]
    pub fn new(setup: Setup) -> Self {
        let mut rng = SimRng::new(setup.seed, 0);
        let machines: Vec<_> = (0..setup.machines)
            .map(|index| Machine::new(index, &mut rng))
            .collect();
        let ids = machines.iter().map(|machine| (machine.id, machine.index)).collect();
        let network = Network::new(setup.machines, SimRng::new(setup.seed, 1), setup.link_quality);
        let mut world = Self {
            trace: if setup.measured {
                Trace::none()
            } else {
                Trace::new(setup.verbose)
            },
            meters: vec![meter::Meter::default(); if setup.measured { setup.machines } else { 0 }],
            network,
            starts: Vec::new(),
            recorded_effects: None,
            faults: None,
            workload: None,
            oracle: Oracle::default(),
            slow_calls: BTreeMap::new(),
            slow_starts: BTreeMap::new(),
            lacking: BTreeSet::new(),
            crashing: BTreeSet::new(),
            slow_copies: None,
            slow_links: BTreeMap::new(),
            snapshot_interval: Duration::from_secs(1),
            full_disks: BTreeSet::new(),
            writing_at_start: BTreeSet::new(),
            data: data::DataDisks::default(),
            bad_states: 0,
            sent: 0,
            setup,
            now: 0,
            order: 0,
            queue: BTreeMap::new(),
            machines,
            ids,
            rng,
            last_ticket: 0,
            replies: BTreeMap::new(),
            cuts: BTreeMap::new(),
            uplinks: router::Uplinks::default(),
            restarts: BTreeSet::new(),
            pending_lobby_requests: BTreeSet::new(),
            current_lobby_request: None,
            is_discovery_enabled: true,
            is_resting: false,
            group: group::Group::default(),
        };
        world.after(Self::DISCOVERY_INTERVAL, SimEvent::Discover);
        world
    }

    /// Seed of the world.
    #[must_use]
    pub fn seed(&self) -> u64 {
        self.setup.seed
    }

    /// Time since the start of the world.
    #[must_use]
    pub fn now(&self) -> Duration {
        Duration::from_micros(self.now)
    }

    /// All machines, on or off.
    #[must_use]
    pub fn machines(&self) -> &[Machine] {
        &self.machines
    }

    /// Machine number `index`.
    #[must_use]
    pub fn machine(&self, index: usize) -> &Machine {
        &self.machines[index]
    }

    pub(crate) fn machine_mut(&mut self, index: usize) -> &mut Machine {
        &mut self.machines[index]
    }

    /// Disk of a machine.
    pub fn disk_mut(&mut self, index: usize) -> &mut Disk {
        &mut self.machine_mut(index).disk
    }

    /// Node id of a machine.
    #[must_use]
    pub fn id(&self, index: usize) -> NodeId {
        self.machine(index).id
    }

    /// Machine of a node.
    #[must_use]
    pub fn index(&self, id: NodeId) -> Option<usize> {
        self.ids.get(&id).copied()
    }

    /// Node of a machine, while its process runs.
    #[must_use]
    pub fn node(&self, index: usize) -> Option<&Node> {
        self.machine(index).process.as_ref().map(|process| &process.node)
    }

    /// Machines with a running process.
    pub fn live(&self) -> impl Iterator<Item = (usize, &Process)> {
        let has_process = |machine: &'_ Machine| machine.process.is_some();
        self.machines
            .iter()
            .filter(move |machine| has_process(machine))
            .filter_map(|machine| machine.process.as_ref().map(|process| (machine.index, process)))
    }

    /// Number of connections to machine `other` that are open on machine `index`.
    #[must_use]
    pub fn connections(&self, index: usize, other: usize) -> usize {
        self.network.open(index, other).len()
    }

    /// Returns the node of machine `other` as the node of machine `index` sees it.
    #[must_use]
    pub fn node_view(&self, index: usize, other: usize) -> Option<NodeView> {
        let id = self.id(other);
        self.node(index)?.nodes().into_iter().find(|view| view.id == id)
    }

    /// State of an agent in the view of a node.
    #[must_use]
    pub fn agent(&self, index: usize, name: &Name) -> Option<AgentView> {
        self.node(index)?.agent(name)
    }

    /// Route to `name` that the node of a machine published.
    #[must_use]
    pub fn route(&self, index: usize, name: &Name) -> Option<Route> {
        self.machine(index).process.as_ref()?.routes.get(name).copied()
    }

    /// Returns machine and epoch of each actual instance of an agent, including instances that are
    /// starting or stopping.
    #[must_use]
    pub fn instances(&self, name: &Name) -> Vec<(usize, Epoch)> {
        let instances_on = |index: usize, process: &Process| {
            let instances = process
                .host
                .instances()
                .filter(|(instance_name, _, _)| *instance_name == name);
            instances.map(|(_, epoch, _)| (index, epoch)).collect::<Vec<_>>()
        };
        self.live()
            .flat_map(|(index, process)| instances_on(index, process))
            .collect()
    }

    /// Names of all agents with an instance.
    #[must_use]
    pub fn running(&self) -> BTreeSet<Name> {
        self.live()
            .flat_map(|(_, process)| process.host.instances().map(|(name, _, _)| name.clone()))
            .collect()
    }

    /// Takes the reply to a command; `None` if there is none yet.
    pub fn reply(&mut self, ticket: Ticket) -> Option<Result<CommandOutcome, CommandError>> {
        self.replies.remove(&ticket)
    }

    /// Stops the workload and all changes of load, so that the state of the nodes can settle.
    pub fn rest(&mut self) {
        self.is_resting = true;
        self.workload = None;
    }

    /// Returns `true` if a live node records an event within `span` that it has deferred.
    #[must_use]
    pub fn has_deferred_event_within(&self, span: Duration) -> bool {
        self.live().any(|(index, process)| {
            let end = self.local_time(index).at + span;
            process.node.events_deferred_until().is_some_and(|due| due <= end)
        })
    }

    /// Plants a bug from now on.
    pub fn plant(&mut self, planted: Planted) {
        self.setup.planted = Some(planted);
    }

    /// Delivers an input to the node of a machine at once.
    pub fn send_input(&mut self, index: usize, input: covey_node_logic::Input) {
        let boot_count = self.machine(index).boot_count;
        self.deliver(index, boot_count, input);
    }

    /// Stops discovery from now on, without notifying the nodes.
    pub fn silence_discovery(&mut self) {
        self.is_discovery_enabled = false;
    }

    /// Sends a command from the user of a machine.
    pub fn command(&mut self, index: usize, command: Command) -> Ticket {
        self.last_ticket += 1;
        let ticket = Ticket(self.last_ticket);
        let boot_count = self.machine(index).boot_count;
        let actor = self.id(index);
        self.oracle
            .record_command(ticket, (index, boot_count), command.clone());
        let input = covey_node_logic::Input::Command { ticket, actor, command };
        self.after(0, SimEvent::Deliver { machine: index, boot_count, input });
        ticket
    }

    /// Sends a command and waits up to ten seconds for the reply.
    pub fn ask(
        &mut self,
        index: usize,
        command: Command,
    ) -> Option<Result<CommandOutcome, CommandError>> {
        let ticket = self.command(index, command);
        self.run_until(Duration::from_secs(10), |world| world.replies.contains_key(&ticket));
        self.reply(ticket)
    }

    /// Runs for `span`.
    pub fn run_for(&mut self, span: Duration) {
        let end = self.now + micros(span);
        while self.queue.first_key_value().is_some_and(|((at, _), _)| *at <= end) {
            self.step();
        }
        self.now = end;
    }

    /// Runs until `done` returns `true`, which is checked every ten milliseconds. Returns `false`
    /// if `limit` passes first.
    pub fn run_until(&mut self, limit: Duration, mut done: impl FnMut(&Self) -> bool) -> bool {
        let end = self.now + micros(limit);
        while !done(self) {
            if self.now >= end {
                return false;
            }
            self.run_for(Self::POLL_INTERVAL);
        }
        true
    }

    /// Executes the next scheduled step.
    pub fn step(&mut self) {
        let Some(((at, _), event)) = self.queue.pop_first() else {
            return;
        };
        self.now = at;
        self.handle_event(event);
    }

    /// Schedules an event for the world time `at`, and returns its key in the queue.
    fn at(&mut self, at: u64, event: SimEvent) -> (u64, u64) {
        self.order += 1;
        let key = (at.max(self.now), self.order);
        self.queue.insert(key, event);
        key
    }

    /// Schedules an event `delay` microseconds from now, and returns its key in the queue.
    fn after(&mut self, delay: u64, event: SimEvent) -> (u64, u64) {
        self.at(self.now + delay, event)
    }

    /// Returns `true` if both machines have power and the link from `from` to `to` is not cut.
    fn passes(&self, from: usize, to: usize) -> bool {
        self.machine(from).powered && self.machine(to).powered && self.network.passes(from, to)
    }
}

impl fmt::Debug for World {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("World")
            .field("seed", &self.setup.seed)
            .field("now", &self.now())
            .finish_non_exhaustive()
    }
}
