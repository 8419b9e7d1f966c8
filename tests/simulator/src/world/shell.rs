//! Shell of the simulated nodes: delivers inputs and performs effects.

use std::time::Duration;

use covey_node_logic::{
    Effect, Input,
    message::{LobbyAnswer, LobbyFailure, LobbyRequest, Publication},
    outbox::{DialFailure, StoreRecord},
    records::RecordKind,
};
use covey_types::{
    Epoch, Instant, Name, NodeId, Now, Ticket, Wall,
    agent::{AgentExit, ExitReason},
    node_summary::MachineLoad,
};

use crate::{
    network::{ConnectionId, Frame},
    planted::Planted,
    world::{Dial, World, data::DataStep, group::GroupStep, injection::Recovery},
};

/// Requested start of an agent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Start {
    /// World time.
    pub at: Duration,
    /// Machine.
    pub machine: usize,
    /// Agent.
    pub name: Name,
    /// Epoch of the new instance.
    pub epoch: Epoch,
}

/// Scheduled event. An event for a process carries its `boot_count`, so that a later process of the
/// machine does not receive it.
#[derive(Debug)]
pub(crate) enum SimEvent {
    Deliver { machine: usize, boot_count: u64, input: Input },
    Wake { machine: usize, boot_count: u64 },
    Synced { machine: usize, boot_count: u64 },
    Started { machine: usize, boot_count: u64, name: Name, epoch: Epoch },
    Snapshot { machine: usize, boot_count: u64, name: Name, epoch: Epoch },
    Ended { machine: usize, boot_count: u64, name: Name, epoch: Epoch, reason: ExitReason },
    Data { machine: usize, boot_count: u64, name: Name, step: DataStep },
    Arrive { connection: ConnectionId, side: usize, frame: Frame },
    DialArrives(Dial),
    DialReturns { dial: Dial, result: Result<ConnectionId, DialFailure> },
    Gossip { machine: usize, boot_count: u64, from: NodeId, publication: Publication },
    LobbyArrives { from: usize, boot_count: u64, ticket: Ticket, to: usize, request: LobbyRequest },
    LobbyReturns { to: usize, boot_count: u64, ticket: Ticket, from: usize, answer: LobbyAnswer },
    LobbyFails { machine: usize, boot_count: u64, ticket: Ticket, failure: LobbyFailure },
    Group(GroupStep),
    Discover,
    Sample { machine: usize, boot_count: u64 },
    Recovery(Recovery),
    Fault,
    Workload,
}

impl World {
    /// Maximum effects of one step, beyond which an endless loop is assumed. The loss of a node
    /// with a hundred thousand names withdraws as many routes.
    const MAX_EFFECTS: usize = 250_000;
    /// Maximum number of consecutive timeouts after which the next is already due. More count as a
    /// stuck timer.
    const MAX_SPINS: u32 = 50;
    /// Interval at which the host samples its machine, in microseconds.
    const SAMPLE_INTERVAL: u64 = 2_000_000;
    /// Maximum lateness of a timer, in microseconds.
    const TIMER_LATENESS: u64 = 1_000;

