//! Takeover by evidence: a node that loses contact with a peer first checks whether it is cut off
//! itself.

use std::time::Duration;

use covey_node_logic::{Command, Input, supervision::Loss};
use covey_simulator::{World, workload, world::Gateway};
use covey_types::{
    Name,
    agent::{AgentSpec, DataFolder, PartitionClass, Program, Runtime},
};

use crate::harness::{all_run, each_seed, machine_of, name, settle, setup, starts};

const SOON: Duration = Duration::from_secs(12);
/// Number of one-byte writes of the agent with data before a fault.
const WRITE_COUNT: u64 = 10;

#[test]
fn restart_of_the_router_starts_nothing_for_every_seed() {
    each_seed("takeover::restart_of_the_router", 0..40, |seed| {
        let machines = [2, 3, 5][usize::try_from(seed % 3).unwrap()];
        let mut home = Home::new(seed, machines, Gateway::Router);
        // In every second run, all nodes except the agents' node share a switch.
        let switched_machines: Vec<usize> = (1..machines).filter(|_| seed % 2 == 0).collect();

        home.world.stop_router(&switched_machines);
        for _ in 0..100 {
            home.world.run_for(Duration::from_secs(1));
            assert!(home.world.call(0, &home.notes).is_some());
        }
        home.world.start_router();
        settle(&mut home.world, Duration::from_secs(30))?;

        assert_eq!(home.starts(), [1, 1]);
        assert_eq!(home.world.count(&home.notes), Some(WRITE_COUNT + 100));
        Ok(())
    });
}

#[test]
fn eager_class_starts_beside_the_first_instance() {
    let mut home = Home::new(0, 2, Gateway::Router);
    let eager = name("eager");
    home.start(AgentSpec { class: PartitionClass::AnyPartition, ..workload::spec(eager.clone()) });

    home.world.stop_router(&[]);
    home.world.run_for(SOON);

    assert_eq!(home.world.instances(&eager).len(), 2);
    assert!(home.reason(&home.bot).contains("does not reach its router"));
}

#[test]
fn seen_loss_is_taken_over_with_every_witness_for_every_seed() {
    each_seed("takeover::seen_loss", 0..40, |seed| {
        let gateways = [Gateway::Router, Gateway::Mute, Gateway::Member(0), Gateway::Switch];
        let gateway = gateways[usize::try_from(seed % 4).unwrap()];
        let mut home = Home::new(seed, 2 + usize::from(seed % 8 > 3), gateway);

        home.world.power_off(0);

        assert_eq!(home.starts_after(SOON), [2, 1], "{gateway:?}");
        assert_eq!(home.starts_after(Duration::from_secs(16)), [2, 1], "data waits for 30 s");
        assert_eq!(home.starts_after(Duration::from_secs(5)), [2, 2]);
        Ok(())
    });
}

#[test]
fn dead_process_needs_no_witness() {
    let mut home = Home::new(0, 2, Gateway::DirectCable);

    home.world.kill(0);

    assert_eq!(home.starts_after(Duration::from_secs(1)), [2, 1]);
    assert_eq!(home.starts_after(Duration::from_secs(31)), [2, 2]);
}

#[test]
fn without_a_witness_only_agents_without_data_start() {
    let mut home = Home::new(0, 2, Gateway::DirectCable);

    home.world.power_off(0);
    home.world.unplug(1);

    assert_eq!(home.starts_after(Duration::from_secs(55)), [1, 1]);
    assert_eq!(home.starts_after(Duration::from_secs(10)), [2, 1]);
    assert_eq!(home.starts_after(Duration::from_mins(6)), [2, 1]);
}

#[test]
fn minority_with_its_router_has_not_seen_the_loss() {
    let mut home = Home::new(0, 3, Gateway::Router);

    home.world.isolate(&[1]);

    assert_eq!(home.starts_after(Duration::from_secs(55)), [1, 1]);
    assert_eq!(home.loss(), Some(Loss::Unseen));
    assert!(home.reason(&home.bot).contains("unless it returns"));
    assert_eq!(home.starts_after(Duration::from_secs(10)), [2, 1]);
}

#[test]
fn majority_without_its_router_waits_five_minutes() {
    let mut home = Home::new(0, 3, Gateway::Router);

    home.world.stop_router(&[1, 2]);

    assert_eq!(home.starts_after(Duration::from_secs(295)), [1, 1]);
    assert_eq!(home.starts_after(Duration::from_secs(10)), [2, 2]);
}

#[test]
fn only_a_long_gap_or_another_router_hides_a_loss() {
    let is_seen = |gap_secs: u64, is_replaced: bool| {
        let mut home = Home::new(0, 2, Gateway::Router);
        home.world.power_off(0);
        home.world.run_for(Duration::from_secs(10));
        home.world.unplug(1);
        home.world.run_for(Duration::from_secs(gap_secs));
        if is_replaced {
            home.world.replace_router();
        }
        home.world.plug(1);
        home.world.run_for(Duration::from_secs(3));
        matches!(home.loss(), Some(Loss::Seen { .. }))
    };

    assert_eq!([is_seen(3, false), is_seen(7, false), is_seen(3, true)], [true, false, false]);
}

