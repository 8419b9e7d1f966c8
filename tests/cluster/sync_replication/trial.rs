//! Two computers that lose their power, and the clients that notice a missing row.

use std::{
    collections::BTreeSet,
    env, io,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, Instant},
};

use covey_cluster::{
    AgentViewExt as _, Computer, Household, Node, Site, Volume, Writer,
    api::{AgentView, ProblemKind, Witness},
    await_ok, hold,
};
use covey_simulator::rng::SimRng;

pub(super) const AGENT: &str = "rows";
pub(super) const PORT: u16 = 8_080;

const CLIENTS: usize = 8;
/// Pause of a client between two requests, which leaves the unoptimised nodes some CPU time.
const CLIENT_PAUSE: Duration = Duration::from_millis(100);
/// Span in which a loss falls: one renewal of the takeover lease, and many commits.
const LOSS_SPAN: Duration = Duration::from_secs(2);
/// Time within which a standby takes over on a quiet machine, if it ever does.
const TAKEOVER_SPAN: Duration = Duration::from_secs(15);
/// Losses after which a control gives up. One that follows a snapshot at once may lose nothing.
const MAX_CONTROL_LOSSES: usize = 5;

/// Power loss, and what happens until the service must answer again.
#[derive(Clone, Copy, Debug)]
pub(super) enum Loss {
    /// The primary stays off.
    Primary,
    /// The standby stays off.
    Standby,
    /// The primary boots at once.
    Reboot,
    /// The primary boots before, during or after the takeover.
    LateReboot,
    /// Both computers go off and boot, so the primary is back before any takeover.
    Both,
    /// The primary has worked alone while the standby was off. The standby returns first.
    AfterStandby,
    /// The same with a standby that has lost only its cable, and so remembers its lease.
    AfterCutCable,
    /// The primary goes off just after the standby has returned.
    InCatchUp,
}

/// Requests that an application understands.
#[derive(Clone, Copy)]
pub(super) struct Protocol {
    /// Adds a row by a single POST.
    pub(super) add: fn(&Site, u64) -> io::Result<()>,
    /// Requests all rows once.
    pub(super) list: fn(&Site) -> io::Result<BTreeSet<u64>>,
}

/// Computer with or without a container engine.
pub(super) trait Machine {
    fn node(&self) -> &Node;
    fn switch_off(&mut self);
    fn switch_on(&mut self);
}

impl Machine for Node {
    fn node(&self) -> &Node {
        self
    }

    fn switch_off(&mut self) {
        self.pull_plug();
    }

    fn switch_on(&mut self) {
        self.power_on();
    }
}

impl Machine for Computer {
    fn node(&self) -> &Node {
        &self.node
    }

    fn switch_off(&mut self) {
        self.pull_plug();
    }

    fn switch_on(&mut self) {
        self.power_on();
    }
}

/// The application [`AGENT`] on two computers, with clients that write to both in turn.
pub(super) struct Trial<M> {
    pub(super) machines: [M; 2],
    /// Ends after the computers, so that no client waits for a response that is held.
    writer: Writer,
    sites: [Site; 2],
    /// Computers that the clients try. Each attempt at an absent one would idle a client for seconds.
    reachable: Arc<[AtomicBool; 2]>,
    protocol: Protocol,
}

impl<M: Machine> Trial<M> {
    /// Starts the clients.
    pub(super) fn new(machines: [M; 2], protocol: Protocol) -> Self {
        let sites = machines
            .each_ref()
            .map(|machine| Site::new(machine.node(), PORT, Household::DEVICE));
        let reachable = Arc::new([true, true].map(AtomicBool::new));

        let writer = Writer::start(CLIENTS, CLIENT_PAUSE, {
            let (sites, reachable) = (sites.clone(), Arc::clone(&reachable));
            move |row| {
                let mut index = usize::from(row.is_multiple_of(2));
                if !reachable[index].load(Ordering::Relaxed) {
                    index = 1 - index;
                }
                (protocol.add)(&sites[index], row)
            }
        });
        Self { machines, writer, sites, reachable, protocol }
    }