    pub(super) fn handle_event(&mut self, event: SimEvent) {
        match event {
            SimEvent::Deliver { machine, boot_count, input } => {
                self.deliver(machine, boot_count, input);
            }
            SimEvent::Wake { machine, boot_count } => self.wake(machine, boot_count),
            SimEvent::Synced { machine, boot_count } => self.complete_write(machine, boot_count),
            SimEvent::Started { machine, boot_count, name, epoch } => {
                self.complete_start(machine, boot_count, name, epoch);
            }
            SimEvent::Snapshot { machine, boot_count, name, epoch } => {
                self.snapshot_agent(machine, boot_count, name, epoch);
            }
            SimEvent::Ended { machine, boot_count, name, epoch, reason } => {
                let host = self.process_mut(machine, boot_count).map(|process| &mut process.host);
                if host.is_some_and(|host| host.remove(&name, epoch)) {
                    self.end_data_instance(machine, &name, epoch, &reason);
                    let exit = AgentExit { reason, tail: Vec::new(), handling: false };
                    self.deliver(machine, boot_count, Input::AgentExited { name, epoch, exit });
                }
            }
            SimEvent::Data { machine, boot_count, name, step } => {
                self.data_step(machine, boot_count, name, step);
            }
            SimEvent::Arrive { connection, side, frame } => self.arrive(connection, side, frame),
            SimEvent::DialArrives(dial) => self.dial_arrives(dial),
            SimEvent::DialReturns { dial, result } => self.dial_returns(dial, result),
            SimEvent::Gossip { machine, boot_count, from, publication } => {
                self.deliver(machine, boot_count, Input::Published { from, publication });
            }
            SimEvent::LobbyArrives { from, boot_count, ticket, to, request } => {
                self.lobby_arrives(from, boot_count, ticket, to, request);
            }
            SimEvent::LobbyReturns { to, boot_count, ticket, from, answer } => {
                self.lobby_returns(to, boot_count, ticket, from, answer);
            }
            SimEvent::LobbyFails { machine, boot_count, ticket, failure } => {
                self.complete_lobby_request(machine, boot_count, ticket, Err(failure));
            }
            SimEvent::Group(turn) => self.handle_group_step(turn),
            SimEvent::Discover => self.discover(),
            SimEvent::Sample { machine, boot_count } => self.sample_load(machine, boot_count),
            SimEvent::Recovery(recovery) => self.recover(recovery),
            SimEvent::Fault => self.inject_fault(),
            SimEvent::Workload => self.send_next_command(),
        }
    }

    /// Delivers an input to a process, if it still runs; a frozen process receives the input when
    /// it thaws.
    pub(super) fn deliver(&mut self, machine: usize, boot_count: u64, input: Input) {
        let Some(process) = self.process_mut(machine, boot_count) else {
            return;
        };
        match &mut process.parked {
            Some(parked) => parked.push(input),
            None => self.feed(machine, input),
        }
    }

    /// Lets the node of a machine handle an input at once, and performs the effects.
    pub(super) fn feed(&mut self, machine: usize, input: Input) {
        let now = self.local_time(machine);
        self.expire_name_leases(machine);
        let mut input = self.decoded(machine, input);
        if let Some(planted) = self.setup.planted {
            if planted.drops_input(&input) {
                return;
            }
            planted.corrupt_input(&mut input, |origin, kind| {
                self.shard_version(machine, origin, kind)
            });
        }
        self.trace.input(self.now, machine, &input);
        if let Some(process) = &mut self.machine_mut(machine).process {
            process.spins = 0;
            process.node.handle(now, input);
        }
        self.drain_effects(machine);
    }

    pub(super) fn wake(&mut self, machine: usize, boot_count: u64) {
        let now = self.local_time(machine);
        let Some(process) = self.process_mut(machine, boot_count) else {
            return;
        };
        process.wake = None;
        if process.frozen() {
            return;
        }
        self.expire_name_leases(machine);
        let Some(process) = self.process_mut(machine, boot_count) else {
            return;
        };
        process.node.handle_timeout(now);
        let stuck = process.node.poll_timeout().is_some_and(|at| at <= now.at);
        process.spins = if stuck { process.spins + 1 } else { 0 };
        let spins = process.spins;
        assert!(spins < Self::MAX_SPINS, "shell: the timer of n{machine} is stuck at {now:?}");
        self.drain_effects(machine);
    }

    /// Releases names with an expired lease, unless the planted bug prevents it.
    fn expire_name_leases(&mut self, machine: usize) {
        if self.setup.planted == Some(Planted::EndlessLease) {
            return;
        }
        if let Some(input) = self.release_expired_names(machine) {
            let now = self.local_time(machine);
            self.trace.input(self.now, machine, &input);
            if let Some(process) = &mut self.machine_mut(machine).process {
                process.node.handle(now, input);
            }
        }
    }

    /// Performs all effects, then schedules the next timeout.
    pub(super) fn drain_effects(&mut self, machine: usize) {
        let mut effects = Vec::new();
        if let Some(process) = &mut self.machine_mut(machine).process {
            while let Some(effect) = process.node.poll_effect() {
                effects.push(effect);
                assert!(
                    effects.len() < Self::MAX_EFFECTS,
                    "shell: one step of n{machine} produces effects endlessly"
                );
            }
        }
        for effect in effects {
            self.trace.effect(self.now, machine, &effect);
            if let Some(effects) = &mut self.recorded_effects {
                effects.push((machine, effect.clone()));
            }
            if !self.is_dropped_by_bug(machine, &effect) {
                self.perform(machine, effect);
            }
        }
        self.arm_timer(machine);
    }

