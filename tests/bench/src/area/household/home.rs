//! A home server with ten stacks, first under Compose and then under Covey.
//!
//! The folder `household` of this package has the stacks, a script that manages them, and their
//! clients. Like the harness of the tests, the functions here block, and panic on a failure.

use std::{
    net::Ipv4Addr,
    path::Path,
    process::{Command, Stdio},
    thread,
    time::Duration,
};

use covey_cluster::{
    Computer, EngineKind, Fault, Household, Lan,
    api::{FailoverTargetView, NodeState},
    eventually,
};

/// The path is fixed at compile time, because the benchmark runs in the tree in which it was built.
const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/household");
/// Names of the one image with all apps. Covey recognises proxies and databases by such names.
const IMAGES: [&str; 4] = ["apps:1", "mariadb:1", "redis:1", "traefik:1"];
/// Number of stacks that must be able to fail over: all but `minidlna`, whose library stays behind.
/// With fewer, the wait would be shorter for the wrong reason.
const MIN_PROMISED: usize = 9;
/// Time in which an unoptimised node copies the data of all stacks on a busy machine.
const COPY_TIMEOUT: Duration = Duration::from_mins(10);
/// Pause before a command line is repeated. Each one takes CPU time from the nodes.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// The stacks under Compose, on one computer whose node is stopped.
#[derive(Debug)]
pub(super) struct ComposeHome {
    // The computer must end before its network.
    pub(super) desk: Computer,
    household: Household,
}

impl ComposeHome {
    /// Starts all stacks with the programs in the archive `apps`, and completes their installation.
    /// Returns `None` if this machine cannot run Docker.
    pub(super) fn new(apps: &Path) -> Option<Self> {
        let (household, mut desk) = Household::with_own_disks(EngineKind::Docker)?;
        desk.node.inject(Fault::Stop);

        for image in IMAGES {
            household.registry.publish_archive(image, apps);
        }

        run_stacks_script(&household, &desk, "create");
        run_stacks_script(&household, &desk, "up");
        run_clients(&household, "set-up", Lan::address(desk.node.host()), &[]);

        Some(Self { desk, household })
    }

    /// Removes the containers of all stacks, and keeps their data.
    pub(super) fn compose_down(&self) {
        run_stacks_script(&self.household, &self.desk, "down");
    }

    /// Starts all stacks at once, and waits until all apps answer.
    pub(super) fn compose_up(&self) {
        run_stacks_script(&self.household, &self.desk, "up");
        run_clients(&self.household, "await", Lan::address(self.desk.node.host()), &[]);
    }

    /// Starts the node, adds a second computer and a floating IP, and adopts all stacks.
    pub(super) fn adopt(self) -> AdoptedHome {
        let Self { household, mut desk } = self;
        desk.node.start();

        let mut attic = household.pair_second(&desk);
        run_stacks_script(&household, &attic, "prepare-standby");

        desk.node.allow_addresses(&[Lan::CLUSTER_ADDRESS]);
        attic.node.allow_addresses(&[Lan::CLUSTER_ADDRESS]);
        desk.node
            .await_cli(&["address", "set", &Lan::CLUSTER_ADDRESS.to_string()]);

        desk.node.cli_ok(&["adopt", "--all", "--yes"]);
        AdoptedHome { desk, attic, household }
    }
}

/// The stacks under Covey.
#[derive(Debug)]
pub(super) struct AdoptedHome {
    /// Computer on which the stacks were adopted.
    pub(super) desk: Computer,
    /// Standby of all stacks.
    pub(super) attic: Computer,
    household: Household,
}

impl AdoptedHome {
    /// Waits until all apps answer, and the standby can take over. Returns the stacks that
    /// `covey node what-if` promises to continue.
    pub(super) fn await_protection(&self) -> Vec<String> {
        self.await_answers(&[]);
        self.desk.node.await_stand_ins(Lan::CLUSTER_ADDRESS, 1);

        let (promised, _) = eventually("the stacks can fail over", COPY_TIMEOUT, || {
            let verdict: Vec<FailoverTargetView> =
                self.desk.node.cli_as(&["node", "what-if", self.desk.node.name()]);
            let promised: Vec<String> = verdict
                .iter()
                .filter(|target| target.to.is_some())
                .map(|target| target.agent.to_string())
                .collect();

            if promised.len() >= MIN_PROMISED {
                return Ok(promised);
            }
            thread::sleep(RETRY_INTERVAL);
            Err(format!("{verdict:?}"))
        });
        promised
    }

    /// Waits until the apps of `stacks` answer at the floating IP. An empty list selects all stacks.
    pub(super) fn await_answers(&self, stacks: &[String]) {
        run_clients(&self.household, "await", Lan::CLUSTER_ADDRESS, stacks);
    }

    /// Uploads `count` files to the stack `site`, and returns the record of the confirmed ones.
    pub(super) fn upload(&self, count: u32) -> String {
        run_clients(&self.household, "upload", Lan::CLUSTER_ADDRESS, &[count.to_string()])
    }

    /// Returns the seconds of uploads that are missing at the end of a record of [`Self::upload`].
    pub(super) fn lost_seconds(&self, record: &str) -> f64 {
        let output = run_clients(&self.household, "loss", Lan::CLUSTER_ADDRESS, &[record.into()]);
        let seconds: f64 = output.trim().parse().unwrap_or(f64::NAN);
        assert!(seconds.is_finite(), "{output:?} is no number of seconds");
        seconds
    }

    /// Starts `desk` after a power loss, and moves the stacks back to it.
    pub(super) fn fail_back(&mut self) {
        self.desk.power_on();
        self.attic.node.await_member(&self.desk.node, NodeState::Alive);

        // A computer that has just started may not be ready for the stacks yet.
        let command = ["move", "proxy", self.desk.node.name(), "--group"];
        let ((), duration) = eventually("the stacks move back", COPY_TIMEOUT, || {
            let output = self.attic.node.cli(&command);
            if output.code == Some(0) {
                return Ok(());
            }

            let refusal = format!("{}{}", output.stdout, output.stderr);
            eprintln!("the move back is repeated: {refusal}");
            thread::sleep(RETRY_INTERVAL);
            Err(refusal)
        });
        eprintln!("the stacks have moved back in {:.1} s", duration.as_secs_f64());
    }
}

/// Runs a command of `stacks.sh` for `computer`.
fn run_stacks_script(household: &Household, computer: &Computer, command: &str) {
    let mut script = Command::new("sh");
    script
        .arg(format!("{FOLDER}/stacks.sh"))
        .arg(command)
        .current_dir(household.path(""))
        .env("DOCKER_HOST", computer.engine.address())
        .env("NODE_DATA", computer.node.data())
        .env("REGISTRY", household.registry.address());

    assert!(script.status().is_ok_and(|status| status.success()), "{script:?} has failed");
}

/// Runs a command of `clients.py` on the host without Covey, and returns its output.
fn run_clients(household: &Household, command: &str, server: Ipv4Addr, words: &[String]) -> String {
    let mut script = Command::new("python3");
    script
        .arg(format!("{FOLDER}/clients.py"))
        .arg(command)
        .arg(server.to_string())
        .args(words)
        .stderr(Stdio::inherit());

    let output = household.lan.inside(Household::DEVICE, || script.output());
    assert!(output.as_ref().is_ok_and(|output| output.status.success()), "{script:?} has failed");

    let stdout = output.map(|output| output.stdout).unwrap_or_default();
    String::from_utf8_lossy(&stdout).into_owned()
}
