//! Driver of histories for the simulator.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use covey_history_checker::{
    Agent, Computer, Driver, Event, Home, Instance, Load, Outcome, Snapshot, SnapshotKind, Write,
    WriteId,
};
use covey_node_logic::{
    Command, Input, Node,
    data_folders::StoredSnapshot,
    migration::HandOverReason,
    problems::{ProblemView, RemedyAction},
    procedures::restore::{KnownData, SnapshotStanding},
};
use covey_simulator::world::DiskFailure;
use covey_simulator::{World, trace::Trace, world::DiskImage};
use covey_types::{
    ClusterId,
    agent::{AgentSpec, DataFolder},
    certificate::Role,
    network::NetworkId,
};

use super::{
    compose::{Compose, ComposeDisk, HOME},
    operation::{Operation, version_of},
};
use crate::harness::{name, setup};

/// Interval between two writes.
const WRITE_INTERVAL: Duration = Duration::from_secs(1);
/// Interval at which an operation checks whether it can take its next step.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// Time by which logind lets a program delay a sleep, less a reserve.
const SLEEP_DELAY: Duration = Duration::from_millis(4_500);
/// Duration of a copy over a slow link: 100 MiB at 20 Mbit/s.
const SLOW_COPY: Duration = Duration::from_secs(42);

/// Interval at which a node looks for edits of an original folder.
const SCAN_INTERVAL: Duration = Duration::from_mins(1);

/// Simulated computers of a home.
pub(super) struct SimulatedHome {
    world: World,
    home: Home,
    cluster: ClusterId,
    /// Last command of a person; `None` if `compose` has it.
    operation: Option<Operation>,
    compose: Compose,
    /// Part of the home's image that the world does not have.
    compose_image: ComposeDisk,
    images: BTreeMap<Computer, DiskImage>,
    destroyed: BTreeSet<Computer>,
    /// Computer that was told to leave, and keeps its disk.
    leaver: Option<Computer>,
    /// Writes that the model has not taken yet.
    writes: Vec<Write>,
    next_write_at: Duration,
    next_scan_at: Duration,
}

impl SimulatedHome {
    pub(super) fn new(seed: u64, home: &Home) -> Self {
        let mut world = World::new(setup(seed, home.computers));
        if std::env::var_os("COVEY_TRACE").is_none() {
            world.trace = Trace::none();
        }
        world.snapshot_interval = Duration::from_secs(DataFolder::default().copy_every_s);
        world
            .crashing
            .extend(home.broken.map(|computer| (computer, name(Agent::Notes.name()))));
        world.rest();
        world.boot(0);

        let mut driver = Self {
            cluster: world.node(0).unwrap().cluster(),
            world,
            home: home.clone(),
            operation: None,
            compose: Compose::default(),
            compose_image: ComposeDisk::default(),
            images: BTreeMap::new(),
            destroyed: BTreeSet::new(),
            leaver: None,
            writes: Vec::new(),
            next_write_at: Duration::ZERO,
            next_scan_at: Duration::ZERO,
        };
        driver.boot(0);
        (1..home.computers).for_each(|computer| driver.pair(computer, 0));
        driver.world.run_for(Duration::from_secs(3));
        if home.has_stack {
            driver.world.grant_folder(0, &name(Agent::Notes.name()));
            driver.edit_original();
        }
        driver
    }

    /// Writes to the original folder of the stack by hand; returns `false` if it is in use.
    fn edit_original(&mut self) -> bool {
        let id = self.world.edit_original(0, &name(Agent::Notes.name()));
        let at = self.world.now();
        self.writes
            .extend(id.map(|id| Write { id: id as u64, computer: 0, version: 0, at }));
        id.is_some()
    }

    /// Replaces the files of the instance on `computer`; returns `false` if it cannot write. A node
    /// cannot tell that from a person's work, so the model must know it as a write too.
    fn rewrite_files(&mut self, computer: Computer) -> bool {
        let id = self.world.writes().len() as u64;
        if !self.world.rewrite_files(computer, &name(Agent::Notes.name())) {
            return false;
        }

        let instance = self.running(Agent::Notes).find(|(host, ..)| *host == computer);
        let version = instance.map(|(_, spec, _)| version_of(spec));
        let at = self.world.now();
        self.writes
            .extend(version.map(|version| Write { id, computer, version, at }));
        true
    }