    /// Version of a machine's replica of a shard.
    fn shard_version(&self, machine: usize, origin: NodeId, kind: RecordKind) -> u64 {
        let digest = self
            .node(machine)
            .map(covey_node_logic::Node::digest)
            .unwrap_or_default();
        let holding = digest.nodes.into_iter().find(|holding| holding.origin == origin);
        let position = RecordKind::ALL.into_iter().position(|other| other == kind);
        let shard = holding
            .zip(position)
            .and_then(|(holding, position)| holding.shards.get(position).copied());
        shard.map_or(0, |shard| shard.version)
    }

    /// Returns `true` if the planted bug drops this effect.
    fn is_dropped_by_bug(&self, machine: usize, effect: &Effect) -> bool {
        let runs_elsewhere =
            |name: &Name| self.instances(name).into_iter().any(|(other, _)| other != machine);
        self.setup
            .planted
            .is_some_and(|planted| planted.drops_effect(effect, runs_elsewhere))
    }

    /// Schedules the next timeout of a machine's node.
    fn arm_timer(&mut self, machine: usize) {
        let now = self.now;
        let lateness = self.rng.below(Self::TIMER_LATENESS);
        let boot_count = self.machine(machine).boot_count;
        let Some(process) = &mut self.machine_mut(machine).process else {
            return;
        };
        let deadline = process
            .node
            .poll_timeout()
            .map(|at| (process.started + at.0).max(now));
        let scheduled_key = process.wake;
        // The scheduled timeout is kept if it fires within the allowed lateness after the deadline.
        let meets_deadline = |(at, _): (u64, u64)| {
            deadline.is_some_and(|deadline| (deadline..deadline + 1_000).contains(&at))
        };
        if scheduled_key.is_some_and(meets_deadline) || process.frozen() {
            return;
        }
        if let Some(key) = scheduled_key {
            self.queue.remove(&key);
        }
        let wake = deadline
            .map(|deadline| self.at(deadline + lateness, SimEvent::Wake { machine, boot_count }));
        if let Some(process) = &mut self.machine_mut(machine).process {
            process.wake = wake;
        }
    }

    fn perform(&mut self, machine: usize, effect: Effect) {
        let boot_count = self.machine(machine).boot_count;
        match effect {
            Effect::Send { to, message } => self.send(machine, to, message),
            Effect::Publish(publication) => self.publish(machine, &publication),
            Effect::Allow(peers) => self.allow(machine, peers),
            Effect::Dial { peer, .. } => self.dial(machine, peer),
            Effect::Disconnect { peer } => self.disconnect(machine, peer),
            Effect::SetHello(_)
            | Effect::LobbyLocated { .. }
            | Effect::Archive(_)
            | Effect::Log(_)
            | Effect::ListenForContainers(_)
            | Effect::AdmitNetworks(_)
            | Effect::HoldAddresses(_)
            | Effect::Serve(_) => {}
            Effect::ProbeUplink => self.probe_uplink(machine),
            Effect::Detours(detours) => {
                if let Some(process) = &mut self.machine_mut(machine).process {
                    process.detours = detours;
                }
            }
            Effect::Listen(ports) => {
                if let Some(process) = &mut self.machine_mut(machine).process {
                    process.listeners = ports;
                }
            }
            Effect::LobbyRequest { ticket, to, request } => {
                self.lobby_request(machine, ticket, to, request);
            }
            Effect::LobbyAnswer { ticket, answer } => self.lobby_answer(machine, ticket, answer),
            Effect::Append { ticket, records } => self.append(machine, ticket, records),
            Effect::LoadEvents { ticket, origin, from, limit } => {
                let events = self.machine(machine).disk.load(origin, from, limit);
                let delay = self.rng.micros(100, 3_000);
                let input = Input::EventsLoaded { ticket, events };
                self.after(delay, SimEvent::Deliver { machine, boot_count, input });
            }
            Effect::DropEvents(expiry) => {
                let (firsts, more) = self.machine_mut(machine).disk.expire(expiry);
                let delay = self.rng.micros(100, 20_000);
                let input = Input::EventsDropped { firsts, more };
                self.after(delay, SimEvent::Deliver { machine, boot_count, input });
            }
            Effect::OwnEventsLost { last } => assert!(
                self.machine(machine).disk.is_restored
                    || self.setup.planted == Some(Planted::EarlyAcknowledgement),
                "E2: others hold events of machine {machine:?} up to {last}, and its disk does not"
            ),
            Effect::ProposeNameLease { ticket, command } => {
                self.propose_names(machine, ticket, command);
            }
            Effect::Claim { lock, claim, lease } => self.claim(machine, claim, lock, lease),
            Effect::Release { claim, .. } => self.release_claim((machine, boot_count, claim)),
            Effect::StartAgent { spec, epoch, .. } => self.start_agent(machine, &spec, epoch),
            Effect::RestoreAgent { name, epoch, state } => {
                self.restore_agent(machine, name, epoch, state.as_ref());
            }
            Effect::SuspendAgent { name, epoch } => self.suspend_agent(machine, name, epoch),
            Effect::Data { name, operation } => {
                self.schedule_data_step(machine, name, DataStep::Operate(operation));
            }
            Effect::StopAgent { name, epoch, grace, .. }
            | Effect::DetachAgent { name, epoch, grace } => {
                self.stop_agent(machine, name, epoch, grace);
            }
            Effect::Route { name, route } => {
                let Some(process) = &mut self.machine_mut(machine).process else {
                    return;
                };
                match route {
                    Some(route) => process.routes.insert(name, route),
                    None => process.routes.remove(&name),
                };
            }
            Effect::Reply { ticket, result } => {
                let wall = Wall(Self::EPOCH_MS + self.now / 1_000);
                self.oracle.record_reply(ticket, &result, &self.machines, wall);
                let previous_reply = self.replies.insert(ticket, result);
                assert!(previous_reply.is_none(), "shell: n{machine} answers {ticket:?} twice");
            }
        }
    }