    /// Switches synchronous replication, and waits until the changed agent runs.
    pub(super) fn set_synchronous(&self, is_on: bool) {
        let primary = self.machines[self.await_primary(|_| true)].node();
        primary.cli_ok(&["agent", "set", AGENT, &format!("data.synchronous={is_on}")]);
    }

    /// Checks that the service continues with all rows after each loss, and after the return of the
    /// last computer. Tests with different values of `stream` get different moments.
    pub(super) fn survive(&mut self, stream: u64, losses: impl IntoIterator<Item = Loss>) {
        let mut rng = seeded_rng(stream);
        for loss in losses {
            self.inject(loss, &mut rng, AgentView::is_in_sync);
            self.assert_nothing_is_lost();
            self.boot_all();
        }

        self.await_primary(AgentView::is_in_sync);
        self.assert_nothing_is_lost();
    }

    /// Applies `fail` to a disk of the primary. Checks that the service continues on the other
    /// computer with all rows, and that one incident names the disk.
    pub(super) fn survive_disk_failure(&self, disk: usize, fail: fn(&Volume)) {
        let primary = self.await_primary(AgentView::is_in_sync);
        let [failing, standby] = [primary, 1 - primary].map(|index| self.machines[index].node());
        self.await_writes();

        let start = Instant::now();
        fail(&failing.disks()[disk]);
        standby.await_running_on(AGENT, standby);
        self.assert_nothing_is_lost();
        println!("clients are served again after {:.1?}", start.elapsed());

        await_ok("one incident names the disk", || {
            let mut problems = standby.status().problems;
            problems.retain(|it| !it.is_notice() && it.kind != ProblemKind::Threshold);
            match &problems[..] {
                [incident] if incident.text.starts_with("The disk at /") => Ok(()),
                _ => Err(problems),
            }
        });
    }

    /// Checks that the service stays where it is while its disk stalls.
    pub(super) fn survive_stall(&self, span: Duration) {
        let primary = self.await_primary(AgentView::is_in_sync);

        self.machines[primary].node().disks()[0].stall(|| hold(span));

        self.assert_nothing_is_lost();
        assert_eq!(self.await_primary(AgentView::is_in_sync), primary);
        let problems = self.machines[primary].node().status().problems;
        assert!(problems.iter().all(|it| it.kind != ProblemKind::DiskFailing), "{problems:?}");
    }

    /// Returns the primary and the standby.
    pub(super) fn nodes_in_sync(&self) -> [&Node; 2] {
        let primary = self.await_primary(AgentView::is_in_sync);
        [primary, 1 - primary].map(|index| self.machines[index].node())
    }

    /// Checks that `loss` costs acknowledged rows, as it does without synchronous replication.
    pub(super) fn repeat_until_rows_are_lost(&mut self, loss: Loss) {
        let mut rng = seeded_rng(0);
        for _ in 0..MAX_CONTROL_LOSSES {
            self.inject(loss, &mut rng, |agent| agent.copied_at().is_some());
            if !self.lost_rows().is_empty() {
                return;
            }
            self.boot_all();
        }
        panic!("the test cannot find a lost row");
    }

    /// Checks that the service accepts rows, and has all that it ever acknowledged.
    pub(super) fn assert_nothing_is_lost(&self) {
        let lost = self.lost_rows();
        assert!(lost.is_empty(), "the acknowledged rows {lost:?} are lost");
    }

    fn lost_rows(&self) -> BTreeSet<u64> {
        let start = Instant::now();
        self.await_writes();
        let wait = start.elapsed();

        let acknowledged = self.writer.writes().rows;
        // A stack may return to its first computer at any time.
        let (primary, rows) = await_ok("the primary lists its rows", || {
            let primary = self.await_primary(|_| true);
            (self.protocol.list)(&self.sites[primary]).map(|rows| (primary, rows))
        });
        let lost = &acknowledged - &rows;

        let name = self.machines[primary].node().name();
        println!(
            "{name} serves after {wait:.1?}: {} of {} rows lost",
            lost.len(),
            acknowledged.len()
        );
        lost
    }