    fn boot(&mut self, computer: Computer) {
        self.world.boot(computer);
        let network = NetworkId::new([192, 168, 1, 0].into(), 24, Some([1; 6]));
        self.world.send_input(computer, Input::Networks(vec![network]));
    }

    fn pair(&mut self, computer: Computer, admin: Computer) {
        self.boot(computer);
        self.world.pair(computer, admin, Role::Admin);
        self.world.run_for(Duration::from_secs(2));
        let portable = Some(self.home.portable.contains(&computer));
        drop(self.world.ask(computer, Command::SetPortable { portable }));
    }

    /// Makes a computer a member again. A destroyed or revoked one is replaced.
    fn join(&mut self, computer: Computer) {
        // The members meet, and complete an interrupted departure.
        self.world.run_for(Duration::from_secs(20));
        let admin = (computer + 1) % self.home.computers;
        let node = self.world.id(computer);
        let is_listed = self.node(admin).role_of(node).is_some();

        // An image from before the departure makes the computer forget it.
        if self.leaver.take() == Some(computer) && !is_listed && self.is_awake_member(computer) {
            drop(self.world.ask(computer, Command::LeaveCluster));
        }
        if self.destroyed.remove(&computer) || !is_listed && self.is_awake_member(computer) {
            drop(self.world.ask(admin, Command::Revoke { node }));
            self.world.replace_machine(computer);
            if computer == HOME {
                self.compose = Compose::default();
            }
        }
        if !self.is_awake_member(computer) {
            self.pair(computer, admin);
        }
        if self
            .world
            .node_view(admin, computer)
            .is_some_and(|view| view.scheduling.is_some())
        {
            drop(self.world.ask(admin, Command::Cordon { node, on: false }));
        }
    }

    fn sleep(&mut self, computer: Computer) {
        let is_portable = self.home.portable.contains(&computer);
        if is_portable {
            let before = HandOverReason::Sleep;
            drop(
                self.world
                    .ask(computer, Command::HandOver { before, limit: SLEEP_DELAY }),
            );
        }
        self.world.sleep(computer, is_portable);
    }

    /// Lets each instance with data write once. Its clients are on its own computer.
    fn write(&mut self, load: Load) {
        let writers: Vec<_> = self
            .running(Agent::Notes)
            .filter(|(computer, ..)| self.home.broken != Some(*computer))
            .map(|(computer, spec, _)| (computer, spec.name.clone(), version_of(spec)))
            .collect();
        for (computer, name, version) in writers {
            let id = self.world.writes().len();
            let route = self.world.route(computer, &name);
            if load == Load::Logger {
                self.world.write_unasked(computer, &name);
            } else if route.is_some_and(|route| route.node == self.world.id(computer)) {
                let _count = self.world.call(computer, &name);
            }
            if self.world.writes().len() > id {
                self.writes
                    .push(Write { id: id as u64, computer, version, at: self.world.now() });
            }
        }
    }

    /// Returns computer, specification and epoch of each running instance of an agent.
    fn running(&self, agent: Agent) -> impl Iterator<Item = (Computer, &AgentSpec, u64)> {
        let members = self
            .world
            .live()
            .filter(|(computer, _)| self.is_awake_member(*computer));
        let instances = members.flat_map(|(computer, process)| {
            process
                .host
                .running()
                .map(move |(spec, epoch)| (computer, spec, epoch.0))
        });
        instances.filter(move |(_, spec, _)| spec.name.as_str().starts_with(agent.name()))
    }

    fn is_awake_member(&self, computer: Computer) -> bool {
        let process = self.world.machine(computer).process.as_ref();
        process.is_some_and(|process| !process.frozen() && process.node.cluster() == self.cluster)
    }

    fn node(&self, computer: Computer) -> &Node {
        self.world.node(computer).unwrap()
    }
}

impl Driver for SimulatedHome {
    fn now(&self) -> Duration {
        self.world.now()
    }

    fn wait(&mut self, duration: Duration, load: Load) {
        let is_busy = self
            .operation
            .as_ref()
            .is_some_and(|operation| operation.outcome.is_none());
        let is_busy = is_busy || self.compose.is_busy();
        self.world
            .run_for(if is_busy { duration.min(POLL_INTERVAL) } else { duration });
        if let Some(operation) = &mut self.operation {
            operation.advance(&mut self.world);
        }
        self.compose.advance(&mut self.world);

        if self.home.has_stack && self.next_scan_at <= self.now() {
            self.next_scan_at = self.now() + SCAN_INTERVAL;
            self.world.scan_original(0, &name(Agent::Notes.name()));
        }
        if load != Load::Idle && self.next_write_at <= self.now() {
            self.next_write_at = self.now() + WRITE_INTERVAL;
            self.write(load);
        }
    }

