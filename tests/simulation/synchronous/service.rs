//! Cluster with one service, to which clients keep writing.

use std::{collections::BTreeSet, time::Duration};

use covey_node_logic::{Command, Input, data_folders::ReplicationStatus, problems::ProblemKind};
use covey_simulator::{World, invariant::Violation};
use covey_types::{
    Name,
    agent::{
        AgentSpec, DataFolder, PartitionClass, PlacementStrategy, Port, Project, ProjectService,
        PublishedPort,
    },
};

use crate::harness::{machine_of, name, setup, start_agent};

/// Time between two writes of a client.
const WRITE_INTERVAL: Duration = Duration::from_millis(200);

pub(crate) struct Service {
    pub(crate) world: World,
    pub(crate) name: Name,
}

impl Service {
    /// Starts the service. An even seed has two computers, and an odd one three.
    pub(crate) fn start(seed: u64, synchronous: bool) -> Self {
        let mut world = World::cluster(setup(seed, if seed.is_multiple_of(2) { 2 } else { 3 }));
        world.found_group();
        let spec = spec(seed, synchronous);
        let name = spec.name.clone();
        start_agent(&mut world, 0, spec);

        let mut service = Self { world, name };
        service.write_for(15);
        service
    }

    /// Starts a service that runs only on the first of three computers. The third is off.
    pub(crate) fn pinned(seed: u64) -> Self {
        let mut world = World::cluster(setup(seed, 3));
        world.found_group();
        let mut spec = Box::new(spec(seed, true));
        spec.placement.strategy = PlacementStrategy::Pinned;
        let pin = Some(world.id(0));

        let mut service = Self { world, name: spec.name.clone() };
        service.execute(0, Command::StartAgent { spec, pin, replace: false });
        service.write_for(15);
        service.world.power_off(2);
        service.write_for(60);
        service
    }

    /// Returns a replicated service, its primary and its standby.
    pub(crate) fn in_sync(seed: u64) -> (Self, usize, usize) {
        let service = Self::start(seed, true);
        let Some(ReplicationStatus::InSync { standby }) = service.status() else {
            panic!("not in sync: {:?}", service.status());
        };

        let primary = machine_of(&service.world, &service.name);
        let standby = service.world.index(standby).unwrap();
        (service, primary, standby)
    }

    pub(crate) fn status(&self) -> Option<ReplicationStatus> {
        self.world.node(0)?.data_status(&self.name)?.replication
    }

    pub(crate) fn has_problem(&self, machine: usize, kind: ProblemKind) -> bool {
        let problems = self.world.node(machine).unwrap().problems();
        problems.iter().any(|problem| problem.kind == kind)
    }

    pub(crate) fn execute(&mut self, machine: usize, command: Command) {
        self.world.ask(machine, command).unwrap().unwrap();
    }

    /// Turns synchronous replication on or off, and lets the update pass.
    pub(crate) fn switch(&mut self, synchronous: bool) {
        self.update(0, DataFolder { synchronous, ..DataFolder::default() });
        self.write_for(30);
    }

    /// Lets a person at `machine` change the settings of the data.
    pub(crate) fn update(&mut self, machine: usize, folder: DataFolder) {
        let spec = AgentSpec { data: Some(folder), ..spec(self.world.seed(), false) };
        self.execute(machine, Command::UpdateAgent { spec: Box::new(spec) });
    }

    /// Lets a person at `machine` stop the service, and start it a little later.
    pub(crate) fn stop_and_start(&mut self, machine: usize) {
        let name = self.name.clone();
        self.world.command(machine, Command::StopAgent { name: name.clone() });
        self.write_for(10);

        self.world.command(machine, Command::ResumeAgent { name });
        self.write_for(2);
    }

    /// Announces the sleep of a computer, and suspends it.
    pub(crate) fn close_lid(&mut self, machine: usize) {
        self.world.send_input(machine, Input::Suspending);
        self.world.run_for(WRITE_INTERVAL);
        self.world.sleep(machine, false);
    }

