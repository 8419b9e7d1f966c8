//! Twelve stacks with each kind of tie, on two or three computers.

use std::{slice, time::Duration};

use covey_node_logic::{
    Command, CommandOutcome, Input,
    records::{ImageFinding, ImagePresence},
};
use covey_simulator::{World, invariant::Violation};
use covey_types::{
    NodeId,
    agent::{AgentSpec, PlacementStrategy, ProgramPolicy, Project},
    certificate::Role,
};
use serde_json::{Value, json};

use crate::harness::{all_run, name, setup};

/// Time within which a move ends, and its snapshots are copied.
pub(crate) const SOON: Duration = Duration::from_secs(30);
/// Time within which a stack is taken over, or has returned.
pub(crate) const LATER: Duration = Duration::from_secs(170);

/// Stacks that the networks `proxy` and `db` connect.
pub(crate) const TIED_TO_PROXY: [&str; 4] = ["edge", "wiki", "blog", "db"];
pub(crate) const MOVABLE: [&str; 9] =
    ["edge", "wiki", "blog", "db", "scanner", "archive", "vpn", "torrent", "clock"];
/// A stack with a device, one that joins its container, and a file manager.
const STAYING: [&str; 3] = ["zigbee", "dongle", "files"];

pub(crate) struct Household {
    pub(crate) world: World,
    /// Number of starts that have been checked against S20.
    checked_starts: usize,
}

impl Household {
    /// Sets the stacks up on machine 0. An even seed has two computers, and an odd one three.
    pub(crate) fn new(seed: u64) -> Self {
        let machines = if seed.is_multiple_of(2) { 2 } else { 3 };
        let mut world = World::new(setup(seed, machines));
        world.rest();
        world.boot_all();
        for machine in 1..machines {
            world.pair(machine, 0, Role::Admin);
        }
        world.run_for(SOON);
        for machine in 0..machines {
            world.ask(machine, Command::SetPrograms { programs: ProgramPolicy::Cluster });
        }

        let mut home = Self { world, checked_starts: 0 };
        let node = home.world.id(0);
        for stack in MOVABLE.into_iter().chain(STAYING) {
            home.adopt(spec_of(stack, node), 0);
        }

        home.world.run_for(SOON);
        home.report_images();
        home.world.run_for(Duration::from_secs(5));
        home.checked_starts = home.world.starts.len();
        home
    }

    /// Like [`Self::new`], without the stacks that stay at home.
    pub(crate) fn movable(seed: u64) -> Self {
        let mut home = Self::new(seed);
        for stack in STAYING {
            home.execute(Command::RemoveAgent { name: name(stack) });
        }
        home.world.run_for(SOON);
        home
    }

    /// Starts a stack whose home is `machine`, and has all nodes find its images.
    pub(crate) fn adopt(&mut self, spec: AgentSpec, machine: usize) {
        let (stack, images) = (spec.name.clone(), spec.runtime.images());
        if spec.data.is_some() {
            self.world.grant_folder(machine, &stack);
            self.world.edit_original(machine, &stack);
        }

        let pin = (spec.data.is_some() || spec.is_pinned()).then_some(self.world.id(machine));
        self.execute(Command::StartAgent { spec: Box::new(spec), pin, replace: false });
        assert!(all_run(&mut self.world, slice::from_ref(&stack), SOON), "{stack}");

        for machine in 0..self.world.machines().len() {
            let finding = ImageFinding::Presence(images.clone(), ImagePresence::Present);
            self.world
                .send_input(machine, Input::Images { name: stack.clone(), finding });
        }
    }

    /// Has every running node find the images of all stacks.
    pub(crate) fn report_images(&mut self) {
        let machines: Vec<usize> = self.world.live().map(|(machine, _)| machine).collect();
        for machine in machines {
            for stack in MOVABLE {
                let images = spec_of(stack, self.world.id(0)).runtime.images();
                let finding = ImageFinding::Presence(images, ImagePresence::Present);
                self.world
                    .send_input(machine, Input::Images { name: name(stack), finding });
            }
        }
    }

    pub(crate) fn execute(&mut self, command: Command) {
        assert_eq!(self.world.ask(1, command), Some(Ok(CommandOutcome::Done)));
    }

    /// Runs the cluster, and checks each start of a stack that needs another one.
    pub(crate) fn run_for(&mut self, span: Duration) -> Result<(), Violation> {
        let mut violation = None;
        let checked = &mut self.checked_starts;
        self.world.run_until(span, |world| {
            for start in &world.starts[*checked..] {
                violation = violation
                    .take()
                    .or_else(|| check_start(world, start.name.as_str(), start.machine));
            }
            *checked = world.starts.len();
            violation.is_some()
        });
        violation.map_or(Ok(()), Err)
    }