#[test]
fn replaced_router_is_the_witness_of_later_losses() {
    let mut home = Home::new(0, 2, Gateway::Router);
    home.world.replace_router();
    home.world.run_for(SOON);

    home.world.power_off(0);

    assert_eq!(home.starts_after(SOON), [2, 1]);
}

#[test]
fn node_that_slept_has_not_seen_the_loss_for_every_seed() {
    each_seed("takeover::node_that_slept", 0..20, |seed| {
        let mut home = Home::new(seed, 2, Gateway::Router);
        home.world.sleep(1, false);
        home.world.run_for(Duration::from_secs(20));
        home.world.power_off(0);

        home.world.wake_up(1, seed % 2 == 0);

        assert_eq!(home.starts_after(Duration::from_secs(55)), [1, 1]);
        assert_eq!(home.starts_after(Duration::from_secs(20)), [2, 1]);
        assert_eq!(home.loss(), Some(Loss::Unseen));
        Ok(())
    });
}

#[test]
fn announced_loss_counts_until_this_node_is_cut_off() {
    let mut home = Home::new(0, 2, Gateway::Router);

    home.world.send_input(0, Input::Suspending);
    home.world.run_for(Duration::from_millis(100));
    home.world.sleep(0, false);
    let loss_before_cut = home.loss();
    home.world.stop_router(&[]);
    home.world.run_for(SOON);

    assert_eq!([loss_before_cut, home.loss()], [Some(Loss::Announced), Some(Loss::Unseen)]);
}

#[test]
fn first_node_after_a_power_cut_waits_for_the_others() {
    let mut home = Home::new(0, 3, Gateway::Router);
    (0..3).for_each(|index| home.world.power_off(index));

    home.world.boot(1);
    home.world.run_for(Duration::from_secs(30));
    let copies_while_alone = home.world.instances(&home.bot);
    let new_agent = name("asked");
    home.start_on(workload::spec(new_agent), 1);
    home.world.boot_all();

    assert_eq!(copies_while_alone, []);
    assert!(all_run(&mut home.world, &[home.bot.clone(), home.notes.clone()], SOON));
}

/// Cluster with two agents that prefer machine 0.
pub(crate) struct Home {
    pub(crate) world: World,
    /// Agent without data.
    pub(crate) bot: Name,
    /// Agent with data.
    pub(crate) notes: Name,
}

impl Home {
    pub(crate) fn new(seed: u64, machines: usize, gateway: Gateway) -> Self {
        let mut world = World::new(setup(seed, machines));
        world.set_gateway(gateway);
        world.boot_all();
        world.pair_all();
        let mut home = Self { world, bot: name("bot"), notes: name("notes") };
        home.start(workload::spec(home.bot.clone()));
        let program = Program { command: vec!["notes".to_owned()], ..Program::default() };
        home.start(AgentSpec {
            runtime: Runtime::Program(program),
            data: Some(DataFolder::default()),
            ..workload::spec(home.notes.clone())
        });
        for _ in 0..WRITE_COUNT {
            assert!(home.world.call(0, &home.notes).is_some());
        }
        home.world.run_for(SOON);
        home
    }

    fn start(&mut self, spec: AgentSpec) {
        self.start_on(spec, 0);
    }

    fn start_on(&mut self, spec: AgentSpec, index: usize) {
        let name = spec.name.clone();
        let pin = Some(self.world.id(index));
        let start = Command::StartAgent { spec: Box::new(spec), pin, replace: false };
        assert!(self.world.ask(index, start).is_some_and(|result| result.is_ok()));
        assert!(all_run(&mut self.world, std::slice::from_ref(&name), SOON), "{name} runs");
        assert_eq!(machine_of(&self.world, &name), index);
    }

    /// Returns how often each agent was started: first `bot`, which has no data, then `notes`.
    pub(crate) fn starts(&self) -> [usize; 2] {
        [&self.bot, &self.notes].map(|name| starts(&self.world, name))
    }

    fn starts_after(&mut self, span: Duration) -> [usize; 2] {
        self.world.run_for(span);
        self.starts()
    }

    /// Returns the evidence that machine 1 has for the loss of machine 0.
    fn loss(&self) -> Option<Loss> {
        self.world.node(1)?.loss(self.world.id(0))
    }

    /// Returns the reasons why an agent does not start yet, in the view of machine 1.
    fn reason(&self, name: &Name) -> String {
        self.world
            .agent(1, name)
            .map(|agent| agent.waiting.join("; "))
            .unwrap_or_default()
    }
}