    fn append(&mut self, machine: usize, ticket: Ticket, records: Vec<StoreRecord>) {
        let now = self.now;
        let boot_count = self.machine(machine).boot_count;
        let delay = self.rng.log_micros(100, self.machine(machine).disk.sync_micros);
        let at = self.machine_mut(machine).disk.append(now, delay, ticket, records);
        self.at(at, SimEvent::Synced { machine, boot_count });
        if self.setup.planted == Some(Planted::EarlyAcknowledgement) {
            self.after(
                0,
                SimEvent::Deliver { machine, boot_count, input: Input::Appended { ticket } },
            );
        }
    }

    fn complete_write(&mut self, machine: usize, boot_count: u64) {
        if self.process_mut(machine, boot_count).is_none() {
            return;
        }
        let input = match self.machine_mut(machine).disk.sync() {
            None => return,
            Some(Ok(_)) if self.setup.planted == Some(Planted::EarlyAcknowledgement) => return,
            Some(Ok(ticket)) => Input::Appended { ticket },
            Some(Err(ticket)) => {
                Input::AppendFailed { ticket, reason: "no space left on device".to_owned() }
            }
        };
        self.deliver(machine, boot_count, input);
    }

    fn sample_load(&mut self, machine: usize, boot_count: u64) {
        if self.process_mut(machine, boot_count).is_none() || self.is_resting {
            return;
        }
        let percent = |rng: &mut crate::rng::SimRng| u32::try_from(rng.below(100)).unwrap_or(0);
        let load = MachineLoad {
            cpu_percent: percent(&mut self.rng),
            used_mib: 512 + percent(&mut self.rng),
            messages_per_s: 0,
        };
        self.deliver(machine, boot_count, Input::Sampled(load));
        self.after(Self::SAMPLE_INTERVAL, SimEvent::Sample { machine, boot_count });
    }

    /// Returns the current time on the monotonic clock and on the wall clock of a machine.
    pub(super) fn local_time(&self, machine: usize) -> Now {
        let machine = self.machine(machine);
        let started = machine.process.as_ref().map_or(self.now, |process| process.started);
        Now {
            at: Instant(self.now - started),
            wall: Wall(machine.wall_ms(Self::EPOCH_MS, self.now)),
        }
    }

    /// Process number `boot_count` of a machine, if it still runs.
    pub(super) fn process_mut(
        &mut self,
        machine: usize,
        boot_count: u64,
    ) -> Option<&mut super::Process> {
        let machine = self.machine_mut(machine);
        (machine.boot_count == boot_count)
            .then_some(machine.process.as_mut())
            .flatten()
    }
}