    fn skip(&mut self, duration: Duration) {
        let millis = i64::try_from(duration.as_millis()).unwrap();
        (0..self.home.computers).for_each(|computer| self.world.jump_clock(computer, millis));
    }

    fn take_writes(&mut self) -> Vec<Write> {
        std::mem::take(&mut self.writes)
    }

    fn begin(&mut self, from: Computer, command: &covey_history_checker::Command) {
        if *command == covey_history_checker::Command::Leave {
            self.leaver = Some(from);
        }
        if self.home.has_stack && from == HOME && self.compose.begin(&self.world, command) {
            self.operation = None;
            return;
        }

        let operation = Operation::new(&mut self.world, &self.home, from, command);
        self.operation.insert(operation).advance(&mut self.world);
    }

    fn outcome(&mut self) -> Option<Outcome> {
        match &self.operation {
            Some(operation) => operation.outcome.clone(),
            None => self.compose.outcome.clone(),
        }
    }

    fn inject(&mut self, computer: Computer, event: Event) -> bool {
        let world = &mut self.world;
        match event {
            Event::PowerOff => world.power_off(computer),
            Event::PowerOn => self.boot(computer),
            Event::Sleep => self.sleep(computer),
            Event::Wake => world.wake_up(computer, world.seed().is_multiple_of(2)),
            Event::Unplug => world.unplug(computer),
            Event::Plug => world.plug(computer),
            Event::FillDisk => drop(world.full_disks.insert(computer)),
            Event::FreeDisk => drop(world.full_disks.remove(&computer)),
            Event::FailDisk => world.fail_disk(computer, DiskFailure::Errors),
            Event::ProtectDisk => world.fail_disk(computer, DiskFailure::ReadOnlyData),
            Event::RepairDisk => world.repair_disk(computer),
            Event::RewriteFiles => return self.rewrite_files(computer),
            Event::SlowLink => drop(world.slow_links.insert(computer, SLOW_COPY)),
            Event::FastLink => drop(world.slow_links.remove(&computer)),
            Event::EditOriginal => return self.edit_original(),
            Event::Unmount => return world.unmount_original(computer, &name(Agent::Notes.name())),
            Event::Mount => world.mount_original(computer, &name(Agent::Notes.name())),
            Event::SaveImage => drop(self.images.insert(computer, world.save_image(computer))),
            Event::RestoreImage => world.restore_image(self.images.remove(&computer).unwrap()),
            Event::Destroy => drop(self.destroyed.insert(computer)),
            Event::Join => self.join(computer),
        }

        if computer == HOME && event == Event::SaveImage {
            self.compose_image = self.compose.disk.clone();
        } else if computer == HOME && event == Event::RestoreImage {
            self.compose.disk = self.compose_image.clone();
        }

        // An operation ends with its process, even if the computer starts again at once.
        if let Some(operation) = &mut self.operation {
            operation.advance(&mut self.world);
        }
        self.compose.notice_exit(&self.world);
        true
    }

    fn floor(&mut self, from: Computer) -> Vec<String> {
        let notes = name(Agent::Notes.name());
        let mut ids = Vec::new();
        for computer in 0..self.home.computers {
            for snapshot in &self.world.catalog(computer, &notes).snapshots {
                if snapshot.mass_change.is_some()
                    && self.node(from).is_in_floor(&notes, snapshot.id())
                {
                    ids.push(snapshot.id().to_string());
                }
            }
        }
        ids
    }

    fn instances(&mut self, agent: Agent) -> Vec<Instance> {
        let instances = self.running(agent);
        instances
            .map(|(computer, spec, run)| Instance { name: spec.name.to_string(), computer, run })
            .collect()
    }

    fn folder(&mut self, instance: &Instance) -> Vec<WriteId> {
        oldest_first(self.world.folder(instance.computer, &name(&instance.name)))
    }

    fn original_folder(&mut self) -> Vec<WriteId> {
        oldest_first(self.world.original_folder(0, &name(Agent::Notes.name())))
    }