    /// Injects `loss` at a random moment at which the agent `is_protected`.
    fn inject(&mut self, loss: Loss, rng: &mut SimRng, is_protected: fn(&AgentView) -> bool) {
        for machine in &self.machines {
            machine.node().await_witness(Witness::Router);
        }
        self.await_primary(is_protected);
        self.await_writes();
        hold(rng.duration(Duration::ZERO, LOSS_SPAN));

        // On a busy machine, the standby may have fallen behind meanwhile.
        let primary = self.await_primary(is_protected);
        let standby = 1 - primary;
        println!("{loss:?}, while {} is the primary", self.machines[primary].node().name());

        match loss {
            Loss::Primary => self.pull_plug(primary),
            Loss::Standby => self.pull_plug(standby),
            Loss::Reboot => {
                self.pull_plug(primary);
                self.boot(primary);
            }
            Loss::LateReboot => {
                self.pull_plug(primary);
                hold(rng.duration(Duration::ZERO, TAKEOVER_SPAN));
                self.boot(primary);
            }
            Loss::Both => {
                self.pull_plug(standby);
                self.pull_plug(primary);
                self.boot_all();
            }
            Loss::AfterStandby => {
                self.pull_plug(standby);
                self.await_writes();
                self.pull_plug(primary);
                self.boot(standby);
                self.boot_after_chance_of_takeover(primary);
            }
            Loss::AfterCutCable => {
                self.machines[standby].node().unplug();
                self.await_writes();
                self.pull_plug(primary);
                self.machines[standby].node().plug();
                self.boot_after_chance_of_takeover(primary);
            }
            Loss::InCatchUp => {
                self.pull_plug(standby);
                self.await_writes();
                self.boot(standby);
                self.machines[primary].node().await_alive(2);
                hold(rng.duration(Duration::ZERO, LOSS_SPAN));
                self.pull_plug(primary);
                self.boot_after_chance_of_takeover(primary);
            }
        }
    }

    /// Leaves a standby that may be behind alone for a while. It may wait, or serve all rows.
    fn boot_after_chance_of_takeover(&mut self, primary: usize) {
        hold(2 * TAKEOVER_SPAN);

        let standby = self.machines[1 - primary].node();
        if standby.agent(AGENT).runs_on(standby) {
            self.assert_nothing_is_lost();
        }
        self.boot(primary);
    }

    /// Waits for acknowledgements of requests that begin after this call.
    fn await_writes(&self) {
        self.writer.await_more(2 * CLIENTS);
    }

    /// Returns the index of the primary, once all running nodes agree on it and on `is_expected`.
    fn await_primary(&self, is_expected: fn(&AgentView) -> bool) -> usize {
        await_ok("the nodes agree on the primary and its standby", || {
            let nodes = self.machines.each_ref().map(M::node);
            let running = nodes.iter().filter(|node| node.is_running());
            let views: Vec<_> = running.map(|node| node.agent(AGENT)).collect();

            if views.iter().any(|view| view.moving_to.is_some()) {
                return Err(views);
            }

            let is_primary = |node: &Node| {
                node.is_running()
                    && views.iter().all(|view| view.runs_on(node) && is_expected(view))
            };
            nodes.into_iter().position(is_primary).ok_or(views)
        })
    }

    fn pull_plug(&mut self, index: usize) {
        self.machines[index].switch_off();
        self.reachable[index].store(false, Ordering::Relaxed);
    }

    fn boot(&mut self, index: usize) {
        self.reachable[index].store(true, Ordering::Relaxed);
        self.machines[index].switch_on();
    }

    fn boot_all(&mut self) {
        for index in 0..self.machines.len() {
            if !self.machines[index].node().is_running() {
                self.boot(index);
            }
        }
    }
}

fn seeded_rng(stream: u64) -> SimRng {
    let seed = env::var("COVEY_SEED").map_or(1, |text| text.parse().unwrap());
    println!("COVEY_SEED={seed}");
    SimRng::new(seed, stream)
}