    /// Lets a node leave, and switches its computer off.
    pub(crate) fn shut_down(&mut self, machine: usize) {
        let ticket = self.world.command(machine, Command::Leave);
        for _ in 0..100 {
            let has_left = self.world.reply(ticket).is_some();
            self.write_until(WRITE_INTERVAL, |_| false);
            if has_left {
                break;
            }
        }
        self.world.power_off(machine);
    }

    /// Boots or wakes a computer.
    pub(crate) fn bring_back(&mut self, machine: usize) {
        self.world.wake_up(machine, true);
        self.world.boot(machine);
    }

    pub(crate) fn write_for(&mut self, seconds: u64) {
        self.write_until(Duration::from_secs(seconds), |_| false);
    }

    /// Returns `true` if a client gets a success in that time.
    pub(crate) fn answers_within(&mut self, seconds: u64) -> bool {
        let before = self.world.answered_writes().len();
        self.write_until(Duration::from_secs(seconds), |service| {
            service.world.answered_writes().len() > before
        })
    }

    /// Writes to every instance until `is_done`; returns `false` after `limit`.
    pub(crate) fn write_until(&mut self, limit: Duration, is_done: impl Fn(&Self) -> bool) -> bool {
        let end = self.world.now() + limit;
        while self.world.now() + Duration::from_millis(1) < end && !is_done(self) {
            for (machine, _) in self.world.instances(&self.name) {
                self.world.call(machine, &self.name);
            }
            self.world
                .run_for(WRITE_INTERVAL.min(end.saturating_sub(self.world.now())));
        }

        is_done(self)
    }

    /// Ends all faults, and checks that the service returns by itself, is replicated again, and
    /// has every acknowledged write.
    pub(crate) fn recover(&mut self) -> Result<(), Violation> {
        self.world.full_disks.clear();
        (0..self.world.machines().len()).for_each(|machine| self.bring_back(machine));
        self.write_for(15);

        let is_whole = self.write_until(Duration::from_mins(5), |service| {
            service.world.count(&service.name).is_some()
                && matches!(service.status(), None | Some(ReplicationStatus::InSync { .. }))
        });
        if !is_whole || !self.answers_within(30) {
            let placement = self.world.node(0).and_then(|node| node.explain(&self.name));
            let reasons = placement.map(|placement| placement.waiting);
            return Err(Violation::new("returns", format!("{:?}, {reasons:?}", self.status())));
        }

        match self.missing_writes().first() {
            Some(&lost) => Err(Violation::new("D8", format!("{:?}", self.world.writes()[lost]))),
            None => Ok(()),
        }
    }

    /// Returns the acknowledged writes that the running instance lacks.
    pub(crate) fn missing_writes(&self) -> Vec<usize> {
        let Self { world, name } = self;
        let kept: BTreeSet<usize> =
            world.folder(machine_of(world, name), name).into_iter().collect();
        let answered = world.answered_writes().iter().copied();
        answered.filter(|write| !kept.contains(write)).collect()
    }
}

/// Returns a program for the first two of every four seeds, and a stack for the others.
pub(crate) fn spec(seed: u64, synchronous: bool) -> AgentSpec {
    let data = Some(DataFolder { synchronous, ..DataFolder::default() });
    if seed % 4 < 2 {
        let program = crate::data::spec(&name("notes"), PartitionClass::default());
        return AgentSpec { data, ports: vec![Port::default()], ..program };
    }

    let port = Port::default();
    let service = ProjectService {
        image: "wiki".to_owned(),
        ports: vec![PublishedPort { name: port.name.clone(), target: Some(80) }],
        ..ProjectService::default()
    };
    let project = Project { services: [("web".to_owned(), service)].into(), ..Project::default() };
    AgentSpec { data, ..project.into_spec(name("wiki"), vec![port]) }
}
