//! Portable computers: placement, home and foreign networks, and announced sleep.

use std::time::Duration;

use covey_node_logic::{
    Command, CommandError, CommandOutcome, Input, migration::HandOverReason, node::NodeState,
    problems::ProblemKind,
};
use covey_simulator::{World, workload};
use covey_types::{
    Name,
    agent::{
        AgentSpec, DataFolder, Handoff, PartitionClass, PlacementStrategy, Port, PortReach,
        Program, Runtime,
    },
    network::NetworkId,
};

use crate::harness::{all_run, each_seed, machine_of, name, setup, start_agent, starts};

const DESKTOP: usize = 0;
const PI: usize = 1;
const LAPTOP: usize = 2;
/// Ids of routers, here and below. All routers use the same subnet.
const HOME: u8 = 1;
const CAFE: u8 = 2;
const NEW_ROUTER: u8 = 3;
const SOON: Duration = Duration::from_secs(20);
/// Longer than every wait before a takeover.
const AFTERNOON: Duration = Duration::from_mins(7);
/// Time for a hand-over before a sleep: the delay that logind grants, less a reserve.
const HAND_OVER_TIMEOUT: Duration = Duration::from_millis(4_500);

#[test]
fn laptop_is_the_last_choice_for_agents_of_others() {
    for_seeds("portable::laptop_is_the_last", |mut world| {
        let strategies =
            [PlacementStrategy::Rendezvous, PlacementStrategy::Spread, PlacementStrategy::Random];
        let names: Vec<Name> = (0..12).map(|number| name(&format!("agent{number}"))).collect();
        for (agent, strategy) in names.iter().zip(strategies.into_iter().cycle()) {
            let mut spec = workload::spec(agent.clone());
            spec.placement.strategy = strategy;
            spec.handoff = Handoff::STATE;
            start_agent(&mut world, DESKTOP, spec);
        }
        assert!(all_run(&mut world, &names, SOON));
        assert!(names.iter().all(|agent| world.call(DESKTOP, agent).is_some()));
        world.run_for(SOON);

        let laptop = world.node(LAPTOP).unwrap();
        assert!(names.iter().all(|agent| machine_of(&world, agent) != LAPTOP));
        assert!(
            names
                .iter()
                .all(|agent| world.catalog(LAPTOP, agent).snapshots.is_empty())
        );
        assert!(
            laptop
                .preview_rebalance()
                .moves
                .iter()
                .all(|step| step.to != laptop.id())
        );

        for index in [DESKTOP, PI] {
            run(&mut world, DESKTOP, |world| Command::Cordon { node: world.id(index), on: true });
        }
        start(&mut world, DESKTOP, workload::spec(name("late")), None);
        assert_eq!(machine_of(&world, &name("late")), LAPTOP);
    });
}

#[test]
fn server_without_its_laptops_is_not_cut_off() {
    let mut world = home_cluster(0);
    run(&mut world, PI, |_| Command::SetPortable { portable: Some(true) });
    let notes = start(&mut world, DESKTOP, with_data("notes"), None);
    world.run_for(SOON);

    world.power_off(PI);
    world.power_off(LAPTOP);
    world.run_for(SOON);
    let problems = world.node(DESKTOP).unwrap().problems();
    world.power_off(DESKTOP);
    world.boot(DESKTOP);

    assert!(problems.iter().all(|problem| problem.kind != ProblemKind::CutOff));
    assert!(all_run(&mut world, &[notes], SOON));
    assert_eq!(world.node(DESKTOP).unwrap().portable_members().count(), 2);
}

#[test]
fn server_without_its_laptops_has_a_majority() {
    let mut world = home_cluster(0);
    run(&mut world, PI, |_| Command::SetPortable { portable: Some(true) });
    let spec = AgentSpec { class: PartitionClass::MajorityOnly, ..workload::spec(name("mail")) };
    let mail = start(&mut world, DESKTOP, spec, None);

    world.power_off(PI);
    world.power_off(LAPTOP);
    world.run_for(SOON * 2);

    assert!(all_run(&mut world, &[mail], SOON));
}