    /// Returns why a stack would not continue after the loss of machine 0.
    pub(crate) fn reason(&self, stack: &str) -> String {
        let targets = self
            .world
            .node(1)
            .unwrap()
            .failover_targets(self.world.id(0))
            .unwrap();
        let target = targets
            .into_iter()
            .find(|target| target.agent == name(stack))
            .unwrap();
        assert!(!target.continues(), "{target:?}");
        target.waiting.join("; ")
    }

    /// Returns the machine that runs a stack, which must not run twice.
    pub(crate) fn machine_of(&self, stack: &str) -> Option<usize> {
        let instances = self.world.instances(&name(stack));
        assert!(instances.len() <= 1, "{stack} runs twice");
        instances.first().map(|(machine, _)| *machine)
    }

    #[track_caller]
    pub(crate) fn assert_on(&self, stacks: &[&str], machine: Option<usize>) {
        for stack in stacks {
            let waiting = self.world.agent(1, &name(stack)).map(|agent| agent.waiting);
            assert_eq!(self.machine_of(stack), machine, "{stack}: {waiting:?}");
        }
    }

    #[track_caller]
    pub(crate) fn assert_all_at_home(&self) {
        self.assert_on(&MOVABLE, Some(0));
        self.assert_on(&STAYING, Some(0));
    }
}

/// Checks that a dependent starts beside its provider. At home, a folder needs no running owner.
fn check_start(world: &World, stack: &str, machine: usize) -> Option<Violation> {
    let provider = match stack {
        "archive" => "scanner",
        "torrent" => "vpn",
        _ => return None,
    };

    let provider = name(provider);
    let is_beside = world.instances(&provider).iter().any(|(host, _)| *host == machine);
    let is_current_at_home = || {
        let folder_of = |machine| world.catalog(machine, &provider).folder.clone();
        let primary = world.catalog(0, &provider).primary.clone();
        let term = folder_of(0).map(|folder| folder.primary.term);
        stack == "archive" && machine == 0 && primary.map(|primary| primary.term) <= term
    };

    let text = format!("{stack} has started on machine {machine} without {provider}");
    (!is_beside && !is_current_at_home()).then(|| Violation::new("S20", text))
}

pub(crate) fn spec_of(stack: &str, home: NodeId) -> AgentSpec {
    let own_folder = format!("/srv/{stack}");
    let data = format!("{own_folder}:/data");
    let inbox = json!({
        "class": "shared",
        "owner": {
            "stack": "scanner",
            "data_path": format!("mounts/{}", Project::mount_key("/srv/scanner")),
        },
    });

    let (mut service, mut mounts) = (json!({ "image": stack }), json!({}));
    let mut set = |key: &str, value: Value| service[key] = value;
    match stack {
        "edge" | "second-edge" => set("image", json!("traefik")),
        "db" => set("image", json!("mariadb")),
        "vpn" => set("image", json!("gluetun")),
        "blog" => set("env", json!({ "DB_HOST": "db-app-1" })),
        "archive" => mounts["/srv/scanner"] = inbox,
        "torrent" => set("network", json!({ "container": "vpn-app-1" })),
        "dongle" => set("network", json!({ "container": "zigbee-app-1" })),
        "zigbee" => set("privileges", json!({ "devices": ["/dev/ttyUSB0"] })),
        "files" => mounts["/srv"] = json!({ "class": "stays_here" }),
        _ => {}
    }
    match stack {
        "edge" | "second-edge" | "wiki" | "zigbee" => set("networks", json!({ "proxy": {} })),
        "blog" => set("networks", json!({ "proxy": {}, "db": {} })),
        "db" => set("networks", json!({ "db": {} })),
        _ => {}
    }
    match stack {
        "wiki" | "blog" | "db" | "scanner" | "torrent" => set("volumes", json!([data])),
        "archive" => set("volumes", json!([data, "/srv/scanner:/inbox:ro"])),
        "files" => set("volumes", json!(["/srv:/srv"])),
        _ => {}
    }
    if service["volumes"][0] == json!(data) {
        mounts[&own_folder] = json!({});
    }

    let external = json!({ "external": true });
    let project = json!({
        "compose_name": stack,
        "services": { "app": service },
        "networks": { "proxy": external, "db": external },
        "mounts": mounts,
    });
    let project = Project { home: Some(home), ..serde_json::from_value(project).unwrap() };
    let mut spec = project.into_spec(name(stack), Vec::new());
    if stack == "zigbee" {
        spec.placement.strategy = PlacementStrategy::Pinned;
    }
    spec
}