    fn snapshots(&mut self, from: Computer) -> Vec<Snapshot> {
        let mut rows = Vec::new();
        for (standing, StoredSnapshot { snapshot, nodes }) in listed_snapshots(&self.world, from) {
            let computers = nodes.iter().filter_map(|node| self.world.index(*node)).collect();
            rows.push(Snapshot {
                id: snapshot.id().to_string(),
                kind: kind_of(standing),
                computers,
            });
        }
        rows
    }

    fn read(&mut self, from: Computer, id: &str) -> Option<Vec<WriteId>> {
        let (_, stored) = find_snapshot(&self.world, from, id)?;
        Some(oldest_first(self.world.writes_in(&stored.snapshot)))
    }

    fn is_called_safe(&mut self, from: Computer) -> bool {
        self.node(from)
            .status()
            .summary
            .contains("All data has a snapshot on a second computer")
    }

    fn status(&mut self, from: Computer) -> String {
        let status = self.node(from).status();
        let problems = status
            .problems
            .iter()
            .flat_map(ProblemView::with_consequences)
            .map(|each| format!("{}. {}", each.text, each.detail));
        let agents = self.node(from).agents().into_iter();
        let agents = agents.map(|each| format!("{}: {:?} {:?}", each.id, each.phase, each.waiting));
        let lines = [status.headline, status.summary]
            .into_iter()
            .chain(problems)
            .chain(agents);
        lines.collect::<Vec<_>>().join(" | ")
    }

    fn apply_remedies(&mut self, from: Computer) -> Vec<String> {
        let mut lines = Vec::new();
        for remedy in self
            .node(from)
            .problems()
            .into_iter()
            .flat_map(|problem| problem.remedies)
        {
            let command = match remedy.action {
                Some(RemedyAction::RestartAgent { name }) => Command::RestartAgent { name },
                Some(RemedyAction::AcceptLoss { name }) => Command::AcceptDataLoss { name },
                Some(RemedyAction::DiscardData { name, id }) => {
                    Command::DiscardSnapshot { name, id: id.parse().unwrap() }
                }
                Some(RemedyAction::MoveAgent { name, to, group: true }) => {
                    Command::MoveGroup { name, to: Some(to) }
                }
                Some(RemedyAction::MoveAgent { name, to, group: false }) => {
                    Command::MoveAgent { name, to: Some(to) }
                }
                Some(RemedyAction::CordonNode { node, on }) => Command::Cordon { node, on },
                Some(_) | None => continue,
            };
            drop(self.world.ask(from, command));
            lines.push(remedy.line);
        }
        lines
    }
}

/// Returns a snapshot that a computer lists.
pub(super) fn find_snapshot(
    world: &World,
    from: Computer,
    id: &str,
) -> Option<(SnapshotStanding, StoredSnapshot)> {
    listed_snapshots(world, from)
        .into_iter()
        .find(|(_, stored)| stored.snapshot.id().to_string() == id)
}

/// Returns the snapshots in the catalogs of the members that are present for a computer.
fn listed_snapshots(world: &World, from: Computer) -> Vec<(SnapshotStanding, StoredSnapshot)> {
    let notes = name(Agent::Notes.name());
    let node = world.node(from).unwrap();

    let present = node.members().filter(|(_, _, state)| state.is_present());
    let computers: BTreeSet<Computer> = present
        .filter_map(|(member, ..)| world.index(member))
        .chain([from])
        .collect();
    let mut rows = BTreeMap::new();
    for computer in computers {
        for snapshot in &world.catalog(computer, &notes).snapshots {
            let row = rows.entry(snapshot.id()).or_insert_with(|| StoredSnapshot {
                snapshot: snapshot.clone(),
                nodes: Vec::new(),
            });
            row.nodes.push(world.id(computer));
        }
    }

    let known = KnownData::from_node(node, notes);
    rows.into_values()
        .filter_map(|stored| Some((known.standing(&stored.snapshot)?, stored)))
        .collect()
}

fn kind_of(standing: SnapshotStanding) -> SnapshotKind {
    match standing {
        SnapshotStanding::Newest => SnapshotKind::Newest,
        SnapshotStanding::Earlier | SnapshotStanding::Superseded => SnapshotKind::History,
        SnapshotStanding::Conflict
        | SnapshotStanding::LastSeconds
        | SnapshotStanding::Unreplicated
        | SnapshotStanding::FailedUpdate => SnapshotKind::Conflict,
        SnapshotStanding::Removed => SnapshotKind::Removed,
    }
}

fn oldest_first(writes: Vec<usize>) -> Vec<WriteId> {
    writes.into_iter().rev().map(|index| index as u64).collect()
}