#[test]
fn laptop_in_a_cafe_runs_only_what_belongs_there() {
    for_seeds("portable::laptop_in_a_cafe", |mut world| {
        let bot = start(&mut world, DESKTOP, workload::spec(name("bot")), Some(DESKTOP));
        let own_bot = start(&mut world, LAPTOP, workload::spec(name("own-bot")), Some(PI));
        let guest = start(&mut world, DESKTOP, workload::spec(name("guest")), Some(LAPTOP));
        let tool = start(&mut world, LAPTOP, workload::spec(name("tool")), Some(LAPTOP));
        let notes = start(&mut world, DESKTOP, with_data("notes"), Some(LAPTOP));

        let cut = world.isolate(&[LAPTOP]);
        connect(&mut world, LAPTOP, CAFE);
        world.run_for(AFTERNOON);

        let on_laptop = |world: &World| {
            [&bot, &own_bot, &guest, &tool, &notes].map(|agent| runs_on_laptop(world, agent))
        };
        assert_eq!(on_laptop(&world), [false, false, false, true, true]);
        assert_eq!([&bot, &own_bot].map(|agent| starts(&world, agent)), [1, 1]);
        assert_eq!(starts(&world, &notes), 1, "it is not taken over");
        start_agent(&mut world, LAPTOP, workload::spec(name("fresh")));
        assert!(world.run_until(SOON, |world| runs_on_laptop(world, &name("fresh"))));

        world.restore_link(cut);
        connect(&mut world, LAPTOP, HOME);
        assert!(!is_away(&world, LAPTOP));
    });
}

#[test]
fn laptop_behind_a_tunnel_is_away_and_gets_no_agent() {
    for_seeds("portable::laptop_behind_a_tunnel", |mut world| {
        let guest = start(&mut world, DESKTOP, workload::spec(name("guest")), Some(LAPTOP));

        connect(&mut world, LAPTOP, CAFE);
        world.run_for(SOON);

        assert!(world.node_view(DESKTOP, LAPTOP).unwrap().away);
        assert!(matches!(world.instances(&guest)[..], [(DESKTOP | PI, _)]));
    });
}

#[test]
fn lack_of_a_network_changes_nothing() {
    let mut world = home_cluster(0);
    let guest = start(&mut world, DESKTOP, workload::spec(name("guest")), Some(LAPTOP));

    world.send_input(LAPTOP, Input::Networks(Vec::new()));
    world.send_input(LAPTOP, Input::Networks(vec![NetworkId { router: None, ..network(HOME) }]));
    world.run_for(SOON);
    assert!(!is_away(&world, LAPTOP) && runs_on_laptop(&world, &guest));

    connect(&mut world, LAPTOP, CAFE);
    world.run_for(SOON);
    world.power_off(LAPTOP);
    world.boot(LAPTOP);
    assert!(is_away(&world, LAPTOP), "on the train");
    connect(&mut world, LAPTOP, HOME);
    assert!(!is_away(&world, LAPTOP));
}

#[test]
fn replaced_router_becomes_home_once_a_fixed_member_is_met() {
    for_seeds("portable::replaced_router", |mut world| {
        world.power_off(PI);
        connect(&mut world, LAPTOP, NEW_ROUTER);
        world.run_for(SOON);
        assert!(is_away(&world, LAPTOP));

        connect(&mut world, DESKTOP, NEW_ROUTER);
        world.run_for(SOON);

        assert!(is_home(&world, LAPTOP) && is_home(&world, DESKTOP) && !is_away(&world, LAPTOP));
        let forget = world.ask(LAPTOP, Command::SetHome { home: false });
        assert_eq!(forget, Some(Err(CommandError::SharedNetwork)));
    });
}

#[test]
fn two_laptops_make_no_home_until_a_person_names_it() {
    let mut world = home_cluster(0);
    run(&mut world, PI, |_| Command::SetPortable { portable: Some(true) });
    world.run_for(SOON);

    connect(&mut world, PI, CAFE);
    connect(&mut world, LAPTOP, CAFE);
    world.run_for(SOON);
    assert!(is_away(&world, PI) && is_away(&world, LAPTOP));

    run(&mut world, LAPTOP, |_| Command::SetHome { home: true });
    assert!(!is_away(&world, LAPTOP));
    run(&mut world, LAPTOP, |_| Command::SetHome { home: false });
    assert!(is_away(&world, LAPTOP));
}

#[test]
fn desktop_in_an_unknown_network_reports_its_closed_agents() {
    let mut world = home_cluster(0);
    let ports = vec![Port { reach: PortReach::Lan, ..Port::default() }];
    let spec = AgentSpec { data: None, ports, ..with_data("album") };
    let album = start(&mut world, PI, spec, Some(DESKTOP));
    let has_problem = |world: &World| {
        let problems = world.node(DESKTOP).unwrap().status().problems;
        let name = network(NEW_ROUTER).to_string();
        problems.iter().any(|problem| {
            problem.kind == ProblemKind::UnknownNetwork && problem.detail.contains(&name)
        })
    };

    connect(&mut world, DESKTOP, NEW_ROUTER);
    world.run_for(SOON);

    assert!(has_problem(&world) && !is_away(&world, DESKTOP));
    assert_eq!(machine_of(&world, &album), DESKTOP);
    run(&mut world, DESKTOP, |_| Command::SetHome { home: true });
    assert!(!has_problem(&world));
}

#[test]
fn agents_leave_before_a_sleep_with_their_last_writes() {
    for_seeds("portable::agents_leave_before", |mut world| {
        let notes = start(&mut world, LAPTOP, with_data("notes"), Some(LAPTOP));
        let mut spec = workload::spec(name("clock"));
        spec.placement.strategy = PlacementStrategy::Pinned;
        let pinned_agent = start(&mut world, DESKTOP, spec, Some(LAPTOP));
        let mail = start(&mut world, DESKTOP, with_data("mail"), Some(LAPTOP));
        run(&mut world, DESKTOP, |_| Command::MoveAgent { name: mail.clone(), to: None });
        world.run_for(SOON);
        let last_count = (0..10).filter_map(|_| world.call(DESKTOP, &mail)).last();

        run(&mut world, LAPTOP, |_| Command::HandOver {
            before: HandOverReason::Sleep,
            limit: HAND_OVER_TIMEOUT,
        });
        let is_on_laptop =
            [&notes, &pinned_agent, &mail].map(|agent| runs_on_laptop(&world, agent));
        world.send_input(LAPTOP, Input::Suspending);
        world.run_for(Duration::from_millis(100));
        world.sleep(LAPTOP, false);
        world.run_for(SOON);

        assert_eq!(is_on_laptop, [true, true, false]);
        assert_eq!((world.count(&mail), last_count), (Some(10), Some(10)));
        let laptop = world.node_view(DESKTOP, LAPTOP).unwrap();
        assert_eq!((laptop.state, laptop.scheduling), (NodeState::Sleeping, None));
        world.wake_up(LAPTOP, true);
        world.run_for(SOON);
        start(&mut world, DESKTOP, workload::spec(name("late")), Some(LAPTOP));
    });
}

#[test]
fn agent_that_travels_waits_for_a_laptop_that_was_shut_down() {
    for_seeds("portable::agent_that_travels", |mut world| {
        let notes = start(&mut world, DESKTOP, with_data("notes"), Some(LAPTOP));
        assert_eq!(world.call(DESKTOP, &notes), Some(1));

        run(&mut world, LAPTOP, |_| Command::Leave);
        world.run_for(Duration::from_millis(100));
        world.power_off(LAPTOP);
        world.run_for(Duration::from_mins(2));
        assert_eq!(starts(&world, &notes), 1);
        world.boot(LAPTOP);

        assert!(all_run(&mut world, std::slice::from_ref(&notes), SOON));
        assert_eq!((machine_of(&world, &notes), world.count(&notes)), (LAPTOP, Some(1)));
    });
}

#[test]
fn node_accepts_agents_again_after_a_cancelled_sleep() {
    for_seeds("portable::node_accepts_agents", |mut world| {
        start(&mut world, DESKTOP, workload::spec(name("guest")), Some(LAPTOP));

        let ticket = world.command(
            LAPTOP,
            Command::HandOver { before: HandOverReason::Sleep, limit: HAND_OVER_TIMEOUT },
        );
        world.run_for(Duration::from_millis(1));
        world.send_input(LAPTOP, Input::Resumed);
        world.run_for(SOON);

        assert_eq!(world.reply(ticket), Some(Ok(CommandOutcome::Done)));
        start(&mut world, DESKTOP, workload::spec(name("late")), Some(LAPTOP));
        assert!(all_run(&mut world, &[name("guest")], SOON));
    });
}

#[test]
fn node_hands_agents_of_others_over_before_its_departure() {
    for_seeds("portable::node_hands_agents", |mut world| {
        let own_agent = start(&mut world, PI, workload::spec(name("own")), Some(PI));
        let mail = start(&mut world, DESKTOP, with_data("mail"), Some(PI));
        let last_count = (0..10).filter_map(|_| world.call(DESKTOP, &mail)).last();

        run(&mut world, PI, |_| Command::HandOver {
            before: HandOverReason::Departure,
            limit: SOON,
        });
        assert_eq!(machine_of(&world, &own_agent), PI);
        run(&mut world, PI, |_| Command::LeaveCluster);
        world.run_for(SOON);

        assert_eq!(machine_of(&world, &mail), DESKTOP);
        assert_eq!((world.count(&mail), last_count), (Some(10), Some(10)));
    });
}

fn for_seeds(topic: &str, test: impl Fn(World) + Sync) {
    each_seed(topic, 0..20, |seed| {
        test(home_cluster(seed));
        Ok(())
    });
}

/// Returns two fixed computers and a laptop in their home network.
fn home_cluster(seed: u64) -> World {
    let mut world = World::cluster(setup(seed, 3));
    world.found_group();
    for index in [DESKTOP, PI, LAPTOP] {
        connect(&mut world, index, HOME);
    }
    run(&mut world, LAPTOP, |_| Command::SetPortable { portable: Some(true) });
    world.run_for(Duration::from_secs(5));
    world
}

fn network(router: u8) -> NetworkId {
    NetworkId::new([192, 168, 1, 0].into(), 24, Some([router; 6]))
}

fn connect(world: &mut World, index: usize, router: u8) {
    world.send_input(index, Input::Networks(vec![network(router)]));
}

fn run(world: &mut World, index: usize, command: impl FnOnce(&World) -> Command) {
    let command = command(world);
    assert_eq!(world.ask(index, command), Some(Ok(CommandOutcome::Done)));
}

/// Starts an agent of the user of `owner`, and waits until it runs.
fn start(world: &mut World, owner: usize, spec: AgentSpec, on: Option<usize>) -> Name {
    let agent = spec.name.clone();
    let pin = on.map(|index| world.id(index));
    run(world, owner, |_| Command::StartAgent { spec: Box::new(spec), pin, replace: false });
    assert!(all_run(world, std::slice::from_ref(&agent), SOON), "{agent} runs");
    agent
}

fn with_data(agent: &str) -> AgentSpec {
    let program = Program { command: vec![agent.to_owned()], ..Program::default() };
    let data = Some(DataFolder::default());
    AgentSpec { runtime: Runtime::Program(program), data, ..workload::spec(name(agent)) }
}

/// Returns `true` if the agent has an instance on the laptop.
fn runs_on_laptop(world: &World, agent: &Name) -> bool {
    world.instances(agent).iter().any(|(index, _)| *index == LAPTOP)
}

fn is_away(world: &World, index: usize) -> bool {
    world.node(index).unwrap().status().away
}

fn is_home(world: &World, index: usize) -> bool {
    world
        .node(index)
        .unwrap()
        .status()
        .network
        .is_some_and(|network| network.home)
}
